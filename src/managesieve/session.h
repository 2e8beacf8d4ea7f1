/*
 * A ManageSieve session (RFC 5804). It is driven as a conversation, and its
 * port answers the requests below.
 */
#ifndef MANAGESIEVE_SESSION_H
#define MANAGESIEVE_SESSION_H

#include "auth/conversation.h"
#include "base/arena.h"

enum managesieve_request_kind {
	MANAGESIEVE_LIST,
	MANAGESIEVE_GET,      /* `name`; the answer is `text` */
	MANAGESIEVE_PUT,      /* `name` and `text`, if that compiles */
	MANAGESIEVE_CHECK,    /* `text` */
	MANAGESIEVE_SPACE,    /* `name` and `size` */
	MANAGESIEVE_DELETE,   /* `name` */
	MANAGESIEVE_RENAME,   /* `name` to `text` */
	MANAGESIEVE_ACTIVATE, /* `name`, or none if that is empty */
};

struct managesieve_listed {
	struct slice name;
	bool active;
};

/* It belongs to the session, and lives until the answer. */
struct managesieve_request {
	enum managesieve_request_kind kind;
	struct slice name; /* any bytes */
	struct slice text;
	uint64_t size;
	struct arena *arena; /* for the answer */

	/*
	 * The answer. These errors have response codes: NOTFOUND, EXISTS, INUSE
	 * (it is active), TOO_BIG, LIMIT (too many scripts) and OVERQUOTA.
	 * SYNTAX and INVALID have none, and others are temporary. After an
	 * unknown outcome the connection is closed.
	 */
	enum err err;
	const char *why; /* of an error; UTF-8 */
	struct managesieve_listed *scripts;
	size_t count;
};

/* What capabilities report. The port may change it at any time. */
struct managesieve_facts {
	const struct buf *owner; /* the user, after the login */
	unsigned redirects_max;
};

/* Writes the greeting. `facts` must outlive the session. */
struct conversation *
managesieve_session_new(struct conversation_port *port,
			const struct conversation_config *config,
			const struct conversation_transport *transport,
			const struct managesieve_facts *facts, uint64_t now_ms);

#endif
