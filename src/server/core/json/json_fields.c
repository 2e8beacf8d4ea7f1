/*
 * The JSON of admin requests and results (json_fields.h).
 */
#include "server/core/json/json_fields.h"

#include <string.h>

#include "base/panic.h"

const char *field_string(const json_t *object, const char *key)
{
	const char *text = json_string_value(json_object_get(object, key));

	return text ? text : "";
}

bool field_is(const json_t *object, const char *key, const char *text)
{
	return strcmp(field_string(object, key), text) == 0;
}

json_t *field_parse(struct slice text)
{
	if (text.len == 0)
		return NULL;
	return json_loadb((const char *)text.data, text.len,
			  JSON_REJECT_DUPLICATES, NULL);
}

void field_dump(const json_t *value, struct buf *out)
{
	MUST(json_dump_callback(value, buf_add_piece, out, JSON_COMPACT) == 0);
}

void field_mark(json_t *object, const char *key, bool flag)
{
	if (flag)
		json_object_set_new(object, key, json_true());
}

json_t *fields_new(const struct field_pair *pairs)
{
	json_t *object = json_object();

	for (; pairs->key; pairs++)
		json_object_set_new(object, pairs->key, pairs->value);
	return object;
}

json_t *field_of_flag(bool flag)
{
	return json_boolean(flag);
}

json_t *field_of_string(const char *text)
{
	return text ? admin_string(slice_str(text)) : NULL;
}

json_t *field_of_json(json_t *value)
{
	return value;
}

json_t *field_of_number(uint64_t number)
{
	return json_integer((json_int_t)number);
}
