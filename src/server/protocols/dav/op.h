/*
 * What the storage operations share. Private to op*.c.
 *
 * op.c reads the directory and then runs the table of the request's kind.
 * An operation that meets a moving user or a changed name starts again.
 */
#ifndef SERVER_DAV_OP_H
#define SERVER_DAV_OP_H

#include "base/pack.h"
#include "cluster/access/collections.h"
#include "cluster/directory/mailboxes/collection.h"
#include "server/protocols/dav/dav_op.h"
#include "server/protocols/dav/op_tags.h"
#include "server/protocols/dav/op_view.h"
#include "server/protocols/dav/sandbox/calendar_call.h"
#include "server/protocols/dav/store_query.h"

#define DAV_DEFAULT_NAME SLICE_LIT("Default")

struct client;
struct dav_op;

/* A collection or a home set. Slices are in the request's arena. */
struct dav_found {
	struct slice owner; /* as stored */
	uint64_t owner_id;
	bool is_own;       /* the caller is its owner, or acts as that */
	struct slice name; /* internal */
	uint32_t group;
	struct permit permit;
	bool is_permitted; /* dav_found_needs has passed */
	/* if it exists */
	struct mailgroup_target target;
	uint64_t incarnation;
	struct dav_view view;
};

struct dav_op_kind {
	size_t size; /* of a struct that begins with struct dav_op */
	/*
	 * Reads the directory, on the loop. It returns an error, or `table`
	 * runs after the transaction has ended. Both may run again.
	 */
	enum err (*look)(struct dav_op *op, struct store_txn *txn);
	const struct flow_table *table;
	void (*fini)(struct dav_op *op); /* may be NULL */
};

struct dav_op {
	const struct dav_op_kind *kind;
	const struct dav_caller *caller;
	struct actor actor; /* the caller */
	struct node *node;
	struct dav_ask *ask;
	struct arena *arena;    /* the request's */
	struct dav_found found; /* of `ask->place` */
	bool partly_done; /* an error now means that the outcome is unknown */

	struct flow flow; /* its owner is this op */
	struct query query;
	struct dav_shared *shared; /* of op_shared.c; may be NULL */

	/* of schedule/op_schedule.h */
	bool schedules;
	bool may_be_meeting;  /* itip_may_schedule of a PUT's data */
	bool is_altered;      /* what is stored differs from what was sent */
	struct slice written; /* the result of the command */

	/* private to op.c */
	dav_op_done *done;
	void *owner;
	struct slice missing; /* a default collection that is to be created */
	unsigned defaults_tried;
	unsigned looks; /* at the directory so far */
};

#define DAV_ASK_OF(op, type) container_of((op)->ask, struct dav_ask_##type, ask)

extern const struct dav_op_kind dav_op_home, dav_op_collection, dav_op_quota,
	dav_op_get, dav_op_list, dav_op_changes, dav_op_free_busy,
	dav_op_availability, dav_op_put, dav_op_delete, dav_op_copy,
	dav_op_create, dav_op_destroy, dav_op_rename, dav_op_set_properties,
	dav_op_set_acl;

/* ---- op.c ---- */

/* Sets the refusal and the reason, which may be NULL. Returns `err`. */
enum err dav_op_refuse(struct dav_op *op, enum err err,
		       enum dav_refusal refusal, const char *why);

/* Gives the reason if `err` is that of a failed job. Returns `err`. */
enum err dav_op_explain_job(struct dav_op *op, enum err err);

/* Waits of the op's flow, within its user's share of the workers. */
must_use struct flow_next dav_op_on_worker(struct dav_op *op, flow_work *work,
					   unsigned next);
must_use struct flow_next
dav_op_read_on_worker(struct dav_op *op, flow_reader *reader, unsigned next);

/* `next` finds the answer in `op->query`. */
must_use struct flow_next dav_op_query(struct dav_op *op, uint32_t group,
				       const struct store_request *request,
				       unsigned next);

/* ---- op_write.c ---- */

/* Reads a resource of the request's place; `step` calls dav_op_decode_row. */
must_use struct flow_next dav_op_read_row(struct dav_op *op, struct slice name,
					  bool with_data, unsigned step);
must_use enum err dav_op_decode_row(const struct dav_op *op,
				    struct store_item *item_r);

must_use enum err dav_check_name(struct dav_op *op, struct slice name);

/* On a worker. It may replace `*data` with a repaired text in the arena. */
must_use enum err dav_check_data(struct dav_op *op, struct slice *data,
				 struct calendar_summary *summary_r);

/* ---- op_collection.c ---- */

/* On a worker. */
must_use enum err dav_check_timezone(struct dav_op *op, struct slice text);

/* NULL for an admin command, which has its own line in the log. */
const struct client *dav_op_client(const struct dav_op *op);

/* ---- op_home.c: the results are in the arena ---- */

struct dav_ace *dav_aces_of(struct arena *arena, struct slice acl,
			    size_t *count_r);

/* The reverse of dav_mailbox_name. */
struct dav_place dav_place_of(struct arena *arena, struct slice mailbox);

/* ---- op_find.c ---- */

/* The user whose view the request has: an admin command has the owner's. */
struct access dav_op_access(const struct dav_op *op, struct store_txn *txn);

/* Fills in what does not depend on the collection's existence. */
must_use enum err dav_find_owner(struct dav_op *op, struct store_txn *txn,
				 const struct dav_place *place,
				 struct dav_found *found_r);

/* Fills in the rest from the collection's record, but for the quota. */
void dav_found_take(const struct dav_op *op, struct store_txn *txn,
		    const struct directory_mailbox *mailbox,
		    struct dav_found *found);

/* No request changes anything before this has passed for `op->found`. */
must_use enum err dav_found_needs(struct dav_found *found, enum action action);

/* The collection or home set, if the caller may do that with it. */
must_use enum err dav_find(struct dav_op *op, struct store_txn *txn,
			   const struct dav_place *place, enum action action,
			   struct dav_found *found_r);

/* The same for `ask->place` into `op->found`, but never a home set. */
must_use enum err dav_op_find(struct dav_op *op, struct store_txn *txn,
			      enum action action);

/* Bit n: the collection takes objects of kind n. */
uint8_t dav_kinds_of(struct store_txn *txn, uint64_t mailbox);

/* The scheduling inbox, whose messages are in the home set's mailbox. */
static inline bool dav_is_inbox(const struct dav_place *place)
{
	return place->kind == DAV_CALENDAR &&
	       slice_eq(place->name, SLICE_LIT(DAV_INBOX));
}

/* Whether a resource that is deleted in `ask->place` can be brought back. */
bool dav_keeps_deleted(const struct dav_op *op);

/* The internal name of a collection, in the arena. */
struct slice dav_mailbox_name(struct dav_op *op, struct slice owner,
			      enum dav_kind kind, struct slice name);

#endif
