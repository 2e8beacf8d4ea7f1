/*
 * What the admin commands for calendars and address books share. Each has the
 * arguments "user" and, but for the lists, "name". With "as_user_id" it has
 * only that user's rights.
 */
#ifndef SERVER_ADMIN_DAV_ADMIN_DAV_H
#define SERVER_ADMIN_DAV_ADMIN_DAV_H

#include "server/admin/admin_call.h"
#include "server/protocols/dav/dav_op.h"

#define DELETED_LISTED_MAX 5000 /* entries that one answer describes */

/* The first member of a call's state. */
struct admin_dav {
	struct dav_caller caller;
	struct dav_place place;
	struct arena arena;
	const char *verb; /* for errors: "create" */
	struct dav_ask *ask;
	admin_step *next;
	void (*describe)(struct admin_call *call,
			 const struct directory_mailbox *mailbox);
};

/* Allocates `size` zeroed bytes of state. NULL: the call has failed. */
void *admin_dav_begin(struct admin_call *call, size_t size, const char *verb,
		      bool named);

/* call->fini, unless the command has one that ends by calling it. */
admin_step admin_dav_fini;

/* A zeroed request of `size` bytes about the call's place. */
void *admin_dav_ask(struct admin_call *call, enum dav_ask_kind kind,
		    size_t size);

/* Runs the newest request, and goes on at `next` whatever its result. */
void admin_dav_run(struct admin_call *call, admin_step *next);

/* If the request has failed, so has the call, and the result is true. */
bool admin_dav_failed(struct admin_call *call, const struct dav_ask *ask);

/* Describes the change of a collection, with call->txn. */
typedef void admin_dav_describe_change(struct admin_call *call,
				       const struct directory_mailbox *mailbox);

/* Ends a preview. It runs no request, as those create default collections. */
void admin_dav_preview(struct admin_call *call,
		       admin_dav_describe_change *describe);

/* Ends the call with the error of the newest request, or an empty result. */
admin_step admin_dav_finish;

#endif
