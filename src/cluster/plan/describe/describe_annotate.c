/*
 * ANNOTATE as JSON. Values are users' data, so only their sizes are shown.
 */
#include "cluster/plan/describe/describe_annotate.h"

#include "base/text/json.h"
#include "cluster/directory/annotation/annotation.h"

enum err describe_annotate(struct slice body, struct arena *arena unused_arg,
			   struct buf *out)
{
	struct directory_annotate command;
	struct annotation_change change;
	enum err err = directory_annotate_decode(body, &command);

	if (err)
		return err;
	json_number(out, "mailbox", command.mailbox);
	json_text(out, "user", command.user);
	json_array_begin(out, "changes");
	while (annotation_change_next(&command.changes, &change)) {
		json_object_begin(out, NULL);
		json_text(out, change.removes ? "remove" : "set", change.name);
		json_number(out, "size", change.value.len);
		json_object_end(out);
	}
	json_array_end(out);
	return ERR_NONE;
}
