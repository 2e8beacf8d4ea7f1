/*
 * The files of the history (segment.h).
 */
#include "server/logbook/segment.h"

#include <zstd.h>

#include "base/compare.h"
#include "base/digest.h"
#include "base/mem.h"
#include "base/panic.h"

#define MAGIC "murlog1\n"
#define FRAME_ENTRY_BYTES 25
#define CHECKSUM_BYTES 8
#define KEY_ROWS 4
#define FRAME_GROWN_MAX (8u << 20) /* an erasure can lengthen each line */
#define COMPRESSION_LEVEL 1

static const struct segment_frame empty_frame = { .first_ms = UINT64_MAX };

/* ---- the head ---- */

static size_t segment_head_size(uint32_t count)
{
	return strlen(MAGIC) + 2 * sizeof(uint64_t) + sizeof(count) +
	       (size_t)count * FRAME_ENTRY_BYTES + CHECKSUM_BYTES;
}

static void add_checksum(struct buf *out, size_t start)
{
	pack_u64(out, xxh3(slice_from(buf_slice(out), start)));
}

static bool has_checksum(struct slice bytes)
{
	size_t len = bytes.len - min_size(bytes.len, CHECKSUM_BYTES);
	struct unpack in = unpack_of(slice_from(bytes, len));

	return unpack_u64(&in) == xxh3(slice_first(bytes, len)) &&
	       unpack_ok(&in);
}

void segment_head_add(const struct segment_head *head, struct buf *out)
{
	size_t start = out->len;

	buf_add_str(out, MAGIC);
	pack_u64(out, head->opened_ms);
	pack_u64(out, head->after_ms);
	pack_u32(out, head->count);
	for (uint32_t i = 0; i < head->count; i++) {
		pack_u32(out, head->frames[i].offset);
		pack_u32(out, head->frames[i].size);
		pack_u64(out, head->frames[i].first_ms);
		pack_u64(out, head->frames[i].last_ms);
		pack_u8(out, head->frames[i].has_gap);
	}
	add_checksum(out, start);
	MUST(out->len - start == segment_head_size(head->count));
}

bool segment_head_read(struct slice file, struct segment_head *head_r)
{
	struct unpack in = unpack_of(file);
	bool is_ours =
		slice_eq(unpack_raw(&in, strlen(MAGIC)), SLICE_LIT(MAGIC));
	uint32_t count;

	head_r->opened_ms = unpack_u64(&in);
	head_r->after_ms = unpack_u64(&in);
	head_r->count = 0;
	count = unpack_u32(&in);
	if (!is_ours || count > SEGMENT_FRAMES_MAX ||
	    file.len < segment_head_size(count) ||
	    !has_checksum(slice_first(file, segment_head_size(count))))
		return false;
	for (uint32_t i = 0; i < count; i++) {
		struct segment_frame *frame = &head_r->frames[i];

		frame->offset = unpack_u32(&in);
		frame->size = unpack_u32(&in);
		frame->first_ms = unpack_u64(&in);
		frame->last_ms = unpack_u64(&in);
		frame->has_gap = unpack_u8(&in) != 0;
		if (frame->size > FRAME_GROWN_MAX)
			return false;
	}
	head_r->count = count;
	return true;
}

static void note_record(struct segment_frame *frame,
			const struct logbook_record *record)
{
	if (record->text.len == 0)
		return;
	frame->first_ms =
		min_u64(frame->first_ms, record->time_ms - record->span_ms);
	frame->last_ms = max_u64(frame->last_ms, record->time_ms);
	frame->has_gap |= (record->flags & RECORD_IS_GAP) != 0;
}

/* ---- open ---- */

void segment_block_add(struct slice records, struct buf *out)
{
	pack_u32(out, (uint32_t)records.len);
	pack_u64(out, xxh3(records));
	buf_add_slice(out, records);
}

bool segment_block_next(struct slice *blocks, struct slice *records_r)
{
	struct unpack in = unpack_of(*blocks);
	uint32_t len = unpack_u32(&in);
	uint64_t checksum = unpack_u64(&in);

	*records_r = unpack_raw(&in, len);
	if (!unpack_ok(&in) || len == 0 || xxh3(*records_r) != checksum)
		return false;
	*blocks = in.rest;
	return true;
}

static size_t room_in_last(const struct segment_head *head)
{
	size_t used = head->count ? head->frames[head->count - 1].size
				  : SEGMENT_FRAME_BYTES;

	return SEGMENT_FRAME_BYTES -
	       min_size(used + SEGMENT_BLOCK_HEAD, SEGMENT_FRAME_BYTES);
}

size_t segment_room(const struct segment_head *head, size_t first_record)
{
	if (room_in_last(head) >= first_record)
		return room_in_last(head);
	return head->count < SEGMENT_FRAMES_MAX
		       ? SEGMENT_FRAME_BYTES - SEGMENT_BLOCK_HEAD
		       : 0;
}

uint32_t segment_end(const struct segment_head *head)
{
	if (head->count == 0)
		return (uint32_t)segment_head_size(0);
	return head->frames[head->count - 1].offset +
	       head->frames[head->count - 1].size;
}

bool segment_note_block(struct segment_head *head, struct slice records)
{
	struct logbook_record record;
	struct segment_frame *frame;

	if (records.len == 0 || records.len > segment_room(head, records.len))
		return false;
	if (records.len > room_in_last(head)) {
		head->frames[head->count] = empty_frame;
		head->frames[head->count].offset = segment_end(head);
		head->count++;
	}
	frame = &head->frames[head->count - 1];
	frame->size += (uint32_t)(SEGMENT_BLOCK_HEAD + records.len);
	while (logbook_record_next(&records, &record))
		note_record(frame, &record);
	return true;
}

/* ---- the index ---- */

/* The page for n == 0, and else a row. */
static size_t place_of(uint32_t key, unsigned n)
{
	uint64_t mixed = key * UINT64_C(0x9e3779b97f4a7c15);

	_Static_assert(SEGMENT_PAGES == 128 && SEGMENT_ROWS == 128, "7 bits");
	return (size_t)(mixed >> (57 - 7 * n) & 127);
}

static uint32_t page_size(uint32_t frames)
{
	return SEGMENT_ROWS * ((frames + 7) / 8) + CHECKSUM_BYTES;
}

void segment_page_of(const struct segment_head *head, uint32_t key,
		     uint32_t *offset_r, uint32_t *size_r)
{
	*size_r = page_size(head->count);
	*offset_r = (uint32_t)(segment_head_size(head->count) +
			       place_of(key, 0) * *size_r);
}

void segment_page_mark(struct slice page, uint32_t key,
		       struct segment_bits *bits)
{
	size_t width = page.len / SEGMENT_ROWS;

	if (width > sizeof(bits->at) || !has_checksum(page)) {
		memset(bits, 0xff, sizeof(*bits));
		return;
	}
	for (size_t i = 0; i < width; i++) {
		uint8_t all = 0xff;

		for (unsigned n = 1; n <= KEY_ROWS; n++)
			all &= page.data[place_of(key, n) * width + i];
		bits->at[i] |= all;
	}
}

/* ---- sealing ---- */

struct segment_builder {
	struct segment_head head;
	struct segment_bits index[SEGMENT_PAGES][SEGMENT_ROWS];
	struct buf frames;
	ZSTD_CCtx *compressor;
};

struct segment_builder *segment_builder_new(const struct segment_head *old)
{
	struct segment_builder *builder = mem_zalloc(1, sizeof(*builder));

	builder->head.opened_ms = old->opened_ms;
	builder->head.after_ms = old->after_ms;
	builder->compressor = ZSTD_createCCtx();
	MUST(builder->compressor);
	MUST(!ZSTD_isError(ZSTD_CCtx_setParameter(builder->compressor,
						  ZSTD_c_compressionLevel,
						  COMPRESSION_LEVEL)));
	MUST(!ZSTD_isError(ZSTD_CCtx_setParameter(builder->compressor,
						  ZSTD_c_checksumFlag, 1)));
	return builder;
}

static void index_keys(struct segment_builder *builder, uint32_t frame,
		       struct slice keys)
{
	struct unpack in = unpack_of(keys);

	while (in.rest.len >= sizeof(uint32_t)) {
		uint32_t key = unpack_u32(&in);
		struct segment_bits *rows = builder->index[place_of(key, 0)];

		for (unsigned n = 1; n <= KEY_ROWS; n++)
			rows[place_of(key, n)].at[frame / 8] |=
				(uint8_t)(1U << frame % 8);
	}
}

void segment_builder_add(struct segment_builder *builder, struct slice records)
{
	size_t room = ZSTD_compressBound(records.len);
	uint32_t number = builder->head.count++;
	struct segment_frame frame = empty_frame;
	struct logbook_record record;
	size_t size;

	MUST(number < SEGMENT_FRAMES_MAX && records.len <= FRAME_GROWN_MAX);
	size = ZSTD_compress2(builder->compressor,
			      buf_reserve(&builder->frames, room), room,
			      records.data, records.len);
	MUST(!ZSTD_isError(size));
	frame.offset = (uint32_t)builder->frames.len;
	frame.size = (uint32_t)size;
	builder->frames.len += size;
	while (logbook_record_next(&records, &record)) {
		note_record(&frame, &record);
		index_keys(builder, number, record.keys);
	}
	builder->head.frames[number] = frame;
}

void segment_builder_finish(struct segment_builder **builderp, struct buf *out)
{
	struct segment_builder *builder = *builderp;
	struct segment_head *head = &builder->head;
	uint32_t base = (uint32_t)segment_head_size(head->count) +
			SEGMENT_PAGES * page_size(head->count);

	for (uint32_t i = 0; i < head->count; i++)
		head->frames[i].offset += base;
	segment_head_add(head, out);
	for (size_t page = 0; page < SEGMENT_PAGES; page++) {
		size_t start = out->len;

		for (size_t row = 0; row < SEGMENT_ROWS; row++)
			buf_add(out, builder->index[page][row].at,
				(head->count + 7) / 8);
		add_checksum(out, start);
	}
	buf_add_slice(out, buf_slice(&builder->frames));
	buf_fini(&builder->frames);
	ZSTD_freeCCtx(builder->compressor);
	mem_free(builder);
	*builderp = NULL;
}

/* ---- reading a frame ---- */

struct segment_reader {
	ZSTD_DCtx *decompressor;
};

struct segment_reader *segment_reader_new(void)
{
	struct segment_reader *reader = mem_alloc(sizeof(*reader));

	reader->decompressor = ZSTD_createDCtx();
	MUST(reader->decompressor);
	return reader;
}

void segment_reader_free(struct segment_reader **readerp)
{
	ZSTD_freeDCtx((*readerp)->decompressor);
	mem_free(*readerp);
	*readerp = NULL;
}

bool segment_frame_read(struct segment_reader *reader, bool is_sealed,
			struct slice stored, struct buf *out)
{
	unsigned long long size;
	struct slice records;

	buf_clear(out);
	if (!is_sealed) {
		while (segment_block_next(&stored, &records))
			buf_add_slice(out, records);
		return stored.len == 0;
	}
	size = ZSTD_getFrameContentSize(stored.data, stored.len);
	if (size > FRAME_GROWN_MAX ||
	    ZSTD_decompressDCtx(reader->decompressor, buf_reserve(out, size),
				size, stored.data, stored.len) != size)
		return false;
	out->len = size;
	return true;
}
