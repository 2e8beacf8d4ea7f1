/*
 * The commands of calendars and address books as JSON, for `murderctl log
 * dump`.
 */
#include "cluster/plan/describe/describe_dav.h"

#include "base/text/json.h"
#include "cluster/directory/mailboxes/collection.h"
#include "cluster/mailgroup/resource/resource.h"
#include "cluster/mailgroup/schedule/schedule_command.h"

enum err describe_collection_create(struct slice body,
				    struct arena *arena unused_arg,
				    struct buf *out)
{
	struct directory_collection_create command;
	enum err err = directory_collection_create_decode(body, &command);

	if (err)
		return err;
	json_text(out, "name", command.name);
	return ERR_NONE;
}

enum err describe_acl_put(struct slice body, struct arena *arena unused_arg,
			  struct buf *out)
{
	struct directory_acl_put command;
	enum err err = directory_acl_put_decode(body, &command);

	if (err)
		return err;
	json_number(out, "id", command.id);
	json_text(out, "acl", command.acl);
	return ERR_NONE;
}

enum err describe_resource_put(struct slice body, struct arena *arena,
			       struct buf *out)
{
	struct mailgroup_resource_put command;
	enum err err = mailgroup_resource_put_decode(body, arena, &command);

	if (err)
		return err;
	json_number(out, "mailbox", command.target.mailbox.mailbox);
	json_text(out, "name", command.record.name);
	json_number(out, "size", command.size);
	return ERR_NONE;
}

enum err describe_resource_delete(struct slice body, struct arena *arena,
				  struct buf *out)
{
	struct mailgroup_resource_delete command;
	enum err err = mailgroup_resource_delete_decode(body, arena, &command);

	if (err)
		return err;
	json_number(out, "mailbox", command.mailbox);
	json_text(out, "name", command.name);
	return ERR_NONE;
}

enum err describe_resource_copy(struct slice body, struct arena *arena,
				struct buf *out)
{
	struct mailgroup_resource_copy command;
	enum err err = mailgroup_resource_copy_decode(body, arena, &command);

	if (err)
		return err;
	json_number(out, "source", command.source.mailbox);
	json_text(out, "from", command.source.name);
	json_number(out, "mailbox", command.target.mailbox.mailbox);
	json_text(out, "name", command.name);
	json_flag(out, "move", command.move);
	return ERR_NONE;
}

enum err describe_schedule(struct slice body, struct arena *arena,
			   struct buf *out)
{
	struct mailgroup_schedule command;
	enum err err = mailgroup_schedule_decode(body, arena, &command);

	if (!err)
		json_number(out, "changes", command.count);
	return err;
}
