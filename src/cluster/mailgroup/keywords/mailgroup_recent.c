/*
 * The command of mailgroup_recent.h.
 */
#include "cluster/mailgroup/keywords/mailgroup_recent.h"

#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/move/mailgroup_move.h"

static void told_fields(struct codec *codec, struct mailgroup_told *told)
{
	mailgroup_mailbox_field(codec, &told->mailbox);
	codec_var32(codec, &told->uidnext);
}

void mailgroup_recent_fields(struct codec *codec,
			     struct mailgroup_recent *command)
{
	CODEC_ARRAY(codec, struct mailgroup_told, command->told, command->count,
		    MAILGROUP_ROWS_MAX, told_fields);
}

enum err mailgroup_apply_recent(struct mailgroup_apply *a,
				struct mailgroup_recent *command)
{
	for (size_t i = 0; i < command->count; i++) {
		const struct mailgroup_told *told = &command->told[i];
		struct mailgroup_mailbox row;

		if (!mailgroup_mailbox_get(a->txn, told->mailbox, &row) ||
		    row.recent == 0 || told->uidnext <= row.recent ||
		    told->uidnext > row.uidnext ||
		    mailgroup_is_blocked(a->txn, told->mailbox))
			continue;
		row.recent = told->uidnext;
		mailgroup_mailbox_put(a->txn, a->scratch, told->mailbox, &row);
	}
	return ERR_NONE;
}
