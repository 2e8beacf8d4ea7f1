/*
 * Commands that store mail with given UIDs (docs/design/adoption.md).
 *
 * They serve migration and import. Each can be repeated without harm. The rules
 * of mailgroup_command.h for encoders and decoders hold here too.
 *
 * A command with a token writes to a staged mailbox, which no client sees. The
 * mailbox remembers the highest token and refuses lower ones with ERR_DENIED,
 * and that token too once an ordinary command has changed the mailbox.
 * A command with token 0 writes to a mailbox in use, and may only add UIDs at
 * or above UIDNEXT.
 *
 * Other refusals: ERR_GONE (sealed), ERR_INUSE (a COPY or MOVE is under way),
 * ERR_LIMIT (more than MAILGROUP_KEYWORDS_MAX keywords in the mailbox). Quotas
 * are counted but not enforced.
 */
#ifndef CLUSTER_MAILGROUP_ADOPT_H
#define CLUSTER_MAILGROUP_ADOPT_H

#include "cluster/mailgroup/mailgroup_command.h"

/* The highest given values. They leave room for UIDNEXT and later changes. */
#define MAILGROUP_ADOPT_UID_MAX (UINT32_MAX - 1)
#define MAILGROUP_ADOPT_MODSEQ_MAX ((uint64_t)INT64_MAX - (1ull << 40))

struct mailgroup_adopt_target {
	uint64_t mailbox;
	uint64_t root;
	uint64_t token;
};

/* ---- ADOPT_ADD ---- */

#define MAILGROUP_ADOPT_READERS_OCTETS (COMMAND_MAX / 4) /* of one message */

struct mailgroup_adopted {
	uint32_t uid;
	uint64_t modseq; /* 0: the mailbox's next; always so with token 0 */
	struct mailgroup_message message;
	/* Others who have seen it: pack_var of each id. FEATURE_ADD_READERS. */
	struct slice readers;
};

/*
 * Adds 1 to MAILGROUP_ROWS_MAX messages in rising order of UID, all or none.
 * A UID that already has the same body is left alone.
 *
 * ERR_EXISTS: a UID has another body, or, with token 0, is below UIDNEXT and
 * has no message.
 */
struct mailgroup_adopt_add {
	struct mailgroup_adopt_target target;
	uint64_t user; /* whose \Seen */
	struct mailgroup_holders holders;
	const struct mailgroup_adopted *messages;
	size_t count;
};

/* ---- ADOPT_SYNC ---- */

struct mailgroup_adopt_flags {
	uint32_t uid;
	uint64_t modseq; /* 0: the mailbox's next, if the flags change */
	uint8_t flags;   /* enum mailgroup_flag */
	struct mailgroup_keyword_list keywords;
};

/*
 * Makes a staged mailbox agree with a part of the source's list of messages.
 * Listed messages get exactly these flags, and those that are not stored come
 * back in `missing`. Messages from `first` to `last` that are not listed are
 * expunged; with first = last = 0 none is.
 *
 * With `seen_only`, only the \Seen of `user` is taken from the list: for the
 * other readers of a shared mailbox. That changes no MODSEQ.
 */
struct mailgroup_adopt_sync {
	struct mailgroup_adopt_target target; /* with a token */
	uint64_t user;                        /* whose \Seen */
	bool seen_only;
	uint32_t first;
	uint32_t last;
	const struct mailgroup_adopt_flags *messages; /* by rising UID */
	size_t count; /* 0 to MAILGROUP_ROWS_MAX */
};

/* ---- ADOPT_MARK ---- */

/*
 * Raises UIDNEXT and HIGHESTMODSEQ to at least these values. For an older
 * MODSEQ, QRESYNC then reports every UID without a message as vanished. With
 * token, uidnext and modseq 0 it writes nothing and only reports. A `uidnext`
 * also says that the staged copy is whole.
 *
 * `shares_seen` turns the shared \Seen of a staged mailbox on, ahead of the
 * switch. Any other command with a token takes that back, because readers'
 * flags are copied one by one. It needs the level of SHARE_SEEN.
 */
struct mailgroup_adopt_mark {
	struct mailgroup_adopt_target target;
	uint32_t uidnext;
	uint64_t modseq;
	bool shares_seen;
	uint64_t reader; /* as in struct mailgroup_shared_seen */
};

/* ---- the result of all three ---- */

struct mailgroup_adopt_result {
	/* the mailbox afterwards */
	uint32_t exists;
	uint64_t size;
	uint32_t uidnext;
	uint64_t highestmodseq;
	bool used; /* it has given out or taken a UID */

	uint32_t changed;      /* messages added, changed or expunged */
	bool more;             /* SYNC: more to expunge; repeat it */
	struct uidset missing; /* SYNC; the caller's to free */
};

/* Has an entry after log index `index` added rows below UIDNEXT? */
bool mailgroup_adopted_since(struct store_txn *txn, uint64_t mailbox,
			     uint64_t index);

COMMAND_RESULT(mailgroup_adopt);

#endif
