/*
 * A small frame takes one system call at each end.
 */
#include "io/sandbox/wire.h"

#include <errno.h>
#include <sys/socket.h>
#include <sys/uio.h>

#define FIRST_READ ((size_t)16 * 1024)

typedef ssize_t vector_call(int fd, const struct iovec *parts, int count);

/* Moves some bytes, and takes them off the two parts. */
static bool transfer(struct wire *wire, vector_call *call,
		     struct iovec parts[2])
{
	ssize_t moved;

	if (wire->goes_on && !wire->goes_on(wire))
		return false;
	moved = call(wire->fd, parts, 2);
	if (moved <= 0)
		return moved < 0 && (errno == EAGAIN || errno == EINTR);
	for (size_t i = 0, left = (size_t)moved; i < 2 && left > 0; i++) {
		size_t len = left < parts[i].iov_len ? left : parts[i].iov_len;

		parts[i].iov_base = (char *)parts[i].iov_base + len;
		parts[i].iov_len -= len;
		left -= len;
	}
	return true;
}

static bool send_after(struct wire *wire, struct iovec head, struct slice bytes)
{
	union {
		const void *constant;
		void *base;
	} data = { bytes.data };
	struct iovec parts[2] = { head, { data.base, bytes.len } };

	while (parts[0].iov_len + parts[1].iov_len > 0)
		if (!transfer(wire, writev, parts))
			return false;
	return true;
}

bool sandbox_send(struct wire *wire, struct wire_head head, struct slice bytes)
{
	head.len = bytes.len;
	return send_after(wire, (struct iovec){ &head, sizeof(head) }, bytes);
}

void sandbox_filter(struct wire *wire, struct slice input, size_t max,
		    struct buf *output)
{
	bool is_open = send_after(wire, (struct iovec){ 0 }, input) &&
		       shutdown(wire->fd, SHUT_WR) == 0;

	while (is_open && output->len < max) {
		size_t len = max - output->len < FIRST_READ ? max - output->len
							    : FIRST_READ;
		struct iovec parts[2] = { { buf_reserve(output, len), len } };

		is_open = transfer(wire, readv, parts);
		output->len += len - parts[0].iov_len;
	}
}

bool sandbox_receive(struct wire *wire, size_t max, struct wire_head *head_r,
		     struct buf *bytes)
{
	struct iovec parts[2] = { { head_r, sizeof(*head_r) } };

	*head_r = (struct wire_head){ 0 };
	buf_clear(bytes);
	parts[1] = (struct iovec){ buf_reserve(bytes, FIRST_READ), FIRST_READ };
	while (parts[0].iov_len > 0)
		if (!transfer(wire, readv, parts))
			return false;
	bytes->len = FIRST_READ - parts[1].iov_len;
	wire->is_garbled = head_r->len > max || bytes->len > head_r->len;
	if (wire->is_garbled)
		return false;
	parts[1].iov_len = (size_t)head_r->len - bytes->len;
	parts[1].iov_base = buf_reserve(bytes, parts[1].iov_len);
	while (parts[1].iov_len > 0)
		if (!transfer(wire, readv, parts))
			return false;
	bytes->len = (size_t)head_r->len;
	return true;
}
