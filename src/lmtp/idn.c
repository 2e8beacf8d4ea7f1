/*
 * Converts domains label by label with Punycode (RFC 3492). The result is only
 * used to look up names, so IDNA's rules on permitted characters do not apply.
 */
#include "lmtp/idn.h"

#include <stdint.h>
#include <string.h>

#include "base/letter_case.h"
#include "base/unicode.h"

#define ACE_PREFIX "xn--"
#define DIGITS "abcdefghijklmnopqrstuvwxyz0123456789"
#define CODE_POINT_MAX 0x10ffff

/* The parameters of RFC 3492 section 5. */
#define BASE 36
#define TMIN 1
#define TMAX 26
#define SKEW 38
#define DAMP 700
#define INITIAL_BIAS 72
#define INITIAL_N 0x80

/* Larger than any delta of a label; keeps the arithmetic within 64 bits. */
#define DELTA_MAX UINT32_MAX

/* Each code point takes at least one byte of the ASCII form. */
struct label {
	uint32_t points[IDN_LABEL_MAX];
	size_t count;
};

static uint64_t threshold(uint64_t k, uint64_t bias)
{
	if (k <= bias)
		return TMIN;
	return k >= bias + TMAX ? TMAX : k - bias;
}

static uint64_t adapt(uint64_t delta, size_t count, bool first)
{
	uint64_t k = 0;

	delta /= first ? DAMP : 2;
	delta += delta / count;
	for (; delta > (BASE - TMIN) * TMAX / 2; k += BASE)
		delta /= BASE - TMIN;
	return k + (BASE - TMIN + 1) * delta / (delta + SKEW);
}

/* ---- to ASCII ---- */

static void add_delta(uint64_t delta, uint64_t bias, struct buf *out)
{
	for (uint64_t k = BASE; delta >= threshold(k, bias); k += BASE) {
		uint64_t t = threshold(k, bias);

		buf_add(out, &DIGITS[t + (delta - t) % (BASE - t)], 1);
		delta = (delta - t) / (BASE - t);
	}
	buf_add(out, &DIGITS[delta], 1);
}

static uint32_t lowest_from(const struct label *label, uint32_t from)
{
	uint32_t lowest = UINT32_MAX;

	for (size_t i = 0; i < label->count; i++)
		if (label->points[i] >= from && label->points[i] < lowest)
			lowest = label->points[i];
	return lowest;
}

static void encode(const struct label *label, struct buf *out)
{
	uint64_t bias = INITIAL_BIAS;
	uint64_t delta = 0;
	size_t basic = 0;
	size_t done;

	for (size_t i = 0; i < label->count; i++) {
		if (label->points[i] < INITIAL_N) {
			buf_add_octet(out, (uint8_t)label->points[i]);
			basic++;
		}
	}
	if (basic > 0)
		buf_add_octet(out, '-');
	done = basic;
	for (uint32_t n = INITIAL_N; done < label->count; n++, delta++) {
		uint32_t next = lowest_from(label, n);

		delta += (uint64_t)(next - n) * (done + 1);
		n = next;
		for (size_t i = 0; i < label->count; i++) {
			if (label->points[i] < n)
				delta++;
			if (label->points[i] != n)
				continue;
			add_delta(delta, bias, out);
			bias = adapt(delta, done + 1, done == basic);
			delta = 0;
			done++;
		}
	}
}

static bool add_ascii_label(struct slice text, struct buf *out)
{
	struct label label = { .count = 0 };
	size_t start = out->len;

	if (ascii_only(text)) {
		buf_add_slice(out, text);
		return true;
	}
	while (text.len > 0 && label.count < IDN_LABEL_MAX)
		text = slice_from(
			text, utf8_decode(text, &label.points[label.count++]));
	buf_add_str(out, ACE_PREFIX);
	encode(&label, out);
	return out->len - start <= IDN_LABEL_MAX;
}

/* ---- to Unicode ---- */

static bool take_delta(struct slice *in, uint64_t bias, uint64_t *delta_r)
{
	uint64_t weight = 1;

	*delta_r = 0;
	for (uint64_t k = BASE; in->len > 0 && weight <= DELTA_MAX; k += BASE) {
		uint64_t digit = slice_find(SLICE_LIT(DIGITS), in->data[0]);

		if (digit == BASE)
			return false;
		*in = slice_from(*in, 1);
		*delta_r += digit * weight;
		if (digit < threshold(k, bias))
			return true;
		weight *= BASE - threshold(k, bias);
	}
	return false;
}

/* `in` is ASCII in lower case, without the prefix and shorter than a label. */
static bool decode(struct slice in, struct label *label)
{
	uint64_t bias = INITIAL_BIAS;
	uint64_t n = INITIAL_N;
	uint64_t at = 0;
	size_t basic = 0;

	for (size_t i = 0; i < in.len; i++)
		if (in.data[i] == '-')
			basic = i;
	for (label->count = 0; label->count < basic; label->count++)
		label->points[label->count] = in.data[label->count];
	in = slice_from(in, basic > 0 ? basic + 1 : 0);
	while (in.len > 0) {
		size_t count = label->count + 1;
		uint64_t delta;

		if (!take_delta(&in, bias, &delta))
			return false;
		bias = adapt(delta, count, label->count == basic);
		n += (at + delta) / count;
		at = (at + delta) % count;
		if (n > CODE_POINT_MAX || (n >= 0xd800 && n <= 0xdfff))
			return false;
		memmove(&label->points[at + 1], &label->points[at],
			(label->count - at) * sizeof(label->points[0]));
		label->points[at++] = (uint32_t)n;
		label->count = count;
	}
	/* "xn--example-" is no other name for "example". */
	return label->count > basic;
}

static bool add_unicode_label(struct slice text, struct buf *out)
{
	struct label label = { .count = 0 };

	if (!slice_has_prefix(text, SLICE_LIT(ACE_PREFIX))) {
		buf_add_slice(out, text);
		return true;
	}
	if (text.len > IDN_LABEL_MAX ||
	    !decode(slice_from(text, strlen(ACE_PREFIX)), &label))
		return false;
	for (size_t i = 0; i < label.count; i++)
		utf8_add(label.points[i], out);
	return true;
}

/* ---- domains ---- */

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

bool idn_add_other_form(struct slice domain, struct buf *out)
{
	struct buf normal = { 0 };
	size_t start = out->len;
	bool converted = normalize(domain, &normal);
	struct slice rest = buf_slice(&normal);
	bool was_ascii = ascii_only(rest);

	while (converted && rest.len > 0) {
		bool last = slice_find(rest, '.') == rest.len;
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
