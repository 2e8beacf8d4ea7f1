/*
 * Where decoded bytes are in an encoded part, remembered between commands.
 *
 * A client that downloads a part as BINARY[n]<offset.length> pieces would
 * otherwise have the part decoded from its start for each piece. Bodies are
 * named by their hash and never change, so an index cannot go stale.
 */
#ifndef IMAP_BINARY_INDEX_H
#define IMAP_BINARY_INDEX_H

#include <stdint.h>

#include "base/digest.h"
#include "mail/decode.h"
#include "mail/structure.h"

/* Parts that a session remembers: clients download a few at a time. */
#define BINARY_INDEXES_MAX 8

/* Marks of one part, evenly spread, and the least distance between two. */
#define BINARY_MARKS_MAX 512
#define BINARY_MARK_SPACING (32 * 1024) /* encoded bytes */

/* A point from which decoding can go on. Zeroed once; it owns its decoder. */
struct binary_mark {
	uint64_t offset;  /* in the message: the next byte to decode */
	uint64_t decoded; /* bytes that the part has given before it */
	struct mail_decoder decoder;
};

struct binary_index;

/* Zeroed: empty. */
struct binary_indexes {
	struct binary_index *kept[BINARY_INDEXES_MAX]; /* newest first */
};

/* Frees all indexes and leaves it empty. */
void binary_indexes_fini(struct binary_indexes *indexes);

/*
 * The index of the part at `range` of a body, new if there is none. It is valid
 * until the next call.
 */
struct binary_index *binary_index_get(struct binary_indexes *indexes,
				      const struct sha256 *body,
				      struct mail_range range);

/* Decoding has reached `at`. The index keeps the latest, and some others. */
void binary_index_note(struct binary_index *index,
		       const struct binary_mark *at);

/*
 * Moves `at` forward to the last known point that is not past the decoded byte
 * number `target`; it stays if there is none.
 */
void binary_index_seek(const struct binary_index *index, uint64_t target,
		       struct binary_mark *at);

#endif
