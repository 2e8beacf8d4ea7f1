/*
 * A stream to a foreign backend with verified TLS, and texts for people about
 * its failures. Shared by the connections of all protocols.
 */
#ifndef SERVER_BACKEND_STREAM_H
#define SERVER_BACKEND_STREAM_H

#include "base/cipher/sealer.h"
#include "cluster/directory/migration/backends.h"
#include "io/net/stream.h"

/* Why the backend's password does not open. */
#define BACKEND_PASSWORD_SEALED                                           \
	"its proxy password is lost, or this node lacks the key for it; " \
	"see `murderctl status`"

enum backend_protocol {
	BACKEND_IMAP,
	BACKEND_LMTP,
	BACKEND_POP3,
	BACKEND_SIEVE,
	BACKEND_SMTP, /* the relay, described like an LMTP server */
};

/* The backend's address for a protocol; empty if it has none. */
struct slice backend_address(const struct directory_backend *backend,
			     enum backend_protocol protocol);

/* POP3 and ManageSieve use TLS if IMAP does; only port 995 starts with it. */
enum directory_backend_tls backend_tls(const struct directory_backend *backend,
				       enum backend_protocol protocol);

struct backend_stream {
	struct io_stream *stream; /* the owner clears it in `closed` */
	bool heard;               /* the owner sets it at the first input */

	/* private */
	enum backend_protocol protocol;
	enum directory_backend_tls mode;
	struct io_place place;
	struct io_tls *tls;
	struct buf address;
	bool barred;
};

/* Copies what it needs. A failure is reported by `closed`. */
void backend_stream_open(struct backend_stream *link, struct io_loop *loop,
			 const struct directory_backend *backend,
			 enum backend_protocol protocol,
			 const struct io_stream_ops *ops, void *owner);

/* Does not close the stream. */
void backend_stream_fini(struct backend_stream *link);

/*
 * After the server has accepted STARTTLS; `up` or `closed` follows. Unread
 * input is dropped. A server that has answered before it was asked is cut off.
 */
void backend_stream_starttls(struct backend_stream *link);

/* Sends `out`, wipes it and leaves it empty. */
void backend_stream_send(struct backend_stream *link, struct buf *out);

/* Appends why the stream has closed with `err`, and what to do. In `closed`. */
void backend_stream_explain(const struct backend_stream *link, enum err err,
			    struct buf *out);

#endif
