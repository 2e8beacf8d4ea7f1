/*
 * The table of Sieve scripts, and its commands.
 *
 *   user id, KEY_ACTIVE        -> the name of the active script
 *   user id, KEY_SCRIPT, name  -> hash, text
 *   user id, KEY_ATTACHED, place -> hash, text
 */
#include "cluster/directory/accounts/scripts.h"

#include "base/text/unicode.h"
#include "cluster/directory/directory_codec.h"
#include "cluster/directory/accounts/owned_row.h"

enum {
	KEY_ACTIVE = 1,
	KEY_SCRIPT = 2,
	KEY_ATTACHED = 3
};

enum err script_name_check(struct slice name)
{
	if (name.len > SCRIPT_NAME_MAX)
		return ERR_LIMIT;
	if (name.len == 0 || !utf8_valid(name))
		return ERR_INVALID;
	while (name.len > 0) {
		uint32_t c;
		size_t len = utf8_decode(name, &c);

		if (c < 0x20 || (c >= 0x7f && c <= 0x9f) || c == 0x2028 ||
		    c == 0x2029)
			return ERR_INVALID;
		name = slice_of(name.data + len, name.len - len);
	}
	return ERR_NONE;
}

struct slice script_place_name(enum script_place place)
{
	return slice_str(place == SCRIPT_BEFORE ? "before" : "after");
}

bool script_is_place(struct slice name)
{
	return slice_eq(name, script_place_name(SCRIPT_BEFORE)) ||
	       slice_eq(name, script_place_name(SCRIPT_AFTER));
}

/* ---- rows ---- */

static struct store_key kind_key(uint64_t user_id, uint32_t kind)
{
	struct store_key key = directory_number_key(user_id);

	store_key_u32(&key, kind);
	return key;
}

static struct store_key script_key(uint64_t user_id, uint32_t kind,
				   struct slice name)
{
	struct store_key key = kind_key(user_id, kind);

	store_key_str(&key, name);
	return key;
}

/* Empty if no script is active. */
static struct slice active_name(struct store_txn *txn, uint64_t user_id)
{
	struct store_key key = kind_key(user_id, KEY_ACTIVE);
	struct slice name = SLICE_NONE;

	return row_bytes(txn, DIRECTORY_TABLE_SCRIPT, store_key_slice(&key),
			 SCRIPT_NAME_MAX, &name)
		       ? name
		       : SLICE_NONE;
}

static void set_active(struct directory_apply *a, uint64_t user_id,
		       struct slice name)
{
	struct store_key key = kind_key(user_id, KEY_ACTIVE);

	if (name.len > 0)
		row_put_bytes(a->txn, a->scratch, DIRECTORY_TABLE_SCRIPT,
			      store_key_slice(&key), SCRIPT_NAME_MAX, name);
	else
		store_del(a->txn, DIRECTORY_TABLE_SCRIPT,
			  store_key_slice(&key));
}

static void script_fields(struct codec *codec, struct script *script)
{
	codec_hash(codec, &script->hash);
	codec_bytes(codec, &script->text, SCRIPT_SIZE_MAX);
}

static void put_row(struct directory_apply *a, uint64_t user_id, uint32_t kind,
		    struct script *script)
{
	struct store_key key = script_key(user_id, kind, script->name);
	struct codec codec;

	buf_clear(a->scratch);
	codec = codec_encoder(a->scratch, COMMAND_MAX); /* above ROW_MAX */
	script_fields(&codec, script);
	row_put(a->txn, DIRECTORY_TABLE_SCRIPT, store_key_slice(&key), &codec);
}

static void delete_row(struct store_txn *txn, uint64_t user_id, uint32_t kind,
		       struct slice name)
{
	struct store_key key = script_key(user_id, kind, name);

	store_del(txn, DIRECTORY_TABLE_SCRIPT, store_key_slice(&key));
}

/* ---- queries ---- */

static bool find_row(struct store_txn *txn, uint64_t user_id, uint32_t kind,
		     struct slice name, struct script *script_r)
{
	struct store_key key;

	if (script_name_check(name))
		return false;
	key = script_key(user_id, kind, name);
	if (!ROW_GET(txn, DIRECTORY_TABLE_SCRIPT, store_key_slice(&key),
		     script_fields, script_r))
		return false;
	script_r->name = name;
	script_r->active = kind == KEY_ATTACHED ||
			   slice_eq(name, active_name(txn, user_id));
	return true;
}

bool script_find(struct store_txn *txn, uint64_t user_id, struct slice name,
		 struct script *script_r)
{
	return find_row(txn, user_id, KEY_SCRIPT, name, script_r);
}

bool script_find_attached(struct store_txn *txn, uint64_t user_id,
			  struct slice place, struct script *script_r)
{
	return find_row(txn, user_id, KEY_ATTACHED, place, script_r);
}

bool script_find_active(struct store_txn *txn, uint64_t user_id,
			struct script *script_r)
{
	return script_find(txn, user_id, active_name(txn, user_id), script_r);
}

static void walk_kind(struct directory_walk *walk, struct store_txn *txn,
		      uint64_t user_id, uint32_t kind)
{
	struct store_key prefix = kind_key(user_id, kind);

	directory_walk_begin(walk, txn, DIRECTORY_TABLE_SCRIPT,
			     store_key_slice(&prefix),
			     store_key_slice(&prefix));
}

void script_walk(struct directory_walk *walk, struct store_txn *txn,
		 uint64_t user_id)
{
	walk_kind(walk, txn, user_id, KEY_SCRIPT);
}

void script_walk_attached(struct directory_walk *walk, struct store_txn *txn,
			  uint64_t user_id)
{
	walk_kind(walk, txn, user_id, KEY_ATTACHED);
}

bool script_next(struct directory_walk *walk, struct script *script_r)
{
	struct slice key;
	struct slice name;
	uint64_t user_id;
	uint32_t kind;

	if (!directory_walk_step(walk))
		return false;
	key = walk->cursor.key;
	return row_want(walk->txn, store_key_take_u64(&key, &user_id) &&
					   store_key_take_u32(&key, &kind) &&
					   store_key_take_str(&key, &name) &&
					   find_row(walk->txn, user_id, kind,
						    name, script_r));
}

enum err script_check_space(struct store_txn *txn, uint64_t user_id,
			    struct slice name, uint64_t size)
{
	struct directory_walk walk;
	struct script other;
	unsigned count = 1;

	if (size > SCRIPT_SIZE_MAX)
		return ERR_TOO_BIG;
	script_walk(&walk, txn, user_id);
	while (script_next(&walk, &other)) {
		if (slice_eq(other.name, name))
			continue;
		count++;
		size += other.text.len;
	}
	directory_walk_end(&walk);
	if (count > SCRIPTS_COUNT_MAX)
		return ERR_LIMIT;
	return size > SCRIPTS_TOTAL_MAX ? ERR_OVERQUOTA : ERR_NONE;
}

uint64_t scripts_verify(struct store_txn *txn,
			const struct directory_user *user,
			struct findings *findings)
{
	bool has_active = active_name(txn, user->id).len > 0;
	uint64_t rows = has_active ? 1 : 0;
	struct directory_walk walk;
	struct script script;
	struct sha256 hash;

	FINDINGS_WANT(findings,
		      !has_active || script_find_active(txn, user->id, &script),
		      "user %.*s: the active Sieve script does not exist",
		      SLICE_FMT(user->name));
	for (uint32_t kind = KEY_SCRIPT; kind <= KEY_ATTACHED; kind++) {
		walk_kind(&walk, txn, user->id, kind);
		for (; script_next(&walk, &script); rows++) {
			sha256(script.text, &hash);
			FINDINGS_WANT(
				findings, sha256_eq(&hash, &script.hash),
				"user %.*s: Sieve script %.*s has a wrong hash",
				SLICE_FMT(user->name), SLICE_FMT(script.name));
		}
		directory_walk_end(&walk);
	}
	return rows;
}

/* ---- commands as bytes ---- */

static void name_field(struct codec *codec, struct slice *name, bool optional)
{
	codec_bytes(codec, name, SCRIPT_NAME_MAX);
	if (codec->err == ERR_NONE && (name->len > 0 || !optional))
		codec_check(codec, script_name_check(*name));
}

/* Absent when false, so the command is then that of older releases. */
static void attached_field(struct codec *codec, bool *attached,
			   struct slice name)
{
	if (!codec_has_more(codec, *attached))
		return;
	codec_bool(codec, attached);
	if (!*attached || !script_is_place(name))
		codec_fail(codec, ERR_SYNTAX);
}

void directory_script_put_fields(struct codec *codec,
				 struct directory_script_put *command)
{
	owner_fields(codec, &command->owner);
	name_field(codec, &command->name, false);
	codec_bytes(codec, &command->text, SCRIPT_SIZE_MAX);
	codec_bool(codec, &command->activate);
	attached_field(codec, &command->attached, command->name);
	codec_show_text(codec, command->attached ? "place" : "script",
			command->name);
	codec_show_number(codec, "size", command->text.len);
}

void directory_script_delete_fields(struct codec *codec,
				    struct directory_script_delete *command)
{
	owner_fields(codec, &command->owner);
	name_field(codec, &command->name, false);
	attached_field(codec, &command->attached, command->name);
	codec_show_text(codec, command->attached ? "place" : "script",
			command->name);
}

void directory_script_rename_fields(struct codec *codec,
				    struct directory_script_rename *command)
{
	owner_fields(codec, &command->owner);
	name_field(shown_as(codec, "from"), &command->from, false);
	name_field(shown_as(codec, "to"), &command->to, false);
}

void directory_script_activate_fields(struct codec *codec,
				      struct directory_script_activate *command)
{
	owner_fields(codec, &command->owner);
	name_field(shown_as(codec, "script"), &command->name, true);
}

/* ---- apply ---- */

enum err directory_apply_script_put(struct directory_apply *a,
				    struct directory_script_put *command)
{
	struct script script = { .name = command->name, .text = command->text };
	enum err err = owner_check(a, &command->owner);

	if (!err && !command->attached)
		err = script_check_space(a->txn, command->owner.id,
					 command->name, command->text.len);
	if (err)
		return err;
	sha256(script.text, &script.hash);
	put_row(a, command->owner.id,
		command->attached ? KEY_ATTACHED : KEY_SCRIPT, &script);
	if (command->activate && !command->attached)
		set_active(a, command->owner.id, command->name);
	return ERR_NONE;
}

enum err directory_apply_script_delete(struct directory_apply *a,
				       struct directory_script_delete *command)
{
	uint32_t kind = command->attached ? KEY_ATTACHED : KEY_SCRIPT;
	struct script script;
	enum err err = owner_check(a, &command->owner);

	if (err)
		return err;
	if (!find_row(a->txn, command->owner.id, kind, command->name, &script))
		return ERR_NOTFOUND;
	if (script.active && !command->attached)
		return ERR_INUSE;
	delete_row(a->txn, command->owner.id, kind, command->name);
	return ERR_NONE;
}

enum err directory_apply_script_rename(struct directory_apply *a,
				       struct directory_script_rename *command)
{
	struct script script;
	struct script other;
	enum err err = owner_check(a, &command->owner);

	if (err)
		return err;
	if (!script_find(a->txn, command->owner.id, command->from, &script))
		return ERR_NOTFOUND;
	if (script_find(a->txn, command->owner.id, command->to, &other))
		return ERR_EXISTS;
	script.name = command->to;
	put_row(a, command->owner.id, KEY_SCRIPT, &script);
	delete_row(a->txn, command->owner.id, KEY_SCRIPT, command->from);
	if (script.active)
		set_active(a, command->owner.id, command->to);
	return ERR_NONE;
}

enum err
directory_apply_script_activate(struct directory_apply *a,
				struct directory_script_activate *command)
{
	struct script script;
	enum err err = owner_check(a, &command->owner);

	if (err)
		return err;
	if (command->name.len > 0 &&
	    !script_find(a->txn, command->owner.id, command->name, &script))
		return ERR_NOTFOUND;
	set_active(a, command->owner.id, command->name);
	return ERR_NONE;
}
