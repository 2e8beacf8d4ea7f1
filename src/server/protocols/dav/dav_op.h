/*
 * Carries out the requests of dav/port.h, for DAV sessions and for admin
 * commands. They work on any node. See docs/design/dav.md.
 */
#ifndef SERVER_DAV_DAV_OP_H
#define SERVER_DAV_DAV_OP_H

#include "dav/port.h"

/* Bytes of events that one free-busy report may parse. */
#define FREE_BUSY_BYTES_MAX (256 * 1024 * 1024)

struct io_loop;
struct node;
struct published_reader;
struct server_link;

/* How the caller sees events (docs/design/dav-personal.md). */
enum dav_sight {
	DAV_AS_USER,   /* as their owner or as a sharee */
	DAV_AS_STORED, /* as their owner does, but with the user's rights */
	DAV_AS_PUBLIC, /* no alarms, and only the time of private events */
};

struct dav_caller {
	struct node *node;
	struct io_loop *loop; /* a session loop or the main loop */
	struct slice user;    /* the stored spelling */
	uint64_t user_id;
	/* Limits `admin` to reading the calendar of a link; or NULL. */
	const struct published_reader *reader;
	struct server_link
		*link; /* whose login is checked again; may be NULL */
	/*
	 * An admin command. It acts as the owner of each request's place, with
	 * all rights. `user` and `user_id` are ignored.
	 */
	bool admin;
	/* The directory has had a read index since the client's request came.
	 */
	bool is_refreshed;
	enum dav_sight sight;
	bool copies; /* its requests are parts of a COPY or MOVE */
};

typedef void dav_op_done(void *owner);

/*
 * On the caller's loop, for any request but PRINCIPALS. `done` runs there once,
 * from a later turn; the caller and the request must live until then. Any
 * number may be under way, each with an arena of its own, because workers
 * allocate from it.
 *
 * ERR_CANNOT with `why`: the owner is on a foreign backend. ERR_AUTH: the
 * link's login is no longer valid.
 */
void dav_op_begin(const struct dav_caller *caller, struct dav_ask *ask,
		  dav_op_done *done, void *owner);

#endif
