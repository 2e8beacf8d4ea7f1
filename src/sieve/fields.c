/*
 * The header of the message. It is split when a test first needs it, and each
 * field is decoded at most once.
 */
#include "mail/header.h"
#include "mail/lex.h"
#include "mail/mime.h"
#include "mail/word.h"
#include "sieve/run.h"
#include "sieve/text.h"

#define FIELD_WORK 50
#define DECODE_WORK 40 /* for each byte */

/* An index that the budget cut short is not used: the run has halted. */
static void index_header(struct sieve_run *run)
{
	struct slice rest = slice_first(run->message->header, MIME_HEADER_MAX);
	struct mail_header_field field;

	run->indexed = true;
	while (mail_header_next(&rest, &field) &&
	       sieve_spend(run, FIELD_WORK + field.whole.len)) {
		struct sieve_field entry = { .name = field.name,
					     .raw = field.value };

		buf_add(&run->fields, &entry, sizeof(entry));
	}
}

struct sieve_field *sieve_field_next(struct sieve_run *run, struct slice name,
				     struct sieve_field *field)
{
	if (!run->indexed)
		index_header(run);

	struct sieve_field *fields = (void *)run->fields.data;
	size_t count = run->fields.len / sizeof(*fields);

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
		value = arena_slice(&run->arena,
				    slice_trim(buf_slice(&run->text)));
	}
	field->text = value;
	return value;
}

/*
 * "Jane Doe jane@example.org" is no address (RFC 5228 section 2.7.4), but the
 * parser, which is made for showing fields, would make one of it.
 */
static bool is_bare_words(struct slice value)
{
	bool gap = false;
	bool found = false;
	uint8_t last = '@';

	for (size_t i = 0; i < value.len; i++) {
		uint8_t c = value.data[i];

		if (sieve_among(c, "<\"(:,"))
			return false;
		if (!mail_lex_is_blank(c)) {
			found |= gap && !sieve_among(last, "@.") &&
				 !sieve_among(c, "@.");
			last = c;
		}
		gap = mail_lex_is_blank(c);
	}
	return found;
}

const struct mail_address *sieve_field_addresses(struct sieve_run *run,
						 struct sieve_field *field)
{
	if (!field->parsed && sieve_spend(run, DECODE_WORK * field->raw.len)) {
		field->parsed = true;
		if (!is_bare_words(field->raw))
			mail_address_parse(field->raw, &run->arena,
					   &field->addresses);
	}
	return field->addresses;
}

struct slice sieve_split_detail(const struct sieve_run *run, struct slice local,
				struct slice *detail_r)
{
	struct slice separators = run->env->separators.len > 0
					  ? run->env->separators
					  : SLICE_LIT("+");

	for (size_t i = 0; i < local.len; i++) {
		if (slice_find(separators, local.data[i]) < separators.len) {
			*detail_r =
				slice_of(local.data + i + 1, local.len - i - 1);
			return slice_first(local, i);
		}
	}
	*detail_r = SLICE_NONE;
	return local;
}
