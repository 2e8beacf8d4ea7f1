/*
 * What a mail group can be asked to do: commands, their octets, their results.
 *
 * An encoder appends the body of a command to `out` and checks every limit:
 * what it lets through applies without a store error (architecture.md F9). On
 * an error nothing was appended. A decoder checks the same again. Decoded
 * slices borrow from the body, and arrays and `uids` sets live in the arena.
 * Encoders borrow everything.
 *
 * Every command but CLAIM_END may be refused with GONE (the mailbox is sealed),
 * ERR_MOVED (mailgroup_move.h), ERR_INUSE (see COPY) and ERR_LIMIT (UIDs or
 * MODSEQs are used up). UIDs and MODSEQ come from apply, in log order; one
 * command is one MODSEQ. A command that changes nothing gives modseq 0 and
 * leaves HIGHESTMODSEQ alone.
 */
#ifndef CLUSTER_MAILGROUP_COMMAND_H
#define CLUSTER_MAILGROUP_COMMAND_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/exhaustive.h"
#include "cluster/mailgroup/mailgroup.h"
#include "raft/apply/codec.h"

/* A command's effect on space. A full group refuses what GROWS. */
enum mailgroup_space {
	MAILGROUP_SPACE_GROWS,
	MAILGROUP_SPACE_FREES,    /* or it must never be refused */
	MAILGROUP_SPACE_KEEPS,    /* adds no messages */
	MAILGROUP_SPACE_RESERVE,  /* may use the space reserved for deleting */
	MAILGROUP_SPACE_AS_COPY,  /* KEEPS if it moves, RESERVE if to Trash */
	MAILGROUP_SPACE_AS_STAGE, /* RESERVE if to Trash */
};

/*
 * The table of a mail group's commands. Add rows at the end: numbers are stored
 * in logs and never change. See CONTRIBUTING.md.
 *
 *   kind      MAILGROUP_kind, and its name in log lines and log dumps
 *   number    in the log and on the wire
 *   level     the cluster's feature level from which it may be proposed
 *   space     enum mailgroup_space
 *   x         its body is a struct mailgroup_x, with the layout
 *             mailgroup_x_fields, and mailgroup_apply_x applies it
 *   bodies    BODIES if it adds message bodies: mailgroup_x_bodies lists them
 *
 * A row ALSO shares the struct and these functions with a row X.
 */
/* clang-format off */
#define MAILGROUP_COMMAND_LIST(X, ALSO)                                \
	X(APPEND, 128, 0, GROWS, append, BODIES)                       \
	X(DELIVER, 129, 0, GROWS, deliver, BODIES)                     \
	X(STORE, 130, 0, FREES, store, NO_BODIES)                      \
	X(EXPUNGE, 131, 0, FREES, expunge, NO_BODIES)                  \
	X(COPY, 132, 0, AS_COPY, copy, NO_BODIES)                      \
	X(COPY_STAGE, 133, 0, AS_STAGE, copy_stage, NO_BODIES)         \
	X(COPY_REVEAL, 134, 0, RESERVE, copy_reveal, NO_BODIES)        \
	X(COPY_DROP, 135, 0, FREES, copy_drop, NO_BODIES)              \
	X(SEAL, 136, 0, FREES, seal, NO_BODIES)                        \
	X(PURGE, 137, 0, FREES, purge, NO_BODIES)                      \
	X(REROOT, 138, 0, KEEPS, reroot, NO_BODIES)                    \
	X(CLAIM, 139, 0, GROWS, claim, NO_BODIES)                      \
	ALSO(APPEND_CLAIMED, 140, 0, GROWS, append, BODIES)            \
	X(CLAIM_END, 141, 0, FREES, claim_end, NO_BODIES)              \
	X(APPEND_STAGE, 142, 0, GROWS, append_stage, BODIES)           \
	X(DELIVER_WINDOW, 143, 5, GROWS, deliver_window, BODIES)       \
	X(RESTORE, 144, 5, KEEPS, restore, NO_BODIES)                  \
	X(ADOPT_ADD, 145, 6, GROWS, adopt_add, BODIES)                 \
	X(ADOPT_SYNC, 146, 6, KEEPS, adopt_sync, NO_BODIES)            \
	X(ADOPT_MARK, 147, 6, KEEPS, adopt_mark, NO_BODIES)            \
	X(MOVE_STEP, 148, 6, FREES, move_step, NO_BODIES)              \
	X(MOVE_ROWS, 149, 6, GROWS, move_rows, BODIES)                 \
	X(USAGE, 150, 7, FREES, read_usage, NO_BODIES)                 \
	X(EXPUNGE_KEEP, 151, 7, FREES, expunge_keep, NO_BODIES)        \
	X(FILTER, 152, 8, GROWS, filter, BODIES)                       \
	X(OUTBOX, 153, 8, FREES, outbox, NO_BODIES)                    \
	X(RECORDS, 154, 8, GROWS, records, NO_BODIES)                  \
	X(RESOURCE_PUT, 155, 8, GROWS, resource_put, BODIES)           \
	X(RESOURCE_DELETE, 156, 8, FREES, resource_delete, NO_BODIES)  \
	X(RESOURCE_COPY, 157, 8, GROWS, resource_copy, NO_BODIES)      \
	X(REPLACE, 158, 8, GROWS, replace, BODIES)                     \
	ALSO(RESTORE_UIDS, 159, 11, KEEPS, restore, NO_BODIES)         \
	ALSO(RESTORE_ALL, 160, 11, KEEPS, restore, NO_BODIES)          \
	X(SHARE_SEEN, 161, 12, KEEPS, share_seen, NO_BODIES)           \
	X(STRUCTURES, 162, 12, GROWS, structures, NO_BODIES)           \
	X(INDEX_BODIES, 163, 14, GROWS, index_bodies, NO_BODIES)       \
	X(STORES, 164, 15, FREES, stores, NO_BODIES)                   \
	X(EVENTS, 165, 16, FREES, events, NO_BODIES)                   \
	X(SCHEDULE, 166, 17, GROWS, schedule, BODIES)                  \
	ALSO(SCHEDULE_NOTE, 167, 17, FREES, schedule, BODIES)          \
	X(INDEX_EMAILS, 168, 19, KEEPS, index_emails, NO_BODIES)       \
	ALSO(EDIT_EMAILS, 169, 19, KEEPS, edit_emails, NO_BODIES)      \
	X(ADD_EMAILS, 170, 19, GROWS, edit_emails, BODIES)             \
	X(UPLOAD, 171, 19, GROWS, upload, BODIES)                      \
	X(SUBMIT, 172, 19, GROWS, submit, BODIES)                      \
	X(EMAILS_STEP, 173, 19, FREES, emails_step, NO_BODIES)         \
	ALSO(MOVE_EMAILS, 174, 19, GROWS, emails_step, NO_BODIES)      \
	X(EXPUNGE_BY, 175, 21, FREES, expunge_by, NO_BODIES)           \
	X(RECENT, 176, 23, KEEPS, recent, NO_BODIES)                   \
	X(OBJECT_PREPARE, 177, 26, RESERVE, object_prepare, NO_BODIES) \
	X(OBJECT_RESERVE, 178, 26, RESERVE, object_reserve, NO_BODIES) \
	X(OBJECT_PLACE, 179, 26, RESERVE, object_place, NO_BODIES)     \
	X(OBJECT_FORGET, 180, 26, FREES, object_forget, NO_BODIES)     \
	X(OBJECT_RECALL, 181, 26, KEEPS, object_recall, BODIES)        \
	X(LEGAL_HOLD, 182, 27, FREES, legal_hold, NO_BODIES)           \
	X(ERASE_ROOT, 183, 27, FREES, erase_root, NO_BODIES)
/* clang-format on */

enum mailgroup_command_kind {
#define X(kind, number, ...) MAILGROUP_##kind = (number),
	MAILGROUP_COMMAND_LIST(X, X)
#undef X
	MAILGROUP_COMMAND_END,
};

#define MAILGROUP_COMMAND_VERSION 1

/*
 * The cluster's feature level from which this kind may be proposed. 0: every
 * release knows it, so it does not depend on the directory being readable.
 * UINT32_MAX for an unknown kind.
 */
uint32_t mailgroup_command_level(uint16_t kind);

/* Messages, or UIDs, of one command. */
#define MAILGROUP_ROWS_MAX COMMAND_ROWS_MAX
#define MAILGROUP_TARGETS_MAX 256 /* recipients of one delivery in a group */

/*
 * ERR_NONE: the body is one that an encoder could have made (leader, F9), and
 * `holders_r` says who has the bodies that it names for the first time (F4).
 */
must_use enum err mailgroup_command_check(uint16_t kind, uint8_t version,
					  struct slice body,
					  struct command_holders *holders_r);

/* "APPEND", for logs; NULL: not a mail group's. */
const char *mailgroup_command_name(uint16_t kind);

/* Appends the fields that `log dump` shows. On an error, nothing is appended.
 */
must_use enum err mailgroup_command_print(uint16_t kind, struct slice body,
					  struct buf *json);

/* Why messages are added. Stored in logs; from feature level 16. */
enum mailgroup_purpose {
	MAILGROUP_ORDINARY = 0,
	MAILGROUP_JUNK = 1,     /* the user reports them as spam */
	MAILGROUP_NOT_JUNK = 2, /* the user takes them out of Junk */
	MAILGROUP_WARNING = 3,  /* a quota warning, which no quota refuses */
	/* From level 22: they go to a Trash, with limits above the quota. */
	MAILGROUP_TRASHED = 4,
};

/*
 * Where messages go. The root is that of the directory's record; it takes
 * effect when the command makes the mailbox's record, later REROOT only.
 */
struct mailgroup_target {
	uint64_t mailbox;
	uint64_t root;
	uint64_t quota_octets;   /* limits of the root; 0: none */
	uint64_t quota_messages; /* OVERQUOTA if it would have more */
	enum mailgroup_purpose purpose;
};

/*
 * `quota_messages` of a COPY that deletes: the target is a Trash, and the
 * originals are expunged next. Every release applies it as "no limit".
 */
#define MAILGROUP_QUOTA_TRASH UINT64_MAX

struct mailgroup_keyword_list {
	const struct slice *names; /* IMAP atoms, not checked as such */
	size_t count; /* at most MAILGROUP_KEYWORDS_MAX, no name twice */
};

/*
 * Who has the bodies, by raft id: the leader refuses the proposal unless they
 * are a majority of its newest voters (F4). apply does not look at them.
 */
struct mailgroup_holders {
	const uint64_t *raft_ids;
	size_t count;
};

/* ---- APPEND ---- */

struct mailgroup_message {
	struct sha256 hash;
	uint64_t size;
	int64_t date_s;
	int16_t zone_min;
	uint8_t flags; /* enum mailgroup_flag */
	struct mailgroup_keyword_list keywords;
	struct slice structure; /* may be left out to fit: made when asked */
};

/*
 * Adds 1 to MAILGROUP_ROWS_MAX messages, all or none (RFC 3502).
 * OVERQUOTA; LIMIT: too many keywords, or a command of more than COMMAND_MAX
 * octets (from the encoder: leave structures out, then refuse).
 */
struct mailgroup_append {
	struct mailgroup_target target;
	uint64_t user; /* whose \Seen */
	struct mailgroup_holders holders;
	const struct mailgroup_message *messages;
	size_t count;
	uint64_t source; /* of a COPY, from FEATURE_DEPARTURE_SOURCES; else 0 */
};

/*
 * APPEND_CLAIMED has the body of an APPEND: what a claim of another group
 * brings here. Its op id is the claim's (mailgroup_claim_op), so the table of
 * the slots makes it once and is asked before anything else (model steps M4 to
 * M6).
 */

/* UIDs are first_uid, first_uid + 1, .. in the order of the messages. */
struct mailgroup_append_result {
	uint32_t first_uid;
	uint32_t count;
	uint64_t modseq;
};

/* ---- DELIVER ---- */

/* One recipient: the same body with his own flags. */
struct mailgroup_delivery {
	struct mailgroup_target target;
	uint64_t user;
	struct sha256 key; /* SHA-256(owner, MAIL FROM, octets as received) */
	uint8_t flags;
	struct mailgroup_keyword_list keywords;
};

/*
 * LMTP: one body into up to MAILGROUP_TARGETS_MAX mailboxes, an answer for
 * each. A key that is known from less than MAILGROUP_DELIVERED_MS ago (in the
 * group's time) is answered with its UID, before anything else is asked (S14).
 */
struct mailgroup_deliver {
	struct mailgroup_holders holders;
	struct sha256 hash;
	uint64_t size;
	int64_t date_s;
	int16_t zone_min;
	struct slice structure;
	const struct mailgroup_delivery *deliveries;
	size_t count;
};

/*
 * DELIVER_WINDOW replaces DELIVER from feature level 5. A known key counts as a
 * duplicate only if the first copy is still in its mailbox, without \Deleted,
 * and was saved less than `window_ms` ago by the proposers' clocks. The result
 * is that of DELIVER.
 */
struct mailgroup_deliver_window {
	uint64_t window_ms; /* at most MAILGROUP_DELIVERED_MS */
	struct mailgroup_deliver deliver;
	/*
	 * From feature level 11, while the proposer's clock has jumped ahead:
	 * the time without the jump. Otherwise 0, which is not encoded.
	 */
	uint64_t guarded_ms;
};

struct mailgroup_delivered {
	enum err err; /* NONE, GONE, OVERQUOTA, LIMIT, INUSE */
	uint32_t uid;
	bool duplicate; /* it was there already */
};

struct mailgroup_deliver_result {
	struct mailgroup_delivered deliveries[MAILGROUP_TARGETS_MAX];
	size_t count;
};

/* ---- STORE ---- */

enum mailgroup_store_mode {
	MAILGROUP_STORE_REPLACE = 1, /* FLAGS */
	MAILGROUP_STORE_ADD = 2,     /* +FLAGS */
	MAILGROUP_STORE_REMOVE = 3,  /* -FLAGS */
};

/*
 * `mask` says which flags the user may change at all: REPLACE leaves the
 * others alone (rights s, t, w; keywords go with w).
 */
struct mailgroup_store {
	uint64_t mailbox;
	uint64_t user;
	enum mailgroup_store_mode mode;
	uint8_t flags;
	uint8_t mask;      /* enum mailgroup_flag */
	bool may_keywords; /* REPLACE: keywords too */
	bool conditional;
	uint64_t unchangedsince; /* if conditional */
	struct mailgroup_keyword_list keywords;
	struct uidset uids; /* at most MAILGROUP_ROWS_MAX numbers */
};

/* The sets are the caller's to free. */
struct mailgroup_store_result {
	uint64_t modseq;        /* of those that changed; 0: none did */
	struct uidset modified; /* failed UNCHANGEDSINCE: left alone */
	struct uidset missing;  /* no such message (EXPUNGEISSUED) */
};

/* INUSE also: one of the messages is claimed by a MOVE (model step M11). */

/* ---- EXPUNGE ---- */

/* Leaves messages that a MOVE has claimed (model step M11). */
struct mailgroup_expunge {
	uint64_t mailbox;
	bool only_deleted;  /* leaves those without \Deleted */
	struct uidset uids; /* at most MAILGROUP_ROWS_MAX numbers */
};

struct mailgroup_expunge_result {
	uint64_t modseq;
	struct uidset expunged;
};

/* ---- COPY and MOVE inside the group ---- */

/*
 * What the copies do not get, as the user may not set it at the target (RFC
 * 4314 section 4). In a command of before there was such a thing: nothing.
 */
struct mailgroup_left_out {
	uint8_t flags; /* enum mailgroup_flag */
	bool keywords;
	uint64_t user; /* whose \Seen it is */
	/*
	 * `user` is sent even if nothing is left out, for mailboxes with a
	 * shared \Seen. From the level of SHARE_SEEN.
	 */
	bool names_user;
};

/*
 * At most MAILGROUP_ROWS_MAX numbers, all or none; messages that are gone are
 * left out. With `move` the originals are expunged in the same step. Flags,
 * keywords, dates and every user's \Seen go along, but for what is left out.
 * Source and target may be one mailbox. OVERQUOTA (not within one root's
 * MOVE); LIMIT: keywords. Messages that are claimed are copied; MOVE leaves
 * them, and is INUSE if all of its messages are.
 */
struct mailgroup_copy {
	uint64_t source;
	struct mailgroup_target target;
	bool move;
	struct uidset uids;
	struct mailgroup_left_out left_out;
};

/* Copies have UIDs first_uid, .. in the order of `copied`. */
struct mailgroup_copy_result {
	uint32_t first_uid;     /* 0: nothing was copied */
	uint64_t modseq;        /* of the target */
	uint64_t source_modseq; /* of MOVE's expunge */
	struct uidset copied;   /* source UIDs; the caller's to free */
};

/*
 * COPY of more than MAILGROUP_ROWS_MAX messages, all or none: STAGE chunks
 * write copies that nobody sees, one REVEAL shows them all, or DROP (repeated
 * until it is done) takes them away.
 *
 * The copies stand at UIDs and a MODSEQ that lie ahead of the mailbox's
 * (MAILGROUP_COPY_UID_GAP, _MODSEQ_GAP), so others append and store meanwhile;
 * REVEAL moves UIDNEXT and HIGHESTMODSEQ behind them. What is ahead of UIDNEXT
 * no question sees. A mailbox has one such copy at a time: ERR_INUSE for the
 * STAGE of another, and for an append that would use up the gap. Whoever is
 * refused for long may DROP it: a copy that was dropped is ERR_STALE for its
 * maker.
 *
 * The copy's id is the op id of its first STAGE, which has `copy.turn` 0.
 */
#define MAILGROUP_COPY_UID_GAP 4096u
#define MAILGROUP_COPY_MODSEQ_GAP (1ull << 24)

/* Messages of one such COPY: REVEAL reads a row per 4,096 of them and user. */
#define MAILGROUP_COPY_MAX 1000000u

struct mailgroup_copy_stage {
	struct op_id copy; /* turn 0: this begins one */
	uint64_t source;
	struct mailgroup_target target;
	uint32_t staged; /* so many copies are there: STALE if not */
	struct uidset uids;
	struct mailgroup_left_out left_out;
};

struct mailgroup_copy_stage_result {
	uint32_t first_uid; /* of this chunk's copies */
	uint32_t staged;    /* with those of the chunks before */
	struct uidset copied;
};

/*
 * The same of messages that come from another group: their bodies are here,
 * their rows come along. The result's `copied` is empty.
 */
struct mailgroup_append_stage {
	struct op_id copy;
	struct mailgroup_target target;
	uint64_t user; /* whose \Seen */
	uint32_t staged;
	struct mailgroup_holders holders;
	const struct mailgroup_message *messages;
	size_t count; /* 1 to MAILGROUP_ROWS_MAX */
};

struct mailgroup_copy_reveal {
	struct op_id copy;
	struct mailgroup_target target;
	uint32_t staged; /* all that were staged: STALE if not */
	uint64_t source; /* as in mailgroup_append */
};

/* Its result is a mailgroup_append_result. OVERQUOTA: then DROP it. */

/* Takes away up to MAILGROUP_ROWS_MAX copies. */
struct mailgroup_copy_drop {
	struct op_id copy;
	uint64_t mailbox;
};

/* ---- MOVE to another group (architecture.md 7) ---- */

/*
 * Claims messages for a mailbox of another group: from now on nobody else
 * expunges, changes or moves them, until CLAIM_END has come with what the
 * target's table has recorded for the claim's append.
 *
 * Claimed are those of `uids` that exist and are not claimed already, as many,
 * from the lowest, as one APPEND_CLAIMED can hold. INUSE: all were claimed;
 * BUSY: all claim slots towards that group are taken.
 */
struct mailgroup_claim {
	uint64_t source;
	uint32_t group; /* that of the target */
	struct mailgroup_target target;
	uint64_t user;      /* whose \Seen goes along */
	struct uidset uids; /* at most MAILGROUP_ROWS_MAX numbers */
	struct mailgroup_left_out left_out;
};

/*
 * The result of CLAIM's op id. CLAIM_END changes it: `ended`, or a refusal. So
 * whoever asks for this op id again hears how the MOVE has gone; "OK" before it
 * has ended says nothing (model steps M3, M8, M10).
 */
struct mailgroup_claim_result {
	uint32_t slot;
	uint64_t turn; /* of the claim; 0: there was nothing to claim */
	bool ended;
	uint32_t first_uid; /* ended: at the target, in the order of `uids` */
	uint64_t source_modseq; /* ended: of the expunge */
	uint32_t last;      /* the command's UIDs up to here were looked at */
	struct uidset uids; /* claimed; the caller's to free */
};

/*
 * Ends a claim with what the target has recorded for it: appended (refusal
 * ERR_NONE), and the messages are expunged; refused, and they are given back.
 * A claim that has ended is left alone, which is no answer for anybody (model
 * steps M8, M9). Never refused, not by a sealed mailbox either (M12).
 */
struct mailgroup_claim_end {
	uint32_t group;
	uint32_t slot;
	uint64_t turn;
	enum err refusal;
	uint32_t first_uid; /* of append's result */
};

/* ---- the end of a mailbox ---- */

/* All later commands for `mailbox` get GONE; its usage is given back. */
struct mailgroup_seal {
	uint64_t mailbox;
	/*
	 * From FEATURE_ACCOUNT_BOUNDS: the mail counts as deleted mail of its
	 * root. The result then has `more` as deleted_mail_add returns it.
	 */
	bool counts;
	struct mailgroup_usage limits; /* of the root; 0: none */
};

/*
 * Deletes up to MAILGROUP_ROWS_MAX rows. INVALID: it is not sealed; INUSE: some
 * are claimed by a MOVE that has not ended yet (model step M13).
 */
struct mailgroup_purge {
	uint64_t mailbox;
};

/*
 * Moves the first MAILGROUP_ROWS_MAX messages of the sealed mailbox `source`
 * to `target`, whatever its quota. A target that was deleted in turn still
 * takes them; nothing moves once either is being purged. INVALID: `source` is
 * not sealed; INUSE: as of PURGE.
 */
/*
 * RESTORE_ALL also moves Sieve's records. So does RESTORE_UIDS, which keeps the
 * UIDs and UIDNEXT too, if the target has not used them.
 */
struct mailgroup_restore {
	uint64_t source;
	uint64_t target;
	uint64_t root; /* of the target */
};

/* Of COPY_DROP, PURGE and RESTORE: repeat while there is more. */
struct mailgroup_more_result {
	bool more;
};

/*
 * The mailboxes count to another root from now on (a RENAME across roots).
 * Sealed ones are left out.
 */
struct mailgroup_reroot {
	uint64_t root;
	const uint64_t *mailboxes;
	size_t count; /* at most MAILGROUP_ROWS_MAX */
};

/* ---- SHARE_SEEN ---- */

/* While it is on, all users read and write the \Seen of `reader`. */
struct mailgroup_shared_seen {
	uint64_t version; /* a higher one replaces it; 0: it was never set */
	bool on;
	uint64_t reader;
};

/*
 * Turns the shared \Seen on or off, at once. A mailbox that has it on keeps its
 * reader. As the flags of any message may look different afterwards, each gets
 * a new MODSEQ: repeat the command while its mailgroup_more_result says so.
 */
struct mailgroup_share_seen {
	uint64_t mailbox;
	uint64_t root;
	struct mailgroup_shared_seen state;
};

/* ---- octets ---- */

/* The encoder and the decoder of each row. */
#define X(kind, number, level, space, x, bodies)                       \
	struct mailgroup_##x;                                          \
	must_use enum err mailgroup_##x##_encode(                      \
		const struct mailgroup_##x *command, struct buf *out); \
	must_use enum err mailgroup_##x##_decode(                      \
		struct slice body, struct arena *arena,                \
		struct mailgroup_##x *command_r);
MAILGROUP_COMMAND_LIST(X, COMMAND_ROW_SKIP)
#undef X

/*
 * Payloads of commands that were done; the others' are empty. Each fits: a
 * command has at most MAILGROUP_ROWS_MAX UIDs, and none is in two of its sets.
 */
COMMAND_RESULT(mailgroup_append);
COMMAND_RESULT(mailgroup_deliver);
COMMAND_RESULT(mailgroup_store);
COMMAND_RESULT(mailgroup_expunge);
COMMAND_RESULT(mailgroup_copy);
COMMAND_RESULT(mailgroup_copy_stage);
COMMAND_RESULT(mailgroup_more);
COMMAND_RESULT(mailgroup_claim);

/*
 * The bodies that a command names for the first time: what a replica that
 * applies it must have, or miss (F4). Nothing for other kinds. ERR_SYNTAX and
 * the like: the body is damaged.
 */
must_use enum err mailgroup_command_bodies(uint16_t kind, struct slice body,
					   void (*each)(void *arg,
							const struct sha256 *),
					   void *arg);

#endif
