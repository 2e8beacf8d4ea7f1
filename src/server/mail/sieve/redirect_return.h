/*
 * Stores a redirect or a bounce that cannot be sent in its user's INBOX,
 * whatever the quota. A repetition stores no second copy. On the main loop.
 */
#ifndef SERVER_SIEVE_REDIRECT_RETURN_H
#define SERVER_SIEVE_REDIRECT_RETURN_H

#include "cluster/mailgroup/mailgroup_outbox.h"
#include "node/core/node.h"
#include "server/mail/mailbox/mail_save.h"

struct redirect_return;

typedef void redirect_return_done(struct redirect_return *op);

/* The caller's storage, until `done` has run. */
struct redirect_return {
	/* set by the caller */
	struct node *node;
	void *owner;
	uint32_t group; /* of the queue */
	const struct outbox_entry *entry;
	struct sha256 body;

	/* ERR_NOTFOUND: the user was removed. After others, try again later. */
	enum err err;

	/* private */
	redirect_return_done *done;
	struct mailgroup_delivery delivery;
	uint32_t inbox_group;
	struct flow flow;
	struct save *save;
	struct save_body *text; /* of a bounce */
};

/* `done` runs once, never inside this call. */
void redirect_return_start(struct redirect_return *op,
			   redirect_return_done *done);

#endif
