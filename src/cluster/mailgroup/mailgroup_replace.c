/*
 * REPLACE: its bytes, and its apply. Failures are refusals, before anything is
 * written.
 */
#include "cluster/mailgroup/mailgroup_replace.h"

#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/mailgroup_events.h"
#include "cluster/mailgroup/mailgroup_kept.h"

/* ---- bytes ---- */

void mailgroup_replace_fields(struct codec *codec,
			      struct mailgroup_replace *command)
{
	mailgroup_mailbox_field(shown_as(codec, "mailbox"), &command->source);
	codec_var32(shown_as(codec, "uid"), &command->uid);
	codec_var64(codec, &command->keep_ms);
	mailgroup_new_mail_fields(codec, &command->append);
	if (command->uid == 0 || command->append.count != 1 ||
	    mailgroup_is_kept_id(command->source) ||
	    mailgroup_is_kept_id(command->append.target.mailbox))
		codec_fail(codec, ERR_INVALID);
	codec_show_number(codec, "target", command->append.target.mailbox);
}

void mailgroup_replace_bodies(const struct mailgroup_replace *command,
			      struct mailgroup_brought *brought)
{
	mailgroup_append_bodies(&command->append, brought);
}

/* ---- apply ---- */

struct replacing {
	struct mailgroup_replace command;
	struct mailgroup_box target;
	struct mailgroup_box other;
	struct mailgroup_box *source; /* one of the two */
	struct mailgroup_keyword_bits keywords;
	uint64_t old_size;
};

static enum err look_at_source(struct mailgroup_apply *a, struct replacing *r)
{
	const struct mailgroup_replace *command = &r->command;
	struct mailgroup_state state;
	struct mailgroup_fixed fixed;
	enum err err = ERR_NONE;

	r->source = command->source == r->target.id ? &r->target : &r->other;
	if (r->source == &r->other)
		err = mailgroup_box_open(r->source, a, command->source, 0);
	if (err != ERR_NONE)
		return err == ERR_GONE ? ERR_EXPUNGED : err;
	if (command->uid >= r->source->row.uidnext ||
	    !mailgroup_state_get(a->txn, command->source, command->uid,
				 &state) ||
	    !mailgroup_fixed_get(a->txn, command->source, command->uid, &fixed))
		return ERR_EXPUNGED;
	r->old_size = fixed.size;
	return state.claim != 0 ? ERR_INUSE
				: mailgroup_box_may_change(r->source);
}

/* A root that is over its quota may still replace a message by a smaller one.
 */
static enum err look_at_quota(struct replacing *r)
{
	struct mailgroup_target limits = r->command.append.target;
	uint64_t size = r->command.append.messages[0].size;

	if (r->source->row.root != r->target.row.root)
		return mailgroup_box_quota(&r->target, &limits, size, 1);
	if (size <= r->old_size)
		return ERR_NONE;
	limits.quota_messages = 0;
	return mailgroup_box_quota(&r->target, &limits, size - r->old_size, 0);
}

static enum err replace_look(struct mailgroup_apply *a, struct replacing *r)
{
	const struct mailgroup_append *append = &r->command.append;
	enum err err = mailgroup_box_open(&r->target, a, append->target.mailbox,
					  append->target.root);

	if (err == ERR_NONE)
		err = look_at_source(a, r);
	if (err == ERR_NONE)
		err = mailgroup_box_has_room(&r->target, 1);
	if (err == ERR_NONE)
		err = look_at_quota(r);
	if (err == ERR_NONE)
		err = mailgroup_names_intern(a, &r->target.names, r->target.id,
					     &append->messages[0].keywords,
					     &r->keywords);
	return err;
}

static enum err replace_write(struct mailgroup_apply *a, struct replacing *r)
{
	struct uid_range range = { r->command.uid, r->command.uid };
	const struct uidset uids = { .ranges = &range, .count = 1 };
	enum err err = mailgroup_keep(
		a, r->source->id, &uids,
		(struct mailgroup_removal){ .keep_ms = r->command.keep_ms });

	if (err)
		return err;
	mailgroup_box_expunge(r->source, &uids);
	if (r->source != &r->target)
		mailgroup_box_close(r->source);
	mailgroup_append_write(a, &r->command.append, &r->target, &r->keywords);
	mailgroup_event_expunged(r->source, &uids);
	return ERR_NONE;
}

enum err mailgroup_apply_replace(struct mailgroup_apply *a,
				 struct mailgroup_replace *command)
{
	struct replacing r = { .command = *command };
	enum err err = replace_look(a, &r);

	return err ? err : replace_write(a, &r);
}
