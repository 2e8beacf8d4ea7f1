/*
 * One question of a node that has not started, to one address of a member.
 *
 *   TCP -> TLS with the member's pinned keys -> HELLO of a JOIN link -> ASK ->
 *   ANSWER
 *
 * A JOIN link replaces no link and changes nothing, in any release.
 */
#ifndef NODE_CLONES_INQUIRY_H
#define NODE_CLONES_INQUIRY_H

#include "cluster/plan/welcome.h"
#include "io/net/stream.h"
#include "node/clones/wire.h"
#include "peer/link.h"

/* How far an inquiry has come. */
enum inquiry_reach {
	INQUIRY_NOBODY,   /* no connection, or one to something else */
	INQUIRY_SILENT,   /* the port is open, but nothing answers in time */
	INQUIRY_GREETED,  /* the member runs there */
	INQUIRY_ANSWERED, /* and `answer` is set */
};

struct inquiry;

typedef void inquiry_done(struct inquiry *inquiry);

/* What all inquiries of a node share. */
struct inquirer {
	struct io_loop *loop;
	struct io_tls *tls;
	const char *cluster;
	struct inquiry_question question; /* of node 0: only greet */
	inquiry_done *done; /* once for each start, and never inside it */
};

struct inquiry {
	struct inquirer *inquirer;
	const struct welcome_member *member;
	struct slice address;

	/* results */
	enum inquiry_reach reach;
	uint32_t level; /* of the member's program, once it is greeted */
	struct inquiry_answer answer;

	/* private */
	struct io_stream *stream;
	struct timer deadline;
	struct peer_link link;
	bool connected;
	bool has_link;
};

/* Sets `tls` to the key of the node in this data directory. */
must_use enum err inquirer_load_key(struct inquirer *inquirer, const char *data,
				    struct buf *why);

/* The first three members are set. False: the address is not a valid one. */
bool inquiry_start(struct inquiry *inquiry);

#endif
