/*
 * A team: the clients of one feature. Each runs one operation at a time, on a
 * connection to any node.
 *
 * Operations are few, so the clients often start them at the same moment, on a
 * common beat. Otherwise their requests would seldom meet. For the same reason
 * an acknowledged write is often read at once, on another connection.
 */
#ifndef TEST_SIM_WEB_TEAM_H
#define TEST_SIM_WEB_TEAM_H

#include "history.h"
#include "../world.h"

#define TEAM_MAX 4
#define TEAM_CALLS_MAX 64 /* objects that one operation reads */

struct member;

/* Starts an operation, or goes on with it. It ends by member_end. */
typedef void member_step(struct member *member);

struct member {
	struct team *team;
	unsigned number;
	unsigned node;
	bool is_busy;
	bool is_fresh;        /* nothing was sent on this connection yet */
	enum outcome outcome; /* of the last operation */
	member_step *then;    /* for the protocol: takes the next response */
	struct call *calls[TEAM_CALLS_MAX];
	unsigned call_count;
	struct buf in;
	/* For `choose`: another client's write to this was just acknowledged.
	 */
	struct history *to_read;

	/* private */
	struct member_stream *stream; /* NULL: closed */
	struct buf out;               /* waits for the connection */
	bool has_sent;                /* in this operation */
	struct timer think;
	struct timer patience;
};

struct team {
	const char *name;
	uint16_t port;
	member_step *choose; /* starts any operation */
	bool only_writes;    /* `choose` ignores `to_read` */
	member_step *input;  /* member->in has grown, also between operations */

	/* Set by team_configure. */
	struct world *world;
	struct random *random;
	struct member members[TEAM_MAX];

	/* private */
	unsigned left; /* operations to start */
	uint64_t beat_ms;
};

/* Also adds the team's port to this list of each node's settings. */
void team_configure(struct team *team, struct world *world,
		    struct random *random, size_t listen_offset);

/* In [min, max], from the feature's stream. */
unsigned team_draw(const struct team *team, unsigned min, unsigned max);
bool team_percent(const struct team *team, unsigned percent);

/* One of `count` objects; mostly the same for all clients on this beat. */
unsigned team_pick(const struct team *team, unsigned count);

/* The clients spread so many operations over about `ms`. */
void team_begin(struct team *team, unsigned operations, uint32_t ms);
void team_stop(struct team *team);
bool team_is_done(const struct team *team);

/* The next node after `node` that serves clients; 0 before and after all. */
unsigned team_next_node(const struct team *team, unsigned node);

/*
 * While no other operation runs: runs one on a new connection to `node`, or
 * with 0 on the connection that is open, and waits. False: it was not done.
 */
bool member_try(struct member *member, member_step *operation, unsigned node);

/* Likewise, for a cluster that is whole: the run fails if it is not done. */
void member_must(struct member *member, member_step *operation, unsigned node);

/* Adds a request on one object to the operation, before it is sent. */
struct call *member_call(struct member *member, struct history *history,
			 struct call call);

/* From then on, the operation's outcome is unknown if the connection ends. */
void member_send(struct member *member, const char *fmt, ...) printf_like(2, 3);

/* Ends the operation and its calls. `why` is for the log. */
void member_end(struct member *member, enum outcome outcome, struct slice why);

/* Closes the connection. An operation that is under way ends without it. */
void member_close(struct member *member);

#endif
