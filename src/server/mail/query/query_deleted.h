/*
 * The messages of a mailbox that have \Deleted, in pages by rising UID.
 *
 * ERR_GONE, ERR_MOVED: the mailbox takes no commands in this group.
 */
#ifndef SERVER_QUERY_QUERY_DELETED_H
#define SERVER_QUERY_QUERY_DELETED_H

#include "base/uidset.h"
#include "server/mail/query/query.h"

extern const struct query_handler deleted_query;

struct deleted_page {
	uint64_t applied;   /* log index of the replica that was read */
	uint32_t next;      /* `from` of the next page; 0: this is the last */
	struct uidset uids; /* the caller frees it, also after an error */
};

/* `from` is 1 for the first page. */
void deleted_query_request(uint64_t mailbox, uint32_t from, struct buf *out);

must_use enum err deleted_query_page(struct slice answer,
				     struct deleted_page *page_r);

#endif
