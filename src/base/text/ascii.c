/*
 * Tests of ASCII texts (ascii.h).
 */
#include "base/text/ascii.h"

bool ascii_has_control(struct slice text)
{
	for (size_t i = 0; i < text.len; i++)
		if (ascii_is_control(text.data[i]))
			return true;
	return false;
}

size_t ascii_span_of(struct slice text, const char *set)
{
	size_t len = 0;

	while (len < text.len && ascii_is_one_of(text.data[len], set))
		len++;
	return len;
}

size_t ascii_span_until(struct slice text, const char *set)
{
	size_t len = 0;

	while (len < text.len && !ascii_is_one_of(text.data[len], set))
		len++;
	return len;
}

bool ascii_is_name(struct slice text, const char *also)
{
	for (size_t i = 0; i < text.len; i++)
		if (!ascii_is_alnum(text.data[i]) &&
		    !ascii_is_one_of(text.data[i], also))
			return false;
	return text.len > 0;
}

bool ascii_is_word(struct slice text, const char *except)
{
	return text.len > 0 && ascii_all(text, ascii_is_visible) &&
	       !ascii_has_any(text, except);
}

bool ascii_has_form(struct slice text, const char *form)
{
	if (text.len != strlen(form))
		return false;
	for (size_t i = 0; i < text.len; i++)
		if (form[i] == '0' ? !ascii_is_digit(text.data[i])
				   : text.data[i] != (uint8_t)form[i])
			return false;
	return true;
}

bool ascii_hex_number(struct slice text, uint64_t *value_r)
{
	if (text.len == 0 || text.len > 2 * sizeof(*value_r) ||
	    !ascii_has_only(text, "0123456789abcdef"))
		return false;
	*value_r = 0;
	for (size_t i = 0; i < text.len; i++)
		*value_r =
			*value_r << 4 | (uint64_t)ascii_hex_value(text.data[i]);
	return true;
}

void ascii_add_lower(struct slice text, struct buf *out)
{
	for (size_t i = 0; i < text.len; i++)
		buf_add_octet(out, ascii_lower(text.data[i]));
}

void ascii_add_quoted(struct slice text, struct buf *out)
{
	buf_add_octet(out, '"');
	for (size_t i = 0; i < text.len; i++) {
		if (text.data[i] == '"' || text.data[i] == '\\')
			buf_add_octet(out, '\\');
		buf_add_octet(out, text.data[i]);
	}
	buf_add_octet(out, '"');
}
