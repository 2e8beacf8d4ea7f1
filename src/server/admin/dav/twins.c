/*
 * Searches a user's other calendars for the UIDs of meetings (twins.h).
 */
#include "server/admin/dav/twins.h"

#include "base/mem.h"
#include "cluster/directory/mailboxes/collection.h"
#include "cluster/mailgroup/resource/resource_kept.h"
#include "dav/port.h"
#include "node/settings/user_names.h"
#include "server/protocols/dav/op_tags.h"
#include "server/protocols/dav/sandbox/calendar_call.h"
#include "server/protocols/dav/schedule/announce.h"
#include "server/protocols/dav/schedule/calendar_user.h"
#include "server/protocols/dav/schedule/copy_query.h"
#include "server/protocols/dav/store_query.h"

/* Names in one query. Each repeats the calendars: 5 KB at most. */
#define BATCH_MAX 32

struct search {
	struct flow flow;
	struct flow *caller;
	twins_found *found; /* NULL: only the deleted entry `name` is checked */
	bool removes;
	struct slice owner, calendar;
	struct slice name; /* empty: all entries */

	struct arena arena;
	struct slice mailbox_name;
	struct calendar_user user;
	uint64_t mailbox;

	struct query query;
	struct buf after;    /* the last name that is done */
	struct slice copies; /* what is left of the answer */
	struct copy copy;    /* the current one */
	bool yields;         /* to its twin */
	bool unreadable;     /* it may or may not be a meeting */
	struct buf last;     /* the name that the next page follows */
	size_t left;         /* names of this page without an answer */
	bool more;           /* names follow this page */
};

enum {
	FIND,
	LIST,
	ASK,
	TAKE,
	JUDGE,
	EXAMINED,
	REMOVED,
	ANNOUNCED
};

static enum err find_calendars(struct flow *flow, struct store_txn *txn)
{
	const struct settings *settings = flow->node->settings;
	struct search *s = flow->owner;
	struct directory_mailbox mailbox;
	struct directory_user owner;
	struct buf name = { 0 };

	if (!user_names_resolve(settings, txn, s->owner, &owner))
		return ERR_NOTFOUND;
	s->user.who = calendar_user_ref(txn, &owner);
	if (s->mailbox_name.len == 0) {
		collection_add_mailbox(owner.name, NAMES_CALENDAR, s->calendar,
				       &name);
		s->mailbox_name = arena_take(&s->arena, &name);
	}
	if (!directory_mailbox_find(txn, s->mailbox_name, &mailbox) ||
	    !calendar_user_load(settings, txn, VOBJECT_EVENT, &s->arena,
				&s->user))
		return ERR_NOTFOUND;
	s->mailbox = s->found ? mailbox.id : mailgroup_kept_id(mailbox.id);
	return ERR_NONE;
}

static struct flow_next find(struct flow *flow)
{
	const struct search *s = flow->owner;

	return flow_read_directory(flow, find_calendars,
				   s->name.len == 0 ? LIST : ASK);
}

static struct flow_next run_query(struct search *s,
				  const struct query_handler *handler,
				  enum err encoded, unsigned next)
{
	if (encoded)
		return flow_end(&s->flow, encoded);
	s->query.handler = handler;
	s->query.group = s->user.group;
	return query_await(&s->flow, &s->query, next);
}

static struct flow_next list(struct flow *flow)
{
	struct search *s = flow->owner;
	const struct store_request request = { .what = STORE_LIST,
					       .changes.mailbox = s->mailbox,
					       .after = buf_slice(&s->after),
					       .scope.complete = true,
					       .max = BATCH_MAX };

	buf_clear(&s->query.request);
	return run_query(s, &dav_store_query,
			 store_request_encode(&request, &s->query.request),
			 ASK);
}

static void add_name(struct search *s, struct codec *out, struct slice name)
{
	struct copy_request request = { .lookup = COPY_BY_NAME,
					.calendars = s->user.calendars,
					.mailbox = s->mailbox,
					.name = name };

	copy_request_fields(out, &request);
	s->left++;
}

static enum err add_page(struct search *s, struct codec *out)
{
	struct store_page page;
	struct store_item item;
	enum err err = store_page_decode(buf_slice(&s->query.answer), &page);

	while (!err && page.items.len > 0) {
		err = store_item_next(&page.items, &item);
		add_name(s, out, item.resource.record.name);
	}
	s->more = page.more;
	buf_set(&s->last, page.after);
	return err;
}

static struct flow_next ask(struct flow *flow)
{
	struct search *s = flow->owner;
	enum err err = ERR_NONE;
	struct codec out;

	buf_clear(&s->query.request);
	out = codec_encoder(&s->query.request, QUERY_REQUEST_MAX);
	s->left = 0;
	if (s->name.len == 0)
		err = add_page(s, &out);
	else
		add_name(s, &out, s->name);
	return run_query(s, &copy_query, err ? err : codec_end(&out), TAKE);
}

static struct flow_next take(struct flow *flow)
{
	struct search *s = flow->owner;

	s->copies = buf_slice(&s->query.answer);
	return flow_go(flow, JUDGE);
}

/* A copy without a Schedule-Tag, as from an import, displaces none with one. */
static enum err examine(struct flow *flow)
{
	struct search *s = flow->owner;
	const struct copy *copy = &s->copy;
	struct calendar_call call = { .request.op = CALENDAR_IS_MEETING,
				      .arena = &s->arena };
	struct calendar_item item = { .text = copy->text,
				      .mailbox = copy->mailbox,
				      .name = copy->resource.record.name };
	enum err err;

	s->unreadable = false;
	s->yields = copy->twin_has_tag;
	if (s->yields || copy->resource.record.schedule_tag != 0 ||
	    !itip_may_schedule(copy->text))
		return ERR_NONE;
	err = calendar_run(&call, &item);
	s->unreadable = err == ERR_CORRUPT;
	s->yields = s->unreadable || item.result.yes;
	return s->unreadable ? ERR_NONE : err;
}

static enum err next_copy(struct search *s)
{
	struct codec in = codec_decoder(s->copies, NULL);

	s->copy = (struct copy){ 0 };
	copy_fields(&in, &s->copy);
	s->copies = in.in.rest;
	in.in.rest = SLICE_NONE;
	if (codec_end(&in))
		return ERR_UNAVAILABLE;
	s->left--;
	return s->copy.err;
}

static void note_done(struct search *s, struct slice name)
{
	buf_set(&s->after, name);
}

static struct flow_next remove_copy(struct search *s)
{
	struct flow *flow = &s->flow;
	const struct mailgroup_resource_delete command = {
		.mailbox = s->mailbox,
		.name = s->copy.resource.record.name,
		.condition = dav_condition_same(&s->copy.resource.hash),
		.keeps = true,
	};

	if (s->unreadable || flow->node->settings->keep_deleted_ms == 0)
		return flow_check(flow, ERR_CANNOT, REMOVED);
	return flow_propose(
		flow, s->user.group, MAILGROUP_RESOURCE_DELETE,
		mailgroup_resource_delete_encode(&command, flow_command(flow)),
		REMOVED);
}

/* An entry loses its Schedule-Tag in an undelete; the caller has seen it. */
static struct flow_next announce(struct search *s)
{
	bool was_scheduled =
		s->name.len > 0 || s->copy.resource.record.schedule_tag != 0;

	note_done(s, s->copy.resource.record.name);
	return s->found && was_scheduled &&
			       announce_is_due(s->flow.node, &s->copy)
		       ? announce_meeting(&s->flow, s->user.who, &s->copy,
					  ANNOUNCED)
		       : flow_go(&s->flow, JUDGE);
}

/* An answer with large events covers only the first names of its page. */
static struct flow_next judge(struct flow *flow)
{
	struct search *s = flow->owner;

	while (s->copies.len > 0) {
		enum err err = next_copy(s);

		if (err)
			return flow_check(flow, err, JUDGE);
		if (s->copy.mailbox != 0 && s->copy.has_twin &&
		    (s->removes || !s->found))
			return flow_on_worker(flow, s->user.who.id, examine,
					      EXAMINED);
		if (s->copy.mailbox != 0)
			return announce(s);
	}
	if (s->name.len > 0 || (s->left == 0 && !s->more))
		return flow_end(flow, ERR_NONE);
	if (s->left == 0)
		note_done(s, buf_slice(&s->last));
	flow_forget_move(flow);
	return flow_go(flow, LIST);
}

static struct flow_next examined(struct flow *flow)
{
	struct search *s = flow->owner;

	if (s->yields)
		return s->found ? remove_copy(s) : flow_end(flow, ERR_EXISTS);
	return announce(s);
}

/* ERR_CANNOT: it is unreadable, a client has changed it, or nothing is kept. */
static struct flow_next removed(struct flow *flow)
{
	struct search *s = flow->owner;
	struct slice name = s->copy.resource.record.name;

	if (flow->err && flow->err != ERR_CANNOT)
		return flow_end(flow, flow->err);
	s->found(s->caller, name, flow->err ? TWINS_LEFT : TWINS_REMOVED);
	note_done(s, name);
	return flow_go(flow, JUDGE);
}

static struct flow_next announced(struct flow *flow)
{
	struct search *s = flow->owner;

	if (flow->err)
		s->found(s->caller, s->copy.resource.record.name, TWINS_UNTOLD);
	return flow_go(flow, JUDGE);
}

static const struct flow_step steps[] = {
	[FIND] = { "find the calendars", find, THEN(LIST, ASK) },
	[LIST] = { "list entries", list, THEN(ASK), IF_MOVED(FIND) },
	[ASK] = { "look for their UIDs", ask, THEN(TAKE), IF_MOVED(FIND) },
	[TAKE] = { "take the answer", take, THEN(JUDGE) },
	[JUDGE] = { "find a second copy", judge,
		    THEN(JUDGE, LIST, EXAMINED, ANNOUNCED), IF_MOVED(FIND) },
	[EXAMINED] = { "remove a second meeting", examined,
		       THEN(JUDGE, REMOVED, ANNOUNCED), IF_MOVED(FIND) },
	[REMOVED] = { "report it", removed, THEN(JUDGE), TAKES_ERRORS },
	[ANNOUNCED] = { "note the announcement", announced, THEN(JUDGE),
			TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("an undelete", steps);

/* A calendar that is gone has no twins. */
static void ended(struct flow *flow)
{
	struct search *s = flow->owner;
	struct flow *caller = s->caller;
	enum err err = flow->err;

	arena_fini(&s->arena);
	query_fini(&s->query);
	buf_fini(&s->after);
	buf_fini(&s->last);
	mem_free(s);
	flow_resume(caller,
		    err == ERR_NOTFOUND || err == ERR_GONE ? ERR_NONE : err);
}

static struct flow_next start(struct search *s, struct flow *caller,
			      unsigned next)
{
	s->caller = caller;
	flow_init(&s->flow, caller->node, caller->loop, s);
	flow_start(&s->flow, &table, ended);
	return flow_wait(next);
}

struct flow_next twins_check_deleted(struct flow *flow, struct slice owner,
				     struct slice calendar, struct slice name,
				     unsigned next)
{
	struct search *s = mem_zalloc(1, sizeof(*s));

	s->owner = owner;
	s->calendar = calendar;
	s->name = name;
	return start(s, flow, next);
}

struct flow_next twins_settle(struct flow *flow,
			      const struct twins_return *what, unsigned next)
{
	struct search *s = mem_zalloc(1, sizeof(*s));
	struct buf owner = { 0 };

	s->owner = what->owner;
	s->calendar = what->calendar;
	if (what->mailbox.len > 0) {
		(void)names_add_owner(what->mailbox, &owner);
		s->owner = arena_take(&s->arena, &owner);
		s->mailbox_name = arena_slice(&s->arena, what->mailbox);
	}
	s->name = what->entry;
	s->removes = what->removes;
	s->found = what->found;
	return start(s, flow, next);
}
