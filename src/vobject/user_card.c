/*
 * Writes the vCard of an account (user_card.h).
 */
#include "vobject/user_card.h"

#include "vobject/content.h"

static void add_text(const char *before, struct slice text, struct buf *line)
{
	buf_add_str(line, before);
	vtext_escape(text, line);
}

static void end_line(struct buf *line, struct buf *out)
{
	vline_write(buf_slice(line), out);
	buf_clear(line);
}

/* Phones show N, not FN. The last word is taken for the family name. */
static void add_name_parts(struct slice name, struct buf *line)
{
	size_t family = name.len;

	while (family > 0 && name.data[family - 1] != ' ')
		family--;
	add_text("N:", slice_from(name, family), line);
	add_text(";", slice_trim(slice_first(name, family)), line);
	buf_add_str(line, ";;;");
}

void user_card_write(const struct user_card *card, struct buf *out)
{
	struct slice name =
		card->full_name.len > 0 ? card->full_name : card->local;
	struct buf line = { 0 };

	buf_add_str(out, "BEGIN:VCARD\r\nVERSION:3.0\r\n");
	add_text("UID:", card->uid, &line);
	end_line(&line, out);
	add_text("FN:", name, &line);
	end_line(&line, out);
	add_name_parts(slice_trim(name), &line);
	end_line(&line, out);
	if (card->domain.len > 0) {
		add_text("EMAIL;TYPE=INTERNET:", card->local, &line);
		add_text("@", card->domain, &line);
		end_line(&line, out);
	}
	buf_add_str(out, "END:VCARD\r\n");
	buf_fini(&line);
}
