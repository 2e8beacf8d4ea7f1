/*
 * Asks all members at once (survey.h).
 */
#include "server/admin/runtime/survey.h"

#include "node/core/node_read.h"
#include "node/core/trust/trust.h"
#include "server/admin/runtime/sessions.h"
#include "server/core/conn/server.h"

#define RESEND_MS 1000

static void give_up(struct admin_survey *survey, struct surveyed *member,
		    const char *reason)
{
	member->is_awaited = false;
	member->is_missing = true;
	field_append(survey->missing, FIELDS("node", json_incref(member->name),
					     "reason", reason));
}

static bool is_cut_off(const struct node *node, const struct surveyed *member)
{
	return node->stopping || (member->node != node->identity.node &&
				  !peers_may_reach(node->peers, member->node) &&
				  !node_peers_are_awaited(node));
}

static void send_question(struct admin_survey *survey, struct surveyed *member)
{
	struct node *node = survey->call->node;
	enum told_kind kind = survey->type->kind;
	struct buf question = { 0 };

	if (is_cut_off(node, member)) {
		give_up(survey, member, "unreachable");
		return;
	}
	pack_u64(&question, member->id);
	survey->type->question(survey, member, &question);
	if (member->node == node->identity.node)
		node->hooks->messages[kind].handler(node, member->node,
						    buf_slice(&question));
	else
		node_peers_tell(node, member->node, kind, buf_slice(&question));
	buf_fini(&question);
}

static void ask_next_page(struct admin_survey *survey, struct surveyed *member)
{
	struct random *random = survey->call->node->random;

	random->fill(random, &member->id, sizeof(member->id));
	member->since_ms = admin_now_ms(survey->call);
	member->is_awaited = true;
	send_question(survey, member);
}

/* The call may have ended when this returns. */
static void end_if_complete(struct admin_survey *survey)
{
	survey->is_asking = false;
	for (size_t i = 0; i < survey->member_count; i++)
		if (survey->members[i].is_awaited)
			return;
	list_remove(&survey->link);
	timer_stop(io_loop_timers(survey->call->node->main), &survey->timer);
	flow_resume(&survey->call->flow, ERR_NONE);
}

static void check_members(struct timer *timer)
{
	struct admin_survey *survey =
		container_of(timer, struct admin_survey, timer);
	struct node *node = survey->call->node;

	survey->is_asking = true;
	for (size_t i = 0; i < survey->member_count; i++) {
		struct surveyed *member = &survey->members[i];
		uint64_t silent_ms =
			admin_now_ms(survey->call) - member->since_ms;

		if (!member->is_awaited)
			continue;
		if (silent_ms >= survey->type->silence_ms)
			give_up(survey, member, "unreachable");
		else if (silent_ms >= RESEND_MS || node->stopping)
			send_question(survey, member);
	}
	timer_set(io_loop_timers(node->main), timer, RESEND_MS);
	end_if_complete(survey);
}

static void take_answer(struct admin_survey *survey, struct surveyed *member,
			struct unpack *in)
{
	enum survey_next next = survey->type->answer(survey, member, in);
	bool is_nested = survey->is_asking;

	survey->is_asking = true;
	member->is_awaited = next != SURVEY_DONE;
	if (next == SURVEY_MORE)
		ask_next_page(survey, member);
	if (!is_nested)
		end_if_complete(survey);
}

void admin_survey_on_answer(struct node *node, uint32_t from,
			    struct slice answer)
{
	struct unpack in = unpack_of(answer);
	uint64_t id = unpack_u64(&in);

	LIST_FOREACH (&node->server->sessions->surveys, it) {
		struct admin_survey *survey =
			LIST_ENTRY(it, struct admin_survey, link);

		for (size_t i = 0; i < survey->member_count; i++) {
			struct surveyed *member = &survey->members[i];

			if (member->is_awaited && member->node == from &&
			    member->id == id) {
				take_answer(survey, member, &in);
				return;
			}
		}
	}
}

void admin_survey_answer(struct node *node, uint32_t to, struct slice answer)
{
	if (node->stopping)
		return;
	if (to == node->identity.node)
		admin_survey_on_answer(node, to, answer);
	else
		node_peers_tell(node, to, TOLD_SESSIONS_ANSWER, answer);
}

static enum err list_members(struct admin_survey *survey)
{
	struct admin_call *call = survey->call;
	struct directory_member row;
	struct directory_walk walk;
	struct buf *members = admin_buf(call);
	struct store_txn *txn;

	if (!node_read_begin(call->node, 0, &txn))
		return ERR_UNAVAILABLE;
	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &row)) {
		struct surveyed member = { .node = row.node };

		if (row.state == DIRECTORY_MEMBER_REMOVED)
			continue;
		member.name = admin_keep(call, admin_string(row.name));
		member.state = arena_zalloc(&call->arena, 1,
					    survey->type->member_size);
		member.is_too_old = row.feature_level < survey->type->level &&
				    row.node != call->node->identity.node;
		buf_add(members, &member, sizeof(member));
		survey->member_count++;
	}
	directory_walk_end(&walk);
	survey->members = (void *)members->data;
	return node_read_end(&txn) && members->len ? ERR_NONE : ERR_UNAVAILABLE;
}

struct flow_next admin_survey_await(struct flow *flow,
				    struct admin_survey *survey,
				    const struct admin_survey_type *type,
				    unsigned next)
{
	struct admin_call *call = flow->owner;
	struct node *node = call->node;

	*survey = (struct admin_survey){
		.call = call,
		.type = type,
		.missing = admin_keep(call, json_array()),
		.is_asking = true,
	};
	if (trust_only_votes(node))
		return admin_refuse(flow, ERR_DENIED,
				    "cannot ask the other nodes");
	if (list_members(survey))
		return admin_refuse(
			flow, ERR_UNAVAILABLE,
			"the directory cannot be read on this node");
	list_append(&node->server->sessions->surveys, &survey->link);
	timer_init(&survey->timer, check_members);
	timer_set(io_loop_timers(node->main), &survey->timer, RESEND_MS);
	for (size_t i = 0; i < survey->member_count; i++) {
		struct surveyed *member = &survey->members[i];

		if (type->begin && !type->begin(survey, member))
			continue;
		if (member->is_too_old)
			give_up(survey, member, "older version");
		else
			ask_next_page(survey, member);
	}
	end_if_complete(survey);
	return flow_wait(next);
}
