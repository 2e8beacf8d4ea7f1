/*
 * mailbox seen: shows or sets whether the users of a mailbox share one \Seen.
 *
 *   read index -> find -> ANNOTATE -> SHARE_SEEN in the mail group
 */
#include "base/text/unicode.h"
#include "cluster/directory/annotation/annotation.h"
#include "node/core/share_seen.h"
#include "server/admin/admin_call.h"

struct job {
	struct mailgroup_share_seen command;
	uint32_t group;
};

static void reply(struct admin_call *call, bool is_pending)
{
	const struct job *job = call->state;

	admin_shortfall(call, "pending", is_pending,
			"the change is not in effect yet");
	admin_ok(call, json_pack("{s:s, s:i, s:s*}", "seen",
				 job->command.state.on ? "shared" : "private",
				 "pending", (int)is_pending, "warning",
				 is_pending ? "the change takes effect when "
					      "the mail group is available"
					    : NULL));
}

static void group_answered(struct admin_call *call)
{
	reply(call, call->flow.err != ERR_NONE);
}

static void tell_group(struct admin_call *call)
{
	struct job *job = call->state;
	enum err err;

	job->command.state.version =
		share_seen_version(buf_slice(&call->proposal.result));
	err = mailgroup_share_seen_encode(&job->command, admin_body(call));
	admin_try_propose(call, job->group, MAILGROUP_SHARE_SEEN, err,
			  group_answered);
}

static void annotate(struct admin_call *call, bool on)
{
	struct job *job = call->state;
	const struct annotation_change change = {
		.removes = !on,
		.name = SLICE_LIT(SHARED_SEEN_ENTRY),
		.value = SLICE_LIT("true"),
	};
	struct directory_annotate command = { .mailbox = job->command.mailbox };
	struct buf *changes = admin_buf(call);
	enum err err = annotation_change_add(&change, changes);

	job->command.state.on = on;
	command.changes = buf_slice(changes);
	if (!err)
		err = directory_annotate_encode(&command, admin_body(call));
	admin_propose(call, 0, DIRECTORY_ANNOTATE, err, "mailbox seen",
		      tell_group);
}

static void find(struct admin_call *call, struct slice name)
{
	struct job *job = admin_new_state(call, sizeof(*job), NULL);
	struct directory_mailbox mailbox;

	if (!directory_mailbox_find(call->txn, name, &mailbox) ||
	    !directory_is_served(&mailbox)) {
		admin_fail(call, ERR_NOTFOUND,
			   "no mailbox \"%.*s\" in this cluster",
			   SLICE_FMT(name));
		return;
	}
	job->group = mailbox.group;
	job->command =
		share_seen_command(mailbox.name, mailbox.id, mailbox.root,
				   shared_seen_is_on(call->txn, mailbox.id));
	if (admin_filled(call, "mode"))
		annotate(call, admin_is(call, "mode", "shared"));
	else
		reply(call, false);
}

void admin_mailbox_seen(struct admin_call *call)
{
	struct buf *stored = admin_buf(call);
	struct slice name = admin_name(call);

	if (unicode_nfc(name, stored) || names_check(buf_slice(stored)))
		admin_fail(call, ERR_INVALID,
			   "\"%.*s\" is not a valid mailbox name",
			   SLICE_FMT(name));
	else
		find(call, buf_slice(stored));
}
