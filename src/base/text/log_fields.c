/*
 * Reads a line of log_event.h back (log_fields.h).
 */
#include "base/text/log_fields.h"

#include "base/text/ascii.h"

#define KEY_MAX 64
#define ESCAPE_LEN 4 /* "\xNN" */

/* Writes at `*used` of `bytes`. A value is never longer than its text. */
static bool unescape(struct slice *value, uint8_t *bytes, size_t *used)
{
	struct slice rest = *value;
	size_t start = *used;

	while (rest.len > 0) {
		size_t len = 1;
		int byte = rest.data[0];

		if (byte == '\\') {
			if (rest.len < ESCAPE_LEN || rest.data[1] != 'x' ||
			    ascii_hex_value(rest.data[2]) < 0 ||
			    ascii_hex_value(rest.data[3]) < 0)
				return false;
			byte = ascii_hex_value(rest.data[2]) * 16 +
			       ascii_hex_value(rest.data[3]);
			len = ESCAPE_LEN;
		}
		bytes[(*used)++] = (uint8_t)byte;
		rest = slice_from(rest, len);
	}
	*value = slice_of(bytes + start, *used - start);
	return true;
}

bool log_fields_read(struct slice line, struct log_fields *fields_r)
{
	size_t used = 0;

	fields_r->count = 0;
	if (line.len > LOG_EVENT_MAX ||
	    !slice_has_prefix(line, SLICE_LIT("event=")))
		return false;
	while (line.len > 0) {
		struct log_field field;

		if (fields_r->count == LOG_FIELDS_MAX)
			return false;
		field.key = slice_cut(&line, '=');
		if (field.key.len == 0 || field.key.len > KEY_MAX ||
		    !ascii_is_word(field.key, "\"\\"))
			return false;
		if (!slice_cut_start(&line, '"')) {
			field.value = slice_cut(&line, ' ');
		} else {
			field.value = slice_cut(&line, '"');
			if ((line.len > 0 && !slice_cut_start(&line, ' ')) ||
			    (slice_has(field.value, '\\') &&
			     !unescape(&field.value, fields_r->bytes, &used)))
				return false;
		}
		fields_r->at[fields_r->count++] = field;
	}
	return true;
}

struct slice log_fields_get(const struct log_fields *fields, const char *key)
{
	struct slice wanted = slice_str(key);

	for (size_t i = 0; i < fields->count; i++)
		if (slice_eq(fields->at[i].key, wanted))
			return fields->at[i].value;
	return SLICE_NONE;
}

void log_fields_write(const struct log_fields *fields,
		      struct log_event *event_r)
{
	event_r->len = 0;
	event_r->text[0] = '\0';
	for (size_t i = 0; i < fields->count; i++) {
		const struct log_field *field = &fields->at[i];
		char key[KEY_MAX + 1] = { 0 };

		if (field->key.len == 0)
			continue;
		memcpy(key, field->key.data, field->key.len);
		log_event_text(event_r, key, field->value);
	}
}
