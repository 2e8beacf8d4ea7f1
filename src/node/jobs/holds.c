/*
 * A job that ends what a dead migrator or an interrupted import has left.
 *
 * Every node watches the holds of migrations, and proposes the release of one
 * that it has seen for longer than it was asked for. That needs no agreement of
 * clocks. The staged mail of an import that nobody has resumed is purged.
 */
#include "base/time_units.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/migration/migration.h"
#include "node/core/cluster_clock.h"
#include "node/flow/job.h"

#define HOLDS_IMPORT_KEEP_MS (7 * DAY_MS)

/* A hold; an extension makes it another. */
struct seen_hold {
	uint64_t hold;
	uint64_t until_ms; /* of the record */
	uint64_t due_ms;   /* by this node's monotonic clock */
};

struct holds {
	struct job job;
	struct buf seen; /* struct seen_hold */
	uint16_t kind;   /* of the encoded command; 0: none is due */
};

static enum err release(struct holds *holds,
			const struct directory_migration *migration)
{
	const struct directory_migration_hold command = {
		.top = migration->top,
		.token = migration->token,
		.hold = migration->hold,
	};

	holds->kind = DIRECTORY_MIGRATION_HOLD;
	return directory_migration_hold_encode(&command,
					       flow_command(&holds->job.flow));
}

static enum err purge(struct holds *holds,
		      const struct directory_migration *migration)
{
	const struct directory_migration_abort command = { migration->top,
							   migration->token };

	holds->kind = DIRECTORY_MIGRATION_ABORT;
	return directory_migration_abort_encode(&command,
						flow_command(&holds->job.flow));
}

static struct seen_hold see(const struct holds *holds,
			    const struct directory_migration *migration,
			    uint64_t now_ms)
{
	struct seen_hold seen;

	for (size_t at = 0; at < holds->seen.len; at += sizeof(seen)) {
		memcpy(&seen, holds->seen.data + at, sizeof(seen));
		if (seen.hold == migration->hold &&
		    seen.until_ms == migration->held_until_ms)
			return seen;
	}
	return (struct seen_hold){ migration->hold, migration->held_until_ms,
				   now_ms + migration->hold_ms };
}

static bool is_abandoned(const struct directory_migration *migration,
			 uint64_t wall_ms)
{
	return migration->kind == DIRECTORY_MIGRATION_FOLDER &&
	       wall_ms > migration->since_ms &&
	       wall_ms - migration->since_ms > HOLDS_IMPORT_KEEP_MS;
}

/* Encodes the first command that is due, and asks for a run at the next. */
static enum err find_due(struct flow *flow, struct store_txn *txn)
{
	struct holds *holds = flow->owner;
	uint64_t now_ms = job_now_ms(&holds->job);
	struct directory_migration migration;
	struct directory_walk walk;
	struct buf all = { 0 };
	enum err err = ERR_END;

	holds->kind = 0;
	directory_migration_walk(&walk, txn, SLICE_NONE);
	while (directory_migration_next(&walk, &migration)) {
		struct seen_hold seen;

		if (!holds->kind &&
		    is_abandoned(&migration, node_expiry_time_ms(flow->node)))
			err = purge(holds, &migration);
		if (migration.state != DIRECTORY_MIGRATION_HELD)
			continue;
		seen = see(holds, &migration, now_ms);
		buf_add(&all, &seen, sizeof(seen));
		if (seen.due_ms > now_ms)
			job_run_within(&holds->job, seen.due_ms - now_ms);
		else if (!holds->kind)
			err = release(holds, &migration);
	}
	directory_walk_end(&walk);
	buf_fini(&holds->seen);
	holds->seen = all;
	return err;
}

enum {
	END_ONE
};

static struct flow_next end_one(struct flow *flow)
{
	const struct holds *holds = flow->owner;
	enum err err = flow_read(flow, 0, find_due);

	return flow_propose(flow, 0, holds->kind, err, END_ONE);
}

static const struct flow_step steps[] = {
	[END_ONE] = { "end a hold or an import", end_one, THEN(END_ONE) },
};

static const struct flow_table table = FLOW_TABLE("a migration", steps);

static void fini(struct job *job)
{
	struct holds *holds = job->state;

	buf_fini(&holds->seen);
}

const struct job_type holds_job = {
	.name = "migration-holds",
	JOB_STATE(struct holds),
	.table = &table,
	.first_ms = 1,
	.every_ms = HOUR_MS, /* for abandoned imports */
	.wakes = JOB_ON(MIGRATIONS_CHANGED),
	.retry_ms = 1000,
	.longest_ms = 1000, /* a user waits */
	.fini = fini,
};
