/*
 * The mailboxes that a request of `unexpunge` selects. It reads the arguments
 * "user" and "name", or with "all" the pattern "mailbox". On a worker.
 */
#ifndef SERVER_HELPDESK_KEPT_BOXES_H
#define SERVER_HELPDESK_KEPT_BOXES_H

#include "cluster/mailgroup/mailgroup_command.h"
#include "server/admin/helpdesk/kept_search.h"

struct kept_box {
	struct slice name;
	struct slice user;   /* with "all": its owner, unless it is shared */
	struct slice folder; /* and the name that the owner sees */
	uint32_t group;
	struct mailgroup_target target;
	uint64_t deleted;       /* its id in `mailbox deleted`; 0: it exists */
	uint64_t expires_in_ms; /* a message that is added now; 0: never */
	bool is_on_hold;        /* its owner is */

	/* for the caller */
	uint32_t last;     /* later expunges are left alone; 0: not yet known */
	uint64_t messages; /* done */
	uint64_t bytes;
};

/* Zero it and set the first fields. */
struct kept_boxes {
	const struct admin_call *call;
	/* Who asks on the account page; empty for an administrator. */
	struct slice owner;
	const struct kept_search *found; /* with "all"; else NULL */

	uint64_t excluded; /* a result, as in selection.h */

	/* private */
	struct arena arena;
	struct buf boxes;
};

/* They are sorted by name. */
void kept_boxes_read(struct kept_boxes *boxes, struct store_txn *directory);

static inline size_t kept_boxes_count(const struct kept_boxes *boxes)
{
	return boxes->boxes.len / sizeof(struct kept_box);
}

static inline struct kept_box *kept_boxes_at(const struct kept_boxes *boxes,
					     size_t n)
{
	return (struct kept_box *)(void *)boxes->boxes.data + n;
}

/* An object with its internal name and, where they apply, user and folder. */
json_t *kept_box_json(const struct kept_boxes *boxes,
		      const struct kept_box *box);

void kept_boxes_fini(struct kept_boxes *boxes);

#endif
