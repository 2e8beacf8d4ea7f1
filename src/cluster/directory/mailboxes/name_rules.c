/*
 * Rules for new names. Failures are refusals with a reason.
 */
#include "cluster/directory/mailboxes/name_rules.h"

#include "base/text/printable.h"
#include "base/text/unicode.h"

static enum err refuse(struct buf *why, const char *reason)
{
	buf_add_str(why, reason);
	return ERR_INVALID;
}

static enum err check_printable(struct slice text, struct buf *why)
{
	if (printable_span(text) == text.len)
		return ERR_NONE;
	buf_add_str(why, "contains ");
	(void)printable_add_fault(text, why);
	return ERR_INVALID;
}

static enum err check_without(struct slice text, const char *forbidden,
			      struct buf *why)
{
	for (const char *c = forbidden; *c != '\0'; c++) {
		if (slice_find(text, (uint8_t)*c) == text.len)
			continue;
		buf_printf(why, "contains '%c'", *c);
		return ERR_INVALID;
	}
	return ERR_NONE;
}

/* Unicode's space separators, and the two spaces that have no width. */
static bool is_space(uint32_t c)
{
	return c == ' ' || c == 0x00a0 || c == 0x1680 ||
	       (c >= 0x2000 && c <= 0x200b) || c == 0x202f || c == 0x205f ||
	       c == 0x3000 || c == 0xfeff;
}

/* `text` is well-formed. */
static bool has_surrounding_space(struct slice text)
{
	uint32_t c = 0;
	size_t len;

	if (utf8_decode(text, &c) > 0 && is_space(c))
		return true;
	while ((len = utf8_decode(text, &c)) > 0 && len < text.len)
		text = slice_from(text, len);
	return is_space(c);
}

static enum err check_word(struct slice text, size_t max, struct buf *why)
{
	if (text.len == 0)
		return refuse(why, "is empty");
	if (text.len > max) {
		buf_printf(why, "is too long: %zu bytes; the limit is %zu",
			   text.len, max);
		return ERR_LIMIT;
	}
	if (check_printable(text, why))
		return ERR_INVALID;
	if (has_surrounding_space(text))
		return refuse(why, "begins or ends with a space");
	if (text.data[0] == '-')
		return refuse(why, "begins with '-', which marks negative "
				   "rights in access lists");
	return ERR_NONE;
}

enum err name_rules_identifier(struct slice identifier, struct buf *why)
{
	return check_word(identifier, NAMES_IDENTIFIER_MAX, why);
}

/* Cyrus, which may share our access lists, has an "anyone" in each domain. */
static const char *reserved_for(struct slice user, struct slice local)
{
	if (slice_has_prefix_nocase(user, SLICE_LIT("group:")))
		return "a group";
	if (slice_eq_nocase(local, SLICE_LIT("anyone")))
		return "all users";
	if (slice_eq_nocase(user, SLICE_LIT("anonymous")))
		return "clients without a login";
	return NULL;
}

enum err name_rules_user(struct slice user, struct buf *why)
{
	enum err err = check_word(user, NAMES_USER_MAX, why);
	struct slice local;
	struct slice domain;
	const char *meaning;

	if (err)
		return err;
	if (check_without(user, "/%*!^", why))
		return refuse(why, "; a user name has no / % * ! ^");
	names_split_user(user, &local, &domain);
	meaning = reserved_for(user, local);
	if (meaning) {
		buf_printf(why, "is reserved: in access lists it means %s",
			   meaning);
		return ERR_INVALID;
	}
	if (slice_find(local, '@') < local.len)
		return refuse(why, "contains more than one '@'");
	if (local.len == 0 || (local.len < user.len && domain.len == 0))
		return refuse(why, "begins or ends with '@'");
	if (has_surrounding_space(local) || has_surrounding_space(domain))
		return refuse(why, "has a space next to the '@'");
	if (names_check_user(user))
		return refuse(why, "has a '.' that ends or begins the domain, "
				   "or two in a row");
	return ERR_NONE;
}

enum err name_rules_domain(struct slice domain, struct buf *why)
{
	struct buf user = { 0 };
	enum err err = check_without(domain, "/%*!^@,; ", why);

	buf_add_str(&user, "x@");
	buf_add_slice(&user, domain);
	if (!err && domain.len == 0)
		err = refuse(why, "is empty");
	if (!err)
		err = name_rules_user(buf_slice(&user), why);
	buf_fini(&user);
	return err;
}

/* What follows the nearest superior that exists. */
static struct slice new_part(struct store_txn *txn, struct slice name)
{
	struct directory_mailbox mailbox;
	struct slice parent = name;

	while (names_parent(parent, &parent))
		if (directory_mailbox_find(txn, parent, &mailbox))
			return slice_from(name, parent.len);
	return name;
}

enum err name_rules_mailbox(struct store_txn *txn, struct slice name,
			    struct buf *why)
{
	enum err err = names_explain(name, why);

	if (!err)
		err = check_without(name, "/", why); /* a collection's */
	if (!err)
		err = check_printable(new_part(txn, name), why);
	return err;
}
