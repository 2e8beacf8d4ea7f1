/*
 * Bodies that can be read, although the store does not have them. body_read and
 * body_read_many find them. body_length, body_have, body_keep, body_check and
 * the sweep do not, so they never count as this node's copy.
 */
#ifndef STORE_BODY_FALLBACK_H
#define STORE_BODY_FALLBACK_H

#include "store/bodies/body.h"

/* Both may block. False: it does not have the body. */
struct body_fallback {
	/* All pieces are of one body. */
	bool (*read)(struct body_fallback *fallback, struct body_piece *pieces,
		     size_t count);
	bool (*length)(struct body_fallback *fallback,
		       const struct sha256 *hash, uint64_t *length_r);
	/* Drops all bodies, for a wipe. */
	void (*clear)(struct body_fallback *fallback);
};

/* NULL: none. One that is replaced must outlive the reads that have begun. */
void body_store_set_fallback(struct body_store *store,
			     struct body_fallback *fallback);

/* The headers of bodies that neither the store nor its fallback has. */
struct body_heads {
	/* May block. It completes the piece if that lies within a header. */
	void (*read)(struct body_heads *heads, struct body_piece *piece);
};

/* As body_store_set_fallback. */
void body_store_set_heads(struct body_store *store, struct body_heads *heads);

/* As body_length, but of any body that body_read finds whole. */
must_use enum err body_readable_length(struct body_store *store,
				       const struct sha256 *hash,
				       uint64_t *length_r);

#endif
