/*
 * Slow groups leave the oldest file.
 *
 * A file can be released when no group needs a record in it. A group that is
 * written to seldom would hold it for ever; so when more than WAL_CHAIN_MAX
 * files are needed, what is still needed of the oldest is read back and
 * appended again, as a copy that changes nothing. The next file's head then
 * says that the oldest is not needed any more.
 *
 * That head is written a file ahead, so this alone frees one file for every two
 * that are filled. Other files are therefore emptied too when they are overdue.
 *
 * Run by run: read on the pool, append by the loop, wait until it is durable.
 */
#include "raft/wal/wal_internal.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"

static void copy_end(struct wal_copy *copy)
{
	mem_free(copy->entries);
	copy->entries = NULL;
	copy->segment = NULL;
	buf_clear(&copy->octets);
}

void wal_copy_fini(struct wal_copy *copy)
{
	mem_free(copy->entries);
	buf_fini(&copy->octets);
}

bool wal_copy_is_stale(const struct wal_copy *copy)
{
	const struct wal_run *run =
		wal_group_find_run(copy->group, copy->run.index);

	return run == NULL || run->lsn != copy->run.lsn;
}

/* ---- on the pool ---- */

static enum err copy_decode(struct wal_copy *copy)
{
	struct wal_record record;
	struct wal_entries entries;
	size_t size;
	enum err err =
		wal_record_decode(buf_slice(&copy->octets), copy->wal->log_id,
				  copy->run.lsn, &record, &size);

	if (err == ERR_NONE)
		err = wal_entries_decode(record.payload, &entries);
	if (err != ERR_NONE || record.index != copy->run.index ||
	    entries.count < copy->run.count)
		return ERR_CORRUPT;
	copy->entries = mem_zalloc(entries.count, sizeof(*copy->entries));
	for (unsigned i = 0; wal_entries_next(&entries, &copy->entries[i]);)
		i++;
	return ERR_NONE;
}

static void copy_loaded(struct task *task);

static void copy_load(struct task *task)
{
	struct wal_copy *copy = container_of(task, struct wal_copy, task);
	struct disk *disk = copy->wal->place.disk;

	buf_clear(&copy->octets);
	copy->err = disk->read(disk, copy->segment->fd,
			       copy->run.lsn - copy->segment->head.start,
			       buf_reserve(&copy->octets, copy->run.size),
			       copy->run.size);
	copy->octets.len = copy->run.size;
	if (copy->err == ERR_NONE)
		copy->err = copy_decode(copy);
	task_post(copy->wal->loop, task, copy_loaded);
}

/* ---- on the loop ---- */

static void copy_done(struct wal_op *op)
{
	struct wal_copy *copy = container_of(op, struct wal_copy, op);
	struct wal *wal = copy->wal;

	PROBE("wal: entries were copied out of the oldest file");
	copy_end(copy);
	wal_copy_kick(wal);
}

static void copy_loaded(struct task *task)
{
	struct wal_copy *copy = container_of(task, struct wal_copy, task);
	struct wal *wal = copy->wal;

	if (copy->err != ERR_NONE && !wal_copy_is_stale(copy)) {
		wal->failed = true;
		wal_die(wal, "cannot read an entry back",
			copy->segment->head.start, copy->err);
		return;
	}
	if (copy->err != ERR_NONE || wal->stopping) {
		copy_end(copy);
		wal_maybe_stopped(wal);
		return;
	}
	copy->op.index = copy->run.index;
	copy->op.entries = copy->entries;
	copy->op.count = copy->run.count;
	wal_queue_op(copy->group, &copy->op, WAL_OP_COPY, copy_done);
}

/* Some run in this file, or NULL. */
static const struct wal_run *run_in(const struct wal_group *group,
				    const struct wal_segment *segment)
{
	for (size_t i = 0; i < group->run_count; i++) {
		uint64_t lsn = group->runs[i].lsn;

		if (lsn >= segment->head.start &&
		    lsn - segment->head.start < segment->head.size)
			return &group->runs[i];
	}
	return NULL;
}

static unsigned chain_length(const struct wal *wal)
{
	unsigned length = 0;

	LIST_FOREACH (&wal->segments, it)
		length++;
	return length;
}

/* Bytes of the log that copying would take: each run is a batch. */
static uint64_t copy_cost(const struct wal *wal, uint64_t end)
{
	uint64_t cost = 0;

	for (size_t i = 0; i < wal->group_count; i++) {
		const struct wal_group *group = wal->groups[i];

		for (size_t j = 0; j < group->run_count; j++)
			if (group->runs[j].lsn < end)
				cost += group->runs[j].size + WAL_BLOCK;
	}
	return cost;
}

/* A log that cannot grow copies early, and only what gains room. */
static bool copy_is_due(const struct wal *wal, const struct wal_segment *oldest)
{
	if (!wal->cramped)
		return chain_length(wal) > WAL_CHAIN_MAX ||
		       wal_wipe_wants_copies(wal);
	return oldest != wal->current && !wal->next_failed &&
	       copy_cost(wal, oldest->head.start + oldest->head.size) <
		       oldest->head.size / 2;
}

/*
 * Files that begin before this lsn are overdue. The more there is to copy, the
 * older it may get. Otherwise the copies would make each other overdue.
 */
static uint64_t overdue_before(const struct wal *wal)
{
	uint64_t now = wal->current->head.start;
	uint64_t age = WAL_CHAIN_MAX * wal->segment_size;

	if (wal_wipe_wants_copies(wal))
		return wal->wipe_below;
	if (wal->cramped || now <= age)
		return 0;
	age += 2 * copy_cost(wal, now - age);
	return now > age ? now - age : 0;
}

/* False: nothing in this file is needed. */
static bool copy_start(struct wal *wal, struct wal_segment *segment)
{
	struct wal_copy *copy = &wal->copy;

	for (size_t i = 0; i < wal->group_count; i++) {
		const struct wal_run *run = run_in(wal->groups[i], segment);

		if (run == NULL)
			continue;
		copy->segment = segment;
		copy->group = wal->groups[i];
		copy->run = *run;
		task_post(wal->pool, &copy->task, copy_load);
		return true;
	}
	return false;
}

static void copy_overdue(struct wal *wal)
{
	uint64_t before = overdue_before(wal);
	uint64_t needed = wal_needed(wal);

	LIST_FOREACH (&wal->segments, it) {
		struct wal_segment *segment =
			LIST_ENTRY(it, struct wal_segment, link);

		if (segment->head.start >= before ||
		    (segment->head.start + segment->head.size > needed &&
		     copy_start(wal, segment)))
			return;
	}
}

void wal_copy_kick(struct wal *wal)
{
	struct wal_segment *oldest =
		LIST_ENTRY(wal->segments.next, struct wal_segment, link);

	if (wal->copy.segment != NULL || wal->failed || wal->stopping ||
	    !copy_is_due(wal, oldest))
		return;
	if (!copy_start(wal, oldest))
		copy_overdue(wal);
}
