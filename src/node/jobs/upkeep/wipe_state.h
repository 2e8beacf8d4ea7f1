/*
 * What the directory records about wipes (docs/design/wipe.md). A wipe removes
 * whatever no row refers to from all files of a node.
 *
 *   wipe.wanted          a token, which each request replaces
 *   reported.wiped.NODE  TOKEN INDEX [REASON], of the node's last wipe
 *
 * The slices are borrowed from the transaction, which is the directory's.
 */
#ifndef NODE_JOBS_WIPE_STATE_H
#define NODE_JOBS_WIPE_STATE_H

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
};

struct wipe_report {
	struct slice token;
	uint64_t index;      /* of the directory, when the wipe began */
	struct slice reason; /* empty: the wipe was complete */
};

/*
 * Makes all nodes due, and starts no wipe. Afterwards `flow->proposal.index` is
 * the index of the request. It needs FEATURE_ERASURE.
 */
must_use struct flow_next wipe_request(struct flow *flow, unsigned next);

/* False: no wipe was ever requested. */
bool wipe_wanted(struct store_txn *txn, struct slice *token_r);

/* The wall time of the request that wrote the token. */
uint64_t wipe_token_time_ms(struct slice token);

/* Has the node still to serve the last request? */
bool wipe_is_due(struct store_txn *txn, uint32_t node);

/*
 * Has the node completed a wipe that began after the request with this index?
 * If not, `reason_r` is why its last wipe fell short, or empty.
 */
bool wipe_has_served(struct store_txn *txn, uint32_t node, uint64_t index,
		     struct slice *reason_r);

/* Proposes this node's report. */
must_use struct flow_next
wipe_report_put(struct flow *flow, struct wipe_report report, unsigned next);

/* The word in a report; "" for WIPE_COMPLETE. */
const char *wipe_reason_name(enum wipe_reason reason);

/* Why a due node has not wiped, and what to do. `reason` may be empty. */
const char *wipe_remedy(struct slice reason);

#endif
