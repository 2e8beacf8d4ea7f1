/*
 * One pass of the migrator's core, with the login before it. A pass of the tree
 * starts again if the connection is lost, or if the writer refuses a sample.
 */
#include "base/panic.h"
#include "cluster/directory/accounts/profile.h"
#include "server/migration/migrate/migrator_impl.h"

#define LOSSES_MAX 5     /* of the connection, without progress in between */
#define LOSSES_AT_ONCE 2 /* of those, the ones that need no pause */
#define REFUSALS_MAX 8   /* by a busy server; each adds to the pause */

enum {
	LOG_IN,
	CHECK_SERVER,
	RUN,
	SETTLE,
	AGAIN
};

/* ---- the login ---- */

static struct flow_next log_in(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	const struct migrator_request *request = &migrator->request;
	struct slice user = request->shared ? request->reader : migrator->user;
	struct imap_dial_options login = migrator_login_for(
		migrator, migrator->reader ? migrator->reader->name : user);

	if (migrator_is_halted(migrator) ||
	    (!migrator->reader && old_server_is_up(&migrator->server)))
		return migrator_go(migrator, RUN);
	old_server_hang_up(&migrator->server);
	if (migrator->pull)
		pull_disconnected(migrator->pull);
	login.reads_view = !migrator->pull && !request->shared;
	return old_server_log_in(&migrator->server, flow, login, CHECK_SERVER);
}

static struct flow_next login_failed(struct migrator *migrator, enum err err)
{
	bool as_proxy_user =
		migrator->request.shared && migrator->request.reader.len == 0;

	if (migrator->reader || migrator_is_halted(migrator))
		return flow_end(&migrator->flow, err);
	if (err == ERR_UNAVAILABLE && migrator->pull &&
	    ++migrator->losses <= LOSSES_MAX)
		return migrator_pause(migrator, MIGRATOR_PAUSE_MS, LOG_IN);
	migrator_fail(migrator, err, "cannot log in at %.*s: %s%s",
		      SLICE_FMT(migrator->backend.name),
		      migrator->server.reason,
		      as_proxy_user && err != ERR_UNAVAILABLE
			      ? "; --user names a user who can read the folder"
			      : "");
	return flow_end(&migrator->flow, err);
}

/*
 * What a second login name could change without being recognized. Courier's ACL
 * does not name the owner, and a name may be valid only for POP3.
 */
static enum pull_watch unfenced_folders(const struct migrator *migrator,
					struct slice capabilities)
{
	if (migrator->old_copy.guesses ||
	    imap_words_have(capabilities, "ACL2=UNION"))
		return PULL_WATCH_ALL;
	if (backend_address(&migrator->backend, BACKEND_POP3).len > 0)
		return PULL_WATCH_INBOX;
	return PULL_WATCH_NONE;
}

/* Keeps what the first login shows of the account. */
static void identify(struct migrator *migrator)
{
	struct slice capabilities = buf_slice(&migrator->server.capabilities);

	migrator->limits.refused =
		migrator->server.bypassed ? PROTOCOL_IMAP : 0;
	migrator->old_copy.inbox_id = migrator->server.view.inbox_id;
	migrator->old_copy.guesses = migrator->old_copy.inbox_id == 0 &&
				     !imap_words_have(capabilities, "ACL");
	migrator->old_copy.watch = unfenced_folders(migrator, capabilities);
}

/* Reconciliation would find each mailbox there, and quarantine our copy. */
static bool shares_a_master(const struct migrator *migrator)
{
	const char *master = migrator->node->settings->master_address;

	return master && *master &&
	       (migrator->located || backend_capabilities_show_murder(buf_slice(
					     &migrator->server.capabilities)));
}

static struct flow_next check_server(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	if (flow->err)
		return login_failed(migrator, flow->err);
	if (!migrator->pull && !migrator->request.shared)
		identify(migrator);
	if (shares_a_master(migrator))
		migrator_fail(migrator, ERR_CANNOT,
			      "to migrate from a Cyrus murder, this cluster "
			      "must be its master, but master.address is set");
	return migrator_go(migrator, migrator->pull ? RUN : FLOW_DONE);
}

/* ---- the pass ---- */

static struct flow_next run(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	const struct migrator_reader *reader = migrator->reader;
	struct pull *pull = migrator->pull;

	MUST(pull && !migrator->storing && !migrator->marking);
	pull_connected(pull, buf_slice(&migrator->server.capabilities));
	if (reader) {
		pull_begin_seen_pass(pull, reader->name, reader->id);
		comparison_name_readable(migrator->comparison, reader->name);
	} else {
		migrator->settled = false;
		migrator->pass_began_ms = migrator_now_ms(migrator);
		migrator->before_pass = *pull_counts(pull);
		pull_begin_pass(pull);
	}
	return old_server_run_pass(&migrator->server, pull, SETTLE);
}

/* ---- a pass that was interrupted ---- */

static void count_loss(struct migrator *migrator)
{
	struct pull *pull = migrator->pull;
	struct buf where = { 0 };

	pull_explain_loss(pull, &where);
	pull_disconnected(pull);
	if (pull_counts(pull)->progress != migrator->progress_at_loss)
		migrator->losses = 0;
	migrator->progress_at_loss = pull_counts(pull)->progress;
	if (++migrator->losses > LOSSES_MAX)
		migrator_fail(migrator, ERR_UNAVAILABLE,
			      "lost the connection to %.*s %d times%s: %s",
			      SLICE_FMT(migrator->backend.name), LOSSES_MAX + 1,
			      buf_cstr(&where), migrator->server.why);
	buf_fini(&where);
}

/* A temporary refusal says nothing about the mail, so it is never a loss. */
static void count_refusal(struct migrator *migrator)
{
	uint64_t copied = pull_counts(migrator->pull)->copied;

	if (copied != migrator->copied_at_refusal)
		migrator->refusals = 0;
	migrator->copied_at_refusal = copied;
	if (++migrator->refusals > REFUSALS_MAX)
		migrator_fail(migrator, ERR_UNAVAILABLE,
			      "%.*s: %s; try again later",
			      SLICE_FMT(migrator->backend.name),
			      migrator->server.why);
}

void migrator_wake(struct migrator *migrator)
{
	struct adopt_progress writer;

	if (!migrator->settling || migrator->storing)
		return;
	writer = adopt_writer_progress(migrator->writer);
	if (!writer.idle && !writer.err && !migrator_is_halted(migrator))
		return;
	migrator->settling = false;
	timer_set(io_loop_timers(migrator->node->main), &migrator->timer, 0);
}

/* The next pass must find all that this one has begun to store. */
static struct flow_next settle(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	if (!flow->err)
		return migrator_go(migrator, FLOW_DONE);
	if (flow->err == ERR_UNAVAILABLE && !migrator->reader)
		count_loss(migrator);
	else if (flow->err == ERR_BUSY)
		count_refusal(migrator);
	pull_disconnected(migrator->pull);
	adopt_writer_flush(migrator->writer);
	migrator->marking = false;
	migrator->settling = true;
	migrator_wake(migrator);
	return flow_wait(AGAIN);
}

static struct flow_next copy_again(struct migrator *migrator, uint64_t mailbox)
{
	migrator_new_writer(migrator);
	if (!pull_copy_differs(migrator->pull, mailbox))
		migrator_fail(migrator, ERR_CANNOT,
			      "the old server keeps changing the bytes of its "
			      "messages");
	return migrator_go(migrator, LOG_IN);
}

static struct flow_next again(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	struct adopt_progress writer = adopt_writer_progress(migrator->writer);
	enum err err = migrator->server.err;

	MUST(err && !migrator->storing);
	if (migrator_is_halted(migrator))
		return flow_end(flow, err);
	if (writer.err == ERR_EXISTS)
		return copy_again(migrator, writer.mailbox);
	if (err == ERR_BUSY && migrator->hold != 0)
		migrator_hold_failed(
			migrator,
			"the old server is too busy; try again later");
	else if (err == ERR_BUSY)
		migrator->setback = SETBACK_BUSY;
	if (err == ERR_BUSY || migrator->reader)
		return flow_end(flow, err);
	return migrator_pause(
		migrator,
		migrator->losses > LOSSES_AT_ONCE ? MIGRATOR_PAUSE_MS : 0,
		LOG_IN);
}

static const struct flow_step steps[] = {
	[LOG_IN] = { "log in", log_in, THEN(CHECK_SERVER, RUN), WAITS_LONG },
	[CHECK_SERVER] = { "check the server", check_server, THEN(RUN, LOG_IN),
			   TAKES_ERRORS, WAITS_LONG },
	[RUN] = { "run a pass", run, THEN(SETTLE), WAITS_LONG },
	[SETTLE] = { "finish storing", settle, THEN(AGAIN), TAKES_ERRORS,
		     WAITS_LONG },
	[AGAIN] = { "pause", again, THEN(LOG_IN), WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("a migration", steps);

struct flow_next migrator_pass(struct migrator *migrator,
			       const struct migrator_reader *reader,
			       unsigned next)
{
	migrator->reader = reader;
	return flow_call(&migrator->flow, &table, next);
}
