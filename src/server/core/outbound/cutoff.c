/*
 * The cutoff in front of other servers (cutoff.h).
 */
#include "server/core/outbound/cutoff.h"

#include <stdatomic.h>

/* tidy: allow globals: callers have no node to ask */
static atomic_bool is_on;

void cutoff_set(bool on)
{
	atomic_store(&is_on, on);
}

struct io_stream *
cutoff_connect(struct io_loop *loop, const struct io_place *place,
	       struct io_tls *tls, const struct io_tls_peer *peer,
	       const struct io_stream_ops *ops, void *owner, bool *barred_r)
{
	/* A socket that cannot exist, so that `closed` follows. */
	static const struct io_place nowhere = { .local = true, .host = "/" };

	*barred_r = atomic_load(&is_on);
	return io_stream_connect(loop, *barred_r ? &nowhere : place, tls, peer,
				 ops, owner);
}
