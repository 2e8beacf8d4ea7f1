/*
 * Programs export a collection either as one file or as a folder with a file
 * for each object. Radicale and vdirsyncer keep its title and color beside the
 * objects.
 */
#include "cmd/dav/layout.h"

#include "base/digest.h"
#include "base/text/unicode.h"
#include "vobject/file.h"

#define METADATA_MAX 65536 /* bytes that are read of such a file */

static const struct source_file *child(const struct source_file *folder,
				       const char *name)
{
	const struct source_file *file = source_child(folder, slice_str(name));

	return file != NULL && file->type == SOURCE_FILE ? file : NULL;
}

static void set_text(json_t *args, const char *key, struct slice text)
{
	text = slice_trim(text);
	if (text.len > 0 && text.len <= 1024 &&
	    slice_find(text, 0) == text.len && utf8_valid(text))
		json_object_set_new(
			args, key,
			json_stringn((const char *)text.data, text.len));
}

static void read_metadata(const struct source *source,
			  const struct source_file *folder, json_t *args)
{
	static const char *const files[][3] = {
		/* vdirsyncer's file, Radicale's key, our argument */
		{ "displayname", "D:displayname", "title" },
		{ "color", "ICAL:calendar-color", "color" },
	};
	const struct source_file *file = child(folder, ".Radicale.props");
	struct source_view view = { 0 };
	json_t *props = NULL;

	if (file != NULL && !source_read(source, file, METADATA_MAX, &view))
		props = json_loadb((const char *)view.bytes.data,
				   view.bytes.len, JSON_REJECT_DUPLICATES,
				   NULL);
	for (size_t i = 0; i < 2; i++) {
		set_text(args, files[i][2],
			 slice_str(ctl_text(props, files[i][1])));
		file = child(folder, files[i][0]);
		if (file != NULL &&
		    !source_read(source, file, METADATA_MAX, &view))
			set_text(args, files[i][2], view.bytes);
	}
	json_decref(props);
	source_view_fini(&view);
}

void layout_set_name(json_t *args, struct slice name)
{
	struct buf clean = { 0 };

	while (name.len > 0) {
		uint32_t c = 0;
		size_t len = utf8_decode(name, &c);

		if (clean.len + len + 1 > DAV_COLLECTION_MAX)
			break;
		if (len == 0 || c < ' ' || c == 0x7f || c == '/' ||
		    c == DAV_SHARED_MARK)
			buf_add_octet(&clean, '_');
		else
			buf_add(&clean, name.data, len);
		name = slice_from(name, len > 0 ? len : 1);
	}
	if (strspn(buf_cstr(&clean), ". ") < clean.len)
		set_text(args, "name", buf_slice(&clean));
	else
		json_object_set_new(args, "name", json_string("_"));
	buf_fini(&clean);
}

static bool is_in_archive(const struct source_file *file)
{
	for (file = file->parent; file != NULL; file = file->parent) {
		if (file->packed)
			return true;
	}
	return false;
}

void layout_read_header(struct slice text, json_t *args)
{
	struct buf value = { 0 };

	vobject_file_title(text, &value);
	set_text(args, "title", buf_slice(&value));
	buf_clear(&value);
	vobject_file_property(text, "X-APPLE-CALENDAR-COLOR COLOR", &value);
	set_text(args, "color", buf_slice(&value));
	buf_fini(&value);
}

const struct source_file *layout_choose(const struct source *source,
					const struct source_file *file,
					enum dav_kind kind, struct slice text,
					size_t objects, json_t *args)
{
	const struct source_file *folder = file->parent, *origin = NULL;
	struct buf title = { 0 };
	struct slice stem = file->name;
	bool marked; /* the folder is a collection */
	bool whole;  /* the file is one */

	json_object_set_new(args, "name", json_string("Default"));
	if (folder == NULL)
		return NULL;
	if (ctl_dav_has_extension(stem, kind))
		stem.len -= 4;
	vobject_file_title(text, &title);
	marked = child(folder, ".Radicale.props") != NULL ||
		 child(folder, "displayname") != NULL;
	whole = objects > 1 || (title.len > 0 && is_in_archive(file)) ||
		slice_eq(folder->name, slice_str(ctl_dav_kinds[kind].folder));
	if (whole && !marked) {
		layout_set_name(args, stem);
		layout_read_header(text, args);
		origin = file;
	} else if (marked || folder->parent != NULL) {
		layout_set_name(args, folder->name);
		read_metadata(source, folder, args);
		origin = folder;
	}
	buf_fini(&title);
	return origin;
}

void layout_distinguish(json_t *args, struct slice path)
{
	struct buf name = { 0 };

	buf_printf(&name, "%.*s-%08x",
		   SLICE_FMT(slice_first(slice_str(ctl_text(args, "name")),
					 DAV_COLLECTION_MAX / 2)),
		   (uint32_t)xxh3(path));
	layout_set_name(args, buf_slice(&name));
	buf_fini(&name);
}
