/*
 * How the steps of an admin call read a mail group, from any node.
 */
#ifndef SERVER_ADMIN_ADMIN_MAIL_H
#define SERVER_ADMIN_ADMIN_MAIL_H

#include "cluster/directory/directory.h"
#include "server/admin/admin_call.h"
#include "server/mail/query/query.h"

/* A query whose request and answer are JSON. Zero it, and set the handler. */
struct admin_mail {
	struct query query;
	json_t *answer;
};

void admin_mail_fini(struct admin_mail *mail);

/* Takes `request`, which may be NULL. If it succeeds, it sets the answer. */
must_use struct flow_next admin_mail_read(struct flow *flow,
					  struct admin_mail *mail,
					  uint32_t group, json_t *request,
					  unsigned next);

/* For handlers: appends the text of `value`, and takes it. */
void admin_mail_encode(json_t *value, struct buf *out);

/* Finds a mailbox again after ERR_MOVED. ERR_GONE: it was deleted. */
must_use enum err admin_mail_locate(struct store_txn *directory,
				    uint64_t mailbox, uint32_t *group_r);

#endif
