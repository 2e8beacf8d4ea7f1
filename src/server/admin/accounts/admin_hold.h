/*
 * A user's hold in other admin commands.
 */
#ifndef SERVER_ADMIN_ACCOUNTS_ADMIN_HOLD_H
#define SERVER_ADMIN_ACCOUNTS_ADMIN_HOLD_H

#include "cluster/directory/accounts/legal_hold.h"
#include "server/admin/admin_call.h"

/* The default limit is this, or KEPT_QUOTAS_MAX times the quota. */
#define LEGAL_HOLD_BYTES_MIN (10ULL * 1024 * 1024 * 1024)

/* NULL: the user is not on hold. */
json_t *admin_hold_json(struct store_txn *txn, uint64_t user_id);

/*
 * Ends the call with `result`, which it takes. Its "hold", if any, first gets
 * "bytes" from the mail group of `call->user`. It replaces `call->state`.
 */
void admin_hold_report(struct admin_call *call, json_t *result);

/* The account page shows only what the ordinary periods would still keep. */
static inline bool admin_hides_holds(const struct admin_call *call)
{
	return call->caller.action == ACTION_SERVE_ONESELF;
}

/* Whether a deleted mailbox is still kept, as far as the caller may know. */
static inline bool admin_finds_deleted(const struct admin_call *call,
				       struct store_txn *txn,
				       const struct directory_intent *intent,
				       uint64_t now_ms)
{
	return directory_intent_keeps(intent, now_ms) ||
	       (!admin_hides_holds(call) &&
		legal_hold_keeper(txn, intent) != 0);
}

#endif
