/*
 * JSON to header fields: the reverse of forms.c.
 */
#include "jmap/message/compose.h"

#include "base/text/ascii.h"
#include "base/text/percent.h"
#include "base/text/unicode.h"
#include "jmap/ids.h"
#include "jmap/message/dates.h"
#include "mail/header.h"
#include "mail/lex.h"
#include "mail/word.h"

/* Lines are folded to this width where possible (RFC 2047 section 2). */
#define FOLD_WIDTH 76

/* A longer display name is written as encoded words, which can be folded. */
#define QUOTED_NAME_MAX 200

/* Bytes of a parameter's value on one line. */
#define PARAM_SECTION_MAX 60

bool jmap_is_token(struct slice text)
{
	return ascii_is_word(text, "()<>@,;:\\\"/[]?=");
}

/* ---- folding ---- */

/* Whether `more` bytes would make the last line too wide. */
static bool needs_fold(const struct buf *out, size_t more)
{
	size_t column = 0;

	while (column <= FOLD_WIDTH && column < out->len &&
	       out->data[out->len - 1 - column] != '\n')
		column++;
	return column + more > FOLD_WIDTH;
}

/* Appends a space and `item`. The first item stays on the line of the name. */
static void add_item(struct slice item, bool is_first, struct buf *out)
{
	if (!is_first && needs_fold(out, 2 + slice_find(item, '\r')))
		buf_add_str(out, "\r\n");
	buf_add_octet(out, ' ');
	buf_add_slice(out, item);
}

/* Folds one line of text at its own blanks. */
static void add_folded(struct slice text, struct buf *out)
{
	buf_add_octet(out, ' ');
	while (text.len > 0) {
		size_t blanks = 0;
		size_t len;

		while (blanks < text.len && ascii_is_space(text.data[blanks]))
			blanks++;
		len = blanks;
		while (len < text.len && !ascii_is_space(text.data[len]))
			len++;
		if (blanks > 0 && len > blanks && needs_fold(out, len))
			buf_add_str(out, "\r\n");
		buf_add_slice(out, slice_first(text, len));
		text = slice_from(text, len);
	}
}

/* ---- text ---- */

static void controls_to_spaces(struct slice text, bool keeps_tabs,
			       struct buf *out)
{
	for (size_t i = 0; i < text.len; i++) {
		uint8_t byte = text.data[i];
		bool keep =
			!ascii_is_control(byte) || (keeps_tabs && byte == '\t');

		buf_add_octet(out, keep ? byte : ' ');
	}
}

/* A reader would not get this text back if it were written as it is. */
static bool needs_encoding(struct slice text)
{
	return text.len > 0 &&
	       (!ascii_only(text) || ascii_is_space(text.data[0]) ||
		slice_contains(text, SLICE_LIT("=?")));
}

/* `out` holds only this field. */
static void add_text(struct slice value, struct buf *out)
{
	struct buf text = { 0 };
	size_t start = out->len;

	controls_to_spaces(value, true, &text);
	add_folded(buf_slice(&text), out);
	if (needs_encoding(buf_slice(&text)) ||
	    !mail_lines_fit(buf_slice(out))) {
		out->len = start;
		buf_clear(&text);
		controls_to_spaces(value, false, &text);
		buf_add_octet(out, ' ');
		mail_word_encode(buf_slice(&text), out);
	}
	buf_fini(&text);
}

/* ---- addresses ---- */

/* False: the name is blank, and nothing was appended. */
static bool add_name(const json_t *json, bool is_first, struct buf *out)
{
	struct buf text = { 0 };
	struct buf phrase = { 0 };
	struct slice name;

	controls_to_spaces(jmap_slice(json), false, &text);
	name = slice_trim(buf_slice(&text));
	if (needs_encoding(name) || name.len > QUOTED_NAME_MAX)
		mail_word_encode(name, &phrase);
	else
		ascii_add_quoted(name, &phrase);
	if (name.len > 0)
		add_item(buf_slice(&phrase), is_first, out);
	buf_fini(&text);
	buf_fini(&phrase);
	return name.len > 0;
}

/* Whether `take` consumes all of `text`, which starts with `open`. */
static bool is_whole(struct slice text, uint8_t open,
		     bool (*take)(struct mail_lex *lex, struct buf *out))
{
	struct mail_lex lex = { .rest = text };
	struct buf ignored = { 0 };
	bool taken = mail_lex_at(&lex, open) && take(&lex, &ignored);

	buf_fini(&ignored);
	return taken && lex.rest.len == 0;
}

/* An unfinished address is quoted, so that it stays one address. */
static void add_addr_spec(struct slice email, struct buf *out)
{
	size_t at = email.len;
	struct slice local = email;
	struct slice domain;

	while (at > 0 && email.data[at - 1] != '@')
		at--;
	domain = slice_from(email, at);
	if (at > 1 && (jmap_is_dot_atom(domain) ||
		       is_whole(domain, '[', mail_lex_domain_literal)))
		local.len = at - 1;
	if (local.len == 0 || jmap_is_dot_atom(local) ||
	    (local.len < email.len && is_whole(local, '"', mail_lex_quoted)))
		buf_add_slice(out, local);
	else
		ascii_add_quoted(local, out);
	buf_add_slice(out, slice_from(email, local.len));
}

/* An object with `value` and an optional name, and nothing else. */
static bool is_named(const json_t *object, const json_t *value)
{
	const json_t *name = json_object_get(object, "name");

	return value && json_object_size(object) == (name ? 2 : 1) &&
	       (!jmap_is_given(name) || json_is_string(name));
}

static bool add_address(const json_t *address, bool is_first, struct buf *out)
{
	const json_t *json = json_object_get(address, "email");
	struct slice email = jmap_slice(json);
	struct buf item = { 0 };
	bool has_name;

	if (!is_named(address, json) || !json_is_string(json) ||
	    ascii_has_control(email))
		return false;
	has_name = add_name(json_object_get(address, "name"), is_first, out);
	buf_add_octet(&item, '<');
	add_addr_spec(email, &item);
	buf_add_octet(&item, '>');
	add_item(buf_slice(&item), is_first && !has_name, out);
	buf_fini(&item);
	return true;
}

static bool add_addresses(const json_t *list, bool is_first, struct buf *out)
{
	for (size_t i = 0; i < json_array_size(list); i++) {
		if (i > 0)
			buf_add_octet(out, ',');
		if (!add_address(json_array_get(list, i), is_first && i == 0,
				 out))
			return false;
	}
	return json_is_array(list);
}

static bool add_groups(const json_t *list, struct buf *out)
{
	size_t start = out->len;

	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *group = json_array_get(list, i);
		const json_t *members = json_object_get(group, "addresses");
		size_t before = out->len;
		bool has_name;

		if (before > start)
			buf_add_octet(out, ',');
		has_name = add_name(json_object_get(group, "name"),
				    before == start, out);
		/* An encoded word needs a space after it. */
		if (has_name)
			buf_add_str(out, out->data[out->len - 1] == '"' ? ":"
									: " :");
		if (!is_named(group, members) ||
		    !add_addresses(members, out->len == start, out))
			return false;
		if (has_name)
			buf_add_octet(out, ';');
		else if (json_array_size(members) == 0)
			out->len = before;
	}
	return json_is_array(list);
}

/* ---- other forms ---- */

void jmap_compose_uri(struct slice uri, struct buf *out)
{
	percent_encode_some(uri, " <>", out);
}

static bool add_bracketed(const json_t *list, bool are_urls, struct buf *out)
{
	struct buf item = { 0 };
	bool valid = json_is_array(list);

	for (size_t i = 0; valid && i < json_array_size(list); i++) {
		struct slice text = jmap_slice(json_array_get(list, i));

		valid = are_urls ? text.len > 0 : ascii_is_word(text, "<>(");
		if (are_urls && i > 0)
			buf_add_octet(out, ',');
		buf_clear(&item);
		buf_add_octet(&item, '<');
		jmap_compose_uri(text, &item);
		buf_add_octet(&item, '>');
		add_item(buf_slice(&item), i == 0, out);
	}
	buf_fini(&item);
	return valid;
}

static bool add_date(struct slice text, struct buf *out)
{
	struct mail_date date;

	if (!jmap_date_parse(text, &date))
		return false;
	buf_add_octet(out, ' ');
	mail_date_format(date, out);
	return true;
}

/* Its only line ends are folds, and no continuation line is blank. */
static bool is_raw_value(struct slice value)
{
	for (size_t i = 0; i < value.len; i++) {
		struct slice next = slice_from(value, i + 2);

		if (!ascii_is_control(value.data[i]) || value.data[i] == '\t')
			continue;
		if (!slice_has_prefix(slice_from(value, i), SLICE_LIT("\r\n")))
			return false;
		next = slice_cut(&next, '\r');
		if (slice_trim(next).len == 0 || !ascii_is_space(next.data[0]))
			return false;
		i++;
	}
	return true;
}

/* Parses a raw value with non-ASCII text and writes it again, encoded. */
static bool add_reencoded(struct slice name, struct slice value,
			  struct buf *out)
{
	struct jmap_output output = { .left = SIZE_MAX };
	json_t *json = NULL;
	bool valid = false;

	if (jmap_form_is_allowed(name, JMAP_FORM_TEXT)) {
		json = jmap_form_json(&output, JMAP_FORM_TEXT, value);
		add_text(jmap_slice(json), out);
		valid = true;
	} else if (jmap_form_is_allowed(name, JMAP_FORM_GROUPS)) {
		json = jmap_form_json(&output, JMAP_FORM_GROUPS, value);
		valid = add_groups(json, out);
	}
	json_decref(json);
	jmap_output_fini(&output);
	return valid;
}

static bool add_raw(struct slice name, struct slice value, struct buf *out)
{
	struct buf line = { 0 };
	size_t start = out->len;

	if (!is_raw_value(value))
		return false;
	if (!ascii_only(value))
		return add_reencoded(name, value, out);
	if (value.len > 0 && !ascii_is_space(value.data[0]))
		buf_add_octet(out, ' ');
	buf_add_slice(out, value);
	if (mail_lines_fit(buf_slice(out)))
		return true;
	out->len = start;
	mail_header_unfold(value, &line);
	add_folded(buf_slice(&line), out);
	buf_fini(&line);
	return true;
}

static bool add_value(struct slice name, enum jmap_form form,
		      const json_t *value, struct buf *out)
{
	struct slice text = jmap_slice(value);

	switch (form) {
	case JMAP_FORM_RAW:
		return json_is_string(value) && add_raw(name, text, out);
	case JMAP_FORM_TEXT:
		add_text(text, out);
		return json_is_string(value);
	case JMAP_FORM_ADDRESSES:
		return add_addresses(value, true, out);
	case JMAP_FORM_GROUPS:
		return add_groups(value, out);
	case JMAP_FORM_MESSAGE_IDS:
	case JMAP_FORM_URLS:
		return add_bracketed(value, form == JMAP_FORM_URLS, out);
	case JMAP_FORM_DATE:
		return add_date(text, out);
	}
	return false;
}

bool jmap_compose_field(struct slice name, enum jmap_form form,
			const json_t *value, struct buf *out)
{
	struct buf field = { 0 };
	bool valid;

	buf_add_slice(&field, name);
	buf_add_octet(&field, ':');
	valid = add_value(name, form, value, &field) &&
		mail_lines_fit(buf_slice(&field));
	if (valid && (!json_is_array(value) || field.len > name.len + 1)) {
		buf_add_slice(out, buf_slice(&field));
		buf_add_str(out, "\r\n");
	}
	buf_fini(&field);
	return valid;
}

/* ---- parameters ---- */

/* A section ends at a character, as some readers decode each on its own. */
static void add_sections(struct slice name, struct slice value, struct buf *out)
{
	struct buf section = { 0 };

	for (unsigned number = 0; value.len > 0; number++) {
		buf_clear(&section);
		if (number == 0)
			buf_add_str(&section, "utf-8''");
		while (value.len > 0 && section.len < PARAM_SECTION_MAX) {
			uint32_t c;
			size_t len = utf8_decode(value, &c);

			len = len > 0 ? len : 1;
			percent_encode_some(slice_first(value, len),
					    " ()<>@,;:\\\"/[]?=*'%", &section);
			value = slice_from(value, len);
		}
		buf_printf(out, ";\r\n %.*s*", SLICE_FMT(name));
		if (number > 0 || value.len > 0)
			buf_printf(out, "%u*", number);
		buf_printf(out, "=%s", buf_cstr(&section));
	}
	buf_fini(&section);
}

void jmap_compose_param(struct slice name, struct slice value, struct buf *out)
{
	struct buf clean = { 0 };

	controls_to_spaces(value, false, &clean);
	value = buf_slice(&clean);
	if (needs_encoding(value) || value.len > QUOTED_NAME_MAX ||
	    slice_has_suffix(value, SLICE_LIT(" "))) {
		add_sections(name, value, out);
	} else {
		buf_printf(out, ";\r\n %.*s=", SLICE_FMT(name));
		ascii_add_quoted(value, out);
	}
	buf_fini(&clean);
}
