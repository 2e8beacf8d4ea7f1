/*
 * `murderctl session list` and `session kick`: asks all members at once
 * (sessions.h).
 */
#include "server/admin/runtime/admin_sessions.h"

#include "auth/keys.h"
#include "base/text/letter_case.h"
#include "cluster/directory/migration/backends.h"
#include "node/core/node_read.h"
#include "node/settings/user_names.h"
#include "server/admin/admin_list.h"
#include "server/admin/runtime/sessions.h"

/* Where a member's next page starts. */
struct place {
	uint32_t loop;
	uint64_t after;
};

static void ask_for_page(struct admin_survey *survey, struct surveyed *member,
			 struct buf *question)
{
	const struct session_query *query =
		container_of(survey, struct session_query, survey);
	const struct place *place = member->state;

	pack_u8(question, query->kick);
	pack_u64(question, query->user_id);
	pack_bytes(question, query->user);
	pack_u32(question, place->loop);
	pack_u64(question, place->after);
}

/* A domain does not see where a helper from outside it is, or the cluster's
 * own. */
static void hide_outsider(const struct admin_call *call, json_t *row)
{
	struct slice actor = field_slice(json_object_get(row, "by"));
	struct store_txn *txn;
	bool is_inside = false;

	if (actor.len == 0 || admin_within(call).len == 0)
		return;
	if (admin_is_within(call, actor) &&
	    node_read_begin(call->node, 0, &txn)) {
		is_inside = !account_administers_cluster(txn, actor);
		is_inside &= node_read_end(&txn);
	}
	if (is_inside)
		return;
	json_object_del(row, "ip");
	json_object_del(row, "by");
	json_object_del(row, "client");
}

static bool is_selected(const struct admin_call *call, const json_t *row)
{
	struct slice user = field_slice(json_object_get(row, "user"));
	struct slice ip = field_slice(json_object_get(row, "ip"));
	struct slice client = field_slice(json_object_get(row, "client"));
	struct slice protocol = admin_text_or_none(call, "protocol");

	return admin_list_selects(call, user) &&
	       (protocol.len == 0 ||
		slice_eq_nocase(protocol, field_slice(json_object_get(
						  row, "protocol")))) &&
	       letter_case_contains(client,
				    admin_text_or_none(call, "client")) &&
	       (admin_list_matches(call, user) ||
		admin_list_matches(call, ip) ||
		admin_list_matches(call, client));
}

static void list_rows(struct session_query *query, json_t *node, json_t *rows)
{
	struct admin_call *call = query->survey.call;

	for (size_t i = 0; i < json_array_size(rows); i++) {
		json_t *row = json_array_get(rows, i);

		hide_outsider(call, row);
		if (!is_selected(call, row))
			continue;
		if (query->listed == SESSIONS_LISTED_MAX) {
			query->truncated = true;
		} else if (json_object_set(row, "node", node) == 0) {
			json_array_append(query->sessions, row);
			query->listed++;
		}
	}
	/* A kick must not wait for its reader. The limit bounds the text. */
	(void)admin_put_items(call, "sessions", query->sessions);
}

static enum survey_next take_page(struct admin_survey *survey,
				  struct surveyed *member, struct unpack *in)
{
	struct session_query *query =
		container_of(survey, struct session_query, survey);
	bool more = unpack_u8(in) != 0;
	uint32_t loop = unpack_u32(in);
	uint64_t after = unpack_u64(in);
	json_t *rows = unpack_ok(in) ? json_loadb((const char *)in->rest.data,
						  in->rest.len, 0, NULL)
				     : NULL;

	if (!rows)
		return SURVEY_IGNORED;
	if (query->sessions)
		list_rows(query, member->name, rows);
	query->count = query->kick ? query->count + json_array_size(rows)
				   : query->listed;
	json_decref(rows);
	*(struct place *)member->state = (struct place){ loop, after };
	return more && (query->kick || !query->truncated) ? SURVEY_MORE
							  : SURVEY_DONE;
}

struct flow_next admin_sessions_await(struct flow *flow,
				      struct session_query *query,
				      unsigned next)
{
	static const struct admin_survey_type type = {
		.kind = TOLD_SESSIONS_ASKED,
		.silence_ms = SURVEY_SILENCE_MS,
		.member_size = sizeof(struct place),
		.question = ask_for_page,
		.answer = take_page,
	};

	return admin_survey_await(flow, &query->survey, &type, next);
}

bool admin_sessions_find_user(struct admin_call *call, struct slice typed,
			      struct session_query *query)
{
	struct buf *name = admin_buf(call);
	struct directory_user user;

	if (typed.len == 0 || auth_user_prepare(typed, name) ||
	    name->len > NAMES_USER_MAX)
		return false;
	query->user = buf_slice(name);
	if (!user_names_resolve(call->node->settings, call->txn, query->user,
				&user))
		return directory_has_backends(call->txn);
	query->user_id = user.id;
	return true;
}

/* ---- the commands ---- */

static struct flow_next ask_members(struct flow *flow)
{
	return admin_sessions_await(flow, admin_state(flow), FLOW_DONE);
}

static void report(struct admin_call *call)
{
	const struct session_query *query = call->state;
	json_t *missing = query->survey.missing;

	admin_shortfall(call, "missing_count", json_array_size(missing),
			"some nodes did not answer; the others have carried "
			"out the request");
	admin_shortfall(call, "incomplete", query->truncated && !query->kick,
			"there are too many sessions to list; name a user");
	admin_ok(call, FIELDS("sessions", json_incref(query->sessions), "count",
			      query->count, "truncated", query->truncated,
			      "missing", json_incref(missing), "missing_count",
			      json_array_size(missing)));
}

/* Without the argument "name", for all users. */
static void find_user(struct admin_call *call)
{
	static const struct flow_step step = { "ask the members", ask_members,
					       WAITS_LONG };
	struct slice typed = admin_name(call);

	if (typed.data && !admin_sessions_find_user(call, typed, call->state))
		admin_fail(call, ERR_NOTFOUND, "user \"%.*s\" does not exist",
			   SLICE_FMT(typed));
	else
		admin_start(call, &step, 1, report);
}

static void start(struct admin_call *call, bool kick)
{
	struct session_query *query =
		admin_new_state(call, sizeof(*query), NULL);

	query->kick = kick;
	query->sessions = admin_keep(call, json_array());
	admin_read(call, find_user);
}

void admin_sessions(struct admin_call *call)
{
	start(call, false);
}

void admin_kick(struct admin_call *call)
{
	start(call, true);
}
