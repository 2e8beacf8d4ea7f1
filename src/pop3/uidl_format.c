/*
 * Expands a format (uidl_format.h).
 */
#include "pop3/uidl_format.h"

#include "base/text/base64.h"
#include "base/hash_digest.h"
#include "pop3/uidl.h"

static bool take_value(struct slice *format, const struct uidl_facts *facts,
		       struct buf *value)
{
	const char *form = slice_cut_start(format, 'X') ? "x" : "u";

	if (slice_cut_start(format, 'u'))
		buf_printf(value, *form == 'x' ? "%x" : "%u", facts->uid);
	else if (slice_cut_start(format, 'v'))
		buf_printf(value, *form == 'x' ? "%x" : "%u",
			   facts->uidvalidity);
	else if (*form == 'u' && slice_cut_start(format, 'f'))
		buf_add_slice(value, facts->file);
	else if (*form == 'u' && slice_cut_start(format, 'g'))
		buf_add_slice(value, facts->guid);
	else
		return false;
	return true;
}

static bool hash_value(struct buf *value)
{
	struct buf digest = { 0 };
	bool good = hash_digest("MD5", buf_slice(value), SLICE_NONE, &digest);

	buf_clear(value);
	hex_encode(buf_slice(&digest), value);
	buf_fini(&digest);
	return good;
}

/* A width without a leading 0 cuts the value off. */
static bool add_variable(struct slice *format, const struct uidl_facts *facts,
			 struct buf *out)
{
	bool pads = slice_cut_start(format, '0');
	struct buf value = { 0 };
	size_t width = 0;
	bool hashed;
	bool good;

	while (format->len > 0 && width <= UIDL_MAX && format->data[0] >= '0' &&
	       format->data[0] <= '9') {
		width = width * 10 + (size_t)(format->data[0] - '0');
		*format = slice_from(*format, 1);
	}
	hashed = slice_cut_start(format, 'M');
	good = width <= UIDL_MAX && take_value(format, facts, &value) &&
	       (!hashed || hash_value(&value));
	for (size_t i = value.len; good && pads && i < width; i++)
		buf_add_octet(out, '0');
	buf_add_slice(out, slice_first(buf_slice(&value),
				       pads || width == 0 ? value.len : width));
	buf_fini(&value);
	return good;
}

bool uidl_format(struct slice format, const struct uidl_facts *facts,
		 struct buf *out)
{
	bool has_variable = false;

	while (format.len > 0) {
		uint8_t letter = format.data[0];

		format = slice_from(format, 1);
		if (letter != '%' || slice_cut_start(&format, '%'))
			buf_add_octet(out, letter);
		else if (add_variable(&format, facts, out))
			has_variable = true;
		else
			return false;
	}
	return has_variable;
}
