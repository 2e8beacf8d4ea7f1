/*
 * The two forms of a file of the history (docs/design/mail/history.md). Pure.
 *
 *   open    head, blocks
 *   sealed  head, the pages of the index, a zstd frame for each frame
 *
 *   head    magic, u64 opened, u64 after, u32 count, the frames, u64 checksum
 *   block   u32 length, u64 checksum, records
 *   page    SEGMENT_ROWS rows with a bit for each frame, u64 checksum
 *
 * The head of an open file has no frames. A frame is a run of its blocks, and
 * keeps its number and its records when the file is sealed.
 */
#ifndef SERVER_LOGBOOK_SEGMENT_H
#define SERVER_LOGBOOK_SEGMENT_H

#include "server/logbook/record.h"

#define SEGMENT_FRAMES_MAX 256
#define SEGMENT_FRAME_BYTES 65536 /* of an open file */
#define SEGMENT_BLOCK_HEAD 12     /* bytes */
#define SEGMENT_HEAD_MAX 8192     /* bytes */

/* A key has one page of the index, and four rows in it. */
#define SEGMENT_PAGES 128
#define SEGMENT_ROWS 128

struct segment_frame {
	uint32_t offset;
	uint32_t size;
	uint64_t first_ms; /* above `last_ms`: it has no record */
	uint64_t last_ms;
	bool has_gap;
};

struct segment_head {
	uint64_t opened_ms;
	uint64_t after_ms; /* the last time of the segment before; 0: none */
	uint32_t count;
	struct segment_frame frames[SEGMENT_FRAMES_MAX];
};

/* A bit for each frame. */
struct segment_bits {
	uint8_t at[SEGMENT_FRAMES_MAX / 8];
};

void segment_head_add(const struct segment_head *head, struct buf *out);

/* `file` begins with it. False: it is damaged. */
must_use bool segment_head_read(struct slice file, struct segment_head *head_r);

/* ---- open ---- */

void segment_block_add(struct slice records, struct buf *out);

/* Takes a block off `blocks`. False: the end, or damage. */
must_use bool segment_block_next(struct slice *blocks, struct slice *records_r);

/* The bytes of records that the next block may have; 0: the segment is full. */
size_t segment_room(const struct segment_head *head, size_t first_record);

/* Counts the next block into the frames. False: it does not fit. */
must_use bool segment_note_block(struct segment_head *head,
				 struct slice records);

/* The size of the open file. */
uint32_t segment_end(const struct segment_head *head);

/* ---- sealed ---- */

struct segment_builder;

struct segment_builder *segment_builder_new(const struct segment_head *old);
void segment_builder_add(struct segment_builder *builder, struct slice records);

/* Appends the file, and frees the builder. */
void segment_builder_finish(struct segment_builder **builderp, struct buf *out);

/* Where the page of the key is. */
void segment_page_of(const struct segment_head *head, uint32_t key,
		     uint32_t *offset_r, uint32_t *size_r);

/* Sets the frames that may have the key: all, if the page is damaged. */
void segment_page_mark(struct slice page, uint32_t key,
		       struct segment_bits *bits);

struct segment_reader;

struct segment_reader *segment_reader_new(void);
void segment_reader_free(struct segment_reader **readerp);

/* Replaces `out` by the records of a frame. False: it is damaged. */
must_use bool segment_frame_read(struct segment_reader *reader, bool is_sealed,
				 struct slice stored, struct buf *out);

#endif
