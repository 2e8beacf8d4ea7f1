/*
 * What could not return, as the result of a command and as text.
 */
#include "base/mem.h"
#include "cluster/directory/undo/undo_apply.h"

/* Bytes of a result after which no further loss is named. */
#define LOSSES_MAX (COMMAND_RESULT_MAX - 2 * NAMES_MAILBOX_MAX)

void undo_report(struct directory_apply *a, enum undo_loss loss,
		 struct slice name)
{
	struct buf *payload = &a->result->payload;

	if (!undo_is_on(a) || payload->len >= LOSSES_MAX)
		return;
	pack_u8(payload, (uint8_t)loss);
	pack_bytes(payload, name);
	if (payload->len >= LOSSES_MAX) {
		pack_u8(payload, UNDO_MORE_LOSSES);
		pack_bytes(payload, SLICE_NONE);
	}
}

void undo_loss_describe(enum undo_loss loss, struct slice name, struct buf *out)
{
	static const char *const texts[][2] = {
		[UNDO_ALIAS_TAKEN] = { "the alias ",
				       ", which others have now; see "
				       "`murderctl alias list`" },
		[UNDO_GROUP_REPLACED] = { "membership of the group ",
					  ", which was removed since; see "
					  "`murderctl acl-group list`" },
		[UNDO_DOMAIN_REMOVED] = { "administration of the domain ",
					  ", which was removed since" },
		[UNDO_ROSTER_FULL] = { "membership of ",
				       ", which would exceed the limit of "
				       "members or memberships" },
		[UNDO_ACL_ENTRY_GONE] = { "the rights of ",
					  ", as that user or group was removed "
					  "or did not exist" },
		[UNDO_ACL_FULL] = { "rights in ",
				    ", as that ACL is full or too many ACLs "
				    "would change; see `murderctl mailbox "
				    "acl`" },
		[UNDO_MAILBOX_REPLACED] = { "the snapshot's rights in ",
					    ", which was deleted or replaced "
					    "since" },
		[UNDO_BACKEND_REMOVED] = { "the assignment to the backend ",
					   ", which was removed since" },
		[UNDO_GRANT_GONE] = { "a right to send as or to ",
				      ", as a user or the list is gone or was "
				      "replaced" },
	};

	if (loss == UNDO_NO_LOSS || loss >= ARRAY_LEN(texts) || !texts[loss][0])
		buf_add_str(out, "possibly more than this list can hold");
	else
		buf_printf(out, "%s%.*s%s", texts[loss][0], SLICE_FMT(name),
			   texts[loss][1]);
}

bool undo_loss_next(struct slice *payload, struct buf *out)
{
	struct unpack in = unpack_of(*payload);
	enum undo_loss loss = (enum undo_loss)unpack_u8(&in);
	struct slice name = unpack_bytes(&in, NAMES_MAILBOX_MAX);

	if (!unpack_ok(&in))
		return false;
	*payload = in.rest;
	undo_loss_describe(loss, name, out);
	return true;
}
