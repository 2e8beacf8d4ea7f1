/*
 * The switch of scheduling, and which users are rooms (schedule.h).
 */
#include "server/protocols/dav/schedule/schedule.h"

#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/mailboxes/collection.h"
#include "cluster/mailgroup/schedule/schedule_command.h"
#include "node/core/node.h"

bool schedule_is_on(const struct node *node)
{
	return node->settings->scheduling.enabled;
}

struct slice schedule_user_type(struct store_txn *txn, struct slice user)
{
	struct directory_mailbox home;
	struct buf name = { 0 };
	struct slice type;
	bool found;

	collection_add_mailbox(user, NAMES_CALENDAR, SLICE_NONE, &name);
	found = directory_mailbox_find(txn, buf_slice(&name), &home) &&
		annotation_find(txn, home.id, ANNOTATION_SHARED,
				SLICE_LIT(SCHEDULE_USER_TYPE), &type);
	buf_fini(&name);
	return found ? type : SLICE_NONE;
}
