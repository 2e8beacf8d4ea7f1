/*
 * Checks a password for an HTTP request. The listener is on the main loop and
 * the login service on the session loops, so the attempt goes there and back.
 */
#ifndef SERVER_MONITOR_LOGIN_H
#define SERVER_MONITOR_LOGIN_H

#include "server/core/conn/loop.h"
#include "server/accounts/login/login.h"
#include "server/web/monitor/monitor_link.h"

struct flow;
struct monitor_login;

/* On the main loop, unless the connection has closed. `err` as login_check. */
typedef void monitor_login_done(struct monitor_link *link,
				const struct monitor_login *attempt,
				enum err err);

/* What is logged in to. */
enum monitor_login_kind {
	MONITOR_LOGIN_PLAIN, /* NGINX, or the status page */
	/*
	 * The REST API, by the rules of the account page: an administrator's
	 * password, and the secret of a session.
	 */
	MONITOR_LOGIN_OPEN,
	MONITOR_LOGIN_RESUME,
};

/* Allocated zeroed with mem_zalloc. */
struct monitor_login {
	/* set by the caller */
	const char *protocol; /* for the log; static */
	bool pop3;            /* NGINX asks for a POP3 client */
	bool needs_admin;     /* else ERR_DENIED */
	enum monitor_login_kind kind;
	struct io_addr client;
	struct io_proxied proxied;
	struct buf typed_user;
	struct buf password;
	uint64_t number; /* of the attempt on the client's connection */

	struct login_proof proof; /* after a success */

	/* monitor_login.c */
	struct task task;
	struct monitor *monitor;
	struct monitor_link *link; /* NULL: closed; the main loop's */
	monitor_login_done *done;
	struct flow *waiter; /* instead of those two */
	struct buf user;
	struct auth_login credentials;
	struct server_link head; /* stands for the client on the loop */
	struct login login;
	enum err err;
};

/*
 * Takes over `attempt`. False: the node checks no logins now, or too many
 * already, and `done` is not called.
 */
must_use bool monitor_login_start(struct monitor_link *link,
				  struct monitor_login *attempt,
				  monitor_login_done *done);

/*
 * The same for a flow on the main loop, which is resumed with the result even
 * if its client has left. The attempt stays the caller's.
 */
must_use bool monitor_login_await(struct monitor *monitor,
				  struct monitor_login *attempt,
				  struct flow *waiter);

/* The client of that flow has left, so the throttle need not delay it. */
void monitor_login_abandon(struct monitor_login *attempt);

/* For an attempt that was not started, or whose flow has been resumed. */
void monitor_login_free(struct monitor_login *attempt);

#endif
