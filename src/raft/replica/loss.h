/*
 * A replica whose log may have lost entries that it had acknowledged.
 *
 * Raft's elections are safe because every majority contains a replica that has
 * each committed entry. This replica can no longer promise that, so it
 * abstains: it grants no vote and takes none, until one of these holds.
 *
 *   - It has caught up from a leader.
 *   - It has seen the last entry of every other voter, in their vote requests,
 *     and no log is newer than its own. If one is, it votes only for such a
 * log, and catches up from that leader.
 *   - It is the only voter: there is nothing to catch up from.
 *
 * An abstaining replica still sends pre-vote requests, which change no
 * term. So when all replicas have lost their ends, each learns of the others'
 * logs, and the newest is elected.
 *
 * A torn write loses nothing that was acknowledged. If the loss may be just
 * that, an absent voter is waited for only LOSS_TORN_MS.
 *
 * On the log loop; it knows no clock and no raft instance.
 */
#ifndef RAFT_LOSS_H
#define RAFT_LOSS_H

#include <stdbool.h>
#include <stdint.h>

#include "raft/replica/libraft/compat.h"

#define LOSS_TORN_MS 5000

struct loss_position {
	uint64_t term;
	uint64_t index;
};

/* The replica, as of now. */
struct loss_view {
	uint64_t self; /* raft id */
	const uint64_t *voters;
	unsigned voter_count;
	uint64_t term;
	struct loss_position last; /* entry of its log */
	uint64_t last_stored;
	uint64_t now_ms;
};

enum loss_end {
	LOSS_GOES_ON,
	LOSS_CAUGHT_UP, /* from a leader */
	LOSS_NEWEST,    /* no other voter has more */
	LOSS_ALONE,     /* there is no other voter */
	LOSS_WAITED,    /* it passes for a torn write */
};

/* Zeroed: nothing was lost. */
struct loss {
	bool abstains;
	uint64_t
		until_ms; /* of a torn write; UINT64_MAX: the loss is certain */

	uint64_t heard[COMPAT_SERVERS_MAX]; /* raft ids of candidates */
	unsigned heard_count;
	struct loss_position newest; /* of their logs */
	uint64_t voted_term;         /* a lost vote was of this term at most */

	uint64_t leader_term;  /* of the leader that it catches up from */
	uint64_t leader_index; /* that its log has to reach */
	bool has_barrier;      /* its log has an entry of that term */
};

/* `applied`: of its state, which is known to be committed. */
void loss_begin(struct loss *loss, struct loss_position applied,
		uint64_t until_ms);

/* Notes a message for raft. False: raft must not see it. */
bool loss_admits(struct loss *loss, const struct loss_view *view,
		 const struct raft_message *message);

/* Ends the abstention if it can. Only while `abstains`. */
enum loss_end loss_step(struct loss *loss, const struct loss_view *view);

#endif
