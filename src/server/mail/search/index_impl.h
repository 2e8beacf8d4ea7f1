/*
 * What the files of this folder share. The main loop schedules, the index's
 * thread writes files, and workers read them.
 */
#ifndef SERVER_SEARCH_INDEX_IMPL_H
#define SERVER_SEARCH_INDEX_IMPL_H

#include <stdatomic.h>

#include "base/fault.h"
#include "node/core/node.h"
#include "node/flow/job.h"
#include "server/mail/search/search_index.h"
#include "server/mail/search/segment.h"

/* Fewer messages than this are scanned: it takes about a millisecond. */
#define SEARCH_INDEX_MESSAGES_MIN TUNED(search_index_min, 128)

/* Changed mailboxes that are remembered. More cause a pass over all. */
#define SEARCH_INDEX_CHANGED_MAX 16384

struct index_totals {
	_Atomic int64_t messages;
	_Atomic int64_t bytes;
	_Atomic int64_t files;
};

struct search_index {
	struct job job;
	char *root; /* <data>/search */

	/* The main loop's */
	struct io_thread *thread; /* NULL until there is work */
	struct task task;
	bool has_files;       /* perhaps */
	unsigned group_count; /* of the node, at the last tick */
	uint64_t pass_end_ms; /* monotonic; 0: there was no pass yet */
	uint64_t requested;   /* tickets */
	uint64_t served;
	uint64_t patience_end_ms; /* of the newest ticket */
	bool skipped;             /* by the last pass */

	/* The current job: set by the main loop, then the thread's */
	struct index_job {
		bool erase;
		bool pass;       /* over all mailboxes, not only changed ones */
		bool eager;      /* postpone nothing */
		uint64_t ticket; /* that it serves */
		bool complete;
		bool skipped; /* a group or mailbox that could not be read */
		enum err err;
	} work;

	/* Any thread's */
	atomic_bool erase_wanted;
	atomic_bool pass_wanted; /* soon: something is left or unknown */
	atomic_bool any_changed;
	_Atomic uint64_t changed[SEARCH_INDEX_CHANGED_MAX]; /* ids; 0: free */
	struct index_totals totals;
	_Atomic uint64_t pass_done;
	_Atomic uint64_t pass_total;
	_Atomic uint64_t searches;
	_Atomic uint64_t ruled_out;
	_Atomic uint64_t discarded;
	_Atomic uint64_t unread;

	enum err trouble; /* of the latest jobs; the main loop's */
};

/* Any thread. Has the mailbox visited soon. */
void index_note_change(struct search_index *index, uint64_t mailbox);

/* Any thread. Deletes a segment if `why` means that it is unusable for good. */
bool index_discard(struct search_index *index,
		   const struct segment_folder *folder, struct uid_range range,
		   enum err why);

/* Any thread. ERR_FULL: mail has the first claim on the disk. */
must_use enum err index_check_space(const struct search_index *index);

/* A witness has no bodies to index. */
static inline bool index_is_enabled(const struct search_index *index)
{
	return index->job.node->settings->search_index &&
	       !index->job.node->is_witness;
}

/* ---- on the index's thread ---- */

/* Whether the job should end now. */
static inline bool index_is_interrupted(const struct search_index *index)
{
	return index->job.node->stopping || index->erase_wanted ||
	       !index_is_enabled(index);
}

/* ERR_UNAVAILABLE: the node cannot read the group now. */
must_use enum err index_read_group(const struct search_index *index,
				   uint32_t group, struct store_txn **txn_r);

/* Runs index->work (index_job.c). */
void index_run_job(struct search_index *index);

/*
 * Brings the segments of one mailbox up to date (index_mailbox.c), and adds
 * their sizes to `found`, which may be NULL. ERR_CANCELLED, ERR_FULL, ERR_IO.
 */
must_use enum err index_visit(struct search_index *index, uint64_t mailbox,
			      struct index_totals *found);

/* Deletes the documents' text of all messages but `uids` (document_text.c). */
must_use enum err index_prune_text(struct search_index *index, uint64_t mailbox,
				   const struct uidset *uids,
				   struct index_totals *found);

/* Deletes all files of a mailbox, and their folder. */
void index_remove_mailbox(struct search_index *index, uint64_t mailbox);

/*
 * Builds a segment from the first messages of `uids`, and removes those from
 * the set (index_build.c). info->covered is empty if none could be read; the
 * caller frees it. Errors as above, and ERR_UNAVAILABLE.
 */
must_use enum err index_build(struct search_index *index,
			      const struct segment_folder *folder,
			      uint32_t group, struct uidset *uids,
			      struct segment_info *info);

#endif
