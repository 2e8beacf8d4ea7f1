/*
 * Writes the records of one object (draft.h). Only ciphertext reaches the file.
 */
#include "server/objects/draft.h"

#include "base/array.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "io/disk.h"

#define FILE_NAME "object.tmp"

void object_draft_clear(struct object_draft *draft)
{
	struct disk *disk = io_disk_nowait();

	object_draft_end(draft, false);
	if (draft->has_file)
		disk->close(disk, draft->fd);
	buf_fini(&draft->held);
	mem_free(draft->records);
	slice_set_fini(&draft->hashes);
	*draft = (struct object_draft){ .node = draft->node,
					.cipher = draft->cipher };
}

bool object_draft_is_full(const struct object_draft *draft)
{
	return object_draft_size(draft) >=
		       TUNED(object_size, OBJECT_TARGET_SIZE) ||
	       draft->count >= OBJECT_TARGET_BODIES;
}

bool object_draft_has(const struct object_draft *draft,
		      const struct sha256 *hash)
{
	return slice_set_has(&draft->hashes, sha256_slice(hash));
}

static enum err open_file(struct object_draft *draft)
{
	const struct settings *settings = draft->node->settings;
	struct disk *disk = io_disk_nowait();
	struct buf path = { 0 };
	enum err err;

	buf_printf(&path, "%s/" FILE_NAME, settings->data);
	err = disk->open(disk, buf_cstr(&path), DISK_CREATE, &draft->fd);
	draft->has_file = !err;
	if (!err)
		err = disk->unlink(disk, buf_cstr(&path));
	buf_fini(&path);
	return err;
}

static enum err spill(struct object_draft *draft)
{
	const struct slice held = buf_slice(&draft->held);
	struct disk *disk = io_disk_nowait();
	enum err err = draft->has_file ? ERR_NONE : open_file(draft);

	if (!err)
		err = disk->write(disk, draft->fd, draft->file_size, &held, 1);
	if (err)
		return err;
	draft->file_size += held.len;
	buf_clear(&draft->held);
	return ERR_NONE;
}

static enum err limit_memory(struct object_draft *draft)
{
	return draft->held.len < TUNED(object_memory, DRAFT_MEMORY_MAX)
		       ? ERR_NONE
		       : spill(draft);
}

void object_draft_begin(struct object_draft *draft, const struct sha256 *hash,
			uint64_t length, const struct object_id *from)
{
	MUST(!draft->is_open);
	ARRAY_RESERVE(draft->records, draft->capacity, draft->count + 1);
	draft->records[draft->count] = (struct mailgroup_place){
		.hash = *hash,
		.object = from ? *from : (struct object_id){ 0 },
		.offset = object_draft_size(draft),
	};
	object_writer_init(&draft->writer, draft->cipher, draft->node->random,
			   hash, length);
	draft->is_open = true;
}

enum err object_draft_add(struct object_draft *draft, struct slice frame)
{
	object_writer_add(&draft->writer, frame, &draft->held);
	return limit_memory(draft);
}

enum err object_draft_read(struct object_draft *draft)
{
	enum err err = object_writer_read(&draft->writer, draft->node->bodies,
					  &draft->held);

	return err ? err : limit_memory(draft);
}

void object_draft_end(struct object_draft *draft, bool is_whole)
{
	struct mailgroup_place *record;

	if (!draft->is_open)
		return;
	record = &draft->records[draft->count];
	if (is_whole) {
		MUST(draft->writer.is_done);
		record->length = object_draft_size(draft) - record->offset;
		slice_set_add(&draft->hashes, sha256_slice(&record->hash));
		draft->count++;
	} else {
		if (draft->file_size > record->offset)
			draft->file_size = record->offset;
		draft->held.len = record->offset - draft->file_size;
	}
	object_writer_fini(&draft->writer);
	draft->is_open = false;
}

enum err object_draft_finish(struct object_draft *draft)
{
	return draft->has_file && draft->held.len > 0 ? spill(draft) : ERR_NONE;
}
