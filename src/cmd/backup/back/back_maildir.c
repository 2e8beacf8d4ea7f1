/*
 * One pass over one account: reads its trees, and brings its Maildir up to
 * date.
 *
 * A folder's state gets the stamp of its status only after the files are
 * synced. A folder whose stamp is still right is not read.
 */
#include <inttypes.h>
#include <limits.h>
#include <unistd.h>

#include "base/mem.h"
#include "cmd/backup/back/back.h"
#include "cmd/backup/export/scripts.h"

#define READ_MARKS "murder-read-marks"
#define PUBLIC_MARK "murder-public" /* in a Maildir with our public folders */

/* ---- reading the account ---- */

/* Sets the "status" of the records from `first` on that are in one group. */
static bool read_statuses(struct ctl *ctl, const json_t *records, size_t *first)
{
	uint64_t group = field_number(json_array_get(records, *first), "group");
	json_t *ids = json_array();
	json_t *statuses;
	json_t *status;
	size_t count;

	for (count = 0; count < BACKUP_STATUS_MAX; count++) {
		const json_t *record = json_array_get(records, *first + count);

		if (!record || field_number(record, "group") != group)
			break;
		field_append(ids, field_number(record, "id"));
	}
	if (request_document(
		    ctl, "backup.read",
		    FIELDS("what", "status", "group", group, "mailboxes", ids),
		    &statuses))
		return false;
	FIELD_EACH (statuses, status)
		if (json_is_object(status))
			json_object_set(
				json_array_get(records, *first + status_at),
				"status", status);
	json_decref(statuses);
	*first += count;
	return true;
}

static bool read_tree(struct back_pass *pass, const char *top)
{
	const json_t *records;
	json_t *tree;
	bool good = true;

	if (request_tree(pass->back->ctl, top, pass->account->user, true,
			 &tree))
		return false;
	records = json_object_get(tree, "mailboxes");
	for (size_t i = 0; good && i < json_array_size(records);)
		good = read_statuses(pass->back->ctl, records, &i);
	if (json_array_size(records) > 0)
		json_array_append(pass->trees, tree);
	json_decref(tree);
	return good;
}

static void add_folders(struct back_pass *pass, const json_t *tree)
{
	const json_t *records = json_object_get(tree, "mailboxes");
	struct buf directory = { 0 };
	const json_t *record;

	pass->folders = mem_realloc(pass->folders,
				    (pass->count + json_array_size(records)) *
					    sizeof(*pass->folders));
	FIELD_EACH (records, record) {
		if (field_flag(record, "collection"))
			continue;
		buf_clear(&directory);
		export_maildir_add_directory(field_string(record, "path"),
					     &directory);
		pass->folders[pass->count++] = (struct back_folder){
			.tree = tree,
			.record = record,
			.status = json_object_get(record, "status"),
			.directory = arena_printf(&pass->arena, "%s",
						  buf_cstr(&directory)),
		};
		pass->account->is_shared |= field_flag(record, "shared");
	}
	buf_fini(&directory);
}

static enum back_place place_of(const json_t *tree)
{
	const json_t *user =
		json_array_get(json_object_get(tree, "records"), 0);
	bool is_assigned = *field_string(user, "backend") != '\0';

	if (field_is(tree, "way_back", "closed"))
		return BACK_CLOSED;
	return is_assigned || field_is(tree, "way_back", "away") ? BACK_AWAY
								 : BACK_HERE;
}

bool back_pass_load(struct back_pass *pass, struct back *back,
		    struct back_account *account)
{
	const json_t *value;

	*pass = (struct back_pass){ .back = back,
				    .account = account,
				    .trees = json_array() };
	FIELD_EACH (account->tops, value)
		if (!read_tree(pass, json_string_value(value)))
			return false;
	account->place = BACK_NO_MAIL;
	account->is_shared = !account->user;
	FIELD_EACH (pass->trees, value) {
		enum back_place place = place_of(value);

		add_folders(pass, value);
		pass->owner = field_number(value, "id");
		if (pass->count > 0 && place > account->place)
			account->place = place;
	}
	return true;
}

void back_pass_fini(struct back_pass *pass)
{
	for (size_t i = 0; i < pass->count; i++)
		json_decref(pass->folders[i].state);
	mem_free(pass->folders);
	export_dir_close(&pass->maildir);
	export_dir_close(&pass->home);
	json_decref(pass->trees);
	arena_fini(&pass->arena);
}

/* ---- one folder ---- */

static const char *label_of(struct back_pass *pass,
			    const struct back_folder *folder)
{
	return arena_printf(&pass->arena, "%s: %s", pass->account->label,
			    field_string(folder->record, "own_name"));
}

/* A digest of all that the folder's mail files depend on; 0: it is unknown. */
static uint64_t stamp_of(const struct back_folder *folder)
{
	static const char *const keys[] = { "uidnext", "modseq", "messages",
					    "saved" };
	struct buf text = { 0 };
	const json_t *record;
	uint64_t stamp;

	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		buf_printf(&text, "%" PRIu64 " ",
			   field_number(folder->status, keys[i]));
	buf_printf(&text, "%" PRIu64 " %s\n%s",
		   field_number(folder->record, "uidvalidity"),
		   field_string(folder->record, "name"),
		   field_string(folder->record, "dovecot_acl"));
	FIELD_EACH (json_object_get(folder->tree, "records"), record)
		if (!*folder->directory && field_is(record, "kind", "uidls"))
			field_dump(record, &text);
	stamp = folder->status ? xxh3(buf_slice(&text)) : 0;
	buf_fini(&text);
	return stamp;
}

/* Dovecot has these only in its binary indexes; `doveadm flags` sets them. */
static bool write_read_marks(struct back_pass *pass, struct back_folder *folder,
			     json_t *readers)
{
	json_t *ids = json_array();
	struct buf text = { 0 };
	const json_t *reader;
	json_t *page = NULL;
	bool good;

	FIELD_EACH_KEY (readers, it) {
		uint64_t id;

		if (slice_to_u64(slice_str(json_object_iter_key(it)), INT64_MAX,
				 &id))
			field_append(ids, id);
	}
	good = json_array_size(ids) == 0 ||
	       !request_document(pass->back->ctl, "backup.directory",
				 FIELDS("part", "readers", "mailbox",
					field_number(folder->record, "id"),
					"readers", json_incref(ids)),
				 &page);
	FIELD_EACH (json_object_get(page, "records"), reader)
		buf_printf(&text, "%s\t%s\t%s\n", field_string(reader, "user"),
			   field_string(reader, "folder"),
			   field_string(
				   readers,
				   id_key_of(field_number(reader, "id")).text));
	field_set(folder->state, "readers", field_length(page, "records"));
	good = good && back_folder_put(pass, folder->directory, READ_MARKS,
				       buf_slice(&text), NULL);
	buf_fini(&text);
	json_decref(page);
	json_decref(ids);
	return good;
}

static bool write_mail(struct back_pass *pass, struct back_folder *folder)
{
	struct back *back = pass->back;
	struct export_folder out = {
		.root = &pass->maildir,
		.tree = folder->tree,
		.record = folder->record,
		.name = field_string(folder->record, "path"),
		.label = label_of(pass, folder),
		.is_served_later = true,
		.synced_below =
			(uint32_t)field_number(folder->state, "synced_below"),
		.readers = json_object(),
	};
	enum err err =
		export_mail(back->ctl, &export_maildir, &out, &back->progress);
	bool good = !err && !out.has_failed &&
		    write_read_marks(pass, folder, out.readers);

	json_decref(out.readers);
	pass->changed = true;
	if (!good)
		return err == ERR_GONE; /* the next pass removes it */
	field_set(folder->state, "stamp", stamp_of(folder));
	field_set(folder->state, "times", out.times);
	field_set(folder->state, "synced_below", out.uidnext);
	field_set(folder->state, "lost_keywords", out.lost_keywords);
	folder->is_dirty = true;
	return true;
}

static bool can_be_written(struct back_pass *pass,
			   const struct back_folder *folder)
{
	const char *name = field_string(folder->record, "name");

	if (field_flag(folder->record, "quarantined"))
		return tell("%s is in quarantine; release or delete it", name);
	if (!*field_string(folder->record, "path"))
		return tell("%s has no name for clients; rename it", name);
	return strlen(folder->directory) <= NAME_MAX ||
	       tell("%s: the name is too long for a Maildir; rename the folder",
		    label_of(pass, folder));
}

/* The ACL comes first: without one, a wider default might apply to the mail. */
static bool write_folder(struct back_pass *pass, struct back_folder *folder)
{
	uint64_t stamp = stamp_of(folder);
	bool acl_changed = false;

	if (!can_be_written(pass, folder))
		return false;
	if (!folder->state) {
		folder->state = back_folder_new_state(
			pass, field_number(folder->record, "id"));
		if (!back_folder_store(pass, folder->directory, folder->state))
			return false;
	}
	if (!back_folder_put(
		    pass, folder->directory, "dovecot-acl",
		    field_text(folder->record, "dovecot_acl", &pass->arena),
		    &acl_changed))
		return false;
	pass->changed |= acl_changed;
	pass->account->acl_changed |= acl_changed;
	return (stamp != 0 && stamp == field_number(folder->state, "stamp")) ||
	       write_mail(pass, folder);
}

/* ---- the account ---- */

static bool write_scripts(struct back_pass *pass)
{
	struct script_export job = {
		.tree = json_array_get(pass->trees, 0),
		.home = &pass->home,
		.directory = pass->back->sieve_dir,
		.link = pass->back->sieve_active,
		.arena = &pass->arena,
	};
	bool good = export_scripts(&job);

	FIELD_EACH_KEY (job.renamed, it)
		back_lose(
			pass->back, pass->account->label,
			"the name of the Sieve script \"%s\", which becomes %s",
			json_object_iter_key(it),
			json_string_value(json_object_iter_value(it)));
	json_decref(job.renamed);
	pass->changed |= job.changed;
	return good;
}

static bool write_subscriptions(struct back_pass *pass)
{
	const json_t *tree = json_array_get(pass->trees, 0);
	struct buf text = { 0 };
	const json_t *record;
	bool good;

	FIELD_EACH (json_object_get(tree, "records"), record) {
		if (!field_is(record, "kind", "subscription") ||
		    !*field_string(record, "path"))
			continue;
		buf_add_str(&text, field_string(record, "prefix"));
		export_add_path(field_string(record, "path"), '.', &text);
		buf_add_octet(&text, '\n');
	}
	good = export_dir_put(&pass->maildir, "subscriptions", buf_slice(&text),
			      &pass->changed);
	buf_fini(&text);
	return good;
}

/* Dovecot builds these again. */
static bool drop_caches(struct back_pass *pass)
{
	return export_dir_remove_files(&pass->maildir, "dovecot.list.index") &&
	       export_dir_remove(&pass->maildir, "maildirsize") &&
	       (!pass->account->acl_changed ||
		export_dir_remove(&pass->maildir, "dovecot-acl-list"));
}

static bool commit(struct back_pass *pass)
{
	bool good =
		drop_caches(pass) && (syncfs(pass->maildir.fd) == 0 ||
				      tell_errno("write", pass->maildir.path));

	for (size_t i = 0; good && i < pass->count; i++)
		if (pass->folders[i].is_dirty)
			good = back_folder_store(pass,
						 pass->folders[i].directory,
						 pass->folders[i].state);
	return good;
}

static bool write_account(struct back_pass *pass)
{
	bool good = true;

	if (field_flag(json_array_get(pass->trees, 0), "held"))
		return tell("%s is held: the account source has renamed the "
			    "user or given the name to another, who would get "
			    "this mail in Dovecot; see `murderctl user list "
			    "--held`",
			    pass->account->label);
	if (!back_enter_home(pass, pass->count > 0 ? EXPORT_CREATE
						   : EXPORT_IF_EXISTS))
		return false;
	if (pass->account->place != BACK_CLOSED &&
	    export_dir_has(&pass->maildir, BACK_SERVED))
		return pass->count == 0 ||
		       tell("Dovecot has served %s since an earlier switch, so "
			    "it is left as it is; move it away",
			    pass->maildir.path);
	if (!back_folders_match(pass) ||
	    (pass->account->user && !back_record_home(pass)))
		return false;
	for (size_t i = 0; i < pass->count; i++)
		good &= write_folder(pass, &pass->folders[i]);
	if (pass->account->user)
		good = write_subscriptions(pass) && write_scripts(pass) && good;
	else
		good &= export_dir_put(&pass->maildir, PUBLIC_MARK,
				       SLICE_LIT("\n"), NULL);
	back_list_account(pass);
	return (!pass->changed || commit(pass)) && good;
}

/* Only a switch freezes mail, so any other was never copied. */
static bool check_left_behind(const struct back_pass *pass)
{
	bool good = true;

	for (size_t i = 0; i < pass->count; i++) {
		const struct back_folder *folder = &pass->folders[i];

		if (field_number(folder->status, "messages") > 0 &&
		    !field_flag(folder->status, "frozen"))
			good = tell("%s: a backend serves this account, but %s "
				    "has mail here that was not copied",
				    pass->account->label,
				    field_string(folder->record, "name"));
	}
	return good;
}

/* Public trees are opened one by one, but only after the last pass of all. */
static bool finish_opening(const struct back_pass *pass)
{
	const json_t *tree;

	FIELD_EACH (pass->trees, tree)
		if (place_of(tree) == BACK_CLOSED &&
		    request(pass->back->ctl, "migrate.open",
			    FIELDS("name", field_string(tree, "name")), NULL))
			return false;
	return true;
}

/* After the last public folder is deleted, its copy must go too. */
static bool has_public_copy(struct back_pass *pass)
{
	bool found = !pass->account->user && pass->account->home &&
		     back_enter_home(pass, EXPORT_IF_EXISTS) &&
		     export_dir_has(&pass->maildir, PUBLIC_MARK);

	export_dir_close(&pass->maildir);
	export_dir_close(&pass->home);
	return found;
}

bool back_copy(struct back *back, struct back_account *account)
{
	struct back_pass pass;
	bool good = back_pass_load(&pass, back, account);

	if (good && account->place == BACK_AWAY)
		good = finish_opening(&pass) && check_left_behind(&pass);
	else if (good &&
		 (account->place != BACK_NO_MAIL || has_public_copy(&pass)))
		good = write_account(&pass);
	account->is_final = good && !pass.changed;
	for (size_t i = 0; i < pass.count; i++)
		account->is_final &=
			field_flag(pass.folders[i].status, "frozen");
	back_pass_fini(&pass);
	return good;
}
