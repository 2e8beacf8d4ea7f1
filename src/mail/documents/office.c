/*
 * The text of Office Open XML and OpenDocument files: ZIP archives of XML. It
 * is streamed, so the CPU time of a job is the only bound that unpacking needs.
 */
#include <archive.h>
#include <archive_entry.h>
#include <fnmatch.h>
#include <libxml/parser.h>

#include "base/panic.h"
#include "mail/documents/documents.h"

#define PIECE 16384

static const char *const prose_members[] = {
	"word/document*.xml",   "word/header*.xml",
	"word/footer*.xml",     "word/*notes.xml",
	"word/comments.xml",    "xl/sharedStrings.xml",
	"xl/comments*.xml",     "xl/drawings/*.xml",
	"ppt/slides/*.xml",     "ppt/notesSlides/*.xml",
	"*/diagrams/data*.xml", "content.xml",
	"styles.xml",           NULL,
};

/* They come last, as their numbers may use up the room. */
static const char *const sheet_members[] = { "xl/worksheets/*.xml", NULL };

/* No others end a word: an editor splits words into runs at will. */
static const char *const separating[] = {
	"p",  "h",  "si", "c",          "comment",       "tab",
	"br", "cr", "s",  "line-break", "note-citation", NULL,
};

/* Their content is not shown. */
static const char *const hidden[] = {
	"instrText",       "delText",   "rPh",       "f",  "binary-data",
	"tracked-changes", "positionH", "positionV", NULL,
};

struct reading {
	struct buf *text;
	xmlParserCtxt *parser;
	unsigned hidden_depth; /* 0: the text is shown */
	bool is_in_text;       /* so a line break is no indentation */
	bool has_doctype;
};

static bool is_among(const char *name, const char *const *patterns)
{
	while (*patterns && fnmatch(*patterns, name, FNM_PATHNAME) != 0)
		patterns++;
	return *patterns != NULL;
}

static bool is_one_of(const xmlChar *name, const char *const *names)
{
	while (*names && strcmp(*names, (const char *)name) != 0)
		names++;
	return *names != NULL;
}

static bool is_full(const struct reading *r)
{
	return r->text->len == DOCUMENTS_TEXT_MAX;
}

static bool is_indentation(struct slice text)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] > ' ')
			return false;
	return slice_has(text, '\n');
}

static void add_text(void *arg, const xmlChar *bytes, int len)
{
	struct slice text = slice_of(bytes, (size_t)len);
	struct reading *r = arg;

	r->is_in_text |= !is_indentation(text);
	if (r->hidden_depth == 0 && r->is_in_text)
		buf_add_slice(r->text, slice_first(text, DOCUMENTS_TEXT_MAX -
								 r->text->len));
}

/* The value of such a cell is the number of a shared string. */
static bool refers_to_string(int count, const xmlChar **attributes)
{
	/* Each has a name, a prefix, a URI, and the bounds of its value. */
	for (; count > 0; count--, attributes += 5)
		if (strcmp((const char *)attributes[0], "t") == 0)
			return attributes[4] - attributes[3] == 1 &&
			       attributes[3][0] == 's';
	return false;
}

static void begin_element(void *arg, const xmlChar *name,
			  const xmlChar *prefix unused_arg,
			  const xmlChar *uri unused_arg,
			  int namespace_count unused_arg,
			  const xmlChar **namespaces unused_arg, int count,
			  int defaulted unused_arg, const xmlChar **attributes)
{
	struct reading *r = arg;

	r->is_in_text = strcmp((const char *)name, "t") == 0;
	if (r->hidden_depth > 0 || is_one_of(name, hidden) ||
	    (strcmp((const char *)name, "c") == 0 &&
	     refers_to_string(count, attributes)))
		r->hidden_depth++;
}

static void end_element(void *arg, const xmlChar *name,
			const xmlChar *prefix unused_arg,
			const xmlChar *uri unused_arg)
{
	struct reading *r = arg;
	const struct buf *text = r->text;

	if (r->hidden_depth > 0)
		r->hidden_depth--;
	else if (text->len > 0 && text->data[text->len - 1] != ' ' &&
		 is_one_of(name, separating))
		add_text(r, (const xmlChar *)" ", 1);
	r->is_in_text = false;
}

static void refuse_doctype(void *arg, const xmlChar *name unused_arg,
			   const xmlChar *public_id unused_arg,
			   const xmlChar *system_id unused_arg)
{
	struct reading *r = arg;

	r->has_doctype = true;
	xmlStopParser(r->parser);
}

static bool read_member(struct archive *zip, struct buf *text)
{
	xmlSAXHandler handler = { .initialized = XML_SAX2_MAGIC,
				  .startElementNs = begin_element,
				  .endElementNs = end_element,
				  .characters = add_text,
				  .ignorableWhitespace = add_text,
				  .internalSubset = refuse_doctype };
	struct reading r = { .text = text };
	char piece[PIECE];
	la_ssize_t len;
	bool is_sound;

	r.parser = xmlCreatePushParserCtxt(&handler, &r, NULL, 0, NULL);
	MUST(r.parser);
	xmlCtxtUseOptions(r.parser, XML_PARSE_NONET | XML_PARSE_NOERROR |
					    XML_PARSE_NOWARNING);
	do {
		len = archive_read_data(zip, piece, sizeof(piece));
		if (len >= 0)
			(void)xmlParseChunk(r.parser, piece, (int)len,
					    len == 0);
		is_sound = len >= 0 && r.parser->wellFormed && !r.has_doctype;
	} while (is_sound && len > 0 && !is_full(&r));
	xmlFreeDoc(r.parser->myDoc);
	xmlFreeParserCtxt(r.parser);
	xmlResetLastError(); /* it quotes the text */
	return is_sound;
}

/* No filter is enabled, as some run programs. */
static bool read_members(struct slice file, const char *const *members,
			 struct buf *text)
{
	struct archive *zip = archive_read_new();
	struct archive_entry *entry;
	int status;

	MUST(zip && !archive_read_support_format_zip_seekable(zip));
	status = archive_read_open_memory(zip, file.data, file.len);
	while (status == ARCHIVE_OK && text->len < DOCUMENTS_TEXT_MAX) {
		const char *name;

		status = archive_read_next_header(zip, &entry);
		if (status == ARCHIVE_WARN) /* about a name's charset */
			status = ARCHIVE_OK;
		name = status ? NULL : archive_entry_pathname(entry);
		if (name && is_among(name, members) && !read_member(zip, text))
			status = ARCHIVE_FATAL;
	}
	archive_read_free(zip);
	return status == ARCHIVE_OK || status == ARCHIVE_EOF;
}

static bool read_office(struct sandbox_job *job, struct buf *result)
{
	return read_members(job->input, prose_members, result) &&
	       read_members(job->input, sheet_members, result);
}

const struct job_kind mail_office_job = { .name = "reading an office file",
					  .run = read_office };
