/*
 * Keeps a deleted resource (resource_kept.h).
 */
#include "cluster/mailgroup/resource/resource_kept.h"

#include "cluster/mailgroup/resource/resource_index.h"
#include "cluster/mailgroup/resource/resource_personal.h"

void resource_keep(struct mailgroup_apply *a, uint64_t mailbox,
		   uint32_t message)
{
	struct mailgroup_box *kept = ARENA_NEW(a->arena, struct mailgroup_box);
	struct mailgroup_fixed fixed;

	if (mailgroup_is_kept_id(mailbox) ||
	    !mailgroup_fixed_get(a->txn, mailbox, message, &fixed) ||
	    mailgroup_box_open(kept, a, mailgroup_kept_id(mailbox),
			       MAILGROUP_KEPT_ROOT) ||
	    mailgroup_box_has_room(kept, 1))
		return;
	fixed.structure = arena_slice(a->arena, fixed.structure);
	fixed.saved_ms = a->command->proposed_at_ms;
	fixed.date_s = (int64_t)(fixed.saved_ms / 1000);
	(void)mailgroup_box_add(kept, &(struct mailgroup_state){ 0 }, &fixed);
	resource_personal_copy(kept, mailbox, message);
	mailgroup_box_close(kept);
}
