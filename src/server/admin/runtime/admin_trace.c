/*
 * `murderctl session trace`. The members hold a trace (core/conn/trace.h), so
 * each read may come to another node. After the id (survey.h):
 *
 *   question  u8 task, the trace's id, bytes user, bytes domain, u64 number
 *   answer    u8 state, u64 next, u64 dropped, u8 more, lines
 *
 * `number` is the duration of a start, or the first line of a read. A cursor is
 * "NODE:LINE,..." for the nodes whose first lines were read.
 */
#include <inttypes.h>

#include "base/text/base64.h"
#include "base/text/units.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_read.h"
#include "node/core/trust/trust.h"
#include "node/settings/user_names.h"
#include "server/admin/admin_list.h"
#include "server/admin/runtime/admin_sessions.h"
#include "server/admin/runtime/event_rows.h"
#include "server/core/conn/server.h"
#include "server/core/conn/trace.h"

#define DURATION_DEFAULT "10m"
#define READ_SILENCE_MS 5000
#define PAGE_BYTES (PEER_NODE_MAX / 2)
#define READ_PAGES_MAX (TRACE_RING_MAX / PAGE_BYTES + 1) /* of one member */

/* The numbers are sent. */
enum trace_task {
	TASK_START = 0,
	TASK_READ = 1,
};

enum member_state {
	MEMBER_LACKS_IT = 0, /* it has restarted, or has no room */
	MEMBER_TRACES = 1,
	MEMBER_HAS_ENDED = 2,
};

/* ---- a member ---- */

void admin_trace_on_question(struct node *node, uint32_t from,
			     struct slice payload)
{
	struct unpack in = unpack_of(payload);
	uint64_t id = unpack_u64(&in);
	bool starts = unpack_u8(&in) == TASK_START;
	struct trace_name name = { .id = unpack_raw(&in, TRACE_ID_SIZE) };
	struct trace_page page = { .bytes_max = PAGE_BYTES };
	enum member_state state;
	struct buf out = { 0 };
	struct slice domain;
	uint64_t number;
	enum err err;

	name.user = unpack_bytes(&in, LOG_EVENT_MAX);
	domain = unpack_bytes(&in, NAMES_USER_MAX);
	number = unpack_u64(&in);
	if (!unpack_ok(&in) || trust_of(node, from) == TRUST_WITNESS ||
	    node->stopping || (starts && number > TRACE_LONGEST_MS))
		return;
	page.next = starts ? 0 : number;
	err = starts ? trace_start(node->server->traces, name, domain, number)
		     : trace_read(node->server->traces, name, &page);
	state = page.has_ended ? MEMBER_HAS_ENDED : MEMBER_TRACES;
	pack_u64(&out, id);
	pack_u8(&out, (uint8_t)(err ? MEMBER_LACKS_IT : state));
	pack_u64(&out, page.next);
	pack_u64(&out, page.dropped);
	pack_u8(&out, page.has_more);
	buf_add_slice(&out, buf_slice(&page.lines));
	admin_survey_answer(node, from, buf_slice(&out));
	buf_fini(&page.lines);
	buf_fini(&out);
}

/* ---- the asker ---- */

struct member {
	enum member_state state;
	uint64_t next;
	unsigned pages;
};

struct request {
	struct admin_survey survey;
	enum trace_task task;
	struct trace_name name;
	uint64_t duration_ms;
	struct event_rows rows;
	uint64_t dropped;
	bool cannot_judge; /* the directory could not be read */
};

/* False: the cursor is malformed. */
static bool read_cursor(struct slice cursor, uint32_t node, uint64_t *next_r)
{
	while (cursor.len > 0) {
		struct slice line = slice_cut(&cursor, ',');
		uint64_t number;
		uint64_t next;

		if (!slice_to_u64(slice_cut(&line, ':'), UINT32_MAX, &number) ||
		    !slice_to_u64(line, INT64_MAX, &next))
			return false;
		if (number == node)
			*next_r = next;
	}
	return true;
}

static bool begin_member(struct admin_survey *survey, struct surveyed *asked)
{
	return read_cursor(admin_text_or_none(survey->call, "cursor"),
			   asked->node, &((struct member *)asked->state)->next);
}

static void ask_member(struct admin_survey *survey, struct surveyed *asked,
		       struct buf *out)
{
	const struct request *request = survey->call->state;
	const struct member *member = asked->state;

	pack_u8(out, (uint8_t)request->task);
	buf_add_slice(out, request->name.id);
	pack_bytes(out, request->name.user);
	pack_bytes(out, admin_within(survey->call));
	pack_u64(out, request->task == TASK_START ? request->duration_ms
						  : member->next);
}

static bool take_lines(struct request *request, json_t *node, struct unpack *in)
{
	const struct admin_call *call = request->survey.call;
	struct event_viewer viewer;
	struct store_txn *txn;

	if (!node_read_begin(call->node, 0, &txn))
		return false;
	viewer = event_viewer_of(call, txn);
	while (in->rest.len > 0 && unpack_ok(in)) {
		uint64_t time_ms = unpack_u64(in);
		struct log_fields fields;

		if (log_fields_read(unpack_bytes(in, LOG_EVENT_MAX), &fields) &&
		    event_censor_traced(&viewer, &fields))
			event_rows_add(&request->rows, time_ms,
				       viewer.is_cluster ? node : NULL,
				       &fields);
	}
	return node_read_end(&txn);
}

static enum survey_next take_answer(struct admin_survey *survey,
				    struct surveyed *asked, struct unpack *in)
{
	struct request *request = survey->call->state;
	struct member *member = asked->state;
	enum member_state state = (enum member_state)unpack_u8(in);
	uint64_t next = unpack_u64(in);
	uint64_t dropped = unpack_u64(in);
	bool has_more = unpack_u8(in) != 0;

	if (!unpack_ok(in) || state > MEMBER_HAS_ENDED)
		return SURVEY_IGNORED;
	member->state = has_more ? MEMBER_TRACES : state;
	member->next = next;
	request->dropped += dropped;
	request->cannot_judge |= !take_lines(request, asked->name, in);
	return has_more && ++member->pages < READ_PAGES_MAX ? SURVEY_MORE
							    : SURVEY_DONE;
}

static struct flow_next ask(struct flow *flow)
{
	static const struct admin_survey_type type = {
		.kind = TOLD_TRACE_ASKED,
		.level = SURVEY_EVENTS_LEVEL,
		.silence_ms = READ_SILENCE_MS,
		.member_size = sizeof(struct member),
		.begin = begin_member,
		.question = ask_member,
		.answer = take_answer,
	};
	struct request *request = admin_state(flow);

	return admin_survey_await(flow, &request->survey, &type, FLOW_DONE);
}

static size_t count_members(const struct request *request,
			    enum member_state state)
{
	size_t count = 0;

	for (size_t i = 0; i < request->survey.member_count; i++) {
		const struct surveyed *asked = &request->survey.members[i];

		count += !asked->is_missing &&
			 ((const struct member *)asked->state)->state == state;
	}
	return count;
}

static void request_fini(struct admin_call *call)
{
	event_rows_fini(&((struct request *)call->state)->rows);
}

/* Each read asks again, as the user may have become an administrator. */
static void survey_user(struct admin_call *call, admin_step *done)
{
	static const struct flow_step step = { "ask the members", ask,
					       WAITS_LONG };
	const struct settings *settings = call->node->settings;
	struct request *request = call->state;
	struct session_query found = { 0 };
	struct buf *key = admin_buf(call);
	struct directory_user user;

	if (!admin_sessions_find_user(call, admin_name(call), &found)) {
		admin_fail(call, ERR_NOTFOUND, "user \"%.*s\" does not exist",
			   SLICE_FMT(admin_name(call)));
		return;
	}
	if (user_names_resolve(settings, call->txn, found.user, &user))
		found.user = user.name;
	if (!admin_may_reach(&call->caller, call->txn, found.user)) {
		admin_fail(call, ERR_DENIED, ADMIN_OUT_OF_REACH,
			   SLICE_FMT(admin_name(call)));
		return;
	}
	user_names_add_key(settings, found.user, key);
	request->name.user = buf_slice(key);
	admin_start(call, &step, 1, done);
}

/* ---- starting ---- */

/* The reads report the members that are missing. */
static void started(struct admin_call *call)
{
	const struct request *request = call->state;
	struct buf *id = admin_buf(call);

	if (count_members(request, MEMBER_LACKS_IT) > 0) {
		admin_fail(call, ERR_LIMIT,
			   "too many traces are running: the limit is %d, and "
			   "%d for a domain; one ends %d seconds after its "
			   "reader has left",
			   TRACES_MAX, TRACES_OF_DOMAIN_MAX,
			   TRACE_UNREAD_MS / 1000);
		return;
	}
	hex_encode(request->name.id, id);
	admin_ok(call, FIELDS("id", buf_slice(id), "until_ms",
			      node_time_ms(call->node) + request->duration_ms,
			      "missing_count",
			      json_array_size(request->survey.missing)));
}

static void start(struct admin_call *call)
{
	survey_user(call, started);
}

void admin_trace(struct admin_call *call)
{
	struct request *request =
		admin_new_state(call, sizeof(*request), request_fini);
	struct slice duration = admin_text_or_none(call, "duration");
	uint8_t *id = arena_alloc(&call->arena, TRACE_ID_SIZE);

	if (units_duration(duration.data ? duration
					 : SLICE_LIT(DURATION_DEFAULT),
			   &request->duration_ms) ||
	    request->duration_ms == 0 ||
	    request->duration_ms > TRACE_LONGEST_MS) {
		admin_fail(
			call, ERR_INVALID,
			"a trace lasts for a time such as 30s or 10m, and at "
			"most 1h");
		return;
	}
	call->node->random->fill(call->node->random, id, TRACE_ID_SIZE);
	request->task = TASK_START;
	request->name.id = slice_of(id, TRACE_ID_SIZE);
	admin_read(call, start);
}

/* ---- reading ---- */

/* Also adds the members that lack the trace to those that are missing. */
static struct slice next_cursor(struct admin_call *call)
{
	const struct request *request = call->state;
	struct buf *cursor = admin_buf(call);

	for (size_t i = 0; i < request->survey.member_count; i++) {
		const struct surveyed *asked = &request->survey.members[i];
		const struct member *member = asked->state;

		if (member->next > 0)
			buf_printf(cursor, "%s%" PRIu32 ":%" PRIu64,
				   cursor->len > 0 ? "," : "", asked->node,
				   member->next);
		if (!asked->is_missing && member->state == MEMBER_LACKS_IT)
			field_append(request->survey.missing,
				     FIELDS("node", json_incref(asked->name),
					    "reason", "not traced"));
	}
	return buf_slice(cursor);
}

static void report_lines(struct admin_call *call)
{
	struct request *request = call->state;
	struct slice cursor = next_cursor(call);
	json_t *missing = request->survey.missing;
	json_t *lines = json_array();

	event_rows_sort(&request->rows, false);
	for (size_t i = 0; i < request->rows.count; i++)
		field_append(lines, event_row_json(&request->rows.at[i]));
	admin_shortfall(call, "missing_count", json_array_size(missing),
			"the connections of some nodes are not shown");
	admin_shortfall(call, "incomplete", request->dropped,
			"lines have come faster than they were read");
	admin_ok(call,
		 FIELDS("lines", lines, "cursor", cursor, "dropped",
			request->dropped, "missing", json_incref(missing),
			"missing_count", json_array_size(missing), "ended",
			json_boolean(count_members(request, MEMBER_TRACES) ==
				     0)));
}

static void was_read(struct admin_call *call)
{
	const struct request *request = call->state;

	if (request->cannot_judge || call->node->stopping)
		admin_list_fail(call);
	else if (count_members(request, MEMBER_TRACES) > 0 ||
		 count_members(request, MEMBER_HAS_ENDED) > 0)
		report_lines(call);
	else
		admin_fail(
			call, ERR_NOTFOUND,
			"no node that answers has this trace; one ends if it "
			"is not read for %d seconds",
			TRACE_UNREAD_MS / 1000);
}

static void begin_read(struct admin_call *call)
{
	survey_user(call, was_read);
}

void admin_trace_read(struct admin_call *call)
{
	struct request *request =
		admin_new_state(call, sizeof(*request), request_fini);
	struct buf *id = admin_buf(call);
	uint64_t unused;

	if (hex_decode(admin_text_or_none(call, "id"), id) ||
	    id->len != TRACE_ID_SIZE ||
	    !read_cursor(admin_text_or_none(call, "cursor"), 0, &unused)) {
		admin_fail(call, ERR_INVALID,
			   "the trace's id or the cursor is malformed");
		return;
	}
	request->task = TASK_READ;
	request->name.id = buf_slice(id);
	admin_read(call, begin_read);
}
