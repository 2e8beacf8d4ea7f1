/*
 * The verdict on the link to one member (docs/design/links.md).
 *
 * A silent link says nothing about its cause: the peer may be dead. The link is
 * blamed only with evidence that the peer runs, and must then pass its probes
 * for a while before it counts again. Pure.
 */
#ifndef CLUSTER_LINK_JUDGE_H
#define CLUSTER_LINK_JUDGE_H

#include <stdbool.h>
#include <stdint.h>

/* A closed link is redialled within this time, and counts meanwhile. */
#define LINK_REDIAL_MS 1000

/* The peer's report of the same failure blames the link within this time. */
#define LINK_AGREE_MS 5000

/* So do this many shorter failures, each within the window of the last. */
#define LINK_BLIPS_MAX 3
#define LINK_BLIP_WINDOW_MS 30000

/* A blamed link must carry data for this long; each relapse adds a step. */
#define LINK_HOLD_MS 10000
#define LINK_HOLD_STEP_MS 5000
#define LINK_HOLD_MAX_MS 120000
#define LINK_RELAPSE_MS 600000

/* On the wire. */
enum link_state {
	LINK_WORKS = 0,
	LINK_DOWN = 1,       /* the peer may be at fault */
	LINK_BROKEN = 2,     /* the peer runs */
	LINK_RECOVERING = 3, /* it was blamed, and carries data again */
};

static inline bool link_is_faulty(enum link_state state)
{
	return state == LINK_BROKEN || state == LINK_RECOVERING;
}

/* What is known of both connections to the member. */
struct link_facts {
	bool up;
	bool carries;     /* up, and the probes pass */
	uint32_t start;   /* of the peer's process, as last connected */
	uint32_t mishaps; /* redials and lossy samples so far */
	bool peer_runs;   /* other nodes reach it */
	bool peer_agrees; /* it reports that the link does not work */
	bool long_missed; /* it has run for long without a link */
};

/* Zeroed, with `changed_ms` set: a link that has never been up. */
struct link_judge {
	enum link_state state;
	bool blamed;
	bool carries;
	uint64_t changed_ms; /* of `carries`, or of the last mishap */
	uint32_t start;
	uint32_t mishaps;
	bool has_failed; /* it has carried data, and does not now */
	unsigned blips;
	uint64_t blip_ms;
	uint32_t hold_ms;    /* of the last blame */
	uint64_t cleared_ms; /* when that ended */
};

/* Sets `judge->state`. To be called each second, and when the facts change. */
void link_judge_update(struct link_judge *judge, const struct link_facts *facts,
		       uint64_t now_ms);

/* "works", for JSON. */
const char *link_state_name(enum link_state state);

#endif
