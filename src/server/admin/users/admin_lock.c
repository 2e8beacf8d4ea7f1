/*
 * user lock and user unlock (docs/design/mail/sending.md).
 *
 * A lock is committed first, and an unlock last. So after any failure the user
 * is locked, and the command can be repeated.
 */
#include <inttypes.h>

#include "base/pack.h"
#include "cluster/directory/accounts/two_factor.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/migration/backends.h"
#include "node/settings/user_names.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/admin_preview.h"
#include "server/admin/runtime/admin_sessions.h"
#include "server/admin/services/admin_queue.h"
#include "server/admin/users/user_leftovers.h"

#define QUEUE_BIT (1u << LEFTOVER_KINDS)

#define STAYS_LOCKED "; the user stays locked, so repeat the command"

static const char *const words[LEFTOVER_KINDS + 1] = {
#define X(kind, word, key) word,
	LEFTOVER_LIST(X)
#undef X
		"queue"
};

struct locking {
	struct queue_visit queue;
	struct session_query sessions;
	bool locks;
	bool is_foreign;
	unsigned revokes; /* a bit for each of `words` */
	unsigned sought;
	struct leftovers found;
	struct unpack commands; /* of `found`; those that are left */
	uint64_t left;          /* findings before this round of revoking */
	json_t *revoked;        /* the number for each word */
};

enum {
	SEEK,
	BEGIN_ROUND,
	REVOKE,
	DROP_QUEUE,
	COMMIT,
	KICK,
	VISIT_QUEUE,
	LIST
};

static enum err find_leftovers(struct flow *flow, struct store_txn *txn)
{
	struct admin_call *call = flow->owner;
	struct locking *l = call->state;
	struct directory_user user;

	if (!directory_user_find(txn, call->user.name, &user) ||
	    user.id != call->user.id)
		return ERR_NOTFOUND;
	leftovers_find(&l->found, call, txn, l->sought);
	field_set(l->found.report, "two_factor",
		  two_factor_is_on(txn, user.id));
	return ERR_NONE;
}

static struct flow_next refresh(struct flow *flow)
{
	return flow_read_index(flow, 0, 1);
}

static struct flow_next search(struct flow *flow)
{
	return flow_read_on_pool(flow, 0, find_leftovers, FLOW_DONE);
}

static struct flow_next await_leftovers(struct flow *flow, unsigned kinds,
					unsigned next)
{
	static const struct flow_step steps[] = {
		{ "refresh the directory", refresh, THEN(1) },
		{ "search the account", search, THEN_END },
	};
	static const struct flow_table table =
		FLOW_TABLE("a locked account", steps);
	struct locking *l = admin_state(flow);

	l->sought = kinds;
	return flow_call(flow, &table, next);
}

static struct flow_next seek(struct flow *flow)
{
	const struct locking *l = admin_state(flow);

	if (l->revokes == 0)
		return flow_go(flow, COMMIT);
	return await_leftovers(flow, l->revokes, BEGIN_ROUND);
}

/* A user with the right to share may be granting more meanwhile. */
static struct flow_next begin_round(struct flow *flow)
{
	struct locking *l = admin_state(flow);

	for (size_t i = 0; l->left == UINT64_MAX && i < LEFTOVER_KINDS; i++)
		if (l->found.counts[i] > 0)
			field_set(l->revoked, words[i], l->found.counts[i]);
	if (l->found.total == 0)
		return flow_go(flow, DROP_QUEUE);
	if (l->found.total >= l->left)
		return admin_refuse(flow, ERR_INUSE,
				    "the account is being changed while it is "
				    "cleaned" STAYS_LOCKED);
	l->left = l->found.total;
	l->commands = unpack_of(buf_slice(&l->found.commands));
	return flow_go(flow, REVOKE);
}

static struct flow_next revoke_next(struct flow *flow)
{
	struct locking *l = admin_state(flow);
	uint16_t kind;

	if (flow->err && flow->err != ERR_NOTFOUND)
		return admin_refuse_command(flow);
	if (l->commands.rest.len == 0)
		return flow_go(flow, SEEK);
	kind = unpack_u16(&l->commands);
	buf_add_slice(flow_command(flow),
		      unpack_bytes(&l->commands, COMMAND_MAX));
	return flow_propose(flow, 0, kind, ERR_NONE, REVOKE);
}

/* After the rules, which would queue more. */
static struct flow_next drop_queue(struct flow *flow)
{
	const struct locking *l = admin_state(flow);

	if (!(l->revokes & QUEUE_BIT))
		return flow_go(flow, COMMIT);
	return admin_queue_visit(flow, QUEUE_DROP, COMMIT);
}

static struct flow_next commit(struct flow *flow)
{
	struct admin_call *call = flow->owner;
	const struct locking *l = call->state;
	const struct directory_user_set command = {
		.name = call->user.name,
		.fields = DIRECTORY_USER_LOCKED,
		.locked = l->locks,
	};
	uint64_t dropped = l->queue.total - l->queue.of_site;

	if (json_array_size(l->queue.unavailable) > 0)
		return admin_refuse(flow, ERR_UNAVAILABLE,
				    "the queues of some mail groups cannot be "
				    "reached" STAYS_LOCKED);
	if (l->queue.sending > 0)
		return admin_refuse(flow, ERR_INUSE,
				    QUEUE_TOO_LATE STAYS_LOCKED);
	if (dropped > 0)
		field_set(l->revoked, "queue", dropped);
	return flow_propose(
		flow, 0, DIRECTORY_USER_SET,
		directory_user_set_encode(&command, flow_command(flow)), KICK);
}

/* Each node closes the sessions by itself. This finds one that has not. */
static struct flow_next kick(struct flow *flow)
{
	struct locking *l = admin_state(flow);

	if (flow->err)
		return admin_refuse_command(flow);
	if (!l->locks)
		return flow_go(flow, VISIT_QUEUE);
	return admin_sessions_await(flow, &l->sessions, VISIT_QUEUE);
}

static struct flow_next visit_queue(struct flow *flow)
{
	const struct locking *l = admin_state(flow);

	return admin_queue_visit(flow, l->locks ? QUEUE_COUNT : QUEUE_FLUSH,
				 LIST);
}

static struct flow_next list(struct flow *flow)
{
	return await_leftovers(flow, LEFTOVERS_ALL, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[SEEK] = { "find what to revoke", seek, THEN(BEGIN_ROUND, COMMIT) },
	[BEGIN_ROUND] = { "count it", begin_round, THEN(REVOKE, DROP_QUEUE) },
	[REVOKE] = { "revoke it", revoke_next, THEN(REVOKE, SEEK),
		     TAKES_ERRORS },
	[DROP_QUEUE] = { "empty the queue", drop_queue, THEN(COMMIT) },
	[COMMIT] = { "change the state", commit, THEN(KICK) },
	[KICK] = { "close the sessions", kick, THEN(VISIT_QUEUE), TAKES_ERRORS,
		   WAITS_LONG },
	[VISIT_QUEUE] = { "visit the queue", visit_queue, THEN(LIST) },
	[LIST] = { "list what is left", list, THEN_END },
};

static void fail_to_read(struct admin_call *call)
{
	admin_fail(
		call, call->flow.err,
		"cannot read the account \"%.*s\": %s; `murderctl user show` "
		"says whether it is locked",
		SLICE_FMT(call->user.name), err_text(call->flow.err));
}

static void note_what_goes_on(struct admin_call *call)
{
	const struct locking *l = call->state;

	admin_shortfall(
		call, "missing_count",
		json_array_size(l->sessions.survey.missing),
		"some nodes did not answer, and may still have sessions "
		"of the user");
	admin_shortfall(call, "pending", l->queue.sending,
			"a message is being sent, and the relay may have it");
	admin_shortfall(
		call, "incomplete", l->is_foreign,
		"the user's mail is on a foreign backend; stop its rules "
		"and its own logins there");
}

static void report(struct admin_call *call)
{
	const struct locking *l = call->state;
	json_t *result = l->found.report;
	uint64_t staying = l->queue.of_site;

	if (call->flow.err) {
		fail_to_read(call);
		return;
	}
	admin_queue_note_unavailable(call);
	if (l->locks) {
		note_what_goes_on(call);
		field_set(result, "missing",
			  json_incref(l->sessions.survey.missing));
	} else {
		field_set(result, "revoked", json_incref(l->revoked));
	}
	if (l->revokes & QUEUE_BIT)
		staying = l->queue.total;
	field_set(result, "name", call->user.name);
	field_set(result, "queue", l->queue.total - staying);
	admin_ok(call, json_incref(result));
}

/* ---- the preview of an unlock ---- */

static struct flow_next count_queue(struct flow *flow)
{
	return admin_queue_visit(flow, QUEUE_COUNT, 1);
}

static void describe(struct admin_call *call)
{
	const struct locking *l = call->state;
	struct buf *losses = admin_buf(call);

	if (call->flow.err) {
		fail_to_read(call);
		return;
	}
	for (size_t i = 0; i < ARRAY_LEN(words); i++) {
		uint64_t count = i < LEFTOVER_KINDS
					 ? l->found.counts[i]
					 : l->queue.total - l->queue.of_site;

		if ((l->revokes >> i & 1) && count > 0)
			buf_printf(losses, "%s %s (%" PRIu64 ")",
				   losses->len > 0 ? "," : ", and revoke",
				   words[i], count);
	}
	admin_would(call, losses->len > 0 ? ADMIN_FINAL : ADMIN_REVERSIBLE,
		    "unlock %.*s%s", SLICE_FMT(call->user.name),
		    buf_cstr(losses));
	admin_queue_note_unavailable(call);
	admin_preview_end(call);
}

static const struct flow_step preview_steps[] = {
	{ "count the queue", count_queue, THEN(1) },
	{ "list what is left", list, THEN_END },
};

/* ---- the commands ---- */

static void fini(struct admin_call *call)
{
	struct locking *l = call->state;

	admin_queue_visit_fini(call);
	leftovers_fini(&l->found);
}

/* NULL: the call has failed. */
static struct locking *begin(struct admin_call *call, const char *what)
{
	struct directory_backend backend;
	struct locking *l;

	if (!node_has(call->node, FEATURE_LOCKS)) {
		admin_fail(
			call, ERR_CANNOT,
			"a lock needs feature level %u; until the upgrade is "
			"finished, use `murderctl user set --no-login`",
			feature_level(FEATURE_LOCKS));
		return NULL;
	}
	l = admin_new_state(call, sizeof(*l), fini);
	l->queue.user = call->user.name;
	l->queue.user_id = call->user.id;
	l->is_foreign = directory_home_has_backend(
		directory_user_home(call->txn, call->user.name, &backend));
	l->left = UINT64_MAX;
	l->revoked = admin_keep(call, json_object());
	call->what = what;
	return l;
}

static void lock(struct admin_call *call)
{
	struct permit permit = permit_for_account(
		call->txn, &call->caller.actor, call->user.name);
	struct locking *l;

	if (permit_allows(&permit, ACTION_SERVE_ONESELF) &&
	    call->caller.actor.kind == ACTOR_USER) {
		admin_fail(
			call, ERR_INVALID,
			"you cannot lock your own account; set a new password "
			"instead");
		return;
	}
	l = begin(call, "user lock");
	if (!l)
		return;
	l->locks = true;
	l->sessions = (struct session_query){ .kick = true,
					      .user = call->user.name,
					      .user_id = call->user.id };
	if (account_is_privileged(call->txn, call->user.name))
		admin_warn(call,
			   "the account has privileges: check the audit log "
			   "for what was done with them");
	admin_start(call, steps, ARRAY_LEN(steps), report);
}

void admin_user_lock(struct admin_call *call)
{
	struct directory_backend backend;
	struct directory_user user;

	if (!user_names_resolve(call->node->settings, call->txn,
				admin_name(call), &user) &&
	    directory_home_has_backend(
		    directory_user_home(call->txn, admin_name(call), &backend)))
		admin_fail(call, ERR_NOTFOUND,
			   "user \"%.*s\" has no account here; add one with "
			   "`murderctl user set --backend`, and lock that",
			   SLICE_FMT(admin_name(call)));
	else
		admin_user_name_find(call, lock);
}

/* False: the call has failed. */
static bool read_words(struct admin_call *call, unsigned *revokes_r)
{
	struct slice rest = admin_text_or_none(call, "revoke");

	*revokes_r = 0;
	while (rest.len > 0) {
		struct slice word = slice_trim(slice_cut(&rest, ','));
		unsigned named = 0;

		for (size_t i = 0; i < ARRAY_LEN(words); i++)
			if (slice_eq(word, slice_str(words[i])) ||
			    slice_eq(word, SLICE_LIT("all")))
				named |= 1u << i;
		if (!named && !slice_eq(word, SLICE_LIT("none")))
			return admin_fail(
				call, ERR_INVALID,
				"cannot revoke \"%.*s\"; see `murderctl "
				"help user unlock`",
				SLICE_FMT(word));
		*revokes_r |= named;
	}
	return true;
}

void admin_user_unlock(struct admin_call *call)
{
	struct permit permit = permit_for_account(
		call->txn, &call->caller.actor, call->user.name);
	struct locking *l = begin(call, "user unlock");

	if (!l || !read_words(call, &l->revokes))
		return;
	if ((l->revokes & QUEUE_BIT) &&
	    !permit_allows(&permit, ACTION_CHANGE_MAIL))
		admin_fail(call, ERR_DENIED,
			   "revoking the queue needs a token that was created "
			   "with "
			   "--allow helpdesk");
	else if (admin_is_preview(call))
		admin_start(call, preview_steps, ARRAY_LEN(preview_steps),
			    describe);
	else
		admin_start(call, steps, ARRAY_LEN(steps), report);
}
