/*
 * Email indexes: what JMAP shows of one root to one reader
 * (docs/design/jmap.md). These are their rows, in the table EMAILS.
 *
 * An index follows its mailboxes by commands of its own, so it may be behind
 * them (emails_plan.h). Slices are borrowed from the transaction.
 */
#ifndef CLUSTER_EMAILS_H
#define CLUSTER_EMAILS_H

#include "base/digest.h"
#include "cluster/mailgroup/mailgroup.h"
#include "raft/apply/codec.h"

struct findings;

#define EMAIL_ID_SIZE 20 /* bytes: the start of the body's hash */
#define EMAIL_LINKS_MAX                                      \
	16 /* message IDs by which an email finds its thread \
	    */
#define EMAIL_KEYWORDS_MAX 2000    /* distinct ones of all copies of an email */
#define EMAILS_CHANGES_MAX 100000  /* that an index keeps of each type */
#define EMAILS_SUBMISSIONS_MAX 100 /* that an index keeps */
#define EMAILS_ALL 0 /* in place of a mailbox id: all readable mailboxes */

struct emails_key {
	uint64_t root;
	uint64_t reader; /* a user's id, or see emails_is_common */
};

/* The letter after the key. Stored. Root 0 has the rows of no index. */
enum emails_row {
	EMAILS_ROW_FOLDER = 'B',   /* mailbox */
	EMAILS_ROW_COPY = 'C',     /* mailbox, UID */
	EMAILS_ROW_DATE = 'D',     /* mailbox, date, email -> thread */
	EMAILS_ROW_EMAIL = 'E',    /* email */
	EMAILS_ROW_FILLED = 'F',   /* mailbox; see emails_may_inherit */
	EMAILS_ROW_CHANGE = 'G',   /* type, number */
	EMAILS_ROW_PRESENCE = 'H', /* thread, mailbox -> emails, unread */
	EMAILS_ROW_LINK = 'L',     /* link -> thread, emails */
	EMAILS_ROW_MENDED = 'M',   /* emails_mended_up_to */
	EMAILS_ROW_NAME = 'N', /* of a thin index's reader, when it joined */
	EMAILS_ROW_SUBMISSION = 'O', /* number */
	EMAILS_ROW_PLACE = 'P',      /* email, mailbox, UID */
	EMAILS_ROW_SHARING = 'S',    /* emails_thin.h */
	EMAILS_ROW_THREAD = 'T',     /* thread, date, email */
	EMAILS_ROW_UPLOAD = 'U',     /* root 0: the start of the hash */
	EMAILS_ROW_BUILDING = 'W',   /* root and reader 0: root, reader */
	EMAILS_ROW_EXPIRY = 'X',     /* root and reader 0: time, user, hash */
	EMAILS_ROW_INCOMING = 'Y',   /* root and reader 0: root -> move */
	EMAILS_ROW_HEADER = 'Z',     /* last, so that a copy ends with it */
};

/* What has a state and a log of changes. Stored. */
enum emails_type {
	EMAILS_OF_MAILBOX,
	EMAILS_OF_THREAD,
	EMAILS_OF_EMAIL,
	EMAILS_OF_SUBMISSION,
	EMAILS_TYPES,
};

struct emails_header {
	uint64_t epoch;   /* random; tells this index from an earlier one */
	uint64_t version; /* rises with each command */
	uint64_t folders; /* the sum of the digests of the listed folders */
	uint64_t states[EMAILS_TYPES]; /* the number of the last change */
	uint64_t floors[EMAILS_TYPES]; /* the log is whole after this one */
	uint64_t deliveries;           /* emails that were ever added */
	uint64_t used_ms;              /* of the last command */
	bool building; /* it has never been complete, and keeps no log */
};

/* What the reader may do in a folder, and its kind. Stored. */
enum emails_trait {
	EMAILS_LISTED = 1 << 0,
	EMAILS_READ = 1 << 1,
	EMAILS_SET_SEEN = 1 << 2,
	EMAILS_SET_KEYWORDS = 1 << 3,
	EMAILS_ADD = 1 << 4,
	EMAILS_REMOVE = 1 << 5,
	EMAILS_JUNK = 1 << 6,
	EMAILS_TRASH = 1 << 7,
};

/* How far an index has followed a mailbox. */
struct emails_progress {
	uint64_t modseq; /* the last entry of the MODSEQ index that it has */
	uint32_t uid;
	uint64_t adoption; /* the mailbox's `adoption.index` then */
	uint64_t settled;  /* the HIGHESTMODSEQ at which it was last equal */
};

struct emails_counts {
	uint32_t emails;
	uint32_t unread_emails;
	uint32_t threads;
	uint32_t unread_threads;
};

/* That of EMAILS_ALL has only counts. */
struct emails_folder {
	uint64_t mailbox;
	uint64_t digest; /* of its properties in the directory */
	uint8_t traits;  /* enum emails_trait */
	struct emails_progress progress;
	uint32_t copies;
	struct emails_counts counts;
};

/* One message of a mailbox. */
struct emails_copy {
	uint64_t mailbox;
	uint32_t uid;
	struct slice id;
	bool deleted;          /* it has \Deleted, and so does not count */
	struct slice keywords; /* emails_keywords.h */
	/* Only in a common index: */
	uint64_t modseq;      /* any reader's change of \Seen raises it */
	uint64_t sole_thread; /* 0 if its email has another copy */
};

/* All copies with one body. A tally is a list for emails_tally_next. */
struct emails_email {
	struct sha256 hash;
	uint64_t size;
	int64_t date_s;
	uint64_t thread;
	struct slice links; /* 8 bytes each */
	uint32_t copies;
	uint32_t live;          /* without \Deleted; 0: the email is hidden */
	struct slice mailboxes; /* a tally of live copies by big-endian id */
	struct slice keywords;  /* a tally of live copies by keyword */
};

/* Stored. */
enum emails_event {
	EMAILS_CREATED = 1,
	EMAILS_UPDATED = 2,
	EMAILS_DESTROYED = 3,
	EMAILS_RECOUNTED = 4, /* only the counts of a mailbox have changed */
};

struct emails_change {
	enum emails_event event;
	struct slice email; /* its id; empty for other types */
	uint64_t number;    /* the id of another type; the thread of an email */
};

/* The rows LINK and PRESENCE: a count of emails, and another number. */
struct emails_pair {
	uint64_t emails;
	uint64_t other;
};

/* ---- keys ---- */

/* Each starts with the prefix, so the rows of one index are adjacent. */
struct store_key emails_prefix(struct emails_key key);
struct store_key emails_row_key(struct emails_key key, enum emails_row row);
struct store_key emails_number_key(struct emails_key key, enum emails_row row,
				   uint64_t number);
struct store_key emails_id_key(struct emails_key key, enum emails_row row,
			       struct slice id);
struct store_key emails_copy_key(struct emails_key key, uint64_t mailbox,
				 uint32_t uid);
struct store_key emails_change_key(struct emails_key key, enum emails_type type,
				   uint64_t number);
struct store_key emails_presence_key(struct emails_key key, uint64_t thread,
				     uint64_t mailbox);

/* Of the rows DATE and THREAD. */
struct store_key emails_dated_key(struct emails_key key, enum emails_row row,
				  uint64_t number, int64_t date_s,
				  struct slice id);
must_use bool emails_take_dated(struct slice rest, int64_t *date_s_r,
				struct slice *id_r);

static inline struct slice emails_id_of(const struct sha256 *hash)
{
	return slice_of(hash->octets, EMAIL_ID_SIZE);
}

/* ---- single rows ---- */

/* False: there is none, and the result is zeroed. */
bool emails_header_get(struct store_txn *txn, struct emails_key key,
		       struct emails_header *header_r);
bool emails_folder_get(struct store_txn *txn, struct emails_key key,
		       uint64_t mailbox, struct emails_folder *folder_r);
bool emails_copy_get(struct store_txn *txn, struct emails_key key,
		     uint64_t mailbox, uint32_t uid,
		     struct emails_copy *copy_r);
bool emails_email_get(struct store_txn *txn, struct emails_key key,
		      struct slice id, struct emails_email *email_r);
bool emails_change_get(struct store_txn *txn, struct emails_key key,
		       enum emails_type type, uint64_t number,
		       struct emails_change *change_r);
struct emails_pair emails_pair_get(struct store_txn *txn,
				   const struct store_key *key);

bool emails_has_copies(struct store_txn *txn, struct emails_key key);

/*
 * An index from before FEATURE_MENDED_THREADS lacks some links. True: all of
 * its emails have them. Else `*after_r` is the `rest` of the last row DATE
 * whose email has, or is empty.
 */
bool emails_mended_up_to(struct store_txn *txn, struct emails_key key,
			 struct slice *after_r);

/* The move that is bringing the root's indexes to this group; 0: none. */
uint64_t emails_incoming(struct store_txn *txn, uint64_t root);

/* Raises `*root` to the next one that has such a move. False: there is none. */
bool emails_incoming_next(struct store_txn *txn, uint64_t *root);

/* Their layouts. */
void emails_key_fields(struct codec *codec, struct emails_key *key);
void emails_header_fields(struct codec *codec, struct emails_header *header);
void emails_progress_fields(struct codec *codec, struct emails_progress *at);
void emails_folder_fields(struct codec *codec, struct emails_folder *folder);
void emails_copy_fields(struct codec *codec, struct emails_copy *copy);
void emails_email_fields(struct codec *codec, struct emails_email *email);
void emails_pair_fields(struct codec *codec, struct emails_pair *pair);
void emails_change_fields(struct codec *codec, struct emails_change *change);
void emails_id_field(struct codec *codec, struct slice *id);
void emails_links_field(struct codec *codec, struct slice *links);

/* Takes the first entry off a tally. */
bool emails_tally_next(struct slice *tally, struct slice *name_r,
		       uint32_t *count_r);
bool emails_mailbox_next(struct slice *tally, uint64_t *mailbox_r);

uint32_t emails_tally_of(struct slice tally, struct slice name);

/* ---- walks over the rows that start with a prefix ---- */

struct emails_walk {
	struct store_cursor cursor;
	struct store_key prefix;
	struct store_key from;
	bool backwards;
	bool started;
	struct slice rest; /* the current key, without the prefix */
};

/* `after` is the `rest` of the row after which it begins; it may be empty. */
void emails_walk_begin(struct emails_walk *walk, struct store_txn *txn,
		       struct store_key prefix, struct slice after);
void emails_walk_begin_backwards(struct emails_walk *walk,
				 struct store_txn *txn, struct store_key prefix,
				 struct slice after);
bool emails_walk_next(struct emails_walk *walk);
void emails_walk_end(struct emails_walk *walk);

/* The folders of an index by id, without EMAILS_ALL. */
void emails_folder_walk(struct emails_walk *walk, struct store_txn *txn,
			struct emails_key key);
bool emails_folder_next(struct emails_walk *walk,
			struct emails_folder *folder_r);

/* The copies of an email, deleted ones too. */
void emails_copy_walk(struct emails_walk *walk, struct store_txn *txn,
		      struct emails_key key, struct slice id);
bool emails_copy_next(struct emails_walk *walk, struct emails_key key,
		      struct emails_copy *copy_r);

/*
 * Raises `*key` to the next one that has any row, with or without a header.
 * Root 0 and reader 0 are skipped. False: there is none.
 */
bool emails_key_next(struct store_txn *txn, struct emails_key *key);

/* The same for indexes that are still `building`. */
bool emails_building_next(struct store_txn *txn, struct emails_key *key);

/* Checks the rows of each index against each other. */
void emails_verify(struct findings *findings);

#endif
