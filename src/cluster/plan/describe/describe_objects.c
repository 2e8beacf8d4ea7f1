/*
 * The fields of the commands about objects as JSON (describe_objects.h).
 */
#include "cluster/plan/describe/describe_objects.h"

#include <inttypes.h>

#include "base/text/base64.h"
#include "base/text/json.h"
#include "cluster/plan/describe/describe_fields.h"

/* As its name in the bucket. */
static void put_object(struct buf *out, const struct object_id *id)
{
	struct buf text = { 0 };

	buf_printf(&text, "%016" PRIx64 "/", id->owner);
	hex_encode(slice_of(id->random, sizeof(id->random)), &text);
	json_text(out, "object", buf_slice(&text));
	buf_fini(&text);
}

enum err describe_object_reserve(struct slice body, struct arena *arena,
				 struct buf *out)
{
	struct mailgroup_object_reserve command;
	enum err err = mailgroup_object_reserve_decode(body, arena, &command);

	if (!err)
		put_object(out, &command.id);
	return err;
}

enum err describe_object_place(struct slice body, struct arena *arena,
			       struct buf *out)
{
	struct mailgroup_object_place command;
	enum err err = mailgroup_object_place_decode(body, arena, &command);

	if (err)
		return err;
	put_object(out, &command.id);
	json_number(out, "size", command.size);
	json_number(out, "bodies", command.count);
	return ERR_NONE;
}

enum err describe_object_recall(struct slice body, struct arena *arena,
				struct buf *out)
{
	struct mailgroup_object_recall command;
	enum err err = mailgroup_object_recall_decode(body, arena, &command);

	if (!err)
		json_number(out, "bodies", command.count);
	return err;
}
