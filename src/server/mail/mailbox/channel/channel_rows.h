/*
 * Reads the rows of a mailbox from another node, without a session. It uses a
 * channel, so it also works with releases below feature level 7, which answer
 * no queries.
 */
#ifndef SERVER_MAILBOX_CHANNEL_ROWS_H
#define SERVER_MAILBOX_CHANNEL_ROWS_H

#include "imap/request/ask.h"
#include "node/flow/flow.h"

/* Takes a page of IMAP_ROWS_FIXED. The pages come in the order of their UIDs.
 */
typedef void channel_rows_page(struct flow *flow,
			       const struct imap_ask_rows *page);

/*
 * Waits until `take` has had all rows from the UID `from` on. ERR_DENIED: a
 * channel needs a user who may read the mailbox, and none was found. After
 * ERR_MOVED and ERR_UNAVAILABLE, some pages may have been taken.
 */
must_use struct flow_next channel_rows_read(struct flow *flow, uint64_t mailbox,
					    uint32_t from,
					    channel_rows_page *take,
					    unsigned next);

#endif
