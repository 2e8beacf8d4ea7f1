/*
 * The directory's tables: keys, layouts, single rows.
 *
 * Each layout is one function for both directions (codec.h). What the key of a
 * row says is not repeated in its value. Failures: damage sticks to the
 * transaction and reads as absent.
 */
#include "cluster/directory/directory_row.h"

#include "cluster/directory/mailboxes/foreign_limits.h"
#include "cluster/directory/xref.h"
#include "raft/apply/row.h"

const char *const directory_table_names[DIRECTORY_TABLES] = {
	"counter",   "member",  "group",        "mailbox",  "by_id",
	"by_acl",    "user",    "subscription", "intent",   "change",
	"setting",   "token",   "grant",        "backend",  "account",
	"migration", "staged",  "adopted",      "roster",   "by_user",
	"domain",    "history", "script",       "uidls",    "annotation",
	"annotated", "undo",    "receipt",      "old_copy", "xref",
	"event",     "profile",
};

/* ---- keys ---- */

struct store_key directory_name_key(struct slice name)
{
	struct store_key key;

	store_key_init(&key);
	store_key_str(&key, name);
	return key;
}

struct store_key directory_number_key(uint64_t number)
{
	struct store_key key;

	store_key_init(&key);
	store_key_u64(&key, number);
	return key;
}

struct store_key directory_node_key(uint32_t number)
{
	struct store_key key;

	store_key_init(&key);
	store_key_u32(&key, number);
	return key;
}

struct store_key directory_by_acl_key(struct slice identifier, uint64_t id)
{
	struct store_key key = directory_name_key(identifier);

	store_key_u64(&key, id);
	return key;
}

struct store_key directory_subscription_key(uint64_t user_id, struct slice name)
{
	struct store_key key = directory_number_key(user_id);

	store_key_str(&key, name);
	return key;
}

struct store_key directory_change_key(uint64_t index, uint32_t position,
				      uint32_t n)
{
	struct store_key key = directory_number_key(index);

	store_key_u32(&key, position);
	store_key_u32(&key, n);
	return key;
}

static struct slice single_key(void)
{
	return SLICE_LIT("\1");
}

/* A key that is one string; false: damaged. */
static bool take_name(struct store_txn *txn, struct slice key,
		      struct slice *name_r)
{
	return row_want(txn, store_key_take_str(&key, name_r) && key.len == 0);
}

/* ---- mailboxes ---- */

/* What a foreign one has not. */
static void own_mailbox_fields(struct codec *codec,
			       struct directory_mailbox *mailbox)
{
	codec_var64(codec, &mailbox->root);
	codec_u8(codec, &mailbox->special_use);
	codec_var32(codec, &mailbox->uidvalidity);
	codec_var64(codec, &mailbox->created_index);
}

static void mailbox_fields(struct codec *codec,
			   struct directory_mailbox *mailbox)
{
	codec_var64(codec, &mailbox->id);
	mailbox->state = codec_enum(codec, mailbox->state, DIRECTORY_ACTIVE,
				    DIRECTORY_HIDDEN);
	codec_var32(codec, &mailbox->group);
	if (mailbox->group == 0)
		codec_bytes(codec, &mailbox->location, DIRECTORY_LOCATION_MAX);
	else
		own_mailbox_fields(codec, mailbox);
	codec_bytes(codec, &mailbox->acl,
		    mailbox->group == 0 ? FOREIGN_ACL_MAX : ACL_MAX);
	codec_var64(codec, &mailbox->changed_index);
	if (codec_has_more(codec,
			   mailbox->named_ms != 0 || mailbox->was_inbox)) {
		codec_var64(codec, &mailbox->named_ms);
		if (codec_has_more(codec, mailbox->was_inbox)) {
			codec_bool(codec, &mailbox->was_inbox);
			if (!mailbox->was_inbox)
				codec_fail(codec, ERR_SYNTAX);
		} else if (mailbox->named_ms == 0) {
			codec_fail(codec, ERR_SYNTAX);
		}
	}
}

static bool mailbox_read(struct store_txn *txn, const struct store_value *value,
			 struct slice name, struct directory_mailbox *mailbox_r)
{
	*mailbox_r = (struct directory_mailbox){
		.name = name,
		.is_collection = names_is_collection(name),
	};
	return ROW_READ(txn, value, mailbox_fields, mailbox_r);
}

bool directory_mailbox_of_row(struct store_txn *txn,
			      const struct store_cursor *cursor,
			      struct directory_mailbox *mailbox_r)
{
	struct slice name;

	return take_name(txn, cursor->key, &name) &&
	       mailbox_read(txn, &cursor->value, name, mailbox_r);
}

bool directory_mailbox_find(struct store_txn *txn, struct slice name,
			    struct directory_mailbox *mailbox_r)
{
	struct store_key key;
	struct store_value value;

	if (foreign_name_check(name) != ERR_NONE)
		return false;
	key = directory_name_key(name);
	return store_get(txn, DIRECTORY_TABLE_MAILBOX, store_key_slice(&key),
			 &value) &&
	       mailbox_read(txn, &value, name, mailbox_r);
}

bool directory_mailbox_name_of(struct store_txn *txn, uint64_t id,
			       struct slice *name_r)
{
	struct store_key key = directory_number_key(id);

	return row_bytes(txn, DIRECTORY_TABLE_BY_ID, store_key_slice(&key),
			 NAMES_MAILBOX_MAX, name_r);
}

bool directory_mailbox_find_id(struct store_txn *txn, uint64_t id,
			       struct directory_mailbox *mailbox_r)
{
	struct slice name;

	return directory_mailbox_name_of(txn, id, &name) &&
	       directory_mailbox_find(txn, name, mailbox_r);
}

void directory_mailbox_put(struct store_txn *txn, struct buf *scratch,
			   const struct directory_mailbox *mailbox)
{
	struct store_key key = directory_name_key(mailbox->name);
	struct directory_mailbox fields = *mailbox;
	struct codec codec;

	buf_clear(scratch);
	codec = codec_encoder(scratch, ROW_MAX + FOREIGN_ACL_MAX);
	row_want(txn, mailbox->id != 0);
	mailbox_fields(&codec, &fields);
	row_put(txn, DIRECTORY_TABLE_MAILBOX, store_key_slice(&key), &codec);
}

/* ---- users ---- */

void directory_key_hash_field(struct codec *codec, struct slice *hash)
{
	codec_bytes(codec, hash, SHA256_SIZE);
	if (hash->len != SHA256_SIZE)
		codec_fail(codec, ERR_INVALID);
}

void directory_keys_fields(struct codec *codec, struct directory_keys *keys)
{
	/* This count, which no keys have, says that a hash follows. */
	const uint64_t is_hash = DIRECTORY_ITERATIONS_MAX + 1;
	uint64_t iterations = keys->iterations;

	codec_var32(codec, &keys->version);
	if (!codec_decodes(codec) && iterations >= is_hash)
		codec_fail(codec, ERR_LIMIT);
	if (!codec_decodes(codec) && iterations == 0 && keys->hash.len > 0)
		iterations = is_hash;
	codec_var(codec, &iterations, is_hash);
	if (iterations == is_hash) {
		keys->iterations = 0;
		codec_bytes(codec, &keys->hash, DIRECTORY_HASH_MAX);
		if (keys->hash.len == 0)
			codec_fail(codec, ERR_INVALID);
		return;
	}
	keys->hash = SLICE_NONE;
	keys->iterations = (uint32_t)iterations;
	if (iterations == 0)
		return;
	codec_bytes(codec, &keys->salt, DIRECTORY_SALT_MAX);
	directory_key_hash_field(codec, &keys->stored_key);
	directory_key_hash_field(codec, &keys->server_key);
	if (keys->salt.len == 0)
		codec_fail(codec, ERR_INVALID);
}

/* With only `enabled`, this is the boolean that older releases store. */
void directory_user_state_field(struct codec *codec, bool *enabled,
				bool *no_login, bool *dormant, bool *locked)
{
	enum {
		ENABLED = 1,
		NO_LOGIN = 2,
		DORMANT = 4,
		LOCKED = 8
	};
	uint8_t bits =
		(uint8_t)((*enabled ? ENABLED : 0) |
			  (*no_login ? NO_LOGIN : 0) |
			  (*dormant ? DORMANT : 0) | (*locked ? LOCKED : 0));

	codec_bits(codec, &bits, ENABLED | NO_LOGIN | DORMANT | LOCKED);
	*enabled = (bits & ENABLED) != 0;
	*no_login = (bits & NO_LOGIN) != 0;
	*dormant = (bits & DORMANT) != 0;
	*locked = (bits & LOCKED) != 0;
}

static void user_fields(struct codec *codec, struct directory_user *user)
{
	codec_var64(codec, &user->id);
	codec_var32(codec, &user->group);
	directory_user_state_field(codec, &user->enabled, &user->no_login,
				   &user->dormant, &user->locked);
	directory_keys_fields(codec, &user->keys);
	codec_var64(codec, &user->quota_octets);
	codec_var64(codec, &user->quota_messages);
	codec_var32(codec, &user->mailboxes);
	codec_var32(codec, &user->subscriptions);
	for (unsigned i = 0; i < DIRECTORY_USES; i++)
		codec_var64(codec, &user->special_use[i]);
	codec_var64(codec, &user->created_index);
}

static bool user_read(struct store_txn *txn, const struct store_value *value,
		      struct slice name, struct directory_user *user_r)
{
	*user_r = (struct directory_user){ .name = name };
	return ROW_READ(txn, value, user_fields, user_r);
}

bool directory_user_next_name(struct directory_walk *walk, struct slice *name_r)
{
	return directory_walk_step(walk) &&
	       take_name(walk->txn, walk->cursor.key, name_r);
}

bool directory_user_of_row(struct store_txn *txn,
			   const struct store_cursor *cursor,
			   struct directory_user *user_r)
{
	struct slice name;

	return take_name(txn, cursor->key, &name) &&
	       user_read(txn, &cursor->value, name, user_r);
}

bool directory_user_find(struct store_txn *txn, struct slice name,
			 struct directory_user *user_r)
{
	struct store_key key;
	struct store_value value;

	if (name.len > NAMES_USER_MAX || slice_find(name, '\0') < name.len)
		return false;
	key = directory_name_key(name);
	return store_get(txn, DIRECTORY_TABLE_USER, store_key_slice(&key),
			 &value) &&
	       user_read(txn, &value, name, user_r);
}

void directory_user_put(struct store_txn *txn, struct buf *scratch,
			const struct directory_user *user)
{
	struct store_key key = directory_name_key(user->name);

	row_want(txn, user->id != 0);
	row_want(txn, user->mailboxes <= DIRECTORY_TREE_MAX);
	ROW_PUT(txn, scratch, DIRECTORY_TABLE_USER, store_key_slice(&key),
		user_fields, *user);
	xref_add_user(txn, slice_first(store_key_slice(&key), key.len - 1));
}

/* ---- intents ---- */

/* An id is up to ten octets of LEB128. */
#define INTENT_IDS_OCTETS (DIRECTORY_INTENT_IDS_MAX * 10)

void directory_deleter_field(struct codec *codec, struct slice *text)
{
	if (!codec_has_more(codec, text->len > 0))
		return;
	codec_bytes(codec, text, DIRECTORY_DELETER_MAX);
	if (text->len == 0)
		codec_fail(codec, ERR_SYNTAX);
}

static void intent_fields(struct codec *codec, struct directory_intent *intent)
{
	intent->kind = codec_enum(codec, intent->kind, DIRECTORY_INTENT_PURGE,
				  DIRECTORY_INTENT_LEGAL_HOLD);
	codec_u8(codec, &intent->step);
	codec_var32(codec, &intent->group);
	codec_var64(codec, &intent->root);
	codec_var64(codec, &intent->not_before_ms);
	codec_var64(codec, &intent->since_ms);
	codec_var64(codec, &intent->since_index);
	codec_bytes(codec, &intent->name, NAMES_MAILBOX_MAX);
	codec_bytes(codec, &intent->ids, INTENT_IDS_OCTETS);
	codec_var(codec, &intent->id_count, DIRECTORY_INTENT_IDS_MAX);
	if (codec_decodes(codec))
		intent->has_record = codec->in.rest.len > 0;
	if (!intent->has_record)
		return;
	codec_bytes(codec, &intent->acl, ACL_MAX);
	codec_u8(codec, &intent->special_use);
	directory_deleter_field(codec, &intent->deleter);
}

static bool intent_read(struct store_txn *txn, const struct store_value *value,
			uint64_t id, struct directory_intent *intent_r)
{
	*intent_r = (struct directory_intent){ .id = id };
	return ROW_READ(txn, value, intent_fields, intent_r);
}

bool directory_intent_next(struct directory_walk *walk,
			   struct directory_intent *intent_r)
{
	struct slice key;
	uint64_t id;

	if (!directory_walk_step(walk))
		return false;
	key = walk->cursor.key;
	return row_want(walk->txn, store_key_take_u64(&key, &id)) &&
	       intent_read(walk->txn, &walk->cursor.value, id, intent_r);
}

bool directory_intent_find(struct store_txn *txn, uint64_t id,
			   struct directory_intent *intent_r)
{
	struct store_key key = directory_number_key(id);
	struct store_value value;

	return store_get(txn, DIRECTORY_TABLE_INTENT, store_key_slice(&key),
			 &value) &&
	       intent_read(txn, &value, id, intent_r);
}

bool directory_intent_next_id(struct directory_intent *intent, uint64_t *id_r)
{
	struct unpack in = unpack_of(intent->ids);

	*id_r = unpack_var(&in, UINT64_MAX);
	if (!unpack_ok(&in))
		return false;
	intent->ids = in.rest;
	return true;
}

void directory_intent_put(struct store_txn *txn, struct buf *scratch,
			  const struct directory_intent *intent)
{
	struct directory_intent fields = *intent;
	struct codec codec = row_begin(scratch);

	intent_fields(&codec, &fields);
	xref_write_intent(txn, intent->id, &codec);
}

/* ---- counters and settings ---- */

static void counters_fields(struct codec *codec,
			    struct directory_counters *counters)
{
	codec_var64(codec, &counters->next_id);
	codec_var32(codec, &counters->uidvalidity);
	codec_var64(codec, &counters->next_intent);
	codec_var32(codec, &counters->next_node);
	codec_var32(codec, &counters->next_group);
	codec_var32(codec, &counters->feature_level);
	codec_var64(codec, &counters->changes);
	codec_var64(codec, &counters->change_floor);
}

void directory_counters_get(struct store_txn *txn,
			    struct directory_counters *counters_r)
{
	*counters_r = (struct directory_counters){
		.next_id = 1,
		.next_intent = 1,
		.next_node = 1,
		.next_group = 1,
		.feature_level = 1,
	};
	(void)ROW_GET(txn, DIRECTORY_TABLE_COUNTER, single_key(),
		      counters_fields, counters_r);
}

void directory_counters_put(struct store_txn *txn, struct buf *scratch,
			    const struct directory_counters *counters)
{
	ROW_PUT(txn, scratch, DIRECTORY_TABLE_COUNTER, single_key(),
		counters_fields, *counters);
}

bool directory_setting_find(struct store_txn *txn, struct slice name,
			    struct slice *value_r)
{
	struct store_key key;

	if (name.len > DIRECTORY_SETTING_NAME_MAX ||
	    slice_find(name, '\0') < name.len)
		return false;
	key = directory_name_key(name);
	return row_bytes(txn, DIRECTORY_TABLE_SETTING, store_key_slice(&key),
			 DIRECTORY_SETTING_VALUE_MAX, value_r);
}
