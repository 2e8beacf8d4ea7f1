/*
 * Objects with one UID in several files. Their texts are put together and cut
 * again, so the rules are those for a single file.
 */
#include <stdlib.h>

#include "cmd/dav/import.h"
#include "vobject/file.h"

/* The objects of one collection with one UID, in the order of the files. */
struct group {
	struct import *import;
	const struct import_object **members;
	size_t count;
};

void import_join_plan(struct import *import, struct slice uid)
{
	if (!slice_set_add(&import->uids, uid))
		slice_set_add(&import->repeated_uids, uid);
}

bool import_join_hold(struct import *import, const struct import_object *object)
{
	struct import_object copy = *object;

	if (!slice_set_has(&import->repeated_uids, object->uid))
		return false;
	copy.text = arena_slice(&import->held_arena, object->text);
	copy.uid = arena_slice(&import->held_arena, object->uid);
	buf_add(&import->held, &copy, sizeof(copy));
	return true;
}

/* The member that has this line of the joined text. */
static const struct import_object *member_at(const struct group *group,
					     unsigned line)
{
	for (size_t i = 0; i < group->count; i++) {
		for (struct slice rest = group->members[i]->text; rest.len > 0;
		     slice_cut(&rest, '\n')) {
			if (--line == 0)
				return group->members[i];
		}
	}
	return group->members[0];
}

static bool send_joined(void *arg, struct slice text,
			const struct vobject_summary *summary unused_arg,
			unsigned line, size_t total unused_arg)
{
	struct group *group = arg;
	struct import_object object = *member_at(group, line);

	object.text = text;
	import_queue(group->import, &object);
	return true;
}

static void report_problem(void *arg, unsigned line, const char *problem,
			   bool lost)
{
	struct group *group = arg;
	const struct import_object *object = member_at(group, line);
	const struct import_object *other =
		group->members[object == group->members[0]];
	struct buf text = { 0 };

	/* Other warnings were given when the file was read. */
	if (!lost && !slice_has_prefix(slice_str(problem),
				       SLICE_LIT(VOBJECT_SUPERSEDED)))
		return;
	buf_printf(&text,
		   "left out: the UID \"%.*s\" has %s in another file; see ",
		   SLICE_FMT(object->uid),
		   lost ? "conflicting content" : "a later revision");
	source_path(other->file, &text);
	buf_printf(&text, ":%u", other->line);
	import_note(group->import, object->file, object->line, buf_cstr(&text),
		    lost);
	buf_fini(&text);
}

static void send_group(struct group *group)
{
	const struct vobject_file_handler handler = { send_joined,
						      report_problem, group };
	struct buf file = { 0 };

	if (group->count == 1) {
		import_queue(group->import, group->members[0]);
		return;
	}
	for (size_t i = 0; i < group->count; i++)
		buf_add_slice(&file, group->members[i]->text);
	vobject_file_split(buf_slice(&file), &handler);
	buf_fini(&file);
}

static int compare_keys(const struct import_object *a,
			const struct import_object *b)
{
	if (a->kind != b->kind)
		return a->kind < b->kind ? -1 : 1;
	if (a->row != b->row)
		return strcmp(ctl_text(a->row, "name"),
			      ctl_text(b->row, "name"));
	return slice_cmp(a->uid, b->uid);
}

static int compare_objects(const void *left, const void *right)
{
	const struct import_object *const *a = left, *const *b = right;
	int order = compare_keys(*a, *b);

	return order != 0 ? order : (*a > *b) - (*a < *b);
}

void import_join_finish(struct import *import)
{
	const struct import_object *held = (const void *)import->held.data;
	size_t count = import->held.len / sizeof(*held);
	const struct import_object **sorted =
		arena_zalloc(&import->held_arena, count + 1, sizeof(void *));

	for (size_t i = 0; i < count; i++)
		sorted[i] = &held[i];
	qsort(sorted, count, sizeof(void *), compare_objects);
	for (size_t at = 0; at < count && import->status == CTL_DONE;) {
		struct group group = { import, sorted + at, 1 };

		while (++at < count &&
		       compare_keys(group.members[0], sorted[at]) == 0)
			group.count++;
		send_group(&group);
	}
	slice_set_fini(&import->uids);
	slice_set_fini(&import->repeated_uids);
	buf_fini(&import->held);
	arena_fini(&import->held_arena);
}

/* ---- instances of a series that the calendar has ---- */

struct update {
	struct buf *out;
	unsigned lines; /* of the new instances, which come first */
	bool outdated;  /* the stored series has a later revision of one */
};

static bool append(void *arg, struct slice text,
		   const struct vobject_summary *summary unused_arg,
		   unsigned line unused_arg, size_t total)
{
	struct update *update = arg;

	if (total == 1)
		buf_add_slice(update->out, text);
	return true;
}

/* A stored instance that is left out is being replaced. */
static void note_outdated(void *arg, unsigned line, const char *text,
			  bool lost unused_arg)
{
	struct update *update = arg;

	update->outdated |= line <= update->lines &&
			    slice_has_prefix(slice_str(text),
					     SLICE_LIT(VOBJECT_SUPERSEDED));
}

bool import_join_stored(struct slice text, struct slice stored, struct buf *out)
{
	struct update update = { .out = out };
	const struct vobject_file_handler handler = { append, note_outdated,
						      &update };
	struct buf file = { 0 };

	buf_add_slice(&file, text);
	buf_add_slice(&file, stored);
	for (; text.len > 0; slice_cut(&text, '\n'))
		update.lines++;
	vobject_file_split(buf_slice(&file), &handler);
	buf_fini(&file);
	return !update.outdated && out->len > 0 && out->len <= DAV_RESOURCE_MAX;
}
