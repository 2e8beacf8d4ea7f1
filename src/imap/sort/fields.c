/*
 * Base subjects and message IDs.
 */
#include "imap/sort/fields.h"

#include "base/text/ascii.h"
#include "mail/lex.h"

/* ---- subjects ---- */

static void collapse_spaces(struct buf *text)
{
	size_t len = 0;

	for (size_t i = 0; i < text->len; i++) {
		uint8_t byte = text->data[i];

		if (!ascii_is_space(byte))
			text->data[len++] = byte;
		else if (len > 0 && text->data[len - 1] != ' ')
			text->data[len++] = ' ';
	}
	text->len = len;
}

/* subj-blob */
static bool cut_blob(struct slice *text)
{
	size_t end = 1;

	if (text->len == 0 || text->data[0] != '[')
		return false;
	while (end < text->len && text->data[end] != '[' &&
	       text->data[end] != ']')
		end++;
	if (end == text->len || text->data[end] != ']')
		return false;
	*text = slice_trim(slice_from(*text, end + 1));
	return true;
}

/* subj-refwd */
static bool cut_reply_mark(struct slice *text)
{
	struct slice rest = *text;

	if (!slice_cut_prefix_nocase(&rest, SLICE_LIT("re")) &&
	    !slice_cut_prefix_nocase(&rest, SLICE_LIT("fwd")) &&
	    !slice_cut_prefix_nocase(&rest, SLICE_LIT("fw")))
		return false;
	rest = slice_trim(rest);
	(void)cut_blob(&rest);
	if (!slice_cut_prefix_nocase(&rest, SLICE_LIT(":")))
		return false;
	*text = slice_trim(rest);
	return true;
}

/* Steps 2 to 5. True: a mark of a reply or forward was among what went. */
static bool cut_ends(struct slice *text)
{
	const struct slice trailer = SLICE_LIT("(fwd)");
	bool is_reply = false;

	*text = slice_trim(*text);
	while (text->len >= trailer.len &&
	       slice_eq_nocase(slice_from(*text, text->len - trailer.len),
			       trailer)) {
		*text = slice_trim(slice_first(*text, text->len - trailer.len));
		is_reply = true;
	}
	for (;;) {
		struct slice rest = *text;

		if (cut_reply_mark(&rest))
			is_reply = true;
		else if (!cut_blob(&rest) || rest.len == 0)
			return is_reply;
		*text = rest;
	}
}

struct slice sort_base_subject(struct buf *text, bool *is_reply_r)
{
	struct slice base;

	collapse_spaces(text);
	base = buf_slice(text);
	*is_reply_r = cut_ends(&base);
	while (slice_has_suffix(base, SLICE_LIT("]")) &&
	       slice_cut_prefix_nocase(&base, SLICE_LIT("[fwd:"))) {
		base.len--;
		(void)cut_ends(&base);
		*is_reply_r = true;
	}
	return base;
}

/* ---- message IDs ---- */

static bool is_plain(uint8_t byte)
{
	return byte > ' ' && byte != '<' && byte != '>' && byte != '"' &&
	       byte != '(';
}

/* After "<". False: the ID does not end before the next one begins. */
static bool read_id(struct mail_lex *lex, struct buf *id)
{
	while (lex->rest.len > 0 && lex->rest.data[0] != '<') {
		uint8_t byte = lex->rest.data[0];
		size_t len = 1;

		if (byte == '>')
			return true;
		if (byte == '(' || ascii_is_space(byte)) {
			mail_lex_skip(lex);
			continue;
		}
		if (byte == '"' && mail_lex_quoted(lex, id))
			continue;
		while (len < lex->rest.len && is_plain(lex->rest.data[len]))
			len++;
		buf_add(id, lex->rest.data, len);
		lex->rest = slice_from(lex->rest, len);
	}
	return false;
}

bool sort_next_message_id(struct slice *rest, struct buf *id)
{
	struct mail_lex lex = { .rest = *rest };
	bool found = false;

	while (!found && lex.rest.len > 0) {
		(void)slice_cut(&lex.rest, '<');
		buf_clear(id);
		found = read_id(&lex, id) &&
			slice_find(buf_slice(id), '@') < id->len;
	}
	*rest = lex.rest;
	return found;
}
