/*
 * A connection to a foreign backend on which the user is logged in. Nothing is
 * read from it between the login and the start of the relay, and from then on
 * only while the client's queue is short.
 */
#ifndef SERVER_LOGIN_BACKEND_H
#define SERVER_LOGIN_BACKEND_H

#include "base/buf.h"
#include "io/net/stream.h"
#include "proxy/backend_view.h"

struct dialog;

/* What the relay hears. It settles the dialog, and may drop the connection. */
struct login_backend_ops {
	void (*input)(void *owner, struct slice in);
	void (*closed)(void *owner);
};

struct login_backend {
	struct io_stream *stream; /* NULL: the backend has closed it */
	struct buf name;          /* of the backend */
	struct buf capabilities;  /* these two until the relay starts */
	struct backend_view view;
	bool paused; /* the backend is not read */
	bool above;  /* its queue is long; the dialog is settled when it is not
		      */

	/* private */
	enum {
		LOGIN_BACKEND_HELD,
		LOGIN_BACKEND_RELAYED,
		LOGIN_BACKEND_DROPPED, /* waits for the stream's `closed` */
	} state;
	struct dialog *dialog;
	const struct login_backend_ops *ops;
	void *owner;
};

/* Takes `stream` over, and copies the texts. */
struct login_backend *login_backend_new(struct io_stream *stream,
					struct slice name,
					struct slice capabilities);

/* Starts the relay to the client of `dialog`, unless `stream` is NULL. */
void login_backend_relay(struct login_backend *backend, struct dialog *dialog,
			 const struct login_backend_ops *ops, void *owner);

/* The client has room for more. */
void login_backend_resume(struct login_backend *backend);

/*
 * Closes the connection; what the backend has not taken is lost. *backendp may
 * be NULL, and becomes NULL.
 */
void login_backend_drop(struct login_backend **backendp);

#endif
