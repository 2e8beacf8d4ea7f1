/*
 * An id such as a time of creation or a row's number can be that of two people,
 * and a wrong rename would give one the other's mail. So only a UUID is proof
 * alone. Any other id also needs the same password hash, a listing that has
 * shown that nobody else has the id, and a listing that lacks the former name.
 */
#include "server/sources/succession.h"

#include "cluster/access/roster_name.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "node/core/node.h"
#include "node/settings/source_settings.h"
#include "node/settings/user_names.h"
#include "server/accounts/login/login_identity.h"
#include "server/accounts/login/login_request.h"
#include "server/sources/follower.h"
#include "server/core/conn/server.h"

enum {
	ASK_NEW,
	ASK_FORMER,
	JUDGE,
	LISTED,
	RENAME,
	RENAMED,
	HOLD,
	HELD
};

enum {
	FORMER_NAME,
	NEW_NAME
};

static struct flow_next ask_new(struct flow *flow)
{
	struct succession *succession = flow->owner;

	return login_name_await_stamp(flow, succession->name, true,
				      &succession->found, ASK_FORMER);
}

/* An administrator may have given the user an empty account on purpose. */
static bool is_set_aside(const struct succession *succession,
			 struct store_txn *txn)
{
	struct directory_history history;

	directory_history_get(txn, succession->holder.id, &history);
	return !succession->holder.standing.was_shown &&
	       user_names_are_alike(history.former_name,
				    succession->found.user.name,
				    user_names_default_domain(
					    succession->flow.node->settings));
}

static bool is_free(const struct succession *succession, struct store_txn *txn)
{
	const struct node *node = succession->flow.node;
	struct slice name = succession->found.user.name;
	struct directory_user user;

	return !login_find_user(node, txn, name, &user) &&
	       !roster_name_hides_alias(
		       txn, name, user_names_default_domain(node->settings),
		       buf_slice(&succession->holder.name));
}

/* ERR_END: no account can be the user's. */
static enum err find_holder(struct flow *flow, struct store_txn *txn)
{
	struct succession *succession = flow->owner;
	const struct login_name_found *found = &succession->found;
	const struct standing *standing = &succession->holder.standing;
	uint64_t identity = found->user.identity;
	struct directory_user user;
	unsigned holders;
	unsigned alike = 0;

	if (!source_settings_follow(flow->node->settings) ||
	    !login_identity_binds(flow->node, &found->user) ||
	    login_identity_bound(flow->node, txn, found->user.name) == identity)
		return ERR_END;
	holders = standing_holders(txn, identity, 0, &user);
	if (found->stamp != 0)
		alike = standing_holders(txn, identity, found->stamp, &user);
	if ((alike ? alike : holders) != 1)
		return ERR_END;
	account_edit_load(&succession->holder, flow->node, txn, &user);
	if (!succession->holder.is_judged || is_set_aside(succession, txn) ||
	    (!alike && standing->peers == STANDING_ID_IS_SHARED))
		return ERR_END;
	succession->is_certain =
		(found->has_unique_id ||
		 (alike && standing->peers == STANDING_ID_IS_SOLE)) &&
		holders == 1 && standing->was_shown && is_free(succession, txn);
	return login_identity_is_outvoted(flow->node, txn) ? ERR_UNAVAILABLE
							   : ERR_NONE;
}

static struct flow_next ask_former(struct flow *flow)
{
	struct succession *succession = flow->owner;
	enum err err = flow_read(flow, 0, find_holder);

	if (err)
		return flow_end(flow, err == ERR_END ? ERR_NONE : err);
	return login_name_await_any(flow, buf_slice(&succession->holder.name),
				    &succession->former, JUDGE);
}

/* The two are different people. */
static struct flow_next note_shared_id(struct succession *succession)
{
	struct standing standing = succession->holder.standing;

	if (succession->found.has_unique_id ||
	    standing.peers == STANDING_ID_IS_SHARED)
		return flow_end(&succession->flow, ERR_NONE);
	standing.peers = STANDING_ID_IS_SHARED;
	return account_edit_store(&succession->holder, &succession->flow,
				  &standing, FLOW_DONE);
}

static struct flow_next decide(struct succession *succession)
{
	struct standing standing = succession->holder.standing;

	if (!succession->is_certain)
		return flow_go(&succession->flow, HOLD);
	standing.successor = succession->found.user.name;
	return account_edit_store(&succession->holder, &succession->flow,
				  &standing, RENAME);
}

static struct flow_next search_names(struct succession *succession)
{
	struct flow *flow = &succession->flow;

	succession->search.names[FORMER_NAME].name =
		buf_slice(&succession->holder.name);
	succession->search.names[NEW_NAME].name = succession->found.user.name;
	return name_search_await(follower_searcher(flow->node),
				 &succession->search, flow, LISTED);
}

/* Only a listing shows that the former name is inactive, and not gone. */
static struct flow_next judge(struct flow *flow)
{
	struct succession *succession = flow->owner;
	const struct census *census = succession->census;
	uint64_t shown = succession->former.user.identity;

	if (flow->err && flow->err != ERR_NOTFOUND)
		return flow_end(flow, flow->err);
	if (!flow->err && shown == 0)
		return flow_end(flow, ERR_NONE);
	if (!flow->err && shown == succession->found.user.identity)
		return note_shared_id(succession);
	if ((!flow->err && !succession->former.user.is_inactive) ||
	    succession->found.has_unique_id)
		return decide(succession);
	if (census)
		succession->is_certain &=
			!census_has(&census->accounts, succession->holder.id);
	else if (succession->holder.standing.state == STANDING_RENAMED ||
		 source_listing_obstacle(flow->node->settings))
		succession->is_certain = false;
	else if (succession->is_certain)
		return search_names(succession);
	return decide(succession);
}

static struct flow_next listed(struct flow *flow)
{
	struct succession *succession = flow->owner;

	succession->is_certain =
		succession->search.names[NEW_NAME].is_listed &&
		!succession->search.names[FORMER_NAME].is_listed;
	return decide(succession);
}

/* Another node may have been faster. */
static enum err check_renamed(struct flow *flow, struct store_txn *txn)
{
	struct succession *succession = flow->owner;
	struct directory_user user;

	return login_find_user(flow->node, txn, succession->found.user.name,
			       &user) &&
			       user.id == succession->holder.id
		       ? ERR_NONE
		       : ERR_INUSE;
}

static struct flow_next rename_account(struct flow *flow)
{
	struct succession *succession = flow->owner;

	if (flow->err)
		return flow_read_directory(flow, check_renamed, HOLD);
	return account_edit_rename(&succession->holder, flow,
				   succession->found.user.name, RENAMED);
}

static struct flow_next renamed(struct flow *flow)
{
	struct succession *succession = flow->owner;

	succession->has_renamed = !flow->err;
	return flow_read_directory(flow, check_renamed, HOLD);
}

static struct flow_next hold(struct flow *flow)
{
	struct succession *succession = flow->owner;
	struct account_edit *holder = &succession->holder;
	struct standing standing =
		account_edit_plan(holder, flow->node, STANDING_RENAMED);

	if (succession->is_certain && flow->err != ERR_INUSE)
		return flow_end(flow, flow->err);
	if (holder->standing.state == STANDING_RENAMED)
		return flow_end(flow, ERR_INUSE);
	standing.successor = succession->found.user.name;
	return account_edit_store(holder, flow, &standing, HELD);
}

static struct flow_next held(struct flow *flow)
{
	return flow_end(flow, ERR_INUSE);
}

static const struct flow_step steps[] = {
	[ASK_NEW] = { "ask for the new name", ask_new, THEN(ASK_FORMER),
		      WAITS_LONG },
	[ASK_FORMER] = { "ask for the former name", ask_former, THEN(JUDGE),
			 WAITS_LONG },
	[JUDGE] = { "judge the answers", judge, THEN(LISTED, RENAME, HOLD),
		    TAKES_ERRORS, WAITS_LONG },
	[LISTED] = { "judge the listing", listed, THEN(RENAME, HOLD),
		     TAKES_ERRORS },
	[RENAME] = { "rename the account", rename_account, THEN(RENAMED, HOLD),
		     TAKES_ERRORS },
	[RENAMED] = { "check the name", renamed, THEN(HOLD), TAKES_ERRORS },
	[HOLD] = { "leave it to an administrator", hold, THEN(HELD),
		   TAKES_ERRORS },
	[HELD] = { "report that", held, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("following a rename", steps);

static void finish(struct flow *flow)
{
	struct succession *succession = flow->owner;

	account_edit_fini(&succession->holder);
	succession->done(succession->owner, flow->err);
}

void succession_start(struct succession *succession, struct node *node,
		      struct slice name, const struct census *census,
		      void (*done)(void *, enum err), void *owner)
{
	*succession = (struct succession){
		.name = name, .census = census, .done = done, .owner = owner
	};
	flow_init(&succession->flow, node, node->main, succession);
	flow_start(&succession->flow, &table, finish);
}

static void resume(void *flow, enum err err)
{
	flow_resume(flow, err);
}

struct flow_next succession_await(struct succession *succession,
				  struct flow *flow, struct slice name,
				  const struct census *census, unsigned next)
{
	succession_start(succession, flow->node, name, census, resume, flow);
	return flow_wait(next);
}
