/*
 * Writing blobs (blobs.h). A pack gets its name when it is complete and synced.
 */
#include <fcntl.h>
#include <unistd.h>

#include "base/text/base64.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/pack.h"
#include "base/panic.h"
#include "backup/blobs.h"
#include "backup/bucket/remote.h"
#include "backup/files.h"
#include "backup/tell.h"
#include "server/admin/backup/fields.h"

#define COMPRESSION_LEVEL 3

void pack_writer_free(struct pack *pack)
{
	struct pack_writer *writer = pack->writer;

	buf_fini(&writer->block);
	buf_fini(&writer->file);
	buf_fini(&writer->frames);
	buf_fini(&writer->ends);
	buf_fini(&writer->entries);
	if (writer->hash)
		sha256_free(&writer->hash);
	mem_free(writer);
	pack->writer = NULL;
}

static void write_bytes(struct blobs *blobs, struct pack *pack,
			struct slice bytes)
{
	if (blobs->remote)
		buf_add_slice(&pack->writer->file, bytes);
	else if (!blobs->failed)
		blobs->failed =
			!file_write(pack->fd, bytes, buf_cstr(&pack->path));
	sha256_add(pack->writer->hash, bytes);
	pack->size += bytes.len;
	blobs->written += bytes.len;
}

static void write_frame(struct blobs *blobs, struct pack *pack)
{
	struct pack_writer *writer = pack->writer;
	uint8_t *frame;
	size_t size;

	if (!blobs->compressor)
		blobs->compressor = ZSTD_createCCtx();
	MUST(blobs->compressor);
	buf_clear(&blobs->frame);
	frame = buf_reserve(&blobs->frame, PACK_FRAME_MAX);
	size = ZSTD_compressCCtx(blobs->compressor, frame, PACK_FRAME_MAX,
				 writer->block.data, writer->block.len,
				 COMPRESSION_LEVEL);
	MUST(!ZSTD_isError(size));
	blobs->frame.len = size;
	cipher_encrypt(blobs->cipher, BLOBS_FRAME_LABEL, &blobs->frame);
	write_bytes(blobs, pack, buf_slice(&blobs->frame));
	pack_u32(&writer->frames, (uint32_t)blobs->frame.len);
	buf_add(&writer->ends, &pack->size, sizeof(pack->size));
	pack->ends = buf_slice(&writer->ends);
	buf_clear(&writer->block);
}

static struct pack_index index_of(const struct pack *pack)
{
	return (struct pack_index){ pack->content,
				    buf_slice(&pack->writer->frames),
				    buf_slice(&pack->writer->entries) };
}

static void write_index(struct blobs *blobs, struct pack *pack)
{
	struct pack_index index = index_of(pack);
	struct buf bytes = { 0 };

	pack_index_encode(&index, &bytes);
	write_bytes(blobs, pack, buf_slice(&bytes));
	buf_fini(&bytes);
	pack->entries_at = pack->size - PACK_FOOTER_SIZE - index.entries.len;
}

/* Takes over the pack's final path, which it gets only once it is durable. */
static bool commit(struct blobs *blobs, struct pack *pack, struct buf path)
{
	struct buf partial = pack->path;
	bool good;

	pack->path = path;
	good = blobs->remote ? remote_upload(blobs, pack)
			     : file_commit(pack->fd, buf_cstr(&partial),
					   buf_cstr(&pack->path));
	pack->fd = -1;
	buf_fini(good ? &partial : &pack->path);
	if (!good)
		pack->path = partial;
	return good;
}

static void end_writing(struct blobs *blobs, enum blob_kind kind)
{
	struct pack *pack = blobs->writing[kind];
	struct pack_index index = index_of(pack);

	pack_make_tables(blobs, pack, &index);
	pack_writer_free(pack);
	blobs->writing[kind] = NULL;
}

static void seal(struct blobs *blobs, enum blob_kind kind)
{
	struct pack *pack = blobs->writing[kind];
	struct buf path = { 0 };
	struct sha256 hash;

	if (!pack || blobs->failed)
		return;
	if (pack->writer->block.len > 0)
		write_frame(blobs, pack);
	write_index(blobs, pack);
	if (blobs->failed)
		return;
	sha256_finish(&pack->writer->hash, &hash);
	buf_printf(&path, "%s/", buf_cstr(&blobs->path));
	hex_encode(sha256_slice(&hash), &path);
	buf_add_str(&path, BLOBS_SUFFIX);
	blobs->failed = !commit(blobs, pack, path);
	if (blobs->failed)
		return;
	end_writing(blobs, kind);
	pack->has_needed = blobs->adds && pack->count > 0;
	if (pack->has_needed)
		memset(pack->marks, BLOB_NEEDED, pack->count);
	CRASH_POINT("backup_pack_sealed");
}

static void pack_begin(struct blobs *blobs, enum blob_kind kind)
{
	struct pack *pack = blobs_new_pack(
		blobs, kind == BLOB_BODY ? "bodies" FILE_PARTIAL
					 : "documents" FILE_PARTIAL);
	const char *path = buf_cstr(&pack->path);

	pack->only_bodies = kind == BLOB_BODY;
	pack->writer = mem_zalloc(1, sizeof(*pack->writer));
	pack->writer->hash = sha256_new();
	pack->own = true;
	blobs->writing[kind] = pack;
	if (blobs->remote)
		return;
	pack->fd =
		open(path, O_RDWR | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC,
		     0600);
	if (pack->fd < 0)
		blobs->failed = !tell_errno("create", path);
}

void blobs_begin(struct blobs *blobs, enum blob_kind kind)
{
	if (!blobs->failed && !blobs->writing[kind])
		blobs->failed = !blobs_have_room(blobs, 1);
	if (blobs->failed)
		return;
	if (!blobs->writing[kind])
		pack_begin(blobs, kind);
	blobs->writing[kind]->writer->begun = blobs->writing[kind]->content;
}

void blobs_add(struct blobs *blobs, enum blob_kind kind, struct slice bytes)
{
	struct pack *pack = blobs->writing[kind];

	while (bytes.len > 0 && !blobs->failed) {
		struct buf *block = &pack->writer->block;
		struct slice part = slice_first(bytes, PACK_BLOCK - block->len);

		buf_add_slice(block, part);
		pack->content += part.len;
		bytes = slice_from(bytes, part.len);
		if (block->len == PACK_BLOCK)
			write_frame(blobs, pack);
	}
}

static void end_blob(struct blobs *blobs, enum blob_kind kind, struct sha256 id)
{
	struct pack *pack = blobs->writing[kind];
	struct blob blob = { .pack = pack, .entry.hash = id };

	if (blobs->failed)
		return;
	blob.number = pack->count++;
	blob.entry.offset = pack->writer->begun;
	blob.entry.size = pack->content - pack->writer->begun;
	pack_entry_encode(&blob.entry, &pack->writer->entries);
	blobs_index(blobs, &blob);
	if (pack->count == PACK_BLOBS_MAX ||
	    pack->size >= TUNED(pack_bytes, BLOBS_PACK_BYTES) ||
	    pack->writer->frames.len / 4 >= PACK_FRAMES_MAX / 2)
		seal(blobs, kind);
}

void blobs_end(struct blobs *blobs, enum blob_kind kind,
	       const struct sha256 *hash)
{
	end_blob(blobs, kind, cipher_blob_id(blobs->cipher, hash));
}

void blobs_end_copy(struct blobs *blobs, enum blob_kind kind,
		    const struct blob *original)
{
	end_blob(blobs, kind, original->entry.hash);
}

void blobs_store(struct blobs *blobs, enum blob_kind kind, struct slice bytes,
		 const struct sha256 *hash)
{
	struct blob blob;

	if (blob_find(blobs, hash, &blob))
		return;
	blobs_begin(blobs, kind);
	blobs_add(blobs, kind, bytes);
	blobs_end(blobs, kind, hash);
}

json_t *blobs_put_text(struct blobs *blobs, struct slice text)
{
	struct sha256 hash;

	sha256(text, &hash);
	if (text.len > BACKUP_DOCUMENT_MAX && !blobs->failed)
		blobs->failed = !tell("the list of users is too large for a "
				      "backup");
	blobs_store(blobs, BLOB_DOCUMENT, text, &hash);
	return field_of_hash(&hash);
}

json_t *blobs_put(struct blobs *blobs, const json_t *document)
{
	struct buf text = { 0 };
	json_t *hash;

	field_dump(document, &text);
	buf_add_octet(&text, '\n');
	hash = blobs_put_text(blobs, buf_slice(&text));
	buf_fini(&text);
	return hash;
}

bool blobs_seal(struct blobs *blobs)
{
	seal(blobs, BLOB_BODY);
	seal(blobs, BLOB_DOCUMENT);
	return !blobs->failed;
}

void blobs_restart(struct blobs *blobs)
{
	for (enum blob_kind kind = 0; kind < BLOB_KINDS; kind++) {
		if (!blobs->writing[kind])
			continue;
		blobs->writing[kind]->gone = true;
		end_writing(blobs, kind);
	}
	for (uint32_t i = 0; i < blobs->pack_count; i++) {
		struct pack *pack = blobs->packs[i];

		for (uint32_t n = 0; pack->has_needed && n < pack->count; n++)
			pack->marks[n] &= (uint8_t)~BLOB_NEEDED;
		pack->has_needed = false;
	}
	/* A block that could not be fetched is cached as an empty one. */
	for (size_t i = 0; i < BLOBS_CACHED; i++)
		blobs->cache[i].pack = NULL;
	blobs->failed = false;
}
