/*
 * What is left of an erased user, where, and until when.
 */
#ifndef SERVER_ERASURE_ERASURE_REPORT_H
#define SERVER_ERASURE_ERASURE_REPORT_H

#include <jansson.h>

#include "cluster/directory/undo/erasure.h"
#include "node/settings/settings.h"

/*
 * {"id", "name", "time_ms", "left", "outside"}. The cluster has still to remove
 * what is `left`, and cannot remove what is `outside`. Their items have a
 * "kind" and a "text", and may have "node", "until_ms" and "count".
 *
 * `obstacle` says why the bucket's jobs pause, and may be empty. Any thread.
 */
json_t *erasure_report(struct store_txn *directory,
		       const struct settings *settings,
		       const struct erasure *erasure, struct slice obstacle);

#endif
