/*
 * The responses of /query and /queryChanges (query.h).
 */
#include "jmap/standard/query.h"

#include <stdio.h>
#include <stdlib.h>

#include "jmap/standard/changes.h"

/* ---- results ---- */

static struct jmap_id id_in_array(const struct jmap_results *results,
				  size_t index)
{
	struct jmap_id id;

	(void)snprintf(id.text, sizeof(id.text), "%s",
		       json_string_value(json_array_get(results->list, index)));
	return id;
}

struct jmap_results jmap_results_of(const json_t *ids)
{
	return (struct jmap_results){ json_array_size(ids),
				      json_array_size(ids), id_in_array, ids };
}

/* Twake Mail hands all ids of a query without a limit to a /get. */
size_t jmap_query_limit(const struct jmap_job *job)
{
	const json_t *given = jmap_arg(job, "limit");

	if (!given)
		return jmap_feeds_a_get(job) ? JMAP_GET_MAX : JMAP_QUERY_MAX;
	return json_integer_value(given) < JMAP_QUERY_MAX
		       ? (size_t)json_integer_value(given)
		       : JMAP_QUERY_MAX;
}

/* False: the anchor is not among the results. */
static bool find_position(const struct jmap_job *job,
			  const struct jmap_results *results,
			  size_t *position_r)
{
	const json_t *anchor = jmap_arg(job, "anchor");
	json_int_t position = json_integer_value(jmap_arg(job, "position"));
	size_t at = 0;

	if (anchor) {
		struct slice id = jmap_resolve(job, jmap_slice(anchor));

		while (at < results->count &&
		       !slice_eq(id,
				 slice_str(results->id_at(results, at).text)))
			at++;
		position = (json_int_t)at +
			   json_integer_value(jmap_arg(job, "anchorOffset"));
	} else if (position < 0) {
		position += (json_int_t)results->total;
	}
	*position_r = position < 0 ? 0 : (size_t)position;
	return !anchor || at < results->count;
}

static void put_total(struct jmap_job *job, const struct jmap_results *results)
{
	if (jmap_flag(job, "calculateTotal"))
		jmap_put(job, "total",
			 json_integer((json_int_t)results->total));
}

void jmap_query_report(struct jmap_job *job, const struct jmap_results *results,
		       json_t *state, bool can_calculate)
{
	const json_t *wanted = jmap_arg(job, "limit");
	size_t limit = jmap_query_limit(job), position;
	json_t *ids = json_array();

	jmap_put(job, "queryState", state);
	jmap_put(job, "canCalculateChanges", json_boolean(can_calculate));
	jmap_put(job, "ids", ids);
	if (!find_position(job, results, &position)) {
		jmap_fail(job, "anchorNotFound", NULL);
		return;
	}
	for (size_t i = position; i < results->count && i - position < limit;
	     i++)
		json_array_append_new(ids,
				      jmap_id_json(results->id_at(results, i)));
	jmap_put(job, "position", json_integer((json_int_t)position));
	put_total(job, results);
	if (wanted ? json_integer_value(wanted) > JMAP_QUERY_MAX
		   : json_array_size(ids) == limit)
		jmap_put(job, "limit", json_integer((json_int_t)limit));
	jmap_done(job);
}

void jmap_query_report_changes(struct jmap_job *job,
			       const struct jmap_results *results,
			       json_t *fates, json_t *state)
{
	const json_t *max = jmap_arg(job, "maxChanges");
	json_t *removed = json_array(), *added = json_array(), *fate;
	const char *id;

	json_object_set(job->result, "oldQueryState",
			jmap_arg(job, "sinceQueryState"));
	jmap_put(job, "newQueryState", state);
	jmap_put(job, "removed", removed);
	jmap_put(job, "added", added);
	put_total(job, results);
	JMAP_EACH_MEMBER (fates, id, fate)
		if (json_integer_value(fate) & JMAP_FATE_EXISTED)
			json_array_append_new(removed, json_string(id));
	for (size_t i = 0; i < results->count &&
			   json_array_size(added) < json_object_size(fates);
	     i++) {
		struct jmap_id result = results->id_at(results, i);

		if (json_object_get(fates, result.text))
			json_array_append_new(
				added, json_pack("{ss sI}", "id", result.text,
						 "index", (json_int_t)i));
	}
	if (max && json_array_size(removed) + json_array_size(added) >
			   (size_t)json_integer_value(max))
		jmap_fail(job, "tooManyChanges", NULL);
	else
		jmap_done(job);
}

/* ---- objects that are all at hand ---- */

struct slice jmap_object_key(struct jmap_job *job,
			     const struct jmap_query_type *type,
			     const struct jmap_sort *sort, const json_t *object)
{
	struct slice id = jmap_slice(json_object_get(object, "id")), key;
	struct buf text = { 0 };

	for (size_t i = 0; i < sort->count; i++)
		type->add_key(&sort->at[i], object, &text);
	buf_add_octet(&text, (uint8_t)id.len);
	buf_add_slice(&text, id);
	key = arena_take(&job->arena, &text);
	return key;
}

static int by_key(const void *a, const void *b)
{
	return slice_cmp(((const struct jmap_keyed *)a)->key,
			 ((const struct jmap_keyed *)b)->key);
}

json_t *jmap_sorted_ids(struct jmap_job *job, struct jmap_keyed *keyed,
			size_t count)
{
	json_t *ids = jmap_hold(job, json_array());

	qsort(keyed, count, sizeof(*keyed), by_key);
	for (size_t i = 0; i < count; i++)
		json_array_append_new(ids, json_string(keyed[i].id));
	return ids;
}

json_t *jmap_query_objects(struct jmap_job *job,
			   const struct jmap_query_type *type, json_t *objects)
{
	struct jmap_keyed *keyed = arena_zalloc(
		&job->arena, json_object_size(objects) + 1, sizeof(*keyed));
	struct jmap_filter *filter;
	struct jmap_sort sort;
	size_t count = 0;
	const char *id;
	json_t *object;

	if (!jmap_filter_parse(job, type->conditions, &filter) ||
	    !jmap_sort_parse(job, type->properties, &sort))
		return NULL;
	JMAP_EACH_MEMBER (objects, id, object)
		if (jmap_filter_matches(filter, type->test, object))
			keyed[count++] = (struct jmap_keyed){
				jmap_object_key(job, type, &sort, object), id
			};
	return jmap_sorted_ids(job, keyed, count);
}
