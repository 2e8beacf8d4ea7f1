/*
 * Names a message for an operator: by user, folder and UID.
 */
#ifndef SERVER_MAIL_QUERY_MESSAGE_NAME_H
#define SERVER_MAIL_QUERY_MESSAGE_NAME_H

#include <jansson.h>

#include "node/core/node.h"

/*
 * Appends `user ann, folder "Sent", UID 7` to `text`. Sets "uid" in `item`,
 * and where they apply "mailbox", "user", "folder" and "expunged". On a worker.
 */
void message_name(const struct node *node, uint64_t mailbox, uint32_t uid,
		  json_t *item, struct buf *text);

#endif
