/*
 * The rows of kept messages that are not rows of a mailbox (mailgroup_kept.h).
 */
#include "cluster/mailgroup/mailgroup_kept.h"

#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/mailgroup_move.h"

/* In the table TIME, beside the keys of mailgroup_row.c. */
#define PERIOD_KEY SLICE_LIT("\3")

bool mailgroup_kept_exists(struct store_txn *txn, uint64_t mailbox)
{
	uint64_t kept = mailgroup_kept_id(mailbox);
	struct mailgroup_mailbox row;

	return mailgroup_mailbox_get(txn, kept, &row) &&
	       !mailgroup_is_absent(txn, kept);
}

uint64_t mailgroup_kept_period(struct store_txn *txn)
{
	struct codec codec;
	uint64_t keep_ms = 0;

	if (!row_find(txn, MAILGROUP_TABLE_TIME, PERIOD_KEY, &codec))
		return 0;
	codec_var64(&codec, &keep_ms);
	return row_end(txn, &codec) ? keep_ms : 0;
}

void mailgroup_kept_period_put(struct mailgroup_apply *a, uint64_t keep_ms)
{
	struct codec codec;

	if (mailgroup_kept_period(a->txn) == keep_ms)
		return;
	codec = row_begin(a->scratch);
	codec_var64(&codec, &keep_ms);
	row_put(a->txn, MAILGROUP_TABLE_TIME, PERIOD_KEY, &codec);
}
