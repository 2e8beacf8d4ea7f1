/*
 * Decides who has sent each request of a DAV connection.
 *
 * The connection stays logged in between requests, so the same credentials are
 * not checked and logged again. A reverse proxy may send the requests of
 * different users and addresses on one connection.
 */
#ifndef SERVER_DAV_LOGIN_H
#define SERVER_DAV_LOGIN_H

#include "dav/session.h"
#include "node/flow/flow.h"
#include "server/core/conn/dialog.h"
#include "server/accounts/login/login.h"

/* Then LDAP, PAM or the token's expiry is consulted again. */
#define DAV_LOGIN_MS 60000

#define DAV_NOT_ENCRYPTED                                                   \
	"Logins need HTTPS. A proxy that terminates TLS must be in "        \
	"proxy.trusted_networks and send X-Forwarded-Proto: https, or use " \
	"the PROXY protocol with tls_offloaded."

/* A login to the account page. The slices are borrowed until it ends. */
struct dav_page_login {
	struct slice user;
	struct slice secret;
	bool resumes;        /* as in struct login */
	struct flow *waiter; /* is resumed with the error of struct dav_login */
};

struct dav_gate {
	struct dialog *dialog;
	struct login login;
	struct dav_login *request;  /* that is being decided */
	struct dav_page_login page; /* without a waiter: a DAV request */
	struct flow *waiter;        /* of dav_gate_await; or NULL */
	uint8_t serves;             /* enum protocol: of the request */
	struct buf page_key;        /* in place of its Authorization field */

	/* the connection itself, without what a proxy's fields say */
	struct io_addr peer;
	struct io_proxied proxied;
	bool has_tls;

	struct buf accepted;  /* the Authorization field of the login */
	uint8_t accepted_for; /* the protocol of that login */
	uint64_t accepted_until_ms;
	uint64_t refreshed_until_ms; /* see dav_gate_take_refresh */
	unsigned failures;

	struct buf user;
	struct buf secret;
};

void dav_gate_init(struct dav_gate *gate, struct dialog *dialog);

/* The connection is established, with TLS if it has it. */
void dav_gate_up(struct dav_gate *gate);

/*
 * True, once, if the current request's login has just had a read index of the
 * directory. Call it also when the request ends.
 */
bool dav_gate_take_refresh(struct dav_gate *gate);

/* Logs the end of the connection. No check is under way. */
void dav_gate_fini(struct dav_gate *gate);

/*
 * The `login` of struct dav_port. A late answer is given by dialog_answer with
 * NULL. After a success the local directory is up to date, if it has a
 * majority.
 */
must_use bool dav_gate_check(struct dav_gate *gate, struct dav_login *request);

/* The same as a step's wait, for a guest that logs in as `serves`. */
must_use struct flow_next dav_gate_await(struct dav_gate *gate,
					 struct dav_login *request,
					 uint8_t serves, struct flow *flow,
					 unsigned next);

/*
 * A step's wait, after that login and within its request: do the account
 * sources accept its credentials for SMTP? The caller checks the profile.
 * ERR_DENIED: they do not. ERR_UNAVAILABLE: that cannot be told now.
 */
must_use struct flow_next
dav_gate_await_sender(struct dav_gate *gate, struct flow *flow, unsigned next);

/*
 * Takes the client's address from the request. Returns whether a password may
 * be sent this way.
 */
must_use bool dav_gate_take_origin(struct dav_gate *gate,
				   const struct http_request *http);

/* After that has returned true. `request` only takes the answer. */
void dav_gate_check_page(struct dav_gate *gate, struct dav_login *request,
			 const struct dav_page_login *page);

#endif
