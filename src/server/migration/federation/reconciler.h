/*
 * Keeps the master of a murder informed of this cluster's mailboxes
 * (reconciling.h): on the node that leads the directory, when it begins to lead
 * and then regularly (master.* in murderd.conf).
 *
 * What came of the last run stands in the directory, for `status` of any node.
 * On the main loop.
 */
#ifndef SERVER_RECONCILER_H
#define SERVER_RECONCILER_H

#include <jansson.h>
#include <stdbool.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/err.h"
#include "server/migration/federation/reconciling.h"

struct reconciler;

/* Keeps what came of a run that was not dry. */
void reconciler_note(struct reconciler *reconciler,
		     const struct reconciling *run, enum err err,
		     const char *why);

/* The same as it was noted; NULL: there was none. */
json_t *reconciler_last(const struct reconciler *reconciler);

/* {"names":n,"activated":a,"deleted":d,"quarantined":q,"left":l,..} */
json_t *reconciler_tally_json(const struct reconciling_tally *tally);

/* The first line of a file; on a worker. ERR_INVALID: it is empty. */
must_use enum err reconciler_password(const char *path, struct buf *out);

#endif
