/*
 * The trees of a snapshot (tree_list.h).
 */
#include "backup/tree_list.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/array.h"
#include "base/text/base64.h"
#include "base/compare.h"
#include "base/mem.h"
#include "base/panic.h"
#include "backup/json_split.h"

static void forget_orders(struct tree_list *list)
{
	for (size_t i = 0; i < TREE_ORDERS; i++) {
		mem_free(list->sorted[i]);
		list->sorted[i] = NULL;
	}
}

void tree_list_fini(struct tree_list *list)
{
	forget_orders(list);
	mem_free(list->at);
	arena_fini(&list->names);
	*list = (struct tree_list){ 0 };
}

void tree_list_add(struct tree_list *list, const struct tree_entry *entry)
{
	struct tree_entry *copy;

	for (size_t i = 0; i < TREE_ORDERS; i++)
		MUST(!list->sorted[i]);
	ARRAY_RESERVE(list->at, list->room, list->count + 1);
	copy = &list->at[list->count++];
	*copy = *entry;
	copy->name = arena_printf(&list->names, "%s", entry->name);
	copy->user = arena_printf(&list->names, "%s", entry->user);
	if (entry->watch.len > 0)
		copy->watch = arena_slice(&list->names, entry->watch);
}

void tree_list_copy_watch(struct tree_list *list,
			  const struct tree_entry *entry,
			  const struct tree_entry *from)
{
	struct tree_entry *own = &list->at[entry - list->at];

	own->is_doubted = from->is_doubted;
	own->mailboxes = from->mailboxes;
	if (from->watch.len == 0)
		own->watch = SLICE_NONE;
	else if (!slice_eq(own->watch, from->watch))
		own->watch = arena_slice(&list->names, from->watch);
}

/* ---- moving entries ---- */

static int as_stored(const void *a, const void *b)
{
	const struct tree_entry *left = a;
	const struct tree_entry *right = b;
	int order = !*left->user - !*right->user;

	if (order == 0)
		order = strcmp(left->user, right->user);
	return order != 0 ? order : strcmp(left->name, right->name);
}

void tree_list_sort(struct tree_list *list)
{
	forget_orders(list);
	if (list->count > 0)
		qsort(list->at, list->count, sizeof(*list->at), as_stored);
}

static void free_unused_names(struct tree_list *list)
{
	struct tree_list copy = { 0 };

	for (size_t i = 0; i < list->count; i++)
		tree_list_add(&copy, &list->at[i]);
	tree_list_fini(list);
	*list = copy;
}

void tree_list_take(struct tree_list *list,
		    bool (*selects)(void *arg, const struct tree_entry *entry),
		    void *arg, struct tree_list *to)
{
	size_t kept = 0;

	forget_orders(list);
	for (size_t i = 0; i < list->count; i++)
		if (selects(arg, &list->at[i]))
			tree_list_add(to, &list->at[i]);
		else
			list->at[kept++] = list->at[i];
	list->taken += list->count - kept;
	list->count = kept;
	if (list->taken > list->count)
		free_unused_names(list);
}

static bool is_last_of_name(struct tree_list *list, size_t n)
{
	return tree_list_find(list, list->at[n].name) == &list->at[n];
}

void tree_list_join(struct tree_list *list, struct tree_list *more)
{
	bool as_it_is = list->count == 0;

	for (size_t i = 0; as_it_is && i < more->count; i++)
		as_it_is = is_last_of_name(more, i);
	if (as_it_is) {
		tree_list_fini(list);
		*list = *more;
		*more = (struct tree_list){ 0 };
		return;
	}
	forget_orders(list);
	for (size_t i = 0; i < more->count; i++)
		if (is_last_of_name(more, i))
			tree_list_add(list, &more->at[i]);
	tree_list_fini(more);
}

/* ---- searching ---- */

static const struct tree_entry *entry_of(const void *item)
{
	return *(const struct tree_entry *const *)item;
}

static int by_name(const void *a, const void *b)
{
	return strcmp(entry_of(a)->name, entry_of(b)->name);
}

static int by_user(const void *a, const void *b)
{
	return strcmp(entry_of(a)->user, entry_of(b)->user);
}

static int by_id(const void *a, const void *b)
{
	return compare_u64(&entry_of(a)->id, &entry_of(b)->id);
}

static int (*const comparisons[TREE_ORDERS])(const void *, const void *) = {
	[TREE_BY_NAME] = by_name,
	[TREE_BY_USER] = by_user,
	[TREE_BY_ID] = by_id,
};

static const struct tree_entry *find(struct tree_list *list,
				     enum tree_order order,
				     const struct tree_entry *key)
{
	const size_t size = sizeof(const struct tree_entry *);
	const struct tree_entry **all = list->sorted[order];
	const struct tree_entry **match;
	const struct tree_entry *last;

	if (!all) {
		all = list->sorted[order] = mem_zalloc(list->count + 1, size);
		for (size_t i = 0; i < list->count; i++)
			all[i] = &list->at[i];
		qsort(all, list->count, size, comparisons[order]);
	}
	match = bsearch(&key, all, list->count, size, comparisons[order]);
	if (!match)
		return NULL;
	while (match > all && comparisons[order](&key, match - 1) == 0)
		match--;
	for (last = *match; *match && comparisons[order](&key, match) == 0;
	     match++)
		if (*match > last)
			last = *match;
	return last;
}

const struct tree_entry *tree_list_find(struct tree_list *list,
					const char *name)
{
	return find(list, TREE_BY_NAME, &(struct tree_entry){ .name = name });
}

const struct tree_entry *tree_list_find_user(struct tree_list *list,
					     const char *user)
{
	if (!*user)
		return NULL;
	return find(list, TREE_BY_USER, &(struct tree_entry){ .user = user });
}

const struct tree_entry *tree_list_find_id(struct tree_list *list, uint64_t id)
{
	if (id == 0)
		return NULL;
	return find(list, TREE_BY_ID, &(struct tree_entry){ .id = id });
}

/* ---- decoding ---- */

struct decoder {
	struct buf name;
	struct buf user;
	struct buf hex;
	struct buf bytes;
};

static bool decode_hex(struct decoder *decoder, struct slice value,
		       uint8_t *out, size_t size)
{
	buf_clear(&decoder->bytes);
	if (hex_decode(slice_str(split_string(value, &decoder->hex)),
		       &decoder->bytes) ||
	    decoder->bytes.len != size)
		return false;
	memcpy(out, decoder->bytes.data, size);
	return true;
}

/* A malformed hash stays zero, so the tree is reported as missing. */
static bool decode_entry(struct decoder *decoder, const struct split *member,
			 struct tree_list *list)
{
	struct split split = split_of(member->value);
	struct tree_entry entry = {
		.name = split_string(member->key, &decoder->name),
		.user = "",
	};

	while (split_next(&split))
		if (split_key_is(&split, "blob"))
			(void)decode_hex(decoder, split.value,
					 entry.blob.octets, SHA256_SIZE);
		else if (split_key_is(&split, "user"))
			entry.user = split_string(split.value, &decoder->user);
		else if (split_key_is(&split, "id"))
			entry.id = split_number(split.value);
		else if (split_key_is(&split, "messages"))
			entry.messages = split_number(split.value);
		else if (split_key_is(&split, "stamp"))
			entry.stamp.is_set =
				decode_hex(decoder, split.value,
					   entry.stamp.bytes, TREE_STAMP_SIZE);
	tree_list_add(list, &entry);
	return split.complete;
}

json_t *tree_list_decode(struct tree_list *list, struct slice text)
{
	struct slice trees = split_find(text, "trees");
	struct split split = split_of(trees);
	struct decoder decoder = { 0 };
	struct buf rest = { 0 };
	json_t *root = NULL;

	if (trees.len == 0 && split_find(text, "layers").len > 0)
		return field_parse(text);
	while (split_next(&split))
		if (!decode_entry(&decoder, &split, list))
			break;
	if (split.complete) {
		size_t start = (size_t)(trees.data - text.data);

		buf_add_slice(&rest, slice_first(text, start));
		buf_add_str(&rest, "null");
		buf_add_slice(&rest, slice_from(text, start + trees.len));
		root = field_parse(buf_slice(&rest));
		json_object_del(root, "trees");
	}
	if (!root)
		tree_list_fini(list);
	buf_fini(&rest);
	buf_fini(&decoder.name);
	buf_fini(&decoder.user);
	buf_fini(&decoder.hex);
	buf_fini(&decoder.bytes);
	return root;
}

/* ---- encoding ---- */

static void encode_string(const char *text, struct buf *out)
{
	buf_add_octet(out, '"');
	for (const uint8_t *at = (const uint8_t *)text; *at; at++)
		if (*at < ' ' || *at == '"' || *at == '\\')
			buf_printf(out, "\\u%04x", *at);
		else
			buf_add_octet(out, *at);
	buf_add_octet(out, '"');
}

static void encode_entry(const struct tree_entry *entry, bool with_stamp,
			 struct buf *out)
{
	encode_string(entry->name, out);
	buf_add_str(out, ":{\"blob\":\"");
	hex_encode(sha256_slice(&entry->blob), out);
	if (with_stamp && entry->stamp.is_set) {
		buf_add_str(out, "\",\"stamp\":\"");
		hex_encode(slice_of(entry->stamp.bytes, TREE_STAMP_SIZE), out);
	}
	buf_add_octet(out, '"');
	if (*entry->user) {
		buf_add_str(out, ",\"user\":");
		encode_string(entry->user, out);
		buf_printf(out, ",\"id\":%" PRId64, (int64_t)entry->id);
	}
	buf_printf(out, ",\"messages\":%" PRId64 "}", (int64_t)entry->messages);
}

void tree_list_encode(struct tree_list *list, const json_t *root,
		      bool with_stamps, struct buf *out)
{
	const char *comma = "";

	field_dump(root, out);
	out->len--; /* the closing brace */
	buf_printf(out, "%s\"trees\":{", json_object_size(root) ? "," : "");
	for (size_t i = 0; i < list->count; i++) {
		if (!is_last_of_name(list, i))
			continue;
		buf_add_str(out, comma);
		encode_entry(&list->at[i], with_stamps, out);
		comma = ",";
	}
	buf_add_str(out, "}}\n");
}
