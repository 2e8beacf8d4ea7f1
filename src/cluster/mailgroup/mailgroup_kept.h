/*
 * Expunged messages that are kept for `murderctl message unexpunge`.
 *
 * They are moved to a second mailbox of the group, the kept mailbox, which the
 * directory does not know. It is an ordinary mailbox in every other respect, so
 * the sweep, the scrub, snapshots and verify need no special case. A message's
 * `saved_ms` there is the time of its expunge. An ordinary MOVE brings messages
 * back, and an ordinary EXPUNGE destroys them. See docs/design/expunged.md.
 */
#ifndef CLUSTER_MAILGROUP_KEPT_H
#define CLUSTER_MAILGROUP_KEPT_H

#include "cluster/mailgroup/mailgroup_command.h"

struct codec;
struct mailgroup_apply;
struct slice_set;

/* Set in the id of a kept mailbox. The directory's ids stay far below it. */
#define MAILGROUP_KEPT_BIT (1ull << 62)

/* The root of all kept mailboxes. No user has it. */
#define MAILGROUP_KEPT_ROOT 0

/* Messages that `murderctl message unexpunge --list` describes. */
#define UNEXPUNGE_LIST_MAX 10000

static inline uint64_t mailgroup_kept_id(uint64_t mailbox)
{
	return mailbox | MAILGROUP_KEPT_BIT;
}

static inline bool mailgroup_is_kept_id(uint64_t mailbox)
{
	return (mailbox & MAILGROUP_KEPT_BIT) != 0;
}

/* Whether this group has a kept mailbox for `mailbox`, even an empty one. */
bool mailgroup_kept_exists(struct store_txn *txn, uint64_t mailbox);

/* The `keep_ms` of the group's latest EXPUNGE_KEEP; 0 if there was none. */
uint64_t mailgroup_kept_period(struct store_txn *txn);

/*
 * Who has expunged a message. From FEATURE_DELETERS, commands and kept rows
 * carry it as one text, which apply only copies. Any part may be empty.
 */
struct mailgroup_deleter {
	struct slice via; /* a protocol, or the kind of an admin caller */
	struct slice ip;
	struct slice name;
	struct slice actor;  /* who had logged in for that user */
	struct slice domain; /* to which an admin call was limited */
	/* From FEATURE_PULLS: its run of `message expunge`, which has no ip. */
	struct slice pull;
};

#define MAILGROUP_DELETER_MAX 1024 /* bytes of that text */

/* Appends that text. A part that is too long is cut, and ends with "...". */
void mailgroup_deleter_format(const struct mailgroup_deleter *deleter,
			      struct buf *out);

/* The parts borrow from `text`. */
struct mailgroup_deleter mailgroup_deleter_parse(struct slice text);

/* If `text` has one of these users, appends it without them. False: not so. */
bool mailgroup_deleter_erase(struct slice text, const struct slice_set *names,
			     struct buf *out);

/* That text at the end of a command, where at most one more byte may follow. */
void mailgroup_deleter_field(struct codec *codec, struct slice *text);

/*
 * EXPUNGE_KEEP: an EXPUNGE, with the same refusals and result, that keeps the
 * messages. If the kept mailbox has no room for their keywords, they are kept
 * without; if it cannot take them at all, they are only expunged.
 */
struct mailgroup_expunge_keep {
	uint64_t keep_ms;
	struct mailgroup_expunge expunge;
	struct slice deleter;
};

/*
 * EXPUNGE_BY: the same for expiry and administrators. Each message carries the
 * cause and the period. It is refused if the messages cannot be kept.
 */
struct mailgroup_expunge_by {
	enum mailgroup_cause cause;
	struct mailgroup_expunge_keep keep;
};

/* "client", "expiry" or "admin". */
const char *mailgroup_cause_name(enum mailgroup_cause cause);

/* For apply. */
void mailgroup_kept_period_put(struct mailgroup_apply *a, uint64_t keep_ms);

/*
 * For apply, before they are expunged: copies messages, if `removal` has a
 * period or their root is held. A client's messages go without a copy if there
 * is no room, unless they are held. After an error nothing was written.
 */
must_use enum err mailgroup_keep(struct mailgroup_apply *a, uint64_t mailbox,
				 const struct uidset *uids,
				 struct mailgroup_removal removal);

#endif
