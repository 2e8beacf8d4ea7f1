/*
 * Copies in the making that nobody will finish.
 *
 * A COPY of many messages is staged in chunks before it is shown
 * (mailgroup_command.h). If its maker dies in between, the copies stay
 * where nobody sees them, and stand in the way: the mailbox takes no other
 * such COPY and after some thousand messages nothing at all. They are dropped:
 * at once if an earlier life of this node has made them, else when this node
 * has seen them for an hour. When they were begun is known by their maker's
 * clock only, which may be days ahead, or behind; and who drops a copy whose
 * maker lives makes that COPY fail.
 */
#ifndef SERVER_COPIES_H
#define SERVER_COPIES_H

#include <stdbool.h>
#include <stdint.h>

#include "raft/apply/command.h"

/* At a time; what is beyond has its turn when others are dropped. */
#define COPIES_SEEN_MAX 256

/* Copies in the making, and since when they are known; zeroed: none. */
struct copies_seen {
	unsigned count;
	struct copies_one {
		uint32_t group;
		struct op_id copy;
		uint64_t since_ms;
		bool stays; /* seen since the group's last look began */
	} ones[COPIES_SEEN_MAX];
};

/* `now_ms`: monotonic. True: it has been seen for longer than any COPY takes.
 */
bool copies_see(struct copies_seen *seen, uint32_t group,
		const struct op_id *copy, uint64_t now_ms);

/* All of the group was looked at: what was not seen meanwhile is gone. */
void copies_seen_all(struct copies_seen *seen, uint32_t group);

#endif
