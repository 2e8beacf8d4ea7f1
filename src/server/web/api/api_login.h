/*
 * An administrator's login to the REST API (docs/design/http.md). It
 * trades a password for a token that has the user's rights of the moment, and
 * ends by itself.
 */
#ifndef SERVER_API_LOGIN_H
#define SERVER_API_LOGIN_H

#include <jansson.h>

#include "node/flow/flow.h"
#include "server/web/api/api_route.h"
#include "server/web/factor/factor_request.h"

/* An administrator of several domains chooses one with this header field. */
#define API_DOMAIN_FIELD "Murder-Domain"

struct api_call;
struct monitor_login;

/* A part of struct api_call. */
struct api_login {
	bool is_offered; /* the request's token has the form of a login's */
	struct buf user;
	struct buf secret; /* of its credential in the directory */
	struct buf domain; /* that the request has chosen; or empty */

	/* from api_login_verify */
	uint64_t user_id;
	uint64_t credential;
	bool needs_source; /* api_login_confirm must agree too */

	struct buf token;              /* a new one */
	struct monitor_login *attempt; /* with the login service; or NULL */
	struct factor_request factor;
	json_t *answer;
};

/* Takes the request's token apart, if it is that of a login. */
void api_login_read(struct api_call *call);

/*
 * Checks that token. `actor_r` borrows from `txn` and the call. ERR_AUTH: the
 * login has ended. ERR_DENIED, with `call->why`: the chosen domain is not the
 * user's.
 */
must_use enum err api_login_verify(struct api_call *call, struct store_txn *txn,
				   struct actor *actor_r);

/* Asks the user's account source whether the login still holds. */
extern const struct flow_table api_login_confirm;

/* In place of the check of a token, for API_LOGIN_OPEN. */
must_use struct flow_next api_login_admit(struct api_call *call, unsigned next);

/* The steps of a route. They respond. */
const struct flow_table *api_login_table(enum api_login_action action);

/* The client has left while there is an attempt. */
void api_login_abandon(struct api_login *login);

/* Also for a zeroed one. */
void api_login_fini(struct api_login *login);

#endif
