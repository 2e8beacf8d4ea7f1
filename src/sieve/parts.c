/*
 * Reads the message and its parts (parts.h).
 */
#include "sieve/parts.h"

#include "base/slice_set.h"
#include "base/text/ascii.h"
#include "base/text/unicode.h"
#include "sieve/html.h"
#include "sieve/text.h"

#define WINDOW_BYTES ((size_t)64 * 1024)
#define WINDOW_WORK (WINDOW_BYTES / 4)
#define LEAF_WORK 5000
#define UTF8_BYTES_MAX 4 /* of a character */

/* For each byte. */
#define PARSE_WORK 1
#define DECODE_WORK 4
#define HTML_WORK 8
#define WORDS_WORK 40

static void load_window(struct sieve_run *run, uint64_t offset)
{
	uint64_t left = run->message->size - offset;
	size_t len = left < WINDOW_BYTES ? (size_t)left : WINDOW_BYTES;
	enum err err = ERR_END;

	buf_clear(&run->window);
	run->window_offset = offset;
	if (run->host->read != NULL)
		err = run->host->read(run->env->arg, offset,
				      buf_reserve(&run->window, len), len);
	if (err == ERR_END)
		sieve_fail(run,
			   "the script needs more than the %zu bytes of the "
			   "message that it was given",
			   run->message->header.len);
	else if (sieve_host_ok(run, err))
		run->window.len = len;
}

/* Some bytes from `offset` on, until the next call. Empty after a halt. */
static struct slice bytes_at(struct sieve_run *run, uint64_t offset)
{
	size_t within = offset % WINDOW_BYTES;

	if (offset < run->message->header.len)
		return slice_first(slice_from(run->message->header, offset),
				   WINDOW_BYTES);
	if ((run->window.len == 0 || run->window_offset != offset - within) &&
	    sieve_spend(run, WINDOW_WORK))
		load_window(run, offset - within);
	return sieve_running(run) ? slice_from(buf_slice(&run->window), within)
				  : SLICE_NONE;
}

/* Parts */

struct mime_part *sieve_parse_range(struct sieve_run *run, struct slice header,
				    uint64_t begin, uint64_t end)
{
	struct mime_parser *parser = mime_parser_new(&run->arena);

	mime_parser_feed(parser, header);
	for (uint64_t at = begin; at < end && sieve_running(run);) {
		struct slice piece = slice_first(bytes_at(run, at), end - at);

		if (sieve_spend(run, PARSE_WORK * piece.len))
			mime_parser_feed(parser, piece);
		at += piece.len;
	}

	struct mime_part *root = mime_parser_finish(parser);

	if (mime_parser_is_limited(parser))
		sieve_fail(run,
			   "the MIME parts of the message are too many, too "
			   "deeply nested, or have too large a header");
	mime_parser_free(&parser);
	return sieve_running(run) ? root : NULL;
}

const struct mime_part *sieve_parts(struct sieve_run *run)
{
	if (run->root == NULL && sieve_running(run))
		run->root = sieve_parse_range(run, SLICE_NONE, 0,
					      run->message->size);
	return run->root;
}

bool sieve_part_has_type(const struct mime_part *part, struct slice wanted)
{
	bool full = slice_has(wanted, '/');

	if (wanted.len == 0)
		return true;
	return slice_eq_nocase(slice_cut(&wanted, '/'), part->type) &&
	       (!full || slice_eq_nocase(wanted, part->subtype));
}

bool sieve_part_is_html(const struct mime_part *part)
{
	return sieve_part_has_type(part, SLICE_LIT("text/html")) ||
	       sieve_part_has_type(part, SLICE_LIT("application/xhtml+xml"));
}

/* Readers */

struct sieve_reader sieve_read_range(struct sieve_run *run, uint64_t begin,
				     uint64_t end)
{
	return (struct sieve_reader){ .run = run, .offset = begin, .end = end };
}

/* Text in an unknown charset or transfer encoding is read as it is. */
struct sieve_reader sieve_read_leaf(struct sieve_run *run,
				    const struct mime_part *part)
{
	struct sieve_reader reader =
		sieve_read_range(run, part->body_begin, part->body_end);

	sieve_spend(run, LEAF_WORK);
	reader.decodes = true;
	mail_decoder_init(&reader.decoder, mail_encoding_of(part->encoding));
	if (mime_part_is_text(part) ||
	    mail_param_find(&part->params, SLICE_LIT("charset")) != NULL)
		reader.converter =
			mail_param_converter(&part->params, &run->charsets);
	return reader;
}

void sieve_reader_fini(struct sieve_reader *reader)
{
	mail_charsets_put(&reader->run->charsets, &reader->converter);
	mail_decoder_fini(&reader->decoder);
	buf_fini(&reader->bytes);
}

bool sieve_reader_next(struct sieve_reader *reader, struct buf *out)
{
	struct buf *bytes = reader->converter != NULL ? &reader->bytes : out;
	struct sieve_run *run = reader->run;

	if (reader->offset >= reader->end)
		return false;

	struct slice piece = slice_first(bytes_at(run, reader->offset),
					 reader->end - reader->offset);

	if (!sieve_spend(run, reader->decodes ? DECODE_WORK * piece.len
					      : piece.len / 16))
		return false;
	reader->offset += piece.len;
	mail_decoder_feed(&reader->decoder, piece, bytes);
	if (reader->offset == reader->end)
		mail_decoder_finish(&reader->decoder, bytes);
	if (reader->converter != NULL) {
		mail_converter_feed(reader->converter, buf_slice(bytes), out);
		buf_clear(bytes);
		if (reader->offset == reader->end)
			mail_converter_finish(reader->converter, out);
	}
	return true;
}

void sieve_reader_all(struct sieve_reader *reader, struct buf *out)
{
	while (sieve_reader_next(reader, out)) {
		if (out->len > SIEVE_PART_MAX)
			sieve_fail(reader->run,
				   "the text to match in one piece is larger "
				   "than %d MiB",
				   SIEVE_PART_MAX >> 20);
	}
}

/* Text */

bool sieve_strip_html(struct sieve_run *run, struct buf *text,
		      bool drop_unknown)
{
	struct sieve_html reading = { .work = &run->work,
				      .drops_unknown = drop_unknown };
	struct buf html = *text;

	*text = (struct buf){ 0 };
	if (sieve_spend(run, HTML_WORK * html.len))
		sieve_html_text(&reading, buf_slice(&html), text);
	if (reading.halted)
		sieve_out_of_work(run);
	buf_fini(&html);
	return reading.has_unknown;
}

/* Cuts a word off, with the white space byte after it. It may be empty. */
static struct slice cut_word(struct slice *text)
{
	struct slice word = slice_first(*text, 0);

	while (word.len < text->len &&
	       !ascii_is_one_of(text->data[word.len], " \t\r\n"))
		word.len++;
	*text = slice_from(*text, word.len + 1);
	return word;
}

void sieve_merge_reading(struct sieve_run *run, struct buf *text,
			 struct slice other)
{
	struct slice_set words = { 0 };

	if (text->len > SIEVE_VALUE_MAX ||
	    !sieve_spend(run, WORDS_WORK * (text->len + other.len)))
		return;
	for (struct slice rest = buf_slice(text); rest.len > 0;)
		slice_set_add(&words, cut_word(&rest));
	while (other.len > 0) {
		struct slice word = cut_word(&other);

		if (word.len == 0 || slice_set_has(&words, word))
			continue;
		buf_add_octet(text, ' ');
		buf_add_slice(text, word);
	}
	slice_set_fini(&words);
}

static void read_html(struct sieve_reader *reader, bool both, struct buf *out)
{
	struct buf second = { 0 };

	sieve_reader_all(reader, out);
	buf_add_slice(&second, buf_slice(out));
	if (sieve_strip_html(reader->run, out, false) && both) {
		sieve_strip_html(reader->run, &second, true);
		sieve_merge_reading(reader->run, out, buf_slice(&second));
	}
	buf_fini(&second);
}

struct slice sieve_part_text(struct sieve_run *run,
			     const struct mime_part *part, uint64_t characters,
			     bool both)
{
	if (part->kind != MIME_LEAF)
		return SLICE_LIT("");

	struct sieve_reader reader = sieve_read_leaf(run, part);
	size_t max = characters < SIEVE_VALUE_MAX / UTF8_BYTES_MAX
			     ? characters * UTF8_BYTES_MAX
			     : SIEVE_VALUE_MAX;
	struct buf bytes = { 0 };

	if (sieve_part_is_html(part))
		read_html(&reader, both, &bytes);
	while (bytes.len <= max && sieve_reader_next(&reader, &bytes))
		continue;
	sieve_reader_fini(&reader);

	struct slice text =
		sieve_first_characters(buf_slice(&bytes), characters);

	/* RFC 5703 section 7: what is not valid text gives the empty string. */
	if (!utf8_valid(utf8_first(text, max)) ||
	    (!mime_part_is_text(part) && slice_has(text, 0)))
		text.len = 0;
	if (text.len > SIEVE_VALUE_MAX)
		sieve_fail(run,
			   "the text of a part is larger than %d bytes; use "
			   ":first",
			   SIEVE_VALUE_MAX);
	text = sieve_running(run) ? arena_slice(&run->scratch, text)
				  : SLICE_LIT("");
	buf_fini(&bytes);
	return text;
}
