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
