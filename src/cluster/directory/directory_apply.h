/*
 * The parts of the directory's apply, one file a theme. For these files only.
 *
 * Everything here is a function of the transaction and the command: no clock,
 * no random numbers, no memory of what came before. An apply_ function looks
 * first and refuses, or writes: never both, so a refusal leaves no trace.
 */
#ifndef CLUSTER_DIRECTORY_APPLY_H
#define CLUSTER_DIRECTORY_APPLY_H

#include "base/feature/feature.h"
#include "cluster/directory/directory_codec.h"
#include "cluster/directory/directory_fsm.h"
#include "cluster/directory/directory_row.h"
#include "raft/apply/row.h"

/* One command being applied. */
struct directory_apply {
	struct store_txn *txn;
	const struct command *command;
	const struct command_at *at;
	struct command_result *result;
	struct directory_fsm *fsm;          /* events */
	struct arena *arena;                /* until the command is done */
	struct buf *scratch;                /* one row */
	struct directory_counters counters; /* written back at the end */
	uint32_t change_n;     /* rows of the change table so far */
	struct buf change_row; /* the next one, not yet written */
};

/* For directory_mailbox.named_ms. */
static inline uint64_t directory_named_now(const struct directory_apply *a)
{
	return level_has(a->counters.feature_level, FEATURE_NAMED_TIME)
		       ? a->command->proposed_at_ms
		       : 0;
}

/*
 * Each row's apply. It gets the decoded command, which it may use up, appends
 * its result to a->result->payload, and returns the refusal.
 */
#define X(kind, number, level, space, x)                                 \
	must_use enum err directory_apply_##x(struct directory_apply *a, \
					      struct directory_##x *command);
DIRECTORY_COMMAND_LIST(X, COMMAND_ROW_SKIP)
#undef X

/* Decodes a->command and calls its apply. ERR_VERSION: it is of no row. */
must_use enum err directory_command_apply(struct directory_apply *a);

/* ---- directory_fsm.c ---- */

/* Notes what changed, for directory_publish after the commit. */
void directory_event(struct directory_apply *a, enum directory_event_kind kind,
		     uint64_t id, struct slice name);

/*
 * This entry changes names that the change table does not get: whoever reads it
 * has to begin anew.
 */
void directory_changes_missed(struct directory_apply *a);

/* A row of the change table and the event for a mailbox, or for its end. */
void directory_mailbox_changed(struct directory_apply *a, struct slice name,
			       uint64_t id);
void directory_mailbox_gone(struct directory_apply *a, struct slice name,
			    uint64_t id);

/* A new id of a mailbox, a user or a shared root. */
static inline uint64_t directory_new_id(struct directory_apply *a)
{
	return a->counters.next_id++;
}

/*
 * Clients keep the ids of mailboxes and accounts, also when another cluster or
 * history takes over their mail. So each one begins at the time of its command,
 * counted faster than ids are issued. The ids stay below 2^53.
 */
static inline void directory_begin_id_range(struct directory_apply *a)
{
	const uint64_t ids_per_ms = 256;
	const uint64_t time_max_ms = (1ull << 44) - 1;
	uint64_t first =
		(a->command->proposed_at_ms & time_max_ms) * ids_per_ms;

	if (level_has(a->counters.feature_level, FEATURE_ID_RANGES) &&
	    first > a->counters.next_id)
		a->counters.next_id = first;
}

/* Are `count` UIDVALIDITY values left? */
bool directory_uidvalidity_left(const struct directory_apply *a,
				uint32_t count);
uint32_t directory_new_uidvalidity(struct directory_apply *a);

/* `keep_ms` after the command was proposed; 0: at once. */
uint64_t directory_keep_until(const struct directory_apply *a,
			      uint64_t keep_ms);

/* Writes an intent; its id, step and since are filled in. Gives the id. */
uint64_t directory_new_intent(struct directory_apply *a,
			      struct directory_intent *intent);

/* ---- directory_setting.c ---- */

/* An empty value deletes the setting. The name outlives the command. */
void directory_setting_write(struct directory_apply *a, struct slice name,
			     struct slice value);

/* Deletes an intent, and what was kept for it. */
void directory_intent_end(struct directory_apply *a,
			  struct directory_intent *intent);

/* ---- directory_deleted.c ---- */

/* Is mail still moving into this mailbox, by a RESTORE intent? */
bool directory_is_being_restored(struct directory_apply *a, uint64_t mailbox);

/* ---- directory_rename.c ---- */

/*
 * A RENAME whose new name is in another group. Both return its refusal and
 * write nothing. The second does it, once that group has the mail.
 */
must_use enum err
directory_rename_across_look(struct directory_apply *a,
			     const struct directory_rename *command);
must_use enum err
directory_rename_across(struct directory_apply *a,
			const struct directory_rename *command);

/* ---- directory_mailbox.c ---- */

/* Checks the field `parent` of a command that makes `name`. */
bool directory_parent_is_elsewhere(struct directory_apply *a, uint64_t parent,
				   struct slice name);

/* Does what SET_USE does, or returns its refusal and writes nothing. */
must_use enum err
directory_use_replace(struct directory_apply *a,
		      const struct directory_set_use *command);

/* ---- directory_member.c ---- */

/* May it be added? EXISTS, INUSE, CANNOT, LIMIT: see MEMBER_ADD. */
must_use enum err directory_member_look(struct directory_apply *a,
					const struct directory_member *member);

/* Gives it its number and writes it. Its slices are not the transaction's. */
void directory_member_insert(struct directory_apply *a,
			     struct directory_member *member);

/* ---- directory_user.c ---- */

/* As USER_ADD or LOGIN_ADD, without a result. `id` 0: a new one. */
must_use enum err directory_user_insert(struct directory_apply *a,
					const struct directory_user_add *add,
					bool with_inbox, uint64_t id);

/* Adds a user as LOGIN_ADD does, or returns its refusal and writes nothing. */
must_use enum err
directory_login_insert(struct directory_apply *a,
		       const struct directory_user_add *login);

/*
 * Removes from all ACLs what is left of a removed user of this name. INUSE: it
 * is too much for one command, and nothing was written.
 */
must_use enum err directory_forget_before(struct directory_apply *a,
					  struct slice name);

/* ---- directory_tree.c ---- */

/* Finds a row and copies its slices to the arena, so that writing may begin. */
bool directory_take_mailbox(struct directory_apply *a, struct slice name,
			    struct directory_mailbox *mailbox_r);
bool directory_take_user(struct directory_apply *a, struct slice name,
			 struct directory_user *user_r);
/* The owner of a personal mailbox. */
bool directory_take_owner(struct directory_apply *a, struct slice name,
			  struct directory_user *user_r);
void directory_keep_mailbox(struct directory_apply *a,
			    struct directory_mailbox *mailbox);

/* Is it not, or no longer, what a client has seen under this id? */
static inline bool directory_is_stale(const struct directory_mailbox *mailbox,
				      uint64_t id)
{
	return id != 0 &&
	       (id != mailbox->id || directory_is_quarantined(mailbox));
}

/* The root's record or, where it has none, the first one below it. */
bool directory_tree_first(struct store_txn *txn, struct slice name,
			  struct directory_mailbox *mailbox_r);

/* Where a name belongs: the tree that it is in, or would begin. */
struct directory_place {
	bool personal;
	bool fresh; /* a shared tree that does not exist yet */
	uint32_t group;
	uint64_t root; /* 0 if fresh: to be given when it is made */
	struct directory_user user; /* if personal */
};

/*
 * NONEXISTENT_PARENT: no such user. CANNOT: the tree is a foreign server's.
 * INUSE: it is moving. A fresh place has group 0 for the caller to set.
 */
must_use enum err directory_place_find(struct directory_apply *a,
				       struct slice name,
				       struct directory_place *place_r);

/* The group of a fresh place: `group`, or 0: chosen. NOTFOUND, UNAVAILABLE. */
must_use enum err directory_place_choose(struct directory_apply *a,
					 struct directory_place *place,
					 uint32_t group);

/* One home more or less in the group. */
void directory_homes_add(struct directory_apply *a, uint32_t group, int more);

/* A fresh place becomes a tree: gets its root (0: a new id) and its home. */
void directory_place_begin(struct directory_apply *a,
			   struct directory_place *place, uint64_t root);

/* If no mailbox of the shared tree of `name` is left, its home goes. */
void directory_tree_left(struct directory_apply *a, struct slice name,
			 uint32_t group);

/* Superior names of `name` that have no record, nearest first. */
struct directory_superiors {
	struct slice *names; /* in the arena; point into `name` */
	uint32_t count;
	struct slice acl; /* the list that a new mailbox here gets */
	bool is_private;  /* `acl` is not inherited */
	bool are_private; /* the superiors do not get `acl` */
};

#define DIRECTORY_DEPTH_MAX (NAMES_MAILBOX_MAX / 2 + 1)

/* `acl` is that of a shared root without a superior. CANNOT: foreign above. */
must_use enum err directory_superiors_find(struct directory_apply *a,
					   struct slice name, struct slice acl,
					   struct directory_superiors *sup_r);

/* Applies a command's `privacy` to what was found for `name`. */
void directory_superiors_restrict(struct directory_apply *a, struct slice name,
				  uint8_t privacy,
				  struct directory_superiors *sup);

/* The sum of their mailbox_weight, once they are made. */
uint64_t directory_superiors_weight(struct directory_apply *a,
				    const struct directory_superiors *sup);

/* Makes them, with UIDVALIDITY values that must be left. */
void directory_superiors_make(struct directory_apply *a,
			      const struct directory_place *place,
			      const struct directory_superiors *sup);

/* A new, active mailbox of our own; gives its record. */
struct directory_mailbox
directory_mailbox_make(struct directory_apply *a,
		       const struct directory_place *place, struct slice name,
		       struct slice acl);

/* The row with its indexes, in or out. */
void directory_mailbox_insert(struct directory_apply *a,
			      const struct directory_mailbox *mailbox);
void directory_mailbox_remove(struct directory_apply *a,
			      const struct directory_mailbox *mailbox);

/*
 * The same for a rename: in between, the indexes keep the rows of the id and
 * of `old_acl`, which must not point into a table.
 */
void directory_mailbox_unlink(struct directory_apply *a,
			      const struct directory_mailbox *mailbox);
void directory_mailbox_relink(struct directory_apply *a,
			      const struct directory_mailbox *mailbox,
			      struct slice old_acl);

/* Replaces the ACL of a local mailbox, and its index rows. */
void directory_mailbox_set_acl(struct directory_apply *a,
			       struct directory_mailbox *mailbox,
			       struct slice acl);

/* Special uses of a user's mailbox, on and off. */
void directory_uses_set(struct directory_user *user, uint8_t uses,
			uint64_t mailbox);
void directory_uses_clear(struct directory_user *user, uint64_t mailbox);

/* Has another mailbox than `mailbox` one of them? */
bool directory_uses_taken(const struct directory_user *user, uint8_t uses,
			  uint64_t mailbox);

#endif
