/*
 * Looking at borrowed octets. Nothing here allocates, fails or keeps a pointer.
 *
 * The C library's memcmp, memchr and memcpy must not be given NULL even for no
 * octets, and an empty slice may well be { NULL, 0 }: hence the length checks.
 */
#include "base/slice.h"

#include "base/text/ascii.h"

bool slice_eq(struct slice a, struct slice b)
{
	if (a.len != b.len)
		return false;
	return a.len == 0 || memcmp(a.data, b.data, a.len) == 0;
}

bool slice_eq_nocase(struct slice a, struct slice b)
{
	if (a.len != b.len)
		return false;
	for (size_t i = 0; i < a.len; i++)
		if (ascii_lower(a.data[i]) != ascii_lower(b.data[i]))
			return false;
	return true;
}

bool slice_has_prefix(struct slice s, struct slice prefix)
{
	return s.len >= prefix.len &&
	       slice_eq(slice_first(s, prefix.len), prefix);
}

bool slice_has_prefix_nocase(struct slice s, struct slice prefix)
{
	return s.len >= prefix.len &&
	       slice_eq_nocase(slice_first(s, prefix.len), prefix);
}

bool slice_has_suffix(struct slice s, struct slice suffix)
{
	return s.len >= suffix.len &&
	       slice_eq(slice_from(s, s.len - suffix.len), suffix);
}

int slice_cmp(struct slice a, struct slice b)
{
	size_t common = a.len < b.len ? a.len : b.len;
	int order = common > 0 ? memcmp(a.data, b.data, common) : 0;

	if (order != 0)
		return order;
	return (a.len > b.len) - (a.len < b.len);
}

size_t slice_find(struct slice s, uint8_t octet)
{
	const uint8_t *found = NULL;

	if (s.len > 0)
		found = memchr(s.data, octet, s.len);
	return found != NULL ? (size_t)(found - s.data) : s.len;
}

struct slice slice_cut(struct slice *s, uint8_t octet)
{
	size_t at = slice_find(*s, octet);
	struct slice before = slice_first(*s, at);

	*s = slice_from(*s, at < s->len ? at + 1 : at);
	return before;
}

bool slice_cut_end(struct slice *s, uint8_t octet)
{
	if (s->len == 0 || s->data[s->len - 1] != octet)
		return false;
	s->len--;
	return true;
}

struct slice slice_trim(struct slice s)
{
	while (s.len > 0 && ascii_is_space(s.data[0]))
		s = slice_from(s, 1);
	while (s.len > 0 && ascii_is_space(s.data[s.len - 1]))
		s.len--;
	return s;
}

bool slice_to_u64(struct slice s, uint64_t max, uint64_t *value_r)
{
	uint64_t value = 0;

	if (s.len == 0)
		return false;
	for (size_t i = 0; i < s.len; i++) {
		uint64_t digit = (uint64_t)s.data[i] - '0';

		if (s.data[i] < '0' || s.data[i] > '9')
			return false;
		if (__builtin_mul_overflow(value, 10, &value) ||
		    __builtin_add_overflow(value, digit, &value))
			return false;
	}
	if (value > max)
		return false;
	*value_r = value;
	return true;
}

size_t slice_count(struct slice s, uint8_t octet)
{
	size_t count = 0;

	for (size_t i = 0; i < s.len; i++)
		count += s.data[i] == octet;
	return count;
}

bool slice_contains(struct slice s, struct slice part)
{
	return part.len == 0 || (s.len > 0 && memmem(s.data, s.len, part.data,
						     part.len) != NULL);
}

bool slice_has_word(struct slice list, struct slice word)
{
	while (list.len > 0)
		if (slice_eq(slice_cut(&list, ' '), word))
			return true;
	return false;
}

bool slice_has_word_nocase(struct slice list, struct slice word)
{
	while (list.len > 0)
		if (slice_eq_nocase(slice_cut(&list, ' '), word))
			return true;
	return false;
}

size_t slice_index_nocase(struct slice word, const char *const *words,
			  size_t count)
{
	size_t i = 0;

	while (i < count && !slice_eq_nocase(word, slice_str(words[i])))
		i++;
	return i;
}

struct slice slice_cut_line(struct slice *s)
{
	struct slice line = slice_cut(s, '\n');

	(void)slice_cut_end(&line, '\r');
	return line;
}

bool slice_cut_start(struct slice *s, uint8_t octet)
{
	if (s->len == 0 || s->data[0] != octet)
		return false;
	*s = slice_from(*s, 1);
	return true;
}

bool slice_cut_prefix(struct slice *s, struct slice prefix)
{
	if (!slice_has_prefix(*s, prefix))
		return false;
	*s = slice_from(*s, prefix.len);
	return true;
}

bool slice_cut_prefix_nocase(struct slice *s, struct slice prefix)
{
	if (!slice_has_prefix_nocase(*s, prefix))
		return false;
	*s = slice_from(*s, prefix.len);
	return true;
}
