/*
 * Names and creates the collections of an import.
 */
#include "cmd/dav/import.h"
#include "cmd/dav/layout.h"
#include "cmd/import/import_plan.h"
#include "dav/properties.h"
#include "dav/xml_write.h"
#include "vobject/file.h"

struct place {
	struct import *import;
	enum dav_kind kind;
	json_t *args;                     /* of the request that creates it */
	const struct source_file *origin; /* NULL: files may share it */
	struct buf path; /* the kind and the origin, as a key */
	struct arena arena;
};

static struct place choose(struct import *import, enum dav_kind kind,
			   size_t objects)
{
	const char *name = import->line->options[ctl_dav_kinds[kind].option];
	struct place place = { .import = import,
			       .kind = kind,
			       .args = ctl_dav_args(import->line, kind, name) };

	if (name == NULL)
		place.origin = layout_choose(import->source, import->file, kind,
					     import->text, objects, place.args);
	else
		layout_read_header(import->text, place.args);
	buf_printf(&place.path, "%d", kind);
	if (place.origin != NULL)
		source_path(place.origin, &place.path);
	return place;
}

static void place_fini(struct place *place)
{
	json_decref(place->args);
	buf_fini(&place->path);
	arena_fini(&place->arena);
}

static const char *key_of(struct place *place)
{
	return arena_printf(&place->arena, "%d%s", place->kind,
			    ctl_text(place->args, "name"));
}

void import_place_plan(struct import *import, enum dav_kind kind,
		       size_t objects)
{
	struct place place = choose(import, kind, objects);
	const char *key = key_of(&place);

	if (json_object_get(import->names, key) == NULL)
		json_object_set_new(import->names, key, json_object());
	if (place.origin != NULL)
		json_object_set_new_nocheck(json_object_get(import->names, key),
					    buf_cstr(&place.path), json_true());
	place_fini(&place);
}

/*
 * The new name follows from the path below the argument, so that a repeated
 * import finds the collection even if the files have moved.
 */
static void rename_place(struct place *place)
{
	struct import *import = place->import;
	const struct source_file *parent = place->origin->parent;
	json_t *name = json_object_get(import->origins, buf_cstr(&place->path));
	struct buf path = { 0 };

	if (name != NULL) {
		json_object_set(place->args, "name", name);
		return;
	}
	if (parent != NULL && json_object_get(place->args, "title") == NULL)
		json_object_set_new(place->args, "title",
				    plan_text(slice_str(arena_printf(
					    &place->arena, "%s (%.*s)",
					    ctl_text(place->args, "name"),
					    SLICE_FMT(parent->name)))));
	for (const struct source_file *f = place->origin; f != NULL;
	     f = f->parent) {
		if (f->parent != NULL)
			buf_printf(&path, "%.*s/", SLICE_FMT(f->name));
		else if (import->line->count > 1)
			source_path(f, &path);
	}
	do {
		layout_distinguish(place->args, buf_slice(&path));
		buf_add_octet(&path, '/');
	} while (json_object_get(import->names, key_of(place)) != NULL);
	json_object_set_new(import->names, key_of(place), json_object());
	json_object_set_nocheck(import->origins, buf_cstr(&place->path),
				json_object_get(place->args, "name"));
	import_note(import, place->origin, 0,
		    arena_printf(&place->arena,
				 "another collection has the same name; this "
				 "one becomes %s",
				 ctl_text(place->args, "name")),
		    false);
	buf_fini(&path);
}

static void request(struct place *place, const char *command)
{
	struct import *import = place->import;
	json_t *result = NULL;

	if (import->status == CTL_DONE &&
	    import->line->options[OPT_DRY_RUN] == NULL)
		import->status = ctl_dav_call(import->ctl, command,
					      json_incref(place->args),
					      SLICE_NONE, &result);
	json_decref(result);
}

/* Dates and floating times are in this zone. A calendar keeps one it has. */
static void set_zone(struct place *place, const char *tzid)
{
	struct import *import = place->import;
	struct buf zone = { 0 }, old = { 0 }, xml = { 0 };
	const char *why = NULL;

	if (import->status == CTL_DONE &&
	    import->line->options[OPT_DRY_RUN] == NULL)
		import->status = ctl_dav_zone(import->ctl,
					      json_incref(place->args), &old);
	if (old.len > 0) {
		if (strcmp(buf_cstr(&old), tzid) != 0)
			why = "the calendar has another time zone";
	} else if (vobject_timezone_write(slice_str(tzid), &zone)) {
		xml_add_text(buf_slice(&zone), &xml);
		json_object_set_new(
			place->args, "properties",
			json_pack("{s:s}", DAV_TIMEZONE, buf_cstr(&xml)));
		request(place, "dav.set");
	} else {
		why = "it is unknown";
	}
	if (why != NULL)
		import_note(
			import, import->file, 0,
			arena_printf(&place->arena,
				     "X-WR-TIMEZONE \"%.64s\" is ignored: %s",
				     tzid, why),
			false);
	buf_fini(&zone);
	buf_fini(&old);
	buf_fini(&xml);
}

json_t *import_place_open(struct import *import, enum dav_kind kind,
			  size_t objects)
{
	struct place place = choose(import, kind, objects);
	struct buf tzid = { 0 };
	const char *key;
	json_t *row;

	if (place.origin != NULL && json_object_size(json_object_get(
					    import->names, key_of(&place))) > 1)
		rename_place(&place);
	key = key_of(&place);
	row = json_object_get(import->collections, key);
	if (row == NULL) {
		row = json_pack("{s:s, s:s, s:i, s:i, s:i, s:i}", "kind",
				ctl_dav_kinds[kind].word, "name",
				ctl_text(place.args, "name"), "imported", 0,
				"updated", 0, "present", 0, "different", 0);
		json_object_set_new(import->collections, key, row);
		request(&place, "dav.prepare");
	}
	if (kind == DAV_CALENDAR)
		vobject_file_property(import->text, "X-WR-TIMEZONE", &tzid);
	key = arena_printf(&place.arena, "%s/%s", key, buf_cstr(&tzid));
	if (tzid.len > 0 && slice_set_add(&import->zones, slice_str(key)))
		set_zone(&place, buf_cstr(&tzid));
	buf_fini(&tzid);
	place_fini(&place);
	return row;
}
