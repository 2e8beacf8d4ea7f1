/*
 * The table PROFILE and its command. A key is a user id and a credential's id;
 * the profile itself has the id 0. The user id 0 has password_index.h, and
 * standing.h and two_factor.h have further rows.
 */
#include "cluster/directory/accounts/profile.h"

#include "base/feature/feature.h"
#include "base/panic.h"
#include "cluster/directory/directory_codec.h"
#include "cluster/directory/accounts/user_events.h"
#include "cluster/directory/accounts/owned_row.h"
#include "cluster/directory/accounts/people_row.h"
#include "cluster/directory/accounts/password_index.h"
#include "cluster/directory/accounts/sending.h"

#define TABLE DIRECTORY_TABLE_PROFILE

static const char *const protocol_names[] = { "imap",  "pop3", "smtp",
					      "sieve", "dav",  "account" };

const char *protocol_name(unsigned protocol)
{
	MUST(protocol & PROTOCOLS_ALL);
	return protocol_names[__builtin_ctz(protocol)];
}

uint8_t protocol_named(struct slice name)
{
	for (unsigned i = 0; i < ARRAY_LEN(protocol_names); i++)
		if (slice_eq_nocase(name, slice_str(protocol_names[i])))
			return (uint8_t)(1U << i);
	return 0;
}

/* ---- rows ---- */

static struct store_key key_of(uint64_t user_id, uint64_t id)
{
	struct store_key key = directory_number_key(user_id);

	store_key_u64(&key, id);
	return key;
}

static void profile_fields(struct codec *codec, struct profile *profile)
{
	codec_bytes(codec, &profile->full_name, PROFILE_FULL_NAME_MAX);
	codec_bits(codec, &profile->disabled, PROTOCOLS_ALL);
	codec_var64(codec, &profile->restore_s);
	codec_var64(codec, &profile->identity);
	codec_bool(codec, &profile->is_set);
	if (codec_has_more(codec, profile->send_limit != 0))
		codec_var32(codec, &profile->send_limit);
}

bool profile_find(struct store_txn *txn, uint64_t user_id,
		  struct profile *profile_r)
{
	struct store_key key = key_of(user_id, 0);

	*profile_r = (struct profile){ .full_name = SLICE_NONE };
	return ROW_GET(txn, TABLE, store_key_slice(&key), profile_fields,
		       profile_r);
}

uint64_t credential_id(const struct sha256 *hash)
{
	uint64_t id = 0;

	for (size_t i = 0; i < sizeof(id); i++)
		id = id << 8 | hash->octets[i];
	return id | 1;
}

static void credential_fields(struct codec *codec, struct credential *row)
{
	codec_hash(codec, &row->hash);
	codec_bytes(codec, &row->name, CREDENTIAL_NAME_MAX);
	codec_bits(codec, &row->protocols,
		   row->name.len > 0 ? PROTOCOLS_OF_APPS : PROTOCOL_ACCOUNT);
	codec_var32(codec, &row->key_version);
	codec_var64(codec, &row->stamp);
	codec_var64(codec, &row->created_s);
	codec_var64(codec, &row->used_s);
	if (row->protocols == 0)
		codec_fail(codec, ERR_INVALID);
}

bool credential_find(struct store_txn *txn, uint64_t user_id, uint64_t id,
		     struct credential *credential_r)
{
	struct store_key key = key_of(user_id, id);

	*credential_r = (struct credential){ .name = SLICE_NONE };
	return id != 0 && ROW_GET(txn, TABLE, store_key_slice(&key),
				  credential_fields, credential_r);
}

void credential_walk(struct directory_walk *walk, struct store_txn *txn,
		     uint64_t user_id)
{
	struct store_key prefix = directory_number_key(user_id);
	struct store_key from = key_of(user_id, 1);

	directory_walk_begin(walk, txn, TABLE, store_key_slice(&prefix),
			     store_key_slice(&from));
}

bool credential_next(struct directory_walk *walk,
		     struct credential *credential_r)
{
	*credential_r = (struct credential){ .name = SLICE_NONE };
	return directory_walk_step(walk) &&
	       ROW_READ(walk->txn, &walk->cursor.value, credential_fields,
			credential_r);
}

bool credential_find_name(struct store_txn *txn, uint64_t user_id,
			  struct slice name, struct credential *credential_r)
{
	struct directory_walk walk;
	bool found = false;

	credential_walk(&walk, txn, user_id);
	while (name.len > 0 && !found && credential_next(&walk, credential_r))
		found = slice_eq(credential_r->name, name);
	directory_walk_end(&walk);
	return found;
}

static void credential_put(struct directory_apply *a, uint64_t user_id,
			   struct credential row)
{
	struct store_key key = key_of(user_id, credential_id(&row.hash));

	ROW_PUT(a->txn, a->scratch, TABLE, store_key_slice(&key),
		credential_fields, row);
}

static void credential_drop(struct store_txn *txn, uint64_t user_id,
			    uint64_t id)
{
	struct store_key key = key_of(user_id, id);

	password_index_drop(txn, user_id, id);
	store_del(txn, TABLE, store_key_slice(&key));
}

void credentials_drop(struct store_txn *txn, uint64_t user_id)
{
	struct store_key from = key_of(user_id, 1);

	password_index_drop_user(txn, user_id);
	owned_rows_drop(txn, TABLE, user_id, store_key_slice(&from));
}

void sessions_drop(struct store_txn *txn, uint64_t user_id, uint64_t kept)
{
	uint64_t ids[PAGE_SESSIONS_MAX];
	struct directory_walk walk;
	struct credential row;
	size_t count = 0;

	credential_walk(&walk, txn, user_id);
	while (count < ARRAY_LEN(ids) && credential_next(&walk, &row))
		if (credential_is_session(&row) &&
		    credential_id(&row.hash) != kept)
			ids[count++] = credential_id(&row.hash);
	directory_walk_end(&walk);
	while (count > 0)
		credential_drop(txn, user_id, ids[--count]);
}

uint64_t profile_count(struct store_txn *txn, uint64_t user_id)
{
	struct directory_walk walk;
	struct credential row;
	struct profile profile;
	struct two_factor factor;
	uint64_t count = profile_find(txn, user_id, &profile);

	count += two_factor_find(txn, user_id, &factor);
	count += legal_hold_is_on(txn, user_id);
	credential_walk(&walk, txn, user_id);
	while (credential_next(&walk, &row))
		count += credential_find(txn, user_id, credential_id(&row.hash),
					 &row);
	directory_walk_end(&walk);
	return count;
}

/* ---- PROFILE_EDIT ---- */

static const char *const action_names[] = {
	[PROFILE_SET] = "set",
	[PROFILE_ADD] = "add",
	[PROFILE_REVOKE] = "revoke",
	[PROFILE_NOTE_USE] = "note_use",
	[PROFILE_PASSWORD] = "password",
	[PROFILE_REVOKE_ALL] = "revoke_all",
	[PROFILE_RESTORE_BEGIN] = "restore_begin",
	[PROFILE_RESTORE_END] = "restore_end",
	[PROFILE_BIND] = "bind",
	[PROFILE_STANDING] = "standing",
	[PROFILE_LEGAL_HOLD] = "legal_hold",
	[PROFILE_FACTOR_ON] = "two_factor_on",
	[PROFILE_FACTOR_RESET] = "two_factor_reset",
	[PROFILE_FACTOR_LOGIN] = "two_factor_login",
	[PROFILE_FACTOR_RENEW] = "two_factor_renew",
	[PROFILE_FACTOR_OFF] = "two_factor_off",
	[PROFILE_SEND_LIMIT] = "send_limit",
};

void directory_profile_edit_fields(struct codec *codec,
				   struct directory_profile_edit *command)
{
	owner_fields(codec, &command->owner);
	codec_var64(codec, &command->session);
	command->action = codec_enum(codec, command->action, PROFILE_SET,
				     PROFILE_LEGAL_HOLD);
	codec_show_word(codec, "action", action_names, command->action);
	switch (command->action) {
	case PROFILE_SET:
		codec_bool(codec, &command->sets_name);
		codec_bytes(codec, &command->full_name, PROFILE_FULL_NAME_MAX);
		codec_bits(codec, &command->enable, PROTOCOLS_ALL);
		codec_bits(codec, &command->disable, PROTOCOLS_ALL);
		codec_bool(codec, &command->sets_identity);
		codec_var64(codec, &command->identity);
		break;
	case PROFILE_BIND:
		codec_var64(codec, &command->identity);
		break;
	case PROFILE_STANDING:
		codec_bool(codec, &command->sets_identity);
		standing_fields(codec, &command->standing);
		break;
	case PROFILE_LEGAL_HOLD:
		legal_hold_edit_fields(codec, &command->legal_hold);
		break;
	case PROFILE_ADD:
		credential_fields(codec, &command->credential);
		break;
	case PROFILE_REVOKE:
		codec_u64(codec, &command->id);
		break;
	case PROFILE_NOTE_USE:
		codec_u64(codec, &command->id);
		codec_var64(codec, &command->used_s);
		break;
	case PROFILE_RESTORE_BEGIN:
	case PROFILE_RESTORE_END:
		codec_var64(codec, &command->used_s);
		break;
	case PROFILE_PASSWORD:
		directory_keys_fields(codec, &command->keys);
		codec_bool(codec, &command->revokes_all);
		if (command->keys.iterations == 0)
			codec_fail(codec, ERR_INVALID);
		break;
	case PROFILE_REVOKE_ALL:
		break;
	case PROFILE_SEND_LIMIT:
		codec_var32(codec, &command->send_limit);
		break;
	case PROFILE_FACTOR_LOGIN:
		credential_fields(codec, &command->credential);
		if (!credential_is_session(&command->credential))
			codec_fail(codec, ERR_INVALID);
		two_factor_edit_fields(codec, command);
		break;
	case PROFILE_FACTOR_ON:
	case PROFILE_FACTOR_RESET:
	case PROFILE_FACTOR_RENEW:
	case PROFILE_FACTOR_OFF:
		two_factor_edit_fields(codec, command);
		break;
	}
}

/* The clock of the node that began it may be ahead. */
static bool restore_runs(const struct profile *profile, uint64_t now_s)
{
	uint64_t began_s = profile->restore_s;

	return began_s != 0 &&
	       (now_s > began_s ? now_s - began_s : began_s - now_s) <
		       PAGE_RESTORE_S;
}

void profile_add(struct directory_apply *a, uint64_t user,
		 const struct directory_user_add *add)
{
	struct profile profile = { .full_name = add->full_name,
				   .disabled = add->disabled,
				   .is_set = true };
	struct store_key key = key_of(user, 0);

	ROW_PUT(a->txn, a->scratch, TABLE, store_key_slice(&key),
		profile_fields, profile);
}

/* An empty profile keeps its row, so that a restore does not refill it. */
static enum err set_profile(struct directory_apply *a,
			    const struct directory_profile_edit *edit)
{
	struct store_key key = key_of(edit->owner.id, 0);
	struct profile profile;
	uint64_t identity;

	if (!profile_find(a->txn, edit->owner.id, &profile))
		profile = (struct profile){ .full_name = SLICE_NONE };
	identity = profile.identity;
	if (edit->action == PROFILE_SET) {
		profile.is_set = true;
		if (edit->sets_identity)
			profile.identity = edit->identity;
		if (edit->sets_name)
			profile.full_name = edit->full_name;
		profile.disabled =
			(uint8_t)((profile.disabled & ~edit->enable) |
				  edit->disable);
	} else if (edit->action == PROFILE_BIND) {
		if (profile.identity != 0)
			return ERR_EXISTS;
		profile.identity = edit->identity;
	} else if (edit->action == PROFILE_SEND_LIMIT) {
		if (!level_has(a->counters.feature_level,
			       FEATURE_SENDING_LIMIT))
			return ERR_INVALID;
		profile.send_limit = edit->send_limit;
	} else if (edit->action == PROFILE_RESTORE_BEGIN) {
		if (restore_runs(&profile, edit->used_s))
			return ERR_INUSE;
		profile.restore_s = edit->used_s;
	} else if (profile.restore_s == edit->used_s) {
		profile.restore_s = 0;
	}
	ROW_PUT(a->txn, a->scratch, TABLE, store_key_slice(&key),
		profile_fields, profile);
	if (profile.identity != identity)
		standing_reset(
			a,
			&(struct directory_user){ .id = edit->owner.id,
						  .name = edit->owner.name },
			profile.identity);
	return ERR_NONE;
}

static enum err set_standing(struct directory_apply *a,
			     const struct directory_user *user,
			     const struct directory_profile_edit *edit)
{
	const struct directory_profile_edit bind = {
		.owner = edit->owner,
		.action = PROFILE_BIND,
		.identity = edit->standing.identity,
	};
	struct profile profile;
	enum err err = ERR_NONE;

	(void)profile_find(a->txn, user->id, &profile);
	if (!level_has(a->counters.feature_level, FEATURE_STANDINGS) ||
	    (edit->standing.has_left &&
	     !level_has(a->counters.feature_level, FEATURE_DORMANT)))
		err = ERR_CANNOT;
	else if (edit->sets_identity)
		err = set_profile(a, &bind);
	else if (profile.identity != bind.identity)
		err = ERR_STALE;
	if (!err)
		standing_put(a, user, edit->standing);
	return err;
}

enum err credential_add(struct directory_apply *a,
			const struct directory_user *user,
			const struct credential *added)
{
	bool is_session = credential_is_session(added);
	uint64_t user_id = user->id;
	struct credential oldest = { .created_s = UINT64_MAX };
	struct directory_walk walk;
	struct credential row;
	unsigned count = 0;

	if (credential_find(a->txn, user_id, credential_id(&added->hash),
			    &row) ||
	    credential_find_name(a->txn, user_id, added->name, &row))
		return ERR_EXISTS;
	credential_walk(&walk, a->txn, user_id);
	while (credential_next(&walk, &row)) {
		if (credential_is_session(&row) != is_session)
			continue;
		count++;
		if (row.created_s <= oldest.created_s)
			oldest = row;
	}
	directory_walk_end(&walk);
	if (!is_session && count >= APP_PASSWORDS_MAX)
		return ERR_LIMIT;
	if (is_session && count >= PAGE_SESSIONS_MAX)
		credential_drop(a->txn, user_id, credential_id(&oldest.hash));
	credential_put(a, user_id, *added);
	if (!is_session)
		password_index_add_user(a, user);
	return ERR_NONE;
}

static enum err edit_profile(struct directory_apply *a,
			     struct directory_profile_edit *edit)
{
	struct directory_user user;
	struct credential row;

	if (!directory_take_user(a, edit->owner.name, &user))
		return ERR_NONEXISTENT_PARENT;
	if (edit->session != 0 &&
	    (!credential_find(a->txn, user.id, edit->session, &row) ||
	     !credential_is_session(&row) ||
	     row.key_version != user.keys.version))
		return ERR_DENIED;
	switch (edit->action) {
	case PROFILE_SET:
	case PROFILE_RESTORE_BEGIN:
	case PROFILE_RESTORE_END:
	case PROFILE_BIND:
	case PROFILE_SEND_LIMIT:
		return set_profile(a, edit);
	case PROFILE_STANDING:
		return set_standing(a, &user, edit);
	case PROFILE_LEGAL_HOLD:
		return legal_hold_apply(a, &user, &edit->legal_hold);
	case PROFILE_ADD:
		if (credential_is_session(&edit->credential) &&
		    two_factor_is_on(a->txn, user.id))
			return ERR_STALE;
		return credential_add(a, &user, &edit->credential);
	case PROFILE_FACTOR_ON:
	case PROFILE_FACTOR_RESET:
	case PROFILE_FACTOR_LOGIN:
	case PROFILE_FACTOR_RENEW:
	case PROFILE_FACTOR_OFF:
		return two_factor_edit(a, &user, edit);
	case PROFILE_REVOKE:
		if (!credential_find(a->txn, user.id, edit->id, &row))
			return ERR_NOTFOUND;
		if (row.protocols & PROTOCOL_SMTP)
			sending_end_logins(a, user.id);
		credential_drop(a->txn, user.id, edit->id);
		break;
	case PROFILE_NOTE_USE:
		if (!credential_find(a->txn, user.id, edit->id, &row))
			return ERR_NOTFOUND;
		if (row.used_s < edit->used_s)
			row.used_s = edit->used_s;
		credential_put(a, user.id, row);
		break;
	case PROFILE_PASSWORD:
		edit->keys.version = user.keys.version + 1;
		user.keys = edit->keys;
		directory_user_put(a->txn, a->scratch, &user);
		sending_end_logins(a, user.id);
		if (edit->revokes_all)
			credentials_drop(a->txn, user.id);
		break;
	case PROFILE_REVOKE_ALL:
		credentials_drop(a->txn, user.id);
		sending_end_logins(a, user.id);
		break;
	}
	return ERR_NONE;
}

enum err directory_apply_profile_edit(struct directory_apply *a,
				      struct directory_profile_edit *command)
{
	enum err err = owner_check(a, &command->owner);

	if (!err)
		err = edit_profile(a, command);
	if (err || command->action == PROFILE_NOTE_USE ||
	    command->action == PROFILE_BIND ||
	    command->action == PROFILE_STANDING ||
	    command->action == PROFILE_LEGAL_HOLD ||
	    command->action == PROFILE_RESTORE_BEGIN ||
	    command->action == PROFILE_RESTORE_END ||
	    profile_edit_counts_failure(command))
		return err;
	/* The user's sessions check their login again. */
	directory_event(a, DIRECTORY_EVENT_USER, command->owner.id,
			command->owner.name);
	user_event(a, EVENT_USER_CHANGED,
		   &(struct directory_user){ .id = command->owner.id,
					     .name = command->owner.name });
	return ERR_NONE;
}
