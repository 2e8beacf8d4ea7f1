/*
 * Header fields to JSON. Parsing is best effort and never fails.
 */
#include "jmap/message/forms.h"

#include "base/text/ascii.h"
#include "jmap/message/dates.h"
#include "mail/address.h"
#include "mail/lex.h"
#include "mail/word.h"

/* ---- properties ---- */

static const char *const form_names[] = {
	[JMAP_FORM_RAW] = "asRaw",
	[JMAP_FORM_TEXT] = "asText",
	[JMAP_FORM_ADDRESSES] = "asAddresses",
	[JMAP_FORM_GROUPS] = "asGroupedAddresses",
	[JMAP_FORM_MESSAGE_IDS] = "asMessageIds",
	[JMAP_FORM_DATE] = "asDate",
	[JMAP_FORM_URLS] = "asURLs",
};

/* The fields of RFC 5322 and RFC 2369. */
static const struct {
	const char *name;
	enum jmap_form form;
	const char *property;
} known[] = {
	{ "From", JMAP_FORM_ADDRESSES, "from" },
	{ "Sender", JMAP_FORM_ADDRESSES, "sender" },
	{ "Reply-To", JMAP_FORM_ADDRESSES, "replyTo" },
	{ "To", JMAP_FORM_ADDRESSES, "to" },
	{ "Cc", JMAP_FORM_ADDRESSES, "cc" },
	{ "Bcc", JMAP_FORM_ADDRESSES, "bcc" },
	{ "Subject", JMAP_FORM_TEXT, "subject" },
	{ "Date", JMAP_FORM_DATE, "sentAt" },
	{ "Message-ID", JMAP_FORM_MESSAGE_IDS, "messageId" },
	{ "In-Reply-To", JMAP_FORM_MESSAGE_IDS, "inReplyTo" },
	{ "References", JMAP_FORM_MESSAGE_IDS, "references" },
	{ "Comments", JMAP_FORM_TEXT, NULL },
	{ "Keywords", JMAP_FORM_TEXT, NULL },
	{ "Resent-Date", JMAP_FORM_DATE, NULL },
	{ "Resent-From", JMAP_FORM_ADDRESSES, NULL },
	{ "Resent-Sender", JMAP_FORM_ADDRESSES, NULL },
	{ "Resent-Reply-To", JMAP_FORM_ADDRESSES, NULL },
	{ "Resent-To", JMAP_FORM_ADDRESSES, NULL },
	{ "Resent-Cc", JMAP_FORM_ADDRESSES, NULL },
	{ "Resent-Bcc", JMAP_FORM_ADDRESSES, NULL },
	{ "Resent-Message-ID", JMAP_FORM_MESSAGE_IDS, NULL },
	{ "Return-Path", JMAP_FORM_RAW, NULL },
	{ "Received", JMAP_FORM_RAW, NULL },
	{ "List-Help", JMAP_FORM_URLS, NULL },
	{ "List-Unsubscribe", JMAP_FORM_URLS, NULL },
	{ "List-Subscribe", JMAP_FORM_URLS, NULL },
	{ "List-Post", JMAP_FORM_URLS, NULL },
	{ "List-Owner", JMAP_FORM_URLS, NULL },
	{ "List-Archive", JMAP_FORM_URLS, NULL },
};

bool jmap_form_is_allowed(struct slice name, enum jmap_form form)
{
	if (form == JMAP_FORM_GROUPS)
		form = JMAP_FORM_ADDRESSES;
	for (size_t i = 0; i < ARRAY_LEN(known); i++)
		if (slice_eq_nocase(name, slice_str(known[i].name)))
			return form == JMAP_FORM_RAW || form == known[i].form ||
			       (form == JMAP_FORM_TEXT &&
				known[i].form < JMAP_FORM_ADDRESSES) ||
			       (form == JMAP_FORM_TEXT &&
				known[i].form == JMAP_FORM_URLS);
	return true;
}

bool jmap_field_find(struct slice property, struct jmap_field *field_r)
{
	for (size_t i = 0; i < ARRAY_LEN(known) && known[i].property; i++) {
		if (!slice_eq(property, slice_str(known[i].property)))
			continue;
		*field_r = (struct jmap_field){
			.name = slice_str(known[i].name),
			.form = known[i].form,
		};
		return true;
	}
	return false;
}

bool jmap_field_parse(struct slice property, struct jmap_field *field_r)
{
	struct slice rest = property;
	struct slice form;

	if (!slice_eq(slice_cut(&rest, ':'), SLICE_LIT("header")) ||
	    slice_has_suffix(property, SLICE_LIT(":")))
		return false;
	*field_r = (struct jmap_field){ .name = slice_cut(&rest, ':') };

	form = slice_first(rest, slice_find(rest, ':'));
	for (size_t i = 0; i < ARRAY_LEN(form_names); i++) {
		if (!slice_eq(form, slice_str(form_names[i])))
			continue;
		field_r->form = (enum jmap_form)i;
		slice_cut(&rest, ':');
	}
	field_r->all = slice_eq(rest, SLICE_LIT("all"));
	return ascii_is_word(field_r->name, "") &&
	       (field_r->all || rest.len == 0) &&
	       jmap_form_is_allowed(field_r->name, field_r->form);
}

/* ---- text ---- */

/* Cuts off a run of blanks, or a run of other bytes. */
static struct slice cut_run(struct slice *text, bool blank)
{
	struct slice run = slice_first(*text, 0);

	while (run.len < text->len &&
	       ascii_is_space(text->data[run.len]) == blank)
		run.len++;
	*text = slice_from(*text, run.len);
	return run;
}

static bool is_encoded_word(struct jmap_output *output, struct slice word)
{
	struct slice rest = slice_from(word, 2);
	struct slice charset;

	if (!slice_has_prefix(word, SLICE_LIT("=?")) ||
	    output->charset_changes >= JMAP_CHARSET_CHANGES_MAX)
		return false;
	charset = slice_cut(&rest, '?');
	slice_cut(&rest, '?');
	slice_cut(&rest, '?');
	if (!slice_eq(rest, SLICE_LIT("=")))
		return false;
	if (!slice_eq_nocase(charset, buf_slice(&output->charset))) {
		output->charset_changes++;
		buf_set(&output->charset, charset);
	}
	return true;
}

/* Decodes adjacent encoded words and drops control characters. */
static void add_decoded(struct jmap_output *output, struct slice words,
			struct buf *out)
{
	size_t to = out->len;

	if (words.len == 0)
		return;
	mail_word_decode(words, &output->charsets, out);
	for (size_t at = to; at < out->len; at++) {
		uint8_t byte = out->data[at];

		if (byte == 0xc2 && at + 1 < out->len &&
		    (out->data[at + 1] & 0xe0) == 0x80)
			at++;
		else if (byte >= ' ' && byte != 0x7f)
			out->data[to++] = byte;
	}
	out->len = to;
}

/* Unlike mail_word_decode, this needs blanks around an encoded word. */
static json_t *text_json(struct jmap_output *output, struct slice value)
{
	struct slice words = SLICE_NONE;
	struct buf text = { 0 };
	struct buf normal = { 0 };
	json_t *json;

	cut_run(&value, true);
	while (value.len > 0) {
		struct slice blanks = cut_run(&value, true);
		struct slice word = cut_run(&value, false);
		bool encoded = is_encoded_word(output, word);

		if (encoded && words.len > 0) {
			words.len += blanks.len + word.len;
			continue;
		}
		add_decoded(output, words, &text);
		for (size_t i = 0; i < blanks.len; i++)
			if (blanks.data[i] != '\r' && blanks.data[i] != '\n')
				buf_add_octet(&text, blanks.data[i]);
		words = encoded ? word : SLICE_NONE;
		if (!encoded)
			buf_add_slice(&text, word);
	}
	add_decoded(output, words, &text);
	jmap_utf8_normalize(buf_slice(&text), &normal);
	json = jmap_output_string(output, buf_slice(&normal));
	buf_fini(&text);
	buf_fini(&normal);
	return json;
}

/* ---- addresses ---- */

bool jmap_is_dot_atom(struct slice text)
{
	bool needs_atext = true;

	for (size_t i = 0; i < text.len; i++) {
		if (!mail_lex_is_atext(text.data[i]) &&
		    (needs_atext || text.data[i] != '.'))
			return false;
		needs_atext = text.data[i] == '.';
	}
	return !needs_atext;
}

static json_t *name_json(struct jmap_output *output, struct slice name)
{
	name = slice_trim(name);
	return name.len > 0 ? text_json(output, name) : json_null();
}

static json_t *address_json(struct jmap_output *output,
			    const struct mail_address *address)
{
	bool has_host = !slice_eq(address->host, SLICE_LIT(MAIL_MISSING_HOST));
	struct slice local = address->mailbox;
	json_t *json = json_object();
	struct buf email = { 0 };

	if (slice_eq(local, SLICE_LIT(MAIL_MISSING_MAILBOX)))
		local = SLICE_NONE;
	if (has_host && local.len > 0 && !jmap_is_dot_atom(local))
		ascii_add_quoted(local, &email);
	else
		buf_add_slice(&email, local);
	if (has_host) {
		buf_add_octet(&email, '@');
		buf_add_slice(&email, address->host);
	}
	jmap_output_set(output, json, "name", name_json(output, address->name));
	jmap_output_set(output, json, "email",
			jmap_output_string(output, buf_slice(&email)));
	buf_fini(&email);
	return json;
}

/* Returns the array for the members. */
static json_t *add_group(struct jmap_output *output, json_t *groups,
			 struct slice name)
{
	json_t *group = json_object();
	json_t *members = json_array();

	jmap_output_set(output, group, "name", name_json(output, name));
	jmap_output_set(output, group, "addresses", members);
	json_array_append_new(groups, group);
	return members;
}

static json_t *addresses_json(struct jmap_output *output, struct slice value,
			      bool grouped)
{
	struct arena arena = { 0 };
	struct mail_address *at = NULL;
	json_t *json = json_array();
	json_t *members = grouped ? NULL : json;

	mail_address_parse(value, &arena, &at);
	for (; at && !output->is_full; at = at->next) {
		if (at->host.data) {
			if (!members)
				members = add_group(output, json, SLICE_NONE);
			json_array_append_new(members,
					      address_json(output, at));
		} else if (grouped) {
			members = at->mailbox.data
					  ? add_group(output, json, at->mailbox)
					  : NULL;
		}
	}
	arena_fini(&arena);
	return json;
}

/* ---- message ids and URLs ---- */

/* After "<". False: the ">" is missing. */
static bool take_bracketed(struct mail_lex *lex, bool has_comments,
			   struct buf *out)
{
	while (lex->rest.len > 0 && !mail_lex_at(lex, '<')) {
		uint8_t byte = lex->rest.data[0];

		if (byte == '(' && has_comments) {
			mail_lex_skip(lex);
			continue;
		}
		lex->rest = slice_from(lex->rest, 1);
		if (byte == '>')
			return true;
		if (byte > ' ' && byte != 0x7f)
			buf_add_octet(out, byte);
	}
	return false;
}

/* Skips other text, such as the obsolete phrases of In-Reply-To. */
static json_t *bracketed_json(struct jmap_output *output, struct slice value,
			      bool has_comments)
{
	struct mail_lex lex = { .rest = value };
	struct buf item = { 0 };
	json_t *json = json_array();

	for (mail_lex_skip(&lex); lex.rest.len > 0 && !output->is_full;
	     mail_lex_skip(&lex)) {
		bool opens = mail_lex_at(&lex, '<');

		if (mail_lex_at(&lex, '"') && mail_lex_quoted(&lex, &item))
			continue;
		lex.rest = slice_from(lex.rest, 1);
		buf_clear(&item);
		if (opens && take_bracketed(&lex, has_comments, &item) &&
		    item.len > 0)
			json_array_append_new(
				json,
				jmap_output_string(output, buf_slice(&item)));
	}
	buf_fini(&item);
	if (json_array_size(json) > 0)
		return json;
	json_decref(json);
	return json_null();
}

static json_t *date_json(struct jmap_output *output, struct slice value)
{
	struct mail_date date;
	json_t *json = mail_date_parse(value, &date) == ERR_NONE
			       ? jmap_date_json(date)
			       : json_null();

	jmap_output_charge(output, json_string_length(json));
	return json;
}

json_t *jmap_form_json(struct jmap_output *output, enum jmap_form form,
		       struct slice value)
{
	switch (form) {
	case JMAP_FORM_RAW:
		break;
	case JMAP_FORM_TEXT:
		return text_json(output, value);
	case JMAP_FORM_ADDRESSES:
	case JMAP_FORM_GROUPS:
		return addresses_json(output, value, form == JMAP_FORM_GROUPS);
	case JMAP_FORM_MESSAGE_IDS:
	case JMAP_FORM_URLS:
		return bracketed_json(output, value, form != JMAP_FORM_URLS);
	case JMAP_FORM_DATE:
		return date_json(output, value);
	}
	return jmap_output_string(output, value);
}
