/*
 * Both sides of reading_job.h.
 *
 *	common   the limit, and the method's arguments as JSON
 *	excerpt  structure, blob id, saved reading
 *	result   a JSON object; nothing if it is too large
 */
#include "jmap/jobs/reading_job.h"

#include "jmap/message/wants.h"
#include "jmap/request.h"
#include "jmap/steps.h"

/* An object and a list for each part, and the forms of the last one's header.
 */
#define DEPTH_MAX (2 * MIME_DEPTH_MAX + 8)

/* ---- the worker ---- */

struct finishing {
	const struct jmap_wants *wants;
	size_t left;
	struct buf *result;
};

static int add_bytes(const char *bytes, size_t len, void *arg)
{
	struct finishing *f = arg;

	f->left = len < f->left ? f->left - len : 0;
	if (f->left == 0)
		return -1;
	buf_add(f->result, bytes, len);
	return 0;
}

static void finish(struct finishing *f, struct jmap_reading *reading)
{
	json_t *email = json_object();

	if (!jmap_reading_finish(reading, email) ||
	    json_dump_callback(email, add_bytes, f, JSON_COMPACT) != 0) {
		buf_clear(f->result);
		f->left = 0;
	}
	json_decref(email);
}

static bool read_one(void *arg, struct slice bytes, struct buf *result)
{
	struct unpack in = unpack_of(bytes);
	struct slice structure = unpack_bytes(&in, SIZE_MAX);
	struct slice blob_id = unpack_bytes(&in, SIZE_MAX);
	struct jmap_reading *reading = NULL;
	const struct mime_part *root;
	struct finishing *f = arg;
	struct arena arena = { 0 };
	bool is_loaded;

	if (!mail_structure_decode(structure, &arena, &root))
		reading = jmap_reading_new(f->wants, root, blob_id, f->left);
	is_loaded = reading && jmap_reading_load(reading, in.rest);
	f->result = result;
	if (is_loaded)
		finish(f, reading);
	jmap_reading_free(&reading);
	arena_fini(&arena);
	return is_loaded;
}

static bool run(struct sandbox_job *job, struct buf *result)
{
	struct unpack in = unpack_of(inspect_common(job));
	struct finishing f = { .left = (size_t)unpack_var(&in, SIZE_MAX) };
	json_t *args =
		json_loadb((const char *)in.rest.data, in.rest.len, 0, NULL);
	struct arena arena = { 0 };
	const char *why;
	bool succeeded;

	f.wants = args ? jmap_wants_parse(args, true, &arena, &why) : NULL;
	succeeded = f.wants && excerpts_serve(job, read_one, &f, result);
	arena_fini(&arena);
	json_decref(args);
	return succeeded;
}

const struct job_kind jmap_reading_job = { .name = "JMAP reading", .run = run };

/* ---- the node ---- */

static json_t *names_of(const struct jmap_properties *set)
{
	json_t *names = json_array();

	for (size_t i = 0; i < set->count; i++)
		if (strcmp(set->list[i].name, "id") !=
		    0) /* may be one too many */
			json_array_append_new(names,
					      json_string(set->list[i].name));
	return names;
}

void jmap_reading_add_common(const struct jmap_wants *wants, size_t max_bytes,
			     struct buf *out)
{
	json_t *args = json_pack(
		"{so so sb sb sb sI}", "properties", names_of(&wants->email),
		"bodyProperties", names_of(&wants->part), "fetchTextBodyValues",
		wants->text_values, "fetchHTMLBodyValues", wants->html_values,
		"fetchAllBodyValues", wants->all_values, "maxBodyValueBytes",
		(json_int_t)wants->value_max);

	pack_var(out, max_bytes);
	jmap_add_json(args, out);
	json_decref(args);
}

void jmap_reading_add_excerpt(const struct jmap_reading *reading,
			      struct slice structure, struct slice blob_id,
			      struct buf *out)
{
	pack_bytes(out, structure);
	pack_bytes(out, blob_id);
	jmap_reading_save(reading, out);
}

/* A worker must not set the id, the mailboxes or the keywords. */
static bool has_just(const json_t *object, const struct jmap_properties *wanted)
{
	size_t count = 0;

	for (size_t i = 0; i < wanted->count; i++) {
		if (wanted->list[i].kind == JMAP_EMAIL_METADATA)
			continue;
		if (!json_object_get(object, wanted->list[i].name))
			return false;
		count++;
	}
	return json_is_object(object) && json_object_size(object) == count;
}

bool jmap_reading_take(const struct jmap_wants *wants, struct slice result,
		       size_t *left, json_t *email)
{
	json_t *object;
	bool is_valid;
	size_t values;
	size_t size;

	if (!jmap_json_is_small(result, DEPTH_MAX, SIZE_MAX, &values))
		return false;
	size = values * JMAP_OUTPUT_OVERHEAD;
	if (size < result.len)
		size = result.len;
	if (result.len == 0 || size >= *left) {
		*left = 0;
		return true;
	}
	object = json_loadb((const char *)result.data, result.len, 0, NULL);
	is_valid = has_just(object, &wants->email);
	if (is_valid) {
		json_object_update(email, object);
		*left -= size;
	}
	json_decref(object);
	return is_valid;
}
