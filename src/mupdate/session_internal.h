/*
 * The inside of an MUPDATE session: shared by the session*.c files, by nobody
 * else.
 *
 * A command is run by the function of its verb. It ends by master_end or
 * master_err, at once or after asks; an answer lands in `resume`. Between the
 * commands a stream looks for changes, by asks of its own.
 */
#ifndef MUPDATE_SESSION_INTERNAL_H
#define MUPDATE_SESSION_INTERNAL_H

#include "base/attr.h"
#include "mupdate/command.h"
#include "mupdate/session.h"

/* What the session is doing. */
enum session_phase {
	PHASE_READ,   /* expects octets of a command */
	PHASE_RUN,    /* a command waits for an ask, or for output to be sent */
	PHASE_SASL,   /* expects a line of an AUTHENTICATE exchange */
	PHASE_DELAY,  /* a wrong password is answered later */
	PHASE_TLS,    /* waits for the handshake */
	PHASE_CLOSED, /* output is sent, then the connection is closed */
};

typedef void session_resume(struct mupdate_session *session);

/* The records that LIST or UPDATE sends, and what UPDATE sends after them. */
struct session_stream {
	bool update;        /* a stream follows the list */
	bool on;            /* "streaming starts" was said */
	bool dirty;         /* names may have changed since the last look */
	struct arena arena; /* of the tag and the filter */
	struct slice tag;   /* of the records */
	struct mupdate_filter filter;
	struct buf after; /* the list: it goes on behind this name */
	uint64_t index;   /* all changes up to here were told */
};

struct mupdate_session {
	const struct mupdate_config *config;
	struct mupdate_port *port;
	bool tls;
	bool allows_plain;
	bool offers_gssapi;
	bool can_starttls;
	struct auth_channel channel;

	enum session_phase phase;
	bool authenticated;
	bool compressed;
	const char *shutdown;   /* why; NULL: it goes on */
	bool stopped_by_output; /* `resume` waits for mupdate_session_sent */
	unsigned bad;           /* commands before authentication */
	unsigned failed_logins;
	uint64_t now_ms;
	uint64_t deadline_ms;
	uint64_t login_deadline_ms;
	struct buf out;
	struct literal_frame frame;
	struct session_stream stream;

	/* the command under way */
	struct arena arena;
	struct mupdate_command command; /* borrows from the frame */
	struct auth_exchange *auth;
	const char *refusal; /* DELAY: the text of the NO */

	bool asking;
	session_resume *resume;
	struct arena answer_arena; /* of the last answer */
	union {
		struct mupdate_ask head;
		struct mupdate_ask_keys keys;
		struct mupdate_ask_login login;
		struct mupdate_ask_write write;
		struct mupdate_ask_find find;
		struct mupdate_ask_list list;
		struct mupdate_ask_changes changes;
	} ask;
};

/* ---- session.c ---- */

/*
 * Zeroes session->ask and readies it for `kind`; the caller fills it and calls
 * master_ask, which sends it; the answer lands in `resume`. The last answer is
 * gone with it.
 */
void master_ask_new(struct mupdate_session *session,
		    enum mupdate_ask_kind kind);
void master_ask(struct mupdate_session *session, session_resume *resume);

/* Much output waits to be sent. */
bool master_is_full(const struct mupdate_session *session);

/*
 * Runs `go_on` now, or when there is room for more output; never if the session
 * is to end.
 */
void master_go_on(struct mupdate_session *session, session_resume *go_on);

/* TAG WORD "text" of the command under way, and no more. */
void master_reply(struct mupdate_session *session, const char *word,
		  const char *text);

/* The same, then the next command may come. */
void master_end(struct mupdate_session *session, const char *word,
		const char *text);
void master_bad(struct mupdate_session *session, const char *text);

/* NO; nothing but the end of the connection if a write may have happened. */
void master_err(struct mupdate_session *session, enum err err);

/* Makes ready for the next command. */
void master_next(struct mupdate_session *session);

/* BYE under this tag (empty: "*"), and close; no word within UPDATE's list. */
void master_bye(struct mupdate_session *session, struct slice tag,
		const char *text);

/* ---- session_commands.c ---- */

/* Runs session->command. */
void master_run(struct mupdate_session *session);

/* ---- session_auth.c ---- */

/* The names of the mechanisms that may be used now, each quoted, behind SP. */
void master_write_mechanisms(struct mupdate_session *session);
void master_run_authenticate(struct mupdate_session *session);
void master_auth_line(struct mupdate_session *session, struct slice line);

/* Sends the NO of a failed login, after its delay if it has one. */
void master_auth_failed(struct mupdate_session *session);

/* ---- session_stream.c ---- */

/* One line of a record; DELETE if it is gone. */
void master_write_record(struct mupdate_session *session, struct slice tag,
			 const struct mupdate_record *record);
void master_run_list(struct mupdate_session *session);
void master_run_update(struct mupdate_session *session);
void master_run_noop(struct mupdate_session *session);

/* Between commands: tells what has changed, if there is a stream and room. */
void master_stream_look(struct mupdate_session *session);
void master_stream_fini(struct mupdate_session *session);

#endif
