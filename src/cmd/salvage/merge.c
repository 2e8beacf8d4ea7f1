/*
 * Compares a tree of an export with the cluster's (merge.h).
 *
 * A name proves nothing: both sides of a partition may have given it to
 * different folders or people. So rights are never taken from the export, and
 * a folder is not filled if it has a reader that the export's folder had not.
 */
#include "cmd/salvage/merge.h"

#include "cluster/directory/mailboxes/names.h"
#include "cluster/directory/mailboxes/rights.h"
#include "cmd/backup/requests.h"
#include "cmd/salvage/salvage.h"

/* ---- requests ---- */

/* Not by the UIDVALIDITY of INBOX: two recovered sides issue the same ones. */
enum err merge_identify(const struct merge *merge, const json_t *user,
			json_t **person_r)
{
	const json_t *account =
		json_array_get(json_object_get(user, "records"), 0);

	return request(
		merge->ctl, "restore.person",
		json_pack("{s:s, s:s, s:I, s:O*}", "cluster",
			  field_string(merge->accounts, "cluster"), "user",
			  field_string(user, "user"), "id",
			  (json_int_t)field_number(user, "id"), "salt",
			  json_object_get(json_object_get(account, "scram"),
					  "salt")),
		person_r);
}

enum err merge_send(const struct merge *merge, json_t *records, bool overwrite)
{
	const json_t *record;
	enum err err = ERR_NONE;

	/* One at a time, as a request is limited in size. */
	FIELD_EACH (records, record) {
		json_t *result;

		if (err || merge->dry)
			break;
		err = request(
			merge->ctl, "restore.records",
			json_pack("{s:[O], s:b, s:s}", "records", record,
				  "overwrite", overwrite, "cluster",
				  field_string(merge->accounts, "cluster")),
			&result);
		FIELD_EACH_KEY (json_object_get(result, "not_restored"), it)
			(void)tell("not restored: %s",
				   json_object_iter_key(it));
		json_decref(result);
	}
	json_decref(records);
	return err;
}

/* ---- finding a folder ---- */

static struct slice text_of(const json_t *object, const char *key)
{
	return slice_str(field_string(object, key));
}

/* Appends the name that a folder of the export would have in the cluster. */
static void add_name(const struct merge *merge, const json_t *folder,
		     struct buf *out)
{
	struct slice name = text_of(folder, "name");

	buf_add_str(out, merge->root);
	buf_add_slice(out, slice_from(name, names_root(name).len));
}

/* A tree's mailboxes by a field. The value is null if several share it. */
static json_t *index_by(const json_t *tree, const char *field)
{
	json_t *index = json_object();
	json_t *folder;

	FIELD_EACH (json_object_get(tree, "mailboxes"), folder) {
		struct id_key number = id_key_of(field_number(folder, field));
		const char *key = strcmp(field, "name") == 0
					  ? field_string(folder, field)
					  : number.text;

		json_object_set(index, key,
				json_object_get(index, key) ? json_null()
							    : folder);
	}
	return index;
}

struct indexes {
	json_t *names;
	json_t *validities;
	json_t *their_validities;
};

static struct indexes indexes_of(const struct merge *merge)
{
	return (struct indexes){ index_by(merge->ours, "name"),
				 index_by(merge->ours, "uidvalidity"),
				 index_by(merge->theirs, "uidvalidity") };
}

static void indexes_fini(struct indexes *indexes)
{
	json_decref(indexes->names);
	json_decref(indexes->validities);
	json_decref(indexes->their_validities);
}

static struct id_key validity_of(const json_t *folder)
{
	return id_key_of(field_number(folder, "uidvalidity"));
}

static bool is_collection(const json_t *folder)
{
	return names_is_collection(text_of(folder, "name"));
}

static bool is_top(const json_t *folder)
{
	return names_is_root(text_of(folder, "name"));
}

static bool is_same(const struct merge *merge, const json_t *theirs,
		    const json_t *ours)
{
	return merge->is_own &&
	       field_number(theirs, "id") == field_number(ours, "id") &&
	       field_number(theirs, "uidvalidity") ==
		       field_number(ours, "uidvalidity");
}

/* A renamed folder keeps its UIDVALIDITY, also through a restore. */
static const json_t *find_renamed(const struct merge *merge,
				  const struct indexes *indexes,
				  const json_t *theirs)
{
	struct id_key key = validity_of(theirs);
	const json_t *ours = json_object_get(indexes->validities, key.text);

	if (!json_is_object(ours) ||
	    json_is_null(
		    json_object_get(indexes->their_validities, key.text)) ||
	    is_top(theirs) || is_top(ours) || is_collection(theirs) ||
	    is_collection(ours))
		return NULL;
	return !merge->is_own || is_same(merge, theirs, ours) ? ours : NULL;
}

static const json_t *find_target(const struct merge *merge,
				 const struct indexes *indexes,
				 const json_t *theirs)
{
	const json_t *ours = find_renamed(merge, indexes, theirs);
	struct buf name = { 0 };

	add_name(merge, theirs, &name);
	if (!ours)
		ours = json_object_get(indexes->names, buf_cstr(&name));
	buf_fini(&name);
	return ours;
}

/* The folder whose rights a new one would inherit. */
static const json_t *find_parent(const struct indexes *indexes,
				 struct slice name)
{
	const json_t *parent = NULL;

	for (size_t len = name.len; !parent && len-- > 0;)
		if (name.data[len] == '.')
			parent = json_object_getn(indexes->names,
						  (const char *)name.data, len);
	return parent;
}

/* ---- who can read it ---- */

static bool names_reader(struct slice acl, struct slice identifier,
			 bool negative)
{
	struct acl_entry entry;

	while (acl_next(&acl, &entry))
		if (entry.negative == negative && (entry.rights & RIGHT_READ) &&
		    slice_eq(entry.identifier, identifier))
			return true;
	return false;
}

/* Is it a group or word, or the same user on both sides? */
static bool means_the_same(const struct merge *merge, struct slice identifier)
{
	json_t *id =
		json_object_getn(json_object_get(merge->accounts, "ids"),
				 (const char *)identifier.data, identifier.len);
	json_t *person = NULL;
	json_t *user;
	bool same;

	if (!id)
		return true;
	user = json_pack("{s:o, s:O}", "user", field_of_text(identifier), "id",
			 id);
	same = !merge_identify(merge, user, &person) &&
	       field_flag(person, "exists") &&
	       slice_eq(text_of(person, "name"), identifier);
	json_decref(person);
	json_decref(user);
	return same;
}

static bool denies_as_much(struct slice ours, struct slice theirs)
{
	struct acl_entry entry;

	while (acl_next(&theirs, &entry))
		if (entry.negative && (entry.rights & RIGHT_READ) &&
		    !names_reader(ours, entry.identifier, true))
			return false;
	return true;
}

static bool is_owner(const struct merge *merge, struct slice identifier)
{
	return merge->user && (slice_eq(identifier, slice_str(merge->user)) ||
			       slice_eq(identifier, SLICE_LIT("owner")));
}

static bool has_new_reader(const struct merge *merge, const json_t *theirs,
			   const json_t *ours)
{
	struct slice before = text_of(theirs, "acl");
	struct slice rest = text_of(ours, "acl");
	bool denies = denies_as_much(rest, before);
	bool was_public = names_reader(before, SLICE_LIT("anyone"), false);
	struct acl_entry entry;

	while (acl_next(&rest, &entry)) {
		if (entry.negative || !(entry.rights & RIGHT_READ) ||
		    is_owner(merge, entry.identifier))
			continue;
		if (!denies ||
		    !(was_public ||
		      (names_reader(before, entry.identifier, false) &&
		       means_the_same(merge, entry.identifier))))
			return true;
	}
	return false;
}

/* ---- placing ---- */

static void plan_private(const struct merge *merge, struct slice name,
			 json_t *records)
{
	struct buf acl = { 0 };

	if (merge->user)
		acl_add_entry(&(struct acl_entry){ .identifier = slice_str(
							   merge->user),
						   .rights = RIGHTS_ALL },
			      &acl);
	json_array_append_new(records,
			      json_pack("{s:s, s:o, s:o}", "kind", "mailbox",
					"name", field_of_text(name), "acl",
					field_of_text(buf_slice(&acl))));
	buf_fini(&acl);
}

static void place_new(const struct merge *merge, const struct indexes *indexes,
		      const json_t *theirs, json_t *records)
{
	struct buf name = { 0 };
	const json_t *parent;

	add_name(merge, theirs, &name);
	parent = find_parent(indexes, buf_slice(&name));
	if (!is_collection(theirs) && !field_flag(theirs, "quarantined") &&
	    (!parent || has_new_reader(merge, theirs, parent)))
		plan_private(merge, buf_slice(&name), records);
	buf_fini(&name);
}

static void follow_rename(const json_t *theirs, const json_t *ours,
			  json_t *folders)
{
	struct buf path = { 0 };

	if (salvage_folder_path(text_of(ours, "name"), &path))
		json_object_set_new(folders, validity_of(theirs).text,
				    json_string(buf_cstr(&path)));
	buf_fini(&path);
}

enum err merge_place(const struct merge *merge, json_t *folders, bool *dav_r)
{
	struct indexes indexes = indexes_of(merge);
	json_t *records = json_array();
	const json_t *theirs;

	*dav_r = true;
	FIELD_EACH (json_object_get(merge->theirs, "mailboxes"), theirs) {
		const json_t *ours = find_target(merge, &indexes, theirs);

		if (!ours) {
			place_new(merge, &indexes, theirs, records);
		} else if (is_same(merge, theirs, ours) ||
			   !has_new_reader(merge, theirs, ours)) {
			if (find_renamed(merge, &indexes, theirs))
				follow_rename(theirs, ours, folders);
		} else if (is_collection(theirs)) {
			*dav_r = tell("left out the calendars and contacts of "
				      "%s: more users can read %s here than in "
				      "the export",
				      merge->user, field_string(ours, "name"));
		} else {
			json_object_set_new(folders, validity_of(theirs).text,
					    json_false());
		}
	}
	indexes_fini(&indexes);
	return merge_send(merge, records, false);
}

/* ---- reporting ---- */

static const struct {
	const char *kind;
	const char *what;
	bool is_named; /* else its name is the user's */
} kinds[] = {
	{ "user", "the password, quota or state of the account", false },
	{ "profile", "the full name or the protocols", false },
	{ "memberships", "aliases, groups or administered domains", false },
	{ "send_rights", "rights to send to lists or as a user", false },
	{ "grant", "the MUPDATE grant", false },
	{ "two_factor", "the recovery codes, or a change, of two-factor login",
	  false },
	{ "app_password", "the application password", true },
	{ "script", "the Sieve script", true },
	{ "attached_script", "the attached Sieve script", true },
	{ "annotation", "the annotation", true },
};

/* Without what a rename, a login or a restore changes. */
static json_t *essence_of(const json_t *record, bool is_named)
{
	json_t *copy = json_deep_copy(record);

	json_object_del(copy, "user");
	json_object_del(copy, "user_id");
	json_object_del(copy, "used");
	json_object_del(copy, "secret"); /* only `theirs` have it */
	if (!is_named)
		json_object_del(copy, "name");
	return copy;
}

static bool lists(const json_t *records, const json_t *record, bool is_named)
{
	json_t *wanted = essence_of(record, is_named);
	const json_t *other;
	bool found = false;

	FIELD_EACH (records, other) {
		json_t *essence;

		if (found ||
		    !slice_eq(text_of(other, "kind"), text_of(record, "kind")))
			continue;
		essence = essence_of(other, is_named);
		found = json_equal(wanted, essence);
		json_decref(essence);
	}
	json_decref(wanted);
	return found;
}

static void report_records(const char *subject, const json_t *theirs,
			   const json_t *ours)
{
	const json_t *record;

	FIELD_EACH (theirs, record)
		for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
			if (strcmp(field_string(record, "kind"),
				   kinds[i].kind) == 0 &&
			    !lists(ours, record, kinds[i].is_named))
				(void)tell(
					"not carried over: %s: %s%s%s", subject,
					kinds[i].what,
					kinds[i].is_named ? " " : "",
					kinds[i].is_named
						? field_string(record, "name")
						: "");
}

/* As text, without the owner, whose name may have changed. */
static void add_acl(const json_t *folder, const char *owner, struct buf *out)
{
	struct slice acl = text_of(folder, "acl");
	struct acl_entry entry;

	while (acl_next(&acl, &entry)) {
		if (slice_eq(entry.identifier, slice_str(owner)))
			continue;
		buf_printf(out, "%s%s%.*s ", out->len ? ", " : "",
			   entry.negative ? "-" : "",
			   SLICE_FMT(entry.identifier));
		rights_add_text(entry.rights, out);
	}
	if (out->len == 0)
		buf_add_str(out, "not shared");
}

static void report_folder(const struct merge *merge, const json_t *theirs,
			  const json_t *ours)
{
	struct buf before = { 0 };
	struct buf now = { 0 };

	add_acl(theirs, field_string(merge->theirs, "user"), &before);
	add_acl(ours, merge->user ? merge->user : "", &now);
	if (!slice_eq(buf_slice(&before), buf_slice(&now)))
		(void)tell("not carried over: %s: the ACL (%s)",
			   field_string(ours, "name"), buf_cstr(&before));
	report_records(field_string(ours, "name"),
		       json_object_get(theirs, "annotations"),
		       json_object_get(ours, "annotations"));
	buf_fini(&before);
	buf_fini(&now);
}

void merge_report(const struct merge *merge)
{
	struct indexes indexes = indexes_of(merge);
	const json_t *theirs;

	report_records(merge->user, json_object_get(merge->theirs, "records"),
		       json_object_get(merge->ours, "records"));
	FIELD_EACH (json_object_get(merge->theirs, "mailboxes"), theirs) {
		const json_t *ours = find_target(merge, &indexes, theirs);

		if (ours)
			report_folder(merge, theirs, ours);
	}
	indexes_fini(&indexes);
}
