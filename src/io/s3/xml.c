/*
 * Nothing here recurses, and no entity can be defined.
 */
#include "io/s3/xml.h"

#include "base/text/unicode.h"

#define CODE_POINT_MAX 0x10ffff

enum tag {
	TAG_BAD,
	TAG_START,
	TAG_END,
	TAG_EMPTY,
	TAG_OTHER, /* a declaration or a comment */
};

static enum tag skip_past(struct slice *in, const char *end)
{
	const uint8_t *at = memmem(in->data, in->len, end, strlen(end));

	if (!at)
		return TAG_BAD;
	*in = slice_from(*in, (size_t)(at - in->data) + strlen(end));
	return TAG_OTHER;
}

static enum tag take_tag(struct slice *in, struct slice *name_r)
{
	enum tag kind = TAG_START;
	struct slice tag;
	size_t len = 0;

	if (slice_has_prefix(*in, SLICE_LIT("<?")))
		return skip_past(in, "?>");
	if (slice_has_prefix(*in, SLICE_LIT("<!--")))
		return skip_past(in, "-->");
	if (!slice_has_prefix(*in, SLICE_LIT("<")) ||
	    slice_has_prefix(*in, SLICE_LIT("<!")) ||
	    slice_find(*in, '>') == in->len)
		return TAG_BAD;
	tag = slice_from(slice_cut(in, '>'), 1);
	if (slice_has_prefix(tag, SLICE_LIT("/"))) {
		kind = TAG_END;
		tag = slice_from(tag, 1);
	} else if (slice_cut_end(&tag, '/')) {
		kind = TAG_EMPTY;
	}
	while (len < tag.len && tag.data[len] > ' ')
		len++;
	*name_r = slice_first(tag, len);
	return len > 0 ? kind : TAG_BAD;
}

/* `*in` begins after the element's start tag. */
static bool take_content(struct slice *in, struct s3_element *element)
{
	const struct slice all = *in;
	struct slice name = SLICE_NONE;

	for (size_t depth = 1; depth > 0;) {
		enum tag tag;

		*in = slice_from(*in, slice_find(*in, '<'));
		element->content = slice_first(all, all.len - in->len);
		tag = take_tag(in, &name);
		if (tag == TAG_BAD)
			return false;
		depth += tag == TAG_START;
		depth -= tag == TAG_END;
	}
	return slice_eq(name, element->name);
}

bool s3_xml_next(struct slice *in, struct s3_element *element_r)
{
	struct slice rest;
	enum tag tag;

	*element_r = (struct s3_element){ 0 };
	for (;;) {
		rest = *in = slice_trim(*in);
		tag = take_tag(&rest, &element_r->name);
		if (tag != TAG_OTHER)
			break;
		*in = rest;
	}
	if (tag != TAG_EMPTY &&
	    (tag != TAG_START || !take_content(&rest, element_r)))
		return false;
	*in = rest;
	return true;
}

struct slice s3_xml_find(struct slice in, const char *name)
{
	struct s3_element element;

	while (s3_xml_next(&in, &element))
		if (slice_eq(element.name, slice_str(name)))
			return element.content;
	return SLICE_NONE;
}

/* Of "#65" or "#x41"; 0: neither. */
static uint32_t code_point(struct slice name)
{
	static const char digits[] = "0123456789abcdef";
	bool is_hex = slice_has_prefix(name, SLICE_LIT("#x"));
	uint32_t base = is_hex ? 16 : 10, value = 0;

	if (!slice_has_prefix(name, SLICE_LIT("#")))
		return 0;
	for (size_t i = is_hex ? 2 : 1; i < name.len; i++) {
		uint8_t c = name.data[i];
		const char *at = memchr(digits, c >= 'A' ? c | 0x20 : c, base);

		if (!at)
			return 0;
		value = value * base + (uint32_t)(at - digits);
		if (value > CODE_POINT_MAX)
			return 0;
	}
	return value;
}

static bool add_reference(struct slice name, struct buf *out)
{
	static const char *const named[] = { "<lt", ">gt", "&amp", "\"quot",
					     "'apos" };
	uint32_t value = code_point(name);

	for (size_t i = 0; i < ARRAY_LEN(named); i++)
		if (slice_eq(name, slice_str(named[i] + 1)))
			value = (uint8_t)named[i][0];
	if (value)
		utf8_add(value, out);
	return value != 0;
}

bool s3_xml_text(struct slice content, struct buf *out)
{
	if (slice_find(content, '<') < content.len ||
	    slice_find(content, 0) < content.len)
		return false;
	while (slice_find(content, '&') < content.len) {
		buf_add_slice(out, slice_cut(&content, '&'));
		if (slice_find(content, ';') == content.len ||
		    !add_reference(slice_cut(&content, ';'), out))
			return false;
	}
	buf_add_slice(out, content);
	return true;
}
