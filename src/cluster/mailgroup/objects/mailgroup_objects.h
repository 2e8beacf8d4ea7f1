/*
 * Which bodies of a mail group are stored in objects, and where. A body with a
 * place is "placed": no replica needs a copy of it.
 *
 * Queries for any transaction. The commands are in objects_command.h, and the
 * design is in docs/design/buckets/objects.md.
 */
#ifndef CLUSTER_MAILGROUP_OBJECTS_H
#define CLUSTER_MAILGROUP_OBJECTS_H

#include <string.h>

#include "cluster/mailgroup/mailgroup.h"

#define OBJECT_RANDOM_SIZE 16

/* Never reused. All zeroes is no object. */
struct object_id {
	uint64_t owner; /* a digest of the cluster's id and era */
	uint8_t random[OBJECT_RANDOM_SIZE];
};

/* The order of mailgroup_object_next. */
static inline int object_id_cmp(const struct object_id *a,
				const struct object_id *b)
{
	if (a->owner != b->owner)
		return a->owner < b->owner ? -1 : 1;
	return memcmp(a->random, b->random, sizeof(a->random));
}

static inline bool object_id_eq(const struct object_id *a,
				const struct object_id *b)
{
	return object_id_cmp(a, b) == 0;
}

static inline bool object_id_is_none(const struct object_id *id)
{
	return object_id_eq(id, &(const struct object_id){ 0 });
}

/* After a move, two groups may list one object. Each counts its own bodies. */
struct mailgroup_object {
	struct object_id id;
	uint64_t key;  /* the fingerprint of the key that encrypts it */
	uint64_t size; /* 0 until its first PLACE */
	/* Of the records to whose bodies a message refers. */
	uint64_t live_bytes;
	uint64_t live_bodies;
	uint64_t dead_since_ms; /* while `live_bodies` is 0 */
};

/* One record of an object. */
struct mailgroup_place {
	struct sha256 hash;
	struct object_id object;
	uint64_t offset;
	uint64_t length; /* as stored */
	uint64_t head;   /* its number, or 0; only from mailgroup_place_find */
};

/* Sums over all objects of the group. */
struct mailgroup_object_totals {
	uint64_t objects;
	uint64_t bytes;
	uint64_t live_bytes;
	uint64_t live_bodies;
	uint64_t forgets; /* rises whenever the group stops listing an object */
};

/* One read. All zeroes in a group that has never listed an object. */
struct mailgroup_object_totals mailgroup_object_totals(struct store_txn *txn);

/* ---- bodies ---- */

/* False: the body is not placed. A place may outlive its last message. */
bool mailgroup_place_find(struct store_txn *txn, const struct sha256 *hash,
			  struct mailgroup_place *place_r);

/*
 * May this replica do without a copy? Two tables must agree, so that one
 * outdated page cannot cost a body.
 */
bool mailgroup_is_placed(struct store_txn *txn, const struct sha256 *hash);

/* Its head (store/objects/object_head.h), kept in `head`. Empty: none. */
struct slice mailgroup_head_read(struct store_txn *txn,
				 const struct sha256 *hash, struct buf *head);

/* As mailgroup_bodies, but it passes over the rows of placed bodies. */
bool mailgroup_local_bodies(struct store_txn *txn,
			    struct mailgroup_body_position *position,
			    unsigned rows, mailgroup_body *each, void *arg);

/* For other walks: pass mailgroup_if_local, and this as its argument. */
struct mailgroup_local_filter {
	struct store_txn *txn;
	mailgroup_body *each;
	void *arg;
};

/* Calls the filter's `each` unless the body is placed. */
void mailgroup_if_local(void *filter, const struct sha256 *hash,
			uint64_t mailbox, uint32_t uid);

/* Does a message refer to the body? Needs the reference index. */
bool mailgroup_body_is_live(struct store_txn *txn, const struct sha256 *hash);

/*
 * Calls `each` for up to `max` messages with this body, and returns how many.
 * `each` may be NULL. Needs the reference index.
 */
size_t mailgroup_body_messages(struct store_txn *txn, const struct sha256 *hash,
			       size_t max, mailgroup_body *each, void *arg);

/* ---- objects ---- */

/* False: the group does not list it. */
bool mailgroup_object_find(struct store_txn *txn, const struct object_id *id,
			   struct mailgroup_object *object_r);

/*
 * The first object above `after`, which may be `&object_r->id`; all zeroes give
 * the first. False: none. A page that hides rows fails the transaction.
 */
bool mailgroup_object_next(struct store_txn *txn, const struct object_id *after,
			   struct mailgroup_object *object_r);

/*
 * The object's first record at or after `offset`, live or not. False: none.
 * Continue at `place_r->offset + 1`.
 */
bool mailgroup_place_next(struct store_txn *txn, const struct object_id *id,
			  uint64_t offset, struct mailgroup_place *place_r);

#endif
