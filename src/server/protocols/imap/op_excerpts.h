/*
 * IMAP_ASK_EXCERPTS.
 */
#ifndef SERVER_IMAP_OP_EXCERPTS_H
#define SERVER_IMAP_OP_EXCERPTS_H

#include "server/mail/mailbox/imap_op.h"

extern const struct imap_op_type op_excerpts;

#endif
