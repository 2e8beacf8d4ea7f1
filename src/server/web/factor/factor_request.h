/*
 * What a user does with the second factor, on either page
 * (docs/design/logins.md). The caller has just checked the user's password.
 */
#ifndef SERVER_FACTOR_REQUEST_H
#define SERVER_FACTOR_REQUEST_H

#include <jansson.h>

#include "cluster/directory/accounts/profile.h"
#include "node/flow/flow.h"

/* The HTTP status of a login whose password is right, but which has no code. */
#define FACTOR_STATUS_NEEDS_CODE 428

struct client;

/* Each with what it reads of the input, and with its result. */
enum factor_task {
	FACTOR_LOG_IN,   /* "code", if it is on; stores `credential` */
	FACTOR_SET_UP,   /* gives "secret", "uri" and "qr"; stores nothing */
	FACTOR_TURN_ON,  /* "secret" and "code"; gives "recovery_codes" */
	FACTOR_RENEW,    /* "code"; gives "recovery_codes" */
	FACTOR_TURN_OFF, /* "code" */
};

/* Its owner zeroes it, and keeps what it points to until the wait ends. */
struct factor_request {
	enum factor_task task;
	struct script_owner owner;
	uint64_t session;             /* that asks; 0 for FACTOR_LOG_IN */
	struct credential credential; /* the new session */
	const json_t *input;
	const struct client *client; /* for the log */

	json_t *result;  /* an object, after a success */
	unsigned status; /* of a refusal; 0 after any other failure */
	struct buf why;  /* of a refusal: a sentence without its full stop */

	/* private */
	struct flow flow;
	struct flow *waiter;
	struct directory_profile_edit edit;
	struct buf secret;
	struct buf stored; /* what the directory gets for it */
	struct buf hashes;
};

/*
 * A step's wait. Without a status, ERR_DENIED and ERR_NONEXISTENT_PARENT mean
 * that the session or the user is gone, and `waiter->unknown` may be set.
 */
must_use struct flow_next factor_request_await(struct factor_request *request,
					       struct flow *waiter,
					       unsigned next);

/* Also for a zeroed one. */
void factor_request_fini(struct factor_request *request);

/* The script of both pages, ended by a 0 byte. */
extern const unsigned char factor_request_file_two_factor[];

#endif
