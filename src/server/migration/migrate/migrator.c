/*
 * Starts and ends a migration, and tries again after a setback. The steps of
 * one try are in migrator_steps.c.
 */
#include "server/migration/migrate/migrator.h"

#include "base/mem.h"
#include "base/panic.h"
#include "node/flow/flow_directory.h"
#include "server/migration/migrate/migrator_impl.h"

#define RESTARTS_MAX 5
#define HOLDS_MAX 3
#define PROGRESS_MS 500

uint64_t migrator_now_ms(const struct migrator *migrator)
{
	return clock_mono_ms(io_loop_clock(migrator->node->main));
}

/* ---- between steps ---- */

struct flow_next migrator_go(struct migrator *migrator, unsigned next)
{
	return flow_check(
		&migrator->flow,
		migrator_is_halted(migrator) ? ERR_CANCELLED : ERR_NONE, next);
}

void migrator_resume(struct migrator *migrator, enum err err, const char *what)
{
	if (err)
		migrator_store_failed(migrator, err, what);
	flow_resume(&migrator->flow,
		    migrator_is_halted(migrator) ? ERR_CANCELLED : ERR_NONE);
}

static void timer_fired(struct timer *timer)
{
	struct migrator *migrator = container_of(timer, struct migrator, timer);

	flow_resume(&migrator->flow,
		    migrator->ending ? ERR_CANCELLED : ERR_NONE);
}

struct flow_next migrator_pause(struct migrator *migrator, uint64_t ms,
				unsigned next)
{
	timer_set(io_loop_timers(migrator->node->main), &migrator->timer,
		  migrator->ending ? 0 : ms);
	return flow_wait(next);
}

/* ---- halts ---- */

/* Proposals and reads cannot be cut short, but always end. */
void migrator_end(struct migrator *migrator, enum migrator_outcome outcome)
{
	migrator->ending = true;
	migrator->result.outcome = outcome;
	old_server_stop(&migrator->server);
	old_server_stop(&migrator->limits.outside);
	extras_stop(migrator->extras);
	comparison_stop(migrator->comparison);
	late_mail_stop(migrator->claim.search);
	old_account_stop(migrator->claim.check);
	if (migrator->login.check || timer_is_set(&migrator->timer))
		timer_set(io_loop_timers(migrator->node->main),
			  &migrator->timer, 0);
	authzid_check_cancel(&migrator->login.check);
	migrator_wake(migrator);
}

void migrator_fail(struct migrator *migrator, enum err err, const char *format,
		   ...)
{
	va_list args;

	if (migrator->ending)
		return;
	va_start(args, format);
	buf_vprintf(&migrator->why, format, args);
	va_end(args);
	migrator->result.err = err;
	migrator_end(migrator, MIGRATOR_FAILED);
}

void migrator_stop(struct migrator *migrator, const char *why)
{
	migrator_fail(migrator, ERR_CANCELLED, "%s", why);
}

void migrator_store_failed(struct migrator *migrator, enum err err,
			   const char *what)
{
	bool passing = err_outcome(err) == OUTCOME_UNKNOWN ||
		       err == ERR_UNAVAILABLE || err == ERR_BUSY ||
		       err == ERR_NOT_LEADER || err == ERR_CANCELLED;

	if (migrator->ending || migrator->setback == SETBACK_STORE)
		return;
	if (passing && migrator->restarts++ < RESTARTS_MAX) {
		migrator->setback = SETBACK_STORE;
		old_server_end(&migrator->server, ERR_CANCELLED, what);
	} else {
		migrator_fail(
			migrator, err, "%s: %s%s", what, adopt_err_text(err),
			passing || err == ERR_FULL ? "; see `murderctl status`"
						   : "");
	}
}

void migrator_hold_failed(struct migrator *migrator, const char *why)
{
	if (migrator_is_halted(migrator))
		return;
	migrator->passes = 0;
	if (migrator->holds >= HOLDS_MAX)
		migrator_fail(migrator, ERR_UNAVAILABLE, "%s", why);
	else
		migrator->setback = SETBACK_HOLD;
}

/* ---- the steps ---- */

enum {
	READ_INDEX,
	LOCATE,
	LOG_IN,
	TRY,
	RELEASE,
	PAUSE,
	RECOVER
};

static struct flow_next locate(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	struct store_txn *txn;
	struct buf why = { 0 };
	enum err err;

	if (flow->err)
		migrator_fail(migrator, ERR_UNAVAILABLE,
			      "the directory has no leader or no majority; see "
			      "`murderctl status`");
	if (migrator->ending || !migrator_read(migrator, &txn))
		return flow_end(flow, ERR_CANCELLED);
	err = migrator_locate(migrator, txn, &why);
	if (migrator_read_end(migrator, &txn) && err && err != ERR_EXISTS)
		migrator_fail(migrator, err, "%s", buf_cstr(&why));
	buf_fini(&why);
	if (err == ERR_EXISTS && !migrator->ending)
		return flow_call(flow, &migrator_claim, LOG_IN);
	return migrator_go(migrator, LOG_IN);
}

/* Of `backend set`, or NULL. A backend that says "none" has nothing to copy. */
static const char *missing_options(const struct migrator *migrator)
{
	const struct migrator_request *request = &migrator->request;
	bool sieve = request->needs_sieve && migrator->backend.sieve.len == 0;
	bool pop3 = request->needs_pop3 && migrator->backend.pop3.len == 0;

	if (sieve)
		return pop3 ? "--sieve HOST:4190 --pop3 HOST:110"
			    : "--sieve HOST:4190";
	return pop3 ? "--pop3 HOST:110" : NULL;
}

/*
 * The user's record is made only once the old server has accepted the name.
 * After the switch, it is too late to copy scripts and UIDLs.
 */
static struct flow_next log_in(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	const char *options = missing_options(migrator);

	if (migrator->request.assign_only)
		return migrator_assign(migrator, TRY);
	if (options && !migrator->request.shared &&
	    !migrator->request.accept_loss)
		migrator_fail(
			migrator, ERR_CANNOT,
			"Sieve scripts or POP3 UIDLs would be lost; run "
			"`murderctl backend set %.*s %s`, with `none` for "
			"a service that it lacks",
			SLICE_FMT(migrator->backend.name), options);
	return migrator_pass(migrator, NULL, TRY);
}

static struct flow_next try(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	if (!migrator->request.assign_only)
		return flow_call(flow, &migrator_try, RELEASE);
	migrator_end(migrator, MIGRATOR_ASSIGNED);
	return flow_end(flow, ERR_NONE);
}

/* If the release fails, the hold lapses. */
static void released(struct adopt_op *op)
{
	struct migrator *migrator = op->owner;

	flow_resume(&migrator->flow, ERR_NONE);
}

static struct flow_next release_hold(struct migrator *migrator, unsigned next)
{
	const struct directory_migration_hold command = {
		.top = migrator->top,
		.token = migrator->begun.token,
		.hold = migrator->hold,
	};

	if (command.hold == 0 || command.token == 0)
		return flow_go(&migrator->flow, next);
	migrator->hold = 0;
	adopt_hold(&migrator->op, &command, released);
	return flow_wait(next);
}

/* After SETBACK_STORE it is BEGIN that ends the hold. */
static struct flow_next release(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	MUST(migrator_is_halted(migrator));
	if (migrator->setback == SETBACK_HOLD)
		return release_hold(migrator, PAUSE);
	return flow_go(flow, PAUSE);
}

static struct flow_next pause_try(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	unsigned times =
		migrator->setback == SETBACK_BUSY ? migrator->refusals : 1;

	return migrator_pause(migrator, MIGRATOR_PAUSE_MS * times, RECOVER);
}

/* Without a core, the try begins the migration and finds what is staged. */
static struct flow_next recover(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	if (migrator->setback == SETBACK_STORE) {
		migrator_close_store(migrator);
		comparison_free(&migrator->comparison);
		migrator->readers = NULL;
		migrator->settled = false;
		migrator->begun.token = 0;
	}
	migrator->setback = SETBACK_NONE;
	return flow_go(flow, TRY);
}

static const struct flow_step steps[] = {
	[READ_INDEX] = { "reach a majority", flow_refresh, THEN(LOCATE) },
	[LOCATE] = { "find the tree", locate, THEN(LOG_IN), TAKES_ERRORS },
	[LOG_IN] = { "log in, or assign the user", log_in, THEN(TRY) },
	[TRY] = { "copy and switch", try, THEN(RELEASE) },
	[RELEASE] = { "release the hold", release, THEN(PAUSE), TAKES_ERRORS },
	[PAUSE] = { "pause", pause_try, THEN(RECOVER), WAITS_LONG },
	[RECOVER] = { "prepare another try", recover, THEN(TRY) },
};

static const struct flow_table table = FLOW_TABLE("a migration", steps);

/* ---- the end, whatever has happened ---- */

enum {
	END_HOLD,
	CLOSE
};

static struct flow_next end_hold(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	MUST(migrator->ending && !migrator->storing);
	return release_hold(migrator, CLOSE);
}

static struct flow_next close_connection(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	return old_server_close(&migrator->server, flow, FLOW_DONE);
}

static const struct flow_step end_steps[] = {
	[END_HOLD] = { "release the hold", end_hold, THEN(CLOSE) },
	[CLOSE] = { "log out", close_connection, THEN_END, WAITS_LONG },
};

static const struct flow_table end_table = FLOW_TABLE("a migration", end_steps);

static void finish(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	struct timers *timers = io_loop_timers(migrator->node->main);
	struct migrator_result *result = &migrator->result;

	if (migrator->settled)
		migrator_report(migrator);
	result->totals.losses +=
		finding_set_report(&migrator->findings,
				   migrator->events->finding, migrator->owner);
	migrator_close_store(migrator);
	if (migrator->switch_unknown)
		result->outcome = MIGRATOR_UNKNOWN;
	result->why = buf_slice(&migrator->why);
	result->name = migrator->user.len > 0 ? migrator->user
					      : migrator->request.name;
	result->backend = migrator->backend.name;
	if (result->outcome == MIGRATOR_SWITCHED)
		migrator_log_switch(result);
	MUST(!timer_is_set(&migrator->timer));
	timer_stop(timers, &migrator->progress_timer);
	migrator->events->done(migrator->owner, result);
	extras_free(&migrator->extras);
	comparison_free(&migrator->comparison);
	finding_set_fini(&migrator->findings);
	old_server_fini(&migrator->server);
	old_server_fini(&migrator->limits.outside);
	adopt_op_fini(&migrator->op);
	arena_fini(&migrator->limits.ask.answer.arena);
	buf_fini(&migrator->limits.other_name);
	buf_fini(&migrator->staging);
	buf_fini(&migrator->old_copy.marks);
	buf_fini(&migrator->reader_failure);
	buf_fini(&migrator->relayed_user);
	buf_fini(&migrator->why);
	arena_fini(&migrator->arena);
	mem_free(migrator);
}

static void wind_up(struct flow *flow)
{
	flow_start(flow, &end_table, finish);
}

/* ---- the start ---- */

static void show_progress(struct timer *timer)
{
	struct migrator *migrator =
		container_of(timer, struct migrator, progress_timer);
	struct migrator_progress progress = {
		.token = migrator->begun.token,
		.pass = migrator->result.passes + !migrator->settled,
		.held = migrator->hold != 0,
	};

	if (migrator->pull)
		progress.counts = *pull_counts(migrator->pull);
	progress.advanced =
		progress.counts.progress != migrator->reported.progress ||
		progress.counts.checked != migrator->reported.checked ||
		progress.counts.copied_bytes != migrator->reported.copied_bytes;
	migrator->reported = progress.counts;
	migrator->events->progress(migrator->owner, &progress);
	timer_set(io_loop_timers(migrator->node->main), timer, PROGRESS_MS);
}

struct migrator *migrator_start(struct node *node,
				const struct migrator_request *request,
				const struct migrator_events *events,
				void *owner)
{
	struct migrator *migrator = mem_zalloc(1, sizeof(*migrator));
	struct arena *arena = &migrator->arena;

	migrator->node = node;
	migrator->events = events;
	migrator->owner = owner;
	migrator->request = *request;
	migrator->request.name = arena_slice(arena, request->name);
	migrator->request.from = arena_slice(arena, request->from);
	migrator->request.reader = arena_slice(arena, request->reader);
	migrator->request.password = arena_slice(arena, request->password);
	migrator->request.exclude = arena_slice(arena, request->exclude);
	adopt_op_init(&migrator->op, node, io_loop_executor(node->main),
		      migrator);
	timer_init(&migrator->timer, timer_fired);
	timer_init(&migrator->progress_timer, show_progress);
	timer_set(io_loop_timers(node->main), &migrator->progress_timer,
		  PROGRESS_MS);
	flow_init(&migrator->flow, node, node->main, migrator);
	flow_start(&migrator->flow, &table, wind_up);
	return migrator;
}
