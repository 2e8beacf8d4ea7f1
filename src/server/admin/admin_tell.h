/*
 * Lines about names that a command tells its peer as it goes. He takes them
 * piece by piece, so that a long list waits for whoever reads it.
 *
 *   answer   {"progress":{"text":"user.john: ..\n.."}}: what there is; the peer
 *            says "more" when he has taken it
 *   answer   {"progress":{"step":"..","done":n,"of":0}}: there is nothing, but
 *            the command is at work
 *   answer   {"progress":{"rest":".."}}: the last ones
 */
#ifndef SERVER_ADMIN_TELL_H
#define SERVER_ADMIN_TELL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "server/admin/admin_call.h"

#define ADMIN_TELL_MS 200           /* between steps */
#define ADMIN_TELL_MAX (256 * 1024) /* octets that he has not taken */

/* Zeroed, with the call set: nothing was told. */
struct admin_tell {
	struct admin_call *call;

	/* its own */
	struct buf text;
	bool waits; /* until he has taken some */
	uint64_t told_ms;
};

void admin_tell_fini(struct admin_tell *tell);

/* Adds a line; it goes with the next step, or now. */
void admin_tell_line(struct admin_tell *tell, struct slice line);
void admin_tell_now(struct admin_tell *tell);

/* He does not keep up: whoever adds lines should pause until he has. */
static inline bool admin_tell_is_full(const struct admin_tell *tell)
{
	return tell->text.len > ADMIN_TELL_MAX;
}

/* Something has moved: now and then he gets the lines, or hears of the step. */
void admin_tell_step(struct admin_tell *tell, struct slice step, uint64_t done);

/* He has said "more". */
void admin_tell_taken(struct admin_tell *tell);

/* Before a question, and before the answer: all lines must be out. */
void admin_tell_rest(struct admin_tell *tell);

#endif
