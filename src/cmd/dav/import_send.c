/*
 * Sends an import's objects in batches, and compares those whose UID the
 * collection has already with what is stored.
 */
#include "base/pack.h"
#include "cmd/dav/import.h"
#include "vobject/accept.h"

static void count_in(json_t *row, const char *key)
{
	json_t *number = json_object_get(row, key);

	json_integer_set(number, json_integer_value(number) + 1);
}

/* A request about the batch's collection. Takes `args`. NULL: it has failed. */
static json_t *request(struct import *import, const char *command, json_t *args,
		       struct slice data)
{
	const struct import_object *first = import->batch;
	json_t *result = NULL;

	json_object_update_new(args,
			       ctl_dav_args(import->line, first->kind,
					    ctl_text(first->row, "name")));
	if (data.len > 0)
		field_set(args, "size", data.len);
	if (import->status == CTL_DONE)
		import->status = ctl_dav_call(import->ctl, command,
					      json_incref(args), data, &result);
	json_decref(args);
	return result;
}

/* Returns {name: {"text", "etag"}} for those that can be read. Takes `names`.
 */
static json_t *read_stored(struct import *import, json_t *names)
{
	json_t *stored = json_object();

	while (json_array_size(names) > 0 && import->status == CTL_DONE) {
		json_t *page =
			request(import, "dav.get",
				json_pack("{s:O}", "names", names), SLICE_NONE);

		for (size_t i = 0; ctl_dav_item(page, "names", i); i++) {
			field_set(stored,
				  json_string_value(
					  ctl_dav_item(page, "names", i)),
				  json_pack("{s:O, s:O}", "text",
					    ctl_dav_item(page, "objects", i),
					    "etag",
					    ctl_dav_item(page, "etags", i)));
			json_array_remove(names, 0);
		}
		for (size_t i = 0; ctl_dav_item(page, "unreadable", i); i++)
			json_array_remove(names, 0);
		json_decref(page);
	}
	json_decref(names);
	return stored;
}

static bool is(const json_t *outcome, const char *word)
{
	return slice_eq(ctl_dav_slice(outcome), slice_str(word));
}

/* --update with single instances must not replace their whole series. */
static void update_instances(struct import *import,
			     const struct import_object *object, json_t *name,
			     const json_t *stored)
{
	struct buf joined = { 0 }, data = { 0 };
	json_t *result = NULL;

	if (stored &&
	    import_join_stored(object->text,
			       slice_str(ctl_text(stored, "text")), &joined)) {
		pack_bytes(&data, buf_slice(&joined));
		result = request(import, "dav.put",
				 json_pack("{s:[O], s:[s]}", "names", name,
					   "etags", ctl_text(stored, "etag")),
				 buf_slice(&data));
	}
	if (is(ctl_dav_item(result, "results", 0), "updated"))
		count_in(object->row, "updated");
	else
		import_note(import, object->file, object->line,
			    "cannot add these instances: the stored object is "
			    "newer, or does not fit them",
			    true);
	json_decref(result);
	buf_fini(&joined);
	buf_fini(&data);
}

static void count_present(struct import *import,
			  const struct import_object *object,
			  const json_t *stored)
{
	if (!stored && import->status == CTL_DONE) {
		import_note(import, object->file, object->line,
			    "not imported: the stored object with this UID "
			    "cannot be read; use --update to replace it",
			    true);
		return;
	}
	count_in(object->row, "present");
	if (import->status != CTL_DONE ||
	    vobject_same(object->text, slice_str(ctl_text(stored, "text"))))
		return;
	count_in(object->row, "different");
	import_note(import, object->file, object->line,
		    "not imported: the collection has other content with this "
		    "UID; use --update to import it",
		    false);
}

static void take_results(struct import *import, const json_t *result)
{
	json_t *names = json_array(), *stored;

	for (size_t i = 0; i < import->batch_count; i++) {
		if (is(ctl_dav_item(result, "results", i), "present"))
			json_array_append(names,
					  ctl_dav_item(result, "names", i));
	}
	stored = read_stored(import, names);
	for (size_t i = 0; i < import->batch_count; i++) {
		const struct import_object *object = &import->batch[i];
		const json_t *outcome = ctl_dav_item(result, "results", i);
		json_t *name = ctl_dav_item(result, "names", i);
		const json_t *old =
			json_object_get(stored, json_string_value(name));

		if (!json_is_string(outcome))
			import_note(import, object->file, object->line,
				    ctl_text(outcome, "refused"), true);
		else if (!is(outcome, "present"))
			count_in(object->row,
				 is(outcome, "new") ? "imported" : "updated");
		else if (import->line->options[OPT_IMPORT_UPDATE])
			update_instances(import, object, name, old);
		else
			count_present(import, object, old);
	}
	json_decref(stored);
}

static bool replaces(const struct import *import,
		     const struct import_object *object)
{
	return import->line->options[OPT_IMPORT_UPDATE] &&
	       !vobject_lacks_master(object->text);
}

void import_send_batch(struct import *import)
{
	struct buf data = { 0 };
	json_t *names, *result;

	if (import->batch_count == 0)
		return;
	names = json_array();
	for (size_t i = 0; i < import->batch_count; i++) {
		const struct import_object *object = &import->batch[i];

		pack_bytes(&data, object->text);
		field_append(names,
			     ctl_dav_resource_name(object->kind, object->uid));
	}
	result = request(import, "dav.put",
			 json_pack("{s:o, s:b}", "names", names, "update",
				   import->batch_replaces),
			 buf_slice(&data));
	if (result)
		take_results(import, result);
	json_decref(result);
	buf_fini(&data);
	arena_clear(&import->batch_arena);
	import->batch_count = import->batch_bytes = 0;
}

void import_queue(struct import *import, const struct import_object *object)
{
	bool replacing = replaces(import, object);
	struct import_object *copy;

	if (object->text.len > DAV_RESOURCE_MAX) {
		import_note(import, object->file, object->line,
			    "the object is larger than 10 MiB", true);
		return;
	}
	if (import->line->options[OPT_DRY_RUN]) {
		count_in(object->row, "imported");
		return;
	}
	if (import->batch[0].row != object->row ||
	    import->batch_replaces != replacing ||
	    import->batch_count == ADMIN_DAV_BATCH_COUNT ||
	    import->batch_bytes + object->text.len > ADMIN_DAV_BATCH_BYTES)
		import_send_batch(import);
	copy = &import->batch[import->batch_count++];
	*copy = *object;
	copy->text = arena_slice(&import->batch_arena, object->text);
	copy->uid = arena_slice(&import->batch_arena, object->uid);
	import->batch_bytes += object->text.len;
	import->batch_replaces = replacing;
}
