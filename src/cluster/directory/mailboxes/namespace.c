/*
 * Client names to internal ones and back.
 *
 * A name is cut into a head, which says whose it is, and a rest, whose
 * components are translated one by one. Failures: a client name that no
 * internal one is shown as (ERR_INVALID), a namespace's prefix (ERR_NOTFOUND),
 * an internal name that this view does not show (false).
 */
#include "cluster/directory/mailboxes/namespace.h"

#include "base/text/idn.h"
#include "base/text/letter_case.h"
#include "base/text/unicode.h"
#include "cluster/directory/mailboxes/names.h"

#define CLASH SLICE_LIT("Alt Folders")
#define INBOX SLICE_LIT("INBOX")
#define PERSONAL SLICE_LIT("user")
#define NO_DOMAIN SLICE_LIT("@") /* the domain level of users without one */

const char *const namespace_owner_names[NAMESPACE_OWNERS] = {
	"short",
	"address",
	"domain/user",
	"domain/address",
};

void namespace_init(struct namespace_view *ns, struct slice user)
{
	*ns = (struct namespace_view){
		.separator = '/',
		.alternate = true,
		.user = user,
		.others = SLICE_LIT("Other Users"),
		.shared = SLICE_LIT("Shared Folders"),
		.clash = CLASH,
	};
}

static bool is_inbox(struct slice component)
{
	return slice_eq_nocase(component, INBOX);
}

/* The domain of a user, empty without one. */
static struct slice user_domain(struct slice user)
{
	size_t at = user.len;

	while (at > 0 && user.data[at - 1] != '@')
		at--;
	return at > 0 ? slice_from(user, at) : SLICE_NONE;
}

/* The domain whose shared folders the user sees. */
static struct slice shared_domain(const struct namespace_view *ns)
{
	return ns->shared_by_all ? SLICE_NONE : user_domain(ns->user);
}

/*
 * Components of one's own that would be taken for something else: INBOX below
 * INBOX, and the prefixes. `INBOX/x` itself is no clash.
 */
static bool clashes(const struct namespace_view *ns, struct slice rest,
		    uint8_t sep)
{
	struct slice first = slice_first(rest, slice_find(rest, sep));

	if (is_inbox(first))
		return first.len == rest.len || !slice_eq(first, INBOX);
	return slice_eq(first, ns->others) || slice_eq(first, ns->shared) ||
	       slice_eq(first, ns->clash);
}

/* The same for another user's folders, where `jane/INBOX` is the INBOX. */
static bool others_clashes(const struct namespace_view *ns, struct slice rest,
			   uint8_t sep)
{
	return slice_eq(rest, INBOX) ||
	       slice_eq(slice_first(rest, slice_find(rest, sep)), ns->clash);
}

/* ---- escapes ---- */

#define ESCAPE_LEN 3 /* "%21" */

/* The character that the two digits at the start of `code` stand for, or 0. */
static uint8_t escaped_by(const struct namespace_view *ns, struct slice code)
{
	if (slice_has_prefix(code, SLICE_LIT("21")))
		return '!';
	if (ns->separator == '/' && slice_has_prefix(code, SLICE_LIT("5E")))
		return '^';
	return 0;
}

/*
 * The character that the escape at the start of `text` stands for, or 0. "%25"
 * is an escape only where it quotes another: "%2521" is the text "%21". So
 * every stored name has exactly one client name.
 */
static uint8_t escape_at(const struct namespace_view *ns, struct slice text)
{
	struct slice code;

	if (text.len == 0 || text.data[0] != '%')
		return 0;
	code = slice_from(text, 1);
	if (!slice_has_prefix(code, SLICE_LIT("25")))
		return escaped_by(ns, code);
	while (slice_has_prefix(code, SLICE_LIT("25")))
		code = slice_from(code, 2);
	return escaped_by(ns, code) != 0 ? '%' : 0;
}

/* ---- from the client ---- */

/* Why no client name looks like this, whatever its namespace; else NULL. */
static const char *client_fault(const struct namespace_view *ns,
				struct slice client)
{
	uint8_t sep = (uint8_t)ns->separator;

	if (client.len == 0)
		return "is empty";
	if (sep != '/' && slice_find(client, '/') < client.len)
		return "contains '/'; the separator is '.'";
	for (size_t i = 0; i <= client.len; i++)
		if ((i == client.len || client.data[i] == sep) &&
		    (i == 0 || client.data[i - 1] == sep))
			return sep == '/' ? "has an empty part next to a '/'"
					  : "has an empty part next to a '.'";
	return NULL;
}

static void add_internal(const struct namespace_view *ns, struct slice rest,
			 struct buf *out)
{
	bool slash = ns->separator == '/';

	for (size_t i = 0; i < rest.len; i++) {
		uint8_t octet = rest.data[i];

		if (slash && octet == '/')
			buf_add_octet(out, '.');
		else if (slash && octet == '.')
			buf_add_octet(out, '^');
		else if (octet == '!' || (slash && octet == '^') ||
			 escape_at(ns, slice_from(rest, i)) != 0)
			buf_printf(out, "%%%02X", octet);
		else
			buf_add_octet(out, octet);
	}
}

static void add_domain(struct slice domain, struct buf *out)
{
	if (domain.len == 0)
		return;
	buf_add_slice(out, domain);
	buf_add_octet(out, '!');
}

static void add_own(const struct namespace_view *ns, struct slice rest,
		    struct buf *out)
{
	names_add_inbox(ns->user, out);
	if (rest.len > 0) {
		buf_add_octet(out, '.');
		add_internal(ns, rest, out);
	}
}

/* The domain as clients write it: with separator '.', '^' for its dots. */
static void add_client_domain(struct slice domain, struct buf *out)
{
	struct buf dotted = { 0 };

	for (size_t i = 0; i < domain.len; i++)
		buf_add_octet(&dotted,
			      domain.data[i] == '^' ? '.' : domain.data[i]);
	add_domain(buf_slice(&dotted), out);
	buf_fini(&dotted);
}

/* Cuts the owner off `rest`. The domain is empty if none is written. */
static enum err cut_owner(const struct namespace_view *ns, struct slice *rest,
			  struct slice *user_r, struct slice *domain_r)
{
	uint8_t sep = (uint8_t)ns->separator;
	struct slice level = namespace_has_domain_level(ns)
				     ? slice_cut(rest, sep)
				     : SLICE_NONE;
	struct slice user = slice_cut(rest, sep);
	struct slice domain = user_domain(user);

	if (user.len == 0)
		return ERR_NOTFOUND;
	if (domain.len > 0)
		user.len -= domain.len + 1;
	else if (slice_find(user, '@') < user.len)
		return ERR_INVALID;
	if (slice_eq(level, NO_DOMAIN)) {
		if (domain.len > 0 || user_domain(ns->user).len > 0)
			return ERR_INVALID;
	} else if (level.len > 0) {
		if (slice_find(level, '@') < level.len ||
		    (domain.len > 0 && !idn_eq(domain, level)))
			return ERR_INVALID;
		domain = level;
	}
	*user_r = user;
	*domain_r = domain;
	return user.len > 0 ? ERR_NONE : ERR_INVALID;
}

/* With `others_inbox`: leaves the path below the owner's root in `rest`. */
static enum err cut_inbox(const struct namespace_view *ns, struct slice *rest)
{
	uint8_t sep = (uint8_t)ns->separator;

	if (!others_clashes(ns, *rest, sep) ||
	    slice_eq(slice_cut(rest, sep), INBOX))
		return ERR_NONE;
	if (rest->len == 0)
		return ERR_NOTFOUND;
	return others_clashes(ns, *rest, sep) ? ERR_NONE : ERR_INVALID;
}

/* `jane@example.org/Sent` behind the prefix of other users. */
static enum err add_others(const struct namespace_view *ns, struct slice client,
			   struct buf *out)
{
	struct slice rest = client;
	struct slice user = SLICE_NONE;
	struct slice domain = SLICE_NONE;
	enum err err = cut_owner(ns, &rest, &user, &domain);

	if (!err && ns->layout.others_inbox)
		err = cut_inbox(ns, &rest);
	if (err)
		return err;
	if (slice_find(domain, '!') < domain.len ||
	    (ns->separator == '/' && slice_find(domain, '^') < domain.len))
		return ERR_INVALID;
	if (domain.len > 0)
		add_client_domain(domain, out);
	else
		add_domain(user_domain(ns->user), out);
	buf_add_str(out, "user.");
	add_internal(ns, user, out);
	if (rest.len > 0) {
		buf_add_octet(out, '.');
		add_internal(ns, rest, out);
	}
	return ERR_NONE;
}

static enum err add_shared(const struct namespace_view *ns, struct slice rest,
			   struct slice domain, struct buf *out)
{
	struct slice first =
		slice_first(rest, slice_find(rest, (uint8_t)ns->separator));

	if (rest.len == 0)
		return ERR_NOTFOUND;
	if (slice_eq(first, PERSONAL) || is_inbox(first))
		return ERR_INVALID;
	add_domain(domain, out);
	add_internal(ns, rest, out);
	return ERR_NONE;
}

/* `Alt Folders/INBOX`: only what cannot be said without. */
static enum err add_clash(const struct namespace_view *ns, struct slice rest,
			  struct buf *out)
{
	if (rest.len == 0)
		return ERR_NOTFOUND;
	if (!clashes(ns, rest, (uint8_t)ns->separator))
		return ERR_INVALID;
	add_own(ns, rest, out);
	return ERR_NONE;
}

static enum err from_alternate(const struct namespace_view *ns,
			       struct slice client, struct buf *out)
{
	struct slice rest = client;
	struct slice head = slice_cut(&rest, (uint8_t)ns->separator);

	if (is_inbox(head)) {
		add_own(ns, rest.len > 0 ? INBOX : SLICE_NONE, out);
		if (rest.len > 0) {
			buf_add_octet(out, '.');
			add_internal(ns, rest, out);
		}
		return ERR_NONE;
	}
	if (slice_eq(head, ns->others))
		return add_others(ns, rest, out);
	if (slice_eq(head, ns->shared))
		return add_shared(ns, rest, shared_domain(ns), out);
	if (slice_eq(head, ns->clash))
		return add_clash(ns, rest, out);
	add_own(ns, client, out);
	return ERR_NONE;
}

static enum err from_standard(const struct namespace_view *ns,
			      struct slice client, struct buf *out)
{
	struct slice rest = client;
	struct slice head = slice_cut(&rest, (uint8_t)ns->separator);

	if (is_inbox(head)) {
		add_own(ns, rest, out);
		return ERR_NONE;
	}
	if (slice_eq(head, ns->layout.always_prefixes ? ns->others : PERSONAL))
		return add_others(ns, rest, out);
	if (!ns->layout.always_prefixes)
		return add_shared(ns, client, shared_domain(ns), out);
	if (slice_eq(head, ns->shared))
		return add_shared(ns, rest, shared_domain(ns), out);
	return ERR_INVALID;
}

/*
 * `user/john/Sent@example.org`. A name without a domain but with an '@' gets
 * one more at its end.
 */
static enum err from_admin(const struct namespace_view *ns, struct slice client,
			   struct buf *out)
{
	struct slice domain = user_domain(client);
	struct slice rest = client;
	struct slice head;

	if (slice_find(client, '@') < client.len)
		client = slice_first(client, client.len - domain.len - 1);
	if (client.len == 0 || (domain.len == 0 && client.len < rest.len &&
				slice_find(client, '@') == client.len))
		return ERR_INVALID;
	if (client_fault(ns, client) || slice_find(domain, '/') < domain.len ||
	    slice_find(domain, '^') < domain.len ||
	    slice_find(domain, '!') < domain.len)
		return ERR_INVALID;
	if (client.len == rest.len)
		domain = ns->admin_domain;
	rest = client;
	head = slice_cut(&rest, (uint8_t)ns->separator);
	if (!slice_eq(head, PERSONAL))
		return add_shared(ns, client, domain, out);
	if (rest.len == 0)
		return ERR_NOTFOUND;
	add_domain(domain, out);
	add_internal(ns, client, out);
	return ERR_NONE;
}

static enum err to_internal(const struct namespace_view *ns,
			    struct slice client, struct buf *out)
{
	if (client.len > 1 && client.data[client.len - 1] == ns->separator)
		client.len--;
	if (ns->admin)
		return from_admin(ns, client, out);
	if (client_fault(ns, client))
		return ERR_INVALID;
	if (ns->alternate)
		return from_alternate(ns, client, out);
	return from_standard(ns, client, out);
}

enum err namespace_to_internal(const struct namespace_view *ns,
			       struct slice client, struct buf *out)
{
	size_t start = out->len;
	enum err err = to_internal(ns, client, out);

	if (err != ERR_NONE)
		out->len = start;
	return err;
}

void namespace_explain(const struct namespace_view *ns, struct slice client,
		       struct buf *why)
{
	const char *fault;
	struct slice head;

	if (client.len > 1)
		(void)slice_cut_end(&client, (uint8_t)ns->separator);
	fault = client_fault(ns, client);
	head = slice_cut(&client, (uint8_t)ns->separator);
	if (fault)
		buf_add_str(why, fault);
	else if (ns->admin && is_inbox(head))
		buf_add_str(why, "begins with INBOX; administrators name the "
				 "user, as in user/jane");
	else if (slice_eq(head, ns->clash))
		buf_printf(
			why,
			"begins with \"%.*s\", which is reserved for folders "
			"named like a namespace",
			SLICE_FMT(head));
	else if (namespace_has_prefixes(ns) && slice_eq(head, ns->shared))
		buf_add_str(why, "of a shared folder cannot begin with "
				 "\"user\" or INBOX");
	else if (!ns->admin && !ns->alternate && ns->layout.always_prefixes &&
		 !slice_eq(head, ns->others))
		buf_printf(why,
			   "is in no namespace; personal folders begin with "
			   "\"INBOX%c\"",
			   ns->separator);
	else
		buf_add_str(why, "has a malformed user name or domain");
}

/* ---- to the client ---- */

static void add_client(const struct namespace_view *ns, struct slice rest,
		       struct buf *out)
{
	for (size_t i = 0; i < rest.len; i++) {
		uint8_t octet = rest.data[i];
		uint8_t escaped = escape_at(ns, slice_from(rest, i));

		if (escaped != 0) {
			octet = escaped;
			i += ESCAPE_LEN - 1;
		} else if (ns->separator == '/' && octet == '.') {
			octet = '/';
		} else if (ns->separator == '/' && octet == '^') {
			octet = '.';
		}
		buf_add_octet(out, octet);
	}
}

/* The part of the name below its root, without the dot. */
static struct slice below_root(struct slice name)
{
	struct slice rest = slice_from(name, names_root(name).len);

	return rest.len > 0 ? slice_from(rest, 1) : rest;
}

/* `prefix`, then `rest` behind a separator unless one of them is empty. */
static void add_joined(const struct namespace_view *ns, struct slice prefix,
		       struct slice rest, struct buf *out)
{
	buf_add_slice(out, prefix);
	if (prefix.len > 0 && rest.len > 0)
		buf_add_octet(out, (uint8_t)ns->separator);
	add_client(ns, rest, out);
}

static bool show_own(const struct namespace_view *ns, struct slice name,
		     struct buf *out)
{
	struct slice rest = below_root(name);

	if (!ns->alternate || rest.len == 0)
		add_joined(ns, INBOX, rest, out);
	else if (clashes(ns, rest, '.'))
		add_joined(ns, ns->clash, rest, out);
	else
		add_client(ns, rest, out);
	return true;
}

/* The domain, as add_client_domain reads it. */
static void show_domain(const struct namespace_view *ns, struct slice domain,
			struct buf *out)
{
	for (size_t i = 0; i < domain.len; i++) {
		bool dot = domain.data[i] == '.' && ns->separator == '.';

		buf_add_octet(out, dot ? '^' : domain.data[i]);
	}
}

static void show_owner(const struct namespace_view *ns, struct slice name,
		       struct slice domain, struct buf *out)
{
	struct slice local = names_local(names_root(name));

	if (namespace_has_domain_level(ns)) {
		show_domain(ns, domain.len > 0 ? domain : NO_DOMAIN, out);
		buf_add_octet(out, (uint8_t)ns->separator);
	}
	add_client(ns, slice_from(local, PERSONAL.len + 1), out);
	if (domain.len == 0 ||
	    (ns->layout.owner == NAMESPACE_OWNER_DOMAIN_USER &&
	     slice_find(local, '@') == local.len) ||
	    (ns->layout.owner == NAMESPACE_OWNER_SHORT &&
	     slice_eq(names_domain(name), user_domain(ns->user))))
		return;
	buf_add_octet(out, '@');
	show_domain(ns, domain, out);
}

static bool show_others(const struct namespace_view *ns, struct slice name,
			struct buf *out)
{
	struct slice domain = names_domain(name);
	struct slice rest = below_root(name);

	if (domain.len == 0)
		domain = ns->default_domain;
	if (domain.len == 0 && user_domain(ns->user).len > 0)
		return false;
	buf_add_slice(out, namespace_has_prefixes(ns) ? ns->others : PERSONAL);
	buf_add_octet(out, (uint8_t)ns->separator);
	show_owner(ns, name, domain, out);
	if (ns->layout.others_inbox &&
	    (rest.len == 0 || others_clashes(ns, rest, '.'))) {
		buf_add_octet(out, (uint8_t)ns->separator);
		buf_add_slice(out, rest.len == 0 ? INBOX : ns->clash);
	}
	add_client(ns, slice_from(name, names_root(name).len), out);
	return true;
}

static bool is_shared(struct slice name)
{
	struct slice root = names_local(names_root(name));

	return !names_is_personal(name) && !is_inbox(root) &&
	       !slice_eq(root, PERSONAL);
}

static struct slice domain_or_default(const struct namespace_view *ns,
				      struct slice domain)
{
	return domain.len > 0 ? domain : ns->default_domain;
}

static bool show_shared(const struct namespace_view *ns, struct slice name,
			struct buf *out)
{
	if (!is_shared(name) ||
	    !letter_case_eq(domain_or_default(ns, names_domain(name)),
			    domain_or_default(ns, shared_domain(ns))))
		return false;
	add_joined(ns, namespace_has_prefixes(ns) ? ns->shared : SLICE_NONE,
		   names_local(name), out);
	return true;
}

static bool show_admin(const struct namespace_view *ns, struct slice name,
		       struct buf *out)
{
	struct slice domain = names_domain(name);
	struct slice local = names_local(name);

	if (!names_is_personal(name) && !is_shared(name))
		return false;
	if (domain.len == 0 && ns->admin_domain.len > 0) {
		domain = ns->default_domain;
		if (domain.len == 0)
			return false;
	}
	add_client(ns, local, out);
	if (slice_eq(domain, ns->admin_domain) &&
	    slice_find(local, '@') == local.len)
		return true;
	buf_add_octet(out, '@');
	buf_add_slice(out, domain);
	return true;
}

bool namespace_to_client(const struct namespace_view *ns, struct slice name,
			 struct buf *out)
{
	struct slice local = names_local(name);

	if (slice_find(name, '/') < name.len ||
	    slice_find(local, '!') < local.len)
		return false;
	if (ns->admin)
		return show_admin(ns, name, out);
	if (names_is_owner(name, ns->user))
		return show_own(ns, name, out);
	if (names_is_personal(name))
		return show_others(ns, name, out);
	return show_shared(ns, name, out);
}

/* ---- the namespaces themselves ---- */

enum namespace_kind namespace_kind_of(const struct namespace_view *ns,
				      struct slice name)
{
	if (!names_is_personal(name))
		return NAMESPACE_SHARED;
	if (!ns->admin && names_is_owner(name, ns->user))
		return NAMESPACE_PERSONAL;
	return NAMESPACE_OTHERS;
}

static struct slice prefix_of(const struct namespace_view *ns,
			      enum namespace_kind kind)
{
	bool alternate = ns->alternate && !ns->admin;
	bool prefixes = namespace_has_prefixes(ns) && !ns->admin;

	switch (kind) {
	case NAMESPACE_PERSONAL:
		return alternate ? SLICE_NONE : INBOX;
	case NAMESPACE_OTHERS:
		return prefixes ? ns->others : PERSONAL;
	case NAMESPACE_SHARED:
		return prefixes ? ns->shared : SLICE_NONE;
	}
	return SLICE_NONE;
}

bool namespace_prefix(const struct namespace_view *ns, enum namespace_kind kind,
		      struct buf *out)
{
	struct slice prefix = prefix_of(ns, kind);

	if (ns->admin && kind == NAMESPACE_PERSONAL)
		return false;
	buf_add_slice(out, prefix);
	if (prefix.len > 0)
		buf_add_octet(out, (uint8_t)ns->separator);
	return true;
}

/* Names from clients are composed before they are looked at. */
static bool is_composed(struct slice text)
{
	struct buf composed = { 0 };
	bool is = unicode_nfc(text, &composed) == ERR_NONE &&
		  slice_eq(buf_slice(&composed), text);

	buf_fini(&composed);
	return is;
}

/* Could one component of a mailbox's name look like this? */
static bool is_component(struct slice text)
{
	struct buf name = { 0 };
	bool is;

	buf_add_str(&name, "x.");
	for (size_t i = 0; i < text.len; i++)
		buf_add_octet(&name, text.data[i] == '.' ? '^' : text.data[i]);
	is = names_check(buf_slice(&name)) == ERR_NONE;
	buf_fini(&name);
	return is;
}

const char *namespace_prefix_fault(char separator, struct slice prefix)
{
	if (prefix.len == 0)
		return "is empty";
	if (slice_find(prefix, (uint8_t)separator) < prefix.len)
		return "contains the separator";
	if (is_inbox(prefix))
		return "is the INBOX of every user";
	if (slice_eq(prefix, CLASH))
		return "is reserved for folders named like a namespace";
	if (!utf8_valid(prefix))
		return "is not UTF-8";
	if (!is_composed(prefix))
		return "is not in Unicode's composed form (NFC)";
	/* Wildcards would match in LIST, and the others are stored escaped. */
	if (!is_component(prefix) || slice_find(prefix, '!') < prefix.len ||
	    slice_find(prefix, '%') < prefix.len ||
	    slice_find(prefix, '*') < prefix.len ||
	    (separator == '/' && slice_find(prefix, '^') < prefix.len))
		return "cannot be the name of a mailbox";
	return NULL;
}
