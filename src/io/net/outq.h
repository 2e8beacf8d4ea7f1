/*
 * Output of a connection that the kernel has not taken: copies and borrowed
 * memory, in the order of writing. No I/O; no callbacks but releases. For this
 * folder only.
 */
#ifndef IO_OUTQ_H
#define IO_OUTQ_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

#include "base/buf.h"
#include "base/list.h"
#include "base/slice.h"
#include "io/net/stream.h"

/* Copies are collected in pieces of this size: one TLS record. */
#define OUTQ_PIECE_SIZE (16 * 1024)

/* Borrowed memory up to this size is copied: a piece costs 64 octets. */
#define OUTQ_COPY_MAX 512

struct outq {
	struct list pieces;
	uint64_t queued; /* octets in all pieces */
};

void outq_init(struct outq *q);

/* Releases everything, sent or not. */
void outq_fini(struct outq *q);

void outq_copy(struct outq *q, struct slice data);
void outq_hold(struct outq *q, struct slice data, io_release *release,
	       void *arg);

/* Takes the memory of `buf`, and puts it before all that is queued. */
void outq_prepend(struct outq *q, struct buf *buf);

/*
 * Points `iov` at the memory in front, at most `max` octets; returns how many
 * entries are used.
 */
size_t outq_iov(const struct outq *q, uint64_t max, struct iovec *iov,
		size_t count);

/*
 * The first octets in one run, at most `max` of them: where they stand, or
 * gathered in `scratch` (`max` octets). The same call gives the same octets
 * until outq_sent.
 */
struct slice outq_run(const struct outq *q, uint8_t *scratch, size_t max);

/* Drops `len` octets from the front and releases what is used up. */
void outq_sent(struct outq *q, uint64_t len);

#endif
