/*
 * FILTER: a delivery after Sieve (docs/design/sieve.md).
 *
 * It carries one body and an outcome for each recipient. An outcome is applied
 * wholly or not at all, and does not depend on the others' success. It has the
 * key of DELIVER_WINDOW, and each of the two commands recognises a retry of
 * the other.
 */
#ifndef CLUSTER_MAILGROUP_FILTER_H
#define CLUSTER_MAILGROUP_FILTER_H

#include "cluster/mailgroup/mailgroup_outbox.h"
#include "cluster/mailgroup/mailgroup_record.h"

#define MAILGROUP_OUTCOMES_MAX 32 /* of one command */

/* Of one outcome. */
#define MAILGROUP_OUTCOME_COPIES_MAX 40
#define MAILGROUP_OUTCOME_SENDS_MAX 40
#define MAILGROUP_OUTCOME_IDS_MAX 64

/* The copies of an outcome are in different mailboxes of one root. */
struct mailgroup_filed {
	struct mailgroup_target target;
	uint8_t flags;
	struct mailgroup_keyword_list keywords;
};

/* A vacation reply is queued only if `key` has no record; it then gets one. */
struct mailgroup_send {
	struct outbox_mail mail;
	struct sha256 key;
	uint32_t seconds; /* 0: no record is read or written */
};

/* What a "duplicate" test was told. */
struct mailgroup_assumed {
	struct sha256 key;
	bool seen;
};

/* An id for later "duplicate" tests. */
struct mailgroup_tracked {
	struct sha256 key;
	uint32_t seconds;
};

struct mailgroup_outcome {
	struct sha256 key;
	uint64_t mailbox; /* where DELIVER_WINDOW would store the message */
	struct outbox_owner owner; /* the INBOX has the user's records */
	bool check_only; /* test the key and `assumed`, and write nothing */
	bool has_copy;   /* another command has stored the message */
	const struct mailgroup_assumed *assumed;
	size_t assumed_count;
	const struct mailgroup_tracked *tracked;
	size_t tracked_count;
	const struct mailgroup_filed *copies;
	size_t copy_count;
	const struct mailgroup_send *sends;
	size_t send_count;
};

struct mailgroup_filter {
	uint64_t window_ms; /* as in DELIVER_WINDOW */
	struct mailgroup_holders holders;
	struct mailgroup_message message; /* its flags are not used */
	const struct mailgroup_outcome *outcomes;
	size_t count;
	uint64_t guarded_ms; /* as in DELIVER_WINDOW */
};

/* Stored in results. Only DONE has written anything. */
enum mailgroup_verdict {
	MAILGROUP_OUTCOME_DONE = 0,
	MAILGROUP_OUTCOME_RETRY = 1,       /* it was delivered before */
	MAILGROUP_OUTCOME_RERUN = 2,       /* `seen` differs from `assumed` */
	MAILGROUP_OUTCOME_REFUSED = 3,     /* `err`: GONE or MOVED */
	MAILGROUP_OUTCOME_COPY_FAILED = 4, /* `err` of copy `failed` */
	MAILGROUP_OUTCOME_SEND_FAILED = 5, /* no room for send `failed` */
};

struct mailgroup_outcome_result {
	enum mailgroup_verdict verdict;
	enum err err;
	uint32_t failed;
	uint64_t seen;   /* RERUN: bit n is the answer for assumed[n] */
	uint64_t queued; /* DONE: bit n is set if sends[n] was queued */
	/* DONE: of each copy. RETRY: of the first copy, or 0. */
	uint32_t uids[MAILGROUP_OUTCOME_COPIES_MAX];
	uint64_t first_mailbox; /* RETRY: where that copy is, or 0 */
};

struct mailgroup_filter_result {
	struct mailgroup_outcome_result outcomes[MAILGROUP_OUTCOMES_MAX];
	size_t count;
};

COMMAND_RESULT(mailgroup_filter);

#endif
