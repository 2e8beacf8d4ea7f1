/*
 * A user whom the old server refuses must not gain access by the switch. For
 * each refused protocol the account source is asked. If it refuses the user
 * too, the limit stays the source's, and ends when the source lifts it.
 * Otherwise the cluster's own account gets the limit.
 */
#include "cluster/access/actor.h"
#include "cluster/directory/accounts/profile.h"
#include "node/core/cluster_clock.h"
#include "node/settings/source_settings.h"
#include "server/accounts/login/login_owner.h"
#include "server/accounts/login/login_request.h"
#include "server/migration/migrate/migrator_impl.h"

enum {
	BEGIN,
	ASK_SOURCE,
	JUDGE_ANSWER,
	RESTRICT,
	RESTRICTED
};

/* After the switch a source replaces a learned password, but no other. */
static bool follows_source(const struct migrator *migrator,
			   struct store_txn *txn)
{
	struct directory_account account;
	struct directory_user user;

	directory_account_get(txn, migrator->user, &account);
	return login_settings_are_external(migrator->node->settings) &&
	       (!directory_user_find(txn, migrator->user, &user) ||
		!login_has_password(migrator->node, txn, &user) ||
		(account.learned != 0 && account.learned == user.keys.version));
}

static struct flow_next begin(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	uint8_t refused = (migrator->limits.refused & PROTOCOL_IMAP) |
			  extras_refused_protocols(migrator->extras);
	struct store_txn *txn;
	bool has_source;

	if (refused == 0 || !migrator_read(migrator, &txn))
		return migrator_go(migrator, FLOW_DONE);
	has_source = follows_source(migrator, txn);
	(void)migrator_read_end(migrator, &txn);
	migrator->limits.refused = refused;
	migrator->limits.unkept = refused;
	migrator->limits.unasked = has_source ? refused : 0;
	return migrator_go(migrator, ASK_SOURCE);
}

/* ---- the account source ---- */

static uint8_t lowest(uint8_t protocols)
{
	return protocols & (uint8_t)-protocols;
}

static void answered(struct task *task)
{
	migrator_resume(container_of(task, struct migrator, limits.ask.task),
			ERR_NONE, NULL);
}

/* The question has no client address, so any allow_nets refuses it. */
static struct flow_next await_source(struct migrator *migrator,
				     uint8_t protocol, unsigned next)
{
	struct external_ask *ask = &migrator->limits.ask;
	struct flow *flow = &migrator->flow;

	ask->home = flow->home;
	ask->done = answered;
	ask->question = (struct external_question){
		.origin.service = protocol_name(protocol),
		.origin.secured = "TLS",
		.by_proxy = true,
		.enabled_at_s = node_time_ms(flow->node) / 1000,
	};
	buf_clear(&migrator->limits.other_name);
	login_owner_question(flow->node, migrator->user, 0,
			     &migrator->limits.other_name, &ask->question);
	external_ask(flow->node, ask);
	return flow_wait(next);
}

/* PAM, or a source that needs the password, has users whom no lookup finds. */
static bool source_refuses(const struct migrator *migrator)
{
	const struct external_answer *answer = &migrator->limits.ask.answer;

	if (answer->err == ERR_NOTFOUND)
		return source_settings_find_all_users(migrator->node->settings);
	return answer->err == ERR_AUTH && !answer->needs_hashing;
}

static struct flow_next ask_source(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	uint8_t protocol = lowest(migrator->limits.unasked);

	return protocol == 0 ? flow_go(flow, RESTRICT)
			     : await_source(migrator, protocol, JUDGE_ANSWER);
}

static struct flow_next judge_answer(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	const struct external_answer *answer = &migrator->limits.ask.answer;
	uint8_t protocol = lowest(migrator->limits.unasked);

	if (answer->err == ERR_UNAVAILABLE)
		migrator_fail(migrator, ERR_UNAVAILABLE,
			      "an account source does not say whether it "
			      "limits the user as the old server does; see "
			      "`murderctl user test %.*s`",
			      SLICE_FMT(migrator->user));
	if (source_refuses(migrator))
		migrator->limits.unkept &= (uint8_t)~protocol;
	migrator->limits.unasked &= (uint8_t)~protocol;
	return migrator_go(migrator, ASK_SOURCE);
}

/* ---- the account here ---- */

static uint8_t offered_protocols(const struct directory_backend *backend)
{
	uint8_t protocols = PROTOCOL_IMAP;

	if (backend_address(backend, BACKEND_POP3).len > 0)
		protocols |= PROTOCOL_POP3;
	if (backend_address(backend, BACKEND_SIEVE).len > 0)
		protocols |= PROTOCOL_SIEVE;
	return protocols;
}

static void report(struct migrator *migrator, uint8_t protocols,
		   const char *effect, const char *cure)
{
	struct buf names = { 0 };

	for (; protocols != 0; protocols &= (uint8_t)~lowest(protocols))
		buf_printf(&names, "%s%s", names.len > 0 ? ", " : "",
			   protocol_name(lowest(protocols)));
	if (names.len > 0)
		finding_set_add(&migrator->findings,
				(struct finding){ .kind = FINDING_LIMITS,
						  .cure = cure },
				"%.*s refuses this user's logins (%s); %s",
				SLICE_FMT(migrator->backend.name),
				buf_cstr(&names), effect);
	buf_fini(&names);
}

/* A user who is refused everywhere is inactive, or limited to networks. */
static struct flow_next restrict_user(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	uint8_t unkept = migrator->limits.unkept;
	bool locks = unkept == offered_protocols(&migrator->backend);
	const struct directory_user_set lock = {
		.name = migrator->user,
		.fields = DIRECTORY_USER_NO_LOGIN,
		.no_login = true,
	};
	const struct directory_profile_edit edit = {
		.owner = { migrator->user, migrator->begun.user },
		.action = PROFILE_SET,
		.disable = unkept,
	};

	report(migrator, migrator->limits.refused & (uint8_t)~unkept,
	       "here the account source limits them", "");
	if (locks)
		report(migrator, unkept, "here the user is locked",
		       "`murderctl user set USER --login` admits the user, "
		       "from "
		       "any network; only an account source can name networks");
	else
		report(migrator, unkept, "here they are switched off",
		       "`murderctl user set USER --protocols` changes that");
	if (unkept == 0 || migrator->request.dry_run)
		return flow_end(flow, ERR_NONE);
	if (locks)
		return flow_propose(
			flow, 0, DIRECTORY_USER_SET,
			directory_user_set_encode(&lock, flow_command(flow)),
			RESTRICTED);
	return flow_propose(
		flow, 0, DIRECTORY_PROFILE_EDIT,
		directory_profile_edit_encode(&edit, flow_command(flow)),
		RESTRICTED);
}

static struct flow_next restricted(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	flow->unknown = ERR_NONE; /* another try repeats the command */
	if (flow->err)
		migrator_store_failed(migrator, flow->err,
				      "cannot limit the user's logins");
	return migrator_go(migrator, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "list the refused protocols", begin, THEN(ASK_SOURCE) },
	[ASK_SOURCE] = { "ask the account source", ask_source,
			 THEN(JUDGE_ANSWER, RESTRICT), WAITS_LONG },
	[JUDGE_ANSWER] = { "judge its answer", judge_answer, THEN(ASK_SOURCE) },
	[RESTRICT] = { "limit the account", restrict_user, THEN(RESTRICTED) },
	[RESTRICTED] = { "read the result", restricted, THEN_END,
			 TAKES_ERRORS },
};

const struct flow_table migrator_keep_limits = FLOW_TABLE("a migration", steps);

/* ---- networks that admit this node ---- */

/* One protocol that admits this node and is open here shows the limit. */
enum {
	LIST_PROTOCOLS,
	NEXT_PROTOCOL,
	LOG_IN_INSIDE,
	LOG_IN_OUTSIDE,
	JUDGE_OUTSIDE,
	LOGGED_OUT
};

static struct flow_next list_protocols(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	struct directory_user user;
	struct store_txn *txn;

	if (migrator->request.shared || migrator->limits.has_tried_outside ||
	    !pull_is_dovecot(migrator->pull) || !migrator_read(migrator, &txn))
		return migrator_go(migrator, FLOW_DONE);
	migrator->limits.has_source = follows_source(migrator, txn);
	migrator->limits.is_locked =
		directory_user_find(txn, migrator->user, &user) &&
		!account_is_able(txn, &user, ACCOUNT_LOGS_IN);
	(void)migrator_read_end(migrator, &txn);
	migrator->limits.untried = offered_protocols(&migrator->backend) &
				   (uint8_t)~migrator->limits.refused;
	return migrator_go(migrator, NEXT_PROTOCOL);
}

static struct flow_next next_protocol(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	uint8_t protocol = lowest(migrator->limits.untried);

	if (protocol == 0)
		return old_server_close(&migrator->limits.outside, flow,
					LOGGED_OUT);
	migrator->limits.tried = protocol;
	migrator->limits.untried &= (uint8_t)~protocol;
	return migrator->limits.has_source
		       ? await_source(migrator, protocol, LOG_IN_INSIDE)
		       : flow_go(flow, LOG_IN_INSIDE);
}

/* Dovecot takes a trusted proxy's word for the address of the client. */
static struct flow_next log_in_from(struct flow *flow,
				    const struct io_addr *client, unsigned next)
{
	struct migrator *migrator = flow->owner;
	struct imap_dial_options login =
		migrator_login_for(migrator, migrator->user);

	if (migrator->limits.tried != PROTOCOL_IMAP)
		login.protocol = migrator->limits.tried == PROTOCOL_POP3
					 ? BACKEND_POP3
					 : BACKEND_SIEVE;
	login.client = client;
	return old_server_log_in(&migrator->limits.outside, flow, login, next);
}

/* The pass has done that for IMAP. */
static struct flow_next log_in_inside(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	if (flow->err)
		return old_server_close(&migrator->limits.outside, flow,
					LOGGED_OUT);
	if (migrator->limits.has_source && source_refuses(migrator))
		return flow_go(flow, NEXT_PROTOCOL);
	return migrator->limits.tried == PROTOCOL_IMAP
		       ? flow_go(flow, LOG_IN_OUTSIDE)
		       : log_in_from(flow, NULL, LOG_IN_OUTSIDE);
}

static struct flow_next log_in_outside(struct flow *flow)
{
	static const struct io_addr nowhere = {
		.kind = IO_ADDR_IPV4,
		.ip = { 203, 0, 113, 1 }, /* RFC 5737 */
		.port = 1,
	};
	struct migrator *migrator = flow->owner;

	if (migrator->limits.tried != PROTOCOL_IMAP &&
	    (flow->err || migrator->limits.outside.bypassed))
		return flow_go(flow, NEXT_PROTOCOL);
	return log_in_from(flow, &nowhere, JUDGE_OUTSIDE);
}

/* No lookup shows what a source does when it gets the password. */
static bool source_hides_limits(const struct migrator *migrator)
{
	const struct settings_sources *sources =
		&migrator->node->settings->sources;

	return migrator->limits.has_source &&
	       (source_settings_sql_tests_password(&sources->sql) ||
		sources->http.password_urls.count > 0);
}

static void report_networks(struct migrator *migrator)
{
	struct finding finding = {
		.kind = FINDING_WIDER,
		.cure = "let an account source (SQL, passwd-file or HTTP) "
			"return allow_nets",
	};
	const char *here = "only the source's check of the password can keep "
			   "that limit";

	if (migrator->limits.is_locked) {
		here = "the user is locked, but would not have that limit";
	} else if (!source_hides_limits(migrator)) {
		here = "the user could log in from any";
		finding.severity = PULL_LOSS;
		finding.cure = "let an account source (SQL, passwd-file or "
			       "HTTP) return allow_nets, or use "
			       "--accept-wider-rights";
	}
	finding_set_add(
		&migrator->findings, finding,
		"%.*s admits this user only from some networks; here %s",
		SLICE_FMT(migrator->backend.name), here);
}

static struct flow_next judge_outside(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	struct old_server *server = &migrator->limits.outside;

	if (server->account == BACKEND_ACCOUNT_REFUSED || server->bypassed ||
	    (server->refused && migrator->request.password.len > 0))
		report_networks(migrator);
	else if (flow->err == ERR_UNAVAILABLE && !server->refused)
		migrator_fail(migrator, flow->err, "cannot log in at %.*s: %s",
			      SLICE_FMT(migrator->backend.name),
			      server->reason);
	return old_server_close(server, flow, LOGGED_OUT);
}

static struct flow_next logged_out(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	migrator->limits.has_tried_outside = !migrator_is_halted(migrator);
	return migrator_go(migrator, FLOW_DONE);
}

static const struct flow_step network_steps[] = {
	[LIST_PROTOCOLS] = { "list the protocols", list_protocols,
			     THEN(NEXT_PROTOCOL) },
	[NEXT_PROTOCOL] = { "ask the account source", next_protocol,
			    THEN(LOG_IN_INSIDE, LOGGED_OUT), WAITS_LONG },
	[LOG_IN_INSIDE] = { "log in from this node", log_in_inside,
			    THEN(NEXT_PROTOCOL, LOG_IN_OUTSIDE, LOGGED_OUT),
			    TAKES_ERRORS, WAITS_LONG },
	[LOG_IN_OUTSIDE] = { "log in from another network", log_in_outside,
			     THEN(NEXT_PROTOCOL, JUDGE_OUTSIDE), TAKES_ERRORS,
			     WAITS_LONG },
	[JUDGE_OUTSIDE] = { "judge the answer", judge_outside, THEN(LOGGED_OUT),
			    TAKES_ERRORS, WAITS_LONG },
	[LOGGED_OUT] = { "go on", logged_out, THEN_END, TAKES_ERRORS },
};

const struct flow_table migrator_check_networks =
	FLOW_TABLE("a migration", network_steps);
