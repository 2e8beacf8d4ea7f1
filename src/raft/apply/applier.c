/*
 * The applier of a group (applier.h).
 *
 * Happy path of a drain: begin a transaction; for each entry note its index
 * for the case that it kills us, take its commands one by one through the
 * slots (slots.c) into the machine; write the index of the last one into the
 * same transaction; commit; publish; back to the loop with the answers. So an
 * answer leaves only when a new snapshot shows what it says.
 *
 * An entry that the state has already is skipped: after a start the log begins
 * before it. Where the disk has no room, the same entries are tried again until
 * there is some. Other failures are told to the loop, which parks or ends the
 * process.
 */
#include "raft/apply/applier.h"

#include "base/crash/in_hand.h"
#include "base/fault.h"
#include "base/feature/feature.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/timer_repeat.h"
#include "raft/apply/entry.h"
#include "raft/apply/fatal_entry.h"
#include "raft/apply/missing.h"
#include "raft/apply/missing_import.h"
#include "store/tables/flush.h"
#include "store/tables/journal.h"

enum apply_kind {
	APPLY_ENTRY,
	APPLY_INDEX,  /* only the index is to be noted */
	APPLY_BODY,   /* is here, or not named by a state up to `index` */
	APPLY_NOTE,   /* nothing; the row META is written */
	APPLY_DAMAGE, /* `octets` are hashes of bodies that the node has lost */
	APPLY_RECHECK, /* applier_push_recheck */
};

/* Checkpoints after which an entry that does not fit the map never will. */
#define MAP_CHECKPOINTS_MAX 4

#define REST_TICKS 20 /* between two tries to find room */

struct apply_item {
	struct list link;
	enum apply_kind kind;
	uint64_t index;
	uint64_t term;
	struct buf octets;
	struct sha256 hash;
	struct skip *skip; /* the entry's commands are cancelled; or NULL */
};

void applier_answer_free(struct applier_answer *answer)
{
	buf_fini(&answer->answer.result.payload);
	mem_free(answer);
}

static void set_meta(struct applier *applier, const struct meta *meta)
{
	applier->meta = *meta;
	if (meta->applied_index > applier->handed)
		applier->handed = meta->applied_index;
	applier->done = meta->applied_index;
	applier->import = meta->import_pending;
	atomic_store(&applier->applied, meta->applied_index);
}

static void late_fire(struct timer *timer);

void applier_init(struct applier *applier, const struct meta *meta)
{
	timer_init(&applier->late, late_fire);
	list_init(&applier->queue);
	list_init(&applier->items);
	list_init(&applier->answers);
	set_meta(applier, meta);
	atomic_store(&applier->is_full, false);
	atomic_store(&applier->missing_count, 0);
	atomic_store(&applier->missing_lowest, MISSING_NONE);
}

static void note_missing(struct applier *applier, struct store_txn *txn)
{
	uint64_t count = missing_count(txn);

	atomic_store(&applier->missing_count, count);
	atomic_store(&applier->missing_lowest,
		     count == 0 ? MISSING_NONE : missing_lowest(txn));
}

enum err applier_reopen(struct applier *applier)
{
	struct meta meta = { 0 };
	struct store_txn *txn;
	enum err err = store_read_begin(applier->env, &txn);

	if (err != ERR_NONE)
		return err;
	store_env_count_deaths(applier->env, applier->draining);
	if (store_env_was_recovered(applier->env))
		applier->watch_until_ms =
			clock_mono_ms(applier->timers->clock) +
			APPLIER_WATCH_MS;
	meta_get(txn, &meta);
	set_meta(applier, &meta);
	note_missing(applier, txn);
	history_load(&applier->history, txn);
	skips_read_rows(&applier->skips, txn);
	inline_bodies_opened(&applier->bodies, txn);
	if (applier->fsm->opened != NULL)
		applier->fsm->opened(applier->fsm, txn);
	err = store_txn_error(txn);
	store_end(&txn);
	return err;
}

static void kick(struct applier *applier);

void applier_hold(struct applier *applier, bool hold)
{
	applier->held = hold;
	if (!hold)
		kick(applier);
}

static void items_free(struct list *items)
{
	for (;;) {
		struct list *link = list_take(items);
		struct apply_item *item;

		if (link == NULL)
			return;
		item = LIST_ENTRY(link, struct apply_item, link);
		buf_fini(&item->octets);
		mem_free(item);
	}
}

static void answers_free(struct list *answers)
{
	for (;;) {
		struct list *link = list_take(answers);

		if (link == NULL)
			return;
		applier_answer_free(
			LIST_ENTRY(link, struct applier_answer, link));
	}
}

void applier_fini(struct applier *applier)
{
	timer_stop(applier->timers, &applier->late);
	items_free(&applier->queue);
	history_fini(&applier->history);
	history_fini(&applier->changed);
	items_free(&applier->items);
	answers_free(&applier->answers);
}

/* ---- on the applier ---- */

struct naming {
	struct applier *applier;
	struct store_txn *txn;
	uint64_t index;
	const struct command *command;
	bool checked; /* `is_holder` is known */
	bool is_holder;
};

/* Does the command count on this replica for its bodies? */
static bool is_holder(struct naming *naming)
{
	struct replica_fsm *fsm = naming->applier->fsm;
	struct command_holders holders = { 0 };

	if (!naming->checked && naming->applier->holder != 0 &&
	    fsm->check(fsm, naming->command, &holders) == ERR_NONE)
		for (size_t i = 0; i < holders.count; i++)
			if (holders.raft_ids[i] == naming->applier->holder)
				naming->is_holder = true;
	naming->checked = true;
	return naming->is_holder;
}

/* Model steps B5 and B12 (test/model/bodies.c). */
static void name_body(void *arg, const struct sha256 *hash)
{
	struct naming *naming = arg;
	struct applier *applier = naming->applier;
	bool here;

	if (inline_bodies_apply(&applier->bodies, naming->txn, hash,
				naming->command, naming->index))
		return;
	here = applier->have != NULL && applier->have(applier->have_arg, hash);
	if (!here)
		PROBE("apply: a body is not here");
	missing_named(naming->txn, hash, naming->index, here);
	if (!here && is_holder(naming))
		missing_damaged(naming->txn, hash, naming->index);
}

static bool is_placed(struct applier *applier, struct store_txn *txn,
		      const struct sha256 *hash)
{
	return applier->fsm->is_placed &&
	       applier->fsm->is_placed(applier->fsm, txn, hash);
}

/* Some may have been fetched or placed since they were found. */
static void record_damage(struct applier *applier, struct store_txn *txn,
			  const struct apply_item *item, uint64_t index)
{
	const struct sha256 *hashes = (const void *)item->octets.data;

	for (size_t i = 0; i < item->octets.len / sizeof(*hashes); i++)
		if (!applier->have(applier->have_arg, &hashes[i]) &&
		    !is_placed(applier, txn, &hashes[i]))
			missing_damaged(txn, &hashes[i], index);
}

static void name_if_found(const struct naming *naming)
{
	struct applier *applier = naming->applier;
	struct missing_lost_command lost;

	if (missing_lost_decode(naming->command->body, &lost) != ERR_NONE ||
	    lost.index != MISSING_FOUND ||
	    is_placed(applier, naming->txn, &lost.hash))
		return;
	if (applier->have != NULL &&
	    applier->have(applier->have_arg, &lost.hash))
		missing_came(naming->txn, &lost.hash);
	else
		missing_damaged(naming->txn, &lost.hash, naming->index);
}

/* What the command has brought into the group. */
static void name_bodies(struct applier *applier, struct store_txn *txn,
			const struct command *command, uint64_t index)
{
	struct replica_fsm *fsm = applier->fsm;
	struct naming naming = { applier, txn, index, command, false, false };

	if (command->kind == COMMAND_LOST)
		name_if_found(&naming);
	if (fsm->bodies != NULL && command->kind >= COMMAND_FSM_FIRST)
		fsm->bodies(fsm, command, name_body, &naming);
}

static void note_history(struct applier *applier, struct store_txn *txn,
			 const struct apply_item *item)
{
	struct history_term record =
		history_newest(applier->changed.count > 0 ? &applier->changed
							  : &applier->history);

	if (record.term == 0 &&
	    !level_has(meta_feature_level(txn), FEATURE_HISTORY))
		return;
	if (record.term != item->term) {
		record.term = item->term;
		record.first = item->index;
		record.checksum = xxh3(buf_slice(&item->octets));
	}
	record.last = item->index;
	history_add(&applier->changed, &record);
}

/* It keeps its turn, so its proposer gets a result and a repeat does nothing.
 */
static void cancel(struct command *command)
{
	if (command->kind != COMMAND_REGISTER &&
	    command->kind != COMMAND_RECOVER)
		*command = (struct command){
			.op = command->op,
			.kind = COMMAND_CANCEL,
			.proposed_at_ms = command->proposed_at_ms,
		};
}

/* For tests: a bug in the machine, which a command reaches with a word. */
static void planted_bug(const struct command *command unused_arg)
{
#ifdef ENABLE_FAULTS
	static const char word[] = "CrashesApply";

	if (TUNED(apply_bug, 0) && command->body.len > 0 &&
	    memmem(command->body.data, command->body.len, word, strlen(word)))
		PANIC("a planted bug");
#endif
}

/* False: the transaction has failed. */
static bool apply_entry(struct applier *applier, struct store_txn *txn,
			const struct apply_item *item)
{
	struct command_at at = { item->index, item->term, 0 };
	struct command command;
	struct in_hand outer;
	struct entry entry;
	enum err err;

	MUST(entry_decode(buf_slice(&item->octets), &entry) == ERR_NONE);
	if (item->skip != NULL) {
		LOG_WARN("group %u: skipping log entry %llu", entry.group,
			 (unsigned long long)item->index);
		skips_write_row(txn, item->skip->id);
	}
	outer = in_hand_set((struct in_hand){
		.task = "applying the log",
		.subject = { .group = entry.group, .index = item->index },
	});
	while ((err = entry_next(&entry, &command)) == ERR_NONE) {
		struct applier_answer *answer = mem_zalloc(1, sizeof(*answer));

		if (item->skip != NULL)
			cancel(&command);
		slots_apply(txn, applier->fsm, &command, &at, &answer->answer);
		if (answer->answer.ran)
			planted_bug(&command);
		if (answer->answer.ran &&
		    answer->answer.result.refusal == ERR_NONE)
			name_bodies(applier, txn, &command, item->index);
		answer->index = item->index;
		list_append(&applier->answers, &answer->link);
		at.position++;
	}
	(void)in_hand_set(outer);
	if (err != ERR_END)
		store_txn_fail(txn, err);
	note_history(applier, txn, item);
	return store_txn_error(txn) == ERR_NONE;
}

/* Writes what the next start needs, should the process end in this entry. */
static enum err prepare_entry(struct applier *applier, struct store_txn *txn,
			      const struct apply_item *item)
{
	struct deaths *deaths = applier->applying;
	enum err err = ERR_NONE;

	if (item->skip != NULL)
		err = skips_write_file(applier->disk, applier->path,
				       item->skip->id);
	if (err != ERR_NONE || !applier->watched)
		return err;
	/* Without that file the replica is parked all the same. */
	if (item->kind == APPLY_ENTRY && item->skip == NULL &&
	    item->index == deaths->place && deaths->count == DEATHS_MAX - 1)
		(void)!fatal_entry_write(applier->disk, applier->path,
					 meta_feature_level(txn),
					 buf_slice(&item->octets));
	return deaths_enter(deaths, item->index);
}

/* A spilled body stays: its row may be the only copy. */
static void recheck_missing(struct applier *applier, struct store_txn *txn)
{
	struct missing_body list[MISSING_LIST_MAX];
	unsigned count =
		missing_list(txn, &applier->rechecked, list, ARRAY_LEN(list));

	if (count < ARRAY_LEN(list))
		applier->rechecked = (struct missing_body){ 0 };
	for (unsigned i = 0; i < count; i++)
		if (!missing_is_spilled(txn, &list[i].hash) &&
		    applier->have(applier->have_arg, &list[i].hash))
			missing_came(txn, &list[i].hash);
}

/* ERR_NONE: all of the drain is in the transaction, and in `meta_r`. */
static enum err apply_all(struct applier *applier, struct store_txn *txn,
			  struct meta *meta_r)
{
	LIST_FOREACH (&applier->items, it) {
		const struct apply_item *item =
			LIST_ENTRY(it, struct apply_item, link);
		enum err err;

		if (item->kind == APPLY_BODY)
			missing_unnamed(txn, &item->hash, item->index);
		if (item->kind == APPLY_DAMAGE)
			record_damage(applier, txn, item,
				      meta_r->applied_index);
		if (item->kind == APPLY_RECHECK)
			recheck_missing(applier, txn);
		if (item->kind > APPLY_INDEX)
			continue;
		if (item->index <= meta_r->applied_index && !MUTANT("M17"))
			continue;
		err = prepare_entry(applier, txn, item);
		if (err != ERR_NONE)
			return err;
		CRASH_POINT("apply_entry");
		if (item->term != meta_r->applied_term && MUTANT("M35"))
			slots_forget(txn);
		if (item->kind == APPLY_ENTRY &&
		    !apply_entry(applier, txn, item))
			return store_txn_error(txn);
		meta_r->applied_index = item->index;
		meta_r->applied_term = item->term;
	}
	return ERR_NONE;
}

static bool is_above_limit(const struct applier *applier)
{
	uint64_t own = atomic_load(&applier->missing_count) * MISSING_BODY_SIZE;
	uint64_t used;
	uint64_t size;

	store_env_fill(applier->env, &used, &size);
	if (own > applier->map_extra)
		own = applier->map_extra;
	return used >
	       (size - applier->map_extra) / 100 * applier->fill_percent + own;
}

/* The fill goes down only when the deletions have been flushed. */
static void note_fill(struct applier *applier)
{
	atomic_store(&applier->is_full,
		     is_above_limit(applier) &&
			     (store_env_flush(applier->env) != ERR_NONE ||
			      is_above_limit(applier)));
}

static enum err drain_commit(struct applier *applier, struct store_txn *txn,
			     const struct meta *meta)
{
	enum err err;

	if (!MUTANT("M16"))
		meta_put(txn, meta);
	history_store(&applier->changed, txn);
	note_missing(applier, txn); /* heard of only after the commit */
	CRASH_POINT("apply_before_commit");
	err = store_commit(&txn);
	CRASH_POINT("apply_after_commit");
	if (err != ERR_NONE)
		return err;
	applier->meta = *meta;
	atomic_store(&applier->applied, meta->applied_index);
	note_fill(applier);
	if (applier->fsm->committed != NULL)
		applier->fsm->committed(applier->fsm, meta->applied_index);
	return ERR_NONE;
}

static enum err drain_transaction(struct applier *applier)
{
	struct meta meta = applier->meta;
	struct store_txn *txn;
	enum err err = store_write_begin(applier->env, &txn);

	if (err != ERR_NONE)
		return err;
	meta.import_pending = applier->import_pending;
	store_journal_note_index(txn, meta.applied_index);
	err = apply_all(applier, txn, &meta);
	if (err == ERR_NONE)
		inline_bodies_retry(&applier->bodies, txn, meta.applied_index);
	if (err == ERR_NONE && BUGGIFY(apply_no_room))
		err = ERR_FULL;
	if (err != ERR_NONE) {
		store_end(&txn);
		return err;
	}
	return drain_commit(applier, txn, &meta);
}

static enum err drain_watched(struct applier *applier)
{
	enum err left;
	enum err err = deaths_enter(applier->draining,
				    applier->meta.applied_index + 1);

	if (err != ERR_NONE)
		return err;
	err = drain_transaction(applier);
	/* It lives, with an error or without. */
	left = deaths_leave(applier->applying);
	if (left == ERR_NONE)
		left = deaths_leave(applier->draining);
	return err != ERR_NONE ? err : left;
}

/* The disk may have room later, and the map once a checkpoint unpins pages. */
static bool lacks_room(const struct applier *applier)
{
	return applier->err == ERR_FULL &&
	       (!applier->map_was_full || !applier->is_last_try);
}

/* LMDB reuses the pages that a commit frees only after a later one. */
static void commit_nothing(struct applier *applier)
{
	struct store_txn *txn;

	if (store_write_begin(applier->env, &txn) != ERR_NONE)
		return;
	meta_put(txn, &applier->meta);
	if (store_commit(&txn) == ERR_IO)
		applier->err = ERR_IO;
}

static void drain_done(struct task *task);

static void drain_run(struct task *task)
{
	struct applier *applier = container_of(task, struct applier, task);

	inline_bodies_begin(&applier->bodies);
	applier->err = applier->watched ? drain_watched(applier)
					: drain_transaction(applier);
	inline_bodies_end(&applier->bodies, applier->err == ERR_NONE);
	if (applier->err != ERR_NONE)
		answers_free(&applier->answers); /* nothing of it happened */
	applier->map_was_full =
		applier->err == ERR_FULL && store_env_map_is_full(applier->env);
	if (lacks_room(applier)) {
		if (applier->fsm->forget != NULL)
			applier->fsm->forget(applier->fsm);
		if (applier->map_was_full)
			commit_nothing(applier);
		else
			atomic_store(&applier->is_full, true);
	}
	task_post(applier->loop, task, drain_done);
}

#ifdef ENABLE_FAULTS
/* M16: the index of the drain is committed before its commands. */
static void drain_index_first(struct task *task)
{
	struct applier *applier = container_of(task, struct applier, task);
	const struct apply_item *last =
		LIST_ENTRY(applier->items.prev, struct apply_item, link);
	struct meta meta = { last->index, last->term, 0 };
	struct store_txn *txn;

	MUST(store_write_begin(applier->env, &txn) == ERR_NONE);
	meta_put(txn, &meta);
	MUST(store_commit(&txn) == ERR_NONE);
	task_post(applier->executor, task, drain_run);
}
#endif

/* ---- on the loop ---- */

/* In front of those that came meanwhile, for another time. */
static void put_back(struct applier *applier)
{
	PROBE("apply: the disk has no room");
	while (!list_empty(&applier->items)) {
		struct list *link = applier->items.prev;

		list_remove(link);
		list_prepend(&applier->queue, link);
	}
	applier->rests = REST_TICKS;
	applier->err = ERR_NONE;
}

void applier_checkpointed(struct applier *applier)
{
	if (!applier->awaits_checkpoint)
		return;
	applier->awaits_checkpoint = false;
	applier->map_checkpoints++;
	applier->rests = 0;
	kick(applier);
}

/* After a drain: whether the map makes the next one wait, and be small. */
static void note_map(struct applier *applier)
{
	applier->awaits_checkpoint =
		applier->map_was_full && lacks_room(applier);
	if (applier->awaits_checkpoint) {
		applier->drains_singly = true;
		return;
	}
	applier->map_checkpoints = 0;
	if (list_empty(&applier->queue))
		applier->drains_singly = false;
}

void applier_tick(struct applier *applier)
{
	if (atomic_load(&applier->bodies.spilled) &&
	    ++applier->retry_ticks % REST_TICKS == 0 &&
	    list_empty(&applier->queue))
		applier_probe(applier);
	if (applier->rests > 0 && --applier->rests == 0)
		kick(applier);
}

static void drain_done(struct task *task)
{
	struct applier *applier = container_of(task, struct applier, task);

	applier->busy = false;
	for (size_t i = 0; !applier->err && i < applier->changed.count; i++)
		history_add(&applier->history, &applier->changed.terms[i]);
	applier->changed.count = 0;
	note_map(applier);
	if (lacks_room(applier))
		put_back(applier);
	LIST_FOREACH (&applier->items, it) {
		const struct apply_item *item =
			LIST_ENTRY(it, struct apply_item, link);

		applier->queued_octets -= item->octets.len;
		if (item->kind == APPLY_DAMAGE)
			atomic_fetch_sub(&applier->damage_queued, 1);
		if (applier->err == ERR_NONE && item->skip != NULL)
			item->skip->done = true;
		if (applier->err == ERR_NONE && item->kind <= APPLY_INDEX &&
		    item->index > applier->done)
			applier->done = item->index;
	}
	items_free(&applier->items);
	applier->drained(applier);
	kick(applier);
}

static struct skip *skip_of(struct applier *applier,
			    const struct apply_item *item)
{
	if (item->kind != APPLY_ENTRY || item->index <= applier->done)
		return NULL;
	return skips_find(&applier->skips,
			  (struct entry_id){ item->index, item->term });
}

static void kick_run(struct task *task)
{
	struct applier *applier = container_of(task, struct applier, kick_task);
	size_t octets = 0;

	applier->kicked = false;
	if (applier->busy || applier->held || applier->rests > 0 ||
	    applier->err != ERR_NONE)
		return;
	while (!list_empty(&applier->queue) && octets < APPLIER_DRAIN_MAX) {
		struct list *link = applier->queue.next;
		struct apply_item *item =
			LIST_ENTRY(link, struct apply_item, link);

		item->skip = skip_of(applier, item);
		octets += item->octets.len;
		list_remove(link);
		list_append(&applier->items, link);
		if (applier->drains_singly || BUGGIFY(apply_few))
			break;
	}
	if (list_empty(&applier->items))
		return;
	applier->busy = true;
	applier->is_last_try = applier->map_checkpoints >= MAP_CHECKPOINTS_MAX;
	applier->import_pending = applier->import;
	applier->watched =
		clock_mono_ms(applier->timers->clock) < applier->watch_until_ms;
#ifdef ENABLE_FAULTS
	if (MUTANT("M16")) {
		task_post(applier->executor, &applier->task, drain_index_first);
		return;
	}
#endif
	task_post(applier->executor, &applier->task, drain_run);
}

/* At the end of the turn, so that all of it goes into one transaction. */
static void kick_now(struct applier *applier)
{
	if (applier->kicked || list_empty(&applier->queue))
		return;
	timer_stop(applier->timers, &applier->late);
	applier->kicked = true;
	task_post(applier->loop, &applier->kick_task, kick_run);
}

static void late_fire(struct timer *timer)
{
	kick_now(container_of(timer, struct applier, late));
}

static void kick(struct applier *applier)
{
	if (clock_mono_ms(applier->timers->clock) < applier->hurry_until_ms ||
	    applier->queued_octets >= APPLIER_LATE_OCTETS)
		kick_now(applier);
	else if (!list_empty(&applier->queue) && !timer_is_set(&applier->late))
		timer_align(applier->timers, &applier->late, applier->late_ms);
}

void applier_hurry(struct applier *applier)
{
	applier->hurry_until_ms =
		clock_mono_ms(applier->timers->clock) + APPLIER_HURRY_MS;
	kick_now(applier);
}

static struct apply_item *push(struct applier *applier, enum apply_kind kind,
			       uint64_t index)
{
	struct apply_item *item = mem_zalloc(1, sizeof(*item));

	item->kind = kind;
	item->index = index;
	list_append(&applier->queue, &item->link);
	kick(applier);
	return item;
}

void applier_push(struct applier *applier, uint64_t index, uint64_t term,
		  struct slice octets)
{
	struct apply_item *item = push(
		applier, octets.len > 0 ? APPLY_ENTRY : APPLY_INDEX, index);

	item->term = term;
	buf_add_slice(&item->octets, octets);
	applier->queued_octets += octets.len;
	if (index > applier->handed)
		applier->handed = index;
}

void applier_push_came(struct applier *applier, const struct sha256 *hash,
		       uint64_t index)
{
	push(applier, APPLY_BODY, index)->hash = *hash;
	/* A bulk fetch waits for these rows to go before it reports more. */
	if (atomic_load(&applier->missing_count) >= MISSING_LIST_MAX)
		applier_hurry(applier);
}

void applier_push_recheck(struct applier *applier)
{
	LIST_FOREACH (&applier->queue, it)
		if (LIST_ENTRY(it, struct apply_item, link)->kind ==
		    APPLY_RECHECK)
			return;
	(void)push(applier, APPLY_RECHECK, 0);
}

void applier_push_damaged(struct applier *applier, struct slice hashes)
{
	atomic_fetch_add(&applier->damage_queued, 1);
	buf_add_slice(&push(applier, APPLY_DAMAGE, 0)->octets, hashes);
	applier->queued_octets += hashes.len;
}

void applier_set_import(struct applier *applier, uint64_t marker)
{
	applier->import = marker;
	applier_probe(applier);
}

void applier_probe(struct applier *applier)
{
	push(applier, APPLY_NOTE, 0);
}

bool applier_is_idle(const struct applier *applier)
{
	return !applier->busy &&
	       (applier->rests > 0 || list_empty(&applier->queue));
}
