/*
 * The actions for calendars and address books. Each is one admin request, which
 * runs with the user's own rights.
 */
#include "cluster/directory/mailboxes/collection.h"
#include "server/web/account/account_call.h"
#include "server/admin/backup/fields.h"
#include "server/protocols/dav/dav_op.h"

enum {
	ASK,
	REPORT
};

bool account_has_calendars(const struct account_call *call,
			   struct store_txn *txn)
{
	struct profile profile;

	(void)profile_find(txn, call->user_id, &profile);
	return !(profile.disabled & PROTOCOL_DAV) &&
	       collection_may_exist(txn, buf_slice(&call->user));
}

static enum err check_user(struct flow *flow, struct store_txn *txn)
{
	return account_has_calendars(flow->owner, txn) ? ERR_NONE : ERR_CANNOT;
}

static struct flow_next ask(struct flow *flow)
{
	const struct account_call *call = flow->owner;
	enum err err = flow_read(flow, 0, check_user);
	struct slice name = account_text(call, "name");
	json_t *args;

	if (err == ERR_CANNOT)
		return account_refuse(flow, 403,
				      "Calendars and contacts are not "
				      "available for this account.");
	if (err)
		return flow_end(flow, err);
	if (slice_has(name, DAV_SHARED_MARK))
		return account_refuse(
			flow, 400,
			"There is no such calendar or address book.");
	args = account_fields(call);
	field_set_number(args, "as_user_id", call->user_id);
	if (json_object_get(call->input, "since_ms"))
		field_set_number(args, "since_ms",
				 field_number(call->input, "since_ms"));
	return account_admin(flow, call->action->command, "user", args, REPORT);
}

static const struct flow_step steps[] = {
	[ASK] = { "run the request", ask, THEN(REPORT), WAITS_LONG },
	[REPORT] = { "pass on its result", account_report_answer, THEN_END },
};

const struct flow_table account_sharing = FLOW_TABLE("the account page", steps);
