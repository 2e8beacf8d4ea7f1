/*
 * Normalises and checks the names of rosters.
 */
#include "cluster/access/roster_name.h"

#include "base/text/letter_case.h"
#include "base/text/printable.h"
#include "base/text/unicode.h"
#include "cluster/directory/accounts/domain_form.h"
#include "cluster/directory/mailboxes/name_rules.h"
#include "cluster/directory/accounts/user_lookup.h"

#define GROUP_PREFIX_LEN (sizeof(ROSTER_GROUP_PREFIX) - 1)
#define IRREGULAR_MAX 128 /* bytes of such a name that count */

static enum err check_domain(struct slice domain, struct buf *why)
{
	size_t start = why->len;
	enum err err;

	buf_add_str(why, "has a domain that ");
	err = name_rules_domain(domain, why);
	if (!err)
		why->len = start;
	return err;
}

static enum err check_alias(struct slice name, struct buf *why)
{
	enum err err = name_rules_identifier(name, why);
	struct slice local;
	struct slice domain;

	if (err)
		return err;
	names_split_user(name, &local, &domain);
	for (const char *c = " <>,;:\"\\@*"; *c != '\0'; c++) {
		if (slice_find(local, (uint8_t)*c) == local.len)
			continue;
		buf_printf(why, "contains '%c'; write %s", *c,
			   *c == '*' ? "@DOMAIN to catch all mail of a domain"
				     : "a plain address");
		return ERR_INVALID;
	}
	return local.len < name.len ? check_domain(domain, why) : ERR_NONE;
}

static enum err check_group(struct slice name, struct buf *why)
{
	if (name.len > NAMES_IDENTIFIER_MAX - GROUP_PREFIX_LEN) {
		buf_printf(why, "is too long: %zu bytes; the limit is %zu",
			   name.len, NAMES_IDENTIFIER_MAX - GROUP_PREFIX_LEN);
		return ERR_LIMIT;
	}
	return name_rules_identifier(name, why);
}

static enum err check(enum roster_kind kind, struct slice name, struct buf *why)
{
	if (kind == ROSTER_ALIAS)
		return check_alias(name, why);
	return kind == ROSTER_GROUP ? check_group(name, why)
				    : name_rules_domain(name, why);
}

enum err roster_name_prepare(enum roster_kind kind, struct slice typed,
			     struct buf *out, struct buf *why)
{
	struct buf normal = { 0 };
	size_t start = out->len;
	enum err err;

	if (kind == ROSTER_GROUP &&
	    slice_has_prefix_nocase(typed, SLICE_LIT(ROSTER_GROUP_PREFIX)))
		typed = slice_from(typed, GROUP_PREFIX_LEN);
	if (unicode_nfkc(typed, &normal)) {
		buf_add_str(why, "contains ");
		(void)printable_add_fault(typed, why);
		err = ERR_INVALID;
	} else {
		letter_case_fold(buf_slice(&normal), out);
		err = check(kind, slice_from(buf_slice(out), start), why);
	}
	if (err)
		out->len = start;
	buf_fini(&normal);
	return err;
}

enum err roster_name_resolve(struct store_txn *txn, enum roster_kind kind,
			     struct slice typed, struct slice default_domain,
			     struct buf *out, struct buf *why)
{
	struct buf name = { 0 };
	enum err err;

	if (unicode_nfkc(typed, &name))
		buf_add_slice(&name, typed);
	else if (kind == ROSTER_DOMAIN)
		domain_respell(txn, default_domain, &name);
	else
		domain_respell_name(txn, default_domain, &name);
	err = roster_name_prepare(kind, buf_slice(&name), out, why);
	buf_fini(&name);
	return err;
}

/* NFKC turns all other spaces into U+0020. */
static bool is_normal_space(uint32_t c)
{
	return c == ' ' || c == 0x1680 || c == 0x200b || c == 0xfeff;
}

static void add_visible(struct slice text, size_t max, struct buf *out)
{
	while (text.len > 0) {
		uint32_t c = 0;
		struct slice one = slice_first(text, utf8_decode(text, &c));

		if (one.len > max)
			return;
		if (printable_span(one) > 0 && !is_normal_space(c)) {
			buf_add_slice(out, one);
			max -= one.len;
		}
		text = slice_from(text, one.len > 0 ? one.len : 1);
	}
}

void roster_name_add_irregular(struct slice name, struct buf *out)
{
	struct buf visible = { 0 };
	struct buf normal = { 0 };
	struct buf folded = { 0 };

	add_visible(name, name.len, &visible);
	if (!unicode_nfkc(buf_slice(&visible), &normal))
		letter_case_fold(buf_slice(&normal), &folded);
	buf_add_octet(out, ' ');
	add_visible(buf_slice(&folded), IRREGULAR_MAX, out);
	buf_fini(&visible);
	buf_fini(&normal);
	buf_fini(&folded);
}

static bool alias_has_other(struct store_txn *txn, struct slice name,
			    struct slice user)
{
	struct directory_walk walk;
	struct roster_entry entry;
	struct buf alias = { 0 };
	bool found = false;

	letter_case_fold(name, &alias);
	roster_walk_members(&walk, txn, ROSTER_ALIAS, buf_slice(&alias));
	while (!found && roster_next(&walk, &entry))
		found = !slice_eq(entry.user, user);
	directory_walk_end(&walk);
	buf_fini(&alias);
	return found;
}

bool roster_name_hides_alias(struct store_txn *txn, struct slice name,
			     struct slice default_domain, struct slice user)
{
	struct buf other = { 0 };
	struct user_name_forms forms =
		user_name_forms(name, default_domain, &other);
	bool hides = false;

	for (size_t i = 0; !hides && i < forms.count; i++)
		hides = alias_has_other(txn, forms.at[i], user);
	buf_fini(&other);
	return hides;
}
