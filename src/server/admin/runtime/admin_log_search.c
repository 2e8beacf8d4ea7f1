/*
 * `murderctl log search`: asks each member for its history, newest first, until
 * no older line can be among those that are wanted. After the id (survey.h):
 *
 *   question  u64 since, u64 until, cursor, u8 count, (u32 key, u8 condition)
 *   answer    u8 state, cursor, u64 since, u8 has lost, u8 logs changes,
 * records
 */
#include "base/compare.h"
#include "base/mem.h"
#include "node/core/node_read.h"
#include "node/core/trust/trust.h"
#include "server/admin/admin_command.h"
#include "server/admin/admin_list.h"
#include "server/admin/runtime/log_conditions.h"
#include "server/admin/runtime/survey.h"
#include "server/logbook/logbook.h"
#include "server/logbook/search.h"

#define ROWS_DEFAULT 1000

/* The numbers are sent. */
enum history_state {
	HISTORY_READ = 0,
	HISTORY_OFF = 1,
	HISTORY_UNREADABLE = 2,
};

static void pack_cursor(struct buf *out, struct logbook_cursor cursor)
{
	pack_u32(out, cursor.segment);
	pack_u32(out, cursor.frame);
	pack_u32(out, cursor.record);
}

static struct logbook_cursor unpack_cursor(struct unpack *in)
{
	struct logbook_cursor cursor;

	cursor.segment = unpack_u32(in);
	cursor.frame = unpack_u32(in);
	cursor.record = unpack_u32(in);
	return cursor;
}

/* ---- a member ---- */

struct question {
	struct logbook_search search;
	uint32_t from;
	uint64_t id;
};

static void answer_question(struct logbook_search *search)
{
	struct question *question =
		container_of(search, struct question, search);
	enum history_state state =
		search->err == ERR_DISABLED ? HISTORY_OFF : HISTORY_UNREADABLE;
	struct buf out = { 0 };

	pack_u64(&out, question->id);
	pack_u8(&out, (uint8_t)(search->err ? state : HISTORY_READ));
	pack_cursor(&out, search->page.cursor);
	pack_u64(&out, search->page.since_ms);
	pack_u8(&out, search->page.has_lost);
	pack_u8(&out, search->node->settings->log_mail_changes);
	buf_add_slice(&out, buf_slice(&search->page.records));
	admin_survey_answer(search->node, question->from, buf_slice(&out));
	buf_fini(&out);
	buf_fini(&search->page.records);
	mem_free(question);
}

void admin_log_on_question(struct node *node, uint32_t from,
			   struct slice payload)
{
	struct question *question = mem_zalloc(1, sizeof(*question));
	struct logbook_search *search = &question->search;
	struct logbook_query *query = &search->query;
	struct unpack in = unpack_of(payload);

	question->from = from;
	question->id = unpack_u64(&in);
	query->since_ms = unpack_u64(&in);
	query->until_ms = unpack_u64(&in);
	search->page.cursor = unpack_cursor(&in);
	query->count = (size_t)unpack_var(&in, LOGBOOK_QUERY_KEYS_MAX);
	for (size_t i = 0; i < query->count; i++) {
		query->keys[i].key = unpack_u32(&in);
		query->keys[i].condition = unpack_u8(&in);
	}
	search->node = node;
	search->page.bytes_max = PEER_NODE_MAX / 2;
	search->done = answer_question;
	if (!unpack_ok(&in) || trust_of(node, from) == TRUST_WITNESS ||
	    node->stopping || !logbook_search_start(search))
		mem_free(question);
}

/* ---- the asker ---- */

struct history {
	struct logbook_cursor cursor;
	enum history_state state;
	uint64_t since_ms;
	bool has_lost;
	bool omits_changes;
};

struct search {
	struct admin_survey survey;
	struct log_conditions conditions;
	size_t limit;
	struct logbook_line line;
	struct event_rows rows;
	bool cannot_judge;   /* the directory could not be read */
	uint64_t repeats_ms; /* until which some were dropped; 0: none */

	size_t sent;
	uint64_t gaps;
	json_t *items;
};

static bool begin_member(struct admin_survey *survey unused_arg,
			 struct surveyed *member)
{
	((struct history *)member->state)->cursor = LOGBOOK_CURSOR_START;
	return true;
}

static void ask_for_page(struct admin_survey *survey, struct surveyed *member,
			 struct buf *out)
{
	const struct search *search = survey->call->state;
	const struct logbook_query *query = &search->conditions.query;

	pack_u64(out, query->since_ms);
	pack_u64(out, query->until_ms);
	pack_cursor(out, ((const struct history *)member->state)->cursor);
	pack_var(out, query->count);
	for (size_t i = 0; i < query->count; i++) {
		pack_u32(out, query->keys[i].key);
		pack_u8(out, query->keys[i].condition);
	}
}

/* Keeps one row more than is wanted, and asks for nothing older. */
static void drop_old_rows(struct search *search)
{
	struct event_rows *rows = &search->rows;

	event_rows_sort(rows, true);
	event_rows_cut(rows, search->limit + 1);
	if (rows->count > search->limit)
		search->conditions.query.since_ms =
			rows->at[search->limit].time_ms;
}

static void take_records(struct search *search, json_t *node,
			 struct slice records, struct store_txn *txn)
{
	struct event_viewer viewer = event_viewer_of(search->survey.call, txn);
	struct logbook_line *line = &search->line;
	struct logbook_record record;

	viewer.user_id = search->conditions.user_id;
	while (logbook_record_next(&records, &record)) {
		unsigned match;

		if (!logbook_line_read(
			    line, record.text,
			    (uint8_t)viewer.settings->detail_separator) ||
		    !event_censor_record(&viewer, &record, line))
			continue;
		match = log_conditions_test(&search->conditions,
					    viewer.settings, &record, line);
		if (match & LOG_MATCH_LINE)
			event_rows_add(&search->rows, record.time_ms, node,
				       &line->fields);
		if (match & LOG_MATCH_REPEATS)
			search->repeats_ms =
				max_u64(search->repeats_ms,
					logbook_record_end_ms(&record));
	}
	if (search->rows.count > search->limit + search->limit / 8)
		drop_old_rows(search);
}

static enum survey_next take_page(struct admin_survey *survey,
				  struct surveyed *member, struct unpack *in)
{
	struct search *search = survey->call->state;
	struct history history;
	struct store_txn *txn;

	history.state = (enum history_state)unpack_u8(in);
	history.cursor = unpack_cursor(in);
	history.since_ms = unpack_u64(in);
	history.has_lost = unpack_u8(in) != 0;
	history.omits_changes = unpack_u8(in) == 0;
	if (!unpack_ok(in))
		return SURVEY_IGNORED;
	*(struct history *)member->state = history;
	if (node_read_begin(survey->call->node, 0, &txn)) {
		take_records(search, member->name, in->rest, txn);
		search->cannot_judge |= !node_read_end(&txn);
	} else {
		search->cannot_judge = true;
	}
	return history.state == HISTORY_READ && history.cursor.segment != 0 &&
			       !search->cannot_judge &&
			       !admin_is_gone(survey->call)
		       ? SURVEY_MORE
		       : SURVEY_DONE;
}

enum {
	ASK,
	ORDER,
	SEND,
	PAUSE
};

static struct flow_next ask(struct flow *flow)
{
	static const struct admin_survey_type type = {
		.kind = TOLD_LOGBOOK_ASKED,
		.level = SURVEY_EVENTS_LEVEL,
		.silence_ms = SURVEY_SILENCE_MS,
		.member_size = sizeof(struct history),
		.begin = begin_member,
		.question = ask_for_page,
		.answer = take_page,
	};
	struct search *search = admin_state(flow);

	return admin_survey_await(flow, &search->survey, &type, ORDER);
}

static struct flow_next order(struct flow *flow)
{
	struct search *search = admin_state(flow);

	if (search->cannot_judge)
		return flow_end(flow, ERR_UNAVAILABLE);
	drop_old_rows(search);
	return flow_go(flow, SEND);
}

static struct flow_next send_rows(struct flow *flow)
{
	struct search *search = admin_state(flow);
	size_t count = min_size(search->rows.count, search->limit);
	size_t end = min_size(count, search->sent + ADMIN_PAGE_ROWS);

	for (; search->sent < end; search->sent++) {
		json_t *item = event_row_json(&search->rows.at[search->sent]);

		search->gaps += field_is(item, "event", "history_gap");
		field_append(search->items, item);
	}
	if (end == count)
		return flow_end(flow, ERR_NONE);
	return admin_send_items(flow, "events", search->items, PAUSE);
}

static struct flow_next pause_rows(struct flow *flow)
{
	return flow_yield(flow, SEND);
}

/* Why a member's lines of the range may be missing; NULL: they are not. */
static const char *why_partial(const struct search *search,
			       const struct history *history)
{
	if (history->state == HISTORY_OFF)
		return "keeps no history (log_history)";
	if (history->state != HISTORY_READ)
		return "cannot read its history";
	if (history->omits_changes &&
	    log_conditions_cover_changes(&search->conditions))
		return "keeps no expunges and moves of clients "
		       "(log_mail_changes)";
	return history->has_lost && history->since_ms >
					    search->conditions.query.since_ms
		       ? "has not kept the oldest lines of this period"
		       : NULL;
}

/* Also reports the members that fall short. A domain learns no node's name. */
static json_t *describe_members(struct admin_call *call, uint64_t *since_ms_r)
{
	const struct search *search = call->state;
	json_t *nodes = json_array();

	for (size_t i = 0; i < search->survey.member_count; i++) {
		const struct surveyed *member = &search->survey.members[i];
		const struct history *history = member->state;
		const char *why = member->is_missing
					  ? "does not answer"
					  : why_partial(search, history);
		bool is_named = admin_within(call).len == 0;

		admin_shortfall(
			call,
			member->is_missing ? "missing_count" : "incomplete",
			why != NULL, "%s%s %s", is_named ? "node " : "a node",
			is_named ? json_string_value(member->name) : "",
			why ? why : "");
		if (member->is_missing || history->state != HISTORY_READ)
			continue;
		*since_ms_r = max_u64(*since_ms_r, history->since_ms);
		field_append(nodes, FIELDS("node", json_incref(member->name),
					   "since_ms", history->since_ms));
	}
	return nodes;
}

static void report(struct admin_call *call)
{
	const struct search *search = call->state;
	bool is_truncated = search->rows.count > search->limit;
	json_t *missing = search->survey.missing;
	uint64_t since_ms = 0;
	json_t *nodes;

	if (call->flow.err) {
		admin_list_fail(call);
		return;
	}
	nodes = describe_members(call, &since_ms);
	admin_shortfall(call, "incomplete", search->gaps,
			"the history has gaps in this period");
	admin_shortfall(call, "incomplete",
			search->repeats_ms > search->conditions.query.since_ms,
			"lines may be missing, as only %d repeats of a login "
			"or refusal are kept in an hour",
			LOGBOOK_REPEATS_MAX);
	if (search->conditions.user.len > 0 && !search->conditions.user_id)
		admin_warn(call, "failed logins of a name without an account "
				 "are kept as user=" LOGBOOK_UNKNOWN);
	admin_shortfall(
		call, "incomplete",
		is_truncated && !json_object_get(call->args, "limit"),
		"these are the newest %d lines; use --until, --limit or "
		"more conditions",
		ROWS_DEFAULT);
	admin_ok(call, FIELDS("events", json_incref(search->items), "truncated",
			      is_truncated, "since_ms", since_ms, "nodes",
			      nodes, "missing", json_incref(missing),
			      "missing_count", json_array_size(missing)));
}

static void search_fini(struct admin_call *call)
{
	struct search *search = call->state;

	logbook_line_fini(&search->line);
	event_rows_fini(&search->rows);
}

static void begin_search(struct admin_call *call)
{
	static const struct flow_step steps[] = {
		[ASK] = { "ask the members", ask, THEN(ORDER), WAITS_LONG },
		[ORDER] = { "order the lines", order, THEN(SEND) },
		[SEND] = { "send the lines", send_rows, THEN(PAUSE),
			   WAITS_LONG },
		[PAUSE] = { "let others run", pause_rows, THEN(SEND) },
	};
	struct search *search =
		admin_new_state(call, sizeof(*search), search_fini);

	search->items = admin_keep(call, json_array());
	search->limit = admin_list_limit(call);
	if (search->limit > ADMIN_LOG_ROWS_MAX)
		search->limit =
			(size_t)admin_number(call, "limit", ROWS_DEFAULT);
	if (log_conditions_read(call, &search->conditions))
		admin_start(call, steps, ARRAY_LEN(steps), report);
}

void admin_log_search(struct admin_call *call)
{
	admin_read(call, begin_search);
}
