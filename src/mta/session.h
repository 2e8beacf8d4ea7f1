/*
 * A session in which an MTA asks about users, one request at a time. Pure;
 * server/protocols/mta drives it. The protocols (dovecot_auth.h, policy.h,
 * socketmap.h) make the sessions, and name the type of their requests.
 */
#ifndef MTA_SESSION_H
#define MTA_SESSION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

/*
 * Asks the driver, which answers later, never inside this call. The request
 * stays valid until then.
 */
typedef void mta_ask(void *owner, void *request);

enum mta_wait {
	MTA_WAIT_CLIENT, /* closes at the deadline */
	MTA_WAIT_DRIVER, /* a request is under way */
	MTA_WAIT_DELAY,  /* holds a reply back until the deadline */
};

/* The first member of a protocol's state. */
struct mta_session {
	struct buf out;    /* the driver sends it, and drops what it has sent */
	const char *error; /* static, if the client has broken the protocol */
	void *owner;
	enum mta_wait wait;
	bool stopped; /* it takes no more input; the driver may set it */

	/* private */
	const struct mta_protocol *protocol;
	mta_ask *ask;
	uint64_t idle_timeout_ms;
	uint64_t deadline_ms;
};

struct mta_protocol {
	size_t size; /* of its state, which is zeroed at first */
	/* When it is stopped, a request under way gets no reply. */
	bool closes_at_once;
	/* Takes at least one byte, and no more than the rest of a request. */
	size_t (*take)(struct mta_session *session, uint64_t now_ms,
		       struct slice in);
	void (*answered)(struct mta_session *session, uint64_t now_ms);
	void (*delayed)(
		struct mta_session *session); /* NULL: it never delays */
	void (*fini)(struct mta_session *session);
};

/* ---- for the driver ---- */

/* No request is under way. Wipes secrets; *sessionp becomes NULL. */
void mta_session_free(struct mta_session **sessionp);

/* Returns how many bytes it has taken. */
size_t mta_session_feed(struct mta_session *session, uint64_t now_ms,
			struct slice in);
bool mta_session_wants_input(const struct mta_session *session);

/* The driver has filled in the answer; also due after it has stopped. */
void mta_session_answer(struct mta_session *session, uint64_t now_ms);

/* Does what is due. Returns when to call again; UINT64_MAX: no need. */
uint64_t mta_session_tick(struct mta_session *session, uint64_t now_ms);

/* Close the connection once the output is sent. */
bool mta_session_closing(const struct mta_session *session);

/* ---- for the protocols ---- */

struct mta_session *mta_session_new(const struct mta_protocol *protocol,
				    uint64_t idle_timeout_ms, mta_ask *ask,
				    void *owner, uint64_t now_ms);

/* Starts the idle time anew. */
void mta_session_touch(struct mta_session *session, uint64_t now_ms);

/* `answered` follows. */
void mta_session_ask(struct mta_session *session, void *request);

/* `delayed` follows at that time, unless it is stopped. */
void mta_session_delay(struct mta_session *session, uint64_t until_ms);

/* Stops, as the client has broken the protocol. */
void mta_session_refuse(struct mta_session *session, const char *error);

#endif
