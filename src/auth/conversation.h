/*
 * What POP3 and ManageSieve sessions have in common: one command at a time,
 * STARTTLS, a login, deadlines, and relaying to the user's foreign backend.
 *
 * A session embeds a conversation and gives it a table of functions. The driver
 * sees only the conversation. It does no I/O and reads no clock.
 */
#ifndef AUTH_CONVERSATION_H
#define AUTH_CONVERSATION_H

#include <stdint.h>

#include "auth/exchange.h"
#include "base/text/command_report.h"

/* No further command is read while this much output waits. */
#define CONVERSATION_OUTPUT_MAX (64 * 1024)

/* A line of a SASL exchange: AUTH_RESPONSE_MAX in base64, and its command. */
#define CONVERSATION_LINE_MAX 12288

/* A backend that is silent for this long within a reply is given up. */
#define CONVERSATION_SILENCE_MS (5 * 60 * 1000)

struct conversation;

struct conversation_config {
	const char *software;
	uint32_t login_timeout_ms;
	uint32_t idle_timeout_ms;
	uint32_t login_delay_ms;
	unsigned login_failures; /* then it is closed; 0: no limit */
	bool plain_without_tls;
};

struct conversation_transport {
	bool tls;
	bool local; /* a Unix socket */
	bool can_starttls;
	bool offers_scram;
	bool offers_oauth;
	bool offers_gssapi;
	unsigned disabled_mechanisms; /* enum auth_mechanism */
	struct slice exporter;        /* channel bindings; copied */
	struct slice unique;
};

/* Answers come later, exactly once, also if the conversation has ended. */
struct conversation_port {
	/* Answered by conversation_keys_found. */
	void (*find_keys)(struct conversation_port *port, struct slice user);
	/* Answered by conversation_checked. */
	void (*check)(struct conversation_port *port,
		      const struct auth_login *login);
	/* A request of the protocol; answered by conversation_answer. */
	void (*ask)(struct conversation_port *port, void *request);
	/*
	 * Sends a command, borrowed until its reply, to the backend. Answered
	 * by conversation_from_backend or conversation_not_relayed. Not once
	 * the conversation has ended.
	 */
	void (*relay)(struct conversation_port *port, struct slice command,
		      bool writes);
	void (*starttls)(struct conversation_port *port);
	/* For the log and metrics. */
	void (*finished)(struct conversation_port *port,
			 const struct command_report *report);
	void (*bye)(struct conversation_port *port, const char *why);
};

struct conversation_protocol {
	/* Takes input up to the end of one command, and starts that. */
	size_t (*feed)(struct conversation *talk, struct slice in);
	void (*answered)(struct conversation *talk);
	/* The output was sent, in the phase OUTPUT. May be NULL. */
	void (*more)(struct conversation *talk);
	void (*tls_up)(struct conversation *talk); /* may be NULL */

	/* Each writes a line of a login. */
	void (*challenge)(struct conversation *talk, struct slice base64);
	void (*logged_in)(struct conversation *talk);

	/*
	 * Refuses the command. `err` is one of login_check, or ERR_SYNTAX for a
	 * broken exchange, or ERR_LIMIT if it needs TLS.
	 */
	void (*refuse)(struct conversation *talk, enum err err,
		       const char *text);
	void (*bye)(struct conversation *talk, const char *why);

	/* Takes the backend's bytes up to the end of a reply; true there. */
	bool (*scan_reply)(struct conversation *talk, struct slice *in);
	bool (*was_refused)(
		const struct conversation *talk); /* by that reply */

	size_t (*memory)(const struct conversation *talk);
	void (*free)(struct conversation *talk);
};

enum conversation_phase {
	CONVERSATION_READ,
	CONVERSATION_WAIT,   /* for the port's answer */
	CONVERSATION_DELAY,  /* before a failed login is answered */
	CONVERSATION_OUTPUT, /* within a long reply */
	CONVERSATION_TLS,    /* for the handshake */
	CONVERSATION_RELAY,  /* for the backend's reply */
};

struct conversation {
	const struct conversation_protocol *protocol;
	struct conversation_port *port;
	struct conversation_config config;
	struct conversation_transport transport; /* without its slices */
	struct buf out;
	enum conversation_phase phase;
	const char *command; /* the name of the current one; static */
	struct buf object;   /* its message or script, for the log */
	bool is_malformed;
	bool logged_in;
	bool relayed; /* a foreign backend serves the user */
	bool closing;
	struct auth_exchange *exchange; /* not NULL: the next line is for it */

	/* private */
	struct auth_channel channel;
	struct buf user;
	struct buf password;
	struct auth_login login;
	enum err refusal;
	unsigned failures;
	uint64_t now_ms;
	uint64_t login_by_ms;
	uint64_t deadline_ms; /* of the phase, after a login or in DELAY */
	const char *stopping; /* static: why it ends after this command */
};

/* ---- for drivers ---- */

/* Returns how much it has taken; the rest must be offered again. */
size_t conversation_feed(struct conversation *talk, uint64_t now_ms,
			 struct slice in);
bool conversation_wants_input(const struct conversation *talk);

/* The driver has taken the output, and has room for more. */
void conversation_sent(struct conversation *talk, uint64_t now_ms);

/* Acts on deadlines, and returns the next one, or UINT64_MAX. */
uint64_t conversation_tick(struct conversation *talk, uint64_t now_ms);

/* An answer of the port is due, so it must not be freed. */
bool conversation_busy(const struct conversation *talk);

/* The handshake after STARTTLS has succeeded. */
void conversation_tls_up(struct conversation *talk, uint64_t now_ms,
			 const struct conversation_transport *transport);

/* The port's answers. `keys` is NULL after an error. */
void conversation_keys_found(struct conversation *talk, uint64_t now_ms,
			     const struct auth_keys *keys);
void conversation_checked(struct conversation *talk, uint64_t now_ms,
			  enum err err, bool relayed);
void conversation_answer(struct conversation *talk, uint64_t now_ms);

/* Passes a reply on. Bytes outside one end the conversation. */
void conversation_from_backend(struct conversation *talk, uint64_t now_ms,
			       struct slice in);

/* The command was not sent to the backend; the client may try again. */
void conversation_not_relayed(struct conversation *talk, uint64_t now_ms,
			      const char *why);

/* Ends it after the request under way. `why` is static. */
void conversation_shutdown(struct conversation *talk, const char *why);

/*
 * Ends it now. The client is told why only between commands: within one, the
 * line would look like data or like a refusal.
 */
void conversation_end(struct conversation *talk, const char *why);

/* Not while it is busy. */
void conversation_free(struct conversation **talkp);

/* ---- for protocols ---- */

/* `talk` is zeroed. The port and the protocol must outlive it. */
void conversation_init(struct conversation *talk,
		       const struct conversation_protocol *protocol,
		       struct conversation_port *port,
		       const struct conversation_config *config,
		       const struct conversation_transport *transport,
		       uint64_t now_ms);

/* May the client send a password? */
bool conversation_is_private(const struct conversation *talk);

/* Appends the SASL mechanisms on offer, separated by spaces. */
void conversation_mechanisms(const struct conversation *talk, struct buf *out);

/* A login by the protocol's own command. The arguments are copied. */
void conversation_login(struct conversation *talk, struct slice user,
			struct slice password);

/* A login by SASL. `initial` is as for auth_exchange_begin, or NULL. */
void conversation_authenticate(struct conversation *talk,
			       struct slice mechanism,
			       const struct slice *initial);

/* The client's answer to a challenge. */
void conversation_respond(struct conversation *talk, struct slice base64);

/* Each starts a wait; see the port. */
void conversation_ask(struct conversation *talk, void *request);
void conversation_relay(struct conversation *talk, struct slice command,
			bool writes);

/* Finishes the command, whose reply is written, and starts TLS. */
void conversation_starttls(struct conversation *talk);

/* The whole reply is written. `refusal` is its text, or NULL for success. */
void conversation_finish(struct conversation *talk, const char *refusal);

/* Closes after the output so far, without a further line. */
void conversation_close(struct conversation *talk, const char *why);

#endif
