/*
 * A user has one meeting for a UID. These keep that true when a deleted entry
 * or calendar comes back, and another calendar has the UID by now: its twin.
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

/* `kept`: it is a deleted entry now. Otherwise it is still in the calendar. */
typedef void twins_found(struct flow *flow, struct slice name, bool kept);

/*
 * Turns the meetings of this mailbox that have twins into deleted entries, and
 * sends no message. It needs feature level 17.
 */
must_use struct flow_next twins_remove(struct flow *flow, struct slice mailbox,
				       twins_found *found, unsigned next);

#endif
