/*
 * Conversion of bodies that were stored before feature level 9.
 *
 * Compaction does most of the work: it compresses the small bodies that it
 * copies, and can be told to take segments with old records instead of sparse
 * ones. This file starts it, and rewrites the large bodies for it.
 */
#include "upgrade/bodies/body_convert.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "store/bodies/body_impl.h"
#include "store/bodies/body_stream.h"

/* ---- one large body ---- */

static enum err chunks_copy(struct body_store *store,
			    const struct body_record *old,
			    struct body_stream *stream, int fd)
{
	struct sha256_state *state = sha256_new();
	uint8_t *chunk = mem_alloc(BODY_CHUNK);
	struct disk *disk = store->disk;
	enum err err = body_stream_begin(stream, disk, fd);
	struct sha256 hash;

	for (uint64_t at = 0; err == ERR_NONE && at < old->length;
	     at += BODY_CHUNK) {
		size_t got;

		/* Dropped or damaged meanwhile: the reader has dealt with it.
		 */
		if (body_read(store, &old->hash, at, chunk, BODY_CHUNK, &got) !=
		    ERR_NONE) {
			err = ERR_MISSING_BODY;
			break;
		}
		sha256_add(state, slice_of(chunk, got));
		err = body_stream_add(stream, &store->codecs, disk, fd,
				      slice_of(chunk, got));
	}
	sha256_finish(&state, &hash);
	mem_free(chunk);
	if (err == ERR_NONE && !sha256_eq(&hash, &old->hash))
		err = ERR_MISSING_BODY;
	return err == ERR_NONE ? body_stream_end(stream, disk, fd) : err;
}

static enum err convert_stream(struct body_store *store,
			       const struct body_record *old,
			       struct body_place *place_r)
{
	struct disk *disk = store->disk;
	struct body_stream stream = { 0 };
	struct buf path = { 0 };
	int fd;
	enum err err;

	stream.record = (struct body_record){
		.kind = BODY_KIND_STREAM,
		.codec = body_stream_codec(store),
		.segment = atomic_fetch_add(&store->next_segment, 1),
		.hash = old->hash,
		.hold = old->hold,
	};
	body_segment_path(store->path, stream.record.segment, &path);
	err = disk->open(disk, buf_cstr(&path), DISK_NEW, &fd);
	buf_fini(&path);
	if (err != ERR_NONE)
		return err;
	err = chunks_copy(store, old, &stream, fd);
	CRASH_POINT("body_convert_before_sync");
	if (err == ERR_NONE)
		err = disk->sync(disk, fd);
	if (err == ERR_NONE)
		err = disk->sync_dir(disk, store->path);
	disk->close(disk, fd);
	if (err != ERR_NONE)
		body_segment_remove(store, stream.record.segment);
	*place_r = body_place_of(&stream.record);
	body_stream_fini(&stream);
	return err;
}

/* ---- a step of the conversion ---- */

bool body_store_convert_due(struct body_store *store)
{
	bool due;

	if (!body_packs(store) || body_store_refusal(store) != ERR_NONE)
		return false;
	mutex_lock(&store->lock);
	due = store->totals.live > store->totals.packed &&
	      store->convert_next != UINT64_MAX;
	mutex_unlock(&store->lock);
	return due;
}

static void convert_answer(struct task *task)
{
	struct body_convert *convert =
		container_of(task, struct body_convert, task);

	convert->done(convert);
}

static void converted(void *arg, enum err err, uint64_t bytes unused_arg)
{
	struct body_convert *convert = arg;
	struct body_store *store = convert->store;

	convert->err = err;
	task_post(convert->home, &convert->task, convert_answer);
	body_background_end(store);
}

static void convert_run(struct task *task)
{
	struct body_convert *convert =
		container_of(task, struct body_convert, task);
	enum err err = body_index_flush(convert->store);

	if (err == ERR_NONE)
		body_compact_old(convert->store, convert_stream, converted,
				 convert);
	else
		converted(convert, err, 0);
}

/* On the writer, whose segment may have old records. */
static void release_run(struct task *task)
{
	struct body_convert *convert =
		container_of(task, struct body_convert, task);

	body_writer_release_old(convert->store);
	task_post(&convert->store->serial.executor, task, convert_run);
}

void body_store_convert(struct body_store *store, struct body_convert *convert,
			body_convert_done *done)
{
	MUST(body_packs(store));
	convert->store = store;
	convert->done = done;
	body_background_begin(store);
	task_post(store->writer, &convert->task, release_run);
}
