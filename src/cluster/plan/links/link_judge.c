/*
 * The verdict on one link (link_judge.h).
 */
#include "cluster/plan/links/link_judge.h"

#include "base/fault.h"

static void blame(struct link_judge *judge, uint64_t now_ms)
{
	if (judge->blamed)
		return;
	judge->blamed = true;
	judge->blips = 0;
	if (judge->hold_ms == 0 ||
	    now_ms - judge->cleared_ms >= LINK_RELAPSE_MS)
		judge->hold_ms = LINK_HOLD_MS;
	else if (judge->hold_ms < LINK_HOLD_MAX_MS)
		judge->hold_ms += LINK_HOLD_STEP_MS;
}

/* The two connections of one failure are redialled one after the other. */
static void count_blip(struct link_judge *judge, uint64_t now_ms)
{
	uint64_t since_ms = now_ms - judge->blip_ms;

	if (judge->blips > 0 && since_ms < LINK_REDIAL_MS)
		return;
	judge->blips = since_ms < LINK_BLIP_WINDOW_MS ? judge->blips + 1 : 1;
	judge->blip_ms = now_ms;
	if (judge->blips >= LINK_BLIPS_MAX)
		blame(judge, now_ms);
}

static void note_change(struct link_judge *judge,
			const struct link_facts *facts, uint64_t now_ms)
{
	bool is_mishap = facts->carries && facts->mishaps != judge->mishaps;
	bool is_short =
		judge->carries || (judge->has_failed &&
				   now_ms - judge->changed_ms < LINK_AGREE_MS);

	if (facts->carries == judge->carries && !is_mishap)
		return;
	if (facts->carries && is_short && !judge->blamed)
		count_blip(judge, now_ms);
	if (facts->carries)
		judge->mishaps = facts->mishaps;
	judge->carries = facts->carries;
	judge->has_failed = !facts->carries;
	judge->changed_ms = now_ms;
}

static enum link_state state_of(const struct link_judge *judge,
				const struct link_facts *facts, uint64_t now_ms)
{
	if (facts->carries)
		return judge->blamed ? LINK_RECOVERING : LINK_WORKS;
	if (facts->long_missed ||
	    (judge->blamed && (facts->peer_runs || facts->peer_agrees)))
		return LINK_BROKEN;
	/* A link that is up and has carried data is stalled: no redial helps.
	 */
	if (judge->state == LINK_WORKS && !(facts->up && judge->has_failed) &&
	    now_ms - judge->changed_ms < LINK_REDIAL_MS)
		return LINK_WORKS;
	return LINK_DOWN;
}

void link_judge_update(struct link_judge *judge, const struct link_facts *facts,
		       uint64_t now_ms)
{
	/* A restart explains earlier failures, and may have fixed them. */
	if (facts->carries && facts->start != judge->start)
		*judge = (struct link_judge){ .start = facts->start,
					      .mishaps = facts->mishaps };
	note_change(judge, facts, now_ms);
	/* A restarted peer misses the link until that has carried data. */
	if (judge->has_failed && facts->peer_agrees &&
	    facts->start <= judge->start &&
	    now_ms - judge->changed_ms < LINK_AGREE_MS)
		blame(judge, now_ms);
	if (judge->blamed && facts->carries &&
	    now_ms - judge->changed_ms >=
		    (uint64_t)TUNED(link_hold_ms, judge->hold_ms)) {
		judge->blamed = false;
		judge->cleared_ms = now_ms;
	}
	judge->state = state_of(judge, facts, now_ms);
}

const char *link_state_name(enum link_state state)
{
	switch (state) {
	case LINK_WORKS:
		return "works";
	case LINK_DOWN:
		return "down";
	case LINK_BROKEN:
		return "broken";
	case LINK_RECOVERING:
		break;
	}
	return "recovering";
}
