/*
 * `murderctl import-salvaged`: adds to the cluster what an export of `salvage`
 * has and the cluster lacks.
 *
 * For each user: who is that today? -> add the account if it is missing -> list
 * the messages that it has -> place the folders (merge.h) -> import the other
 * messages, the calendars and missing scripts -> name what still differs. Then
 * the same for each shared mailbox, and lost bodies. Mail that is left out is
 * named, and the exit status is then 1.
 */
#include <unistd.h>

#include "backup/files.h"
#include "cmd/backup/requests.h"
#include "cmd/ctl_command.h"
#include "cmd/ctl_printable.h"
#include "cmd/import/import_plan.h"
#include "cmd/salvage/merge.h"
#include "cmd/salvage/salvage.h"

struct run {
	struct ctl *ctl;
	const struct ctl_invocation *line;
	const char *top;
	struct merge merge;
	json_t *handled; /* the paths of trees, as keys */
	struct buf path;
	enum ctl_status status;
};

static void note(struct run *run, enum ctl_status status)
{
	if (status != CTL_DONE && run->status != CTL_UNKNOWN)
		run->status = status;
	/* After a refusal the daemon may have closed the connection. */
	if (status != CTL_DONE && ctl_reconnect(run->ctl))
		run->status = CTL_UNKNOWN;
}

static char *path_of(struct run *run, const char *kind, const char *name)
{
	buf_clear(&run->path);
	buf_printf(&run->path, "%s/%s", run->top, kind);
	if (name)
		salvage_path_add(&run->path, slice_str(name));
	(void)buf_cstr(&run->path);
	return (char *)run->path.data;
}

/* ---- what the cluster has ---- */

static enum err load_tree(struct merge *merge)
{
	json_decref(merge->ours);
	return request_tree(merge->ctl, merge->root, merge->user, false,
			    &merge->ours);
}

static bool add_hashes(struct ctl *ctl, uint64_t id, struct multiset *hashes)
{
	enum err err = request_identities(ctl, id, ALL_UIDS, hashes);

	return !err || err == ERR_GONE;
}

/* Kept messages count too: they were expunged here. */
static bool load_hashes(const struct merge *merge, struct multiset *hashes)
{
	const json_t *mailbox;

	FIELD_EACH (json_object_get(merge->ours, "mailboxes"), mailbox) {
		uint64_t id = field_number(mailbox, "id");

		if (!add_hashes(merge->ctl, id, hashes) ||
		    !add_hashes(merge->ctl, id | BACKUP_KEPT_BIT, hashes))
			return false;
	}
	multiset_sort(hashes);
	return true;
}

/* ---- importing ---- */

static void announce(const struct run *run, const char *name)
{
	if (!run->ctl->json)
		ctl_put_line(stdout, "%s:", name);
}

static enum ctl_status import_dav(struct run *run)
{
	struct ctl_invocation line = *run->line;
	char *path =
		path_of(run, "dav", field_string(run->merge.theirs, "user"));

	if (access(path, F_OK) != 0)
		return CTL_DONE;
	line.args = &path;
	line.options[OPT_USER] = run->merge.user;
	line.options[OPT_FORMAT] = "dav";
	return ctl_run_import_any(run->ctl, &line);
}

/* Copies of the user's records of a kind, under the user's present name. */
static json_t *records_of(const struct merge *merge, const char *kind)
{
	json_t *records = json_array();
	const json_t *record;

	FIELD_EACH (json_object_get(merge->theirs, "records"), record) {
		json_t *copy;

		if (strcmp(field_string(record, "kind"), kind) != 0)
			continue;
		copy = json_deep_copy(record);
		field_set_text(copy,
			       json_object_get(copy, "user") ? "user" : "name",
			       slice_str(merge->user));
		json_array_append_new(records, copy);
	}
	return records;
}

static uint64_t inbox_validity(const json_t *tree)
{
	return field_number(
		json_array_get(json_object_get(tree, "mailboxes"), 0),
		"uidvalidity");
}

/*
 * A node that was reverted can give an id to another user, so the INBOX has to
 * confirm a rename.
 */
static bool is_certain(const struct merge *merge, const char *path)
{
	return !merge->user ||
	       strcmp(field_string(merge->theirs, "user"), merge->user) == 0 ||
	       inbox_validity(merge->theirs) == inbox_validity(merge->ours) ||
	       tell("left out %s: it is not certain that this user is now %s; "
		    "if so, use `murderctl import`",
		    path, merge->user);
}

static void import_tree(struct run *run, char *path)
{
	struct merge *merge = &run->merge;
	struct multiset hashes = { .key_size = SHA256_SIZE };
	const struct ctl_import_known known = { &hashes, json_object() };
	const struct ctl_import_options options = { .known = &known,
						    .dry_run = merge->dry,
						    .user = merge->user };
	bool dav = false;

	if (load_tree(merge) || !is_certain(merge, path) ||
	    merge_send(merge, records_of(merge, "two_factor"), false) ||
	    !load_hashes(merge, &hashes) ||
	    merge_place(merge, known.folders, &dav)) {
		note(run, CTL_NOT_DONE);
	} else {
		announce(run, merge->user ? merge->user : merge->root);
		note(run, ctl_import(run->ctl, merge->user ? NULL : merge->root,
				     &options, &path, 1));
		if (merge->user)
			note(run, dav ? import_dav(run) : CTL_NOT_DONE);
		if (merge_send(merge, records_of(merge, "script"), false))
			note(run, CTL_NOT_DONE);
		if (load_tree(merge))
			note(run, CTL_NOT_DONE);
		else
			merge_report(merge);
	}
	json_decref(known.folders);
	multiset_fini(&hashes);
}

/*
 * With what gives no rights over others. The cluster records the user's id in
 * the export, and so knows the user when the command is repeated.
 */
static bool add_account(const struct merge *merge)
{
	static const char *const kinds[] = { "two_factor", "profile",
					     "subscription", "script",
					     "attached_script" };
	json_t *records = records_of(merge, "user");
	json_t *account = json_array_get(records, 0);

	field_set_number(account, "id", field_number(merge->theirs, "id"));
	json_object_del(account, "admin");
	json_object_del(account, "proxy");
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		json_t *more = records_of(merge, kinds[i]);

		json_array_extend(records, more);
		json_decref(more);
	}
	if (merge_send(merge, records, true))
		return false;
	(void)tell("added the user %s", merge->user);
	return true;
}

static void import_person(struct run *run, const json_t *person, char *path)
{
	struct merge *merge = &run->merge;
	bool missing = field_flag(person, "missing");

	merge->user = field_string(person, "name");
	merge->root = field_string(person, "inbox");
	if (field_flag(person, "erased")) {
		(void)tell("left out %s: the user was erased; delete it", path);
	} else if (field_flag(person, "taken") ||
		   (missing && field_flag(person, "removed"))) {
		(void)tell("left out %s: %s; `murderctl import --user NAME` "
			   "can add the mail to any account",
			   path,
			   missing ? "the user was removed from the cluster"
				   : "another user has this name now");
		note(run, CTL_NOT_DONE);
	} else if (missing && merge->dry) {
		(void)tell("would add the user %s with all mail", merge->user);
	} else if (missing && !add_account(merge)) {
		note(run, CTL_NOT_DONE);
	} else {
		import_tree(run, path);
	}
}

static void import_user(struct run *run, const json_t *tree)
{
	char *path = path_of(run, "users", field_string(tree, "user"));
	json_t *person;

	json_object_set_new(run->handled, path, json_true());
	run->merge.theirs = tree;
	if (merge_identify(&run->merge, tree, &person))
		note(run, CTL_NOT_DONE);
	else
		import_person(run, person, path);
	json_decref(person);
}

static void import_shared(struct run *run, const json_t *tree)
{
	char *path = path_of(run, "shared", field_string(tree, "name"));

	json_object_set_new(run->handled, path, json_true());
	run->merge.theirs = tree;
	run->merge.root = field_string(tree, "name");
	run->merge.user = NULL;
	import_tree(run, path);
}

static void name_the_rest(struct run *run, const char *kind)
{
	json_t *names = directory_list(path_of(run, kind, NULL), "");
	const json_t *name;

	if (!names)
		run->status = CTL_NOT_DONE;
	FIELD_EACH (names, name) {
		const char *path = path_of(run, kind, json_string_value(name));

		if (json_object_get(run->handled, path))
			continue;
		(void)tell("left out %s: its owner is unknown; use `murderctl "
			   "import`",
			   path);
		note(run, CTL_NOT_DONE);
	}
	json_decref(names);
}

static void import_all(struct run *run, const json_t *accounts)
{
	const json_t *tree;
	json_t *info;

	if (request(run->ctl, "backup.info", json_object(), &info)) {
		run->status = CTL_NOT_DONE;
		return;
	}
	run->merge.accounts = accounts;
	run->merge.is_own = json_equal(json_object_get(info, "cluster"),
				       json_object_get(accounts, "cluster"));
	json_decref(info);
	FIELD_EACH (json_object_get(accounts, "users"), tree)
		import_user(run, tree);
	FIELD_EACH (json_object_get(accounts, "shared"), tree)
		import_shared(run, tree);
	if (!salvage_restore_bodies(run->ctl, run->top, run->merge.dry))
		note(run, CTL_NOT_DONE);
	name_the_rest(run, "users");
	name_the_rest(run, "shared");
	name_the_rest(run, "other");
}

enum ctl_status ctl_run_import_salvaged(struct ctl *ctl,
					const struct ctl_invocation *line)
{
	struct run run = {
		.ctl = ctl,
		.line = line,
		.top = line->args[0],
		.merge = { .ctl = ctl,
			   .dry = line->options[OPT_DRY_RUN] != NULL },
		.handled = json_object(),
	};
	json_error_t error;
	json_t *accounts = json_load_file(path_of(&run, SALVAGE_ACCOUNTS, NULL),
					  0, &error);

	if (json_is_array(json_object_get(accounts, "users"))) {
		import_all(&run, accounts);
	} else {
		(void)tell("cannot read %s: %s; give the directory that "
			   "`salvage` has written without --quarantine",
			   buf_cstr(&run.path),
			   accounts ? "it lists no users" : error.text);
		run.status = CTL_NOT_DONE;
	}
	json_decref(accounts);
	json_decref(run.merge.ours);
	json_decref(run.handled);
	buf_fini(&run.path);
	return run.status;
}
