/*
 * user show: the user's record, then the usage from the mail group. If the
 * group does not answer, the usage is null. The previews of `user remove` and
 * `user set --reset-identity` show the same usage.
 */
#include "cluster/directory/accounts/scripts.h"
#include "node/core/usage_read.h"
#include "server/accounts/recipient/sending_limit.h"
#include "server/admin/accounts/admin_hold.h"
#include "server/admin/accounts/admin_quota.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/admin_preview.h"
#include "server/admin/users/user_leftovers.h"
#include "server/admin/users/user_report.h"

struct show {
	json_t *report;
	struct mailgroup_usage usage;
	struct usage_read read;
};

static json_t *count_json(const struct show *show, uint64_t count)
{
	return show->read.err ? json_null() : json_integer((json_int_t)count);
}

static void usage_known(struct usage_read *read)
{
	struct admin_call *call = read->owner;
	const struct show *show = call->state;

	if (admin_is_preview(call)) {
		if (!read->err)
			admin_would_lose(call, show->usage.messages,
					 show->usage.octets);
		else
			admin_preview_note(call, "the user's mail group cannot "
						 "be read to count the mail");
		admin_preview_end(call);
		return;
	}
	field_set(show->report, "messages",
		  count_json(show, show->usage.messages));
	field_set(show->report, "bytes", count_json(show, show->usage.octets));
	admin_shortfall(
		call, "incomplete", read->err != ERR_NONE,
		"the usage is unknown, because the mail group is unavailable");
	admin_hold_report(call, json_incref(show->report));
}

static void add_sending(struct admin_call *call, json_t *report)
{
	struct slice name = call->user.name;
	uint32_t limit = sending_limit_of(call->txn, name);

	field_set(report, "send_limit",
		  limit == SENDING_UNLIMITED ? json_null()
					     : json_integer(limit));
	field_set(report, "sent_this_hour",
		  sending_this_hour(call->node, call->txn, name, SENDING_OWN));
	field_set(report, "forwarded_this_hour",
		  sending_this_hour(call->node, call->txn, name,
				    SENDING_AUTOMATIC));
}

static enum err add_forwards(struct admin_call *call, struct store_txn *txn)
{
	const struct show *show = call->state;
	struct leftovers found = { .report = NULL };

	leftovers_find(&found, call, txn, 1u << LEFTOVER_FORWARDS);
	json_object_set(show->report, "forwards",
			json_object_get(found.report, "forwards"));
	leftovers_fini(&found);
	return ERR_NONE;
}

static void read_usage(struct admin_call *call)
{
	struct show *show = call->state;

	admin_read_usage(call, &show->read, &show->usage, usage_known);
}

static void forwards_known(struct admin_call *call)
{
	if (call->flow.err)
		admin_fail(call, call->flow.err,
			   "cannot read the user's scripts: %s",
			   err_text(call->flow.err));
	else
		admin_read(call, read_usage);
}

static bool shows_forwards(struct admin_call *call)
{
	struct permit permit = permit_for_account(
		call->txn, &call->caller.actor, call->user.name);
	struct script active;

	return !admin_is_preview(call) &&
	       permit_allows(&permit, ACTION_SHOW_SCRIPTS) &&
	       script_find_active(call->txn, call->user.id, &active);
}

void admin_user_show(struct admin_call *call)
{
	struct show *show = admin_new_state(call, sizeof(*show), NULL);

	show->report = admin_keep(call, user_report(call->txn, &call->user));
	if (!admin_hides_holds(call))
		field_set(show->report, "hold",
			  admin_hold_json(call->txn, call->user.id));
	field_set(show->report, "on_hold",
		  json_boolean(json_object_get(show->report, "hold")));
	field_set(show->report, "has_account",
		  json_boolean(call->user.id != ADMIN_NO_ACCOUNT));
	add_sending(call, show->report);
	if (call->user.id == ADMIN_NO_ACCOUNT) {
		show->read.owner = call;
		usage_known(&show->read);
	} else if (shows_forwards(call)) {
		admin_read_on_pool(call, add_forwards, forwards_known);
	} else {
		read_usage(call);
	}
}
