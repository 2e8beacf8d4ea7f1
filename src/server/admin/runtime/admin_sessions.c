/*
 * `murderctl session list` and `session kick`: asks all members at once
 * (sessions.h).
 */
#include "auth/keys.h"
#include "base/mem.h"
#include "base/pack.h"
#include "cluster/directory/migration/backends.h"
#include "node/core/node_peers.h"
#include "node/settings/user_names.h"
#include "server/admin/admin_list.h"
#include "server/admin/runtime/sessions.h"
#include "node/core/trust/trust.h"
#include "server/core/conn/server.h"

#define RESEND_MS 1000
#define SILENCE_MS 10000 /* for one page, while the link is up */

struct asked {
	uint32_t node;
	json_t *name;
	bool waiting;
	uint64_t id; /* of the question under way */
	uint64_t since_ms;
	uint32_t loop;
	uint64_t after;
};

struct survey {
	struct list link; /* in sessions->surveys */
	struct admin_call *call;
	bool kick;
	struct buf user; /* empty: all */
	uint64_t user_id;
	struct asked *members;
	size_t member_count;
	json_t *sessions;
	json_t *missing;
	uint64_t listed;
	uint64_t count;
	bool truncated;
};

static void survey_fini(struct admin_call *call)
{
	struct survey *survey = call->state;

	list_remove(&survey->link);
	for (size_t i = 0; i < survey->member_count; i++)
		json_decref(survey->members[i].name);
	mem_free(survey->members);
	buf_fini(&survey->user);
}

static void give_up(struct survey *survey, struct asked *member)
{
	member->waiting = false;
	field_append(survey->missing, FIELDS("node", json_incref(member->name),
					     "reason", "unreachable"));
}

static void send_question(struct survey *survey, const struct asked *member)
{
	struct node *node = survey->call->node;
	struct buf question = { 0 };

	pack_u64(&question, member->id);
	pack_u8(&question, survey->kick);
	pack_u64(&question, survey->user_id);
	pack_bytes(&question, buf_slice(&survey->user));
	pack_u32(&question, member->loop);
	pack_u64(&question, member->after);
	if (member->node == node->identity.node)
		sessions_on_question(node, member->node, buf_slice(&question));
	else
		node_peers_tell(node, member->node, TOLD_SESSIONS_ASKED,
				buf_slice(&question));
	buf_fini(&question);
}

static void ask_next_page(struct survey *survey, struct asked *member)
{
	struct random *random = survey->call->node->random;

	random->fill(random, &member->id, sizeof(member->id));
	member->since_ms = admin_now_ms(survey->call);
	send_question(survey, member);
}

/* Ends the call if no member is waited for. */
static void finish_if_complete(struct survey *survey)
{
	for (size_t i = 0; i < survey->member_count; i++)
		if (survey->members[i].waiting)
			return;
	admin_shortfall(survey->call, "missing_count",
			json_array_size(survey->missing),
			"some nodes did not answer; the others have carried "
			"out the request");
	admin_shortfall(survey->call, "incomplete",
			survey->truncated && !survey->kick,
			"there are too many sessions to list; name a user");
	admin_ok(survey->call,
		 FIELDS("sessions", json_incref(survey->sessions), "count",
			survey->count, "truncated", survey->truncated,
			"missing", json_incref(survey->missing),
			"missing_count", json_array_size(survey->missing)));
}

static void check_members(struct admin_call *call)
{
	struct survey *survey = call->state;
	struct node *node = call->node;

	for (size_t i = 0; i < survey->member_count; i++) {
		struct asked *member = &survey->members[i];
		uint64_t silent_ms =
			admin_now_ms(survey->call) - member->since_ms;

		if (!member->waiting ||
		    (silent_ms < RESEND_MS && !node->stopping))
			continue;
		if (silent_ms >= SILENCE_MS || node->stopping ||
		    (member->node != node->identity.node &&
		     !peers_may_reach(node->peers, member->node)))
			give_up(survey, member);
		else
			send_question(survey, member);
	}
	admin_after(call, RESEND_MS, check_members);
	finish_if_complete(survey);
}

/* A domain does not see where a helper from outside it is. */
static void hide_outsider(const struct admin_call *call, json_t *row)
{
	const json_t *actor = json_object_get(row, "by");

	if (actor && !admin_is_within(call, field_slice(actor)))
		json_object_del(row, "ip");
}

static bool is_selected(const struct admin_call *call, const json_t *row)
{
	struct slice user = field_slice(json_object_get(row, "user"));
	struct slice ip = field_slice(json_object_get(row, "ip"));

	return admin_list_selects(call, user) &&
	       (admin_list_matches(call, user) || admin_list_matches(call, ip));
}

static void take_page(struct survey *survey, struct asked *member,
		      struct unpack *in)
{
	bool more = unpack_u8(in) != 0;
	uint32_t loop = unpack_u32(in);
	uint64_t after = unpack_u64(in);
	json_t *rows = unpack_ok(in) ? json_loadb((const char *)in->rest.data,
						  in->rest.len, 0, NULL)
				     : NULL;

	if (!rows)
		return;
	for (size_t i = 0; i < json_array_size(rows); i++) {
		json_t *row = json_array_get(rows, i);

		hide_outsider(survey->call, row);
		if (!is_selected(survey->call, row))
			continue;
		if (survey->listed == SESSIONS_LISTED_MAX) {
			survey->truncated = true;
		} else if (json_object_set(row, "node", member->name) == 0) {
			json_array_append(survey->sessions, row);
			survey->listed++;
		}
	}
	survey->count = survey->kick ? survey->count + json_array_size(rows)
				     : survey->listed;
	/* A kick must not wait for its reader. The limit bounds the text. */
	(void)admin_put_items(survey->call, "sessions", survey->sessions);
	json_decref(rows);
	member->loop = loop;
	member->after = after;
	member->waiting = more && (survey->kick || !survey->truncated);
	if (member->waiting)
		ask_next_page(survey, member);
	else
		finish_if_complete(survey);
}

void sessions_on_answer(struct node *node, uint32_t from, struct slice payload)
{
	struct unpack in = unpack_of(payload);
	uint64_t id = unpack_u64(&in);

	LIST_FOREACH (&node->server->sessions->surveys, it) {
		struct survey *survey = LIST_ENTRY(it, struct survey, link);

		for (size_t i = 0; i < survey->member_count; i++) {
			struct asked *member = &survey->members[i];

			if (member->waiting && member->node == from &&
			    member->id == id && !node->stopping) {
				take_page(survey, member, &in);
				return;
			}
		}
	}
}

/* ---- the start ---- */

static void list_members(struct survey *survey, struct store_txn *txn)
{
	struct directory_member row;
	struct directory_walk walk;

	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &row)) {
		struct asked *member;

		if (row.state == DIRECTORY_MEMBER_REMOVED)
			continue;
		survey->members = mem_realloc(survey->members,
					      (survey->member_count + 1) *
						      sizeof(*member));
		member = &survey->members[survey->member_count++];
		*member = (struct asked){
			.node = row.node,
			.name = admin_string(row.name),
			.waiting = true,
		};
	}
	directory_walk_end(&walk);
}

/* False: there is no such user. One of a foreign backend needs no record. */
static bool find_user(struct survey *survey, struct store_txn *txn,
		      struct slice typed)
{
	struct directory_user user;

	if (typed.len == 0 || auth_user_prepare(typed, &survey->user) ||
	    survey->user.len > NAMES_USER_MAX)
		return false;
	if (!user_names_resolve(survey->call->node->settings, txn,
				buf_slice(&survey->user), &user))
		return directory_has_backends(txn);
	survey->user_id = user.id;
	return true;
}

/* Without the argument "name", for all users. */
static void ask_members(struct admin_call *call)
{
	struct survey *survey = call->state;
	struct slice typed = admin_name(call);
	bool found = !typed.data || find_user(survey, call->txn, typed);

	list_members(survey, call->txn);
	if (admin_end_txn(call) || survey->member_count == 0) {
		admin_fail(call, ERR_UNAVAILABLE,
			   "the directory cannot be read on this node");
	} else if (!found) {
		admin_fail(call, ERR_NOTFOUND, "user \"%.*s\" does not exist",
			   SLICE_FMT(typed));
	} else {
		admin_after(call, RESEND_MS, check_members);
		for (size_t i = 0; i < survey->member_count; i++)
			if (survey->members[i].waiting)
				ask_next_page(survey, &survey->members[i]);
	}
}

static void survey_start(struct admin_call *call, bool kick)
{
	struct survey *survey;

	if (trust_only_votes(call->node)) {
		admin_fail(call, ERR_DENIED, "cannot ask for sessions");
		return;
	}
	survey = admin_new_state(call, sizeof(*survey), survey_fini);
	survey->call = call;
	survey->kick = kick;
	survey->sessions = admin_keep(call, json_array());
	survey->missing = admin_keep(call, json_array());
	list_append(&call->node->server->sessions->surveys, &survey->link);
	admin_read(call, ask_members);
}

void admin_sessions(struct admin_call *call)
{
	survey_start(call, false);
}

void admin_kick(struct admin_call *call)
{
	survey_start(call, true);
}
