/*
 * SCHEDULE: changes of calendars, each together with what it sends, receives or
 * settles (docs/design/scheduling.md).
 *
 * A change is applied wholly or not at all, whatever becomes of the others in
 * its command. All of its parts are optional. SCHEDULE_NOTE is the same command
 * without new bodies, which a full group still takes.
 */
#ifndef CLUSTER_SCHEDULE_COMMAND_H
#define CLUSTER_SCHEDULE_COMMAND_H

#include "cluster/mailgroup/resource/resource.h"
#include "cluster/mailgroup/schedule/duty.h"

#define SCHEDULE_CHANGES_MAX 32 /* of one command */

/* A scheduling inbox drops its oldest messages above these. */
#define SCHEDULE_INBOX_MAX 500
#define SCHEDULE_INBOX_BYTES_MAX (4ULL * 1024 * 1024)

/* How long an inbox recognises a message: longer than a duty lives. */
#define SCHEDULE_RECEIPT_MS (14ULL * 24 * 3600 * 1000)

/* Makes a delivery happen once: a change with a known key does nothing. */
struct schedule_receipt {
	uint64_t inbox; /* the recipient's; 0: there is no receipt */
	struct sha256 key;
	/* DELIVERED, REFUSED or FAILED. A lack of quota makes it FAILED. */
	uint8_t state;
	struct slice notice; /* a RESOURCE_PUT into the inbox, or empty */
};

/* ERR_STALE unless these calendars are as the proposer has read them. */
struct schedule_guard {
	struct slice calendars; /* a pack_var for each mailbox */
	uint64_t version;       /* of schedule_version */
};

/* Rises with each change of one of the calendars. */
uint64_t schedule_version(struct store_txn *txn, struct slice calendars);

/* Stored in logs. Each names the fields of the progress that it uses. */
enum schedule_step {
	SCHEDULE_NO_STEP = 0,
	SCHEDULE_SETTLE = 1, /* states: replace those that are pending */
	SCHEDULE_FINISH = 2, /* the same; removes the duty if none is left */
	SCHEDULE_MAIL = 3,   /* at, mail, body: queues that message. BUSY */
	SCHEDULE_CANCEL = 4, /* at: the duty's new `cancelled`. STALE */
};

/* Changes an existing duty. ERR_NOTFOUND. */
struct schedule_progress {
	enum schedule_step step;
	struct duty_id id;
	uint64_t nonce;
	struct slice states;
	uint32_t at;
	struct outbox_mail mail;
	struct mailgroup_message body;
};

struct schedule_change {
	struct slice write; /* a RESOURCE_PUT, or empty */
	bool deletes;       /* it is a RESOURCE_DELETE */
	struct schedule_guard guard;
	struct schedule_receipt receipt;
	struct schedule_progress progress;

	bool adds_duty;
	struct duty duty;
	uint32_t per_day; /* as for duty_may_add */
	/* Of a client's request: ERR_MOVED while a move waits for duties. */
	uint64_t calendar;
};

struct mailgroup_schedule {
	struct mailgroup_holders holders;
	const struct schedule_change *changes;
	size_t count;
};

struct schedule_outcome {
	enum err err;
	uint8_t state;        /* of the receipt or the mail */
	uint32_t parcel;      /* of the new duty */
	struct slice written; /* the result of `write` */
};

struct mailgroup_schedule_result {
	struct schedule_outcome outcomes[SCHEDULE_CHANGES_MAX];
	size_t count;
};

COMMAND_RESULT(mailgroup_schedule);

#endif
