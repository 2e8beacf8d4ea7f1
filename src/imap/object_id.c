/*
 * EMAILID and THREADID: writing them, and reading what a client searches for.
 */
#include "imap/object_id.h"

#include "base/text/base64.h"

void imap_email_id_format(const struct sha256 *body, struct buf *out)
{
	buf_add_octet(out, 'M');
	hex_encode(slice_of(body->octets, IMAP_EMAIL_ID_OCTETS), out);
}

static bool is_digit_of(uint8_t octet, unsigned value)
{
	return octet == (uint8_t) "0123456789abcdef"[value];
}

bool imap_email_id_is(struct slice id, const struct sha256 *body)
{
	if (id.len != 1 + 2 * IMAP_EMAIL_ID_OCTETS || id.data[0] != 'M')
		return false;
	for (size_t i = 0; i < IMAP_EMAIL_ID_OCTETS; i++)
		if (!is_digit_of(id.data[1 + 2 * i], body->octets[i] >> 4) ||
		    !is_digit_of(id.data[2 + 2 * i], body->octets[i] & 15))
			return false;
	return true;
}

void imap_thread_id_format(uint64_t thread, struct buf *out)
{
	buf_printf(out, "T%llx", (unsigned long long)thread);
}

bool imap_thread_id_parse(struct slice id, uint64_t *thread_r)
{
	*thread_r = 0;
	if (id.len < 2 || id.len > 1 + 2 * sizeof(*thread_r) ||
	    id.data[0] != 'T' || (id.len > 2 && id.data[1] == '0'))
		return false;
	for (size_t i = 1; i < id.len; i++) {
		unsigned digit = 0;

		while (digit < 16 && !is_digit_of(id.data[i], digit))
			digit++;
		if (digit == 16)
			return false;
		*thread_r = *thread_r << 4 | digit;
	}
	return true;
}
