/*
 * The commands of email indexes, uploads and submissions. Conventions are
 * those of mailgroup_command.h.
 *
 * `anchor` is any mailbox of the root. A command gets ERR_MOVED if that is
 * frozen or has left, so an index does not change once its root has moved.
 */
#ifndef CLUSTER_EMAILS_COMMAND_H
#define CLUSTER_EMAILS_COMMAND_H

#include "cluster/mailgroup/emails/emails.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "cluster/mailgroup/mailgroup_outbox.h"

/* What an index keeps of a message for as long as it has a copy. */
struct emails_body {
	struct sha256 hash;
	uint64_t size;
	int64_t date_s;
	struct slice links;
};

/* ---- INDEX_EMAILS: brings an index closer to its mailboxes ---- */

/* Stored in logs. */
enum emails_note_kind {
	EMAILS_NOTE_FOLDER = 1,   /* digest, traits; no traits: it is gone */
	EMAILS_NOTE_COPY = 2,     /* uid, deleted, keywords, body */
	EMAILS_NOTE_GONE = 3,     /* uid */
	EMAILS_NOTE_PROGRESS = 4, /* progress */
	/* From FEATURE_MENDED_THREADS: */
	EMAILS_NOTE_LINKS = 5, /* body: the hash, and its new links */
	EMAILS_NOTE_MENDED =
		6, /* after: as in emails_mended_up_to; empty: all */
	/* From FEATURE_COMMON_INDEXES: */
	EMAILS_NOTE_COMMON_COPY = 7, /* as COPY, and the copy's modseq */
	EMAILS_NOTE_JOIN = 8,        /* join */
};

#define EMAILS_USER_MAX 255 /* bytes */

/* Makes an index thin. Its common index is created, or gets its folders. */
struct emails_join {
	uint64_t common;   /* the `reader` of that one's key */
	uint64_t folders;  /* of that one's header, as the plan saw it */
	uint64_t epoch;    /* random, for each of the two that begins anew */
	uint64_t replaces; /* the version of an unused one that has this key */
	struct slice user; /* the reader's name, for polls; empty: unknown */
};

struct emails_note {
	enum emails_note_kind kind;
	struct emails_copy copy; /* its `mailbox` is that of any kind */
	struct emails_body body;
	uint64_t digest;
	uint8_t traits;
	struct emails_progress progress;
	struct slice after;
	struct emails_join join;
};

/* The bytes of `notes` after which a command takes one more copy at most. */
#define EMAILS_NOTES_FULL (COMMAND_MAX - 32 * 1024)

/* Appends a valid note to the `notes` of a command. */
void emails_note_add(const struct emails_note *note, struct buf *notes);

/*
 * STALE: the index has another version. The result is the header that its
 * reader sees, or zeroes if a thin index could not follow its common one.
 */
struct mailgroup_index_emails {
	struct emails_key key;
	uint64_t anchor;
	uint64_t version; /* from which the notes were made; 0: there is none */
	uint64_t epoch;   /* the index's, or that for a new one */
	struct slice notes;
	bool complete; /* the index has now reached its mailboxes */
	/*
	 * From FEATURE_EARLY_JMAP, unless it is 0: the notes are copies of
	 * `anchor` at this HIGHESTMODSEQ. That is compared in place of the
	 * version, so that they get past a build that is under way.
	 */
	uint64_t modseq;
	uint64_t reader; /* of a common index: whose thin one follows; or 0 */
};

/* ---- EDIT_EMAILS; ADD_EMAILS if it creates any ---- */

#define EMAILS_EDITS_MAX 500
#define EMAILS_EDIT_MAILBOXES_MAX 1000  /* of one list */
#define EMAILS_EDIT_COPIES_MAX 10000    /* that one command changes or makes */
#define EMAILS_BOUNDED_COPIES_MAX 2000  /* the same with `bounded` */
#define EMAILS_EDIT_KEYWORDS_PER_COPY 4 /* so many count as a further copy */

/* Stored in logs. */
enum emails_edit_kind {
	EMAILS_CREATE = 1,
	EMAILS_UPDATE = 2,
	EMAILS_DESTROY = 3,
};

struct emails_ids {
	const uint64_t *ids; /* ascending */
	size_t count;
};

struct emails_edit {
	enum emails_edit_kind kind;
	struct slice id; /* unless it creates */
	/* CREATE; its flags and keywords are ignored */
	struct mailgroup_message message;
	struct slice links;
	/* CREATE, UPDATE */
	bool replaces_keywords; /* all but `set` are cleared */
	struct slice set;
	struct slice clear;
	bool replaces_mailboxes; /* it leaves all but `add` */
	struct emails_ids add;
	struct emails_ids remove;
};

/*
 * Makes each edit whole or not at all. STALE: the index is behind on one of the
 * emails, or on any if the command is conditional.
 */
struct mailgroup_edit_emails {
	struct emails_key key;
	uint64_t epoch;
	bool conditional;
	uint64_t state;        /* if so: of EMAILS_OF_EMAIL */
	uint64_t quota_octets; /* as in struct mailgroup_target */
	uint64_t quota_messages;
	uint64_t keep_ms; /* as of EXPUNGE_KEEP; 0: nothing is kept */
	struct mailgroup_holders holders;
	const struct emails_edit *edits;
	size_t count;
	struct slice deleter; /* as of EXPUNGE_KEEP */
	bool bounded;         /* from FEATURE_ACCOUNT_BOUNDS */
};

struct emails_outcome {
	/*
	 * NOTFOUND: the email. EXISTS. NONEXISTENT_PARENT: a mailbox. INVALID:
	 * it would be in no mailbox. DENIED. OVERQUOTA. LIMIT: keywords.
	 * TOO_BIG: EMAILS_EDIT_COPIES_MAX. INUSE.
	 */
	enum err err;
	bool altered;    /* it has other keywords than the edit implies */
	uint64_t thread; /* CREATE */
	/* For the log: the first copy that was removed, and where it went. */
	uint64_t left;
	uint32_t left_uid;
	uint64_t entered;
};

struct mailgroup_edit_emails_result {
	bool mismatch; /* the condition has failed, and nothing was done */
	uint64_t old_state;
	struct emails_header header; /* afterwards */
	struct emails_outcome outcomes[EMAILS_EDITS_MAX];
	size_t count;
};

/* ---- UPLOAD: keeps a body for its user, for a time ---- */

#define EMAILS_UPLOADS_MAX 1000 /* of one user */
#define EMAILS_UPLOAD_KEPT_MS (24ull * 3600 * 1000)

/* The user's oldest uploads make room. It has no result. */
struct mailgroup_upload {
	uint64_t user;
	uint64_t quota; /* bytes of all the user's uploads */
	struct mailgroup_holders holders;
	struct sha256 hash;
	uint64_t size;
};

struct emails_upload {
	struct sha256 hash;
	uint64_t size;
	uint32_t uid; /* in OUTBOX_MAILBOX */
	uint64_t expires_ms;
};

/* `id` is the start of the hash. */
bool emails_upload_get(struct store_txn *txn, uint64_t user, struct slice id,
		       struct emails_upload *upload_r);

uint64_t emails_uploaded_bytes(struct store_txn *txn, uint64_t user);

/* When the first upload of the group expires; UINT64_MAX: there is none. */
uint64_t emails_next_expiry_ms(struct store_txn *txn);

/* ---- SUBMIT: queues a message for each recipient ---- */

#define EMAILS_RECIPIENTS_MAX 200
#define EMAILS_SUBMISSION_MAX (60 * 1024) /* bytes of its record */

/* STALE: there is no such index. OVERQUOTA: the user's queue is full. */
struct mailgroup_submit {
	struct emails_key key;
	struct outbox_owner owner; /* its INBOX is the anchor */
	struct mailgroup_holders holders;
	struct sha256 hash;
	uint64_t size;
	struct slice sender;
	const struct slice *recipients;
	size_t count;
	struct slice record; /* what the index keeps of it */
};

struct mailgroup_submit_result {
	uint64_t number; /* the submission's id */
	struct emails_header header;
};

/* ---- EMAILS_STEP: upkeep. Repeat while there is more. ---- */

/*
 * A step that has rows is proposed as MOVE_EMAILS, which a full group refuses.
 * The actions are stored in logs.
 */
enum emails_action {
	/* Deletes the index `key`. STALE: its version is not `number`. */
	EMAILS_DROP = 1,
	/* Deletes the uploads that have expired at the time `number`. */
	EMAILS_EXPIRE = 2,
	/* Deletes the submission `number`. NOTFOUND. */
	EMAILS_FORGET = 3,
	/*
	 * The move `number` will bring the indexes of `key.root`. From now on
	 * only RECEIVE with this `token` is accepted.
	 */
	EMAILS_EXPECT = 4,
	/*
	 * Adds `rows` to the index `key`; without rows it deletes those of an
	 * earlier attempt. EXISTS: it is here already. STALE: the move `number`
	 * is not expected with this `token`. MOVED: `anchor` is not here.
	 */
	EMAILS_RECEIVE = 5,
	/* The move `number` has brought them all. */
	EMAILS_RECEIVED = 6,
	/* SEAL of `anchor`. There is more if it has mail without \Deleted. */
	EMAILS_SEAL = 7,
};

struct mailgroup_emails_step {
	enum emails_action action;
	struct emails_key key;
	uint64_t anchor; /* FORGET, RECEIVE, SEAL */
	uint64_t number;
	uint64_t token; /* EXPECT, RECEIVE: random */
	struct slice rows;
};

/*
 * Appends the `rows` of an index that follow the key `after`, and updates that.
 * A large row takes several calls. False: there are no more.
 */
struct emails_export {
	struct store_key after; /* zeroed at first */
	size_t offset;          /* in the value of the next row */
};

bool emails_export_next(struct store_txn *txn, struct emails_key key,
			struct emails_export *export, struct buf *rows);

COMMAND_RESULT(mailgroup_edit_emails);
COMMAND_RESULT(mailgroup_submit);

/* ---- for the mail group's own files ---- */

/* Takes the next one off `notes`. False: none is left, or it is malformed. */
bool emails_note_next(struct slice *notes, struct emails_note *note_r);

/* A piece of a row in the `rows` of EMAILS_RECEIVE. */
struct emails_piece {
	struct slice key; /* without root and reader */
	bool continues;   /* it is appended to the value that the row has */
	struct slice value;
};

void emails_piece_fields(struct codec *codec, struct emails_piece *piece);

#endif
