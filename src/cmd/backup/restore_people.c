/*
 * From the users of a snapshot to those of today. The daemon is asked once for
 * each user that the restore meets.
 */
#include "base/letter_case.h"
#include "cmd/backup/restore.h"

#define MARK_CLUSTER_DIGITS 16
#define MAILBOXES_ASKED_MAX 100

/* What all spellings of a name share. No name starts with a tab. */
static const char *spelling_key(const struct restore *restore,
				struct slice name, struct buf *key)
{
	struct slice domain = name;
	struct slice local = slice_cut(&domain, '@');

	if (letter_case_eq(domain, slice_str(field_string(restore->info,
							  "default_domain"))))
		name = local;
	buf_clear(key);
	buf_add_octet(key, '\t');
	letter_case_fold(name, key);
	return buf_cstr(key);
}

void restore_people_init(struct restore *restore)
{
	json_t *trees = json_object_get(restore->root, "trees");
	struct buf key = { 0 };

	restore->by_id = json_object();
	restore->by_name = json_object();
	restore->people = json_object();
	restore->rosters = json_object();
	FIELD_EACH_KEY (trees, it) {
		json_t *entry = json_object_iter_value(it);
		struct id_key id = id_key_of(field_number(entry, "id"));
		const char *user = field_string(entry, "user");

		if (*user)
			json_object_set(restore->by_id, id.text, entry);
		if (!*user || restore->whole)
			continue;
		json_object_set(restore->by_name, user, entry);
		json_object_set(restore->by_name,
				spelling_key(restore, slice_str(user), &key),
				entry);
	}
	buf_fini(&key);
}

void restore_people_fini(struct restore *restore)
{
	json_decref(restore->by_id);
	json_decref(restore->by_name);
	json_decref(restore->people);
	json_decref(restore->rosters);
	json_decref(restore->shares);
}

uint64_t restore_identify(const struct restore *restore,
			  struct slice identifier)
{
	struct buf key = { 0 };
	const json_t *entry;

	if (slice_eq(identifier, SLICE_LIT("anyone")) ||
	    slice_eq(identifier, SLICE_LIT("anonymous")) ||
	    slice_eq(identifier, SLICE_LIT("owner")))
		return 0;
	buf_add_slice(&key, identifier);
	entry = json_object_get(restore->by_name, buf_cstr(&key));
	if (!entry)
		entry = json_object_get(
			restore->by_name,
			spelling_key(restore, identifier, &key));
	buf_fini(&key);
	return field_number(entry, "id");
}

void restore_add_mark(const struct restore *restore, const json_t *tree,
		      struct buf *out)
{
	buf_printf(out, "backup.account.%.*s.", MARK_CLUSTER_DIGITS,
		   field_string(restore->root, "cluster"));
	buf_add_u64(out, field_number(tree, "id"));
}

/* `user` is a tree or its entry in the root. Takes over `args`. */
static enum err ask(struct restore *restore, const json_t *user, json_t *args,
		    json_t **person_r)
{
	struct id_key id = id_key_of(field_number(user, "id"));
	struct buf mark = { 0 };
	enum err err;

	restore_add_mark(restore, user, &mark);
	field_set_text(args, "mark", buf_slice(&mark));
	buf_fini(&mark);
	json_object_set(args, "cluster",
			json_object_get(restore->root, "cluster"));
	json_object_set(args, "id", json_object_get(user, "id"));
	err = request(restore->ctl, "restore.person", args, person_r);
	if (!err)
		json_object_set_new(restore->people, id.text, *person_r);
	return err;
}

/* Any mailbox that still exists leads to the user. Takes over the tree. */
static enum err ask_old_daemon(struct restore *restore, const json_t *entry,
			       json_t *tree, json_t **person_r)
{
	struct id_key id = id_key_of(field_number(entry, "id"));
	json_t *ids = json_array();
	const json_t *record;
	json_t *owner;
	enum err err;

	FIELD_EACH (json_object_get(tree, "mailboxes"), record)
		if (json_array_size(ids) < MAILBOXES_ASKED_MAX)
			json_array_append(ids, json_object_get(record, "id"));
	json_decref(tree);
	err = request(restore->ctl, "restore.look",
		      json_pack("{s:s, s:s, s:O*, s:o}", "cluster",
				field_string(restore->root, "cluster"), "user",
				field_string(entry, "user"), "root",
				json_object_get(entry, "id"), "mailboxes", ids),
		      person_r);
	if (err)
		return err;
	owner = json_object_get(*person_r, "owner");
	json_object_set(*person_r, "name",
			owner ? owner : json_object_get(entry, "user"));
	json_object_set_new(
		*person_r, "exists",
		json_boolean(owner || field_flag(*person_r, "has_user")));
	json_object_set_new(restore->people, id.text, *person_r);
	return ERR_NONE;
}

enum err restore_person(struct restore *restore, uint64_t id, json_t **person_r)
{
	struct id_key key = id_key_of(id);
	const json_t *entry = json_object_get(restore->by_id, key.text);
	const json_t *account;
	const json_t *inbox;
	json_t *tree;
	json_t *args;

	*person_r = json_object_get(restore->people, key.text);
	if (*person_r || !entry)
		return ERR_NONE;
	tree = blobs_get(&restore->archive.blobs,
			 json_object_get(entry, "blob"));
	if (restore_daemon_is_old(restore))
		return ask_old_daemon(restore, entry, tree, person_r);
	account = json_array_get(json_object_get(tree, "records"), 0);
	inbox = json_array_get(json_object_get(tree, "mailboxes"), 0);
	args = json_pack(
		"{s:s, s:O*, s:O*}", "user", field_string(entry, "user"),
		"salt",
		json_object_get(json_object_get(account, "scram"), "salt"),
		"uidvalidity", json_object_get(inbox, "uidvalidity"));
	json_decref(tree);
	return ask(restore, entry, args, person_r);
}

enum err restore_name_of(struct restore *restore, uint64_t id, json_t **name_r)
{
	json_t *person;
	enum err err = restore_person(restore, id, &person);

	*name_r = field_flag(person, "exists") ? json_object_get(person, "name")
					       : NULL;
	return err;
}

enum err restore_redirect(struct restore *restore, const json_t *tree)
{
	json_t *person;
	enum err err =
		restore_person(restore, field_number(tree, "id"), &person);
	bool exists = field_flag(person, "exists");
	json_t *own_name = json_incref(json_object_get(person, "name"));

	if (!err)
		err = ask(restore, tree,
			  json_pack("{s:o, s:b}", "user",
				    field_of_text(slice_str(restore->into)),
				    "into", 1),
			  &person);
	restore->into_other =
		!err && field_flag(person, "exists") &&
		!(exists &&
		  json_equal(own_name, json_object_get(person, "name")));
	json_decref(own_name);
	if (err || !exists || field_flag(person, "exists"))
		return err;
	(void)tell("%s still has an account, and there is no user %s; add that "
		   "user, or leave out --into",
		   field_string(tree, "user"), restore->into);
	return ERR_NOTFOUND;
}
