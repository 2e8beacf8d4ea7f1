/*
 * Bodies of a stopped node (segments.h). body_walk_next checks each record
 * against its SHA-256.
 */
#include "cmd/salvage/segments.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/array.h"
#include "base/mem.h"
#include "backup/tell.h"
#include "io/disk.h"
#include "node/core/body_volume.h"
#include "store/bodies/body_index.h"
#include "store/bodies/body_segment.h"
#include "store/bodies/body_stream.h"
#include "store/bodies/segment_tree.h"

struct found {
	struct sha256 hash; /* first, for compare */
	uint64_t segment;
	uint64_t offset : 63;
	uint64_t marked : 1;
};

struct segments {
	struct buf path;
	struct store_env *index; /* NULL: unreadable */
	struct body_codec *codec;
	struct progress progress;

	bool scanned;
	struct found *found; /* by hash, without duplicates */
	size_t count;
	size_t capacity;
	size_t next; /* of segments_next_unmarked */
};

/* ---- one record ---- */

static enum err walk_open(struct segments *segments, uint64_t segment,
			  uint64_t offset, struct body_walk *walk_r)
{
	struct disk *disk = io_disk();
	int fd;
	enum err err = body_segment_open(disk, buf_cstr(&segments->path),
					 segment, DISK_READ, &fd);

	*walk_r = (struct body_walk){ .fd = -1 };
	return err ? err : body_walk_init(walk_r, disk, fd, segment, offset);
}

static void walk_close(struct body_walk *walk)
{
	if (walk->fd >= 0)
		io_disk()->close(io_disk(), walk->fd);
	body_walk_fini(walk);
}

static enum err stream_read(void *arg, uint64_t offset, uint8_t *out,
			    size_t len)
{
	return io_disk()->read(io_disk(), *(const int *)arg,
			       BODY_HEADER_SIZE + offset, out, len);
}

static bool decode(struct segments *segments, int fd,
		   const struct body_record *record, struct slice stored,
		   struct buf *out)
{
	const struct body_frames frames = { record->stored, record->length,
					    stream_read, &fd };
	uint8_t *bytes;

	buf_clear(out);
	bytes = buf_reserve(out, record->length + 1);
	out->len = record->length;
	if (record->kind != BODY_KIND_STREAM)
		return body_frame_decode(segments->codec, stored, bytes,
					 out->len);
	if (record->codec == BODY_CODEC_NONE)
		return stream_read(&fd, 0, bytes, out->len) == ERR_NONE;
	for (size_t at = 0; at < out->len; at += BODY_CHUNK)
		if (body_frames_read(&frames, segments->codec, at, bytes + at))
			return false;
	return true;
}

static bool read_at(struct segments *segments, const struct sha256 *hash,
		    uint64_t segment, uint64_t offset, struct buf *out)
{
	struct body_record record;
	struct body_walk walk;
	struct slice stored;
	bool good = walk_open(segments, segment, offset, &walk) == ERR_NONE &&
		    body_walk_next(&walk, &record, &stored) == ERR_NONE &&
		    record.kind != BODY_KIND_HOLD &&
		    sha256_eq(&record.hash, hash) &&
		    decode(segments, walk.fd, &record, stored, out);

	walk_close(&walk);
	return good;
}

/* ---- the scan ---- */

static void add_found(struct segments *segments,
		      const struct body_record *record)
{
	ARRAY_RESERVE(segments->found, segments->capacity, segments->count + 1);
	segments->found[segments->count++] = (struct found){
		.hash = record->hash,
		.segment = record->segment,
		.offset = record->offset & INT64_MAX,
	};
	progress_add(&segments->progress, 1, "scanning bodies/");
}

static void scan_file(struct segments *segments, uint64_t segment)
{
	struct body_record record;
	struct body_walk walk;
	struct slice stored;
	enum err err = walk_open(segments, segment, 0, &walk);

	while (err == ERR_NONE) {
		err = body_walk_next(&walk, &record, &stored);
		if (err == ERR_NONE && record.kind != BODY_KIND_HOLD)
			add_found(segments, &record);
	}
	if (err != ERR_END)
		(void)tell("cannot read %016" PRIx64 ".seg in %s: %s", segment,
			   buf_cstr(&segments->path), err_text(err));
	walk_close(&walk);
}

static void scan_once(struct segments *segments)
{
	const char *path = buf_cstr(&segments->path);
	struct segment_list files = { 0 };
	struct found *found;
	size_t kept = 1;
	enum err err;

	if (segments->scanned)
		return;
	segments->scanned = true;
	err = segment_list_all(io_disk(), path, &files);
	if (err)
		(void)tell("cannot list %s: %s", path, err_text(err));
	for (size_t i = 0; i < files.count; i++)
		scan_file(segments, files.at[i]);
	segment_list_fini(&files);
	if (segments->count == 0)
		return;
	found = segments->found;
	qsort(found, segments->count, sizeof(*found), sha256_compare);
	for (size_t i = 1; i < segments->count; i++)
		if (sha256_compare(&found[kept - 1], &found[i]) != 0)
			found[kept++] = found[i];
	segments->count = kept;
}

static struct found *find_scanned(struct segments *segments,
				  const struct sha256 *hash)
{
	scan_once(segments);
	if (segments->count == 0)
		return NULL;
	return bsearch(hash, segments->found, segments->count,
		       sizeof(struct found), sha256_compare);
}

/* ---- the interface ---- */

bool segments_read(struct segments *segments, const struct sha256 *hash,
		   struct buf *out)
{
	const struct found *found;
	struct body_place place;
	struct store_txn *txn;

	if (segments->index && !store_read_begin(segments->index, &txn)) {
		bool known = body_index_find(txn, hash, &place);

		store_end(&txn);
		if (known &&
		    read_at(segments, hash, place.segment, place.offset, out))
			return true;
	}
	found = find_scanned(segments, hash);
	return found &&
	       read_at(segments, hash, found->segment, found->offset, out);
}

void segments_mark(struct segments *segments, const struct sha256 *hash)
{
	struct found *found = find_scanned(segments, hash);

	if (found)
		found->marked = true;
}

bool segments_next_unmarked(struct segments *segments, struct buf *out)
{
	scan_once(segments);
	while (segments->next < segments->count) {
		const struct found *found = &segments->found[segments->next++];

		if (!found->marked &&
		    read_at(segments, &found->hash, found->segment,
			    found->offset, out))
			return true;
	}
	return false;
}

struct segments *segments_open(const struct ctl *ctl, const char *data)
{
	struct segments *segments = mem_zalloc(1, sizeof(*segments));
	struct store_env_options options = {
		.max_readers = 1,
		.tables = body_table_names,
		.table_count = BODY_TABLE_COUNT,
	};
	struct buf index = { 0 };

	buf_printf(&index, "%s/index",
		   body_volume_last_path(data, &segments->path));
	options.path = buf_cstr(&index);
	if (store_env_open_read_only(&options, &segments->index) != ERR_NONE)
		segments->index = NULL;
	buf_fini(&index);
	segments->codec = body_codec_new();
	segments->progress.ctl = ctl;
	return segments;
}

void segments_close(struct segments **segmentsp)
{
	struct segments *segments = *segmentsp;

	*segmentsp = NULL;
	if (segments->index)
		store_env_close(&segments->index);
	body_codec_free(&segments->codec);
	buf_fini(&segments->path);
	mem_free(segments->found);
	mem_free(segments);
}
