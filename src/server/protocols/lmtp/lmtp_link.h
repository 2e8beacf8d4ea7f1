/*
 * One LMTP client: the stream below, the session core, the port between.
 */
#ifndef SERVER_LMTP_LINK_H
#define SERVER_LMTP_LINK_H

#include "lmtp/session.h"
#include "server/core/conn/dialog.h"
#include "server/core/conn/listen.h"
#include "server/accounts/login/login.h"

struct lmtp_link {
	struct dialog dialog;
	struct server_loop *loop; /* the same as dialog.head.loop */
	struct lmtp_port port;
	struct login login;
	struct deliver *deliver; /* op_deliver.c: the message under way */
	struct forward *forward; /* forward.c: its foreign recipients */
	struct alias_retry *alias_retry;   /* NULL: it is for no alias */
	const struct settings *asked_with; /* when the last request began */
	uint64_t began_us;                 /* when the message was complete */
};

listen_accept lmtp_link_accept;

/* Gives an ask back to the session; on the link's loop, late. */
void lmtp_link_answer(struct lmtp_link *link, struct lmtp_ask *ask);

#endif
