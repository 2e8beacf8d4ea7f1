/*
 * An excerpt is what a job of the sandbox needs of one message, in memory. A
 * protocol core makes them from what it has read, so the node needs no replica.
 * Its driver runs them (node/bodies/excerpts.h).
 */
#ifndef MAIL_EXCERPT_H
#define MAIL_EXCERPT_H

#include "base/digest.h"
#include "mail/inspect.h"

struct excerpt {
	struct slice bytes; /* the job reads them in place of a message */
	struct sha256 hash; /* these name the message after a failure */
	uint64_t mailbox;   /* or 0 */
	uint32_t uid;       /* or 0 */
	bool has_failed;    /* answer: it has no result, and never will */
};

/* The members that struct inspection has too mean the same. */
struct excerpts {
	const struct job_kind *kind;
	struct slice common;
	struct excerpt *list;
	size_t count;
	size_t result_max;
	/* On any thread. */
	bool (*take)(void *arg, size_t index, struct slice result);
	void *arg;
	size_t done; /* answer: those that were taken, or have failed */
};

/* Appends the result for one excerpt. False: the job fails. */
typedef bool excerpt_each(void *arg, struct slice bytes, struct buf *result);

/* The body of a job_kind.run. */
bool excerpts_serve(struct sandbox_job *job, excerpt_each *each, void *arg,
		    struct buf *result);

#endif
