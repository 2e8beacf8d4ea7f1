/*
 * Writing the record of a large body, and finding a frame in it.
 */
#include "store/bodies/body_stream.h"

#include "base/pack.h"
#include "base/panic.h"

#define TABLE_ENTRY sizeof(uint64_t)

void body_stream_fini(struct body_stream *stream)
{
	buf_fini(&stream->sums);
	buf_fini(&stream->block);
	buf_fini(&stream->table);
}

enum err body_stream_begin(struct body_stream *stream, struct disk *disk,
			   int fd)
{
	struct buf header = { 0 };
	struct slice bytes;
	enum err err;

	body_header_encode(&stream->record, &header);
	bytes = buf_slice(&header);
	err = disk->write(disk, fd, 0, &bytes, 1);
	buf_fini(&header);
	return err;
}

/* Checksums cover fixed blocks of the data, wherever its frames end. */
static void data_note(struct body_stream *stream, struct slice data)
{
	stream->record.stored += data.len;
	while (data.len > 0) {
		struct slice piece =
			slice_first(data, BODY_BLOCK - stream->block.len);

		data = slice_from(data, piece.len);
		if (piece.len < BODY_BLOCK) {
			buf_add_slice(&stream->block, piece);
			piece = buf_slice(&stream->block);
		}
		if (piece.len == BODY_BLOCK) {
			body_sums_encode(piece, &stream->sums);
			buf_clear(&stream->block);
		}
	}
}

enum err body_stream_add_frame(struct body_stream *stream, struct disk *disk,
			       int fd, struct slice frame, size_t length)
{
	struct body_record *record = &stream->record;
	enum err err;

	MUST(record->length % BODY_CHUNK == 0 && length > 0);
	if (record->length + length + stream->table.len + TABLE_ENTRY >
	    BODY_MAX)
		return ERR_TOO_BIG;
	if (body_codec_has_frames(record->codec))
		pack_u64(&stream->table, record->stored + frame.len);
	err = disk->write(disk, fd, BODY_HEADER_SIZE + record->stored, &frame,
			  1);
	data_note(stream, frame);
	record->length += length;
	return err;
}

enum err body_stream_add(struct body_stream *stream, struct body_codecs *codecs,
			 struct disk *disk, int fd, struct slice chunk)
{
	struct body_codec *codec;
	enum err err;

	if (!body_codec_has_frames(stream->record.codec))
		return body_stream_add_frame(stream, disk, fd, chunk,
					     chunk.len);
	codec = body_codecs_take(codecs);
	err = body_stream_add_frame(stream, disk, fd,
				    stream->record.codec == BODY_CODEC_SPLIT
					    ? body_split_encode(codec, chunk)
					    : body_frame_encode(codec, chunk),
				    chunk.len);
	body_codecs_give(codecs, &codec);
	return err;
}

enum err body_stream_end(struct body_stream *stream, struct disk *disk, int fd)
{
	uint64_t at = BODY_HEADER_SIZE + stream->record.stored;
	struct buf *tail = &stream->table;
	struct slice bytes;

	data_note(stream, buf_slice(tail));
	body_sums_encode(buf_slice(&stream->block), &stream->sums);
	buf_add_slice(tail, buf_slice(&stream->sums));
	body_trailer_encode(&stream->record, buf_slice(&stream->sums), tail);
	bytes = buf_slice(tail);
	return disk->write(disk, fd, at, &bytes, 1);
}

uint64_t body_frames_table_size(uint64_t length)
{
	return (length + BODY_CHUNK - 1) / BODY_CHUNK * TABLE_ENTRY;
}

/* Where a frame is in the data. */
static enum err frame_find(const struct body_frames *frames, uint64_t number,
			   uint64_t *start_r, uint64_t *end_r)
{
	uint64_t table_size = body_frames_table_size(frames->length);
	uint64_t before = number > 0 ? 1 : 0;
	uint8_t entries[2 * TABLE_ENTRY];
	size_t len = (size_t)(before + 1) * TABLE_ENTRY;
	struct unpack in = unpack_of(slice_of(entries, len));
	uint64_t table;
	enum err err;

	if (frames->stored < table_size)
		return ERR_CORRUPT;
	table = frames->stored - table_size;
	err = frames->read(frames->arg, table + (number - before) * TABLE_ENTRY,
			   entries, len);
	if (err != ERR_NONE)
		return err;
	*start_r = before ? unpack_u64(&in) : 0;
	*end_r = unpack_u64(&in);
	return *start_r < *end_r && *end_r <= table ? ERR_NONE : ERR_CORRUPT;
}

/* The same for the frame of the body's bytes from `offset` on. */
static enum err frame_locate(const struct body_frames *frames, uint64_t offset,
			     uint64_t *start_r, size_t *len_r)
{
	uint64_t end = 0;
	enum err err;

	MUST(offset % BODY_CHUNK == 0 && offset < frames->length);
	err = frame_find(frames, offset / BODY_CHUNK, start_r, &end);
	if (err != ERR_NONE)
		return err;
	if (end - *start_r > body_frame_length(frames->length, offset))
		return ERR_CORRUPT;
	*len_r = (size_t)(end - *start_r);
	return ERR_NONE;
}

enum err body_frames_read_stored(const struct body_frames *frames,
				 uint64_t offset, struct buf *out)
{
	uint64_t start = 0;
	size_t len = 0;
	enum err err = frame_locate(frames, offset, &start, &len);

	if (err == ERR_NONE)
		err = frames->read(frames->arg, start, buf_reserve(out, len),
				   len);
	if (err == ERR_NONE)
		out->len += len;
	return err;
}

enum err body_frames_read(const struct body_frames *frames,
			  struct body_codec *codec, uint64_t offset,
			  uint8_t *out)
{
	size_t length = body_frame_length(frames->length, offset);
	uint64_t start = 0;
	size_t len = 0;
	uint8_t *stored;
	enum err err = frame_locate(frames, offset, &start, &len);

	if (err != ERR_NONE)
		return err;
	if (len == length)
		return frames->read(frames->arg, start, out, len);
	stored = body_codec_stored_buffer(codec);
	err = frames->read(frames->arg, start, stored, len);
	if (err == ERR_NONE &&
	    !body_split_decode(codec, slice_of(stored, len), out, length))
		err = ERR_CORRUPT;
	return err;
}
