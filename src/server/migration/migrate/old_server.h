/*
 * A flow's connection to an old server, over IMAP, ManageSieve or POP3.
 *
 * A step logs in, sends one command, or runs a protocol core that sends many.
 * The first failure closes the connection, and is the result of every wait
 * until the next login. The flow always resumes from a later turn.
 */
#ifndef SERVER_MIGRATE_OLD_SERVER_H
#define SERVER_MIGRATE_OLD_SERVER_H

#include "node/flow/flow.h"
#include "server/migration/migrate/migration_dial.h"

#define OLD_SERVER_MALFORMED "it sent a malformed response"

struct old_server;
struct pull;

/* Gives a prefix of `in` to a core. At its end it calls old_server_end. */
typedef size_t old_server_feed(struct old_server *server, struct slice in);

/* Takes an untagged response. Returns NULL, or why the connection fails. */
typedef const char *old_server_take(struct flow *flow,
				    const struct imap_response *response,
				    struct arena *arena);

/* Zeroed at first. It stays in place until old_server_close has ended. */
struct old_server {
	uint32_t silence_ms; /* that ends a wait for a reply; 0: five minutes */

	/* Of the last login. */
	struct buf capabilities;
	struct backend_view view;     /* with `reads_view` */
	bool refused;                 /* as imap_dial_was_refused */
	enum backend_account account; /* of the proxy user's own failure */
	bool bypassed; /* it has succeeded under the migration's name */

	/*
	 * The first failure since then: as in struct imap_dial_result, or of
	 * old_server_end. ERR_UNAVAILABLE: the connection was lost.
	 */
	enum err err;
	const char *why;    /* of a login, it begins with the backend's name */
	const char *reason; /* the same without that name */
	bool stopped;

	/* private */
	struct flow *flow;
	enum {
		OLD_SERVER_IDLE,
		OLD_SERVER_LOGS_IN,
		OLD_SERVER_RUNS,
		OLD_SERVER_CLOSES
	} wait;
	enum err result;
	struct task task;
	enum backend_protocol protocol;
	struct migration_dial *dial;
	struct buf remedy; /* for a login that fails */
	struct io_stream *stream;
	unsigned streams; /* also those that are closing */
	bool paused;
	old_server_feed *feed; /* NULL: input waits */
	struct buf *out;
	struct pull *pull; /* if that is the core */
	struct buf text;

	/* private, of old_server_ask */
	struct imap_reader reader;
	struct buf command;
	old_server_take *take;
};

/* An IMAP login with the user's password; if that is empty, the proxy user's.
 */
struct imap_dial_options
old_server_login_for(const struct node *node,
		     const struct directory_backend *at, struct slice user,
		     struct slice password);

/* ---- what a step returns ---- */

/* Replaces the connection, if any. Later waits are those of this `flow`. */
must_use struct flow_next old_server_log_in(struct old_server *server,
					    struct flow *flow,
					    struct imap_dial_options login,
					    unsigned next);

/* Sends an IMAP command, given without tag and line end. NO is no failure. */
must_use struct flow_next old_server_ask(struct old_server *server,
					 struct slice command,
					 old_server_take *take, unsigned next);

/* Its tagged response, until the next wait. */
static inline const struct imap_response *
old_server_reply(const struct old_server *server)
{
	return &server->reader.response;
}

/* Runs a core that writes its commands to `out`. */
must_use struct flow_next old_server_run(struct old_server *server,
					 old_server_feed *feed, struct buf *out,
					 unsigned next);

/* The same for a pull core that has begun a pass. It also gets later input. */
must_use struct flow_next old_server_run_pass(struct old_server *server,
					      struct pull *pull, unsigned next);

/* Hangs up, and waits until all is closed. `flow->err` stays as it is. */
must_use struct flow_next old_server_close(struct old_server *server,
					   struct flow *flow, unsigned next);

/* ---- at any time, also inside a core ---- */

/* Ends the run, if any. An error is a failure of the connection. */
void old_server_end(struct old_server *server, enum err err, const char *why);

/* The core has new output, or room for the input that it has left. */
void old_server_pump(struct old_server *server);

/* Logs out without waiting. Not during a wait. */
void old_server_hang_up(struct old_server *server);

/* This wait and all later ones, except a close, end with ERR_CANCELLED. */
void old_server_stop(struct old_server *server);

static inline bool old_server_is_up(const struct old_server *server)
{
	return server->stream != NULL;
}

static inline bool old_server_is_running(const struct old_server *server)
{
	return server->wait == OLD_SERVER_RUNS;
}

/* After old_server_close, or without any login. */
void old_server_fini(struct old_server *server);

#endif
