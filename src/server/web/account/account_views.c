/*
 * Actions that are one admin request. Results that describe the cluster too are
 * cut down to the listed keys.
 */
#include "node/settings/expire_settings.h"
#include "server/web/account/account_call.h"
#include "server/admin/backup/fields.h"
#include "server/accounts/login/login_request.h"

enum {
	ASK,
	REPORT
};

/* ---- the overview ---- */

static struct flow_next ask_user(struct flow *flow)
{
	return account_admin(flow, "user.show", "name", json_object(), REPORT);
}

static enum err add_abilities(struct flow *flow, struct store_txn *txn)
{
	const struct settings *settings = flow->node->settings;
	struct account_call *call = flow->owner;
	struct directory_user user;
	enum err err = account_find_user(call, txn, &user);

	if (err)
		return err;
	json_object_set_new(
		call->result, "can_change_password",
		json_boolean(login_has_password(flow->node, txn, &user)));
	json_object_set_new(call->result, "password_url",
			    json_string(settings->account_password_url));
	field_set_number(call->result, "password_min",
			 settings->account_password_min);
	json_object_set_new(call->result, "can_reply",
			    json_boolean(settings->smtp.relay));
	json_object_set_new(call->result, "has_calendars",
			    json_boolean(account_has_calendars(call, txn)));
	json_object_set_new(call->result, "can_publish",
			    json_boolean(settings->calendar_links));
	field_set(call->result, "setup", account_setup(settings, user.name));
	field_set_number(call->result, "keep_messages_ms",
			 settings->keep_expunged_ms);
	field_set_number(call->result, "keep_expired_ms",
			 expire_is_on(settings) ? settings->keep_removed_ms
						: 0);
	field_set_number(call->result, "keep_folders_ms",
			 settings->keep_deleted_ms);
	return ERR_NONE;
}

static struct flow_next report_user(struct flow *flow)
{
	static const char *const keys[] = { "name",           "full_name",
					    "protocols",      "bytes",
					    "limit_bytes",    "messages",
					    "limit_messages", "two_factor",
					    "recovery_codes", NULL };
	struct account_call *call = flow->owner;

	call->result = account_pick(call->answer, keys);
	return flow_end(flow, flow_read(flow, 0, add_abilities));
}

static const struct flow_step overview_steps[] = {
	[ASK] = { "read the user", ask_user, THEN(REPORT) },
	[REPORT] = { "report the user", report_user, THEN_END },
};

const struct flow_table account_overview =
	FLOW_TABLE("the account page", overview_steps);

/* ---- connections ---- */

static struct flow_next ask_nodes(struct flow *flow)
{
	return account_admin(flow, "session.list", "name", json_object(),
			     REPORT);
}

/* The answer for a proxy also has its logins for others. */
static struct flow_next report_connections(struct flow *flow)
{
	static const char *const keys[] = { "protocol", "ip", "tls", "seconds",
					    NULL };
	struct account_call *call = flow->owner;
	json_t *own = json_array();
	const json_t *row;

	FIELD_EACH (json_object_get(call->answer, "sessions"), row)
		if (slice_eq(slice_str(field_string(row, "user")),
			     buf_slice(&call->user)))
			json_array_append_new(own, account_pick(row, keys));
	call->result = json_pack("{s:o, s:b}", "connections", own, "incomplete",
				 account_answer_is_partial(call));
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step connection_steps[] = {
	[ASK] = { "ask all nodes", ask_nodes, THEN(REPORT), WAITS_LONG },
	[REPORT] = { "list the connections", report_connections, THEN_END },
};

const struct flow_table account_connections =
	FLOW_TABLE("the account page", connection_steps);

/* ---- application passwords and the vacation reply ---- */

json_t *account_fields(const struct account_call *call)
{
	const char *const *fields = call->action->fields;
	json_t *args = json_object();

	for (size_t i = 0; i < ACCOUNT_FIELDS_MAX && fields[i]; i++)
		json_object_set_new(
			args, fields[i],
			admin_string(account_text(call, fields[i])));
	return args;
}

static struct flow_next forward(struct flow *flow)
{
	const struct account_call *call = flow->owner;
	json_t *args = account_fields(call);

	field_set_number(args, "page_session", call->session);
	return account_admin(flow, call->action->command, "name", args, REPORT);
}

struct flow_next account_report_answer(struct flow *flow)
{
	struct account_call *call = flow->owner;

	call->result = json_incref(call->answer);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step forward_steps[] = {
	[ASK] = { "run the request", forward, THEN(REPORT) },
	[REPORT] = { "pass on its result", account_report_answer, THEN_END },
};

const struct flow_table account_forward =
	FLOW_TABLE("the account page", forward_steps);

/* A stolen session must not turn into an application password. */
static struct flow_next confirm(struct flow *flow)
{
	return account_check_password(flow, REPORT);
}

static struct flow_next forward_if_confirmed(struct flow *flow)
{
	if (flow->err == ERR_AUTH)
		return account_refuse(flow, 403, ACCOUNT_WRONG_PASSWORD);
	if (flow->err)
		return flow_end(flow, flow->err);
	return flow_call(flow, &account_forward, FLOW_DONE);
}

static const struct flow_step confirm_steps[] = {
	[ASK] = { "check the password", confirm, THEN(REPORT), WAITS_LONG },
	[REPORT] = { "run the request", forward_if_confirmed, THEN_END,
		     TAKES_ERRORS },
};

const struct flow_table account_confirm_and_forward =
	FLOW_TABLE("the account page", confirm_steps);
