/*
 * Patches (RFC 8620 section 5.3), and the comparison of objects (set.h).
 */
#include "jmap/request.h"
#include "jmap/standard/get.h"
#include "jmap/standard/set.h"

bool jmap_patch_is_disjoint(json_t *patch)
{
	const char *key;
	json_t *value;

	JMAP_EACH_MEMBER (patch, key, value) {
		size_t depth = 0;

		for (const char *at = strchr(key, '/'); at;
		     at = strchr(at + 1, '/'))
			if (++depth > JMAP_DEPTH_MAX ||
			    json_object_getn(patch, key, (size_t)(at - key)))
				return false;
	}
	return true;
}

static bool apply_one(struct jmap_job *job, json_t *object, const char *key,
		      json_t *value)
{
	struct slice pointer = slice_str(key);
	const char *token;

	for (;;) {
		bool is_last = !slice_has(pointer, '/');

		if (!json_is_object(object) ||
		    !jmap_pointer_next(&pointer, &job->arena, &token))
			return false;
		if (is_last)
			break;
		object = json_object_get(object, token);
	}
	if (json_is_null(value))
		json_object_del(object, token);
	else
		json_object_set(object, token, value);
	return true;
}

static bool apply_patch(struct jmap_job *job, json_t *object)
{
	const struct jmap_item *item = job->set->item;
	const char *key;
	json_t *value;

	if (item->verb == JMAP_CREATE) {
		JMAP_EACH_MEMBER (item->value, key, value)
			if (!json_is_null(value))
				json_object_set(object, key, value);
		return true;
	}
	if (!jmap_patch_is_disjoint(item->value))
		return false;
	JMAP_EACH_MEMBER (item->value, key, value)
		if (!apply_one(job, object, key, value))
			return false;
	return true;
}

static bool is_same(const json_t *a, const json_t *b, const char *name)
{
	const json_t *left = jmap_member(a, name),
		     *right = jmap_member(b, name);

	return left == right || json_equal(left, right);
}

json_t *jmap_set_apply(struct jmap_job *job, json_t *base, const char *settable)
{
	json_t *object =
		jmap_hold(job, base ? json_deep_copy(base) : json_object());
	json_t *invalid, *value;
	const char *name;

	if (!apply_patch(job, object)) {
		jmap_set_refuse(job, jmap_set_error("invalidPatch", NULL));
		return NULL;
	}
	invalid = json_array();
	JMAP_EACH_MEMBER (object, name, value)
		if (!jmap_is_among(settable, name) &&
		    !is_same(base, object, name))
			json_array_append_new(invalid, json_string(name));
	JMAP_EACH_MEMBER (base, name, value)
		if (!jmap_is_among(settable, name) && !json_is_null(value) &&
		    !json_object_get(object, name))
			json_array_append_new(invalid, json_string(name));
	if (json_array_size(invalid) > 0) {
		jmap_set_refuse(job, jmap_invalid_list(invalid));
		return NULL;
	}
	json_decref(invalid);
	return object;
}

json_t *jmap_differences(const json_t *expected, json_t *actual,
			 bool absent_is_null)
{
	json_t *differences = json_object(), *value;
	const char *name;

	JMAP_EACH_MEMBER (actual, name, value)
		if (absent_is_null
			    ? !is_same(expected, actual, name)
			    : !json_equal(json_object_get(expected, name),
					  value))
			json_object_set(differences, name, value);
	if (json_object_size(differences) > 0)
		return differences;
	json_decref(differences);
	return NULL;
}
