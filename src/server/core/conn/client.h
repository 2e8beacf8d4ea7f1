/*
 * A client connection as the log shows it: its id, address and counters.
 *
 * Every line about a client starts with the same fields, before any text that
 * the client has chosen; the fail2ban filter relies on that order:
 *
 *   event=NAME conn=ID proto=imap ip=192.0.2.7 port=50312 ...
 *
 * A client of a Unix socket has `ip=unix pid=N uid=N`. Everything here is for
 * the thread of the connection's loop.
 */
#ifndef SERVER_CLIENT_H
#define SERVER_CLIENT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/log_event.h"
#include "base/text/command_report.h"
#include "io/net/addr.h"
#include "io/net/listener.h"

struct node;
struct server_link;
struct server_loop;

/* "NODE-START-SERIAL": unique in the cluster, also across restarts. */
#define CLIENT_ID_MAX sizeof("4294967295-4294967295-ffffffffffffffff")

#define CLIENT_BYE_MAX 56
#define CLIENT_SOFTWARE_MAX 64

struct client_actor {
	uint64_t id;
	uint32_t key_version;
	struct buf name;
};

struct client {
	char id[CLIENT_ID_MAX];
	const char *protocol; /* static; NULL: the link is not a client's */
	struct io_addr addr;  /* stays after the connection has closed */
	uint64_t since_ms;    /* monotonic: when it connected */
	uint64_t bytes_in;    /* before TLS and compression */
	uint64_t bytes_out;
	uint64_t commands;
	enum err closed;          /* why the stream closed */
	char bye[CLIENT_BYE_MAX]; /* why the session ended; may be empty */

	/* For `session list` */
	uint64_t since_wall_ms;
	char software[CLIENT_SOFTWARE_MAX]; /* printable; may be empty */

	/* Behind a proxy `addr` is the client's, and these say the rest */
	struct io_proxied proxied;
	bool addr_from_id;  /* an IMAP ID command has set it */
	bool has_proxy_ttl; /* x-proxy-ttl of an ID command */
	uint32_t proxy_ttl;

	/* client_login.h */
	uint64_t user_id; /* 0: not logged in */
	uint32_t key_version;
	uint64_t credential;    /* its id; 0: the user's own password */
	uint8_t login_protocol; /* enum protocol; 0: none of those */
	bool by_backend;  /* it has checked the password: the keys are free */
	bool by_oauth;    /* a token of OAuth has logged in */
	bool is_local;    /* the login ends if the user goes to a backend */
	bool needs_grant; /* the login ends when its grant is revoked */
	bool needs_proxy; /* likewise, when its proxy right is */
	struct buf user;
	struct client_actor *actor; /* logged in for the user; or NULL */

	/* group_watch.c; monotonic */
	uint64_t groups_tried_ms; /* the last attempt to read the LDAP groups */
	uint64_t groups_read_ms;  /* the last success */

	struct source_ticket *tickets; /* source_watch.h; owned */

	uint64_t refusals_since_ms; /* the period of its loop */
	unsigned refusals;          /* in that period */

	struct {
		uint64_t user_id;
		unsigned changes;
		bool is_on;
	} trace; /* the last answer of trace_is_on */
};

/* How many `refused` lines a loop has logged lately. */
struct client_refusals {
	uint64_t since_ms;
	unsigned logged;
	uint64_t left_out;
};

/* A connection has arrived at `loop`: gives it the next id. */
void client_init(struct client *client, struct server_loop *loop,
		 const char *protocol, const struct io_addr *addr);

/* Starts a line about the client; add fields, then call log_event_write. */
void client_event(const struct client *client, const char *name,
		  struct log_event *event_r);

/* Adds `user` after a login, and `by` if another has logged in for the user. */
void client_add_user(const struct client *client, struct log_event *event);

/* Keeps the first reason for the end of the connection, for the log. */
void client_set_bye(struct client *client, const char *why);

/* The program, as the client has named it. An empty name changes nothing. */
void client_set_software(struct client *client, struct slice name,
			 struct slice version);

/* A client can cause refusals at no cost, so they must not fill the disk. */
#define CLIENT_REFUSALS_MAX 100 /* lines of one loop in a second */

/* Beyond these, a connection may only use the first half of those lines. */
#define CLIENT_OWN_REFUSALS_MAX 10

/*
 * Writes a line that was begun with client_event(client, "refused", ...) and
 * has a `reason` field. Lines above the limit are counted; the next line that
 * is written has their number as `left_out`. The history and traces get all.
 */
void client_log_refusal(struct server_loop *loop, struct log_event *event);

/* The same for a command, of which one connection can send any number. */
void client_log_own_refusal(struct server_link *link, struct log_event *event);

/* Counts a command, and logs it if it was refused. */
void client_command_ended(struct server_link *link,
			  const struct command_report *report);

/* client_log_refusal outside a session loop. */
void client_refusals_log(struct client_refusals *refusals, uint64_t now_ms,
			 struct log_event *event);

#endif
