/*
 * The rows of erasures, and USER_ERASE. Failures are refusals, before anything
 * is written.
 */
#include "cluster/directory/undo/erasure.h"

#include <inttypes.h>

#include "base/mem.h"
#include "cluster/directory/accounts/legal_hold.h"
#include "cluster/directory/accounts/people_row.h"
#include "cluster/directory/accounts/sending.h"
#include "cluster/directory/members/wipe_setting.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/undo/erasure_begin.h"
#include "cluster/directory/undo/erasure_traces.h"
#include "cluster/directory/undo/undo_apply.h"

/* ---- identities ---- */

static void identity_fields(struct codec *codec,
			    struct erasure_identity *identity)
{
	codec_bytes(codec, &identity->cluster, UNDO_CLUSTER_ID_MAX);
	codec_var64(codec, &identity->id);
}

void erasure_identity_add(struct buf *identities,
			  struct erasure_identity identity)
{
	struct codec codec = codec_encoder(identities, COMMAND_MAX);

	identity_fields(&codec, &identity);
	/* The command's check refuses what follows. */
	if (codec_end(&codec))
		buf_add_octet(identities, UINT8_MAX);
}

bool erasure_identity_next(struct slice *identities,
			   struct erasure_identity *identity_r)
{
	struct codec codec = codec_decoder(*identities, NULL);

	identity_fields(&codec, identity_r);
	if (!codec_is_ok(&codec) || !roster_name_ok(identity_r->cluster))
		return false;
	*identities = codec.in.rest;
	return true;
}

static enum err check_identities(struct slice identities)
{
	struct erasure_identity identity;
	bool has_user = false;

	while (erasure_identity_next(&identities, &identity))
		has_user |= identity.id != 0;
	return has_user && identities.len == 0 ? ERR_NONE : ERR_INVALID;
}

static struct store_key identity_key(struct erasure_identity identity)
{
	struct store_key key = undo_text_key(UNDO_ERASED_AS, identity.cluster);

	store_key_u64(&key, identity.id);
	return key;
}

bool erasure_has_identity(struct store_txn *txn,
			  struct erasure_identity identity)
{
	struct undo_row row;

	return undo_row_find(txn, identity_key(identity), &row);
}

/* ---- rows ---- */

static enum erasure_step step_field(struct codec *codec, enum erasure_step step)
{
	return codec_enum(codec, step, ERASURE_COUNTING, ERASURE_DONE);
}

static void person_fields(struct codec *codec, struct erasure *erasure)
{
	user_name_field(codec, &erasure->name);
	codec_var64(codec, &erasure->time_ms);
	codec_bool(codec, &erasure->has_old_copy);
	codec_checked_bytes(codec, &erasure->identities,
			    ERASURE_IDENTITIES_BYTES, check_identities);
	codec_bytes(codec, &erasure->addresses, ERASURE_NAMES_BYTES);
}

static void progress_fields(struct codec *codec, struct erasure *erasure)
{
	erasure->step = step_field(codec, erasure->step);
	codec_var64(codec, &erasure->shared);
	codec_var64(codec, &erasure->wipe_index);
	codec_var64(codec, &erasure->bucket_due_ms);
}

static void row_fields(struct codec *codec, struct erasure *erasure)
{
	person_fields(codec, erasure);
	progress_fields(codec, erasure);
	codec_bool(codec, &erasure->is_recorded);
	codec_var64(codec, &erasure->deleted_ms);
}

static bool read_row(struct store_txn *txn, uint64_t id,
		     const struct undo_row *row, struct erasure *erasure_r)
{
	struct codec codec = codec_decoder(row->bytes, NULL);

	*erasure_r = (struct erasure){ .id = id };
	row_fields(&codec, erasure_r);
	return row_end(txn, &codec);
}

bool erasure_find(struct store_txn *txn, uint64_t id, struct erasure *erasure_r)
{
	struct undo_row row;

	return undo_row_find(txn, undo_key(UNDO_ERASED, id), &row) &&
	       (!erasure_r || read_row(txn, id, &row, erasure_r));
}

bool erasure_next(struct store_txn *txn, uint64_t after, bool only_open,
		  struct erasure *erasure_r)
{
	struct undo_row row;

	return undo_row_next(
		       txn,
		       undo_kind_key(only_open ? UNDO_ERASING : UNDO_ERASED),
		       &after, &row) &&
	       row_want(txn, erasure_find(txn, after, erasure_r));
}

/* Its slices may be the transaction's. */
static void put(struct directory_apply *a, struct erasure erasure)
{
	struct buf bytes = { 0 };
	struct codec codec = codec_encoder(&bytes, STORE_VALUE_MAX);

	row_fields(&codec, &erasure);
	row_want(a->txn, codec_end(&codec) == ERR_NONE);
	undo_row_put(a, undo_key(UNDO_ERASED, erasure.id),
		     (struct undo_row){ .bytes = buf_slice(&bytes) });
	buf_fini(&bytes);
	if (erasure.step == ERASURE_DONE)
		undo_row_del(a, undo_key(UNDO_ERASING, erasure.id));
	else
		undo_row_put(a, undo_key(UNDO_ERASING, erasure.id),
			     (struct undo_row){ 0 });
}

static void add(struct directory_apply *a, struct erasure erasure)
{
	struct erasure_identity identity;

	put(a, erasure);
	while (erasure_identity_next(&erasure.identities, &identity))
		if (identity.id != 0)
			undo_row_put(a, identity_key(identity),
				     (struct undo_row){ .first = erasure.id });
}

/* ---- USER_ERASE ---- */

/* The log's dump outlives an erasure, so it does not show the name. */
void directory_user_erase_fields(struct codec *codec,
				 struct directory_user_erase *command)
{
	static const char *const actions[] = {
		[ERASURE_BEGIN] = "begin",
		[ERASURE_STEP] = "step",
		[ERASURE_RECORD] = "record",
		[ERASURE_SCRUB] = "scrub",
	};

	command->action = codec_enum(codec, command->action, ERASURE_BEGIN,
				     ERASURE_SCRUB);
	codec_show_word(codec, "action", actions, command->action);
	codec_var64(shown_as(codec, "user_id"), &command->erasure.id);
	if (command->action == ERASURE_SCRUB) {
		codec_checked_bytes(codec, &command->traces, COMMAND_MAX,
				    erasure_traces_check);
		return;
	}
	if (command->action != ERASURE_STEP) {
		person_fields(codec, &command->erasure);
		return;
	}
	command->from = step_field(codec, command->from);
	progress_fields(codec, &command->erasure);
	codec_want(codec, command->from != ERASURE_DONE &&
				  command->erasure.step >= command->from);
}

enum err erasure_check_user(struct store_txn *txn, uint64_t id,
			    struct slice name)
{
	struct directory_account account;

	if (legal_hold_is_on(txn, id))
		return ERR_HELD;
	if (directory_user_is_migrating(txn, name))
		return ERR_INUSE;
	directory_account_get(txn, name, &account);
	return account.backend.len > 0 ? ERR_CANNOT : ERR_NONE;
}

static enum err disable(struct directory_apply *a,
			const struct erasure *erasure)
{
	struct directory_user user;
	enum err err;

	if (!directory_take_user(a, erasure->name, &user) ||
	    user.id != erasure->id)
		return ERR_NOTFOUND;
	err = erasure_check_user(a->txn, user.id, user.name);
	if (err)
		return err;
	user.enabled = false;
	directory_user_put(a->txn, a->scratch, &user);
	return ERR_NONE;
}

static enum err begin(struct directory_apply *a, struct erasure erasure)
{
	enum err err = ERR_NONE;

	if (erasure_find(a->txn, erasure.id, NULL))
		return ERR_EXISTS;
	if (!undo_user_is_removed(a->txn, erasure.id))
		err = disable(a, &erasure);
	if (err)
		return err;
	erasure.time_ms = a->command->proposed_at_ms;
	erasure.step = ERASURE_COUNTING;
	add(a, erasure);
	directory_event(a, DIRECTORY_EVENT_USER, erasure.id, erasure.name);
	return ERR_NONE;
}

/* An idle cluster expires no counts, and they have the name. */
static void end_deletion(struct directory_apply *a, struct erasure *erasure)
{
	struct slice rest = arena_slice(a->arena, erasure->addresses);
	struct slice name;

	erasure->addresses = rest;
	erasure->name = arena_slice(a->arena, erasure->name);
	erasure->identities = arena_slice(a->arena, erasure->identities);
	erasure->deleted_ms = a->command->proposed_at_ms;
	while (people_list_next(&rest, &name)) {
		if (name.len <= NAMES_USER_MAX)
			sending_drop(a->txn, name);
		if (roster_name_ok(name))
			undo_alias_forget(a, name);
	}
}

static bool has_alias(const struct erasure *erasure)
{
	struct slice rest = erasure->addresses;
	struct slice name;

	while (people_list_next(&rest, &name))
		if (!slice_eq(name, erasure->name))
			return true;
	return false;
}

/* The row had to keep the aliases during the first wipe, for the histories. */
static void wipe_again(struct directory_apply *a, struct erasure *erasure)
{
	erasure->step = ERASURE_WIPING;
	erasure->wipe_index = a->at->index;
	erasure->addresses = SLICE_NONE;
	put(a, *erasure);
	wipe_put_request(a, slice_str(arena_printf(
				    a->arena, "%" PRIu64 "-%" PRIx64,
				    a->command->proposed_at_ms, a->at->index)));
}

static enum err advance(struct directory_apply *a,
			const struct directory_user_erase *command)
{
	struct undo_row account;
	struct erasure erasure;

	if (!erasure_find(a->txn, command->erasure.id, &erasure))
		return ERR_NOTFOUND;
	if (erasure.step != command->from ||
	    erasure.wipe_index > command->erasure.wipe_index)
		return ERR_STALE;
	if (command->erasure.step >= ERASURE_WIPING &&
	    (!undo_user_is_removed(a->txn, erasure.id) ||
	     undo_row_find(a->txn, undo_key(UNDO_ACCOUNT, erasure.id),
			   &account)))
		return ERR_INUSE;
	erasure.step = command->erasure.step;
	erasure.shared = command->erasure.shared;
	erasure.wipe_index = command->erasure.wipe_index;
	erasure.bucket_due_ms = command->erasure.bucket_due_ms;
	if (erasure.step >= ERASURE_WIPING && command->from < ERASURE_WIPING)
		end_deletion(a, &erasure);
	if (erasure.step > ERASURE_WIPING && has_alias(&erasure)) {
		wipe_again(a, &erasure);
	} else {
		if (erasure.step > ERASURE_WIPING)
			erasure.addresses = SLICE_NONE;
		put(a, erasure);
	}
	directory_event(a, DIRECTORY_EVENT_INTENT, 0, SLICE_NONE);
	return ERR_NONE;
}

static enum err record(struct directory_apply *a, struct erasure erasure)
{
	struct slice rest = erasure.identities;
	struct erasure_identity identity;
	bool is_new = false;

	while (erasure_identity_next(&rest, &identity))
		is_new |= identity.id != 0 &&
			  !erasure_has_identity(a->txn, identity);
	if (!is_new)
		return ERR_EXISTS;
	erasure.id = directory_new_id(a);
	erasure.step = ERASURE_DONE;
	erasure.is_recorded = true;
	erasure.addresses = SLICE_NONE;
	add(a, erasure);
	return ERR_NONE;
}

enum err directory_apply_user_erase(struct directory_apply *a,
				    struct directory_user_erase *command)
{
	switch (command->action) {
	case ERASURE_BEGIN:
		return begin(a, command->erasure);
	case ERASURE_STEP:
		return advance(a, command);
	case ERASURE_RECORD:
		return record(a, command->erasure);
	case ERASURE_SCRUB:
		if (!erasure_find(a->txn, command->erasure.id, NULL))
			return ERR_NOTFOUND;
		erasure_traces_remove(a, command->traces);
		return ERR_NONE;
	}
	return ERR_INVALID;
}
