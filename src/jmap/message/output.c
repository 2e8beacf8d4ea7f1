/*
 * JSON strings from untrusted bytes, and the count of their size.
 */
#include "jmap/message/output.h"

#include "base/panic.h"
#include "base/text/ascii.h"
#include "base/text/unicode.h"

#define REPLACEMENT 0xfffd

void jmap_output_fini(struct jmap_output *output)
{
	mail_charsets_fini(&output->charsets);
	buf_fini(&output->charset);
}

bool jmap_output_charge(struct jmap_output *output, size_t bytes)
{
	if (bytes > output->left || ++output->values > JMAP_OUTPUT_VALUES_MAX)
		output->is_full = true;
	else
		output->left -= bytes;
	return !output->is_full;
}

static bool is_noncharacter(uint32_t c)
{
	return (c >= 0xfdd0 && c <= 0xfdef) || (c & 0xfffe) == 0xfffe;
}

static size_t clean_prefix(struct slice text)
{
	size_t at = 0;

	while (at < text.len && text.data[at] != 0) {
		uint32_t c = text.data[at];
		size_t len =
			c < 0x80 ? 1 : utf8_decode(slice_from(text, at), &c);

		if (len == 0 || is_noncharacter(c))
			break;
		at += len;
	}
	return at;
}

void jmap_utf8_clean(struct slice text, struct buf *out)
{
	while (text.len > 0) {
		size_t len = clean_prefix(text);
		uint32_t c;

		buf_add_slice(out, slice_first(text, len));
		text = slice_from(text, len);
		if (text.len > 0 && text.data[0] != 0)
			utf8_add(REPLACEMENT, out);
		len = utf8_decode(text, &c);
		text = slice_from(text, len > 0 ? len : 1);
	}
}

void jmap_utf8_normalize(struct slice text, struct buf *out)
{
	struct buf clean = { 0 };

	jmap_utf8_clean(text, &clean);
	MUST(unicode_nfc(buf_slice(&clean), out) == ERR_NONE);
	buf_fini(&clean);
}

void jmap_lower_case(struct buf *text)
{
	for (size_t i = 0; i < text->len; i++)
		text->data[i] = ascii_lower(text->data[i]);
}

json_t *jmap_output_string(struct jmap_output *output, struct slice text)
{
	struct buf clean = { 0 };
	json_t *json;

	if (clean_prefix(text) < text.len) {
		jmap_utf8_clean(text, &clean);
		text = buf_slice(&clean);
	}
	if (!jmap_output_charge(output, text.len + JMAP_OUTPUT_OVERHEAD) ||
	    text.len == 0)
		text = SLICE_LIT("");
	json = json_stringn_nocheck((const char *)text.data, text.len);
	buf_fini(&clean);
	return json;
}

void jmap_output_set(struct jmap_output *output, json_t *object,
		     const char *key, json_t *value)
{
	jmap_output_charge(output, strlen(key) + JMAP_OUTPUT_OVERHEAD);
	MUST(json_object_set_new_nocheck(object, key, value) == 0);
}
