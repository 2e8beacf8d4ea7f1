/*
 * Names what an export leaves out (omissions.h). A kind of record that is not
 * known here is named too, so that a new one is never dropped in silence.
 */
#include "cmd/backup/export/omissions.h"

#include <string.h>

#include "backup/tell.h"
#include "server/admin/backup/sharee.h"

#define SHARED_SEEN "/shared/vendor/cmu/cyrus-imapd/sharedseen"

static const struct {
	const char *kind;
	const char *phrase; /* NULL: it is exported, or is the cluster's note */
	bool is_named;
} kinds[] = {
	{ "script", NULL, false },
	{ "uidls", NULL, false },
	{ "login", NULL, false },
	{ "old_copy", NULL, false },
	{ "user", "the password and the settings of the account", false },
	{ "profile", "the password and the settings of the account", false },
	{ "grant", "the password and the settings of the account", false },
	{ "legal_hold", NULL, false },
	{ "two_factor", "two-factor login", false },
	{ "memberships", "aliases and memberships of groups", false },
	{ "send_rights", "rights to send to lists or as a user", false },
	{ "app_password", "the application password", true },
	{ "attached_script", "the attached Sieve script", true },
};

/* `name` may be NULL. */
static void omit(json_t *list, const char *phrase, const char *name)
{
	struct buf text = { 0 };

	buf_add_str(&text, phrase);
	if (name)
		buf_printf(&text, " \"%s\"", name);
	json_object_set_new_nocheck(list, buf_cstr(&text), json_true());
	buf_fini(&text);
}

/* Other annotations are the cluster's own notes. */
bool export_is_metadata(const json_t *record)
{
	const char *name = field_string(record, "name");

	return field_is(record, "kind", "annotation") && name[0] == '/' &&
	       strcmp(name, SHARED_SEEN) != 0;
}

static void omit_annotation(json_t *list, const json_t *record)
{
	const char *name = field_string(record, "name");

	if (export_is_metadata(record))
		omit(list, "the METADATA entry", name);
	else if (strcmp(name, "vacation") == 0)
		omit(list, "the vacation reply", NULL);
	else if (slice_has_prefix(slice_str(name), SLICE_LIT("jmap/")))
		omit(list, "identities and other settings of JMAP", NULL);
}

static void omit_record(json_t *list, const json_t *folders,
			const json_t *record)
{
	const char *name = field_string(record, "name");

	if (field_is(record, "kind", "annotation")) {
		omit_annotation(list, record);
		return;
	}
	if (field_is(record, "kind", "subscription")) {
		if (!json_object_get(folders, name))
			omit(list, "the subscription to", name);
		return;
	}
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		if (!field_is(record, "kind", kinds[i].kind))
			continue;
		if (kinds[i].phrase)
			omit(list, kinds[i].phrase,
			     kinds[i].is_named ? name : NULL);
		return;
	}
	omit(list, "data of the kind", field_string(record, "kind"));
}

/* An ACL is "identifier TAB rights TAB", repeated. */
static bool is_shared(const json_t *mailbox, const char *owner)
{
	struct slice rest = slice_str(field_string(mailbox, "acl"));

	for (; rest.len > 0; (void)slice_cut(&rest, '\t'))
		if (!slice_eq(slice_cut(&rest, '\t'), slice_str(owner)))
			return true;
	return false;
}

static void omit_of_folder(json_t *list, const json_t *mailbox,
			   const char *owner)
{
	const char *folder = field_string(mailbox, "folder");
	const json_t *annotation;

	if (is_shared(mailbox, owner))
		omit(list, "the rights and read marks of others in", folder);
	if (field_number(mailbox, "special_use") != 0)
		omit(list, "the special uses of folders, such as \\Sent", NULL);
	FIELD_EACH (json_object_get(mailbox, "annotations"), annotation)
		if (export_is_metadata(annotation))
			omit(list, "the METADATA of", folder);
}

json_t *export_omissions(const json_t *tree)
{
	json_t *folders = json_object();
	json_t *phrases = json_array();
	json_t *list = json_object();
	const json_t *item;

	FIELD_EACH (json_object_get(tree, "collections"), item) {
		const char *name = field_string(item, "name");

		if (backup_has_objects(name))
			omit(list,
			     "calendars and address books; use --format dav",
			     NULL);
	}
	FIELD_EACH (json_object_get(tree, "mailboxes"), item) {
		field_set(folders, field_string(item, "name"), json_true());
		omit_of_folder(list, item, field_string(tree, "user"));
	}
	FIELD_EACH (json_object_get(tree, "records"), item)
		omit_record(list, folders, item);
	FIELD_EACH_KEY (list, it)
		field_append(phrases, slice_str(json_object_iter_key(it)));
	json_decref(folders);
	json_decref(list);
	return phrases;
}

void export_print_omissions(const json_t *result)
{
	const json_t *phrase;

	(void)fflush(stdout);
	FIELD_EACH (json_object_get(result, "not_exported"), phrase)
		(void)tell("not exported: %s", json_string_value(phrase));
}
