/*
 * ASCII forms (downgrade.h). A composed header has UTF-8 only in addresses.
 * Each is the last thing on its line, as <address> or as owner-email="address".
 */
#include "server/mail/sieve/downgrade.h"

#include "base/text/idn.h"
#include "base/text/unicode.h"
#include "mail/word.h"
#include "sieve/text.h"

bool downgrade_address(struct slice address, struct buf *out)
{
	struct slice domain;
	struct slice local = sieve_address_split(address, &domain);
	size_t start = out->len;

	if (!ascii_only(local))
		return false;
	if (ascii_only(domain)) {
		buf_add_slice(out, address);
		return true;
	}
	buf_printf(out, "%.*s@", SLICE_FMT(local));
	/* tidy: allow names: for the wire, not for a lookup */
	if (idn_add_other_form(domain, out))
		return true;
	out->len = start;
	return false;
}

/* An address without an ASCII form becomes an empty group's name (RFC 6857). */
static void add_mailbox_line(struct slice line, struct buf *out)
{
	struct slice before = line;
	struct buf ascii = { 0 };

	while (before.len > 0 && !slice_cut_end(&before, '<'))
		before.len--;

	struct slice after = slice_from(line, before.len + 1);
	struct slice address = slice_cut(&after, '>');

	buf_add_slice(out, before);
	if (downgrade_address(address, &ascii)) {
		buf_printf(out, "<%s>", buf_cstr(&ascii));
	} else {
		mail_word_encode(slice_first(slice_from(line, before.len),
					     address.len + strlen("<>")),
				 out);
		buf_add_str(out, " :;");
	}
	buf_add_slice(out, after);
	buf_fini(&ascii);
}

/* An owner without an ASCII form is left out. */
static void add_owner_line(struct slice line, struct buf *out)
{
	struct buf ascii = { 0 };

	buf_add_slice(out, slice_cut(&line, ';'));
	slice_cut(&line, '"');
	if (downgrade_address(slice_cut(&line, '"'), &ascii))
		buf_printf(out, "; owner-email=\"%s\"", buf_cstr(&ascii));
	buf_fini(&ascii);
}

void downgrade_reply(struct slice message, struct buf *out)
{
	while (message.len > 0 && message.data[0] != '\r') {
		struct slice line = slice_cut_line(&message);

		if (ascii_only(line))
			buf_add_slice(out, line);
		else if (slice_has_prefix(line, SLICE_LIT("Auto-Submitted:")))
			add_owner_line(line, out);
		else
			add_mailbox_line(line, out);
		buf_add_str(out, "\r\n");
	}
	buf_add_slice(out, message);
}
