/*
 * A group without a replica on this node (remote.h).
 *
 * Happy path: what waits goes to the replica that has shown that it leads, at
 * the end of the turn; it sends what apply has said of each command, and how
 * far a read must see.
 *
 * Failures: one that does not lead names the leader, as far as it knows; if
 * nobody answers, the next replica is asked. All that is not answered is then
 * sent again, under the same op ids. An answer that comes late counts all the
 * same: a leader that is far away, or busy, may never be in time.
 *
 * A command that was sent may be in a log, and nobody knows before the group
 * has a majority. So it is not sent to somebody who may not have one: he is
 * asked first, as for a read. If nobody can say yes for long, what waits is
 * refused, and the question goes on: who comes later need not wait as long, but
 * must not be refused for what is over.
 */
#include "raft/replica/requests/remote.h"

#include <string.h>

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/timer_repeat.h"
#include "raft/net/heartbeat.h"
#include "raft/replica/requests/forward.h"
#include "raft/replica/frame.h"

/* How often deadlines are looked at; while nothing waits, HEARTBEAT_MS. */
#define REMOTE_TICK_MS 50

/* Who says nothing for so long is not asked any more. */
#define REMOTE_REPEAT_MS 300

/* Who has led so shortly ago is sent commands without a question. */
#define REMOTE_LED_MS 3000

struct remote {
	struct remote_options options;
	struct proposer proposer;
	struct reader reader;
	struct outbox outbox;
	struct timer tick;
	struct task kick_task;
	bool kick_posted;
	bool ticks_slowly;

	uint64_t replicas[REMOTE_REPLICAS_MAX];
	size_t replica_count;
	size_t next;       /* to be tried */
	uint64_t target;   /* taken for the leader; 0: there are no replicas */
	bool is_new;       /* the target has not been asked yet */
	uint64_t term;     /* of the last hint */
	bool was_hinted;   /* since the last tick */
	uint64_t moved_ms; /* the target has said something, or is new */
	uint64_t strange;  /* frames that cannot be read */
	uint64_t led_ms;   /* the target has shown that it leads; 0: never */

	/* a leader is looked for, for commands that wait */
	bool probed;        /* the target was asked */
	uint64_t probed_ms; /* since when; 0: none is looked for */
	uint64_t lost_ms;   /* since when none was found; 0: one was */

	bool stopping;
	bool stop_ran; /* what was posted before it has run */
	remote_stopped *stopped;
	void *stopped_arg;
	struct task stop_task;
};

static uint64_t now_ms(struct remote *remote)
{
	return clock_mono_ms(remote->options.clock);
}

static bool carries(const struct remote *remote)
{
	return proposer_is_carried_by(&remote->proposer, remote);
}

/* A command waits that this is to send. */
static bool has_next(const struct remote *remote)
{
	return carries(remote) && proposer_has_next(&remote->proposer);
}

/* All groups tick at the same instants, so they share one wake-up. */
static void set_tick(struct remote *remote, bool slowly)
{
	remote->ticks_slowly = slowly;
	timer_align(remote->options.timers, &remote->tick,
		    slowly ? HEARTBEAT_MS : REMOTE_TICK_MS);
}

/* ---- does the target lead? ---- */

static bool is_led(struct remote *remote)
{
	return remote->led_ms != 0 &&
	       now_ms(remote) - remote->led_ms < REMOTE_LED_MS;
}

static void note_led(struct remote *remote)
{
	remote->led_ms = now_ms(remote);
	remote->probed = false;
	remote->probed_ms = 0;
	remote->lost_ms = 0;
}

static void probe(struct remote *remote)
{
	remote->probed = true;
	if (remote->probed_ms == 0)
		remote->probed_ms = now_ms(remote);
	if (remote->lost_ms == 0)
		remote->lost_ms = now_ms(remote);
}

/* Each that waits had a try of its own; the first ones long enough. */
static void give_up(struct remote *remote)
{
	uint64_t now = now_ms(remote);

	if (remote->probed_ms == 0 || now - remote->lost_ms < REPLICA_READ_MS ||
	    now - remote->probed_ms < REMOTE_REPEAT_MS)
		return;
	remote->probed = false;
	remote->probed_ms = 0;
	if (carries(remote))
		proposer_shed(&remote->proposer);
}

/* ---- sending ---- */

/* A read waits that the target does not know of. */
static bool has_read(const struct remote *remote)
{
	return reader_wants(&remote->reader) ||
	       (remote->is_new && reader_waits(&remote->reader));
}

static void send_ask(struct remote *remote)
{
	struct frame_note note = { 0 };
	struct buf frame = { 0 };

	remote->is_new = false;
	note.seq = reader_ask(&remote->reader, now_ms(remote));
	frame_put_note(&frame, FRAME_READ_ASK, &note);
	outbox_send(&remote->outbox, remote->target, &frame);
	buf_fini(&frame);
}

static void kick_run(struct task *task)
{
	struct remote *remote = container_of(task, struct remote, kick_task);
	bool must_ask;

	remote->kick_posted = false;
	if (remote->target == 0 || remote->stopping)
		return;
	if (remote->ticks_slowly)
		set_tick(remote, false);
	if (proposer_is_quiet(&remote->proposer) &&
	    !reader_waits(&remote->reader) && remote->lost_ms == 0)
		remote->moved_ms = now_ms(remote); /* the first that it gets */
	must_ask = has_next(remote) && !is_led(remote) && !remote->probed;
	if (must_ask)
		probe(remote);
	if (must_ask || has_read(remote))
		send_ask(remote);
	if (carries(remote) && is_led(remote))
		forward_commands(&remote->proposer, &remote->outbox,
				 remote->target);
}

/* At the end of the turn: one frame for all that wait by then. */
static void kick(struct remote *remote)
{
	if (remote->kick_posted || remote->target == 0 || remote->stopping)
		return;
	if (!has_next(remote) && !has_read(remote))
		return;
	remote->kick_posted = true;
	task_post(remote->options.log_loop, &remote->kick_task, kick_run);
}

/* ---- who leads ---- */

static void set_target(struct remote *remote, uint64_t target)
{
	remote->target = target;
	remote->led_ms = 0;
	remote->probed = false;
	remote->moved_ms = now_ms(remote);
	remote->is_new = true;
	if (carries(remote))
		proposer_repeat(&remote->proposer);
	kick(remote);
}

static void next_target(struct remote *remote)
{
	if (remote->replica_count == 0)
		return;
	PROBE("remote: the next replica is asked");
	remote->next = (remote->next + 1) % remote->replica_count;
	set_target(remote, remote->replicas[remote->next]);
}

void remote_set_replicas(struct remote *remote, const uint64_t *raft_ids,
			 size_t count)
{
	if (count > REMOTE_REPLICAS_MAX)
		count = REMOTE_REPLICAS_MAX;
	for (size_t i = 0; i < count; i++)
		remote->replicas[i] = raft_ids[i];
	remote->replica_count = count;
	for (size_t i = 0; i < count; i++)
		if (raft_ids[i] == remote->target)
			return;
	next_target(remote);
}

/*
 * Two that name each other must not make us send all of it to and fro: without
 * a new term one hint a tick is followed.
 */
static void receive_hint(struct remote *remote, const struct frame_note *note)
{
	bool is_news = note->term > remote->term;

	if (note->term < remote->term || note->raft_id == remote->target)
		return;
	if (note->raft_id >> 32 == remote->options.node)
		return; /* a replica of this node's, which will carry it */
	if (remote->was_hinted && !is_news)
		return;
	remote->was_hinted = true;
	remote->term = note->term;
	if (note->raft_id != 0)
		set_target(remote, note->raft_id);
}

/* ---- receiving ---- */

/*
 * Once there is a replica here, the answer is what its own state says: who has
 * heard it may read that state.
 */
static void receive_answers(struct remote *remote, struct slice fields)
{
	struct frame_answer item;

	while (carries(remote) &&
	       frame_next_answer(&fields, &item) == ERR_NONE) {
		struct slots_answer answer = {
			.op = item.op,
			.kind = item.kind,
			.verdict = item.verdict,
			.result.refusal = item.refusal,
			.highest = item.highest,
			.boot = item.boot,
		};

		buf_add_slice(&answer.result.payload, item.payload);
		proposer_answer(&remote->proposer, &answer, item.index);
		buf_fini(&answer.result.payload);
	}
}

static void receive_refusals(struct remote *remote, struct slice fields)
{
	struct frame_refused refused;

	while (frame_next_refused(&fields, &refused) == ERR_NONE)
		proposer_refused(&remote->proposer, &refused.op, refused.err);
}

/* The index is for whoever reads a copy; we have none to wait for. */
static void receive_index(struct remote *remote, const struct frame_note *note)
{
	struct read_index *read;

	if (note->err != ERR_NONE)
		return;
	reader_note(&remote->reader, note->seq, note->index);
	while ((read = reader_first_noted(&remote->reader)) != NULL)
		reader_answer(read, ERR_NONE, read->index);
}

static void receive_note(struct remote *remote, enum frame_kind kind,
			 struct slice fields)
{
	struct frame_note note;

	if (frame_get_note(kind, fields, &note) != ERR_NONE)
		return;
	if (kind == FRAME_LEADER)
		receive_hint(remote, &note);
	else
		receive_index(remote, &note);
}

static void note_sender(struct remote *remote, uint64_t from,
			enum frame_kind kind)
{
	bool leads = kind == FRAME_READ_INDEX || kind == FRAME_ANSWER;

	if (from != remote->target && leads && !is_led(remote))
		set_target(remote, from);
	if (from != remote->target || kind == FRAME_LEADER)
		return;
	remote->moved_ms = now_ms(remote);
	if (leads)
		note_led(remote);
}

void remote_receive(struct remote *remote, uint64_t from, struct slice frame)
{
	struct slice fields;
	enum frame_kind kind;
	enum err err;

	if (remote->stopping)
		return;
	err = frame_open(frame, &kind, &fields);
	if (err != ERR_NONE) {
		frame_tell_strange(&remote->strange, remote->options.group,
				   from, err);
		return;
	}
	note_sender(remote, from, kind);
	switch (kind) {
	case FRAME_ANSWER:
		receive_answers(remote, fields);
		return;
	case FRAME_REFUSED:
		receive_refusals(remote, fields);
		return;
	case FRAME_READ_INDEX:
	case FRAME_LEADER:
		receive_note(remote, kind, fields);
		kick(remote);
		return;
	case FRAME_RAFT: /* for a replica that was here */
	case FRAME_PROPOSE:
	case FRAME_READ_ASK:
	case FRAME_PING:
	case FRAME_PONG:
	case FRAME_READ_VOTER:
	case FRAME_LOG_END:
	case FRAME_START_ASK:
	case FRAME_START_REPLY:
	case FRAME_HISTORY_ASK:
	case FRAME_HISTORY_REPLY:
	case FRAME_SKIPS_RAFT:
	case FRAME_SKIP_ASK:
	case FRAME_SKIP_REPLY:
	case FRAME_REPORT:
		return;
	}
}

/* ---- time ---- */

static bool waits(const struct remote *remote)
{
	return (carries(remote) && !proposer_is_quiet(&remote->proposer)) ||
	       reader_waits(&remote->reader) || remote->lost_ms != 0;
}

/* The target lives: single frames may have been lost. */
static void repeat_lost(struct remote *remote)
{
	uint64_t age = now_ms(remote) - remote->reader.asked_at_ms;

	if (carries(remote))
		proposer_repeat_old(&remote->proposer, 4 * REMOTE_REPEAT_MS);
	if ((reader_waits(&remote->reader) || remote->lost_ms != 0) &&
	    age >= REMOTE_REPEAT_MS)
		send_ask(remote);
}

static bool is_silent(struct remote *remote)
{
	uint64_t ms = now_ms(remote) - remote->moved_ms;

	return ms >= REMOTE_REPEAT_MS && ms >= remote->options.election_ms;
}

static void tick_fire(struct timer *timer)
{
	struct remote *remote = container_of(timer, struct remote, tick);

	set_tick(remote, !waits(remote));
	remote->was_hinted = false;
	give_up(remote);
	if (carries(remote))
		proposer_tick(&remote->proposer);
	reader_tick(&remote->reader, now_ms(remote), remote->target != 0);
	if (waits(remote) && is_silent(remote))
		next_target(remote);
	else
		repeat_lost(remote);
	kick(remote);
}

/* ---- reads ---- */

static void read_run(struct task *task)
{
	struct read_index *read = container_of(task, struct read_index, task);
	struct remote *remote = read->source;

	if (remote->stopping) {
		reader_answer(read, ERR_UNAVAILABLE, 0);
		return;
	}
	reader_add(&remote->reader, read, now_ms(remote));
	kick(remote);
}

void remote_read_index(struct remote *remote, struct read_index *read,
		       read_index_done *done)
{
	read->source = remote;
	read->done = done;
	list_init(&read->link);
	task_post(remote->options.log_loop, &read->task, read_run);
}

/* ---- the proposer's port ---- */

static enum err port_may_submit(void *arg, uint16_t kind, struct slice body)
{
	(void)arg;
	(void)kind;
	(void)body;
	return ERR_NONE; /* the leader knows */
}

static void port_waiting(void *arg)
{
	kick(arg);
}

/* The leader proves itself during the upload, instead of after it. */
static void port_reserving(void *arg)
{
	struct remote *remote = arg;
	uint64_t now = now_ms(remote);

	if (remote->target != 0 && !remote->stopping && !is_led(remote) &&
	    now - remote->reader.asked_at_ms >= REMOTE_REPEAT_MS)
		send_ask(remote);
}

void remote_carry(struct remote *remote)
{
	static const struct proposer_port port = {
		.may_submit = port_may_submit,
		.waiting = port_waiting,
		.reserving = port_reserving,
	};

	remote->moved_ms = now_ms(remote);
	proposer_carry(&remote->proposer, &port, remote);
}

static void hook_raise(void *arg, uint32_t at_least)
{
	struct remote *remote = arg;
	const struct remote_hooks *hooks = &remote->options.hooks;

	hooks->raise(hooks->arg, remote, at_least);
}

static void hook_fenced(void *arg)
{
	struct remote *remote = arg;
	const struct remote_hooks *hooks = &remote->options.hooks;

	if (hooks->fenced != NULL)
		hooks->fenced(hooks->arg, remote);
}

/* ---- life ---- */

static void stop_step(struct remote *remote)
{
	remote_stopped *stopped = remote->stopped;

	if (!remote->stop_ran || stopped == NULL ||
	    !outbox_is_empty(&remote->outbox))
		return;
	remote->stopped = NULL;
	stopped(remote, remote->stopped_arg);
}

static void outbox_has_moved(struct outbox *outbox)
{
	struct remote *remote = container_of(outbox, struct remote, outbox);

	kick(remote);
	stop_step(remote);
}

static void proposer_open(struct remote *remote)
{
	const struct remote_options *options = &remote->options;
	const struct proposer_options ours = {
		.group = options->group,
		.node = options->node,
		.start_count = options->start_count,
		.boot = options->boot,
		.loop = options->log_loop,
		.clock = options->clock,
		.hooks = {
			.arg = remote,
			.raise = hook_raise,
			.fenced = hook_fenced,
		},
	};

	proposer_init(&remote->proposer, &ours);
	remote_carry(remote);
}

struct remote *remote_open(const struct remote_options *options)
{
	struct remote *remote = mem_zalloc(1, sizeof(*remote));

	MUST(options->hooks.raise != NULL);
	remote->options = *options;
	outbox_init(&remote->outbox, options->net, options->group,
		    (uint64_t)options->node << 32, outbox_has_moved);
	reader_init(&remote->reader, options->boot);
	proposer_open(remote);
	timer_init(&remote->tick, tick_fire);
	timer_set(options->timers, &remote->tick, REMOTE_TICK_MS);
	return remote;
}

void remote_raised(struct remote *remote, uint32_t start_count)
{
	proposer_raised(&remote->proposer, start_count);
}

static void stop_run(struct task *task)
{
	struct remote *remote = container_of(task, struct remote, stop_task);

	remote->stop_ran = true;
	stop_step(remote);
}

void remote_stop(struct remote *remote, remote_stopped *stopped, void *arg)
{
	MUST(!remote->stopping);
	remote->stopping = true;
	remote->stopped_arg = arg;
	timer_stop(remote->options.timers, &remote->tick);
	proposer_end(&remote->proposer, ERR_CLOSED);
	reader_end(&remote->reader, ERR_UNAVAILABLE);
	remote->stopped = stopped;
	task_post(remote->options.log_loop, &remote->stop_task, stop_run);
}

void remote_close(struct remote **remotep)
{
	struct remote *remote = *remotep;

	*remotep = NULL;
	timer_stop(remote->options.timers, &remote->tick);
	proposer_fini(&remote->proposer);
	outbox_fini(&remote->outbox);
	mem_free(remote);
}

struct proposer *remote_proposer(struct remote *remote)
{
	return &remote->proposer;
}
