/*
 * Finding and reading blobs (blobs.h).
 *
 * The index in memory is a hash table with open addressing. A slot holds only a
 * part of the blob's hash and the place of its entry; the entry is read from
 * the pack to confirm a match.
 */
#include "cmd/backup/blobs.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text/base64.h"
#include "base/mem.h"
#include "base/pack.h"
#include "base/panic.h"
#include "cmd/backup/files.h"
#include "cmd/backup/lookup.h"
#include "cmd/backup/tell.h"
#include "server/admin/backup/fields.h"

#define SLOTS_FIRST 1024
#define OPEN_FILES_MAX 256

/* ---- files ---- */

struct pack *blobs_new_pack(struct blobs *blobs, const char *name)
{
	struct pack *pack = mem_zalloc(1, sizeof(*pack));

	MUST(blobs->pack_count + 1 < 1u << SLOT_PACK_BITS);
	pack->number = blobs->pack_count++;
	pack->fd = -1;
	buf_printf(&pack->path, "%s/%s", buf_cstr(&blobs->path), name);
	blobs->packs = mem_realloc(blobs->packs,
				   blobs->pack_count * sizeof(struct pack *));
	blobs->packs[pack->number] = pack;
	return pack;
}

static void pack_free(struct pack *pack)
{
	if (pack->writer) {
		(void)unlink(buf_cstr(&pack->path));
		pack_writer_free(pack);
	}
	if (pack->fd >= 0)
		close(pack->fd);
	buf_fini(&pack->path);
	mem_free(pack);
}

const char *pack_name(struct pack *pack)
{
	return strrchr(buf_cstr(&pack->path), '/') + 1;
}

void blobs_close_files(struct blobs *blobs)
{
	for (uint32_t i = 0; i < blobs->pack_count; i++) {
		struct pack *pack = blobs->packs[i];

		if (pack->fd >= 0 && !pack->writer) {
			close(pack->fd);
			pack->fd = -1;
		}
	}
	blobs->open_files = 0;
}

static bool pack_open(struct blobs *blobs, struct pack *pack)
{
	if (pack->fd >= 0)
		return true;
	if (blobs->open_files >= OPEN_FILES_MAX)
		blobs_close_files(blobs);
	blobs->open_files++;
	pack->fd = open(buf_cstr(&pack->path), O_RDONLY | O_CLOEXEC);
	return pack->fd >= 0;
}

/* Replaces the contents of `out`. */
static bool pack_read(struct blobs *blobs, struct pack *pack, uint64_t offset,
		      size_t len, struct buf *out)
{
	buf_clear(out);
	if (!pack_open(blobs, pack) ||
	    !file_read_at(pack->fd, offset, buf_reserve(out, len + 1), len))
		return false;
	out->len = len;
	return true;
}

bool pack_is_intact(struct blobs *blobs, struct pack *pack)
{
	struct sha256_state *state = sha256_new();
	struct buf name = { 0 };
	struct sha256 hash;
	bool good = true;

	for (uint64_t at = 0; good && at < pack->size; at += PACK_BLOCK) {
		uint64_t left = pack->size - at;

		good = pack_read(blobs, pack, at,
				 left < PACK_BLOCK ? (size_t)left : PACK_BLOCK,
				 &blobs->frame);
		sha256_add(state, buf_slice(&blobs->frame));
	}
	sha256_finish(&state, &hash);
	hex_encode(sha256_slice(&hash), &name);
	buf_add_str(&name, BLOBS_SUFFIX);
	good = good && strcmp(buf_cstr(&name), pack_name(pack)) == 0;
	buf_fini(&name);
	return good;
}

/* ---- the index in memory ---- */

uint64_t slot_tag_of(const struct sha256 *hash)
{
	struct unpack in = unpack_of(sha256_slice(hash));

	return unpack_u64(&in) >> SLOT_PLACE_BITS;
}

static void slot_insert(struct blobs *blobs, uint64_t slot)
{
	size_t mask = blobs->slot_count - 1;
	size_t at =
		(size_t)slot_home(slot >> SLOT_PLACE_BITS, blobs->slot_count);

	while (blobs->slots[at] != 0)
		at = (at + 1) & mask;
	blobs->slots[at] = slot;
}

static void slots_grow(struct blobs *blobs)
{
	struct spill old_memory = blobs->slot_memory;
	const uint64_t *old = blobs->slots;
	size_t count = blobs->slot_count;

	blobs->slot_count = count ? 2 * count : SLOTS_FIRST;
	blobs->slot_memory = (struct spill){ 0 };
	blobs->slots = spill_alloc(&blobs->slot_memory,
				   blobs->slot_count * sizeof(*old));
	for (size_t i = 0; i < count; i++)
		if (old[i] != 0)
			slot_insert(blobs, old[i]);
	spill_fini(&old_memory);
}

void blobs_index(struct blobs *blobs, const struct blob *blob)
{
	if (++blobs->slots_used > blobs->slot_count / 4 * 3)
		slots_grow(blobs);
	slot_insert(blobs, slot_tag_of(&blob->entry.hash) << SLOT_PLACE_BITS |
				   (uint64_t)(blob->pack->number + 1)
					   << PACK_BLOB_BITS |
				   blob->number);
}

bool blob_at(struct blobs *blobs, struct pack *pack, uint32_t number,
	     struct blob *blob_r)
{
	size_t at = (size_t)number * PACK_ENTRY_SIZE;
	uint8_t bytes[PACK_ENTRY_SIZE];

	if (pack->writer)
		memcpy(bytes, pack->writer->entries.data + at, sizeof(bytes));
	else if (!pack_open(blobs, pack) ||
		 !file_read_at(pack->fd, pack->entries_at + at, bytes,
			       sizeof(bytes)))
		return false;
	*blob_r = (struct blob){ pack, number, pack_entry_decode(bytes) };
	return true;
}

static bool find_loaded(struct blobs *blobs, const struct sha256 *hash,
			struct blob *blob_r)
{
	size_t mask = blobs->slot_count - 1;
	uint64_t tag = slot_tag_of(hash);
	bool found = false;
	struct blob copy;

	for (size_t at = (size_t)slot_home(tag, blobs->slot_count);
	     blobs->slots[at] != 0; at = (at + 1) & mask) {
		uint64_t slot = blobs->slots[at];
		uint64_t pack = slot_pack(slot);

		if (slot >> SLOT_PLACE_BITS != tag ||
		    !blob_at(blobs, blobs->packs[pack - 1],
			     (uint32_t)(slot % PACK_BLOBS_MAX), &copy) ||
		    !sha256_eq(&copy.entry.hash, hash) ||
		    (copy.pack->hidden &&
		     (*blob_marks(&copy) & copy.pack->hidden)))
			continue;
		if (found && blob_read(blobs, blob_r, NULL, NULL))
			break;
		*blob_r = copy;
		found = true;
	}
	return found;
}

uint8_t *blob_marks(const struct blob *blob)
{
	struct pack *pack = blob->pack;

	MUST(!pack->writer);
	return &pack->marks[blob->number];
}

/* ---- opening ---- */

/* False with errno 0: the index is damaged. */
static bool read_index(struct blobs *blobs, struct pack *pack,
		       struct buf *bytes, struct pack_index *index_r)
{
	struct stat info;
	uint64_t size;

	if (!pack_open(blobs, pack) || fstat(pack->fd, &info) != 0)
		return false;
	pack->size = (uint64_t)info.st_size;
	errno = 0;
	if (pack->size < PACK_FOOTER_SIZE ||
	    !pack_read(blobs, pack, pack->size - PACK_FOOTER_SIZE,
		       PACK_FOOTER_SIZE, bytes))
		return false;
	size = pack_index_size(buf_slice(bytes));
	return size > 0 && size <= pack->size &&
	       pack_read(blobs, pack, pack->size - size, (size_t)size, bytes) &&
	       pack_index_decode(buf_slice(bytes), pack->size - size, index_r);
}

void pack_make_tables(struct blobs *blobs, struct pack *pack,
		      struct slice frames)
{
	struct unpack sizes = unpack_of(frames);
	size_t count = frames.len / sizeof(uint32_t);
	uint64_t *ends =
		spill_alloc(&blobs->pack_memory, count * sizeof(*ends));

	for (size_t i = 0; i < count; i++)
		ends[i] = (i > 0 ? ends[i - 1] : 0) + unpack_u32(&sizes);
	pack->ends = slice_of(ends, count * sizeof(*ends));
	pack->marks = spill_alloc(&blobs->pack_memory, pack->count);
}

static void take_index(struct blobs *blobs, struct pack *pack,
		       const struct pack_index *index)
{
	pack->content = index->content;
	pack->entries_at = pack->size - PACK_FOOTER_SIZE - index->entries.len;
	for (size_t at = 0; at < index->entries.len; at += PACK_ENTRY_SIZE) {
		struct blob blob = { pack, pack->count++,
				     pack_entry_decode(index->entries.data +
						       at) };

		blobs_index(blobs, &blob);
	}
	pack_make_tables(blobs, pack, index->frames);
}

static void load_pack(struct blobs *blobs, const char *name, struct buf *bytes)
{
	struct pack *pack = blobs_new_pack(blobs, name);
	struct pack_index index;

	if (read_index(blobs, pack, bytes, &index)) {
		take_index(blobs, pack, &index);
		return;
	}
	if (errno == 0)
		(void)tell("%s is damaged or incomplete",
			   buf_cstr(&pack->path));
	else if (errno != ENOENT || !blobs->lookup) /* that has pruned packs */
		(void)tell_errno("read", buf_cstr(&pack->path));
	blobs->unreadable++;
	blobs->pack_count--;
	pack_free(pack);
}

/* Takes over the array of file names. */
static void load_packs(struct blobs *blobs, json_t *names)
{
	struct buf bytes = { 0 };
	const json_t *item;

	FIELD_EACH (names, item) {
		const char *name = json_string_value(item);

		if (name[0] == '.' || json_object_get(blobs->tried, name))
			continue;
		if (blobs->lookup)
			json_object_set_new(blobs->tried, name, json_true());
		load_pack(blobs, name, &bytes);
	}
	buf_fini(&bytes);
	json_decref(names);
}

static bool load_all_packs(struct blobs *blobs)
{
	json_t *names = directory_list(buf_cstr(&blobs->path), BLOBS_SUFFIX);

	lookup_close(&blobs->lookup);
	if (!names)
		return false;
	load_packs(blobs, names);
	return true;
}

bool blobs_open(struct blobs *blobs, const char *path,
		const struct cipher *cipher, struct lookup *lookup)
{
	*blobs = (struct blobs){ .lookup = lookup,
				 .cipher = cipher,
				 .tried = json_object(),
				 .decompressor = ZSTD_createDCtx() };
	MUST(blobs->decompressor);
	buf_add_str(&blobs->path, path);
	slots_grow(blobs);
	return lookup || load_all_packs(blobs);
}

/* The lookup counts only if it leads to an intact copy. */
bool blob_find(struct blobs *blobs, const struct sha256 *hash,
	       struct blob *blob_r)
{
	const struct sha256 id = cipher_blob_id(blobs->cipher, hash);

	if (blobs->lookup) {
		load_packs(blobs, lookup_packs(blobs->lookup, &id));
		if (find_loaded(blobs, &id, blob_r) &&
		    blob_read(blobs, blob_r, NULL, NULL))
			return true;
		(void)load_all_packs(blobs);
	}
	return find_loaded(blobs, &id, blob_r);
}

void blobs_close(struct blobs *blobs)
{
	for (uint32_t i = 0; i < blobs->pack_count; i++)
		pack_free(blobs->packs[i]);
	for (size_t i = 0; i < BLOBS_CACHED; i++)
		buf_fini(&blobs->cache[i].bytes);
	mem_free(blobs->packs);
	lookup_close(&blobs->lookup);
	json_decref(blobs->tried);
	spill_fini(&blobs->pack_memory);
	spill_fini(&blobs->slot_memory);
	buf_fini(&blobs->frame);
	buf_fini(&blobs->path);
	ZSTD_freeCCtx(blobs->compressor);
	ZSTD_freeDCtx(blobs->decompressor);
}

/* ---- reading ---- */

static uint64_t frame_start(const struct pack *pack, uint64_t number)
{
	uint64_t start = 0;

	if (number > 0)
		memcpy(&start, pack->ends.data + (number - 1) * sizeof(start),
		       sizeof(start));
	return start;
}

/* A damaged block comes out empty. */
static void decompress(struct blobs *blobs, struct pack *pack, uint64_t number,
		       struct buf *out)
{
	uint64_t start = frame_start(pack, number);
	size_t size;

	buf_clear(out);
	if (!pack_read(blobs, pack, start,
		       (size_t)(frame_start(pack, number + 1) - start),
		       &blobs->frame) ||
	    !cipher_decrypt(blobs->cipher, BLOBS_FRAME_LABEL, &blobs->frame))
		return;
	size = ZSTD_decompressDCtx(blobs->decompressor,
				   buf_reserve(out, PACK_BLOCK), PACK_BLOCK,
				   blobs->frame.data, blobs->frame.len);
	if (!ZSTD_isError(size))
		out->len = size;
}

/* Valid until the next call. */
static struct slice block_of(struct blobs *blobs, struct pack *pack,
			     uint64_t number)
{
	struct cached_block *block = &blobs->cache[0];

	if (number >= pack->ends.len / sizeof(uint64_t))
		return pack->writer ? buf_slice(&pack->writer->block)
				    : SLICE_NONE;
	for (size_t i = 0; i < BLOBS_CACHED; i++) {
		struct cached_block *other = &blobs->cache[i];

		if (other->pack == pack && other->number == number) {
			other->used = ++blobs->uses;
			return buf_slice(&other->bytes);
		}
		if (other->used < block->used)
			block = other;
	}
	block->pack = pack;
	block->number = number;
	block->used = ++blobs->uses;
	decompress(blobs, pack, number, &block->bytes);
	return buf_slice(&block->bytes);
}

bool blob_read(struct blobs *blobs, const struct blob *blob, blob_sink *sink,
	       void *arg)
{
	struct sha256_state *state = sha256_new();
	uint64_t end = blob->entry.offset + blob->entry.size;
	uint64_t at = blob->entry.offset;
	struct sha256 hash;

	while (at < end) {
		struct slice bytes =
			block_of(blobs, blob->pack, at / PACK_BLOCK);

		if (bytes.len <= at % PACK_BLOCK)
			break;
		bytes = slice_first(slice_from(bytes, at % PACK_BLOCK),
				    (size_t)(end - at));
		sha256_add(state, bytes);
		if (sink)
			sink(arg, bytes);
		at += bytes.len;
	}
	sha256_finish(&state, &hash);
	hash = cipher_blob_id(blobs->cipher, &hash);
	return at == end && sha256_eq(&hash, &blob->entry.hash);
}

size_t blobs_expect(struct blobs *blobs, const struct sha256 *hashes,
		    size_t count)
{
	(void)blobs;
	(void)hashes;
	return count;
}

static void collect(void *text, struct slice bytes)
{
	buf_add_slice(text, bytes);
}

bool blobs_load_text(struct blobs *blobs, const struct sha256 *hash,
		     struct buf *out)
{
	struct blob blob;

	return blob_find(blobs, hash, &blob) &&
	       blob.entry.size <= BACKUP_DOCUMENT_MAX &&
	       blob_read(blobs, &blob, collect, out);
}

json_t *blobs_load(struct blobs *blobs, const struct sha256 *hash)
{
	json_t *document = NULL;
	struct buf text = { 0 };

	if (blobs_load_text(blobs, hash, &text))
		document = field_parse(buf_slice(&text));
	buf_fini(&text);
	return document;
}

json_t *blobs_get(struct blobs *blobs, const json_t *hash)
{
	struct sha256 name;

	return field_to_hash(hash, &name) ? blobs_load(blobs, &name) : NULL;
}
