/*
 * Resolves mail addresses.
 */
#include "server/accounts/recipient/recipient.h"

#include "base/text/idn.h"
#include "base/text/letter_case.h"
#include "cluster/access/permit.h"
#include "cluster/access/domains.h"
#include "cluster/access/roster_name.h"
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/domain_form.h"
#include "cluster/directory/accounts/former_domain.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/accounts/user_lookup.h"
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

static bool is_listed(const struct settings *settings, struct slice domain)
{
	const struct settings_domains *listed = &settings->lmtp_domains;

	for (unsigned i = 0; i < listed->count; i++)
		if (idn_eq(domain, slice_str(listed->at[i])))
			return true;
	return false;
}

static bool is_default(const struct settings *settings, struct slice domain)
{
	return domain.len > 0 &&
	       idn_eq(domain, user_names_default_domain(settings));
}

bool recipient_accepts_domain(const struct settings *settings,
			      struct store_txn *txn, struct slice domain)
{
	if (settings->lmtp_domains.count > 0)
		return is_listed(settings, domain);
	return !domain_is_separate(txn, domain) || is_default(settings, domain);
}

bool recipient_is_main_domain(const struct settings *settings,
			      struct slice domain)
{
	if (domain.len == 0)
		return true;
	if (user_names_default_domain(settings).len > 0)
		return is_default(settings, domain);
	return settings->lmtp_domains.count == 0 ||
	       idn_eq(domain, slice_str(settings->lmtp_domains.at[0]));
}

bool recipient_domain_exists(const struct settings *settings,
			     struct store_txn *txn, struct slice domain)
{
	domain = without_root(domain);
	return is_listed(settings, domain) || is_default(settings, domain) ||
	       domain_is_separate(txn, domain) ||
	       domain_has_residents(txn, domain);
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

/* An alias has no user's name, but for twins: then the typed form wins. */
static bool find_with_domain(const struct lookup *lookup, struct slice local,
			     struct slice domain)
{
	struct user_name_forms forms;
	struct directory_user user;
	struct buf name = { 0 };
	struct buf other = { 0 };
	bool is_user;
	bool is_alias;

	buf_add_slice(&name, local);
	if (domain.len > 0) {
		buf_add_octet(&name, '@');
		buf_add_slice(&name, domain);
	}
	forms = user_name_forms(buf_slice(&name), SLICE_NONE, &other);
	is_user = local.len > 0 &&
		  user_names_resolve(lookup->settings, lookup->txn, forms.at[0],
				     &user);
	is_alias = (!is_user ||
		    user_names_differ_in_form(
			    forms.at[0], user.name,
			    user_names_default_domain(lookup->settings))) &&
		   find_alias(lookup, forms.at[0]);
	for (size_t i = 1; !is_user && !is_alias && i < forms.count; i++)
		is_alias = find_alias(lookup, forms.at[i]);
	if (is_user && !is_alias)
		lookup->found->user = user;
	buf_fini(&name);
	buf_fini(&other);
	return is_user || is_alias;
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
	domain_respell_name(lookup->txn, SLICE_NONE, &name);
	if (!names_check_user(buf_slice(&name)))
		home = directory_user_home(lookup->txn, buf_slice(&name),
					   &backend);
	buf_fini(&name);
	return home == DIRECTORY_HOME_LOCATED ||
	       home == DIRECTORY_HOME_UNREACHABLE;
}

/* The old name of `domain`, if that user or alias is not renamed yet. */
static struct slice before_rename(const struct lookup *lookup,
				  struct slice local, struct slice domain)
{
	struct domain_rename rename;

	return domain_rename_get(lookup->txn, &rename) &&
			       idn_eq(without_root(domain), rename.to) &&
			       !find_longest(lookup, local, domain,
					     find_with_domain) &&
			       find_longest(lookup, local, rename.from,
					    find_with_domain)
		       ? rename.from
		       : domain;
}

/* As follow_domain, unless the name exists in the alias domain itself. */
static struct slice domain_for(const struct settings *settings,
			       struct store_txn *txn, struct slice local,
			       struct slice domain)
{
	struct slice target = follow_domain(txn, domain);
	struct recipient found;
	const struct lookup lookup = { settings, txn, true, &found };

	if (!slice_eq(target, domain) &&
	    (find_longest(&lookup, local, domain, find_with_domain) ||
	     (directory_has_backends(txn) &&
	      find_longest(&lookup, local, domain, is_located))))
		return domain;
	return before_rename(&lookup, local, target);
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

bool recipient_is_reserved(const struct settings *settings,
			   struct store_txn *txn, const struct actor *actor,
			   struct slice name, struct directory_user *user_r)
{
	struct permit permit;
	struct slice detail;

	if (user_names_resolve(settings, txn, name, user_r) ||
	    !recipient_find_user(settings, txn, name, user_r, &detail))
		return false;
	permit = permit_for_account(txn, actor, user_r->name);
	return permit_obstacle(&permit, ACTION_MANAGE_ACCOUNT) ==
	       OBSTACLE_PRIVILEGED;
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
	bool has_slash = slice_has(folder, '/');
	struct buf text = { 0 };
	struct slice name;

	buf_add_slice(&text, domain);
	domain_respell(txn, SLICE_NONE, &text);
	if (domain.len > 0)
		buf_add_octet(&text, '!');
	for (size_t i = 0; i < folder.len; i++) {
		uint8_t c = folder.data[i];

		if (has_slash && (c == '.' || c == '/'))
			c = c == '.' ? '^' : '.';
		buf_add_octet(&text, c);
	}
	name = arena_take(arena, &text);
	return !names_is_personal(name) &&
	       directory_mailbox_find(txn, name, mailbox_r);
}

bool recipient_may_post(const struct settings *settings, struct store_txn *txn,
			const struct directory_mailbox *mailbox)
{
	const struct actor sender = actor_stranger(user_names_site(settings));
	const struct permit permit = permit_for_mailbox(txn, &sender, mailbox);

	return permit_allows(&permit, ACTION_POST);
}

bool recipient_find_shared(const struct settings *settings,
			   struct store_txn *txn, struct slice address,
			   struct arena *arena,
			   struct directory_mailbox *mailbox_r)
{
	struct slice folder;
	struct slice domain;
	struct slice other;

	if (!slice_has_prefix(address, SLICE_LIT("+")))
		return false;
	names_split_user(slice_from(address, 1), &folder, &domain);
	if (folder.len == 0 || slice_has(folder, '!'))
		return false;
	other = domain_other_name(txn, domain);
	return find_shared_in(txn, folder, domain, arena, mailbox_r) ||
	       (other.len > 0 &&
		find_shared_in(txn, folder, other, arena, mailbox_r)) ||
	       (recipient_accepts_domain(settings, txn, domain) &&
		find_shared_in(txn, folder, SLICE_NONE, arena, mailbox_r));
}
