/*
 * What the actions of the account page share (account_call.h).
 */
#include "server/web/account/account_call.h"

struct slice account_text(const struct account_call *call, const char *key)
{
	const char *text = json_string_value(json_object_get(call->input, key));

	return slice_str(text ? text : "");
}

json_t *account_pick(const json_t *object, const char *const *keys)
{
	json_t *picked = json_object();

	for (; *keys; keys++)
		json_object_set(picked, *keys, json_object_get(object, *keys));
	return picked;
}

struct flow_next account_refuse(struct flow *flow, unsigned status,
				const char *fmt, ...)
{
	struct account_call *call = flow->owner;
	va_list args;

	call->status = status;
	buf_clear(&call->why);
	va_start(args, fmt);
	buf_vprintf(&call->why, fmt, args);
	va_end(args);
	return flow_end(flow, ERR_INVALID);
}

enum err account_find_user(const struct account_call *call,
			   struct store_txn *txn, struct directory_user *user_r)
{
	bool found = directory_user_find(txn, buf_slice(&call->user), user_r);

	return found && user_r->id == call->user_id ? ERR_NONE : ERR_EXPIRED;
}

struct flow_next account_propose(struct flow *flow,
				 struct directory_profile_edit edit,
				 unsigned next)
{
	const struct account_call *call = flow->owner;
	enum err err;

	edit.owner.name = buf_slice(&call->user);
	edit.owner.id = call->user_id;
	edit.session = call->session;
	err = directory_profile_edit_encode(&edit, flow_command(flow));
	return flow_propose(flow, 0, DIRECTORY_PROFILE_EDIT, err, next);
}
