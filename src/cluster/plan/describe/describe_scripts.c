/*
 * The commands of scripts.h and uidls.h as JSON.
 */
#include "cluster/plan/describe/describe_scripts.h"

#include "base/text/json.h"
#include "cluster/directory/accounts/uidls.h"

enum err describe_script_put(struct slice body, struct arena *arena unused_arg,
			     struct buf *out)
{
	struct directory_script_put command;
	enum err err = directory_script_put_decode(body, &command);

	if (err)
		return err;
	json_text(out, "name", command.owner.name);
	json_text(out, command.attached ? "place" : "script", command.name);
	json_number(out, "size", command.text.len);
	return ERR_NONE;
}

enum err describe_script_delete(struct slice body,
				struct arena *arena unused_arg, struct buf *out)
{
	struct directory_script_delete command;
	enum err err = directory_script_delete_decode(body, &command);

	if (err)
		return err;
	json_text(out, "name", command.owner.name);
	json_text(out, command.attached ? "place" : "script", command.name);
	return ERR_NONE;
}

enum err describe_script_rename(struct slice body,
				struct arena *arena unused_arg, struct buf *out)
{
	struct directory_script_rename command;
	enum err err = directory_script_rename_decode(body, &command);

	if (err)
		return err;
	json_text(out, "name", command.owner.name);
	json_text(out, "from", command.from);
	json_text(out, "to", command.to);
	return ERR_NONE;
}

enum err describe_script_activate(struct slice body,
				  struct arena *arena unused_arg,
				  struct buf *out)
{
	struct directory_script_activate command;
	enum err err = directory_script_activate_decode(body, &command);

	if (err)
		return err;
	json_text(out, "name", command.owner.name);
	json_text(out, "script", command.name);
	return ERR_NONE;
}

static void describe_part(const struct directory_uidls_put *put,
			  struct buf *out)
{
	json_text(out, "name", put->owner.name);
	json_number(out, "part", put->number);
	json_number(out, "size", put->part.len);
}

enum err describe_uidls_put(struct slice body, struct arena *arena unused_arg,
			    struct buf *out)
{
	struct directory_uidls_put command;
	enum err err = directory_uidls_put_decode(body, &command);

	if (!err)
		describe_part(&command, out);
	return err;
}

enum err describe_uidls_swap(struct slice body, struct arena *arena unused_arg,
			     struct buf *out)
{
	struct directory_uidls_swap command;
	enum err err = directory_uidls_swap_decode(body, &command);

	if (!err)
		describe_part(&command.put, out);
	return err;
}
