/*
 * The file: a header, the packed UIDs, a checksum for each block, and the
 * blocks: first the database image, then the fingerprints. The header's
 * checksum covers everything before the blocks. Numbers are in host order.
 */
#include "server/mail/search/segment.h"

#include <gnu/libc-version.h>
#include <inttypes.h>
#include <unistring/version.h>

#include "base/fault.h"
#include "base/panic.h"
#include "base/version.h"
#include "server/mail/search/document_text.h"

/* Raise it when the format changes, or the text that SEARCH matches. */
#define SEGMENT_VERSION 7

#define BLOCKS_MAX 65536
#define PACKED_UIDS_MAX (10 * SEGMENT_MESSAGES_MAX + 16)

/* Rows that segment_confirm looks for before it gives up on the segment. */
#define CONFIRM_TRIES_MAX 64

struct header {
	uint64_t checksum;
	uint64_t origin;
	uint64_t mailbox;
	uint64_t built_ms;
	struct uid_range range;
	uint32_t uids_bytes;
	uint32_t image_blocks;
	uint32_t blocks;
	uint32_t full;
};

/* Charsets come from the C library, and case folding from libunistring. */
uint64_t segment_origin(void)
{
	const int numbers[] = { SEGMENT_VERSION, _libunistring_version,
				document_text_origin() };
	const struct slice pieces[] = { slice_of(numbers, sizeof(numbers)),
					slice_str(VERSION_UNNUMBERED),
					slice_str(gnu_get_libc_version()) };

	return xxh3_pieces(pieces, ARRAY_LEN(pieces));
}

static uint64_t header_checksum(const struct header *header,
				const struct buf *tables)
{
	const struct slice pieces[] = {
		slice_from(slice_of(header, sizeof(*header)),
			   sizeof(header->checksum)),
		buf_slice(tables),
	};

	return xxh3_pieces(pieces, ARRAY_LEN(pieces));
}

uint64_t segment_fingerprint(const struct mailgroup_row *row)
{
	const struct slice pieces[] = {
		sha256_slice(&row->hash),
		slice_of(&row->saved_ms, sizeof(row->saved_ms)),
	};

	return xxh3_pieces(pieces, ARRAY_LEN(pieces));
}

/* ---- names ---- */

void segment_folder_path(const struct segment_folder *folder, struct buf *out)
{
	buf_printf(out, "%s/%" PRIu64, folder->root, folder->mailbox);
}

/* Fixed width, so that names sort by their first UID. */
void segment_path(const struct segment_folder *folder, struct uid_range range,
		  struct buf *out)
{
	segment_folder_path(folder, out);
	buf_printf(out, "/%010" PRIu32 "-%010" PRIu32, range.first, range.last);
}

static bool parse_name(struct slice name, struct uid_range *range_r)
{
	struct slice first_text = slice_cut(&name, '-');
	uint64_t first;
	uint64_t last;

	if (first_text.len != 10 || name.len != 10 ||
	    !slice_to_u64(first_text, UINT32_MAX, &first) ||
	    !slice_to_u64(name, UINT32_MAX, &last))
		return false;
	*range_r = (struct uid_range){ (uint32_t)first, (uint32_t)last };
	return first > 0 && first <= last;
}

struct listing {
	const struct segment_folder *folder;
	bool tidy;
	struct buf *ranges;
};

static bool remove_path(struct disk *disk, struct buf *path)
{
	bool removed = !disk->unlink(disk, buf_cstr(path));

	buf_fini(path);
	return removed;
}

static void list_name(void *arg, const char *name)
{
	const struct listing *listing = arg;
	struct uid_range range;
	struct buf path = { 0 };

	if (parse_name(slice_str(name), &range)) {
		buf_add(listing->ranges, &range, sizeof(range));
	} else if (listing->tidy && strcmp(name, SEGMENT_TEXT_FOLDER) != 0) {
		segment_folder_path(listing->folder, &path);
		buf_printf(&path, "/%s", name);
		(void)remove_path(listing->folder->disk, &path);
	}
}

enum err segment_list(const struct segment_folder *folder, bool tidy,
		      struct buf *ranges)
{
	struct listing listing = { folder, tidy, ranges };
	struct buf path = { 0 };
	enum err err;

	buf_clear(ranges);
	segment_folder_path(folder, &path);
	err = folder->disk->list(folder->disk, buf_cstr(&path), list_name,
				 &listing);
	buf_fini(&path);
	return err == ERR_NOTFOUND ? ERR_NONE : err;
}

bool segment_remove(const struct segment_folder *folder, struct uid_range range)
{
	struct buf path = { 0 };

	segment_path(folder, range, &path);
	return remove_path(folder->disk, &path);
}

/* ---- writing ---- */

static uint32_t add_sums(struct slice blocks, struct buf *tables)
{
	MUST(blocks.len % SEGMENT_BLOCK == 0);
	for (size_t at = 0; at < blocks.len; at += SEGMENT_BLOCK) {
		uint64_t sum = xxh3(slice_of(blocks.data + at, SEGMENT_BLOCK));

		buf_add(tables, &sum, sizeof(sum));
	}
	return (uint32_t)(blocks.len / SEGMENT_BLOCK);
}

static enum err make_folder(struct disk *disk, const char *path)
{
	enum err err = disk->mkdir(disk, path);

	return err == ERR_EXISTS ? ERR_NONE : err;
}

/* The file gets its name when it is complete, as searches may be reading. */
static enum err write_file(const struct segment_folder *folder,
			   struct uid_range range, const struct slice *pieces,
			   size_t count)
{
	struct disk *disk = folder->disk;
	struct buf temporary = { 0 };
	struct buf path = { 0 };
	enum err err = make_folder(disk, folder->root);
	int fd;

	segment_path(folder, range, &path);
	segment_folder_path(folder, &temporary);
	if (!err)
		err = make_folder(disk, buf_cstr(&temporary));
	buf_add_str(&temporary, "/new");
	if (!err)
		err = disk->open(disk, buf_cstr(&temporary), DISK_NEW, &fd);
	if (!err) {
		err = disk->write(disk, fd, 0, pieces, count);
		disk->close(disk, fd);
		CRASH_POINT("search_segment_written");
	}
	if (!err)
		err = disk->rename(disk, buf_cstr(&temporary), buf_cstr(&path));
	if (err)
		(void)remove_path(disk, &temporary);
	else
		CRASH_POINT("search_segment_renamed");
	buf_fini(&temporary);
	buf_fini(&path);
	return err;
}

enum err segment_write(const struct segment_folder *folder,
		       struct segment_info *info, struct slice fingerprints,
		       struct slice image)
{
	struct header header = { .origin = segment_origin(),
				 .mailbox = folder->mailbox,
				 .built_ms = info->built_ms,
				 .range = info->range,
				 .full = info->full };
	struct buf tables = { 0 };
	struct buf padded = { 0 };
	struct slice pieces[4];
	enum err err;

	MUST(fingerprints.len ==
	     uidset_size(&info->covered) * sizeof(uint64_t));
	buf_add_slice(&padded, fingerprints);
	while (padded.len % SEGMENT_BLOCK != 0)
		buf_add_octet(&padded, 0);
	uidset_pack(&info->covered, &tables);
	header.uids_bytes = (uint32_t)tables.len;
	header.image_blocks = add_sums(image, &tables);
	header.blocks =
		header.image_blocks + add_sums(buf_slice(&padded), &tables);
	header.checksum = header_checksum(&header, &tables);
	pieces[0] = slice_of(&header, sizeof(header));
	pieces[1] = buf_slice(&tables);
	pieces[2] = image;
	pieces[3] = buf_slice(&padded);
	info->bytes = sizeof(header) + tables.len + image.len + padded.len;
	err = write_file(folder, info->range, pieces, ARRAY_LEN(pieces));
	buf_fini(&tables);
	buf_fini(&padded);
	return err;
}

/* ---- reading ---- */

static enum err read_exactly(const struct segment *segment, uint64_t offset,
			     void *out, size_t len)
{
	enum err err = segment->disk->read(segment->disk, segment->fd, offset,
					   out, len);

	return err ? ERR_CORRUPT : ERR_NONE;
}

static enum err read_header(struct segment *segment, struct header *header)
{
	struct buf *tables = &segment->tables;
	size_t len;

	if (segment->disk->size(segment->disk, segment->fd,
				&segment->info.bytes) ||
	    read_exactly(segment, 0, header, sizeof(*header)) ||
	    header->blocks == 0 || header->blocks > BLOCKS_MAX ||
	    header->uids_bytes > PACKED_UIDS_MAX)
		return ERR_CORRUPT;
	len = header->uids_bytes + header->blocks * sizeof(uint64_t);
	if (segment->info.bytes !=
		    sizeof(*header) + len +
			    (uint64_t)header->blocks * SEGMENT_BLOCK ||
	    read_exactly(segment, sizeof(*header), buf_reserve(tables, len),
			 len))
		return ERR_CORRUPT;
	tables->len = len;
	if (header->checksum != header_checksum(header, tables))
		return ERR_CORRUPT;
	return header->origin == segment_origin() ? ERR_NONE : ERR_VERSION;
}

enum err segment_open(struct segment *segment,
		      const struct segment_folder *folder,
		      struct uid_range range)
{
	struct disk *disk = folder->disk;
	struct buf path = { 0 };
	struct header header;
	enum err err;
	int fd;

	*segment =
		(struct segment){ .info.range = range, .disk = disk, .fd = -1 };
	segment_path(folder, range, &path);
	err = disk->open(disk, buf_cstr(&path), DISK_READ, &fd);
	buf_fini(&path);
	if (err)
		return err;
	segment->fd = fd;
	err = read_header(segment, &header);
	if (err)
		return err;
	if (header.mailbox != folder->mailbox ||
	    header.range.first != range.first ||
	    header.range.last != range.last ||
	    uidset_unpack(&segment->info.covered,
			  slice_of(segment->tables.data, header.uids_bytes),
			  SEGMENT_MESSAGES_MAX))
		return ERR_CORRUPT;
	segment->info.built_ms = header.built_ms;
	segment->info.full = header.full != 0;
	segment->image_bytes = (uint64_t)header.image_blocks * SEGMENT_BLOCK;
	segment->sums_at = header.uids_bytes;
	return ERR_NONE;
}

void segment_close(struct segment *segment)
{
	if (segment->fd >= 0)
		segment->disk->close(segment->disk, segment->fd);
	segment->fd = -1;
	uidset_fini(&segment->info.covered);
	buf_fini(&segment->tables);
}

/* The range must lie within one block. */
static enum err read_verified(const struct segment *segment, uint64_t offset,
			      void *out, size_t len)
{
	const struct buf *tables = &segment->tables;
	uint64_t number = offset / SEGMENT_BLOCK;
	uint64_t sum_at = segment->sums_at + number * sizeof(uint64_t);
	size_t within = offset % SEGMENT_BLOCK;
	uint8_t block[SEGMENT_BLOCK];
	uint64_t sum;

	if (sum_at >= tables->len || len > SEGMENT_BLOCK - within ||
	    read_exactly(segment,
			 sizeof(struct header) + tables->len + offset - within,
			 block, sizeof(block)))
		return ERR_CORRUPT;
	memcpy(&sum, tables->data + sum_at, sizeof(sum));
	if (sum != xxh3(slice_of(block, sizeof(block))))
		return ERR_CORRUPT;
	memcpy(out, block + within, len);
	return ERR_NONE;
}

enum err segment_read_image(const struct segment *segment, uint64_t offset,
			    void *out, size_t len)
{
	return offset < segment->image_bytes
		       ? read_verified(segment, offset, out, len)
		       : ERR_CORRUPT;
}

enum err segment_confirm(const struct segment *segment, struct store_txn *txn,
			 uint64_t mailbox, struct uidset *uids)
{
	for (unsigned i = 0; i < CONFIRM_TRIES_MAX && uids->count > 0; i++) {
		uint32_t uid = uids->ranges[uids->count - 1].last;
		uint64_t rank = uidset_rank(&segment->info.covered, uid);
		struct mailgroup_row row;
		uint64_t stored;

		if (!mailgroup_row_find(txn, mailbox, 0, uid, MAILGROUP_FIXED,
					&row)) {
			uidset_remove(uids, uid, uid);
			continue;
		}
		if (read_verified(segment,
				  segment->image_bytes + rank * sizeof(stored),
				  &stored, sizeof(stored)))
			return ERR_CORRUPT;
		return stored == segment_fingerprint(&row) ? ERR_NONE
							   : ERR_STALE;
	}
	uidset_clear(uids);
	return ERR_NONE;
}
