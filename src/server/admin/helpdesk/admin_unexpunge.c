/*
 * unexpunge: lists, brings back or destroys kept messages (mailgroup_kept.h).
 *
 * A message leaves the kept mailbox in the command that brings it back, so an
 * interrupted request can be repeated without making duplicates. With "all", a
 * mailbox that fails is reported, and the others are still done.
 */
#include <inttypes.h>

#include "cluster/access/domains.h"
#include "node/core/cluster_clock.h"
#include "server/admin/accounts/admin_hold.h"
#include "server/admin/admin_list.h"
#include "server/admin/admin_preview.h"
#include "server/admin/admin_wipe.h"
#include "server/admin/helpdesk/lane.h"
#include "server/admin/helpdesk/unexpunge.h"

#define UNEXPUNGE_RANGES_MAX 1000 /* of --id */
#define FAILURES_LISTED_MAX 100
#define PULL_ID_LEN 16

/* What the list of pulls shows of the first message of each. */
static const char *const pull_keys[] = {
	"pull", "expunged_ms", "deleted_via", "deleted_by", "subject", "from",
};

enum {
	SEARCH,
	FIND,
	CHECK,
	READ,
	CHOOSE,
	PROPOSE,
	COUNT,
	ADVANCE,
	FOLLOW
};

static void job_fini(struct admin_call *call)
{
	struct unexpunge *job = call->state;

	uidset_fini(&job->ids);
	uidset_fini(&job->batch);
	kept_search_fini(&job->search);
	kept_boxes_fini(&job->boxes);
	id_set_fini(&job->unavailable);
	json_decref(job->listed);
	admin_mail_fini(&job->mail);
}

static struct kept_box *box_in_hand(const struct unexpunge *job)
{
	return kept_boxes_at(&job->boxes, job->at);
}

/* Takes over `item` and `why`. */
static void add_failure(struct unexpunge *job, json_t *item, json_t *why)
{
	field_set(item, "error", why);
	if (job->incomplete++ < FAILURES_LISTED_MAX)
		json_array_append(job->failures, item);
	json_decref(item);
}

/* ---- the mailboxes ---- */

static struct flow_next search(struct flow *flow)
{
	struct unexpunge *job = admin_state(flow);

	return is_for_all(job) ? kept_search_run(flow, &job->search, FIND)
			       : flow_go(flow, FIND);
}

static enum err read_boxes(struct flow *flow, struct store_txn *txn)
{
	struct unexpunge *job = admin_state(flow);

	kept_boxes_read(&job->boxes, txn);
	return ERR_NONE;
}

static struct flow_next find(struct flow *flow)
{
	struct unexpunge *job = admin_state(flow);
	json_t *groups = job->search.unavailable;

	for (size_t i = 0; i < json_array_size(groups); i++) {
		json_int_t group =
			json_integer_value(json_array_get(groups, i));

		add_failure(job,
			    FIELDS("name",
				   json_sprintf("group %lld", (long long)group),
				   "title",
				   json_sprintf("mail group %lld",
						(long long)group)),
			    json_string(LANE_UNAVAILABLE));
	}
	return flow_read_on_pool(flow, 0, read_boxes, CHECK);
}

static struct flow_next check(struct flow *flow)
{
	struct slice name = admin_name(flow->owner);
	struct unexpunge *job = admin_state(flow);

	if (box_count(job) > 0 && job->action == UNEXPUNGE_PURGE &&
	    !admin_is_preview(flow->owner))
		return admin_wipe_before(flow, READ);
	if (box_count(job) > 0)
		return flow_go(flow, READ);
	if (is_for_all(admin_state(flow)))
		return flow_end(flow, ERR_NONE);
	if (name.len == 0)
		return admin_refuse(
			flow, ERR_NOTFOUND,
			"the user has no mailboxes in this cluster");
	return admin_refuse(flow, ERR_NOTFOUND,
			    "no mailbox \"%.*s\" in this cluster; if it was "
			    "deleted, run `murderctl mailbox undelete` first",
			    SLICE_FMT(name));
}

/* ---- a page of kept messages ---- */

static struct flow_next next_box(struct flow *flow)
{
	struct unexpunge *job = admin_state(flow);

	job->uid = 0;
	job->stranded = 0;
	flow_forget_move(flow);
	if (++job->at == box_count(job))
		return flow_end(flow, ERR_NONE);
	if (is_for_all(job))
		admin_progress_step(flow->owner, SLICE_LIT("folders"), job->at,
				    box_count(job));
	return flow_go(flow, READ);
}

static struct flow_next give_up(struct flow *flow, enum err err)
{
	struct unexpunge *job = admin_state(flow);
	const struct kept_box *box = box_in_hand(job);
	const char *why = err_text(err);

	if (!is_for_all(job) || flow->node->stopping ||
	    admin_is_gone(flow->owner))
		return flow_end(flow, err);
	if (err == ERR_UNAVAILABLE || err_outcome(err) == OUTCOME_UNKNOWN) {
		id_set_add(&job->unavailable, box->group);
		why = LANE_UNAVAILABLE;
	} else if (err == ERR_GONE) {
		why = "it has just been deleted";
	} else if (err == ERR_HELD) {
		why = ADMIN_ON_HOLD;
	}
	add_failure(job, kept_box_json(&job->boxes, box), json_string(why));
	return next_box(flow);
}

static struct flow_next read_page(struct flow *flow)
{
	struct unexpunge *job = admin_state(flow);
	const struct kept_box *box = box_in_hand(job);
	bool envelopes = job->listed ? job->messages < UNEXPUNGE_LIST_MAX
				     : admin_filled(flow->owner, "search");

	if (flow->err)
		return give_up(flow, flow->err);
	if (id_set_has(&job->unavailable, box->group))
		return give_up(flow, ERR_UNAVAILABLE);
	return admin_mail_read(flow, &job->mail, box->group,
			       FIELDS("kept", box->target.mailbox, "after",
				      job->uid, "last", box->last, "since_ms",
				      job->since_ms, "envelopes", envelopes,
				      "pull", job->search.pull),
			       CHOOSE);
}

static uint32_t uid_in(const json_t *object, const char *key)
{
	return (uint32_t)field_number(object, key);
}

/* MAILGROUP_CAUSES: there is none of that name. */
static unsigned cause_named(struct slice name)
{
	unsigned cause = 0;

	while (cause < MAILGROUP_CAUSES &&
	       !slice_eq(name, slice_str(mailgroup_cause_name(
				       (enum mailgroup_cause)cause))))
		cause++;
	return cause;
}

static unsigned cause_of(const json_t *message)
{
	return cause_named(field_slice(json_object_get(message, "cause")));
}

static bool is_selected(const struct unexpunge *job, const json_t *message)
{
	return (job->causes & 1u << cause_of(message)) &&
	       field_number(message, "expunged_ms") <= job->until_ms &&
	       (job->ids.count == 0 ||
		uidset_has(&job->ids, uid_in(message, "id")));
}

static bool is_searched_for(const struct admin_call *call,
			    const json_t *message)
{
	return admin_list_matches(call, field_slice(json_object_get(
						message, "subject"))) ||
	       admin_list_matches(
		       call, field_slice(json_object_get(message, "from")));
}

/* Whether only a hold keeps it, and the caller must not learn that. */
static bool is_hidden(const struct admin_call *call, const json_t *message)
{
	uint64_t until_ms = field_number(message, "kept_until_ms");

	if (!admin_hides_holds(call) || !box_in_hand(call->state)->is_on_hold)
		return false;
	if (until_ms == 0)
		until_ms = field_number(message, "expunged_ms") +
			   call->node->settings->keep_expunged_ms;
	return until_ms <= node_time_ms(call->node);
}

/* A domain cannot undo what the cluster's administrators have expunged. */
static bool is_for_caller(const struct admin_call *call, const json_t *message)
{
	struct slice domain = admin_within(call);

	return domain.len == 0 ||
	       (cause_of(message) != MAILGROUP_BY_ADMIN &&
		!json_object_get(message, "pull")) ||
	       slice_eq(domain, field_slice(json_object_get(message,
							    "deleted_within")));
}

/* With the argument "limit", the newest are listed, and they come first. */
static void list_message(const struct admin_call *call, json_t *item)
{
	const struct unexpunge *job = call->state;
	size_t limit = admin_list_limit(call);
	size_t at = 0;

	if (limit == SIZE_MAX) {
		field_append(job->listed, item);
		return;
	}
	while (field_number(json_array_get(job->listed, at), "expunged_ms") >
	       field_number(item, "expunged_ms"))
		at++;
	json_array_insert_new(job->listed, at, item);
	json_array_remove(job->listed, limit);
}

/* A folder's messages come together, so each pull counts it once. */
static void add_to_pull(const struct admin_call *call, const json_t *message)
{
	const struct unexpunge *job = call->state;
	const char *id = field_string(message, "pull");
	json_t *pull = json_object_get(job->pulls, id);

	if (!pull) {
		pull = json_object();
		json_object_set_new(job->pulls, id, pull);
	}
	for (size_t i = 0; i < ARRAY_LEN(pull_keys); i++)
		if (!json_object_get(pull, pull_keys[i]))
			json_object_set(pull, pull_keys[i],
					json_object_get(message, pull_keys[i]));
	field_set(pull, "messages", field_number(pull, "messages") + 1);
	if (field_number(pull, "last_box") != job->at + 1)
		field_set(pull, "folders", field_number(pull, "folders") + 1);
	field_set(pull, "last_box", job->at + 1);
}

static void take_message(struct admin_call *call, json_t *message)
{
	struct unexpunge *job = call->state;
	struct kept_box *box = box_in_hand(job);
	uint32_t uid = uid_in(message, "id");
	json_t *item;

	if (job->action == UNEXPUNGE_PULLS) {
		add_to_pull(call, message);
		return;
	}
	if (job->action == UNEXPUNGE_PURGE ? box->is_on_hold
					   : box->deleted != 0) {
		job->stranded++;
		return;
	}
	job->by_cause[cause_of(message)]++;
	if (job->newest_ms < field_number(message, "expunged_ms"))
		job->newest_ms = field_number(message, "expunged_ms");
	if (job->action != UNEXPUNGE_LIST && !admin_is_preview(call)) {
		uidset_add(&job->batch, uid, uid);
		return;
	}
	box->messages++;
	box->bytes += field_number(message, "bytes");
	if (job->messages++ >= UNEXPUNGE_LIST_MAX || !job->listed)
		return;
	item = kept_box_json(&job->boxes, box);
	json_object_update(item, message);
	admin_query_hide_outsiders(call, item);
	list_message(call, item);
}

/* A kept message has the name that its deleter's domain had then. */
static enum err follow_domains(struct flow *flow, struct store_txn *txn)
{
	const struct unexpunge *job = admin_state(flow);
	json_t *message;

	FIELD_EACH (json_object_get(job->mail.answer, "messages"), message) {
		struct slice now = domain_successor(
			txn, field_slice(json_object_get(message,
							 "deleted_within")));

		if (now.len > 0)
			field_set(message, "deleted_within", now);
	}
	return ERR_NONE;
}

static struct flow_next choose(struct flow *flow)
{
	struct unexpunge *job = admin_state(flow);
	const json_t *messages = json_object_get(job->mail.answer, "messages");
	enum err err =
		flow->err ? flow->err : flow_read(flow, 0, follow_domains);

	if (err)
		return give_up(flow, err);
	box_in_hand(job)->last = uid_in(job->mail.answer, "last");
	job->without_keywords = false;
	uidset_clear(&job->batch);
	for (size_t i = 0; i < json_array_size(messages); i++) {
		json_t *message = json_array_get(messages, i);

		if (uid_in(message, "id") == 0)
			return flow_end(flow, ERR_SYNTAX);
		if (is_selected(job, message) &&
		    !is_hidden(flow->owner, message) &&
		    is_for_caller(flow->owner, message) &&
		    is_searched_for(flow->owner, message))
			take_message(flow->owner, message);
	}
	return flow_go(flow, job->batch.count > 0 ? PROPOSE : ADVANCE);
}

static struct flow_next propose(struct flow *flow)
{
	const struct unexpunge *job = admin_state(flow);
	const struct kept_box *box = box_in_hand(job);
	const struct mailgroup_expunge purge = {
		.mailbox = mailgroup_kept_id(box->target.mailbox),
		.uids = job->batch,
	};
	const struct mailgroup_copy move = {
		.source = purge.mailbox,
		.target = box->target,
		.move = true,
		.uids = job->batch,
		.left_out = { .flags = MAILGROUP_DELETED,
			      .keywords = job->without_keywords },
	};
	struct buf *out = flow_command(flow);

	if (job->action == UNEXPUNGE_PURGE)
		return flow_propose(flow, box->group, MAILGROUP_EXPUNGE,
				    mailgroup_expunge_encode(&purge, out),
				    COUNT);
	return flow_propose(flow, box->group, MAILGROUP_COPY,
			    mailgroup_copy_encode(&move, out), COUNT);
}

static enum err count_done(const struct unexpunge *job, struct slice payload,
			   uint64_t *count_r)
{
	struct mailgroup_expunge_result purged = { 0 };
	struct mailgroup_copy_result moved = { 0 };
	enum err err = job->action == UNEXPUNGE_PURGE
			       ? mailgroup_expunge_result(payload, &purged)
			       : mailgroup_copy_result(payload, &moved);

	*count_r = uidset_size(&purged.expunged) + uidset_size(&moved.copied);
	uidset_fini(&purged.expunged);
	uidset_fini(&moved.copied);
	return err;
}

static struct flow_next count(struct flow *flow)
{
	struct unexpunge *job = admin_state(flow);
	enum err err = flow->err;
	uint64_t done = 0;

	if (err == ERR_LIMIT && !job->without_keywords) {
		job->without_keywords = true;
		return flow_go(flow, PROPOSE);
	}
	if (!err)
		err = count_done(job, flow_result(flow), &done);
	if (err)
		return give_up(flow, err);
	job->lost_keywords |= job->without_keywords;
	job->messages += done;
	box_in_hand(job)->messages += done;
	if (!is_for_all(job))
		admin_progress_step(flow->owner, SLICE_LIT("messages"),
				    job->messages, 0);
	return flow_go(flow, ADVANCE);
}

static struct flow_next advance(struct flow *flow)
{
	struct unexpunge *job = admin_state(flow);
	const struct kept_box *box = box_in_hand(job);

	flow_forget_move(flow);
	job->uid = uid_in(job->mail.answer, "reached");
	if (job->uid < box->last)
		return flow_go(flow, READ);
	if (job->stranded > 0 && job->action == UNEXPUNGE_PURGE)
		add_failure(job, kept_box_json(&job->boxes, box),
			    json_string(ADMIN_ON_HOLD));
	else if (job->stranded > 0)
		add_failure(job, kept_box_json(&job->boxes, box),
			    json_sprintf("it is deleted, with %" PRIu64
					 " of these messages; run `murderctl "
					 "mailbox undelete --id %" PRIu64
					 "` first",
					 job->stranded, box->deleted));
	return next_box(flow);
}

static enum err locate(struct flow *flow, struct store_txn *txn)
{
	struct kept_box *box = box_in_hand(admin_state(flow));

	return admin_mail_locate(txn, box->target.mailbox, &box->group);
}

static struct flow_next follow(struct flow *flow)
{
	return flow->err ? give_up(flow, flow->err)
			 : flow_read_directory(flow, locate, READ);
}

static const struct flow_step steps[] = {
	[SEARCH] = { "search the groups", search, THEN(FIND), WAITS_LONG },
	[FIND] = { "find the mailboxes", find, THEN(CHECK) },
	[CHECK] = { "check that there are some", check, THEN(READ) },
	[READ] = { "read kept messages", read_page, THEN(CHOOSE, READ),
		   IF_MOVED(FOLLOW), TAKES_ERRORS },
	[CHOOSE] = { "choose among them", choose, THEN(PROPOSE, ADVANCE, READ),
		     TAKES_ERRORS },
	[PROPOSE] = { "move or destroy them", propose, THEN(COUNT),
		      IF_MOVED(FOLLOW) },
	[COUNT] = { "count them", count, THEN(PROPOSE, ADVANCE, READ),
		    TAKES_ERRORS },
	[ADVANCE] = { "go to the next page", advance, THEN(READ) },
	[FOLLOW] = { "follow the user", follow, THEN(READ), TAKES_ERRORS },
};

static void purged(struct admin_call *call)
{
	admin_wipe_after(call, unexpunge_answer);
}

/* ---- arguments ---- */

/* False: it is no time. An absent one leaves *ms_r as it is. */
static bool take_time(const struct admin_call *call, const char *key,
		      uint64_t *ms_r)
{
	const json_t *value = json_object_get(call->args, key);

	if (value)
		*ms_r = (uint64_t)json_integer_value(value);
	return !value ||
	       (json_is_integer(value) && json_integer_value(value) >= 0);
}

/* A bit for each of "expiry,admin"; 0: one of them is unknown. */
static unsigned causes_named(struct slice list)
{
	unsigned causes = 0;

	while (list.len > 0) {
		unsigned cause = cause_named(slice_cut(&list, ','));

		if (cause == MAILGROUP_CAUSES)
			return 0;
		causes |= 1u << cause;
	}
	return causes;
}

/* These return what is wrong, or NULL. */
static const char *take_filters(const struct admin_call *call,
				struct unexpunge *job)
{
	struct slice causes = admin_text_or_none(call, "cause");
	struct slice ids = admin_text_or_none(call, "id");
	uint64_t shown_ms = UINT64_MAX;

	job->until_ms = UINT64_MAX;
	if (!take_time(call, "since_ms", &job->since_ms))
		return "\"since_ms\" is not a time";
	if (!take_time(call, "until_ms", &job->until_ms) ||
	    !take_time(call, "shown_ms", &shown_ms))
		return "\"until_ms\" or \"shown_ms\" is not a time";
	if (job->until_ms < job->since_ms)
		return "--until is earlier than --since";
	if (shown_ms < job->until_ms)
		job->until_ms = shown_ms;
	job->causes = causes.data ? causes_named(causes) : ALL_CAUSES;
	if (job->causes == 0)
		return "--cause takes expiry, admin or client, with commas";
	if (ids.data && admin_name(call).len == 0)
		return "--id needs one --mailbox: each mailbox has its own ids";
	if (ids.data && (uidset_parse(&job->ids, ids, UNEXPUNGE_RANGES_MAX) ||
			 job->ids.count == 0))
		return "--id takes ids from --list, such as 7 or 3,10:20";
	return NULL;
}

static const char *take_pull(struct admin_call *call, struct unexpunge *job)
{
	const char *id = field_string(call->args, "pull");

	if (admin_given(call, "pull") &&
	    (strlen(id) != PULL_ID_LEN ||
	     strspn(id, "0123456789abcdef") != PULL_ID_LEN))
		return "that is not the id of a pull; see `murderctl message "
		       "unexpunge --pulls`";
	if (admin_given(call, "pull"))
		job->search.pull = id;
	if (!admin_filled(call, "pulls"))
		return NULL;
	if (job->search.pull || job->action != UNEXPUNGE_RESTORE)
		return "--pulls takes none of --pull, --list and --purge";
	job->action = UNEXPUNGE_PULLS;
	job->search.pull = ADMIN_QUERY_ANY_PULL;
	job->pulls = admin_keep(call, json_object());
	return NULL;
}

static const char *take_arguments(struct admin_call *call,
				  struct unexpunge *job)
{
	bool is_named = admin_name(call).len > 0 || admin_filled(call, "user");
	bool by_pull = admin_given(call, "pull") || admin_filled(call, "pulls");
	bool all = admin_filled(call, "all") ||
		   (by_pull && !admin_given(call, "user") &&
		    !admin_given(call, "name"));
	bool lists = admin_filled(call, "list");
	bool purges = admin_filled(call, "purge");
	const char *fault = take_filters(call, job);

	if (!all && !is_named)
		return "give --user NAME, --all, or --mailbox with an internal "
		       "name";
	if (all && is_named)
		return "give either --user or --all, not both";
	if (lists && purges)
		return "give either --list or --purge, not both";
	/* What an administrator has removed may be dangerous to the user. */
	if (field_flag(call->args, "as_owner")) {
		job->boxes.owner = admin_text_or_none(call, "user");
		job->causes &= ~(1u << MAILGROUP_BY_ADMIN);
	}
	/* A domain gets only a user's own mail or its pulls, within its quotas.
	 */
	if (admin_within(call).len > 0) {
		job->boxes.owner = admin_text_or_none(call, "user");
		if (job->boxes.owner.len == 0 && !(by_pull && all))
			return "give the user whose mail it is";
	}
	job->boxes.found = all ? &job->search : NULL;
	job->action = lists    ? UNEXPUNGE_LIST
		      : purges ? UNEXPUNGE_PURGE
			       : UNEXPUNGE_RESTORE;
	job->listed = lists && !admin_is_preview(call) ? json_array() : NULL;
	return fault ? fault : take_pull(call, job);
}

/* admin_folder_resolve has made the directory current. */
void admin_unexpunge(struct admin_call *call)
{
	struct unexpunge *job = admin_new_state(call, sizeof(*job), job_fini);
	const char *fault = take_arguments(call, job);

	job->mail.query.handler = &admin_query;
	job->boxes.call = call;
	job->failures = admin_keep(call, json_array());
	if (fault)
		admin_fail(call, ERR_INVALID, "%s", fault);
	else if (job->search.pull && !node_has(call->node, FEATURE_PULLS))
		admin_fail(call, ERR_CANNOT,
			   "pulls are recorded once the upgrade of all nodes "
			   "is finished; select with --cause admin and --since "
			   "instead");
	else if (job->action == UNEXPUNGE_PURGE && !admin_is_preview(call))
		admin_start(call, steps, ARRAY_LEN(steps), purged);
	else
		admin_start(call, steps, ARRAY_LEN(steps), unexpunge_answer);
}
