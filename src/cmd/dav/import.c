/*
 * `murderctl import` of .ics and .vcf files.
 *
 * murderctl cuts the files into objects and sends them in batches. What cannot
 * be imported is named with its file and line, and the rest goes on. An object
 * whose UID the collection has is not added again, so an import can be
 * repeated.
 */
#include "cmd/dav/import.h"

#include <inttypes.h>

#include "base/mem.h"
#include "backup/tell.h"
#include "cmd/confirm/ctl_confirm.h"
#include "cmd/import/import_plan.h"
#include "cmd/import/import_unpack.h"
#include "vobject/file.h"

void import_note(struct import *import, const struct source_file *file,
		 unsigned line, const char *text, bool lost)
{
	struct buf path = { 0 };

	if (import->planning)
		return;
	source_path(file, &path);
	field_append(import->problems,
		     json_pack("{s:o, s:I, s:o, s:b}", "path",
			       plan_text(buf_slice(&path)), "line",
			       (json_int_t)line, "text",
			       plan_text(slice_str(text)), "skipped", lost));
	if (line > 0)
		buf_printf(&path, ":%u", line);
	if (!import->ctl->json)
		tell("%s%s: %s", lost ? "" : "warning: ", buf_cstr(&path),
		     text);
	import->lost += lost;
	buf_fini(&path);
}

static void show_progress(struct import *import, size_t total)
{
	uint64_t done = import->text.len * ++import->file_objects / total;

	if (import->objects++ % 128 == 0)
		progress_draw(import->ctl, import->bytes_done + done,
			      import->bytes, import->objects, "objects");
}

static bool take_object(void *arg, struct slice text,
			const struct vobject_summary *summary, unsigned line,
			size_t total)
{
	struct import *import = arg;
	enum dav_kind kind =
		summary->kind == VOBJECT_CARD ? DAV_ADDRESSBOOK : DAV_CALENDAR;
	struct import_object object = { .kind = kind,
					.text = text,
					.uid = slice_str(summary->uid),
					.file = import->file,
					.line = line };

	if (import->planning) {
		if (!import->placed[kind])
			import_place_plan(import, kind, total);
		import->placed[kind] = true;
		import_join_plan(import, object.uid);
		return true;
	}
	show_progress(import, total);
	if (!import->wanted[kind]) {
		import_note(import, import->file, line,
			    kind == DAV_CALENDAR
				    ? "an address book cannot hold a calendar "
				      "object"
				    : "a calendar cannot hold a contact",
			    true);
		return true;
	}
	if (import->rows[kind] == NULL)
		import->rows[kind] = import_place_open(import, kind, total);
	object.row = import->rows[kind];
	if (import->status == CTL_DONE && !import_join_hold(import, &object))
		import_queue(import, &object);
	return import->status == CTL_DONE;
}

static void take_problem(void *arg, unsigned line, const char *text, bool lost)
{
	struct import *import = arg;

	import_note(import, import->file, line, text, lost);
}

/* ---- the files ---- */

/* Such as .Radicale.cache and .git. A UID can start with a dot too. */
static bool is_hidden(const struct source_file *file)
{
	if (file->type == SOURCE_FILE &&
	    !slice_has_prefix(file->name, SLICE_LIT("._")) &&
	    (ctl_dav_has_extension(file->name, DAV_CALENDAR) ||
	     ctl_dav_has_extension(file->name, DAV_ADDRESSBOOK)))
		return false;
	return file->parent != NULL &&
	       (slice_has_prefix(file->name, SLICE_LIT(".")) ||
		slice_eq(file->name, SLICE_LIT("__MACOSX")));
}

/* By its content, else by its name. False: it is something else. */
static bool kind_of_file(const struct source *source,
			 const struct source_file *file, enum dav_kind *kind_r)
{
	enum vobject_kind found = VOBJECT_NONE;
	struct source_view view = { 0 };

	if (file->type == SOURCE_FILE && !source_read(source, file, 512, &view))
		found = vobject_file_kind(view.bytes);
	source_view_fini(&view);
	*kind_r = found == VOBJECT_CARD ||
				  (found == VOBJECT_NONE &&
				   ctl_dav_has_extension(file->name,
							 DAV_ADDRESSBOOK))
			  ? DAV_ADDRESSBOOK
			  : DAV_CALENDAR;
	return found != VOBJECT_NONE ||
	       ctl_dav_has_extension(file->name, *kind_r);
}

/* Unpacks archives and adds up the data. With `mail_r`, stops at mail. */
static void survey(struct source *source, struct source_file *file,
		   uint64_t *bytes, bool *mail_r)
{
	enum dav_kind kind;

	if (mail_r != NULL ? *mail_r : is_hidden(file))
		return;
	if (file->type == SOURCE_FILE && !file->packed)
		source_inspect(source, file);
	if (file->type == SOURCE_DIRECTORY) {
		if (mail_r != NULL && import_is_maildir(file))
			*mail_r = true;
		SOURCE_FOREACH (file, inner)
			survey(source, inner, bytes, mail_r);
	} else if (mail_r != NULL &&
		   (file->kind == SNIFF_MESSAGE || file->kind == SNIFF_MBOX)) {
		*mail_r = true;
	} else if (kind_of_file(source, file, &kind)) {
		*bytes += file->size + 1;
	}
}

static void import_file(struct import *import, const struct source_file *file)
{
	const struct vobject_file_handler handler = { take_object, take_problem,
						      import };
	struct source_view view = { 0 };
	const char *error =
		file->size > CTL_DAV_FILE_MAX
			? "the file is larger than 1 GiB; split it"
			: source_read(import->source, file, SIZE_MAX, &view);

	if (error != NULL) {
		import_note(import, file, 0, error, true);
	} else if (slice_trim(view.bytes).len == 0) {
		import_note(import, file, 0, "the file is empty",
			    file->parent == NULL);
	} else {
		import->file = file;
		import->text = view.bytes;
		import->file_objects = 0;
		memset(import->rows, 0, sizeof(import->rows));
		memset(import->placed, 0, sizeof(import->placed));
		vobject_file_split(view.bytes, &handler);
		import->bytes_done += file->size;
	}
	source_view_fini(&view);
}

/* By the names alone. Radicale's cache repeats those of its collection. */
static bool has_objects(const struct source_file *file)
{
	if (file->type != SOURCE_DIRECTORY)
		return !is_hidden(file) &&
		       (ctl_dav_has_extension(file->name, DAV_CALENDAR) ||
			ctl_dav_has_extension(file->name, DAV_ADDRESSBOOK));
	if (slice_eq(file->name, SLICE_LIT(".Radicale.cache")))
		return false;
	SOURCE_FOREACH (file, inner)
		if (has_objects(inner))
			return true;
	return false;
}

static void walk(struct import *import, const struct source_file *file)
{
	enum dav_kind kind;

	if (is_hidden(file) && has_objects(file))
		import_note(
			import, file, 0,
			"this hidden folder is skipped; to import it, name it",
			false);
	if (import->status != CTL_DONE || is_hidden(file))
		return;
	if (file->error != NULL)
		import_note(import, file, 0, file->error, true);
	if (file->type == SOURCE_DIRECTORY) {
		SOURCE_FOREACH (file, inner)
			walk(import, inner);
	} else if (file->type == SOURCE_FILE &&
		   (file->parent == NULL ||
		    (kind_of_file(import->source, file, &kind) &&
		     import->wanted[kind]))) {
		import_file(import, file);
	} else if (file->error == NULL &&
		   !slice_eq(file->name, SLICE_LIT("displayname")) &&
		   !slice_eq(file->name, SLICE_LIT("color"))) {
		import->ignored++;
	}
}

/* ---- the command ---- */

static void print_report(const json_t *result)
{
	const json_t *row;

	FIELD_EACH (json_object_get(result, "collections"), row) {
		ctl_show(row, "{kind} {name}: {#imported} ");
		ctl_show(result, "{?dry_run|found|imported}");
		ctl_show(row, "{if updated}, {#updated} updated{end}"
			      "{if present}, {#present} already there{end}"
			      "{if different} ({#different} with other "
			      "content){end}\n");
	}
	ctl_show(result,
		 "{if !collections}"
		 "no calendar objects or contacts were imported\n{end}"
		 "{if ignored_files}"
		 "{#ignored_files|other file was|other files were} "
		 "ignored\n{end}"
		 "{if skipped}{#skipped} skipped because of errors\n{end}");
}

static void report(const struct import *import)
{
	json_t *rows = json_array(), *result, *row;
	const char *key;

	json_object_foreach(import->collections, key, row)
		json_array_append(rows, row);
	result = json_pack("{s:o, s:O, s:I, s:I, s:b}", "collections", rows,
			   "problems", import->problems, "skipped",
			   (json_int_t)import->lost, "ignored_files",
			   (json_int_t)import->ignored, "dry_run",
			   import->line->options[OPT_DRY_RUN] != NULL);
	ctl_end_progress(import->ctl);
	if (!import->ctl->json || import->status == CTL_DONE)
		ctl_print_result(import->ctl, result, print_report);
	json_decref(result);
}

static enum ctl_status run(struct ctl *ctl, const struct ctl_invocation *line,
			   struct source *source, struct source_file **roots)
{
	struct import import = { .ctl = ctl, .line = line, .source = source };
	bool calendars = ctl_dav_asks_for(line, DAV_CALENDAR);
	bool cards = ctl_dav_asks_for(line, DAV_ADDRESSBOOK);

	import.wanted[DAV_CALENDAR] = calendars || !cards;
	import.wanted[DAV_ADDRESSBOOK] = cards || !calendars;
	import.collections = json_object();
	import.problems = json_array();
	import.names = json_object();
	import.origins = json_object();
	for (int i = 0; i < line->count; i++)
		survey(source, roots[i], &import.bytes, NULL);
	import.planning = line->count > 1 || roots[0]->type == SOURCE_DIRECTORY;
	for (int i = 0; import.planning && i < line->count; i++)
		walk(&import, roots[i]);
	import.planning = false;
	import.ignored = import.bytes_done = 0;
	for (int i = 0; i < line->count; i++)
		walk(&import, roots[i]);
	import_join_finish(&import);
	import_send_batch(&import);
	if (import.lost > 0 || (import.objects == 0 && import.ignored > 0))
		ctl_shortfall(ctl, "not everything was imported");
	report(&import);
	if (import.status == CTL_DONE)
		ctl_would(ctl, "import them, and replace for good each stored "
			       "entry that has the UID of one");
	if (import.status != CTL_DONE)
		tell("the import is incomplete; run it again to add what is "
		     "missing");
	json_decref(import.collections);
	json_decref(import.problems);
	json_decref(import.names);
	json_decref(import.origins);
	slice_set_fini(&import.zones);
	arena_fini(&import.batch_arena);
	return import.status;
}

/* Takes over from the import of mail if the files have no mail, but ours. */
static bool divert(struct ctl *ctl, const struct ctl_invocation *line,
		   struct source *source, struct source_file **roots,
		   enum ctl_status *status_r)
{
	uint64_t bytes = 0;
	bool mail = false;

	for (int i = 0; i < line->count; i++)
		survey(source, roots[i], &bytes, &mail);
	if (mail || bytes == 0)
		return false;
	*status_r = ctl_dav_check_options(line) ? run(ctl, line, source, roots)
						: CTL_USAGE;
	return true;
}

enum ctl_status ctl_run_import_any(struct ctl *ctl,
				   const struct ctl_invocation *line)
{
	struct source_file **roots;
	enum ctl_status status;
	struct source source;
	json_t *result;

	if (!ctl_dav_asks_for(line, DAV_CALENDAR) &&
	    !ctl_dav_asks_for(line, DAV_ADDRESSBOOK) &&
	    line->options[OPT_IMPORT_UPDATE] == NULL)
		return ctl_import_mail(
			ctl, line,
			line->options[OPT_FORMAT] == NULL ? divert : NULL);
	if (!ctl_dav_check_options(line))
		return CTL_USAGE;
	/* A wrong user is refused before a large archive is unpacked. */
	status = ctl_dav_call(ctl, "calendar.list",
			      ctl_dav_args(line, DAV_CALENDAR, NULL),
			      SLICE_NONE, &result);
	json_decref(result);
	if (status != CTL_DONE)
		return status;
	roots = mem_zalloc((size_t)line->count, sizeof(*roots));
	source_init(&source, ctl);
	for (int i = 0; i < line->count; i++)
		roots[i] = source_scan(&source, line->args[i]);
	status = run(ctl, line, &source, roots);
	source_fini(&source);
	mem_free(roots);
	return status;
}
