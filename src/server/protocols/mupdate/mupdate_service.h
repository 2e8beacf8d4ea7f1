/*
 * What all MUPDATE connections of a node share: server->mupdate.
 */
#ifndef SERVER_MUPDATE_SERVICE_H
#define SERVER_MUPDATE_SERVICE_H

#include "mupdate/session.h"
#include "server/core/conn/server.h"
#include "server/protocols/mupdate/moment.h"
#include "server/protocols/mupdate/mupdate_gate.h"

struct mupdate_service {
	const struct mupdate_config *_Atomic config; /* in server->configs */
	struct mupdate_gate gate;
	struct moments *moments; /* one for each session loop */
};

/* The callbacks of its row in the table of listeners (node_serve.c). */
void mupdate_service_open(struct server *server);
void mupdate_service_configure(struct server *server);
void mupdate_service_close(struct server *server);

#endif
