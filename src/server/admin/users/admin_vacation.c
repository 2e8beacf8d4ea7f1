/*
 * vacation show, set and off (server/mail/sieve/away.h).
 */
#include "cluster/directory/annotation/annotation.h"
#include "node/core/cluster_clock.h"
#include "server/admin/admin_preview.h"
#include "server/mail/sieve/away.h"

static const char *state_of(const struct node *node, const struct away *away)
{
	int64_t now_s = (int64_t)(node_time_ms(node) / 1000);
	int64_t end_s = away_end_s(away);

	if (!away->enabled)
		return "off";
	if (end_s && now_s >= end_s)
		return "ended";
	return now_s < away_begin_s(away) ? "planned" : "on";
}

static json_t *time_json(int64_t time_s)
{
	if (time_s == 0)
		return json_null();
	return json_integer(
		1000 * (time_s < AWAY_TIME_MAX_S ? time_s : AWAY_TIME_MAX_S));
}

void admin_vacation_show(struct admin_call *call)
{
	struct away away = away_of(call->txn, call->user.id);

	admin_ok(call, FIELDS("enabled", away.enabled, "subject", away.subject,
			      "text", away.text, "first_day", away.first_day,
			      "last_day", away.last_day, "state",
			      state_of(call->node, &away), "begins_ms",
			      time_json(away_begin_s(&away)), "ends_ms",
			      time_json(away_end_s(&away)), "has_html",
			      (bool)(away.html.len > 0)));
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
	bool loses = old.html.len > next->html.len ||
		     (old.text.len > 0 && !slice_eq(old.text, next->text));

	admin_would(call, loses ? ADMIN_FINAL : ADMIN_REVERSIBLE,
		    "%s the vacation reply of %.*s",
		    loses ? "replace the text of" : "turn on",
		    SLICE_FMT(admin_name(call)));
}

/* The time at which the user's `day` begins or ends; 0: none is given. */
static int64_t time_of(const struct admin_call *call, const char *name,
		       struct slice day)
{
	uint64_t ms;

	if (day.len == 0 ||
	    !slice_to_u64(admin_text_or_none(call, name), UINT64_MAX, &ms))
		return 0;
	return ms / 1000 < AWAY_TIME_MAX_S ? (int64_t)(ms / 1000)
					   : AWAY_TIME_MAX_S;
}

/*
 * The account page edits the reply, where other callers replace it. What its
 * form cannot show stays, unless the user has changed the field it belongs to.
 */
static void keep_unchanged(const struct admin_call *call, struct away *away)
{
	struct away old = away_of(call->txn, call->user.id);

	if (slice_eq(away->text, old.text)) {
		away->html = old.html;
		away->is_text_made_up = old.is_text_made_up;
	}
	away->begin_s = time_of(call, "begins_ms", away->first_day);
	away->end_s = time_of(call, "ends_ms", away->last_day);
	if (!away->begin_s && slice_eq(away->first_day, old.first_day))
		away->begin_s = old.begin_s;
	if (!away->end_s && slice_eq(away->last_day, old.last_day))
		away->end_s = old.end_s;
}

void admin_vacation_set(struct admin_call *call)
{
	struct away away = {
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
	if (admin_given(call, "begins_ms"))
		keep_unchanged(call, &away);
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
