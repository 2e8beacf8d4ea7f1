/*
 * The rows about objects (objects_row.h), and the queries that read them
 * (mailgroup_objects.h).
 */
#include "cluster/mailgroup/objects/objects_row.h"

#include "cluster/mailgroup/objects/objects_command.h"
#include "store/tables/check.h"

#define TOTALS_KEY slice_str("objects")
#define ID_KEY_SIZE (sizeof(uint64_t) + OBJECT_RANDOM_SIZE)

/* ---- keys ---- */

static void add_id(struct store_key *key, const struct object_id *id)
{
	store_key_u64(key, id->owner);
	store_key_raw(key, slice_of(id->random, sizeof(id->random)));
}

/* The id must be all of `key`. */
static bool take_id(struct store_txn *txn, struct slice key,
		    struct object_id *id_r)
{
	if (!row_want(txn, key.len == ID_KEY_SIZE &&
				   store_key_take_u64(&key, &id_r->owner)))
		return false;
	memcpy(id_r->random, key.data, sizeof(id_r->random));
	return true;
}

static struct store_key object_key(const struct object_id *id)
{
	struct store_key key;

	store_key_init(&key);
	add_id(&key, id);
	return key;
}

static struct store_key dead_key(const struct mailgroup_object *object)
{
	struct store_key key = mailgroup_number_key(object->dead_since_ms);

	add_id(&key, &object->id);
	return key;
}

static struct store_key packed_key(const struct object_id *id, uint64_t offset)
{
	struct store_key key = object_key(id);

	store_key_u64(&key, offset);
	return key;
}

/* ---- totals ---- */

static void totals_fields(struct codec *codec,
			  struct mailgroup_object_totals *totals)
{
	codec_var64(codec, &totals->objects);
	codec_var64(codec, &totals->bytes);
	codec_var64(codec, &totals->live_bytes);
	codec_var64(codec, &totals->live_bodies);
	codec_var64(codec, &totals->forgets);
}

struct mailgroup_object_totals mailgroup_object_totals(struct store_txn *txn)
{
	struct mailgroup_object_totals totals = { 0 };

	return ROW_GET(txn, MAILGROUP_TABLE_TIME, TOTALS_KEY, totals_fields,
		       &totals)
		       ? totals
		       : (struct mailgroup_object_totals){ 0 };
}

static void totals_put(struct mailgroup_apply *a,
		       struct mailgroup_object_totals totals)
{
	ROW_PUT(a->txn, a->scratch, MAILGROUP_TABLE_TIME, TOTALS_KEY,
		totals_fields, totals);
}

void object_row_count_forgets(struct mailgroup_apply *a, uint64_t count)
{
	struct mailgroup_object_totals totals = mailgroup_object_totals(a->txn);

	if (totals.objects == 0 && totals.forgets == 0)
		return;
	totals.forgets += count;
	totals_put(a, totals);
}

/* ---- objects ---- */

static void object_fields(struct codec *codec, struct mailgroup_object *object)
{
	codec_u64(codec, &object->key);
	codec_var64(codec, &object->size);
	codec_var64(codec, &object->live_bytes);
	codec_var64(codec, &object->live_bodies);
	codec_var64(codec, &object->dead_since_ms);
}

bool mailgroup_object_find(struct store_txn *txn, const struct object_id *id,
			   struct mailgroup_object *object_r)
{
	struct store_key key = object_key(id);

	*object_r = (struct mailgroup_object){ .id = *id };
	return ROW_GET(txn, MAILGROUP_TABLE_OBJECT, store_key_slice(&key),
		       object_fields, object_r);
}

bool mailgroup_object_next(struct store_txn *txn, const struct object_id *after,
			   struct mailgroup_object *object_r)
{
	const struct store_key from = object_key(after);
	struct store_key to = { 0 };
	struct store_cursor cursor;
	struct object_id id;
	bool found;

	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_OBJECT);
	found = store_cursor_seek(&cursor, store_key_slice(&from));
	if (found && slice_eq(cursor.key, store_key_slice(&from)))
		found = store_cursor_next(&cursor);
	found = found && take_id(txn, cursor.key, &id);
	store_cursor_fini(&cursor);
	if (found)
		to = object_key(&id);
	store_check_range(txn, MAILGROUP_TABLE_OBJECT, ID_KEY_SIZE,
			  store_key_slice(&from), store_key_slice(&to));
	return found && mailgroup_object_find(txn, &id, object_r);
}

/* Takes the stored object out of `totals` and off the list of dead ones. */
static void uncount(struct store_txn *txn, const struct mailgroup_object *old,
		    struct mailgroup_object_totals *totals)
{
	struct store_key key = dead_key(old);

	totals->objects--;
	totals->bytes -= old->size;
	totals->live_bytes -= old->live_bytes;
	totals->live_bodies -= old->live_bodies;
	if (old->live_bodies == 0)
		store_del(txn, MAILGROUP_TABLE_OBJECT_DEAD,
			  store_key_slice(&key));
}

void object_row_put(struct mailgroup_apply *a,
		    const struct mailgroup_object *object)
{
	struct mailgroup_object_totals totals = mailgroup_object_totals(a->txn);
	struct store_key key = object_key(&object->id);
	struct mailgroup_object row;

	if (mailgroup_object_find(a->txn, &object->id, &row))
		uncount(a->txn, &row, &totals);
	row = *object;
	totals.objects++;
	totals.bytes += row.size;
	totals.live_bytes += row.live_bytes;
	totals.live_bodies += row.live_bodies;
	totals_put(a, totals);
	ROW_PUT(a->txn, a->scratch, MAILGROUP_TABLE_OBJECT,
		store_key_slice(&key), object_fields, row);
	key = dead_key(&row);
	if (row.live_bodies == 0)
		mailgroup_mark(a->txn, MAILGROUP_TABLE_OBJECT_DEAD, &key);
}

void object_row_delete(struct mailgroup_apply *a,
		       const struct mailgroup_object *object)
{
	struct mailgroup_object_totals totals = mailgroup_object_totals(a->txn);
	struct store_key key = object_key(&object->id);

	uncount(a->txn, object, &totals);
	totals.forgets++;
	totals_put(a, totals);
	store_del(a->txn, MAILGROUP_TABLE_OBJECT, store_key_slice(&key));
}

bool object_row_oldest_dead(struct store_txn *txn,
			    struct mailgroup_object *object_r)
{
	struct store_cursor cursor;
	struct object_id id;
	uint64_t since_ms = 0;
	bool found;

	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_OBJECT_DEAD);
	found = store_cursor_seek(&cursor, SLICE_NONE);
	if (found) {
		struct slice key = cursor.key;

		found = row_want(txn, store_key_take_u64(&key, &since_ms)) &&
			take_id(txn, key, &id);
	}
	store_cursor_fini(&cursor);
	return found &&
	       row_want(txn, mailgroup_object_find(txn, &id, object_r) &&
				     object_r->live_bodies == 0 &&
				     object_r->dead_since_ms == since_ms);
}

bool object_row_is_listed_dead(struct store_txn *txn,
			       const struct mailgroup_object *object)
{
	struct store_key key = dead_key(object);
	struct store_value value;

	return store_get(txn, MAILGROUP_TABLE_OBJECT_DEAD,
			 store_key_slice(&key), &value);
}

/* ---- places ---- */

static void place_fields(struct codec *codec, struct mailgroup_place *place)
{
	object_id_fields(codec, &place->object);
	codec_var64(codec, &place->offset);
	codec_var64(codec, &place->length);
	codec_var64(codec, &place->head);
}

static void packed_fields(struct codec *codec, struct mailgroup_place *place)
{
	codec_hash(codec, &place->hash);
	codec_var64(codec, &place->length);
}

static bool has_places(struct store_txn *txn)
{
	return store_count(txn, MAILGROUP_TABLE_PLACE) > 0;
}

bool mailgroup_place_find(struct store_txn *txn, const struct sha256 *hash,
			  struct mailgroup_place *place_r)
{
	*place_r = (struct mailgroup_place){ .hash = *hash };
	return has_places(txn) &&
	       ROW_GET(txn, MAILGROUP_TABLE_PLACE, sha256_slice(&place_r->hash),
		       place_fields, place_r);
}

bool mailgroup_is_placed(struct store_txn *txn, const struct sha256 *hash)
{
	struct mailgroup_place place;
	struct store_key key;

	if (!mailgroup_place_find(txn, hash, &place))
		return false;
	key = packed_key(&place.object, place.offset);
	return row_want(txn,
			ROW_GET(txn, MAILGROUP_TABLE_PACKED,
				store_key_slice(&key), packed_fields, &place) &&
				sha256_eq(&place.hash, hash));
}

bool mailgroup_place_next(struct store_txn *txn, const struct object_id *id,
			  uint64_t offset, struct mailgroup_place *place_r)
{
	const struct store_key prefix = object_key(id);
	const struct store_key from = packed_key(id, offset);
	struct store_cursor cursor;
	bool found;

	*place_r = (struct mailgroup_place){ .object = *id };
	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_PACKED);
	store_cursor_bound(&cursor, store_key_slice(&prefix));
	found = store_cursor_seek(&cursor, store_key_slice(&from)) &&
		store_cursor_in(&cursor, store_key_slice(&prefix)) &&
		ROW_READ(txn, &cursor.value, packed_fields, place_r);
	if (found) {
		struct slice key = slice_from(cursor.key, prefix.len);

		found = row_want(txn,
				 store_key_take_u64(&key, &place_r->offset));
	}
	store_cursor_fini(&cursor);
	return found;
}

void place_rows_put(struct mailgroup_apply *a,
		    const struct mailgroup_place *place)
{
	struct store_key key = packed_key(&place->object, place->offset);

	ROW_PUT(a->txn, a->scratch, MAILGROUP_TABLE_PLACE,
		sha256_slice(&place->hash), place_fields, *place);
	ROW_PUT(a->txn, a->scratch, MAILGROUP_TABLE_PACKED,
		store_key_slice(&key), packed_fields, *place);
}

void place_rows_delete(struct mailgroup_apply *a,
		       const struct mailgroup_place *place)
{
	struct store_key key = packed_key(&place->object, place->offset);

	store_del(a->txn, MAILGROUP_TABLE_PLACE, sha256_slice(&place->hash));
	store_del(a->txn, MAILGROUP_TABLE_PACKED, store_key_slice(&key));
}

/* ---- walks ---- */

void mailgroup_if_local(void *filter, const struct sha256 *hash,
			uint64_t mailbox, uint32_t uid)
{
	const struct mailgroup_local_filter *to = filter;

	if (!mailgroup_is_placed(to->txn, hash))
		to->each(to->arg, hash, mailbox, uid);
}

bool mailgroup_local_bodies(struct store_txn *txn,
			    struct mailgroup_body_position *position,
			    unsigned rows, mailgroup_body *each, void *arg)
{
	struct mailgroup_local_filter filter = { txn, each, arg };

	return mailgroup_bodies(txn, position, rows, mailgroup_if_local,
				&filter);
}
