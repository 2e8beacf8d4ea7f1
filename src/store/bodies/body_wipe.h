/*
 * Removes the bytes of all dropped bodies from the disk, after a sweep
 * (docs/design/sweep.md). Each step is one round of compaction, so the caller
 * can rest or stop between two.
 */
#ifndef STORE_BODY_WIPE_H
#define STORE_BODY_WIPE_H

#include "store/bodies/body.h"

struct body_wipe;

typedef void body_wipe_done(struct body_wipe *wipe);

/* Zeroed before its first step, except for what the caller sets. */
struct body_wipe {
	/* set by the caller */
	struct executor *home;
	void *owner;

	/* valid in `done` */
	enum err err; /* of this step; no other may follow an error */
	bool has_ended;
	uint64_t bytes; /* given back to the disk by all steps */

	/* A segment stays. ERR_FULL: it does not fit; ERR_CORRUPT: damage. */
	enum err shortfall;

	/* store/'s own */
	uint64_t next; /* segment */
	uint64_t end;  /* those from here on are newer than the wipe */
	struct body_store *store;
	body_wipe_done *done;
	struct task task;
};

/* Rewrites the next segments that have dead bytes. `done` runs on `home`. */
void body_wipe_step(struct body_store *store, struct body_wipe *wipe,
		    body_wipe_done *done);

/*
 * After the last step: makes the deletions durable, and empties the cache of
 * placed bodies. Blocks.
 *
 * ERR_BUSY: files are still being deleted or listed; call it again. ERR_IO: a
 * file could not be deleted, or the index lacks one; the next start reads it.
 */
must_use enum err body_wipe_finish(struct body_store *store);

#endif
