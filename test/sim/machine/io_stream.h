/*
 * How simulated streams and listeners find each other.
 */
#ifndef TEST_SIM_IO_STREAM_H
#define TEST_SIM_IO_STREAM_H

#include "io/net/stream.h"
#include "net.h"

/* The listener at a place as `from` sees it; NULL: connections are refused. */
struct io_listener *listener_find(const struct io_place *place, unsigned from);

/* The machine that a place names; false: there is none. */
bool place_host(const struct io_place *place, unsigned from, unsigned *host_r);

/* The process that listens. */
struct sim_process *listener_process(const struct io_listener *listener);

/* A connection has come: hands its second end to one of the loops. */
void listener_take(struct io_listener *listener, struct wire *wire);

/* The end of an accepted connection, and whose it is from now on. */
struct wire_end *accepted_take(struct io_accepted *accepted,
			       struct io_listener **listener_r);

/* A connection of the listener is closed. */
void listener_done(struct io_listener *listener);

#endif
