/*
 * Readers of a large shared account who may read the same folders use one
 * common index, which has no \Seen. Each has a thin index: only its folders,
 * its rights and the log of mailboxes (docs/design/jmap.md#common-indexes).
 */
#ifndef CLUSTER_EMAILS_THIN_H
#define CLUSTER_EMAILS_THIN_H

#include "cluster/mailgroup/emails/emails.h"

/* In place of a reader, the key of a common index has a number from here on. */
#define EMAILS_COMMON_FIRST (1ull << 63)

static inline bool emails_is_common(struct emails_key key)
{
	return key.reader >= EMAILS_COMMON_FIRST;
}

/* The row SHARING. Owners' indexes and those of older releases have none. */
struct emails_sharing {
	/*
	 * Of a common index: rises when its folders change. Of a thin one: that
	 * at which both had the same folders; 0: they must be compared.
	 */
	uint64_t generation;
	/* Of a common index: the version that its last complete plan saw. */
	uint64_t completed;
	/* Of a thin index: */
	uint64_t common; /* the `reader` of its key; 0: this one is not thin */
	uint64_t epoch;  /* of the common index */
	uint64_t followed; /* the last of its mailbox changes that is logged */
	uint64_t known;    /* its version when this one last followed it */
};

/* False: there is none, and the result is zeroed. */
bool emails_sharing_get(struct store_txn *txn, struct emails_key key,
			struct emails_sharing *sharing_r);
void emails_sharing_fields(struct codec *codec, struct emails_sharing *sharing);

/* The name that a thin index has for its reader; it may be empty or old. */
struct slice emails_reader_name(struct store_txn *txn, struct emails_key key);

/* A folder's digest in a common index. */
uint64_t emails_common_digest(uint64_t mailbox);

/*
 * Mail leaves traces in dates and threads, so a common index keeps the version
 * at which each folder last got any; EMAILS_ALL stands for those that it has
 * lost. True: the reader may read each of these folders now, or has used the
 * index since that version.
 */
bool emails_may_inherit(struct store_txn *txn, struct emails_key reader,
			struct emails_key common);

/* That version; 0: the folder has had no mail. */
uint64_t emails_filled_at(struct store_txn *txn, struct emails_key common,
			  uint64_t mailbox);

bool emails_is_readable(struct store_txn *txn, struct emails_key key,
			uint64_t mailbox);

/* Where a reader's emails are, and its header as clients see it. */
struct emails_source {
	struct emails_key key;
	struct emails_header header;
};

/*
 * For an index of any kind. False: there is none, or a thin one must be synced
 * first, since its common index may have mail that the reader may not see.
 */
must_use bool emails_source_get(struct store_txn *txn, struct emails_key reader,
				struct emails_source *source_r);

/* ---- a reader's \Seen, from the mailboxes (emails_seen.c) ---- */

enum emails_seen {
	EMAILS_IS_UNSEEN,
	EMAILS_IS_SEEN,
	EMAILS_IS_EXPUNGED, /* the index is behind, so it cannot be known */
};

enum emails_seen emails_copy_seen(struct store_txn *txn, uint64_t user,
				  uint64_t mailbox, uint32_t uid);

/* Reads emails of an index of any kind, in one transaction. */
struct emails_viewer {
	struct store_txn *txn;
	struct emails_key key;
	uint64_t user;
	/* Where it finds what IMAP has moved since the sync; NULL: nowhere. */
	struct buf *moved; /* empty at first; the caller frees it */
	bool has_moved;
};

/*
 * Appends the keywords that the user sees. An email that has been destroyed
 * since the sync counts as seen. False: $seen is unknown until the next sync.
 */
bool emails_keywords_for(struct emails_viewer *viewer,
			 const struct emails_email *email, struct buf *out);

/*
 * Makes the unread counts in `folders` those of `user`. They are all folders of
 * a common index, by id. The cost follows the messages that the user has seen,
 * or the others if they are fewer.
 */
void emails_count_unread(struct store_txn *txn, struct emails_key common,
			 uint64_t user, struct emails_folder *folders,
			 size_t count);

#endif
