/*
 * Finds how an actor stands to an object, and judges that by actions.def.
 */
#include "cluster/access/permit.h"

#include "base/text/idn.h"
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
		unsigned powers;
		bool proxy;
	} user;
	struct {
		enum permit_reach least;
		bool not_own;
		bool overrides_sources;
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
	/* These are not stored: see grants_for. */
	PAGE = 1 << 8,
	OWNERS_PAGE = 1 << 9,
};

#define NO 0
#define ALL(rights) .all = (rights)
#define ANY(rights) .any = (rights)
#define OWN .own = true
#define HAS(any_power) .powers = (any_power)
#define PROXY .proxy = true
#define CLUSTER .least = REACH_CLUSTER
#define DOMAIN .least = REACH_DOMAIN
#define DOMAIN_ANY .least = REACH_PRIVILEGED
#define DOMAIN_OTHERS DOMAIN, .not_own = true
#define DOMAIN_LOCAL DOMAIN, .overrides_sources = true
#define READS(needed) .may = true, .grants = (needed)
#define WRITES(needed) READS(needed), .writes = true

static const struct rule rules[] = {
#define ACTION(name, user, administrators, token) \
	[ACTION_##name] = { { user }, { administrators }, { token } },
#include "cluster/access/actions.def"
#undef ACTION
};

static enum permit_obstacle stops_administrator(const struct permit *permit,
						const struct rule *rule)
{
	enum permit_reach least = rule->administrators.least;

	if (least == REACH_NONE)
		return OBSTACLE_ACTOR;
	if (permit->reach < least && least == REACH_CLUSTER)
		return OBSTACLE_CLUSTER;
	if (permit->reach < least)
		return permit->reach == REACH_NONE ? OBSTACLE_OUTSIDE
						   : OBSTACLE_PRIVILEGED;
	if (rule->administrators.overrides_sources && permit->has_sources &&
	    permit->reach != REACH_CLUSTER)
		return OBSTACLE_SOURCE;
	return rule->administrators.not_own && permit->is_own ? OBSTACLE_OWN
							      : OBSTACLE_NONE;
}

static enum permit_obstacle stops_token(const struct permit *permit,
					const struct rule *rule)
{
	enum permit_obstacle obstacle = stops_administrator(permit, rule);
	unsigned missing = rule->token.grants & ~permit->grants;

	if (!rule->token.may)
		return OBSTACLE_ACTOR;
	if (rule->token.writes && permit->read_only)
		return OBSTACLE_READ_ONLY;
	if (obstacle != OBSTACLE_NONE || missing == 0)
		return obstacle;
	return missing & API_GRANTS_ALL ? OBSTACLE_GRANT : OBSTACLE_PAGE;
}

static bool allows_user(const struct permit *permit, const struct rule *rule)
{
	uint32_t rights = permit->acl_rights;

	return (rule->user.all && !(rule->user.all & ~rights)) ||
	       (rule->user.any & rights) ||
	       (rule->user.own && permit->is_own) ||
	       (rule->user.powers & permit->powers) ||
	       (rule->user.proxy && permit->is_proxy) ||
	       stops_administrator(permit, rule) == OBSTACLE_NONE;
}

bool permit_allows(const struct permit *permit, enum action action)
{
	switch (permit->kind) {
	case ACTOR_STRANGER:
	case ACTOR_USER:
		return allows_user(permit, &rules[action]);
	case ACTOR_TOKEN:
		return stops_token(permit, &rules[action]) == OBSTACLE_NONE;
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

enum permit_obstacle permit_obstacle(const struct permit *permit,
				     enum action action)
{
	if (permit_allows(permit, action))
		return OBSTACLE_NONE;
	if (permit->kind == ACTOR_TOKEN)
		return stops_token(permit, &rules[action]);
	return permit->kind == ACTOR_USER
		       ? stops_administrator(permit, &rules[action])
		       : OBSTACLE_ACTOR;
}

bool action_is_for_domains(enum action action)
{
	enum permit_reach least = rules[action].administrators.least;

	return (rules[action].user.powers & POWER_DOMAIN) ||
	       (least != REACH_NONE && least != REACH_CLUSTER);
}

unsigned action_grants(enum action action)
{
	return rules[action].token.grants & API_GRANTS_ALL;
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

static bool holds_cluster(const struct actor *actor, unsigned powers)
{
	return actor->domain.len == 0 &&
	       (actor->kind == ACTOR_TOKEN || (powers & POWER_CLUSTER));
}

static bool holds_domain(struct store_txn *txn, const struct actor *actor,
			 unsigned powers, struct slice domain)
{
	/* The names of the default domain also apply in other domains. */
	if (actor->domain.len > 0 &&
	    (!letter_case_eq(domain, actor->domain) ||
	     idn_eq(domain, actor->site.default_domain)))
		return false;
	if (actor->kind == ACTOR_TOKEN)
		return true;
	return (powers & POWER_DOMAIN) &&
	       domain_is_administered_by(
		       txn, domain, actor->site.default_domain, actor->name);
}

static enum permit_reach reach_of(struct store_txn *txn,
				  const struct actor *actor, unsigned powers,
				  struct belonging object)
{
	if (holds_cluster(actor, powers))
		return REACH_CLUSTER;
	if (!object.has_domain ||
	    !holds_domain(txn, actor, powers, object.domain))
		return REACH_NONE;
	return object.owner.len > 0 && account_is_privileged(txn, object.owner)
		       ? REACH_PRIVILEGED
		       : REACH_DOMAIN;
}

/* An administrator's password is worth more than a token without OPERATIONS. */
static unsigned grants_for(struct store_txn *txn, const struct actor *actor,
			   struct slice owner)
{
	unsigned grants = actor->token.grants;

	if (actor->kind != ACTOR_TOKEN)
		return 0;
	if (!actor->site.has_admin_page || (grants & OPERATIONS))
		return grants | PAGE | OWNERS_PAGE;
	return owner.len > 0 && account_is_administrator(txn, owner)
		       ? grants
		       : grants | OWNERS_PAGE;
}

static struct permit permit_for(struct store_txn *txn,
				const struct actor *actor,
				struct belonging object)
{
	unsigned powers = actor_powers(txn, actor);

	if (!actor_is_current(txn, actor))
		return (struct permit){ 0 };
	return (struct permit){
		.kind = actor->kind,
		.reach = reach_of(txn, actor, powers, object),
		.grants = grants_for(txn, actor, object.owner),
		.read_only = actor->token.read_only,
		.is_own = actor->kind == ACTOR_USER && object.owner.len > 0 &&
			  slice_eq(object.owner, actor->name),
		.powers = powers,
		.has_sources = actor->site.has_sources,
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

struct permit permit_memo_get(struct permit_memo *memo, struct store_txn *txn,
			      const struct actor *actor,
			      const struct directory_mailbox *mailbox)
{
	const struct directory_mailbox last = { .name = buf_slice(&memo->name),
						.acl = buf_slice(&memo->acl) };

	if (last.name.len > 0 && access_is_alike(&last, mailbox))
		return memo->permit;
	buf_set(&memo->name, mailbox->name);
	buf_set(&memo->acl, mailbox->acl);
	memo->permit = permit_for_mailbox(txn, actor, mailbox);
	return memo->permit;
}

void permit_memo_fini(struct permit_memo *memo)
{
	buf_fini(&memo->name);
	buf_fini(&memo->acl);
	*memo = (struct permit_memo){ 0 };
}

struct permit permit_without_powers(struct permit permit)
{
	permit.reach = REACH_NONE;
	permit.powers = 0;
	permit.is_proxy = false;
	return permit;
}

struct permit permit_for_account(struct store_txn *txn,
				 const struct actor *actor, struct slice user)
{
	struct belonging object = { .has_domain = true, .owner = user };
	struct directory_user row;
	struct permit permit;
	struct slice local;

	names_split_user(user, &local, &object.domain);
	permit = permit_for(txn, actor, object);
	/* A proxy passes on the user's own login. */
	permit.is_proxy = (permit.powers & POWER_PROXY) &&
			  !account_is_administrator(txn, user) &&
			  !(directory_user_find(txn, user, &row) &&
			    (row.no_login || row.locked ||
			     account_is_dormant(txn, &row)));
	if (actor->domain.len > 0 && permit.reach == REACH_NONE)
		permit.is_own = false;
	return permit;
}

struct permit permit_for_domain(struct store_txn *txn,
				const struct actor *actor, struct slice domain)
{
	return permit_for(
		txn, actor,
		(struct belonging){ .has_domain = true, .domain = domain });
}

bool permit_allows_grantee(struct store_txn *txn, const struct actor *actor,
			   struct slice acl, struct slice typed)
{
	const struct access access = { txn, actor->name,
				       actor->site.default_domain };
	struct buf domain = { 0 };
	bool allowed = !access_crosses_border(&access, acl, typed, &domain);

	if (!allowed) {
		const struct permit there =
			permit_for_domain(txn, actor, buf_slice(&domain));

		allowed = permit_allows(&there, ACTION_SHARE_ACROSS_BORDER);
	}
	buf_fini(&domain);
	return allowed;
}

struct permit permit_for_cluster(struct store_txn *txn,
				 const struct actor *actor)
{
	return permit_for(txn, actor, (struct belonging){ 0 });
}

struct permit permit_for_realm(struct store_txn *txn, const struct actor *actor)
{
	return actor->domain.len > 0
		       ? permit_for_domain(txn, actor, actor->domain)
		       : permit_for_cluster(txn, actor);
}

struct permit permit_of_operator(void)
{
	return (struct permit){ .kind = ACTOR_OPERATOR };
}
