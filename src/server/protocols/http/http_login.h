/*
 * Decides who has sent each request of an HTTP connection.
 *
 * The connection stays logged in between requests, so the same credentials are
 * not checked and logged again. A reverse proxy may send the requests of
 * different users and addresses on one connection.
 */
#ifndef SERVER_HTTP_LOGIN_H
#define SERVER_HTTP_LOGIN_H

#include "http/exchange.h"
#include "http/sender.h"
#include "node/flow/flow.h"
#include "server/core/conn/dialog.h"
#include "server/accounts/login/login.h"

/* Then LDAP, PAM or the token's expiry is consulted again. */
#define HTTP_LOGIN_MS 60000

#define HTTP_NOT_ENCRYPTED                                                  \
	"Logins need HTTPS. A proxy that terminates TLS must be in "        \
	"proxy.trusted_networks and send X-Forwarded-Proto: https, or use " \
	"the PROXY protocol with tls_offloaded."

/* A login to the account page. The slices are borrowed until it ends. */
struct http_page_login {
	struct slice user;
	struct slice secret;
	bool resumes;              /* as in struct login */
	struct login_proof *proof; /* likewise */
	struct flow
		*waiter; /* is resumed with the error of struct http_login */
};

struct http_gate {
	struct dialog *dialog;
	struct http_exchange *exchange;
	struct login login;
	struct http_login *request;  /* that is being decided */
	struct http_page_login page; /* without a waiter: another request */
	struct flow *waiter;         /* of http_gate_await; or NULL */
	uint8_t serves;              /* enum protocol: of the request */
	struct buf page_key;         /* in place of its Authorization field */

	/* the connection itself, without what a proxy's fields say */
	struct io_addr peer;
	struct io_proxied proxied;
	bool has_tls;

	struct buf accepted;  /* the Authorization field of the login */
	uint8_t accepted_for; /* the protocol of that login */
	uint64_t accepted_until_ms;
	uint64_t refreshed_until_ms; /* see http_gate_take_refresh */
	unsigned failures;

	struct buf user;
	struct buf secret;
};

void http_gate_init(struct http_gate *gate, struct dialog *dialog);

/* The connection is established, with TLS if it has it. */
void http_gate_up(struct http_gate *gate, struct http_exchange *exchange);

/*
 * True, once, if the current request's login has just had a read index of the
 * directory. Call it also when the request ends.
 */
bool http_gate_take_refresh(struct http_gate *gate);

/* Logs the end of the connection. No check is under way. */
void http_gate_fini(struct http_gate *gate);

/*
 * Logs in as `serves`. True: it has answered; else it will, by dialog_answer
 * with NULL. After a success the local directory is up to date, if it has a
 * majority.
 */
must_use bool http_gate_check(struct http_gate *gate,
			      struct http_login *request, uint8_t serves);

/* The same as a step's wait. */
must_use struct flow_next http_gate_await(struct http_gate *gate,
					  struct http_login *request,
					  uint8_t serves, struct flow *flow,
					  unsigned next);

/*
 * A step's wait, after that login and within its request: do the account
 * sources accept its credentials for SMTP? The caller checks the profile.
 * ERR_DENIED: they do not. ERR_UNAVAILABLE: that cannot be told now.
 */
must_use struct flow_next http_gate_await_sender(struct http_gate *gate,
						 struct flow *flow,
						 unsigned next);

/*
 * Takes the client's address from the request. Returns whether a password may
 * be sent this way.
 */
must_use bool http_gate_take_origin(struct http_gate *gate,
				    const struct http_request *http);

/* After that has returned true. `request` only takes the answer. */
void http_gate_check_page(struct http_gate *gate, struct http_login *request,
			  const struct http_page_login *page);

#endif
