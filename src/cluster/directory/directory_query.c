/*
 * Questions about the directory: walks over its tables.
 *
 * A walk is a cursor with the prefix that its keys must have. Failures: what
 * cannot be read ends the walk, and the transaction knows why.
 */
#include "cluster/directory/directory.h"

#include "base/feature/feature.h"
#include "base/panic.h"
#include "cluster/directory/migration/backend_row.h"
#include "cluster/directory/members/closed_group.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/mailboxes/foreign_limits.h"
#include "cluster/directory/migration/migration_row.h"
#include "cluster/directory/mailboxes/domain_overlap.h"
#include "raft/apply/row.h"

/* ---- the walk itself ---- */

void directory_walk_begin(struct directory_walk *walk, struct store_txn *txn,
			  unsigned table, struct slice prefix,
			  struct slice from)
{
	walk->txn = txn;
	walk->started = false;
	store_key_init(&walk->prefix);
	store_key_raw(&walk->prefix, prefix);
	store_cursor_init(&walk->cursor, txn, table);
	store_cursor_bound(&walk->cursor, prefix);
	store_cursor_seek(&walk->cursor, from);
}

bool directory_walk_step(struct directory_walk *walk)
{
	if (walk->started && walk->cursor.valid)
		store_cursor_next(&walk->cursor);
	walk->started = true;
	return store_cursor_in(&walk->cursor, store_key_slice(&walk->prefix));
}

void directory_walk_end(struct directory_walk *walk)
{
	store_cursor_fini(&walk->cursor);
}

/* The lowest key behind that of a string: 0x00 ends it, 0x01 is above. */
static struct store_key behind_name(struct slice name)
{
	struct store_key key;

	store_key_init(&key);
	if (name.len > 0) {
		store_key_raw(&key, name);
		store_key_u8(&key, 1);
	}
	return key;
}

/* ---- mailboxes ---- */

static bool trees_end_at_domains(struct store_txn *txn)
{
	struct directory_counters counters;

	directory_counters_get(txn, &counters);
	return level_has(counters.feature_level, FEATURE_TREES_END_AT_DOMAINS);
}

bool directory_is_below(struct store_txn *txn, struct slice name,
			struct slice top)
{
	return names_is_below(name, top) ||
	       (name.len > top.len && name.data[top.len] == '.' &&
		slice_has_prefix(name, top) && !trees_end_at_domains(txn));
}

/* A prefix that ends with '.' means a subtree, which has no other domains. */
static bool walk_next_name(struct directory_walk *walk, bool at_any_level)
{
	struct slice prefix = store_key_slice(&walk->prefix);
	bool found = directory_walk_step(walk);

	if (!slice_has_suffix(prefix, SLICE_LIT(".")))
		return found;
	while (found && names_domain(walk->cursor.key).len >= prefix.len &&
	       (at_any_level || trees_end_at_domains(walk->txn))) {
		struct store_key end;

		store_key_init(&end);
		store_key_raw(&end, names_domain(walk->cursor.key));
		store_key_u8(&end, '!' + 1);
		store_cursor_seek(&walk->cursor, store_key_slice(&end));
		found = store_cursor_in(&walk->cursor, prefix);
	}
	return found;
}

void directory_mailbox_walk(struct directory_walk *walk, struct store_txn *txn,
			    struct slice prefix, struct slice after)
{
	struct store_key from = behind_name(after);

	directory_walk_begin(walk, txn, DIRECTORY_TABLE_MAILBOX, prefix,
			     slice_cmp(store_key_slice(&from), prefix) > 0
				     ? store_key_slice(&from)
				     : prefix);
}

bool directory_mailbox_next(struct directory_walk *walk,
			    struct directory_mailbox *mailbox_r)
{
	return walk_next_name(walk, false) &&
	       directory_mailbox_of_row(walk->txn, &walk->cursor, mailbox_r);
}

bool directory_subtree_next(struct directory_walk *walk,
			    struct directory_mailbox *mailbox_r)
{
	return walk_next_name(walk, true) &&
	       directory_mailbox_of_row(walk->txn, &walk->cursor, mailbox_r);
}

bool directory_has_children(struct store_txn *txn, struct slice name)
{
	struct directory_walk walk;
	struct store_key prefix;
	bool found = false;

	if (name.len > NAMES_MAILBOX_MAX)
		return false;
	store_key_init(&prefix);
	store_key_raw(&prefix, name);
	store_key_u8(&prefix, '.');
	directory_mailbox_walk(&walk, txn, store_key_slice(&prefix),
			       SLICE_NONE);
	while (!found && walk_next_name(&walk, false))
		found = !names_is_collection(walk.cursor.key);
	directory_walk_end(&walk);
	return found;
}

/* ---- users and subscriptions ---- */

void directory_user_walk(struct directory_walk *walk, struct store_txn *txn,
			 struct slice after)
{
	struct store_key from = behind_name(after);

	directory_walk_begin(walk, txn, DIRECTORY_TABLE_USER, SLICE_NONE,
			     store_key_slice(&from));
}

bool directory_user_next(struct directory_walk *walk,
			 struct directory_user *user_r)
{
	return directory_walk_step(walk) && directory_user_at(walk, user_r);
}

bool directory_user_at(struct directory_walk *walk,
		       struct directory_user *user_r)
{
	return directory_user_of_row(walk->txn, &walk->cursor, user_r);
}

bool directory_is_subscribed(struct store_txn *txn, uint64_t user_id,
			     struct slice name)
{
	struct store_key key;
	struct store_value value;

	if (names_check_foreign(name) != ERR_NONE)
		return false;
	key = directory_subscription_key(user_id, name);
	return store_get(txn, DIRECTORY_TABLE_SUBSCRIPTION,
			 store_key_slice(&key), &value);
}

void directory_subscription_walk(struct directory_walk *walk,
				 struct store_txn *txn, uint64_t user_id,
				 struct slice after)
{
	struct store_key prefix = directory_number_key(user_id);
	struct store_key from = prefix;
	struct store_key name = behind_name(after);

	store_key_raw(&from, store_key_slice(&name));
	directory_walk_begin(walk, txn, DIRECTORY_TABLE_SUBSCRIPTION,
			     store_key_slice(&prefix), store_key_slice(&from));
}

bool directory_subscription_next(struct directory_walk *walk,
				 struct slice *name_r)
{
	struct slice key;
	uint64_t user_id;

	if (!directory_walk_step(walk))
		return false;
	key = walk->cursor.key;
	return row_want(walk->txn, store_key_take_u64(&key, &user_id) &&
					   store_key_take_str(&key, name_r));
}

/* ---- members and groups ---- */

void directory_member_walk(struct directory_walk *walk, struct store_txn *txn)
{
	directory_walk_begin(walk, txn, DIRECTORY_TABLE_MEMBER, SLICE_NONE,
			     SLICE_NONE);
}

bool directory_member_find_name(struct store_txn *txn, struct slice name,
				struct directory_member *member_r)
{
	struct directory_walk walk;
	bool found = false;

	directory_member_walk(&walk, txn);
	while (!found && directory_member_next(&walk, member_r))
		found = member_r->state != DIRECTORY_MEMBER_REMOVED &&
			slice_eq_nocase(member_r->name, name);
	directory_walk_end(&walk);
	return found;
}

void directory_token_walk(struct directory_walk *walk, struct store_txn *txn)
{
	directory_walk_begin(walk, txn, DIRECTORY_TABLE_TOKEN, SLICE_NONE,
			     SLICE_NONE);
}

void directory_grant_walk(struct directory_walk *walk, struct store_txn *txn)
{
	directory_walk_begin(walk, txn, DIRECTORY_TABLE_GRANT, SLICE_NONE,
			     SLICE_NONE);
}

void directory_backend_walk(struct directory_walk *walk, struct store_txn *txn)
{
	directory_walk_begin(walk, txn, DIRECTORY_TABLE_BACKEND, SLICE_NONE,
			     SLICE_NONE);
}

void directory_account_walk(struct directory_walk *walk, struct store_txn *txn,
			    struct slice after)
{
	struct store_key from = behind_name(after);

	directory_walk_begin(walk, txn, DIRECTORY_TABLE_ACCOUNT, SLICE_NONE,
			     store_key_slice(&from));
}

void directory_migration_walk(struct directory_walk *walk,
			      struct store_txn *txn, struct slice after)
{
	struct store_key from = behind_name(after);

	directory_walk_begin(walk, txn, DIRECTORY_TABLE_MIGRATION, SLICE_NONE,
			     store_key_slice(&from));
}

void directory_staged_walk(struct directory_walk *walk, struct store_txn *txn,
			   uint64_t migration)
{
	struct store_key prefix = directory_number_key(migration);

	directory_walk_begin(walk, txn, DIRECTORY_TABLE_STAGED,
			     store_key_slice(&prefix),
			     store_key_slice(&prefix));
}

void directory_group_walk(struct directory_walk *walk, struct store_txn *txn)
{
	directory_walk_begin(walk, txn, DIRECTORY_TABLE_GROUP, SLICE_NONE,
			     SLICE_NONE);
}

static bool takes_homes(const struct directory_group *group)
{
	return group->group != 0 && group->weight != 0 &&
	       group_is_serving(group);
}

/* Fewer homes for its weight; the product of both is below 2^96. */
static bool is_lighter(const struct directory_group *a,
		       const struct directory_group *b)
{
	__extension__ typedef unsigned __int128 wide;

	return (wide)a->homes * b->weight < (wide)b->homes * a->weight;
}

/*
 * It lacks the replicas that other groups have. Below FEATURE_FORMED_GROUPS it
 * must be empty too, and only groups of the same zones count.
 */
static bool is_forming(struct store_txn *txn,
		       const struct directory_group *group)
{
	struct directory_counters counters;
	enum group_redundancy redundancy;
	struct directory_group other;
	struct directory_walk walk;
	bool found = false;
	bool all_count;
	uint32_t level;

	directory_counters_get(txn, &counters);
	level = counters.feature_level;
	all_count = level_has(level, FEATURE_FORMED_GROUPS);
	redundancy = group_redundancy_of(group, level);
	if (redundancy == GROUP_REPLICATED || group->wanted == 1 ||
	    (group->homes > 0 && !all_count) ||
	    !level_has(level, FEATURE_VACANT_GROUPS))
		return false;
	directory_group_walk(&walk, txn);
	while (!found && directory_group_next(&walk, &other))
		found = takes_homes(&other) &&
			(all_count || slice_eq(other.zone, group->zone)) &&
			group_redundancy_of(&other, level) > redundancy &&
			!closed_group_by(txn, &other);
	directory_walk_end(&walk);
	return found;
}

static uint32_t lightest_group(struct store_txn *txn, bool only_open)
{
	struct directory_group group;
	struct directory_group best = { .group = 0 };
	struct directory_walk walk;

	directory_group_walk(&walk, txn);
	while (directory_group_next(&walk, &group))
		if (takes_homes(&group) &&
		    (best.group == 0 || is_lighter(&group, &best)) &&
		    !(only_open && closed_group_by(txn, &group)) &&
		    !group_is_halted(txn, &group) && !is_forming(txn, &group))
			best = group;
	directory_walk_end(&walk);
	return best.group;
}

/* A closed group still has room, so it is better than none. */
uint32_t directory_group_for_home(struct store_txn *txn)
{
	uint32_t group = lightest_group(txn, true);

	return group ? group : lightest_group(txn, false);
}

/* ---- intents and settings ---- */

void directory_intent_walk(struct directory_walk *walk, struct store_txn *txn,
			   uint64_t after)
{
	struct store_key from = directory_number_key(after + 1);

	MUST(after < UINT64_MAX);
	directory_walk_begin(walk, txn, DIRECTORY_TABLE_INTENT, SLICE_NONE,
			     store_key_slice(&from));
}

void directory_setting_walk(struct directory_walk *walk, struct store_txn *txn)
{
	directory_walk_begin(walk, txn, DIRECTORY_TABLE_SETTING, SLICE_NONE,
			     SLICE_NONE);
}

bool directory_setting_next(struct directory_walk *walk, struct slice *name_r,
			    struct slice *value_r)
{
	struct slice key;

	if (!directory_walk_step(walk))
		return false;
	key = walk->cursor.key;
	if (store_key_take_str(&key, name_r))
		return directory_setting_find(walk->txn, *name_r, value_r);
	store_txn_fail(walk->txn, ERR_CORRUPT);
	return false;
}

/* ---- changes ---- */

void directory_change_walk(struct directory_walk *walk, struct store_txn *txn,
			   uint64_t since)
{
	struct store_key from = directory_change_key(since + 1, 0, 0);

	MUST(since < UINT64_MAX);
	directory_walk_begin(walk, txn, DIRECTORY_TABLE_CHANGE, SLICE_NONE,
			     store_key_slice(&from));
}

/* A row may have several names. Each is taken off the cursor's value. */
bool directory_change_next(struct directory_walk *walk,
			   struct directory_change_name *change_r)
{
	struct slice *rest = &walk->cursor.value.fields;
	bool in_row = walk->started && walk->cursor.valid && rest->len > 0;
	struct slice key;
	struct codec codec;

	if ((!in_row && !directory_walk_step(walk)) ||
	    !row_of_value(walk->txn, &walk->cursor.value, &codec))
		return false;
	codec_bytes(&codec, &change_r->name, FOREIGN_NAME_MAX);
	change_r->gone = true;
	if (codec.in.rest.len > 0) /* not before FEATURE_GONE_NAMES */
		codec_bool(&codec, &change_r->gone);
	*rest = codec.in.rest;
	codec.in.rest = SLICE_NONE;
	key = walk->cursor.key;
	if (!store_key_take_u64(&key, &change_r->index))
		codec_fail(&codec, ERR_SYNTAX);
	return row_end(walk->txn, &codec);
}

/* ---- what others share ---- */

/* The id in the key under the cursor, or UINT64_MAX at the end. */
static void source_look(struct directory_walk_source *source,
			struct store_txn *txn)
{
	struct slice key;

	source->id = UINT64_MAX;
	if (!store_cursor_in(&source->cursor, store_key_slice(&source->prefix)))
		return;
	key = slice_from(source->cursor.key, source->prefix.len);
	if (!store_key_take_u64(&key, &source->id))
		store_txn_fail(txn, ERR_CORRUPT);
}

static void source_add(struct directory_shared_walk *walk,
		       struct slice identifier, uint64_t after)
{
	struct directory_walk_source *source = &walk->sources[walk->count];
	struct store_key from;

	if (acl_check_identifier(identifier) != ERR_NONE)
		return; /* stands in no list */
	walk->count++;
	source->prefix = directory_name_key(identifier);
	from = directory_by_acl_key(identifier, after + 1);
	store_cursor_init(&source->cursor, walk->txn, DIRECTORY_TABLE_BY_ACL);
	store_cursor_bound(&source->cursor, store_key_slice(&source->prefix));
	store_cursor_seek(&source->cursor, store_key_slice(&from));
	source_look(source, walk->txn);
}

void directory_shared_walk(struct directory_shared_walk *walk,
			   struct store_txn *txn, const struct identity *who,
			   uint64_t after)
{
	MUST(who->group_count <= IDENTITY_GROUPS_MAX);
	MUST(after < UINT64_MAX);
	walk->txn = txn;
	walk->count = 0;
	source_add(walk, SLICE_LIT("anyone"), after);
	source_add(walk, who->user.len > 0 ? who->user : SLICE_LIT("anonymous"),
		   after);
	for (size_t i = 0; i < who->group_count; i++)
		source_add(walk, who->groups[i], after);
}

/* The lowest id of all sources; those that stand on it go on. */
static uint64_t shared_take(struct directory_shared_walk *walk)
{
	uint64_t id = UINT64_MAX;

	for (unsigned i = 0; i < walk->count; i++)
		if (walk->sources[i].id < id)
			id = walk->sources[i].id;
	for (unsigned i = 0; i < walk->count; i++) {
		struct directory_walk_source *source = &walk->sources[i];

		if (source->id != id || id == UINT64_MAX)
			continue;
		store_cursor_next(&source->cursor);
		source_look(source, walk->txn);
	}
	return id;
}

bool directory_shared_next(struct directory_shared_walk *walk,
			   struct slice *name_r)
{
	uint64_t id;

	while ((id = shared_take(walk)) != UINT64_MAX)
		if (directory_mailbox_name_of(walk->txn, id, name_r))
			return true;
	return false;
}

void directory_shared_walk_end(struct directory_shared_walk *walk)
{
	for (unsigned i = 0; i < walk->count; i++)
		store_cursor_fini(&walk->sources[i].cursor);
	walk->count = 0;
}

bool directory_is_trash(struct slice name, uint8_t special_use)
{
	struct slice folder;

	if (!names_is_personal(name))
		return false;
	folder = slice_from(name, names_root(name).len);
	return (special_use & DIRECTORY_USE_TRASH) != 0 ||
	       slice_eq(folder, SLICE_LIT(".Trash")) ||
	       slice_eq(folder, SLICE_LIT(".Deleted Items")) ||
	       slice_eq(folder, SLICE_LIT(".Deleted Messages"));
}
