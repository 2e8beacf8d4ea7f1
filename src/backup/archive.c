/*
 * What backups in a directory and in a bucket have in common (archive.h).
 */
#include "backup/archive.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "backup/archive_private.h"
#include "backup/bucket/ledger.h"
#include "backup/dates.h"
#include "backup/moment.h"
#include "backup/tell.h"
#include "backup/tree_layers.h"
#include "cmd/ctl_command.h"
#include "io/clock.h"
#include "io/key_file.h"
#include "io/s3/s3.h"
#include "server/admin/backup/fields.h"

/* ---- opening ---- */

static struct storage *open_storage(const char *path,
				    const struct ctl_invocation *line)
{
	const char *credentials = line->options[OPT_CREDENTIALS];
	const char *ca = line->options[OPT_CA_FILE];
	struct storage *storage;

	if (!s3_is_url(path) && !credentials && !ca)
		return storage_open_directory(path);
	if (!s3_is_url(path)) {
		(void)tell("%s is a directory, but --credentials and --ca-file "
			   "are for an address such as https://host/bucket",
			   path);
		return NULL;
	}
	storage = storage_open_bucket(path, credentials, ca);
	if (storage && !line->options[OPT_KEY_FILE]) {
		(void)tell("a backup in a bucket is always encrypted; give its "
			   "key with --key-file");
		storage_close(&storage);
	}
	return storage;
}

static struct cipher *read_key(const char *path)
{
	struct buf why = { 0 };
	struct cipher *cipher = key_file_read_one(CIPHER_BACKUP, path, &why);

	if (!cipher)
		tell("%s", buf_cstr(&why));
	buf_fini(&why);
	return cipher;
}

bool archive_open(struct archive *archive, const struct ctl *ctl,
		  const char *path, const struct ctl_invocation *line,
		  enum archive_use use)
{
	const char *key_file = line->options[OPT_KEY_FILE];

	*archive = (struct archive){
		.ctl = ctl, .path = path, .complete = true, .lock = -1
	};
	archive->listed_ms = clock_mono_ms(io_clock());
	archive->stays_open = line->options[OPT_EVERY] != NULL;
	/* This counts for a new directory. */
	archive->is_layered = archive->stays_open;
	archive->cipher = key_file ? read_key(key_file) : NULL;
	if (key_file && !archive->cipher)
		return false;
	archive->storage = open_storage(path, line);
	if (!archive->storage)
		return false;
	archive->kind = archive_has_bucket_format(archive) ? &archive_bucket
							   : &archive_directory;
	return archive->kind->open(archive, use);
}

void archive_close(struct archive *archive)
{
	ledger_free(&archive->ledger);
	blobs_close(&archive->blobs);
	storage_close(&archive->storage);
	cipher_free(&archive->cipher);
	json_decref(archive->snapshots);
	json_decref(archive->damaged);
	json_decref(archive->marks);
	arena_fini(&archive->paths);
	if (archive->lock >= 0)
		close(archive->lock);
}

/* ---- the list of snapshots ---- */

static int by_name(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

json_t *archive_sorted_keys(json_t *set)
{
	const char **keys =
		mem_zalloc(json_object_size(set) + 1, sizeof(*keys));
	json_t *names = json_array();
	size_t count = 0;

	FIELD_EACH_KEY (set, it)
		keys[count++] = json_object_iter_key(it);
	qsort(keys, count, sizeof(*keys), by_name);
	for (size_t i = 0; i < count; i++)
		field_append(names, json_string_nocheck(keys[i]));
	mem_free(keys);
	return names;
}

bool archive_is_snapshot(const char *name)
{
	uint64_t time_ms;

	return moment_of_name(name, &time_ms);
}

void archive_set_snapshots(struct archive *archive, json_t *set)
{
	json_decref(archive->snapshots);
	archive->snapshots = archive_sorted_keys(set);
	dates_sort(archive);
	json_decref(set);
}

const char *archive_name(const struct archive *archive, size_t n)
{
	return json_string_value(json_array_get(archive->snapshots, n));
}

size_t archive_number(const struct archive *archive, const char *name)
{
	size_t n = 0;

	while (archive_name(archive, n) &&
	       strcmp(archive_name(archive, n), name) != 0)
		n++;
	return n;
}

const char *archive_last(const struct archive *archive)
{
	return archive_name(archive, json_array_size(archive->snapshots) - 1);
}

/* Whoever can add files to a bucket can give junk the name of a snapshot. */
static bool is_junk(const struct archive *archive, const char *name)
{
	json_t *summary;
	bool junk;

	if (!archive->ledger)
		return false;
	summary = ledger_summary(archive->ledger, name);
	junk = !json_is_string(json_object_get(summary, "root"));
	json_decref(summary);
	if (junk)
		(void)tell(
			"warning: snapshot %s is damaged, and is passed over",
			name);
	return junk;
}

const char *archive_choose(const struct archive *archive, const char *at)
{
	size_t n = json_array_size(archive->snapshots);
	uint64_t limit_ms = UINT64_MAX;
	uint64_t time_ms;

	if (at && archive_find(archive, at))
		return archive_find(archive, at);
	if (at && !moment_parse(at, clock_wall_ms(io_clock()), &limit_ms))
		n = 0;
	while (n-- > 0)
		if (moment_of_name(archive_name(archive, n), &time_ms) &&
		    time_ms <= limit_ms &&
		    !is_junk(archive, archive_name(archive, n)))
			return archive_name(archive, n);
	if (at)
		(void)tell("%s has no snapshot from \"%s\" or earlier; see "
			   "`murderctl backup list`",
			   archive->path, at);
	else if (archive_last(archive))
		(void)tell("%s has no snapshot that can be used; see "
			   "`murderctl backup list`",
			   archive->path);
	else
		(void)tell("%s has no snapshot: no backup into it has finished",
			   archive->path);
	return NULL;
}

/* ---- one snapshot ---- */

bool archive_tell_snapshot(const struct archive *archive, const char *name,
			   const char *state)
{
	return tell("%s/snapshots/%s" SNAPSHOT_SUFFIX " is %s", archive->path,
		    name, state);
}

json_t *archive_peek(struct archive *archive, const char *name)
{
	return archive->kind->peek(archive, name);
}

json_t *archive_summary(struct archive *archive, const char *name)
{
	json_t *summary = archive_peek(archive, name);

	if (json_is_string(json_object_get(summary, "root")))
		return summary;
	json_decref(summary);
	if (archive->kind->has(archive, name))
		(void)archive_tell_snapshot(archive, name, "damaged");
	return NULL;
}

bool archive_is_complete(struct archive *archive, const char *name)
{
	json_t *summary = archive_summary(archive, name);
	bool complete = field_flag(summary, "settled") &&
			field_number(summary, "lost") == 0;

	json_decref(summary);
	return complete;
}

static void tell_no_contents(const char *name)
{
	(void)tell("snapshot %s: its list of contents is missing or damaged",
		   name);
}

json_t *archive_bare_root(struct archive *archive, const char *name,
			  struct tree_list *trees)
{
	json_t *summary = archive_summary(archive, name);
	struct buf text = { 0 };
	json_t *root = NULL;
	struct sha256 hash;

	if (field_to_hash(json_object_get(summary, "root"), &hash) &&
	    blobs_load_text(&archive->blobs, &hash, &text))
		root = tree_list_decode(trees, buf_slice(&text));
	buf_fini(&text);
	if (summary && !root)
		tell_no_contents(name);
	json_decref(summary);
	return root;
}

json_t *archive_root(struct archive *archive, const char *name,
		     struct tree_list *trees)
{
	json_t *root = archive_bare_root(archive, name, trees);
	const json_t *layers = json_object_get(root, "layers");
	json_t *removed;

	if (!layers)
		return root;
	removed = tree_layers_load(&archive->blobs, layers, 0, trees);
	if (removed) {
		field_set(root, "removed", removed);
		return root;
	}
	tell_no_contents(name);
	json_decref(root);
	return NULL;
}

size_t archive_expect_roots(struct archive *archive, size_t first)
{
	struct sha256 roots[STORAGE_PARALLEL] = { 0 };
	size_t count = 0;

	if (!archive->ledger)
		return json_array_size(archive->snapshots);
	for (; count < STORAGE_PARALLEL && archive_name(archive, first + count);
	     count++) {
		json_t *summary = archive_peek(
			archive, archive_name(archive, first + count));

		(void)field_to_hash(json_object_get(summary, "root"),
				    &roots[count]);
		json_decref(summary);
	}
	return first + blobs_expect(&archive->blobs, roots, count);
}

json_t *archive_tree(struct archive *archive, const struct tree_entry *entry)
{
	return entry ? blobs_load(&archive->blobs, &entry->blob) : NULL;
}

bool archive_add(struct archive *archive, const char *name,
		 const json_t *summary)
{
	archive->has_added = blobs_seal(&archive->blobs) &&
			     archive->kind->add(archive, name, summary);
	return archive->has_added;
}
