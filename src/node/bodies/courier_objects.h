/*
 * How the courier gets bodies that are placed in objects
 * (docs/design/buckets/reads.md). node/objects fills this port.
 */
#ifndef NODE_COURIER_OBJECTS_H
#define NODE_COURIER_OBJECTS_H

#include "node/bodies/courier.h"

/* What this node's replica of a group says of a body. */
enum placement {
	PLACEMENT_NEVER,   /* there is no replica, or objects are not used */
	PLACEMENT_NOT_YET, /* it has no place, but the replica may be behind */
	PLACEMENT_PLACED,
};

struct placed_read;

typedef void placed_read_done(struct placed_read *read);

/* Brings one body into the cache, where body_read finds it for a while. */
struct placed_read {
	/* set by the caller */
	void *owner;
	uint32_t group;
	struct sha256 hash;
	bool refresh; /* take a read index first */

	/*
	 * ERR_NOTFOUND      the body is not placed
	 * ERR_MISSING_BODY  the store says that its object is absent
	 * ERR_CORRUPT       its record is altered
	 * ERR_IO            the store is down or slow
	 * ERR_UNAVAILABLE   this node lacks the setting, the key, the access,
	 *                   a current replica or disk space
	 */
	enum err err;
};

struct courier_objects {
	/* On a worker. */
	enum placement (*look)(struct courier_objects *objects, uint32_t group,
			       const struct sha256 *hash);
	/* On the courier's loop, as `done`, which runs once and later. */
	void (*read)(struct courier_objects *objects, struct placed_read *read,
		     placed_read_done *done);
	bool has_bucket; /* the node has the setting `objects` */
};

/* Right after courier_new. */
void courier_use_objects(struct courier *courier,
			 struct courier_objects *objects);

#endif
