/*
 * The question is that of a login to IMAP over TLS, without a password and from
 * no particular address (login_owner.h).
 */
#include "server/login/login_owner.h"

#include "cluster/directory/backends.h"
#include "node/core/cluster_clock.h"
#include "node/core/new_defaults.h"
#include "node/core/node.h"
#include "server/login/login_external.h"
#include "server/login/login_identity.h"

bool login_is_judged_by_source(const struct node *node, struct store_txn *txn,
			       const struct directory_user *user)
{
	struct directory_backend backend;

	return login_external_finds_users(node->settings) &&
	       !login_has_password(node, txn, user) &&
	       directory_user_home(txn, user->name, &backend) ==
		       DIRECTORY_HOME_LOCAL;
}

void login_owner_set(struct login_owner *owner, const struct node *node,
		     struct store_txn *txn, const struct directory_user *user)
{
	buf_clear(&owner->name);
	if (!login_is_judged_by_source(node, txn, user))
		return;
	buf_add_slice(&owner->name, user->name);
	owner->identity = login_identity_bound(node, txn, user->name);
}

static void answered(struct task *task)
{
	struct login_owner *owner =
		container_of(task, struct login_owner, ask.task);
	const struct external_answer *answer = &owner->ask.answer;
	bool is_replaced = owner->identity != 0 &&
			   login_identity_shown(answer) != owner->identity;

	if (answer->err == ERR_UNAVAILABLE)
		flow_resume(owner->flow, ERR_UNAVAILABLE);
	else if (answer->err || is_replaced)
		flow_resume(owner->flow, ERR_NOTFOUND);
	else
		flow_resume(owner->flow, ERR_NONE);
}

struct flow_next login_owner_ask(struct login_owner *owner, struct flow *flow,
				 struct executor *home, unsigned next)
{
	struct external_ask *ask = &owner->ask;

	if (owner->name.len == 0)
		return flow_go(flow, next);
	owner->flow = flow;
	ask->home = home;
	ask->done = answered;
	ask->question = (struct external_question){
		.origin = { .service = "imap", .secured = "TLS" },
		.skips_groups = true,
		.wants_identity = owner->identity != 0,
		.has_new_defaults =
			new_defaults_apply_to(flow->node, NEW_DEFAULTS_LEVEL),
		.enabled_at_s = node_time_ms(flow->node) / 1000,
		.from_anywhere = true,
	};
	login_external_names(flow->node->settings, buf_slice(&owner->name),
			     EXTERNAL_NAME, &owner->other_name, &ask->question);
	external_ask(flow->node, ask);
	return flow_wait(next);
}

void login_owner_fini(struct login_owner *owner)
{
	arena_fini(&owner->ask.answer.arena);
	buf_fini(&owner->name);
	buf_fini(&owner->other_name);
}
