/*
 * Drives a conversation (auth/conversation.h) as the session of a dialog: TLS,
 * the login, the log, and the relay for users of foreign backends. A protocol's
 * link embeds it and answers the protocol's own requests.
 */
#ifndef SERVER_CONVERSATION_DRIVER_H
#define SERVER_CONVERSATION_DRIVER_H

#include "auth/conversation.h"
#include "node/settings/settings.h"
#include "server/core/conn/dialog.h"
#include "server/accounts/login/login.h"

struct backend_relay;

/* Zeroed, and filled by driver_init. */
struct driver {
	struct conversation_port port;
	struct dialog *dialog; /* its session is the conversation */
	struct login *login;
	/* A user of this cluster has logged in. May be NULL. */
	void (*logged_in)(struct driver *driver, const struct login_user *user);
	struct backend_relay *relay;

	/* private */
	enum err checked;
	const struct auth_keys *keys;
};

/* `login` is initialized. The link sets port.ask and `logged_in`. */
void driver_init(struct driver *driver, struct dialog *dialog,
		 struct login *login);

/*
 * For the dialog's `up`. True: the link must make the session with these
 * arguments. False: it exists, and has been told that TLS is up.
 */
struct driver_start {
	struct conversation_config config;
	struct conversation_transport transport;
	struct io_tls_info tls; /* `transport` borrows from it */
};
must_use bool driver_up(struct driver *driver, enum settings_sasl protocol,
			uint64_t now_ms, struct driver_start *start_r);

/* Answers the protocol's request, late. The link may be gone after it. */
void driver_answer(struct driver *driver);

/* The functions of a struct dialog_core, apart from `up` and `ended`. */
#define DRIVER_CORE                                                          \
	.feed = driver_feed, .wants_input = driver_wants_input,              \
	.answer = driver_answered, .sent = driver_sent, .tick = driver_tick, \
	.output = driver_output, .closing = driver_closing,                  \
	.busy = driver_busy, .shutdown = driver_shutdown, .end = driver_end, \
	.memory = driver_memory, .review = driver_review,                    \
	.backend = driver_backend, .free = driver_free

/* Each is described in dialog.h. */
size_t driver_feed(void *session, uint64_t now_ms, struct slice in);
bool driver_wants_input(const void *session);
void driver_answered(void *session, uint64_t now_ms, void *what);
void driver_sent(void *session, uint64_t now_ms);
uint64_t driver_tick(void *session, uint64_t now_ms);
struct buf *driver_output(void *session);
bool driver_closing(const void *session);
bool driver_busy(const void *session);
void driver_shutdown(void *session, uint64_t now_ms, const char *why);
void driver_end(void *session, uint64_t now_ms, const char *why);
size_t driver_memory(const void *session);
void driver_review(struct dialog *dialog);
struct slice driver_backend(const void *session);
void driver_free(void *session);

#endif
