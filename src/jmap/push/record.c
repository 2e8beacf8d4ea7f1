/*
 * Stored push subscriptions (record.h).
 */
#include "jmap/push/record.h"

#include "base/text/base64.h"
#include "jmap/message/dates.h"

json_t *jmap_push_record(struct slice name, struct slice value)
{
	uint64_t number;

	if (!jmap_number_of(JMAP_PUSH_LETTER, name, &number))
		return NULL;
	return json_loadb((const char *)value.data, value.len, 0, NULL);
}

int64_t jmap_push_expiry_s(const json_t *record)
{
	int64_t expiry_s;

	return jmap_utc_date_parse(
		       jmap_slice(json_object_get(record, "expires")),
		       &expiry_s)
		       ? expiry_s
		       : 0;
}

bool jmap_push_is_verified(const json_t *record)
{
	return json_is_string(json_object_get(record, "verificationCode"));
}

bool jmap_push_wants(const json_t *record, const char *type)
{
	const json_t *types = json_object_get(record, "types"), *name;

	JMAP_EACH (types, i, name)
		if (slice_eq(jmap_slice(name), slice_str(type)))
			return true;
	return !json_is_array(types);
}

bool jmap_push_key(const json_t *record, const char *name, struct buf *out)
{
	struct slice given = jmap_slice(
		json_object_get(json_object_get(record, "keys"), name));
	struct buf text = { 0 };
	bool ok = given.len > 0;

	for (size_t i = 0; i < given.len; i++) {
		uint8_t c = given.data[i];

		ok &= c != '+' && c != '/';
		if (c == '-' || c == '_')
			c = c == '-' ? '+' : '/';
		buf_add_octet(&text, c);
	}
	while (text.len % 4 != 0)
		buf_add_octet(&text, '=');
	ok = ok && !base64_decode(buf_slice(&text), out);
	secret_fini(&text);
	return ok;
}
