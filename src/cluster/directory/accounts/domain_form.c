/*
 * Chooses the form of a domain (domain_form.h). The tables are read only for an
 * international one.
 */
#include "cluster/directory/accounts/domain_form.h"

#include "base/text/idn.h"
#include "base/text/letter_case.h"
#include "cluster/directory/accounts/people_row.h"
#include "cluster/directory/accounts/roster.h"
#include "cluster/directory/accounts/spelling.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/mailboxes/quota_roots.h"

static void note_found(void *found, struct slice spelling unused_arg)
{
	*(bool *)found = true;
}

static bool has_group(struct store_txn *txn, struct slice domain)
{
	struct directory_walk walk;
	bool found;

	roster_walk_domain(&walk, txn, ROSTER_GROUP, domain);
	found = directory_walk_step(&walk);
	directory_walk_end(&walk);
	return found;
}

bool domain_form_is_stored(struct store_txn *txn, struct slice domain)
{
	bool found = false;
	const struct spelling_search search = {
		.table = DIRECTORY_TABLE_MAILBOX,
		.name = domain,
		.end = '!',
		.found = note_found,
		.arg = &found,
	};
	struct buf folded = { 0 };
	struct slice name;

	(void)spelling_search(txn, &search);
	letter_case_fold(domain, &folded);
	name = buf_slice(&folded);
	if (!found && roster_name_ok(name))
		found = directory_domain_is_added(txn, name) ||
			roster_domain_has_alias(txn, name) ||
			has_group(txn, name) ||
			quota_is_limited(domain_quota_get(txn, name).limits);
	buf_fini(&folded);
	return found;
}

static struct slice choose(struct store_txn *txn, struct slice default_domain,
			   const struct idn_forms *forms)
{
	for (size_t i = 0; i < forms->count; i++)
		if (domain_form_is_stored(txn, forms->at[i]))
			return forms->at[i];
	for (size_t i = 0; i < forms->count; i++)
		if (letter_case_eq(forms->at[i], default_domain))
			return forms->at[i];
	/* No other spelling would lead to one that mixes the two forms. */
	return forms->at[forms->count == IDN_FORMS_MAX ? 1 : 0];
}

/* `domain` is the end of `text`. */
static void respell(struct store_txn *txn, struct slice default_domain,
		    struct slice domain, struct buf *text)
{
	struct idn_forms forms;
	struct slice chosen;

	idn_forms_init(&forms, domain);
	chosen = forms.count > 1 ? choose(txn, default_domain, &forms) : domain;
	if (!slice_eq(chosen, domain)) {
		text->len -= domain.len;
		buf_add_slice(text, chosen);
	}
	idn_forms_fini(&forms);
}

void domain_respell(struct store_txn *txn, struct slice default_domain,
		    struct buf *domain)
{
	respell(txn, default_domain, buf_slice(domain), domain);
}

void domain_respell_name(struct store_txn *txn, struct slice default_domain,
			 struct buf *name)
{
	struct directory_user user;
	struct slice local;
	struct slice domain;

	names_split_user(buf_slice(name), &local, &domain);
	if (!idn_is_plain(domain) &&
	    (names_check_user(buf_slice(name)) ||
	     !directory_user_find(txn, buf_slice(name), &user)))
		respell(txn, default_domain, domain, name);
}

void domain_respell_mailbox(struct store_txn *txn, struct slice default_domain,
			    struct buf *name)
{
	struct slice domain = names_domain(buf_slice(name));
	struct buf respelled = { 0 };

	if (idn_is_plain(domain))
		return;
	buf_add_slice(&respelled, domain);
	domain_respell(txn, default_domain, &respelled);
	buf_add_slice(&respelled, slice_from(buf_slice(name), domain.len));
	buf_fini(name);
	*name = respelled;
}
