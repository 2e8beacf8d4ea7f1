/*
 * The stored watches (take_watches.h). A document is
 *
 *   {"byte_order":NUMBER, "trees":{NAME:[MAILBOXES,BASE64]...}}
 */
#include "cmd/backup/take/take_watches.h"

#include "base/fault.h"
#include "base/text/base64.h"
#include "cmd/backup/take/take_feed.h"

#define PIECE_BYTES (4u << 20) /* of the watches in one document */

/* A watch has its numbers as the machine stores them. */
static uint64_t byte_order(void)
{
	return __BYTE_ORDER__;
}

static void store_piece(struct blobs *blobs, json_t *trees, json_t *hashes)
{
	json_t *piece =
		FIELDS("byte_order", byte_order(), "trees", json_incref(trees));

	if (json_object_size(trees) > 0)
		field_append(hashes, blobs_put(blobs, piece));
	json_decref(piece);
	json_object_clear(trees);
}

void watches_store(struct blobs *blobs, json_t *watches, size_t n,
		   const struct tree_list *trees)
{
	json_t *hashes = json_array();
	json_t *some = json_object();
	struct buf text = { 0 };
	size_t bytes = 0;

	for (size_t i = 0; i < trees->count; i++) {
		const struct tree_entry *entry = &trees->at[i];

		if (entry->layer != n || entry->watch.len == 0)
			continue;
		buf_clear(&text);
		base64_encode(entry->watch, &text);
		field_set(some, entry->name,
			  json_pack("[I, s]", (json_int_t)entry->mailboxes,
				    buf_cstr(&text)));
		bytes += entry->watch.len;
		if (bytes >= TUNED(backup_watch_bytes, PIECE_BYTES)) {
			store_piece(blobs, some, hashes);
			bytes = 0;
		}
	}
	store_piece(blobs, some, hashes);
	while (json_array_size(watches) >= n)
		json_array_remove(watches, n - 1);
	field_append(watches, hashes);
	json_decref(some);
	buf_fini(&text);
}

/* A later layer may have overridden the entry. */
static void load_watch(struct tree_list *trees, size_t n, const char *name,
		       const json_t *value)
{
	const struct tree_entry *entry = tree_list_find(trees, name);
	struct tree_entry from = { 0 };
	struct buf bytes = { 0 };

	if (entry && entry->layer == n &&
	    !base64_decode(field_slice(json_array_get(value, 1)), &bytes)) {
		from.mailboxes =
			(uint32_t)json_integer_value(json_array_get(value, 0));
		from.watch = buf_slice(&bytes);
		if (feed_is_watch(&from))
			tree_list_copy_watch(trees, entry, &from);
	}
	buf_fini(&bytes);
}

static bool load_piece(struct blobs *blobs, const json_t *hash, size_t n,
		       struct tree_list *trees)
{
	json_t *piece = blobs_get(blobs, hash);
	json_t *some = json_object_get(piece, "trees");
	bool good = field_number(piece, "byte_order") == byte_order();

	FIELD_EACH_KEY (some, it)
		if (good)
			load_watch(trees, n, json_object_iter_key(it),
				   json_object_iter_value(it));
	json_decref(piece);
	return good;
}

json_t *watches_load(struct blobs *blobs, const json_t *root,
		     struct tree_list *trees)
{
	size_t count = json_array_size(json_object_get(root, "layers"));
	const json_t *stored = json_object_get(root, "watches");
	json_t *watches = json_array();

	for (size_t n = 1; n <= count; n++) {
		json_t *hashes = json_array();
		json_t *hash;

		FIELD_EACH (json_array_get(stored, n - 1), hash)
			if (load_piece(blobs, hash, n, trees))
				json_array_append(hashes, hash);
		field_append(watches, hashes);
	}
	return watches;
}
