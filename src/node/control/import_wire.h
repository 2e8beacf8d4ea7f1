/*
 * First words of the streams that bring a replica up (import.h), octet
 * by octet; numbers as in base/pack.h. Pure.
 *
 *   both     head {version u8, group u32, copy u64, first u64}
 *   ENTRIES  answer: pieces of the log (import_piece.h) from entry `first`
 *            on, each behind its length (u32)
 *   COPY     answer: {copy u64, first u64, size u64}, the octets from `first`
 *            on, the SHA-256 of all
 *
 * Who has a part of a copy asks for the rest. He gets it if the answer names
 * the same copy, else another one from its beginning.
 */
#ifndef SERVER_IMPORT_WIRE_H
#define SERVER_IMPORT_WIRE_H

#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/pack.h"
#include "base/slice.h"

/* Octets of one piece: an entry of the largest, and its head. */
#define IMPORT_WIRE_PIECE_MAX (1024u * 1024)

/*
 * So long, at most, the rest of a copy is asked of the node that has it, before
 * another one is asked for a new copy.
 */
#define IMPORT_RETURN_MS 20000

struct import_head {
	uint32_t group;
	uint64_t copy;  /* of which a part is there; 0: none */
	uint64_t first; /* entry, or octet of that copy */
};

struct import_copy_head {
	uint64_t copy; /* never 0 */
	uint64_t first;
	uint64_t size; /* octets, of all */
};

#define IMPORT_COPY_HEAD_SIZE 24 /* octets */

#define IMPORT_WIRE_VERSION 2

static inline void import_head_encode(const struct import_head *head,
				      struct buf *out)
{
	pack_u8(out, IMPORT_WIRE_VERSION);
	pack_u32(out, head->group);
	pack_u64(out, head->copy);
	pack_u64(out, head->first);
}

/* ERR_VERSION: of another release; ERR_SYNTAX. */
must_use static inline enum err import_head_decode(struct slice in,
						   struct import_head *head_r)
{
	struct unpack fields = unpack_of(in);
	uint8_t version = unpack_u8(&fields);

	head_r->group = unpack_u32(&fields);
	head_r->copy = unpack_u64(&fields);
	head_r->first = unpack_u64(&fields);
	if (version != 0 && version != IMPORT_WIRE_VERSION)
		return ERR_VERSION;
	return version != 0 && unpack_end(&fields) ? ERR_NONE : ERR_SYNTAX;
}

static inline void import_copy_head_encode(const struct import_copy_head *head,
					   struct buf *out)
{
	pack_u64(out, head->copy);
	pack_u64(out, head->first);
	pack_u64(out, head->size);
}

/* `in` has IMPORT_COPY_HEAD_SIZE octets. ERR_SYNTAX: it makes no sense. */
must_use static inline enum err
import_copy_head_decode(struct slice in, struct import_copy_head *head_r)
{
	struct unpack fields = unpack_of(in);

	head_r->copy = unpack_u64(&fields);
	head_r->first = unpack_u64(&fields);
	head_r->size = unpack_u64(&fields);
	return unpack_end(&fields) && head_r->copy != 0 &&
			       head_r->first <= head_r->size
		       ? ERR_NONE
		       : ERR_SYNTAX;
}

#endif
