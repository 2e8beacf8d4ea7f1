/*
 * Resolves mail addresses. An internationalized domain is tried in both of its
 * forms.
 */
#include "server/accounts/recipient/recipient.h"

#include "base/text/letter_case.h"
#include "cluster/access/domains.h"
#include "cluster/access/roster_name.h"
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "lmtp/idn.h"
#include "node/settings/user_names.h"

struct lookup {
	const struct settings *settings;
	struct store_txn *txn;
	bool aliases;
	struct recipient *found;
};

static struct slice without_root(struct slice domain)
{
	if (domain.len > 1)
		(void)slice_cut_end(&domain, '.'); /* the root of the DNS */
	return domain;
}

/* ---- domains ---- */

typedef bool domain_test(const struct lookup *lookup, struct slice domain);

static bool in_either_form(const struct lookup *lookup, struct slice domain,
			   domain_test *test)
{
	struct buf other = { 0 };
	bool passes =
		test(lookup, domain) || (idn_add_other_form(domain, &other) &&
					 test(lookup, buf_slice(&other)));

	buf_fini(&other);
	return passes;
}

static bool is_listed(const struct lookup *lookup, struct slice domain)
{
	const struct settings_domains *listed = &lookup->settings->lmtp_domains;

	for (unsigned i = 0; i < listed->count; i++)
		if (letter_case_eq(domain, slice_str(listed->at[i])))
			return true;
	return false;
}

static bool is_default(const struct lookup *lookup, struct slice domain)
{
	return domain.len > 0 &&
	       letter_case_eq(domain,
			      user_names_default_domain(lookup->settings));
}

static bool is_added(const struct lookup *lookup, struct slice domain)
{
	return domain_is_separate(lookup->txn, domain);
}

static bool is_in_use(const struct lookup *lookup, struct slice domain)
{
	return domain_has_residents(lookup->txn, domain);
}

bool recipient_accepts_domain(const struct settings *settings,
			      struct store_txn *txn, struct slice domain)
{
	const struct lookup lookup = { .settings = settings, .txn = txn };

	if (settings->lmtp_domains.count > 0)
		return in_either_form(&lookup, domain, is_listed);
	return !in_either_form(&lookup, domain, is_added) ||
	       in_either_form(&lookup, domain, is_default);
}

static bool is_first_listed(const struct lookup *lookup, struct slice domain)
{
	return letter_case_eq(domain,
			      slice_str(lookup->settings->lmtp_domains.at[0]));
}

bool recipient_is_main_domain(const struct settings *settings,
			      struct slice domain)
{
	const struct lookup lookup = { .settings = settings };

	if (domain.len == 0)
		return true;
	if (user_names_default_domain(settings).len > 0)
		return in_either_form(&lookup, domain, is_default);
	return settings->lmtp_domains.count == 0 ||
	       in_either_form(&lookup, domain, is_first_listed);
}

bool recipient_domain_exists(const struct settings *settings,
			     struct store_txn *txn, struct slice domain)
{
	const struct lookup lookup = { .settings = settings, .txn = txn };

	domain = without_root(domain);
	return in_either_form(&lookup, domain, is_listed) ||
	       in_either_form(&lookup, domain, is_default) ||
	       in_either_form(&lookup, domain, is_added) ||
	       in_either_form(&lookup, domain, is_in_use);
}

/* ---- users and aliases ---- */

static bool find_alias(const struct lookup *lookup, struct slice typed)
{
	struct roster_entry entry;
	struct directory_walk walk;
	struct buf name = { 0 };
	struct buf why = { 0 };
	bool found = lookup->aliases &&
		     !roster_name_prepare(ROSTER_ALIAS, typed, &name, &why);

	if (found) {
		roster_walk_members(&walk, lookup->txn, ROSTER_ALIAS,
				    buf_slice(&name));
		found = roster_next(&walk, &entry);
		directory_walk_end(&walk);
	}
	if (found)
		lookup->found->alias = entry.name;
	buf_fini(&name);
	buf_fini(&why);
	return found;
}

static bool find_qualified(const struct lookup *lookup, struct slice local,
			   struct slice domain)
{
	struct buf name = { 0 };
	bool found;

	buf_add_slice(&name, local);
	if (domain.len > 0) {
		buf_add_octet(&name, '@');
		buf_add_slice(&name, domain);
	}
	found = (local.len > 0 &&
		 user_names_resolve(lookup->settings, lookup->txn,
				    buf_slice(&name), &lookup->found->user)) ||
		find_alias(lookup, buf_slice(&name));
	buf_fini(&name);
	return found;
}

static bool find_with_domain(const struct lookup *lookup, struct slice local,
			     struct slice domain)
{
	struct buf other = { 0 };
	bool found = find_qualified(lookup, local, domain) ||
		     (idn_add_other_form(domain, &other) &&
		      find_qualified(lookup, local, buf_slice(&other)));

	buf_fini(&other);
	return found;
}

/* An alias without a domain, such as postmaster, serves all domains. */
static bool find_bare(const struct lookup *lookup, struct slice local,
		      struct slice domain)
{
	if (!recipient_accepts_domain(lookup->settings, lookup->txn, domain))
		return lookup->aliases &&
		       recipient_domain_exists(lookup->settings, lookup->txn,
					       domain) &&
		       find_alias(lookup, local);
	return directory_user_resolve(lookup->txn, local, SLICE_NONE,
				      &lookup->found->user) ||
	       find_alias(lookup, local);
}

/* The domain is empty for <Postmaster>. */
static bool find_in_domain(const struct lookup *lookup, struct slice local,
			   struct slice domain)
{
	return find_with_domain(lookup, local, domain) ||
	       (domain.len > 0 && find_bare(lookup, local, domain));
}

typedef bool name_finder(const struct lookup *lookup, struct slice local,
			 struct slice domain);

/*
 * A name may contain the detail separator, so the longest name wins: the whole
 * local part, then what precedes each separator from the right.
 */
static bool find_longest(const struct lookup *lookup, struct slice local,
			 struct slice domain, name_finder *find)
{
	uint8_t separator = (uint8_t)lookup->settings->detail_separator;
	/* A quoted "john@example.org"@example.net is not john@example.org. */
	size_t most = slice_find(slice_first(local, NAMES_USER_MAX), '@');

	*lookup->found = (struct recipient){ .alias = SLICE_NONE };
	for (size_t len = most; len > 0; len--) {
		bool whole = len == local.len;

		if (!whole && local.data[len] != separator)
			continue;
		lookup->found->detail =
			whole ? SLICE_NONE : slice_from(local, len + 1);
		if (find(lookup, slice_first(local, len), without_root(domain)))
			return true;
	}
	return false;
}

/* The alias "@domain", which is a catch-all or an alias domain. */
static bool find_domain_alias(struct store_txn *txn, struct slice domain,
			      struct recipient *recipient_r)
{
	const struct lookup lookup = { NULL, txn, true, recipient_r };

	*recipient_r = (struct recipient){ .alias = SLICE_NONE };
	return domain.len > 0 &&
	       find_with_domain(&lookup, SLICE_NONE, without_root(domain));
}

/* The target of an alias domain; any other domain itself. */
static struct slice follow_domain(struct store_txn *txn, struct slice domain)
{
	struct slice target = SLICE_NONE;
	struct recipient found;

	if (alias_domains_exist(txn) && find_domain_alias(txn, domain, &found))
		target = alias_domain_target(txn, found.alias);
	return target.len > 0 ? target : domain;
}

/* A user of a murder may have only an INBOX, named in lower case. */
static bool is_located(const struct lookup *lookup, struct slice local,
		       struct slice domain)
{
	enum directory_home home = DIRECTORY_HOME_NONE;
	struct directory_backend backend;
	struct buf name = { 0 };

	letter_case_fold(local, &name);
	buf_add_octet(&name, '@');
	letter_case_fold(domain, &name);
	if (!names_check_user(buf_slice(&name)))
		home = directory_user_home(lookup->txn, buf_slice(&name),
					   &backend);
	buf_fini(&name);
	return home == DIRECTORY_HOME_LOCATED ||
	       home == DIRECTORY_HOME_UNREACHABLE;
}

/* The same, unless the name exists in the alias domain itself. */
static struct slice domain_for(const struct settings *settings,
			       struct store_txn *txn, struct slice local,
			       struct slice domain)
{
	struct slice target = follow_domain(txn, domain);
	struct recipient found;
	const struct lookup lookup = { settings, txn, true, &found };

	if (slice_eq(target, domain) ||
	    find_longest(&lookup, local, domain, find_with_domain) ||
	    (directory_has_backends(txn) &&
	     find_longest(&lookup, local, domain, is_located)))
		return domain;
	return target;
}

static bool find_address(const struct lookup *lookup, struct slice address)
{
	struct slice local;
	struct slice domain;

	names_split_user(address, &local, &domain);
	domain = domain_for(lookup->settings, lookup->txn, local, domain);
	return find_longest(lookup, local, domain, find_in_domain);
}

struct slice recipient_rewrite(const struct settings *settings,
			       struct store_txn *txn, struct slice address,
			       struct arena *arena)
{
	struct slice local;
	struct slice domain;
	struct slice target;

	names_split_user(address, &local, &domain);
	target = domain_for(settings, txn, local, domain);
	if (slice_eq(target, domain))
		return address;
	return slice_str(arena_printf(arena, "%.*s@%.*s", SLICE_FMT(local),
				      SLICE_FMT(target)));
}

bool recipient_is_rewritten(const struct settings *settings,
			    struct store_txn *txn, struct slice address)
{
	struct arena arena = { 0 };
	bool differs = !slice_eq(
		recipient_rewrite(settings, txn, address, &arena), address);

	arena_fini(&arena);
	return differs;
}

bool recipient_find(const struct settings *settings, struct store_txn *txn,
		    struct slice address, struct recipient *recipient_r)
{
	const struct lookup lookup = { settings, txn, true, recipient_r };

	return find_address(&lookup, address);
}

bool recipient_find_user(const struct settings *settings, struct store_txn *txn,
			 struct slice address, struct directory_user *user_r,
			 struct slice *detail_r)
{
	struct recipient recipient;
	const struct lookup lookup = { settings, txn, false, &recipient };
	bool found = find_address(&lookup, address);

	*user_r = recipient.user;
	*detail_r = recipient.detail;
	return found;
}

bool recipient_find_catch_all(struct store_txn *txn, struct slice address,
			      struct recipient *recipient_r)
{
	struct slice local;
	struct slice domain;

	names_split_user(address, &local, &domain);
	return find_domain_alias(txn, follow_domain(txn, domain), recipient_r);
}

/* ---- shared folders ---- */

static bool find_shared_in(struct store_txn *txn, struct slice folder,
			   struct slice domain, struct arena *arena,
			   struct directory_mailbox *mailbox_r)
{
	bool has_slash = slice_find(folder, '/') < folder.len;
	struct buf text = { 0 };
	struct slice name;

	if (domain.len > 0)
		buf_printf(&text, "%.*s!", SLICE_FMT(domain));
	for (size_t i = 0; i < folder.len; i++) {
		uint8_t c = folder.data[i];

		if (has_slash && (c == '.' || c == '/'))
			c = c == '.' ? '^' : '.';
		buf_add_octet(&text, c);
	}
	name = arena_slice(arena, buf_slice(&text));
	buf_fini(&text);
	return !names_is_personal(name) &&
	       directory_mailbox_find(txn, name, mailbox_r);
}

bool recipient_find_shared(const struct settings *settings,
			   struct store_txn *txn, struct slice address,
			   struct arena *arena,
			   struct directory_mailbox *mailbox_r)
{
	struct slice folder;
	struct slice domain;

	if (!slice_has_prefix(address, SLICE_LIT("+")))
		return false;
	names_split_user(slice_from(address, 1), &folder, &domain);
	if (folder.len == 0 || slice_find(folder, '!') < folder.len)
		return false;
	return find_shared_in(txn, folder, domain, arena, mailbox_r) ||
	       (recipient_accepts_domain(settings, txn, domain) &&
		find_shared_in(txn, folder, SLICE_NONE, arena, mailbox_r));
}
