/*
 * The traces of `murderctl session trace` on this node. A trace is a filter on
 * the events of the log, kept in memory: it takes each line whose `user` is the
 * traced one. Connections of that user also make the events `command` and
 * `reply`, which are not logged. A session never waits for a trace.
 */
#ifndef SERVER_CORE_CONN_TRACE_H
#define SERVER_CORE_CONN_TRACE_H

#include "base/buf.h"
#include "base/err.h"
#include "base/time_units.h"

#define TRACES_MAX 16
#define TRACES_OF_DOMAINS_MAX 12 /* the rest is kept for the cluster */
#define TRACES_OF_DOMAIN_MAX 2
#define TRACE_LONGEST_MS HOUR_MS
#define TRACE_UNREAD_MS 30000        /* then it is forgotten */
#define TRACE_RING_MAX (256u * 1024) /* bytes; the oldest lines are dropped */
#define TRACE_UNTAGGED_MAX 20        /* of one command in a second */
#define TRACE_ID_SIZE 16             /* random bytes */

struct node;
struct server_link;
struct traces;

struct traces *traces_new(struct node *node);
void traces_stop(struct traces *traces);
void traces_free(struct traces *_Atomic *tracesp);

/* Takes a line of the log. Any thread. */
void traces_take(struct node *node, struct slice line);

/* ---- on the main loop ---- */

struct trace_name {
	struct slice id;
	struct slice user; /* as user_names_add_key makes it */
};

/* It is safe to repeat. `domain` has asked, or is empty. ERR_LIMIT. */
must_use enum err trace_start(struct traces *traces, struct trace_name name,
			      struct slice domain, uint64_t duration_ms);

struct trace_page {
	uint64_t next; /* the number of the first line; afterwards the next */
	size_t bytes_max; /* it may be exceeded by one line */

	struct buf lines; /* u64 time, bytes line */
	uint64_t dropped; /* before the first of them */
	bool has_more;
	bool has_ended; /* no line is added any more */
};

/* It keeps the trace alive. ERR_NOTFOUND. */
must_use enum err trace_read(struct traces *traces, struct trace_name name,
			     struct trace_page *page);

/* ---- on the loop of a connection ---- */

/* Without any trace, it is two loads. */
bool trace_is_on(struct server_link *link);

/* `event` is "command" or "reply". Only if trace_is_on. */
void trace_line(const struct server_link *link, const char *event,
		struct slice text);

struct trace_replies;

/*
 * For all that an IMAP connection sends. `*repliesp` is NULL while the user is
 * not traced. `is_between`: the bytes begin with a response.
 */
void trace_replies(struct trace_replies **repliesp, struct server_link *link,
		   bool is_between, struct slice bytes);
void trace_replies_free(struct trace_replies **repliesp);

#endif
