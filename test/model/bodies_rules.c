/*
 * What a log says up to an index, what the rules allow (B2 to B12), and what
 * must hold in every state. Each rule that a twin lacks asks for it here.
 */
#include "bodies.h"

#include <string.h>

/* ---- what a log says ---- */

/* B29: an append or a RECALL. Only the former adds a row. */
static void view_bring(struct view *view, unsigned op, uint8_t index)
{
	view->placed = false;
	view->has_rows |= !is_recall(op);
	if (!view->named) {
		view->first = index;
		view->recalled = is_recall(op);
	}
	view->named = view->has_rows;
	view->row = index;
}

static void view_entry(struct view *view, uint8_t entry, uint8_t index)
{
	uint8_t of = bit(OF(entry));

	switch (KIND(entry)) {
	case LOG_APPEND:
		if (view->resolved & of)
			return;
		view->effect |= of;
		view->resolved |= of;
		view_bring(view, OF(entry), index);
		return;
	case LOG_CANCEL:
	case LOG_FENCE:
		view->resolved |= of;
		return;
	case LOG_EXPUNGE:
		view->named = view->has_rows = false;
		return;
	case LOG_PLACE: /* B27 */
		view->placed |= view->has_rows;
		view->named = false;
		return;
	case LOG_RENEW:
		view->row = index;
		return;
	case LOG_STANDBY:
		view->standbys |= of;
		view->since[OF(entry)] = index;
		view->config = index;
		return;
	case LOG_PROMOTE:
		view->standbys &= (uint8_t)~of;
		view->voters |= of;
		view->config = view->change = index;
		return;
	case LOG_REMOVE:
		view->config = index;
		if (view->voters & of)
			view->change = index;
		view->voters &= (uint8_t)~of;
		view->standbys &= (uint8_t)~of;
		return;
	case LOG_LOST:
		view->lost = index;
		return;
	}
}

struct view view_of(const struct state *state, uint8_t upto)
{
	struct view view = {
		.voters = 0x07,
		.standbys = (uint8_t)((1u << run.replicas) - 1) & 0x18,
	};

	for (uint8_t i = 1; i <= upto; i++)
		view_entry(&view, state->log[i - 1], i);
	return view;
}

bool in_log(const struct state *state, enum kind kind, unsigned of)
{
	return memchr(state->log, ENTRY(kind, of), state->len) != NULL;
}

uint8_t inline_index(const struct state *state)
{
	const uint8_t *entry =
		memchr(state->log, ENTRY(LOG_APPEND, 0), state->len);

	return run.inlines && entry ? (uint8_t)(entry - state->log + 1) : 0;
}

unsigned durable(const struct state *state)
{
	unsigned have = state->body & (~(unsigned)state->loose | state->logged);
	uint8_t index = inline_index(state);

	if (index == 0 || !(view_of(state, state->commit).effect & bit(0)))
		return have;
	for (unsigned r = 0; r < run.replicas; r++)
		if (state->applied[r] < index)
			have |= state->logged & bit(r);
	return have;
}

/* B12 */
static uint8_t frontier(const struct state *state, unsigned replica)
{
	uint8_t applied = state->applied[replica];
	struct view view = view_of(state, applied);
	unsigned have = state->body;

	if (state->witnesses & bit(replica)) /* B22 */
		return run.twin == TWIN_WITNESS_COUNTS ? applied : 0;
	/* Entries that a peer has sent are in no log here. */
	if (run.twin != TWIN_FRONTIER_UNSYNCED && !(state->cut & bit(replica)))
		have &= ~(unsigned)state->loose | state->logged;
	if (run.twin == TWIN_PLACE_KEEPS_MISSING && view.has_rows &&
	    !(have & bit(replica)) && state->reported[replica] < view.first)
		return view.first - 1;
	if (run.twin == TWIN_RECALL_UNLISTED && view.recalled)
		return applied;
	if (!view.named || view.first <= view.lost || (have & bit(replica)))
		return applied;
	if (run.twin == TWIN_FRONTIER_OF_ROWS)
		return view.row - 1;
	return view.first - 1;
}

/* ---- what follows from a step at once ---- */

/* What cannot matter any more is forgotten: fewer states. */
static void forget(struct state *state)
{
	struct view view = view_of(state, state->commit);
	uint8_t over = view.named ? view.resolved & (uint8_t)~view.effect
				  : view.resolved;

	for (unsigned op = 0; op < OPS; op++)
		if (over & bit(op))
			state->answered[op] = 0;
	for (unsigned r = 0; r < run.replicas; r++)
		if (state->applied[r] >= state->caught_up[r])
			state->caught_up[r] = 0;
}

/* B5: holds end by the state. A report is taken as soon as it can be made. */
void settle(struct state *state)
{
	for (unsigned r = 0; r < run.replicas; r++) {
		uint8_t index = state->applied[r];
		uint8_t best;

		if (state->burnt & bit(r))
			continue;
		if (run.twin == TWIN_HOLD_BY_EVENT)
			index = state->commit;
		for (unsigned op = 0; op < OPS; op++)
			if (view_of(state, index).resolved & bit(op))
				state->hold[op] &= (uint8_t)~bit(r);
		if (state->witnesses & bit(r))
			state->heard[r] |= (uint8_t)~state->witnesses;
		best = frontier(state, r);
		if (best > state->reported[r])
			state->reported[r] = best;
	}
	forget(state);
}

void append(struct state *state, enum kind kind, unsigned of)
{
	state->log[state->len++] = ENTRY(kind, of);
}

void burn(struct state *state, unsigned r)
{
	uint8_t keep = (uint8_t)~bit(r);

	state->burnt |= bit(r);
	state->body &= keep;
	state->logged &= keep;
	state->loose &= keep;
	state->cut &= keep;
	state->candidate &= keep;
	state->unmarked &= keep;
	state->ahead &= keep;
	for (unsigned op = 0; op < OPS; op++)
		state->hold[op] &= keep;
	state->applied[r] = 0;
	state->caught_up[r] = 0;
}

void convert(struct state *state, unsigned r)
{
	state->witnesses ^= bit(r);
	state->heard[r] = 0;
	state->read &= (uint8_t)~bit(r);
	if (!(state->witnesses & bit(r)))
		state->reported[r] = 0;
}

/* ---- rules: whether a step is allowed ---- */

/* B2 */
bool has_holders(const struct state *state, unsigned op,
		 const struct view *newest)
{
	unsigned holders = state->answered[op];

	if (run.inlines && op == 0)
		return true; /* B14 */
	if (run.twin == TWIN_RECALL_UNHELD && is_recall(op))
		return holders != 0;
	/* Replica 3 was rebuilt on the node of replica 0. */
	if (run.twin == TWIN_HOLDERS_BY_NODE && (holders & bit(0)))
		holders |= bit(3);
	if (run.twin == TWIN_HOLDERS_OF_COMMITTED) {
		struct view committed = view_of(state, state->commit);

		return is_majority(holders, committed.voters);
	}
	return is_majority(holders, newest->voters);
}

/* The replicas that have reported a frontier of at least `index`. */
static unsigned complete_at(const struct state *state, uint8_t index)
{
	unsigned complete = 0;

	for (unsigned r = 0; r < run.replicas; r++)
		if (state->reported[r] >= index)
			complete |= bit(r);
	return complete;
}

/* B24 */
static bool is_half(unsigned some, unsigned voters)
{
	return 2 * size_of(some & voters) >= size_of(voters);
}

/* B9 */
bool may_promote(const struct state *state, const struct view *newest,
		 unsigned r)
{
	uint8_t barrier = newest->since[r];

	if (run.twin != TWIN_BARRIER_STANDBY && newest->change > barrier)
		barrier = newest->change;
	if (!(newest->standbys & bit(r)) || newest->config > state->commit)
		return false;
	if ((state->witnesses & bit(r)) &&
	    (is_half(complete_at(state, barrier), newest->voters | bit(r)) ||
	     run.twin == TWIN_WITNESS_UNCHECKED))
		return true;
	return state->reported[r] >= barrier;
}

/* B10 */
bool may_remove(const struct state *state, const struct view *newest,
		unsigned r)
{
	unsigned remaining = newest->voters & ~(unsigned)bit(r);
	unsigned good = complete_at(state, newest->change);

	if (!(newest->voters & bit(r)) || newest->config > state->commit)
		return false;
	if (run.twin == TWIN_REMOVE_UNCHECKED)
		good = remaining;
	if (remaining & state->witnesses)
		return is_half(good, remaining);
	return is_majority(good, remaining);
}

/* B14: in the configuration of the entry, or any that the leader has since. */
static bool is_replicated(const struct state *state)
{
	for (uint8_t i = state->commit + 1; i <= state->len; i++)
		if (is_majority(state->answered[0], view_of(state, i).voters))
			return true;
	return false;
}

bool may_commit(const struct state *state)
{
	struct view view;

	if (state->commit == state->len)
		return false;
	if (inline_index(state) == state->commit + 1 && !is_replicated(state))
		return false;
	view = view_of(state, state->commit + 1);
	return is_majority(~(unsigned)state->burnt, view.voters);
}

bool may_burn(const struct state *state, unsigned r)
{
	struct view view = view_of(state, state->commit);
	unsigned burnt = view.voters & (state->burnt | bit(r));

	return size_of(burnt) <= (size_of(view.voters) - 1) / 2;
}

/* B7 */
bool is_dead(const struct state *state, unsigned r)
{
	struct view view = view_of(state, state->applied[r]);

	for (unsigned op = 0; op < OPS; op++)
		if (state->hold[op] & bit(r))
			return false;
	if (run.twin == TWIN_DROP_UNCOMMITTED && in_log(state, LOG_PLACE, 0))
		return true;
	if (run.marks)
		return state->unmarked & ~state->ahead & bit(r);
	return !view.named;
}

bool may_sweep(const struct state *state, unsigned r)
{
	return state->applied[r] >= state->caught_up[r] ||
	       run.twin == TWIN_SWEEP_EARLY;
}

/* By B19 and B20, an unmarked body has no row after the sweep's start. */
bool may_release(const struct state *state, unsigned r)
{
	struct view own = view_of(state, state->applied[r]);
	unsigned complete = complete_at(state, own.row);

	for (unsigned op = 0; op < OPS; op++)
		if (state->hold[op] & bit(r))
			return false;
	if (!own.named || !may_sweep(state, r))
		return false;
	if (run.twin != TWIN_RELEASE_STALE)
		complete &= state->heard[r];
	if (run.twin == TWIN_RELEASE_EARLY)
		return complete & own.voters;
	for (uint8_t i = state->applied[r]; i <= state->commit; i++) {
		unsigned voters = view_of(state, i).voters;
		unsigned others = voters & ~(unsigned)bit(r);

		if (is_majority(others, voters) && !(others & ~complete))
			return true;
	}
	return false;
}

bool has_been_read(const struct state *state, unsigned others, enum twin twin)
{
	return run.rots == 0 || run.twin == twin ||
	       (others & state->read & ~(unsigned)state->witnesses);
}

bool is_lost(const struct state *state, const struct view *view)
{
	unsigned live =
		(view->voters | view->standbys) & ~(unsigned)state->burnt;

	return view->named && view->first > view->lost &&
	       !((state->body | durable(state)) & live);
}

/* ---- properties ---- */

const char *check_drop(const struct state *state, unsigned r)
{
	struct view view = view_of(state, state->commit);

	if (!view.named || view.first <= state->excused)
		return NULL;
	if ((state->logged & bit(r)) && state->applied[r] < inline_index(state))
		return NULL; /* the replay puts it again */
	for (unsigned op = 0; op < OPS; op++)
		if ((view.effect & bit(op)) && (state->answered[op] & bit(r)))
			return "HOLDER";
	return NULL;
}

unsigned survivors(const struct state *state, const struct view *view)
{
	unsigned burnt = size_of(view->voters & state->burnt);
	unsigned more = (size_of(view->voters) - 1) / 2 - burnt;
	unsigned have = size_of(view->voters & durable(state));

	return have > more ? have - more : 0;
}

const char *check_bodies(const struct state *state)
{
	struct view view = view_of(state, state->commit);
	unsigned members = view.voters | view.standbys;

	if (!view.named || view.first <= state->excused)
		return NULL;
	if (!(members & durable(state) & ~(unsigned)state->burnt))
		return "SAFE";
	if (survivors(state, &view) == 0)
		return "SAFE";
	if (!(members & durable(state) & ~(unsigned)state->rotten))
		return "INTACT";
	for (unsigned r = 0; r < run.replicas; r++)
		if (!((state->burnt | state->witnesses | durable(state)) &
		      bit(r)) &&
		    state->reported[r] >= view.first && view.first > view.lost)
			return "FRONTIER";
	return NULL;
}
