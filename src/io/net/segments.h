/*
 * What TCP has sent on a socket. It has a file of its own because the kernel's
 * header, which has these counts, conflicts with libuv's.
 */
#ifndef IO_TCP_SEGMENTS_H
#define IO_TCP_SEGMENTS_H

#include <stdint.h>

/* The counts wrap around. */
struct io_segments {
	uint32_t sent; /* with data, including those resent */
	uint32_t resent;
};

/* Zero if the kernel has no counts. */
struct io_segments io_segments_of(int fd);

#endif
