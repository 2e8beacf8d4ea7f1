/*
 * `deleted` and `undelete` of `murderctl calendar` and `addressbook`.
 *
 * An entry leaves the kept mailbox in the command that brings it back, and
 * never replaces another. An interrupted request can therefore be repeated.
 */
#include <inttypes.h>

#include "base/text/printable.h"
#include "cluster/mailgroup/resource/resource_kept.h"
#include "node/core/cluster_clock.h"
#include "server/admin/accounts/admin_hold.h"
#include "server/admin/dav/admin_dav.h"
#include "server/admin/dav/twins.h"
#include "server/protocols/dav/sandbox/calendar_call.h"

#define TITLE_MAX 200       /* bytes */
#define UNTOLD_NAMED_MAX 20 /* meetings that the warning names */

struct job {
	struct admin_dav dav;
	bool restores;
	int64_t since_s;
	struct slice entry; /* the only one that is wanted, or empty */

	struct dav_ask_list list; /* the current page */
	struct buf cursor;
	size_t index; /* of its next resource */

	uint64_t count; /* found, or brought back */
	uint64_t skipped;
	struct buf warning;
	uint64_t untold; /* meetings that are back, but were not announced */
	json_t *entries; /* those found, or skipped */
};

static void job_fini(struct admin_call *call)
{
	struct job *job = call->state;

	buf_fini(&job->cursor);
	buf_fini(&job->warning);
	admin_dav_fini(call);
}

/* ---- describing entries ---- */

static void add_text(json_t *item, const char *key, struct slice value)
{
	struct buf shown = { 0 };

	printable_add(slice_first(value, TITLE_MAX), &shown);
	field_set(item, key, buf_cstr(&shown));
	buf_fini(&shown);
}

static void add_title(struct slice data, json_t *item)
{
	struct arena arena = { 0 };
	struct calendar_call call = { .request.op = CALENDAR_DESCRIBE,
				      .arena = &arena };
	struct calendar_item entry = { .text = data };
	enum err err = calendar_run(&call, &entry);

	if (!err)
		add_text(item, "title", entry.result.text);
	if (!err && entry.result.summary.kind != VOBJECT_CARD)
		add_text(item, "start", entry.result.other);
	arena_fini(&arena);
}

static void add_entry(struct job *job, const struct dav_resource *resource)
{
	json_t *item;

	if (json_array_size(job->entries) == DELETED_LISTED_MAX)
		return;
	item = FIELDS("entry", resource->name, "deleted_ms",
		      (json_int_t)resource->modified_s * 1000);
	if (resource->data.len > 0)
		add_title(resource->data, item);
	field_append(job->entries, item);
}

/* The page's next resource that is wanted, or NULL. */
static const struct dav_resource *next_wanted(struct job *job)
{
	while (job->index < job->list.page.count) {
		const struct dav_resource *at =
			&job->list.page.resources[job->index++];

		if (at->modified_s >= job->since_s &&
		    (job->entry.len == 0 || slice_eq(at->name, job->entry)))
			return at;
	}
	return NULL;
}

static enum err describe_page(struct flow *flow)
{
	struct job *job = admin_state(flow);

	for (const struct dav_resource *at; (at = next_wanted(job));
	     job->count++)
		add_entry(job, at);
	return ERR_NONE;
}

/* ---- steps ---- */

enum {
	READ,
	TAKE,
	CHECK,
	RESTORE,
	COUNT,
	ANNOUNCED,
	ADVANCE
};

static void answered(struct admin_call *call)
{
	const struct admin_dav *dav = call->state;

	flow_resume(&call->flow, dav->ask->err);
}

static struct flow_next read_page(struct flow *flow)
{
	struct job *job = admin_state(flow);
	struct dav_ask_list *ask;

	arena_clear(&job->dav.arena);
	ask = admin_dav_ask(flow->owner, DAV_ASK_LIST, sizeof(*ask));
	ask->ask.deleted = true;
	ask->cursor = buf_slice(&job->cursor);
	ask->page.with_data = !job->restores && job->count < DELETED_LISTED_MAX;
	admin_dav_run(flow->owner, answered);
	return flow_wait(TAKE);
}

static struct flow_next take(struct flow *flow)
{
	struct job *job = admin_state(flow);

	job->list = *container_of(job->dav.ask, struct dav_ask_list, ask);
	job->index = 0;
	if (job->restores)
		return flow_go(flow, CHECK);
	return flow_on_worker(flow, job->dav.caller.user_id, describe_page,
			      ADVANCE);
}

static struct flow_next check(struct flow *flow)
{
	struct job *job = admin_state(flow);
	const struct dav_place *place = &job->dav.place;
	const struct dav_resource *resource = next_wanted(job);

	if (!resource)
		return flow_go(flow, ADVANCE);
	if (place->kind != DAV_CALENDAR)
		return flow_go(flow, RESTORE);
	return twins_check_deleted(flow, place->owner, place->name,
				   resource->name, RESTORE);
}

static struct flow_next skip(struct flow *flow)
{
	struct job *job = admin_state(flow);

	job->skipped++;
	add_entry(job, &job->list.page.resources[job->index - 1]);
	return flow_go(flow, CHECK);
}

static struct flow_next restore(struct flow *flow)
{
	struct job *job = admin_state(flow);
	const struct dav_resource *resource =
		&job->list.page.resources[job->index - 1];
	struct dav_ask_copy *ask;

	if (flow->err == ERR_EXISTS)
		return skip(flow);
	if (flow->err)
		return flow_end(flow, flow->err);
	ask = admin_dav_ask(flow->owner, DAV_ASK_COPY, sizeof(*ask));
	ask->ask.deleted = true;
	ask->name = ask->to_name = resource->name;
	ask->to = job->dav.place;
	ask->move = true;
	admin_dav_run(flow->owner, answered);
	return flow_wait(COUNT);
}

static void note_untold(struct flow *flow, struct slice name,
			enum twins_finding finding unused_arg)
{
	struct job *job = admin_state(flow);

	if (job->untold++ >= UNTOLD_NAMED_MAX)
		return;
	printable_add(name, &job->warning);
	buf_add_str(&job->warning, TWINS_UNTOLD_TEXT ". ");
}

static struct flow_next announce(struct flow *flow, struct slice name)
{
	const struct job *job = admin_state(flow);
	const struct twins_return entry = { .owner = job->dav.place.owner,
					    .calendar = job->dav.place.name,
					    .entry = name,
					    .found = note_untold };

	return twins_settle(flow, &entry, ANNOUNCED);
}

static struct flow_next announced(struct flow *flow)
{
	struct job *job = admin_state(flow);

	if (flow->err)
		note_untold(flow, job->list.page.resources[job->index - 1].name,
			    TWINS_UNTOLD);
	return flow_go(flow, CHECK);
}

/* An entry that has expired or come back meanwhile is not counted. */
static struct flow_next count(struct flow *flow)
{
	struct job *job = admin_state(flow);
	const struct dav_resource *resource =
		&job->list.page.resources[job->index - 1];
	enum dav_refusal refusal = job->dav.ask->refusal;

	if (!flow->err) {
		job->count++;
		if (resource->schedule_tag.len > 0)
			return announce(flow, resource->name);
	} else if (refusal == DAV_REFUSED_CONDITION ||
		   refusal == DAV_REFUSED_UID) {
		return skip(flow);
	} else if (refusal != DAV_REFUSED_NO_RESOURCE) {
		return flow_end(flow, flow->err);
	}
	return flow_go(flow, CHECK);
}

static struct flow_next advance(struct flow *flow)
{
	struct job *job = admin_state(flow);

	buf_set(&job->cursor, job->list.cursor);
	return flow_go(flow, job->list.page.more ? READ : FLOW_DONE);
}

static const struct flow_step steps[] = {
	[READ] = { "read deleted entries", read_page, THEN(TAKE) },
	[TAKE] = { "take them", take, THEN(CHECK, ADVANCE) },
	[CHECK] = { "look for a twin", check, THEN(RESTORE, ADVANCE) },
	[RESTORE] = { "bring one back", restore, THEN(COUNT, CHECK),
		      TAKES_ERRORS },
	[COUNT] = { "count it", count, THEN(CHECK, ANNOUNCED), TAKES_ERRORS },
	[ANNOUNCED] = { "note the announcement", announced, THEN(CHECK),
			TAKES_ERRORS },
	[ADVANCE] = { "go to the next page", advance, THEN(READ) },
};

static void finish(struct admin_call *call)
{
	struct job *job = call->state;
	struct admin_dav *dav = &job->dav;

	dav->ask->err = call->flow.err;
	if (!call->flow.err && job->entry.len > 0 &&
	    job->count + job->skipped == 0) {
		dav->ask->err = ERR_NOTFOUND;
		dav->ask->why = "no such deleted entry is kept";
	}
	if (job->restores && job->count > 0)
		dav->verb = arena_printf(&dav->arena,
					 "bring back more than %" PRIu64
					 " of the entries of",
					 job->count);
	if (admin_dav_failed(call, dav->ask))
		return;
	admin_shortfall(call, "skipped", job->skipped,
			"some entries were skipped");
	admin_shortfall(call, "incomplete", job->untold,
			"some meetings were not announced");
	if (job->restores)
		admin_ok(call, FIELDS("count", job->count, "skipped",
				      job->skipped, "skipped_entries",
				      json_incref(job->entries), "warning",
				      job->untold > 0 ? buf_cstr(&job->warning)
						      : NULL));
	else
		admin_ok(call, FIELDS("count", job->count, "entries",
				      json_incref(job->entries)));
}

static void start(struct admin_call *call, bool restores)
{
	struct slice entry = admin_text_or_none(call, "entry");
	const json_t *since = json_object_get(call->args, "since_ms");
	bool takes_many = since || admin_filled(call, "all");
	int64_t oldest_s =
		(int64_t)(node_time_ms(call->node) / 1000) -
		(int64_t)(call->node->settings->keep_deleted_ms / 1000);
	struct job *job;

	if (restores && (entry.len > 0) == takes_many) {
		admin_fail(call, ERR_INVALID,
			   "give either an ENTRY, or --since or --all");
		return;
	}
	job = admin_dav_begin(call, sizeof(*job),
			      restores ? "bring back entries of"
				       : "list deleted entries of",
			      true);
	if (!job)
		return;
	call->fini = job_fini;
	job->dav.caller.admin = true; /* the copy itself sends nothing */
	job->restores = restores;
	job->entry = entry;
	job->since_s = json_integer_value(since) / 1000;
	if (admin_hides_holds(call) && job->since_s < oldest_s)
		job->since_s = oldest_s;
	job->entries = admin_keep(call, json_array());
	admin_start(call, steps, ARRAY_LEN(steps), finish);
}

void admin_dav_deleted(struct admin_call *call)
{
	start(call, false);
}

void admin_dav_undelete(struct admin_call *call)
{
	start(call, true);
}
