/*
 * AVAILABILITY: the busy time of several users (RFC 6638 section 5).
 *
 * Several lookups run at once, each for one attendee. One that fails gives that
 * attendee an error status, and never a partial answer.
 */
#include "base/text/letter_case.h"
#include "base/mem.h"
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/accounts/people.h"
#include "dav/properties.h"
#include "io/clock.h"
#include "node/core/cluster_clock.h"
#include "server/protocols/dav/address_owners.h"
#include "server/protocols/dav/busy_query.h"
#include "server/protocols/dav/op.h"
#include "server/protocols/dav/schedule_address.h"
#include "server/accounts/login/ldap_addresses.h"
#include "vobject/availability.h"

#define LOOKUPS 8                  /* at once, for one request */
#define ANSWERS_MAX (16ul << 20)   /* bytes; later attendees fail */
#define AVAILABILITY_MAX_MS 60000u /* likewise */

#define TRANSP "{" NS_CALDAV "}schedule-calendar-transp"

struct lookup {
	struct flow flow;
	struct availability_op *parent;
	size_t attendee;
	struct arena arena;
	struct address_owners owners;
	struct slice user; /* if its addresses are needed */
	struct ldap_addresses claimed;
	bool has_claims;
	struct buf calendars; /* struct busy_request; the last one is next */
	struct query query;
	struct vobject_query *busy;
	struct buf reply;
};

struct availability_op {
	struct dav_op op;
	struct availability_request request;
	struct address_owners owners; /* of the organizer */
	int64_t now_s;
	uint64_t deadline_ms;
	size_t started, ended;
	size_t bytes;
	struct buf failed_groups; /* uint32_t: they are not waited for again */
};

/* ---- one attendee ---- */

enum {
	FIND,
	QUERY,
	TAKE,
	TAKEN
};

/* The value is an element with any prefix. */
static bool is_transparent(struct store_txn *txn, uint64_t mailbox)
{
	struct slice value;

	if (!annotation_find(txn, mailbox, ANNOTATION_SHARED, SLICE_LIT(TRANSP),
			     &value))
		return false;
	while (value.len > 0 &&
	       !slice_has_prefix(value, SLICE_LIT("transparent")))
		value = slice_from(value, 1);
	return value.len > 0;
}

static enum err list_calendars(struct lookup *lookup, struct store_txn *txn,
			       const struct directory_user *user,
			       struct slice addresses)
{
	struct access access = dav_op_access(&lookup->parent->op, txn);
	struct busy_request request = {
		.owner_id = user->id,
		.owner = arena_slice(&lookup->arena, user->name),
		.range = lookup->parent->request.range,
		.addresses = addresses,
	};
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct buf home = { 0 };
	bool denied = false;
	struct slice zone;

	collection_add_mailbox(user->name, NAMES_CALENDAR, SLICE_NONE, &home);
	directory_mailbox_walk(&walk, txn, buf_slice(&home), buf_slice(&home));
	while (directory_mailbox_next(&walk, &mailbox)) {
		if (!directory_is_live(&mailbox) ||
		    is_transparent(txn, mailbox.id))
			continue;
		if (calendar_hides_busy_time(&access, &mailbox)) {
			denied = true;
			continue;
		}
		if (!annotation_find(txn, mailbox.id, ANNOTATION_SHARED,
				     SLICE_LIT(DAV_TIMEZONE), &zone))
			zone = SLICE_NONE;
		request.mailbox = mailbox.id;
		request.timezone = arena_slice(&lookup->arena, zone);
		lookup->query.group = mailbox.group;
		buf_add(&lookup->calendars, &request, sizeof(request));
	}
	directory_walk_end(&walk);
	buf_fini(&home);
	return denied && lookup->calendars.len == 0 ? ERR_DENIED : ERR_NONE;
}

/* A replica needs them to tell the user's answers from those of others. */
static struct slice list_addresses(struct lookup *lookup,
				   const struct schedule_scope *scope,
				   const struct directory_user *user,
				   struct slice asked)
{
	const struct slice *all;
	struct buf list = { 0 };
	size_t count;

	if (!login_settings_are_external(scope->settings))
		return SLICE_NONE;
	lookup->user = arena_slice(&lookup->arena, user->name);
	count = schedule_addresses(scope, user, lookup->claimed.list,
				   SCHEDULE_ADDRESSES_MAX, &lookup->arena,
				   &all);
	people_list_add(&list, asked);
	for (size_t i = 0; i < count; i++) {
		letter_case_fold(all[i], &list);
		buf_add_octet(&list, 0);
	}
	return arena_take(&lookup->arena, &list);
}

static enum err find_calendars(struct flow *flow, struct store_txn *txn)
{
	struct lookup *lookup = flow->owner;
	const struct availability_op *parent = lookup->parent;
	const struct schedule_scope scope = { flow->node->settings, txn,
					      parent->op.caller->user,
					      &lookup->owners };
	struct slice address;
	struct directory_user user;

	arena_clear(&lookup->arena);
	buf_clear(&lookup->calendars);
	address = itip_address(&lookup->arena,
			       parent->request.attendees[lookup->attendee]);
	if (!schedule_find_user(&scope, address, &user))
		return ERR_NOTFOUND;
	return list_calendars(lookup, txn, &user,
			      list_addresses(lookup, &scope, &user, address));
}

static bool is_late(const struct availability_op *parent)
{
	return clock_mono_ms(io_clock()) > parent->deadline_ms;
}

/* The operation has already waited for a read index of the directory. */
static struct flow_next find(struct flow *flow)
{
	struct lookup *lookup = flow->owner;
	enum err err = flow_read(flow, 0, find_calendars);

	if (is_late(lookup->parent))
		return flow_end(flow, ERR_LIMIT);
	if (!err && lookup->user.len > 0 && !lookup->has_claims) {
		lookup->has_claims = true;
		return ldap_addresses_ask(&lookup->claimed, flow, lookup->user,
					  FIND);
	}
	if (address_owners_are_open(&lookup->owners))
		return address_owners_ask(&lookup->owners, flow, FIND);
	return flow_check(flow, err, QUERY);
}

static struct busy_request *next_calendar(const struct lookup *lookup)
{
	struct busy_request *all = (void *)lookup->calendars.data;

	return &all[lookup->calendars.len / sizeof(*all) - 1];
}

static bool is_hopeless(const struct availability_op *parent, uint32_t group)
{
	const uint32_t *failed = (const void *)parent->failed_groups.data;

	for (size_t i = 0; i < parent->failed_groups.len / sizeof(group); i++)
		if (failed[i] == group)
			return true;
	return parent->bytes > ANSWERS_MAX || is_late(parent);
}

static struct flow_next query(struct flow *flow)
{
	struct lookup *lookup = flow->owner;

	buf_clear(&lookup->query.request);
	if (lookup->calendars.len == 0)
		return flow_go(flow, TAKE);
	if (is_hopeless(lookup->parent, lookup->query.group) ||
	    busy_request_encode(next_calendar(lookup), &lookup->query.request))
		return flow_end(flow, ERR_LIMIT);
	return query_await(flow, &lookup->query, TAKE);
}

static enum err take_page(struct flow *flow)
{
	struct lookup *lookup = flow->owner;
	struct unpack in = unpack_of(buf_slice(&lookup->query.answer));
	enum err err = ERR_NONE;

	if (lookup->calendars.len > 0) {
		struct slice after = unpack_bytes(&in, RESOURCE_NAME_MAX);

		next_calendar(lookup)->after =
			arena_slice(&lookup->arena, after);
		if (after.len == 0)
			lookup->calendars.len -= sizeof(struct busy_request);
		err = unpack_ok(&in)
			      ? vobject_freebusy_unpack(lookup->busy, in.rest)
			      : ERR_SYNTAX;
	}
	if (lookup->calendars.len == 0)
		availability_write(lookup->busy, &lookup->parent->request,
				   lookup->attendee, lookup->parent->now_s,
				   &lookup->reply);
	return err;
}

static struct flow_next take(struct flow *flow)
{
	const struct lookup *lookup = flow->owner;

	return flow_on_worker(flow, lookup->query.user, take_page, TAKEN);
}

static struct flow_next taken(struct flow *flow)
{
	const struct lookup *lookup = flow->owner;

	return flow_go(flow, lookup->calendars.len > 0 ? QUERY : FLOW_DONE);
}

static const struct flow_step lookup_steps[] = {
	[FIND] = { "find the calendars", find, THEN(FIND, QUERY) },
	[QUERY] = { "read busy time", query, THEN(TAKE), IF_MOVED(FIND) },
	[TAKE] = { "merge it", take, THEN(TAKEN) },
	[TAKEN] = { "go on", taken, THEN(QUERY) },
};

static const struct flow_table lookup_table =
	FLOW_TABLE("a free-busy lookup", lookup_steps);

/* ---- all of them ---- */

static const char *status_of(enum err err)
{
	if (err == ERR_NOTFOUND)
		return "3.7;Invalid calendar user";
	if (err == ERR_DENIED)
		return "3.8;No authority";
	return err ? "5.1;Service unavailable" : "2.0;Success";
}

static void start_lookups(struct availability_op *parent);

static void lookup_ended(struct flow *flow)
{
	struct lookup *lookup = flow->owner;
	struct availability_op *parent = lookup->parent;
	struct dav_op *op = &parent->op;
	struct dav_availability *answer =
		&DAV_ASK_OF(op, availability)->answers[lookup->attendee];

	answer->recipient = parent->request.attendees[lookup->attendee];
	answer->status = status_of(flow->err);
	if (!flow->err)
		answer->data =
			arena_slice(op->arena, buf_slice(&lookup->reply));
	else if (lookup->query.err == ERR_UNAVAILABLE)
		buf_add(&parent->failed_groups, &lookup->query.group,
			sizeof(uint32_t));
	parent->bytes += answer->data.len;
	vobject_query_free(&lookup->busy);
	address_owners_fini(&lookup->owners);
	ldap_addresses_fini(&lookup->claimed);
	arena_fini(&lookup->arena);
	buf_fini(&lookup->calendars);
	query_fini(&lookup->query);
	buf_fini(&lookup->reply);
	mem_free(lookup);
	if (++parent->ended < parent->request.count)
		start_lookups(parent);
	else
		flow_resume(&op->flow, ERR_NONE);
}

static void start_lookups(struct availability_op *parent)
{
	const struct dav_caller *caller = parent->op.caller;

	while (parent->started < parent->request.count &&
	       parent->started - parent->ended < LOOKUPS) {
		struct lookup *lookup = mem_zalloc(1, sizeof(*lookup));

		lookup->parent = parent;
		lookup->attendee = parent->started++;
		lookup->busy = vobject_query_new(SLICE_NONE);
		lookup->query.handler = &dav_busy_query;
		lookup->query.user = caller->user_id;
		flow_init(&lookup->flow, caller->node, caller->loop, lookup);
		flow_start(&lookup->flow, &lookup_table, lookup_ended);
	}
}

enum {
	READ,
	CHECK,
	LOOK_UP
};

static enum err refuse(struct dav_op *op, const char *precondition,
		       const char *why)
{
	op->ask->precondition = precondition;
	return dav_op_refuse(op, ERR_INVALID, DAV_REFUSED_SCHEDULING, why);
}

static enum err check_organizer(struct flow *flow, struct store_txn *txn)
{
	struct availability_op *parent = flow->owner;
	struct dav_op *op = &parent->op;
	struct schedule_scope scope = { op->node->settings, txn,
					op->found.owner, &parent->owners };
	struct slice address =
		itip_address(op->arena, parent->request.organizer);

	if (schedule_look_up(&scope, address).user == op->found.owner_id ||
	    address_owners_are_open(&parent->owners))
		return ERR_NONE;
	return refuse(op, "valid-organizer",
		      "ORGANIZER is not an address of this outbox's owner.");
}

static enum err parse(struct flow *flow)
{
	struct availability_op *parent = flow->owner;
	struct dav_op *op = &parent->op;
	struct calendar_call call = { .request.op = CALENDAR_AVAILABILITY,
				      .arena = op->arena };
	struct calendar_item item = {
		.text = DAV_ASK_OF(op, availability)->data
	};
	const struct vobject_problem *problem = &item.result.problem;
	enum err err = calendar_run(&call, &item);

	if (err == ERR_INVALID)
		return refuse(op, problem->precondition,
			      arena_printf(op->arena, "Line %u: %s",
					   problem->line, problem->text));
	if (err)
		return dav_op_refuse(op, err, DAV_REFUSED_NONE,
				     CALENDAR_FAILED);
	parent->request = *item.result.availability;
	return ERR_NONE;
}

static struct flow_next read_request(struct flow *flow)
{
	return dav_op_on_worker(flow->owner, parse, CHECK);
}

static struct flow_next check(struct flow *flow)
{
	struct availability_op *parent = flow->owner;
	enum err err = flow_read(flow, 0, check_organizer);

	if (!err && address_owners_are_open(&parent->owners))
		return address_owners_ask(&parent->owners, flow, CHECK);
	return flow_check(flow, err, LOOK_UP);
}

static struct flow_next look_up(struct flow *flow)
{
	struct availability_op *parent = flow->owner;
	struct dav_ask_availability *ask =
		DAV_ASK_OF(&parent->op, availability);

	ask->count = parent->request.count;
	ask->answers = arena_zalloc(parent->op.arena, ask->count,
				    sizeof(*ask->answers));
	parent->now_s = (int64_t)(node_time_ms(flow->node) / 1000);
	parent->deadline_ms = clock_mono_ms(io_clock()) + AVAILABILITY_MAX_MS;
	start_lookups(parent);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step steps[] = {
	[READ] = { "read the request", read_request, THEN(CHECK) },
	[CHECK] = { "check the organizer", check, THEN(CHECK, LOOK_UP) },
	[LOOK_UP] = { "look up the attendees", look_up, THEN_END, WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("a free-busy request", steps);

/* The ACL of the home set lists the delegates, who may use the outbox. */
static enum err check_outbox(struct dav_op *op, struct store_txn *txn)
{
	struct directory_mailbox home;
	struct permit permit = { 0 };

	if (directory_mailbox_find(txn, op->found.name, &home))
		permit = permit_as_delegate(txn, &op->actor, &home);
	return op->found.is_own || permit_allows(&permit, ACTION_WRITE)
		       ? ERR_NONE
		       : ERR_NOTFOUND;
}

static void fini(struct dav_op *op)
{
	struct availability_op *parent = (struct availability_op *)op;

	if (address_owners_are_open(&parent->owners))
		op->ask->why = ADDRESS_SOURCE_DOWN;
	address_owners_fini(&parent->owners);
	buf_fini(&parent->failed_groups);
}

const struct dav_op_kind dav_op_availability = {
	.size = sizeof(struct availability_op),
	.look = check_outbox,
	.table = &table,
	.fini = fini,
};
