/*
 * The rows are in the table PROFILE. A standing's key is the user's id alone.
 * Two indexes, whose rows have no value, are under ids that no user has:
 *
 *   BY_ID     identity, stamp, user id    if the account is bound
 *   BY_STATE  state, user id              unless it is present
 */
#include "cluster/directory/accounts/standing.h"

#include "base/feature/feature.h"
#include "cluster/directory/accounts/owned_row.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/undo/undo_apply.h"

#define TABLE DIRECTORY_TABLE_PROFILE
#define BY_ID UINT64_MAX
#define BY_STATE (UINT64_MAX - 1)
#define INDEXES 2

void standing_fields(struct codec *codec, struct standing *standing)
{
	codec_var64(codec, &standing->identity);
	codec_var32(codec, &standing->stamp);
	standing->peers =
		codec_enum(codec, standing->peers, STANDING_PEERS_UNKNOWN,
			   STANDING_ID_IS_SHARED);
	standing->state = codec_enum(codec, standing->state, STANDING_PRESENT,
				     STANDING_RENAMED);
	codec_bool(codec, &standing->was_shown);
	codec_bool(codec, &standing->hides_shares);
	codec_bool(codec, &standing->is_listed);
	codec_var64(codec, &standing->since_s);
	codec_bytes(codec, &standing->successor, NAMES_USER_MAX);
	codec_added_flag(codec, &standing->has_left);
}

bool standing_find(struct store_txn *txn, uint64_t user_id,
		   struct standing *standing_r)
{
	struct store_key key = directory_number_key(user_id);

	*standing_r = (struct standing){ .successor = SLICE_NONE };
	return ROW_GET(txn, TABLE, store_key_slice(&key), standing_fields,
		       standing_r);
}

bool standing_is_same(const struct standing *a, const struct standing *b)
{
	return a->identity == b->identity && a->stamp == b->stamp &&
	       a->peers == b->peers && a->state == b->state &&
	       a->was_shown == b->was_shown && a->is_listed == b->is_listed &&
	       a->hides_shares == b->hides_shares && a->since_s == b->since_s &&
	       a->has_left == b->has_left &&
	       slice_eq(a->successor, b->successor);
}

enum standing_state standing_state(struct store_txn *txn,
				   const struct standing *standing)
{
	struct directory_user successor;
	struct profile profile;

	if (standing->state == STANDING_RENAMED &&
	    directory_user_find(txn, standing->successor, &successor) &&
	    profile_find(txn, successor.id, &profile) &&
	    profile.identity == standing->identity)
		return STANDING_GONE;
	return standing->state;
}

bool standing_hides(struct store_txn *txn, struct slice mailbox,
		    struct slice reader)
{
	struct directory_user user;
	struct standing standing;
	struct buf owner = { 0 };
	bool hides = !names_is_owner(mailbox, reader) &&
		     names_add_owner(mailbox, &owner) &&
		     directory_user_find(txn, buf_slice(&owner), &user) &&
		     standing_find(txn, user.id, &standing) &&
		     standing.hides_shares;

	buf_fini(&owner);
	return hides;
}

/* ---- the indexes ---- */

static struct store_key prefix_of(uint64_t index, uint64_t value)
{
	struct store_key key = directory_number_key(index);

	store_key_u64(&key, value);
	return key;
}

/* Returns their number. */
static size_t index_keys(uint64_t user_id, const struct standing *standing,
			 struct store_key keys_r[INDEXES])
{
	size_t count = 0;

	if (standing->identity != 0) {
		keys_r[count] = prefix_of(BY_ID, standing->identity);
		store_key_u64(&keys_r[count++], standing->stamp);
	}
	if (standing->state != STANDING_PRESENT)
		keys_r[count++] = prefix_of(BY_STATE, standing->state);
	for (size_t i = 0; i < count; i++)
		store_key_u64(&keys_r[i], user_id);
	return count;
}

static void walk_index(struct directory_walk *walk, struct store_txn *txn,
		       struct store_key prefix)
{
	directory_walk_begin(walk, txn, TABLE, store_key_slice(&prefix),
			     store_key_slice(&prefix));
}

void standing_walk(struct directory_walk *walk, struct store_txn *txn,
		   enum standing_state state)
{
	walk_index(walk, txn, prefix_of(BY_STATE, state));
}

bool standing_next(struct directory_walk *walk, struct directory_user *user_r)
{
	uint64_t user_id = 0;
	struct slice key;

	if (!directory_walk_step(walk))
		return false;
	key = walk->cursor.key;
	key = slice_from(key, key.len - sizeof(user_id));
	return row_want(walk->txn,
			store_key_take_u64(&key, &user_id) &&
				undo_user_find(walk->txn, user_id, user_r));
}

unsigned standing_holders(struct store_txn *txn, uint64_t identity,
			  uint32_t stamp, struct directory_user *first_r)
{
	struct store_key prefix = prefix_of(BY_ID, identity);
	struct directory_walk walk;
	unsigned count;

	if (stamp != 0)
		store_key_u64(&prefix, stamp);
	walk_index(&walk, txn, prefix);
	count = standing_next(&walk, first_r);
	if (count > 0)
		count += directory_walk_step(&walk);
	directory_walk_end(&walk);
	return count;
}

/* ---- changes ---- */

bool standing_drop(struct store_txn *txn, uint64_t user_id)
{
	struct store_key key = directory_number_key(user_id);
	struct store_key keys[INDEXES];
	struct standing standing;

	if (!standing_find(txn, user_id, &standing))
		return false;
	for (size_t i = index_keys(user_id, &standing, keys); i-- > 0;)
		store_del(txn, TABLE, store_key_slice(&keys[i]));
	store_del(txn, TABLE, store_key_slice(&key));
	return standing.hides_shares;
}

/* The rights in all of the user's mailboxes have changed. */
static void tell_readers(struct directory_apply *a)
{
	directory_event(a, DIRECTORY_EVENT_MANY, 0, SLICE_NONE);
}

void standing_put(struct directory_apply *a, const struct directory_user *user,
		  struct standing standing)
{
	struct store_key key = directory_number_key(user->id);
	struct store_key keys[INDEXES];
	struct standing old;

	(void)standing_find(a->txn, user->id, &old);
	/* The user's sessions check their login again. */
	if (standing_has_left(&standing) && !standing_has_left(&old))
		directory_event(a, DIRECTORY_EVENT_USER, user->id, user->name);
	if (standing_drop(a->txn, user->id) != standing.hides_shares)
		tell_readers(a);
	undo_note_name(a, user->id, user->name);
	for (size_t i = index_keys(user->id, &standing, keys); i-- > 0;)
		store_put(a->txn, TABLE, store_key_slice(&keys[i]), ROW_VERSION,
			  SLICE_NONE);
	ROW_PUT(a->txn, a->scratch, TABLE, store_key_slice(&key),
		standing_fields, standing);
}

void standing_reset(struct directory_apply *a,
		    const struct directory_user *user, uint64_t identity)
{
	if (!level_has(a->counters.feature_level, FEATURE_STANDINGS))
		return;
	standing_put(a, user, (struct standing){ .identity = identity });
}

void standing_return(struct directory_apply *a,
		     const struct directory_user *user)
{
	struct standing standing;

	if (!standing_find(a->txn, user->id, &standing))
		return;
	standing.successor = arena_slice(a->arena, standing.successor);
	standing.since_s = 0;
	standing_put(a, user, standing);
}

void standing_follow(struct directory_apply *a,
		     const struct directory_user *renamed)
{
	struct standing standing = { .state = STANDING_PRESENT };
	struct standing old;

	if (!standing_find(a->txn, renamed->id, &old))
		return;
	standing.identity = old.identity;
	standing.stamp = old.stamp;
	standing.peers = old.peers;
	standing.was_shown = slice_eq(old.successor, renamed->name);
	standing.has_left =
		!standing.was_shown && standing_has_left(&old) &&
		level_has(a->counters.feature_level, FEATURE_DORMANT);
	standing_put(a, renamed, standing);
}

uint64_t standing_verify(struct store_txn *txn,
			 const struct directory_user *user,
			 struct findings *findings)
{
	struct store_key keys[INDEXES];
	struct directory_user named;
	struct standing standing;
	struct store_value value;
	struct profile profile;
	size_t found = 0;
	size_t count;

	if (!standing_find(txn, user->id, &standing))
		return 0;
	count = index_keys(user->id, &standing, keys);
	for (size_t i = 0; i < count; i++)
		found += store_get(txn, TABLE, store_key_slice(&keys[i]),
				   &value);
	(void)profile_find(txn, user->id, &profile);
	FINDINGS_WANT(findings,
		      found == count && profile.identity == standing.identity &&
			      undo_user_find(txn, user->id, &named),
		      "an account's standing with its source is not indexed");
	return 1 + found;
}
