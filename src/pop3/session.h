/*
 * A POP3 session (RFC 1939, 2449, 2595, 3206, 5034). It is driven as a
 * conversation, and its port answers the requests below.
 *
 * It works on the list of messages that INBOX had at the login, and does not
 * lock the mailbox.
 */
#ifndef POP3_SESSION_H
#define POP3_SESSION_H

#include "auth/conversation.h"
#include "base/uidset.h"
#include "pop3/maildrop.h"

#define POP3_READ_MAX (128 * 1024) /* bytes of one POP3_READ */

enum pop3_request_kind {
	POP3_OPEN,   /* fill `maildrop`. ERR_NOTFOUND, ERR_DENIED, ERR_LIMIT */
	POP3_READ,   /* `len` bytes of `message` from `offset`, as `bytes` */
	POP3_DELETE, /* expunge `uids` */
	POP3_MARK,   /* `uids` were retrieved; its outcome is ignored */
};

/* It belongs to the session, and lives until the answer. */
struct pop3_request {
	enum pop3_request_kind kind;
	struct pop3_maildrop *maildrop;
	const struct pop3_message *message;
	uint32_t offset;
	uint32_t len;
	bool header_only; /* the port may lower `len` to the header's end */
	const struct uidset *uids;

	/* The answer. After an unknown outcome the connection is closed. */
	enum err err;
	struct slice bytes; /* borrowed for conversation_answer */
};

/* Writes the greeting. */
struct conversation *
pop3_session_new(struct conversation_port *port,
		 const struct conversation_config *config,
		 const struct conversation_transport *transport,
		 uint64_t now_ms);

#endif
