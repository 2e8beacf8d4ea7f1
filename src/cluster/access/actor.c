/*
 * Powers come from the account and the proof, and abilities from its state.
 */
#include "cluster/access/actor.h"

#include "cluster/directory/accounts/api_token.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/accounts/standing.h"
#include "cluster/directory/migration/backends.h"

static bool administers_a_domain(struct store_txn *txn, struct slice user)
{
	struct directory_walk walk;
	struct roster_entry entry;
	bool found;

	if (!directory_has_domains(txn))
		return false;
	roster_walk_user(&walk, txn, ROSTER_DOMAIN, user);
	found = roster_next(&walk, &entry);
	directory_walk_end(&walk);
	return found;
}

unsigned account_marks(struct store_txn *txn, struct slice user)
{
	struct directory_account account;
	struct directory_grant grant;
	unsigned marks = 0;

	directory_account_get(txn, user, &account);
	if (account.admin)
		marks |= POWER_CLUSTER;
	if (account.proxy)
		marks |= POWER_PROXY;
	if (administers_a_domain(txn, user))
		marks |= POWER_DOMAIN;
	if (directory_grant_find(txn, user, &grant))
		marks |= POWER_MUPDATE;
	return marks;
}

bool account_is_privileged(struct store_txn *txn, struct slice user)
{
	return account_marks(txn, user) != 0;
}

bool account_is_administrator(struct store_txn *txn, struct slice user)
{
	return (account_marks(txn, user) & (POWER_CLUSTER | POWER_DOMAIN)) != 0;
}

bool account_administers_cluster(struct store_txn *txn, struct slice user)
{
	return (account_marks(txn, user) & POWER_CLUSTER) != 0;
}

bool account_acts_for_others(struct store_txn *txn, struct slice user)
{
	return (account_marks(txn, user) & ~(unsigned)POWER_MUPDATE) != 0;
}

bool account_inbox_is_privileged(struct store_txn *txn, struct slice name)
{
	struct buf owner = { 0 };
	bool found = names_is_root(name) && names_add_owner(name, &owner) &&
		     account_is_privileged(txn, buf_slice(&owner));

	buf_fini(&owner);
	return found;
}

static unsigned powers_of(struct store_txn *txn, struct slice user)
{
	unsigned marks = account_marks(txn, user);
	struct directory_user row;

	if (marks && directory_user_find(txn, user, &row) &&
	    (row.locked || account_is_dormant(txn, &row)))
		return 0;
	return marks;
}

struct actor actor_user(struct store_txn *txn, struct access_site site,
			struct slice name, uint64_t id, enum actor_proof proof)
{
	return (struct actor){
		.kind = ACTOR_USER,
		.site = site,
		.name = name,
		.id = id,
		.powers = proof == PROOF_LOGIN ? powers_of(txn, name) : 0,
	};
}

struct actor actor_token(struct access_site site, const struct api_token *token)
{
	return (struct actor){
		.kind = ACTOR_TOKEN,
		.site = site,
		.name = token->name,
		.id = token->created_ms,
		.domain = token->domain,
		.token = { token->grants, token->read_only },
	};
}

struct actor actor_stranger(struct access_site site)
{
	return (struct actor){ .kind = ACTOR_STRANGER, .site = site };
}

struct actor actor_operator(struct access_site site)
{
	return (struct actor){ .kind = ACTOR_OPERATOR, .site = site };
}

struct actor actor_copy(const struct actor *actor, struct arena *arena)
{
	struct actor copy = *actor;

	copy.site.default_domain = arena_slice(arena, copy.site.default_domain);
	copy.name = arena_slice(arena, copy.name);
	copy.domain = arena_slice(arena, copy.domain);
	return copy;
}

struct actor actor_within(struct actor actor, struct slice domain)
{
	actor.domain = domain;
	return actor;
}

bool actor_is_current(struct store_txn *txn, const struct actor *actor)
{
	struct directory_user user;
	struct api_token token;

	if (actor->kind == ACTOR_TOKEN)
		return api_token_find(txn, actor->name, &token) &&
		       token.created_ms == actor->id;
	if (actor->kind != ACTOR_USER)
		return actor->kind != ACTOR_NOBODY;
	/* A user of a foreign backend may have no record. */
	if (!directory_user_find(txn, actor->name, &user))
		return actor->id == 0;
	return user.id == actor->id;
}

unsigned actor_powers(struct store_txn *txn, const struct actor *actor)
{
	return actor->powers ? actor->powers & powers_of(txn, actor->name) : 0;
}

/* ---- states ---- */

enum account_state {
	DISABLED = 1 << 0,
	NO_LOGIN = 1 << 1,
	DORMANT = 1 << 2,
	LOCKED = 1 << 3,
};

static const unsigned prevented_by[] = {
	[ACCOUNT_LOGS_IN] = DISABLED | NO_LOGIN | DORMANT | LOCKED,
	[ACCOUNT_IS_ENTERED] = DISABLED,
	[ACCOUNT_RECEIVES] = DISABLED,
	[ACCOUNT_QUEUES] = DISABLED | DORMANT,
	[ACCOUNT_SENDS] = DISABLED | DORMANT | LOCKED,
	[ACCOUNT_IS_SHOWN] = DISABLED,
	[ACCOUNT_LAPSES] = NO_LOGIN,
};

bool account_is_dormant(struct store_txn *txn,
			const struct directory_user *user)
{
	struct standing standing;

	return user->dormant || (standing_find(txn, user->id, &standing) &&
				 standing_has_left(&standing));
}

bool account_is_able(struct store_txn *txn, const struct directory_user *user,
		     enum account_ability ability)
{
	unsigned states = (user->enabled ? 0u : DISABLED) |
			  (user->no_login ? NO_LOGIN : 0u) |
			  (user->locked ? LOCKED : 0u);

	if ((prevented_by[ability] & DORMANT) && account_is_dormant(txn, user))
		states |= DORMANT;
	return !(states & prevented_by[ability]);
}
