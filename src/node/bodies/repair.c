/*
 * Repair: two rounds over all names.
 *
 * SLICE (worker: some names; of the missing round only those that are not
 * here) -> for each: of the scrub CHECK (worker) -> FETCH what is not good ->
 * pause -> SLICE ... -> end
 *
 * Failures: what cannot be had is told in the log and counted, and the round
 * comes again soon.
 */
#include "node/bodies/repair.h"

#include "base/text/base64.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "node/bodies/bulk_fetch.h"
#include "node/bodies/scrub_order.h"

/* Bodies that a round tells of; an operator needs no list of thousands. */
#define TELL_MAX 10

/* A slice with so many missing bodies starts a bulk fetch. */
#define BULK_MIN TUNED(repair_bulk_min, REPAIR_SLICE)

struct round;

struct round_fetch {
	struct round *round;
	struct courier_fetch fetch;
	bool busy;
};

struct round {
	struct repair *repair;
	bool scrub;
	struct timer timer;
	struct task task;
	bool busy;
	bool again; /* woken meanwhile */
	uint64_t began_ms;
	struct repair_round_status status;

	/* this round */
	struct repair_place place;
	bool resumed; /* an earlier process began it */
	bool more;
	struct repair_name names[REPAIR_SLICE];
	unsigned count;
	unsigned at;
	uint64_t looked; /* a worker's, while it has the round */
	unsigned fetching;
	struct round_fetch fetches[REPAIR_AT_ONCE];
	enum err err; /* of a check */

	struct repair_place slice_place; /* where the slice began */
	struct bulk_fetch *bulk;
	uint64_t singles;    /* bodies that were fetched one by one */
	uint64_t bulk_after; /* so many of them before the next bulk fetch */
	struct scrub_order *order;
};

struct repair {
	struct repair_config config;
	char *directory;
	bool stopped;
	struct round missing;
	struct round scrub;
	struct repair_progress progress; /* of the scrub */
	uint64_t retry_ms; /* doubles with each round that has failures */
	bool failing;      /* repair_status */
	bool failing_now;  /* the same, of the current round */
	repair_failure *failure;
	void *failure_arg;
};

static void round_step(struct round *round);

static void round_wait(struct round *round, uint64_t delay_ms)
{
	timer_set(round->repair->config.timers, &round->timer, delay_ms);
}

/* ---- the end ---- */

static uint64_t next_in_ms(const struct round *round)
{
	const struct repair_config *config = &round->repair->config;
	uint64_t took_ms = clock_mono_ms(config->clock) - round->began_ms;

	if (!round->scrub && round->again)
		return REPAIR_PAUSE_MS;
	if (!round->scrub && round->status.failed)
		return round->repair->retry_ms;
	if (!round->scrub)
		return TUNED(repair_again_ms, REPAIR_AGAIN_MS);
	return took_ms < config->scrub_ms && !round->resumed
		       ? config->scrub_ms - took_ms
		       : REPAIR_PAUSE_MS;
}

static void back_off(struct repair *repair)
{
	uint64_t max_ms = TUNED(repair_retry_ms, REPAIR_RETRY_MS);

	repair->failing = repair->failing_now;
	repair->failing_now = false;
	if (repair->missing.status.failed == 0)
		repair->retry_ms = 0;
	else
		repair->retry_ms = 2 * repair->retry_ms + REPAIR_SOON_MS;
	if (repair->retry_ms > max_ms)
		repair->retry_ms = max_ms;
}

static void round_end(struct round *round)
{
	const struct repair_round_status *status = &round->status;

	round->busy = false;
	round->status.running = false;
	if (round->repair->stopped)
		return;
	round->status.rounds++;
	if (round->scrub)
		round->repair->progress = (struct repair_progress){ 0 };
	else
		back_off(round->repair);
	if (status->lacked)
		LOG_INFO("%s of bodies: %llu checked, %llu %s, %llu repaired",
			 round->scrub ? "scrub" : "repair",
			 (unsigned long long)status->looked,
			 (unsigned long long)status->lacked,
			 round->scrub ? "damaged" : "missing",
			 (unsigned long long)status->mended);
	round_wait(round, next_in_ms(round));
	round->again = false;
}

/* ---- FETCH ---- */

static void tell_failure(struct round *round, const struct courier_fetch *fetch)
{
	struct buf name = { 0 };

	if (round->repair->failure)
		round->repair->failure(round->repair->failure_arg, fetch,
				       round->scrub);
	if (!round->scrub && fetch->err != ERR_UNAVAILABLE)
		round->repair->failing_now = true;
	if (round->status.failed++ >= TELL_MAX)
		return;
	hex_encode(slice_of(fetch->hash.octets, SHA256_SIZE), &name);
	LOG_WARN("group %u: body %s is missing or damaged on this node and "
		 "cannot be fetched: %s",
		 fetch->group, buf_cstr(&name), err_text(fetch->err));
	buf_fini(&name);
}

static void fetched(struct courier_fetch *fetch)
{
	struct round_fetch *slot = fetch->owner;
	struct round *round = slot->round;

	slot->busy = false;
	round->fetching--;
	round->singles += !fetch->err;
	if (!fetch->err)
		round->status.mended++;
	else if (!round->repair->stopped)
		tell_failure(round, fetch);
	round_step(round);
}

static void fetch_name(struct round *round, const struct repair_name *name)
{
	struct round_fetch *slot = round->fetches;

	while (slot->busy)
		slot++;
	MUST(slot < round->fetches + REPAIR_AT_ONCE);
	round->status.lacked++;
	round->fetching++;
	slot->busy = true;
	slot->round = round;
	slot->fetch = (struct courier_fetch){
		.home = round->repair->config.home,
		.owner = slot,
		.hash = name->hash,
		.group = name->group,
		.once = true, /* a dead node must not hold up the round */
		.patient = true,
	};
	courier_fetch(round->repair->config.courier, &slot->fetch, fetched);
}

/* ---- bulk fetch ---- */

/*
 * The round goes on with what is left. If the bulk fetch got little, as when no
 * source was reachable, it is tried again once single fetches succeed.
 */
static void bulk_ended(void *arg)
{
	struct round *round = arg;
	uint64_t count = bulk_fetch_progress(round->bulk).fetched;

	round->bulk = NULL;
	round->status.looked += count;
	round->status.lacked += count;
	round->status.mended += count;
	if (count < REPAIR_SLICE)
		round->bulk_after = 2 * round->singles + REPAIR_SLICE;
	round->place = round->slice_place;
	round->more = true;
	round->count = 0;
	round_step(round);
}

static bool wants_bulk(const struct round *round)
{
	return !round->scrub && !round->repair->stopped &&
	       round->looked >= BULK_MIN && round->singles >= round->bulk_after;
}

/* ---- CHECK ---- */

static void checked(struct task *task)
{
	struct round *round = container_of(task, struct round, task);
	const struct repair_name *name = &round->names[round->at++];

	round->status.looked++;
	round->repair->progress = (struct repair_progress){
		round->at < round->count &&
				round->place.group != SCRUB_ORDER_GROUP
			? name[1].place
			: round->place,
		round->status.looked,
	};
	if (courier_can_fetch(round->err) && !MUTANT("damage_unrecorded"))
		fetch_name(round, name);
	else
		round_step(round);
}

/* A slice is checked over hours: its messages may be expunged and swept. */
static bool is_still_named(const struct repair_config *config,
			   const struct repair_name *name)
{
	struct repair_place place = name->place;
	struct repair_name now;
	unsigned count = 0;

	(void)config->names(config->arg, false, &place, &now, 1, &count);
	return count == 1 && sha256_eq(&now.hash, &name->hash);
}

static bool is_released(const struct repair_config *config,
			const struct repair_name *name)
{
	uint64_t length;

	return config->is_witness && config->is_witness(config->arg) &&
	       body_length(config->bodies, &name->hash, &length) ==
		       ERR_MISSING_BODY;
}

static void check_run(struct task *task)
{
	struct round *round = container_of(task, struct round, task);
	const struct repair_config *config = &round->repair->config;
	const struct repair_name *name = &round->names[round->at];

	round->err = is_released(config, name)
			     ? ERR_NONE
			     : body_check(config->bodies, &name->hash);
	if (round->err && !is_still_named(config, name))
		round->err = ERR_NONE;
	task_post(config->home, task, checked);
}

/* So that all are looked at once in the time of the setting. */
static uint64_t scrub_pace_ms(const struct round *round)
{
	const struct repair_config *config = &round->repair->config;
	struct body_stats stats;
	uint64_t slow_ms = TUNED(scrub_slow_ms, REPAIR_SCRUB_SLOW_MS);
	uint64_t pace_ms;

	body_store_get_stats(config->bodies, &stats);
	pace_ms = config->scrub_ms / (stats.bodies + stats.pending + 1);
	return pace_ms < slow_ms ? pace_ms : slow_ms;
}

/* ---- SLICE ---- */

static void sliced(struct task *task)
{
	struct round *round = container_of(task, struct round, task);

	if (wants_bulk(round)) {
		round->bulk = bulk_fetch_start(&round->repair->config,
					       &round->slice_place, bulk_ended,
					       round);
		return;
	}
	round->status.looked += round->looked;
	round_step(round);
}

/* Names that stand beside each other are often the same: copies. */
static bool is_wanted(const struct round *round, unsigned kept,
		      const struct repair_name *name)
{
	const struct repair_config *config = &round->repair->config;

	if (kept && sha256_eq(&round->names[kept - 1].hash, &name->hash))
		return false;
	if (round->scrub)
		return !is_released(config, name);
	/* After a crash the index may list a body that was found damaged. */
	if (body_check(config->bodies, &name->hash))
		return true;
	/* It came while the row was being made: the table must hear of it. */
	courier_tell_came(config->courier, &name->hash);
	return false;
}

/* Returns the number of names. */
static unsigned slice_in_disk_order(struct round *round)
{
	unsigned count;
	enum err err;

	if (!round->order)
		round->order = scrub_order_new(&round->repair->config,
					       round->place.mailbox);
	err = scrub_order_next(round->order, round->names, &count,
			       &round->place.mailbox);
	round->more = err != ERR_END;
	if (err)
		scrub_order_free(&round->order);
	if (!err || err == ERR_END)
		return count;
	LOG_WARN("cannot sort the bodies for the scrub: %s; it reads them in "
		 "the order of the messages",
		 err_text(err));
	round->place = (struct repair_place){ 0 };
	return 0;
}

static void slice_run(struct task *task)
{
	struct round *round = container_of(task, struct round, task);
	const struct repair_config *config = &round->repair->config;
	unsigned count = 0;
	unsigned kept = 0;

	round->slice_place = round->place;
	if (round->place.group == SCRUB_ORDER_GROUP)
		count = slice_in_disk_order(round);
	else
		round->more =
			config->names(config->arg, !round->scrub, &round->place,
				      round->names, REPAIR_SLICE, &count);
	for (unsigned i = 0; i < count; i++)
		if (is_wanted(round, kept, &round->names[i]))
			round->names[kept++] = round->names[i];
	round->looked = round->scrub ? 0 : count;
	round->count = kept;
	round->at = 0;
	task_post(config->home, task, sliced);
}

/* ---- the steps ---- */

/* Something has ended, or a slice was read: what is next? */
static void round_step(struct round *round)
{
	bool stopped = round->repair->stopped;

	while (!round->scrub && !stopped && round->at < round->count &&
	       round->fetching < REPAIR_AT_ONCE)
		fetch_name(round, &round->names[round->at++]);
	if (round->fetching > 0)
		return;
	if (stopped || (round->at == round->count && !round->more))
		round_end(round);
	else
		round_wait(round, round->at < round->count
					  ? scrub_pace_ms(round)
					  : REPAIR_PAUSE_MS);
}

static bool wants_disk_order(const struct repair_config *config)
{
	struct body_stats stats;

	body_store_get_stats(config->bodies, &stats);
	return stats.bodies >= TUNED(scrub_order_min, SCRUB_ORDER_MIN);
}

static void round_begin(struct round *round)
{
	uint64_t rounds = round->status.rounds;

	round->busy = true;
	round->status = (struct repair_round_status){
		.running = true,
		.rounds = rounds,
	};
	round->began_ms = clock_mono_ms(round->repair->config.clock);
	round->place = (struct repair_place){ 0 };
	if (round->scrub) {
		round->place = round->repair->progress.place;
		round->status.looked = round->repair->progress.checked;
	}
	round->resumed = round->status.looked > 0;
	if (round->scrub && !round->resumed &&
	    wants_disk_order(&round->repair->config))
		round->place =
			(struct repair_place){ .group = SCRUB_ORDER_GROUP };
	round->singles = 0;
	round->bulk_after = 0;
	round->count = 0;
	round->at = 0;
}

static void waited(struct timer *timer)
{
	struct round *round = container_of(timer, struct round, timer);
	struct executor *pool = round->repair->config.pool;
	struct body_stats stats;

	/* While its index is rebuilt, the store can neither check nor write. */
	body_store_get_stats(round->repair->config.bodies, &stats);
	if (stats.parked) {
		round_wait(round, REPAIR_SOON_MS);
		return;
	}
	if (!round->busy)
		round_begin(round);
	task_post(pool, &round->task,
		  round->at < round->count ? check_run : slice_run);
}

/* ---- life ---- */

static void round_init(struct round *round, struct repair *repair, bool scrub)
{
	round->repair = repair;
	round->scrub = scrub;
	timer_init(&round->timer, waited);
}

struct repair *repair_new(const struct repair_config *config)
{
	struct repair *repair = mem_zalloc(1, sizeof(*repair));

	repair->config = *config;
	repair->directory =
		mem_dup(config->directory, strlen(config->directory));
	repair->config.directory = repair->directory;
	round_init(&repair->missing, repair, false);
	round_init(&repair->scrub, repair, true);
	round_wait(&repair->missing, TUNED(repair_first_ms, REPAIR_FIRST_MS));
	/* The setting's time is that of a round: it may begin at any point. */
	if (config->scrub_ms)
		round_wait(&repair->scrub,
			   TUNED(repair_first_ms, REPAIR_SCRUB_SLOW_MS));
	return repair;
}

void repair_wake(struct repair *repair)
{
	if (repair->stopped)
		return;
	if (repair->missing.busy)
		repair->missing.again = true;
	else if (!timer_is_set(&repair->missing.timer) ||
		 repair->missing.timer.at_ms >
			 clock_mono_ms(repair->config.clock) + REPAIR_PAUSE_MS)
		round_wait(&repair->missing, REPAIR_PAUSE_MS);
}

void repair_wake_soon(struct repair *repair)
{
	struct round *round = &repair->missing;
	uint64_t at_ms = clock_mono_ms(repair->config.clock) + REPAIR_SOON_MS;

	if (repair->stopped)
		return;
	if (round->busy)
		round->again = true;
	else if (!timer_is_set(&round->timer) || round->timer.at_ms > at_ms)
		round_wait(round, REPAIR_SOON_MS);
}

void repair_on_failure(struct repair *repair, repair_failure *failure,
		       void *arg)
{
	repair->failure = failure;
	repair->failure_arg = arg;
}

struct repair_progress repair_scrub_progress(const struct repair *repair)
{
	return repair->progress;
}

void repair_scrub_resume(struct repair *repair,
			 const struct repair_progress *progress)
{
	if (repair->scrub.busy)
		return;
	repair->progress = *progress;
	repair->scrub.status.looked = progress->checked;
}

void repair_get_status(const struct repair *repair,
		       struct repair_status *status_r)
{
	status_r->missing = repair->missing.status;
	status_r->scrub = repair->scrub.status;
	status_r->retrying = repair->retry_ms > 0;
	status_r->failing = repair->failing;
	if (repair->missing.bulk) {
		struct bulk_progress bulk =
			bulk_fetch_progress(repair->missing.bulk);

		status_r->missing.looked += bulk.located;
		status_r->missing.lacked += bulk.located;
		status_r->missing.mended += bulk.fetched;
	}
}

static void round_stop(struct round *round)
{
	if (round->bulk)
		bulk_fetch_stop(round->bulk);
	if (!timer_is_set(&round->timer))
		return; /* its worker or fetch ends it */
	timer_stop(round->repair->config.timers, &round->timer);
	round->busy = false;
}

void repair_stop(struct repair *repair)
{
	repair->stopped = true;
	round_stop(&repair->missing);
	round_stop(&repair->scrub);
}

bool repair_is_busy(const struct repair *repair)
{
	return repair->missing.busy || repair->scrub.busy;
}

void repair_free(struct repair **repairp)
{
	struct repair *repair = *repairp;

	*repairp = NULL;
	if (!repair->stopped)
		repair_stop(repair);
	MUST(!repair_is_busy(repair));
	scrub_order_free(&repair->scrub.order);
	mem_free(repair->directory);
	mem_free(repair);
}
