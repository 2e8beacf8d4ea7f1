/*
 * MUPDATE for a caller (auth/caller.h; RFC 3656): a connection to a master.
 *
 * It logs in and then says what it is told to: as a backend it writes, many
 * commands at a time; as a slave it follows (UPDATE). The master is a Cyrus as
 * often as one of ours (session.h), so it speaks as Cyrus's clients do.
 *
 *   banner -> STARTTLS -> banner -> AUTHENTICATE -> COMPRESS -> ready
 *
 * FIND, LIST and UPDATE give the port a struct mupdate_record for each name. In
 * an UPDATE the only command is mupdate_caller_sync.
 */
#ifndef MUPDATE_CALLER_H
#define MUPDATE_CALLER_H

#include "auth/caller.h"
#include "mupdate/port.h"

/* Commands under way: more do not make a master faster. */
#define MUPDATE_PIPELINE_MAX 1000

extern const struct caller_protocol mupdate_caller_protocol;

/* `location` not of DELETE, `acl` of ACTIVATE only. */
void mupdate_caller_write(struct caller *caller, uint64_t now_ms,
			  struct caller_call *call, enum mupdate_write write,
			  struct slice name, struct slice location,
			  struct slice acl);

/* One record, or none. */
void mupdate_caller_find(struct caller *caller, uint64_t now_ms,
			 struct caller_call *call, struct slice name);

/* All whose location begins so; empty: all. */
void mupdate_caller_list(struct caller *caller, uint64_t now_ms,
			 struct caller_call *call, struct slice prefix);

/*
 * All records; it is done when the list is whole. From then on it gives those
 * that change: the call stays with the caller until that is freed.
 */
void mupdate_caller_update(struct caller *caller, uint64_t now_ms,
			   struct caller_call *call);

/* NOOP. In an UPDATE: what was acknowledged before has been told when done. */
void mupdate_caller_sync(struct caller *caller, uint64_t now_ms,
			 struct caller_call *call);

#endif
