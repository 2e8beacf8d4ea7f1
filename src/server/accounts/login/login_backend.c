/*
 * Holds a logged-in backend connection (login_backend.h).
 */
#include "server/accounts/login/login_backend.h"

#include "base/mem.h"

static void backend_free(struct login_backend *backend)
{
	buf_fini(&backend->name);
	buf_fini(&backend->capabilities);
	backend_view_fini(&backend->view);
	mem_free(backend);
}

/* The stream keeps the bytes for its next owner. */
static size_t stream_input(struct io_stream *stream unused_arg,
			   struct slice in unused_arg)
{
	return 0;
}

static void stream_closed(struct io_stream *stream, enum err err unused_arg)
{
	struct login_backend *backend = io_stream_owner(stream);

	backend->stream = NULL;
	if (backend->dropped)
		backend_free(backend);
}

static const struct io_stream_ops stream_ops = {
	.input = stream_input,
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

void login_backend_drop(struct login_backend **backendp)
{
	struct login_backend *backend = *backendp;

	*backendp = NULL;
	if (!backend)
		return;
	backend->dropped = true;
	if (backend->stream)
		io_stream_abort(backend->stream, ERR_CANCELLED);
	else
		backend_free(backend);
}
