/*
 * Members: added, changed, removed; the feature level of them all.
 *
 * Failures are refusals, before anything is written. How a node becomes a
 * member by a token is in directory_join.c.
 */
#include "base/fault.h"
#include "base/feature/feature.h"
#include "cluster/directory/members/vacant_group.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/accounts/password_index.h"
#include "cluster/directory/xref.h"

/* ---- what others have ---- */

/* There are about a hundred members, and few changes: walks will do. */
static bool name_is_taken(struct directory_apply *a, struct slice name)
{
	struct directory_member other;

	return directory_member_find_name(a->txn, name, &other);
}

/*
 * Of another member, removed ones included: whoever has a removed node's key
 * must not be let in again.
 */
static bool key_is_taken(struct directory_apply *a, uint32_t node,
			 struct slice key_hash)
{
	struct directory_member other;
	struct directory_walk walk;
	bool taken = false;

	directory_member_walk(&walk, a->txn);
	while (!taken && directory_member_next(&walk, &other))
		taken = other.node != node &&
			directory_member_has_key(&other, key_hash);
	directory_walk_end(&walk);
	return taken;
}

static bool keys_are_taken(struct directory_apply *a,
			   const struct directory_member *member)
{
	return key_is_taken(a, member->node, member->key_hash) ||
	       key_is_taken(a, member->node, member->next_key_hash);
}

/* ---- adding ---- */

enum err directory_member_look(struct directory_apply *a,
			       const struct directory_member *member)
{
	if (a->counters.next_node > DIRECTORY_NODES_MAX)
		return ERR_LIMIT;
	if (name_is_taken(a, member->name))
		return ERR_EXISTS;
	if (keys_are_taken(a, member))
		return ERR_INUSE;
	if (member->feature_level < a->counters.feature_level ||
	    member->state == DIRECTORY_MEMBER_REMOVED || member->successor != 0)
		return ERR_CANNOT;
	return ERR_NONE;
}

void directory_member_insert(struct directory_apply *a,
			     struct directory_member *member)
{
	member->node = a->counters.next_node++;
	member->epoch = a->at->index;
	member->replicas = 0;
	directory_member_row_put(a->txn, a->scratch, member);
	directory_event(a, DIRECTORY_EVENT_MEMBER, member->node, member->name);
}

void directory_member_add_fields(struct codec *codec,
				 struct directory_member_add *command)
{
	directory_member_fields(codec, &command->member);
	codec_show_text(codec, "name", command->member.name);
}

enum err directory_apply_member_add(struct directory_apply *a,
				    struct directory_member_add *command)
{
	struct directory_member_add_result result;
	enum err err;

	command->member.node = 0;
	err = directory_member_look(a, &command->member);
	if (err)
		return err;
	/* A new cluster can what its first node can. */
	if (a->counters.next_node == 1) {
		a->counters.feature_level = command->member.feature_level;
		directory_begin_id_range(a);
	}
	directory_member_insert(a, &command->member);
	result = (struct directory_member_add_result){ command->member.node };
	directory_member_add_result_encode(&result, &a->result->payload);
	return ERR_NONE;
}

/* ---- changing ---- */

static void change(struct directory_member *member,
		   const struct directory_member_set *command)
{
	const struct directory_member *to = &command->member;

	if ((command->fields & DIRECTORY_MEMBER_ROLES) != 0)
		member->roles = to->roles;
	if ((command->fields & DIRECTORY_MEMBER_ZONE) != 0)
		member->zone = to->zone;
	if ((command->fields & DIRECTORY_MEMBER_WEIGHT) != 0)
		member->weight = to->weight;
	if ((command->fields & DIRECTORY_MEMBER_STATE) != 0) {
		member->state = to->state;
		member->successor = to->successor;
	}
	if ((command->fields & DIRECTORY_MEMBER_ADDRESSES) != 0) {
		memcpy(member->addresses, to->addresses, sizeof(to->addresses));
		member->address_count = to->address_count;
	}
	if ((command->fields & DIRECTORY_MEMBER_FEATURE_LEVEL) != 0)
		member->feature_level = to->feature_level;
	if ((command->fields & DIRECTORY_MEMBER_KEYS) != 0) {
		member->key_hash = to->key_hash;
		member->next_key_hash = to->next_key_hash;
	}
}

static bool is_master(const struct directory_member *member)
{
	return (member->roles & DIRECTORY_ROLE_MASTER) != 0 &&
	       member->state != DIRECTORY_MEMBER_REMOVED;
}

/* Without a master nobody could vote in the directory any more. */
static bool is_last_master(struct directory_apply *a, uint32_t node)
{
	struct directory_member other;
	struct directory_walk walk;
	bool found = false;

	directory_member_walk(&walk, a->txn);
	while (!found && directory_member_next(&walk, &other))
		found = other.node != node && is_master(&other);
	directory_walk_end(&walk);
	return !found;
}

static bool successor_ok(struct directory_apply *a,
			 const struct directory_member *member)
{
	struct directory_member other;

	return member->successor == 0 ||
	       (member->successor != member->node &&
		directory_member_find(a->txn, member->successor, &other) &&
		other.state != DIRECTORY_MEMBER_REMOVED);
}

static enum err change_look(struct directory_apply *a,
			    const struct directory_member *old,
			    const struct directory_member *member,
			    uint8_t fields)
{
	bool keys = (fields & DIRECTORY_MEMBER_KEYS) != 0;

	if (is_master(old) && !is_master(member) &&
	    is_last_master(a, member->node))
		return ERR_CANNOT;
	if (member->feature_level < a->counters.feature_level)
		return ERR_CANNOT;
	if ((fields & DIRECTORY_MEMBER_STATE) != 0 && !successor_ok(a, member))
		return ERR_CANNOT;
	if (keys && !directory_member_has_key(member, old->key_hash) &&
	    !directory_member_has_key(member, old->next_key_hash))
		return ERR_CANNOT;
	return keys && keys_are_taken(a, member) ? ERR_INUSE : ERR_NONE;
}

/* RECOVER leaves numbers out. The directory may have no record of itself. */
static bool has_group(struct directory_apply *a, uint32_t group)
{
	struct store_key key = directory_node_key(group);
	struct store_value value;

	return group == 0 || store_get(a->txn, DIRECTORY_TABLE_GROUP,
				       store_key_slice(&key), &value);
}

/*
 * Whatever the node has proposed and is not yet applied must never be. One
 * intent a group, as only who has a replica of a group can do it there.
 */
static void fence(struct directory_apply *a, uint32_t node)
{
	struct directory_intent intent = {
		.kind = DIRECTORY_INTENT_FENCE,
		.id_count = 1,
	};
	struct buf ids = { 0 };

	pack_var(&ids, node);
	intent.ids = buf_slice(&ids);
	for (uint32_t group = 0; group < a->counters.next_group; group++) {
		intent.group = group;
		if (has_group(a, group))
			(void)directory_new_intent(a, &intent);
	}
	buf_fini(&ids);
}

static void change_write(struct directory_apply *a,
			 struct directory_member *member, bool removed)
{
	struct directory_member_set_result result = { a->at->index };
	struct slice name = arena_slice(a->arena, member->name);

	member->epoch = a->at->index;
	directory_member_row_put(a->txn, a->scratch, member);
	directory_event(a, DIRECTORY_EVENT_MEMBER, member->node, name);
	if (removed) {
		groups_dissolve_lost(a);
		fence(a, member->node);
	}
	directory_member_set_result_encode(&result, &a->result->payload);
}

#define MEMBER_FIELDS_ALL                                              \
	(DIRECTORY_MEMBER_ROLES | DIRECTORY_MEMBER_ZONE |              \
	 DIRECTORY_MEMBER_WEIGHT | DIRECTORY_MEMBER_STATE |            \
	 DIRECTORY_MEMBER_ADDRESSES | DIRECTORY_MEMBER_FEATURE_LEVEL | \
	 DIRECTORY_MEMBER_KEYS)

/* Those that are not named do not travel. */
void directory_member_set_fields(struct codec *codec,
				 struct directory_member_set *command)
{
	struct directory_member *member = &command->member;

	codec_show_number(codec, "member", member->node);
	codec_bits(shown_as(codec, "fields"), &command->fields,
		   MEMBER_FIELDS_ALL);
	codec_var32(codec, &member->node);
	codec_var64(codec, &member->epoch);
	if ((command->fields & DIRECTORY_MEMBER_ROLES) != 0)
		directory_roles_field(codec, &member->roles);
	if ((command->fields & DIRECTORY_MEMBER_ZONE) != 0)
		directory_zone_field(codec, &member->zone);
	if ((command->fields & DIRECTORY_MEMBER_WEIGHT) != 0)
		codec_var32(codec, &member->weight);
	if ((command->fields & DIRECTORY_MEMBER_STATE) != 0) {
		directory_member_state_field(codec, member);
		codec_show_number(codec, "state", member->state);
		codec_var32(codec, &member->successor);
	}
	if ((command->fields & DIRECTORY_MEMBER_ADDRESSES) != 0)
		directory_addresses_fields(codec, member->addresses,
					   &member->address_count);
	if ((command->fields & DIRECTORY_MEMBER_FEATURE_LEVEL) != 0)
		codec_var32(codec, &member->feature_level);
	if ((command->fields & DIRECTORY_MEMBER_KEYS) != 0)
		directory_member_keys_fields(codec, member);
}

enum err directory_apply_member_set(struct directory_apply *a,
				    struct directory_member_set *command)
{
	struct directory_member old;
	struct directory_member member;
	enum err err;

	if (!directory_member_find(a->txn, command->member.node, &old))
		return ERR_NOTFOUND;
	if (old.state == DIRECTORY_MEMBER_REMOVED)
		return ERR_CANNOT;
	if (old.epoch != command->member.epoch)
		return ERR_STALE;
	member = old;
	change(&member, command);
	err = change_look(a, &old, &member, command->fields);
	if (err)
		return err;
	change_write(a, &member, member.state == DIRECTORY_MEMBER_REMOVED);
	/* MUPDATE never names a witness as the location of a mailbox. */
	if ((old.roles ^ member.roles) & DIRECTORY_ROLE_WITNESS)
		directory_changes_missed(a);
	return ERR_NONE;
}

/* ---- the feature level ---- */

static bool all_can(struct directory_apply *a, uint32_t level)
{
	struct directory_member member;
	struct directory_walk walk;
	bool can = true;

	directory_member_walk(&walk, a->txn);
	while (can && directory_member_next(&walk, &member))
		can = member.state == DIRECTORY_MEMBER_REMOVED ||
		      member.feature_level >= level;
	directory_walk_end(&walk);
	return can;
}

void directory_feature_raise_fields(struct codec *codec,
				    struct directory_feature_raise *command)
{
	codec_var32(shown_as(codec, "level"), &command->level);
}

enum err directory_apply_feature_raise(struct directory_apply *a,
				       struct directory_feature_raise *command)
{
	uint32_t before = a->counters.feature_level;

	if (command->level == before && password_index_is_filling(a->txn)) {
		password_index_fill(a);
		return ERR_NONE;
	}
	/* Any command is followed by a step of that build. */
	if (command->level == before && xref_awaits_users(a->txn))
		return ERR_NONE;
	if (command->level <= before)
		return ERR_STALE;
	if (!all_can(a, command->level) && !MUTANT("raised_too_early"))
		return ERR_CANNOT;
	a->counters.feature_level = command->level;
	if (MUTANT("level_falls"))
		a->counters.feature_level -= before;
	directory_begin_id_range(a);
	if (!level_has(before, FEATURE_PASSWORD_INDEX) &&
	    level_has(command->level, FEATURE_PASSWORD_INDEX))
		password_index_fill(a);
	/* A removal below FEATURE_VACANT_GROUPS has left them. */
	if (level_has(command->level, FEATURE_LATE_DISSOLVING))
		groups_dissolve_lost(a);
	directory_event(a, DIRECTORY_EVENT_SETTING, 0, SLICE_NONE);
	return ERR_NONE;
}
