/*
 * The directory as a state machine: from a command to its part, and what all
 * parts share.
 *
 * apply loads the counters, calls the kind's function and, unless that
 * refused, writes the counters back. After the commit of a drain what changed
 * is published. Failures: an unknown kind or version is ERR_VERSION, which
 * parks the replica: it must not skip what others applied.
 */
#include "cluster/directory/directory_fsm.h"

#include "base/fault.h"
#include "base/feature/feature.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/accounts/api_token.h"
#include "cluster/directory/undo/lost_nodes.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/mailboxes/foreign_limits.h"
#include "cluster/directory/members/wipe_setting.h"
#include "cluster/directory/migration/migration_row.h"
#include "cluster/directory/accounts/scripts.h"
#include "cluster/directory/xref.h"

/* ---- UIDVALIDITY (F7) ---- */

/* A proposer whose clock is further ahead is not believed. */
#define CLOCK_AHEAD_S 3600u

/* A first value above it would leave too few: the clock is nonsense. */
#define UIDVALIDITY_FIRST_MAX 0xf0000000u

bool directory_uidvalidity_left(const struct directory_apply *a, uint32_t count)
{
	/* The counter may have to skip adopted values. */
	return UINT32_MAX - a->counters.uidvalidity >=
	       count + store_count(a->txn, DIRECTORY_TABLE_ADOPTED);
}

/*
 * One counter of the whole murder, and a mailbox keeps its value for life: so
 * {name, UIDVALIDITY} never stands for two mailboxes. It follows the clock
 * where it can, so that a directory that is made anew after a disaster starts
 * above the old.
 *
 * A rename may bring a name a lower value than its last one. Clients ask
 * whether it differs (RFC 4549 section 4.1), not whether it has grown; a new
 * value would make them fetch again what MAILBOXID says they have.
 */
uint32_t directory_new_uidvalidity(struct directory_apply *a)
{
	uint32_t last = a->counters.uidvalidity;
	uint64_t now_s = a->command->proposed_at_ms / 1000;
	uint64_t next = (uint64_t)last + 1;
	bool believed = last == 0 ? now_s <= UIDVALIDITY_FIRST_MAX
				  : now_s <= next + CLOCK_AHEAD_S;

	MUST(last < UINT32_MAX);
	if (now_s > next && believed && now_s <= UINT32_MAX)
		next = now_s;
	while (next < UINT32_MAX &&
	       directory_uidvalidity_is_adopted(a->txn, (uint32_t)next))
		next++;
	if (MUTANT("M54"))
		next = now_s;
	a->counters.uidvalidity = (uint32_t)next;
	return a->counters.uidvalidity;
}

/* ---- events ---- */

/* As collected: names are offsets into fsm->names, which may still move. */
struct event {
	enum directory_event_kind kind;
	uint64_t id;
	size_t at;
	size_t len;
};

void directory_event(struct directory_apply *a, enum directory_event_kind kind,
		     uint64_t id, struct slice name)
{
	struct directory_fsm *fsm = a->fsm;
	struct event event = { kind, id, fsm->names.len, name.len };

	if (!fsm->publish)
		return;
	if (fsm->event_count < DIRECTORY_EVENTS_MAX) {
		buf_add(&fsm->events, &event, sizeof(event));
		buf_add_slice(&fsm->names, name);
	}
	if (fsm->event_count <= DIRECTORY_EVENTS_MAX)
		fsm->event_count++;
}

static void publish_many(struct directory_fsm *fsm, uint64_t index)
{
	struct directory_event many = { .kind = DIRECTORY_EVENT_MANY };

	fsm->publish(fsm->arg, &many, 1, index);
}

static void publish_each(struct directory_fsm *fsm, uint64_t index)
{
	struct directory_event *events =
		arena_zalloc(&fsm->arena, fsm->event_count, sizeof(*events));
	struct event event;

	for (unsigned i = 0; i < fsm->event_count; i++) {
		memcpy(&event, fsm->events.data + i * sizeof(event),
		       sizeof(event));
		events[i] = (struct directory_event){
			.kind = event.kind,
			.id = event.id,
			.name = slice_first(
				slice_from(buf_slice(&fsm->names), event.at),
				event.len),
		};
	}
	fsm->publish(fsm->arg, events, fsm->event_count, index);
}

static void forget(struct replica_fsm *replica)
{
	struct directory_fsm *fsm =
		container_of(replica, struct directory_fsm, fsm);

	arena_clear(&fsm->arena);
	buf_clear(&fsm->events);
	buf_clear(&fsm->names);
	fsm->event_count = 0;
}

static void committed(struct replica_fsm *replica, uint64_t applied_index)
{
	struct directory_fsm *fsm =
		container_of(replica, struct directory_fsm, fsm);

	if (fsm->event_count == 0) {
		if (fsm->publish)
			fsm->publish(fsm->arg, NULL, 0, applied_index);
		return;
	}
	if (fsm->event_count > DIRECTORY_EVENTS_MAX)
		publish_many(fsm, applied_index);
	else
		publish_each(fsm, applied_index);
	forget(replica);
}

/* ---- the change table ---- */

/* Drops the oldest rows above the limit; what they named is below the floor. */
static void trim_changes(struct directory_apply *a)
{
	struct directory_counters *counters = &a->counters;
	struct store_cursor cursor;
	uint64_t index = 0;

	if (counters->changes <= DIRECTORY_CHANGES_MAX)
		return;
	store_cursor_init(&cursor, a->txn, DIRECTORY_TABLE_CHANGE);
	while (counters->changes > DIRECTORY_CHANGES_MAX &&
	       store_cursor_seek(&cursor, SLICE_NONE)) {
		struct slice key = cursor.key;

		if (!store_key_take_u64(&key, &index))
			store_txn_fail(a->txn, ERR_CORRUPT);
		store_cursor_del(&cursor);
		counters->changes--;
	}
	store_cursor_fini(&cursor);
	if (index > counters->change_floor)
		counters->change_floor = index;
}

void directory_changes_missed(struct directory_apply *a)
{
	a->counters.change_floor = a->at->index;
	directory_event(a, DIRECTORY_EVENT_MAILBOX, 0, SLICE_NONE);
}

static void write_change_row(struct directory_apply *a)
{
	struct store_key key;

	if (a->change_row.len == 0)
		return;
	key = directory_change_key(a->at->index, a->at->position,
				   a->change_n++);
	store_put(a->txn, DIRECTORY_TABLE_CHANGE, store_key_slice(&key),
		  ROW_VERSION, buf_slice(&a->change_row));
	buf_clear(&a->change_row);
	a->counters.changes++;
	trim_changes(a);
}

/* A command's names share rows, which get no longer than one name can be. */
static void add_change(struct directory_apply *a, struct slice name,
		       uint64_t id, bool gone)
{
	uint32_t level = a->counters.feature_level;

	if (a->change_row.len + name.len > FOREIGN_NAME_MAX)
		write_change_row(a);
	row_want(a->txn, name.len <= FOREIGN_NAME_MAX);
	pack_bytes(&a->change_row, name);
	if (level_has(level, FEATURE_GONE_NAMES))
		pack_u8(&a->change_row, gone);
	if (!level_has(level, FEATURE_ACCOUNT_BOUNDS))
		write_change_row(a);
	directory_event(a, DIRECTORY_EVENT_MAILBOX, id, name);
}

void directory_mailbox_changed(struct directory_apply *a, struct slice name,
			       uint64_t id)
{
	add_change(a, name, id, false);
}

void directory_mailbox_gone(struct directory_apply *a, struct slice name,
			    uint64_t id)
{
	add_change(a, name, id, true);
}

/* ---- intents ---- */

uint64_t directory_keep_until(const struct directory_apply *a, uint64_t keep_ms)
{
	uint64_t now_ms = a->command->proposed_at_ms;

	if (keep_ms == 0)
		return 0;
	return keep_ms > UINT64_MAX - now_ms ? UINT64_MAX : now_ms + keep_ms;
}

uint64_t directory_new_intent(struct directory_apply *a,
			      struct directory_intent *intent)
{
	intent->id = a->counters.next_intent++;
	intent->step = 0;
	intent->since_ms = a->command->proposed_at_ms;
	intent->since_index = a->at->index;
	directory_intent_put(a->txn, a->scratch, intent);
	directory_event(a, DIRECTORY_EVENT_INTENT, intent->id, SLICE_NONE);
	return intent->id;
}

/* ---- dispatch ---- */

static const enum directory_space spaces[] = {
#define X(kind, number, level, space, ...) DIRECTORY_SPACE_##space,
	DIRECTORY_COMMAND_LIST(X, X)
#undef X
};

static enum directory_space space_of(uint16_t kind)
{
	size_t row;

	return directory_command_row(kind, &row) ? spaces[row]
						 : DIRECTORY_SPACE_GROWS;
}

static void apply(struct replica_fsm *replica, struct store_txn *txn,
		  const struct command *command, const struct command_at *at,
		  struct command_result *result_r)
{
	struct directory_fsm *fsm =
		container_of(replica, struct directory_fsm, fsm);
	struct directory_apply a = {
		.txn = txn,
		.command = command,
		.at = at,
		.result = result_r,
		.fsm = fsm,
		.arena = &fsm->arena,
		.scratch = &fsm->scratch,
	};
	size_t row;

	if (!directory_command_row(command->kind, &row) ||
	    command->version != DIRECTORY_COMMAND_VERSION) {
		result_r->refusal = ERR_VERSION;
		return;
	}
	directory_counters_get(txn, &a.counters);
	result_r->refusal = directory_command_apply(&a);
	write_change_row(&a);
	buf_fini(&a.change_row);
	if (result_r->refusal == ERR_NONE) {
		directory_counters_put(txn, &fsm->scratch, &a.counters);
		xref_build_step(&a);
	}
	atomic_store(&fsm->level, a.counters.feature_level);
	arena_clear(&fsm->arena);
}

static void opened(struct replica_fsm *replica, struct store_txn *txn)
{
	struct directory_fsm *fsm =
		container_of(replica, struct directory_fsm, fsm);
	struct directory_counters counters;

	directory_counters_get(txn, &counters);
	atomic_store(&fsm->level, counters.feature_level);
}

/* ---- RECOVER (raft/apply/fsm.h) ---- */

/*
 * Numbers that may have been given out, and are known to other nodes, though
 * this state does not know them. What has them still is another mailbox's mail,
 * or another node: they are passed by.
 */
#define RECOVER_IDS (1u << 20)
#define RECOVER_UIDVALIDITIES 3600u /* as far as a clock may be ahead */
#define RECOVER_NODES 64u
#define RECOVER_GROUPS 16u
#define RECOVER_REPLICAS 64u /* of each member */

static uint32_t pass_by(uint32_t from, uint32_t count, uint32_t end)
{
	return from < end && end - from > count ? from + count : from;
}

static void recover_members(struct directory_apply *a)
{
	struct directory_member member;
	struct directory_walk walk;

	directory_member_walk(&walk, a->txn);
	while (directory_member_next(&walk, &member)) {
		member.replicas =
			pass_by(member.replicas, RECOVER_REPLICAS, UINT32_MAX);
		directory_member_row_put(a->txn, a->scratch, &member);
	}
	directory_walk_end(&walk);
}

static void recover(struct replica_fsm *replica, struct store_txn *txn,
		    const struct command *command, const struct command_at *at)
{
	struct directory_fsm *fsm =
		container_of(replica, struct directory_fsm, fsm);
	struct directory_apply a = {
		.txn = txn,
		.command = command,
		.at = at,
		.fsm = fsm,
		.arena = &fsm->arena,
		.scratch = &fsm->scratch,
	};
	struct directory_counters *counters = &a.counters;

	directory_counters_get(txn, counters);
	counters->next_id += RECOVER_IDS;
	directory_begin_id_range(&a);
	counters->next_intent += RECOVER_IDS;
	counters->uidvalidity = pass_by(counters->uidvalidity,
					RECOVER_UIDVALIDITIES, UINT32_MAX);
	counters->next_node = pass_by(counters->next_node, RECOVER_NODES,
				      DIRECTORY_NODES_MAX);
	counters->next_group = pass_by(counters->next_group, RECOVER_GROUPS,
				       DIRECTORY_GROUPS_MAX);
	recover_members(&a);
	directory_counters_put(txn, &fsm->scratch, counters);
	arena_clear(&fsm->arena);
}

/*
 * What makes the state smaller, or must never be stopped (F9): a full cluster
 * is helped by moving replicas to other nodes.
 */
static bool frees_space(uint16_t kind)
{
	return space_of(kind) == DIRECTORY_SPACE_FREES;
}

static bool creates_trash(struct slice body)
{
	struct directory_create command;

	return directory_create_decode(body, &command) == ERR_NONE &&
	       directory_is_trash(command.name, command.special_use);
}

static bool revokes_rights(struct slice body)
{
	struct directory_set_acl command;

	return directory_set_acl_decode(body, &command) == ERR_NONE &&
	       (command.change == ACL_REMOVE || command.entry.rights == 0);
}

/*
 * A rule of expiry that is to free space needs a majority's reports. A purge
 * requests a wipe.
 */
static bool puts_report(struct slice body)
{
	struct directory_setting_put command;

	return directory_setting_put_decode(body, &command) == ERR_NONE &&
	       (slice_has_prefix(command.name,
				 SLICE_LIT(DIRECTORY_REPORT_PREFIX)) ||
		slice_eq(command.name, SLICE_LIT(WIPE_SETTING)));
}

/*
 * What users need to delete mail (a Trash, and moving a folder into it), and
 * what operators need to lock a user out, to add a node and to upgrade.
 */
static bool keeps_size(uint16_t kind, struct slice body)
{
	if (kind == DIRECTORY_SETTING_PUT)
		return api_token_is_removal(body) || lost_node_is_put(body) ||
		       puts_report(body);
	switch (space_of(kind)) {
	case DIRECTORY_SPACE_KEEPS:
		return true;
	case DIRECTORY_SPACE_KEEPS_IF_TRASH:
		return creates_trash(body);
	case DIRECTORY_SPACE_KEEPS_IF_REVOKING:
		return revokes_rights(body);
	case DIRECTORY_SPACE_KEEPS_IF_REMOVING:
		return annotation_only_removes(body);
	case DIRECTORY_SPACE_GROWS:
	case DIRECTORY_SPACE_FREES:
		break;
	}
	return false;
}

/* The first login of a user of an account source, or of a foreign backend. */
static bool may_use_reserve(uint16_t kind, struct slice body)
{
	struct directory_user_add add;

	return (kind == DIRECTORY_USER_ADD || kind == DIRECTORY_GUEST_ADD ||
		kind == DIRECTORY_LOGIN_ADD) &&
	       directory_user_add_decode(body, &add) == ERR_NONE &&
	       add.keys.iterations == 0 && add.keys.hash.len == 0;
}

/*
 * What some member's program does not know must not come into the log. No
 * command of the directory brings bodies.
 */
static enum err check(struct replica_fsm *replica,
		      const struct command *command,
		      struct command_holders *none)
{
	struct directory_fsm *fsm =
		container_of(replica, struct directory_fsm, fsm);

	(void)none;
	if (!level_admits(atomic_load(&fsm->level),
			  directory_command_level(command->kind)))
		return ERR_VERSION;
	return directory_command_check(command->kind, command->version,
				       command->body);
}

void directory_fsm_init(struct directory_fsm *fsm, directory_publish *publish,
			void *arg)
{
	*fsm = (struct directory_fsm){
		.fsm = {
			.tables = directory_table_names,
			.table_count = DIRECTORY_TABLES,
			.check = check,
			.opened = opened,
			.apply = apply,
			.recover = recover,
			.committed = committed,
			.forget = forget,
			.frees_space = frees_space,
			.keeps_size = keeps_size,
			.may_use_reserve = may_use_reserve,
		},
		.publish = publish,
		.arg = arg,
	};
}

void directory_fsm_fini(struct directory_fsm *fsm)
{
	arena_fini(&fsm->arena);
	buf_fini(&fsm->scratch);
	buf_fini(&fsm->events);
	buf_fini(&fsm->names);
}
