/*
 * The standard /changes (changes.h).
 */
#include "jmap/standard/changes.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/compare.h"
#include "base/mem.h"

#define PAGE 4096 /* entries of one read */

/* ---- the log ---- */

static struct jmap_id id_of(const struct jmap_open *open, enum jmap_type type,
			    const struct jmap_change *change)
{
	static const char letters[] = {
		[JMAP_TYPE_THREAD] = JMAP_THREAD_LETTER,
		[JMAP_TYPE_SUBMISSION] = JMAP_SUBMISSION_LETTER,
	};

	if (type == JMAP_TYPE_MAILBOX)
		return jmap_mailbox_id(open, change->number);
	return type == JMAP_TYPE_EMAIL
		       ? jmap_email_id(change->email)
		       : jmap_number_id(letters[type], change->number);
}

/* False: the delta has no room for another object. */
static bool add_change(const struct jmap_open *open, struct jmap_delta *delta,
		       const struct jmap_change *change)
{
	struct jmap_id id = id_of(open, delta->type, change);
	const json_t *known = json_object_get(delta->fates, id.text);
	json_int_t fate = json_integer_value(known);

	if (!known && json_object_size(delta->fates) == delta->max)
		return false;
	if (!known && change->event != JMAP_CREATED)
		fate = JMAP_FATE_EXISTED;
	if (change->event == JMAP_DESTROYED)
		fate = (fate & ~JMAP_FATE_EXISTS) | JMAP_FATE_REMADE;
	else
		fate |= JMAP_FATE_EXISTS;
	fate |= change->event == JMAP_RECOUNTED ? JMAP_FATE_RECOUNTED
						: JMAP_FATE_EDITED;
	json_object_set_new(delta->fates, id.text, json_integer(fate));
	if (delta->type == JMAP_TYPE_EMAIL)
		json_object_set(
			delta->threads,
			jmap_number_id(JMAP_THREAD_LETTER, change->number).text,
			json_true());
	return true;
}

static void read_page(struct jmap_job *job);

static void got_page(struct jmap_job *job)
{
	struct jmap_delta *delta = job->delta;
	struct unpack in = jmap_answer(delta->answer, &delta->states);
	uint64_t before = delta->reached;
	struct jmap_change change;
	bool has_room = true;

	delta->is_known = unpack_u8(&in) != 0;
	while (has_room && jmap_change_take(&in, &change)) {
		has_room = add_change(job->open, delta, &change);
		delta->reached += has_room;
	}
	delta->has_more = delta->reached < delta->states.numbers[delta->type];
	if (delta->is_known && delta->has_more && has_room &&
	    delta->reached > before)
		read_page(job);
	else
		jmap_go(job, delta->next);
}

static void read_page(struct jmap_job *job)
{
	struct jmap_delta *delta = job->delta;

	jmap_read(job, job->open,
		  (struct jmap_read){ .kind = JMAP_READ_CHANGES,
				      .type = delta->type,
				      .number = delta->reached,
				      .limit = PAGE },
		  delta->answer, got_page);
}

void jmap_delta_read(struct jmap_job *job, enum jmap_type type,
		     const json_t *since, size_t max, jmap_step *next)
{
	struct jmap_delta *delta = job->delta =
		JMAP_NEW(job, struct jmap_delta);

	*delta = (struct jmap_delta){
		.states = job->open->states,
		.fates = jmap_hold(job, json_object()),
		.threads = jmap_hold(job, json_object()),
		.type = type,
		.max = max,
		.answer = jmap_buf(job),
		.next = next,
	};
	delta->is_known = jmap_state_of(jmap_slice(since), delta->states.epoch,
					&delta->reached);
	if (delta->is_known && delta->reached != delta->states.numbers[type])
		read_page(job);
	else
		jmap_go(job, next);
}

/* ---- the method ---- */

/*
 * An email that came back may have another thread and date, which cannot be
 * updated. So it counts as created. One that came and went counts as destroyed,
 * as a /get may have shown it beside the older state.
 */
static void put_lists(struct jmap_job *job, json_t *fates, bool remade_is_new)
{
	json_t *created = json_array(), *updated = json_array();
	json_t *destroyed = json_array(), *value;
	const char *id;

	JMAP_EACH_MEMBER (fates, id, value) {
		json_int_t fate = json_integer_value(value);
		bool is_new = !(fate & JMAP_FATE_EXISTED) ||
			      (remade_is_new && (fate & JMAP_FATE_REMADE));

		if (fate & JMAP_FATE_EXISTS)
			json_array_append_new(is_new ? created : updated,
					      json_string(id));
		else
			json_array_append_new(destroyed, json_string(id));
	}
	json_object_set(job->result, "oldState", jmap_arg(job, "sinceState"));
	jmap_put(job, "created", created);
	jmap_put(job, "updated", updated);
	jmap_put(job, "destroyed", destroyed);
}

static json_t *updated_properties(json_t *fates)
{
	const json_int_t kept = JMAP_FATE_EXISTED | JMAP_FATE_EXISTS;
	bool has_any = false;
	const char *id;
	json_t *value;

	JMAP_EACH_MEMBER (fates, id, value) {
		json_int_t fate = json_integer_value(value);

		if ((fate & kept) == kept && (fate & JMAP_FATE_EDITED))
			return json_null();
		has_any |= (fate & kept) == kept;
	}
	return has_any ? json_pack("[ssss]", "totalEmails", "unreadEmails",
				   "totalThreads", "unreadThreads")
		       : json_null();
}

static void report(struct jmap_job *job)
{
	struct jmap_delta *delta = job->delta;

	if (!delta->is_known) {
		jmap_fail(job, "cannotCalculateChanges", NULL);
		return;
	}
	put_lists(job, delta->fates, delta->type == JMAP_TYPE_EMAIL);
	jmap_put(job, "newState",
		 jmap_state_json(delta->states.epoch, delta->reached));
	jmap_put(job, "hasMoreChanges", json_boolean(delta->has_more));
	if (delta->type == JMAP_TYPE_MAILBOX)
		jmap_put(job, "updatedProperties",
			 updated_properties(delta->fates));
	jmap_done(job);
}

/* 0: it is invalid, and the call has ended. */
static size_t max_changes(struct jmap_job *job)
{
	const json_t *given = jmap_arg(job, "maxChanges");
	json_int_t max = given ? json_integer_value(given) : JMAP_CHANGES_MAX;

	if (max == 0)
		jmap_fail(job, "invalidArguments",
			  "maxChanges must be above 0");
	return max < JMAP_CHANGES_MAX ? (size_t)max : JMAP_CHANGES_MAX;
}

void jmap_changes_of(struct jmap_job *job, enum jmap_type type)
{
	size_t max = max_changes(job);

	if (max > 0)
		jmap_delta_read(job, type, jmap_arg(job, "sinceState"), max,
				report);
}

/* ---- states that list the objects: "L", then "-ID_DIGEST" for each ---- */

static uint32_t digest_of(const json_t *object)
{
	char *text = json_dumps(object, JSON_COMPACT | JSON_SORT_KEYS);
	uint32_t digest = (uint32_t)xxh3(slice_str(text ? text : ""));

	free(text); /* tidy: allow free: jansson's memory */
	return digest;
}

json_t *jmap_listing_state(json_t *objects)
{
	const char **ids = mem_zalloc(json_object_size(objects), sizeof(*ids));
	struct buf text = { 0 };
	json_t *object, *state;
	size_t count = 0;
	const char *id;

	JMAP_EACH_MEMBER (objects, id, object)
		ids[count++] = id;
	qsort((void *)ids, count, sizeof(*ids), compare_strings);
	buf_add_octet(&text, 'L');
	for (size_t i = 0; i < count; i++)
		buf_printf(&text, "-%s_%" PRIu32, ids[i],
			   digest_of(json_object_get(objects, ids[i])));
	state = json_string(buf_cstr(&text));
	buf_fini(&text);
	mem_free((void *)ids);
	return state;
}

json_t *jmap_listing_fates(struct jmap_job *job, json_t *objects,
			   const json_t *since)
{
	json_t *fates = jmap_hold(job, json_object()), *object;
	struct slice rest = jmap_slice(since);
	const char *id;

	if (!slice_eq(slice_cut(&rest, '-'), SLICE_LIT("L")))
		return NULL;
	JMAP_EACH_MEMBER (objects, id, object)
		json_object_set_new(
			fates, id,
			json_integer(JMAP_FATE_EXISTS | JMAP_FATE_EDITED));
	while (rest.len > 0) {
		struct slice number = slice_cut(&rest, '-');
		struct slice old = slice_cut(&number, '_');
		json_int_t fate = JMAP_FATE_EXISTED | JMAP_FATE_EDITED;
		uint64_t digest;

		if (!jmap_is_id(old) ||
		    !slice_to_u64(number, UINT32_MAX, &digest))
			return NULL;
		id = arena_dup(&job->arena, old.data, old.len);
		object = json_object_get(objects, id);
		if (object && digest_of(object) == digest)
			json_object_del(fates, id);
		else
			json_object_set_new(
				fates, id,
				json_integer(object ? fate | JMAP_FATE_EXISTS
						    : fate));
	}
	return fates;
}

void jmap_changes_from(struct jmap_job *job, json_t *objects)
{
	json_t *fates =
		jmap_listing_fates(job, objects, jmap_arg(job, "sinceState"));
	size_t max = max_changes(job);

	if (max == 0)
		return;
	if (!fates || json_object_size(fates) > max) {
		jmap_fail(job, "cannotCalculateChanges", NULL);
		return;
	}
	put_lists(job, fates, false);
	jmap_put(job, "newState", jmap_listing_state(objects));
	jmap_put(job, "hasMoreChanges", json_false());
	jmap_done(job);
}
