/*
 * Small operations on text and addresses.
 */
#include "sieve/text.h"

#include "base/text/ascii.h"
#include "base/text/printable.h"
#include "mail/addresses/plain.h"
#include "mail/lex.h"

size_t sieve_identifier_len(struct slice text)
{
	size_t len = 0;

	while (len < text.len &&
	       (ascii_is_letter(text.data[len]) || text.data[len] == '_' ||
		(len > 0 && ascii_is_digit(text.data[len]))))
		len++;
	return len;
}

struct slice sieve_address_split(struct slice address, struct slice *domain_r)
{
	for (size_t i = address.len; i > 0; i--) {
		if (address.data[i - 1] == '@') {
			*domain_r = slice_of(address.data + i, address.len - i);
			return slice_first(address, i - 1);
		}
	}
	*domain_r = SLICE_NONE;
	return address;
}

/* Dots may be anywhere, because such addresses exist. */
static bool is_plain_local(struct slice local)
{
	for (size_t i = 0; i < local.len; i++) {
		if (local.data[i] != '.' && !mail_lex_is_atext(local.data[i]))
			return false;
	}
	return local.len > 0;
}

static bool is_quoted_local(struct slice local)
{
	size_t i = 1;

	if (local.len < 3 || local.data[0] != '"')
		return false;
	while (i < local.len && local.data[i] != '"')
		i += local.data[i] == '\\' ? 2 : 1;
	return i == local.len - 1;
}

static bool is_domain(struct slice domain)
{
	const char *others = "-_.";

	if (slice_has_prefix(domain, SLICE_LIT("[")) &&
	    slice_cut_end(&domain, ']')) {
		domain = slice_from(domain, 1);
		others = ".:";
	}
	for (size_t i = 0; i < domain.len; i++) {
		uint8_t c = domain.data[i];

		if (c == '.' && (i == 0 || domain.data[i - 1] == '.'))
			return false;
		if (c < 0x80 && !ascii_is_letter(c) && !ascii_is_digit(c) &&
		    !ascii_is_one_of(c, others))
			return false;
	}
	return domain.len > 0;
}

bool sieve_address_valid(struct slice address)
{
	struct slice domain;
	struct slice local = sieve_address_split(address, &domain);

	return address.len <= SIEVE_ADDRESS_MAX &&
	       printable_span(address) == address.len &&
	       !slice_has(address, '<') && !slice_has(address, '>') &&
	       (is_plain_local(local) || is_quoted_local(local)) &&
	       is_domain(domain);
}

bool sieve_address_extract(struct slice text, struct slice *address_r)
{
	text = slice_trim(text);
	if (slice_cut_end(&text, '>'))
		slice_cut(&text, '<');
	*address_r = text;
	return sieve_address_valid(text);
}

bool sieve_address_complete(const struct mail_address *address)
{
	return address->mailbox.len > 0 && address->host.len > 0 &&
	       !slice_eq(address->mailbox, SLICE_LIT(MAIL_MISSING_MAILBOX)) &&
	       !slice_eq(address->host, SLICE_LIT(MAIL_MISSING_HOST));
}

void sieve_address_add(const struct mail_address *address, struct buf *out)
{
	if (is_plain_local(address->mailbox))
		buf_add_slice(out, address->mailbox);
	else
		ascii_add_quoted(address->mailbox, out);
	buf_add_octet(out, '@');
	buf_add_slice(out, address->host);
}

static struct mail_address *if_valid(struct slice text,
				     struct mail_address *list)
{
	struct buf address = { 0 };
	bool valid = printable_span(text) == text.len;

	for (struct mail_address *a = list; a != NULL && valid; a = a->next) {
		buf_clear(&address);
		sieve_address_add(a, &address);
		valid = sieve_address_complete(a) &&
			sieve_address_valid(buf_slice(&address));
	}
	buf_fini(&address);
	return valid ? list : NULL;
}

struct mail_address *sieve_mailbox_list(struct slice text, struct arena *arena)
{
	struct mail_address *list = NULL;

	if (printable_span(text) == text.len)
		mail_address_parse(text, arena, &list);
	return if_valid(text, list);
}

struct mail_address *sieve_plain_mailboxes(struct slice text,
					   struct arena *arena)
{
	struct mail_address *list = NULL;

	(void)mail_address_parse_plain(text, arena, &list);
	return if_valid(text, list);
}

struct slice sieve_mailboxes_make_plain(struct slice text, struct arena *arena)
{
	struct buf plain = { 0 };

	if (sieve_plain_mailboxes(text, arena) != NULL)
		return text;
	for (const struct mail_address *a = sieve_mailbox_list(text, arena);
	     a != NULL; a = a->next) {
		ascii_add_quoted(a->name, &plain);
		buf_add_octet(&plain, '<');
		sieve_address_add(a, &plain);
		buf_add_str(&plain, a->next != NULL ? ">," : ">");
	}
	if (plain.len > 0)
		text = arena_slice(arena, buf_slice(&plain));
	buf_fini(&plain);
	return text;
}

/*
 * "Jane Doe jane@example.org" is no address (RFC 5228 section 2.7.4), but the
 * parser, which is made for showing fields, would make one of it.
 */
bool sieve_is_bare_words(struct slice value)
{
	bool gap = false;
	bool found = false;
	uint8_t last = '@';

	for (size_t i = 0; i < value.len; i++) {
		uint8_t c = value.data[i];

		if (ascii_is_one_of(c, "<\"(:,"))
			return false;
		if (!ascii_is_space(c)) {
			found |= gap && !ascii_is_one_of(last, "@.") &&
				 !ascii_is_one_of(c, "@.");
			last = c;
		}
		gap = ascii_is_space(c);
	}
	return found;
}

bool sieve_address_parse(struct slice text, struct arena *arena,
			 struct slice *address_r)
{
	if (sieve_address_extract(text, address_r))
		return true;

	const struct mail_address *list =
		sieve_mailbox_list(slice_trim(text), arena);
	struct buf address = { 0 };
	struct buf bare = { 0 };
	struct mail_lex lex = { .rest = text };

	if (list == NULL || list->next != NULL || sieve_is_bare_words(text))
		return false;
	sieve_address_add(list, &address);
	*address_r = arena_slice(arena, buf_slice(&address));

	/* The parser must have dropped nothing but spaces and comments. */
	for (mail_lex_skip(&lex); lex.rest.len > 0; mail_lex_skip(&lex))
		mail_lex_octet(&lex, &bare);

	bool same = sieve_address_extract(buf_slice(&bare), &text) &&
		    slice_eq(text, *address_r);

	buf_fini(&address);
	buf_fini(&bare);
	return same;
}

bool sieve_field_name_valid(struct slice name)
{
	return ascii_is_word(name, ":") && name.len <= SIEVE_FIELD_NAME_MAX;
}

struct slice sieve_first_characters(struct slice text, uint64_t count)
{
	for (size_t i = 0; i < text.len; i++) {
		if ((text.data[i] & 0xc0) == 0x80)
			continue;
		if (count == 0)
			return slice_first(text, i);
		count--;
	}
	return text;
}

bool sieve_mailbox_name_valid(struct slice name)
{
	return name.len > 0 && printable_span(name) == name.len;
}

bool sieve_atom_valid(struct slice atom)
{
	return ascii_is_word(atom, "(){%*\"\\]");
}

bool sieve_special_use_valid(struct slice use)
{
	return slice_has_prefix(use, SLICE_LIT("\\")) &&
	       sieve_atom_valid(slice_from(use, 1));
}
