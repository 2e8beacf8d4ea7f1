/*
 * A mail group's outgoing queue: redirects, vacation replies and reject notices
 * that wait for the SMTP relay (docs/design/sieve.md).
 *
 * FILTER adds entries, and the sender on the group's leader changes them with
 * OUTBOX. An entry stays in its group when the user moves. A reply or notice is
 * stored in the entry. The body of a redirect is a message of a mailbox that
 * the directory does not know, so the sweep, the scrub and the repair of bodies
 * need no special case.
 */
#ifndef CLUSTER_MAILGROUP_OUTBOX_H
#define CLUSTER_MAILGROUP_OUTBOX_H

#include "cluster/mailgroup/mailgroup_command.h"
#include "raft/apply/codec.h"

struct findings;
struct mailgroup_apply;

/* That mailbox, and its root. The directory's ids stay far below it. */
#define OUTBOX_MAILBOX (1ull << 61)

#define OUTBOX_TEXT_MAX (48 * 1024) /* bytes of a reply or notice */
#define OUTBOX_ADDRESS_MAX 1024     /* bytes */
#define OUTBOX_ERROR_MAX 400        /* bytes */

/* The recipients of one OUTBOX_LIST. */
#define OUTBOX_LIST_ADDRESSES_MAX 500
#define OUTBOX_LIST_BYTES_MAX (32 * 1024)

#define OUTBOX_BATCH_MAX 200 /* entries that one command looks at */

/*
 * What one user may have in the queue, and from FEATURE_LOCKS on as much again
 * of automatic mail. A single message always fits.
 */
#define OUTBOX_USER_MESSAGES_MAX 1000
#define OUTBOX_USER_BYTES_MAX (1024ull * 1024 * 1024)

/* Stored in rows and logs. */
enum outbox_kind {
	OUTBOX_REDIRECT = 0,
	OUTBOX_VACATION = 1,
	OUTBOX_NOTICE = 2,
	OUTBOX_NOTIFY = 3,     /* from FEATURE_NOTIFICATIONS on */
	OUTBOX_BOUNCE = 4,     /* made by OUTBOX_FAIL */
	OUTBOX_INVITATION = 5, /* made by SCHEDULE; it has a body */
	OUTBOX_SUBMISSION = 6, /* made by SUBMIT; it has a body */
	OUTBOX_LIST = 7,       /* a redirect to many; from FEATURE_LISTS on */
};

#define OUTBOX_KINDS 8

/* Its name in logs and lists, such as "redirect". */
const char *outbox_kind_name(enum outbox_kind kind);

/* Incoming mail causes it, so strangers decide how much there is. */
bool outbox_is_automatic(enum outbox_kind kind);

/* Addresses have no <> and no control characters. */
struct outbox_mail {
	enum outbox_kind kind;
	struct slice sender;    /* empty: the null path */
	struct slice recipient; /* LIST: several, each ended by a 0 byte */
	/* The whole reply or notice, or the fields that a redirect adds. */
	struct slice text;
	bool of_site; /* not by its owner's rules; from FEATURE_DORMANT on */
};

/* Appends the recipient for people to read; of many, the first few. */
void outbox_describe_recipient(const struct outbox_mail *mail, struct buf *out);

/*
 * Whose script made an entry. The id 0 stands for an alias or an LDAP group.
 * From FEATURE_LISTS on, its `inbox` is OUTBOX_MAILBOX.
 */
struct outbox_owner {
	uint64_t id;
	uint64_t inbox;
	struct slice name; /* at that time */
};

struct outbox_entry {
	uint64_t id;
	struct outbox_mail mail;
	struct outbox_owner owner;
	uint32_t uid;  /* of a redirect's body in OUTBOX_MAILBOX; else 0 */
	uint64_t size; /* bytes of the text and the body */
	bool has_copy; /* the delivery has also stored the message */
	uint64_t queued_ms;
	uint64_t due_ms;
	uint32_t attempts;  /* that have failed */
	uint32_t version;   /* rises with each TAKE and attempt */
	bool taken;         /* the relay may have it already */
	struct slice error; /* of the last attempt, or why it waits */

	/* From FEATURE_LOCKS on */
	uint64_t wait_end_ms; /* of the last WAIT; 0: there was none */
	uint64_t first_id;    /* of the entries of a submission; else 0 */
	bool returns;         /* DROP has left it to be stored in INBOX */
	bool counted_apart;   /* in its owner's share of automatic mail */
};

/* Do its owner's lock and sending limit apply to it? */
static inline bool outbox_may_wait(const struct outbox_entry *entry)
{
	return entry->owner.id != 0 && !entry->mail.of_site &&
	       entry->mail.kind != OUTBOX_BOUNCE && !entry->returns;
}

/* Is it a received message that is stored nowhere else? */
static inline bool outbox_is_only_copy(const struct outbox_entry *entry)
{
	return entry->mail.kind == OUTBOX_REDIRECT && !entry->has_copy;
}

/* ---- reading; slices are borrowed from the transaction ---- */

struct mailgroup_usage outbox_totals(struct store_txn *txn);
struct mailgroup_usage outbox_usage(struct store_txn *txn, uint64_t user);

bool outbox_find(struct store_txn *txn, uint64_t id,
		 struct outbox_entry *entry_r);

/* The entry with the lowest id above `after`. */
bool outbox_next(struct store_txn *txn, uint64_t after,
		 struct outbox_entry *entry_r);

/* The entry that is due first. */
bool outbox_first_due(struct store_txn *txn, struct outbox_entry *entry_r);

/* ---- OUTBOX ---- */

/* Stored in logs. */
enum outbox_action {
	/* Marks the entry as taken. STALE if it is taken already. */
	OUTBOX_TAKE = 1,
	/* The relay does not have the message: clears the mark. */
	OUTBOX_DEFER = 2,
	/* Deletes the entry, whatever its version. */
	OUTBOX_REMOVE = 3,
	/* Makes entries that are not taken due. Repeat while there is more. */
	OUTBOX_FLUSH = 4,
	/*
	 * Replaces the entry by a bounce to its sender. Only for mail of LDAP
	 * groups, which exists from feature level 12.
	 */
	OUTBOX_FAIL = 5,
	/* Deletes the entry, whatever its version. INUSE if it is taken. */
	OUTBOX_CANCEL = 6,
	/*
	 * The relay is down: counts an attempt for the oldest entries that are
	 * due, which stay so and keep their order.
	 */
	OUTBOX_STALL = 7,

	/*
	 * From FEATURE_LOCKS on. Each looks at OUTBOX_BATCH_MAX entries from
	 * `id` to `last_id`, and changes those of `user`, or with 0 all. The
	 * result's `more` says that one of them stays as it is taken.
	 */
	/* Postpones the automatic entries, or the others, if they may wait. */
	OUTBOX_WAIT = 8,
	/* Deletes them, but for the site's. Marks an only copy `returns`. */
	OUTBOX_DROP = 9,
	/* Makes them due. */
	OUTBOX_WAKE = 10,
};

/*
 * NOTFOUND. STALE: the entry has another version. The result is a
 * mailgroup_more_result.
 */
struct mailgroup_outbox {
	enum outbox_action action;
	uint64_t id;
	uint32_t version;
	uint32_t delay_ms;   /* TAKE, DEFER, WAIT: until it is due again */
	struct slice error;  /* DEFER, STALL, WAIT */
	struct slice bounce; /* FAIL */
	uint64_t last_id;    /* WAIT, DROP, WAKE */
	uint64_t user;       /* likewise */
	bool automatic;      /* WAIT */
	/*
	 * DEFER of a LIST, unless `refused` is empty: only those addresses stay
	 * in the entry. The ones after `tried` bytes get an entry that is due.
	 */
	struct slice refused;
	uint32_t tried;
};

/* ---- for the mail group's own files ---- */

void outbox_address_field(struct codec *codec, struct slice *address);
void outbox_mail_fields(struct codec *codec, struct outbox_mail *mail);
void outbox_owner_fields(struct codec *codec, struct outbox_owner *owner);

struct store_key outbox_key(uint8_t letter, uint64_t number);

/* Keeps a body in OUTBOX_MAILBOX under the returned UID. UID 0 is ignored. */
uint32_t outbox_body_add(struct mailgroup_apply *a,
			 const struct mailgroup_message *message);
void outbox_body_remove(struct mailgroup_apply *a, uint32_t uid);

/* The `user` under which an owner's entries are counted. */
uint64_t outbox_account_of(const struct outbox_owner *owner);

/* Whether `user` may add this much of a kind. */
bool outbox_has_room(struct mailgroup_apply *a, uint64_t user,
		     enum outbox_kind kind, const struct mailgroup_usage *more);

/* Reads only mail, owner, has_copy and first_id. Returns the id. */
uint64_t outbox_add(struct mailgroup_apply *a, const struct outbox_entry *entry,
		    const struct mailgroup_message *message);

/* Deletes a batch of the user's entries. False: there was none. */
bool outbox_erase(struct mailgroup_apply *a, uint64_t user);

void outbox_verify(struct findings *findings);

#endif
