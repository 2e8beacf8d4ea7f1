/*
 * Requests for wipes, and the reports of this node. wipe_setting.h reads them.
 */
#ifndef NODE_JOBS_WIPE_STATE_H
#define NODE_JOBS_WIPE_STATE_H

#include "cluster/directory/members/wipe_setting.h"
#include "node/flow/flow.h"

/* Why a wipe has fallen short. */
enum wipe_reason {
	WIPE_COMPLETE,
	WIPE_PURGING,
	WIPE_NO_SPACE,
	WIPE_GROUP,
	WIPE_QUARANTINE,
	WIPE_DAMAGE,
	WIPE_UPLOADS,
	WIPE_INDEX,
	WIPE_HISTORY,
	WIPE_LOG,
};

/*
 * Makes all nodes due, and starts no wipe. Afterwards `flow->proposal.index` is
 * the index of the request. It needs FEATURE_ERASURE.
 */
must_use struct flow_next wipe_request(struct flow *flow, unsigned next);

/* The wall time of the request that wrote the token. */
uint64_t wipe_token_time_ms(struct slice token);

/* Proposes this node's report. */
must_use struct flow_next
wipe_report_put(struct flow *flow, struct wipe_report report, unsigned next);

/* The word in a report; "" for WIPE_COMPLETE. */
const char *wipe_reason_name(enum wipe_reason reason);

/* Why a due node has not wiped, and what to do. `reason` may be empty. */
const char *wipe_remedy(struct slice reason);

#endif
