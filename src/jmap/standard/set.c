/*
 * Takes a /set through its items (set.h).
 */
#include "jmap/standard/set.h"

#include <stdlib.h>

#include "jmap/standard/changes.h"

/* ---- errors ---- */

json_t *jmap_set_error(const char *type, const char *description)
{
	json_t *error = json_pack("{ss}", "type", type);

	if (description)
		json_object_set_new(error, "description",
				    jmap_text(slice_str(description)));
	return error;
}

json_t *jmap_invalid_list(json_t *properties)
{
	return json_pack("{ss so}", "type", "invalidProperties", "properties",
			 properties);
}

json_t *jmap_invalid(const char *property, const char *description)
{
	json_t *error = jmap_set_error("invalidProperties", description);

	json_object_set_new(error, "properties",
			    json_pack("[o]", jmap_text(slice_str(property))));
	return error;
}

/* ---- outcomes ---- */

void jmap_item_accept(struct jmap_job *job, const struct jmap_item *item,
		      json_t *result)
{
	json_t *done = job->set->done[item->verb];

	if (item->verb == JMAP_CREATE)
		jmap_note_created(job, item->key,
				  json_object_get(result, "id"));
	json_object_set_new(done,
			    item->verb == JMAP_CREATE ? item->key : item->id,
			    result ? result : json_null());
}

void jmap_item_refuse(struct jmap_job *job, const struct jmap_item *item,
		      json_t *error)
{
	json_object_set_new(job->set->refused[item->verb],
			    item->verb == JMAP_CREATE ? item->key : item->id,
			    error);
}

static void next_item(struct jmap_job *job)
{
	struct jmap_set *set = job->set;
	struct jmap_item *item = &set->items[set->next];
	struct slice id;

	if (set->next == set->count) {
		job->failed = jmap_fail_ask;
		jmap_go(job, set->type->finish);
		return;
	}
	set->next++;
	set->item = item;
	id = jmap_resolve(job, slice_str(item->key));
	item->id = arena_dup(&job->arena, id.data, id.len);
	job->failed = jmap_set_refuse_ask;
	if (item->verb == JMAP_DESTROY &&
	    json_object_get(set->done[JMAP_DESTROY], item->id))
		jmap_go(job, next_item);
	else if (item->verb != JMAP_DESTROY && !json_is_object(item->value))
		jmap_set_refuse(job,
				jmap_set_error(item->verb == JMAP_CREATE
						       ? "invalidProperties"
						       : "invalidPatch",
					       "it must be an object"));
	else
		jmap_go(job, set->type->verbs[item->verb]);
}

void jmap_set_defer(struct jmap_job *job)
{
	jmap_go(job, next_item);
}

bool jmap_set_postpone(struct jmap_job *job)
{
	struct jmap_set *set = job->set;
	struct jmap_item item = *set->item;

	/* At the same position, no item has ended since the last time. */
	if (set->next == set->count || item.position == set->next ||
	    item.postponed == JMAP_POSTPONED_MAX)
		return false;
	item.position = set->next;
	item.postponed++;
	memmove(set->item, set->item + 1,
		(set->count - set->next) * sizeof(item));
	set->items[set->count - 1] = item;
	set->next--;
	jmap_go(job, next_item);
	return true;
}

void jmap_set_accept(struct jmap_job *job, json_t *result)
{
	jmap_item_accept(job, job->set->item, result);
	jmap_go(job, next_item);
}

void jmap_set_refuse(struct jmap_job *job, json_t *error)
{
	jmap_item_refuse(job, job->set->item, error);
	jmap_go(job, next_item);
}

static const char *type_of(enum err err)
{
	if (err == ERR_NOTFOUND || err == ERR_GONE)
		return "notFound";
	if (err == ERR_DENIED || err == ERR_CANNOT || err == ERR_HELD)
		return "forbidden";
	if (err == ERR_OVERQUOTA || err == ERR_LIMIT)
		return "overQuota";
	if (err == ERR_LOCKED)
		return "rateLimit";
	if (err == ERR_TOO_BIG)
		return "tooLarge";
	if (err == ERR_MISSING_BODY || err == ERR_CORRUPT)
		return "serverFail";
	return err == ERR_INVALID ? "invalidProperties" : "serverUnavailable";
}

json_t *jmap_ask_error(struct jmap_job *job)
{
	return jmap_set_error(type_of(job->ask.err), jmap_ask_text(job));
}

void jmap_set_refuse_ask(struct jmap_job *job)
{
	jmap_set_refuse(job, jmap_ask_error(job));
}

/* ---- the start ---- */

static void add_item(struct jmap_job *job, enum jmap_verb verb, const char *key,
		     json_t *value)
{
	struct jmap_set *set = job->set;
	struct jmap_item *item = &set->items[set->count++];

	*item = (struct jmap_item){ .verb = verb, .key = key, .value = value };
	item->rank = (set->type->rank ? set->type->rank(job, item) : 0) *
			     (JMAP_SET_MAX + 1) +
		     (int64_t)set->count;
}

static int by_turn(const void *a, const void *b)
{
	const struct jmap_item *left = a, *right = b;

	if (left->verb != right->verb)
		return left->verb < right->verb ? -1 : 1;
	return (left->rank > right->rank) - (left->rank < right->rank);
}

void jmap_set_begin(struct jmap_job *job, const struct jmap_set_type *type,
		    const char *create, json_t *state)
{
	struct jmap_set *set = job->set = JMAP_NEW(job, struct jmap_set);
	const json_t *condition = jmap_arg(job, "ifInState");
	size_t count = json_object_size(jmap_arg(job, create)) +
		       json_object_size(jmap_arg(job, "update")) +
		       json_array_size(jmap_arg(job, "destroy"));
	const char *key;
	json_t *value;

	set->type = type;
	set->old_state = jmap_hold(job, state);
	if (count > JMAP_SET_MAX) {
		jmap_fail(job, "requestTooLarge", "more than maxObjectsInSet");
		return;
	}
	if (condition && !json_equal(condition, state)) {
		jmap_fail(job, "stateMismatch", NULL);
		return;
	}
	for (size_t verb = 0; verb < JMAP_VERBS; verb++) {
		set->done[verb] = jmap_hold(job, json_object());
		set->refused[verb] = jmap_hold(job, json_object());
	}
	set->items = arena_zalloc(&job->arena, count + 1, sizeof(*set->items));
	JMAP_EACH_MEMBER (jmap_arg(job, create), key, value)
		add_item(job, JMAP_CREATE, key, value);
	JMAP_EACH_MEMBER (jmap_arg(job, "update"), key, value)
		add_item(job, JMAP_UPDATE, key, value);
	JMAP_EACH (jmap_arg(job, "destroy"), i, value)
		add_item(job, JMAP_DESTROY, json_string_value(value), NULL);
	qsort(set->items, count, sizeof(*set->items), by_turn);
	jmap_go(job, next_item);
}

/* ---- the end ---- */

void jmap_set_report(struct jmap_job *job, json_t *new_state)
{
	struct jmap_set *set = job->set;
	json_t *destroyed = jmap_hold(job, json_array()), *value;
	const char *id;

	json_object_set(job->result, "oldState", set->old_state);
	jmap_put(job, "newState", new_state);
	jmap_put_or_null(job, "created", set->done[JMAP_CREATE]);
	jmap_put_or_null(job, "notCreated", set->refused[JMAP_CREATE]);
	if (!set->type->verbs[JMAP_UPDATE])
		return;
	JMAP_EACH_MEMBER (set->done[JMAP_DESTROY], id, value)
		json_array_append_new(destroyed, json_string(id));
	jmap_put_or_null(job, "updated", set->done[JMAP_UPDATE]);
	jmap_put_or_null(job, "notUpdated", set->refused[JMAP_UPDATE]);
	jmap_put_or_null(job, "destroyed", destroyed);
	jmap_put_or_null(job, "notDestroyed", set->refused[JMAP_DESTROY]);
}

static bool is_explained(const struct jmap_set *set, const char *id,
			 json_int_t fate)
{
	const char *key;
	json_t *value;

	if (json_object_get(set->done[JMAP_DESTROY], id))
		return true;
	if (fate & JMAP_FATE_RECOUNTED)
		return false;
	JMAP_EACH_MEMBER (set->done[JMAP_CREATE], key, value)
		if (slice_eq(jmap_slice(json_object_get(value, "id")),
			     slice_str(id)))
			return true;
	return json_object_get(set->done[JMAP_UPDATE], id) != NULL;
}

/* A client that has the old state would otherwise skip the other changes. */
static void compare_log(struct jmap_job *job)
{
	const struct jmap_delta *delta = job->delta;
	bool is_all_ours = delta->is_known && !delta->has_more;
	const char *id;
	json_t *fate;

	JMAP_EACH_MEMBER (delta->fates, id, fate)
		is_all_ours &=
			is_explained(job->set, id, json_integer_value(fate));
	if (!is_all_ours)
		job->set->old_state = json_null();
	jmap_set_report(job, jmap_state(&delta->states, delta->type));
	jmap_go(job, job->set->after_report);
}

/* The changes are made, so the call must not fail. They are found again. */
static void report_old_state(struct jmap_job *job)
{
	jmap_set_report(job, json_incref(job->set->old_state));
	jmap_go(job, job->set->after_report);
}

static void read_log(struct jmap_job *job)
{
	jmap_delta_read(job, job->set->logged, job->set->old_state,
			2 * (size_t)JMAP_SET_MAX, compare_log);
}

void jmap_set_report_logged(struct jmap_job *job, enum jmap_type type,
			    jmap_step *next)
{
	job->set->logged = type;
	job->set->after_report = next;
	job->failed = report_old_state;
	jmap_open(job, job->account, read_log);
}
