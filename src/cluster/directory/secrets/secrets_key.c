/*
 * The record of the secrets key, and SECRETS_EDIT (secrets.h).
 */
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/secrets/dkim.h"

#define SETTING SLICE_LIT(SECRETS_KEY_SETTING)

/* ---- the record ---- */

bool secrets_key_lists(const struct secrets_key *key, uint32_t node)
{
	struct unpack in = unpack_of(key->nodes);

	while (in.rest.len >= sizeof(node))
		if (unpack_u32(&in) == node)
			return true;
	return false;
}

void secrets_key_read(struct store_txn *txn, struct secrets_key *key_r)
{
	struct directory_member member;
	struct directory_walk walk;
	struct slice value;

	*key_r = (struct secrets_key){ .nodes = SLICE_NONE };
	if (!directory_setting_find(txn, SETTING, &value) ||
	    value.len < SHA256_SIZE)
		return;
	memcpy(key_r->digest.octets, value.data, SHA256_SIZE);
	key_r->nodes = slice_from(value, SHA256_SIZE);
	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &member)) {
		bool holds = secrets_key_lists(key_r, member.node);

		if (member.state == DIRECTORY_MEMBER_REMOVED)
			continue;
		key_r->holders += holds;
		if (member.roles & DIRECTORY_ROLE_WITNESS)
			continue;
		key_r->servers++;
		key_r->holding_servers += holds;
		if (member.roles & DIRECTORY_ROLE_MASTER) {
			key_r->masters++;
			key_r->holding_masters += holds;
		}
	}
	directory_walk_end(&walk);
}

bool secrets_key_is_safe(const struct secrets_key *key)
{
	if (key->masters == 0)
		return key->holding_servers > 0;
	return key->holding_servers >= SECRETS_HOLDERS_ENOUGH ||
	       2 * key->holding_masters > key->masters;
}

bool secrets_key_has_lost(const struct secrets_key *key, struct slice stored)
{
	return sealed_is(stored) &&
	       (key->holders == 0 || !sealed_is_by(stored, &key->digest));
}

bool secret_is_lost(struct store_txn *txn, struct slice stored)
{
	struct secrets_key key;

	if (!sealed_is(stored))
		return false;
	secrets_key_read(txn, &key);
	return secrets_key_has_lost(&key, stored);
}

/* ---- the command ---- */

void directory_secrets_edit_fields(struct codec *codec,
				   struct directory_secrets_edit *command)
{
	static const char *const actions[] = {
		[SECRETS_NEW_KEY] = "new_key", [SECRETS_HOLD] = "hold",
		[SECRETS_LOSE] = "lose",       [SECRETS_RELEASE] = "release",
		[SECRETS_SEAL] = "seal",       [SECRETS_DKIM] = "dkim",
	};

	command->action = codec_enum(codec, command->action, SECRETS_NEW_KEY,
				     SECRETS_DKIM);
	codec_show_word(codec, "action", actions, command->action);
	if (command->action == SECRETS_DKIM) {
		dkim_edit_fields(codec, command);
		return;
	}
	if (command->action == SECRETS_SEAL) {
		secrets_list_field(codec, &command->sealed);
		return;
	}
	codec_var32(shown_as(codec, "holder"), &command->node);
	codec_hash(codec, &command->digest);
}

static enum err check_edit(const struct secrets_key *key,
			   const struct directory_secrets_edit *edit)
{
	if (edit->action == SECRETS_NEW_KEY)
		return key->holders > 0 ? ERR_EXISTS : ERR_NONE;
	if (!sha256_eq(&key->digest, &edit->digest))
		return ERR_STALE;
	return edit->action == SECRETS_RELEASE && key->holding_servers == 0
		       ? ERR_INUSE
		       : ERR_NONE;
}

/* The new list has no removed node. */
static enum err edit_key(struct directory_apply *a,
			 const struct directory_secrets_edit *edit)
{
	bool adds =
		edit->action == SECRETS_NEW_KEY || edit->action == SECRETS_HOLD;
	struct directory_member member;
	struct directory_walk walk;
	struct buf value = { 0 };
	struct secrets_key key;
	enum err err;

	secrets_key_read(a->txn, &key);
	err = check_edit(&key, edit);
	buf_add_slice(&value, sha256_slice(&edit->digest));
	directory_member_walk(&walk, a->txn);
	while (directory_member_next(&walk, &member))
		if (member.state != DIRECTORY_MEMBER_REMOVED &&
		    (member.node == edit->node
			     ? adds
			     : secrets_key_lists(&key, member.node)))
			pack_u32(&value, member.node);
	directory_walk_end(&walk);
	if (!err && value.len > DIRECTORY_SETTING_VALUE_MAX)
		err = ERR_LIMIT;
	if (!err)
		directory_setting_write(a, SETTING, buf_slice(&value));
	buf_fini(&value);
	return err;
}

enum err directory_apply_secrets_edit(struct directory_apply *a,
				      struct directory_secrets_edit *command)
{
	if (command->action == SECRETS_DKIM)
		return dkim_apply(a, command);
	if (command->action != SECRETS_SEAL)
		return edit_key(a, command);
	secrets_seal(a, command->sealed);
	return ERR_NONE;
}
