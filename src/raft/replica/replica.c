/*
 * A replica's life: opened, started, stopped; parked when its state or log
 * cannot be trusted (replica.h).
 *
 * Happy path: replica_open opens the environment; replica_start compares it
 * with the log and lets raft begin; from then on replica_after runs whenever
 * raft's state may have changed, and replica_drained whenever commands were
 * applied. replica_stop closes raft, applies what is committed, takes a last
 * checkpoint.
 *
 * Failures: what concerns this group alone parks it, the node serves on [S11].
 * A failed write or sync ends the process (R5).
 */
#include "raft/replica/replica_impl.h"

#include <string.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "base/timer_repeat.h"
#include "raft/apply/missing_import.h"
#include "raft/apply/tables.h"
#include "raft/replica/replica_witness.h"
#include "store/tables/checkpoint.h"
#include "store/tables/copy.h"

void replica_die(struct replica *replica, const char *text)
{
	const struct replica_hooks *hooks = &replica->options.hooks;

	replica->dead = true;
	if (hooks->fail == NULL) /* R5 */
		fail_stop("group %u: %s", replica->options.group, text);
	hooks->fail(hooks->arg, text);
}

/* ---- parking ---- */

static void park_run(struct task *task)
{
	struct replica *replica = container_of(task, struct replica, park_task);
	const struct replica_hooks *hooks = &replica->options.hooks;

	if (replica->state >= REPLICA_STOPPING)
		return;
	replica->state = REPLICA_PARKED;
	replica_checkpoint_stop(replica);
	replica_elect_stop(replica);
	replica_propose_end(replica);
	replica_member_end(replica);
	replica_import_stop(replica);
	replica_read_end(replica);
	timer_set(replica->options.timers, &replica->tick, REPLICA_TICK_MS);
	replica_raft_close(replica);
	atomic_store(&replica->published.leader, false);
	atomic_store(&replica->published.leader_id, 0);
	if (replica->led && hooks->led != NULL)
		hooks->led(hooks->arg, replica, false);
	replica->led = false;
	if (hooks->parked != NULL)
		hooks->parked(hooks->arg, replica, replica->park_why);
}

void replica_park(struct replica *replica, const char *why)
{
	if (replica->park_why != NULL)
		return;
	LOG_ERROR("group %u: parked: %s", replica->options.group, why);
	replica->park_why = why;
	atomic_store(&replica->quiet.is_quiet, false);
	atomic_store(&replica->published.settled, false);
	atomic_store(&replica->published.leaderless, false);
	atomic_store(&replica->published.parked_why, why);
	atomic_store(&replica->published.env, NULL);
	replica_propose_close(replica);
	if (replica->state == REPLICA_OPEN && !replica->park_posted)
		return; /* replica_start tells it */
	replica->park_posted = true;
	task_post(replica->options.log_loop, &replica->park_task, park_run);
}

/* ---- what raft and the applier tell ---- */

/* Bytes of entries that a group keeps while the WAL cannot get new files. */
#define LOG_CRAMPED_MAX (8 * 1024)
#define LOG_CRAMPED_LAG 4 /* entries that a follower may then be behind */

static bool followers_are_close(struct replica *replica)
{
	const struct raft_configuration *conf = compat_conf(&replica->raft);

	for (unsigned i = 0; i < conf->n; i++)
		if (conf->servers[i].id != replica->options.raft_id &&
		    replica_io_matched(&replica->io, conf->servers[i].id) +
				    LOG_CRAMPED_LAG <
			    replica->applier.handed)
			return false;
	return true;
}

/* Entries in memory also keep their WAL files from being reused. */
uint64_t replica_log_limit(struct replica *replica)
{
	const struct wal *wal = replica->options.wal;

	if (wal_is_cramped(wal) && (!atomic_load(&replica->published.leader) ||
				    followers_are_close(replica)))
		return LOG_CRAMPED_MAX;
	return sizes_budget_limit(
		replica->options.log_budget, replica->log_counted,
		wal_is_short(wal) ? SIZES_SHARE_MIN : REPLICA_LOG_MAX);
}

/* Memory is counted in octets, raft counts entries: see that it cuts. */
static void watch_log(struct replica *replica)
{
	bool cut;

	sizes_budget_count(replica->options.log_budget, &replica->log_counted,
			   replica->io.sizes.total);
	cut = replica->io.sizes.total > replica_log_limit(replica) ||
	      replica_member_wants_cut(replica) ||
	      replica_cut_is_wanted(replica);
	if (cut == replica->cutting)
		return;
	if (cut)
		PROBE("replica: the log is cut before its time");
	replica->cutting = cut;
	raft_set_snapshot_threshold(&replica->raft,
				    cut ? 1 : REPLICA_SNAPSHOT_ENTRIES);
}

static void publish(struct replica *replica, const struct compat_view *view)
{
	const struct replica_hooks *hooks = &replica->options.hooks;
	bool leads =
		rules_leader_ready(&replica->io.rules) && !replica->importing;

	atomic_store(&replica->published.term, view->term);
	atomic_store(&replica->published.last_index, view->last_index);
	atomic_store(&replica->published.last_term, replica->io.last_term);
	atomic_store(&replica->published.stored_index, view->last_stored);
	atomic_store(&replica->published.commit_index, view->commit_index);
	if (leads == replica->led)
		return;
	replica->led = leads;
	atomic_store(&replica->published.leader, leads);
	LOG_INFO("group %u: this replica %s the leader in term %llu",
		 replica->options.group, leads ? "is" : "is no longer",
		 (unsigned long long)view->term);
	if (hooks->led != NULL)
		hooks->led(hooks->arg, replica, leads);
}

/* One that is new has not even a log before its leader has found it. */
static void note_partial(struct replica *replica)
{
	struct compat_view view;

	replica_view(replica, &view);
	atomic_store(&replica->published.partial,
		     replica->importing ||
			     replica->import.state != IMPORT_IDLE ||
			     view.last_index == 0);
}

static void note_leader(struct replica *replica, const struct compat_view *view)
{
	uint64_t leader = compat_leader(&replica->raft);

	if (leader == replica->leader && view->term == replica->leader_term)
		return;
	/* The last tick may be long ago, if this process was paused. */
	if (replica->leader != 0)
		replica->led_ms = replica_now(replica);
	replica->leader = leader;
	replica->leader_term = view->term;
	atomic_store(&replica->published.leader_id, leader);
	replica_propose_led_anew(replica);
	replica_read_led_anew(replica);
}

void replica_after(struct replica *replica)
{
	struct compat_view view;

	if (!replica_is_live(replica))
		return;
	replica_view(replica, &view);
	replica_import_after(replica, &view);
	replica_member_after(replica, &view);
	/* Both may have called raft, and so us: what follows is of now. */
	if (!replica_is_live(replica))
		return;
	replica_view(replica, &view);
	publish(replica, &view);
	note_partial(replica);
	watch_log(replica);
	note_leader(replica, &view);
	replica_quiet_after(replica, &view);
	replica_propose_after(replica, &view);
	replica_read_after(replica);
}

static const char *park_reason(enum err err)
{
	if (err == ERR_CORRUPT)
		return "the state is damaged";
	if (err == ERR_FULL)
		return "the state has reached store.map_size";
	if (err == ERR_VERSION)
		return "a command was written by a newer release";
	return "a command cannot be applied";
}

static void drained(struct applier *applier)
{
	struct replica *replica =
		container_of(applier, struct replica, applier);

	if (applier->err == ERR_IO) {
		replica_die(replica, "cannot write the state");
		return;
	}
	if (applier->err == ERR_CORRUPT &&
	    replica_renew(replica, park_reason(ERR_CORRUPT)))
		return;
	if (applier->err != ERR_NONE) {
		replica_park(replica, park_reason(applier->err));
		replica_stop_step(replica);
		return;
	}
	if (replica_divergence(replica) != DIVERGENCE_NONE ||
	    !skip_check(replica)) {
		replica_stop_step(
			replica); /* its results are not the group's */
		return;
	}
	commit_hint_update(replica);
	replica_propose_answers(replica, &applier->answers);
	replica_read_after(replica);
	replica_condemn_step(replica);
	replica_checkpoint_kick(replica);
	replica_import_step(replica);
	replica_stop_step(replica);
}

/* All groups tick at the same instants, so they share one wake-up. */
void replica_tick_soon(struct replica *replica)
{
	timer_align(replica->options.timers, &replica->tick, REPLICA_TICK_MS);
}

/* A read or a forwarded command does not wake the group, but needs ticks. */
static bool has_deadlines(struct replica *replica)
{
	return reader_wants(&replica->reader) ||
	       reader_waits(&replica->reader) || replica->round.ask_count > 0 ||
	       !proposer_is_quiet(replica->proposer) ||
	       replica->applier.rests > 0;
}

static void tick_fire(struct timer *timer)
{
	struct replica *replica = container_of(timer, struct replica, tick);

	if (replica_is_quiet(replica) && !has_deadlines(replica))
		timer_align(replica->options.timers, timer, HEARTBEAT_MS);
	else
		replica_tick_soon(replica);
	if (replica->state == REPLICA_PARKED) {
		divergence_tick(replica);
		replica_report_tick(replica);
		return;
	}
	note_partial(replica);
	applier_tick(&replica->applier);
	replica_propose_tick(replica);
	replica_read_tick(replica);
	replica_member_heard(replica);
	replica_import_tick(replica);
	replica_renew_tick(replica);
	commit_hint_update(replica);
	revert_tick(replica);
	replica_loss_tick(replica);
	replica_yield_tick(replica);
	replica_rest_tick(replica);
	replica_report_tick(replica);
	replica_quiet_tick(replica);
}

static void receive(struct replica *replica, uint64_t from,
		    enum frame_kind kind, struct slice fields)
{
	switch (kind) {
	case FRAME_RAFT:
	case FRAME_HISTORY_ASK:
	case FRAME_HISTORY_REPLY:
		divergence_receive(replica, from, kind, fields);
		return;
	case FRAME_SKIPS_RAFT:
		skip_receive_raft(replica, from, fields);
		return;
	case FRAME_SKIP_ASK:
	case FRAME_SKIP_REPLY:
		skip_receive(replica, from, kind, fields);
		return;
	case FRAME_START_ASK:
	case FRAME_START_REPLY:
		revert_receive(replica, from, kind, fields);
		return;
	case FRAME_PROPOSE:
	case FRAME_REFUSED:
		replica_propose_receive(replica, from, kind, fields);
		return;
	case FRAME_READ_ASK:
	case FRAME_READ_INDEX:
	case FRAME_PING:
	case FRAME_PONG:
	case FRAME_READ_VOTER:
	case FRAME_LOG_END:
		replica_read_receive(replica, from, kind, fields);
		return;
	case FRAME_REPORT:
		replica_report_receive(replica, from, fields);
		return;
	case FRAME_ANSWER: /* this replica's own state answers */
	case FRAME_LEADER: /* raft knows better */
		return;
	}
}

void replica_receive(struct replica *replica, uint64_t from, struct slice frame)
{
	struct slice fields;
	enum frame_kind kind;
	enum err err;

	if (!replica_is_live(replica) && replica->state != REPLICA_PARKED)
		return;
	err = frame_open(frame, &kind, &fields);
	if (err != ERR_NONE)
		frame_tell_strange(&replica->io.strange, replica->options.group,
				   from, err);
	else if (replica_is_live(replica) || kind == FRAME_SKIP_ASK ||
		 kind == FRAME_SKIP_REPLY)
		receive(replica, from, kind, fields);
}

static void outbox_has_moved(struct outbox *outbox)
{
	struct replica *replica = container_of(outbox, struct replica, outbox);

	replica_propose_kick(replica);
	replica_stop_step(replica);
}

/* ---- opening ---- */

static void set_options(struct replica *replica,
			const struct replica_options *options)
{
	const struct replica_fsm *fsm = options->fsm;
	struct replica_options *ours = &replica->options;

	MUST(options->hooks.raise != NULL && options->turns != NULL);
	MUST(options->pace != NULL);
	*ours = *options;
	replica->address = mem_dup(options->address, strlen(options->address));
	ours->address = replica->address;
	replica->path = mem_dup(options->env.path, strlen(options->env.path));
	ours->env.path = replica->path;
	if (ours->fill_percent == 0)
		ours->fill_percent = REPLICA_FILL_PERCENT;
	replica->tables = tables_list(fsm->tables, fsm->table_count);
	ours->env.tables = replica->tables;
	ours->env.table_count = REPLICA_TABLE_COUNT + fsm->table_count;
}

static void replica_init(struct replica *replica)
{
	replica->applier.loop = replica->options.log_loop;
	replica->applier.timers = replica->options.timers;
	replica->applier.executor = replica->options.applier;
	replica->applier.fsm = replica->options.fsm;
	replica->applier.disk = replica->options.env.disk;
	replica->applier.path = replica->path;
	replica->applier.applying = &replica->applying;
	replica->applier.draining = &replica->draining;
	replica->applier.have = replica_witness_have;
	replica->applier.have_arg = replica;
	replica->applier.bodies.store = replica->options.bodies;
	replica->applier.fill_percent = replica->options.fill_percent;
	replica->applier.late_ms = replica->options.group == 0
					   ? APPLIER_LATE_DIRECTORY_MS
					   : APPLIER_LATE_MS;
	replica->hint.fd = -1;
	replica->applier.drained = drained;
	replica->published.abstains =
		replica->options.log_end != REPLICA_LOG_WHOLE;
	replica->import.fd = -1;
	replica->applying.fd = -1;
	replica->draining.fd = -1;
	/* tidy: allow mutex_init: seldom read, and more than a word */
	mutex_init(&replica->lock);
	timer_init(&replica->tick, tick_fire);
	outbox_init(&replica->outbox, replica->options.net,
		    replica->options.group, replica->options.raft_id,
		    outbox_has_moved);
	replica_elect_init(replica);
	replica_propose_init(replica);
	replica_read_init(replica);
	replica_checkpoint_init(replica);
}

/* What the environment says of itself. */
static enum err read_meta(struct replica *replica, struct meta *meta_r)
{
	struct store_txn *txn;
	enum err err = store_read_begin(replica->env, &txn);

	if (err != ERR_NONE)
		return err;
	meta_get(txn, meta_r);
	err = store_txn_error(txn);
	store_end(&txn);
	return err;
}

static enum err open_env(struct replica *replica, struct meta *meta_r)
{
	const struct store_env_options *options = &replica->options.env;
	struct store_position position;
	enum err err = store_side_settle(options->disk, options->path);

	if (err == ERR_NONE)
		err = missing_open_env(options, &replica->env,
				       &replica->applier.map_extra);
	CRASH_POINT("replica_opening");
	if (err != ERR_NONE)
		return err;
	err = read_meta(replica, meta_r);
	if (err != ERR_NONE)
		return err;
	store_checkpoint_last(replica->env, &position);
	atomic_store(&replica->published.checkpoint_index, position.index);
	return ERR_NONE;
}

/*
 * What may be made anew from a copy does not park. A fatal entry parks once
 * Raft has read the configuration, because skipping it needs the voters.
 */
static void state_unfit(struct replica *replica, const char *why)
{
	if (!replica->options.renews && replica->skip.fatal.id.index == 0)
		replica_park(replica, why);
	else if (replica->unfit == NULL)
		replica->unfit = why;
}

/* Damage may kill instead of being told: three times are enough. */
static enum err open_env_guarded(struct replica *replica, struct meta *meta_r)
{
	struct deaths opening;
	enum err left = ERR_NONE;
	enum err err = deaths_enter_opening(&opening, replica->options.env.disk,
					    replica->path);

	if (err == ERR_NONE) {
		err = open_env(replica, meta_r);
		left = deaths_leave_opening(&opening);
	} else if (deaths_too_many(&opening)) {
		state_unfit(replica, "opening its state has crashed the "
				     "process three times");
	}
	deaths_close(&opening);
	return err == ERR_NONE ? left : err;
}

static enum err open_state(struct replica *replica, struct meta *meta_r)
{
	struct disk *disk = replica->options.env.disk;
	enum err err = open_env_guarded(replica, meta_r);

	if (err == ERR_CORRUPT) {
		state_unfit(replica, park_reason(err));
		err = ERR_NONE;
	}
	if (err == ERR_NONE)
		err = deaths_open(&replica->applying, disk, replica->path,
				  "applying");
	if (err == ERR_NONE)
		err = deaths_open(&replica->draining, disk, replica->path,
				  "draining");
	if (err == ERR_NONE)
		err = skip_open(replica);
	if (err != ERR_NONE)
		return err;
	if (deaths_too_many(&replica->applying))
		state_unfit(replica, "applying one entry has crashed the "
				     "process three times");
	if (deaths_too_many(&replica->draining))
		state_unfit(replica, "writing its state has crashed the "
				     "process three times");
	return ERR_NONE;
}

static bool replica_is_fit(const struct replica *replica)
{
	return replica->park_why == NULL && replica->unfit == NULL;
}

enum err replica_open(const struct replica_options *options,
		      struct replica **replica_r)
{
	struct replica *replica = mem_zalloc(1, sizeof(*replica));
	struct meta meta = { 0 };
	enum err err;

	set_options(replica, options);
	replica_init(replica);
	err = open_state(replica, &meta);
	if (err == ERR_NONE)
		err = divergence_open(replica);
	commit_hint_read(replica);
	if (err == ERR_NONE)
		err = revert_open(replica);
	if (err == ERR_NONE)
		err = copied_open(replica);
	applier_init(&replica->applier, &meta);
	replica->applier.env = replica->env;
	if (err == ERR_NONE && replica_is_fit(replica))
		err = applier_reopen(&replica->applier);
	replica->importing = meta.import_pending != 0;
	/* Lack of address space says nothing against the state. */
	if (err == ERR_IO || err == ERR_FULL ||
	    (err == ERR_LIMIT && replica->env == NULL)) {
		replica_close(&replica);
		return err;
	}
	if (err == ERR_CORRUPT)
		state_unfit(replica, park_reason(err));
	else if (err != ERR_NONE)
		replica_park(replica, park_reason(err));
	if (replica_is_fit(replica))
		atomic_store(&replica->published.env, replica->env);
	*replica_r = replica;
	return ERR_NONE;
}

void replica_start(struct replica *replica)
{
	MUST(replica->state == REPLICA_OPEN);
	if (replica->park_why != NULL) {
		replica->park_posted = true;
		task_post(replica->options.log_loop, &replica->park_task,
			  park_run);
		return;
	}
	replica->state = REPLICA_RUNNING;
	if (!replica_raft_start(replica))
		return;
	note_partial(replica);
	timer_set(replica->options.timers, &replica->tick, REPLICA_TICK_MS);
	replica_checkpoint_start(replica);
}

/* ---- stopping ---- */

static bool stop_waits(const struct replica *replica)
{
	if (replica->raft_open && !replica->raft_closed)
		return true;
	if (divergence_is_busy(replica) || replica->checkpointing ||
	    replica->rest.trims || replica->import.out ||
	    replica->skip.storing != NULL || !outbox_is_empty(&replica->outbox))
		return true;
	if (replica->import.renews) /* the applier rests */
		return false;
	return replica->park_why == NULL && !applier_is_idle(&replica->applier);
}

void replica_stop_step(struct replica *replica)
{
	replica_stopped *stopped = replica->stopped;

	if (replica->state != REPLICA_STOPPING || replica->dead ||
	    stop_waits(replica))
		return;
	if (!replica->final_checkpoint && replica->env != NULL &&
	    replica->park_why == NULL && !replica->import.renews) {
		replica->final_checkpoint = true;
		replica_checkpoint_last(replica);
		return;
	}
	replica_propose_end(replica);
	replica->state = REPLICA_STOPPED;
	stopped(replica, replica->stopped_arg);
}

static void stop_run(struct task *task)
{
	replica_stop_step(container_of(task, struct replica, stop_task));
}

void replica_stop(struct replica *replica, replica_stopped *stopped, void *arg)
{
	MUST(replica->state < REPLICA_STOPPING);
	replica->state = REPLICA_STOPPING;
	atomic_store(&replica->quiet.is_quiet, false);
	replica_propose_close(replica);
	replica->stopped = stopped;
	replica->stopped_arg = arg;
	timer_stop(replica->options.timers, &replica->tick);
	replica_elect_stop(replica);
	replica_checkpoint_stop(replica);
	replica_read_end(replica);
	replica_member_end(replica);
	replica_import_stop(replica);
	replica_raft_close(replica);
	task_post(replica->options.log_loop, &replica->stop_task, stop_run);
}

static void abandon(struct replica *replica)
{
	replica->state = REPLICA_STOPPED;
	timer_stop(replica->options.timers, &replica->tick);
	replica_elect_stop(replica);
	replica_checkpoint_stop(replica);
	replica_turns_leave(replica->options.turns, &replica->turn);
	replica_raft_close(replica);
	if (!replica->raft_closed)
		replica_io_abandon(&replica->io);
}

void replica_close(struct replica **replicap)
{
	struct replica *replica = *replicap;

	*replicap = NULL;
	timer_stop(replica->options.timers, &replica->tick);
	if (replica->raft_open && !replica->raft_closed)
		abandon(replica);
	if (replica->raft_open)
		replica_io_fini(&replica->io);
	replica_import_stop(replica);
	replica_import_fini(replica);
	sizes_budget_count(replica->options.log_budget, &replica->log_counted,
			   0);
	divergence_fini(replica);
	skip_fini(replica);
	applier_fini(&replica->applier);
	entry_builder_fini(&replica->builder);
	foreign_fini(&replica->foreign);
	proposer_fini(&replica->own);
	outbox_fini(&replica->outbox);
	replica_read_fini(replica);
	deaths_close(&replica->applying);
	deaths_close(&replica->draining);
	if (replica->env != NULL)
		store_env_close(&replica->env);
	mutex_fini(&replica->lock);
	mem_free(replica->tables);
	mem_free(replica->address);
	mem_free(replica->path);
	mem_free(replica);
}

/* ---- for everybody ---- */

struct store_env *replica_env(struct replica *replica)
{
	return atomic_load(&replica->published.env);
}

uint64_t replica_applied(struct replica *replica)
{
	return atomic_load(&replica->applier.applied);
}

uint32_t replica_incarnation(struct replica *replica)
{
	return atomic_load(&replica->proposer->incarnation);
}

bool replica_is_whole(struct replica *replica)
{
	return replica_env(replica) != NULL &&
	       !atomic_load(&replica->published.partial);
}

uint64_t replica_missing(struct replica *replica)
{
	return atomic_load(&replica->applier.missing_count);
}

static bool takes_bodies(const struct replica *replica)
{
	return replica->park_why == NULL && replica->state < REPLICA_STOPPING;
}

void replica_bodies_damaged(struct replica *replica, struct slice hashes)
{
	if (takes_bodies(replica))
		applier_push_damaged(&replica->applier, hashes);
}

void replica_body_came(struct replica *replica, const struct sha256 *hash)
{
	replica_body_unnamed(replica, hash, UINT64_MAX);
}

void replica_body_unnamed(struct replica *replica, const struct sha256 *hash,
			  uint64_t index)
{
	if (takes_bodies(replica) &&
	    atomic_load(&replica->applier.missing_count) > 0)
		applier_push_came(&replica->applier, hash, index);
}

bool replica_op_resolved(struct replica *replica, struct store_txn *txn,
			 const struct op_id *op)
{
	(void)replica;
	return slots_is_resolved(txn, op);
}

bool replica_leads(struct replica *replica)
{
	return atomic_load(&replica->published.leader);
}

void replica_get_status(struct replica *replica,
			struct replica_status *status_r)
{
	struct replica_published *published = &replica->published;

	*status_r = (struct replica_status){
		.group = replica->options.group,
		.leader = atomic_load(&published->leader),
		.leader_id = atomic_load(&published->leader_id),
		.parked_why = atomic_load(&published->parked_why),
		.term = atomic_load(&published->term),
		.last_index = atomic_load(&published->last_index),
		.last_term = atomic_load(&published->last_term),
		.stored_index = atomic_load(&published->stored_index),
		.commit_index = atomic_load(&published->commit_index),
		.applied_index = atomic_load(&replica->applier.applied),
		.checkpoint_index = atomic_load(&published->checkpoint_index),
		.missing = atomic_load(&replica->applier.missing_count),
		.abstains = atomic_load(&published->abstains),
		.lost_alone = atomic_load(&published->lost_alone),
		.stuck = atomic_load(&replica->import.stuck),
		.slots_taken = atomic_load(&replica->proposer->slots_taken),
	};
	status_r->parked = status_r->parked_why != NULL;
	mutex_lock(&replica->lock);
	status_r->importing = replica->reports.own.importing;
	status_r->import_done = replica->reports.own.import_done;
	status_r->import_total = replica->reports.own.import_total;
	status_r->full = replica->reports.own.full;
	status_r->stalls = atomic_load(&replica->yield.stalls);
	mutex_unlock(&replica->lock);
}
