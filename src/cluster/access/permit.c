/*
 * Finds how an actor stands to an object, and judges that by actions.def.
 */
#include "cluster/access/permit.h"

#include "base/text/letter_case.h"
#include "cluster/access/access.h"
#include "cluster/access/domains.h"
#include "cluster/directory/accounts/api_token.h"

/* ---- the table ---- */

/* Each column allows nothing if it is zeroed. */
struct rule {
	struct {
		uint32_t all;
		uint32_t any;
		bool own;
	} user;
	struct {
		enum permit_reach least;
	} administrators;
	struct {
		bool may;
		bool writes;
		unsigned grants;
	} token;
};

enum {
	L = RIGHT_LOOKUP,
	R = RIGHT_READ,
	S = RIGHT_SEEN,
	W = RIGHT_WRITE,
	I = RIGHT_INSERT,
	P = RIGHT_POST,
	K = RIGHT_CREATE,
	X = RIGHT_DELETE_MAILBOX,
	T = RIGHT_DELETE_MESSAGE,
	E = RIGHT_EXPUNGE,
	A = RIGHT_ADMIN,
	HELPDESK = API_GRANT_HELPDESK,
	OPERATIONS = API_GRANT_OPERATIONS,
};

#define NO 0
#define ALL(rights) .all = (rights)
#define ANY(rights) .any = (rights)
#define OWN .own = true
#define CLUSTER REACH_CLUSTER
#define DOMAIN REACH_DOMAIN
#define DOMAIN_ANY REACH_PRIVILEGED
#define READS(needed) .may = true, .grants = (needed)
#define WRITES(needed) READS(needed), .writes = true

static const struct rule rules[] = {
#define ACTION(name, user, administrators, token) \
	[ACTION_##name] = { { user }, { administrators }, { token } },
#include "cluster/access/actions.def"
#undef ACTION
};

static bool allows_user(const struct permit *permit, const struct rule *rule)
{
	uint32_t rights = permit->acl_rights;
	enum permit_reach least = rule->administrators.least;

	return (rule->user.all && !(rule->user.all & ~rights)) ||
	       (rule->user.any & rights) ||
	       (rule->user.own && permit->is_own) ||
	       (least != REACH_NONE && permit->reach >= least);
}

static bool allows_token(const struct permit *permit, const struct rule *rule)
{
	enum permit_reach least = rule->administrators.least;

	return rule->token.may && !(rule->token.grants & ~permit->grants) &&
	       !(rule->token.writes && permit->read_only) &&
	       permit->reach >= (least == REACH_NONE ? REACH_DOMAIN : least);
}

bool permit_allows(const struct permit *permit, enum action action)
{
	switch (permit->kind) {
	case ACTOR_STRANGER:
	case ACTOR_USER:
		return allows_user(permit, &rules[action]);
	case ACTOR_TOKEN:
		return allows_token(permit, &rules[action]);
	case ACTOR_OPERATOR:
		return action != ACTION_NONE;
	case ACTOR_NOBODY:
		break;
	}
	return false;
}

enum err permit_needs(const struct permit *permit, enum action action)
{
	if (permit_allows(permit, action))
		return ERR_NONE;
	return permit_allows(permit, ACTION_LIST) ? ERR_DENIED : ERR_NOTFOUND;
}

uint32_t permit_shown_rights(const struct permit *permit)
{
	if (permit->kind == ACTOR_OPERATOR)
		return RIGHTS_ALL;
	return permit->acl_rights |
	       (permit->reach >= REACH_DOMAIN ? RIGHTS_ADMINISTRATOR : 0u);
}

/* ---- objects ---- */

/* Whose an object is. */
struct belonging {
	bool has_domain;
	struct slice domain; /* empty: the default domain */
	struct slice owner;  /* may be empty */
};

static bool holds_cluster(struct store_txn *txn, const struct actor *actor)
{
	return actor->kind == ACTOR_TOKEN
		       ? actor->token.domain.len == 0
		       : (actor_powers(txn, actor) & POWER_CLUSTER) != 0;
}

static bool holds_domain(struct store_txn *txn, const struct actor *actor,
			 struct slice domain)
{
	if (actor->kind == ACTOR_TOKEN)
		return letter_case_eq(domain, actor->token.domain);
	return (actor_powers(txn, actor) & POWER_DOMAIN) &&
	       domain_is_administered_by(
		       txn, domain, actor->site.default_domain, actor->name);
}

static enum permit_reach reach_of(struct store_txn *txn,
				  const struct actor *actor,
				  struct belonging object)
{
	if (holds_cluster(txn, actor))
		return REACH_CLUSTER;
	if (!object.has_domain || !holds_domain(txn, actor, object.domain))
		return REACH_NONE;
	return object.owner.len > 0 && access_is_privileged(txn, object.owner)
		       ? REACH_PRIVILEGED
		       : REACH_DOMAIN;
}

static struct permit permit_for(struct store_txn *txn,
				const struct actor *actor,
				struct belonging object)
{
	if (!actor_is_current(txn, actor))
		return (struct permit){ 0 };
	return (struct permit){
		.kind = actor->kind,
		.reach = reach_of(txn, actor, object),
		.grants = actor->token.grants,
		.read_only = actor->token.read_only,
		.is_own = actor->kind == ACTOR_USER && object.owner.len > 0 &&
			  slice_eq(object.owner, actor->name),
	};
}

struct permit permit_for_name(struct store_txn *txn, const struct actor *actor,
			      struct slice name)
{
	struct belonging object = { .domain = names_domain(name) };
	struct buf owner = { 0 };
	struct permit permit;

	if (names_add_owner(name, &owner))
		object.owner = buf_slice(&owner);
	object.has_domain = object.owner.len > 0 || object.domain.len > 0 ||
			    actor->site.shared_by_domain;
	permit = permit_for(txn, actor, object);
	/* Its own folders are not closed to the administrator of a domain. */
	if (permit.is_own && permit.reach == REACH_PRIVILEGED)
		permit.reach = REACH_DOMAIN;
	buf_fini(&owner);
	return permit;
}

struct permit permit_for_mailbox(struct store_txn *txn,
				 const struct actor *actor,
				 const struct directory_mailbox *mailbox)
{
	const struct access access = { txn, actor->name,
				       actor->site.default_domain };
	const struct identity anonymous = { .user = SLICE_NONE };
	struct permit permit = permit_for_name(txn, actor, mailbox->name);

	if (permit.kind == ACTOR_USER)
		permit.acl_rights = access_rights(&access, mailbox);
	else if (permit.kind == ACTOR_STRANGER)
		permit.acl_rights = directory_rights(mailbox, &anonymous) & P;
	return permit;
}

struct permit permit_for_account(struct store_txn *txn,
				 const struct actor *actor, struct slice user)
{
	struct belonging object = { .has_domain = true, .owner = user };
	struct slice local;

	names_split_user(user, &local, &object.domain);
	return permit_for(txn, actor, object);
}

struct permit permit_for_domain(struct store_txn *txn,
				const struct actor *actor, struct slice domain)
{
	return permit_for(
		txn, actor,
		(struct belonging){ .has_domain = true, .domain = domain });
}

struct permit permit_for_cluster(struct store_txn *txn,
				 const struct actor *actor)
{
	return permit_for(txn, actor, (struct belonging){ 0 });
}
