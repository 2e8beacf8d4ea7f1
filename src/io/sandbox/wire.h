/*
 * The frames between a node and its worker. The two are the same program, and
 * speak in turn:
 *
 *	worker  READY, with a warning or nothing
 *	node    JOB
 *	worker  QUESTION, any number of times; node: ANSWER or GIVE_UP
 *	worker  RESULT, FAILED or LACKING
 */
#ifndef IO_SANDBOX_WIRE_H
#define IO_SANDBOX_WIRE_H

#include <stdbool.h>

#include "base/buf.h"

#define WIRE_KIND_SIZE 32

enum wire_type {
	WIRE_READY,
	WIRE_JOB,
	WIRE_QUESTION,
	WIRE_ANSWER,
	WIRE_GIVE_UP,
	WIRE_RESULT,
	WIRE_FAILED,
	WIRE_LACKING, /* a lean worker has tried to open a file, and ends */
};

struct wire_head {
	uint64_t type;
	uint64_t len;
	char kind[WIRE_KIND_SIZE]; /* of a JOB */
};

struct wire {
	int fd;
	/* Called before each system call. False ends the transfer. Or NULL. */
	bool (*goes_on)(struct wire *wire);
	bool is_garbled; /* a frame was too long, or out of turn */
};

/* Both block. After false the wire is of no more use. */
bool sandbox_send(struct wire *wire, struct wire_head head, struct slice bytes);

/* Replaces `bytes`. */
bool sandbox_receive(struct wire *wire, size_t max, struct wire_head *head_r,
		     struct buf *bytes);

/*
 * Without frames: sends `input` and its end, and then appends up to `max` bytes
 * that come back. It ends early if the other side or goes_on does.
 */
void sandbox_filter(struct wire *wire, struct slice input, size_t max,
		    struct buf *output);

#endif
