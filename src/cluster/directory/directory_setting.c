/*
 * Settings and the steps of intents: one row each.
 *
 * Failures are refusals, before anything is written.
 */
#include "cluster/directory/accounts/legal_hold.h"
#include "cluster/directory/annotation/annotation_row.h"
#include "cluster/directory/accounts/api_token.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/members/wipe_setting.h"
#include "cluster/directory/migration/way_back.h"
#include "cluster/directory/undo/undo_apply.h"
#include "cluster/directory/xref.h"

/* ---- SETTING_PUT ---- */

void directory_setting_write(struct directory_apply *a, struct slice name,
			     struct slice value)
{
	struct store_key key = directory_name_key(name);

	if (value.len == 0) {
		store_del(a->txn, DIRECTORY_TABLE_SETTING,
			  store_key_slice(&key));
	} else {
		row_put_bytes(a->txn, a->scratch, DIRECTORY_TABLE_SETTING,
			      store_key_slice(&key),
			      DIRECTORY_SETTING_VALUE_MAX, value);
	}
	directory_event(a, DIRECTORY_EVENT_SETTING, 0, name);
}

void directory_setting_put_fields(struct codec *codec,
				  struct directory_setting_put *command)
{
	codec_bytes(codec, &command->name, DIRECTORY_SETTING_NAME_MAX);
	codec_bytes(codec, &command->value, DIRECTORY_SETTING_VALUE_MAX);
	if (command->name.len == 0 ||
	    slice_find(command->name, '\0') < command->name.len)
		codec_fail(codec, ERR_INVALID);
}

enum err directory_apply_setting_put(struct directory_apply *a,
				     struct directory_setting_put *command)
{
	enum err err = api_token_check_put(a, command);

	if (!err && command->value.len > 0 &&
	    legal_hold_is_on(a->txn, way_back_setting_root(command->name)))
		err = ERR_HELD;
	if (!err && slice_eq(command->name, SLICE_LIT(WIPE_SETTING)))
		wipe_put_request(a, command->value);
	else if (!err)
		directory_setting_write(a, command->name, command->value);
	return err;
}

/* ---- INTENT_STEP ---- */

/* The mailboxes of a finished PURGE are gone for good. */
static void drop_annotations(struct directory_apply *a,
			     struct directory_intent *intent)
{
	uint64_t id;

	while (directory_intent_next_id(intent, &id))
		annotations_drop_mailbox(a, id);
}

void directory_intent_end(struct directory_apply *a,
			  struct directory_intent *intent)
{
	intent->name = arena_slice(a->arena, intent->name);
	intent->ids = arena_slice(a->arena, intent->ids);
	undo_intent_ended(a, *intent);
	if (intent->kind == DIRECTORY_INTENT_PURGE)
		drop_annotations(a, intent);
	xref_write_intent(a->txn, intent->id, NULL);
	directory_event(a, DIRECTORY_EVENT_INTENT, intent->id, SLICE_NONE);
}

static void intent_set_step(struct directory_apply *a,
			    struct directory_intent *intent, uint8_t step)
{
	intent->name = arena_slice(a->arena, intent->name);
	intent->ids = arena_slice(a->arena, intent->ids);
	intent->acl = arena_slice(a->arena, intent->acl);
	intent->deleter = arena_slice(a->arena, intent->deleter);
	intent->step = step;
	directory_intent_put(a->txn, a->scratch, intent);
	directory_event(a, DIRECTORY_EVENT_INTENT, intent->id, SLICE_NONE);
}

/* True: the end must be repeated, as a kept account has many annotations. */
static bool trim_account(struct directory_apply *a,
			 const struct directory_intent *intent)
{
	return level_has(a->counters.feature_level, FEATURE_ACCOUNT_BOUNDS) &&
	       undo_keeps_account(a->txn, intent) &&
	       annotations_trim_user(a, intent->root);
}

void directory_intent_step_fields(struct codec *codec,
				  struct directory_intent_step *command)
{
	codec_var64(shown_as(codec, "intent"), &command->id);
	codec_u8(codec, &command->from);
	codec_u8(codec, &command->to);
	codec_bool(shown_as(codec, "done"), &command->end);
}

enum err directory_apply_intent_step(struct directory_apply *a,
				     struct directory_intent_step *command)
{
	struct directory_intent intent;

	if (!directory_intent_find(a->txn, command->id, &intent))
		return ERR_NOTFOUND;
	if (intent.step != command->from)
		return ERR_STALE;
	if ((command->end || command->to == DIRECTORY_PURGE_BEGUN) &&
	    legal_hold_keeper(a->txn, &intent) != 0)
		return ERR_HELD;
	if (command->end && trim_account(a, &intent))
		intent_set_step(a, &intent, DIRECTORY_PURGE_BEGUN);
	else if (command->end)
		directory_intent_end(a, &intent);
	else
		intent_set_step(a, &intent, command->to);
	return ERR_NONE;
}
