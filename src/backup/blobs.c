/*
 * Finding and reading blobs (blobs.h).
 *
 * The index in memory is a hash table with open addressing. A slot holds only a
 * part of the blob's hash and the place of its entry; the entry is read from
 * the pack to confirm a match.
 */
#include "backup/blobs.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text/base64.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/pack.h"
#include "base/panic.h"
#include "backup/bucket/remote.h"
#include "backup/files.h"
#include "backup/lookup.h"
#include "backup/storage/spares.h"
#include "backup/tell.h"
#include "server/admin/backup/fields.h"

#define SLOTS_FIRST 1024
#define OPEN_FILES_MAX 256

/* ---- files ---- */

_Static_assert(BLOBS_DIRECTORY_PACKS_MAX < 1u << SLOT_PACK_BITS,
	       "a slot tells a directory's packs apart");

static uint64_t packs_max(const struct blobs *blobs)
{
	if (!blobs->remote)
		return BLOBS_DIRECTORY_PACKS_MAX;
	return blobs->adds ? TUNED(adding_packs, BLOBS_ADDING_PACKS_MAX)
			   : TUNED(bucket_packs, BLOBS_BUCKET_PACKS_MAX);
}

uint64_t blobs_room(const struct blobs *blobs)
{
	uint64_t max = packs_max(blobs);

	return blobs->pack_count < max ? max - blobs->pack_count : 0;
}

bool blobs_have_room(struct blobs *blobs, uint32_t count)
{
	return count <= blobs_room(blobs) ||
	       storage_fail(blobs->storage,
			    "it has too many packs; `murderctl backup prune "
			    "--thin` merges small ones");
}

uint32_t blobs_count_gone(const struct blobs *blobs)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < blobs->pack_count; i++)
		count += blobs->packs[i]->gone;
	return count;
}

struct pack *blobs_new_pack(struct blobs *blobs, const char *name)
{
	struct pack *pack = mem_zalloc(1, sizeof(*pack));

	MUST(blobs->pack_count / blobs->bank_packs <= UINT8_MAX);
	pack->number = blobs->pack_count++;
	pack->fd = -1;
	buf_printf(&pack->path, "%s/%s", buf_cstr(&blobs->path), name);
	blobs->packs = mem_realloc(blobs->packs,
				   blobs->pack_count * sizeof(struct pack *));
	blobs->packs[pack->number] = pack;
	return pack;
}

static void pack_free(const struct blobs *blobs, struct pack *pack)
{
	if (pack->writer && !blobs->remote)
		(void)unlink(buf_cstr(&pack->path));
	if (pack->writer)
		pack_writer_free(pack);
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

uint64_t pack_frame_start(const struct pack *pack, uint64_t number)
{
	uint64_t start = 0;

	if (number > 0)
		memcpy(&start, pack->ends.data + (number - 1) * sizeof(start),
		       sizeof(start));
	return start;
}

/* Into blobs->frame, as it is stored. */
static bool read_frame(struct blobs *blobs, struct pack *pack, uint64_t number)
{
	uint64_t start = pack_frame_start(pack, number);

	if (blobs->remote)
		return remote_frame(blobs, pack, number, &blobs->frame);
	return pack_read(blobs, pack, start,
			 (size_t)(pack_frame_start(pack, number + 1) - start),
			 &blobs->frame);
}

bool pack_is_intact(struct blobs *blobs, struct pack *pack)
{
	struct sha256_state *state = sha256_new();
	struct buf name = { 0 };
	struct sha256 hash;
	uint64_t frames = pack->ends.len / sizeof(uint64_t);
	uint64_t index_at = pack_frame_start(pack, frames);
	bool good = true;

	for (uint64_t n = 0; good && n < frames; n++) {
		good = read_frame(blobs, pack, n);
		sha256_add(state, buf_slice(&blobs->frame));
	}
	if (blobs->remote)
		remote_index(pack, &blobs->frame);
	else if (good)
		good = pack_read(blobs, pack, index_at,
				 (size_t)(pack->size - index_at),
				 &blobs->frame);
	sha256_add(state, buf_slice(&blobs->frame));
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

static void slot_insert(struct blobs *blobs, uint64_t slot, uint8_t bank)
{
	size_t mask = blobs->slot_count - 1;
	size_t at =
		(size_t)slot_home(slot >> SLOT_PLACE_BITS, blobs->slot_count);

	while (blobs->slots[at] != 0)
		at = (at + 1) & mask;
	blobs->slots[at] = slot;
	blobs->banks[at] = bank;
}

static void slots_grow(struct blobs *blobs)
{
	struct spill old_memory = blobs->slot_memory;
	const uint64_t *old = blobs->slots;
	const uint8_t *old_banks = blobs->banks;
	size_t count = blobs->slot_count;

	blobs->slot_count = count ? 2 * count : SLOTS_FIRST;
	blobs->slot_memory = (struct spill){ 0 };
	blobs->slots = spill_alloc(&blobs->slot_memory,
				   blobs->slot_count * (sizeof(*old) + 1));
	blobs->banks = (uint8_t *)(blobs->slots + blobs->slot_count);
	for (size_t i = 0; i < count; i++)
		if (old[i] != 0)
			slot_insert(blobs, old[i], old_banks[i]);
	spill_fini(&old_memory);
}

void blobs_index(struct blobs *blobs, const struct blob *blob)
{
	uint64_t pack = blob->pack->number % blobs->bank_packs + 1;

	if (++blobs->slots_used > blobs->slot_count / 4 * 3)
		slots_grow(blobs);
	slot_insert(blobs,
		    slot_tag_of(&blob->entry.hash) << SLOT_PLACE_BITS |
			    pack << PACK_BLOB_BITS | blob->number,
		    (uint8_t)(blob->pack->number / blobs->bank_packs));
}

bool blob_at(struct blobs *blobs, struct pack *pack, uint32_t number,
	     struct blob *blob_r)
{
	size_t at = (size_t)number * PACK_ENTRY_SIZE;
	uint8_t bytes[PACK_ENTRY_SIZE];

	if (pack->writer)
		memcpy(bytes, pack->writer->entries.data + at, sizeof(bytes));
	else if (blobs->remote)
		memcpy(bytes, pack->entries + at, sizeof(bytes));
	else if (!pack_open(blobs, pack) ||
		 !file_read_at(pack->fd, pack->entries_at + at, bytes,
			       sizeof(bytes)))
		return false;
	*blob_r = (struct blob){ pack, number, pack_entry_decode(bytes) };
	return true;
}

/* A search for all copies of a blob. No pack may be loaded meanwhile. */
struct copies {
	struct sha256 id;
	uint64_t tag;
	size_t at;
};

static struct copies copies_of(const struct blobs *blobs,
			       const struct sha256 *id)
{
	uint64_t tag = slot_tag_of(id);

	return (struct copies){ *id, tag,
				(size_t)slot_home(tag, blobs->slot_count) };
}

static bool next_copy(struct blobs *blobs, struct copies *copies,
		      struct blob *copy_r)
{
	while (blobs->slots[copies->at] != 0) {
		uint64_t slot = blobs->slots[copies->at];
		uint64_t first =
			(uint64_t)blobs->banks[copies->at] * blobs->bank_packs;

		copies->at = (copies->at + 1) & (blobs->slot_count - 1);
		if (slot >> SLOT_PLACE_BITS == copies->tag &&
		    blob_at(blobs, blobs->packs[first + slot_pack(slot) - 1],
			    (uint32_t)(slot % PACK_BLOBS_MAX), copy_r) &&
		    sha256_eq(&copy_r->entry.hash, &copies->id) &&
		    !(copy_r->pack->hidden &&
		      (*blob_marks(copy_r) & copy_r->pack->hidden)))
			return true;
	}
	return false;
}

static bool read_copy(struct blobs *blobs, const struct blob *blob,
		      blob_sink *sink, void *arg, bool may_switch);

static bool find_loaded(struct blobs *blobs, const struct sha256 *id,
			bool skips_condemned, struct blob *blob_r)
{
	struct copies copies = copies_of(blobs, id);
	bool found = false;
	struct blob copy;

	while (next_copy(blobs, &copies, &copy)) {
		if (copy.pack->gone ||
		    (skips_condemned && copy.pack->condemned))
			continue;
		if (found && read_copy(blobs, blob_r, NULL, NULL, false))
			break;
		*blob_r = copy;
		found = true;
	}
	return found;
}

/* An index proves nothing: anybody who may add files can forge one. */
bool blob_has_safe_copy(struct blobs *blobs, const struct blob *blob)
{
	struct copies copies = copies_of(blobs, &blob->entry.hash);
	struct blob copy;

	while (next_copy(blobs, &copies, &copy))
		if (!copy.pack->gone && !copy.pack->condemned &&
		    (copy.pack->own ||
		     read_copy(blobs, &copy, NULL, NULL, false)))
			return true;
	return false;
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
		      const struct pack_index *index)
{
	struct unpack sizes = unpack_of(index->frames);
	size_t count = index->frames.len / sizeof(uint32_t);
	uint8_t *entries;
	uint64_t *ends =
		spill_alloc(&blobs->pack_memory, count * sizeof(*ends));

	for (size_t i = 0; i < count; i++)
		ends[i] = (i > 0 ? ends[i - 1] : 0) + unpack_u32(&sizes);
	pack->ends = slice_of(ends, count * sizeof(*ends));
	pack->marks = spill_alloc(&blobs->pack_memory, pack->count);
	if (!blobs->remote)
		return;
	entries = spill_alloc(&blobs->pack_memory, index->entries.len);
	if (index->entries.len > 0)
		memcpy(entries, index->entries.data, index->entries.len);
	pack->entries = entries;
	pack->cached =
		spill_alloc(&blobs->pack_memory, count * sizeof(*pack->cached));
}

void blobs_take_index(struct blobs *blobs, struct pack *pack,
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
	pack_make_tables(blobs, pack, index);
}

static void load_pack(struct blobs *blobs, const char *name, struct buf *bytes)
{
	struct pack *pack = blobs_new_pack(blobs, name);
	struct pack_index index;

	if (read_index(blobs, pack, bytes, &index)) {
		blobs_take_index(blobs, pack, &index);
		return;
	}
	if (errno == 0)
		(void)tell("%s is damaged or incomplete",
			   buf_cstr(&pack->path));
	else if (errno != ENOENT || !blobs->lookup) /* that has pruned packs */
		(void)tell_errno("read", buf_cstr(&pack->path));
	blobs->unreadable++;
	blobs->pack_count--;
	pack_free(blobs, pack);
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
		if (!blobs_have_room(blobs, 1))
			break;
		if (blobs->lookup)
			json_object_set_new(blobs->tried, name, json_true());
		load_pack(blobs, name, &bytes);
		tell_beat();
	}
	buf_fini(&bytes);
	json_decref(names);
}

static void load_spares(struct blobs *blobs)
{
	json_t *names = spares_needed(blobs->storage);
	struct buf bytes = { 0 };
	struct buf name = { 0 };
	const json_t *item;

	FIELD_EACH (names, item) {
		const uint32_t number = blobs->pack_count;

		buf_clear(&name);
		buf_printf(&name, "../" REMOTE_SPARES "%s",
			   json_string_value(item));
		if (blobs_have_room(blobs, 1))
			load_pack(blobs, buf_cstr(&name), &bytes);
		if (blobs->pack_count > number)
			blobs->packs[number]->from_spare = true;
	}
	buf_fini(&bytes);
	buf_fini(&name);
	json_decref(names);
}

void blobs_use_spares(struct blobs *blobs)
{
	blobs->reads_spares = true;
	if (!blobs->lookup)
		load_spares(blobs);
}

static bool load_all_packs(struct blobs *blobs)
{
	json_t *names = directory_list(buf_cstr(&blobs->path), BLOBS_SUFFIX);

	lookup_close(&blobs->lookup);
	if (!names)
		return false;
	load_packs(blobs, names);
	if (blobs->reads_spares)
		load_spares(blobs);
	return !blobs->storage->failed;
}

static void init(struct blobs *blobs, struct storage *storage,
		 const struct cipher *cipher)
{
	*blobs = (struct blobs){ .storage = storage,
				 .cipher = cipher,
				 .bank_packs = BLOBS_DIRECTORY_PACKS_MAX,
				 .tried = json_object(),
				 .decompressor = ZSTD_createDCtx() };
	MUST(blobs->decompressor);
	buf_printf(&blobs->path, "%s/packs", storage->address);
	slots_grow(blobs);
}

bool blobs_open(struct blobs *blobs, struct storage *storage,
		const struct cipher *cipher, struct lookup *lookup)
{
	init(blobs, storage, cipher);
	blobs->lookup = lookup;
	return lookup || load_all_packs(blobs);
}

void blobs_open_remote(struct blobs *blobs, struct storage *storage,
		       const struct cipher *cipher)
{
	init(blobs, storage, cipher);
	blobs->remote = remote_new();
	blobs->bank_packs = (uint32_t)TUNED(bank_packs, blobs->bank_packs);
}

static bool find_remote(struct blobs *blobs, const struct sha256 *id,
			struct blob *blob_r)
{
	struct copies copies;

	if (find_loaded(blobs, id, blobs->adds, blob_r) ||
	    (remote_is_outdated(blobs) && remote_update(blobs) &&
	     find_loaded(blobs, id, blobs->adds, blob_r))) {
		if (blobs->adds && !blob_r->pack->writer) {
			*blob_marks(blob_r) |= BLOB_NEEDED;
			blob_r->pack->has_needed = true;
		}
		return true;
	}
	blobs->failed |= blobs->storage->failed;
	/* Reading a copy that is gone looks for another, or ends the command.
	 */
	copies = copies_of(blobs, id);
	return !blobs->expects_losses && next_copy(blobs, &copies, blob_r);
}

/* The lookup counts only if it leads to an intact copy. */
bool blob_find(struct blobs *blobs, const struct sha256 *hash,
	       struct blob *blob_r)
{
	const struct sha256 id = cipher_blob_id(blobs->cipher, hash);

	if (blobs->remote)
		return find_remote(blobs, &id, blob_r);
	if (blobs->lookup) {
		load_packs(blobs, lookup_packs(blobs->lookup, &id));
		if (find_loaded(blobs, &id, false, blob_r) &&
		    blob_read(blobs, blob_r, NULL, NULL))
			return true;
		(void)load_all_packs(blobs);
	}
	return find_loaded(blobs, &id, false, blob_r);
}

void blobs_close(struct blobs *blobs)
{
	for (uint32_t i = 0; i < blobs->pack_count; i++)
		pack_free(blobs, blobs->packs[i]);
	for (size_t i = 0; i < BLOBS_CACHED; i++)
		buf_fini(&blobs->cache[i].bytes);
	mem_free(blobs->packs);
	lookup_close(&blobs->lookup);
	remote_free(&blobs->remote);
	json_decref(blobs->tried);
	spill_fini(&blobs->pack_memory);
	spill_fini(&blobs->slot_memory);
	buf_fini(&blobs->frame);
	buf_fini(&blobs->path);
	ZSTD_freeCCtx(blobs->compressor);
	ZSTD_freeDCtx(blobs->decompressor);
}

/* ---- reading ---- */

static bool decrypt_frame(struct blobs *blobs)
{
	return cipher_decrypt(blobs->cipher, BLOBS_FRAME_LABEL, &blobs->frame);
}

/* A damaged block comes out empty. */
static void decompress(struct blobs *blobs, struct pack *pack, uint64_t number,
		       struct buf *out)
{
	size_t size;

	buf_clear(out);
	if (!(read_frame(blobs, pack, number) && decrypt_frame(blobs)) &&
	    !(remote_spare_frame(blobs, pack, number, &blobs->frame) &&
	      decrypt_frame(blobs)))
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

/* A prune has deleted the blob's pack, and has copied what is still needed. */
static bool switch_copy(struct blobs *blobs, struct blob *blob)
{
	const struct blob old = *blob;
	bool found = find_loaded(blobs, &old.entry.hash, false, blob) ||
		     (remote_update(blobs) &&
		      find_loaded(blobs, &old.entry.hash, false, blob));

	blobs->failed |= blobs->storage->failed;
	if (found && blob->pack != old.pack &&
	    blob->entry.size == old.entry.size)
		return true;
	*blob = old;
	blob->pack->gone = true;
	return false;
}

static bool read_copy(struct blobs *blobs, const struct blob *blob,
		      blob_sink *sink, void *arg, bool may_switch)
{
	struct sha256_state *state = sha256_new();
	struct blob copy = *blob;
	struct sha256 hash;
	uint64_t done = 0;

	while (done < copy.entry.size) {
		uint64_t at = copy.entry.offset + done;
		struct slice bytes =
			block_of(blobs, copy.pack, at / PACK_BLOCK);

		if (bytes.len <= at % PACK_BLOCK) {
			if (may_switch && copy.pack->gone &&
			    switch_copy(blobs, &copy))
				continue;
			break;
		}
		bytes = slice_first(slice_from(bytes, at % PACK_BLOCK),
				    (size_t)(copy.entry.size - done));
		sha256_add(state, bytes);
		if (sink)
			sink(arg, bytes);
		done += bytes.len;
	}
	sha256_finish(&state, &hash);
	hash = cipher_blob_id(blobs->cipher, &hash);
	return done == copy.entry.size && sha256_eq(&hash, &copy.entry.hash);
}

/* A restore checks first, and would then pass over what it cannot read. */
bool blob_read(struct blobs *blobs, const struct blob *blob, blob_sink *sink,
	       void *arg)
{
	bool good = read_copy(blobs, blob, sink, arg, true);

	if (!blobs->remote || blobs->expects_losses)
		return good;
	if (good)
		*blob_marks(blob) |= BLOB_WAS_READ;
	else if (blob->pack->gone || (*blob_marks(blob) & BLOB_WAS_READ))
		(void)storage_fail(blobs->storage,
				   "a pack was deleted or changed during the "
				   "command; `backup prune` may have dropped "
				   "the snapshot");
	return good;
}

size_t blobs_expect(struct blobs *blobs, const struct sha256 *hashes,
		    size_t count)
{
	bool has_room = true;
	size_t n = 0;

	if (!blobs->remote)
		return count;
	for (; has_room && n < count; n++) {
		struct sha256 id = cipher_blob_id(blobs->cipher, &hashes[n]);
		struct copies copies = copies_of(blobs, &id);
		struct blob copy;

		while (has_room && next_copy(blobs, &copies, &copy))
			has_room = remote_want(blobs, &copy);
	}
	remote_fetch(blobs);
	return n;
}

static void collect(void *text, struct slice bytes)
{
	buf_add_slice(text, bytes);
}

/* What a bucket says about the kind of a pack is only a hint. */
static bool find_document(struct blobs *blobs, const struct sha256 *hash,
			  struct blob *blob_r)
{
	if (blob_find(blobs, hash, blob_r))
		return true;
	if (!remote_has_unread(blobs))
		return false;
	blobs->failed |= !remote_read_all(blobs);
	return blob_find(blobs, hash, blob_r);
}

bool blobs_load_text(struct blobs *blobs, const struct sha256 *hash,
		     struct buf *out)
{
	struct blob blob;

	return find_document(blobs, hash, &blob) &&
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
