/*
 * Reads the result of `murderctl status --json`. A missing object or key reads
 * as empty, 0 or false.
 */
#ifndef SERVER_MONITOR_STATUS_JSON_H
#define SERVER_MONITOR_STATUS_JSON_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

static inline const char *status_text(const json_t *object, const char *key)
{
	const char *text = json_string_value(json_object_get(object, key));

	return text ? text : "";
}

static inline uint64_t status_number(const json_t *object, const char *key)
{
	return (uint64_t)json_integer_value(json_object_get(object, key));
}

static inline bool status_flag(const json_t *object, const char *key)
{
	return json_is_true(json_object_get(object, key));
}

/* An item of the array under `key`; NULL after the last. */
static inline const json_t *status_item(const json_t *object, const char *key,
					size_t index)
{
	return json_array_get(json_object_get(object, key), index);
}

#endif
