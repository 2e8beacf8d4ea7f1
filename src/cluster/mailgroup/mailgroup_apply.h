/*
 * The parts of a mail group's apply, one file a theme. For these files only.
 *
 * Everything here is a function of the transaction and the command: no clock,
 * no random numbers, no memory of what came before. An apply_ function looks
 * first and refuses, or writes: never both, so a refusal leaves no trace.
 * (DELIVER does so recipient by recipient.)
 */
#ifndef CLUSTER_MAILGROUP_APPLY_H
#define CLUSTER_MAILGROUP_APPLY_H

#include "base/fault.h"
#include "base/tree.h"
#include "cluster/mailgroup/mailgroup_bits.h"
#include "cluster/mailgroup/mailgroup_codec.h"
#include "cluster/mailgroup/mailgroup_fsm.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "raft/apply/row.h"

struct mailgroup_box;

/* One command being applied. */
struct mailgroup_apply {
	struct store_txn *txn;
	const struct command *command;
	const struct command_at *at;
	struct command_result *result;
	struct mailgroup_fsm *fsm; /* what was changed */
	struct arena *arena;       /* until the command is done */
	struct buf *scratch;       /* one row */
	uint64_t guarded_ms;       /* of a DELIVER_WINDOW or FILTER */
	/* For objects_drop_dead_heads. Copies of this struct share it. */
	struct buf *dead;
};

/* The time by which the records of deliveries expire. */
static inline uint64_t mailgroup_guarded_ms(const struct mailgroup_apply *a)
{
	return a->guarded_ms ? a->guarded_ms : a->command->proposed_at_ms;
}

/*
 * Each row's apply. It gets the decoded command, which it may use up, appends
 * its result to a->result->payload, and returns the refusal.
 */
#define X(kind, number, level, space, x, bodies)                         \
	must_use enum err mailgroup_apply_##x(struct mailgroup_apply *a, \
					      struct mailgroup_##x *command);
MAILGROUP_COMMAND_LIST(X, COMMAND_ROW_SKIP)
#undef X

/* Decodes a->command and calls its apply. ERR_VERSION: it is of no row. */
must_use enum err mailgroup_command_apply(struct mailgroup_apply *a);

/*
 * Applies a command as a part of the one that `a` is at, with a result of its
 * own. Returns the refusal.
 */
must_use enum err mailgroup_apply_within(const struct mailgroup_apply *a,
					 uint16_t kind, struct slice body,
					 struct command_result *result_r);

/* Adds the messages, with their keywords, closes the box, sets the result. */
void mailgroup_append_write(struct mailgroup_apply *a,
			    const struct mailgroup_append *command,
			    struct mailgroup_box *box,
			    const struct mailgroup_keyword_bits *keywords);

/* What SEAL does. MOVED: nothing was written. */
enum err mailgroup_seal_mailbox(struct mailgroup_apply *a, uint64_t mailbox);

/* Deletes up to *rows rows of a mailbox, its record last; true: that's all. */
bool mailgroup_purge_rows(struct mailgroup_apply *a, uint64_t mailbox,
			  unsigned *rows);

/* Records a delivery, as of now, so that a retry is recognised. */
void mailgroup_remember_delivery(struct mailgroup_apply *a,
				 const struct sha256 *key, uint64_t mailbox,
				 uint32_t uid);

/*
 * Was the delivery `key` to `mailbox` made less than `window_ms` ago? Gives its
 * first copy; all zeroes if a script left none.
 */
bool mailgroup_is_retry(struct mailgroup_apply *a, const struct sha256 *key,
			uint64_t mailbox, uint64_t window_ms,
			struct mailgroup_delivered_row *first_r);

/* ---- RECOVER (fsm.h): what may have been given out is passed by ---- */

#define MAILGROUP_RECOVER_UIDS (1u << 20) /* of each mailbox */
#define MAILGROUP_RECOVER_MODSEQS (1ull << 32)
#define MAILGROUP_RECOVER_TURNS (1ull << 20)   /* of each slot for claims */
#define MAILGROUP_RECOVER_FORGETS (1ull << 32) /* of objects */

/* All of it; and the parts that concern claims and email indexes. */
void mailgroup_recover(struct mailgroup_apply *a);
void mailgroup_recover_claims(struct mailgroup_apply *a);
void mailgroup_recover_emails(struct mailgroup_apply *a, uint64_t jump);

/* The mailbox is published after the commit (mailgroup_fsm.c). */
void mailgroup_touched(struct mailgroup_apply *a, uint64_t mailbox);

/* The same for a change that only `reader` sees; 0: all users do. */
void mailgroup_touched_for(struct mailgroup_apply *a, uint64_t mailbox,
			   uint64_t reader);

/* ---- keyword names (mailgroup_keyword.c) ---- */

/*
 * A mailbox's names, in memory until stored. Numbers given to new names while
 * looking are not given twice, though no message has them yet.
 */
struct mailgroup_names {
	bool loaded;
	bool dirty;
	struct mailgroup_keywords table;             /* names in the arena */
	uint64_t taken[MAILGROUP_KEYWORDS_MAX / 64]; /* by this command */
	/* Of more_keywords.h: those that this command has met. */
	struct tree met;
	struct tree added;               /* the new ones of them, by name */
	struct more_keywords_used *used; /* with those; NULL: not read yet */
	struct slice left_out;           /* the first name that got no number */
};

/* The numbers of names, new ones where needed; LIMIT: all are in use. */
must_use enum err
mailgroup_names_intern(struct mailgroup_apply *a, struct mailgroup_names *names,
		       uint64_t mailbox,
		       const struct mailgroup_keyword_list *list,
		       struct mailgroup_keyword_bits *bits_r);

/*
 * The same for a message that is copied or delivered. From
 * FEATURE_MORE_KEYWORDS on, it leaves out the names that get no number, and
 * mailgroup_names_store logs that.
 */
must_use enum err
mailgroup_names_carry(struct mailgroup_apply *a, struct mailgroup_names *names,
		      uint64_t mailbox,
		      const struct mailgroup_keyword_list *list,
		      struct mailgroup_keyword_bits *bits_r);

/* The numbers of those names that the mailbox has. */
struct mailgroup_keyword_bits
mailgroup_names_lookup(struct mailgroup_apply *a, struct mailgroup_names *names,
		       uint64_t mailbox,
		       const struct mailgroup_keyword_list *list);

/* Reads the table into memory if it is not there. */
void mailgroup_names_load(struct mailgroup_apply *a,
			  struct mailgroup_names *names, uint64_t mailbox);

/* A message changes from `old` to `now`. */
void mailgroup_names_count(struct mailgroup_apply *a,
			   struct mailgroup_names *names, uint64_t mailbox,
			   const struct mailgroup_keyword_bits *old,
			   const struct mailgroup_keyword_bits *now);

/* Writes the names back if something of them has changed. */
void mailgroup_names_store(struct mailgroup_apply *a,
			   struct mailgroup_names *names, uint64_t mailbox);

/* ---- a mailbox that is being changed (mailgroup_box.c) ---- */

struct mailgroup_box {
	struct mailgroup_apply *apply;
	uint64_t id;
	struct mailgroup_mailbox row;
	struct mailgroup_bits uids;
	struct mailgroup_names names;
	struct mailgroup_usage gained; /* by the root, not yet written */
	struct mailgroup_usage lost;
	struct mailgroup_usage limits;   /* that mailgroup_box_quota has seen */
	struct mailgroup_usage rootless; /* was counted to root 0 so far */
	struct uidset displaced; /* resources to remove when it is closed */
	uint64_t modseq; /* of this command; 0: it changed nothing yet */
	uint64_t reader; /* who alone sees the changes; 0: all users */
	bool sealed;     /* its usage is no root's any more */
	bool is_trash;   /* `limits` are those of a copy to Trash */
	bool adopting;   /* the command has a token (mailgroup_adopt.h) */
};

/*
 * A new message gets `uid`. Mail from before the first such one is not \Recent:
 * it was migrated, restored, or stored by an earlier release.
 */
void mailgroup_box_note_recent(struct mailgroup_box *box, uint32_t uid);

/*
 * GONE: it is sealed. MOVED: it is frozen, or lives in another group. A new one
 * gets `root`. Nothing is written.
 */
must_use enum err mailgroup_box_open(struct mailgroup_box *box,
				     struct mailgroup_apply *a,
				     uint64_t mailbox, uint64_t root);

/* The same, sealed or not: END of a claim is never answered GONE (M12). */
void mailgroup_box_open_sealed(struct mailgroup_box *box,
			       struct mailgroup_apply *a, uint64_t mailbox,
			       uint64_t root);

/* Writes what changed: only after something did. */
void mailgroup_box_close(struct mailgroup_box *box);

/* May a change take the next MODSEQ? INUSE, LIMIT. */
must_use enum err mailgroup_box_may_change(const struct mailgroup_box *box);

/* Are `count` UIDs and a MODSEQ left? INUSE, LIMIT. */
must_use enum err mailgroup_box_has_room(const struct mailgroup_box *box,
					 uint64_t count);

/* Would the target's root stay below its limits? OVERQUOTA. */
must_use enum err mailgroup_box_quota(struct mailgroup_box *box,
				      const struct mailgroup_target *target,
				      uint64_t octets, uint64_t messages);

/* The MODSEQ of this command: the next one, once. */
uint64_t mailgroup_box_modseq(struct mailgroup_box *box);

/* A new message at the next UID, which is given. */
uint32_t mailgroup_box_add(struct mailgroup_box *box,
			   const struct mailgroup_state *state,
			   const struct mailgroup_fixed *fixed);

/* The same at a free UID, with the state's MODSEQ. Counters only rise. */
void mailgroup_box_add_at(struct mailgroup_box *box, uint32_t uid,
			  const struct mailgroup_state *state,
			  const struct mailgroup_fixed *fixed);

/* Adds a message, with `user`'s \Seen, and closes the box. Gives the UID. */
uint32_t mailgroup_box_deliver(struct mailgroup_box *box, uint64_t user,
			       const struct mailgroup_message *message,
			       const struct mailgroup_keyword_bits *keywords);

/*
 * A chunk of a COPY in the making: begins it (copy's turn 0) or finds it, in
 * memory. INUSE: there is another; STALE: it is not as its maker knows it;
 * LIMIT; OVERQUOTA (mailgroup_copy.c).
 */
must_use enum err mailgroup_box_staging(struct mailgroup_box *box,
					const struct op_id *copy,
					const struct mailgroup_target *target,
					uint32_t staged, uint64_t octets,
					uint64_t messages);

/* A copy that nobody sees yet, behind those that were staged before. */
uint32_t mailgroup_box_stage(struct mailgroup_box *box,
			     const struct mailgroup_state *state,
			     const struct mailgroup_fixed *fixed);

/* A message's changed state; `old` is as it was. */
void mailgroup_box_change(struct mailgroup_box *box, uint32_t uid,
			  const struct mailgroup_state *old,
			  const struct mailgroup_state *now);

/* The same with the MODSEQ of `now`. */
void mailgroup_box_change_at(struct mailgroup_box *box, uint32_t uid,
			     const struct mailgroup_state *old,
			     const struct mailgroup_state *now);

/*
 * A private change (mailgroup_row.h) of a message with this state. Call
 * mailgroup_seen_add_private too.
 */
void mailgroup_box_change_private(struct mailgroup_box *box, uint32_t uid,
				  const struct mailgroup_state *old);

/* Removes messages without a MODSEQ or a record for QRESYNC. */
void mailgroup_box_remove(struct mailgroup_box *box, const struct uidset *uids);

/* From now on QRESYNC reports all missing UIDs to a client that is behind. */
void mailgroup_box_forget_vanished(struct mailgroup_box *box);

/* Takes messages away, and what users have seen of them. */
void mailgroup_box_expunge(struct mailgroup_box *box,
			   const struct uidset *uids);

/* The same for a resource. A name that is not empty is recorded as deleted. */
void mailgroup_box_expunge_named(struct mailgroup_box *box,
				 const struct uidset *uids, struct slice name);

/* Takes the newest staged copy away; there is one. */
void mailgroup_box_unstage(struct mailgroup_box *box);

/* Users who have seen something, in the arena. */
struct mailgroup_users {
	uint64_t *ids;
	size_t count;
};

/* Users with a counter of what they have seen; ids live in the arena. */
struct mailgroup_users mailgroup_box_users(const struct mailgroup_box *box);

/* Nobody has seen `uids` any more; `counted`: they were visible. */
void mailgroup_box_forget_seen(struct mailgroup_box *box,
			       const struct uidset *uids, bool counted);

/* Adds to what the user has seen of the mailbox. */
void mailgroup_seen_add(struct mailgroup_apply *a, uint64_t mailbox,
			uint64_t user, int64_t more);

/* The same for a command that has made private changes with `modseq`. */
void mailgroup_seen_add_private(struct mailgroup_apply *a, uint64_t mailbox,
				uint64_t user, int64_t more, uint64_t modseq);

/* A root's usage changes. */
void mailgroup_usage_add(struct mailgroup_apply *a, uint64_t root,
			 const struct mailgroup_usage *gained,
			 const struct mailgroup_usage *lost);

#endif
