/*
 * user show: the user's record, then the usage from the mail group. If the
 * group does not answer, the usage is null. The previews of `user remove` and
 * `user set --reset-identity` show the same usage.
 */
#include "node/core/usage_read.h"
#include "server/admin/accounts/admin_hold.h"
#include "server/admin/accounts/admin_quota.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/admin_preview.h"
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
	if (call->user.id != ADMIN_NO_ACCOUNT) {
		admin_read_usage(call, &show->read, &show->usage, usage_known);
		return;
	}
	show->read.owner = call;
	usage_known(&show->read);
}
