/*
 * Reads the entry of a shared \Seen, and leaves its intent (shared_seen.h).
 */
#include "cluster/directory/annotation/shared_seen.h"

#include "base/feature/feature.h"
#include "cluster/directory/annotation/annotation_row.h"

bool shared_seen_is_on(struct store_txn *txn, uint64_t mailbox)
{
	struct slice value;

	return annotation_find(txn, mailbox, ANNOTATION_SHARED,
			       SLICE_LIT(SHARED_SEEN_ENTRY), &value) &&
	       slice_eq_nocase(value, SLICE_LIT("true"));
}

/* The intent names no group, because the mailbox may move meanwhile. */
uint64_t shared_seen_schedule(struct directory_apply *a, uint64_t mailbox)
{
	struct directory_intent intent = {
		.kind = DIRECTORY_INTENT_SHARE_SEEN,
		.id_count = 1,
	};
	struct buf ids = { 0 };

	if (!level_has(a->counters.feature_level, FEATURE_SHARED_SEEN))
		return 0;
	pack_var(&ids, mailbox);
	intent.ids = buf_slice(&ids);
	(void)directory_new_intent(a, &intent);
	buf_fini(&ids);
	return intent.id;
}
