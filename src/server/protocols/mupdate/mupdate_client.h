/*
 * A client of the MUPDATE master, as the ops know him: what his session asks
 * (mupdate/port.h) is done here, by the directory.
 *
 * The link embeds one and gives the session its port, of which it fills in
 * `starttls` and `compress`. Everything is on the link's loop.
 */
#ifndef SERVER_MUPDATE_CLIENT_H
#define SERVER_MUPDATE_CLIENT_H

#include <stdbool.h>

#include "base/attr.h"
#include "base/buf.h"
#include "mupdate/port.h"
#include "server/core/conn/loop.h"
#include "server/accounts/login/login.h"
#include "server/protocols/mupdate/moment.h"

struct mupdate_client;

/* An ask is answered: for mupdate_session_answer. May free the client. */
typedef void mupdate_client_answered(struct mupdate_client *client,
				     struct mupdate_ask *ask);

/*
 * Names have changed in the local copy: for mupdate_session_changed. Comes
 * once a turn at most, and only after a first ask for changes, which misses
 * nothing before. May free the client.
 */
typedef void mupdate_client_changed(struct mupdate_client *client);

struct mupdate_client {
	struct mupdate_port port; /* _init sets `ask`, `command` and `bye` */
	struct server_link *link; /* its head: loop and stream */
	mupdate_client_answered *answered;
	mupdate_client_changed *changed;

	/* the ops' own */
	unsigned told;     /* lines that the log has of him */
	bool synchronises; /* a Cyrus backend that has listed its own names */
	struct names_follower names;
	struct moment_reader list; /* all of a list is of one moment */
	struct login login;        /* the user's name is in link->client */
};

/* `link` is in its loop, and lives longer. */
void mupdate_client_init(struct mupdate_client *client,
			 struct server_link *link,
			 mupdate_client_answered *answered,
			 mupdate_client_changed *changed);

/* The port's `ask`: for a link that has to know of some before. */
void mupdate_client_ask(struct mupdate_port *port, struct mupdate_ask *ask);

/* Lines of one connection: a backend says all its names one after the other. */
#define MUPDATE_TELL_MAX 10

/* Logs a refusal; the text is its reason. */
void mupdate_client_tell(struct mupdate_client *client, const char *fmt, ...)
	printf_like(2, 3);

/* No ask is outstanding (mupdate_session_busy). */
void mupdate_client_fini(struct mupdate_client *client);

#endif
