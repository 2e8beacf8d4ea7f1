/*
 * The cluster records when the name of an alias or group changes its meaning.
 * A snapshot without an "index" is older than those records. For it, a name
 * means another if it has members and none of them was a member then.
 */
#include "base/text/letter_case.h"
#include "cmd/backup/restore/restore.h"

static bool was_member(struct restore *restore, uint64_t user, const char *kind,
		       const char *name)
{
	json_t *tree = archive_tree(&restore->archive,
				    tree_list_find_id(&restore->trees, user));
	const json_t *record;
	bool found = false;

	FIELD_EACH (json_object_get(tree, "records"), record)
		if (strcmp(field_string(record, "of"), kind) == 0)
			found = field_lists(record, "by_hand", name) ||
				field_lists(record, "by_sync", name);
	json_decref(tree);
	return found;
}

static enum err compare(struct restore *restore, const char *kind,
			const char *name, bool *replaced_r)
{
	json_t *now;
	enum err err = request(restore->ctl, "restore.look",
			       json_pack("{s:s, s:o}", "of", kind, "roster",
					 field_of_text(slice_str(name))),
			       &now);
	const json_t *members = json_object_get(now, "members");
	const json_t *member;

	*replaced_r = json_array_size(members) > 0;
	FIELD_EACH (members, member) {
		uint64_t id = restore_identify(
			restore, slice_str(field_string(member, "name")));
		json_t *today = NULL;

		/* One who was restored has another id, one who was renamed
		 * another name. */
		if (!err && *replaced_r)
			err = restore_name_of(restore, id, &today);
		if (!json_equal(today, json_object_get(member, "name")))
			id = field_number(member, "id");
		*replaced_r =
			*replaced_r && !was_member(restore, id, kind, name);
	}
	json_decref(now);
	return err;
}

enum err restore_check_roster(struct restore *restore, const char *kind,
			      struct slice name, bool *replaced_r)
{
	struct buf key = { 0 };
	enum err err = ERR_NONE;
	const json_t *known;

	*replaced_r = false;
	if (json_object_get(restore->summary, "index") ||
	    restore_is_foreign(restore))
		return ERR_NONE;
	buf_add_str(&key, kind);
	letter_case_fold(name, &key);
	known = json_object_get(restore->rosters, buf_cstr(&key));
	if (known)
		*replaced_r = json_is_true(known);
	else
		err = compare(restore, kind, buf_cstr(&key) + strlen(kind),
			      replaced_r);
	if (!err)
		json_object_set_new(restore->rosters, buf_cstr(&key),
				    json_boolean(*replaced_r));
	buf_fini(&key);
	return err;
}

static enum err check_names(struct restore *restore, const json_t *record,
			    json_t *names)
{
	const char *kind = field_string(record, "of");
	struct arena arena = { 0 };
	enum err err = ERR_NONE;

	for (size_t n = json_array_size(names); !err && n-- > 0;) {
		struct slice name =
			field_to_text(json_array_get(names, n), &arena);
		bool replaced;

		err = restore_check_roster(restore, kind, name, &replaced);
		if (err || !replaced)
			continue;
		restore_note_loss(restore,
				  "%s: the %s %.*s, which has "
				  "only other members now",
				  field_string(record, "name"), kind,
				  SLICE_FMT(name));
		json_array_remove(names, n);
	}
	arena_fini(&arena);
	return err;
}

enum err restore_check_memberships(struct restore *restore,
				   const json_t *records)
{
	enum err err = ERR_NONE;
	const json_t *record;

	FIELD_EACH (records, record) {
		const char *kind = field_string(record, "of");

		if (!err && strcmp(kind, "domain") != 0)
			err = check_names(restore, record,
					  json_object_get(record, "by_hand"));
		if (!err && strcmp(kind, "alias") == 0)
			err = check_names(restore, record,
					  json_object_get(record, "by_sync"));
	}
	return err;
}
