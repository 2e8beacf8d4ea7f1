/*
 * Logins by LDAP, PAM and OAuth (login_external.h). Nothing is remembered, so a
 * change there counts from the next login.
 */
#include "server/login/login_external.h"

#include "cluster/directory/user_lookup.h"
#include "io/pool.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/core/user_names.h"
#include "server/external/external_job.h"
#include "server/external/token.h"
#include "server/login/login_account.h"

static struct login_external *external_of(struct task *task)
{
	return container_of(task, struct login_external, ask.task);
}

static void go_on(void *owner)
{
	struct login_external *external = owner;

	external->request->next(external->request);
}

void login_external_fini(struct login_external *external)
{
	arena_fini(&external->ask.answer.arena);
	buf_fini(&external->claim);
	buf_fini(&external->text);
}

/* ---- tokens ---- */

static void token_done(struct task *task)
{
	go_on(external_of(task));
}

/* On a worker. The keys are read each time, so new ones need no reload. */
static void token_run(struct task *task)
{
	struct login_external *external = external_of(task);
	const struct server_loop *loop = external->request->loop;
	const struct settings_oauth *oauth = &loop->node->settings->oauth;
	const char *path = oauth->keys_file ? oauth->keys_file : "";
	struct buf keys = { 0 };
	int errnum = external_read_file(path, &keys);
	enum err err = errnum ? ERR_UNAVAILABLE
			      : token_check(oauth, buf_slice(&keys),
					    external->token, external->now_s,
					    &external->claim, &external->why);

	external->vouches = err == ERR_NONE;
	external->unavailable = err == ERR_UNAVAILABLE;
	if (external->vouches)
		external->user = buf_slice(&external->claim);
	if (external->unavailable) {
		buf_printf(&external->text, "%s: %s", path,
			   errnum ? strerror(errnum) : external->why);
		external->why = buf_cstr(&external->text);
	}
	buf_fini(&keys);
	task_post(loop->executor, task, token_done);
}

void login_external_token(struct login_external *external, struct slice token,
			  login_step *next)
{
	struct server_loop *loop = external->request->loop;

	external->request->next = next;
	external->token = token;
	external->now_s = node_time_ms(loop->node) / 1000;
	io_pool_post_login(loop->node->pool, &external->ask.task, token_run);
}

/* ---- LDAP and PAM ---- */

static void answered(struct task *task)
{
	struct login_external *external = external_of(task);
	const struct external_answer *answer = &external->ask.answer;

	external->asked = true;
	external->vouches =
		answer->err == ERR_NONE ||
		(answer->err == ERR_NOTFOUND && external->is_optional);
	external->unavailable = answer->err == ERR_UNAVAILABLE;
	external->why = answer->why;
	if (answer->err == ERR_NOTFOUND && !external->vouches &&
	    external->ask.question.only_ldap)
		external->why = "the token's user is not in LDAP";
	if (answer->count > 0)
		external->user = answer->users[0].name;
	go_on(external);
}

static bool is_account_name(struct slice name)
{
	struct buf prepared = { 0 };
	bool valid = external_account_name(name, &prepared);

	buf_fini(&prepared);
	return valid;
}

void login_external_names(const struct settings *settings, struct slice name,
			  enum external_match match, struct buf *other,
			  struct external_question *question)
{
	question->names[0] = (struct external_name){ name, match };
	question->count = 1;
	if (user_name_add_other_form(name, user_names_default_domain(settings),
				     other))
		question->names[question->count++] =
			(struct external_name){ buf_slice(other), match };
}

void login_external_ask(struct login_external *external, struct slice name,
			struct slice password, login_step *next)
{
	struct login_request *request = external->request;
	struct node *node = request->loop->node;
	struct external_ask *ask = &external->ask;
	const struct io_addr *from = &request->login->link->client.addr;
	bool has_token = external->token.len > 0;

	if (has_token)
		name = buf_slice(&external->claim);
	request->next = next;
	ask->home = request->loop->executor;
	ask->done = answered;
	/* A C library would check a password only up to a 0 byte. */
	if (!is_account_name(name) || password.len > AUTH_PASSWORD_MAX ||
	    slice_find(password, '\0') < password.len) {
		ask->answer.err = ERR_NOTFOUND;
		task_post(ask->home, &ask->task, answered);
		return;
	}
	if (from->kind != IO_ADDR_NONE && from->kind != IO_ADDR_UNIX)
		io_addr_host(from, external->client);
	ask->question = (struct external_question){
		.password = password,
		.client = slice_str(external->client),
		.only_ldap = has_token,
		.enabled_at_s = external->now_s,
	};
	login_external_names(node->settings, name, EXTERNAL_NAME,
			     &external->text, &ask->question);
	if (has_token && strcmp(node->settings->oauth.user_claim, "email") == 0)
		ask->question.names[ask->question.count++] =
			(struct external_name){ name, EXTERNAL_ADDRESS };
	external_ask(node, ask);
}

struct slice login_external_actor(struct login_external *external,
				  struct store_txn *txn, struct slice typed)
{
	const struct node *node = external->request->loop->node;
	struct directory_user meant;
	struct directory_user found;

	if (external->user.len > 0 &&
	    login_find_user(node, txn, typed, &meant) &&
	    (!login_find_user(node, txn, external->user, &found) ||
	     found.id != meant.id)) {
		external->vouches = false;
		external->user = SLICE_NONE;
		external->why = "the account has another name in LDAP or PAM";
	}
	return external->user.len > 0 ? external->user : typed;
}

void login_external_provide(struct login_external *external, login_step *next)
{
	const struct external_answer *answer = &external->ask.answer;
	const struct external_user *user =
		answer->count > 0 ? answer->users : &external->token_user;

	external->request->next = next;
	external->provided = true;
	external->has_groups = user->has_groups;
	external->token_user.name = external->user;
	login_accounts_provide(external->request->loop, user, 1,
			       &external->stale, go_on, external);
}
