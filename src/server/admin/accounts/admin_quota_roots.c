/*
 * quota domain and quota shared: they set the limits that are given, and show
 * the usage.
 */
#include "base/text/unicode.h"
#include "cluster/access/domains.h"
#include "cluster/access/roster_name.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "cluster/directory/directory_command.h"
#include "node/settings/user_names.h"
#include "server/admin/accounts/admin_quota.h"
#include "server/mail/quota/domain_count.h"
#include "server/accounts/recipient/recipient.h"

struct job {
	struct buf name;           /* empty: all domains with a quota */
	struct quota_limits given; /* QUOTA_ZERO: that limit stays */
	json_t *rows;
	json_int_t unknown;

	/* a domain */
	struct buf place;
	struct arena arena;
	struct domain_count count;

	/* a shared folder */
	struct directory_mailbox top; /* only its numbers are valid */
	struct quota_limits limits;
	struct usage_sum sum;
};

static void job_fini(struct admin_call *call)
{
	struct job *job = call->state;

	buf_fini(&job->name);
	buf_fini(&job->place);
	arena_fini(&job->arena);
	domain_count_fini(&job->count);
	usage_sum_fini(&job->sum);
}

/* NULL: the call has failed. */
static struct job *job_begin(struct admin_call *call)
{
	struct job *job = admin_new_state(call, sizeof(*job), job_fini);

	job->given = (struct quota_limits){ QUOTA_ZERO, QUOTA_ZERO };
	job->rows = admin_keep(call, json_array());
	call->what = "quota";
	if (!admin_quota_options(call, &job->given.bytes, &job->given.messages))
		return NULL;
	return job;
}

static void change_limit(uint64_t given, uint64_t *limit)
{
	if (given != QUOTA_ZERO)
		*limit = given == QUOTA_DEFAULT ? QUOTA_UNLIMITED : given;
}

static void change_limits(const struct job *job, struct quota_limits *limits)
{
	change_limit(job->given.bytes, &limits->bytes);
	change_limit(job->given.messages, &limits->messages);
}

static void add_row(struct job *job, struct slice name,
		    struct quota_limits limits,
		    const struct mailgroup_usage *usage)
{
	const char *text = arena_dup(&job->arena, name.data, name.len);
	size_t at = json_array_size(job->rows);

	while (at > 0 &&
	       strcmp(json_string_value(json_object_get(
			      json_array_get(job->rows, at - 1), "name")),
		      text) > 0)
		at--;
	json_array_insert_new(job->rows, at,
			      admin_quota_row(name, limits, usage));
	job->unknown += !usage;
}

static void finish(struct admin_call *call)
{
	const struct job *job = call->state;

	admin_shortfall(call, "incomplete", (uint64_t)job->unknown,
			"the usage is missing");
	if (job->unknown)
		admin_warn(call,
			   "the usage is unknown, because a mail group is "
			   "unavailable; see `murderctl status`");
	if (call->flow.err)
		admin_fail(call, call->flow.err,
			   "cannot read the quota: %s; see `murderctl status`",
			   err_text(call->flow.err));
	else
		admin_ok(call, FIELDS("quotas", json_incref(job->rows),
				      "unknown", job->unknown));
}

enum {
	FIND,
	SET,
	COUNT,
	NOTE,
	NEXT
};

/* ---- quota domain ---- */

static enum err read_domain(struct flow *flow, struct store_txn *txn)
{
	const struct settings *settings = flow->node->settings;
	struct job *job = admin_state(flow);
	struct domain_quota *quota = &job->count.quota;
	struct slice name = buf_slice(&job->name);

	arena_clear(&job->arena);
	if (name.len == 0)
		return domain_quota_next(txn, &job->place, &job->arena, quota)
			       ? ERR_NONE
			       : ERR_END;
	buf_clear(&job->name);
	if (roster_name_resolve(txn, ROSTER_DOMAIN, admin_name(flow->owner),
				user_names_default_domain(settings), &job->name,
				admin_buf(flow->owner)))
		return ERR_INVALID;
	name = buf_slice(&job->name);
	*quota = domain_quota_get(txn, name);
	if (quota_is_limited(quota->limits) || domain_is_in_use(txn, name))
		return ERR_NONE;
	return recipient_domain_exists(settings, txn, name) ? ERR_NONE
							    : ERR_NOTFOUND;
}

static struct flow_next find_domain(struct flow *flow)
{
	return flow_read_directory(flow, read_domain, SET);
}

static struct flow_next set_domain(struct flow *flow)
{
	struct job *job = admin_state(flow);
	struct domain_quota *quota = &job->count.quota;

	if (flow->err == ERR_NOTFOUND)
		return admin_refuse(flow, ERR_NOTFOUND,
				    "no domain \"%s\" in this cluster; see "
				    "`murderctl domain add`",
				    buf_cstr(&job->name));
	if (flow->err)
		return flow_end(flow,
				flow->err == ERR_END ? ERR_NONE : flow->err);
	if (!admin_quota_is_given(flow->owner))
		return flow_go(flow, COUNT);
	change_limits(job, &quota->limits);
	quota->is_full = false;
	return flow_propose(flow, 0, DIRECTORY_SETTING_PUT,
			    domain_quota_encode(quota, flow_command(flow)),
			    COUNT);
}

static struct flow_next count_domain(struct flow *flow)
{
	struct job *job = admin_state(flow);

	if (flow->err)
		return admin_refuse_command(flow);
	return domain_count_await(flow, &job->count, NOTE);
}

/* New limits apply when the command returns. */
static struct flow_next note_domain(struct flow *flow)
{
	struct job *job = admin_state(flow);
	const struct domain_quota *quota = &job->count.quota;

	add_row(job, quota->name, quota->limits,
		job->count.is_partial ? NULL : &job->count.usage);
	if (!admin_quota_is_given(flow->owner))
		return flow_go(flow, NEXT);
	return flow_propose(flow, 0, DIRECTORY_SETTING_PUT,
			    domain_quota_encode_full(quota, flow_command(flow)),
			    NEXT);
}

/* If the mark was not stored, the next round of domain_watch.c stores it. */
static struct flow_next next_domain(struct flow *flow)
{
	const struct job *job = admin_state(flow);

	if (job->name.len > 0 || admin_is_gone(flow->owner))
		return flow_end(flow, ERR_NONE);
	return flow_go(flow, FIND);
}

static const struct flow_step domain_steps[] = {
	[FIND] = { "find the domain", find_domain, THEN(SET) },
	[SET] = { "set its limits", set_domain, THEN(COUNT), TAKES_ERRORS },
	[COUNT] = { "count its usage", count_domain, THEN(NOTE), TAKES_ERRORS,
		    WAITS_LONG },
	[NOTE] = { "store whether it is full", note_domain, THEN(NEXT) },
	[NEXT] = { "go on", next_domain, THEN(FIND), TAKES_ERRORS },
};

void admin_quota_domain(struct admin_call *call)
{
	struct slice name = admin_name(call);
	struct buf *why = admin_buf(call);
	struct job *job = job_begin(call);

	if (!job)
		return;
	if (!name.data && admin_quota_is_given(call))
		admin_fail(call, ERR_INVALID,
			   "name the domain whose quota to set");
	else if (name.data &&
		 roster_name_prepare(ROSTER_DOMAIN, name, &job->name, why))
		admin_fail(call, ERR_INVALID, "the name \"%.*s\" %s",
			   SLICE_FMT(name), buf_cstr(why));
	else
		admin_start(call, domain_steps, ARRAY_LEN(domain_steps),
			    finish);
}

/* ---- quota shared ---- */

static enum err read_folder(struct flow *flow, struct store_txn *txn)
{
	struct job *job = admin_state(flow);

	directory_mailbox_resolve(
		txn, user_names_default_domain(flow->node->settings),
		&job->name);
	if (!directory_mailbox_find(txn, buf_slice(&job->name), &job->top) ||
	    !directory_is_served(&job->top))
		return ERR_NOTFOUND;
	job->limits = quota_of_shared(txn, job->top.id);
	return ERR_NONE;
}

static struct flow_next find_folder(struct flow *flow)
{
	return flow_read_directory(flow, read_folder, SET);
}

static struct flow_next set_folder(struct flow *flow)
{
	struct job *job = admin_state(flow);

	if (flow->err == ERR_NOTFOUND)
		return admin_refuse(flow, ERR_NOTFOUND,
				    "no mailbox \"%s\" in this cluster",
				    buf_cstr(&job->name));
	if (flow->err)
		return flow_end(flow, flow->err);
	if (!admin_quota_is_given(flow->owner))
		return flow_go(flow, COUNT);
	change_limits(job, &job->limits);
	return flow_propose(flow, 0, DIRECTORY_ANNOTATE,
			    quota_shared_encode(job->top.id, job->limits,
						flow_command(flow)),
			    COUNT);
}

static struct flow_next count_folder(struct flow *flow)
{
	struct job *job = admin_state(flow);
	const struct mailgroup_read_usage root = { &job->top.root, 1 };

	if (flow->err)
		return admin_refuse_command(flow);
	return usage_sum_await(flow, &job->sum, job->top.group, &root, NOTE);
}

static struct flow_next note_folder(struct flow *flow)
{
	struct job *job = admin_state(flow);
	struct mailgroup_usage usage;
	bool known = !flow->err && !usage_sum_result(&job->sum, &usage);

	add_row(job, buf_slice(&job->name), job->limits, known ? &usage : NULL);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step folder_steps[] = {
	[FIND] = { "find the folder", find_folder, THEN(SET) },
	[SET] = { "set its limits", set_folder, THEN(COUNT), TAKES_ERRORS },
	[COUNT] = { "read its usage", count_folder, THEN(NOTE), TAKES_ERRORS },
	[NOTE] = { "note it", note_folder, THEN_END, TAKES_ERRORS },
};

void admin_quota_shared(struct admin_call *call)
{
	struct slice name = admin_name(call);
	struct job *job = job_begin(call);

	if (!job)
		return;
	if (unicode_nfc(name, &job->name) || names_check(buf_slice(&job->name)))
		admin_fail(call, ERR_INVALID,
			   "\"%.*s\" is not a valid mailbox name",
			   SLICE_FMT(name));
	else if (names_is_personal(name))
		admin_fail(call, ERR_INVALID,
			   "\"%.*s\" belongs to a user; use `murderctl user "
			   "set --quota`",
			   SLICE_FMT(name));
	else if (!names_is_root(name))
		admin_fail(call, ERR_INVALID,
			   "only a top-level folder has a quota, here "
			   "\"%.*s\"; it covers all folders below",
			   SLICE_FMT(names_root(name)));
	else
		admin_start(call, folder_steps, ARRAY_LEN(folder_steps),
			    finish);
}
