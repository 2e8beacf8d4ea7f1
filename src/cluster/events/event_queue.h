/*
 * Queues of events in one table of a Raft group (docs/design/events.md).
 *
 * Each receiver has a queue in each group. Apply adds an event in the same
 * transaction as the change that it reports. A full queue counts the event as
 * dropped; it never refuses the change. Slices borrow from the transaction.
 */
#ifndef CLUSTER_EVENT_QUEUE_H
#define CLUSTER_EVENT_QUEUE_H

#include "raft/apply/codec.h"
#include "store/tables/env.h"

struct findings;

#define EVENT_QUEUES_MAX 16    /* in one group */
#define EVENT_NAME_MAX 32      /* bytes of a queue's name */
#define EVENT_THRESHOLDS_MAX 8 /* percentages of quota warnings */
#define EVENT_BATCH_MAX 500    /* events that one command removes */

/* One queue's events and the messages that it keeps for them. */
#define EVENT_QUEUE_BYTES_MAX (2048ULL * 1024 * 1024)

/* One user or shared tree may fill this fraction of a queue. */
#define EVENT_SHARES 10

/* The order is stored in rows and logs. */
#define EVENT_TYPE_LIST(X)                \
	X(DELIVERED, "message.delivered") \
	X(JUNK, "message.junk")           \
	X(NOT_JUNK, "message.not_junk")   \
	X(EXPUNGED, "message.expunged")   \
	X(QUOTA, "quota.warning")         \
	X(USER_ADDED, "user.added")       \
	X(USER_CHANGED, "user.changed")   \
	X(USER_RENAMED, "user.renamed")   \
	X(USER_REMOVED, "user.removed")

enum event_type {
#define X(type, name) EVENT_##type,
	EVENT_TYPE_LIST(X)
#undef X
	EVENT_TYPES
};

#define EVENT_BIT(type) (1U << (type))
#define EVENTS_ALL (EVENT_BIT(EVENT_TYPES) - 1)
#define EVENTS_OF_MAIL (EVENT_BIT(EVENT_USER_ADDED) - 1)
#define EVENTS_OF_DIRECTORY (EVENTS_ALL & ~EVENTS_OF_MAIL)

const char *event_type_name(enum event_type type);

/* The types that "message.junk" or "message.*" stands for; 0: none. */
uint32_t event_types_parse(struct slice pattern);

bool event_name_is_valid(struct slice name);

struct queued_event {
	uint64_t serial; /* rises within the group */
	enum event_type type;
	uint64_t time_ms;
	uint64_t root; /* the user's id, or that of a shared tree */

	uint64_t mailbox;
	struct slice uids; /* as an IMAP sequence set */
	uint64_t size;     /* of a delivered or kept message */
	uint32_t kept_uid; /* its copy in OUTBOX_MAILBOX; 0: none */

	/* EVENT_QUOTA */
	uint8_t percent;
	bool counts_messages; /* the next two are not bytes */
	uint64_t used;
	uint64_t limit;

	/* EVENT_USER_* */
	struct slice user;
	struct slice old_name;
};

/* What a receiver wants. */
struct event_subscription {
	char name[EVENT_NAME_MAX + 1];
	uint32_t types;    /* of EVENT_BIT */
	uint32_t capacity; /* events */
	bool keeps_bodies; /* one event for each message, with a copy of it */
	uint8_t thresholds[EVENT_THRESHOLDS_MAX]; /* 0: not used */
};

bool event_subscription_eq(const struct event_subscription *a,
			   const struct event_subscription *b);

struct event_load {
	uint64_t events;
	uint64_t bytes;
};

struct event_queue {
	struct event_subscription wants;
	struct event_load load;
	uint64_t dropped;    /* since the queue was created */
	uint64_t dropped_ms; /* the time of the last one */
};

struct event_table {
	struct store_txn *txn;
	unsigned table;
	struct buf *scratch; /* for writing */
	uint64_t now_ms;     /* likewise */
};

/* Fills at most EVENT_QUEUES_MAX, and returns how many. */
size_t event_queues_get(const struct event_table *t,
			struct event_queue *queues_r);

bool event_queue_find(const struct event_table *t, const char *name,
		      struct event_queue *queue_r);

/* The queue's first event with a serial above `after`. */
bool event_next(const struct event_table *t, const char *name, uint64_t after,
		struct queued_event *event_r);

/* Sets the event's serial and time. False: it was dropped. */
bool event_add(const struct event_table *t, struct event_queue *queue,
	       struct queued_event *event);

/* Adds it to each queue that wants its type. */
void event_publish(const struct event_table *t, struct queued_event *event);

void event_count_dropped(const struct event_table *t, struct event_queue *queue,
			 uint64_t count);

/*
 * Removes a batch of the root's events, and adds their `kept_uid` to
 * `released`. False: there was none.
 */
bool events_erase_root(const struct event_table *t, uint64_t root,
		       struct uidset *released);

/* ---- the command EVENTS ---- */

/* Stored in logs. */
enum events_action {
	EVENTS_SUBSCRIBE = 1, /* creates or changes the queue; LIMIT */
	EVENTS_SENT = 2,      /* removes the events up to `serial` */
	EVENTS_DROP = 3,      /* the same, and counts them as dropped */
	EVENTS_DELETE = 4,    /* repeat until it is refused with NOTFOUND */
	/* Marks the queue as being sent. NOTFOUND without the event `serial`.
	 */
	EVENTS_TAKE = 5,
	/* Clears the mark, as SENT and DROP do. NOTFOUND if there is none. */
	EVENTS_RELEASE = 6,
};

struct events_command {
	enum events_action action;
	struct event_subscription
		queue; /* only SUBSCRIBE has more than a name */
	uint64_t serial;
};

must_use enum err events_command_encode(const struct events_command *command,
					struct buf *out);
void events_command_fields(struct codec *codec, struct events_command *command);

/* Returns the refusal. Adds the `kept_uid` of removed events to `released`. */
must_use enum err events_command_apply(const struct event_table *t,
				       const struct events_command *command,
				       struct uidset *released);

void event_queues_verify(struct findings *findings, unsigned table);

#endif
