/*
 * State machines over the bytes of a text (visible.h). The search index stores
 * their output: raise its SEGMENT_VERSION after a change.
 */
#include "mail/visible.h"

static bool has_param(const struct mime_part *part, const char *name,
		      const char *value)
{
	const struct mail_param *param =
		mail_param_find(&part->params, slice_str(name));

	return param && slice_eq_nocase(param->value, slice_str(value));
}

static bool has_subtype(const struct mime_part *part, const char *subtype)
{
	return slice_eq_nocase(part->subtype, slice_str(subtype));
}

enum mail_visible_form mail_visible_form_of(const struct mime_part *part)
{
	if (has_subtype(part, "html"))
		return MAIL_VISIBLE_HTML;
	if (has_subtype(part, "calendar") || has_subtype(part, "vcard") ||
	    has_subtype(part, "x-vcard"))
		return MAIL_VISIBLE_FOLDED;
	if (!has_subtype(part, "plain") || !has_param(part, "format", "flowed"))
		return MAIL_VISIBLE_AS_IS;
	return has_param(part, "delsp", "yes") ? MAIL_VISIBLE_DELSP
					       : MAIL_VISIBLE_FLOWED;
}

/* ---- flowed text ---- */

/* The signature separator "-- " is not flowed. */
static void end_line(struct mail_visible *v, struct buf *out)
{
	v->continues =
		v->held != 0 && !(v->line.len == 2 && v->line.dashes == 2);
	if (!v->continues)
		buf_add_octet(out, '\n');
	else if (v->form == MAIL_VISIBLE_FLOWED)
		buf_add_octet(out, ' ');
	v->previous_depth = v->line.depth;
	v->line = (struct mail_visible_line){ .has_begun = false };
	v->held = 0;
}

/* Holds a space, and the CR after it. Quote marks are shown as bars. */
static void take_flowed(struct mail_visible *v, uint8_t c, struct buf *out)
{
	if (!v->line.has_begun) {
		if (c == '>') {
			v->line.depth++;
			return;
		}
		v->line.has_begun = true;
		if (v->continues && v->line.depth != v->previous_depth)
			buf_add_octet(out, '\n');
		if (c == ' ') /* space-stuffing */
			return;
	}
	if (c == '\n') {
		end_line(v, out);
		return;
	}
	if (c == '\r' && v->held == ' ') {
		v->held = c;
		return;
	}
	if (v->held != 0) {
		buf_add_octet(out, ' ');
		v->line.len++;
	}
	v->held = c == ' ' ? c : 0;
	if (v->held == 0) {
		buf_add_octet(out, c);
		v->line.len++;
		v->line.dashes += c == '-';
	}
}

/* ---- content lines (RFC 5545 sections 3.1 and 3.3.11) ---- */

static void take_unfolded(struct mail_visible *v, uint8_t c, struct buf *out)
{
	bool is_escaped = v->held == '\\';

	v->held = c == '\\' && !is_escaped ? c : 0;
	if (is_escaped && (c == 'n' || c == 'N'))
		c = '\n';
	else if (is_escaped && c != '\\' && c != ',' && c != ';')
		buf_add_octet(out, '\\');
	if (v->held == 0)
		buf_add_octet(out, c);
}

static void take_folded(struct mail_visible *v, uint8_t c, struct buf *out)
{
	bool follows_break = v->continues;

	if (c == '\r')
		return;
	v->continues = c == '\n';
	if (follows_break && (c == ' ' || c == '\t'))
		return;
	if (follows_break)
		take_unfolded(v, '\n', out);
	if (c != '\n')
		take_unfolded(v, c, out);
}

struct slice mail_visible_feed(struct mail_visible *visible, struct slice in,
			       bool is_last, struct buf *scratch)
{
	buf_clear(scratch);
	switch (visible->form) {
	case MAIL_VISIBLE_AS_IS:
		return in;
	case MAIL_VISIBLE_HTML:
		mail_html_text_feed(&visible->html, in, scratch);
		if (is_last)
			mail_html_text_finish(&visible->html, scratch);
		break;
	case MAIL_VISIBLE_FLOWED:
	case MAIL_VISIBLE_DELSP:
		for (size_t i = 0; i < in.len; i++)
			take_flowed(visible, in.data[i], scratch);
		break;
	case MAIL_VISIBLE_FOLDED:
		for (size_t i = 0; i < in.len; i++)
			take_folded(visible, in.data[i], scratch);
		break;
	}
	return buf_slice(scratch);
}
