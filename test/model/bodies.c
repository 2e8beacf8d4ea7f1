/*
 * Bodies with membership: what was acknowledged is on a live member, whatever
 * minority burns, also while members change (architecture.md 4, "Bodies").
 *
 * One group, one body (one hash), a log of few entries; two appends name the
 * body, by different proposers. Replicas 0, 1, 2 vote at first, 3 and 4 stand
 * by. Each of the steps can come at any time:
 *
 *   B1  a body is written, or "have it" is answered: the body and a hold
 *       {op id} are durable before the answer. A damaged copy is replaced
 *   B2  a proposal lists its holders by raft id; the leader refuses it unless
 *       they are a majority of the voters of its newest configuration
 *   B3  an op is resolved by its append, by CANCEL, or by FENCE of a proposer
 *       who is no more
 *   B4  the newest configuration's majority commits
 *   B5  a replica applies the next entry. A hold ends when the *state* shows
 *       its op as resolved
 *   B6  a replica without a body that its state names fetches it
 *   B7  the sweep drops a body that no hold needs and no row of the state
 *       names, if the state is as new as a read index round begun after the
 *       start
 *   B8  ... and looks again in one step with leaving "have it"
 *   B9  a standby becomes a voter, if its frontier is at a barrier taken after
 *       it became standby and after the last change of voters
 *   B10 a voter is removed, if a majority of those who remain has a frontier
 *       at a barrier taken after the last change of voters
 *   B11 both are tested in the step that appends the change, under the newest
 *       configuration, which is committed
 *   B12 a frontier: the index before the first that named a missing body,
 *       whatever became of that row, as long as any row names it; else the
 *       applied index
 *   B13 LOST: a body that nobody has holds no frontier back any more
 *
 * With the option `inlines`, op 0 carries the body in its entry:
 *
 *   B14 it is appended without holders, and commits when a majority has the
 *       entry in its log
 *   B15 applying it puts the body into the store, unsynced: a crash loses it.
 *       The entry may also come from a peer's log; the frontier then waits for
 *       a checkpoint
 *   B16 a checkpoint syncs the store before the entry may leave the log
 *   B17 before a snapshot replaces the log, the entry's body is put and synced
 *   B18 no change of voters is appended until the entry is committed
 *
 * With the option `marks`, B7 and B8 read no rows:
 *
 *   B19 a sweep begins. Its scan, or its lookup in the reference index, is only
 *       sure to find a row that exists from now until it gets there
 *   B20 apply marks the body of each row that it adds
 *   B21 a snapshot or a crash ends the sweep
 *
 * With the options `witnesses` and `conversions`:
 *
 *   B22 a witness is a holder like any other, but fetches nothing and reports
 *       no frontier
 *   B23 it releases a body without a hold when all other voters of a committed
 *       configuration, a majority, have a frontier at the body's newest row.
 *       They have reported that since it became a witness
 *   B24 a witness is promoted, or a removal leaves one among the voters, if at
 *       least half of the new voters have a frontier at the barrier
 *   B25 a replica becomes a witness, and its last report still counts at the
 *       leader; or a witness becomes a full replica, and lists what it lacks
 *
 * With the option `rots`, copies are damaged without a sign, while no change is
 * under way and at least one stays intact:
 *
 *   B26 a replica reads its copy, and fetches it again if it is damaged. A
 *       removal, or the release by a former full replica, waits until one of
 *       the other voters has done so
 *
 * With the option `objects`, the body may move to an object store, which keeps
 * it (objects.pml). With `recalls`, op 1 is a RECALL:
 *
 *   B27 PLACE is appended at any time after a row has existed. It places a body
 *       that has rows, and the place outlives them
 *   B28 rows do not name a placed body: B6, B7, B12 and B23 pass over it. A
 *       copy in the cache of reads is no answer to B1
 *   B29 an append ends the place. So does a RECALL, which has holders and is
 *       marked like an append, but adds no row
 *
 * The adversary rolls uncommitted entries back, kills a replica, which comes
 * back with an older state, gives proposers up, and burns replicas: of the
 * committed configuration's n voters at most (n - 1) / 2.
 *
 * Properties:
 *   SAFE      a body that committed rows name is on a live member
 *   HOLDER    no listed holder drops a body that a committed row names
 *   FRONTIER  who reported frontier I has what is named up to I
 *   INTACT    a member has an undamaged copy of a body that rows name
 *   RECOVER   from here, with no more faults, a fair schedule ends with no
 *             hold, no burnt voter and three voters
 *
 * Barriers are as weak as the rules allow: the index of the change itself. A
 * replica's best report is used for ever, and appended means proposed: late
 * frames are covered by any later append.
 */
#include "bodies.h"

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cover.h"
#include "explore.h"

struct run run = {
	.log = 3,
	.ops = 1,
	.replicas = 5,
	.promotions = 1,
	.removals = 1,
	.states = 4000000,
};

static const char *const twin_names[TWINS] = {
	"none",
	"barrier_standby",
	"change_two_steps",
	"hold_by_event",
	"no_second_look",
	"frontier_of_rows",
	"holders_by_node",
	"holders_of_committed",
	"remove_unchecked",
	"sweep_early",
	"no_lost",
	"no_fence",
	"cut_unsynced",
	"snapshot_unsaved",
	"frontier_unsynced",
	"change_overtakes",
	"copy_unmarked",
	"marks_outlive_tables",
	"release_early",
	"release_stale",
	"witness_counts",
	"witness_unchecked",
	"release_unread",
	"remove_unread",
	"drop_uncommitted",
	"place_keeps_missing",
	"recall_unheld",
	"recall_unmarked",
	"recall_unlisted",
	"cache_holds",
};

/* What must be reached, or the model shows nothing. */
static void reached(const char *name, bool condition)
{
	if (run.cover && condition)
		cover(name);
}

/* ---- steps ---- */

/* The common end of all steps; `state` is where they begin. */
#define STEP(...)                                                  \
	do {                                                       \
		make_canonical(&next);                             \
		explore_step(explore, &next, fallen, __VA_ARGS__); \
	} while (0)

/* What a trace calls a replica: its place at the start. */
#define NAME(r) ('A' + state->name[r])

struct names {
	char text[REPLICAS + 1];
};

static struct names names_of(const struct state *state, unsigned set)
{
	struct names names = { "" };
	unsigned n = 0;

	for (int name = 'A'; name < 'A' + REPLICAS; name++)
		for (unsigned r = 0; r < REPLICAS; r++)
			if ((set & bit(r)) && NAME(r) == name)
				names.text[n++] = (char)name;
	return names;
}

static void steps_of_op(struct explore *explore, const struct state *state,
			const struct view *newest, unsigned op)
{
	const char *fallen = NULL;
	struct state next = *state;
	bool room = state->len < run.log;

	reached("an_append_waits_for_holders",
		is_majority(state->answered[op], 0x07) &&
			!has_holders(state, op, newest));
	if (room && !in_log(state, LOG_APPEND, op) &&
	    has_holders(state, op, newest)) {
		append(&next, LOG_APPEND, op);
		STEP("B2   op %u%s is appended at %u: holders %s of voters "
		     "%s%s",
		     op, is_recall(op) ? ", a RECALL," : "", next.len,
		     names_of(state, state->answered[op]).text,
		     names_of(state, newest->voters).text,
		     run.twin == TWIN_HOLDERS_BY_NODE
			     ? ", and D is on the node of A"
			     : "");
	}
	next = *state;
	if (room && state->answered[op] != 0 && !(state->given_up & bit(op)) &&
	    !in_log(state, LOG_CANCEL, op)) {
		append(&next, LOG_CANCEL, op);
		STEP("B3   CANCEL of op %u is appended at %u", op, next.len);
	}
	next = *state;
	if (room && (state->given_up & bit(op)) &&
	    !in_log(state, LOG_FENCE, op)) {
		append(&next, LOG_FENCE, op);
		STEP("B3   FENCE of op %u's proposer is appended at %u", op,
		     next.len);
	}
	next = *state;
	if (size_of(state->given_up) < run.give_ups &&
	    !(state->given_up & bit(op))) {
		next.given_up |= bit(op);
		STEP("A    the proposer of op %u is no more", op);
	}
}

static void commit_reaches(const struct state *state,
			   const struct view *committed)
{
	uint8_t entry = state->log[state->commit];
	bool open = !(committed->resolved & bit(OF(entry)));

	reached("an_append_is_acknowledged", KIND(entry) == LOG_APPEND && open);
	if (KIND(entry) == LOG_APPEND && open && committed->placed) {
		reached("a_recall_ends_a_place", is_recall(OF(entry)));
		reached("an_append_ends_a_place", !is_recall(OF(entry)));
	}
	reached("a_place_comes_too_late",
		KIND(entry) == LOG_PLACE && !committed->has_rows);
	reached("a_cancel_commits", KIND(entry) == LOG_CANCEL && open);
	reached("a_late_append_has_no_effect",
		KIND(entry) == LOG_APPEND && !open);
	reached("a_fence_commits", KIND(entry) == LOG_FENCE && open);
	reached("a_promotion", KIND(entry) == LOG_PROMOTE);
	reached("a_removal", KIND(entry) == LOG_REMOVE);
	reached("a_removal_of_who_burnt",
		KIND(entry) == LOG_REMOVE && (state->burnt & bit(OF(entry))));
}

static void steps_of_log(struct explore *explore, const struct state *state,
			 const struct view *committed)
{
	const char *fallen = NULL;
	struct state next = *state;

	if (may_commit(state)) {
		commit_reaches(state, committed);
		next.commit++;
		settle(&next);
		STEP("B4   index %u is committed", next.commit);
	}
	next = *state;
	if (state->len > state->commit) {
		reached("a_change_is_rolled_back",
			KIND(state->log[state->len - 1]) >= LOG_PROMOTE);
		if (inline_index(state) == state->len)
			next.logged = next.answered[0] = 0;
		next.len--;
		next.log[next.len] = 0;
		STEP("A    index %u is rolled back", state->len);
	}
	if (state->len == run.log)
		return;
	next = *state;
	if (run.objects && committed->effect != 0) {
		append(&next, LOG_PLACE, 0);
		STEP("B27  PLACE is appended at %u", next.len);
	}
	next = *state;
	if (committed->has_rows) {
		append(&next, LOG_EXPUNGE, 0);
		STEP("     EXPUNGE of the rows is appended at %u", next.len);
		next = *state;
		append(&next, LOG_RENEW, 0);
		STEP("     COPY and EXPUNGE of the old row is appended at %u",
		     next.len);
	}
	next = *state;
	if (is_lost(state, committed)) {
		reached("a_body_is_lost", true);
		append(&next, LOG_LOST, 0);
		STEP("B13  LOST is appended at %u", next.len);
	}
}

static void steps_of_change(struct explore *explore, const struct state *state,
			    const struct view *newest, unsigned r)
{
	const char *fallen = NULL;
	struct state next = *state;

	if (run.twin == TWIN_CHANGE_TWO_STEPS && may_remove(state, newest, r) &&
	    !(state->decided & bit(r))) {
		next.decided |= bit(r);
		STEP("     the removal of %c is decided under the "
		     "configuration of index %u",
		     NAME(r), newest->config);
	}
	if (state->len == run.log || (inline_index(state) > state->commit &&
				      run.twin != TWIN_CHANGE_OVERTAKES))
		return;
	next = *state;
	if ((state->decided & bit(r)) && (newest->voters & bit(r)) &&
	    newest->config <= state->commit) {
		next.decided &= (uint8_t)~bit(r);
		append(&next, LOG_REMOVE, r);
		STEP("     the removal of %c, as decided, is appended at %u",
		     NAME(r), next.len);
	}
	next = *state;
	if (run.twin != TWIN_CHANGE_TWO_STEPS && run.removals &&
	    may_remove(state, newest, r) && size_of(newest->voters) > 1 &&
	    has_been_read(state, newest->voters & ~(unsigned)bit(r),
			  TWIN_REMOVE_UNREAD)) {
		append(&next, LOG_REMOVE, r);
		STEP("B10  the removal of %c is appended at %u", NAME(r),
		     next.len);
	}
	reached("a_promotion_waits_for_bodies",
		(newest->standbys & bit(r)) &&
			state->reported[r] < newest->change &&
			state->applied[r] >= newest->change);
	reached("a_removal_waits_for_bodies",
		(newest->voters & bit(r)) && newest->config <= state->commit &&
			!may_remove(state, newest, r));
	next = *state;
	if (run.promotions && may_promote(state, newest, r)) {
		append(&next, LOG_PROMOTE, r);
		STEP("B9   the promotion of %c is appended at %u (frontier "
		     "%u)",
		     NAME(r), next.len, state->reported[r]);
	}
}

static void keep_until_next_sweep(struct state *next, unsigned r)
{
	next->unmarked &= (uint8_t)~bit(r);
	next->ahead &= (uint8_t)~bit(r);
}

/* B20 */
static void mark_applied(struct state *next, unsigned r)
{
	uint8_t index = next->applied[r];
	struct view view = view_of(next, index);
	bool added = view.named && view.row == index;

	if (added || !view.named)
		next->ahead &= (uint8_t)~bit(r);
	if (run.twin == TWIN_RECALL_UNMARKED && view.recalled)
		return;
	if (added && (run.twin != TWIN_COPY_UNMARKED ||
		      KIND(next->log[index - 1]) != LOG_RENEW))
		keep_until_next_sweep(next, r);
}

static void steps_of_sweep(struct explore *explore, const struct state *state,
			   unsigned r)
{
	const char *fallen = NULL;
	struct state next = *state;
	bool dead = is_dead(state, r);

	if (run.marks && may_sweep(state, r) && !(state->unmarked & bit(r))) {
		next.unmarked |= bit(r);
		if (view_of(state, state->applied[r]).named)
			next.ahead |= bit(r);
		STEP("B19  %c begins a sweep", NAME(r));
		return;
	}
	if (!(state->body & bit(r)) || !may_sweep(state, r))
		return;
	if (run.twin == TWIN_NO_SECOND_LOOK) {
		next.candidate |= bit(r);
		if (dead)
			STEP("B7   %c: nobody seems to need the body", NAME(r));
		next = *state;
		dead = state->candidate & bit(r);
	}
	if (!dead)
		return;
	reached("a_body_is_dropped", true);
	reached("a_placed_body_is_dropped",
		view_of(state, state->applied[r]).has_rows);
	next.body &= (uint8_t)~bit(r);
	next.loose &= (uint8_t)~bit(r);
	next.rotten &= (uint8_t)~bit(r);
	next.candidate &= (uint8_t)~bit(r);
	fallen = check_drop(state, r);
	STEP("B8   %c, at index %u, drops the body", NAME(r),
	     state->applied[r]);
}

static void steps_of_body(struct explore *explore, const struct state *state,
			  const struct view *committed, unsigned r)
{
	const char *fallen = NULL;
	struct view own = view_of(state, state->applied[r]);
	struct state next = *state;

	for (unsigned op = run.inlines; op < run.ops; op++) {
		uint8_t of = bit(op);

		if (((committed->resolved | state->given_up) & of) ||
		    (state->answered[op] & bit(r)))
			continue;
		if (is_recall(op) && !in_log(state, LOG_PLACE, 0))
			continue;
		next = *state;
		next.answered[op] |= bit(r);
		if (run.twin == TWIN_CACHE_HOLDS && own.placed)
			STEP("B1   %c has the body in its cache, for op %u",
			     NAME(r), op);
		reached("have_it", state->body & bit(r));
		next = *state;
		next.body |= bit(r);
		next.loose &= (uint8_t)~bit(r);
		next.rotten &= (uint8_t)~bit(r);
		next.hold[op] |= bit(r);
		next.answered[op] |= bit(r);
		STEP("B1   %c %s the body, with a hold of op %u", NAME(r),
		     state->body & bit(r) ? "has" : "writes", op);
	}
	next = *state;
	if (own.named && !(state->body & bit(r)) && state->body != 0 &&
	    !(state->witnesses & bit(r))) {
		reached("a_fetch", true);
		next.body |= bit(r);
		settle(&next);
		STEP("B6   %c fetches the body", NAME(r));
	}
	steps_of_sweep(explore, state, r);
}

static void steps_of_inline(struct explore *explore, const struct state *state,
			    unsigned r)
{
	const char *fallen = NULL;
	uint8_t index = inline_index(state);
	struct state next = *state;

	if (index == 0 || (state->cut & bit(r)))
		return;
	if (index > state->commit && !(state->logged & bit(r))) {
		next.logged |= bit(r);
		next.answered[0] |= bit(r);
		STEP("B14  %c syncs the entry with the body", NAME(r));
	}
	next = *state;
	next.logged &= (uint8_t)~bit(r);
	next.cut |= bit(r);
	if (state->applied[r] >= index) {
		if (run.twin != TWIN_CUT_UNSYNCED)
			next.loose &= (uint8_t)~bit(r);
		settle(&next);
		STEP("B16  %c takes a checkpoint and cuts its log", NAME(r));
	} else if (state->commit >= index) {
		if (run.twin != TWIN_SNAPSHOT_UNSAVED)
			next.body |= state->logged & bit(r);
		next.applied[r] = state->commit;
		if (run.twin != TWIN_MARKS_OUTLIVE_TABLES)
			keep_until_next_sweep(&next, r);
		settle(&next);
		STEP("B17  %c installs a snapshot of index %u", NAME(r),
		     state->commit);
	}
}

/* B15 */
static void put_inline(struct state *next, unsigned r)
{
	if (next->applied[r] != inline_index(next) || (next->body & bit(r)) ||
	    !(view_of(next, next->applied[r]).effect & bit(0)))
		return;
	next->body |= bit(r);
	next->loose |= bit(r);
}

/* A checkpoint after the inline entry stays; without one, a put is replayed. */
static bool may_come_back(const struct state *state, unsigned r, uint8_t index)
{
	if (state->cut & bit(r))
		return index >= inline_index(state);
	return !(state->loose & bit(r)) || index < inline_index(state);
}

static void steps_of_witness(struct explore *explore, const struct state *state,
			     unsigned r)
{
	const char *fallen = NULL;
	struct state next = *state;
	bool is_witness = state->witnesses & bit(r);

	if (is_witness && (state->body & bit(r)) && may_release(state, r) &&
	    has_been_read(state, view_of(state, state->commit).voters,
			  TWIN_RELEASE_UNREAD)) {
		reached("a_witness_releases", true);
		next.body &= (uint8_t)~bit(r);
		next.loose &= (uint8_t)~bit(r);
		next.rotten &= (uint8_t)~bit(r);
		STEP("B23  %c, at index %u, releases the body", NAME(r),
		     state->applied[r]);
	}
	next = *state;
	if (state->conversions > 0) {
		reached("a_witness_becomes_full", is_witness);
		next.conversions--;
		convert(&next, r);
		settle(&next);
		STEP("B25  %c becomes a %s", NAME(r),
		     is_witness ? "full replica" : "witness");
	}
}

static void steps_of_rot(struct explore *explore, const struct state *state,
			 const struct view *committed, unsigned r)
{
	const char *fallen = NULL;
	struct state next = *state;
	unsigned intact = (committed->voters | committed->standbys) &
			  state->body & ~(unsigned)state->rotten;
	bool has_copy = state->body & bit(r);

	if (run.rots == 0 || (state->witnesses & bit(r)))
		return;
	if (state->rots > 0 && committed->named && state->witnesses == 0 &&
	    state->len == state->commit && (intact & bit(r)) &&
	    size_of(intact) > 1) {
		next.rots--;
		next.rotten |= bit(r);
		next.read = 0;
		STEP("A    the copy of %c is damaged", NAME(r));
	}
	next = *state;
	if (!(state->read & bit(r)) && (has_copy || !committed->named)) {
		reached("a_read_finds_damage", state->rotten & bit(r));
		next.rotten &= (uint8_t)~bit(r);
		next.read |= bit(r);
		STEP("B26  %c reads its bodies", NAME(r));
	}
}

static void steps_of_replica(struct explore *explore, const struct state *state,
			     const struct view *committed, unsigned r)
{
	const char *fallen = NULL;
	struct state next = *state;

	if (state->applied[r] < state->commit) {
		next.applied[r]++;
		put_inline(&next, r);
		mark_applied(&next, r);
		settle(&next);
		STEP("B5   %c applies index %u", NAME(r),
		     state->applied[r] + 1);
	}
	for (uint8_t i = 0; state->crashes > 0 && i < state->applied[r]; i++) {
		if (!may_come_back(state, r, i))
			continue;
		next = *state;
		next.crashes--;
		keep_until_next_sweep(&next, r);
		next.body &= (uint8_t) ~(state->loose & bit(r));
		next.loose &= (uint8_t)~bit(r);
		next.applied[r] = i;
		next.caught_up[r] = state->commit;
		settle(&next);
		STEP("A    %c is killed and comes back with index %u", NAME(r),
		     i);
	}
	next = *state;
	if (state->burns > 0 && may_burn(state, r)) {
		reached("a_holder_burns", state->body & bit(r));
		next.burns--;
		burn(&next, r);
		STEP("A    %c burns", NAME(r));
	}
	steps_of_body(explore, state, committed, r);
	steps_of_inline(explore, state, r);
	steps_of_witness(explore, state, r);
	steps_of_rot(explore, state, committed, r);
}

static void steps_of_disaster(struct explore *explore,
			      const struct state *state,
			      const struct view *committed)
{
	const char *fallen = NULL;
	struct state next = *state;

	if (state->disasters == 0 || !committed->named ||
	    state->len > state->commit)
		return;
	for (unsigned op = 0; op < run.ops; op++)
		if (state->answered[op] && !(committed->resolved & bit(op)))
			return;
	next.disasters--;
	next.body = next.logged = next.loose = 0;
	next.excused = state->commit;
	STEP("A    all copies of the body are lost: more than a minority");
}

static void steps(struct explore *explore, const void *octets)
{
	const struct state *state = octets;
	struct view committed = view_of(state, state->commit);
	struct view newest = view_of(state, state->len);
	unsigned members = committed.voters | committed.standbys;

	members &= newest.voters | newest.standbys;
	for (unsigned op = 0; op < run.ops; op++)
		steps_of_op(explore, state, &newest, op);
	steps_of_log(explore, state, &committed);
	for (unsigned r = 0; r < run.replicas; r++) {
		if (!(members & bit(r)))
			continue;
		steps_of_change(explore, state, &newest, r);
		if (!(state->burnt & bit(r)))
			steps_of_replica(explore, state, &committed, r);
	}
	steps_of_disaster(explore, state, &committed);
}

static const char *check(const void *octets)
{
	const struct state *state = octets;
	const char *fallen = check_bodies(state);

	if (fallen == NULL && !recovers(state))
		fallen = "RECOVER";
	return fallen;
}

/* ---- the run ---- */

static unsigned number(const char *text)
{
	char *end;
	unsigned long value = strtoul(text, &end, 10);

	if (end == text || *end != '\0' || value > 100000000) {
		fprintf(stderr, "bodies: not a number: %s\n", text);
		exit(2);
	}
	return (unsigned)value;
}

static enum twin twin_of(const char *name)
{
	for (unsigned i = 0; i < TWINS; i++)
		if (strcmp(twin_names[i], name) == 0)
			return (enum twin)i;
	fprintf(stderr, "bodies: there is no twin %s\n", name);
	exit(2);
}

static void option(const char *name, const char *value)
{
	const struct {
		const char *name;
		unsigned *value;
	} options[] = {
		{ "log", &run.log },
		{ "ops", &run.ops },
		{ "inlines", &run.inlines },
		{ "marks", &run.marks },
		{ "replicas", &run.replicas },
		{ "crashes", &run.crashes },
		{ "burns", &run.burns },
		{ "disasters", &run.disasters },
		{ "give-ups", &run.give_ups },
		{ "witnesses", &run.witnesses },
		{ "conversions", &run.conversions },
		{ "rots", &run.rots },
		{ "objects", &run.objects },
		{ "recalls", &run.recalls },
		{ "states", &run.states },
		{ "promotions", &run.promotions },
		{ "removals", &run.removals },
		{ "cover", &run.cover },
	};

	if (strcmp(name, "twin") == 0) {
		run.twin = twin_of(value);
		return;
	}
	for (size_t i = 0; i < sizeof options / sizeof options[0]; i++)
		if (strcmp(options[i].name, name) == 0) {
			*options[i].value = number(value);
			return;
		}
	fprintf(stderr, "bodies: there is no option %s\n", name);
	exit(2);
}

static void tell_fall(const struct explore *explore)
{
	const struct state *state = explore->broken;

	if (state != NULL && strcmp(explore->fallen, "SAFE") == 0) {
		struct view view = view_of(state, state->commit);
		unsigned holders = view.voters & state->body;

		if (holders != 0)
			printf("A    of voters %s, those burn who have it: "
			       "%s\n",
			       names_of(state, view.voters).text,
			       names_of(state, holders).text);
	}
	printf("!    %s falls\n", explore->fallen);
}

int main(int argc, char **argv)
{
	struct state first;
	struct explore_model model = {
		.size = sizeof first,
		.compared = offsetof(struct state, name),
		.first = &first,
		.steps = steps,
		.check = check,
	};
	struct explore explore;
	enum explore_end end;

	for (int i = 1; i + 1 < argc; i += 2)
		option(argv[i], argv[i + 1]);
	memset(&first, 0, sizeof first);
	first.crashes = (uint8_t)run.crashes;
	first.burns = (uint8_t)run.burns;
	first.disasters = (uint8_t)run.disasters;
	first.witnesses = (uint8_t)run.witnesses;
	first.conversions = (uint8_t)run.conversions;
	first.rots = (uint8_t)run.rots;
	settle(&first);
	model.max = run.states;
	for (uint8_t r = 0; r < REPLICAS; r++)
		first.name[r] = r;
	end = explore_run(&explore, &model);
	if (end == EXPLORE_BROKEN)
		tell_fall(&explore);
	printf("%u states\n", explore.count);
	if (end == EXPLORE_FULL)
		printf("there are more: not all were seen\n");
	explore_fini(&explore);
	return (int)end;
}
