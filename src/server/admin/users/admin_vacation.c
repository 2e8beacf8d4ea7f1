/*
 * vacation show, set and off (server/mail/sieve/away.h).
 */
#include "cluster/directory/annotation/annotation.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/admin_preview.h"
#include "server/mail/sieve/away.h"

static uint64_t user_id_of(const struct admin_call *call, struct store_txn *txn)
{
	struct directory_user user;

	return directory_user_find(txn, admin_text_or_none(call, "name"), &user)
		       ? user.id
		       : UINT64_MAX;
}

static void show(struct admin_call *call)
{
	struct store_txn *txn;
	struct away away;
	json_t *result;

	if (!admin_read(call, 0, &txn))
		return;
	away = away_of(txn, user_id_of(call, txn));
	result = json_pack("{s:b, s:o, s:o, s:o, s:o}", "enabled", away.enabled,
			   "subject", admin_string(away.subject), "text",
			   admin_string(away.text), "first_day",
			   admin_string(away.first_day), "last_day",
			   admin_string(away.last_day));
	if (admin_read_end(call, &txn))
		admin_ok(call, result);
	else
		json_decref(result);
}

void admin_vacation_show(struct admin_call *call)
{
	admin_user_name_find(call, show);
}

/* Ends the transaction, from which `away` may borrow. */
static void store(struct admin_call *call, struct store_txn *txn,
		  const struct away *away)
{
	struct annotation_change change = {
		.is_private = true, .name = SLICE_LIT(AWAY_ANNOTATION)
	};
	struct directory_annotate command = {
		.mailbox = ANNOTATION_SERVER,
		.user = admin_text_or_none(call, "name"),
		.user_id = user_id_of(call, txn),
	};
	struct buf changes = { 0 };
	struct buf value = { 0 };
	enum err err;

	away_encode(away, &value);
	change.value = buf_slice(&value);
	err = annotation_change_add(&change, &changes);
	command.changes = buf_slice(&changes);
	if (!err)
		err = directory_annotate_encode(&command, admin_body(call));
	buf_fini(&changes);
	buf_fini(&value);
	if (admin_read_end(call, &txn))
		admin_propose(call, 0, DIRECTORY_ANNOTATE, err,
			      "the vacation reply of", show);
}

static void describe_change(struct admin_call *call, struct store_txn *txn,
			    const struct away *next)
{
	struct away old = away_of(txn, user_id_of(call, txn));
	bool loses = old.html.len > 0 ||
		     (old.text.len > 0 && !slice_eq(old.text, next->text));

	admin_would(call, loses ? ADMIN_FINAL : ADMIN_REVERSIBLE,
		    "%s the vacation reply of %.*s",
		    loses ? "replace the text of" : "turn on",
		    SLICE_FMT(admin_text_or_none(call, "name")));
}

static void set(struct admin_call *call)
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
	struct store_txn *txn;

	if (!admin_read(call, 0, &txn))
		return;
	if (!call->node->settings->smtp.relay)
		fault = "no reply can be sent, because smtp.relay is not set";
	if (directory_user_home(txn, admin_text_or_none(call, "name"),
				&backend) != DIRECTORY_HOME_LOCAL)
		fault = "the user's mail is on a foreign backend; set the "
			"reply there";
	describe_change(call, txn, &away);
	if (!fault)
		store(call, txn, &away);
	else if (admin_read_end(call, &txn))
		admin_fail(call, ERR_INVALID, "%s", fault);
}

void admin_vacation_set(struct admin_call *call)
{
	if (admin_has(call, FEATURE_AWAY))
		admin_user_name_find(call, set);
}

/* The text is kept for the next time. */
static void turn_off(struct admin_call *call)
{
	struct store_txn *txn;
	struct away away;

	if (!admin_read(call, 0, &txn))
		return;
	away = away_of(txn, user_id_of(call, txn));
	away.enabled = false;
	store(call, txn, &away);
}

void admin_vacation_off(struct admin_call *call)
{
	if (admin_has(call, FEATURE_AWAY))
		admin_user_name_find(call, turn_off);
}
