/*
 * Writes and reads the mail of imip.h.
 */
#include "vobject/imip.h"

#include "base/text/base64.h"
#include "base/digest.h"
#include "base/text/base64_lines.h"
#include "base/text/printable.h"
#include "base/sandbox/planted.h"
#include "base/text/unicode.h"
#include "base/time/calendar.h"
#include "mail/date.h"
#include "mail/decode.h"
#include "mail/lex.h"
#include "mail/word.h"
#include "vobject/content.h"
#include "vobject/vtime.h"

#define ADDRESS_MAX 254 /* bytes, RFC 5321 4.5.3.1.3 */
#define PHRASE_MAX 200  /* bytes of a name or a title in the header */

/* Both parts are in base64, so this cannot occur in them. */
#define BOUNDARY "=_calendar"

/* '%' and '!' would choose a route. */
static bool is_dot_atom(struct slice text)
{
	for (size_t i = 0; i < text.len; i++) {
		uint8_t c = text.data[i];

		if (c == '%' || c == '!' || (c != '.' && !mail_lex_is_atext(c)))
			return false;
	}
	return text.len > 0;
}

bool imip_is_address(struct slice address)
{
	struct slice domain = address;
	struct slice local = slice_cut(&domain, '@');

	return address.len <= ADDRESS_MAX &&
	       printable_span(address) == address.len && is_dot_atom(local) &&
	       is_dot_atom(domain) && local.data[0] != '/';
}

/* ---- writing ---- */

static bool is_plain(struct slice text)
{
	for (size_t i = 0; i < text.len; i++) {
		if (text.data[i] > '~' || strchr("\"\\=", text.data[i]))
			return false;
	}
	return true;
}

/* A user's text for a header field, between `quote`s if it is not encoded. */
static void add_phrase(struct slice text, const char *quote, struct buf *out)
{
	struct buf safe = { 0 };

	text = slice_first(text, PHRASE_MAX);
	while (text.len > 0) {
		size_t len = printable_span(text);

		buf_add(&safe, text.data, len);
		if (len < text.len)
			buf_add_octet(&safe, ' ');
		text = slice_from(text, len + 1);
	}
	if (is_plain(buf_slice(&safe)))
		buf_printf(out, "%s%s%s", quote, buf_cstr(&safe), quote);
	else
		mail_word_encode(buf_slice(&safe), out);
	buf_fini(&safe);
}

static const char *headline(enum itip_method method, const struct vcomp *event,
			    const struct vprop *sender)
{
	struct slice answer = vprop_param(sender, "PARTSTAT");

	if (method == ITIP_CANCEL)
		return "Cancelled";
	if (method == ITIP_REQUEST)
		return VNAME_IS(vcomp_value(event, "SEQUENCE"), "0")
			       ? "Invitation"
			       : "Updated invitation";
	if (VNAME_IS(answer, "ACCEPTED"))
		return "Accepted";
	if (VNAME_IS(answer, "DECLINED"))
		return "Declined";
	return VNAME_IS(answer, "TENTATIVE") ? "Tentative" : "Reply";
}

static void describe_time(const char *label, const struct vprop *prop,
			  struct buf *out)
{
	struct vtime time;
	struct calendar_date date;
	struct slice zone;
	int minutes;

	if (prop == NULL || !vtime_parse(prop->value, &time))
		return;
	if (time.form == VTIME_DATE && VNAME_IS(prop->name, "DTEND"))
		time.local -= VDAY;
	date = calendar_date_of(vfloor(time.local, VDAY));
	minutes = (int)(vmod(time.local, VDAY) / 60);
	zone = time.form == VTIME_UTC ? SLICE_LIT("UTC")
				      : vprop_param(prop, "TZID");
	buf_printf(out, "%s%04d-%02d-%02d", label, date.year, date.month,
		   date.day);
	if (time.form != VTIME_DATE)
		buf_printf(out, " %02d:%02d %.*s", minutes / 60, minutes % 60,
			   SLICE_FMT(zone));
	buf_add_str(out, "\r\n");
}

static void describe_text(const char *label, struct slice value,
			  struct buf *out)
{
	struct buf plain = { 0 };

	vtext_unescape(value, &plain);
	for (value = buf_slice(&plain); value.len > 0; label = "") {
		struct slice line = slice_cut(&value, '\n');

		buf_printf(out, "%s%.*s\r\n", label, SLICE_FMT(line));
	}
	buf_fini(&plain);
}

/* For a reader whose mail program knows no calendars. */
static void describe(const struct vcomp *event, struct buf *out)
{
	buf_add_str(out, "\r\n\r\n");
	describe_time("Occurrence: ", vcomp_prop(event, "RECURRENCE-ID"), out);
	describe_time("Start: ", vcomp_prop(event, "DTSTART"), out);
	describe_time("End: ", vcomp_prop(event, "DTEND"), out);
	describe_time("Due: ", vcomp_prop(event, "DUE"), out);
	describe_text("Repeats: ", vcomp_value(event, "RRULE"), out);
	describe_text("Location: ", vcomp_value(event, "LOCATION"), out);
	describe_text("\r\n", vcomp_value(event, "DESCRIPTION"), out);
}

static void add_header(const struct itip_message *message, struct slice name,
		       struct slice subject, int64_t now_s, struct buf *out)
{
	struct slice domain = message->from;
	struct sha256 id;

	slice_cut(&domain, '@');
	hmac_sha256(message->to, message->text, &id);
	buf_add_str(out, "From: ");
	if (name.len > 0) {
		add_phrase(name, "\"", out);
		buf_add_octet(out, ' ');
	}
	buf_printf(out, "<%.*s>\r\nTo: <%.*s>\r\nSubject: ",
		   SLICE_FMT(message->from), SLICE_FMT(message->to));
	add_phrase(subject, "", out);
	buf_add_str(out, "\r\nDate: ");
	mail_date_format((struct mail_date){ .unix_s = now_s }, out);
	buf_add_str(out, "\r\nMessage-ID: <");
	hex_encode(slice_first(sha256_slice(&id), 16), out);
	buf_add_octet(out, '@');
	buf_add_slice(out, ascii_only(domain) ? domain : SLICE_LIT("calendar"));
	buf_add_str(out, ">\r\nAuto-Submitted: auto-generated\r\n"
			 "MIME-Version: 1.0\r\n"
			 "Content-Type: multipart/alternative; "
			 "boundary=\"" BOUNDARY "\"\r\n\r\n");
}

static void add_part(const char *subtype, const char *method, struct slice text,
		     struct buf *out)
{
	buf_printf(out,
		   "--" BOUNDARY
		   "\r\nContent-Type: text/%s%s; charset=utf-8\r\n"
		   "Content-Transfer-Encoding: base64\r\n\r\n",
		   subtype, method);
	base64_lines_add(text, out);
}

enum err imip_write(const struct itip_message *message, int64_t now_s,
		    struct buf *out)
{
	const char *role =
		message->method == ITIP_REPLY ? "ATTENDEE" : "ORGANIZER";
	struct vobject_problem problem = { 0 };
	struct arena arena = { 0 };
	const struct vcomp *root =
		vcomp_parse(&arena, message->text, "invalid", &problem);
	const struct vcomp *event = root != NULL ? root->comps : NULL;
	const struct vprop *sender = NULL;
	struct buf text = { 0 };

	PLANTED_BUG("invitation", message->text);
	while (event != NULL && (VNAME_IS(event->name, "VTIMEZONE") ||
				 !(sender = vcomp_prop(event, role))))
		event = event->next;
	if (sender == NULL || !imip_is_address(message->from) ||
	    !imip_is_address(message->to)) {
		arena_fini(&arena);
		return ERR_INVALID;
	}
	buf_printf(&text, "%s: ", headline(message->method, event, sender));
	vtext_unescape(vcomp_value(event, "SUMMARY"), &text);
	add_header(message, vprop_param(sender, "CN"), buf_slice(&text), now_s,
		   out);
	describe(event, &text);
	add_part("plain", "", buf_slice(&text), out);
	add_part("calendar; method=", itip_method_name(message->method),
		 message->text, out);
	buf_add_str(out, "--" BOUNDARY "--\r\n");
	buf_fini(&text);
	arena_fini(&arena);
	return ERR_NONE;
}

/* ---- reading ---- */

const struct mime_part *imip_find(const struct mime_part *part)
{
	const struct mime_part *found = NULL;

	if (VNAME_IS(part->type, "text") && VNAME_IS(part->subtype, "calendar"))
		return mail_param_find(&part->params, SLICE_LIT("method"))
			       ? part
			       : NULL;
	if (part->kind != MIME_MULTIPART || VNAME_IS(part->subtype, "report"))
		return NULL;
	for (part = part->child; part != NULL && !found; part = part->next)
		found = imip_find(part);
	return found;
}

static bool reports_forgery(struct slice results)
{
	while (results.len > 0) {
		if (slice_has_prefix_nocase(
			    slice_trim(slice_cut(&results, ';')),
			    SLICE_LIT("dmarc=fail")))
			return true;
	}
	return false;
}

/* A sender gains nothing by adding these fields, so any of them counts. */
bool imip_is_suspect(struct slice header)
{
	struct mail_header_field field;

	while (mail_header_next(&header, &field)) {
		if (VNAME_IS(field.name, "Authentication-Results") &&
		    reports_forgery(field.value))
			return true;
		if ((VNAME_IS(field.name, "X-Spam") ||
		     VNAME_IS(field.name, "X-Spam-Flag")) &&
		    slice_has_prefix_nocase(slice_trim(field.value),
					    SLICE_LIT("yes")))
			return true;
	}
	return false;
}

static struct slice decode(struct arena *arena, const struct mime_part *part,
			   struct slice body)
{
	struct mail_charsets charsets = { 0 };
	struct buf bytes = { 0 }, utf8 = { 0 };
	const struct mail_param *charset =
		mail_param_find(&part->params, SLICE_LIT("charset"));

	mail_decode(mail_encoding_of(part->encoding), body, &bytes);
	body = buf_slice(&bytes);
	/* UTF-8 is the default, and may be folded inside a character. */
	if (charset != NULL && !VNAME_IS(charset->value, "us-ascii") &&
	    !VNAME_IS(charset->value, "utf-8") &&
	    !mail_charset_decode(&charsets, charset->value, body, &utf8))
		body = buf_slice(&utf8);
	body = arena_slice(arena, body);
	mail_charsets_fini(&charsets);
	buf_fini(&bytes);
	buf_fini(&utf8);
	return body;
}

const char *imip_read(struct arena *arena, const struct mime_part *root,
		      struct slice body, struct itip_message *message_r)
{
	const struct mail_address *from = root->envelope->from;
	const struct mime_part *part = imip_find(root);
	struct vobject_summary summary;
	struct vobject_problem problem;

	if (part == NULL)
		return "it has no calendar part";
	if (from == NULL || from->next != NULL || from->mailbox.len == 0 ||
	    from->host.len == 0)
		return "From does not have exactly one address";
	*message_r = (struct itip_message){
		.from = itip_address(
			arena, slice_str(arena_printf(arena, "mailto:%.*s@%.*s",
						      SLICE_FMT(from->mailbox),
						      SLICE_FMT(from->host)))),
		.text = decode(arena, part, body),
	};
	if (!imip_is_address(message_r->from))
		return "the address in From is malformed";
	if (itip_check_message(message_r->text, &message_r->method, &summary,
			       &problem))
		return arena_printf(arena, "line %u: %s", problem.line,
				    problem.text);
	return NULL;
}
