/*
 * The logins of the MTA's sessions, which Postfix names only by their user and
 * address (docs/design/mail/sending.md).
 */
#ifndef SERVER_MTA_SMTP_LOGIN_H
#define SERVER_MTA_SMTP_LOGIN_H

#include "base/arena.h"
#include "mta/policy.h"
#include "server/accounts/recipient/sending_limit.h"

/* `address` is as the MTA has sent it. */
struct smtp_client smtp_login_client(struct slice address);

/*
 * Judges the login of a request, and fills `count_r` if a recipient is to be
 * counted. ERR_DENIED: the session must end. ERR_LIMIT: the sending limit.
 */
must_use enum err smtp_login_judge(const struct node *node,
				   struct store_txn *txn,
				   const struct policy_request *request,
				   struct arena *arena,
				   struct sending_count *count_r);

/* The reply after such an error, or after any other. */
const char *smtp_login_refusal(enum err err, const struct sending_count *count,
			       struct arena *arena);

#endif
