/*
 * The names that an address may stand for (login_address.h). A name may contain
 * the detail separator, so longer ones come first.
 */
#include "server/accounts/login/login_address.h"

#include "base/template/ldap_filter.h"
#include "base/text/idn.h"
#include "base/text/letter_case.h"
#include "base/panic.h"
#include "cluster/access/actor.h"
#include "cluster/access/kept_address.h"
#include "cluster/access/domains.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "node/core/node.h"
#include "node/settings/config_schema.h"
#include "node/settings/source_settings.h"
#include "node/settings/user_names.h"
#include "server/accounts/external/external_job.h"
#include "server/accounts/login/login_request.h"

/* Separators at which a name may end, from the left. */
#define CUTS_MAX 2

struct making {
	const struct settings *settings;
	struct store_txn *txn;
	struct arena *arena;
	struct slice local;
	struct slice domain;
	struct slice detail; /* of the names that are being added */
	struct login_address *made;
};

static void split(struct slice address, struct slice *local_r,
		  struct slice *domain_r)
{
	names_split_user(address, local_r, domain_r);
	if (domain_r->len > 1)
		(void)slice_cut_end(domain_r, '.');
}

static struct slice name_of(const struct recipient *found)
{
	return found->alias.len > 0 ? found->alias : found->user.name;
}

bool login_addresses_are_in_ldap(const struct settings *settings)
{
	return settings->ldap.servers.count > 0 &&
	       ldap_settings_have_addresses(&settings->ldap);
}

static bool name_wins(const struct settings *settings, struct slice domain)
{
	return domain.len == 0 || (!settings->ldap.addresses_first &&
				   recipient_is_main_domain(settings, domain));
}

/*
 * SQL, the passwd-file and HTTP are asked about their users at each delivery.
 * They may also have a closer name than the cluster's own user or alias:
 * admin@example.org for "admin", or a name that includes the detail.
 */
static bool needs_records(const struct settings *settings,
			  struct store_txn *txn, struct slice domain,
			  const struct recipient *found)
{
	if (!source_settings_find_users(settings))
		return false;
	return (found->alias.len == 0 &&
		!directory_has_own_password(txn, &found->user)) ||
	       found->detail.len > 0 ||
	       (domain.len > 0 && !slice_has(name_of(found), '@') &&
		!idn_eq(domain, user_names_default_domain(settings)));
}

bool login_address_needs_records(const struct settings *settings,
				 struct store_txn *txn, struct slice address,
				 const struct recipient *found)
{
	struct slice local;
	struct slice domain;

	split(address, &local, &domain);
	return needs_records(settings, txn, domain, found);
}

/*
 * The accounts of LDAP and PAM get mail even when those do not know them. So do
 * those of an SQL query that needs the password.
 */
static bool must_be_found(const struct settings *settings,
			  struct store_txn *txn,
			  const struct directory_user *user)
{
	const struct settings_sql *sql = &settings->sources.sql;
	struct directory_backend backend;

	return settings->ldap.servers.count == 0 && !settings->pam.service &&
	       (!sql->driver || source_settings_sql_finds_users(sql)) &&
	       account_is_able(txn, user, ACCOUNT_LAPSES) &&
	       !directory_has_own_password(txn, user) &&
	       directory_user_home(txn, user->name, &backend) ==
		       DIRECTORY_HOME_LOCAL;
}

bool login_address_is_kept(const struct settings *settings,
			   struct store_txn *txn, const struct recipient *found)
{
	struct roster_entry entry;

	return found->alias.len > 0 && login_settings_are_external(settings) &&
	       kept_address_find(txn, found->alias, SLICE_NONE, &entry);
}

static bool may_mean_others(const struct settings *settings,
			    struct store_txn *txn, struct slice address,
			    const struct recipient *found)
{
	struct slice local;
	struct slice domain;

	split(address, &local, &domain);
	if (needs_records(settings, txn, domain, found))
		return true;
	if (settings->ldap.servers.count == 0 || found->alias.len > 0 ||
	    (domain.len == 0 && found->detail.len == 0))
		return false;
	if (directory_has_own_password(txn, &found->user))
		return ldap_settings_have_addresses(&settings->ldap) &&
		       !slice_has(found->user.name, '@') &&
		       !name_wins(settings, domain);
	return ldap_settings_have_addresses(&settings->ldap) ||
	       !user_names_are_alike(found->user.name, address,
				     user_names_default_domain(settings));
}

static bool is_bound_in_ldap(const struct settings *settings,
			     struct store_txn *txn,
			     const struct recipient *found)
{
	struct profile profile;

	return settings->ldap.servers.count > 0 && found->alias.len == 0 &&
	       settings->check_identity &&
	       profile_find(txn, found->user.id, &profile) &&
	       profile.identity != 0 &&
	       !directory_has_own_password(txn, &found->user);
}

bool login_address_needs_ldap(const struct settings *settings,
			      struct store_txn *txn, struct slice address,
			      const struct recipient *found)
{
	return may_mean_others(settings, txn, address, found) ||
	       login_address_is_kept(settings, txn, found) ||
	       is_bound_in_ldap(settings, txn, found);
}

bool login_address_may_be_others(const struct settings *settings,
				 struct slice address, struct slice account)
{
	const struct settings_ldap *ldap = &settings->ldap;

	return slice_has(address, '@') && !letter_case_eq(address, account) &&
	       (!ldap_filter_only_compares(slice_str(ldap->filter),
					   slice_str(ldap->name_attribute)) ||
		(ldap->addresses_first && ldap->alias_attributes.count > 0));
}

/* ---- the question ---- */

static void add_name(struct making *m, struct slice text,
		     enum external_match match)
{
	struct external_question *question = &m->made->question;
	struct buf prepared = { 0 };

	MUST(question->count < EXTERNAL_NAMES_MAX);
	if (match == EXTERNAL_ADDRESS ||
	    external_account_name(text, &prepared)) {
		m->made->details[question->count] = m->detail;
		question->names[question->count++] =
			(struct external_name){ text, match };
	}
	buf_fini(&prepared);
}

/* A source may have the domain in its other form. */
static void add_qualified(struct making *m, struct slice qualified,
			  enum external_match match)
{
	struct buf text = { 0 };
	struct user_name_forms forms =
		user_name_forms(qualified, SLICE_NONE, &text);

	add_name(m, qualified, match);
	if (forms.count > 1)
		add_name(m, arena_slice(m->arena, forms.at[1]), match);
	buf_fini(&text);
}

/* For the first `len` bytes of the local part. */
static void add_names(struct making *m, size_t len, bool is_account)
{
	struct slice local = slice_first(m->local, len);
	struct slice qualified;

	m->detail = slice_from(m->local, len + 1);
	if (local.len == 0 || slice_has(local, '@'))
		return;
	if (m->domain.len == 0) {
		if (!is_account)
			add_name(m, local, EXTERNAL_NAME);
		return;
	}
	qualified = slice_str(arena_printf(
		m->arena, "%.*s@%.*s", SLICE_FMT(local), SLICE_FMT(m->domain)));
	add_qualified(m, qualified, EXTERNAL_LOGIN_ADDRESS);
	if (is_account) {
		add_name(m, m->made->account, EXTERNAL_ACCOUNT);
	} else {
		add_qualified(m, qualified, EXTERNAL_NAME);
		if (recipient_accepts_domain(m->settings, m->txn, m->domain) ||
		    user_names_are_alike(
			    local, qualified,
			    user_names_default_domain(m->settings)))
			add_name(m, local, EXTERNAL_NAME);
	}
	add_qualified(m, qualified, EXTERNAL_ADDRESS);
}

static void add_names_longer_than(struct making *m, size_t shortest)
{
	size_t cuts[CUTS_MAX];
	size_t count = 0;

	for (size_t i = shortest + 1; i < m->local.len && count < CUTS_MAX; i++)
		if (m->local.data[i] == (uint8_t)m->settings->detail_separator)
			cuts[count++] = i;
	if (m->local.len > shortest)
		add_names(m, m->local.len, false);
	while (count > 0)
		add_names(m, cuts[--count], false);
}

/* The source may spell the account in any of its forms. */
static void add_account_forms(struct making *m)
{
	struct buf other = { 0 };
	struct user_name_forms forms =
		user_name_forms(m->made->account,
				user_names_default_domain(m->settings), &other);

	for (size_t i = m->domain.len == 0 ? 0 : 1; i < forms.count; i++)
		add_name(m, arena_slice(m->arena, forms.at[i]),
			 EXTERNAL_ACCOUNT);
	buf_fini(&other);
}

void login_address_make(const struct settings *settings, struct store_txn *txn,
			struct slice address, const struct recipient *found,
			struct arena *arena, struct login_address *made_r)
{
	struct making m = { settings, txn, arena, .made = made_r };
	size_t len = 0; /* of the account's name in the local part */

	split(address, &m.local, &m.domain);
	*made_r = (struct login_address){ .question.is_mail = true };
	made_r->question.name_wins = name_wins(settings, m.domain);
	if (found)
		len = m.local.len - found->detail.len -
		      (found->detail.data ? 1 : 0);
	add_names_longer_than(&m, len);
	if (!found)
		return;
	made_r->longer_names = made_r->question.count;
	made_r->account = arena_slice(arena, name_of(found));
	made_r->is_alias = found->alias.len > 0;
	made_r->question.skips =
		made_r->is_alias ? EXTERNAL_LDAP | EXTERNAL_PAM : EXTERNAL_PAM;
	add_names(&m, len, true);
	made_r->only_checks_id =
		!may_mean_others(settings, txn, address, found);
	if (made_r->only_checks_id) {
		made_r->longer_names = made_r->question.count = 0;
		m.domain = SLICE_NONE;
	} else if (!source_settings_find_users(settings)) {
		return;
	}
	add_account_forms(&m);
	made_r->must_be_found =
		!made_r->is_alias && must_be_found(settings, txn, &found->user);
}

void login_address_make_literal(const struct settings *settings,
				struct store_txn *txn, struct slice address,
				struct arena *arena,
				struct login_address *made_r)
{
	struct external_question *question = &made_r->question;
	size_t kept = 0;

	login_address_make(settings, txn, address, NULL, arena, made_r);
	for (size_t i = 0; i < question->count; i++) {
		if (!slice_has(question->names[i].text, '@'))
			continue;
		made_r->details[kept] = made_r->details[i];
		question->names[kept++] = question->names[i];
	}
	question->count = kept;
}

/* ---- the answer ---- */

bool login_address_is_accounts(const struct settings *settings,
			       const struct login_address *address,
			       const struct external_answer *answer)
{
	const struct external_name *name =
		&address->question.names[answer->name];

	if (address->account.len == 0 || address->only_checks_id)
		return address->only_checks_id;
	if (answer->err)
		return answer->err == ERR_NOTFOUND;
	if (answer->is_group || answer->name < address->longer_names)
		return false;
	for (size_t i = 0; i < answer->count; i++)
		if (user_names_are_alike(answer->users[i].name,
					 address->account,
					 user_names_default_domain(settings)))
			return answer->count == 1;
	/* An account without an entry has the same claim as one with it. */
	return user_names_are_alike(address->account, name->text, SLICE_NONE) ||
	       (name->match == EXTERNAL_ADDRESS && address->question.name_wins);
}

unsigned login_address_depends_on(struct store_txn *txn, struct slice address,
				  struct slice name)
{
	struct slice local[2];
	struct slice domain[2];

	names_split_user(address, &local[0], &domain[0]);
	names_split_user(name, &local[1], &domain[1]);
	if (!letter_case_eq(local[0], local[1]))
		return CONFIG_BOUNCES;
	if (idn_eq(domain[0], domain[1]))
		return 0;
	if (domain[1].len > 0)
		return CONFIG_BOUNCES;
	/* A name without a domain takes nothing from a domain without names. */
	return domain_is_separate(txn, domain[0]) ||
			       domain_is_in_use(txn, domain[0])
		       ? CONFIG_HOSTS
		       : 0;
}
