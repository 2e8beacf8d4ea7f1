/*
 * Inside of a replica: what replica.c, replica_raft.c, replica_propose.c,
 * replica_leader.c, replica_read.c and replica_checkpoint.c share. The contract
 * for everybody else is replica.h.
 *
 * All fields belong to the log loop, but for those in `published`.
 */
#ifndef RAFT_REPLICA_IMPL_H
#define RAFT_REPLICA_IMPL_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/fault.h"
#include "base/panic.h"
#include "raft/apply/applier.h"
#include "raft/replica/libraft/compat.h"
#include "raft/apply/entry.h"
#include "raft/replica/divergence/divergence_impl.h"
#include "raft/replica/requests/foreign.h"
#include "raft/replica/frame.h"
#include "raft/replica/libraft/io.h"
#include "raft/replica/loss.h"
#include "raft/net/outbox.h"
#include "raft/replica/replica.h"
#include "raft/replica/replica_import.h"
#include "raft/replica/replica_member.h"
#include "raft/replica/replica_quiet.h"
#include "raft/replica/replica_report.h"
#include "raft/replica/skip/skip_impl.h"
#include "raft/replica/turns.h"

/* How often deadlines are looked at; in a quiet group, HEARTBEAT_MS. */
#define REPLICA_TICK_MS 50

/* How often it is asked whether a checkpoint is due. */
#define REPLICA_CHECKPOINT_TICK_MS 1000

/* What was sent to a leader and is not answered is sent again. */
#define REPLICA_REPEAT_MS 500

/* Octets of entries in memory at which the log is cut (libraft.md 4). */
#define REPLICA_LOG_MAX (32ull * 1024 * 1024)

/* The same of a group at rest; a marker leaves less (io_snapshot.c). */
#define REPLICA_LOG_REST (12ull * 1024 * 1024)

/* Entries between two markers, where octets do not demand one earlier. */
#define REPLICA_SNAPSHOT_ENTRIES ((unsigned)TUNED(snapshot_entries, 8192))

enum replica_state {
	REPLICA_OPEN, /* not started */
	REPLICA_RUNNING,
	REPLICA_PARKED,
	REPLICA_STOPPING,
	REPLICA_STOPPED,
};

/* The one entry under way (R12). */
struct replica_flight {
	bool active;
	uint64_t index;
	uint64_t term;
	struct raft_apply req;
};

/* The highest number that a voter has answered, and in which term. */
struct replica_pong {
	uint64_t id; /* raft id */
	uint64_t term;
	uint64_t seq;
};

/* What a leader knows of its rounds of PINGs. */
struct replica_round {
	struct replica_pong *pongs;
	unsigned pong_count;
	unsigned open;    /* questions that are not answered */
	struct list asks; /* of others (replica_read.c) */
	unsigned ask_count;

	struct timer hedge;
	uint64_t hedge_due_ms; /* while only one voter has been asked; or 0 */
	uint64_t race_seq;     /* unanswered request to two voters; 0: none */
	uint64_t race_due_ms;
	uint64_t referred_seq; /* sent to the leader after a LOG_END */
};

/* For other executors. */
struct replica_published {
	_Atomic(struct store_env *) env;
	_Atomic(const char *) parked_why;
	_Atomic bool leader;
	_Atomic uint64_t leader_id;
	_Atomic uint64_t term;
	_Atomic uint64_t last_index;
	_Atomic uint64_t last_term;
	_Atomic uint64_t stored_index;
	_Atomic uint64_t commit_index;
	_Atomic uint64_t checkpoint_index;
	_Atomic uint64_t fresh_ms; /* 0: never */
	_Atomic bool settled;      /* a read has nothing to wait for */
	_Atomic bool leaderless;   /* for REPLICA_READ_MS */
	_Atomic bool partial;      /* the state is being brought up */
	_Atomic bool abstains;
	_Atomic bool lost_alone;
};

/* A change of the configuration, and what follows one. */
struct replica_member {
	struct replica_change *active;  /* in the log, outcome unknown */
	struct replica_change *waiting; /* for who is promoted to be level */
	bool stepping;
	struct raft_change req;
	struct raft_transfer transfer;
	struct raft_barrier barrier;
	uint64_t barrier_term;
	uint64_t barrier_index;
	uint64_t cut_behind; /* a marker at or behind it is wanted; 0: none */
	uint64_t standby_since; /* of a mutant only */
};

/* Since when nothing was applied, and what follows (replica_rest.c). */
struct replica_rest {
	uint64_t applied; /* index */
	uint64_t since_ms;
	bool was_cut; /* the log, since the heap was trimmed */
	bool trims;   /* `task` is out */
	struct task task;
};

/* replica_quiet.c */
struct replica_quiet {
	atomic_bool is_quiet;

	/* The state in which it is quiet, or may go quiet. */
	uint64_t leader; /* raft id */
	uint64_t term;
	uint64_t index;
	unsigned skips;
	uint64_t since_ms;

	uint64_t heard_ms; /* at a follower: the leader's last item */
	uint64_t sent_ms;
	uint64_t ticked_ms;
};

/* What one replica has told its leader. */
struct replica_heard {
	uint64_t raft_id;
	uint64_t at_ms;
	uint64_t best; /* frontier */
	uint64_t matched;
	uint64_t followed_ms; /* its last item, while the group is quiet */
	struct replica_report report;
	uint32_t hash; /* of it */
};

/* A disk that is waited for, and giving way because of it. */
struct replica_yield {
	uint64_t looked_ms;
	uint64_t stored; /* then */
	uint64_t gate;
	uint64_t moved_ms;  /* one of the two has, or nothing was to be done */
	atomic_bool stalls; /* any thread may read it */
	bool sick;          /* replica_set_sick */
	uint64_t term; /* in which this replica leads, and should not; or 0 */
	uint64_t since_ms;
	uint64_t tried_ms; /* to hand over; 0: not yet */
};

/* An election that does not wait for the timeout (replica_elect.c). */
struct replica_elect {
	struct timer timer;
	uint64_t gone;     /* raft id of who led */
	uint64_t term;     /* as of the last look */
	uint32_t wait_ms;  /* at most, until the next one */
	uint64_t until_ms; /* then the timeouts of raft do */
};

struct replica_reports {
	atomic_bool unverified;
	atomic_int witness;          /* enum replica_witness */
	_Atomic uint64_t read_check; /* configuration that asks for one; or 0 */
	_Atomic uint64_t read_checked;

	struct replica_heard heard[COMPAT_SERVERS_MAX];
	unsigned count;
	struct replica_report own;
	bool sent;
	struct replica_report last_sent;
	uint32_t sent_hash;
	uint64_t sent_ms;
	uint64_t conf_index; /* when it was sent */
	uint64_t leader;     /* who got it; 0: nobody */
};

enum import_state {
	IMPORT_IDLE,
	IMPORT_ASKED,   /* the owner is to bring something */
	IMPORT_ENTRIES, /* entries come, or all is there */
	IMPORT_COPYING, /* a copy comes */
	IMPORT_CHECKING,
	IMPORT_SWAPPING,
};

/* Inline bodies are put into the store before a copy replaces the tables. */
struct replica_saving {
	bool active;
	uint64_t bracket;       /* of body_puts_begin */
	struct wal_reader *log; /* entries that were not applied; or NULL */
};

struct replica_import {
	struct replica_saving saving;
	enum import_state state;
	struct replica_want want;
	bool at_start;      /* raft has not begun yet */
	atomic_bool renews; /* the state is damaged: only a copy is of use */
	bool may_resume;    /* only readers have met that damage */
	unsigned renewals;  /* in quick succession */
	unsigned renew_asks;
	unsigned refused;    /* copies that were damaged themselves */
	uint64_t renewed_ms; /* when that was found last; 0: never */
	bool kept;           /* a message for raft */
	struct raft_message message;
	uint64_t began; /* where the state was */
	uint64_t began_ms;
	uint64_t asked_ms;
	atomic_bool holds_writes; /* replica_holds_writes */
	uint64_t progress;        /* the furthest that this import has come */
	uint64_t progress_ms;
	atomic_bool stuck;

	/* a copy; the worker's while `out`, or while it is written */
	struct task task;
	bool out;
	enum err err;
	int fd;           /* open to the end: a worker may write */
	atomic_bool over; /* the replica has stopped, or is parked */
	uint64_t size;
	uint64_t copied; /* index that the copy has applied */
	_Atomic uint64_t written;
	replica_import_done *done;
	void *done_arg;
	struct store_env *env;

	struct store_env **retired; /* that were replaced; readers may stay */
	unsigned retired_count;
};

/* An answer that needs no work. */
struct replica_refusal {
	struct task task;
	replica_import_done *done;
	void *arg;
};

struct replica {
	struct replica_options options;
	char *address;
	char *path;
	const char **tables;
	enum replica_state state;
	bool dead;             /* the fail hook was called */
	const char *unfit;     /* why the state that was found is of no use */
	const char *condemned; /* why it is to go, after this transaction */

	/* state machine */
	struct store_env *env;
	struct deaths applying;
	struct deaths draining;
	struct applier applier;

	/* log */
	struct raft raft;
	struct raft_fsm raft_fsm;
	struct replica_io io;
	bool raft_open;
	bool raft_closed;
	bool led;
	uint64_t inline_index; /* the last entry it led with inline bodies */
	uint64_t log_counted;  /* its part of options.log_budget */
	uint64_t cut_through;  /* entries up to it are to go; 0: none */
	bool cutting;          /* the snapshot threshold is 1 */
	bool importing;       /* the state stands for a marker it has not got */
	const char *park_why; /* to be parked when raft has returned */
	bool park_posted;
	struct task park_task;

	/* who leads, as this replica knows */
	uint64_t leader; /* raft id; 0: nobody that is known */
	uint64_t leader_term;
	uint64_t led_ms; /* when somebody last did */

	/* proposing */
	struct proposer *proposer; /* `own`, or that of the options */
	struct proposer own;
	struct foreign foreign; /* commands of other nodes */
	bool foreign_first;     /* into the next entry */
	struct outbox outbox;
	struct replica_flight flight;
	struct entry_builder builder;
	struct task propose_task;
	bool propose_posted;

	/* members. `lock`: both are changed on the loop and read anywhere */
	pthread_mutex_t lock;
	struct replica_conf conf;
	struct replica_reports reports;
	struct replica_yield yield;
	struct replica_elect elect;
	struct replica_member member;
	struct replica_rest rest;
	struct replica_quiet quiet;
	struct loss loss;

	/* divergence */
	struct divergence_check check;
	struct vouch vouch;
	struct revert_check revert;
	struct copied_check copied;
	struct commit_hint hint;
	struct divergence_save save;

	struct replica_import import;
	struct replica_skip skip;

	/* reading */
	struct reader reader;
	struct replica_round round;
	struct task read_task;
	bool read_posted;

	/* checkpoints */
	struct replica_turn turn;
	struct task checkpoint_task;
	enum err checkpoint_err; /* belongs to whoever has checkpoint_task */
	bool checkpointing;
	bool checkpoint_was_full;   /* and none has begun since */
	uint64_t checkpoint_wanted; /* index */
	uint64_t checkpoint_begun_ms;
	struct timer checkpoint_timer;
	struct list checkpoint_requests; /* that wait for the next one */
	struct list checkpoint_served;   /* made before this one began */

	struct timer tick; /* deadlines */
	replica_stopped *stopped;
	void *stopped_arg;
	struct task stop_task;
	bool final_checkpoint;

	struct replica_published published;
};

static inline uint64_t replica_now(struct replica *replica)
{
	return clock_mono_ms(replica->options.clock);
}

/* It takes part, and raft may be called. */
static inline bool replica_is_live(const struct replica *replica)
{
	return replica->state == REPLICA_RUNNING && replica->park_why == NULL;
}

/* Somebody else leads, and it is known who. */
static inline bool replica_follows(const struct replica *replica)
{
	return replica_is_live(replica) && replica->leader != 0 &&
	       replica->leader != replica->options.raft_id;
}

/* The node's proposals go this way. */
static inline bool replica_carries(const struct replica *replica)
{
	return proposer_is_carried_by(replica->proposer, replica);
}

/* ---- replica.c ---- */

/* Any executor; never comes back in production. */
void replica_die(struct replica *replica, const char *text);

/* May be called from within raft: takes effect from a later turn. */
void replica_park(struct replica *replica, const char *why);

/* The state of raft may have changed. */
void replica_after(struct replica *replica);

/* The next tick comes within REPLICA_TICK_MS. */
void replica_tick_soon(struct replica *replica);

/* Steps of stopping; each call may be the one that ends it. */
void replica_stop_step(struct replica *replica);

/* ---- replica_raft.c ---- */

/* False: parked. */
bool replica_raft_start(struct replica *replica);

/* Takes part in the group: the state is no older than the log's beginning. */
void replica_raft_begin(struct replica *replica);
void replica_raft_close(struct replica *replica);
void replica_view(struct replica *replica, struct compat_view *view_r);

/* Raft leads, be its barrier applied or not. */
bool replica_is_raft_leader(struct replica *replica);

/* ---- replica_marker.c ---- */

void replica_marker_encode(const struct replica *replica,
			   const struct compat_view *view, struct buf *out);

/* Of a marker that raft takes, and of one that its leader sends. False: parked.
 */
bool replica_marker_may_be_put(struct replica *replica,
			       const struct compat_view *view);
bool replica_marker_may_come(struct replica *replica,
			     const struct raft_install_snapshot *install);

/* ---- replica_member.c ---- */

/* The state of raft may have changed; a report has come. */
void replica_member_after(struct replica *replica,
			  const struct compat_view *view);
void replica_member_heard(struct replica *replica);

/* Nothing is proposed: who is promoted gets the last entries. */
bool replica_member_holds(const struct replica *replica);

/*
 * The log is to be cut, so that its marker has the newest configuration, or
 * stands at or behind `index`.
 */
bool replica_member_wants_cut(struct replica *replica);
void replica_member_cut(struct replica *replica, uint64_t index);

/* Has every replica apply something, if this one leads. */
void replica_member_barrier(struct replica *replica);

/* Parked or stopping. */
void replica_member_end(struct replica *replica);

/* ---- replica_cut.c ---- */

/* A cut was requested, and its marker is not written yet. */
bool replica_cut_is_wanted(struct replica *replica);

/* How many entries to keep before a marker at `index`: at most `usual`. */
unsigned replica_cut_trailing(const struct replica *replica, uint64_t index,
			      unsigned usual);

/* ---- replica_loss.c ---- */

/* Before raft starts, with the log as it was found. */
void replica_loss_begin(struct replica *replica, const struct wal_state *state);

/* False: raft must not see this message. */
bool replica_loss_admits(struct replica *replica,
			 const struct raft_message *message);
void replica_loss_tick(struct replica *replica);

/* ---- replica_rest.c ---- */

void replica_rest_tick(struct replica *replica);

/* ---- replica_quiet.c ---- */

/* Before each tick of raft. True: the leader has gone quiet instead. */
bool replica_quiet_try(struct replica *replica);

/* These do nothing unless it is quiet. */
void replica_quiet_wake(struct replica *replica);
void replica_quiet_after(struct replica *replica,
			 const struct compat_view *view);
void replica_quiet_tick(struct replica *replica);

/* ---- replica_report.c ---- */

void replica_report_tick(struct replica *replica);
void replica_report_receive(struct replica *replica, uint64_t from,
			    struct slice fields);

/* Every body that was named up to this index is here (model step B12). */
uint64_t replica_frontier(struct replica *replica);

/* What this server has reported last; NULL: nothing. */
struct replica_heard *replica_report_heard(struct replica *replica,
					   uint64_t id);

/* The report counts as new if it has this hash. False: it has not. */
bool replica_report_renew(struct replica *replica, struct replica_heard *heard,
			  uint32_t hash);

/* The highest that this server ever reported; of ourselves as of now. */
uint64_t replica_report_best(struct replica *replica, uint64_t id);

/* ---- replica_import.c ---- */

/* The log begins behind the state: before raft begins. */
void replica_import_at_start(struct replica *replica,
			     const struct wal_state *state);

/* Stays with the state that it has. False: that is still changing. */
bool replica_import_give_up(struct replica *replica);

/* A snapshot has come. False: raft does not get it now; it was taken. */
bool replica_import_may_install(struct replica *replica,
				struct raft_message *message);

/* Something was applied, a checkpoint has ended, a copy has its place. */
void replica_import_step(struct replica *replica);
void replica_import_after(struct replica *replica,
			  const struct compat_view *view);
void replica_import_tick(struct replica *replica);

/* Parked or stopping; a job that is out ends by itself. */
void replica_import_stop(struct replica *replica);
void replica_import_progress(struct replica *replica, uint64_t *done_r,
			     uint64_t *total_r);

/* Asks for what is wanted, with nothing else under way. */
void replica_import_begin(struct replica *replica,
			  const struct replica_want *want);

/* ---- replica_renew.c ---- */

/*
 * The state is damaged: a copy is to take its place. False: it cannot be. Not
 * while the applier is busy.
 */
must_use bool replica_renew(struct replica *replica, const char *why);

/* A transaction has ended: what was condemned meanwhile goes now. */
void replica_condemn_step(struct replica *replica);

/* Turns the import at the start into a rebuild, and begins raft. */
void replica_renew_instead(struct replica *replica);

/* The state was `unfit` already when it was opened; begins raft, or parks. */
void replica_renew_at_start(struct replica *replica,
			    const struct wal_state *state);

/* Raft id of who is asked for the copy, another one each time. */
uint64_t replica_renew_source(struct replica *replica);

/* Limits the entries that wait for a copy: holds writes back, or parks. */
void replica_renew_tick(struct replica *replica);

/* It is being rebuilt, and will be parked if entries keep coming. */
bool replica_renew_is_backlogged(const struct replica *replica);

/* It was in vain, and the replica is parked. */
must_use bool replica_renew_ends(struct replica *replica);

/* ---- replica_import_copy.c ---- */

/* No job is out: closes the file; gives up one that waits to be swapped. */
void replica_import_copy_drop(struct replica *replica);
void replica_import_copy_cancel(struct replica *replica);

/* Perhaps the copy can take its place now. */
void replica_import_swap(struct replica *replica);
void replica_import_fini(struct replica *replica);

/* ---- replica_propose.c ---- */

/* Before the replica starts. */
void replica_propose_init(struct replica *replica);

/* Parked or stopping: an own proposer takes nothing new; it ends. */
void replica_propose_close(struct replica *replica);
void replica_propose_end(struct replica *replica);

/* The entry under way may be applied; more may be proposed. */
void replica_propose_after(struct replica *replica,
			   const struct compat_view *view);

/* Another leader, or another term: what is under way may be lost. */
void replica_propose_led_anew(struct replica *replica);

/* What apply says; takes the answers. */
void replica_propose_answers(struct replica *replica, struct list *answers);

/* Deadlines. */
void replica_propose_tick(struct replica *replica);

/* PROPOSE, REFUSED. */
void replica_propose_receive(struct replica *replica, uint64_t from,
			     enum frame_kind kind, struct slice fields);

/* Something waits: looked at when this turn ends. */
void replica_propose_kick(struct replica *replica);

/* To who takes this replica for the leader. */
void replica_tell_leader(struct replica *replica, uint64_t to);

/* Sends a frame that consists of one note to the replica `to`. */
void replica_send_note(struct replica *replica, uint64_t to,
		       enum frame_kind kind, const struct frame_note *note);

/* ---- replica_leader.c ---- */

/*
 * ERR_NONE: the command may go into the log. Errors as proposer_submit's.
 * ERR_VERSION for a foreign command is no refusal: its proposer has learnt of
 * a new feature level before this node, and will send the command again.
 */
must_use enum err replica_leader_check(struct replica *replica,
				       const struct command *command,
				       bool is_foreign);

/* Below the limits of disk and map only what frees space goes (R13, F9). */
bool replica_is_full(const struct replica *replica);
bool replica_is_full_for(struct replica *replica, uint16_t kind,
			 struct slice body);

/* ---- replica_yield.c ---- */

/* Looks after the disk; who leads and should not gives way. */
void replica_yield_tick(struct replica *replica);

/*
 * At the leader: raft id of a voter that has all entries and has just said that
 * it is well; 0: none.
 */
uint64_t replica_heir(struct replica *replica);

/* It leads, and the other voters that have disk space are a majority. */
bool replica_others_have_room(struct replica *replica);

/* ---- replica_elect.c ---- */

/* Before the replica starts; parked or stopping. */
void replica_elect_init(struct replica *replica);
void replica_elect_stop(struct replica *replica);

/* ---- replica_read.c ---- */

void replica_read_init(struct replica *replica);
void replica_read_fini(struct replica *replica);

/* After each call into raft, and when apply has caught up. */
void replica_read_after(struct replica *replica);
void replica_read_led_anew(struct replica *replica);
void replica_read_tick(struct replica *replica);
void replica_read_end(struct replica *replica);

/* On the log loop: begins a read whose `source` is its replica. */
void replica_read_add(struct read_index *read);

/* READ_ASK, READ_INDEX, PING, PONG, READ_VOTER, LOG_END. */
void replica_read_receive(struct replica *replica, uint64_t from,
			  enum frame_kind kind, struct slice fields);

/* ---- replica_checkpoint.c ---- */

/* Before the replica starts, and when it has. */
void replica_checkpoint_init(struct replica *replica);
void replica_checkpoint_start(struct replica *replica);

/* A marker waits for one with this index. */
void replica_checkpoint_want(struct replica *replica, uint64_t index,
			     uint64_t term);

/* Something was applied, or a checkpoint has ended. */
void replica_checkpoint_kick(struct replica *replica);
void replica_checkpoint_stop(struct replica *replica);

/* The last one of a life: all is applied and nothing more comes. */
void replica_checkpoint_last(struct replica *replica);

/* ---- replica_inline.c ---- */

/* This node's body store is full or parked. */
bool replica_refuses_bodies(const struct replica *replica);

/*
 * The leader's check of a command with an inline body (model step B14).
 * ERR_STALE: the proposer must upload the body instead; ERR_INVALID.
 */
must_use enum err replica_inline_check(struct replica *replica,
				       const struct command *command);

/*
 * An entry with inline bodies is not committed yet. A change of voters waits
 * for it, or it could commit in a configuration that is then rolled back.
 */
bool replica_inline_is_pending(struct replica *replica);

/* A checkpoint covers all inline bodies that the applier has put. */
bool replica_inline_is_durable(struct replica *replica);

/*
 * Before a copy replaces the tables: begin on the loop, save on a worker, and
 * end on the loop when the copy is in place or has failed.
 */
void replica_inline_save_begin(struct replica *replica);
must_use enum err replica_inline_save(struct replica *replica);
void replica_inline_save_end(struct replica *replica);

/* ---- replica.c ---- */

/* Bytes of entries that this group may keep in memory now. */
uint64_t replica_log_limit(struct replica *replica);

#endif
