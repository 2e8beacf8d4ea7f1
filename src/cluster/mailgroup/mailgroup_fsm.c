/*
 * A mail group as a state machine: from a command to its part.
 *
 * apply calls the kind's function; the mailboxes that it touched are published
 * after the commit of the drain. Failures: an unknown kind or version is
 * ERR_VERSION, which parks the replica: it must not skip what others applied.
 */
#include "cluster/mailgroup/mailgroup_fsm.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/feature/feature.h"
#include "base/panic.h"
#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/objects/objects_row.h"
#include "store/bodies/body_watch.h"

struct change {
	uint64_t mailbox;
	uint64_t reader;
};

static int compare_changes(const void *left, const void *right)
{
	const struct change *a = left;
	const struct change *b = right;
	int order = compare_u64(&a->mailbox, &b->mailbox);

	return order != 0 ? order : compare_u64(&a->reader, &b->reader);
}

void mailgroup_touched_for(struct mailgroup_apply *a, uint64_t mailbox,
			   uint64_t reader)
{
	const struct change change = { mailbox, reader };
	struct buf *changed = &a->fsm->changed;

	if (a->fsm->publish &&
	    !slice_has_suffix(buf_slice(changed),
			      slice_of(&change, sizeof(change))))
		buf_add(changed, &change, sizeof(change));
}

void mailgroup_touched(struct mailgroup_apply *a, uint64_t mailbox)
{
	mailgroup_touched_for(a, mailbox, 0);
}

static void opened(struct replica_fsm *replica,
		   struct store_txn *txn unused_arg)
{
	struct mailgroup_fsm *fsm =
		container_of(replica, struct mailgroup_fsm, fsm);

	body_watch_set_incomplete(fsm->watch);
}

static void forget(struct replica_fsm *replica)
{
	struct mailgroup_fsm *fsm =
		container_of(replica, struct mailgroup_fsm, fsm);

	body_watch_end(fsm->watch);
	buf_clear(&fsm->changed);
	arena_clear(&fsm->arena);
}

static void committed(struct replica_fsm *replica, uint64_t applied_index)
{
	struct mailgroup_fsm *fsm =
		container_of(replica, struct mailgroup_fsm, fsm);
	struct change *changes = (void *)fsm->changed.data;
	size_t count = fsm->changed.len / sizeof(*changes);
	uint64_t *ids;
	uint64_t *readers;
	size_t unique = 0;

	body_watch_end(fsm->watch);
	if (count == 0) {
		if (fsm->publish)
			fsm->publish(fsm->arg, NULL, NULL, 0, applied_index);
		return;
	}
	ids = arena_zalloc(&fsm->arena, count, sizeof(*ids));
	readers = arena_zalloc(&fsm->arena, count, sizeof(*readers));
	qsort(changes, count, sizeof(*changes), compare_changes);
	for (size_t i = 0; i < count; i++) {
		if (unique > 0 && ids[unique - 1] == changes[i].mailbox &&
		    (readers[unique - 1] == 0 ||
		     readers[unique - 1] == changes[i].reader))
			continue;
		ids[unique] = changes[i].mailbox;
		readers[unique++] = changes[i].reader;
	}
	fsm->publish(fsm->arg, ids, readers, unique, applied_index);
	forget(replica);
}

static const enum mailgroup_space spaces[] = {
#define X(kind, number, level, space, ...) MAILGROUP_SPACE_##space,
	MAILGROUP_COMMAND_LIST(X, X)
#undef X
};

static enum mailgroup_space space_of(uint16_t kind)
{
	if (kind < MAILGROUP_APPEND || kind >= MAILGROUP_COMMAND_END)
		return MAILGROUP_SPACE_GROWS;
	return spaces[kind - MAILGROUP_APPEND];
}

static void apply(struct replica_fsm *replica, struct store_txn *txn,
		  const struct command *command, const struct command_at *at,
		  struct command_result *result_r)
{
	struct mailgroup_fsm *fsm =
		container_of(replica, struct mailgroup_fsm, fsm);
	struct buf dead = { 0 };
	struct mailgroup_apply a = {
		.txn = txn,
		.command = command,
		.at = at,
		.result = result_r,
		.fsm = fsm,
		.arena = &fsm->arena,
		.scratch = &fsm->scratch,
		.dead = &dead,
	};

	if (command->kind < MAILGROUP_APPEND ||
	    command->kind >= MAILGROUP_COMMAND_END ||
	    command->version != MAILGROUP_COMMAND_VERSION) {
		result_r->refusal = ERR_VERSION;
		return;
	}
	result_r->refusal = mailgroup_command_apply(&a);
	if (!result_r->refusal)
		objects_recall_brought(&a);
	objects_drop_dead_heads(&a);
	arena_clear(&fsm->arena);
}

static void recover(struct replica_fsm *replica, struct store_txn *txn,
		    const struct command *command, const struct command_at *at)
{
	struct mailgroup_fsm *fsm =
		container_of(replica, struct mailgroup_fsm, fsm);
	struct buf dead = { 0 };
	struct mailgroup_apply a = {
		.txn = txn,
		.command = command,
		.at = at,
		.fsm = fsm,
		.arena = &fsm->arena,
		.scratch = &fsm->scratch,
		.dead = &dead,
	};

	mailgroup_recover(&a);
	objects_drop_dead_heads(&a);
	arena_clear(&fsm->arena);
}

/*
 * What makes the state smaller, or must never be stopped (F9). Flags are with
 * it: \Deleted is how a client begins to make room.
 */
static bool frees_space(uint16_t kind)
{
	return space_of(kind) == MAILGROUP_SPACE_FREES;
}

static bool is_move(struct slice body)
{
	struct mailgroup_copy command;
	struct arena arena = { 0 };
	bool move =
		!mailgroup_copy_decode(body, &arena, &command) && command.move;

	arena_fini(&arena);
	return move;
}

/* Most clients delete a message by moving it to Trash. */
static bool keeps_size(uint16_t kind, struct slice body)
{
	enum mailgroup_space space = space_of(kind);

	return space == MAILGROUP_SPACE_KEEPS ||
	       (space == MAILGROUP_SPACE_AS_COPY && is_move(body));
}

static bool is_trash(const struct mailgroup_target *target)
{
	return target->quota_messages == MAILGROUP_QUOTA_TRASH ||
	       target->purpose == MAILGROUP_TRASHED;
}

/* Clients without MOVE delete by COPY to Trash. It adds rows, not bodies. */
static bool may_use_reserve(uint16_t kind, struct slice body)
{
	enum mailgroup_space space = space_of(kind);
	bool may = space == MAILGROUP_SPACE_RESERVE;
	struct mailgroup_copy_stage stage;
	struct mailgroup_copy copy;
	struct arena arena = { 0 };

	if (space == MAILGROUP_SPACE_AS_COPY)
		may = !mailgroup_copy_decode(body, &arena, &copy) &&
		      is_trash(&copy.target);
	if (space == MAILGROUP_SPACE_AS_STAGE)
		may = !mailgroup_copy_stage_decode(body, &arena, &stage) &&
		      is_trash(&stage.target);
	arena_fini(&arena);
	return may;
}

static enum err check(struct replica_fsm *replica,
		      const struct command *command,
		      struct command_holders *holders_r)
{
	struct mailgroup_fsm *fsm =
		container_of(replica, struct mailgroup_fsm, fsm);
	uint32_t level = fsm->cluster_level ? fsm->cluster_level(fsm->arg) : 0;

	/* A replica of an older release would be parked by it. */
	if (!level_admits(level, mailgroup_command_level(command->kind)))
		return ERR_VERSION;
	/* A claim's turn is of nothing but its append (and CANCEL). */
	if (command_op_is_claim(&command->op) !=
	    (command->kind == MAILGROUP_APPEND_CLAIMED))
		return ERR_INVALID;
	return mailgroup_command_check(command->kind, command->version,
				       command->body, holders_r);
}

static void bodies(struct replica_fsm *fsm, const struct command *command,
		   replica_fsm_body *each, void *arg)
{
	enum err err = mailgroup_command_bodies(command->kind, command->body,
						each, arg);

	(void)fsm;
	MUST(err == ERR_NONE); /* apply has decoded it */
}

struct named {
	replica_fsm_body *each;
	void *arg;
};

static void named_row(void *arg, const struct sha256 *hash, uint64_t mailbox,
		      uint32_t uid)
{
	const struct named *named = arg;

	(void)mailbox;
	(void)uid;
	named->each(named->arg, hash);
}

static bool named(struct replica_fsm *fsm, struct store_txn *txn,
		  struct replica_fsm_place *place, unsigned rows,
		  replica_fsm_body *each, void *arg)
{
	struct mailgroup_body_position position = { place->a,
						    (uint32_t)place->b };
	struct named to = { each, arg };
	bool more =
		mailgroup_local_bodies(txn, &position, rows, named_row, &to);

	(void)fsm;
	place->a = position.mailbox;
	place->b = position.uid;
	return more;
}

static bool is_placed(struct replica_fsm *fsm unused_arg, struct store_txn *txn,
		      const struct sha256 *hash)
{
	return mailgroup_is_placed(txn, hash);
}

void mailgroup_fsm_init(struct mailgroup_fsm *fsm, mailgroup_publish *publish,
			void *arg)
{
	*fsm = (struct mailgroup_fsm){
		.fsm = {
			.tables = mailgroup_table_names,
			.table_count = MAILGROUP_TABLES,
			.opened = opened,
			.check = check,
			.apply = apply,
			.recover = recover,
			.committed = committed,
			.forget = forget,
			.frees_space = frees_space,
			.keeps_size = keeps_size,
			.may_use_reserve = may_use_reserve,
			.bodies = bodies,
			.named = named,
			.is_placed = is_placed,
		},
		.watch = body_watch_new(),
		.publish = publish,
		.arg = arg,
	};
}

void mailgroup_fsm_fini(struct mailgroup_fsm *fsm)
{
	body_watch_free(&fsm->watch);
	arena_fini(&fsm->arena);
	buf_fini(&fsm->scratch);
	buf_fini(&fsm->changed);
}
