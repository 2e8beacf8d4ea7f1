/*
 * Mailbox names: taken apart without copying.
 *
 * A name is cut at the first '!', then at '.'. Failures: what is no name is
 * told by the three checks; the other functions take any octets and give
 * something harmless for those that are none.
 */
#include "cluster/directory/mailboxes/names.h"

#include "base/feature/feature.h"
#include "base/text/ascii.h"
#include "base/text/printable.h"
#include "base/text/unicode.h"

#define PERSONAL "user"
#define INBOX "INBOX"

struct slice names_domain(struct slice name)
{
	size_t mark = slice_find(name, '!');

	return mark == name.len ? SLICE_NONE : slice_first(name, mark);
}

struct slice names_local(struct slice name)
{
	size_t mark = slice_find(name, '!');

	return mark == name.len ? name : slice_from(name, mark + 1);
}

/* Octets of the root within `local`: `user.x`, else the first component. */
static size_t local_root(struct slice local)
{
	size_t first = slice_find(local, '.');
	size_t second;

	if (first == local.len ||
	    !slice_eq(slice_first(local, first), SLICE_LIT(PERSONAL)))
		return first;
	second = slice_find(slice_from(local, first + 1), '.');
	return second == 0 ? first : first + 1 + second;
}

struct slice names_root(struct slice name)
{
	struct slice local = names_local(name);

	return slice_first(name, name.len - local.len + local_root(local));
}

bool names_is_personal(struct slice name)
{
	struct slice local = names_local(name);

	return local_root(local) > sizeof(PERSONAL) &&
	       slice_has_prefix(local, SLICE_LIT(PERSONAL "."));
}

/* `john^doe` of `example.org!user.john^doe.Sent`; the name is personal. */
static struct slice owner_component(struct slice name)
{
	struct slice root = names_local(names_root(name));

	return slice_from(root, sizeof(PERSONAL));
}

bool names_add_owner(struct slice name, struct buf *out)
{
	struct slice owner;
	struct slice domain = names_domain(name);

	if (!names_is_personal(name))
		return false;
	owner = owner_component(name);
	for (size_t i = 0; i < owner.len; i++)
		buf_add_octet(out, owner.data[i] == '^' ? '.' : owner.data[i]);
	if (domain.len > 0) {
		buf_add_octet(out, '@');
		buf_add_slice(out, domain);
	}
	return true;
}

void names_split_user(struct slice user, struct slice *local_r,
		      struct slice *domain_r)
{
	size_t at = user.len;

	while (at > 0 && user.data[at - 1] != '@')
		at--;
	*local_r = at > 0 ? slice_first(user, at - 1) : user;
	*domain_r = at > 0 ? slice_from(user, at) : SLICE_NONE;
}

void names_add_inbox(struct slice user, struct buf *out)
{
	struct slice local;
	struct slice domain;

	names_split_user(user, &local, &domain);
	if (domain.len > 0) {
		buf_add_slice(out, domain);
		buf_add_octet(out, '!');
	}
	buf_add_str(out, PERSONAL ".");
	for (size_t i = 0; i < local.len; i++)
		buf_add_octet(out, local.data[i] == '.' ? '^' : local.data[i]);
}

bool names_is_owner(struct slice name, struct slice user)
{
	struct slice owner;
	struct slice local;
	struct slice domain;

	if (!names_is_personal(name))
		return false;
	names_split_user(user, &local, &domain);
	owner = owner_component(name);
	if (owner.len != local.len || !slice_eq(domain, names_domain(name)))
		return false;
	for (size_t i = 0; i < owner.len; i++)
		if (owner.data[i] !=
		    (local.data[i] == '.' ? '^' : local.data[i]))
			return false;
	return true;
}

bool names_parent(struct slice name, struct slice *parent_r)
{
	size_t root = names_root(name).len;
	size_t end = name.len;

	while (end > root && name.data[end - 1] != '.')
		end--;
	if (end <= root)
		return false;
	*parent_r = slice_first(name, end - 1);
	return true;
}

struct slice names_leaf(struct slice name)
{
	struct slice local = names_local(name);
	size_t end = local.len;

	while (end > 0 && local.data[end - 1] != '.')
		end--;
	return slice_from(local, end);
}

bool names_is_below(struct slice name, struct slice top)
{
	return name.len > top.len && name.data[top.len] == '.' &&
	       slice_has_prefix(name, top) && names_domain(name).len <= top.len;
}

/* The component below the INBOX of a personal name; empty if there is none. */
static struct slice below_inbox(struct slice name)
{
	struct slice rest = slice_from(name, names_root(name).len);

	if (!names_is_personal(name) || rest.len == 0)
		return SLICE_NONE;
	rest = slice_from(rest, 1);
	return slice_first(rest, slice_find(rest, '.'));
}

static bool is_inbox(struct slice component)
{
	return slice_eq_nocase(component, SLICE_LIT(INBOX));
}

bool names_is_inbox_shadow(struct slice name)
{
	struct slice parent;

	return is_inbox(below_inbox(name)) && names_parent(name, &parent) &&
	       names_is_root(parent);
}

struct slice names_collection_prefix(enum names_collection kind)
{
	return kind == NAMES_CALENDAR ? SLICE_LIT(".#calendars/")
				      : SLICE_LIT(".#addressbooks/");
}

enum names_collection names_collection_of(struct slice name)
{
	size_t slash = slice_find(name, '/');
	struct slice prefix;
	struct slice leaf;

	if (slash == name.len || !names_is_personal(name))
		return NAMES_MAIL;
	prefix = slice_from(slice_first(name, slash + 1), names_root(name).len);
	leaf = slice_from(name, slash + 1);
	if (slice_find(leaf, '/') < leaf.len ||
	    slice_find(leaf, '.') < leaf.len)
		return NAMES_MAIL;
	if (slice_eq(prefix, names_collection_prefix(NAMES_CALENDAR)))
		return NAMES_CALENDAR;
	return slice_eq(prefix, names_collection_prefix(NAMES_ADDRESSBOOK))
		       ? NAMES_ADDRESSBOOK
		       : NAMES_MAIL;
}

/* ---- checks ---- */

/*
 * From the first of U+0000 to U+001F and U+007F to U+009F on, which no name has
 * (RFC 5198 section 2), or from the first byte that is not UTF-8.
 */
static struct slice from_control(struct slice s)
{
	uint32_t c;
	size_t len;

	while ((len = utf8_decode(s, &c)) > 0 && c >= 0x20 &&
	       (c < 0x7f || c > 0x9f))
		s = slice_from(s, len);
	return s;
}

/* Runs of octets between dots, none of them empty. */
static bool components_are_good(struct slice s)
{
	do {
		if (slice_find(s, '.') == 0)
			return false;
		if (slice_find(s, '.') + 1 == s.len)
			return false;
		(void)slice_cut(&s, '.');
	} while (s.len > 0);
	return true;
}

/* Neither can be told from a client's own INBOX. */
static bool inbox_is_good(struct slice name)
{
	struct slice below = below_inbox(name);

	if (!names_is_personal(name))
		return !is_inbox(names_local(names_root(name)));
	if (!is_inbox(below))
		return true;
	return slice_eq(below, SLICE_LIT(INBOX)) &&
	       !names_is_inbox_shadow(name);
}

/* Does `part` of a name have one of `octets`? Then `why` says which. */
static bool has_forbidden(struct slice part, const char *octets,
			  const char *where, struct buf *why)
{
	for (; *octets != '\0'; octets++) {
		if (slice_find(part, (uint8_t)*octets) == part.len)
			continue;
		buf_printf(why, "contains '%c'%s", *octets, where);
		return true;
	}
	return false;
}

static bool has_bad_character(struct slice name, struct buf *why)
{
	struct slice local = names_local(name);
	struct slice control = from_control(name);

	if (control.len > 0) {
		buf_add_str(why, "contains ");
		return printable_add_fault(control, why);
	}
	return (!names_is_collection(name) &&
		has_forbidden(local, "/", "", why)) ||
	       has_forbidden(local, "!", ", which is written %21", why) ||
	       has_forbidden(names_domain(name), "/%*@^", " in its domain",
			     why) ||
	       (names_is_personal(name) &&
		has_forbidden(owner_component(name), "@%*", " in its user name",
			      why));
}

static const char *shape_fault(struct slice name)
{
	struct slice local = names_local(name);
	bool has_domain = local.len < name.len;

	if (has_domain && local.len == 0)
		return "ends with '!', which is written %21";
	if (local.len == 0)
		return "is empty";
	if (has_domain && !components_are_good(names_domain(name)))
		return "has an empty part in its domain";
	if (!components_are_good(local))
		return "has an empty part between separators";
	if (slice_eq(names_local(names_root(name)), SLICE_LIT(PERSONAL)))
		return "is reserved for the mailboxes of users";
	return inbox_is_good(name) ? NULL
				   : "cannot be distinguished from INBOX";
}

enum err names_explain(struct slice name, struct buf *why)
{
	const char *fault;

	if (name.len > NAMES_MAILBOX_MAX) {
		buf_printf(why,
			   "is too long: %zu bytes as stored, with its "
			   "owner's name; the limit is %d",
			   name.len, NAMES_MAILBOX_MAX);
		return ERR_LIMIT;
	}
	if (has_bad_character(name, why))
		return ERR_INVALID;
	fault = shape_fault(name);
	if (fault)
		buf_add_str(why, fault);
	return fault ? ERR_INVALID : ERR_NONE;
}

enum err names_check(struct slice name)
{
	struct buf why = { 0 };
	enum err err = names_explain(name, &why);

	buf_fini(&why);
	return err;
}

uint32_t names_level(struct slice name)
{
	if (names_is_collection(name))
		return feature_level(FEATURE_COLLECTIONS);
	return !ascii_has_any(name, "%*") ? 0
					  : feature_level(FEATURE_PUNCTUATION);
}

enum err names_check_foreign(struct slice name)
{
	if (name.len > NAMES_MAILBOX_MAX)
		return ERR_LIMIT;
	return name.len > 0 && slice_find(name, '\0') == name.len ? ERR_NONE
								  : ERR_INVALID;
}

enum err names_check_user(struct slice user)
{
	struct buf inbox = { 0 };
	struct slice local;
	struct slice domain;
	enum err err;

	if (user.len > NAMES_USER_MAX)
		return ERR_LIMIT;
	names_split_user(user, &local, &domain);
	if (local.len == 0 || local.data[0] == '-' ||
	    ascii_has_any(user, "^!") ||
	    (domain.len == 0 && local.len < user.len))
		return ERR_INVALID;
	names_add_inbox(user, &inbox);
	err = names_check(buf_slice(&inbox));
	buf_fini(&inbox);
	return err;
}
