/*
 * `murderctl export` of calendars and address books: each becomes one file.
 */
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text/unicode.h"
#include "cmd/backup/export.h"
#include "cmd/backup/export/omissions.h"
#include "backup/files.h"
#include "backup/tell.h"
#include "cmd/ctl_printable.h"
#include "cmd/dav/ctl_dav.h"
#include "formats/sniff.h"
#include "vobject/file.h"

struct dav_export {
	struct ctl *ctl;
	const struct ctl_invocation *line;
	json_t *rows; /* of the report */
	uint64_t objects;
	bool incomplete;

	/* The collection that is being read. */
	struct vobject_join *join; /* NULL: an address book */
	struct buf file;
	uint64_t count;
};

static void add_page(struct dav_export *e, const char *name, const json_t *page)
{
	const json_t *object;

	FIELD_EACH (json_object_get(page, "objects"), object) {
		struct slice text =
			slice_trim(utf8_skip_bom(field_slice(object)));

		if (e->join == NULL) {
			buf_add_slice(&e->file, text);
			buf_add_str(&e->file, "\r\n");
		} else if (vobject_join_add(e->join, text) != ERR_NONE) {
			e->incomplete =
				!tell("%s: an object is not iCalendar", name);
			continue;
		}
		e->count++;
	}
	FIELD_EACH (json_object_get(page, "unreadable"), object)
		e->incomplete = !tell("%s: no node could read %s", name,
				      json_string_value(object));
	progress_draw(e->ctl, 0, 0, e->objects + e->count, "objects");
}

static enum ctl_status add_zone(struct dav_export *e, const char *name)
{
	struct buf tzid = { 0 };
	enum ctl_status status = ctl_dav_zone(
		e->ctl, ctl_dav_args(e->line, DAV_CALENDAR, name), &tzid);

	vobject_join_set_zone(e->join, buf_slice(&tzid));
	buf_fini(&tzid);
	return status;
}

static bool read_collection(struct dav_export *e, enum dav_kind kind,
			    const char *name, const char *title)
{
	json_t *cursor = NULL, *page;
	enum ctl_status status;

	buf_clear(&e->file);
	e->count = 0;
	e->join = kind == DAV_CALENDAR ? vobject_join_new() : NULL;
	do {
		json_t *args = ctl_dav_args(e->line, kind, name);

		if (cursor != NULL)
			field_set(args, "cursor", cursor);
		status = ctl_dav_call(e->ctl, "dav.read", args, SLICE_NONE,
				      &page);
		add_page(e, name, page);
		cursor = json_incref(json_object_get(page, "cursor"));
		json_decref(page);
	} while (cursor != NULL);
	if (e->join != NULL && status == CTL_DONE)
		status = add_zone(e, name);
	if (e->join != NULL)
		vobject_join_finish(&e->join, slice_str(*title ? title : name),
				    &e->file);
	return status == CTL_DONE;
}

static bool write_collection(struct dav_export *e, enum dav_kind kind,
			     const char *name, const char *title,
			     const char *path)
{
	struct stat st;

	if (strcmp(path, "-") != 0 && lstat(path, &st) == 0)
		return tell("%s exists; nothing was written", path);
	if (!read_collection(e, kind, name, title))
		return false;
	ctl_end_progress(e->ctl);
	if (strcmp(path, "-") == 0
		    ? !file_write(STDOUT_FILENO, buf_slice(&e->file),
				  "the output")
		    : !file_replace(path, buf_slice(&e->file)))
		return false;
	e->objects += e->count;
	field_append(e->rows, json_pack("{s:s, s:s, s:I}", "kind",
					ctl_dav_kinds[kind].word, "name", name,
					"objects", (json_int_t)e->count));
	return true;
}

/* The collection `name` into the file `path`; with NULL, all into a folder. */
static bool write_kind(struct dav_export *e, enum dav_kind kind,
		       const char *name, const char *path)
{
	const char *title = "";
	struct buf file = { 0 };
	const json_t *items;
	json_t *list;
	bool good = ctl_dav_call(e->ctl, ctl_dav_kinds[kind].list,
				 ctl_dav_args(e->line, kind, NULL), SLICE_NONE,
				 &list) == CTL_DONE;

	items = json_object_get(list, "collections");
	if (good && name == NULL) {
		buf_printf(&file, "%s/%s", path, ctl_dav_kinds[kind].folder);
		good = directory_make(path) && directory_make(buf_cstr(&file));
	}
	for (size_t i = 0, top = file.len; good && i < json_array_size(items);
	     i++) {
		const json_t *item = json_array_get(items, i);
		const char *own = ctl_text(item, "name");

		if (name == NULL) {
			file.len = top;
			/* An import would pass over a hidden file. */
			buf_printf(&file, "/%s%s.%s", *own == '.' ? "_" : "",
				   own, ctl_dav_kinds[kind].format);
			good = write_collection(e, kind, own,
						ctl_text(item, "title"),
						buf_cstr(&file));
		} else if (strcmp(own, name) == 0) {
			title = ctl_text(item, "title");
		}
	}
	if (good && name != NULL)
		good = write_collection(e, kind, name, title, path);
	json_decref(list);
	buf_fini(&file);
	return good;
}

static void print_report(const json_t *result)
{
	ctl_show(result,
		 "{each collections}{kind} {name}: {#objects} exported\n{end}");
	export_print_omissions(result);
}

static void report(const struct dav_export *e)
{
	json_t *result = json_pack(
		"{s:O, s:I, s:[s]}", "collections", e->rows, "objects",
		(json_int_t)e->objects, "not_exported",
		"sharing, colours and other properties of the collections");

	ctl_print_result(e->ctl, result, print_report);
	json_decref(result);
}

static bool write_folder(struct dav_export *e, const bool *wanted,
			 const char *path)
{
	if (access(path, F_OK) == 0 && !directory_is_empty(path, ""))
		return tell("%s is not an empty directory; nothing was written",
			    path);
	for (unsigned kind = 0; kind < CTL_DAV_KINDS; kind++) {
		if (wanted[kind] && !write_kind(e, kind, NULL, path))
			return false;
	}
	return true;
}

enum ctl_status ctl_run_export_any(struct ctl *ctl,
				   const struct ctl_invocation *line)
{
	struct dav_export e = { .ctl = ctl, .line = line };
	const char *path = line->args[0], *name;
	bool piped = strcmp(path, "-") == 0, wanted[CTL_DAV_KINDS], good;
	enum dav_kind kind;

	for (kind = 0; kind < CTL_DAV_KINDS; kind++)
		wanted[kind] = ctl_dav_asks_for(line, kind) ||
			       (line->options[OPT_FORMAT] == NULL &&
				ctl_dav_has_extension(slice_str(path), kind));
	if (!wanted[DAV_CALENDAR] && !wanted[DAV_ADDRESSBOOK])
		return ctl_run_export(ctl, line);
	if (!ctl_dav_check_options(line))
		return CTL_USAGE;
	kind = wanted[DAV_CALENDAR] ? DAV_CALENDAR : DAV_ADDRESSBOOK;
	name = line->options[OPT_CALENDAR] != NULL
		       ? line->options[OPT_CALENDAR]
		       : line->options[OPT_ADDRESSBOOK];
	if (name == NULL &&
	    (piped || ctl_dav_has_extension(slice_str(path), kind)))
		name = "Default";
	if (name != NULL && wanted[DAV_CALENDAR] && wanted[DAV_ADDRESSBOOK])
		return ctl_misuse("a file holds either a calendar (.ics) or an "
				  "address book (.vcf); for all of them use "
				  "--format dav and a directory");
	e.rows = json_array();
	good = name != NULL ? write_kind(&e, kind, name, path)
			    : write_folder(&e, wanted, path);
	if (e.incomplete || (!good && json_array_size(e.rows) > 0))
		ctl_shortfall(ctl, "the export is incomplete");
	if (good && !piped)
		report(&e);
	json_decref(e.rows);
	buf_fini(&e.file);
	return good ? CTL_DONE : CTL_NOT_DONE;
}
