/*
 * user hold (admin_hold.h). The command changes the directory's row, and is
 * complete when the row's intent has reached the user's mail group.
 */
#include "server/admin/accounts/admin_hold.h"

#include <inttypes.h>

#include "base/compare.h"
#include "base/text/units.h"
#include "cluster/directory/accounts/quota.h"
#include "cluster/directory/undo/undo.h"
#include "cluster/directory/xref.h"
#include "node/core/cluster_clock.h"
#include "node/flow/flow_directory.h"
#include "node/jobs/kept_excess.h"
#include "node/settings/user_names.h"
#include "server/admin/accounts/admin_profile.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/admin_preview.h"
#include "server/mail/query/query_usage.h"

#define WAIT_LOOK_MS 100
#define WAIT_MAX_MS 60000 /* for the mail group */

struct job {
	json_t *result;
	struct usage_sum sum;
	struct mailgroup_hold state; /* in the mail group */
	uint64_t waited_ms;
	bool is_pending;  /* the group does not have the change yet */
	uint64_t deleted; /* mailboxes that are kept */
	uint64_t purging; /* and those whose purge has begun */
};

static void job_fini(struct admin_call *call)
{
	struct job *job = call->state;

	usage_sum_fini(&job->sum);
}

static bool ends(const struct admin_call *call)
{
	return admin_filled(call, "end");
}

json_t *admin_hold_json(struct store_txn *txn, uint64_t user_id)
{
	struct legal_hold hold;

	if (!legal_hold_find(txn, user_id, &hold))
		return NULL;
	return FIELDS("since", hold.since_ms / 1000, "by", hold.caller,
		      "reason", hold.reason, "limit_bytes", hold.limit);
}

/* ---- what it keeps ---- */

enum {
	READ_USAGE,
	TAKE_USAGE,
};

static struct flow_next read_usage(struct flow *flow)
{
	const struct admin_call *call = flow->owner;
	struct job *job = call->state;

	return usage_sum_await_hold(flow, &job->sum, call->user.group,
				    call->user.id, 0, TAKE_USAGE);
}

static struct flow_next take_usage(struct flow *flow)
{
	struct job *job = admin_state(flow);

	return flow_end(flow, usage_sum_hold(&job->sum, &job->state));
}

static const struct flow_step usage_steps[] = {
	[READ_USAGE] = { "read the hold", read_usage, THEN(TAKE_USAGE) },
	[TAKE_USAGE] = { "take its usage", take_usage, THEN_END },
};

static void report_usage(struct admin_call *call)
{
	const struct job *job = call->state;

	field_set(json_object_get(job->result, "hold"), "bytes",
		  call->flow.err ? json_null()
				 : json_integer((json_int_t)job->state.used));
	admin_shortfall(call, "incomplete", call->flow.err != ERR_NONE,
			"the size of the held mail is unknown");
	admin_ok(call, json_incref(job->result));
}

void admin_hold_report(struct admin_call *call, json_t *result)
{
	struct job *job;

	if (!json_is_object(json_object_get(result, "hold"))) {
		admin_ok(call, result);
		return;
	}
	job = admin_new_state(call, sizeof(*job), job_fini);
	job->result = admin_keep(call, result);
	admin_start(call, usage_steps, ARRAY_LEN(usage_steps), report_usage);
}

static void count_deleted(struct job *job, struct store_txn *txn,
			  const struct directory_user *user)
{
	struct intent_search search = { .txn = txn, .owner = user->name };
	struct directory_intent intent;

	job->deleted = job->purging = 0;
	while (intent_search_next(&search, &intent))
		if (intent.root == user->id)
			++*(directory_intent_keeps(&intent, 0) ? &job->deleted
							       : &job->purging);
}

/* ---- waiting for the mail group ---- */

enum {
	COUNT,
	LOOK,
	AWAIT,
};

static enum err read_deleted(struct flow *flow, struct store_txn *txn)
{
	const struct admin_call *call = flow->owner;

	count_deleted(call->state, txn, &call->user);
	return ERR_NONE;
}

static struct flow_next count(struct flow *flow)
{
	node_run_intents(flow->node);
	return flow_read_on_pool(flow, 0, read_deleted, LOOK);
}

/* A folder that has come from another tree is held once it has its root. */
static enum err find_pending(struct flow *flow, struct store_txn *txn)
{
	struct admin_call *call = flow->owner;
	struct job *job = call->state;
	struct intent_search search = { .txn = txn, .other_work = true };
	struct directory_intent intent;
	struct directory_user user;

	job->is_pending = false;
	while (intent_search_next(&search, &intent))
		job->is_pending |=
			intent.root == call->user.id &&
			(intent.kind == DIRECTORY_INTENT_LEGAL_HOLD ||
			 intent.kind == DIRECTORY_INTENT_REROOT);
	if (undo_user_find(txn, call->user.id, &user))
		call->user.group = user.group;
	field_set(job->result, "hold", admin_hold_json(txn, call->user.id));
	return ERR_NONE;
}

static struct flow_next look(struct flow *flow)
{
	return flow_read_directory(flow, find_pending, AWAIT);
}

static struct flow_next await_group(struct flow *flow)
{
	struct job *job = admin_state(flow);

	job->waited_ms += WAIT_LOOK_MS;
	if (job->is_pending && job->waited_ms < WAIT_MAX_MS &&
	    !flow->node->stopping && !admin_is_gone(flow->owner))
		return flow_delay(flow, WAIT_LOOK_MS, LOOK);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step wait_steps[] = {
	[COUNT] = { "count deleted mailboxes", count, THEN(LOOK) },
	[LOOK] = { "look for the intent", look, THEN(AWAIT) },
	[AWAIT] = { "wait for the mail group", await_group, THEN(LOOK) },
};

static void finish(struct admin_call *call)
{
	const struct job *job = call->state;
	bool is_pending = job->is_pending || call->flow.err;

	admin_shortfall(call, "incomplete", is_pending,
			"the change is recorded, but the user's mail group has "
			"not confirmed it; see `murderctl status`, and repeat "
			"the command");
	admin_shortfall(call, "incomplete", ends(call) ? 0 : job->purging,
			"the hold comes too late for %" PRIu64
			" deleted folders, whose purge has begun",
			job->purging);
	if (is_pending || !json_object_get(job->result, "hold"))
		admin_ok(call, json_incref(job->result));
	else
		admin_start(call, usage_steps, ARRAY_LEN(usage_steps),
			    report_usage);
}

static void recorded(struct admin_call *call)
{
	admin_start(call, wait_steps, ARRAY_LEN(wait_steps), finish);
}

/* ---- the command ---- */

static void end_preview(struct admin_call *call)
{
	const struct job *job = call->state;
	struct buf *size = admin_buf(call);

	if (call->flow.err)
		buf_add_str(size, "an unknown amount");
	else
		units_format_size(job->state.used, size);
	admin_would(call, ADMIN_FINAL, "end the hold on %.*s",
		    SLICE_FMT(call->user.name));
	admin_preview_note(call,
			   "mail that is past its ordinary period is then "
			   "destroyed; the user has deleted %s during the "
			   "hold, and has %" PRIu64 " deleted folder%s",
			   buf_cstr(size), job->deleted,
			   job->deleted == 1 ? "" : "s");
	admin_preview_end(call);
}

static uint64_t default_limit(const struct admin_call *call)
{
	uint64_t quota = quota_of_user(call->txn, &call->user).bytes;

	if (quota == QUOTA_UNLIMITED)
		return LEGAL_HOLD_BYTES_MIN;
	return max_u64(min_u64(quota * KEPT_QUOTAS_MAX, QUOTA_MAX),
		       LEGAL_HOLD_BYTES_MIN);
}

/* False: the call has failed. */
static bool take_limit(struct admin_call *call, struct legal_hold_edit *edit)
{
	const struct permit permit =
		permit_for_cluster(call->txn, &call->caller.actor);

	edit->hold.limit = default_limit(call);
	if (!admin_given(call, "limit"))
		return true;
	edit->change = LEGAL_HOLD_PLACE_WITH_LIMIT;
	if (!permit_allows(&permit, ACTION_END_HOLD))
		return admin_fail(call, ERR_DENIED,
				  "setting the limit of a hold takes the right "
				  "to end it");
	if (quota_parse_bytes(admin_text_or_none(call, "limit"),
			      &edit->hold.limit) ||
	    edit->hold.limit == QUOTA_DEFAULT || edit->hold.limit > QUOTA_MAX)
		return admin_fail(call, ERR_INVALID,
				  "the limit must be a size such as 50G");
	return true;
}

static const char *explain_refusal(enum err err)
{
	if (err == ERR_NONEXISTENT_PARENT)
		return "the user was just removed or renamed";
	if (err == ERR_GONE)
		return "the user is being erased";
	if (err == ERR_CANNOT)
		return "the user's mail is on a foreign backend; migrate it "
		       "first";
	return err == ERR_INUSE ? "the user is being migrated or removed"
				: NULL;
}

static void change_hold(struct admin_call *call)
{
	struct job *job = admin_new_state(call, sizeof(*job), job_fini);
	struct directory_profile_edit edit = {
		.owner = { .name = call->user.name, .id = call->user.id },
		.action = PROFILE_LEGAL_HOLD,
		.legal_hold.change =
			ends(call) ? LEGAL_HOLD_END : LEGAL_HOLD_PLACE,
		.legal_hold.hold = {
			.since_ms = node_time_ms(call->node),
			.caller = slice_first(slice_str(call->caller.name),
					      LEGAL_HOLD_TEXT_MAX),
			.reason = admin_text_or_none(call, "reason"),
		},
	};

	job->result = admin_keep(call, FIELDS("name", call->user.name));
	if (!take_limit(call, &edit.legal_hold))
		return;
	if (ends(call) && admin_is_preview(call) &&
	    legal_hold_is_on(call->txn, call->user.id)) {
		count_deleted(job, call->txn, &call->user);
		admin_start(call, usage_steps, ARRAY_LEN(usage_steps),
			    end_preview);
		return;
	}
	admin_would(call, ADMIN_REVERSIBLE,
		    ends(call) ? "leave %.*s without a hold"
			       : "put %.*s on hold",
		    SLICE_FMT(call->user.name));
	call->explain = explain_refusal;
	ADMIN_PROPOSE(call, PROFILE_EDIT, profile_edit, &edit, "user hold",
		      recorded);
}

static bool was_removed(const struct admin_call *call)
{
	struct intent_search search = { .txn = call->txn,
					.owner = admin_name(call) };
	struct directory_intent intent;
	struct directory_user user;

	return !user_names_resolve(call->node->settings, call->txn,
				   search.owner, &user) &&
	       !names_check_user(search.owner) &&
	       intent_search_next(&search, &intent);
}

void admin_user_hold(struct admin_call *call)
{
	if (!node_has(call->node, FEATURE_LEGAL_HOLD))
		admin_fail(call, ERR_CANNOT,
			   "holds need the cluster's upgrade to be complete; "
			   "see `murderctl upgrade finish`");
	else if (ends(call) &&
		 (admin_given(call, "reason") || admin_given(call, "limit")))
		admin_fail(call, ERR_INVALID,
			   "--end takes neither --reason nor --limit");
	else if (was_removed(call))
		admin_fail(call, ERR_NOTFOUND,
			   "the user was removed; undelete the INBOX first "
			   "with `murderctl mailbox undelete`");
	else if (admin_printable(call, "reason", "the reason",
				 LEGAL_HOLD_TEXT_MAX))
		admin_user_name_find(call, change_hold);
}
