/*
 * Bytes as a JSON string.
 */
#include "node/core/admin_string.h"

json_t *admin_string(struct slice text)
{
	json_t *string =
		text.len ? json_stringn((const char *)text.data, text.len)
			 : json_string("");

	return string ? string : json_string("\xef\xbf\xbd");
}

json_t *admin_strings(struct slice text, uint8_t separator)
{
	json_t *array = json_array();

	while (text.len > 0)
		json_array_append_new(
			array, admin_string(slice_cut(&text, separator)));
	return array;
}
