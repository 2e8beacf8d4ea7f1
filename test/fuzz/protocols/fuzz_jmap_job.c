/*
 * JMAP requests and URLs on a port in memory, which checks that the response is
 * JSON. The first byte chooses a request that fails ("0": none), and the second
 * its error.
 */
#include "../../unit/jmap/fake_port.h"
#include "jmap/ids.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
size_t LLVMFuzzerMutate(uint8_t *data, size_t size, size_t max_size);
size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size,
			       unsigned seed);

/* ---- changed bytes are seldom JSON, so most mutations change a value ---- */

static unsigned draw(uint64_t *state, size_t count)
{
	*state = *state * 6364136223846793005u + 1442695040888963407u;
	return (unsigned)((*state >> 33) % count);
}

/* Appends [container, key or index] for each value within `value`. */
static void list_places(json_t *value, json_t *places)
{
	const char *key;
	json_t *inner;

	JMAP_EACH_MEMBER (value, key, inner) {
		json_array_append_new(places, json_pack("[Os]", value, key));
		list_places(inner, places);
	}
	JMAP_EACH (value, i, inner) {
		json_array_append_new(places, json_pack("[Oi]", value, (int)i));
		list_places(inner, places);
	}
}

static json_t *new_value(const json_t *place, uint64_t *state)
{
	static const char *const odd[] = {
		"null",    "true",        "false",
		"0",       "-1",          "9007199254740991",
		"1.5",     "\"\"",        "\"#a\"",
		"[]",      "{}",          "[null]",
		"[{}]",    "[\"\"]",      "\"M3\"",
		"\"e-1\"", "{\"\":null}",
	};
	const json_t *in = json_array_get(place, 0);
	const json_t *at = json_array_get(place, 1);

	if (draw(state, 2))
		return json_loads(odd[draw(state, ARRAY_LEN(odd))],
				  JSON_DECODE_ANY, NULL);
	return json_deep_copy(
		json_is_string(at)
			? json_object_get(in, json_string_value(at))
			: json_array_get(in, (size_t)json_integer_value(at)));
}

static void change_value(const json_t *places, uint64_t *state)
{
	size_t count = json_array_size(places);
	const json_t *to = json_array_get(places, draw(state, count));
	const json_t *from = json_array_get(places, draw(state, count));
	json_t *in = json_array_get(to, 0), *at = json_array_get(to, 1);
	const char *other_key = json_string_value(json_array_get(from, 1));
	unsigned how = draw(state, 6); /* 0 deletes, 1 adds, others replace */

	if (json_is_array(in)) {
		size_t index = (size_t)json_integer_value(at);
		json_t *value = how == 0 ? NULL : new_value(from, state);

		if (how != 1)
			json_array_remove(in, index);
		json_array_insert_new(in, index, value);
	} else if (how == 0) {
		json_object_del(in, json_string_value(at));
	} else {
		json_object_set_new(in,
				    how == 1 && other_key
					    ? other_key
					    : json_string_value(at),
				    new_value(from, state));
	}
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size,
			       unsigned seed)
{
	json_t *root =
		size > 2 ? json_loadb((const char *)data + 2, size - 2, 0, NULL)
			 : NULL;
	json_t *places = json_array();
	uint64_t state = seed;

	list_places(root, places);
	if (json_array_size(places) == 0 || draw(&state, 4) == 0) {
		size = LLVMFuzzerMutate(data, size, max_size);
	} else {
		change_value(places, &state);
		size = 2 + json_dumpb(root, (char *)data + 2, max_size - 2,
				      JSON_COMPACT);
		data[0] = (uint8_t)('0' +
				    (draw(&state, 4) ? 0 : draw(&state, 16)));
		data[1] = (uint8_t)draw(&state, ERR_EXPIRED);
	}
	json_decref(places);
	json_decref(root);
	return size <= max_size ? size : 2;
}

/* ---- the target ---- */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fake_port port;

	if (size < 2)
		return 0;
	fake_port_init(&port);
	port.fail_at = (uint8_t)(data[0] - '0');
	port.failure = (enum err)(1 + data[1] % ERR_EXPIRED);
	fake_port_run(&port, slice_of(data + 2, size - 2));
	fake_port_fini(&port);
	return 0;
}
