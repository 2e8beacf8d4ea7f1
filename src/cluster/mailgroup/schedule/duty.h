/*
 * Duties: the scheduling messages that a mail group has still to deliver for
 * its users (docs/design/scheduling.md).
 *
 * The messages of one change are a body in OUTBOX_MAILBOX, the parcel. The
 * duty's row has the state of each. The duties of one user for one event form a
 * lane, in which each recipient is served in order.
 */
#ifndef CLUSTER_SCHEDULE_DUTY_H
#define CLUSTER_SCHEDULE_DUTY_H

#include "cluster/mailgroup/mailgroup_outbox.h"

#define DUTY_MESSAGES_MAX 3000 /* in one parcel */

/* What may wait for one sender. */
#define DUTY_USER_MAX 10000
#define DUTY_USER_BYTES_MAX (256ULL * 1024 * 1024)

/* Of one message. Stored in rows and logs. */
enum duty_state {
	DUTY_PENDING = 0,
	DUTY_DELIVERED = 1,
	DUTY_REFUSED = 2, /* the sender may not change the recipient's copy */
	DUTY_FAILED = 3,
	DUTY_MAILED = 4, /* it has entered the outgoing queue */
	DUTY_NO_USER = 5,
};

/* Duties are ordered by these fields. */
struct duty_id {
	uint64_t user;   /* the sender */
	uint64_t event;  /* a hash of the UID; or the calendar's mailbox id */
	uint32_t parcel; /* its IMAP UID; 0: the duty is a deleted calendar */
};

struct duty {
	struct duty_id id;
	struct outbox_owner sender;
	uint64_t nonce; /* random, so it is unique across groups and restores */
	uint64_t queued_ms;
	struct sha256 hash;  /* of the parcel */
	uint64_t size;       /* 0: there is none */
	struct slice users;  /* a pack_var for each message; 0: by mail */
	struct slice states; /* a byte for each message */
	uint32_t cancelled;  /* of a calendar: the last IMAP UID that is done */
};

/* One user's duties, or with the id 0 those of the whole group. */
struct duty_load {
	uint64_t count;
	uint64_t bytes;
	uint64_t day;  /* since 1970, in UTC */
	uint64_t sent; /* messages on that day */
};

static inline bool duty_is_settled(struct slice states)
{
	return slice_find(states, DUTY_PENDING) >= states.len;
}

/* Only a pending state changes. */
static inline void duty_states_merge(uint8_t *states, struct slice newer)
{
	for (size_t i = 0; i < newer.len; i++)
		if (states[i] == DUTY_PENDING)
			states[i] = newer.data[i];
}

void duty_states_field(struct codec *codec, struct slice *states);
void duty_id_fields(struct codec *codec, struct duty_id *id);
void duty_fields(struct codec *codec, struct duty *duty);

/* ---- reading; slices are borrowed from the transaction ---- */

bool duty_find(struct store_txn *txn, struct duty_id id, struct duty *duty_r);

/* The first duty whose id is not below `from`. */
bool duty_seek(struct store_txn *txn, struct duty_id from, struct duty *duty_r);

/* Replaces `duty` by the one that follows it. */
bool duty_next(struct store_txn *txn, struct duty *duty);

struct duty_load duty_load_get(struct store_txn *txn, uint64_t user);

/* Whether events of this deleted calendar have still to be cancelled. */
bool duty_holds_calendar(struct store_txn *txn, uint64_t mailbox);

/* ---- for the mail group's own files ---- */

/*
 * ERR_BUSY: too much waits. ERR_LIMIT: the sender would exceed `per_day`
 * messages. With `per_day` 0 they are neither limited nor counted.
 */
must_use enum err duty_may_add(struct mailgroup_apply *a,
			       const struct duty *duty, uint32_t per_day);

/* Returns `id.parcel`. A calendar's duty replaces its earlier one. */
uint32_t duty_add(struct mailgroup_apply *a, struct duty duty,
		  uint32_t per_day);

void duty_put(struct mailgroup_apply *a, struct duty *duty);
void duty_remove(struct mailgroup_apply *a, const struct duty *duty);

/* Fails the user's messages by mail that have not entered the queue yet. */
void duty_drop_mail(struct mailgroup_apply *a, uint64_t user);

void duty_verify(struct findings *findings);

#endif
