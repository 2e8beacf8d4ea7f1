/*
 * Reads the groups of an existing account (login_groups.h).
 */
#include "server/accounts/login/login_groups.h"

#include "cluster/access/group_sync.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "server/accounts/login/login_route.h"

static void go_on(void *flow)
{
	flow_resume(flow, ERR_NONE);
}

static void finish(struct task *task)
{
	struct login_groups *groups =
		container_of(task, struct login_groups, ask.task);

	groups->done(groups->owner);
}

/* A user without an entry is in no LDAP group. */
static void answered(struct task *task)
{
	struct login_groups *groups =
		container_of(task, struct login_groups, ask.task);
	const struct external_answer *answer = &groups->ask.answer;
	struct slice name = groups->user.name;

	if (answer->err == ERR_UNAVAILABLE) {
		if (groups->needs_ldap)
			groups->stale = answer->why;
		finish(task);
		return;
	}
	groups->is_gone = answer->count == 0 && groups->for_sessions &&
			  groups->needs_ldap && groups->had_groups;
	if (groups->is_gone) {
		finish(task);
		return;
	}
	if (answer->count > 0)
		groups->user = answer->users[0];
	groups->user.name = name;
	groups->user.has_quota &= groups->copies_quota;
	login_account_update(groups->loop, &groups->user, &groups->stale,
			     groups->done, groups->owner);
}

/* False: LDAP has nothing to say about the account. */
static bool make_question(struct login_groups *groups, const struct node *node)
{
	struct external_question *question = &groups->ask.question;
	struct directory_user row;
	struct store_txn *txn;
	bool needed;

	groups->stale = "the directory cannot be read";
	if (!node_read_begin(node, 0, &txn))
		return false;
	needed = directory_user_find(txn, groups->user.name, &row) &&
		 login_account_has_ldap_groups(txn, &row);
	/* A password in the cluster is the way in while LDAP is down. */
	groups->needs_ldap = groups->user.has_groups && needed &&
			     !directory_has_own_password(txn, &row);
	groups->had_groups = needed && group_sync_has_any(txn, row.name);
	question->is_optional = !groups->needs_ldap || groups->for_sessions;
	if (!node_read_end(&txn))
		return false;
	groups->stale = NULL;
	question->skips = EXTERNAL_ALL_BUT_LDAP;
	login_external_names(node->settings, groups->user.name,
			     EXTERNAL_ACCOUNT, &groups->other_name, question);
	return needed;
}

static void prepare(struct login_groups *groups, struct server_loop *loop,
		    struct slice user, login_account_done *done, void *owner)
{
	groups->loop = loop;
	groups->done = done;
	groups->owner = owner;
	groups->user.name = user;
	groups->user.has_groups =
		login_settings_have_groups(loop->node->settings);
	groups->ask.home = loop->executor;
	groups->ask.done = answered;
}

struct flow_next login_groups_refresh(struct login_groups *groups,
				      struct slice user,
				      const struct login_external *known,
				      unsigned next)
{
	struct login_request *request = known->request;
	const struct node *node = request->loop->node;
	const struct settings_ldap *ldap = &node->settings->ldap;
	bool lacks_quota = ldap->servers.count > 0 && ldap->quota_attribute &&
			   !known->provided;

	prepare(groups, request->loop, user, go_on, &request->flow);
	groups->stale = known->stale;
	groups->copies_quota = true;
	if (known->has_groups || (!groups->user.has_groups && !lacks_quota) ||
	    !make_question(groups, node))
		return flow_go(&request->flow, next);
	external_ask(node, &groups->ask);
	return flow_wait(next);
}

void login_groups_read(struct login_groups *groups, struct server_loop *loop,
		       struct slice user, login_account_done *done, void *owner)
{
	prepare(groups, loop, user, done, owner);
	if (groups->user.has_groups && !login_is_relayed(loop->node, user) &&
	    make_question(groups, loop->node))
		external_ask(loop->node, &groups->ask);
	else
		task_post(loop->executor, &groups->ask.task, finish);
}

void login_groups_fini(struct login_groups *groups)
{
	arena_fini(&groups->ask.answer.arena);
	buf_fini(&groups->other_name);
}
