/*
 * What has become of the other end of a stream that is not being read.
 */
#include "io/net/stream.h"

#include <poll.h>

#include "io/net/stream_uv.h"

enum io_peer_state io_stream_peer_state(const struct io_stream *stream)
{
	struct pollfd fd = { .fd = stream->fd, .events = POLLRDHUP };

	if (stream->state != STREAM_OPEN || poll(&fd, 1, 0) != 1)
		return IO_PEER_OPEN;
	return fd.revents & (POLLERR | POLLHUP) ? IO_PEER_GONE : IO_PEER_SHUT;
}
