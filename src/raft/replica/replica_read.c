/*
 * Reads that must see everything acknowledged before them (libraft.md 6).
 *
 * Happy path at the leader, whose barrier is applied: all reads that wait get a
 * number, at the end of the turn; a PING with it goes to all voters; when a
 * majority, itself included, has said that the term goes on, the commit index
 * of now is how far the reads must see; when the state has applied that far,
 * they are answered. Elsewhere the leader is asked for that index, under a
 * number likewise (reader.h).
 *
 * Why that is enough: a majority that was still in the leader's term after the
 * read began has not yet voted in a later one, so all that was acknowledged
 * before was committed by this leader, or before it. No clocks, no leases.
 *
 * With two or three voters, any two are a majority, and one round trip to one
 * of them is enough (docs/design/log.md, "Read index"). The leader PINGs one
 * follower. A follower sends READ_VOTER to either peer: the leader counts that
 * as a PONG, and another follower replies with the end of its log.
 *
 * Failures: a lost question is asked again; a deposed leader's numbers are
 * never answered by a majority, and the next leader is asked; in the end comes
 * the deadline.
 *
 * While it is the only voter and the state has everything that is committed, a
 * read is answered where it is asked for, without a way through the log loop:
 * what is acknowledged is in the state before it is. Nobody else can commit
 * until this loop has appended the entry that makes another one a voter, and by
 * then it has taken `settled` back.
 */
#include "raft/replica/replica_impl.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "raft/net/read_peers.h"
#include "raft/replica/divergence/copied.h"

/* Questions under way: with more, the next one waits for an answer. */
#define READ_OPEN_MAX 8

/* An unanswered question is asked again. */
#define READ_REPEAT_MS 100

/* Questions of other nodes that wait; they ask again by themselves. */
#define READ_ASKS_MAX 1024

/* If the preferred voter has not replied by then, both are asked. */
#define READ_HEDGE_MS 8

/* Both voters are also asked this often, to find the faster one. */
#define READ_RACE_MS 1000

/* In LOG_END: the sender cannot vouch for its log. */
#define LOG_END_UNKNOWN UINT64_MAX

/* Another node's question. */
struct read_ask {
	struct list link;
	uint64_t from; /* raft id */
	uint64_t seq;  /* the other node's number */
	uint64_t ours; /* ours; 0: not asked for */
};

/* A copy's commit index is too low until its RECOVER is committed. */
static bool leads(struct replica *replica)
{
	return replica_is_live(replica) && !copied_is_marked(replica) &&
	       rules_leader_ready(&replica->io.rules);
}

/* ---- groups of two or three voters ---- */

/*
 * The other voters, if this replica is a voter and makes a majority with any
 * one of them. Returns how many; 0: it does not.
 */
static unsigned partners_of(const struct replica *replica, uint64_t ids_r[2])
{
	uint64_t voters[COMPAT_SERVERS_MAX];
	unsigned count = compat_voters(&replica->raft, voters);
	unsigned others = 0;

	for (unsigned i = 0; i < count; i++) {
		if (voters[i] == replica->options.raft_id)
			continue;
		if (others == 2)
			return 0;
		ids_r[others++] = voters[i];
	}
	return others < count ? others : 0;
}

static bool is_partner(const struct replica *replica, uint64_t id)
{
	uint64_t ids[2];
	unsigned count = partners_of(replica, ids);

	return (count > 0 && ids[0] == id) || (count > 1 && ids[1] == id);
}

/* A follower whose log has every entry that it has acknowledged. */
static bool has_whole_log(const struct replica *replica)
{
	return replica_follows(replica) && !replica->loss.abstains &&
	       !copied_is_marked(replica) && !replica->importing &&
	       replica->import.state == IMPORT_IDLE;
}

static bool is_all_committed(const struct compat_view *view)
{
	return view->last_index <= view->commit_index || MUTANT("M71");
}

/*
 * The timers of all groups fire at the same multiples of READ_HEDGE_MS, and a
 * reply does not stop them. So a busy loop seldom has to move its alarm.
 */
static void hedge_arm(struct replica *replica, uint64_t now)
{
	if (!timer_is_set(&replica->round.hedge))
		timer_set(replica->options.timers, &replica->round.hedge,
			  READ_HEDGE_MS - now % READ_HEDGE_MS);
}

/* Sends to the preferred partner, or to both in a race. */
static void send_to_partners(struct replica *replica, const uint64_t *ids,
			     unsigned count, enum frame_kind kind,
			     const struct frame_note *note)
{
	struct read_peers *peers = replica->options.read_peers;
	struct replica_round *round = &replica->round;
	uint64_t now = replica_now(replica);

	if (count == 2 && peers != NULL && round->race_seq == 0 &&
	    now < round->race_due_ms) {
		replica_send_note(replica,
				  read_peers_choose(peers, ids[0], ids[1]),
				  kind, note);
		if (round->hedge_due_ms == 0)
			round->hedge_due_ms = now + READ_HEDGE_MS;
		hedge_arm(replica, now);
		return;
	}
	round->hedge_due_ms = 0;
	if (round->race_seq == 0)
		round->race_seq = note->seq;
	round->race_due_ms = now + READ_RACE_MS;
	for (unsigned i = 0; i < count; i++)
		replica_send_note(replica, ids[i], kind, note);
}

/* A peer has replied to request `seq`, which this replica has sent. */
static void note_reply(struct replica *replica, uint64_t from, uint64_t seq)
{
	struct replica_round *round = &replica->round;

	if (round->race_seq != 0 && seq >= round->race_seq) {
		round->race_seq = 0;
		if (replica->options.read_peers != NULL)
			read_peers_won(replica->options.read_peers, from);
	}
	if (seq == replica->reader.seq)
		round->hedge_due_ms = 0;
	else if (round->hedge_due_ms != 0)
		round->hedge_due_ms = replica_now(replica) + READ_HEDGE_MS;
}

/* ---- rounds of the leader ---- */

static const struct replica_pong *pong_find(const struct replica *replica,
					    uint64_t id)
{
	const struct replica_round *round = &replica->round;

	for (unsigned i = 0; i < round->pong_count; i++)
		if (round->pongs[i].id == id)
			return &round->pongs[i];
	return NULL;
}

static void pong_note(struct replica *replica, uint64_t from, uint64_t term,
		      uint64_t seq)
{
	struct replica_round *round = &replica->round;
	struct replica_pong *pong;

	for (unsigned i = 0; i < round->pong_count; i++) {
		pong = &round->pongs[i];
		if (pong->id != from)
			continue;
		if (term > pong->term || seq > pong->seq) {
			pong->term = term;
			pong->seq = seq;
		}
		return;
	}
	if (round->pong_count == COMPAT_SERVERS_MAX)
		round->pong_count = 0; /* replicas come and go */
	round->pongs = mem_realloc(round->pongs, (round->pong_count + 1) *
							 sizeof(*round->pongs));
	round->pongs[round->pong_count++] =
		(struct replica_pong){ from, term, seq };
}

/* How many voters have answered number `seq` or a later one in this term? */
static unsigned voters_beyond(const struct replica *replica,
			      const uint64_t *voters, unsigned count,
			      uint64_t seq)
{
	unsigned sum = 0;

	for (unsigned i = 0; i < count; i++) {
		const struct replica_pong *pong = pong_find(replica, voters[i]);

		if (voters[i] == replica->options.raft_id)
			sum++;
		else if (pong != NULL && pong->term == replica->leader_term &&
			 pong->seq >= seq)
			sum++;
	}
	return sum;
}

/* The highest number that a majority has answered; 0: none. */
static uint64_t confirmed_seq(const struct replica *replica)
{
	uint64_t voters[COMPAT_SERVERS_MAX];
	unsigned count = compat_voters(&replica->raft, voters);
	uint64_t highest = 0;

	if (MUTANT("M12") || count == 1) /* this leader itself */
		return replica->reader.seq;
	for (unsigned i = 0; i < replica->round.pong_count; i++) {
		uint64_t seq = replica->round.pongs[i].seq;

		if (seq > highest &&
		    voters_beyond(replica, voters, count, seq) > count / 2)
			highest = seq;
	}
	return highest;
}

static void asks_answer(struct replica *replica, uint64_t seq, uint64_t index)
{
	LIST_FOREACH_SAFE (&replica->round.asks, it) {
		struct read_ask *ask = LIST_ENTRY(it, struct read_ask, link);
		const struct frame_note note = { .seq = ask->seq,
						 .index = index };

		if (ask->ours == 0 || ask->ours > seq)
			return; /* they are in order */
		replica_io_hurry(&replica->io, ask->from, index);
		replica_send_note(replica, ask->from, FRAME_READ_INDEX, &note);
		list_remove(&ask->link);
		mem_free(ask);
		replica->round.ask_count--;
	}
}

static void round_confirm(struct replica *replica)
{
	uint64_t seq = confirmed_seq(replica);
	struct compat_view view;

	if (seq == 0 || seq > replica->reader.seq)
		return;
	replica_view(replica, &view);
	if (replica->reader.seq - seq < replica->round.open)
		replica->round.open = (unsigned)(replica->reader.seq - seq);
	reader_note(&replica->reader, seq, view.commit_index);
	asks_answer(replica, seq, view.commit_index);
}

static void ping_voters(struct replica *replica, uint64_t seq)
{
	const struct frame_note note = { .term = replica->leader_term,
					 .seq = seq };
	uint64_t voters[COMPAT_SERVERS_MAX];
	unsigned count = partners_of(replica, voters);

	if (count > 0) {
		send_to_partners(replica, voters, count, FRAME_PING, &note);
		return;
	}
	count = compat_voters(&replica->raft, voters);
	for (unsigned i = 0; i < count; i++)
		if (voters[i] != replica->options.raft_id)
			replica_send_note(replica, voters[i], FRAME_PING,
					  &note);
}

static void round_begin(struct replica *replica)
{
	uint64_t seq = reader_ask(&replica->reader, replica_now(replica));

	LIST_FOREACH (&replica->round.asks, it) {
		struct read_ask *ask = LIST_ENTRY(it, struct read_ask, link);

		if (ask->ours == 0)
			ask->ours = seq;
	}
	ping_voters(replica, seq);
	round_confirm(replica);
}

/* ---- questions ---- */

static bool asks_wait(const struct replica *replica)
{
	const struct list *asks = &replica->round.asks;

	return !list_empty(asks) &&
	       LIST_ENTRY(asks->prev, struct read_ask, link)->ours == 0;
}

/* While an entry is in flight, only the leader knows if it is committed. */
static void ask_as_follower(struct replica *replica, bool only_leader)
{
	struct frame_note note = { 0 };
	struct compat_view view;
	uint64_t ids[2];
	unsigned count = has_whole_log(replica) ? partners_of(replica, ids) : 0;

	replica_view(replica, &view);
	note.seq = reader_ask(&replica->reader, replica_now(replica));
	note.term = view.term;
	if (count == 0)
		replica_send_note(replica, replica->leader, FRAME_READ_ASK,
				  &note);
	else if (only_leader || !is_all_committed(&view))
		replica_send_note(replica, replica->leader, FRAME_READ_VOTER,
				  &note);
	else
		send_to_partners(replica, ids, count, FRAME_READ_VOTER, &note);
}

static void ask(struct replica *replica)
{
	replica->round.open++;
	if (leads(replica))
		round_begin(replica);
	else
		ask_as_follower(replica, false);
}

/* Repeats what is unanswered, to every peer that can answer it. */
static void ask_again(struct replica *replica)
{
	replica->round.race_due_ms = 0;
	if (leads(replica) || replica_follows(replica))
		ask(replica);
	replica_read_after(replica);
}

static void hedge_fire(struct timer *timer)
{
	struct replica *replica =
		container_of(timer, struct replica, round.hedge);
	uint64_t due_ms = replica->round.hedge_due_ms;
	uint64_t now = replica_now(replica);

	if (due_ms == 0)
		return;
	if (now < due_ms) {
		hedge_arm(replica, now);
		return;
	}
	PROBE("read: the preferred voter is slow");
	replica->round.hedge_due_ms = 0;
	if (reader_waits(&replica->reader) || !list_empty(&replica->round.asks))
		ask_again(replica);
}

static bool may_ask(struct replica *replica)
{
	return (leads(replica) || replica_follows(replica)) &&
	       replica->round.open < READ_OPEN_MAX;
}

static void ask_run(struct task *task)
{
	struct replica *replica = container_of(task, struct replica, read_task);

	replica->read_posted = false;
	if (!may_ask(replica))
		return;
	ask(replica);
	replica_read_after(replica);
}

/* At the end of the turn: one round for all that wait by then. */
static void read_kick(struct replica *replica)
{
	if (replica->read_posted || !may_ask(replica))
		return;
	if (!reader_wants(&replica->reader) && !asks_wait(replica))
		return;
	replica->read_posted = true;
	task_post(replica->options.log_loop, &replica->read_task, ask_run);
}

/* ---- frames ---- */

static void receive_ask(struct replica *replica, uint64_t from, uint64_t seq)
{
	struct replica_round *round = &replica->round;
	struct read_ask *ask;

	if (replica->leader != replica->options.raft_id) {
		replica_tell_leader(replica, from);
		return;
	}
	replica_io_hurry(&replica->io, from, 0);
	if (round->ask_count == READ_ASKS_MAX)
		return;
	ask = mem_zalloc(1, sizeof(*ask));
	ask->from = from;
	ask->seq = seq;
	list_append(&round->asks, &ask->link);
	round->ask_count++;
	read_kick(replica);
}

/* The reads up to request `seq` have to see the log up to `index`. */
static void note_index(struct replica *replica, uint64_t seq, uint64_t index)
{
	struct reader *reader = &replica->reader;

	if (reader->seq - seq < replica->round.open)
		replica->round.open = (unsigned)(reader->seq - seq);
	reader_note(reader, seq, index);
	replica_read_after(replica);
}

/* Whoever leads says it: a majority stood behind it after we asked. */
static void receive_index(struct replica *replica, uint64_t from,
			  const struct frame_note *note)
{
	if (note->err != ERR_NONE || note->seq > replica->reader.seq)
		return;
	if (replica_follows(replica) && from == replica->leader)
		copied_end(replica);
	note_reply(replica, from, note->seq);
	note_index(replica, note->seq, note->index);
}

/*
 * The sender was in its term after its reads began. If this replica still leads
 * that term, the two are the majority that a round of PINGs would find.
 */
static void receive_voter(struct replica *replica, uint64_t from,
			  const struct frame_note *note)
{
	struct frame_note reply = { .seq = note->seq };
	struct compat_view view;

	if (replica->leader != replica->options.raft_id) {
		reply.term = note->term;
		reply.index = LOG_END_UNKNOWN;
		if (has_whole_log(replica) &&
		    replica->leader_term == note->term) {
			replica_view(replica, &view);
			reply.index = view.last_index;
		}
		replica_send_note(replica, from, FRAME_LOG_END, &reply);
		return;
	}
	replica_view(replica, &view);
	if (!leads(replica) || !is_partner(replica, from) ||
	    (view.term != note->term && !MUTANT("M70"))) {
		receive_ask(replica, from, note->seq);
		return;
	}
	replica_io_hurry(&replica->io, from, view.commit_index);
	reply.index = view.commit_index;
	replica_send_note(replica, from, FRAME_READ_INDEX, &reply);
}

/*
 * Every committed entry is in the log of this replica or of the sender. If
 * neither log goes beyond our commit index, nothing else was committed. Model
 * step Q3 (test/model/read.pml).
 */
static void receive_log_end(struct replica *replica, uint64_t from,
			    const struct frame_note *note)
{
	struct reader *reader = &replica->reader;
	struct compat_view view;

	if (note->seq > reader->seq || !replica_follows(replica) ||
	    !reader_waits_for(reader, note->seq))
		return;
	replica_view(replica, &view);
	if (has_whole_log(replica) && is_partner(replica, from) &&
	    is_all_committed(&view) &&
	    (note->index <= view.commit_index || MUTANT("M72"))) {
		note_reply(replica, from, note->seq);
		note_index(replica, note->seq, view.commit_index);
		return;
	}
	/* A former leader is asked again by the tick, not in a loop. */
	if (from == replica->leader || note->seq <= replica->round.referred_seq)
		return;
	PROBE("read: a follower's log end does not settle it");
	ask_as_follower(replica, true);
	replica->round.referred_seq = reader->seq;
}

/* For this voter the term goes on, and it knows its leader. */
static bool is_my_leader(struct replica *replica, uint64_t from, uint64_t term)
{
	struct compat_view view;

	if (MUTANT("M11"))
		return true;
	replica_view(replica, &view);
	return view.state == RAFT_FOLLOWER && view.term == term &&
	       replica->leader == from;
}

static void receive_ping(struct replica *replica, uint64_t from,
			 const struct frame_note *note)
{
	if (is_my_leader(replica, from, note->term))
		replica_send_note(replica, from, FRAME_PONG, note);
}

static void receive_pong(struct replica *replica, uint64_t from,
			 const struct frame_note *note)
{
	if (!leads(replica) || note->term != replica->leader_term)
		return;
	if (note->seq <= replica->reader.seq)
		note_reply(replica, from, note->seq);
	pong_note(replica, from, note->term, note->seq);
	round_confirm(replica);
	replica_read_after(replica);
}

void replica_read_receive(struct replica *replica, uint64_t from,
			  enum frame_kind kind, struct slice fields)
{
	struct frame_note note;

	if (frame_get_note(kind, fields, &note) != ERR_NONE)
		return;
	if (kind == FRAME_READ_ASK)
		receive_ask(replica, from, note.seq);
	else if (kind == FRAME_READ_INDEX)
		receive_index(replica, from, &note);
	else if (kind == FRAME_READ_VOTER)
		receive_voter(replica, from, &note);
	else if (kind == FRAME_LOG_END)
		receive_log_end(replica, from, &note);
	else if (kind == FRAME_PING)
		receive_ping(replica, from, &note);
	else if (kind == FRAME_PONG)
		receive_pong(replica, from, &note);
}

/* ---- what raft and the applier have done ---- */

/* The only voter, with nothing under way that its readers could miss. */
static bool is_settled(struct replica *replica, const struct compat_view *view)
{
	const struct applier *applier = &replica->applier;

	if (!leads(replica) || compat_voter_count(&replica->raft) != 1 ||
	    replica->import.renews)
		return false;
	return view->last_applied >= view->commit_index &&
	       (applier->done >= applier->handed || MUTANT("M13"));
}

/*
 * What raft has applied has been handed to the applier; entries that are not
 * commands never get there, so the last one handed counts where the index is
 * beyond it.
 */
static bool is_visible(const struct replica *replica,
		       const struct compat_view *view, uint64_t index)
{
	const struct applier *applier = &replica->applier;

	if (MUTANT("M13"))
		return true;
	if (view->last_applied < index || replica->import.renews)
		return false;
	return applier->done >= index || applier->done >= applier->handed;
}

static void note_fresh(struct replica *replica, uint64_t asked_at_ms)
{
	if (asked_at_ms > atomic_load(&replica->published.fresh_ms))
		atomic_store(&replica->published.fresh_ms, asked_at_ms);
}

void replica_read_after(struct replica *replica)
{
	struct compat_view view;
	struct read_index *read;

	if (!replica_is_live(replica)) {
		atomic_store(&replica->published.settled, false);
		return;
	}
	replica_view(replica, &view);
	atomic_store(&replica->published.settled, is_settled(replica, &view));
	while ((read = reader_first_noted(&replica->reader)) != NULL &&
	       is_visible(replica, &view, read->index)) {
		note_fresh(replica, read->asked_at_ms);
		reader_answer(read, ERR_NONE,
			      atomic_load(&replica->applier.applied));
	}
	read_kick(replica);
}

/* What others have asked for they ask for again. */
static void asks_clear(struct replica *replica, bool tell)
{
	struct list *link;

	while ((link = list_take(&replica->round.asks)) != NULL) {
		struct read_ask *ask = LIST_ENTRY(link, struct read_ask, link);

		if (tell)
			replica_tell_leader(replica, ask->from);
		mem_free(ask);
	}
	replica->round.ask_count = 0;
}

/* Also without a reader: only the answer takes the mark away. */
static void ask_as_copy(struct replica *replica)
{
	if (copied_is_marked(replica) && replica_follows(replica))
		ask_as_follower(replica, true);
}

void replica_read_led_anew(struct replica *replica)
{
	asks_clear(replica, true);
	replica->round.open = 0;
	replica->round.race_due_ms = 0;
	reader_again(&replica->reader);
	ask_as_copy(replica);
	read_kick(replica);
}

/* ---- reads ---- */

void replica_read_add(struct read_index *read)
{
	struct replica *replica = read->source;

	if (replica->state > REPLICA_RUNNING || replica->park_why != NULL) {
		reader_answer(read, ERR_UNAVAILABLE, 0);
		return;
	}
	applier_hurry(&replica->applier);
	reader_add(&replica->reader, read, replica_now(replica));
	/* A replica whose log has stalled will not catch up by waiting. */
	if (replica->yield.stalls && replica->yield.sick)
		read->deadline_at_ms = replica_now(replica) + READER_SHORT_MS;
	read_kick(replica);
}

static void read_run(struct task *task)
{
	replica_read_add(container_of(task, struct read_index, task));
}

void replica_read_index(struct replica *replica, struct read_index *read,
			read_index_done *done)
{
	uint64_t now = replica_now(replica);

	read->source = replica;
	read->done = done;
	list_init(&read->link);
	if (atomic_load(&replica->published.settled)) {
		atomic_store(&replica->published.fresh_ms, now);
		reader_answer(read, ERR_NONE,
			      atomic_load(&replica->applier.applied));
		return;
	}
	task_post(replica->options.log_loop, &read->task, read_run);
}

void replica_read_tick(struct replica *replica)
{
	uint64_t now = replica_now(replica);

	reader_tick(&replica->reader, now, replica->leader != 0);
	ask_as_copy(replica);
	if (!reader_waits(&replica->reader) &&
	    list_empty(&replica->round.asks)) {
		/* Nobody waits for what was asked: it keeps nobody from asking.
		 */
		replica->round.open = 0;
		read_kick(replica);
		return;
	}
	if (now - replica->reader.asked_at_ms >= READ_REPEAT_MS)
		ask_again(replica);
}

void replica_read_end(struct replica *replica)
{
	atomic_store(&replica->published.settled, false);
	timer_stop(replica->options.timers, &replica->round.hedge);
	reader_end(&replica->reader, ERR_UNAVAILABLE);
	asks_clear(replica, false);
}

void replica_read_init(struct replica *replica)
{
	reader_init(&replica->reader, replica->options.boot);
	list_init(&replica->round.asks);
	timer_init(&replica->round.hedge, hedge_fire);
}

void replica_read_fini(struct replica *replica)
{
	timer_stop(replica->options.timers, &replica->round.hedge);
	asks_clear(replica, false);
	mem_free(replica->round.pongs);
}

bool replica_is_fresh(struct replica *replica, uint32_t age_ms)
{
	uint64_t fresh = atomic_load(&replica->published.fresh_ms);

	return fresh != 0 && replica_now(replica) - fresh < age_ms;
}
