/*
 * From the users of a snapshot to those of today. The daemon is asked once for
 * each user that the restore meets.
 */
#include "cluster/directory/accounts/user_lookup.h"
#include "cmd/backup/restore/restore.h"

#define MARK_CLUSTER_DIGITS 16

/* What all spellings of a name share. */
static const char *spelling_key(const struct restore *restore,
				struct slice name, struct buf *key)
{
	buf_clear(key);
	user_name_add_key(
		name, slice_str(field_string(restore->info, "default_domain")),
		key);
	return buf_cstr(key);
}

static json_t *spellings_of(struct restore *restore)
{
	struct buf key = { 0 };

	if (restore->spellings)
		return restore->spellings;
	restore->spellings = json_object();
	for (size_t i = 0; i < restore->trees.count; i++) {
		const struct tree_entry *entry = &restore->trees.at[i];

		if (*entry->user)
			field_set_number(restore->spellings,
					 spelling_key(restore,
						      slice_str(entry->user),
						      &key),
					 entry->id);
	}
	buf_fini(&key);
	return restore->spellings;
}

void restore_people_init(struct restore *restore)
{
	restore->people = json_object();
	restore->rosters = json_object();
}

void restore_people_fini(struct restore *restore)
{
	json_decref(restore->spellings);
	json_decref(restore->people);
	json_decref(restore->rosters);
	json_decref(restore->shares);
	json_decref(restore->erasures);
}

uint64_t restore_id_of_name(struct restore *restore, struct slice name)
{
	struct buf key = { 0 };
	const struct tree_entry *entry;
	uint64_t id;

	buf_add_slice(&key, name);
	entry = tree_list_find_user(&restore->trees, buf_cstr(&key));
	id = entry ? entry->id
		   : field_number(spellings_of(restore),
				  spelling_key(restore, name, &key));
	buf_fini(&key);
	return id;
}

/* In a new cluster, names stay as they are, but for those of erased users. */
uint64_t restore_identify(struct restore *restore, struct slice identifier)
{
	uint64_t id;

	if ((restore->whole && !restore->has_erased) ||
	    slice_eq(identifier, SLICE_LIT("anyone")) ||
	    slice_eq(identifier, SLICE_LIT("anonymous")) ||
	    slice_eq(identifier, SLICE_LIT("owner")))
		return 0;
	id = restore_id_of_name(restore, identifier);
	return !restore->whole || restore_is_erased(restore, id) ? id : 0;
}

static void add_mark(const struct restore *restore, uint64_t user,
		     struct buf *out)
{
	buf_printf(out, "backup.account.%.*s.", MARK_CLUSTER_DIGITS,
		   field_string(restore->root, "cluster"));
	buf_add_u64(out, user);
}

void restore_add_mark(const struct restore *restore, const json_t *tree,
		      struct buf *out)
{
	add_mark(restore, field_number(tree, "id"), out);
}

/* `user` is an id in the snapshot. Takes over `args`. */
static enum err ask(struct restore *restore, uint64_t user, json_t *args,
		    json_t **person_r)
{
	struct id_key id = id_key_of(user);
	struct buf mark = { 0 };
	enum err err;

	add_mark(restore, user, &mark);
	field_set_text(args, "mark", buf_slice(&mark));
	buf_fini(&mark);
	json_object_set(args, "cluster",
			json_object_get(restore->root, "cluster"));
	field_set_number(args, "id", user);
	err = request(restore->ctl, "restore.person", args, person_r);
	if (!err)
		field_set(restore->people, id.text, *person_r);
	return err;
}

enum err restore_person(struct restore *restore, uint64_t id, json_t **person_r)
{
	struct id_key key = id_key_of(id);
	const struct tree_entry *entry = tree_list_find_id(&restore->trees, id);
	const json_t *account;
	const json_t *inbox;
	const json_t *record;
	json_t *tree;
	json_t *args;

	*person_r = json_object_get(restore->people, key.text);
	if (*person_r || !entry)
		return ERR_NONE;
	tree = archive_tree(&restore->archive, entry);
	account = json_array_get(json_object_get(tree, "records"), 0);
	inbox = json_array_get(json_object_get(tree, "mailboxes"), 0);
	args = json_pack(
		"{s:s, s:O*, s:O*}", "user", entry->user, "salt",
		json_object_get(json_object_get(account, "scram"), "salt"),
		"uidvalidity", json_object_get(inbox, "uidvalidity"));
	FIELD_EACH (json_object_get(tree, "records"), record)
		if (strcmp(field_string(record, "kind"), "profile") == 0)
			field_set_number(args, "identity",
					 field_number(record, "identity"));
	json_decref(tree);
	return ask(restore, id, args, person_r);
}

enum err restore_name_of(struct restore *restore, uint64_t id, json_t **name_r)
{
	json_t *person;
	enum err err = restore_person(restore, id, &person);

	*name_r = field_flag(person, "exists") ? json_object_get(person, "name")
					       : NULL;
	return err;
}

enum err restore_id_of(struct restore *restore, uint64_t id, uint64_t *today_r)
{
	json_t *person;
	json_t *added = NULL;
	enum err err = restore_person(restore, id, &person);

	*today_r = field_number(person, "user_id");
	if (err || *today_r != 0 || !field_flag(person, "exists") ||
	    restore->dry)
		return err;
	/* This restore has added the user since it asked. */
	err = request(restore->ctl, "restore.person",
		      json_pack("{s:O, s:b}", "user",
				json_object_get(person, "name"), "into", 1),
		      &added);
	*today_r = field_number(added, "user_id");
	field_set_number(person, "user_id", *today_r);
	json_decref(added);
	if (err || *today_r != 0)
		return err;
	(void)tell("cannot restore the calendar alarms of %s: the user was "
		   "removed",
		   field_string(person, "name"));
	return ERR_CANNOT;
}

enum err restore_redirect(struct restore *restore, const json_t *tree)
{
	json_t *person;
	enum err err =
		restore_person(restore, field_number(tree, "id"), &person);
	bool exists = field_flag(person, "exists");
	json_t *own_name = json_incref(json_object_get(person, "name"));

	if (!err)
		err = ask(restore, field_number(tree, "id"),
			  FIELDS("user",
				 field_of_text(slice_str(restore->into)),
				 "into", json_true()),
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
