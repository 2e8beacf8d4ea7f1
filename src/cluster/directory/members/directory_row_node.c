/*
 * The directory's rows about nodes: members, tokens, groups, and the grants of
 * foreign servers.
 *
 * As in directory_row.c: one function a layout, for both directions. Failures:
 * damage sticks to the transaction and reads as absent.
 */
#include "cluster/directory/directory_row.h"

#include "cluster/directory/members/roles.h"
#include "raft/apply/row.h"

/* ---- words ---- */

static bool is_alnum(uint8_t c)
{
	return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') ||
	       (c >= 'A' && c <= 'Z');
}

bool directory_node_name_ok(struct slice name)
{
	if (name.len == 0 || name.len > DIRECTORY_NODE_NAME_MAX)
		return false;
	for (size_t i = 0; i < name.len; i++)
		if (!is_alnum(name.data[i]) && name.data[i] != '-')
			return false;
	return name.data[0] != '-' && name.data[name.len - 1] != '-';
}

/* Visible ASCII: it stands in lists and on lines. */
static bool is_visible(struct slice text)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] <= ' ' || text.data[i] > '~')
			return false;
	return true;
}

bool directory_zone_ok(struct slice zone)
{
	return zone.len <= DIRECTORY_ZONE_MAX && is_visible(zone) &&
	       slice_find(zone, ',') == zone.len;
}

static bool server_ok(struct slice server)
{
	return server.len <= DIRECTORY_LOCATION_MAX && is_visible(server) &&
	       slice_find(server, '!') == server.len;
}

/* "a,b": no item in it is empty. */
static bool list_ok(struct slice list, bool (*item_ok)(struct slice item))
{
	bool good = list.len == 0 || list.data[list.len - 1] != ',';

	while (good && list.len > 0) {
		struct slice item = slice_cut(&list, ',');

		good = item.len > 0 && item_ok(item);
	}
	return good;
}

bool directory_zones_ok(struct slice zones)
{
	return zones.len <= DIRECTORY_ZONES_MAX &&
	       list_ok(zones, directory_zone_ok);
}

static bool list_has(struct slice list, struct slice item)
{
	while (list.len > 0)
		if (slice_eq(slice_cut(&list, ','), item))
			return true;
	return false;
}

bool directory_zone_allowed(struct slice zones, struct slice zone)
{
	return zones.len == 0 || list_has(zones, zone);
}

void directory_node_name_field(struct codec *codec, struct slice *name)
{
	codec_bytes(codec, name, DIRECTORY_NODE_NAME_MAX);
	codec_want(codec, directory_node_name_ok(*name));
}

void directory_addresses_fields(struct codec *codec, struct slice *addresses,
				unsigned *count)
{
	*count = (unsigned)codec_count(codec, *count, DIRECTORY_ADDRESSES_MAX);
	for (unsigned i = 0; i < *count; i++) {
		codec_bytes(codec, &addresses[i], DIRECTORY_ADDRESS_MAX);
		codec_want(codec,
			   addresses[i].len > 0 && is_visible(addresses[i]));
	}
}

void directory_roles_field(struct codec *codec, uint8_t *roles)
{
	codec_bits(codec, roles, DIRECTORY_ROLES_ALL | DIRECTORY_ROLE_WITNESS);
	codec_want(codec, *roles != 0);
	codec_want(codec, !(*roles & DIRECTORY_ROLE_WITNESS) ||
				  *roles == ROLES_WITNESS);
}

void directory_zone_field(struct codec *codec, struct slice *zone)
{
	codec_bytes(codec, zone, DIRECTORY_ZONE_MAX);
	codec_want(codec, directory_zone_ok(*zone));
}

/* ---- members ---- */

void directory_member_keys_fields(struct codec *codec,
				  struct directory_member *member)
{
	directory_key_hash_field(codec, &member->key_hash);
	codec_bytes(codec, &member->next_key_hash, SHA256_SIZE);
	codec_want(codec, member->next_key_hash.len == 0 ||
				  (member->next_key_hash.len == SHA256_SIZE &&
				   !slice_eq(member->next_key_hash,
					     member->key_hash)));
}

void directory_member_state_field(struct codec *codec,
				  struct directory_member *member)
{
	member->state =
		codec_enum(codec, member->state, DIRECTORY_MEMBER_ACTIVE,
			   DIRECTORY_MEMBER_REMOVED);
}

void directory_member_fields(struct codec *codec,
			     struct directory_member *member)
{
	codec_var64(codec, &member->epoch);
	directory_node_name_field(codec, &member->name);
	directory_addresses_fields(codec, member->addresses,
				   &member->address_count);
	directory_roles_field(codec, &member->roles);
	directory_zone_field(codec, &member->zone);
	codec_var32(codec, &member->weight);
	directory_member_state_field(codec, member);
	codec_var32(codec, &member->feature_level);
	directory_member_keys_fields(codec, member);
	codec_var32(codec, &member->successor);
	codec_var32(codec, &member->replicas);
}

static bool member_read(struct store_txn *txn, const struct store_value *value,
			uint32_t node, struct directory_member *member_r)
{
	*member_r = (struct directory_member){ .node = node };
	return ROW_READ(txn, value, directory_member_fields, member_r);
}

/* A key that is one number; false: damaged. */
static bool take_number(struct store_txn *txn, struct slice key,
			uint32_t *number_r)
{
	return row_want(txn,
			store_key_take_u32(&key, number_r) && key.len == 0);
}

bool directory_member_next(struct directory_walk *walk,
			   struct directory_member *member_r)
{
	uint32_t node;

	return directory_walk_step(walk) &&
	       take_number(walk->txn, walk->cursor.key, &node) &&
	       member_read(walk->txn, &walk->cursor.value, node, member_r);
}

bool directory_member_find(struct store_txn *txn, uint32_t node,
			   struct directory_member *member_r)
{
	struct store_key key = directory_node_key(node);
	struct store_value value;

	return store_get(txn, DIRECTORY_TABLE_MEMBER, store_key_slice(&key),
			 &value) &&
	       member_read(txn, &value, node, member_r);
}

void directory_member_row_put(struct store_txn *txn, struct buf *scratch,
			      const struct directory_member *member)
{
	struct store_key key = directory_node_key(member->node);

	ROW_PUT(txn, scratch, DIRECTORY_TABLE_MEMBER, store_key_slice(&key),
		directory_member_fields, *member);
}

/* ---- tokens ---- */

struct store_key directory_token_key(const struct sha256 *hash)
{
	struct store_key key;

	store_key_init(&key);
	store_key_raw(&key, slice_of(hash->octets, SHA256_SIZE));
	return key;
}

void directory_token_fields(struct codec *codec, struct directory_token *token)
{
	directory_node_name_field(codec, &token->name);
	directory_roles_field(codec, &token->roles);
	directory_zone_field(codec, &token->zone);
	codec_var32(codec, &token->weight);
	codec_var64(codec, &token->expires_at_ms);
	codec_var32(codec, &token->node);
}

static bool token_read(struct store_txn *txn, const struct store_value *value,
		       const struct sha256 *hash,
		       struct directory_token *token_r)
{
	*token_r = (struct directory_token){ .hash = *hash };
	return ROW_READ(txn, value, directory_token_fields, token_r);
}

bool directory_token_next(struct directory_walk *walk,
			  struct directory_token *token_r)
{
	struct sha256 hash;

	if (!directory_walk_step(walk) ||
	    !row_want(walk->txn, walk->cursor.key.len == SHA256_SIZE))
		return false;
	memcpy(hash.octets, walk->cursor.key.data, SHA256_SIZE);
	return token_read(walk->txn, &walk->cursor.value, &hash, token_r);
}

bool directory_token_find(struct store_txn *txn, const struct sha256 *hash,
			  struct directory_token *token_r)
{
	struct store_key key = directory_token_key(hash);
	struct store_value value;

	return store_get(txn, DIRECTORY_TABLE_TOKEN, store_key_slice(&key),
			 &value) &&
	       token_read(txn, &value, hash, token_r);
}

void directory_token_row_put(struct store_txn *txn, struct buf *scratch,
			     const struct directory_token *token)
{
	struct store_key key = directory_token_key(&token->hash);

	ROW_PUT(txn, scratch, DIRECTORY_TABLE_TOKEN, store_key_slice(&key),
		directory_token_fields, *token);
}

/* ---- grants ---- */

bool directory_grant_has(const struct directory_grant *grant,
			 struct slice server)
{
	return slice_eq(grant->servers, SLICE_LIT("*")) ||
	       (server.len > 0 && list_has(grant->servers, server));
}

void directory_grant_fields(struct codec *codec, struct directory_grant *grant)
{
	codec_bytes(codec, &grant->servers, DIRECTORY_SERVERS_MAX);
	codec_want(codec, list_ok(grant->servers, server_ok));
	codec_bool(codec, &grant->authoritative);
}

static bool grant_read(struct store_txn *txn, const struct store_value *value,
		       struct slice user, struct directory_grant *grant_r)
{
	*grant_r = (struct directory_grant){ .user = user };
	return ROW_READ(txn, value, directory_grant_fields, grant_r);
}

bool directory_grant_next(struct directory_walk *walk,
			  struct directory_grant *grant_r)
{
	struct slice user;

	return directory_user_next_name(walk, &user) &&
	       grant_read(walk->txn, &walk->cursor.value, user, grant_r);
}

bool directory_grant_find(struct store_txn *txn, struct slice user,
			  struct directory_grant *grant_r)
{
	struct store_key key;
	struct store_value value;

	if (names_check_user(user) != ERR_NONE)
		return false;
	key = directory_name_key(user);
	return store_get(txn, DIRECTORY_TABLE_GRANT, store_key_slice(&key),
			 &value) &&
	       grant_read(txn, &value, user, grant_r);
}

void directory_grant_row_put(struct store_txn *txn, struct buf *scratch,
			     const struct directory_grant *grant)
{
	struct store_key key = directory_name_key(grant->user);

	ROW_PUT(txn, scratch, DIRECTORY_TABLE_GRANT, store_key_slice(&key),
		directory_grant_fields, *grant);
}

/* ---- groups ---- */

/* Raft id 0 is one that apply is to choose. */
static void replica_fields(struct codec *codec,
			   struct directory_replica *replica)
{
	codec_var32(codec, &replica->node);
	codec_u64(codec, &replica->raft_id);
	replica->role =
		codec_enum(codec, replica->role, DIRECTORY_REPLICA_VOTER,
			   DIRECTORY_REPLICA_STANDBY);
	replica->state =
		codec_enum(codec, replica->state, DIRECTORY_REPLICA_JOINING,
			   DIRECTORY_REPLICA_SERVING);
	codec_want(codec, replica->raft_id == 0 ||
				  (replica->raft_id >> 32 == replica->node &&
				   (uint32_t)replica->raft_id != 0));
}

static bool wanted_ok(uint8_t wanted)
{
	return wanted == 1 || wanted == 3 || wanted == 5 ||
	       wanted == DIRECTORY_WANTED_ALL;
}

void directory_group_fields(struct codec *codec, struct directory_group *group)
{
	group->replica_count = (unsigned)codec_count(
		codec, group->replica_count, DIRECTORY_REPLICAS_MAX);
	for (unsigned i = 0; i < group->replica_count; i++)
		replica_fields(codec, &group->replicas[i]);
	codec_u8(codec, &group->wanted);
	codec_want(codec, wanted_ok(group->wanted));
	codec_bytes(codec, &group->zone, DIRECTORY_ZONES_MAX);
	codec_want(codec, directory_zones_ok(group->zone));
	codec_var32(codec, &group->weight);
	codec_var64(codec, &group->epoch);
	codec_var64(codec, &group->homes);
}

static bool group_read(struct store_txn *txn, const struct store_value *value,
		       uint32_t number, struct directory_group *group_r)
{
	*group_r = (struct directory_group){ .group = number };
	return ROW_READ(txn, value, directory_group_fields, group_r);
}

bool directory_group_next(struct directory_walk *walk,
			  struct directory_group *group_r)
{
	uint32_t number;

	return directory_walk_step(walk) &&
	       take_number(walk->txn, walk->cursor.key, &number) &&
	       group_read(walk->txn, &walk->cursor.value, number, group_r);
}

bool directory_group_find(struct store_txn *txn, uint32_t group,
			  struct directory_group *group_r)
{
	struct store_key key = directory_node_key(group);
	struct store_value value;

	return store_get(txn, DIRECTORY_TABLE_GROUP, store_key_slice(&key),
			 &value) &&
	       group_read(txn, &value, group, group_r);
}

struct directory_replica *directory_group_replica(struct directory_group *group,
						  uint64_t raft_id)
{
	for (unsigned i = 0; i < group->replica_count; i++)
		if (group->replicas[i].raft_id == raft_id)
			return &group->replicas[i];
	return NULL;
}

void directory_group_row_put(struct store_txn *txn, struct buf *scratch,
			     const struct directory_group *group)
{
	struct store_key key = directory_node_key(group->group);

	ROW_PUT(txn, scratch, DIRECTORY_TABLE_GROUP, store_key_slice(&key),
		directory_group_fields, *group);
}
