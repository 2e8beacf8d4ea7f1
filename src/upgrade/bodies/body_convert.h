/*
 * Compresses the bodies that a node has stored below feature level 9. Each node
 * does so by itself, since the form of a body is not replicated.
 */
#ifndef UPGRADE_BODY_CONVERT_H
#define UPGRADE_BODY_CONVERT_H

#include "store/bodies/body.h"

struct body_convert;

typedef void body_convert_done(struct body_convert *convert);

/* One step, of about BODY_CONVERT_STEP bytes. It may overlap a sweep. */
struct body_convert {
	struct executor *home;
	void *owner;

	enum err err; /* valid in `done` */

	/* private */
	struct body_store *store;
	body_convert_done *done;
	struct task task;
};

/*
 * Is there work for a step? What a step cannot convert, because it is damaged
 * or disk space is short, is tried again after the next sweep. Any thread.
 */
bool body_store_convert_due(struct body_store *store);

/* One at a time. `done` runs on the home of the caller. */
void body_store_convert(struct body_store *store, struct body_convert *convert,
			body_convert_done *done);

#endif
