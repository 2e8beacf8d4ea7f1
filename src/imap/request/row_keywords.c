/*
 * The keywords of a row (ask.h).
 */
#include "base/pack.h"
#include "imap/request/ask.h"

bool imap_row_next_keyword(const struct imap_row *row, unsigned *n)
{
	for (; *n < IMAP_KEYWORD_BITS; *n = (*n | 63) + 1) {
		uint64_t rest = row->keywords[*n / 64] >> (*n % 64);

		if (rest != 0) {
			*n += (unsigned)__builtin_ctzll(rest);
			return true;
		}
	}
	for (const uint16_t *more = row->more_keywords; more && *more; more++) {
		if (*more >= *n) {
			*n = *more;
			return true;
		}
	}
	return false;
}

size_t imap_row_keyword_count(const struct imap_row *row)
{
	size_t count = 0;

	for (unsigned n = 0; imap_row_next_keyword(row, &n); n++)
		count++;
	return count;
}

void imap_row_pack_more(const struct imap_row *row, struct buf *out)
{
	size_t count = 0;

	while (row->more_keywords && row->more_keywords[count] != 0)
		count++;
	pack_var(out, count);
	for (size_t i = 0; i < count; i++)
		pack_var(out, row->more_keywords[i]);
}

void imap_row_unpack_more(struct unpack *in, struct arena *arena,
			  struct imap_row *row)
{
	size_t count = (size_t)unpack_var(in, IMAP_KEYWORD_BITS);
	uint16_t last = IMAP_KEYWORD_BITS - 1;
	uint16_t *numbers;

	row->more_keywords = NULL;
	if (count == 0)
		return;
	numbers = arena_zalloc(arena, count + 1, sizeof(*numbers));
	for (size_t i = 0; i < count; i++) {
		numbers[i] = (uint16_t)unpack_var(in, IMAP_KEYWORDS_MAX - 1);
		in->bad |= numbers[i] <= last;
		last = numbers[i];
	}
	row->more_keywords = numbers;
}
