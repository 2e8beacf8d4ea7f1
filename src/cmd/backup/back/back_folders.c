/*
 * The directories of a Maildir: which of them this command has written, and for
 * which mailbox. Each has a state file, so a rename is one atomic step.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>

#include "cmd/backup/back/back.h"

json_t *back_folder_new_state(const struct back_pass *pass, uint64_t id)
{
	return FIELDS("cluster", pass->back->cluster, "owner", pass->owner,
		      "id", id);
}

bool back_folder_put(struct back_pass *pass, const char *directory,
		     const char *name, struct slice bytes, bool *changed)
{
	struct export_dir dir;
	bool good = export_dir_enter(&pass->maildir, slice_str(directory),
				     EXPORT_CREATE, &dir) &&
		    export_dir_put(&dir, name, bytes, changed);

	export_dir_close(&dir);
	return good;
}

bool back_folder_store(struct back_pass *pass, const char *directory,
		       const json_t *state)
{
	struct buf text = { 0 };
	bool good;

	field_dump(state, &text);
	good = back_folder_put(pass, directory, BACK_STATE, buf_slice(&text),
			       NULL);
	buf_fini(&text);
	return good;
}

/* ---- removing ---- */

static bool remove_messages(const struct export_dir *dir)
{
	json_t *files = export_maildir_scan(dir, true);
	struct export_dir cur = { 0 };
	struct export_dir tmp = { 0 };
	bool good = files &&
		    export_dir_enter(dir, SLICE_LIT("cur"), EXPORT_IF_EXISTS,
				     &cur) &&
		    export_dir_enter(dir, SLICE_LIT("tmp"), EXPORT_IF_EXISTS,
				     &tmp) &&
		    export_dir_remove_files(&tmp, "murder");

	FIELD_EACH_KEY (files, it)
		good = good &&
		       export_dir_remove(
			       &cur,
			       json_string_value(json_object_iter_value(it)));
	export_dir_close(&tmp);
	export_dir_close(&cur);
	json_decref(files);
	return good;
}

/* Mail that arrives meanwhile keeps its directory from being removed. */
bool back_folder_remove(struct back_pass *pass, const char *directory)
{
	struct export_dir dir;
	bool good = export_dir_enter(&pass->maildir, slice_str(directory),
				     EXPORT_IF_EXISTS, &dir) &&
		    remove_messages(&dir) && export_dir_remove(&dir, "new") &&
		    export_dir_remove(&dir, "cur") &&
		    export_dir_remove(&dir, "tmp") &&
		    export_dir_remove_files(&dir, "dovecot") &&
		    export_dir_remove(&dir, "maildirfolder") &&
		    export_dir_remove_files(&dir, "murder") &&
		    export_dir_remove(&pass->maildir, directory);

	export_dir_close(&dir);
	return good;
}

/* ---- the survey ---- */

static bool check_contents(const struct back_pass *pass,
			   const struct export_dir *dir, json_t *state)
{
	json_t *files;

	if (state && (!field_is(state, "cluster", pass->back->cluster) ||
		      field_number(state, "owner") != pass->owner))
		return tell("%s was written for another account or cluster, "
			    "and is left as it is; move it away",
			    dir->path);
	if (state && field_number(state, "times") == export_maildir_times(dir))
		return true;
	json_object_del(state, "stamp");
	files = export_maildir_scan(dir, state != NULL);
	json_decref(files);
	return files != NULL;
}

/* Adds the state of one directory to `states`, if it has one. */
static bool survey_one(const struct back_pass *pass, const char *directory,
		       json_t *states)
{
	struct buf text = { 0 };
	struct export_dir dir;
	json_t *state = NULL;
	bool good = export_dir_enter(&pass->maildir, slice_str(directory),
				     EXPORT_IF_EXISTS, &dir) &&
		    export_dir_read(&dir, BACK_STATE, &text);

	if (good && text.len > 0)
		state = field_parse(buf_slice(&text));
	good = good && check_contents(pass, &dir, state);
	if (state)
		json_object_set_new_nocheck(states, directory, state);
	export_dir_close(&dir);
	buf_fini(&text);
	return good;
}

/* The Maildir may be the home, with files such as .dovecot.sieve. */
static bool is_folder(const struct export_dir *maildir, const char *name)
{
	struct stat info;

	return name[0] == '.' && fstatat(maildir->fd, name, &info, 0) == 0 &&
	       S_ISDIR(info.st_mode);
}

static bool survey(const struct back_pass *pass, json_t *states)
{
	json_t *names = export_dir_list(&pass->maildir);
	bool good = names && survey_one(pass, "", states);

	FIELD_EACH_KEY (names, it) {
		const char *name = json_object_iter_key(it);

		if (good && is_folder(&pass->maildir, name))
			good = survey_one(pass, name, states);
	}
	json_decref(names);
	return good;
}

/* ---- renames and deletions ---- */

/* While it is renamed, so that two folders can swap their names. */
static const char *parking_name(struct back_pass *pass,
				const struct back_folder *folder)
{
	return arena_printf(&pass->arena, ".murder-renamed-%" PRIu64,
			    field_number(folder->record, "id"));
}

/* The top directory is INBOX: it is never renamed, only written again. */
static bool settle(struct back_pass *pass, const char *directory, json_t *state,
		   struct back_folder *folder, json_t *parked)
{
	const char *parking;

	if (folder && !folder->state &&
	    strcmp(folder->directory, directory) == 0) {
		folder->state = json_incref(state);
		return true;
	}
	if (!*directory)
		return true;
	pass->changed = true;
	pass->account->acl_changed = true;
	if (!folder || folder->state || !*folder->directory)
		return back_folder_remove(pass, directory);
	parking = parking_name(pass, folder);
	folder->state = json_incref(state);
	field_append(parked, (size_t)(folder - pass->folders));
	return export_dir_rename(&pass->maildir, directory, parking);
}

/* Dovecot may have made an empty folder of the new name. */
static bool unpark(struct back_pass *pass, const struct back_folder *folder)
{
	return (!export_dir_has(&pass->maildir, folder->directory) ||
		back_folder_remove(pass, folder->directory)) &&
	       export_dir_rename(&pass->maildir, parking_name(pass, folder),
				 folder->directory);
}

bool back_folders_match(struct back_pass *pass)
{
	json_t *states = json_object();
	json_t *numbers = json_object();
	json_t *parked = json_array();
	bool good = survey(pass, states);
	const json_t *number;

	for (size_t i = 0; i < pass->count; i++)
		field_set(numbers,
			  id_key_of(field_number(pass->folders[i].record, "id"))
				  .text,
			  i);
	FIELD_EACH_KEY (states, it) {
		json_t *state = json_object_iter_value(it);

		number = json_object_get(
			numbers, id_key_of(field_number(state, "id")).text);
		good = good &&
		       settle(pass, json_object_iter_key(it), state,
			      number ? &pass->folders[json_integer_value(
					       number)]
				     : NULL,
			      parked);
	}
	FIELD_EACH (parked, number)
		good = good &&
		       unpark(pass, &pass->folders[json_integer_value(number)]);
	json_decref(parked);
	json_decref(numbers);
	json_decref(states);
	return good;
}
