/*
 * Checks a password for an HTTP request. The listener is on the main loop and
 * the login service on the session loops, so the attempt goes there and back.
 */
#ifndef SERVER_MONITOR_LOGIN_H
#define SERVER_MONITOR_LOGIN_H

#include "server/core/conn/loop.h"
#include "server/accounts/login/login.h"
#include "server/web/monitor/monitor_link.h"

struct monitor_login;

/* On the main loop, unless the connection has closed. `err` as login_check. */
typedef void monitor_login_done(struct monitor_link *link,
				const struct monitor_login *attempt,
				enum err err);

/* Allocated zeroed with mem_zalloc. */
struct monitor_login {
	/* set by the caller */
	const char *protocol; /* for the log; static */
	bool pop3;            /* NGINX asks for a POP3 client */
	bool needs_admin;     /* else ERR_DENIED */
	struct io_addr client;
	struct io_proxied proxied;
	struct buf typed_user;
	struct buf password;
	uint64_t number; /* of the attempt on the client's connection */

	/* monitor_login.c */
	struct task task;
	struct monitor *monitor;
	struct monitor_link *link; /* NULL: closed; the main loop's */
	monitor_login_done *done;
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

/* For an attempt that was not started. */
void monitor_login_free(struct monitor_login *attempt);

#endif
