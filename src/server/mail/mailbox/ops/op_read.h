/*
 * The structure of a message made from its body: op_read.c.
 */
#ifndef SERVER_OP_READ_H
#define SERVER_OP_READ_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/digest.h"
#include "base/err.h"
#include "store/bodies/body.h"

/* How long a command keeps a worker before other users get their turn. */
#define WORKER_SLICE_MS 5

/*
 * Appends the encoded structure. `mailbox` and `uid` are for the report of a
 * failure, and may be 0. Blocks, and fails, like inspection_run.
 */
must_use enum err structure_make(struct body_store *bodies,
				 const struct sha256 *hash, uint64_t mailbox,
				 uint32_t uid, struct buf *out);

#endif
