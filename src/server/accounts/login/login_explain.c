/*
 * The lookups of login_check.c without a client (login_explain.h).
 */
#include "server/accounts/login/login_explain.h"

#include "cluster/access/actor.h"
#include "cluster/access/group_sync.h"
#include "cluster/access/roster_name.h"
#include "cluster/directory/accounts/people.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "node/settings/user_names.h"
#include "server/accounts/external/external_job.h"
#include "server/accounts/login/login_account.h"
#include "server/accounts/login/login_external.h"
#include "server/accounts/login/login_identity.h"
#include "server/accounts/login/login_route.h"

/* Returns the result so far; ERR_END: LDAP and PAM are next. */
typedef enum err explain_step(struct login_explanation *e,
			      struct store_txn *txn);

static enum err note(struct login_explanation *e, enum err err,
		     const char *text, struct slice name)
{
	buf_add_str(&e->steps, text);
	people_list_add(&e->steps, name);
	return err;
}

static void set_account(struct login_explanation *e, struct slice name)
{
	buf_set(&e->account, name);
}

static enum err check_account(struct login_explanation *e,
			      struct store_txn *txn,
			      const struct directory_user *user)
{
	set_account(e, user->name);
	if (!user->enabled)
		return note(e, ERR_DISABLED,
			    "cluster: this account is disabled: ", user->name);
	if (user->locked)
		return note(e, ERR_DISABLED,
			    "cluster: this account is locked: ", user->name);
	if (user->no_login)
		return note(
			e, ERR_DISABLED,
			"cluster: this account has --no-login: ", user->name);
	if (account_is_dormant(txn, user))
		return note(e, ERR_DISABLED,
			    "cluster: this account is dormant: ", user->name);
	if (directory_has_own_password(txn, user))
		return note(e, ERR_NONE,
			    "cluster: only its own password opens the account ",
			    user->name);
	return note(e, ERR_END, "cluster: no password is set for the account ",
		    user->name);
}

static enum err look_here(struct login_explanation *e, struct store_txn *txn)
{
	const struct settings *settings = e->node->settings;
	struct login_route route = { .way = LOGIN_WAY_LOCAL };
	struct directory_user user;
	bool found =
		login_find_user(e->node, txn, buf_slice(&e->account), &user);
	enum err err = found ? check_account(e, txn, &user)
			     : note(e, ERR_END, "cluster: no such account",
				    SLICE_NONE);

	e->user_id = found ? user.id : 0;
	login_route_find(e->node, txn, buf_slice(&e->account), &route);
	if (err == ERR_END && route.way != LOGIN_WAY_LOCAL &&
	    (route.home != DIRECTORY_HOME_DEFAULT ||
	     !login_external_finds_users(settings))) {
		buf_clear(&e->account);
		err = note(e, ERR_NONE,
			   "cluster: the login is decided by the backend ",
			   route.backend.name);
	}
	login_route_fini(&route);
	if (err != ERR_END || login_settings_are_external(settings))
		return err;
	if (!found)
		return ERR_NOTFOUND;
	if (login_has_password(e->node, txn, &user))
		return note(e, ERR_NONE,
			    "cluster: its password was learned from a backend",
			    SLICE_NONE);
	if (settings->kerberos.keytab)
		return note(e, ERR_NONE, "Kerberos: a ticket can open it",
			    SLICE_NONE);
	if (login_offers_oauth(e->node))
		return note(e, ERR_NONE, "OAuth: a token can open it",
			    SLICE_NONE);
	return note(e, ERR_DISABLED, "LDAP, PAM and OAuth are off", SLICE_NONE);
}

static enum err check_groups(struct login_explanation *e, struct store_txn *txn,
			     const struct external_user *user)
{
	const struct access access = { txn, buf_slice(&e->account),
				       user_names_default_domain(
					       e->node->settings) };
	struct buf body = { 0 };
	uint16_t kind;
	enum err err;

	group_sync_qualify(&access, user->groups, &e->groups);
	err = group_sync_plan(txn, access.user, buf_slice(&e->groups), &kind,
			      &body);
	buf_fini(&body);
	return err == ERR_LIMIT ? note(e, ERR_UNAVAILABLE,
				       LOGIN_TOO_MANY_GROUPS, SLICE_NONE)
				: ERR_NONE;
}

/* It gets the login unless LDAP names an account that is here. */
static bool goes_to_default(struct login_explanation *e, struct store_txn *txn)
{
	const struct external_answer *answer = &e->ask.answer;
	struct directory_backend backend;
	struct directory_backend own;
	struct directory_user user;

	if (e->user_id != 0 || !directory_backend_default(txn, &backend))
		return false;
	if (answer->count > 0 &&
	    login_find_user(e->node, txn, answer->users[0].name, &user) &&
	    directory_user_home(txn, user.name, &own) == DIRECTORY_HOME_LOCAL)
		return false;
	buf_clear(&e->account);
	(void)note(e, ERR_NONE, "cluster: the login is decided by the backend ",
		   backend.name);
	return true;
}

static enum err take_answer(struct login_explanation *e, struct store_txn *txn)
{
	const struct external_answer *answer = &e->ask.answer;
	struct slice domain = user_names_default_domain(e->node->settings);
	enum err err = answer->err == ERR_AUTH || answer->is_ambiguous
			       ? ERR_DISABLED
			       : answer->err;
	struct directory_user user;
	struct slice name;
	bool found;

	if (err != ERR_UNAVAILABLE && goes_to_default(e, txn))
		return ERR_NONE;
	if (err == ERR_NOTFOUND && answer->source == 0)
		return note(e, ERR_NONE,
			    "only a login with the password shows whether the "
			    "user exists",
			    SLICE_NONE);
	if (err)
		return answer->why ? note(e, err, answer->why, SLICE_NONE)
				   : err;
	name = answer->users[0].name;
	found = login_find_user(e->node, txn, name, &user);
	if (e->user_id != 0 && (!found || user.id != e->user_id))
		return note(e, ERR_DISABLED,
			    "cluster: the name of one account does not open "
			    "another: ",
			    name);
	if (!found && roster_name_hides_alias(txn, name, domain, SLICE_NONE))
		return note(e, ERR_DISABLED,
			    "cluster: a new account would take the mail of the "
			    "alias ",
			    name);
	if (!found) {
		set_account(e, name);
		(void)note(e, ERR_NONE,
			   "cluster: the first login creates the account ",
			   name);
	} else if (e->user_id == 0) {
		err = check_account(e, txn, &user);
		if (err != ERR_END)
			return err;
	}
	if (login_identity_differs(e->node, txn, answer->users))
		return note(e, ERR_DISABLED, LOGIN_IDENTITY_CHANGED,
			    SLICE_NONE);
	return check_groups(e, txn, answer->users);
}

static void run(struct login_explanation *e, explain_step *step)
{
	struct store_txn *txn;

	if (node_read_begin(e->node, 0, &txn)) {
		e->err = step(e, txn);
		if (node_read_end(&txn))
			return;
	}
	e->err = note(e, ERR_UNAVAILABLE,
		      "cluster: the directory cannot be read", SLICE_NONE);
}

static void answered(struct task *task)
{
	struct login_explanation *e =
		container_of(task, struct login_explanation, ask.task);

	run(e, take_answer);
	e->done(e);
}

void login_explain(const struct node *node, struct slice name,
		   struct login_explanation *explanation, login_explained *done)
{
	struct login_explanation *e = explanation;
	struct buf prepared = { 0 };

	e->node = node;
	e->done = done;
	set_account(e, name);
	run(e, look_here);
	if (e->err == ERR_END && !external_account_name(name, &prepared))
		e->err = note(e, ERR_NOTFOUND, "no user can have this name",
			      SLICE_NONE);
	buf_fini(&prepared);
	if (e->err != ERR_END) {
		done(e);
		return;
	}
	e->ask.steps = &e->steps;
	e->ask.home = io_loop_executor(node->main);
	e->ask.done = answered;
	e->ask.question.enabled_at_s = node_time_ms(node) / 1000;
	login_external_names(node->settings, buf_slice(&e->account),
			     EXTERNAL_NAME, &e->other_name, &e->ask.question);
	external_ask(node, &e->ask);
}

void login_explanation_fini(struct login_explanation *explanation)
{
	buf_fini(&explanation->steps);
	buf_fini(&explanation->account);
	buf_fini(&explanation->groups);
	buf_fini(&explanation->other_name);
	arena_fini(&explanation->ask.answer.arena);
}
