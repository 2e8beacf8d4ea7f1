/*
 * Vacation replies, notifications, reject notices and bounces.
 *
 * Text reaches a header only through sieve_add_field, add_mailboxes, add_ids
 * and add_atom, which pass no control characters and bound their lines. Text
 * in a body is quoted-printable unless it is plain, so it cannot contain the
 * boundary, which starts with "=_".
 */
#include "base/text/ascii.h"
#include "base/text/base64_lines.h"
#include "base/text/unicode.h"
#include "mail/decode.h"
#include "mail/header.h"
#include "mail/mime.h"
#include "sieve/mailto.h"
#include "sieve/parts.h"
#include "sieve/plain_message.h"
#include "mail/word.h"
#include "sieve/text.h"

#define LINE_WANTED 76
#define PHRASE_MAX 900 /* bytes of a subject */
#define DISPLAY_NAME_MAX 200
#define ID_MAX 250 /* bytes of a message id */
#define REFERENCES_MAX 20
#define RETURNED_HEADER_MAX 6144
#define REPLY_TEXT_MAX 400
#define REASON_MAX 4096
#define BOUNDARY "=_reject"

/* Header fields */

/* Appends valid UTF-8 on one line: control characters become spaces. */
static void add_clean(struct slice text, struct buf *out)
{
	while (text.len > 0) {
		uint32_t c;
		size_t len = utf8_decode(text, &c);

		if (len == 0)
			c = 0xfffd;
		else if (c < ' ' || (c >= 0x7f && c < 0xa0) || c == 0x2028 ||
			 c == 0x2029)
			c = ' ';
		utf8_add(c, out);
		text = slice_from(text, len > 0 ? len : 1);
	}
}

/* Folds before a space that is followed by a word. */
static void add_folded(struct slice text, size_t column, struct buf *out)
{
	for (bool first = true; text.len > 0; first = false) {
		struct slice word = slice_cut(&text, ' ');

		if (!first && word.len > 0 &&
		    column + 1 + word.len > LINE_WANTED) {
			buf_add_str(out, "\r\n");
			column = 0;
		}
		if (!first)
			buf_add_octet(out, ' ');
		buf_add_slice(out, word);
		column += 1 + word.len;
	}
}

void sieve_add_field(struct slice name, struct slice text, struct buf *out)
{
	struct buf clean = { 0 };
	size_t start = out->len;

	add_clean(text, &clean);
	text = slice_trim(buf_slice(&clean));
	buf_printf(out, "%.*s: ", SLICE_FMT(name));
	add_folded(text, name.len + 1, out);
	if (!ascii_only(text) ||
	    !mail_lines_fit(slice_from(buf_slice(out), start))) {
		out->len = start + name.len + strlen(": ");
		mail_word_encode(text, out);
	}
	buf_add_str(out, "\r\n");
	buf_fini(&clean);
}

static void add_unstructured(const char *name, struct slice text,
			     struct buf *out)
{
	sieve_add_field(slice_str(name), utf8_first(text, PHRASE_MAX), out);
}

/* `name` is printable. */
static void add_display_name(struct slice name, struct buf *out)
{
	if (!ascii_only(name)) {
		mail_word_encode(name, out);
		buf_add_str(out, "\r\n");
	} else if (slice_has_prefix(name, SLICE_LIT("=?")) &&
		   !ascii_has_any(name, "()<>[]:;@\\,\"")) {
		buf_add_slice(out, name); /* it is encoded already */
	} else {
		ascii_add_quoted(name, out);
	}
	buf_add_octet(out, ' ');
}

/* False, and nothing is appended: `text` is not a list of valid mailboxes. */
static bool add_mailboxes(const char *name, struct slice text, struct buf *out)
{
	struct arena arena = { 0 };
	const struct mail_address *list = sieve_plain_mailboxes(text, &arena);

	if (list != NULL)
		buf_printf(out, "%s: ", name);
	for (const struct mail_address *a = list; a != NULL; a = a->next) {
		if (a->name.len > 0)
			add_display_name(utf8_first(a->name, DISPLAY_NAME_MAX),
					 out);
		buf_add_octet(out, '<');
		sieve_address_add(a, out);
		buf_add_str(out, a->next != NULL ? ">,\r\n " : ">\r\n");
	}
	arena_fini(&arena);
	return list != NULL;
}

/* Appends a host name or the like; other characters become hyphens. */
static void add_atom(struct slice text, const char *fallback, struct buf *out)
{
	text = text.len > 0 ? slice_first(text, ID_MAX) : slice_str(fallback);
	for (size_t i = 0; i < text.len; i++) {
		uint8_t c = text.data[i];
		bool fits = ascii_is_letter(c) || ascii_is_digit(c) ||
			    ascii_is_one_of(c, "._+=");

		buf_add_octet(out, fits ? c : '-');
	}
}

static struct slice field_value(const struct sieve_message *message,
				const char *name)
{
	struct mail_header_field field;

	if (!mail_header_find(slice_first(message->header, MIME_HEADER_MAX),
			      slice_str(name), &field))
		return SLICE_NONE;
	return field.value;
}

/* Cuts the next well-formed <id> off `*rest`, without its brackets. */
static bool next_id(struct slice *rest, struct slice *id_r)
{
	for (slice_cut(rest, '<'); rest->len > 0; slice_cut(rest, '<')) {
		size_t len = 0;

		while (len < rest->len && rest->data[len] > ' ' &&
		       rest->data[len] < 0x7f &&
		       !ascii_is_one_of(rest->data[len], "<>"))
			len++;
		*id_r = slice_first(*rest, len);
		*rest = slice_from(*rest, len);
		if (len > 0 && len <= ID_MAX &&
		    slice_has_prefix(*rest, SLICE_LIT(">")))
			return true;
	}
	return false;
}

/* Appends the first id and the last ones, each followed by a fold. */
static void add_ids(struct slice value, struct buf *out)
{
	struct slice rest = value;
	struct slice id;
	size_t left = 0;

	while (next_id(&rest, &id))
		left++;
	for (bool first = true; next_id(&value, &id); first = false, left--) {
		if (first || left < REFERENCES_MAX)
			buf_printf(out, "<%.*s>\r\n ", SLICE_FMT(id));
	}
}

static bool message_id(const struct sieve_message *message, struct slice *id_r)
{
	struct slice value = field_value(message, "Message-ID");

	return next_id(&value, id_r);
}

static void add_date_and_id(const struct sieve_reply_env *env, struct buf *out)
{
	buf_add_str(out, "Date: ");
	mail_date_format(env->now, out);
	buf_add_str(out, "\r\nMessage-ID: <");
	add_atom(env->unique, "sieve", out);
	buf_add_octet(out, '@');
	add_atom(env->host, "localhost", out);
	buf_add_str(out, ">\r\n");
}

/* The fields that both kinds of reply have, apart from From and Subject. */
static void add_reply_fields(struct slice to,
			     const struct sieve_message *message,
			     const struct sieve_reply_env *env, struct buf *out)
{
	struct slice references = field_value(message, "References");
	struct slice id;

	if (sieve_address_valid(to))
		buf_printf(out, "To: <%.*s>\r\n", SLICE_FMT(to));
	add_date_and_id(env, out);
	if (message_id(message, &id)) {
		buf_printf(out, "In-Reply-To: <%.*s>\r\nReferences: ",
			   SLICE_FMT(id));
		add_ids(references.len > 0
				? references
				: field_value(message, "In-Reply-To"),
			out);
		buf_printf(out, "<%.*s>\r\n", SLICE_FMT(id));
	}
	buf_add_str(out, "Auto-Submitted: auto-replied\r\n"
			 "X-Auto-Response-Suppress: All\r\n"
			 "Precedence: bulk\r\n"
			 "MIME-Version: 1.0\r\n");
}

/* The subject of the message after `prefix`, or else `fallback`. */
void sieve_reply_subject(struct slice header, struct buf *out)
{
	const struct sieve_message message = { .header = header };
	struct slice raw = slice_trim(field_value(&message, "Subject"));
	struct mail_charsets charsets = { 0 };
	struct buf subject = { 0 };

	sieve_decode_value(slice_first(raw, (size_t)8 * PHRASE_MAX), &charsets,
			   &subject);
	buf_add_slice(out, utf8_first(buf_slice(&subject), SIEVE_SUBJECT_MAX));
	buf_fini(&subject);
	mail_charsets_fini(&charsets);
}

static void add_derived_subject(const struct sieve_reply_env *env,
				const char *prefix, const char *fallback,
				struct buf *out)
{
	struct buf subject = { 0 };

	buf_add_str(&subject, env->subject.len > 0 ? prefix : fallback);
	buf_add_slice(&subject, env->subject);
	add_unstructured("Subject", buf_slice(&subject), out);
	buf_fini(&subject);
}

static void add_postmaster(const struct sieve_reply_env *env, struct buf *out)
{
	if (add_mailboxes("From", env->postmaster, out))
		return;
	buf_add_str(out, "From: <postmaster@");
	add_atom(env->host, "localhost", out);
	buf_add_str(out, ">\r\n");
}

/* Bodies */

static bool is_plain(struct slice text)
{
	while (text.len > 0) {
		struct slice line = slice_cut_line(&text);

		if (line.len > MAIL_LINE_MAX ||
		    slice_has_prefix(line, SLICE_LIT("--=_")))
			return false;
		for (size_t i = 0; i < line.len; i++) {
			if ((line.data[i] < ' ' && line.data[i] != '\t') ||
			    line.data[i] > '~')
				return false;
		}
	}
	return true;
}

static void add_quoted_line(struct slice line, struct buf *out)
{
	size_t start = out->len;

	for (size_t i = 0; i < line.len; i++) {
		uint8_t c = line.data[i];

		if (out->len - start + 3 >= LINE_WANTED) {
			buf_add_str(out, "=\r\n");
			start = out->len;
		}
		if ((c > ' ' && c <= '~' && c != '=') ||
		    (c == ' ' && i + 1 < line.len))
			buf_add_octet(out, c);
		else
			buf_printf(out, "=%02X", c);
	}
}

/* Ends a header with Content-Transfer-Encoding, and appends the body. */
static void add_body(struct slice text, struct buf *out)
{
	bool plain = is_plain(text);

	buf_printf(out, "Content-Transfer-Encoding: %s\r\n\r\n",
		   plain ? "7bit" : "quoted-printable");
	while (text.len > 0) {
		if (plain)
			buf_add_slice(out, slice_cut_line(&text));
		else
			add_quoted_line(slice_cut_line(&text), out);
		buf_add_str(out, "\r\n");
	}
}

static void add_text_part(struct slice text, struct buf *out)
{
	/* Scripts from old servers may be in Latin-1. */
	buf_printf(out, "Content-Type: text/plain; charset=%s\r\n",
		   utf8_valid(text) ? "utf-8" : "iso-8859-1");
	add_body(text, out);
}

/* Copies lines for SMTP: CRLF, no NUL or bare CR, and none too long. */
static void add_lines(struct slice text, struct buf *out)
{
	while (text.len > 0) {
		struct slice line = slice_cut_line(&text);

		do {
			struct slice piece = utf8_first(line, MAIL_LINE_MAX);

			for (size_t i = 0; i < piece.len; i++) {
				uint8_t c = piece.data[i];

				buf_add_octet(out,
					      c == 0 || c == '\r' ? ' ' : c);
			}
			buf_add_str(out, "\r\n");
			line = slice_from(line, piece.len);
		} while (line.len > 0);
	}
}

/* Appends a leaf of `entity` in base64, without the last line end. */
static void add_recoded(struct slice entity, const struct mime_part *part,
			struct buf *out)
{
	struct slice rest = slice_from(slice_first(entity, part->body_end),
				       part->header_begin);
	struct mail_header_field field;
	struct buf bytes = { 0 };

	while (mail_header_next(&rest, &field)) {
		if (!slice_eq_nocase(field.name,
				     SLICE_LIT("Content-Transfer-Encoding")))
			buf_add_slice(out, field.whole);
	}
	buf_add_str(out, "Content-Transfer-Encoding: base64\r\n\r\n");
	mail_decode(mail_encoding_of(part->encoding), rest, &bytes);
	base64_lines_add(buf_slice(&bytes), out);
	out->len -= strlen("\r\n");
	buf_fini(&bytes);
}

/* As add_lines for a MIME entity. Encodes parts that a relay may not take. */
static void add_parts(struct slice entity, struct buf *out)
{
	struct arena arena = { 0 };
	struct mail_deferred deferred = { 0 };
	struct buf text = { 0 };
	size_t done = 0;

	for (const struct mime_part *part =
		     mime_split(entity, &arena, &deferred);
	     part != NULL; part = mime_part_next(part, NULL)) {
		struct slice body = slice_from(
			slice_first(entity, part->body_end), part->body_begin);

		if (part->kind != MIME_LEAF ||
		    (ascii_only(body) && mail_lines_fit(body)))
			continue;
		buf_add_slice(&text, slice_from(slice_first(entity,
							    part->header_begin),
						done));
		add_recoded(entity, part, &text);
		done = part->body_end;
	}
	buf_add_slice(&text, slice_from(entity, done));
	add_lines(buf_slice(&text), out);
	buf_fini(&text);
	arena_fini(&arena);
}

/* Cuts the header off. People forget the empty line, so any text ends it. */
static struct slice cut_header(struct slice *entity)
{
	struct slice whole = *entity;
	struct mail_header_field field;

	while (entity->len > 0) {
		struct slice rest = *entity;
		struct slice line = slice_cut_line(&rest);
		bool is_last = slice_trim(line).len == 0;

		if (!is_last && !mail_header_split(line, &field) &&
		    (entity->len == whole.len ||
		     !ascii_is_one_of(line.data[0], " \t")))
			break;
		*entity = rest;
		if (is_last)
			break;
	}
	return slice_first(whole, whole.len - entity->len);
}

/* The reason of :mime. Only its Content- fields are used, if they are ASCII. */
static void add_entity(struct slice entity, struct buf *out)
{
	struct mail_header_field field;
	struct slice rest = entity;
	struct slice header = cut_header(&rest);
	struct buf whole = { 0 };
	size_t start = out->len;
	bool typed = false;
	bool encoded = false;

	while (mail_header_next(&header, &field)) {
		if (!slice_has_prefix_nocase(field.name,
					     SLICE_LIT("Content-")) ||
		    !is_plain(field.whole))
			continue;
		typed |= slice_eq_nocase(field.name, SLICE_LIT("Content-Type"));
		encoded |= slice_eq_nocase(
			field.name, SLICE_LIT("Content-Transfer-Encoding"));
		add_lines(field.whole, out);
	}
	if (!typed && !encoded) {
		/* Without a header, all of it is the text. */
		add_text_part(rest.len > 0 ? rest : entity, out);
		return;
	}
	if (!encoded && !ascii_only(rest))
		buf_add_str(out, "Content-Transfer-Encoding: 8bit\r\n");
	buf_add_str(out, "\r\n");
	buf_add_slice(&whole, slice_from(buf_slice(out), start));
	buf_add_slice(&whole, rest);
	out->len = start;
	add_parts(buf_slice(&whole), out);
	buf_fini(&whole);
}

void sieve_compose_vacation(const struct sieve_vacation *vacation,
			    const struct sieve_message *message,
			    const struct sieve_reply_env *env, struct buf *out)
{
	if (!add_mailboxes("From", vacation->from, out))
		add_postmaster(env, out);
	if (vacation->subject.len > 0)
		add_unstructured("Subject", vacation->subject, out);
	else
		add_derived_subject(env, "Auto: ", "Automated reply", out);
	add_reply_fields(vacation->to, message, env, out);
	if (vacation->mime)
		add_entity(vacation->reason, out);
	else
		add_text_part(vacation->reason, out);
}

void sieve_compose_plain(struct slice to, struct slice subject,
			 struct slice text, const struct sieve_reply_env *env,
			 struct buf *out)
{
	add_postmaster(env, out);
	(void)add_mailboxes("To", to, out);
	add_unstructured("Subject", subject, out);
	add_date_and_id(env, out);
	buf_add_str(out,
		    "Auto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n");
	add_text_part(text, out);
}

/* Notifications */

static void add_recipients(const struct sieve_mailto *mailto, bool copy,
			   struct buf *out)
{
	const char *before = copy ? "Cc:" : "To:";
	size_t start = out->len;

	for (size_t i = 0; i < mailto->recipient_count; i++) {
		if (mailto->recipients[i].copy != copy)
			continue;
		buf_printf(out, "%s <%.*s>", before,
			   SLICE_FMT(mailto->recipients[i].address));
		before = ",\r\n";
	}
	if (out->len > start)
		buf_add_str(out, "\r\n");
}

void sieve_compose_notify(const struct sieve_notify *notify, struct slice owner,
			  const struct sieve_reply_env *env, struct buf *out)
{
	static const char *const importances[] = { "High", "Normal", "Low" };
	struct arena arena = { 0 };
	struct sieve_mailto mailto;

	(void)sieve_mailto_parse(notify->uri, &arena, &mailto);
	if (notify->subject.data != NULL)
		mailto.subject = notify->subject;
	if (notify->body.data != NULL)
		mailto.body = notify->body;
	if (!add_mailboxes("From", notify->from, out) &&
	    !add_mailboxes("From", owner, out))
		add_postmaster(env, out);
	add_recipients(&mailto, false, out);
	add_recipients(&mailto, true, out);
	if (mailto.subject.data != NULL)
		add_unstructured("Subject", mailto.subject, out);
	else
		add_derived_subject(env, "Notification: ",
				    "Notification: (no subject)", out);
	add_date_and_id(env, out);
	buf_add_str(out, "Auto-Submitted: auto-notified");
	if (sieve_address_valid(owner) && owner.data[0] != '"')
		buf_printf(out, "; owner-email=\"%.*s\"", SLICE_FMT(owner));
	buf_printf(out,
		   "\r\nPrecedence: bulk\r\nImportance: %s\r\n"
		   "X-Priority: %u\r\nMIME-Version: 1.0\r\n",
		   importances[notify->importance - 1],
		   2 * notify->importance - 1);
	for (size_t i = 0; i < mailto.field_count; i++)
		sieve_add_field(mailto.fields[i].name, mailto.fields[i].value,
				out);
	add_text_part(mailto.body.data != NULL
			      ? utf8_first(mailto.body, SIEVE_NOTIFY_TEXT_MAX)
			      : SLICE_LIT("A new message has arrived."),
		      out);
	arena_fini(&arena);
}

/* Rejection */

/* Ends a field of a report, which has only ASCII. */
static void add_report_value(struct slice text, struct buf *out)
{
	for (size_t i = 0; i < text.len; i++) {
		uint8_t c = text.data[i];

		buf_add_octet(out, c >= ' ' && c <= '~' ? c : '?');
	}
	buf_add_str(out, "\r\n");
}

/* RFC 8098 section 3. */
static void add_disposition(const struct sieve_message *message,
			    const struct sieve_reply_env *env, struct buf *out)
{
	struct slice recipient =
		slice_first(message->recipient, SIEVE_ADDRESS_MAX);
	struct slice id;

	buf_add_str(out,
		    "Content-Type: "
		    "message/disposition-notification\r\n\r\nReporting-UA: ");
	add_atom(env->host, "localhost", out);
	buf_add_str(out, "; Murder\r\nFinal-Recipient: rfc822; ");
	add_report_value(recipient, out);
	if (message_id(message, &id))
		buf_printf(out, "Original-Message-ID: <%.*s>\r\n",
			   SLICE_FMT(id));
	buf_add_str(out,
		    "Disposition: automatic-action/MDN-sent-automatically; "
		    "deleted\r\n");
}

static void add_returned_header(const struct sieve_message *message,
				struct buf *out)
{
	struct slice rest = slice_first(message->header, MIME_HEADER_MAX);
	struct mail_header_field field;
	struct buf fields = { 0 };

	while (mail_header_next(&rest, &field)) {
		if (fields.len + field.whole.len <= RETURNED_HEADER_MAX)
			buf_add_slice(&fields, field.whole);
	}
	buf_add_str(out, "Content-Type: text/rfc822-headers\r\n");
	add_body(buf_slice(&fields), out);
	buf_fini(&fields);
}

bool sieve_compose_reject(const struct sieve_reject *reject,
			  const struct sieve_message *message,
			  const struct sieve_reply_env *env, struct buf *out)
{
	struct buf text = { 0 };

	if (!sieve_address_valid(message->sender))
		return false;
	add_postmaster(env, out);
	add_derived_subject(env, "Rejected: ", "Your message was rejected",
			    out);
	add_reply_fields(message->sender, message, env, out);
	buf_add_str(
		out,
		"Content-Type: multipart/report;\r\n"
		" report-type=disposition-notification; boundary=\"" BOUNDARY
		"\"\r\n"
		"\r\n--" BOUNDARY "\r\n");
	buf_add_str(&text, "Your message to <");
	add_clean(message->recipient, &text);
	buf_add_str(&text,
		    "> was rejected by the recipient's mail filter:\r\n\r\n");
	buf_add_slice(&text, utf8_first(reject->reason, REASON_MAX));
	add_text_part(buf_slice(&text), out);
	buf_fini(&text);
	buf_add_str(out, "\r\n--" BOUNDARY "\r\n");
	add_disposition(message, env, out);
	buf_add_str(out, "\r\n--" BOUNDARY "\r\n");
	add_returned_header(message, out);
	buf_add_str(out, "\r\n--" BOUNDARY "--\r\n");
	return true;
}

bool sieve_reject_text(const struct sieve_reject *reject, struct buf *out)
{
	struct slice reason = slice_trim(reject->reason);
	size_t start = out->len;
	bool exact = true;

	if (reason.len == 0)
		reason = SLICE_LIT("Rejected by the recipient's mail filter");
	for (size_t i = 0; i < reason.len; i++) {
		uint8_t c = reason.data[i];

		if (out->len - start == REPLY_TEXT_MAX)
			return false;
		if (ascii_is_one_of(c, " \t\r\n")) {
			if (out->len > start && out->data[out->len - 1] != ' ')
				buf_add_octet(out, ' ');
		} else if (c > ' ' && c <= '~') {
			buf_add_octet(out, c);
		} else {
			exact = false;
			if ((c & 0xc0) != 0x80)
				buf_add_octet(out, '?');
		}
	}
	return exact;
}

/* Bounces */

/* RFC 3464 section 2. */
static void add_delivery_status(struct slice group, struct slice member,
				struct slice reason,
				const struct sieve_reply_env *env,
				struct buf *out)
{
	buf_add_str(out, "Content-Type: message/delivery-status\r\n\r\n"
			 "Reporting-MTA: dns; ");
	add_atom(env->host, "localhost", out);
	buf_add_str(out, "\r\n\r\nOriginal-Recipient: rfc822; ");
	add_report_value(group, out);
	buf_add_str(out, "Final-Recipient: rfc822; ");
	add_report_value(member, out);
	buf_add_str(out, "Action: failed\r\n");
	if (slice_has_prefix(reason, SLICE_LIT("5"))) {
		buf_add_str(out, "Status: 5.0.0\r\nDiagnostic-Code: smtp; ");
		add_report_value(reason, out);
	} else {
		buf_add_str(out, "Status: 4.4.7\r\n");
	}
}

void sieve_compose_bounce(struct slice member, struct slice reason,
			  const struct sieve_message *message,
			  const struct sieve_reply_env *env, struct buf *out)
{
	struct slice group = utf8_first(message->recipient, SIEVE_ADDRESS_MAX);
	struct buf text = { 0 };

	member = utf8_first(member, SIEVE_ADDRESS_MAX);
	reason = utf8_first(reason, REPLY_TEXT_MAX);
	add_postmaster(env, out);
	add_derived_subject(env, "Undelivered: ", "Undelivered mail", out);
	add_reply_fields(message->sender, message, env, out);
	buf_add_str(out, "Content-Type: multipart/report;\r\n"
			 " report-type=delivery-status; boundary=\"" BOUNDARY
			 "\"\r\n"
			 "\r\n--" BOUNDARY "\r\n");
	buf_add_str(&text, "Your message to <");
	add_clean(group, &text);
	buf_add_str(&text, slice_eq(group, member)
				   ? "> was not delivered:\r\n\r\n<"
				   : "> did not reach this member:\r\n\r\n<");
	add_clean(member, &text);
	buf_add_str(&text, ">: ");
	add_clean(reason, &text);
	add_text_part(buf_slice(&text), out);
	buf_fini(&text);
	buf_add_str(out, "\r\n--" BOUNDARY "\r\n");
	add_delivery_status(group, member, reason, env, out);
	buf_add_str(out, "\r\n--" BOUNDARY "\r\n");
	add_returned_header(message, out);
	buf_add_str(out, "\r\n--" BOUNDARY "--\r\n");
}
