/*
 * Writes and reads the ids of ids.h.
 */
#include "jmap/ids.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/text/ascii.h"
#include "base/text/unicode.h"
#include "jmap/limits.h"

#define REPLACEMENT 0xfffd

static const char digits[] = "0123456789abcdef";

/* Without leading zeroes. */
static bool hex_number(struct slice text, uint64_t *number_r)
{
	return (text.len < 2 || text.data[0] != '0') &&
	       ascii_hex_number(text, number_r);
}

struct jmap_id jmap_number_id(char letter, uint64_t number)
{
	struct jmap_id id;

	(void)snprintf(id.text, sizeof(id.text), "%c%" PRIx64, letter, number);
	return id;
}

bool jmap_number_of(char letter, struct slice id, uint64_t *number_r)
{
	*number_r = 0;
	return slice_cut_start(&id, (uint8_t)letter) &&
	       hex_number(id, number_r);
}

static void put_bytes(char *to, struct slice bytes)
{
	for (size_t i = 0; i < bytes.len && i < JMAP_EMAIL_ID_SIZE; i++) {
		*to++ = digits[bytes.data[i] >> 4];
		*to++ = digits[bytes.data[i] & 0xf];
	}
	*to = 0;
}

static bool bytes_of(struct slice text, uint8_t id_r[JMAP_EMAIL_ID_SIZE])
{
	if (text.len != 2 * (size_t)JMAP_EMAIL_ID_SIZE)
		return false;
	for (size_t i = 0; i < JMAP_EMAIL_ID_SIZE; i++) {
		uint64_t byte;

		if (!ascii_hex_number(slice_of(text.data + 2 * i, 2), &byte))
			return false;
		id_r[i] = (uint8_t)byte;
	}
	return true;
}

struct jmap_id jmap_email_id(struct slice id)
{
	struct jmap_id made = { "M" };

	put_bytes(made.text + 1, id);
	return made;
}

bool jmap_email_of(struct slice text, uint8_t id_r[JMAP_EMAIL_ID_SIZE])
{
	return slice_cut_start(&text, 'M') && bytes_of(text, id_r);
}

struct jmap_id jmap_blob_id(uint32_t group, struct slice id)
{
	struct jmap_id made = { "G" };

	if (group != 0)
		(void)snprintf(made.text, sizeof(made.text), "U%" PRIx32 "_",
			       group);
	put_bytes(made.text + strlen(made.text), id);
	return made;
}

bool jmap_blob_of(struct slice text, struct jmap_blob_name *name_r)
{
	uint64_t number;

	*name_r = (struct jmap_blob_name){ .group = 0 };
	if (slice_has_suffix(text, SLICE_LIT("-")))
		return false;
	if (slice_cut_start(&text, 'U')) {
		if (!hex_number(slice_cut(&text, '_'), &number) ||
		    number == 0 || number > UINT32_MAX)
			return false;
		name_r->group = (uint32_t)number;
	} else if (!slice_cut_start(&text, 'G')) {
		return false;
	}
	if (!bytes_of(slice_cut(&text, '-'), name_r->id))
		return false;
	while (text.len > 0) {
		if (name_r->depth == JMAP_BLOB_DEPTH_MAX ||
		    text.data[0] == '0' ||
		    !slice_to_u64(slice_cut(&text, '-'), UINT32_MAX, &number))
			return false;
		name_r->parts[name_r->depth++] = (uint32_t)number;
	}
	return true;
}

bool jmap_is_id(struct slice text)
{
	return ascii_is_name(text, "-_") && text.len <= JMAP_ID_MAX;
}

json_t *jmap_state_json(uint64_t epoch, uint64_t number)
{
	return json_sprintf("%" PRIx64 "-%" PRIx64, epoch, number);
}

bool jmap_state_of(struct slice text, uint64_t epoch, uint64_t *number_r)
{
	return hex_number(slice_cut(&text, '-'), number_r) &&
	       *number_r == epoch && hex_number(text, number_r);
}

json_t *jmap_text(struct slice text)
{
	struct buf clean = { 0 };
	json_t *string;

	while (text.len > 0) {
		uint32_t c = 0;
		size_t len = utf8_decode(text, &c);

		utf8_add(len > 0 && c != 0 ? c : REPLACEMENT, &clean);
		text = slice_from(text, len > 0 ? len : 1);
	}
	string = json_string_nocheck(buf_cstr(&clean));
	buf_fini(&clean);
	return string;
}
