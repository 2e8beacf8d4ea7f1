/*
 * A caller: the client's side of a protocol with tagged commands and SASL, as
 * the pure core of one connection. imap/caller.h and mupdate/caller.h are the
 * protocols, and have the commands.
 *
 * In: octets, commands, ticks. Out: octets, what the port hears, close.
 *
 * Whatever is not as it should be ends the connection. What the server has
 * answered is sure; of the commands behind it nobody knows.
 */
#ifndef AUTH_CALLER_H
#define AUTH_CALLER_H

#include "auth/client.h"
#include "base/arena.h"
#include "base/list.h"
#include "base/text/literal.h"

struct caller_config {
	const char *user;
	const char *password;
	bool starttls;          /* nothing else goes in the clear */
	bool plain_without_tls; /* the password may, if the server lets it */
	bool compress;          /* the port can */
	/* Of silence while something is awaited: then the server is dead. */
	uint32_t answer_timeout_ms;
	/* Of silence while nothing is: then it is asked for a sign of life. */
	uint32_t heartbeat_ms;
};

/* A command under way: its owner's storage, until it is done. */
struct caller_call {
	struct list link;
	uint64_t tag;
	/*
	 * The answer. ERR_DENIED: it said NO; ERR_INVALID: BAD. ERR_CLOSED,
	 * ERR_TIMEOUT, ERR_IO: there was none; a write may have happened.
	 */
	enum err err;
};

/* Nothing here may free the caller. What is never called may be NULL. */
struct caller_port {
	/*
	 * The handshake begins when the output has gone. What was read behind
	 * the octets that were taken is nobody's: throw it away.
	 */
	void (*starttls)(struct caller_port *port);

	/* The output so far goes as it is; all that follows is compressed. */
	void (*compress)(struct caller_port *port);

	/* Logged in: from now on it takes commands. */
	void (*ready)(struct caller_port *port);

	/* What a command gives, in the type that its protocol names; borrowed.
	 */
	void (*record)(struct caller_port *port, struct caller_call *call,
		       const void *record);

	/* Exactly once for each command; `text` is the server's, for people. */
	void (*done)(struct caller_port *port, struct caller_call *call,
		     struct slice text);

	/*
	 * A line that is said on the way to `ready`, for people: without what
	 * would help to find the password. May be NULL.
	 */
	void (*overheard)(struct caller_port *port, bool by_server,
			  struct slice line);

	/* Whatever the server says after caller_relay; borrowed. */
	void (*relayed)(struct caller_port *port, struct slice octets);
};

enum caller_phase {
	CALLER_LOGIN,     /* from the greeting on, by the protocol's steps */
	CALLER_TLS,       /* waits for the handshake */
	CALLER_READY,     /* commands and their answers */
	CALLER_RELAY,     /* somebody else speaks, and reads the answers */
	CALLER_RELAY_END, /* that one has logged out: the server must close */
	CALLER_CLOSED,    /* send the output, then close the connection */
};

/* The first member of a protocol's state. */
struct caller {
	enum caller_phase phase;
	struct buf out; /* for the server; the driver sends and drops it */
	/*
	 * Why it is closed. ERR_NONE: it was told to. ERR_AUTH: the server did
	 * not let it in, or did not prove who it is.
	 */
	enum err err;
	struct buf why; /* for people */

	/* for the protocol */
	const struct caller_protocol *protocol;
	const struct caller_config *config;
	struct caller_port *port;
	struct arena arena;  /* of the response that is being read */
	unsigned mechanisms; /* that the server offers: enum auth_mechanism */
	bool tls;
	bool compressed;
	struct auth_client *auth;
	struct list calls; /* under way, oldest first */
	struct caller_call beat;

	/* private */
	unsigned call_count;
	uint64_t quiet_since_ms;
	struct literal_frame frame;
	struct buf exporter;
};

struct caller_protocol {
	size_t size;           /* of its state, which is zeroed at first */
	size_t response_max;   /* octets */
	unsigned pipeline_max; /* commands under way */
	void (*take)(struct caller *caller, struct slice response);
	/* Forgets what was said in the clear, and goes on with the login. */
	void (*tls_up)(struct caller *caller);
	void (*say_logout)(struct caller *caller);
	/* Sends a command that does nothing. NULL: there are no heartbeats. */
	void (*sync)(struct caller *caller, uint64_t now_ms,
		     struct caller_call *call);
	void (*fini)(struct caller *caller); /* may be NULL */
};

/* ---- for the driver ---- */

/* `config` and `port` outlive the caller. It waits for the greeting. */
struct caller *caller_new(const struct caller_protocol *protocol,
			  const struct caller_config *config,
			  struct caller_port *port, uint64_t now_ms);

/* Only of one that is closed. */
void caller_free(struct caller **callerp);

/*
 * Takes a prefix of `in` and says how long it was. It stops behind the answers
 * to STARTTLS and COMPRESS.
 */
size_t caller_feed(struct caller *caller, uint64_t now_ms, struct slice in);

/* After starttls: RFC 9266's channel binding; may be empty. */
void caller_tls_up(struct caller *caller, uint64_t now_ms,
		   struct slice exporter);

/*
 * Returns when it wants to be called next (monotonic ms; UINT64_MAX: never).
 * Silence is measured by what was fed: not for a driver that does not read.
 */
uint64_t caller_tick(struct caller *caller, uint64_t now_ms);

/* The connection is gone: ERR_CLOSED, ERR_IO, or what kept it from opening. */
void caller_lost(struct caller *caller, enum err err);

/* ---- for the owner ---- */

/* It is ready and has room: only then may a command be given. */
bool caller_takes(const struct caller *caller);

/* Says so and closes; what is under way ends as if the connection had. */
void caller_logout(struct caller *caller);

/*
 * Instead of commands, in `ready`: the caller only passes on from now on what
 * both sides say, whatever it is, and no silence is too long for it.
 */
void caller_relay(struct caller *caller);

/* Octets for the server. */
void caller_pass(struct caller *caller, struct slice octets);

/*
 * The last ones, which log out. The server may still have answers to give, and
 * closes then; of silence it is allowed as much as ever.
 */
void caller_pass_last(struct caller *caller, uint64_t now_ms,
		      struct slice octets);

/* ---- for the protocols ---- */

#define CALLER_NO_MECHANISM "no login mechanism that both sides allow"
#define CALLER_NO_STARTTLS "server offers no STARTTLS"
#define CALLER_NO_COMMAND "response to no pending command"

/* Closes, unless it has; each command under way is done, without an answer. */
void caller_end(struct caller *caller, enum err err, struct slice why);

/* The answer to STARTTLS. */
void caller_starttls_answered(struct caller *caller, bool ok,
			      struct slice text);

/*
 * Makes `auth` for the best mechanism that may be used, and returns that; 0:
 * there is none. `knows_exporter`: as for auth_client_can_bind.
 */
enum auth_mechanism caller_begin_sasl(struct caller *caller,
				      bool knows_exporter);

/* Sends the line that answers `challenge`, which is empty at first. */
void caller_answer_challenge(struct caller *caller, struct slice challenge);

/* The answer to the login. False: the caller has closed. */
must_use bool caller_login_answered(struct caller *caller, bool ok,
				    struct slice text);

/* The login's last step is done. */
void caller_ready(struct caller *caller);

/* Adds a command to those under way; the protocol gives the tag and sends. */
void caller_begin_call(struct caller *caller, uint64_t now_ms,
		       struct caller_call *call);

/* The answer to a command. */
void caller_finish_call(struct caller *caller, struct caller_call *call,
			enum err err, struct slice text);

#endif
