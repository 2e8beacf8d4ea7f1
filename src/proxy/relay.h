/*
 * The relay: passes one logged-in IMAP session between a client and a foreign
 * backend. No I/O and no clock; the driver is
 * server/protocols/imap/imap_relay.c.
 *
 * Bytes pass unchanged, and literals are streamed. The relay follows commands,
 * responses and literals in both directions, so it knows where it may stop,
 * what it may say when the backend fails, and the state that a local session
 * needs to continue (docs/design/relay.md).
 */
#ifndef PROXY_RELAY_H
#define PROXY_RELAY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "imap/session/session.h"

/* Commands of one client that await their replies; more wait unread. */
#define RELAY_PENDING_MAX 256

/* Bytes of a tag. Dovecot takes no longer ones. */
#define RELAY_TAG_MAX 64

/* Bytes of a response that the relay must read whole, such as CAPABILITY. */
#define RELAY_RESPONSE_MAX (64 * 1024)

/* A backend that owes a reply and sends nothing for this long has failed. */
#define RELAY_SILENCE_MS (120 * 1000)

/* Shared by all relays; must outlive them. */
struct relay_config {
	const struct imap_config *imap; /* timeouts, and the local namespace */
	uint32_t stall_ms;              /* for the rest of a begun command */
	uint32_t silence_ms;
};

struct relay_port {
	/*
	 * A command is about to be sent. False: the relay takes no input until
	 * relay_unblock, and asks again then. May call relay_move or relay_end.
	 */
	bool (*admit)(struct relay_port *port);

	/* For the log, as in struct imap_port. */
	void (*finished)(struct relay_port *port,
			 const struct command_report *report);
	void (*bye)(struct relay_port *port, const char *why);

	/* As in struct imap_port: only the client's side is compressed. */
	bool (*reserve_compression)(struct relay_port *port);
	void (*compress)(struct relay_port *port);

	/* As in struct imap_port. Both or neither may be NULL. */
	bool (*is_traced)(struct relay_port *port);
	void (*trace)(struct relay_port *port, struct slice line);
};

struct relay;

/*
 * Starts with the OK for the client's login command, whose tag is `tag`.
 * `capabilities` are the backend's, separated by spaces.
 */
struct relay *relay_new(const struct relay_config *config,
			struct relay_port *port, struct slice tag,
			struct slice capabilities, uint64_t now_ms);
void relay_free(struct relay **relayp);

/*
 * Appends the capabilities that work through a relay, each after a space, and
 * the relay's own.
 */
void relay_filter_capabilities(struct slice words, struct buf *out);

/* ---- writes to mailboxes that move without this session's user ---- */

enum relay_verdict {
	RELAY_GO,
	RELAY_WAIT,  /* until relay_unblock */
	RELAY_MOVED, /* the backend has only an old copy */
};

/*
 * Called after `admit` for each mailbox that a command `writes`, and for the
 * one that a SELECT opens. `mailbox` is the backend's name, in UTF-8. An old
 * copy opens read-only, and a write to it gets NO.
 */
typedef enum relay_verdict relay_fence(struct relay_port *port,
				       struct slice mailbox, bool writes);

/* Without a fence, every admitted command is sent. */
void relay_set_fence(struct relay *relay, relay_fence *fence);

/* ---- bytes ---- */

/* Takes a prefix of `in` and returns its length. */
size_t relay_from_client(struct relay *relay, uint64_t now_ms, struct slice in);
bool relay_wants_input(const struct relay *relay);

/* Takes all of `in`. The driver stops reading while the client is behind. */
void relay_from_backend(struct relay *relay, uint64_t now_ms, struct slice in);

/* The driver sends these and empties them. */
struct buf *relay_to_client(struct relay *relay);
struct buf *relay_to_backend(struct relay *relay);

/* ---- state ---- */

/* A command other than a running IDLE awaits its reply. */
bool relay_is_working(const struct relay *relay);

/* `admit` has returned false, and the command still waits. */
bool relay_is_blocked(const struct relay *relay);

/* May what it has for the client end within a response? */
bool relay_is_in_response(const struct relay *relay);

/* Send what is left for the client, then close both connections. */
bool relay_closing(const struct relay *relay);

/* Bytes that it holds of the client's commands. */
size_t relay_memory(const struct relay *relay);

/* ---- events ---- */

/* With `refuse`, the waiting command gets NO [UNAVAILABLE] and is not sent. */
void relay_unblock(struct relay *relay, bool refuse);

/*
 * Checks the deadlines and returns the next one (UINT64_MAX: none). The time in
 * which the driver does not read the backend (`paused`) is not its silence.
 */
uint64_t relay_tick(struct relay *relay, uint64_t now_ms, bool paused);

/*
 * The backend's connection has ended. Commands that only read or were not sent
 * whole get NO [UNAVAILABLE]; others get no reply. Inside a response nothing is
 * added.
 */
void relay_backend_lost(struct relay *relay);

/* Sends no more commands, and says BYE after the last reply. `why`: static. */
void relay_shutdown(struct relay *relay, const char *why);

/* Closes now, with a BYE unless a response is half sent. */
void relay_end(struct relay *relay, const char *why);

/* ---- moving to the local store ---- */

/*
 * The user lives in this cluster now. After the last reply, the relay reads the
 * client's view from the backend. If the session cannot continue locally, the
 * client gets a BYE between two commands.
 */
void relay_move(struct relay *relay);

/*
 * True once the local session can start. `resume_r` borrows from the relay,
 * which sends nothing more.
 */
bool relay_has_moved(struct relay *relay, struct imap_resume *resume_r);

#endif
