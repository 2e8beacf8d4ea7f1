/*
 * Reads message bodies from the files of a stopped node, and changes nothing.
 *
 * The body index may be old or damaged. At the first body that it does not lead
 * to, all segments are scanned once.
 */
#ifndef CMD_SALVAGE_SEGMENTS_H
#define CMD_SALVAGE_SEGMENTS_H

#include "base/digest.h"
#include "cmd/ctl.h"

struct segments;

/* `data` is the data directory. */
struct segments *segments_open(const struct ctl *ctl, const char *data);
void segments_close(struct segments **segmentsp);

/* Replaces `out` by the body. False: no copy matches the hash. */
must_use bool segments_read(struct segments *segments,
			    const struct sha256 *hash, struct buf *out);

/* Notes that a row refers to this body. */
void segments_mark(struct segments *segments, const struct sha256 *hash);

/* Replaces `out` by the next body that was not marked. False: there is none. */
must_use bool segments_next_unmarked(struct segments *segments,
				     struct buf *out);

#endif
