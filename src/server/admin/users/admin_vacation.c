/*
 * vacation show, set and off (server/mail/sieve/away.h).
 */
#include "cluster/directory/annotation/annotation.h"
#include "server/admin/admin_preview.h"
#include "server/mail/sieve/away.h"

void admin_vacation_show(struct admin_call *call)
{
	struct away away = away_of(call->txn, call->user.id);

	admin_ok(call, FIELDS("enabled", away.enabled, "subject", away.subject,
			      "text", away.text, "first_day", away.first_day,
			      "last_day", away.last_day));
}

static void stored(struct admin_call *call)
{
	admin_read(call, admin_vacation_show);
}

static void store(struct admin_call *call, const struct away *away)
{
	struct annotation_change change = {
		.is_private = true, .name = SLICE_LIT(AWAY_ANNOTATION)
	};
	struct directory_annotate command = {
		.mailbox = ANNOTATION_SERVER,
		.user = admin_name(call),
		.user_id = call->user.id,
	};
	struct buf *changes = admin_buf(call);
	struct buf *value = admin_buf(call);
	enum err err;

	away_encode(away, value);
	change.value = buf_slice(value);
	err = annotation_change_add(&change, changes);
	command.changes = buf_slice(changes);
	if (!err)
		err = directory_annotate_encode(&command, admin_body(call));
	admin_propose(call, 0, DIRECTORY_ANNOTATE, err, "the vacation reply of",
		      stored);
}

static void describe_change(struct admin_call *call, const struct away *next)
{
	struct away old = away_of(call->txn, call->user.id);
	bool loses = old.html.len > 0 ||
		     (old.text.len > 0 && !slice_eq(old.text, next->text));

	admin_would(call, loses ? ADMIN_FINAL : ADMIN_REVERSIBLE,
		    "%s the vacation reply of %.*s",
		    loses ? "replace the text of" : "turn on",
		    SLICE_FMT(admin_name(call)));
}

void admin_vacation_set(struct admin_call *call)
{
	const struct away away = {
		.enabled = true,
		.subject = admin_text_or_none(call, "subject"),
		.text = admin_text_or_none(call, "text"),
		.first_day = admin_text_or_none(call, "first_day"),
		.last_day = admin_text_or_none(call, "last_day"),
	};
	const char *fault = away_fault(&away);
	struct directory_backend backend;

	if (!call->node->settings->smtp.relay)
		fault = "no reply can be sent, because smtp.relay is not set";
	if (directory_user_home(call->txn, admin_name(call), &backend) !=
	    DIRECTORY_HOME_LOCAL)
		fault = "the user's mail is on a foreign backend; set the "
			"reply there";
	describe_change(call, &away);
	if (!fault)
		store(call, &away);
	else
		admin_fail(call, ERR_INVALID, "%s", fault);
}

/* The text is kept for the next time. */
void admin_vacation_off(struct admin_call *call)
{
	struct away away = away_of(call->txn, call->user.id);

	away.enabled = false;
	store(call, &away);
}
