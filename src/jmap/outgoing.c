/*
 * Reads and edits the header of an outgoing message (outgoing.h).
 */
#include "jmap/outgoing.h"

#include "jmap/ids.h"
#include "mail/addresses/plain.h"
#include "mail/header.h"
#include "mail/lex.h"

#define ADDRESS_MAX 254 /* bytes (RFC 5321 section 4.5.3.1.3) */

static json_t *address_json(const struct mail_address *address)
{
	struct buf text = { 0 };
	json_t *string;

	buf_add_slice(&text, address->mailbox);
	if (!slice_eq(address->host, SLICE_LIT(MAIL_MISSING_HOST)))
		buf_printf(&text, "@%.*s", SLICE_FMT(address->host));
	string = jmap_text(buf_slice(&text));
	buf_fini(&text);
	return string;
}

void jmap_add_addresses(const struct mail_address *list, json_t *addresses)
{
	for (; list; list = list->next)
		if (list->host.data)
			json_array_append_new(addresses, address_json(list));
}

json_t *jmap_plain_addresses(struct slice message, const char *name)
{
	struct mail_address *list = NULL;
	struct mail_header_field field;
	struct arena arena = { 0 };
	json_t *addresses = NULL;
	bool is_plain = true;
	size_t count = 0;

	while (is_plain && mail_header_next(&message, &field))
		if (slice_has_word_nocase(slice_str(name), field.name))
			is_plain = ++count == 1 &&
				   mail_address_parse_plain(field.value, &arena,
							    &list);
	if (is_plain) {
		addresses = json_array();
		jmap_add_addresses(list, addresses);
	}
	arena_fini(&arena);
	return addresses;
}

static bool is_dot_atom(struct slice text)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] != '.' && !mail_lex_is_atext(text.data[i]))
			return false;
	return text.len > 0;
}

bool jmap_is_mail_address(struct slice address)
{
	struct slice domain = address;
	struct slice local = slice_cut(&domain, '@');

	return address.len <= ADDRESS_MAX && is_dot_atom(local) &&
	       is_dot_atom(domain);
}

void jmap_add_without_bcc(struct slice message, struct buf *out)
{
	const uint8_t *from = message.data, *end = message.data + message.len;
	struct mail_header_field field;

	while (mail_header_next(&message, &field)) {
		if (!slice_has_word_nocase(SLICE_LIT("Bcc Resent-Bcc"),
					   field.name))
			continue;
		buf_add(out, from, (size_t)(field.whole.data - from));
		from = field.whole.data + field.whole.len;
	}
	buf_add(out, from, (size_t)(end - from));
}

bool jmap_header_is_plain(struct slice message)
{
	struct mail_header_field field;

	for (bool is_first = true; message.len > 0; is_first = false) {
		struct slice line = slice_cut_line(&message);

		if (line.len == 0)
			return !is_first;
		if (slice_has(line, '\r') || slice_has(line, 0))
			return false;
		if (line.data[0] == ' ' || line.data[0] == '\t'
			    ? is_first
			    : !mail_header_split(line, &field))
			return false;
	}
	return true;
}
