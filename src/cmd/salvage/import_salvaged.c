/*
 * `murderctl import-salvaged`: adds to the cluster what an export of `salvage`
 * has and the cluster lacks.
 *
 * For each user: who is that today? -> add the account if it is missing -> list
 * the messages that it has -> import the others, and the calendars. Then the
 * same for each shared mailbox, and lost bodies. What is left out is named, and
 * the exit status is then 1.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "cmd/backup/files.h"
#include "cmd/backup/requests.h"
#include "cmd/ctl_command.h"
#include "cmd/ctl_printable.h"
#include "cmd/salvage/salvage.h"

struct run {
	struct ctl *ctl;
	const struct ctl_invocation *line;
	const char *top;
	const char *cluster;
	bool dry;
	json_t *handled; /* the paths below users/, as keys */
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

/* The names in a folder of the export, which need not exist. */
static json_t *list(struct run *run, const char *kind)
{
	const char *path = path_of(run, kind, NULL);
	json_t *names = access(path, F_OK) == 0 ? directory_list(path, "")
						: json_array();

	if (!names)
		run->status = CTL_NOT_DONE;
	return names;
}

/* ---- what the cluster has ---- */

static enum err add_hashes(struct ctl *ctl, uint64_t mailbox,
			   struct buf *hashes)
{
	struct uid_range range = { 1, UINT32_MAX };
	struct rows rows = { 0 };
	enum err err;

	while (!(err = request_rows(ctl, mailbox, range, &rows)) &&
	       rows.count > 0) {
		for (size_t i = 0; i < rows.count; i++)
			buf_add(hashes, &rows.at[i].hash, SHA256_SIZE);
		if (rows.at[rows.count - 1].uid == UINT32_MAX)
			break;
		range.first = rows.at[rows.count - 1].uid + 1;
	}
	rows_fini(&rows);
	return err == ERR_GONE ? ERR_NONE : err;
}

static void add_folder(json_t *folders, const json_t *mailbox)
{
	const char *folder = field_string(mailbox, "folder");
	char key[24];

	if (!*folder || strcmp(folder, "INBOX") == 0)
		return;
	(void)snprintf(key, sizeof(key), "%" PRIu64,
		       field_number(mailbox, "uidvalidity"));
	json_object_set_new(folders, key,
			    json_object_get(folders, key)
				    ? json_null()
				    : json_string(folder));
}

static int by_hash(const void *a, const void *b)
{
	return memcmp(a, b, SHA256_SIZE);
}

/* Kept messages count too: they were expunged here. */
static enum err load_known(struct ctl *ctl, const char *root, const char *user,
			   struct ctl_import_known *known, uint64_t *inbox_r)
{
	const json_t *mailbox;
	const json_t *tree;
	json_t *page;
	enum err err =
		request_document(ctl, "backup.directory",
				 json_pack("{s:s, s:s, s:s*}", "part", "tree",
					   "name", root, "user", user),
				 &page);

	tree = json_array_get(json_object_get(page, "trees"), 0);
	FIELD_EACH (json_object_get(tree, "mailboxes"), mailbox) {
		uint64_t id = field_number(mailbox, "id");

		if (strcmp(field_string(mailbox, "name"), root) == 0)
			*inbox_r = field_number(mailbox, "uidvalidity");
		add_folder(known->folders, mailbox);
		if (!err)
			err = add_hashes(ctl, id, &known->hashes);
		if (!err)
			err = add_hashes(ctl, id | BACKUP_KEPT_BIT,
					 &known->hashes);
	}
	if (known->hashes.len > 0)
		qsort(known->hashes.data, known->hashes.len / SHA256_SIZE,
		      SHA256_SIZE, by_hash);
	json_decref(page);
	return err;
}

/* ---- importing ---- */

static void announce(const struct run *run, const char *name)
{
	if (run->ctl->json)
		return;
	ctl_printable_put(slice_str(name), stdout);
	fputs(":\n", stdout);
}

/*
 * `item` is a user of the export and `user` the name today, or both are NULL.
 * A node that was reverted can give an id to another user, so the INBOX has to
 * confirm a rename.
 */
static enum ctl_status import_tree(struct run *run, const char *root,
				   const json_t *item, const char *user)
{
	const char *old = item ? field_string(item, "user") : root;
	struct ctl_import_known known = { .folders = json_object() };
	const struct ctl_import_options options = { .known = &known,
						    .dry_run = run->dry,
						    .user = user };
	char *path = path_of(run, item ? "users" : "shared", old);
	enum ctl_status status = CTL_NOT_DONE;
	uint64_t inbox = 0;
	bool good = !load_known(run->ctl, root, user, &known, &inbox);

	if (good && user && strcmp(old, user) != 0 &&
	    inbox != field_number(item, "uidvalidity"))
		good = tell("left out %s: it is not certain that this user is "
			    "now %s; if so, use `murderctl import`",
			    path, user);
	if (good) {
		announce(run, user ? user : root);
		status = ctl_import(run->ctl, user ? NULL : root, &options,
				    &path, 1);
	}
	json_decref(known.folders);
	buf_fini(&known.hashes);
	return status;
}

static enum ctl_status import_dav(struct run *run, const char *old,
				  const char *user)
{
	struct ctl_invocation line = *run->line;
	char *path = path_of(run, "dav", old);

	if (access(path, F_OK) != 0)
		return CTL_DONE;
	line.args = &path;
	line.options[OPT_USER] = user;
	line.options[OPT_FORMAT] = "dav";
	return ctl_run_import_any(run->ctl, &line);
}

static bool add_account(struct run *run, const json_t *item)
{
	const char *user = field_string(item, "user");
	const json_t *outcome;
	json_t *result;
	bool good = !request(run->ctl, "user.import",
			     json_pack("{s:[O?]}", "users",
				       json_object_get(item, "account")),
			     &result);

	outcome = json_array_get(json_object_get(result, "users"), 0);
	if (good && strcmp(field_string(outcome, "done"), "added") != 0)
		good = tell("cannot add the user %s: %s", user,
			    json_object_get(outcome, "error")
				    ? field_string(outcome, "error")
				    : "another user has the name");
	if (good)
		(void)tell("added the user %s", user);
	json_decref(result);
	return good;
}

static enum ctl_status import_person(struct run *run, const json_t *item,
				     const json_t *person)
{
	const char *old = field_string(item, "user");
	const char *user = field_string(person, "name");
	bool missing = field_flag(person, "missing");
	enum ctl_status status;

	if (field_flag(person, "taken") ||
	    (missing && field_flag(person, "removed"))) {
		(void)tell("left out %s: %s; `murderctl import --user NAME` "
			   "can add the mail to any account",
			   path_of(run, "users", old),
			   missing ? "the user was removed from the cluster"
				   : "another user has this name now");
		return CTL_NOT_DONE;
	}
	if (missing && run->dry) {
		(void)tell("would add the user %s with all mail", old);
		return CTL_DONE;
	}
	if (missing && !add_account(run, item))
		return CTL_NOT_DONE;
	status = import_tree(run, field_string(person, "inbox"), item, user);
	return status == CTL_DONE ? import_dav(run, old, user) : status;
}

static void import_user(struct run *run, const json_t *item)
{
	json_t *args = json_deep_copy(item);
	json_t *person;

	json_object_del(args, "account");
	json_object_set_new(args, "cluster", json_string(run->cluster));
	json_object_set_new(run->handled,
			    path_of(run, "users", field_string(item, "user")),
			    json_true());
	if (request(run->ctl, "restore.person", args, &person))
		note(run, CTL_NOT_DONE);
	else
		note(run, import_person(run, item, person));
	json_decref(person);
}

static void import_shared(struct run *run)
{
	json_t *names = list(run, "shared");
	const json_t *name;

	FIELD_EACH (names, name)
		note(run,
		     import_tree(run, json_string_value(name), NULL, NULL));
	json_decref(names);
}

static void name_the_rest(struct run *run, const char *kind)
{
	json_t *names = list(run, kind);
	const json_t *name;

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

enum ctl_status ctl_run_import_salvaged(struct ctl *ctl,
					const struct ctl_invocation *line)
{
	struct run run = { .ctl = ctl,
			   .line = line,
			   .top = line->args[0],
			   .dry = line->options[OPT_DRY_RUN] != NULL,
			   .handled = json_object() };
	json_error_t error;
	json_t *accounts = json_load_file(path_of(&run, SALVAGE_ACCOUNTS, NULL),
					  0, &error);
	const json_t *item;

	if (json_is_array(json_object_get(accounts, "users"))) {
		run.cluster = field_string(accounts, "cluster");
		FIELD_EACH (json_object_get(accounts, "users"), item)
			import_user(&run, item);
		import_shared(&run);
		if (!salvage_restore_bodies(ctl, run.top, run.dry))
			note(&run, CTL_NOT_DONE);
		name_the_rest(&run, "users");
		name_the_rest(&run, "other");
	} else {
		(void)tell("cannot read %s: %s; give the directory that "
			   "`salvage` has written without --quarantine",
			   buf_cstr(&run.path),
			   accounts ? "it lists no users" : error.text);
		run.status = CTL_NOT_DONE;
	}
	json_decref(accounts);
	json_decref(run.handled);
	buf_fini(&run.path);
	return run.status;
}
