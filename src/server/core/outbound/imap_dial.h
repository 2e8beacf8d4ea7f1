/*
 * Opens a logged-in IMAP, POP3 or ManageSieve connection to a foreign backend,
 * then hands the stream to its owner and frees itself. Everything happens on
 * one loop.
 */
#ifndef SERVER_IMAP_DIAL_H
#define SERVER_IMAP_DIAL_H

#include "cluster/directory/migration/backends.h"
#include "io/net/stream.h"
#include "proxy/backend_login.h"
#include "server/core/outbound/backend_stream.h"

#define IMAP_DIAL_TIMEOUT_MS 30000 /* from the start to the login */

struct authzid_proofs;
struct imap_dial;

enum imap_dial_login {
	/* `user` with `password`; for `authzid` if that is not empty. */
	IMAP_DIAL_PASSWORD,
	/*
	 * The backend's proxy user for `user`; as itself if `user` is empty. It
	 * fails at a server that ignores `user` (authzid_check.h).
	 */
	IMAP_DIAL_PROXY_USER,
	IMAP_DIAL_NO_LOGIN,
};

/* All of it is borrowed for the callback. */
struct imap_dial_result {
	/*
	 * ERR_AUTH: the server refused the user or password (through the proxy
	 * user: its password, or on some servers an unknown `user`).
	 * ERR_DENIED: it may not act for that user. ERR_UNAVAILABLE: any other
	 * failure; all of those are temporary.
	 */
	enum err err;
	const char *why;   /* for the log and administrators; "" on success */
	struct slice code; /* the server's response code, without brackets */
	struct slice
		text;  /* and its text; both printable ASCII, may be empty */
	bool at_login; /* the failure is the server's answer to the login */
	enum backend_account account;

	/* On success: */
	struct io_stream *stream;  /* now has `ops` and `owner`, or is NULL */
	struct slice capabilities; /* after the login; separated by spaces */
	const struct backend_view *view; /* empty without `reads_view` */
};

/*
 * Called once, in a later turn; the dial is gone afterwards. The stream gets no
 * `up`. What the server has sent after the login comes by `input`. It has no
 * idle or dead time: the owner sets them.
 */
typedef void imap_dial_done(void *owner, const struct imap_dial_result *result);

struct imap_dial_options {
	const struct directory_backend *backend;
	enum backend_protocol protocol; /* not BACKEND_LMTP */
	enum imap_dial_login login;
	struct slice user;
	struct slice password;
	struct slice authzid;
	const struct sealer *sealer; /* the node's; needed for the proxy user */
	struct authzid_proofs
		*proofs; /* the server's; needed to act for `user` */
	bool reads_view; /* IMAP: ask for the namespaces and the INBOX's owner
			  */

	/* Sent by ID; each is optional. */
	const struct io_addr *client; /* x-originating-ip and -port */
	const char *session_id;       /* x-session-id */
	unsigned ttl;                 /* x-proxy-ttl */
	const char *cluster; /* node->identity.cluster; detects direct loops */

	uint32_t timeout_ms; /* 0: IMAP_DIAL_TIMEOUT_MS */
	imap_dial_done *done;
	const struct io_stream_ops *ops; /* NULL: it logs out at once */
	void *owner;
};

/* Copies the options and the backend. */
struct imap_dial *imap_dial_start(struct io_loop *loop,
				  const struct imap_dial_options *options);

/* Before `done`, which is then not called. *dialp becomes NULL, or may be. */
void imap_dial_cancel(struct imap_dial **dialp);

/* `why` without the backend's name before it. */
const char *imap_dial_reason(const struct imap_dial_result *result);

/* Whether the server has refused the login, or calls the account disabled. */
bool imap_dial_was_refused(const struct imap_dial_result *result);

#endif
