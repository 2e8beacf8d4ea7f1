/*
 * Escaping and tags (xml_write.h).
 */
#include "dav/xml_write.h"

#include "base/text/unicode.h"

#define REPLACEMENT "\xef\xbf\xbd"

/* The first four are enough for text; attribute values need all. */
static const struct {
	uint8_t byte;
	const char *entity;
} entities[] = {
	{ '\r', "&#13;" }, { '&', "&amp;" },  { '<', "&lt;" },  { '>', "&gt;" },
	{ '"', "&quot;" }, { '\n', "&#10;" }, { '\t', "&#9;" },
};

/* Bit n is set if the byte n stands for itself; from 64 to 127 all do. */
#define BIT(byte) ((uint64_t)1 << (byte))
#define PLAIN_IN_TEXT                                    \
	(((UINT64_MAX << ' ') | BIT('\n') | BIT('\t')) & \
	 ~(BIT('&') | BIT('<') | BIT('>')))
#define PLAIN_IN_VALUE (PLAIN_IN_TEXT & ~(BIT('"') | BIT('\n') | BIT('\t')))

static size_t plain_span(struct slice text, uint64_t plain)
{
	size_t at = 0;

	while (at < text.len) {
		uint8_t byte = text.data[at];
		size_t len = 1;
		uint32_t c;

		if (byte < 64 && !(plain & BIT(byte)))
			break;
		if (byte >= 0x80) {
			len = utf8_decode(slice_from(text, at), &c);
			if (len == 0 || c == 0xfffe || c == 0xffff)
				break;
		}
		at += len;
	}
	return at;
}

static const char *entity_of(uint8_t byte)
{
	for (size_t i = 0; i < ARRAY_LEN(entities); i++)
		if (entities[i].byte == byte)
			return entities[i].entity;
	return REPLACEMENT;
}

static void add_escaped(struct slice text, uint64_t plain, struct buf *out)
{
	while (text.len > 0) {
		size_t len = plain_span(text, plain);

		buf_add(out, text.data, len);
		if (len == text.len)
			return;
		buf_add_str(out, entity_of(text.data[len]));
		text = slice_from(text, len + 1);
	}
}

void xml_add_text(struct slice text, struct buf *out)
{
	add_escaped(text, PLAIN_IN_TEXT, out);
}

void xml_add_some_text(struct slice *rest, size_t max, struct buf *out)
{
	size_t len = max;

	/* A character has up to three continuation bytes. */
	while (len < rest->len && len < max + 3 &&
	       (rest->data[len] & 0xc0) == 0x80)
		len++;
	xml_add_text(slice_first(*rest, len), out);
	*rest = slice_from(*rest, len);
}

void xml_unescape(struct slice escaped, struct buf *out)
{
	while (escaped.len > 0) {
		uint8_t byte = escaped.data[0];
		size_t len = 1;

		for (size_t i = 0; i < ARRAY_LEN(entities); i++) {
			struct slice entity = slice_str(entities[i].entity);

			if (escaped.data[0] == '&' &&
			    slice_has_prefix(escaped, entity)) {
				byte = entities[i].byte;
				len = entity.len;
			}
		}
		buf_add_octet(out, byte);
		escaped = slice_from(escaped, len);
	}
}

/* ---- tags ---- */

static void add_value(struct slice value, struct buf *out)
{
	XML_ADD(out, "=\"");
	add_escaped(value, PLAIN_IN_VALUE, out);
	XML_ADD(out, "\"");
}

/* Returns false if the namespace has no prefix. */
static bool add_name(const char *ns, const char *name, struct buf *out)
{
	static const char *const prefixes[][2] = {
		{ NS_DAV, "D:" },
		{ NS_CALDAV, "C:" },
		{ NS_CARDDAV, "CR:" },
		{ NS_CALENDARSERVER, "CS:" },
	};
	size_t i = 0;

	while (i < ARRAY_LEN(prefixes) && strcmp(prefixes[i][0], ns) != 0)
		i++;
	if (i < ARRAY_LEN(prefixes))
		buf_add_str(out, prefixes[i][1]);
	buf_add_str(out, name);
	return i < ARRAY_LEN(prefixes);
}

void xml_add_start(const char *ns, const char *name, struct buf *out)
{
	XML_ADD(out, "<");
	if (add_name(ns, name, out))
		return;
	XML_ADD(out, " xmlns");
	add_value(slice_str(ns), out);
}

void xml_add_end(const char *ns, const char *name, struct buf *out)
{
	XML_ADD(out, "</");
	add_name(ns, name, out);
	XML_ADD(out, ">");
}

static void add_attributes(const struct xml_node *node, struct buf *out)
{
	unsigned number = 0;

	for (const struct xml_node *at = node->attributes; at; at = at->next) {
		if (strcmp(at->ns, NS_XML) == 0) {
			XML_ADD(out, " xml:");
		} else if (at->ns[0]) {
			buf_printf(out, " xmlns:a%u", ++number);
			add_value(slice_str(at->ns), out);
			buf_printf(out, " a%u:", number);
		} else {
			XML_ADD(out, " ");
		}
		buf_add_str(out, at->name);
		add_value(at->text, out);
	}
}

void xml_add_content(const struct xml_node *node, size_t max, struct buf *out)
{
	xml_add_text(slice_first(node->text, max + 1), out);
	XML_FOREACH (node, child) {
		if (out->len > max)
			return;
		buf_printf(out, "<%s xmlns", child->name);
		add_value(slice_str(child->ns), out);
		add_attributes(child, out);
		XML_ADD(out, ">");
		xml_add_content(child, max, out);
		buf_printf(out, "</%s>", child->name);
		xml_add_text(slice_first(child->tail, max + 1), out);
	}
}
