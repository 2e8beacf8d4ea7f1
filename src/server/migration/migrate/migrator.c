/*
 * Starts and ends a migration, and runs its steps one at a time:
 *
 *   migrator_copy.c -> migrator_switch.c -> release the hold -> report
 *
 * If the cluster fails to store something, the migration is begun again and
 * finds what is staged.
 */
#include "server/migration/migrate/migrator.h"

#include "base/mem.h"
#include "server/migration/migrate/migrator_impl.h"

#define RESTARTS_MAX 5
#define PROGRESS_MS 500

static void release(struct migrator *migrator);
static void finish(struct migrator *migrator);

uint64_t migrator_now_ms(const struct migrator *migrator)
{
	return clock_mono_ms(io_loop_clock(migrator->node->main));
}

/* ---- running steps ---- */

static bool must_wait(const struct migrator *migrator)
{
	if (migrator->busy)
		return true;
	if (migrator->next == finish)
		return migrator->open_streams > 0;
	return migrator->awaits_writer && migrator->writer &&
	       !adopt_writer_progress(migrator->writer).idle;
}

static void timer_fired(struct timer *timer)
{
	struct migrator *migrator = container_of(timer, struct migrator, timer);
	migrator_step *next = migrator->next;

	if (next == NULL || must_wait(migrator))
		return;
	migrator->next = NULL;
	migrator->awaits_writer = false;
	next(migrator);
}

void migrator_go(struct migrator *migrator, migrator_step *next, uint64_t delay)
{
	migrator->next = next;
	timer_set(io_loop_timers(migrator->node->main), &migrator->timer,
		  delay);
}

void migrator_wake(struct migrator *migrator)
{
	if (migrator->next && !timer_is_set(&migrator->timer))
		migrator_go(migrator, migrator->next, 0);
}

bool migrator_resumes(struct migrator *migrator)
{
	migrator->busy = false;
	migrator_wake(migrator);
	return migrator->next == NULL;
}

void migrator_end(struct migrator *migrator, enum migrator_outcome outcome)
{
	migrator->ending = true;
	migrator->awaits_writer = false;
	migrator->result.outcome = outcome;
	if (migrator->extras)
		extras_stop(migrator->extras);
	comparison_stop(migrator->comparison);
	migrator_claim_cancel(migrator);
	authzid_check_cancel(&migrator->login.check);
	migrator_disconnect(migrator);
	migrator_go(migrator, release, 0);
}

void migrator_fail(struct migrator *migrator, enum err err, const char *format,
		   ...)
{
	va_list args;

	if (migrator->ending) {
		migrator_wake(migrator);
		return;
	}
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

static void restart(struct migrator *migrator)
{
	migrator_close_store(migrator);
	comparison_free(&migrator->comparison);
	migrator->readers = NULL;
	migrator->reading = false;
	migrator->settled = false;
	migrator->begun.token = 0;
	migrator_begin(migrator);
}

void migrator_store_failed(struct migrator *migrator, enum err err,
			   const char *what)
{
	bool passing = err_outcome(err) == OUTCOME_UNKNOWN ||
		       err == ERR_UNAVAILABLE || err == ERR_BUSY ||
		       err == ERR_NOT_LEADER || err == ERR_CANCELLED;

	if (migrator->ending || migrator->next == restart) {
		migrator_wake(migrator);
	} else if (passing && migrator->restarts++ < RESTARTS_MAX) {
		migrator_disconnect(migrator);
		migrator->awaits_writer = false;
		migrator_go(migrator, restart, MIGRATOR_PAUSE_MS);
	} else {
		migrator_fail(
			migrator, err, "%s: %s%s", what, adopt_err_text(err),
			passing || err == ERR_FULL ? "; see `murderctl status`"
						   : "");
	}
}

static void recopy(struct migrator *migrator)
{
	uint64_t mailbox = adopt_writer_progress(migrator->writer).mailbox;

	pull_disconnected(migrator->pull);
	migrator_new_writer(migrator);
	if (pull_copy_differs(migrator->pull, mailbox))
		migrator_connect_source(migrator);
	else
		migrator_fail(migrator, ERR_CANNOT,
			      "the old server keeps changing the bytes of its "
			      "messages");
}

void migrator_recopy(struct migrator *migrator)
{
	if (migrator->ending || migrator->next == restart)
		return;
	migrator_disconnect(migrator);
	migrator->awaits_writer = false;
	migrator_go(migrator, recopy, 0);
}

/* ---- the end ---- */

static void released(struct adopt_op *op)
{
	struct migrator *migrator = op->owner;

	migrator->busy = false;
	migrator_go(migrator, finish, 0);
}

static void release(struct migrator *migrator)
{
	if (migrator->hold != 0 && migrator->begun.token != 0)
		migrator_propose_release(migrator, released);
	else
		migrator_go(migrator, finish, 0);
}

static void finish(struct migrator *migrator)
{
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
	timer_stop(timers, &migrator->timer);
	timer_stop(timers, &migrator->progress_timer);
	migrator->events->done(migrator->owner, result);
	extras_free(&migrator->extras);
	comparison_free(&migrator->comparison);
	finding_set_fini(&migrator->findings);
	adopt_op_fini(&migrator->op);
	buf_fini(&migrator->staging);
	buf_fini(&migrator->old_copy.marks);
	buf_fini(&migrator->reader_failure);
	buf_fini(&migrator->relayed.user);
	buf_fini(&migrator->why);
	arena_fini(&migrator->arena);
	mem_free(migrator);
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
	migrator_go(migrator, migrator_find_source, 0);
	return migrator;
}

bool migrator_read_end(struct migrator *migrator, struct store_txn **txnp)
{
	bool good = store_txn_error(*txnp) == ERR_NONE;

	store_end(txnp);
	if (!good)
		migrator_fail(migrator, ERR_UNAVAILABLE,
			      "the directory is damaged on this node; see "
			      "`murderctl status`");
	return good;
}
