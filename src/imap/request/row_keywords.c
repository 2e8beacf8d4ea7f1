/*
 * The keywords of a row (ask.h).
 */
#include "base/codec/codec.h"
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

void imap_row_more_fields(struct codec *codec, struct imap_row *row)
{
	const uint16_t *given = row->more_keywords;
	uint16_t last = IMAP_KEYWORD_BITS - 1;
	uint16_t *made = NULL;
	size_t count = 0;

	while (given && given[count] != 0)
		count++;
	count = codec_count(codec, count, IMAP_KEYWORD_BITS);
	if (codec_decodes(codec) && count > 0)
		row->more_keywords = made =
			arena_zalloc(codec->arena, count + 1, sizeof(*made));
	for (size_t i = 0; i < count; i++) {
		uint16_t number = (uint16_t)codec_number(
			codec, row->more_keywords[i], IMAP_KEYWORDS_MAX - 1);

		codec_want(codec, number > last);
		last = number;
		if (made)
			made[i] = number;
	}
}
