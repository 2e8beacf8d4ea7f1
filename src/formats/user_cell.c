/*
 * Judges the cells of unknown CSV columns by their values (user_fields.h), as
 * no list of titles covers all tables and languages.
 */
#include <ctype.h>

#include "formats/user_fields.h"

#define AD_ACCOUNT_DISABLED 2 /* a bit of userAccountControl */
#define LOCK_STATES "disabled blocked inactive deleted expired closed"

static bool is_domain(struct slice text)
{
	struct slice label = SLICE_NONE;
	unsigned labels = 0;

	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] < 0x80 && !isalnum(text.data[i]) &&
		    !strchr(".-", text.data[i]))
			return false;
	for (; text.len > 0; labels++)
		label = slice_cut(&text, '.');
	return labels > 1 && label.len > 1 && !isdigit(label.data[0]);
}

/* "example.org", "jo@example.org", or a path with "example.org/jo". */
static bool has_domain_of(struct slice text, struct slice name)
{
	struct slice domain = text;
	struct slice local = slice_cut(&domain, '@');
	bool in_domain = false;

	if (domain.len > 0)
		return local.len == 0 ? is_domain(domain)
				      : slice_eq_nocase(local, name);
	if (is_domain(text))
		return !slice_eq_nocase(text, name);
	while (text.len > 0) {
		struct slice part = slice_cut(&text, '/');

		if (slice_eq_nocase(part, name))
			return in_domain;
		in_domain |= is_domain(part);
	}
	return false;
}

static bool means_never(struct slice date)
{
	return user_field_rank(date, USER_FIELD_NO
			       " -1 never infinity 9223372036854775807") ||
	       slice_has_prefix(date, SLICE_LIT("0000")) ||
	       slice_has_prefix(date, SLICE_LIT("9999"));
}

/* "mailenabled" is about the account, and "vacationenabled" is not. */
static bool is_about_account(const char *title, const char *words)
{
	struct slice prefixes = SLICE_LIT(
		"is has can allow user account acct email mailbox mail is");
	struct slice rest = slice_str(title);

	while (prefixes.len > 0) {
		struct slice prefix = slice_cut(&prefixes, ' ');

		(void)slice_cut_prefix(&rest, prefix);
	}
	return user_field_rank(rest, words) != 0;
}

static bool is_lock(const char *title, struct slice text)
{
	uint64_t bits;

	if (user_field_mentions(title, "useraccountcontrol"))
		return !slice_to_u64(text, UINT32_MAX, &bits) ||
		       (bits & AD_ACCOUNT_DISABLED);
	if (user_field_mentions(title,
				"pass pwd last fail logins logincount attempt"))
		return false;
	if (user_field_mentions(title, "expir validuntil validto"))
		return !means_never(text);
	if (user_field_mentions(title,
				"lockout allowedip allowednet allowip") ||
	    is_about_account(
		    title,
		    "disable suspend lock block frozen closed terminated"))
		return !user_field_rank(text, USER_FIELD_NO);
	if (user_field_rank(text, "suspended locked banned"))
		return true;
	if (is_about_account(
		    title,
		    "enable enabled active access state status approved"))
		return user_field_rank(text, USER_FIELD_NO " " LOCK_STATES);
	if (user_field_mentions(title, "state status"))
		return user_field_rank(text, LOCK_STATES);
	if (user_field_mentions(title, "disablepop disablelogin deny sendonly "
				       "gesperrt inaktiv deaktiv bloqu"))
		return user_field_rank(text, USER_FIELD_YES " ja oui si");
	return (user_field_mentions(title, "login imap pop") ||
		user_field_rank(slice_str(title),
				"aktiv actif activo attivo actief")) &&
	       user_field_rank(text, USER_FIELD_NO " nein non nee");
}

static bool is_about_customer(const char *title)
{
	return user_field_mentions(
		       title,
		       "customer tenant reseller realm vhost kunde mandant") ||
	       user_field_rank(slice_str(title),
			       "client clientid clientno clientname custid "
			       "custno orgid organizationid organisationid "
			       "companyid siteid ownerid domid sysgroupid");
}

const char *user_cell_doubt(const char *title, struct slice text,
			    struct slice name)
{
	bool is_bare = !slice_has(name, '@');

	if (text.len == 0)
		return is_about_account(title,
					"enable enabled active approved login "
					"imap aktiv actif activo attivo actief")
			       ? USER_FIELD_BLANK
			       : NULL;
	if (is_bare && is_about_customer(title))
		return "may tell customers apart, but a user without a domain "
		       "gets mail in every domain; add the domain, or use "
		       "--columns TITLE=ignore";
	if (is_bare && has_domain_of(text, name) &&
	    !user_field_mentions(title, "forward alias alternat recovery "
					"fullname displayname web url server"))
		return "may have the user's domain; use --columns "
		       "TITLE=domain, TITLE=user or TITLE=ignore";
	if (is_lock(title, text))
		return "may restrict the account; say what it means with "
		       "--columns, such as TITLE=canlogin or TITLE=ignore";
	return NULL;
}
