/*
 * JSON values as a backup stores them (fields.h).
 */
#include "server/admin/backup/fields.h"

#include <inttypes.h>

#include "base/text/base64.h"

const char *const backup_flag_names[BACKUP_FLAGS] = {
	"\\Seen", "\\Answered", "\\Flagged", "\\Deleted", "\\Draft",
};

unsigned backup_flag_number(struct slice name)
{
	unsigned n = 0;

	while (n < BACKUP_FLAGS &&
	       !slice_eq(name, slice_str(backup_flag_names[n])))
		n++;
	return n;
}

/* Takes over the text, which is ASCII. */
static json_t *take_string(struct buf *text)
{
	json_t *value = json_string_nocheck(buf_cstr(text));

	buf_fini(text);
	return value;
}

json_t *field_of_hex(struct slice bytes)
{
	struct buf hex = { 0 };

	hex_encode(bytes, &hex);
	return take_string(&hex);
}

bool field_lists(const json_t *object, const char *key, const char *text)
{
	const json_t *item;

	FIELD_EACH (json_object_get(object, key), item)
		if (json_is_string(item) &&
		    strcmp(json_string_value(item), text) == 0)
			return true;
	return false;
}

struct id_key id_key_of(uint64_t id)
{
	struct id_key key;

	(void)snprintf(key.text, sizeof(key.text), "%" PRIu64, id);
	return key;
}

json_t *field_of_text(struct slice text)
{
	json_t *value = NULL;

	if (text.len == 0)
		return json_string("");
	if (slice_find(text, '\0') == text.len)
		value = json_stringn((const char *)text.data, text.len);
	return value ? value : FIELDS("hex", field_of_hex(text));
}

void field_set_text(json_t *object, const char *key, struct slice text)
{
	field_set(object, key, field_of_text(text));
}

struct slice field_to_text(const json_t *value, struct arena *arena)
{
	struct slice text = SLICE_NONE;
	struct buf bytes = { 0 };

	if (json_is_string(value))
		return field_slice(value);
	if (!hex_decode(slice_str(field_string(value, "hex")), &bytes) &&
	    bytes.len > 0)
		text = arena_slice(arena, buf_slice(&bytes));
	buf_fini(&bytes);
	return text;
}

struct slice field_text(const json_t *object, const char *key,
			struct arena *arena)
{
	return field_to_text(json_object_get(object, key), arena);
}

json_t *field_of_hash(const struct sha256 *hash)
{
	return field_of_hex(sha256_slice(hash));
}

bool field_to_hash(const json_t *value, struct sha256 *hash_r)
{
	struct buf bytes = { 0 };
	bool good = json_is_string(value) &&
		    !hex_decode(field_slice(value), &bytes) &&
		    bytes.len == SHA256_SIZE;

	*hash_r = (struct sha256){ 0 };
	if (good)
		memcpy(hash_r->octets, bytes.data, SHA256_SIZE);
	buf_fini(&bytes);
	return good;
}

json_t *field_of_uids(const struct uidset *uids)
{
	struct buf text = { 0 };

	uidset_format(uids, &text);
	return take_string(&text);
}

bool field_to_uids(const json_t *value, struct uidset *uids_r)
{
	uidset_clear(uids_r);
	if (json_string_length(value) == 0)
		return !value || json_is_string(value);
	return !uidset_parse(uids_r, field_slice(value), BACKUP_STATE_MAX);
}
