/*
 * Writes a checked draft: chooses the transfer encodings and the boundaries.
 */
#include "base/text/base64.h"
#include "base/text/base64_lines.h"
#include "base/text/unicode.h"
#include "jmap/message/compose.h"
#include "jmap/message/draft_parts.h"
#include "mail/date.h"
#include "mail/header.h"

/* Characters in a line of quoted-printable (RFC 2045). */
#define ENCODED_WIDTH 76

/* Random bytes in a Message-ID and in a boundary. */
#define RANDOM_BYTES 16

/* Bytes of a domain name. */
#define DOMAIN_MAX 255

struct writer {
	const struct jmap_draft_context *context;
	const struct jmap_draft_part *root;
	struct buf stem; /* the start of every boundary; in no content */
	unsigned multiparts;
	struct buf *out;
};

static struct slice content_of(const struct writer *writer,
			       const struct jmap_draft_part *part)
{
	return part->is_blob ? writer->context->blobs[part->blob] : part->text;
}

static bool is_text(const struct jmap_draft_part *part)
{
	return slice_has_prefix(part->type, SLICE_LIT("text/"));
}

static bool is_message(const struct jmap_draft_part *part)
{
	return slice_eq(part->type, SLICE_LIT("message/rfc822")) ||
	       slice_eq(part->type, SLICE_LIT("message/global"));
}

/* A message, or a report such as message/delivery-status. */
static bool is_message_type(const struct jmap_draft_part *part)
{
	return slice_has_prefix(part->type, SLICE_LIT("message/"));
}

/* ---- transfer encodings ---- */

static void add_with_crlf(struct slice text, struct buf *out)
{
	while (text.len > 0) {
		bool has_end = slice_has(text, '\n');
		struct slice line = slice_cut(&text, '\n');

		if (has_end)
			slice_cut_end(&line, '\r');
		buf_add_slice(out, line);
		if (has_end)
			buf_add_str(out, "\r\n");
	}
}

/* 8bit data as RFC 2045 section 2.8 defines it. */
static bool is_lines(struct slice text)
{
	for (size_t i = 0; i < text.len; i++) {
		if (text.data[i] == '\r' && i + 1 < text.len &&
		    text.data[i + 1] == '\n')
			i++;
		else if (text.data[i] == 0 || text.data[i] == '\r' ||
			 text.data[i] == '\n')
			return false;
	}
	return mail_lines_fit(text);
}

static bool ends_line(struct slice text)
{
	return text.len == 0 || slice_has_suffix(text, SLICE_LIT("\r\n"));
}

/* Quoted-printable is the shorter encoding up to 1/6 non-ASCII bytes. */
static bool is_mostly_ascii(struct slice text)
{
	size_t others = 0;

	for (size_t i = 0; i < text.len; i++)
		others += text.data[i] >= 0x80;
	return others <= text.len / 6;
}

/* An unfinished last line ends with a soft line break. */
static void add_quoted_printable(struct slice text, struct buf *out)
{
	static const char hex[] = "0123456789ABCDEF";
	size_t column = 0;

	for (size_t i = 0; i < text.len; i++) {
		uint8_t byte = text.data[i];
		uint8_t next = i + 1 < text.len ? text.data[i + 1] : 0;
		bool is_plain =
			byte == ' ' || byte == '\t'
				? next != '\r'
				: byte > ' ' && byte <= '~' && byte != '=';
		char escape[] = { '=', hex[byte >> 4], hex[byte & 15] };
		size_t width = is_plain ? 1 : sizeof(escape);

		if (byte == '\r' && next == '\n') {
			buf_add_str(out, "\r\n");
			column = 0;
			i++;
			continue;
		}
		if (column + width >= ENCODED_WIDTH) {
			buf_add_str(out, "=\r\n");
			column = 0;
		}
		if (is_plain)
			buf_add_octet(out, byte);
		else
			buf_add(out, escape, width);
		column += width;
	}
	if (column > 0)
		buf_add_str(out, "=\r\n");
}

/* ---- parts ---- */

enum encoding {
	AS_7BIT,
	AS_8BIT,
	AS_QUOTED,
	AS_BASE64
};

static enum encoding choose_encoding(const struct writer *writer,
				     const struct jmap_draft_part *part,
				     struct slice content)
{
	/* SMTP would add a line end to the end of the message. */
	bool is_safe = (is_text(part) || is_message_type(part)) &&
		       is_lines(content) &&
		       (part != writer->root || ends_line(content));

	if (is_safe && ascii_only(content))
		return AS_7BIT;
	if (is_safe && is_message(part))
		return AS_8BIT;
	return is_text(part) && !part->is_blob && is_mostly_ascii(content)
		       ? AS_QUOTED
		       : AS_BASE64;
}

/* After the type and the parameter that the writer adds. */
static void end_header(const struct jmap_draft_part *part,
		       enum encoding encoding, struct buf *out)
{
	static const char *const names[] = {
		[AS_8BIT] = "8bit",
		[AS_QUOTED] = "quoted-printable",
		[AS_BASE64] = "base64",
	};

	buf_add_slice(out, part->params);
	buf_add_str(out, "\r\n");
	if (encoding != AS_7BIT)
		buf_printf(out, "Content-Transfer-Encoding: %s\r\n",
			   names[encoding]);
	buf_add_slice(out, part->fields);
	buf_add_str(out, "\r\n");
}

static void write_leaf(struct writer *writer,
		       const struct jmap_draft_part *part)
{
	struct slice content = content_of(writer, part);
	struct slice type = part->type;
	struct buf *out = writer->out;
	struct buf lines = { 0 };
	enum encoding encoding;

	if (is_message_type(part) || (is_text(part) && !part->is_blob)) {
		add_with_crlf(content, &lines);
		if (is_message(part) && part == writer->root &&
		    !ends_line(buf_slice(&lines)))
			buf_add_str(&lines, "\r\n");
		content = buf_slice(&lines);
	}
	encoding = choose_encoding(writer, part, content);
	/* RFC 2046 section 5.2.1 forbids base64 for an attached message. */
	if (is_message(part) && encoding == AS_BASE64) {
		type = SLICE_LIT("application/octet-stream");
		content = content_of(writer, part);
	}
	buf_printf(out, "Content-Type: %.*s", SLICE_FMT(type));
	if (is_text(part) && !part->is_blob)
		buf_printf(out, "; charset=%s",
			   ascii_only(content) ? "us-ascii" : "utf-8");
	end_header(part, encoding, out);
	if (encoding == AS_BASE64)
		base64_lines_add(content, out);
	else if (encoding == AS_QUOTED)
		add_quoted_printable(content, out);
	else
		buf_add_slice(out, content);
	buf_fini(&lines);
}

static bool has_8bit(const struct writer *writer,
		     const struct jmap_draft_part *part)
{
	for (const struct jmap_draft_part *at = part->child; at; at = at->next)
		if (has_8bit(writer, at))
			return true;
	return is_message(part) && !ascii_only(content_of(writer, part));
}

/* The caller ends the last line of a multipart. */
static void write_part(struct writer *writer,
		       const struct jmap_draft_part *part)
{
	struct buf *out = writer->out;
	struct buf boundary = { 0 };

	if (!part->child) {
		write_leaf(writer, part);
		return;
	}
	/* With a fixed width, no boundary is a prefix of another. */
	buf_printf(&boundary, "%s.%04u", buf_cstr(&writer->stem),
		   writer->multiparts++);
	buf_printf(out, "Content-Type: %.*s;\r\n boundary=\"%s\"",
		   SLICE_FMT(part->type), buf_cstr(&boundary));
	end_header(part, has_8bit(writer, part) ? AS_8BIT : AS_7BIT, out);
	for (const struct jmap_draft_part *at = part->child; at;
	     at = at->next) {
		buf_printf(out, "--%s\r\n", buf_cstr(&boundary));
		write_part(writer, at);
		buf_add_str(out, "\r\n");
	}
	buf_printf(out, "--%s--", buf_cstr(&boundary));
	buf_fini(&boundary);
}

/* ---- the message ---- */

static void add_random(struct random *random, struct buf *out)
{
	uint8_t bytes[RANDOM_BYTES];

	random->fill(random, bytes, sizeof(bytes));
	hex_encode(slice_of(bytes, sizeof(bytes)), out);
}

/* Other types are always base64, which cannot contain the stem's "=_". */
static bool contains_stem(const struct writer *writer,
			  const struct jmap_draft_part *part)
{
	struct slice content = content_of(writer, part);

	for (const struct jmap_draft_part *at = part->child; at; at = at->next)
		if (contains_stem(writer, at))
			return true;
	return (is_text(part) || is_message_type(part)) &&
	       slice_contains(content, buf_slice(&writer->stem));
}

static void choose_stem(struct writer *writer)
{
	unsigned attempt = 0;

	do {
		buf_clear(&writer->stem);
		buf_printf(&writer->stem, "=_%u.", attempt++);
		add_random(writer->context->random, &writer->stem);
	} while (contains_stem(writer, writer->root));
}

static bool has_field(const struct jmap_draft *draft, const char *name)
{
	struct mail_header_field field;

	return mail_header_find(draft->fields, slice_str(name), &field) ||
	       mail_header_find(draft->root->fields, slice_str(name), &field);
}

static void add_message_id(const struct jmap_draft_context *context,
			   struct buf *out)
{
	struct slice domain = context->domain;

	if (!jmap_is_dot_atom(domain) || !ascii_only(domain) ||
	    domain.len > DOMAIN_MAX)
		domain = SLICE_LIT("localhost");
	buf_add_str(out, "Message-ID: <");
	add_random(context->random, out);
	buf_printf(out, "@%.*s>\r\n", SLICE_FMT(domain));
}

void jmap_draft_write(const struct jmap_draft *draft,
		      const struct jmap_draft_context *context, struct buf *out)
{
	struct writer writer = {
		.context = context,
		.root = draft->root,
		.out = out,
	};

	buf_add_slice(out, draft->fields);
	if (!has_field(draft, "Date")) {
		buf_add_str(out, "Date: ");
		mail_date_format((struct mail_date){ .unix_s = context->now_s },
				 out);
		buf_add_str(out, "\r\n");
	}
	if (!has_field(draft, "Message-ID"))
		add_message_id(context, out);
	if (!has_field(draft, "MIME-Version"))
		buf_add_str(out, "MIME-Version: 1.0\r\n");
	if (draft->root->child)
		choose_stem(&writer);
	write_part(&writer, draft->root);
	if (draft->root->child)
		buf_add_str(out, "\r\n");
	buf_fini(&writer.stem);
}
