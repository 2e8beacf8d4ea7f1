/*
 * Groups for logins that have not read the user's LDAP entry (login_groups.h).
 */
#include "server/login/login_groups.h"

#include "node/core/node.h"
#include "server/login/login_account.h"

static void go_on(void *owner)
{
	struct login_groups *groups = owner;

	groups->request->next(groups->request);
}

/* A user without an entry is in no LDAP group. */
static void answered(struct task *task)
{
	struct login_groups *groups =
		container_of(task, struct login_groups, ask.task);
	const struct external_answer *answer = &groups->ask.answer;
	struct slice name = groups->user.name;

	if (answer->err == ERR_UNAVAILABLE) {
		if (!groups->ask.question.is_optional)
			groups->stale = answer->why;
		go_on(groups);
		return;
	}
	if (answer->count > 0)
		groups->user = answer->users[0];
	groups->user.name = name;
	login_account_update(groups->request->loop, &groups->user,
			     &groups->stale, go_on, groups);
}

/* False: LDAP has nothing to say about the account. */
static bool make_question(struct login_groups *groups, const struct node *node)
{
	struct external_question *question = &groups->ask.question;
	struct directory_user row;
	struct store_txn *txn;
	bool needed;

	groups->stale = "the directory cannot be read";
	if (!login_read_begin(node, &txn))
		return false;
	needed = directory_user_find(txn, groups->user.name, &row) &&
		 login_account_has_ldap_groups(txn, &row);
	/* A password in the cluster is the way in while LDAP is down. */
	question->is_optional = !groups->user.has_groups ||
				(needed && login_has_own_password(txn, &row));
	if (!login_read_end(&txn))
		return false;
	groups->stale = NULL;
	question->only_ldap = true;
	login_external_names(node->settings, groups->user.name,
			     EXTERNAL_ACCOUNT, &groups->other_name, question);
	return needed;
}

void login_groups_refresh(struct login_groups *groups, struct slice user,
			  const struct login_external *known, login_step *next)
{
	struct login_request *request = known->request;
	const struct node *node = request->loop->node;
	const struct settings_ldap *ldap = &node->settings->ldap;
	bool lacks_quota = ldap->servers.count > 0 && ldap->quota_attribute &&
			   !known->provided;

	request->next = next;
	groups->request = request;
	groups->stale = known->stale;
	groups->user.name = user;
	groups->user.has_groups = login_settings_have_groups(node->settings);
	groups->ask.home = request->loop->executor;
	groups->ask.done = answered;
	if (!known->has_groups && (groups->user.has_groups || lacks_quota) &&
	    make_question(groups, node))
		external_ask(node, &groups->ask);
	else
		next(request);
}

void login_groups_fini(struct login_groups *groups)
{
	arena_fini(&groups->ask.answer.arena);
	buf_fini(&groups->other_name);
}
