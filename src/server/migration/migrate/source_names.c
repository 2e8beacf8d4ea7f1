/*
 * A listed name is first rewritten as a client of the standard namespace with
 * separator '/' would write it. namespace.h translates that.
 */
#include "server/migration/migrate/source_names.h"

#include "base/digest.h"
#include "base/text/printable.h"
#include "base/text/unicode.h"
#include "cluster/directory/mailboxes/names.h"
#include "cluster/directory/mailboxes/namespace.h"

#define INBOX SLICE_LIT("INBOX")
#define MARK_LEN 9 /* "~" and eight digits */

bool source_space_is_below_inbox(const struct imap_space *space)
{
	struct slice prefix = space->prefix.raw;

	return space->kind == IMAP_SPACE_PERSONAL &&
	       slice_cut_end(&prefix, (uint8_t)space->separator) &&
	       slice_eq_nocase(prefix, INBOX);
}

void source_name_make_unique(struct buf *name, struct slice raw)
{
	if (name->len > NAMES_MAILBOX_MAX - MARK_LEN) {
		name->len = NAMES_MAILBOX_MAX - MARK_LEN;
		while ((name->data[name->len] & 0xc0) == 0x80)
			name->len--;
	}
	buf_printf(name, "~%08x", (unsigned)(xxh3(raw) & UINT32_MAX));
}

/* The namespace with the longest prefix that fits; NULL: none. */
static const struct imap_space *find_space(const struct source_view *view,
					   struct slice raw)
{
	const struct imap_space *best = NULL;

	for (size_t i = 0; i < view->space_count; i++) {
		const struct imap_space *space = &view->spaces[i];
		struct slice prefix = space->prefix.raw;
		struct slice root = prefix;

		(void)slice_cut_end(&root, (uint8_t)space->separator);
		if (!slice_has_prefix(raw, prefix) && !slice_eq(raw, root))
			continue;
		if (best == NULL || prefix.len > best->prefix.raw.len)
			best = space;
	}
	return best;
}

/* Returns whether it had to be altered. */
static bool add_component(struct slice part, char separator, struct buf *out)
{
	bool altered = part.len == 0;

	if (out->len > 0)
		buf_add_octet(out, '/');
	if (altered)
		buf_add_octet(out, '_');
	while (part.len > 0) {
		size_t span = printable_span(part);

		for (size_t i = 0; i < span; i++) {
			uint8_t byte = part.data[i];

			altered = altered || byte == '/';
			if (byte == '/')
				byte = '_';
			else if (byte == '^' && separator == '.')
				byte = '.'; /* which is stored as '^' */
			buf_add_octet(out, byte);
		}
		if (span < part.len) {
			buf_add_octet(out, '_');
			altered = true;
			span++;
		}
		part = slice_from(part, span);
	}
	return altered;
}

static bool add_path(struct slice path, char separator, struct buf *out)
{
	bool altered = false;

	if (separator == '\0')
		return add_component(path, separator, out);
	while (path.len > 0)
		altered |= add_component(slice_cut(&path, (uint8_t)separator),
					 separator, out);
	return altered;
}

/* Cyrus shows folders that look like a namespace below "Alt Folders". */
static bool add_personal(const struct source_view *view, struct slice path,
			 char separator, struct buf *out)
{
	struct slice rest = path;
	struct slice first;

	if (view->cyrus &&
	    slice_eq(slice_cut(&rest, (uint8_t)separator),
		     SLICE_LIT("Alt Folders")) &&
	    rest.len > 0)
		path = rest;
	buf_add_slice(out, INBOX);
	rest = path;
	first = separator != '\0' ? slice_cut(&rest, (uint8_t)separator) : path;
	/* Only "INBOX/x" can be told from the INBOX itself (names.h). */
	if (!slice_eq_nocase(first, INBOX) ||
	    (slice_eq(first, INBOX) && separator != '\0' && rest.len > 0))
		return add_path(path, separator, out);
	(void)add_component(first, separator, out);
	buf_add_octet(out, '_');
	if (separator != '\0')
		(void)add_path(rest, separator, out);
	return true;
}

/* Whether the first level below the prefix of other users is a domain. */
static bool is_domain_level(const struct source_view *view, struct slice level)
{
	struct slice domain;
	struct slice local;

	names_split_user(view->user, &local, &domain);
	if (view->cyrus || level.len == 0 || slice_find(level, '@') < level.len)
		return false;
	return slice_eq(level, domain) ||
	       (view->domain_level && slice_find(level, '.') < level.len);
}

/*
 * Dovecot may call another user's INBOX "shared/jane/INBOX", and may put the
 * domain first: "shared/example.org/jane".
 */
static bool add_others(const struct source_view *view, struct slice path,
		       char separator, struct buf *out)
{
	struct slice rest = path;
	struct slice owner = slice_cut(&rest, (uint8_t)separator);
	struct slice domain = SLICE_NONE;
	bool altered;

	if (rest.len > 0 && is_domain_level(view, owner)) {
		domain = owner;
		owner = slice_cut(&rest, (uint8_t)separator);
	}
	buf_add_str(out, "user");
	altered = add_component(owner, separator, out);
	if (domain.len > 0 && slice_find(owner, '@') == owner.len)
		buf_printf(out, "@%.*s", SLICE_FMT(domain));
	if (rest.len == 0 || (!view->cyrus && slice_eq(rest, INBOX)))
		return altered;
	return add_path(rest, separator, out) || altered;
}

/* False: it is only a prefix. */
static bool rewrite(const struct source_view *view,
		    const struct imap_listed *listed, struct buf *out,
		    bool *altered_r)
{
	const struct imap_mailbox *mailbox = &listed->mailbox;
	const struct imap_space *space = find_space(view, mailbox->raw);
	struct slice path = mailbox->valid ? mailbox->name : mailbox->raw;
	char separator = listed->separator;

	if (slice_eq(mailbox->name, INBOX)) {
		buf_add_slice(out, INBOX);
		return true;
	}
	if (space && (space->kind != IMAP_SPACE_PERSONAL ||
		      source_space_is_below_inbox(space))) {
		size_t len = mailbox->valid ? space->prefix.name.len
					    : space->prefix.raw.len;

		if (len >= path.len)
			return false;
		path = slice_from(path, len);
	}
	if (space == NULL || space->kind == IMAP_SPACE_PERSONAL) {
		*altered_r = add_personal(view, path, separator, out);
	} else if (space->kind == IMAP_SPACE_OTHERS) {
		*altered_r = add_others(view, path, separator, out);
	} else {
		struct slice first =
			slice_first(path, slice_find(path, (uint8_t)separator));

		*altered_r = add_path(path, separator, out);
		/* These would be taken for personal folders. */
		if (slice_eq(first, SLICE_LIT("user")) ||
		    slice_eq_nocase(first, INBOX))
			return false;
	}
	*altered_r = *altered_r || !mailbox->valid;
	return path.len > 0;
}

bool source_name_map(const struct source_view *view,
		     const struct imap_listed *listed, struct buf *name,
		     bool *altered_r)
{
	struct namespace_view standard;
	struct buf composed = { 0 };
	struct buf path = { 0 };
	bool ok;

	*altered_r = false;
	buf_clear(name);
	namespace_init(&standard, view->user);
	standard.alternate = false;
	ok = rewrite(view, listed, &path, altered_r) &&
	     unicode_nfc(buf_slice(&path), &composed) == ERR_NONE &&
	     namespace_to_internal(&standard, buf_slice(&composed), name) ==
		     ERR_NONE;
	if (ok && !slice_eq(buf_slice(&path), buf_slice(&composed)))
		*altered_r = true;
	if (ok && name->len > NAMES_MAILBOX_MAX) {
		source_name_make_unique(name, listed->mailbox.raw);
		*altered_r = true;
	}
	buf_fini(&composed);
	buf_fini(&path);
	return ok;
}

struct slice source_shared_domain(const struct namespace_view *here,
				  struct slice user)
{
	struct slice domain;
	struct slice local;

	names_split_user(user, &local, &domain);
	return here->shared_by_all ||
			       slice_eq_nocase(domain, here->default_domain)
		       ? SLICE_NONE
		       : domain;
}

/* Changes the layout to one in which another user's folder keeps its name. */
static void find_layout(struct namespace_view *wanted,
			struct source_folder folder)
{
	struct namespace_view tried = *wanted;
	struct buf shown = { 0 };

	/* The present values are tried first. */
	for (unsigned i = 0; i < 2 * NAMESPACE_OWNERS; i++) {
		tried.layout.owner =
			(wanted->layout.owner + i) % NAMESPACE_OWNERS;
		tried.layout.others_inbox =
			wanted->layout.others_inbox != (i >= NAMESPACE_OWNERS);
		buf_clear(&shown);
		if (namespace_to_client(&tried, folder.name, &shown) &&
		    slice_eq(buf_slice(&shown), folder.shown)) {
			*wanted = tried;
			break;
		}
	}
	buf_fini(&shown);
}

static void add_changes(const struct namespace_view *here,
			const struct namespace_view *wanted, struct buf *out)
{
	const struct namespace_layout *layout = &wanted->layout;
	struct buf list = { 0 };

	if (wanted->separator != here->separator)
		buf_printf(&list, ", namespace.separator = \"%c\"",
			   wanted->separator);
	if (wanted->alternate != here->alternate)
		buf_printf(&list, ", namespace.altnamespace = %s",
			   wanted->alternate ? "true" : "false");
	if (!slice_eq(wanted->others, here->others))
		buf_printf(&list, ", namespace.others = \"%.*s\"",
			   SLICE_FMT(wanted->others));
	if (!slice_eq(wanted->shared, here->shared))
		buf_printf(&list, ", namespace.shared = \"%.*s\"",
			   SLICE_FMT(wanted->shared));
	if (layout->always_prefixes != here->layout.always_prefixes)
		buf_add_str(&list, ", namespace.always_prefixes = true");
	if (layout->owner != here->layout.owner)
		buf_printf(&list, ", namespace.owner = \"%s\"",
			   namespace_owner_names[layout->owner]);
	if (layout->others_inbox != here->layout.others_inbox)
		buf_printf(&list, ", namespace.others_inbox = %s",
			   layout->others_inbox ? "true" : "false");
	if (list.len > 0)
		buf_printf(out, "set%s", buf_cstr(&list) + 1);
	buf_fini(&list);
}

void source_name_cure(const struct source_view *view,
		      struct source_folder folder,
		      const struct namespace_view *here, struct buf *out)
{
	const struct imap_space *space = find_space(view, folder.raw);
	struct namespace_view wanted = *here;
	struct slice prefix;
	bool others;

	if (space == NULL ||
	    (space->separator != '.' && space->separator != '/'))
		return;
	others = space->kind == IMAP_SPACE_OTHERS;
	prefix = space->prefix.name;
	(void)slice_cut_end(&prefix, (uint8_t)space->separator);
	wanted.separator = space->separator;
	if (space->kind == IMAP_SPACE_PERSONAL) {
		wanted.alternate = !source_space_is_below_inbox(space);
	} else if (!namespace_prefix_fault(wanted.separator, prefix) &&
		   (namespace_has_prefixes(here) ||
		    !slice_eq(prefix, SLICE_LIT("user")))) {
		*(others ? &wanted.others : &wanted.shared) = prefix;
		wanted.layout.always_prefixes |= !here->alternate;
	}
	if (others)
		find_layout(&wanted, folder);
	add_changes(here, &wanted, out);
}

enum source_dav source_name_dav(struct slice name)
{
	struct slice rest = slice_from(name, names_root(name).len + 1);
	struct slice home = slice_cut(&rest, '.');

	if (!names_is_personal(name) ||
	    (!slice_eq(home, SLICE_LIT("#calendars")) &&
	     !slice_eq(home, SLICE_LIT("#addressbooks"))))
		return SOURCE_DAV_NONE;
	return rest.len > 0 ? SOURCE_DAV_COLLECTION : SOURCE_DAV_HOME;
}

bool source_name_is_scripts(struct slice name)
{
	return names_is_personal(name) &&
	       slice_eq(slice_from(name, names_root(name).len),
			SLICE_LIT(".#sieve"));
}

bool source_name_is_deleted(struct slice name)
{
	return slice_has_prefix(names_local(name), SLICE_LIT("DELETED."));
}

void source_name_quote(struct slice text, struct buf *out)
{
	buf_add_octet(out, '"');
	for (size_t i = 0; i < text.len; i++) {
		uint8_t byte = text.data[i];

		if (byte == '"' || byte == '\\')
			buf_add_octet(out, '\\');
		if (byte == '\r' || byte == '\n' || byte == '\0')
			byte = '\x7f';
		buf_add_octet(out, byte);
	}
	buf_add_octet(out, '"');
}
