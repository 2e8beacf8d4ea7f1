/*
 * Logins by an account source or OAuth (login_external.h). No answer is cached,
 * so a change there counts from the next login.
 */
#include "server/accounts/login/login_external.h"

#include "base/template/ldap_filter.h"
#include "base/text/letter_case.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "io/pool.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "node/settings/source_settings.h"
#include "node/settings/user_names.h"
#include "server/accounts/external/external_job.h"
#include "server/accounts/login/login_account.h"
#include "server/accounts/login/login_actor.h"
#include "server/accounts/login/login_address.h"
#include "server/accounts/login/login_guard.h"
#include "server/accounts/login/login_hash.h"
#include "server/accounts/login/login_owner.h"
#include "server/accounts/login/login_route.h"
#include "server/accounts/sso/oauth_check.h"
#include "server/accounts/login/source_watch.h"
#include "server/core/conn/password_cache.h"
#include "server/core/conn/server.h"

static struct login_external *external_of(struct task *task)
{
	return container_of(task, struct login_external, ask.task);
}

static void go_on(void *owner)
{
	struct login_external *external = owner;

	flow_resume(&external->request->flow, ERR_NONE);
}

void login_external_fini(struct login_external *external)
{
	arena_fini(&external->ask.answer.arena);
	buf_fini(&external->claim);
	buf_fini(&external->account);
	buf_fini(&external->owners);
	buf_fini(&external->text);
}

/* ---- tokens ---- */

/*
 * A missing key cannot be told from a forgery, so a stranger's claim of one
 * must not reach the health probes.
 */
static void keep_sample(const struct login_external *external, enum err err)
{
	const struct server_loop *loop = external->request->loop;
	const struct client *client = &external->request->login->link->client;
	struct login_guard *guard = loop->node->server->login_guard;
	struct slice token = external->token;

	if (err != ERR_STALE && err != ERR_IO)
		return;
	if (err == ERR_STALE &&
	    login_guard_is_stranger(guard,
				    clock_mono_ms(io_loop_clock(loop->io)),
				    &client->addr))
		return;
	if (external->gssapi)
		login_guard_keep_sample(guard, LOGIN_SAMPLE_KERBEROS,
					client->protocol, token);
	else
		login_guard_keep_sample(guard, LOGIN_SAMPLE_OAUTH,
					client->protocol,
					slice_cut(&token, '.'));
}

/* `text` has the reason of an error. */
static void take_verdict(struct login_external *external, enum err err,
			 struct slice user)
{
	external->unavailable =
		err == ERR_UNAVAILABLE || err == ERR_STALE || err == ERR_IO;
	external->vouches = !err && user.len > 0;
	external->why = err ? buf_cstr(&external->text) : NULL;
	if (!external->vouches)
		return;
	buf_add_slice(&external->claim, user);
	external->user = buf_slice(&external->claim);
}

static void ticket_done(struct task *task)
{
	struct login_external *external = external_of(task);

	keep_sample(external, external->ticket_err);
	go_on(external);
}

/* On a worker. */
static void ticket_run(struct task *task)
{
	struct login_external *external = external_of(task);
	const struct login_request *request = external->request;
	const struct node *node = request->loop->node;
	enum err err = kerberos_step(
		&node->settings->kerberos,
		login_guard_kerberos_proofs(node->server->login_guard),
		request->login->link->client.protocol, external->gssapi,
		&external->ticket, &external->text);

	external->ticket_err = err;
	take_verdict(external, err, external->ticket.account);
	task_post(request->loop->executor, task, ticket_done);
}

struct flow_next login_external_ticket(struct login_external *external,
				       struct auth_gssapi *gssapi,
				       unsigned next)
{
	struct node *node = external->request->loop->node;

	external->gssapi = gssapi;
	external->token = buf_slice(&gssapi->response);
	external->now_s = node_time_ms(node) / 1000;
	io_pool_post_login(node->pool, external->request->client,
			   &external->ask.task, ticket_run);
	return flow_wait(next);
}

static void token_done(void *owner, enum err err, const char *text)
{
	struct login_external *external = owner;

	buf_add_str(&external->text, text);
	take_verdict(external, err, slice_str(text));
	keep_sample(external, err);
	go_on(external);
}

struct flow_next login_external_token(struct login_external *external,
				      struct slice token, unsigned next)
{
	struct server_loop *loop = external->request->loop;

	external->token = token;
	external->now_s = node_time_ms(loop->node) / 1000;
	oauth_check(loop->node, external->request->client, token,
		    loop->executor, token_done, external);
	return flow_wait(next);
}

/* ---- account sources ---- */

static void take_answer(struct login_external *external)
{
	const struct external_answer *answer = &external->ask.answer;

	external->asked = true;
	external->vouches =
		answer->err == ERR_NONE ||
		(answer->err == ERR_NOTFOUND && external->is_optional);
	external->unavailable = answer->err == ERR_UNAVAILABLE;
	external->why = answer->why;
	if (answer->err == ERR_NOTFOUND && !external->vouches &&
	    external->token.len > 0)
		external->why =
			answer->source == EXTERNAL_LDAP
				? "the token's user is not in LDAP"
				: "the token's user is in no account source";
	if (answer->count > 0)
		external->user = answer->users[0].name;
	go_on(external);
}

static void hashed(struct task *task)
{
	struct login_external *external = external_of(task);
	struct external_answer *answer = &external->ask.answer;
	const struct server_loop *loop = external->request->loop;

	if (answer->err == ERR_UNAVAILABLE)
		answer->why = "the user's hash cannot be computed";
	if (!answer->err)
		password_cache_add(loop, answer->hash, 0,
				   external->ask.question.password);
	take_answer(external);
}

/* On a worker, so that a slow hash holds no connection to the source. */
static void hash_run(struct task *task)
{
	struct external_ask *ask = &external_of(task)->ask;

	ask->answer.err = login_hash_check(ask->answer.hash,
					   ask->question.password, NULL, NULL);
	task_post(ask->home, task, hashed);
}

/* A password is remembered with its hash, so a new hash counts at once. */
static void answered(struct task *task)
{
	struct login_external *external = external_of(task);
	struct external_answer *answer = &external->ask.answer;
	const struct server_loop *loop = external->request->loop;

	if (answer->needs_hashing) {
		if (!password_cache_has(loop, answer->hash, 0,
					external->ask.question.password)) {
			io_pool_post_login(loop->node->pool,
					   external->request->client, task,
					   hash_run);
			return;
		}
		answer->err = ERR_NONE;
	}
	take_answer(external);
}

bool login_external_finds_users(const struct settings *settings)
{
	return settings->ldap.servers.count > 0 ||
	       source_settings_find_users(settings);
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
	struct user_name_forms forms = user_name_forms(
		name, user_names_default_domain(settings), other);

	question->count = forms.count;
	for (size_t i = 0; i < forms.count; i++)
		question->names[i] =
			(struct external_name){ forms.at[i], match };
}

struct flow_next login_external_ask(struct login_external *external,
				    struct slice name, struct slice password,
				    unsigned next)
{
	struct login_request *request = external->request;
	struct node *node = request->loop->node;
	struct external_ask *ask = &external->ask;
	const struct io_addr *from = &request->login->link->client.addr;
	bool has_token = external->token.len > 0;

	if (external->claim.len > 0)
		name = buf_slice(&external->claim);
	ask->home = request->loop->executor;
	ask->done = answered;
	/* A C library would check a password only up to a 0 byte. */
	if (!is_account_name(name) || password.len > AUTH_PASSWORD_MAX ||
	    slice_has(password, '\0')) {
		ask->answer.err = ERR_NOTFOUND;
		task_post(ask->home, &ask->task, answered);
		return flow_wait(next);
	}
	if (from->kind != IO_ADDR_NONE && from->kind != IO_ADDR_UNIX)
		io_addr_host(from, external->client);
	ask->question = (struct external_question){
		.password = password,
		.client = slice_str(external->client),
		.origin = source_origin_of(request->login),
		.skips = has_token ? EXTERNAL_PAM : 0,
		.wants_identity = external->wants_identity,
		.by_proxy = external->by_proxy,
		.enabled_at_s = external->now_s,
	};
	if (external->is_judged && external->claim.len == 0)
		login_owner_question(node, name, external->identity,
				     &external->text, &ask->question);
	else
		login_external_names(node->settings, name, EXTERNAL_NAME,
				     &external->text, &ask->question);
	if (has_token && !external->gssapi &&
	    strcmp(node->settings->oauth.user_claim, "email") == 0)
		ask->question.names[ask->question.count++] =
			(struct external_name){ name, EXTERNAL_ADDRESS };
	external_ask_for(node, request->client, ask);
	return flow_wait(next);
}

struct slice login_external_actor(struct login_external *external,
				  struct store_txn *txn, struct slice typed)
{
	const struct node *node = external->request->loop->node;
	struct directory_user meant;
	struct directory_user found;

	if (!external->asked) /* it is a token's */
		external->user = login_current_name(external->request, txn,
						    external->user);
	if (external->user.len > 0 &&
	    login_find_user(node, txn, typed, &meant) &&
	    (!login_find_user(node, txn, external->user, &found) ||
	     found.id != meant.id)) {
		external->vouches = false;
		external->user = SLICE_NONE;
		external->why = "the account has another name in its source";
	}
	return external->user.len > 0 ? external->user : typed;
}

struct flow_next login_external_provide(struct login_external *external,
					unsigned next)
{
	const struct external_answer *answer = &external->ask.answer;
	const struct external_user *user =
		answer->count > 0 ? answer->users : &external->token_user;

	external->provided = true;
	external->has_groups = user->has_groups;
	external->token_user.name = external->user;
	login_accounts_provide(external->request->loop, user, 1,
			       &external->stale, go_on, external);
	return flow_wait(next);
}

/* ---- names that LDAP must explain before the login ---- */

static void note_outage(struct login_external *external)
{
	const struct external_answer *answer = &external->ask.answer;

	external->unavailable =
		answer->err == ERR_UNAVAILABLE && !answer->is_ambiguous;
	if (external->unavailable)
		external->why = answer->why;
}

/* The login must not go on with a name that was not checked. */
static void note_unreadable(struct login_external *external)
{
	external->unavailable = true;
	external->why = "the directory cannot be read";
}

static bool begin_read(struct login_external *external,
		       struct store_txn **txn_r)
{
	if (node_read_begin(external->request->loop->node, 0, txn_r))
		return true;
	note_unreadable(external);
	return false;
}

static void end_read(struct login_external *external, struct store_txn **txnp)
{
	if (!node_read_end(txnp))
		note_unreadable(external);
}

static void ask_for_name(struct login_external *external)
{
	const struct server_loop *loop = external->request->loop;

	external->ask.home = loop->executor;
	/* The groups are not needed yet. */
	external->ask.question.is_mail = true;
	external_ask_for(loop->node, external->request->client, &external->ask);
}

static void resolved(struct task *task)
{
	struct login_external *external = external_of(task);
	const struct external_answer *answer = &external->ask.answer;
	const struct node *node = external->request->loop->node;
	struct directory_backend backend;
	struct directory_user row;
	struct store_txn *txn;

	note_outage(external);
	if (!answer->err && begin_read(external, &txn)) {
		if (login_find_user(node, txn, answer->users[0].name, &row) &&
		    directory_user_home(txn, row.name, &backend) ==
			    DIRECTORY_HOME_LOCAL) {
			buf_add_slice(&external->claim,
				      external->ask.question.names[0].text);
			buf_add_slice(&external->account, row.name);
			external->user = buf_slice(&external->account);
		}
		end_read(external, &txn);
	}
	go_on(external);
}

/* The default backend may have the old mail of a user with this other name. */
static bool plan_account(struct login_external *external, struct store_txn *txn)
{
	struct slice name = external->typed;
	const struct node *node = external->request->loop->node;
	const struct settings_ldap *ldap = &node->settings->ldap;
	struct login_route route = { .way = LOGIN_WAY_LOCAL };
	bool asks;

	if (!source_settings_find_users(node->settings) &&
	    ldap_filter_only_compares(slice_str(ldap->filter),
				      slice_str(ldap->name_attribute)))
		return false;
	login_route_find(node, txn, name, &route);
	asks = route.home == DIRECTORY_HOME_DEFAULT && is_account_name(name);
	login_route_fini(&route);
	if (!asks)
		return false;
	external->ask.done = resolved;
	external->ask.question.skips = EXTERNAL_PAM;
	login_external_names(node->settings, name, EXTERNAL_NAME,
			     &external->text, &external->ask.question);
	return true;
}

static void owners_found(struct task *task)
{
	struct login_external *target = external_of(task);
	const struct external_answer *answer = &target->ask.answer;
	size_t count = answer->err || answer->is_group ? 0 : answer->count;
	struct store_txn *txn;
	bool asks = false;

	note_outage(target);
	for (size_t i = 0; i < count; i++)
		people_list_add(&target->owners, answer->users[i].name);
	if (!target->unavailable && begin_read(target, &txn)) {
		asks = plan_account(target, txn);
		end_read(target, &txn);
	}
	if (asks && !target->unavailable)
		ask_for_name(target);
	else
		go_on(target);
}

/*
 * A proxy that asks for one user's address must not get a namesake's mail. A
 * name without an account goes through ldap.filter anyway, so then only the
 * other addresses matter.
 */
static bool may_be_others(const struct node *node, struct store_txn *txn,
			  const struct login_names *names)
{
	struct directory_user actor;
	struct directory_user row;

	if (!login_find_user(node, txn, names->target, &row))
		return node->settings->ldap.addresses_first &&
		       is_account_name(names->target) &&
		       login_address_may_be_others(node->settings,
						   names->target, SLICE_NONE);
	return login_address_may_be_others(node->settings, names->target,
					   row.name) &&
	       !(login_find_user(node, txn, names->actor, &actor) &&
		 actor.id == row.id);
}

static bool plan_owners(struct login_external *target, struct store_txn *txn,
			const struct login_names *names)
{
	const struct node *node = target->request->loop->node;

	if (!may_be_others(node, txn, names))
		return false;
	target->ask.done = owners_found;
	target->ask.question = (struct external_question){
		.names = { { names->target, EXTERNAL_LOGIN_ADDRESS },
			   { names->target, EXTERNAL_ADDRESS } },
		.count = node->settings->ldap.addresses_first ? 2 : 1,
		.skips = EXTERNAL_ALL_BUT_LDAP,
	};
	return true;
}

bool login_external_is_others(const struct login_external *target,
			      struct slice account)
{
	struct slice domain = user_names_default_domain(
		target->request->loop->node->settings);
	struct slice rest = buf_slice(&target->owners);
	struct slice owner;

	while (people_list_next(&rest, &owner))
		if (user_names_are_alike(owner, account, domain))
			return false;
	return target->owners.len > 0 &&
	       !letter_case_eq(target->typed, account);
}

struct login_external *
login_external_plan_resolve(struct login_external *actor,
			    struct login_external *target,
			    const struct auth_login *credentials)
{
	struct login_request *request = actor->request;
	const struct node *node = request->loop->node;
	struct login_external *external;
	struct login_names names;
	struct store_txn *txn;
	bool asks;

	if (!login_external_finds_users(node->settings) || credentials->wrong ||
	    !begin_read(actor, &txn))
		return NULL;
	names = login_names_split(request, txn, credentials->authcid);
	if (names.target.len == 0 &&
	    !slice_eq(credentials->authzid, credentials->authcid))
		names.target =
			login_current_name(request, txn, credentials->authzid);
	external = names.target.len > 0 ? target : actor;
	external->typed = external == target ? names.target : names.actor;
	if (external == target)
		asks = plan_owners(target, txn, &names) ||
		       plan_account(target, txn);
	else
		asks = actor->token.len == 0 && plan_account(actor, txn);
	end_read(external, &txn);
	return asks && !external->unavailable ? external : NULL;
}

struct flow_next login_external_resolve(struct login_external *external,
					unsigned next)
{
	ask_for_name(external);
	return flow_wait(next);
}
