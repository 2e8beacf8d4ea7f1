/*
 * Uploads of an APPEND: op_append.c.
 */
#ifndef SERVER_OP_APPEND_H
#define SERVER_OP_APPEND_H

#include "server/mail/mailbox/mail_access.h"

/* As in struct imap_port; `by_id` is as in struct imap_ask. */
must_use enum err append_upload_begin(struct mail_handle *handle,
				      struct slice name, uint64_t by_id,
				      uint64_t size,
				      struct imap_upload **upload_r);
bool append_upload_add(struct imap_upload *upload, struct slice octets);
void append_upload_abort(struct mail_handle *handle,
			 struct imap_upload *upload);

/* The session goes while an APPEND is being uploaded: nothing was proposed. */
void append_abandon(struct mail_handle *handle);

#endif
