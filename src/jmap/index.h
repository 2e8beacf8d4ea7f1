/*
 * Reads of an account's email index (docs/design/jmap.md), and their answers.
 * Both travel between nodes in these formats.
 */
#ifndef JMAP_INDEX_H
#define JMAP_INDEX_H

#include "base/buf.h"
#include "base/digest.h"
#include "base/pack.h"

#define JMAP_EMAIL_ID_SIZE 20 /* bytes: the start of the body's hash */
#define JMAP_ALL_MAILBOXES 0

/* The types that the index has a log for. */
enum jmap_type {
	JMAP_TYPE_MAILBOX,
	JMAP_TYPE_THREAD,
	JMAP_TYPE_EMAIL,
	JMAP_TYPE_SUBMISSION,
	JMAP_TYPES,
};

struct jmap_states {
	uint64_t epoch;
	uint64_t numbers[JMAP_TYPES];
	uint64_t deliveries;
};

/*
 * Each answer starts with the states. What follows is given here. An answer to
 * a list may cover only its first items, but at least one.
 */
enum jmap_read_kind {
	/* Counts for each readable folder, and maybe for others. */
	JMAP_READ_COUNTS = 1,
	/* `list` has email ids. An email for each. */
	JMAP_READ_EMAILS = 2,
	/*
	 * The counts of the mailbox `number`; then up to `limit` of its emails
	 * by date, after the one in `date_s` and `list`. None: that was all.
	 * The unread counts need not be the reader's.
	 */
	JMAP_READ_SCAN = 3,
	/* `list` has thread ids (u64). For each, its email ids as bytes. */
	JMAP_READ_THREADS = 4,
	/*
	 * A byte: whether the log of `type` reaches back to the state `number`.
	 * Then up to `limit` changes, each one state further.
	 */
	JMAP_READ_CHANGES = 5,
	/* `list` has UIDs (u32) of the mailbox `number`. Their email ids. */
	JMAP_READ_UIDS = 6,
	/* For each submission, its number and its record as bytes. */
	JMAP_READ_SUBMISSIONS = 7,
	/* `list` is the id of an upload. As an email; the states are zero. */
	JMAP_READ_UPLOAD = 8,
	/*
	 * It needs no index, and the states are zero.
	 * `list` has mailbox ids (u64). A digest of their changes (u64), and
	 * then counts for each, in which every message is a thread.
	 */
	JMAP_READ_SIZES = 9,
};

/* Without these, an email has only its id, date and thread. */
enum jmap_detail {
	JMAP_DETAIL_ROW = 1 << 0,
	JMAP_DETAIL_STRUCTURE = 1 << 1, /* with the row */
	JMAP_DETAIL_PREVIEW = 1 << 2,   /* in the structure of a placed body */
};

struct jmap_read {
	enum jmap_read_kind kind;
	uint8_t details; /* enum jmap_detail */
	bool descending;
	enum jmap_type type;
	uint64_t number;
	int64_t date_s;
	uint32_t limit;
	struct slice list;
};

/* Bytes of `list`. */
#define JMAP_READ_LIST_MAX (100 * 1024)

struct jmap_counts {
	uint64_t mailbox;
	uint32_t emails;
	uint32_t unread_emails;
	uint32_t threads;
	uint32_t unread_threads;
};

/* In place of the structure of a message that the sandbox cannot parse. */
#define JMAP_UNPARSABLE SLICE_LIT("?")

struct jmap_email {
	struct slice id;
	bool exists;
	int64_t date_s;
	uint64_t thread;
	bool has_row;
	struct sha256 hash;
	uint64_t size;
	struct slice mailboxes; /* u64 each */
	struct slice keywords;  /* words, each followed by a space */
	struct slice structure; /* mail/structure.h; empty: its body is lost */
};

enum jmap_event {
	JMAP_CREATED = 1,
	JMAP_UPDATED = 2,
	JMAP_DESTROYED = 3,
	JMAP_RECOUNTED = 4, /* only the counts of a mailbox have changed */
};

struct jmap_change {
	enum jmap_event event;
	struct slice email; /* its id; empty for other types */
	uint64_t number;    /* the id of another type; the thread of an email */
};

/* Each `take` returns false at the end of its input, or if that is damaged. */
void jmap_read_add(const struct jmap_read *read, struct buf *out);
must_use bool jmap_read_take(struct unpack *in, struct jmap_read *read_r);
void jmap_states_add(const struct jmap_states *states, struct buf *out);
must_use bool jmap_states_take(struct unpack *in, struct jmap_states *states_r);
void jmap_counts_add(const struct jmap_counts *counts, struct buf *out);
must_use bool jmap_counts_take(struct unpack *in, struct jmap_counts *counts_r);
void jmap_email_add(const struct jmap_email *email, struct buf *out);
must_use bool jmap_email_take(struct unpack *in, struct jmap_email *email_r);
void jmap_change_add(const struct jmap_change *change, struct buf *out);
must_use bool jmap_change_take(struct unpack *in, struct jmap_change *change_r);

#endif
