/*
 * The client side of IMAP up to the login, for a connection to a foreign
 * backend. Pure; server/core/outbound/imap_dial.h drives it.
 *
 *   greeting -> [STARTTLS] -> [ID] -> AUTHENTICATE PLAIN or LOGIN
 *   -> [NAMESPACE, GETACL] -> done
 *
 * CAPABILITY is sent wherever the server has not listed its capabilities.
 */
#ifndef PROXY_BACKEND_LOGIN_H
#define PROXY_BACKEND_LOGIN_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/text/literal.h"
#include "proxy/backend_view.h"

#define BACKEND_LOGIN_RESPONSE_MAX 16384 /* bytes of one response */
#define BACKEND_LOGIN_ACL_MAX 1048576    /* the same for the ACL of the INBOX */
#define BACKEND_LOGIN_TEXT_MAX \
	200 /* bytes of the server's text that are kept */

struct backend_login_field {
	const char *name;
	const char *value; /* printable ASCII */
};

/* The others than IMAP are in backend_login_line.c. */
enum backend_login_dialect {
	BACKEND_LOGIN_IMAP,
	BACKEND_LOGIN_POP3,
	BACKEND_LOGIN_SIEVE,
};

struct backend_login_config {
	struct slice authzid; /* empty: `user` logs in as itself */
	struct slice user;
	struct slice password;
	bool starttls;    /* required before anything else */
	bool skips_login; /* done after ID */
	bool reads_view;  /* IMAP: fill `view` after the login */
	const struct backend_login_field *id; /* sent if the server has ID */
	size_t id_count;
	enum backend_login_dialect dialect;
};

enum backend_login_state {
	BACKEND_LOGIN_BUSY,
	BACKEND_LOGIN_TLS, /* start TLS, then call backend_login_tls_up */
	BACKEND_LOGIN_DONE,
	BACKEND_LOGIN_FAILED,
};

/* What Dovecot's failure says of the account for which a master user logs in.
 */
enum backend_account {
	BACKEND_ACCOUNT_UNJUDGED, /* nothing, or it is another server */
	BACKEND_ACCOUNT_REFUSED,  /* by its passdb; the password is right */
	BACKEND_ACCOUNT_FAILED,   /* its userdb lacks it, or has an outage */
};

struct backend_login {
	enum backend_login_state state;
	struct buf out; /* for the server; the driver sends and wipes it */
	struct buf capabilities; /* the latest list, separated by spaces */
	/*
	 * ERR_AUTH: wrong user or password. ERR_DENIED: the password is right,
	 * but the user may not act for `authzid`. ERR_UNAVAILABLE: the rest.
	 */
	enum err err;
	const char *why; /* static; set if it has failed */
	struct buf code; /* of the server's last word, without brackets */
	struct buf text; /* likewise; both are printable ASCII */
	struct backend_view view;

	/* private */
	enum backend_login_dialect dialect;
	unsigned step;
	unsigned tag;
	bool needs_tls;
	bool needs_id;
	bool needs_namespaces;
	bool needs_owner;
	bool skips_login;
	bool logged_in;
	bool acts_for_other;
	bool is_dovecot; /* by its greeting */
	struct buf id;
	struct buf user;
	struct buf target; /* whose session it is */
	struct buf password;
	struct buf plain; /* the SASL response in base64 */
	struct buf
		parts[3]; /* of a command; a "+" precedes all but the first */
	unsigned part;
	struct literal_frame frame;
};

/* Copies `config`, and waits for the greeting. */
void backend_login_init(struct backend_login *login,
			const struct backend_login_config *config);

/* Wipes the password. */
void backend_login_fini(struct backend_login *login);

/* Takes input for as long as the state is BUSY; returns how much. */
size_t backend_login_feed(struct backend_login *login, struct slice in);

/* The handshake has succeeded. */
void backend_login_tls_up(struct backend_login *login);

/* Whether it has failed with the server's answer to the password. */
bool backend_login_was_refused(const struct backend_login *login);

/* After a failure, or if the server has closed the connection. */
enum backend_account backend_login_account(const struct backend_login *login);

/* Whether the server names a MUPDATE master, as those of a Cyrus murder do. */
bool backend_capabilities_show_murder(struct slice words);

#endif
