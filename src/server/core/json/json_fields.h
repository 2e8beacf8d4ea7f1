/*
 * Reading and building the JSON of admin requests and results, for murderd and
 * murderctl. A getter gives 0 or nothing for a value of another type.
 */
#ifndef SERVER_CORE_JSON_JSON_FIELDS_H
#define SERVER_CORE_JSON_JSON_FIELDS_H

#include <jansson.h>
#include <stdbool.h>

#include "base/buf.h"
#include "node/core/admin_string.h"

/* ---- reading ---- */

#define FIELD_EACH(array, item)    \
	for (size_t item##_at = 0; \
	     ((item) = json_array_get((array), item##_at)); item##_at++)

/* `it` is for json_object_iter_key and json_object_iter_value. */
#define FIELD_EACH_KEY(object, it)                              \
	for (void *it = json_object_iter(object); (it) != NULL; \
	     (it) = json_object_iter_next((object), (it)))

static inline uint64_t field_number(const json_t *object, const char *key)
{
	return (uint64_t)json_integer_value(json_object_get(object, key));
}

static inline bool field_flag(const json_t *object, const char *key)
{
	return json_is_true(json_object_get(object, key));
}

/* The number of items of an array. */
static inline size_t field_length(const json_t *object, const char *key)
{
	return json_array_size(json_object_get(object, key));
}

/* The bytes of a string, borrowed; SLICE_NONE for any other value. */
static inline struct slice field_slice(const json_t *value)
{
	return slice_of(json_string_value(value), json_string_length(value));
}

/* A string, borrowed. */
const char *field_string(const json_t *object, const char *key);

/* Is it this string? */
bool field_is(const json_t *object, const char *key, const char *text);

/* NULL: malformed. */
json_t *field_parse(struct slice text);

/* ---- building ---- */

/*
 * The JSON value for a bool, an integer, a string or a slice. A json_t is taken
 * over. A plain int does not compile, because a comparison has that type and
 * would become a number: wrap it in json_boolean or json_integer.
 */
/* clang-format off */
#define FIELD_VALUE(value)                                               \
	_Generic((value),                                                \
		bool: field_of_flag,                                     \
		unsigned char: field_of_number,                          \
		unsigned short: field_of_number,                         \
		unsigned: field_of_number,                               \
		unsigned long: field_of_number,                          \
		unsigned long long: field_of_number,                     \
		long: json_integer,                                      \
		long long: json_integer,                                 \
		char *: field_of_string,                                 \
		const char *: field_of_string,                           \
		struct slice: admin_string,                              \
		json_t *: field_of_json)(value)
/* clang-format on */

/* A NULL pointer as the value sets nothing. */
#define field_set(object, key, value) \
	json_object_set_new(object, key, FIELD_VALUE(value))

/* Sets the key to true if `flag` is, and otherwise leaves it out. */
void field_mark(json_t *object, const char *key, bool flag);

#define field_append(array, value) \
	json_array_append_new(array, FIELD_VALUE(value))

/*
 * A new object of up to 12 keys, each followed by its value, which is as for
 * field_set: FIELDS("name", user.name, "enabled", user.enabled).
 */
#define FIELDS(...)                                                          \
	fields_new((const struct field_pair[]){ FIELDS_PICK(                 \
		__VA_ARGS__, 12, _, 11, _, 10, _, 9, _, 8, _, 7, _, 6, _, 5, \
		_, 4, _, 3, _, 2, _, 1, _)(__VA_ARGS__){ NULL, NULL } })

/* Appends the compact text of a value. */
void field_dump(const json_t *value, struct buf *out);

/* ---- for those macros ---- */

struct field_pair {
	const char *key; /* NULL ends the list */
	json_t *value;
};

json_t *fields_new(const struct field_pair *pairs);
json_t *field_of_flag(bool flag);
json_t *field_of_string(const char *text);
json_t *field_of_json(json_t *value);

/* Numbers above INT64_MAX are stored in two's complement. */
json_t *field_of_number(uint64_t number);

#define FIELDS_PICK(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, \
		    t, u, v, w, x, count, ...)                               \
	FIELDS_##count
#define FIELDS_1(key, value) { key, FIELD_VALUE(value) },
#define FIELDS_2(key, value, ...) FIELDS_1(key, value) FIELDS_1(__VA_ARGS__)
#define FIELDS_3(key, value, ...) FIELDS_1(key, value) FIELDS_2(__VA_ARGS__)
#define FIELDS_4(key, value, ...) FIELDS_1(key, value) FIELDS_3(__VA_ARGS__)
#define FIELDS_5(key, value, ...) FIELDS_1(key, value) FIELDS_4(__VA_ARGS__)
#define FIELDS_6(key, value, ...) FIELDS_1(key, value) FIELDS_5(__VA_ARGS__)
#define FIELDS_7(key, value, ...) FIELDS_1(key, value) FIELDS_6(__VA_ARGS__)
#define FIELDS_8(key, value, ...) FIELDS_1(key, value) FIELDS_7(__VA_ARGS__)
#define FIELDS_9(key, value, ...) FIELDS_1(key, value) FIELDS_8(__VA_ARGS__)
#define FIELDS_10(key, value, ...) FIELDS_1(key, value) FIELDS_9(__VA_ARGS__)
#define FIELDS_11(key, value, ...) FIELDS_1(key, value) FIELDS_10(__VA_ARGS__)
#define FIELDS_12(key, value, ...) FIELDS_1(key, value) FIELDS_11(__VA_ARGS__)

#endif
