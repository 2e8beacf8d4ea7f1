/*
 * Packs that are read by ranges (remote.h).
 */
#include "backup/bucket/remote.h"

#include <stdlib.h>

#include "base/arena.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/pack.h"
#include "base/text/base64.h"
#include "backup/tell.h"
#include "server/admin/backup/fields.h"

#define RANGE_BYTES (2u << 20) /* a request for adjacent frames ends here */
#define RUN_FRAMES_MAX 128     /* read ahead in a pack that is read in order */
#define CHECK_BYTES (8u << 20) /* of one request of remote_check_file */
#define WANTED_MAX (REMOTE_CACHE_FRAMES / 4)

/* The first request for an index; enough for blobs of 3 KiB. */
#define TAIL_BYTES(size) (4096 + (size) / 64)

struct frame_name {
	struct pack *pack;
	uint64_t number;
};

struct remote {
	json_t *numbers; /* of the packs, by name; null: the index is damaged */
	json_t *bodies;  /* as keys: see remote_note_bodies */
	json_t *lists;   /* those of it that remote_update has yet to see */
	json_t *spares;  /* storage entries, by name; NULL for a writer */
	json_t *spare_keys; /* by name: "spare/NAME", made at first use */
	bool is_outdated;

	/* The numbers of the packs that may still be unread. */
	uint32_t unread_first;
	uint32_t unread_end;

	/* The oldest frame goes first. pack->cached has the place plus 1. */
	struct cached_frame {
		struct frame_name name;
		struct buf bytes;
	} cache[REMOTE_CACHE_FRAMES];
	size_t oldest;
	size_t count;
	size_t bytes;

	struct frame_name wanted[WANTED_MAX];
	size_t wanted_count;
	uint64_t wanted_bytes;
};

struct remote *remote_new(void)
{
	struct remote *remote = mem_zalloc(1, sizeof(*remote));

	remote->numbers = json_object();
	remote->bodies = json_object();
	remote->lists = json_array();
	remote->spare_keys = json_object();
	return remote;
}

void remote_free(struct remote **remotep)
{
	struct remote *remote = *remotep;

	if (!remote)
		return;
	for (size_t i = 0; i < REMOTE_CACHE_FRAMES; i++)
		buf_fini(&remote->cache[i].bytes);
	json_decref(remote->numbers);
	json_decref(remote->bodies);
	json_decref(remote->lists);
	json_decref(remote->spares);
	json_decref(remote->spare_keys);
	mem_free(remote);
	*remotep = NULL;
}

static const char *spare_key(const struct blobs *blobs, const char *name)
{
	json_t *keys = blobs->remote->spare_keys;

	if (!json_object_get(keys, name))
		json_object_set_new(keys, name,
				    json_sprintf(REMOTE_SPARES "%s", name));
	return field_string(keys, name);
}

/* "packs/NAME", or its spare */
static const char *key_of(const struct blobs *blobs, struct pack *pack)
{
	if (pack->from_spare)
		return spare_key(blobs, pack_name(pack));
	return buf_cstr(&pack->path) + strlen(blobs->storage->address) + 1;
}

struct pack *remote_pack(const struct blobs *blobs, const char *name)
{
	const json_t *number = json_object_get(blobs->remote->numbers, name);

	return json_is_integer(number)
		       ? blobs->packs[json_integer_value(number)]
		       : NULL;
}

bool remote_has_seen(const struct blobs *blobs, const char *name)
{
	return json_object_get(blobs->remote->numbers, name) != NULL;
}

/* ---- indexes ---- */

static struct storage_read tail_of(const char *key, uint64_t size, uint64_t len)
{
	len = len < size ? len : size;
	return (struct storage_read){ key, size - len, len, { 0 }, ERR_NONE };
}

/* The size of the index that the read ends with; 0: it is damaged. */
static uint64_t index_size(const struct storage_read *tail)
{
	struct slice bytes = buf_slice(&tail->bytes);
	uint64_t size;

	if (tail->err || bytes.len < PACK_FOOTER_SIZE)
		return 0;
	size = pack_index_size(slice_from(bytes, bytes.len - PACK_FOOTER_SIZE));
	return size <= tail->offset + tail->length ? size : 0;
}

static struct pack *add_pack(struct blobs *blobs, const char *name,
			     uint64_t size)
{
	struct pack *pack = blobs_new_pack(blobs, name);

	pack->size = size;
	pack->only_bodies = json_object_get(blobs->remote->bodies, name);
	field_set(blobs->remote->numbers, name, pack->number);
	return pack;
}

/* A pack whose spare is to be tried becomes a key of `retries`. */
static void take_tail(struct blobs *blobs, const struct storage_read *tail,
		      json_t *retries)
{
	const char *name = strchr(tail->name, '/') + 1;
	json_t *spare = json_object_get(blobs->remote->spares, name);
	uint64_t file_size = tail->offset + tail->length;
	uint64_t size = index_size(tail);
	struct pack *pack = remote_pack(blobs, name); /* if it was put off */
	struct pack_index index;

	if (pack)
		pack->gone = true;     /* unless it has an index */
	if (tail->err == ERR_NOTFOUND) /* a prune was faster */
		return;
	if (size == 0 || size > tail->bytes.len ||
	    !pack_index_decode(slice_from(buf_slice(&tail->bytes),
					  tail->bytes.len - (size_t)size),
			       file_size - size, &index)) {
		(void)tell("%s/%s is damaged or incomplete",
			   blobs->storage->address, tail->name);
		if (spare && retries) {
			json_object_set(retries, name, spare);
			return;
		}
		json_object_set_new(blobs->remote->numbers, name, json_null());
		blobs->unreadable++;
		return;
	}
	if (!pack)
		pack = add_pack(blobs, name, file_size);
	pack->gone = pack->is_unread = false;
	pack->from_spare = slice_has_prefix(slice_str(tail->name),
					    SLICE_LIT(REMOTE_SPARES));
	blobs_take_index(blobs, pack, &index);
}

static void load_indexes(struct blobs *blobs, struct storage_read *tails,
			 size_t count, json_t *retries)
{
	struct storage_read longer[STORAGE_PARALLEL];
	size_t again = 0;

	storage_read(blobs->storage, tails, count);
	for (size_t i = 0; i < count; i++) {
		struct storage_read *tail = &tails[i];

		if (index_size(tail) > tail->length)
			longer[again++] =
				tail_of(tail->name, tail->offset + tail->length,
					index_size(tail));
		else if (!blobs->storage->failed)
			take_tail(blobs, tail, retries);
		buf_fini(&tail->bytes);
	}
	storage_read(blobs->storage, longer, again);
	for (size_t i = 0; i < again; i++) {
		if (!blobs->storage->failed)
			take_tail(blobs, &longer[i], retries);
		buf_fini(&longer[i].bytes);
	}
}

/* Not if one of them is missing, or has changed its size. */
static void put_off_bodies(struct blobs *blobs, const json_t *list,
			   const json_t *files)
{
	const json_t *names = json_object_get(list, "packs");
	const uint64_t count = field_number(list, "bodies");
	uint64_t bytes = 0;

	for (size_t i = 0; i < count; i++) {
		const char *name = json_string_value(json_array_get(names, i));
		const json_t *entry = json_object_get(files, name);

		if (!entry)
			return;
		bytes += storage_size(entry);
	}
	if (bytes != field_number(list, "body_bytes"))
		return;
	for (size_t i = 0; i < count; i++) {
		const char *name = json_string_value(json_array_get(names, i));

		if (remote_has_seen(blobs, name))
			continue;
		if (!blobs_have_room(blobs, 1))
			return;
		add_pack(blobs, name,
			 storage_size(json_object_get(files, name)))
			->is_unread = true;
		blobs->remote->unread_end = blobs->pack_count;
	}
}

static void load_new(struct blobs *blobs, const char *folder, json_t *files,
		     json_t *retries)
{
	struct storage_read tails[STORAGE_PARALLEL];
	void *it = json_object_iter(files);
	size_t done = 0;

	while (it && !blobs->storage->failed) {
		struct arena keys = { 0 };
		size_t count = 0;

		for (; it && count < STORAGE_PARALLEL;
		     it = json_object_iter_next(files, it), done++) {
			const char *name = json_object_iter_key(it);
			uint64_t size =
				storage_size(json_object_iter_value(it));

			if (!json_object_get(blobs->remote->numbers, name))
				tails[count++] =
					tail_of(arena_printf(&keys, "%s%s",
							     folder, name),
						size, TAIL_BYTES(size));
		}
		if (blobs_have_room(blobs, (uint32_t)count))
			load_indexes(blobs, tails, count, retries);
		arena_fini(&keys);
		if (blobs->ctl)
			ctl_draw_progress(blobs->ctl, done,
					  json_object_size(files),
					  "reading indexes");
	}
	if (blobs->ctl)
		ctl_end_progress(blobs->ctl);
}

/* A writer must not build on a pack that a restore could not read. */
static json_t *list_packs(struct blobs *blobs, const char *folder)
{
	json_t *files =
		storage_list(blobs->storage,
			     &(struct storage_query){ .folder = folder,
						      .suffix = BLOBS_SUFFIX });
	void *it = blobs->adds ? json_object_iter(files) : NULL;

	while (it) {
		const char *name = json_object_iter_key(it);
		const bool is_archived =
			storage_is_archived(json_object_iter_value(it));

		it = json_object_iter_next(files, it);
		if (is_archived)
			json_object_del(files, name);
	}
	return files;
}

static bool is_among(const json_t *files, struct pack *pack)
{
	const json_t *entry = json_object_get(files, pack_name(pack));

	return entry && storage_size(entry) == pack->size;
}

static void find_gone(struct blobs *blobs, const json_t *files)
{
	for (uint32_t i = 0; i < blobs->pack_count; i++) {
		struct pack *pack = blobs->packs[i];
		const bool is_there = is_among(files, pack);

		if (pack->writer)
			continue;
		pack->from_spare = (pack->from_spare || !is_there) &&
				   is_among(blobs->remote->spares, pack);
		pack->gone = (!is_there && !pack->from_spare) ||
			     !remote_pack(blobs, pack_name(pack));
	}
}

/* A spare is written after its pack, and deleted before it. */
bool remote_update(struct blobs *blobs)
{
	struct remote *remote = blobs->remote;
	const json_t *list;
	json_t *retries;
	json_t *files;

	json_decref(remote->spares);
	remote->spares = blobs->adds ? NULL : list_packs(blobs, REMOTE_SPARES);
	files = list_packs(blobs, BLOBS_FOLDER);
	if (!files)
		return false;
	find_gone(blobs, files);
	remote->is_outdated = false;
	FIELD_EACH (remote->lists, list)
		put_off_bodies(blobs, list, files);
	json_array_clear(remote->lists);
	retries = json_object();
	FIELD_EACH_KEY (remote->spares, it)
		if (!json_object_get(files, json_object_iter_key(it)))
			json_object_set(retries, json_object_iter_key(it),
					json_object_iter_value(it));
	load_new(blobs, BLOBS_FOLDER, files, retries);
	load_new(blobs, REMOTE_SPARES, retries, NULL);
	json_decref(retries);
	json_decref(files);
	return !blobs->storage->failed;
}

void remote_note_bodies(struct blobs *blobs, json_t *list)
{
	const json_t *names = json_object_get(list, "packs");
	const uint64_t count = field_number(list, "bodies");

	if (blobs->puts_off && count > 0)
		json_array_append(blobs->remote->lists, list);
	for (size_t i = 0; i < count && i < json_array_size(names); i++) {
		const char *name = json_string_value(json_array_get(names, i));
		struct pack *pack = name ? remote_pack(blobs, name) : NULL;

		if (pack)
			pack->only_bodies = true;
		else if (name)
			field_set(blobs->remote->bodies, name, json_true());
	}
}

bool remote_has_unread(const struct blobs *blobs)
{
	return blobs->remote &&
	       blobs->remote->unread_first < blobs->remote->unread_end;
}

bool remote_read_some(struct blobs *blobs)
{
	struct storage_read tails[STORAGE_PARALLEL];
	uint32_t n = blobs->remote->unread_first;
	size_t count = 0;

	for (; n < blobs->remote->unread_end && count < STORAGE_PARALLEL; n++) {
		struct pack *pack = blobs->packs[n];

		if (pack->is_unread && !pack->gone)
			tails[count++] =
				tail_of(key_of(blobs, pack), pack->size,
					TAIL_BYTES(pack->size));
	}
	load_indexes(blobs, tails, count, NULL);
	if (!blobs->storage->failed)
		blobs->remote->unread_first = n;
	return !blobs->storage->failed;
}

bool remote_read_all(struct blobs *blobs)
{
	if (!remote_has_unread(blobs))
		return true;
	while (remote_has_unread(blobs) && remote_read_some(blobs))
		ctl_draw_progress(blobs->ctl, blobs->remote->unread_first,
				  blobs->remote->unread_end, "reading indexes");
	ctl_end_progress(blobs->ctl);
	return !remote_has_unread(blobs);
}

bool remote_is_outdated(const struct blobs *blobs)
{
	return blobs->remote->is_outdated;
}

bool remote_upload(struct blobs *blobs, struct pack *pack)
{
	if (!storage_write(blobs->storage, key_of(blobs, pack),
			   buf_slice(&pack->writer->file)))
		return false;
	field_set(blobs->remote->numbers, pack_name(pack), pack->number);
	return pack->only_bodies ||
	       remote_write_spare(blobs->storage, pack_name(pack),
				  buf_slice(&pack->writer->file));
}

/* ---- spares ---- */

bool remote_write_spare(struct storage *storage, const char *name,
			struct slice bytes)
{
	struct buf key = { 0 };
	bool good;

	buf_printf(&key, REMOTE_SPARES "%s", name);
	good = storage_write(storage, buf_cstr(&key), bytes);
	buf_fini(&key);
	return good;
}

bool remote_remove_spares(struct blobs *blobs, json_t *names)
{
	json_t *spares = json_object();
	bool good;

	FIELD_EACH_KEY (names, it)
		if (json_object_get(blobs->remote->spares,
				    json_object_iter_key(it)))
			field_set(spares, json_object_iter_key(it),
				  json_true());
	good = storage_remove(blobs->storage, REMOTE_SPARES, spares);
	json_decref(spares);
	return good;
}

/* Its storage entry; NULL also if the spare is what is being read. */
static const json_t *find_spare(const struct blobs *blobs, struct pack *pack)
{
	if (!blobs->remote || pack->writer || pack->gone || pack->from_spare)
		return NULL;
	return json_object_get(blobs->remote->spares, pack_name(pack));
}

bool remote_spare_frame(struct blobs *blobs, struct pack *pack, uint64_t number,
			struct buf *out)
{
	struct storage_read read = { .offset = pack_frame_start(pack, number) };

	read.length = pack_frame_start(pack, number + 1) - read.offset;
	if (!find_spare(blobs, pack) || read.length == 0)
		return false;
	read.name = spare_key(blobs, pack_name(pack));
	storage_read(blobs->storage, &read, 1);
	buf_fini(out);
	*out = read.bytes;
	return !read.err;
}

bool remote_spare_is_intact(struct blobs *blobs, struct pack *pack)
{
	const json_t *spare = find_spare(blobs, pack);

	return !spare ||
	       remote_check_file(blobs->storage,
				 spare_key(blobs, pack_name(pack)),
				 storage_size(spare), NULL) != ERR_CORRUPT;
}

enum err remote_check_file(struct storage *storage, const char *file,
			   uint64_t size, struct buf *out)
{
	struct sha256_state *state = sha256_new();
	struct buf name = { 0 };
	enum err err = ERR_NONE;
	struct sha256 hash;

	for (uint64_t at = 0; !err && at < size; at += CHECK_BYTES) {
		struct storage_read read = {
			.name = file,
			.offset = at,
			.length = size - at < CHECK_BYTES ? size - at
							  : CHECK_BYTES,
		};

		storage_read(storage, &read, 1);
		err = read.err;
		sha256_add(state, buf_slice(&read.bytes));
		if (out)
			buf_add_slice(out, buf_slice(&read.bytes));
		buf_fini(&read.bytes);
	}
	sha256_finish(&state, &hash);
	hex_encode(sha256_slice(&hash), &name);
	buf_add_str(&name, BLOBS_SUFFIX);
	if (!err && strcmp(buf_cstr(&name), strchr(file, '/') + 1) != 0)
		err = ERR_CORRUPT;
	buf_fini(&name);
	return err;
}

/* ---- frames ---- */

static uint64_t frame_size(struct frame_name frame)
{
	return pack_frame_start(frame.pack, frame.number + 1) -
	       pack_frame_start(frame.pack, frame.number);
}

static void cache_add(struct remote *remote, struct frame_name name,
		      struct slice bytes)
{
	size_t at;

	while (remote->count == REMOTE_CACHE_FRAMES ||
	       remote->bytes > TUNED(backup_cache, REMOTE_CACHE_BYTES)) {
		struct cached_frame *old = &remote->cache[remote->oldest];

		old->name.pack->cached[old->name.number] = 0;
		remote->bytes -= old->bytes.len;
		buf_fini(&old->bytes);
		remote->oldest = (remote->oldest + 1) % REMOTE_CACHE_FRAMES;
		remote->count--;
	}
	at = (remote->oldest + remote->count++) % REMOTE_CACHE_FRAMES;
	remote->cache[at] = (struct cached_frame){ .name = name };
	buf_add_slice(&remote->cache[at].bytes, bytes);
	remote->bytes += bytes.len;
	name.pack->cached[name.number] = (uint16_t)(at + 1);
}

static bool want_frame(struct remote *remote, struct frame_name frame)
{
	const struct frame_name *last =
		remote->wanted_count ? &remote->wanted[remote->wanted_count - 1]
				     : NULL;

	if (frame.pack->cached[frame.number] || frame_size(frame) == 0 ||
	    (last && last->pack == frame.pack && last->number == frame.number))
		return true;
	if (remote->wanted_count == WANTED_MAX ||
	    remote->wanted_bytes >= REMOTE_AHEAD_BYTES)
		return false;
	remote->wanted[remote->wanted_count++] = frame;
	remote->wanted_bytes += frame_size(frame);
	return true;
}

bool remote_want(struct blobs *blobs, const struct blob *blob)
{
	uint64_t end = blob->entry.offset + blob->entry.size;
	struct frame_name frame = { blob->pack,
				    blob->entry.offset / PACK_BLOCK };

	if (blob->pack->writer || blob->pack->gone)
		return true;
	for (; frame.number * PACK_BLOCK < end; frame.number++)
		if (!want_frame(blobs->remote, frame))
			return false;
	return true;
}

static int by_place(const void *a, const void *b)
{
	const struct frame_name *left = a;
	const struct frame_name *right = b;

	if (left->pack != right->pack)
		return left->pack->number < right->pack->number ? -1 : 1;
	return (left->number > right->number) - (left->number < right->number);
}

/* Makes one read of each run of frames, and leaves their first in `wanted`. */
static size_t join_wanted(struct blobs *blobs, struct storage_read *reads)
{
	struct remote *remote = blobs->remote;
	struct frame_name last = { 0 };
	size_t count = 0;

	qsort(remote->wanted, remote->wanted_count, sizeof(last), by_place);
	for (size_t i = 0; i < remote->wanted_count; i++) {
		struct frame_name frame = remote->wanted[i];

		if (frame.pack == last.pack && frame.number == last.number)
			continue;
		if (count == 0 || frame.pack != last.pack ||
		    frame.number != last.number + 1 ||
		    reads[count - 1].length >= RANGE_BYTES) {
			remote->wanted[count] = frame;
			reads[count].name = key_of(blobs, frame.pack);
			reads[count++].offset =
				pack_frame_start(frame.pack, frame.number);
		}
		reads[count - 1].length += frame_size(frame);
		last = frame;
	}
	return count;
}

static bool has_arrived(struct blobs *blobs, struct pack *pack, enum err err)
{
	if (err == ERR_NOTFOUND)
		pack->gone = blobs->remote->is_outdated = true;
	blobs->failed |= blobs->storage->failed;
	return !err;
}

void remote_fetch(struct blobs *blobs)
{
	struct remote *remote = blobs->remote;
	struct storage_read *reads =
		mem_zalloc(remote->wanted_count + 1, sizeof(*reads));
	size_t count = join_wanted(blobs, reads);

	storage_read(blobs->storage, reads, count);
	for (size_t i = 0; i < count; i++) {
		struct frame_name frame = remote->wanted[i];
		struct slice rest = buf_slice(&reads[i].bytes);

		if (!has_arrived(blobs, frame.pack, reads[i].err))
			rest = SLICE_NONE;
		for (; rest.len > 0; frame.number++) {
			size_t size = (size_t)frame_size(frame);

			cache_add(remote, frame, slice_first(rest, size));
			rest = slice_from(rest, size);
		}
		buf_fini(&reads[i].bytes);
	}
	remote->wanted_count = 0;
	remote->wanted_bytes = 0;
	mem_free(reads);
}

/* Also as many frames after it as there are cached ones right before it. */
static void fetch_from(struct blobs *blobs, struct pack *pack, uint64_t number)
{
	uint64_t frames = pack->ends.len / sizeof(uint64_t);
	uint64_t run = 0;

	while (run < number && run < RUN_FRAMES_MAX &&
	       pack->cached[number - run - 1])
		run++;
	for (uint64_t n = number; n < frames && n <= number + run; n++)
		(void)want_frame(blobs->remote, (struct frame_name){ pack, n });
	remote_fetch(blobs);
}

uint32_t remote_fetch_packs(struct blobs *blobs, uint32_t first)
{
	bool has_room = true;
	uint32_t i = first;

	for (; has_room && i < blobs->pack_count; i++) {
		struct frame_name frame = { blobs->packs[i], 0 };
		uint64_t frames = frame.pack->ends.len / sizeof(uint64_t);

		for (; has_room && !frame.pack->gone && frame.number < frames;
		     frame.number++)
			has_room = want_frame(blobs->remote, frame);
	}
	remote_fetch(blobs);
	return i;
}

void remote_index(const struct pack *pack, struct buf *out)
{
	struct buf sizes = { 0 };

	for (uint64_t n = 0; n < pack->ends.len / sizeof(uint64_t); n++)
		pack_u32(&sizes, (uint32_t)(pack_frame_start(pack, n + 1) -
					    pack_frame_start(pack, n)));
	buf_clear(out);
	pack_index_encode(
		&(struct pack_index){
			pack->content, buf_slice(&sizes),
			slice_of(pack->entries,
				 (size_t)pack->count * PACK_ENTRY_SIZE) },
		out);
	buf_fini(&sizes);
}

static bool read_range(struct blobs *blobs, struct pack *pack, uint64_t offset,
		       size_t len, struct buf *out)
{
	struct storage_read read = { .offset = offset, .length = len };

	buf_clear(out);
	if (pack->writer) {
		buf_add(out, pack->writer->file.data + offset, len);
		return true;
	}
	if (pack->gone)
		return false;
	read.name = key_of(blobs, pack);
	storage_read(blobs->storage, &read, 1);
	buf_fini(out);
	*out = read.bytes;
	return has_arrived(blobs, pack, read.err);
}

bool remote_frame(struct blobs *blobs, struct pack *pack, uint64_t number,
		  struct buf *out)
{
	size_t size = (size_t)frame_size((struct frame_name){ pack, number });

	if (!pack->writer && !pack->gone && !pack->cached[number])
		fetch_from(blobs, pack, number);
	if (pack->writer || !pack->cached[number])
		return size > 0 &&
		       read_range(blobs, pack, pack_frame_start(pack, number),
				  size, out);
	buf_clear(out);
	buf_add_slice(
		out,
		buf_slice(
			&blobs->remote->cache[pack->cached[number] - 1].bytes));
	return true;
}
