/*
 * The index at the end of a pack file (pack_index.h).
 */
#include "backup/pack_index.h"

#include "base/pack.h"

#define SKIPPABLE_MAGIC 0x184D2A50u /* RFC 8878 section 3.1.2 */
#define HEAD_SIZE 8
#define SEAL_SIZE 16 /* the checksum and MAGIC */
#define MAGIC SLICE_LIT("MurderP1")

void pack_entry_encode(const struct pack_entry *entry, struct buf *out)
{
	buf_add_slice(out, sha256_slice(&entry->hash));
	pack_u64(out, entry->offset);
	pack_u64(out, entry->size);
}

struct pack_entry pack_entry_decode(const uint8_t *bytes)
{
	struct unpack in = unpack_of(
		slice_of(bytes + SHA256_SIZE, PACK_ENTRY_SIZE - SHA256_SIZE));
	struct pack_entry entry;

	memcpy(entry.hash.octets, bytes, SHA256_SIZE);
	entry.offset = unpack_u64(&in);
	entry.size = unpack_u64(&in);
	return entry;
}

void pack_index_encode(const struct pack_index *index, struct buf *out)
{
	size_t start = out->len;

	pack_u32(out, SKIPPABLE_MAGIC);
	pack_u32(out, (uint32_t)(index->frames.len + index->entries.len +
				 PACK_FOOTER_SIZE));
	buf_add_slice(out, index->frames);
	buf_add_slice(out, index->entries);
	pack_u32(out, (uint32_t)(index->frames.len / 4));
	pack_u32(out, (uint32_t)(index->entries.len / PACK_ENTRY_SIZE));
	pack_u64(out, index->content);
	pack_u64(out, xxh3(slice_from(buf_slice(out), start)));
	buf_add_slice(out, MAGIC);
}

uint64_t pack_index_size(struct slice footer)
{
	struct unpack in = unpack_of(footer);
	uint64_t frames = unpack_u32(&in);
	uint64_t blobs = unpack_u32(&in);

	if (footer.len != PACK_FOOTER_SIZE ||
	    !slice_has_suffix(footer, MAGIC) || frames > PACK_FRAMES_MAX ||
	    blobs > PACK_BLOBS_MAX)
		return 0;
	return HEAD_SIZE + 4 * frames + PACK_ENTRY_SIZE * blobs +
	       PACK_FOOTER_SIZE;
}

static bool frames_fit(const struct pack_index *index, uint64_t before)
{
	struct unpack in = unpack_of(index->frames);
	uint64_t room = (uint64_t)index->frames.len / 4 * PACK_BLOCK;
	uint64_t sum = 0;

	while (in.rest.len > 0) {
		uint32_t size = unpack_u32(&in);

		if (size > PACK_FRAME_MAX)
			return false;
		sum += size;
	}
	return sum == before && index->content <= room &&
	       room - index->content < PACK_BLOCK;
}

static bool entries_fit(const struct pack_index *index)
{
	for (size_t at = 0; at < index->entries.len; at += PACK_ENTRY_SIZE) {
		struct pack_entry entry =
			pack_entry_decode(index->entries.data + at);

		if (entry.offset > index->content ||
		    entry.size > index->content - entry.offset)
			return false;
	}
	return true;
}

bool pack_index_decode(struct slice bytes, uint64_t before,
		       struct pack_index *index_r)
{
	struct unpack in = unpack_of(bytes);
	struct unpack footer;
	size_t frames;
	size_t blobs;

	if (bytes.len < PACK_FOOTER_SIZE)
		return false;
	footer = unpack_of(slice_from(bytes, bytes.len - PACK_FOOTER_SIZE));
	if (pack_index_size(footer.rest) != bytes.len)
		return false;
	frames = unpack_u32(&footer);
	blobs = unpack_u32(&footer);
	index_r->content = unpack_u64(&footer);
	(void)unpack_raw(&in, HEAD_SIZE);
	index_r->frames = unpack_raw(&in, 4 * frames);
	index_r->entries = unpack_raw(&in, PACK_ENTRY_SIZE * blobs);
	return unpack_u64(&footer) ==
		       xxh3(slice_first(bytes, bytes.len - SEAL_SIZE)) &&
	       frames_fit(index_r, before) && entries_fit(index_r);
}
