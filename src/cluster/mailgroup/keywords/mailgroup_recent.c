/*
 * The command of mailgroup_recent.h.
 */
#include "cluster/mailgroup/keywords/mailgroup_recent.h"

#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/mailgroup_codec.h"
#include "cluster/mailgroup/move/mailgroup_move.h"

static void told_fields(struct codec *codec, struct mailgroup_told *told)
{
	mailgroup_mailbox_field(codec, &told->mailbox);
	codec_var32(codec, &told->uidnext);
}

static void recent_fields(struct codec *codec, struct mailgroup_recent *command)
{
	MAILGROUP_ARRAY_FIELDS(codec, struct mailgroup_told, command->told,
			       command->count, MAILGROUP_ROWS_MAX, told_fields);
}

MAILGROUP_CODEC_DEFINE(recent)

void mailgroup_apply_recent(struct mailgroup_apply *a)
{
	struct mailgroup_recent command;
	enum err err =
		mailgroup_recent_decode(a->command->body, a->arena, &command);

	if (err) {
		mailgroup_refuse(a, err);
		return;
	}
	for (size_t i = 0; i < command.count; i++) {
		const struct mailgroup_told *told = &command.told[i];
		struct mailgroup_mailbox row;

		if (!mailgroup_mailbox_get(a->txn, told->mailbox, &row) ||
		    row.recent == 0 || told->uidnext <= row.recent ||
		    told->uidnext > row.uidnext ||
		    mailgroup_is_blocked(a->txn, told->mailbox))
			continue;
		row.recent = told->uidnext;
		mailgroup_mailbox_put(a->txn, a->scratch, told->mailbox, &row);
	}
}
