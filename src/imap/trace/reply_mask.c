/*
 * Turns what a server sends into lines for a trace (reply_mask.h).
 */
#include "imap/trace/reply_mask.h"

#define NAMING_RESPONSES                                                     \
	"LIST LSUB XLIST STATUS NAMESPACE ID ACL MYRIGHTS LISTRIGHTS QUOTA " \
	"QUOTAROOT ESEARCH"

static void keep(struct reply_mask *mask, struct slice piece)
{
	for (size_t i = 0; i < piece.len && mask->len < sizeof(mask->text); i++)
		if (piece.data[i] != '\r' && piece.data[i] != '\n')
			mask->text[mask->len++] = piece.data[i];
}

static void add_masked(struct slice text, struct buf *line)
{
	bool is_quoted = false;

	for (size_t i = 0; i < text.len; i++) {
		if (text.data[i] == '"') {
			is_quoted = !is_quoted;
			buf_add_str(line, is_quoted ? "\"...\"" : "");
		} else if (!is_quoted) {
			buf_add_octet(line, text.data[i]);
		} else if (text.data[i] == '\\') {
			i++;
		}
	}
}

static enum reply_line make_line(struct slice text, struct buf *line)
{
	struct imap_response response;

	buf_clear(line);
	if (!imap_response_split(text, &response) ||
	    (response.has_status && response.status == IMAP_BAD))
		return REPLY_NONE;
	if (response.kind == IMAP_RESPONSE_CONTINUE)
		buf_add_octet(line, '+');
	else if (response.has_status ||
		 slice_has_word_nocase(SLICE_LIT(NAMING_RESPONSES),
				       response.name))
		buf_add_slice(line, text);
	else
		add_masked(text, line);
	return response.kind == IMAP_RESPONSE_UNTAGGED &&
			       !imap_response_is(&response, "BYE")
		       ? REPLY_UNTAGGED
		       : REPLY_TAGGED;
}

enum reply_line reply_mask_next(struct reply_mask *mask, struct slice *in,
				struct buf *line)
{
	enum reply_line found = REPLY_NONE;

	while (in->len > 0 && found == REPLY_NONE) {
		struct slice piece;
		enum imap_frame frame =
			imap_framer_next(&mask->framer, in, &piece);

		if (frame != IMAP_FRAME_LITERAL)
			keep(mask, piece);
		if (frame != IMAP_FRAME_END)
			continue;
		found = make_line(slice_of(mask->text, mask->len), line);
		mask->len = 0;
	}
	return found;
}
