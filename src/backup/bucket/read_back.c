/*
 * Reading a bucket back (read_back.h). A step lists all files, and takes those
 * after the position that fit its budget.
 */
#include "backup/bucket/read_back.h"

#include "backup/bucket/ledger.h"
#include "backup/bucket/remote.h"
#include "backup/heal.h"
#include "io/clock.h"
#include "base/read_back_pace.h"

#define REQUEST_BYTES 4096 /* a file counts for at least so many */

/* In the order of their names. */
static const char *const folders[] = { LEDGER_KEPT, LEDGER_NOTICES,
				       BLOBS_FOLDER, LEDGER_SNAPSHOTS,
				       REMOTE_SPARES };

static uint64_t cost_of(const json_t *entry)
{
	return storage_size(entry) < REQUEST_BYTES ? REQUEST_BYTES
						   : storage_size(entry);
}

/* Storage entries by their full names. */
static json_t *list_all(struct storage *storage, uint64_t *total_r)
{
	json_t *all = json_object();
	struct buf name = { 0 };

	*total_r = 0;
	for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
		json_t *files = storage_list(
			storage,
			&(struct storage_query){ .folder = folders[i] });

		FIELD_EACH_KEY (files, it) {
			if (storage_is_archived(json_object_iter_value(it)))
				continue;
			buf_clear(&name);
			buf_printf(&name, "%s%s", folders[i],
				   json_object_iter_key(it));
			json_object_set(all, buf_cstr(&name),
					json_object_iter_value(it));
			*total_r += cost_of(json_object_iter_value(it));
		}
		json_decref(files);
	}
	buf_fini(&name);
	return all;
}

static void enqueue(struct read_back *read_back, const char *file,
		    uint64_t size, bool needs_spare)
{
	field_append(
		read_back->queue,
		json_pack("[s, I, b]", file, (json_int_t)size, needs_spare));
}

static void plan_spares(struct read_back *read_back, struct archive *archive,
			const json_t *files)
{
	struct buf name = { 0 };

	for (uint32_t i = 0; i < archive->blobs.pack_count; i++) {
		struct pack *pack = archive->blobs.packs[i];

		if (pack->only_bodies || !pack->listed || pack->gone ||
		    pack->condemned ||
		    json_object_get(archive->damaged, pack_name(pack)))
			continue;
		buf_clear(&name);
		buf_printf(&name, REMOTE_SPARES "%s", pack_name(pack));
		if (json_object_get(files, buf_cstr(&name)))
			continue;
		buf_clear(&name);
		buf_printf(&name, BLOBS_FOLDER "%s", pack_name(pack));
		enqueue(read_back, buf_cstr(&name), pack->size, true);
	}
	if (json_array_size(read_back->queue) > 0 && !archive->storage->failed)
		(void)tell("warning: %zu pack(s) of lists have no spare in %s, "
			   "and are copied",
			   json_array_size(read_back->queue), archive->path);
	buf_fini(&name);
}

static void plan_step(struct read_back *read_back, struct archive *archive)
{
	uint64_t total;
	json_t *files = list_all(archive->storage, &total);
	const uint64_t budget = read_back_budget(total);
	uint64_t bytes = 0;

	read_back->queue = json_array();
	read_back->at = 0;
	read_back->ends_cycle = true;
	plan_spares(read_back, archive, files);
	FIELD_EACH_KEY (files, it) {
		const json_t *entry = json_object_iter_value(it);
		const char *file = json_object_iter_key(it);

		if (strcmp(file, buf_cstr(&read_back->after)) <= 0)
			continue;
		if (bytes >= budget) {
			read_back->ends_cycle = false;
			break;
		}
		enqueue(read_back, file, storage_size(entry), false);
		bytes += cost_of(entry);
	}
	read_back->rest_ms = read_back_rest_ms(bytes, budget);
	json_decref(files);
}

static void end_step(struct read_back *read_back, uint64_t rest_ms)
{
	json_decref(read_back->queue);
	read_back->queue = NULL;
	read_back->due_ms = clock_wall_ms(io_clock()) + rest_ms;
}

/* False: it is damaged, and cannot be marked. */
static bool check_pack(struct archive *archive, const char *file, uint64_t size,
		       bool needs_spare)
{
	const char *name = strchr(file, '/') + 1;
	struct buf bytes = { 0 };
	enum err err;

	if (json_object_get(archive->damaged, name))
		return true;
	err = remote_check_file(archive->storage, file, size,
				needs_spare ? &bytes : NULL);
	if (!err && needs_spare)
		(void)!remote_write_spare(archive->storage, name,
					  buf_slice(&bytes));
	buf_fini(&bytes);
	if (err != ERR_CORRUPT)
		return true;
	(void)tell("warning: %s/%s is damaged", archive->path, file);
	return heal_set_mark(archive, name, true);
}

static bool check_file(struct archive *archive, const json_t *item)
{
	const char *file = json_string_value(json_array_get(item, 0));

	if (slice_has_suffix(slice_str(file), SLICE_LIT(BLOBS_SUFFIX)))
		return check_pack(
			archive, file,
			(uint64_t)json_integer_value(json_array_get(item, 1)),
			json_is_true(json_array_get(item, 2)));
	if (ledger_finds_damage(archive->ledger, file))
		archive_distrust(archive);
	return true;
}

static void load_position(struct read_back *read_back,
			  const struct ledger *ledger)
{
	const uint64_t first_ms =
		clock_wall_ms(io_clock()) + READ_BACK_FIRST_MS;
	const uint64_t due_ms = field_number(ledger->read_back, "due_ms");

	read_back->due_ms = due_ms > first_ms ? due_ms : first_ms;
	buf_add_str(&read_back->after,
		    field_string(ledger->read_back, "after"));
}

static bool is_due(const struct read_back *read_back)
{
	const uint64_t now_ms = clock_wall_ms(io_clock());

	return now_ms >= read_back->due_ms ||
	       read_back->due_ms - now_ms > READ_BACK_REST_MAX_MS;
}

static void advance(struct read_back *read_back, struct archive *archive)
{
	const json_t *item;

	if (!read_back->queue)
		plan_step(read_back, archive);
	item = json_array_get(read_back->queue, read_back->at++);
	if (archive->storage->failed || (item && (!check_file(archive, item) ||
						  archive->storage->failed))) {
		end_step(read_back, READ_BACK_FIRST_MS);
	} else if (!item) {
		if (read_back->ends_cycle)
			buf_clear(&read_back->after);
		end_step(read_back, read_back->rest_ms);
	} else if (!json_is_true(json_array_get(item, 2))) {
		buf_set(&read_back->after,
			field_slice(json_array_get(item, 0)));
	}
}

bool read_back_one(struct read_back *read_back, struct archive *archive)
{
	if (!archive->ledger || !archive->has_added || archive->storage->failed)
		return false;
	if (read_back->due_ms == 0)
		load_position(read_back, archive->ledger);
	if (read_back->queue || is_due(read_back))
		advance(read_back, archive);
	json_decref(archive->ledger->read_back);
	archive->ledger->read_back =
		FIELDS("due_ms", read_back->due_ms, "after",
		       buf_slice(&read_back->after));
	return read_back->queue != NULL;
}

void read_back_fini(struct read_back *read_back)
{
	json_decref(read_back->queue);
	buf_fini(&read_back->after);
}
