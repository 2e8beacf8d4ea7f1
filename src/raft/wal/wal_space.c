/*
 * Room for the log: the next file is made ready before it is needed, released
 * ones are kept for imports up to a limit and then used again.
 *
 * A file is released by the head of a newer one that says "needed from here",
 * once a batch in that newer file is durable. Only then it may be overwritten:
 * until that moment a restart would begin with it.
 *
 * As the disk fills up, retained files go first. When no new file fits, the
 * ballast becomes one, and the log cycles through the files that it has. If
 * there is no next file even so, writes wait until there is space.
 */
#include "raft/wal/wal_internal.h"

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/timer_repeat.h"

/* Released files that stay on a full disk, to become the next ones. */
#define KEPT_FOR_REUSE 2

/* ---- on the pool ---- */

static void job_drop(struct wal *wal)
{
	for (;;) {
		struct list *link = list_take(&wal->drop);
		struct wal_segment *segment;

		if (link == NULL)
			return;
		segment = LIST_ENTRY(link, struct wal_segment, link);
		wal_file_close(&wal->place, &segment->fd);
		if (segment->head.start != wal->make.recycle &&
		    wal_file_remove(&wal->place, segment->head.start) !=
			    ERR_NONE)
			LOG_WARN("%s: cannot remove an old WAL file",
				 wal->place.path);
		mem_free(segment);
	}
}

static enum err job_make(struct wal *wal)
{
	enum err err;

	if (wal->make.head.size == 0)
		return ERR_NONE;
	err = wal_file_make(&wal->place, &wal->make, &wal->made_fd);
	if (err != ERR_FULL)
		return err;
	wal->ballast_gone = true;
	if (wal_ballast_use(&wal->place) != ERR_NONE)
		return ERR_FULL;
	LOG_ERROR("%s: the disk is full; the log continues in the ballast "
		  "file; free some disk space",
		  wal->place.path);
	wal->make.recycle = 0;
	return wal_file_make(&wal->place, &wal->make, &wal->made_fd);
}

/* The ballast comes back when it leaves the wanted room free. */
static enum err job_ballast(struct wal *wal)
{
	struct disk *disk = wal->place.disk;
	enum err err =
		disk->free_space(disk, wal->place.path, &wal->free_space);

	if (atomic_load(&wal->denied))
		wal->free_space = 0;
	wal->ballast_unsure |= wal->free_space < wal->min_free;
	if (err != ERR_NONE || !(wal->ballast_gone || wal->ballast_unsure))
		return err;
	if (wal->free_space < wal->min_free + wal->segment_size)
		return ERR_NONE;
	err = wal_ballast_make(&wal->place, wal->segment_size);
	wal->ballast_gone = err != ERR_NONE;
	wal->ballast_unsure = false;
	return err == ERR_FULL ? ERR_NONE : err;
}

static void file_done(struct task *task);

static void file_run(struct task *task)
{
	struct wal *wal = container_of(task, struct wal, file_task);

	job_drop(wal);
	wal->made_err = job_make(wal);
	if (wal->made_err == ERR_NONE)
		wal->made_err = job_ballast(wal);
	task_post(wal->loop, task, file_done);
}

/* ---- on the loop ---- */

static void space_die(struct wal *wal, const char *what, enum err err)
{
	wal->failed = true;
	wal_die(wal, what, wal->current->head.start, err);
}

static void next_set(struct wal *wal)
{
	struct wal_segment *next = mem_zalloc(1, sizeof(*next));

	list_init(&next->link);
	next->head = wal->make.head;
	next->fd = wal->made_fd;
	wal->made_fd = -1;
	wal->next = next;
	wal->next_failed = false;
	wal->next_wanted = false;
	if (!list_empty(&wal->queue))
		wal_kick(wal);
}

static void full_set(struct wal *wal, bool full)
{
	if (full != wal->full)
		LOG_WARN("%s: free disk space is %s the limit", wal->place.path,
			 full ? "below" : "above");
	wal->full = full;
}

/* Retained files leave twice `min_free`, so they go before mail is refused. */
static void limits_set(struct wal *wal, uint64_t free_space)
{
	uint64_t least = KEPT_FOR_REUSE * wal->segment_size;
	uint64_t wanted = 2 * wal->min_free;
	uint64_t lack = free_space < wanted ? wanted - free_space : 0;

	wal->cramped = free_space < wal->segment_size;
	wal->is_short = lack > 0 && wal->kept_bytes <= least;
	if (wal->is_short || wal->cramped)
		wal->wipe_below = 0; /* the log must reuse its files */
	wal->keep_limit = wal->keep_bytes;
	if (lack == 0 && !wal->cramped)
		return;
	wal->keep_limit =
		wal->kept_bytes > least + lack ? wal->kept_bytes - lack : least;
	if (wal->keep_limit > wal->keep_bytes && !wal->cramped)
		wal->keep_limit = wal->keep_bytes;
}

static void starved_set(struct wal *wal, bool starved)
{
	if (atomic_exchange(&wal->starved, starved) != starved && starved)
		LOG_ERROR("%s: no space is left for the log; this node stores "
			  "no changes until disk space is freed",
			  wal->place.path);
}

static void file_done(struct task *task)
{
	struct wal *wal = container_of(task, struct wal, file_task);
	bool retry = wal->made_err == ERR_FULL;
	uint64_t reserve =
		wal->min_free < WAL_MIN_FREE ? wal->min_free : WAL_MIN_FREE;

	wal->file_busy = false;
	if (wal->made_fd >= 0)
		next_set(wal);
	if (wal->made_err != ERR_NONE && !retry) {
		space_die(wal, "cannot create the next file", wal->made_err);
		return;
	}
	full_set(wal,
		 retry || wal->ballast_gone || wal->free_space < wal->min_free);
	wal->reserve_spent = retry || wal->free_space < reserve / 2 ||
			     wal->free_space < wal->segment_size;
	wal->next_failed |= retry;
	starved_set(wal, wal->next_failed && wal->next_wanted);
	limits_set(wal, retry ? 0 : wal->free_space);
	if (wal->cramped && !wal->writing)
		wal_copy_kick(wal);
	if (!wal->stopping && !wal->file_busy)
		timer_repeat(wal->timers, &wal->space,
			     retry       ? WAL_RETRY_MS
			     : wal->full ? WAL_FULL_MS
					 : TUNED(wal_space_ms, WAL_SPACE_MS));
	wal_space_kick(wal);
	wal_maybe_stopped(wal);
}

uint64_t wal_needed(const struct wal *wal)
{
	uint64_t lowest = wal->current->head.start;

	for (size_t i = 0; i < wal->group_count; i++) {
		uint64_t lsn = wal_group_needed(wal->groups[i]);

		if (lsn < lowest)
			lowest = lsn;
	}
	return lowest;
}

uint64_t wal_hold(struct wal *wal)
{
	atomic_fetch_add(&wal->holds, 1);
	return atomic_load(&wal->drop_below);
}

void wal_unhold(struct wal *wal)
{
	atomic_fetch_sub(&wal->holds, 1);
}

/*
 * The store precedes the load, as in wal_hold: either a new hold is seen here,
 * or it begins after this file.
 */
static bool may_drop(struct wal *wal, const struct wal_segment *segment)
{
	atomic_store(&wal->drop_below,
		     segment->head.start + segment->head.size);
	return atomic_load(&wal->holds) == 0 || wal->full ||
	       wal->kept_bytes > wal->keep_bytes + WAL_HOLD_MAX;
}

/* A file is to be made, and should take no new space. */
static bool wants_reuse(const struct wal *wal)
{
	return (wal->is_short || wal->cramped) && wal->make.head.size != 0 &&
	       wal->make.recycle == 0 && !wal->has_spare && wal->kept_bytes > 0;
}

/*
 * What is above the limit goes; the oldest of it may become the next file.
 *
 * After a start some of it may be needed again: the scan went by the head of
 * the next file and removed that file, so the current one, which says less,
 * counts until a new one is reached.
 */
static void drop_kept(struct wal *wal)
{
	while (wal->kept_bytes > wal->keep_limit || wants_reuse(wal) ||
	       wal_wipe_wants_drop(wal)) {
		struct wal_segment *segment =
			LIST_ENTRY(wal->kept.next, struct wal_segment, link);

		MUST(!list_empty(&wal->kept));
		if (segment->head.start + segment->head.size >
		    wal->current->head.needed) {
			PROBE("wal: a released file is needed again");
			return;
		}
		if (!may_drop(wal, segment))
			return;
		list_remove(&segment->link);
		wal->kept_bytes -= segment->head.size;
		list_append(&wal->drop, &segment->link);
		if (wal->make.head.size == segment->head.size &&
		    wal->make.recycle == 0 && wal->wipe_below == 0)
			wal->make.recycle = segment->head.start;
	}
}

/* While a batch is out the groups' picture is ahead of what is durable. */
static bool job_may_begin(const struct wal *wal)
{
	if (wal->file_busy || wal->writing)
		return false;
	return !wal->failed && !wal->stopping;
}

static uint64_t current_left(const struct wal *wal)
{
	return wal->current->head.start + wal->current->head.size - wal->at;
}

/*
 * The later the next file is made, the more files its head releases. A log
 * that cannot grow depends on that.
 */
static bool next_is_due(const struct wal *wal)
{
	return wal->next == NULL &&
	       (!wal->cramped || wal->next_wanted ||
		current_left(wal) < wal->current->head.size / 2);
}

void wal_space_kick(struct wal *wal)
{
	struct wal_segment_head *head = &wal->make.head;
	bool waits;

	if (!job_may_begin(wal))
		return;
	/* Of the last job: the worker writes it while one is under way. */
	waits = wal->made_err == ERR_FULL && timer_is_set(&wal->space);
	wal->make = (struct wal_make){ 0 };
	if (next_is_due(wal) && !waits) {
		head->log_id = wal->log_id;
		head->start =
			wal->current->head.start + wal->current->head.size;
		head->size = wal->segment_size;
		head->needed = wal_needed(wal);
	}
	drop_kept(wal);
	if (head->size != 0)
		wal->has_spare = false;
	if (head->size == 0 && list_empty(&wal->drop) && !wal->space_due)
		return;
	wal->space_due = false;
	wal->file_busy = true;
	timer_stop(wal->timers, &wal->space);
	task_post(wal->pool, &wal->file_task, file_run);
}

/* Released in order only: a gap would look like a lost file. */
void wal_space_switched(struct wal *wal)
{
	uint64_t from = wal->current->head.needed;

	for (;;) {
		struct wal_segment *segment = LIST_ENTRY(
			wal->segments.next, struct wal_segment, link);

		if (segment == wal->current || segment == wal->copy.segment ||
		    segment->head.start + segment->head.size > from)
			return;
		PROBE("wal: a file was released");
		list_remove(&segment->link);
		wal_file_close(&wal->place, &segment->fd); /* readers open it */
		list_append(&wal->kept, &segment->link);
		wal->kept_bytes += segment->head.size;
	}
}

/* What was found full before may have room now: it is tried once more. */
void wal_space_missing(struct wal *wal)
{
	PROBE("wal: writing waits for the next file");
	if (wal->stopping && !wal->file_busy)
		starved_set(wal, true);
	if (wal->next_wanted)
		return;
	wal->next_wanted = true;
	timer_stop(wal->timers, &wal->space);
	wal_space_kick(wal);
}

static void space_fire(struct timer *timer)
{
	struct wal *wal = container_of(timer, struct wal, space);

	wal->space_due = true;
	wal_space_kick(wal);
}

void wal_space_init(struct wal *wal)
{
	timer_init(&wal->space, space_fire);
}

void wal_space_start(struct wal *wal)
{
	struct disk *disk = wal->place.disk;
	uint64_t free_space;

	/* If the disk cannot be asked, the first job reports it. */
	if (disk->free_space(disk, wal->place.path, &free_space) != ERR_NONE)
		free_space = UINT64_MAX;
	limits_set(wal, free_space);
	space_fire(&wal->space);
}

bool wal_is_short(const struct wal *wal)
{
	return wal->is_short;
}

bool wal_is_cramped(const struct wal *wal)
{
	return wal->cramped;
}

bool wal_is_nearly_spent(const struct wal *wal)
{
	return wal->next_failed &&
	       current_left(wal) < wal->current->head.size / 4;
}

bool wal_is_starved(const struct wal *wal)
{
	return atomic_load(&wal->starved);
}

void wal_set_denied(struct wal *wal, bool denied)
{
	atomic_store(&wal->denied, denied);
}
