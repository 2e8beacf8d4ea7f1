/*
 * While the cutoff is on, no new connection of server/core/outbound leaves the
 * process: none to the SMTP relay, a foreign backend or a MUPDATE master. It is
 * one for the process, so that no caller can forget it. Any thread.
 */
#ifndef SERVER_OUTBOUND_CUTOFF_H
#define SERVER_OUTBOUND_CUTOFF_H

#include "io/net/stream.h"

#define CUTOFF_TEXT \
	"outbound connections are off; see `murderctl outbound enable`"

/* It is off at first. */
void cutoff_set(bool on);

/* io_stream_connect. *barred_r: the stream fails instead, because of this. */
struct io_stream *
cutoff_connect(struct io_loop *loop, const struct io_place *place,
	       struct io_tls *tls, const struct io_tls_peer *peer,
	       const struct io_stream_ops *ops, void *owner, bool *barred_r);

#endif
