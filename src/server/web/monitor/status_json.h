/*
 * Reads the result of `murderctl status --json`. A missing object or key reads
 * as empty, 0 or false.
 */
#ifndef SERVER_MONITOR_STATUS_JSON_H
#define SERVER_MONITOR_STATUS_JSON_H

#include "server/core/json/json_fields.h"

/* An item of the array under `key`; NULL after the last. */
static inline const json_t *status_item(const json_t *object, const char *key,
					size_t index)
{
	return json_array_get(json_object_get(object, key), index);
}

#endif
