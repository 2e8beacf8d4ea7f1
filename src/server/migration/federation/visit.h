/*
 * A visit to an MUPDATE master by somebody who wants to know how he is: what
 * `murderctl mupdate` does, without a daemon.
 *
 * Either a person speaks, and a caller has only logged him in; or one question
 * is asked, and what is told is shown, a name a line.
 */
#ifndef SERVER_VISIT_H
#define SERVER_VISIT_H

#include <stdbool.h>

#include "io/input.h"
#include "mupdate/caller.h"
#include "server/core/outbound/caller_link.h"
#include "server/core/outbound/master_place.h"

enum visit_wish {
	VISIT_TALK,   /* passes on what comes in by `fd`, and what is said */
	VISIT_FIND,   /* a mailbox: `text`; ERR_NOTFOUND if he has none */
	VISIT_LIST,   /* all whose location begins with `text` */
	VISIT_FOLLOW, /* what changes from now on, until he closes */
};

struct visit {
	/* Set by the owner before visit_start. */
	enum visit_wish wish;
	struct slice text; /* borrowed; a name is in UTF-8 */
	int fd;
	bool json;
	bool tls;
	/* What was wished. False: nobody reads it, which ends the visit. */
	bool (*show)(struct visit *visit, struct slice text);
	/* A line for people, about the way there. */
	void (*note)(struct visit *visit, struct slice line);
	/* Once, late: ERR_NONE, or why it has failed. */
	void (*ended)(struct visit *visit, enum err err, const char *why);

	/* its own */
	struct arena arena;
	struct mupdate_url url;
	struct io_place place;
	struct caller_link link;
	struct caller_call call;
	struct io_input *input;
	struct buf typed; /* a line that is not whole yet */
	struct buf out;
	uint64_t told; /* names */
	bool reads;    /* the input is waited for */
	bool left;     /* logged out: the master may close */
	bool whole;    /* of FOLLOW: the list has come */
	bool closed;   /* the link */
	enum err err;
	struct buf why;
};

/*
 * Zeroes it and reads whom to visit: an MUPDATE URL, "host" or "host:port"; a
 * mailbox in it is a wish to find that. ERR_SYNTAX, ERR_CANNOT.
 */
must_use enum err visit_init(struct visit *visit, const char *master);

/* Who logs in is `user`, or if that is NULL the one in the URL: else false. */
must_use bool visit_set_user(struct visit *visit, const char *user);

/* The master as a URL, for people. */
void visit_name(const struct visit *visit, struct buf *out);

/* `password` is copied. */
void visit_start(struct visit *visit, struct io_loop *loop,
		 const char *password);

/* Not started, or ended. */
void visit_fini(struct visit *visit);

#endif
