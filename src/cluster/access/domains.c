/*
 * The questions of domains.h.
 */
#include "cluster/access/domains.h"

#include "base/text/idn.h"
#include "base/text/letter_case.h"
#include "cluster/access/actor.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/former_domain.h"
#include "cluster/directory/accounts/guest.h"
#include "cluster/directory/accounts/spelling.h"

bool domain_is_separate(struct store_txn *txn, struct slice domain)
{
	struct buf name = { 0 };
	struct idn_forms forms;
	bool added = false;

	if (domain.len == 0 || !directory_has_domains(txn))
		return false;
	idn_forms_init(&forms, domain);
	for (size_t i = 0; !added && i < forms.count; i++) {
		buf_clear(&name);
		letter_case_fold(forms.at[i], &name);
		added = directory_domain_is_added(txn, buf_slice(&name));
	}
	idn_forms_fini(&forms);
	buf_fini(&name);
	return added;
}

struct use {
	struct store_txn *txn;
	bool with_guests;
	bool found;
};

static void note_found(void *arg, struct slice spelling)
{
	struct use *use = arg;

	use->found |=
		use->with_guests || !guest_domain_is_marked(use->txn, spelling);
}

static bool form_is_in_use(struct store_txn *txn, struct slice domain,
			   bool with_guests)
{
	struct use use = { txn, with_guests, false };
	struct buf name = { 0 };
	const struct spelling_search search = {
		.table = DIRECTORY_TABLE_MAILBOX,
		.name = domain,
		.end = '!',
		.found = note_found,
		.arg = &use,
	};

	if (domain.len == 0 || domain.len > ROSTER_NAME_MAX)
		return false;
	letter_case_fold(domain, &name);
	use.found = roster_domain_has_alias(txn, buf_slice(&name));
	buf_fini(&name);
	if (!use.found)
		(void)spelling_search(txn, &search);
	return use.found;
}

static bool is_in_use(struct store_txn *txn, struct slice domain,
		      bool with_guests)
{
	struct idn_forms forms;
	bool found = false;

	idn_forms_init(&forms, domain);
	for (size_t i = 0; !found && i < forms.count; i++)
		found = form_is_in_use(txn, forms.at[i], with_guests);
	idn_forms_fini(&forms);
	return found;
}

bool domain_is_in_use(struct store_txn *txn, struct slice domain)
{
	return is_in_use(txn, domain, true);
}

bool domain_has_residents(struct store_txn *txn, struct slice domain)
{
	return is_in_use(txn, domain, false);
}

struct slice domain_successor(struct store_txn *txn, struct slice domain)
{
	struct slice target = SLICE_NONE;
	struct buf name = { 0 };
	struct idn_forms forms;

	if (domain.len == 0 || !alias_domains_exist(txn))
		return target;
	idn_forms_init(&forms, domain);
	for (size_t i = 0; target.len == 0 && i < forms.count; i++) {
		buf_clear(&name);
		letter_case_fold(forms.at[i], &name);
		target = former_domain_target(txn, buf_slice(&name));
	}
	idn_forms_fini(&forms);
	buf_fini(&name);
	return target;
}

struct slice domain_other_name(struct store_txn *txn, struct slice domain)
{
	struct domain_rename rename;

	if (domain_rename_get(txn, &rename) && idn_eq(domain, rename.to))
		return rename.from;
	return domain_successor(txn, domain);
}

bool domain_is_administered_by(struct store_txn *txn, struct slice domain,
			       struct slice default_domain, struct slice user)
{
	struct directory_account account;
	struct buf name = { 0 };
	bool administers;

	directory_account_get(txn, user, &account);
	if (account.admin || !directory_has_domains(txn))
		return account.admin;
	letter_case_fold(domain.len > 0 ? domain : default_domain, &name);
	administers =
		roster_sources(txn, ROSTER_DOMAIN, buf_slice(&name), user) != 0;
	buf_fini(&name);
	return administers;
}

bool domains_administered(struct store_txn *txn, const struct actor *actor,
			  void (*visit)(void *arg, struct slice domain),
			  void *arg)
{
	struct spelling_search search = { .table = DIRECTORY_TABLE_MAILBOX,
					  .end = '!',
					  .found = visit,
					  .arg = arg };
	bool is_all = !account_administers_cluster(txn, actor->name);
	struct directory_walk walk;
	struct roster_entry entry;

	roster_walk_user(&walk, txn, ROSTER_DOMAIN, actor->name);
	while (is_all && roster_next(&walk, &entry)) {
		search.name = entry.name;
		is_all = spelling_search(txn, &search) < SPELLING_SEEKS_MAX;
		if (letter_case_eq(entry.name, actor->site.default_domain))
			visit(arg, SLICE_NONE);
	}
	directory_walk_end(&walk);
	return is_all;
}
