/*
 * The layers of a root (tree_layers.h). A layer is a document with "trees", as
 * in a root of format 1, and the names of trees that are "removed".
 */
#include "backup/tree_layers.h"

#include "base/slice_set.h"

/* ---- reading ---- */

/* `seen` has the names of the later layers. */
static bool load_layer(struct blobs *blobs, const json_t *hashes, size_t n,
		       struct slice_set *seen, struct tree_list *trees,
		       json_t *removed)
{
	struct tree_list own = { 0 };
	struct buf text = { 0 };
	json_t *layer = NULL;
	struct sha256 hash;
	const json_t *item;
	bool good;

	if (field_to_hash(json_array_get(hashes, n - 1), &hash) &&
	    blobs_load_text(blobs, &hash, &text))
		layer = tree_list_decode(&own, buf_slice(&text));
	buf_fini(&text);
	for (size_t i = 0; i < own.count; i++) {
		struct slice name = slice_str(own.at[i].name);

		own.at[i].layer = (uint8_t)n;
		if (n == 1 ? !slice_set_has(seen, name)
			   : slice_set_add(seen, name))
			tree_list_add(trees, &own.at[i]);
	}
	FIELD_EACH (json_object_get(layer, "removed"), item) {
		const char *name = json_string_value(item);

		if (name && slice_set_add(seen, slice_str(name)))
			field_set_number(removed, name, n);
	}
	good = json_is_array(json_object_get(layer, "removed"));
	json_decref(layer);
	tree_list_fini(&own);
	return good;
}

json_t *tree_layers_load(struct blobs *blobs, const json_t *hashes,
			 size_t skipped, struct tree_list *trees)
{
	size_t count = json_array_size(hashes);
	bool good = json_is_array(hashes) && count <= TREE_LAYERS_MAX;
	json_t *removed = json_object();
	struct slice_set seen = { 0 };

	for (size_t n = count; good && n > skipped; n--)
		good = load_layer(blobs, hashes, n, &seen, trees, removed);
	slice_set_fini(&seen);
	if (good) {
		tree_list_sort(trees);
		return removed;
	}
	json_decref(removed);
	tree_list_fini(trees);
	return NULL;
}

static bool has_name(struct tree_list *trees, const json_t *removed,
		     const char *name)
{
	return tree_list_find(trees, name) || json_object_get(removed, name);
}

/* A tree of a shared layer differs if it is no longer overridden. */
bool tree_layers_differ(struct blobs *blobs, const json_t *before,
			const json_t *now, struct tree_list *trees)
{
	struct tree_list old = { 0 };
	json_t *old_removed;
	json_t *removed;
	size_t shared = 0;
	bool good;

	while (json_equal(json_array_get(before, shared),
			  json_array_get(now, shared)))
		shared++;
	if (shared == 0)
		return false;
	old_removed = tree_layers_load(blobs, before, shared, &old);
	removed = tree_layers_load(blobs, now, shared, trees);
	good = old_removed && removed;
	for (size_t i = 0; good && i < old.count; i++)
		good = has_name(trees, removed, old.at[i].name);
	FIELD_EACH_KEY (old_removed, it)
		good = good &&
		       has_name(trees, removed, json_object_iter_key(it));
	if (!good)
		tree_list_fini(trees);
	json_decref(old_removed);
	json_decref(removed);
	tree_list_fini(&old);
	return good;
}

/* ---- writing ---- */

/* The blob has the other fields. */
static bool is_equal(const struct tree_entry *a, const struct tree_entry *b,
		     bool with_watches)
{
	return sha256_eq(&a->blob, &b->blob) &&
	       memcmp(&a->stamp, &b->stamp, sizeof(a->stamp)) == 0 &&
	       (!with_watches || slice_eq(a->watch, b->watch));
}

void tree_layers_compare(struct tree_list *before, struct tree_list *now,
			 bool with_watches, json_t *removed)
{
	for (size_t i = 0; i < now->count; i++) {
		struct tree_entry *entry = &now->at[i];
		const struct tree_entry *old =
			tree_list_find(before, entry->name);

		entry->layer = old && is_equal(old, entry, with_watches)
				       ? old->layer
				       : 0;
		json_object_del(removed, entry->name);
	}
	for (size_t i = 0; i < before->count; i++)
		if (!tree_list_find(now, before->at[i].name))
			field_set_number(removed, before->at[i].name, 0);
}

json_t *tree_layers_put(struct blobs *blobs, const json_t *others,
			struct tree_list *trees)
{
	struct buf text = { 0 };
	json_t *hash;

	tree_list_sort(trees);
	tree_list_encode(trees, others, true, &text);
	/* It may fit without the stamps. */
	if (text.len > BACKUP_DOCUMENT_MAX) {
		buf_clear(&text);
		tree_list_encode(trees, others, false, &text);
	}
	hash = blobs_put_text(blobs, buf_slice(&text));
	buf_fini(&text);
	return hash;
}

/*
 * The number of the new layer, which takes in all from there on. 0: nothing has
 * changed. As sizes halve, a tree is written again a logarithmic number of
 * times.
 */
static size_t choose_layer(size_t count, const struct tree_list *trees,
			   json_t *removed)
{
	size_t sizes[TREE_LAYERS_MAX + 1] = { 0 };
	size_t size;

	for (size_t i = 0; i < trees->count; i++)
		sizes[trees->at[i].layer]++;
	FIELD_EACH_KEY (removed, it)
		sizes[json_integer_value(json_object_iter_value(it))]++;
	size = sizes[0];
	if (size == 0)
		return 0;
	while (count == TREE_LAYERS_MAX ||
	       (count > 0 && sizes[count] <= 2 * size))
		size += sizes[count--];
	return count + 1;
}

size_t tree_layers_store(struct blobs *blobs, json_t *hashes,
			 struct tree_list *trees, json_t *removed)
{
	size_t n = choose_layer(json_array_size(hashes), trees, removed);
	struct tree_list own = { 0 };
	json_t *names;
	json_t *layer;

	if (n == 0)
		return 0;
	if (n == 1)
		json_object_clear(removed);
	for (size_t i = 0; i < trees->count; i++) {
		struct tree_entry entry = trees->at[i];

		if (entry.layer != 0 && entry.layer < n)
			continue;
		trees->at[i].layer = (uint8_t)n;
		entry.watch = SLICE_NONE;
		tree_list_add(&own, &entry);
	}
	names = json_array();
	FIELD_EACH_KEY (removed, it) {
		json_t *number = json_object_iter_value(it);
		size_t was = (size_t)json_integer_value(number);

		if (was != 0 && was < n)
			continue;
		json_integer_set(number, (json_int_t)n);
		field_append(names, json_object_iter_key(it));
	}
	while (json_array_size(hashes) >= n)
		json_array_remove(hashes, n - 1);
	layer = FIELDS("removed", names);
	field_append(hashes, tree_layers_put(blobs, layer, &own));
	json_decref(layer);
	tree_list_fini(&own);
	return n;
}
