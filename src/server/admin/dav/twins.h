/*
 * A user has one meeting for a UID. These keep that true when a deleted entry
 * or calendar comes back, and another calendar has the UID by now: its twin.
 * A meeting without one is announced (schedule/announce.h).
 *
 * A search is a flow of its own, which the caller's flow waits for.
 */
#ifndef SERVER_ADMIN_DAV_TWINS_H
#define SERVER_ADMIN_DAV_TWINS_H

#include "base/buf.h"
#include "node/flow/flow.h"

/*
 * Looks at the deleted entry `name` of a user's calendar. The wait ends with
 * ERR_EXISTS if it must stay deleted, and succeeds if there is no such entry.
 * The slices are borrowed until then.
 */
must_use struct flow_next twins_check_deleted(struct flow *flow,
					      struct slice owner,
					      struct slice calendar,
					      struct slice name, unsigned next);

enum twins_finding {
	TWINS_REMOVED, /* it is a deleted entry now */
	TWINS_LEFT,    /* it has a twin, but is still in the calendar */
	TWINS_UNTOLD,  /* it could not be announced */
};

typedef void twins_found(struct flow *flow, struct slice name,
			 enum twins_finding finding);

/* What has come back. The slices are borrowed until the wait ends. */
struct twins_return {
	struct slice mailbox; /* an internal name, or else these two: */
	struct slice owner, calendar;
	struct slice entry; /* one that had a Schedule-Tag; empty: all */
	bool removes;       /* those that have twins become deleted entries */
	twins_found *found;
};

/* Announces the meetings among it. */
must_use struct flow_next
twins_settle(struct flow *flow, const struct twins_return *what, unsigned next);

/* What the administrator is told after a TWINS_UNTOLD entry's name. */
#define TWINS_UNTOLD_TEXT                                                 \
	" is back, but the others in this meeting were not told; delete " \
	"it and undelete it again"

#endif
