/*
 * Holds a logged-in backend connection (login_backend.h).
 */
#include "server/accounts/login/login_backend.h"

#include "base/mem.h"
#include "base/panic.h"
#include "server/core/conn/dialog.h"

/* TCP finds out within this time that the backend's machine is gone. */
#define BACKEND_DEAD_MS (90 * 1000)

static void backend_free(struct login_backend *backend)
{
	buf_fini(&backend->name);
	buf_fini(&backend->capabilities);
	backend_view_fini(&backend->view);
	mem_free(backend);
}

static size_t stream_input(struct io_stream *stream, struct slice in)
{
	struct login_backend *backend = io_stream_owner(stream);

	if (backend->state != LOGIN_BACKEND_RELAYED)
		return 0; /* the stream keeps the bytes */
	if (backend->dialog->above || backend->dialog->full) {
		backend->paused = true;
		io_stream_pause(stream);
	}
	backend->ops->input(backend->owner, in);
	return in.len;
}

/* No reply can come any more, so nothing waits for the queue. */
static void stream_input_end(struct io_stream *stream)
{
	io_stream_abort(stream, ERR_CLOSED);
}

static void stream_above(struct io_stream *stream)
{
	struct login_backend *backend = io_stream_owner(stream);

	backend->above = true;
}

static void stream_below(struct io_stream *stream)
{
	struct login_backend *backend = io_stream_owner(stream);

	backend->above = false;
	if (backend->state == LOGIN_BACKEND_RELAYED)
		dialog_settle(backend->dialog);
}

static void stream_closed(struct io_stream *stream, enum err err unused_arg)
{
	struct login_backend *backend = io_stream_owner(stream);

	backend->stream = NULL;
	if (backend->state == LOGIN_BACKEND_DROPPED)
		backend_free(backend);
	else if (backend->state == LOGIN_BACKEND_RELAYED)
		backend->ops->closed(backend->owner);
}

static const struct io_stream_ops stream_ops = {
	.input = stream_input,
	.input_end = stream_input_end,
	.above = stream_above,
	.below = stream_below,
	.closed = stream_closed,
};

struct login_backend *login_backend_new(struct io_stream *stream,
					struct slice name,
					struct slice capabilities)
{
	struct login_backend *backend = mem_zalloc(1, sizeof(*backend));

	backend->stream = stream;
	buf_add_slice(&backend->name, name);
	buf_add_slice(&backend->capabilities, capabilities);
	io_stream_set_owner(stream, &stream_ops, backend);
	io_stream_pause(stream);
	return backend;
}

void login_backend_relay(struct login_backend *backend, struct dialog *dialog,
			 const struct login_backend_ops *ops, void *owner)
{
	MUST(backend->state == LOGIN_BACKEND_HELD);
	backend->state = LOGIN_BACKEND_RELAYED;
	backend->dialog = dialog;
	backend->ops = ops;
	backend->owner = owner;
	buf_fini(&backend->capabilities);
	backend_view_fini(&backend->view);
	if (!backend->stream)
		return;
	io_stream_set_dead(backend->stream, BACKEND_DEAD_MS);
	io_stream_resume(backend->stream);
}

void login_backend_resume(struct login_backend *backend)
{
	if (backend->paused && backend->stream)
		io_stream_resume(backend->stream);
	backend->paused = false;
}

void login_backend_drop(struct login_backend **backendp)
{
	struct login_backend *backend = *backendp;

	*backendp = NULL;
	if (!backend)
		return;
	backend->state = LOGIN_BACKEND_DROPPED;
	if (backend->stream)
		io_stream_abort(backend->stream, ERR_CANCELLED);
	else
		backend_free(backend);
}
