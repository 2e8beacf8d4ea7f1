/*
 * The header of the message. It is split when a test first needs it, and each
 * field is decoded at most once.
 */
#include "base/text/ascii.h"
#include "mail/header.h"
#include "mail/lex.h"
#include "mail/mime.h"
#include "mail/word.h"
#include "sieve/run.h"
#include "sieve/text.h"

#define FIELD_WORK 50
#define ASK_WORK 5000
#define NAME_WORK 500  /* for each byte, which may cost a look-up */
#define DECODE_WORK 40 /* for each byte */

void sieve_header_set(struct sieve_header *header, struct slice text)
{
	header->text = text;
	header->indexed = false;
	buf_clear(&header->fields);
	arena_clear(&header->arena);
}

void sieve_header_fini(struct sieve_header *header)
{
	buf_fini(&header->fields);
	buf_fini(&header->storage);
	arena_fini(&header->arena);
}

bool sieve_header_of(struct slice message, struct slice *header_r)
{
	struct slice start = slice_first(message, MIME_HEADER_MAX);
	struct slice rest = start;
	bool has_body = false;

	while (rest.len > 0 && !has_body) {
		has_body = slice_has_prefix(rest, SLICE_LIT("\n")) ||
			   slice_has_prefix(rest, SLICE_LIT("\r\n"));
		slice_cut(&rest, '\n');
	}
	*header_r = slice_first(start, start.len - rest.len);
	return has_body;
}

bool sieve_header_measure(struct sieve_run *run)
{
	struct slice start;

	if (run->measured)
		return sieve_running(run);
	run->has_body = sieve_header_of(run->message->header, &start);
	if (!run->has_body && run->message->size > start.len)
		sieve_fail(run,
			   "the header of the message is larger than %zu bytes",
			   start.len);
	run->measured = true;
	run->result->header_size = start.len;
	sieve_header_set(&run->top, start);
	return sieve_spend(run, run->top.text.len);
}

/* An index that the budget cut short is not used: the run has halted. */
static void index_header(struct sieve_run *run)
{
	struct slice rest = run->header->text;
	struct mail_header_field field;

	run->header->indexed = true;
	while (mail_header_next(&rest, &field) &&
	       sieve_spend(run, FIELD_WORK + field.whole.len)) {
		struct sieve_field entry = { .name = field.name,
					     .raw = field.value,
					     .whole = field.whole };

		buf_add(&run->header->fields, &entry, sizeof(entry));
	}
}

struct sieve_field *sieve_field_next(struct sieve_run *run, struct slice name,
				     struct sieve_field *field)
{
	if (!sieve_header_measure(run))
		return NULL;
	if (!run->header->indexed)
		index_header(run);

	struct sieve_field *fields = (void *)run->header->fields.data;
	size_t count = run->header->fields.len / sizeof(*fields);

	if (!sieve_spend(run, field == NULL ? 2 * count : 1))
		return NULL;
	for (size_t i = field == NULL ? 0 : (size_t)(field - fields) + 1;
	     i < count; i++) {
		if (fields[i].name.len == name.len &&
		    sieve_spend(run, name.len) &&
		    slice_eq_nocase(fields[i].name, name))
			return &fields[i];
	}
	return NULL;
}

/*
 * A tab that continues a line becomes a space, as in Pigeonhole: mailers fold
 * at a space that way. Line ends that were encoded become spaces too, so that
 * no variable can bring one from the message into a reply.
 */
void sieve_decode_value(struct slice raw, struct mail_charsets *charsets,
			struct buf *out)
{
	struct buf spaced = { 0 };
	size_t start = out->len;

	buf_add_slice(&spaced, raw);
	for (size_t i = 1; i < spaced.len; i++) {
		if (spaced.data[i] == '\t' && spaced.data[i - 1] == '\n')
			spaced.data[i] = ' ';
	}
	mail_word_decode(buf_slice(&spaced), charsets, out);
	buf_fini(&spaced);
	for (size_t i = start; i < out->len; i++) {
		if (out->data[i] == '\r' || out->data[i] == '\n' ||
		    out->data[i] == 0)
			out->data[i] = ' ';
	}
}

static bool is_plain(struct slice value)
{
	for (size_t i = 0; i < value.len; i++) {
		if (value.data[i] < ' ' ||
		    (value.data[i] == '?' && i > 0 && value.data[i - 1] == '='))
			return false;
	}
	return value.len > 0;
}

/* How often the text has "=?charset?B?" or "=?charset?Q?". */
static size_t count_words(struct slice text)
{
	size_t count = 0;

	while (text.len > 0) {
		struct slice before = slice_cut(&text, '?');
		struct slice rest = text;

		slice_cut(&rest, '?');
		count += slice_cut_end(&before, '=') && rest.len > 1 &&
			 ascii_is_one_of(rest.data[0], "BbQq") &&
			 rest.data[1] == '?';
	}
	return count;
}

void sieve_check_decoded(struct sieve_run *run, const struct sieve_field *field,
			 struct slice decoded)
{
	if (count_words(decoded) > 0 &&
	    (decoded.len > MAIL_WORD_MAX ||
	     count_words(field->raw) > MAIL_WORD_CHARSETS_MAX))
		sieve_fail(run,
			   "the field %.*s has encoded words that are too long "
			   "or too many to decode",
			   SIEVE_QUOTE(field->name));
}

struct slice sieve_field_text(struct sieve_run *run, struct sieve_field *field)
{
	if (field->text.data != NULL)
		return field->text;

	struct slice value = slice_trim(field->raw);

	if (!is_plain(value)) {
		if (!sieve_spend(run, DECODE_WORK * value.len))
			return SLICE_LIT("");
		buf_clear(&run->text);
		sieve_decode_value(value, &run->charsets, &run->text);
		sieve_check_decoded(run, field, buf_slice(&run->text));
		value = arena_slice(&run->header->arena,
				    slice_trim(buf_slice(&run->text)));
	}
	field->text = value;
	return value;
}

const struct mail_address *sieve_field_addresses(struct sieve_run *run,
						 struct sieve_field *field)
{
	if (!field->parsed && sieve_spend(run, DECODE_WORK * field->raw.len)) {
		size_t count = 0;

		field->parsed = true;
		if (!sieve_is_bare_words(field->raw))
			mail_address_parse(field->raw, &run->header->arena,
					   &field->addresses);
		for (const struct mail_address *a = field->addresses; a != NULL;
		     a = a->next)
			count++;
		if (count >= MAIL_ADDRESSES_MAX)
			sieve_fail(
				run, "the field %.*s has %d addresses or more",
				SIEVE_QUOTE(field->name), MAIL_ADDRESSES_MAX);
	}
	return field->addresses;
}

bool sieve_is_separator(const struct sieve_run *run, uint8_t c)
{
	struct slice set = run->env->separators;

	return set.len > 0 ? slice_find(set, c) < set.len : c == '+';
}

size_t sieve_name_length(struct sieve_run *run, struct slice local,
			 struct slice domain)
{
	if (run->host->name_length == NULL ||
	    !sieve_spend(run, ASK_WORK + NAME_WORK * local.len))
		return 0;
	return run->host->name_length(run->env->arg, local, domain);
}

struct slice sieve_split_detail(struct sieve_run *run, struct slice local,
				struct slice domain, struct slice *detail_r)
{
	size_t len = 0;

	while (len < local.len && !sieve_is_separator(run, local.data[len]))
		len++;
	if (len < local.len) {
		size_t known = sieve_name_length(run, local, domain);

		if (known > len)
			len = known;
	}
	*detail_r = len < local.len ? slice_from(local, len + 1) : SLICE_NONE;
	return slice_first(local, len);
}
