/*
 * The JSON objects that help-desk commands list. Any thread.
 */
#ifndef SERVER_HELPDESK_ITEMS_H
#define SERVER_HELPDESK_ITEMS_H

#include <jansson.h>

#include "imap/request/ask.h"
#include "server/admin/helpdesk/selection.h"

/* Its internal name, its title and, unless it is shared, its user and folder.
 */
json_t *helpdesk_mailbox_item(const struct selected *selected);

/* The same with a number of messages, and with their UIDs unless NULL. */
json_t *helpdesk_count_item(const struct selected *selected, uint64_t count,
			    const struct uidset *uids);

/* The same with a piece of a message, in base64. */
json_t *helpdesk_piece_item(const struct selected *selected,
			    const struct imap_row *row,
			    const struct imap_read_piece *piece);

/* Appends a description of each row to `items`. It waits for the sandbox. */
void helpdesk_add_messages(const struct selected *selected,
			   const struct imap_ask_rows *rows, json_t *items);

/*
 * Takes the next of the messages' keys, which are separated by commas, off
 * `keys`. False: it is malformed.
 */
bool helpdesk_next_key(struct slice *keys, uint64_t *mailbox_r,
		       uint32_t *uid_r);

#endif
