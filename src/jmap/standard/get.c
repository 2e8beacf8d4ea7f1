/*
 * The standard /get (get.h).
 */
#include "jmap/standard/get.h"

bool jmap_is_among(const char *list, const char *word)
{
	return slice_has_word(slice_str(list), slice_str(word));
}

json_t *jmap_distinct_ids(struct jmap_job *job, const char *name)
{
	json_t *seen = jmap_hold(job, json_object());
	json_t *ids = jmap_hold(job, json_array()), *given;

	JMAP_EACH (jmap_arg(job, name), i, given) {
		json_t *id = jmap_text(jmap_resolve(job, jmap_slice(given)));

		if (!json_object_get(seen, json_string_value(id)))
			json_array_append(ids, id);
		json_object_set(seen, json_string_value(id), json_true());
		json_decref(id);
		if (json_array_size(ids) > JMAP_GET_MAX) {
			jmap_fail(job, "requestTooLarge",
				  "more ids than maxObjectsInGet");
			return NULL;
		}
	}
	return ids;
}

bool jmap_get_check(struct jmap_job *job, const char *known)
{
	json_t *given = jmap_arg(job, "properties"), *name;
	json_t *distinct = jmap_hold(job, json_object());

	JMAP_EACH (given, i, name) {
		if (!jmap_is_among(known, json_string_value(name))) {
			jmap_fail(job, "invalidArguments",
				  arena_printf(&job->arena,
					       "unknown property %.200s",
					       json_string_value(name)));
			return false;
		}
		json_object_set(distinct, json_string_value(name), json_true());
	}
	json_object_set(distinct, "id", json_true());
	if (given)
		json_object_set(job->args, "properties", distinct);
	return true;
}

json_t *jmap_get_select(const struct jmap_job *job, json_t *object)
{
	json_t *wanted = jmap_arg(job, "properties"), *value;
	json_t *selected = json_object();
	const char *name;

	JMAP_EACH_MEMBER (object, name, value)
		if (!wanted || json_object_get(wanted, name))
			json_object_set(selected, name, value);
	return selected;
}

void jmap_get_from(struct jmap_job *job, json_t *objects, const char *known,
		   json_t *state)
{
	json_t *list = json_array(), *missing = json_array(), *ids, *value;
	const char *id;

	if (state)
		jmap_put(job, "state", state);
	jmap_put(job, "list", list);
	jmap_put(job, "notFound", missing);
	if (!jmap_get_check(job, known))
		return;
	ids = jmap_distinct_ids(job, "ids");
	if (!ids)
		return;
	if (!jmap_arg(job, "ids"))
		JMAP_EACH_MEMBER (objects, id, value)
			json_array_append_new(list,
					      jmap_get_select(job, value));
	JMAP_EACH (ids, i, value) {
		json_t *object =
			json_object_get(objects, json_string_value(value));

		if (object)
			json_array_append_new(list,
					      jmap_get_select(job, object));
		else
			json_array_append(missing, value);
	}
	if (jmap_spend(job, job->result))
		jmap_done(job);
}
