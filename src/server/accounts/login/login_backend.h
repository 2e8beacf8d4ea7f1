/*
 * A connection to a foreign backend on which the user is logged in, between the
 * login and the start of the relay. Nothing is read from it meanwhile.
 */
#ifndef SERVER_LOGIN_BACKEND_H
#define SERVER_LOGIN_BACKEND_H

#include "base/buf.h"
#include "io/net/stream.h"
#include "proxy/backend_view.h"

struct login_backend {
	struct io_stream *stream; /* NULL: the backend has closed it */
	struct buf name;          /* of the backend */
	struct buf capabilities;
	struct backend_view view;
	bool dropped;
};

/* Takes `stream` over, and copies the texts. */
struct login_backend *login_backend_new(struct io_stream *stream,
					struct slice name,
					struct slice capabilities);

/*
 * Closes the connection, unless the caller has given the stream another owner
 * and set `stream` to NULL. *backendp may be NULL, and becomes NULL.
 */
void login_backend_drop(struct login_backend **backendp);

#endif
