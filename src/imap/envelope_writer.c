/*
 * Envelopes and body structures as IMAP shows them.
 *
 * Follows the links between parts, so that it can stop and go on at any of
 * them. Strings go out as they stand in the message.
 */
#include "imap/envelope_writer.h"

#include "base/attr.h"
#include "imap/writer.h"

static void space(struct buf *out)
{
	buf_add_octet(out, ' ');
}

/* ---- envelope ---- */

static void write_address(struct buf *out, bool utf8,
			  const struct mail_address *address)
{
	buf_add_octet(out, '(');
	imap_write_nstring(out, utf8, address->name);
	space(out);
	imap_write_nstring(out, utf8, address->route);
	space(out);
	imap_write_nstring(out, utf8, address->mailbox);
	space(out);
	imap_write_nstring(out, utf8, address->host);
	buf_add_octet(out, ')');
}

static void step_envelope(struct imap_parts_writer *w, struct buf *out)
{
	buf_add_octet(out, '(');
	imap_write_nstring(out, w->style.utf8, w->envelope->date);
	space(out);
	imap_write_nstring(out, w->style.utf8, w->envelope->subject);
	space(out);
	w->list = 0;
	w->stage = IMAP_PARTS_LIST;
}

static void step_list(struct imap_parts_writer *w, struct buf *out)
{
	const struct mail_envelope *env = w->envelope;
	const struct mail_address *lists[] = {
		env->from, env->sender, env->reply_to,
		env->to,   env->cc,     env->bcc,
	};

	while (w->list < ARRAY_LEN(lists)) {
		w->address = lists[w->list++];
		if (w->address != NULL) {
			buf_add_octet(out, '(');
			w->stage = IMAP_PARTS_ADDRESS;
			return;
		}
		buf_add_str(out, "NIL ");
	}
	imap_write_nstring(out, w->style.utf8, env->in_reply_to);
	space(out);
	imap_write_nstring(out, w->style.utf8, env->message_id);
	buf_add_str(out, w->root ? ") " : ")");
	w->stage = w->root ? IMAP_PARTS_OPEN : IMAP_PARTS_END;
}

static void step_address(struct imap_parts_writer *w, struct buf *out)
{
	write_address(out, w->style.utf8, w->address);
	w->address = w->address->next;
	if (w->address != NULL)
		return;
	buf_add_str(out, ") ");
	w->stage = IMAP_PARTS_LIST;
}

/* ---- body structure ---- */

/* body-fld-param */
static void write_params(struct buf *out, bool utf8,
			 const struct mail_params *params)
{
	if (params->count == 0) {
		buf_add_str(out, "NIL");
		return;
	}
	for (uint32_t i = 0; i < params->count; i++) {
		buf_add_octet(out, i == 0 ? '(' : ' ');
		imap_write_string(out, utf8, params->list[i].name);
		space(out);
		imap_write_string(out, utf8, params->list[i].value);
	}
	buf_add_octet(out, ')');
}

/* body-fld-dsp */
static void write_disposition(struct buf *out, bool utf8,
			      const struct mime_part *part)
{
	if (part->disposition.data == NULL) {
		buf_add_str(out, "NIL");
		return;
	}
	buf_add_octet(out, '(');
	imap_write_string(out, utf8, part->disposition);
	space(out);
	write_params(out, utf8, &part->disposition_params);
	buf_add_octet(out, ')');
}

/* body-fld-lang: one is a string, more are a list */
static void write_languages(struct buf *out, bool utf8,
			    const struct mime_part *part)
{
	if (part->language_count == 0) {
		buf_add_str(out, "NIL");
		return;
	}
	if (part->language_count == 1) {
		imap_write_string(out, utf8, part->languages[0]);
		return;
	}
	for (uint32_t i = 0; i < part->language_count; i++) {
		buf_add_octet(out, i == 0 ? '(' : ' ');
		imap_write_string(out, utf8, part->languages[i]);
	}
	buf_add_octet(out, ')');
}

/* The extension data that all parts share; each item has its SP in front. */
static void write_extensions(struct buf *out, bool utf8,
			     const struct mime_part *part)
{
	space(out);
	write_disposition(out, utf8, part);
	space(out);
	write_languages(out, utf8, part);
	space(out);
	imap_write_nstring(out, utf8, part->location);
}

/* body-fields */
static void write_fields(struct buf *out, bool utf8,
			 const struct mime_part *part)
{
	write_params(out, utf8, &part->params);
	space(out);
	imap_write_nstring(out, utf8, part->id);
	space(out);
	imap_write_nstring(out, utf8, part->description);
	space(out);
	if (part->encoding.data == NULL)
		buf_add_str(out, "\"7BIT\"");
	else
		imap_write_string(out, utf8, part->encoding);
	space(out);
	buf_add_u64(out, mime_part_size(part));
}

/* body-type-msg; to IMAP4rev1 message/global is body-type-basic. */
static bool shows_message(const struct imap_parts_writer *w)
{
	return w->part->kind == MIME_MESSAGE &&
	       (w->style.rev2 || !mime_part_is_global(w->part));
}

static void step_open(struct imap_parts_writer *w, struct buf *out)
{
	const struct mime_part *part = w->part;

	buf_add_octet(out, '(');
	if (part->kind == MIME_MULTIPART) {
		w->part = part->child;
		return;
	}
	imap_write_string(out, w->style.utf8, part->type);
	space(out);
	imap_write_string(out, w->style.utf8, part->subtype);
	space(out);
	write_fields(out, w->style.utf8, part);
	w->stage = IMAP_PARTS_CLOSE;
	if (!shows_message(w))
		return;
	space(out);
	w->part = part->child;
	w->envelope = part->child->envelope;
	w->stage = IMAP_PARTS_ENVELOPE;
}

static void step_close(struct imap_parts_writer *w, struct buf *out)
{
	const struct mime_part *part = w->part;
	bool utf8 = w->style.utf8;

	if (part->kind == MIME_MULTIPART) {
		space(out);
		imap_write_string(out, utf8, part->subtype);
	} else if (shows_message(w) || mime_part_is_text(part)) {
		space(out);
		buf_add_u64(out, part->lines);
	}
	if (w->style.extended) {
		space(out);
		if (part->kind == MIME_MULTIPART)
			write_params(out, utf8, &part->params);
		else
			imap_write_nstring(out, utf8, part->md5);
		write_extensions(out, utf8, part);
	}
	buf_add_octet(out, ')');
	if (part == w->root) {
		w->stage = IMAP_PARTS_END;
	} else if (part->next != NULL) {
		w->part = part->next;
		w->stage = IMAP_PARTS_OPEN;
	} else {
		w->part = part->parent;
	}
}

/* ---- the writer ---- */

void imap_parts_begin_envelope(struct imap_parts_writer *writer,
			       struct imap_parts_style style,
			       const struct mail_envelope *envelope)
{
	*writer = (struct imap_parts_writer){
		.style = style,
		.stage = IMAP_PARTS_ENVELOPE,
		.envelope = envelope,
	};
}

void imap_parts_begin_body(struct imap_parts_writer *writer,
			   struct imap_parts_style style,
			   const struct mime_part *root)
{
	*writer = (struct imap_parts_writer){
		.style = style,
		.stage = IMAP_PARTS_OPEN,
		.root = root,
		.part = root,
	};
}

bool imap_parts_step(struct imap_parts_writer *writer, struct buf *out)
{
	switch (writer->stage) {
	case IMAP_PARTS_OPEN:
		step_open(writer, out);
		break;
	case IMAP_PARTS_ENVELOPE:
		step_envelope(writer, out);
		break;
	case IMAP_PARTS_LIST:
		step_list(writer, out);
		break;
	case IMAP_PARTS_ADDRESS:
		step_address(writer, out);
		break;
	case IMAP_PARTS_CLOSE:
		step_close(writer, out);
		break;
	case IMAP_PARTS_END:
		break;
	}
	return writer->stage != IMAP_PARTS_END;
}
