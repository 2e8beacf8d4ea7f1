/*
 * Decompression of bytes in memory, piece by piece.
 *
 * libarchive reads every compression but gzip: it does not verify gzip's
 * checksum, so zlib reads that.
 */
#ifndef CMD_IMPORT_INFLATE_H
#define CMD_IMPORT_INFLATE_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/err.h"

struct inflater;

/* `in` is borrowed. Bytes that are not compressed pass as they are. */
struct inflater *inflater_new(struct slice in);
void inflater_free(struct inflater **inflaterp);

/* The next piece, valid until the next call; empty at the end or an error. */
struct slice inflater_next(struct inflater *inflater);

/*
 * ERR_NONE so far; ERR_END: the input is truncated, but what came out is right;
 * ERR_CORRUPT: it is damaged, and what came out may be wrong.
 */
enum err inflater_error(const struct inflater *inflater);

/*
 * Replaces `out` by what `in` expands to. Errors as above; ERR_TOO_BIG: there
 * is more than `max` bytes, and `out` has at least the first `max`.
 */
must_use enum err inflate_all(struct slice in, size_t max, struct buf *out);

#endif
