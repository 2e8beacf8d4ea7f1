/*
 * Restores what a hold keeps (the daemon's records_hold.c). Each such mailbox
 * becomes a mail folder whose name has its old id. Events and cards become
 * plain messages there, as it may have several versions of one.
 */
#include <inttypes.h>

#include "cmd/backup/restore/restore.h"

#define LABEL_MAX 64 /* bytes of the old name that the new one shows */

static void add_name(const char *parent, const json_t *record, struct buf *out)
{
	const char *name = field_string(record, "name");
	uint64_t id = field_number(record, "id") & ~BACKUP_KEPT_BIT;
	const char *last = name + strlen(name);

	while (last > name && !strchr("./", last[-1]))
		last--;
	buf_printf(out, "%s.Held-%" PRIu64 "-%s", parent, id,
		   field_string(record, "held"));
	if (*last && strlen(last) <= LABEL_MAX)
		buf_printf(out, "-%s", last);
}

static enum err is_lacking(struct restore *restore, const json_t *tree,
			   const json_t *record, const char *name,
			   bool *lacks_r)
{
	json_t *held = FIELDS("user", field_string(tree, "user"), "user_id",
			      field_number(tree, "id"), "id",
			      field_number(record, "id"));
	json_t *answer;
	enum err err;

	err = request(restore->ctl, "restore.look",
		      FIELDS("name", name, "held", held), &answer);
	*lacks_r = field_flag(answer, "lacks_held");
	json_decref(answer);
	return err;
}

/* With --to it stays a folder, so that is only for another account. */
enum err restore_held(struct restore *restore, const json_t *tree,
		      const json_t *record)
{
	json_t *mail = json_object_get(record, "mail");
	bool is_wanted = restore->into != NULL;
	struct buf name = { 0 };
	enum err err = ERR_NONE;
	json_t *folder;

	if (field_number(mail, "messages") + field_number(mail, "lost") == 0)
		return ERR_NONE;
	add_name(field_string(restore->to ? restore->target : tree, "name"),
		 record, &name);
	folder = FIELDS("kind", "mailbox", "name", buf_cstr(&name), "bare",
			json_true(), "held", json_true(), "mail",
			json_incref(mail), "uidvalidity",
			field_number(record, "uidvalidity"));
	if (!restore->to)
		err = is_lacking(restore, tree, record, buf_cstr(&name),
				 &is_wanted);
	if (!err && is_wanted)
		err = restore_mailbox(restore, tree, folder);
	if (!err && is_wanted && !restore->to)
		err = restore_records(restore,
				      json_pack("[{s:s, s:s}]", "kind", "held",
						"name", buf_cstr(&name)),
				      true);
	json_decref(folder);
	buf_fini(&name);
	return err;
}
