/*
 * The sets are right at one HIGHESTMODSEQ, for the UIDs that have been scanned.
 * They belong to one replica: a rebuilt one may have another history.
 */
#include "server/mail/mailbox/flag_sets.h"

#include "base/fault.h"
#include "base/mem.h"
#include "cluster/mailgroup/mailgroup_changes.h"
#include "node/core/node.h"
#include "server/mail/mailbox/imap_op.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/mail/mailbox/sort_cache.h"

#define ROWS_MAX TUNED(scan_max, MAILGROUP_SCAN_MAX) /* of one transaction */

struct flag_sets {
	uint64_t mailbox;
	uint32_t group;
	uint64_t raft_id;
	uint64_t modseq; /* 0: the sets are not valid */
	uint32_t next;   /* UID at which the scan goes on; 0: it is complete */
	bool restarted;  /* by the search that has them */
	struct imap_search_sets all;
};

static struct sort_cache_name name_of(uint64_t mailbox)
{
	return (struct sort_cache_name){ mailbox, 0, SORT_CACHE_FLAGS };
}

static void free_sets(void *data)
{
	struct flag_sets *sets = data;

	imap_search_sets_fini(&sets->all);
	mem_free(sets);
}

struct flag_sets *flag_sets_take(const struct node *node, uint32_t group,
				 uint64_t mailbox)
{
	uint64_t raft_id = node_raft_id(node, group);
	struct flag_sets *sets;
	void *data;

	if (!sort_cache_take(node->server->mail->sort_cache, name_of(mailbox),
			     &data))
		return NULL;
	sets = data ? data : mem_zalloc(1, sizeof(*sets));
	if (sets->group != group || sets->raft_id != raft_id)
		sets->modseq = 0;
	sets->mailbox = mailbox;
	sets->group = group;
	sets->raft_id = raft_id;
	sets->restarted = false;
	return sets;
}

void flag_sets_put(const struct node *node, struct flag_sets **setsp)
{
	struct flag_sets *sets = *setsp;
	struct sort_cache_table table = { sets, sizeof(*sets), free_sets };

	*setsp = NULL;
	if (!sets)
		return;
	for (size_t i = 0; i < IMAP_SEARCH_FLAGS; i++)
		table.bytes +=
			sets->all.flagged[i].cap * sizeof(struct uid_range);
	sort_cache_put(node->server->mail->sort_cache, name_of(sets->mailbox),
		       table);
}

/* Adds up to ROWS_MAX messages and ends the walk. Returns the next UID, or 0.
 */
static uint32_t add_rows(struct mailgroup_walk *walk,
			 struct imap_search_sets *to)
{
	uint64_t left = ROWS_MAX;
	struct mailgroup_row row = { 0 };

	for (; left > 0 && mailgroup_walk_next(walk, &row); left--) {
		uint32_t flags =
			imap_flags_of(row.flags) & ~(uint32_t)IMAP_FLAG_SEEN;

		for (; flags != 0; flags &= flags - 1)
			uidset_add(imap_search_flag_set(to, flags), row.uid,
				   row.uid);
	}
	mailgroup_walk_end(walk);
	return left > 0 ? 0 : row.uid + 1;
}

/* False: the changes since sets->modseq are too many, or not known. */
static bool catch_up(struct flag_sets *sets, struct store_txn *txn)
{
	struct imap_search_sets found = { 0 };
	struct uidset *changed = &found.changed;
	struct mailgroup_walk walk;
	bool known;

	if (!mailgroup_continues(txn, sets->mailbox, sets->modseq) ||
	    !mailgroup_try_changed(txn, sets->mailbox, sets->modseq, ROWS_MAX,
				   changed))
		return false;
	if (sets->next != 0)
		uidset_remove(changed, sets->next, UINT32_MAX);
	mailgroup_walk_begin_set(&walk, txn, sets->mailbox, 0, changed, 1,
				 MAILGROUP_STATE);
	(void)add_rows(&walk, &found);
	known = mailgroup_vanished(txn, sets->mailbox, sets->modseq, changed);
	for (size_t i = 0; i < IMAP_SEARCH_FLAGS && changed->count > 0; i++) {
		uidset_remove_set(&sets->all.flagged[i], changed);
		uidset_add_set(&sets->all.flagged[i], &found.flagged[i]);
	}
	imap_search_sets_fini(&found);
	return known;
}

bool flag_sets_read(struct flag_sets *sets, struct store_txn *txn,
		    uint32_t wanted, struct imap_search_sets *known)
{
	struct mailgroup_status status;
	struct mailgroup_walk walk;

	mailgroup_status_get(txn, sets->mailbox, 0, &status);
	if (!catch_up(sets, txn)) {
		imap_search_sets_fini(&sets->all);
		sets->modseq = 0;
		sets->next = 1;
		if (sets->restarted)
			return true;
		sets->restarted = true;
	}
	if (sets->next != 0) {
		mailgroup_walk_begin(&walk, txn, sets->mailbox, 0, sets->next,
				     UINT32_MAX, MAILGROUP_STATE);
		sets->next = add_rows(&walk, &sets->all);
	}
	sets->modseq = store_txn_error(txn) ? 0 : status.highestmodseq;
	if (sets->next != 0)
		return false;
	known->flags |= wanted;
	for (; wanted != 0; wanted &= wanted - 1)
		uidset_copy(imap_search_flag_set(known, wanted),
			    imap_search_flag_set(&sets->all, wanted));
	return true;
}
