/*
 * The question of login_owner_ask is that of a login to IMAP over TLS, without
 * a password and from no particular address (login_owner.h).
 */
#include "server/accounts/login/login_owner.h"

#include "cluster/directory/migration/backends.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/settings/source_settings.h"
#include "node/settings/user_names.h"
#include "server/accounts/login/login_external.h"
#include "server/accounts/login/login_identity.h"
#include "server/accounts/login/login_route.h"

bool login_owner_can_be_asked(const struct settings *settings)
{
	return login_external_finds_users(settings) || settings->pam.service;
}

bool login_is_judged_by_source(const struct node *node, struct store_txn *txn,
			       const struct directory_user *user)
{
	struct directory_backend backend;

	return login_owner_can_be_asked(node->settings) &&
	       !login_has_password(node, txn, user) &&
	       directory_user_home(txn, user->name, &backend) ==
		       DIRECTORY_HOME_LOCAL;
}

/*
 * Can a user whom no lookup finds still log in? A source may need the password
 * to find its users, and PAM has no say in a token or a ticket.
 */
static bool may_be_elsewhere(const struct node *node, uint64_t identity)
{
	const struct settings *settings = node->settings;

	if (identity != 0 || source_settings_find_users(settings))
		return false;
	return source_settings_are_on(settings) ||
	       (!login_external_finds_users(settings) &&
		(login_offers_oauth(node) || settings->kerberos.keytab));
}

void login_owner_question(const struct node *node, struct slice account,
			  uint64_t identity, struct buf *other,
			  struct external_question *question)
{
	const struct settings *settings = node->settings;

	/* ldap.filter need not find an account's name. PAM takes only names. */
	login_external_names(settings, account, EXTERNAL_ACCOUNT, other,
			     question);
	if (settings->pam.service)
		for (size_t i = 0, count = question->count; i < count; i++)
			question->names[question->count++] =
				(struct external_name){ question->names[i].text,
							EXTERNAL_NAME };
	question->skips_groups = true;
	question->wants_identity = true; /* so that `passwd -l` counts */
	/*
	 * An account stack may accept any name, so it must not revive a user
	 * whom another source has dropped.
	 */
	question->is_unlisted = identity == 0 &&
				!login_external_finds_users(settings) &&
				!may_be_elsewhere(node, identity);
}

bool login_owner_is_refused(const struct node *node, struct slice account,
			    uint64_t identity,
			    const struct external_answer *answer)
{
	if (answer->err == ERR_NOTFOUND)
		return !may_be_elsewhere(node, identity);
	return answer->err ||
	       !user_names_are_alike(answer->users->name, account,
				     user_names_default_domain(node->settings));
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
	else if (is_replaced || login_owner_is_refused(owner->flow->node,
						       buf_slice(&owner->name),
						       owner->identity, answer))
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
		.enabled_at_s = node_time_ms(flow->node) / 1000,
		.from_anywhere = true,
	};
	login_owner_question(flow->node, buf_slice(&owner->name),
			     owner->identity, &owner->other_name,
			     &ask->question);
	external_ask(flow->node, ask);
	return flow_wait(next);
}

void login_owner_fini(struct login_owner *owner)
{
	arena_fini(&owner->ask.answer.arena);
	buf_fini(&owner->name);
	buf_fini(&owner->other_name);
}
