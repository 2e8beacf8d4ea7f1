/*
 * The commands of a migration as JSON, for `murderctl log dump`.
 */
#include "cluster/plan/describe/describe_adopt.h"

#include "base/text/base64.h"
#include "base/text/json.h"
#include "cluster/directory/migration/migration.h"
#include "cluster/mailgroup/mailgroup_adopt.h"

/* ---- mail groups ---- */

static void put_target(struct buf *out,
		       const struct mailgroup_adopt_target *target)
{
	json_number(out, "mailbox", target->mailbox);
	json_number(out, "token", target->token);
}

enum err describe_adopt_add(struct slice body, struct arena *arena,
			    struct buf *out)
{
	struct mailgroup_adopt_add command;
	struct buf hash = { 0 };
	enum err err = mailgroup_adopt_add_decode(body, arena, &command);

	if (err)
		return err;
	put_target(out, &command.target);
	json_array_begin(out, "messages");
	for (size_t i = 0; i < command.count; i++) {
		const struct mailgroup_adopted *one = &command.messages[i];

		buf_clear(&hash);
		hex_encode(slice_of(one->message.hash.octets, SHA256_SIZE),
			   &hash);
		json_object_begin(out, NULL);
		json_number(out, "uid", one->uid);
		json_number(out, "modseq", one->modseq);
		json_text(out, "hash", buf_slice(&hash));
		json_number(out, "size", one->message.size);
		json_object_end(out);
	}
	json_array_end(out);
	buf_fini(&hash);
	return ERR_NONE;
}

enum err describe_adopt_sync(struct slice body, struct arena *arena,
			     struct buf *out)
{
	struct mailgroup_adopt_sync command;
	enum err err = mailgroup_adopt_sync_decode(body, arena, &command);

	if (err)
		return err;
	put_target(out, &command.target);
	json_number(out, "first", command.first);
	json_number(out, "last", command.last);
	json_number(out, "listed", command.count);
	return ERR_NONE;
}

enum err describe_adopt_mark(struct slice body, struct arena *arena,
			     struct buf *out)
{
	struct mailgroup_adopt_mark command;
	enum err err = mailgroup_adopt_mark_decode(body, arena, &command);

	if (err)
		return err;
	put_target(out, &command.target);
	json_number(out, "uidnext", command.uidnext);
	json_number(out, "modseq", command.modseq);
	return ERR_NONE;
}

/* ---- the directory ---- */

static void put_migration(struct buf *out, struct slice top, uint64_t token)
{
	json_text(out, "name", top);
	json_number(out, "token", token);
}

enum err describe_migration_begin(struct slice body,
				  struct arena *arena unused_arg,
				  struct buf *out)
{
	struct directory_migration_begin command;
	enum err err = directory_migration_begin_decode(body, &command);

	if (err)
		return err;
	json_text(out, "name", command.top);
	json_flag(out, "import", command.kind == DIRECTORY_MIGRATION_FOLDER);
	json_text(out, "from", command.from);
	return ERR_NONE;
}

enum err describe_migration_stage(struct slice body,
				  struct arena *arena unused_arg,
				  struct buf *out)
{
	struct directory_migration_stage command;
	enum err err = directory_migration_stage_decode(body, &command);

	if (err)
		return err;
	put_migration(out, command.top, command.token);
	json_text(out, "staged", command.staged.name);
	json_number(out, "uidvalidity", command.staged.uidvalidity);
	json_flag(out, "subscribed", command.staged.subscribed);
	return ERR_NONE;
}

enum err describe_migration_hold(struct slice body,
				 struct arena *arena unused_arg,
				 struct buf *out)
{
	struct directory_migration_hold command;
	enum err err = directory_migration_hold_decode(body, &command);

	if (err)
		return err;
	put_migration(out, command.top, command.token);
	json_number(out, "hold", command.hold);
	json_number(out, "ms", command.ms);
	return ERR_NONE;
}

enum err describe_migration_switch(struct slice body,
				   struct arena *arena unused_arg,
				   struct buf *out)
{
	struct directory_migration_switch command;
	enum err err = directory_migration_switch_decode(body, &command);

	if (err)
		return err;
	put_migration(out, command.top, command.token);
	json_number(out, "hold", command.hold);
	return ERR_NONE;
}

enum err describe_migration_abort(struct slice body,
				  struct arena *arena unused_arg,
				  struct buf *out)
{
	struct directory_migration_abort command;
	enum err err = directory_migration_abort_decode(body, &command);

	if (!err)
		put_migration(out, command.top, command.token);
	return err;
}
