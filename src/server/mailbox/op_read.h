/*
 * The structure of a message made from its body: op_read.c.
 */
#ifndef SERVER_OP_READ_H
#define SERVER_OP_READ_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/digest.h"
#include "base/err.h"
#include "store/body.h"

/* How long a command keeps a worker before other users get their turn. */
#define WORKER_SLICE_MS 5

/* A body being parsed. Zeroed: at the start. */
struct structure_maker {
	struct arena arena;
	struct mime_parser *parser;
	uint64_t offset;
};

/* Abandons the body; the maker is at the start again. */
void structure_maker_reset(struct structure_maker *maker);

/*
 * Reads and parses more of the body: one chunk, and others until the monotonic
 * clock reaches `end_ms`. At the body's end it appends the encoded structure,
 * which is never empty; after that, and after an error, the maker is at the
 * start again. Blocks: on a worker. ERR_MISSING_BODY, ERR_CORRUPT, ERR_IO.
 */
must_use enum err structure_maker_run(struct structure_maker *maker,
				      struct body_store *bodies,
				      const struct sha256 *hash,
				      uint64_t end_ms, struct buf *out);

#endif
