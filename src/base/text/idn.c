/*
 * Converts domains label by label with Punycode (RFC 3492). The result is only
 * used to look up names, so IDNA's rules on permitted characters do not apply.
 * The codec is that of GNU Libidn. Libidn2 has no public one without those
 * rules, and would refuse or change names that are stored.
 */
#include "base/text/idn.h"

#include <punycode.h>
#include <stdint.h>
#include <string.h>

#include "base/attr.h"
#include "base/text/letter_case.h"
#include "base/text/unicode.h"

#define ACE_PREFIX "xn--"
#define CODE_POINT_MAX 0x10ffff

static bool add_ascii_label(struct slice text, struct buf *out)
{
	/* Each code point takes at least one byte of the ASCII form. */
	uint32_t points[IDN_LABEL_MAX];
	char ascii[IDN_LABEL_MAX];
	size_t len = IDN_LABEL_MAX - strlen(ACE_PREFIX);
	size_t count = 0;

	if (ascii_only(text)) {
		buf_add_slice(out, text);
		return true;
	}
	while (text.len > 0 && count < ARRAY_LEN(points))
		text = slice_from(text, utf8_decode(text, &points[count++]));
	if (punycode_encode(count, points, NULL, &len, ascii) !=
	    PUNYCODE_SUCCESS)
		return false;
	buf_add_str(out, ACE_PREFIX);
	buf_add(out, ascii, len);
	return true;
}

/*
 * A label has one ASCII form. The decoder also accepts "xn--example-" for
 * "example", and punctuation in place of digits.
 */
static bool encodes_as(struct slice label, struct slice ascii)
{
	struct buf encoded = { 0 };
	bool same = add_ascii_label(label, &encoded) &&
		    slice_eq(buf_slice(&encoded), ascii);

	buf_fini(&encoded);
	return same;
}

static bool add_unicode_label(struct slice text, struct buf *out)
{
	struct slice ascii = slice_from(text, strlen(ACE_PREFIX));
	uint32_t points[IDN_LABEL_MAX];
	size_t count = ARRAY_LEN(points);
	size_t start = out->len;

	if (!slice_has_prefix(text, SLICE_LIT(ACE_PREFIX))) {
		buf_add_slice(out, text);
		return true;
	}
	if (text.len > IDN_LABEL_MAX ||
	    punycode_decode(ascii.len, (const char *)ascii.data, &count, points,
			    NULL) != PUNYCODE_SUCCESS)
		return false;
	for (size_t i = 0; i < count; i++) {
		if (points[i] > CODE_POINT_MAX ||
		    (points[i] >= 0xd800 && points[i] <= 0xdfff))
			return false;
		utf8_add(points[i], out);
	}
	return encodes_as(slice_from(buf_slice(out), start), text);
}

/* Lower case and NFC. Folding would change a final sigma, which IDNA keeps. */
static bool normalize(struct slice domain, struct buf *out)
{
	struct buf lower = { 0 };
	bool valid = utf8_valid(domain);

	while (valid && domain.len > 0) {
		uint32_t c;
		struct slice letter =
			slice_first(domain, utf8_decode(domain, &c));

		if (letter_case_is_lower(letter))
			buf_add_slice(&lower, letter);
		else
			letter_case_fold(letter, &lower);
		domain = slice_from(domain, letter.len);
	}
	valid = valid && unicode_nfc(buf_slice(&lower), out) == ERR_NONE;
	buf_fini(&lower);
	return valid;
}

static bool convert(struct slice domain, struct buf *out)
{
	struct buf normal = { 0 };
	size_t start = out->len;
	bool converted = normalize(domain, &normal);
	struct slice rest = buf_slice(&normal);
	bool was_ascii = ascii_only(rest);

	while (converted && rest.len > 0) {
		bool last = !slice_has(rest, '.');
		struct slice label = slice_cut(&rest, '.');

		converted = was_ascii ? add_unicode_label(label, out)
				      : add_ascii_label(label, out);
		if (!last)
			buf_add_octet(out, '.');
	}
	converted = converted &&
		    ascii_only(slice_from(buf_slice(out), start)) != was_ascii;
	if (!converted)
		out->len = start;
	buf_fini(&normal);
	return converted;
}

bool idn_is_plain(struct slice domain)
{
	if (!ascii_only(domain))
		return false;
	while (domain.len > 0)
		if (slice_has_prefix_nocase(slice_cut(&domain, '.'),
					    SLICE_LIT(ACE_PREFIX)))
			return false;
	return true;
}

bool idn_add_other_form(struct slice domain, struct buf *out)
{
	return !idn_is_plain(domain) && convert(domain, out);
}

void idn_forms_init(struct idn_forms *forms, struct slice domain)
{
	*forms = (struct idn_forms){ .at = { domain }, .count = 1 };
	for (size_t i = 0; i < ARRAY_LEN(forms->text); i++) {
		if (!idn_add_other_form(forms->at[i], &forms->text[i]) ||
		    letter_case_eq(buf_slice(&forms->text[i]), domain))
			break;
		forms->at[forms->count++] = buf_slice(&forms->text[i]);
	}
}

void idn_forms_fini(struct idn_forms *forms)
{
	for (size_t i = 0; i < ARRAY_LEN(forms->text); i++)
		buf_fini(&forms->text[i]);
}

/* The Unicode form, as only there does folding unite the two sigmas. */
void idn_add_key(struct slice domain, struct buf *out)
{
	struct idn_forms forms;
	size_t last;

	idn_forms_init(&forms, domain);
	last = forms.count - 1;
	letter_case_fold(forms.at[ascii_only(forms.at[last]) ? 0 : last], out);
	idn_forms_fini(&forms);
}

bool idn_eq(struct slice a, struct slice b)
{
	struct buf keys = { 0 };
	size_t len;
	bool same = letter_case_eq(a, b);

	if (same || idn_is_plain(a) || idn_is_plain(b))
		return same;
	idn_add_key(a, &keys);
	len = keys.len;
	idn_add_key(b, &keys);
	same = slice_eq(slice_first(buf_slice(&keys), len),
			slice_from(buf_slice(&keys), len));
	buf_fini(&keys);
	return same;
}
