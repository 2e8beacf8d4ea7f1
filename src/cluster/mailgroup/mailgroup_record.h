/*
 * Records of Sieve: keys that a mailbox remembers until a time.
 *
 * They are rows of their mailbox, so they move and are purged with it. A
 * mailbox keeps at most MAILGROUP_RECORDS_MAX of each kind and forgets the
 * oldest first. Times are those of the proposers' clocks.
 */
#ifndef CLUSTER_MAILGROUP_RECORD_H
#define CLUSTER_MAILGROUP_RECORD_H

#include "cluster/mailgroup/mailgroup_command.h"
#include "raft/apply/codec.h"

struct findings;
struct mailgroup_apply;

#define MAILGROUP_RECORDS_MAX 10000     /* of one kind in one mailbox */
#define MAILGROUP_RECORDS_BATCH_MAX 300 /* of one RECORDS command */

/* Stored in rows and logs. */
enum mailgroup_record_kind {
	MAILGROUP_RECORD_RETRY = 0,     /* a delivery that left no copy */
	MAILGROUP_RECORD_DUPLICATE = 1, /* an id of the "duplicate" test */
	MAILGROUP_RECORD_VACATION = 2,  /* a sender who has had a reply */
};

#define MAILGROUP_RECORD_KINDS 3

struct mailgroup_record {
	enum mailgroup_record_kind kind;
	struct sha256 key;
	uint64_t expires_ms;
};

/* Whether the mailbox has this record, and it has not expired. */
bool mailgroup_record_exists(struct store_txn *txn, uint64_t mailbox,
			     enum mailgroup_record_kind kind,
			     const struct sha256 *key, uint64_t now_ms);

/* Each write of a record gets the next serial number. 0: there was none. */
uint64_t mailgroup_record_serial(struct store_txn *txn, uint64_t mailbox);

/* The record of this kind that follows `*serial`, which is updated. */
bool mailgroup_record_next(struct store_txn *txn, uint64_t mailbox,
			   enum mailgroup_record_kind kind, uint64_t *serial,
			   struct mailgroup_record *record_r);

/* RECORDS: adds records from a backup. One that expires later stays. */
struct mailgroup_records {
	uint64_t mailbox;
	const struct mailgroup_record *records;
	size_t count;
};

/* For the mail group's own files. */
void mailgroup_record_fields(struct codec *codec,
			     struct mailgroup_record *record);
void mailgroup_record_put(struct mailgroup_apply *a, uint64_t mailbox,
			  const struct mailgroup_record *record);
void mailgroup_records_verify(struct findings *findings);

/* Moves a batch of records to another mailbox. True: some may be left. */
bool mailgroup_records_move(struct mailgroup_apply *a, uint64_t from,
			    uint64_t to);

#endif
