/*
 * Each function passes what it has read. After false, the rest is of no use.
 */
#include "mail/addresses/plain.h"

#include "base/text/ascii.h"
#include "mail/lex.h"

struct reader {
	struct mail_lex lex;
	struct buf word;
	struct arena *arena;
};

static bool is_dotted(uint8_t byte)
{
	return byte == '.' || mail_lex_is_atext(byte);
}

static bool is_comment_text(uint8_t byte)
{
	return byte >= ' ' && byte != '(' && byte != ')' && byte != '\\';
}

static bool pass(struct reader *r, uint8_t byte)
{
	return slice_cut_start(&r->lex.rest, byte);
}

/* True: there was one. */
static bool pass_blanks(struct reader *r)
{
	return ascii_cut(&r->lex.rest, ascii_is_space).len > 0;
}

static bool add_word(struct reader *r)
{
	return mail_lex_at(&r->lex, '"')
		       ? mail_lex_quoted(&r->lex, &r->word)
		       : mail_lex_run(&r->lex, is_dotted, &r->word);
}

/* An empty text is NIL. */
static struct slice keep(struct reader *r, struct slice text)
{
	text = text.len > 0 ? arena_slice(r->arena, text) : SLICE_NONE;
	buf_clear(&r->word);
	return text;
}

/* From the '@'; the local part is in `word`. */
static bool read_domain(struct reader *r, struct mail_address *address)
{
	address->mailbox = keep(r, buf_slice(&r->word));
	if (!address->mailbox.data || !pass(r, '@') ||
	    !(mail_lex_at(&r->lex, '[')
		      ? mail_lex_domain_literal(&r->lex, &r->word)
		      : mail_lex_run(&r->lex, is_dotted, &r->word)))
		return false;
	address->host = keep(r, buf_slice(&r->word));
	return true;
}

/* The first word, if there is one, is in `word`. */
static bool read_angled(struct reader *r, struct mail_address *address)
{
	while (pass_blanks(r) && !mail_lex_at(&r->lex, '<')) {
		if (r->word.len > 0)
			buf_add_octet(&r->word, ' ');
		if (!add_word(r))
			return false;
	}
	address->name = keep(r, buf_slice(&r->word));
	return pass(r, '<') && add_word(r) && read_domain(r, address) &&
	       pass(r, '>');
}

static bool read_item(struct reader *r, struct mail_address *address)
{
	if (!mail_lex_at(&r->lex, '<') && !add_word(r))
		return false;
	if (!(mail_lex_at(&r->lex, '@') ? read_domain(r, address)
					: read_angled(r, address)))
		return false;
	(void)pass_blanks(r);
	if (pass(r, '(')) {
		struct slice comment;

		(void)mail_lex_run(&r->lex, is_comment_text, &r->word);
		comment = keep(r, slice_trim(buf_slice(&r->word)));
		if (!address->name.data)
			address->name = comment;
		if (!pass(r, ')'))
			return false;
		(void)pass_blanks(r);
	}
	return r->lex.rest.len == 0 || pass(r, ',');
}

struct mail_address **mail_address_parse_plain(struct slice value,
					       struct arena *arena,
					       struct mail_address **tail)
{
	struct reader r = { .lex.rest = value, .arena = arena };
	struct mail_address **end = tail;

	(void)pass_blanks(&r);
	for (unsigned count = 0; end && r.lex.rest.len > 0; count++) {
		struct mail_address *address =
			ARENA_NEW(arena, struct mail_address);

		*end = address;
		end = count < MAIL_ADDRESSES_MAX && read_item(&r, address)
			      ? &address->next
			      : NULL;
		(void)pass_blanks(&r);
	}
	if (!end)
		*tail = NULL;
	buf_fini(&r.word);
	return end;
}
