/*
 * Checks of snapshots (check.h).
 */
#include "backup/check.h"

#include <inttypes.h>

#include "backup/stored.h"

bool check_blob(struct blobs *blobs, const struct blob *blob)
{
	uint8_t *marks = blob_marks(blob);

	if (!(*marks & (CHECK_GOOD | CHECK_BAD)))
		*marks |= blob_read(blobs, blob, NULL, NULL) ? CHECK_GOOD
							     : CHECK_BAD;
	return (*marks & CHECK_GOOD) != 0;
}

static bool find_body(struct blobs *blobs, const struct row *row,
		      struct blob *blob_r)
{
	if (!blob_find(blobs, &row->hash, blob_r))
		return false;
	*blob_marks(blob_r) |= CHECK_USED;
	return blob_r->entry.size == row->size;
}

bool check_body(struct blobs *blobs, const struct row *row, struct blob *blob_r)
{
	return find_body(blobs, row, blob_r) && check_blob(blobs, blob_r);
}

/* Its marks; NULL: it is missing or damaged. */
static uint8_t *mark_document(struct check *check, const struct sha256 *hash)
{
	struct blobs *blobs = &check->archive->blobs;
	struct blob blob;

	if (!blob_find(blobs, hash, &blob))
		return NULL;
	*blob_marks(&blob) |= CHECK_USED | CHECK_DOCUMENT;
	return check_blob(blobs, &blob) ? blob_marks(&blob) : NULL;
}

static bool check_document(struct check *check, const json_t *hash)
{
	struct sha256 name;

	return field_to_hash(hash, &name) && mark_document(check, &name);
}

/* Items are hashes, or objects with one. */
static bool check_documents(struct check *check, const json_t *items)
{
	const json_t *item;
	bool good = json_is_array(items);

	FIELD_EACH (items, item)
		if (!check_document(check,
				    json_is_object(item)
					    ? json_object_get(item, "blob")
					    : item))
			good = false;
	return good;
}

static uint64_t count_messages(struct check *check, const json_t *record)
{
	struct blobs *blobs = &check->archive->blobs;
	struct stored *stored =
		stored_begin(blobs, json_object_get(record, "mail"));
	const struct row *row;
	uint64_t count = 0;
	struct blob blob;

	stored->reads_bodies = check->reads;
	while ((row = stored_next(stored))) {
		count += check->reads ? check_body(blobs, row, &blob)
				      : find_body(blobs, row, &blob);
		progress_add(&check->progress, 1, "checking");
	}
	stored_end(&stored);
	return count;
}

bool check_mailbox(struct check *check, const json_t *record)
{
	const json_t *mail = json_object_get(record, "mail");
	uint64_t expected = field_number(mail, "messages");
	bool has_pages = check_documents(check, json_object_get(mail, "pages"));
	bool has_rows = check_documents(check, json_object_get(mail, "rows"));
	uint64_t found = count_messages(check, record);

	if (has_pages && has_rows && found == expected)
		return true;
	return tell("snapshot %s: %s is damaged or incomplete: %" PRIu64
		    " of %" PRIu64 " messages can be read",
		    check->snapshot, field_string(record, "name"), found,
		    expected);
}

json_t *check_get_tree(struct check *check, const struct tree_entry *entry)
{
	json_t *tree = archive_tree(check->archive, entry);

	if (!tree)
		(void)tell("snapshot %s: all of %s is missing or damaged",
			   check->snapshot, entry->name);
	return tree;
}

static void add_hashes(const json_t *items, struct buf *hashes)
{
	struct sha256 hash;
	const json_t *item;

	FIELD_EACH (items, item)
		if (field_to_hash(json_is_object(item)
					  ? json_object_get(item, "blob")
					  : item,
				  &hash))
			buf_add(hashes, &hash, sizeof(hash));
}

/* The pages and rows of a tree lie in the packs of many snapshots. */
static void expect_documents(struct blobs *blobs, const json_t *tree)
{
	struct buf hashes = { 0 };
	const json_t *record;

	FIELD_EACH (json_object_get(tree, "mailboxes"), record) {
		const json_t *mail = json_object_get(record, "mail");

		add_hashes(json_object_get(mail, "pages"), &hashes);
		add_hashes(json_object_get(mail, "rows"), &hashes);
	}
	(void)blobs_expect(blobs, (const void *)hashes.data,
			   hashes.len / sizeof(struct sha256));
	buf_fini(&hashes);
}

bool check_tree(struct check *check, const struct tree_entry *entry)
{
	uint8_t *marks = mark_document(check, &entry->blob);
	const json_t *record;
	json_t *tree;
	bool good;

	if (marks && (*marks & CHECK_WHOLE))
		return true;
	tree = check_get_tree(check, entry);
	good = tree != NULL;
	expect_documents(&check->archive->blobs, tree);
	FIELD_EACH (json_object_get(tree, "mailboxes"), record)
		if (!check_mailbox(check, record))
			good = false;
	json_decref(tree);
	if (good && marks)
		*marks |= CHECK_WHOLE;
	return good;
}

/* The root. Trees that have passed in the last snapshot may be left out. */
static json_t *read_root(struct check *check, const char *name,
			 struct tree_list *trees)
{
	json_t *root = archive_bare_root(check->archive, name, trees);
	const json_t *layers = json_object_get(root, "layers");
	json_t *passed = json_array();

	for (size_t i = 0; i < check->layer_count; i++)
		field_append(passed, field_of_hash(&check->layers[i]));
	check->layer_count = 0;
	if (layers && !tree_layers_differ(&check->archive->blobs, passed,
					  layers, trees)) {
		json_decref(root);
		root = archive_root(check->archive, name, trees);
	}
	json_decref(passed);
	return root;
}

static void note_passed(struct check *check, const json_t *layers)
{
	const json_t *hash;

	FIELD_EACH (layers, hash)
		if (!field_to_hash(hash, &check->layers[hash_at]))
			return;
	check->layer_count = json_array_size(layers);
}

/* They are only a hint (take_watches.h), so a snapshot is whole without. */
static void mark_watches(struct check *check, const json_t *root)
{
	const json_t *hashes;

	FIELD_EACH (json_object_get(root, "watches"), hashes)
		(void)check_documents(check, hashes);
}

bool check_snapshot(struct check *check, const char *name)
{
	struct tree_list trees = { 0 };
	json_t *root = read_root(check, name, &trees);
	const json_t *layers = json_object_get(root, "layers");
	json_t *summary;
	bool good;

	if (!root)
		return false;
	check->snapshot = name;
	summary = archive_summary(check->archive, name);
	check->progress.done = 0;
	check->progress.all = field_number(summary, "messages");
	good = check_document(check, json_object_get(summary, "root")) &&
	       (!layers || check_documents(check, layers)) &&
	       check_documents(check, json_object_get(root, "before")) &&
	       check_documents(check, json_object_get(root, "after"));
	if (!good)
		(void)tell("snapshot %s: the cluster's settings or foreign "
			   "mailboxes are missing or damaged",
			   name);
	mark_watches(check, root);
	for (size_t i = 0; i < trees.count; i++)
		if (!check_tree(check, &trees.at[i]))
			good = false;
	if (good)
		note_passed(check, layers);
	tree_list_fini(&trees);
	json_decref(summary);
	json_decref(root);
	return good;
}

struct copy {
	struct blobs *blobs;
	enum blob_kind kind;
};

static void copy_bytes(void *arg, struct slice bytes)
{
	const struct copy *copy = arg;

	blobs_add(copy->blobs, copy->kind, bytes);
}

bool check_copy_blob(struct blobs *blobs, const struct blob *blob)
{
	struct copy copy = { blobs, BLOB_BODY };

	/* A backup has not marked the documents. */
	if ((*blob_marks(blob) & CHECK_DOCUMENT) ||
	    (blobs->adds && !blob->pack->only_bodies))
		copy.kind = BLOB_DOCUMENT;
	blobs_begin(blobs, copy.kind);
	if (!blob_read(blobs, blob, copy_bytes, &copy))
		return false;
	blobs_end_copy(blobs, copy.kind, blob);
	return true;
}
