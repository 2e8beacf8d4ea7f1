/*
 * The records of a user's second factor, profile and application passwords.
 * Sessions of the account page are left out.
 */
#include "base/text/base64.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/secrets/secrets.h"
#include "server/admin/backup/records.h"

/* The rest is found again by the next comparison with the source. */
static void add_standing(json_t *record, const struct standing *standing)
{
	field_mark(record, "left", standing_has_left(standing));
	if (!standing->was_shown)
		return;
	field_set_number(record, "shown", 1);
	field_set_number(record, "shared_id",
			 standing->peers == STANDING_ID_IS_SHARED);
	field_set_number(record, "hides_shares", standing->hides_shares);
}

static void set_hex(json_t *record, const char *key, struct slice bytes)
{
	struct buf text = { 0 };

	hex_encode(bytes, &text);
	field_set_text(record, key, buf_slice(&text));
	secret_fini(&text);
}

static void add_two_factor(struct store_txn *txn,
			   const struct directory_user *user, json_t *records)
{
	struct two_factor factor;
	json_t *record;

	if (!two_factor_find(txn, user->id, &factor) || factor.secret.len == 0)
		return;
	record = record_add(records, "two_factor", user->name);
	field_mark(record, "no_login", user->no_login);
	field_mark(record, "locked", user->locked);
	set_hex(record, "recovery", factor.recovery);
}

void records_of_profile(struct store_txn *txn,
			const struct directory_user *user, json_t *records)
{
	struct directory_walk walk;
	struct standing standing;
	struct profile profile;
	struct credential row;
	json_t *record;

	add_two_factor(txn, user, records);
	(void)standing_find(txn, user->id, &standing);
	if (profile_find(txn, user->id, &profile) ||
	    standing_has_left(&standing)) {
		record = record_add(records, "profile", user->name);
		field_set_text(record, "full_name", profile.full_name);
		field_set_number(record, "disabled", profile.disabled);
		field_set_number(record, "identity", profile.identity);
		if (profile.send_limit != 0)
			field_set_number(record, "send_limit",
					 profile.send_limit);
		add_standing(record, &standing);
	}
	credential_walk(&walk, txn, user->id);
	while (credential_next(&walk, &row)) {
		if (credential_is_session(&row))
			continue;
		record = record_add(records, "app_password", row.name);
		field_set_text(record, "user", user->name);
		json_object_set_new(record, "sha256", field_of_hash(&row.hash));
		field_set_number(record, "protocols", row.protocols);
		field_set_number(record, "created", row.created_s);
		field_set_number(record, "used", row.used_s);
		field_set_number(record, "stamp", row.stamp);
	}
	directory_walk_end(&walk);
}

static enum err propose(struct record_step *step,
			const struct directory_profile_edit *edit)
{
	return RECORD_PROPOSE(step, PROFILE_EDIT, profile_edit, edit);
}

static enum err plan_standing(struct record_step *step,
			      struct script_owner owner, uint64_t identity)
{
	const json_t *record = step->record;
	bool hides = field_number(record, "hides_shares") != 0;
	bool left = field_flag(record, "left");
	const struct directory_profile_edit edit = {
		.owner = owner,
		.action = PROFILE_STANDING,
		.standing = {
			.identity = identity,
			.peers = field_number(record, "shared_id")
					 ? STANDING_ID_IS_SHARED
					 : STANDING_PEERS_UNKNOWN,
			.state = hides ? STANDING_GONE : STANDING_PRESENT,
			.was_shown = field_number(record, "shown") != 0,
			.hides_shares = hides,
			.has_left = left && step->has_dormant,
		},
	};
	struct standing now;

	(void)standing_find(step->txn, owner.id, &now);
	if ((!edit.standing.was_shown && !edit.standing.has_left) ||
	    now.was_shown || now.has_left ||
	    identity != field_number(record, "identity"))
		return ERR_END;
	return propose(step, &edit);
}

enum err record_plan_profile(struct record_step *step)
{
	struct directory_profile_edit edit = {
		.action = PROFILE_SET,
		.sets_name = true,
		.full_name = record_text(step, "full_name"),
		.disable = (uint8_t)field_number(step->record, "disabled"),
		.identity = field_number(step->record, "identity"),
		.send_limit =
			(uint32_t)field_number(step->record, "send_limit"),
	};
	struct profile now;

	if (!step->overwrite || !record_find_owner(step, "name", &edit.owner))
		return ERR_END;
	if (profile_find(step->txn, edit.owner.id, &now) && now.is_set)
		return plan_standing(step, edit.owner, now.identity);
	if (edit.send_limit != 0 && now.send_limit == 0 && step->has_locks &&
	    !step->only_data)
		edit.action = PROFILE_SEND_LIMIT;
	edit.sets_identity = edit.identity != 0;
	return propose(step, &edit);
}

enum err record_plan_app_password(struct record_step *step)
{
	const json_t *record = step->record;
	struct directory_profile_edit edit = { .action = PROFILE_ADD };
	struct credential *row = &edit.credential;
	struct credential now;

	row->name = record_text(step, "name");
	row->protocols = (uint8_t)field_number(record, "protocols");
	row->created_s = field_number(record, "created");
	row->used_s = field_number(record, "used");
	row->stamp = field_number(record, "stamp");
	if (row->name.len == 0 ||
	    !field_to_hash(json_object_get(record, "sha256"), &row->hash))
		return ERR_SYNTAX;
	if (!record_find_owner(step, "user", &edit.owner) ||
	    credential_find_name(step->txn, edit.owner.id, row->name, &now) ||
	    !record_restores_credential(step, edit.owner.name,
					"the application passwords"))
		return ERR_END;
	return propose(step, &edit);
}

/* The user was added without logins, as the password alone would have worked.
 */
static enum err plan_logins(struct record_step *step, struct slice name)
{
	struct directory_user_set set = { .name = name,
					  .fields = DIRECTORY_USER_NO_LOGIN };
	struct directory_user user;

	if (!step->overwrite || field_flag(step->record, "no_login") ||
	    (!step->has_locks && field_flag(step->record, "locked")) ||
	    !directory_user_find(step->txn, name, &user) || !user.no_login)
		return ERR_END;
	return RECORD_PROPOSE(step, USER_SET, user_set, &set);
}

static void note_lost_factor(struct record_step *step, struct slice name)
{
	record_report(step,
		      "%.*s: the secret of two-factor login, so the "
		      "account is locked; run `murderctl two-factor "
		      "reset %.*s`",
		      SLICE_FMT(name), SLICE_FMT(name));
}

/*
 * It returns whenever the mail does: also to a user who exists, as a delivery
 * may have added one, unless that user has ever had it in this cluster. A
 * record without its secret locks the account. One with it replaces a lost
 * secret only on request, as it may be that of a stolen device.
 */
enum err record_plan_two_factor(struct record_step *step)
{
	struct directory_profile_edit edit = { .action = PROFILE_FACTOR_ON };
	struct buf recovery = { 0 };
	struct buf secret = { 0 };
	bool has_secret = record_text(step, "secret").len > 0;
	struct two_factor now;
	bool exists;
	bool is_lost;
	enum err err;

	if (!record_find_owner(step, "name", &edit.owner))
		return ERR_END;
	exists = two_factor_find(step->txn, edit.owner.id, &now);
	is_lost = secret_is_lost(step->txn, now.secret);
	if (is_lost ? !has_secret || !step->with_credentials
		    : !exists && !has_secret)
		note_lost_factor(step, edit.owner.name);
	if (exists && !(is_lost && has_secret && step->with_credentials))
		return plan_logins(step, edit.owner.name);
	err = hex_decode(record_text(step, "secret"), &secret);
	if (!err)
		err = hex_decode(record_text(step, "recovery"), &recovery);
	if (!err)
		err = record_seal(step, buf_slice(&secret),
				  &edit.factor.secret);
	if (step->with_credentials)
		edit.factor.recovery = buf_slice(&recovery);
	else if (recovery.len > 0)
		record_report(step,
			      "%.*s: the recovery codes, which may "
			      "have been used; the user can get new "
			      "ones",
			      SLICE_FMT(edit.owner.name));
	if (!err)
		err = propose(step, &edit);
	secret_fini(&secret);
	buf_fini(&recovery);
	return err;
}
