/*
 * Names the folders of held mail (held.h):
 *
 *   Held/Expunged/FOLDER      expunged from a folder that exists
 *   Held/Deleted-ID/FOLDER    a deleted folder or collection
 *   Held/Expunged-ID/FOLDER   expunged from that, or from a collection
 *
 * A name that is too long for a Maildir gets the ID, and is cut.
 */
#include "cmd/backup/export/held.h"

#include <inttypes.h>
#include <limits.h>

#include "base/text/unicode.h"
#include "cmd/backup/export.h"
#include "cmd/backup/take/take.h"

static bool is_taken(const json_t *mailboxes, struct slice top)
{
	const json_t *record;

	FIELD_EACH (mailboxes, record) {
		struct slice folder = slice_str(field_string(record, "folder"));

		if (!json_object_get(record, "held") &&
		    slice_eq_nocase(slice_cut(&folder, '/'), top))
			return true;
	}
	return false;
}

static bool fits(struct buf *name)
{
	struct buf directory = { 0 };
	size_t len;

	export_maildir_add_directory(buf_cstr(name), &directory);
	len = directory.len;
	buf_fini(&directory);
	return len <= NAME_MAX;
}

static void name_one(json_t *record, const char *top, const json_t *by_id)
{
	uint64_t id = field_number(record, "id") & ~BACKUP_KEPT_BIT;
	struct id_key key = id_key_of(id);
	const json_t *origin = json_object_get(by_id, key.text);
	const char *folder = field_string(record, "folder");
	const char *item = strchr(field_string(record, "name"), '/');
	const char *why =
		field_is(record, "held", "deleted") ? "Deleted" : "Expunged";
	struct slice rest = slice_str(item ? item + 1 : folder);
	struct buf name = { 0 };

	buf_printf(&name, "%s/%s/%.*s", top, why, SLICE_FMT(rest));
	if (!origin || json_object_get(origin, "held") || !*folder ||
	    !fits(&name)) {
		buf_clear(&name);
		buf_printf(&name, "%s/%s-%" PRIu64 "/%.*s", top, why, id,
			   SLICE_FMT(rest));
	}
	while (!fits(&name) || name.data[name.len - 1] == '/')
		name.len = utf8_first(buf_slice(&name), name.len - 1).len;
	field_set(record, "folder", buf_slice(&name));
	buf_fini(&name);
}

void export_name_held(const json_t *tree)
{
	const json_t *mailboxes = json_object_get(tree, "mailboxes");
	json_t *by_id = take_mailboxes_by_id(tree);
	struct buf top = { 0 };
	json_t *record;

	buf_add_str(&top, "Held");
	for (unsigned n = 2; is_taken(mailboxes, buf_slice(&top)); n++) {
		buf_clear(&top);
		buf_printf(&top, "Held-%u", n);
	}
	FIELD_EACH (mailboxes, record)
		if (json_object_get(record, "held"))
			name_one(record, buf_cstr(&top), by_id);
	json_decref(by_id);
	buf_fini(&top);
}
