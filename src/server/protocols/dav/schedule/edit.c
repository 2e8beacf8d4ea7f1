/*
 * The flow of an edit (edit.h).
 */
#include "server/protocols/dav/schedule/edit.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/mailboxes/collection.h"
#include "cluster/mailgroup/resource/resource_personal.h"
#include "io/clock.h"
#include "node/core/cluster_clock.h"
#include "node/flow/flow_directory.h"
#include "server/protocols/dav/schedule/party_cache.h"
#include "server/mail/mailbox/mail_save.h"
#include "server/mail/mailbox/ops/op_read.h"

#define CONFLICTS_MAX 8

/* Further items wait for the next command. */
#define PLAN_BYTES_MAX (32UL << 20)

enum {
	FIND,
	ASKED,
	READ,
	CREATED,
	PLAN,
	PLAN_ON,
	BEGIN,
	UPLOAD,
	COMMIT,
	TAKE
};

/* The next item in this stage; after NULL, the first. */
static struct edit_item *next_item(struct edit *edit, struct edit_item *item,
				   enum edit_stage stage)
{
	for (item = item ? item + 1 : edit->items;
	     item < edit->items + edit->count; item++)
		if (item->stage == stage)
			return item;
	return NULL;
}

static void finish_item(struct edit_item *item, enum err err)
{
	item->outcome.err = err;
	item->stage = EDIT_DONE;
}

/* ---- reading ---- */

static void find_user(struct edit *edit, struct edit_item *item,
		      struct store_txn *txn)
{
	const struct calendar_user bare = { .who = item->who };
	bool exists;

	item->user = bare;
	exists =
		calendar_user_load(edit->flow.node->settings, txn,
				   edit->event.kind, &edit->arena, &item->user);
	if (edit->group == 0)
		edit->group = item->user.group;
	if (exists && item->user.group == edit->group) {
		if (edit->delivers && !edit->cannot_create &&
		    item->user.missing.len > 0)
			edit->missing = item->user.missing;
	} else if (edit->duty_group != 0) {
		item->user = bare;
	} else {
		finish_item(item, exists || store_txn_error(txn)
					  ? ERR_MOVED
					  : ERR_NONEXISTENT_PARENT);
	}
}

static enum err find_users(struct flow *flow, struct store_txn *txn)
{
	struct edit *edit = flow->owner;

	arena_clear(&edit->arena);
	edit->missing = SLICE_NONE;
	for (struct edit_item *item = NULL;
	     (item = next_item(edit, item, EDIT_OPEN));)
		find_user(edit, item, txn);
	return ERR_NONE;
}

static struct flow_next find(struct flow *flow)
{
	struct edit *edit = flow->owner;

	save_free(&edit->save);
	buf_clear(&edit->bodies);
	if (!next_item(edit, NULL, EDIT_OPEN))
		return flow_end(flow, ERR_NONE);
	if (address_owners_are_open(&edit->owners))
		return address_owners_ask(&edit->owners, flow, ASKED);
	if (edit->is_current)
		return flow_check(flow, flow_read(flow, 0, find_users), READ);
	return flow_read_directory(flow, find_users, READ);
}

/* The flow itself fails only if the group does. */
static struct flow_next asked(struct flow *flow)
{
	struct edit *edit = flow->owner;

	for (struct edit_item *item = NULL;
	     flow->err && (item = next_item(edit, item, EDIT_OPEN));)
		finish_item(item, flow->err);
	return flow_go(flow, FIND);
}

static bool reads_record(const struct edit *edit, const struct edit_item *item)
{
	return edit->reads_record && item->has_records;
}

/* A record is far smaller than a page, so the copy's answer follows it. */
static void request_record(const struct edit *edit,
			   const struct edit_item *item, struct codec *codec)
{
	struct resource_personal_name name =
		resource_personal_name(edit->event.uid, item->user.who.id);
	struct copy_request request = {
		.lookup = COPY_BY_NAME,
		.mailbox = item->user.inbox.mailbox,
		.name = slice_of(name.bytes, sizeof(name.bytes)),
	};

	copy_request_fields(codec, &request);
}

static struct flow_next read_copies(struct flow *flow)
{
	struct edit *edit = flow->owner;
	struct directory_collection_create create = { .name = edit->missing };
	struct codec codec;

	if (create.name.len > 0)
		return flow_propose(flow, 0, DIRECTORY_COLLECTION_CREATE,
				    directory_collection_create_encode(
					    &create, flow_command(flow)),
				    CREATED);
	buf_clear(&edit->query.request);
	codec = codec_encoder(&edit->query.request, QUERY_REQUEST_MAX);
	for (struct edit_item *item = NULL;
	     (item = next_item(edit, item, EDIT_OPEN));) {
		struct copy_request request = item->request;

		item->has_records = item->user.inbox.mailbox != 0;
		if (reads_record(edit, item))
			request_record(edit, item, &codec);
		request.calendars = item->user.calendars;
		request.uid = edit->event.uid;
		if (request.lookup == COPY_OF_ROOM && !item->user.is_room)
			request.lookup = COPY_BY_UID;
		copy_request_fields(&codec, &request);
	}
	if (codec_end(&codec))
		return flow_end(flow, ERR_LIMIT);
	if (edit->skips_copies || edit->query.request.len == 0)
		return flow_go(flow, PLAN);
	edit->query.handler = &copy_query;
	edit->query.group = edit->group;
	edit->query.user = edit->share;
	return query_await(flow, &edit->query, PLAN);
}

static struct flow_next created(struct flow *flow)
{
	struct edit *edit = flow->owner;
	enum err err = flow->err;

	edit->cannot_create = err == ERR_LIMIT || err == ERR_CANNOT;
	if (err == ERR_NONEXISTENT_PARENT) /* the user may have a new name */
		err = ERR_STALE;
	if (err == ERR_EXISTS || edit->cannot_create)
		err = ERR_NONE;
	return flow_check(flow, err, FIND);
}

/* ---- planning ---- */

static struct itip_party look_up(void *arg, struct slice address)
{
	struct edit *edit = arg;
	const struct edit_item *item = edit->planning;
	const struct itip_message *message = item->message;
	struct itip_party party = { .status = ITIP_PENDING };
	/* Only an organizer's copy needs all members of a team. */
	bool is_attendee = edit->delivers && message->method != ITIP_REPLY;

	if (item->sender.id != 0 && slice_eq(address, message->from))
		party.user = item->sender.id;
	else if (item->sender.id != 0 && slice_eq(address, message->to))
		party.user = message->user;
	if (party.user != 0)
		return party;
	return party_cache_look_up(edit->parties, &edit->scope, address,
				   is_attendee ? item->user.who.id : 0);
}

static enum err plan_item(struct edit *edit, struct edit_item *item)
{
	size_t bodies = edit->bodies.len;
	enum err err = item->copy.err;

	edit->planning = item;
	item->job_has_failed = item->has_forgotten = false;
	edit->scope.user = item->user.who.name;
	edit->context.owner = item->user.who.id;
	item->change = (struct schedule_change){ 0 };
	if (!err)
		err = edit->plan(edit, item);
	if (err || address_owners_are_open(&edit->owners))
		edit->bodies.len = bodies;
	return store_txn_error(edit->scope.txn) ? ERR_UNAVAILABLE : err;
}

/* Addresses are looked up in `txn`, so a name must still be its user's. */
static bool was_renamed(struct store_txn *txn, const struct calendar_user *user)
{
	struct directory_user record;

	return user->group != 0 &&
	       (!directory_user_find(txn, user->who.name, &record) ||
		record.id != user->who.id);
}

static enum err plan_items(struct flow *flow, struct store_txn *txn)
{
	struct edit *edit = flow->owner;
	struct codec in = codec_decoder(edit->unplanned, NULL);
	uint64_t end_ms = clock_mono_ms(io_clock()) + WORKER_SLICE_MS;

	edit->scope.txn = txn;
	edit->has_paused = false;
	for (struct edit_item *item = NULL;
	     !edit->has_paused && (item = next_item(edit, item, EDIT_OPEN));) {
		enum err err;

		item->copy = item->held = (struct copy){ 0 };
		if (reads_record(edit, item))
			copy_fields(&in, &item->held);
		if (!edit->skips_copies)
			copy_fields(&in, &item->copy);
		if (in.err || !unpack_ok(&in.in))
			return ERR_UNAVAILABLE;
		err = was_renamed(txn, &item->user) ? ERR_STALE
						    : plan_item(edit, item);
		if (address_owners_are_open(&edit->owners))
			break;
		if (err)
			finish_item(item, err);
		else
			item->stage = EDIT_PLANNED;
		/* A failed job may have held the transaction for seconds. */
		if (item->job_has_failed ||
		    arena_used(&edit->arena) > PLAN_BYTES_MAX ||
		    (!edit->skips_copies && in.in.rest.len == 0))
			break;
		edit->has_paused = clock_mono_ms(io_clock()) >= end_ms &&
				   next_item(edit, item, EDIT_OPEN);
	}
	edit->unplanned = in.in.rest;
	return ERR_NONE;
}

static struct flow_next plan(struct flow *flow)
{
	struct edit *edit = flow->owner;

	edit->scope.settings = flow->node->settings;
	edit->scope.owners = &edit->owners;
	edit->context = (struct itip_context){
		.arena = &edit->arena,
		.now_s = (int64_t)(node_time_ms(flow->node) / 1000),
		.look_up = look_up,
		.arg = edit,
	};
	edit->unplanned = buf_slice(&edit->query.answer);
	edit->parties = party_cache_new(&edit->arena);
	buf_clear(&edit->asked);
	return flow_read_on_worker(flow, edit->share, plan_items, PLAN_ON);
}

/* Other users get their turn between two slices. */
static struct flow_next plan_on(struct flow *flow)
{
	const struct edit *edit = flow->owner;

	if (!edit->has_paused)
		return flow_go(flow, BEGIN);
	return flow_read_on_worker(flow, edit->share, plan_items, PLAN_ON);
}

/* ---- writing ---- */

static enum err encode(void *owner, struct save_command *out)
{
	struct schedule_change changes[SCHEDULE_CHANGES_MAX];
	struct mailgroup_schedule command = { out->holders, changes, 0 };
	struct edit *edit = owner;

	for (struct edit_item *item = NULL;
	     (item = next_item(edit, item, EDIT_PLANNED));)
		changes[command.count++] = item->change;
	out->kind = MAILGROUP_SCHEDULE;
	return command.count > 0 ? mailgroup_schedule_encode(&command, out->out)
				 : ERR_END;
}

static struct flow_next begin(struct flow *flow)
{
	struct edit *edit = flow->owner;
	struct save_command note = { .out = flow_command(flow) };
	enum err err;

	if (edit->bodies.len > 0) {
		edit->save = mail_save_new(flow->node, flow->loop);
		save_set_user(edit->save, edit->share);
		edit->uploaded = 0;
		save_add_group(edit->save, edit->group);
		return flow_go(flow, UPLOAD);
	}
	err = encode(edit, &note);
	if (err == ERR_END)
		return flow_go(flow, FIND);
	return flow_propose(flow, edit->group, MAILGROUP_SCHEDULE_NOTE, err,
			    TAKE);
}

static struct flow_next upload(struct flow *flow)
{
	struct edit *edit = flow->owner;
	const struct slice *texts = (const void *)edit->bodies.data;
	size_t count = edit->bodies.len / sizeof(*texts);

	for (; edit->uploaded < count; edit->uploaded++) {
		if (!edit->body) {
			edit->rest = texts[edit->uploaded];
			edit->body =
				save_begin(edit->save, count > 1 ? SAVE_UPLOAD
								 : texts->len);
		}
		save_add_some(edit->body, &edit->rest);
		if (edit->rest.len > 0)
			return mail_save_await_room(flow, edit->save, UPLOAD);
		save_end(edit->body);
		edit->body = NULL;
	}
	return mail_save_await_ready(flow, edit->save, COMMIT);
}

static struct flow_next commit(struct flow *flow)
{
	struct edit *edit = flow->owner;

	if (edit->is_current)
		CRASH_POINT("dav_put_uploaded");
	CRASH_POINT("schedule_uploaded");
	return mail_save_commit(flow, edit->save, edit->group, encode, TAKE);
}

static bool is_conflict(const struct schedule_outcome *outcome)
{
	struct mailgroup_resource_result result;

	if (outcome->err != ERR_CANNOT)
		return outcome->err == ERR_STALE;
	return !mailgroup_resource_result(outcome->written, &result) &&
	       (result.outcome == RESOURCE_CONDITION_FAILED ||
		result.outcome == RESOURCE_MISSING);
}

static struct flow_next take(struct flow *flow)
{
	struct edit *edit = flow->owner;
	struct mailgroup_schedule_result result;
	struct slice payload = arena_slice(
		&edit->arena,
		edit->save ? mail_save_result(edit->save) : flow_result(flow));
	size_t at = 0;

	if (mailgroup_schedule_result(payload, &result))
		return flow_end(flow, command_payload_err(ERR_SYNTAX));
	for (struct edit_item *item = NULL;
	     (item = next_item(edit, item, EDIT_PLANNED));) {
		if (at == result.count)
			return flow_end(flow, command_payload_err(ERR_SYNTAX));
		item->outcome = result.outcomes[at++];
		item->stage = EDIT_DONE;
		if (!is_conflict(&item->outcome))
			continue;
		item->name_is_taken |= item->copy.mailbox == 0 &&
				       item->outcome.err == ERR_CANNOT;
		item->outcome = (struct schedule_outcome){ .err = ERR_STALE };
		if (++item->conflicts < CONFLICTS_MAX)
			item->stage = EDIT_OPEN;
	}
	return flow_go(flow, FIND);
}

static const struct flow_step steps[] = {
	[FIND] = { "find the calendars", find, THEN(ASKED, READ) },
	[ASKED] = { "ask the account sources", asked, THEN(FIND),
		    TAKES_ERRORS },
	[READ] = { "read the copies", read_copies, THEN(CREATED, PLAN) },
	[CREATED] = { "create a collection", created, THEN(FIND),
		      TAKES_ERRORS },
	[PLAN] = { "plan the changes", plan, THEN(PLAN_ON) },
	[PLAN_ON] = { "plan further changes", plan_on, THEN(PLAN_ON, BEGIN) },
	[BEGIN] = { "begin the command", begin, THEN(UPLOAD, TAKE, FIND) },
	[UPLOAD] = { "store the bodies", upload, THEN(UPLOAD, COMMIT) },
	[COMMIT] = { "commit", commit, THEN(TAKE) },
	[TAKE] = { "read the result", take, THEN(FIND) },
};

static const struct flow_table table = FLOW_TABLE("scheduling", steps);

/* ---- life ---- */

struct edit *edit_new(size_t max, edit_planner *planner, void *owner)
{
	struct edit *edit =
		mem_zalloc(1, sizeof(*edit) + max * sizeof(*edit->items));

	MUST(max <= SCHEDULE_CHANGES_MAX);
	edit->plan = planner;
	edit->owner = owner;
	return edit;
}

struct edit_item *edit_add(struct edit *edit, struct outbox_owner who)
{
	edit->items[edit->count].who = who;
	return &edit->items[edit->count++];
}

void edit_free(struct edit **editp)
{
	struct edit *edit = *editp;

	*editp = NULL;
	if (!edit)
		return;
	address_owners_fini(&edit->owners);
	arena_fini(&edit->arena);
	query_fini(&edit->query);
	buf_fini(&edit->bodies);
	buf_fini(&edit->asked);
	mem_free(edit);
}

static void ended(struct flow *flow)
{
	struct edit *edit = flow->owner;

	save_free(&edit->save);
	for (size_t i = 0; i < edit->count; i++)
		if (edit->items[i].stage != EDIT_DONE)
			finish_item(&edit->items[i], flow->err);
	edit->done(edit);
}

void edit_start(struct edit *edit, struct node *node, struct io_loop *loop,
		edit_done *done)
{
	edit->done = done;
	edit->group = edit->duty_group;
	flow_init(&edit->flow, node, loop, edit);
	flow_start(&edit->flow, &table, ended);
}

static void resume_caller(struct edit *edit)
{
	flow_resume_written(edit->caller, edit->items[0].outcome.err);
}

struct flow_next edit_await(struct flow *flow, struct edit *edit, unsigned next)
{
	edit->caller = flow;
	edit_start(edit, flow->node, flow->loop, resume_caller);
	return flow_wait(next);
}
