/*
 * user show: the user's record, then the usage from the mail group. If the
 * group does not answer, the usage is null. The previews of `user remove` and
 * `user set --reset-identity` show the same usage.
 */
#include "base/mem.h"
#include "node/core/usage_read.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/admin_preview.h"
#include "server/admin/users/user_report.h"

struct show {
	json_t *report;
	uint64_t id;
	struct mailgroup_usage usage;
	struct usage_read read;
};

static void show_fini(struct admin_call *call)
{
	struct show *show = call->state;

	json_decref(show->report);
	mem_free(show);
}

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
	json_object_set_new(show->report, "messages",
			    count_json(show, show->usage.messages));
	json_object_set_new(show->report, "bytes",
			    count_json(show, show->usage.octets));
	admin_ok(call, json_incref(show->report));
}

static void show_named(struct admin_call *call)
{
	struct show *show = mem_zalloc(1, sizeof(*show));
	struct directory_user user;
	struct store_txn *txn;

	call->state = show;
	call->fini = show_fini;
	if (!admin_read(call, 0, &txn))
		return;
	if (directory_user_find(txn, admin_text_or_none(call, "name"), &user))
		show->report = user_report(txn, &user);
	if (!admin_read_end(call, &txn))
		return;
	if (!show->report) {
		admin_fail(call, ERR_NOTFOUND, "the user was just removed");
		return;
	}
	show->id = user.id;
	show->read = (struct usage_read){
		.node = call->node,
		.home = io_loop_executor(call->node->main),
		.owner = call,
		.group = user.group,
		.roots = &show->id,
		.usages = &show->usage,
		.count = 1,
	};
	usage_read_start(&show->read, usage_known);
}

void admin_user_show(struct admin_call *call)
{
	admin_user_name_find(call, show_named);
}
