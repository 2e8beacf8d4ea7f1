/*
 * The history that `murderctl log search` reads: the lines of this node's log
 * that events.def lists, in <data>/history. Nothing of it is replicated. See
 * docs/design/mail/history.md.
 */
#ifndef SERVER_LOGBOOK_LOGBOOK_H
#define SERVER_LOGBOOK_LOGBOOK_H

#include "node/flow/flow.h"

#define LOGBOOK_BYTES_MAX (UINT64_C(4) << 30) /* of sealed segments */
#define LOGBOOK_BUFFER_MAX (4u << 20)         /* bytes not yet written */
#define LOGBOOK_REPEATS_MAX 100 /* equal lines about access in an hour */

/* Takes a line of the log. Any thread; it does no I/O. */
void logbook_take(struct node *node, struct slice line);

struct logbook_erasure {
	uint64_t user_id;
	const struct slice *names; /* the user's names and own aliases */
	size_t name_count;
	uint64_t until_ms; /* later lines with those names are another's */
};

/*
 * Removes the lines about these users from this node's history, and their names
 * from all other lines. It is safe to repeat, and durable when it succeeds.
 * The arguments are copied. On the main loop; it may take minutes, and a stop
 * ends it with ERR_CANCELLED.
 */
must_use struct flow_next
logbook_erase_await(struct flow *flow, const struct logbook_erasure *erasures,
		    size_t count, unsigned next);

#endif
