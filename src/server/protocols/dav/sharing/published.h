/*
 * Secret links, with which anyone can read a calendar without a login.
 */
#ifndef SERVER_DAV_SHARING_PUBLISHED_H
#define SERVER_DAV_SHARING_PUBLISHED_H

#include "base/digest.h"
#include "dav/session.h"
#include "node/flow/flow.h"
#include "server/accounts/login/login_owner.h"

#define PUBLISHED_SECRET_SIZE 20 /* bytes */

struct dialog;

/* A client that has sent a link. Its connection serves no further request. */
struct published_reader {
	uint64_t mailbox;
	struct sha256 hash; /* of the secret */
	/* In place of a user id: the readers of one owner share their limits.
	 */
	uint64_t share;

	/* private */
	struct flow flow;
	struct dialog *dialog;
	struct dav_login *login;
	struct login_owner owner;
	struct arena arena;
};

/* Checks the link. It answers `login` later, by dialog_answer with NULL. */
struct published_reader *published_reader_new(struct dialog *dialog,
					      struct dav_login *login);

/* After that answer. NULL is allowed. */
void published_reader_free(struct published_reader *reader);

#endif
