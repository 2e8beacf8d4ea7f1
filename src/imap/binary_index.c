/*
 * Copies of the decoder's state: evenly spread ones for random access, and the
 * latest one, from which a sequential download continues.
 */
#include "imap/binary_index.h"

#include "base/mem.h"

struct binary_index {
	struct sha256 body;
	struct mail_range range;
	uint64_t next; /* offset from which the next mark is due */
	struct binary_mark latest;
	size_t count;
	struct binary_mark marks[]; /* by rising offset */
};

static void mark_copy(struct binary_mark *to, const struct binary_mark *from)
{
	struct buf wait = to->decoder.wait;

	buf_set(&wait, buf_slice(&from->decoder.wait));
	*to = *from;
	to->decoder.wait = wait;
}

static uint64_t spacing_of(struct mail_range range)
{
	uint64_t spacing = range.len / BINARY_MARKS_MAX + 1;

	return spacing > BINARY_MARK_SPACING ? spacing : BINARY_MARK_SPACING;
}

static struct binary_index *index_new(const struct sha256 *body,
				      struct mail_range range)
{
	size_t marks = (size_t)(range.len / spacing_of(range));
	struct binary_index *index =
		mem_zalloc(1, sizeof(*index) + marks * sizeof(index->marks[0]));

	index->body = *body;
	index->range = range;
	index->next = range.offset + spacing_of(range);
	return index;
}

static void index_free(struct binary_index *index)
{
	if (!index)
		return;
	for (size_t i = 0; i < index->count; i++)
		mail_decoder_fini(&index->marks[i].decoder);
	mail_decoder_fini(&index->latest.decoder);
	mem_free(index);
}

void binary_indexes_fini(struct binary_indexes *indexes)
{
	for (size_t i = 0; i < BINARY_INDEXES_MAX; i++) {
		index_free(indexes->kept[i]);
		indexes->kept[i] = NULL;
	}
}

static bool is_index_of(const struct binary_index *index,
			const struct sha256 *body, struct mail_range range)
{
	return index && sha256_eq(&index->body, body) &&
	       index->range.offset == range.offset &&
	       index->range.len == range.len;
}

struct binary_index *binary_index_get(struct binary_indexes *indexes,
				      const struct sha256 *body,
				      struct mail_range range)
{
	struct binary_index *index;
	size_t at = 0;

	while (at < BINARY_INDEXES_MAX - 1 &&
	       !is_index_of(indexes->kept[at], body, range))
		at++;
	index = indexes->kept[at];
	if (!is_index_of(index, body, range)) {
		index_free(index);
		index = index_new(body, range);
	}
	for (; at > 0; at--)
		indexes->kept[at] = indexes->kept[at - 1];
	indexes->kept[0] = index;
	return index;
}

/* Marks are a spacing apart and inside the range, so `marks` has room. */
void binary_index_note(struct binary_index *index, const struct binary_mark *at)
{
	mark_copy(&index->latest, at);
	if (at->offset < index->next ||
	    at->offset > index->range.offset + index->range.len)
		return;
	mark_copy(&index->marks[index->count++], at);
	index->next = at->offset + spacing_of(index->range);
}

void binary_index_seek(const struct binary_index *index, uint64_t target,
		       struct binary_mark *at)
{
	const struct binary_mark *best = at;

	for (size_t i = 0; i < index->count; i++)
		if (index->marks[i].decoded <= target &&
		    index->marks[i].offset > best->offset)
			best = &index->marks[i];
	if (index->latest.decoded <= target &&
	    index->latest.offset > best->offset)
		best = &index->latest;
	if (best != at)
		mark_copy(at, best);
}
