/*
 * Body values: transfer encoding, charset, line ends, truncation.
 */
#include "jmap/message/value.h"

#include "base/text/ascii.h"
#include "base/text/unicode.h"
#include "mail/decode.h"
#include "mail/html.h"

/*
 * Stored bytes read for each byte of a truncated value; quoted-printable needs
 * a little over 3. If that is too few, the value is truncated earlier.
 */
#define EXPANSION_MAX 4
#define EXTRA_BYTES 1024

uint64_t jmap_value_needs(const struct mime_part *part, uint64_t max)
{
	uint64_t size = mime_part_size(part);
	uint64_t enough = max * EXPANSION_MAX + EXTRA_BYTES;

	return max > 0 && enough < size ? enough : size;
}

static size_t count_replacements(struct slice text)
{
	size_t count = 0;

	while (text.len > 0) {
		slice_cut(&text, 0xef);
		count += slice_has_prefix(text, SLICE_LIT("\xbf\xbd"));
	}
	return count;
}

/* Appends clean UTF-8. False: isEncodingProblem. */
static bool decode(struct jmap_output *output, const struct mime_part *part,
		   struct slice bytes, struct buf *out)
{
	struct mail_converter *converter =
		mail_param_converter(&part->params, &output->charsets);
	struct mail_decoder decoder = { 0 };
	bool is_whole = bytes.len == mime_part_size(part);
	struct buf decoded = { 0 };
	struct buf converted = { 0 };
	bool is_sound;

	mail_decoder_init(&decoder, mail_encoding_of(part->encoding));
	mail_decoder_feed(&decoder, bytes, &decoded);
	if (is_whole)
		mail_decoder_finish(&decoder, &decoded);
	if (converter)
		mail_converter_feed(converter, buf_slice(&decoded), &converted);
	if (converter && is_whole)
		mail_converter_finish(converter, &converted);
	jmap_utf8_clean(buf_slice(converter ? &converted : &decoded), out);
	is_sound = converter && decoder.encoding != MAIL_ENCODING_UNKNOWN &&
		   count_replacements(buf_slice(&converted)) <=
			   count_replacements(buf_slice(&decoded));
	mail_charsets_put(&output->charsets, &converter);
	mail_decoder_fini(&decoder);
	buf_fini(&decoded);
	buf_fini(&converted);
	return is_sound;
}

static void crlf_to_lf(struct buf *text)
{
	size_t to = 0;

	for (size_t at = 0; at < text->len; at++)
		if (text->data[at] != '\r' || at + 1 == text->len ||
		    text->data[at + 1] != '\n')
			text->data[to++] = text->data[at];
	text->len = to;
}

static bool starts_tag(uint8_t byte)
{
	return ascii_is_letter(byte) || ascii_is_one_of(byte, "/!?");
}

/* Moves `cut` back to the start of the tag that it would split. */
static size_t cut_before_tag(struct slice html, size_t cut)
{
	size_t at = 0;

	while ((at += slice_find(slice_from(html, at), '<')) < cut) {
		struct slice rest = slice_from(html, at + 1);

		if (rest.len > 0 && starts_tag(rest.data[0]))
			rest = mail_html_after_tag(rest, true);
		if (rest.len == 0 || html.len - rest.len > cut)
			return at;
		at = html.len - rest.len;
	}
	return cut;
}

json_t *jmap_value_json(struct jmap_output *output,
			const struct mime_part *part, struct slice bytes,
			uint64_t max)
{
	json_t *json = json_object();
	struct buf text = { 0 };
	bool is_sound = decode(output, part, bytes, &text);
	bool is_truncated;
	size_t len;

	crlf_to_lf(&text);
	len = max > 0 ? utf8_first(buf_slice(&text), (size_t)max).len
		      : text.len;
	is_truncated = len < text.len || bytes.len < mime_part_size(part);
	if (is_truncated && slice_eq_nocase(part->subtype, SLICE_LIT("html")))
		len = cut_before_tag(buf_slice(&text), len);
	jmap_output_set(output, json, "value",
			jmap_output_string(output, slice_of(text.data, len)));
	jmap_output_set(output, json, "isEncodingProblem",
			json_boolean(!is_sound));
	jmap_output_set(output, json, "isTruncated",
			json_boolean(is_truncated));
	buf_fini(&text);
	return json;
}
