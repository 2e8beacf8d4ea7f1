/*
 * quota list, quota default, and the quota options of `user add` and `user
 * set`. These work on any node, with or without mail (usage_read.h).
 */
#include "server/admin/accounts/admin_quota.h"

#include <string.h>

#include "base/mem.h"
#include "base/text/units.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/accounts/quota.h"
#include "node/core/usage_read.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/admin_list.h"
#include "server/admin/group_probe.h"

#define OVER_PERCENT_MAX 1000

/* ---- options ---- */

bool admin_quota_is_given(const struct admin_call *call)
{
	return admin_given(call, "quota") ||
	       admin_given(call, "quota-messages");
}

static bool bad_limit(struct admin_call *call, const char *key, enum err err,
		      const char *wanted)
{
	return admin_fail(
		call, ERR_INVALID,
		"the quota \"%.*s\" is %s; give %s, \"none\" or \"default\"",
		SLICE_FMT(admin_text_or_none(call, key)),
		err == ERR_LIMIT ? "too large" : "not valid", wanted);
}

bool admin_quota_options(struct admin_call *call, uint64_t *bytes,
			 uint64_t *messages)
{
	struct slice size = admin_text_or_none(call, "quota");
	struct slice count = admin_text_or_none(call, "quota-messages");
	uint64_t number;
	enum err err;

	if (!admin_quota_is_given(call))
		return true;
	/* Cyrus counts in KiB, so a bare number would be a thousand times off.
	 */
	if (slice_to_u64(size, UINT64_MAX, &number) && number > 0)
		return bad_limit(call, "quota", ERR_SYNTAX,
				 "a size with a unit, such as 500M or 5G");
	err = size.data ? quota_parse_bytes(size, bytes) : ERR_NONE;
	if (err)
		return bad_limit(call, "quota", err,
				 "a size such as 500M or 1.5G");
	err = count.data ? quota_parse_messages(count, messages) : ERR_NONE;
	if (err)
		return bad_limit(call, "quota-messages", err,
				 "a number of messages");
	return true;
}

/* ---- one user's share of the limits ---- */

static uint64_t percent_of(uint64_t used, uint64_t limit)
{
	if (limit == QUOTA_UNLIMITED)
		return 0;
	if (limit == 0)
		return 100;
	return used > UINT64_MAX / 100 ? used / limit * 100
				       : used * 100 / limit;
}

/* Of the limit that is nearer; rounded down. */
static uint64_t percent_used(struct mailgroup_usage usage,
			     struct quota_limits limits)
{
	uint64_t bytes = percent_of(usage.octets, limits.bytes);
	uint64_t messages = percent_of(usage.messages, limits.messages);

	return bytes > messages ? bytes : messages;
}

static json_t *limit_json(uint64_t limit)
{
	return limit == QUOTA_UNLIMITED ? json_null()
					: json_integer((json_int_t)limit);
}

/* ---- user set: FIND -> USER_SET -> the usage, for a warning ---- */

struct setting {
	admin_step *next;
	struct quota_limits limits;
	struct mailgroup_usage usage;
	struct usage_read read;
};

static void set_usage_known(struct usage_read *read)
{
	struct admin_call *call = read->owner;
	const struct setting *setting = call->state;
	uint64_t messages = setting->usage.messages;
	struct buf *size = admin_buf(call);

	units_format_size(setting->usage.octets, size);
	if (!read->err && percent_used(setting->usage, setting->limits) >= 100)
		admin_warn(call,
			   "the user already has %s in %llu message%s, so new "
			   "mail is refused from now on; nothing is deleted",
			   buf_cstr(size), (unsigned long long)messages,
			   messages == 1 ? "" : "s");
	setting->next(call);
}

void admin_read_usage(struct admin_call *call, struct usage_read *read,
		      struct mailgroup_usage *usage_r,
		      void (*done)(struct usage_read *read))
{
	*read = (struct usage_read){
		.node = call->node,
		.home = io_loop_executor(call->node->main),
		.owner = call,
		.group = call->user.group,
		.roots = &call->user.id,
		.usages = usage_r,
		.count = 1,
	};
	if (admin_read_end(call))
		usage_read_start(read, done);
}

static void set_applied(struct admin_call *call)
{
	struct setting *setting = call->state;

	admin_read_usage(call, &setting->read, &setting->usage,
			 set_usage_known);
}

static void set_found(struct admin_call *call)
{
	struct setting *setting = call->state;
	struct directory_user *user = &call->user;
	struct directory_user_set command = {
		.name = user->name,
		.fields = DIRECTORY_USER_QUOTA,
	};

	if (!admin_quota_options(call, &user->quota_octets,
				 &user->quota_messages))
		return;
	setting->limits = quota_of_user(call->txn, user);
	command.quota_octets = user->quota_octets;
	command.quota_messages = user->quota_messages;
	ADMIN_PROPOSE(call, USER_SET, user_set, &command, "user set",
		      set_applied);
}

void admin_quota_set(struct admin_call *call, admin_step *next)
{
	struct setting *setting = admin_new_state(call, sizeof(*setting), NULL);

	setting->next = next;
	admin_user_name_find(call, set_found);
}

/* ---- quota default: a SETTING_PUT for each limit given -> the answer ---- */

static void default_reply(struct admin_call *call)
{
	struct quota_limits limits = quota_defaults(call->txn);

	admin_ok(call, FIELDS("limit_bytes", limit_json(limits.bytes),
			      "limit_messages", limit_json(limits.messages)));
}

static void default_show(struct admin_call *call)
{
	admin_read(call, default_reply);
}

static void default_put(struct admin_call *call, const char *name,
			uint64_t stored, admin_step *next)
{
	struct buf *value = admin_buf(call);

	if (stored != QUOTA_DEFAULT && stored != QUOTA_UNLIMITED)
		buf_add_u64(value, stored);
	admin_put_setting(call, name, buf_slice(value), "quota default", next);
}

static void default_put_messages(struct admin_call *call)
{
	uint64_t bytes = QUOTA_DEFAULT;
	uint64_t messages = QUOTA_DEFAULT;

	if (!admin_given(call, "quota-messages"))
		admin_read_index(call, default_show);
	else if (admin_quota_options(call, &bytes, &messages))
		default_put(call, QUOTA_SETTING_MESSAGES, messages,
			    default_show);
}

void admin_quota_default(struct admin_call *call)
{
	uint64_t bytes = QUOTA_DEFAULT;
	uint64_t messages = QUOTA_DEFAULT;

	if (!admin_given(call, "quota"))
		default_put_messages(call);
	else if (admin_quota_options(call, &bytes, &messages))
		default_put(call, QUOTA_SETTING_BYTES, bytes,
			    default_put_messages);
}

/* ---- quota list ---- */

/* Users in memory at once. Many, so that each request to a group has many. */
#define BATCH_USERS_MAX 16384

/* Requests that share a round trip. Their lookups share a turn of the loop. */
#define READS_AT_ONCE 12

enum {
	COLLECT,
	PROBE,
	READ,
	FORMAT,
	SEND
};

/* Reads the usage of some users of one group. */
struct request {
	struct request *next;
	uint64_t roots[MAILGROUP_USAGE_ROOTS_MAX];
	struct mailgroup_usage usages[MAILGROUP_USAGE_ROOTS_MAX];
	struct usage_read read;
};

struct row {
	struct slice name;
	const struct request *request;
	size_t slot; /* in that request */
	struct quota_limits limits;
	bool by_default; /* the limit on bytes is not the user's own */
	bool known;      /* the usage could be read */
	struct mailgroup_usage usage;
};

struct listing {
	uint64_t over_percent;
	struct arena arena;
	struct row *rows;
	size_t count;
	struct buf after; /* the batch's last user; empty: no batch follows */
	struct request *unsent;
	unsigned pending; /* requests under way */
	size_t formatted;
	size_t listed; /* in all batches */
	struct group_probe probe;
	struct request *latest[DIRECTORY_GROUPS_MAX + 1]; /* of each group */
	json_t *users;
	json_int_t unknown;
};

static void listing_fini(struct admin_call *call)
{
	struct listing *listing = call->state;

	arena_fini(&listing->arena);
	buf_fini(&listing->after);
	group_probe_fini(&listing->probe);
	mem_free(listing->rows);
}

static struct request *request_for(struct listing *listing, uint32_t group)
{
	struct request **latest =
		&listing->latest[group % ARRAY_LEN(listing->latest)];
	struct request *request = *latest;

	if (request && request->read.group == group &&
	    request->read.count < MAILGROUP_USAGE_ROOTS_MAX)
		return request;
	request = arena_alloc(&listing->arena, sizeof(*request));
	request->read = (struct usage_read){ .group = group,
					     .roots = request->roots,
					     .usages = request->usages };
	request->next = listing->unsent;
	listing->unsent = *latest = request;
	return request;
}

static void add_row(struct listing *listing, const struct directory_user *user,
		    struct quota_limits defaults)
{
	struct request *request = request_for(listing, user->group);
	size_t count = listing->count;

	if ((count & (count - 1)) == 0) /* 0, or a power of two */
		listing->rows = mem_realloc(
			listing->rows, (2 * count + 1) * sizeof(struct row));
	listing->rows[listing->count++] = (struct row){
		.name = arena_slice(&listing->arena, user->name),
		.request = request,
		.slot = request->read.count,
		.limits = quota_or_defaults(user, defaults),
		.by_default = user->quota_octets == QUOTA_DEFAULT,
	};
	request->roots[request->read.count++] = user->id;
}

/* Users without mailboxes here have no quota to show. */
static enum err read_users(struct flow *flow, struct store_txn *txn)
{
	struct listing *listing = admin_state(flow);
	struct admin_filter filter = admin_list_filter(flow->owner);
	struct quota_limits defaults = quota_defaults(txn);
	size_t enough = listing->over_percent == 0
				? admin_list_limit(flow->owner)
				: SIZE_MAX;
	struct slice name = admin_name(flow->owner);
	struct directory_walk walk;
	struct directory_user user;
	size_t visited = 0;
	bool is_full = false;

	if (name.data) {
		if (directory_user_find(txn, name, &user))
			add_row(listing, &user, defaults);
		return ERR_NONE;
	}
	directory_user_walk(&walk, txn, buf_slice(&listing->after));
	while (!is_full && directory_user_next_name(&walk, &name)) {
		if (admin_filter_passes(&filter, name) &&
		    directory_user_at(&walk, &user) && user.mailboxes > 0)
			add_row(listing, &user, defaults);
		is_full = ++visited == BATCH_USERS_MAX ||
			  listing->count == enough;
	}
	buf_clear(&listing->after);
	if (is_full)
		buf_add_slice(&listing->after, name);
	directory_walk_end(&walk);
	return ERR_NONE;
}

static enum err collect_users(struct flow *flow)
{
	struct listing *listing = admin_state(flow);

	arena_fini(&listing->arena);
	listing->arena = (struct arena){ 0 };
	listing->count = 0;
	listing->formatted = 0;
	memset(listing->latest, 0, sizeof(listing->latest));
	return flow_read(flow, 0, read_users);
}

static struct flow_next collect(struct flow *flow)
{
	return flow_on_pool(flow, collect_users, PROBE);
}

static struct flow_next probe(struct flow *flow)
{
	struct listing *listing = admin_state(flow);

	for (struct request *it = listing->unsent; listing->count > 1 && it;
	     it = it->next)
		group_probe_ask(flow, &listing->probe, it->read.group);
	return group_probe_await(flow, &listing->probe, READ);
}

static void usage_arrived(struct usage_read *read)
{
	struct flow *flow = read->owner;
	struct listing *listing = admin_state(flow);

	if (read->err)
		id_set_add(&listing->probe.unavailable, read->group);
	if (--listing->pending == 0)
		flow_resume(flow, ERR_NONE);
}

static struct flow_next read_usage(struct flow *flow)
{
	struct listing *listing = admin_state(flow);

	if (flow->node->stopping)
		return flow_end(flow, ERR_UNAVAILABLE);
	if (!listing->unsent)
		return flow_go(flow, FORMAT);
	while (listing->unsent && listing->pending < READS_AT_ONCE) {
		struct usage_read *read = &listing->unsent->read;

		listing->unsent = listing->unsent->next;
		listing->pending++;
		read->node = flow->node;
		read->home = flow->home;
		read->owner = flow;
		read->stale =
			id_set_has(&listing->probe.unavailable, read->group);
		usage_read_start(read, usage_arrived);
	}
	return flow_wait(READ);
}

static json_t *known_json(const struct row *row, uint64_t value)
{
	return row->known ? json_integer((json_int_t)value) : json_null();
}

static json_t *row_json(const struct row *row, uint64_t percent)
{
	bool limited = row->limits.bytes != QUOTA_UNLIMITED ||
		       row->limits.messages != QUOTA_UNLIMITED;

	return FIELDS(
		"name", row->name, "bytes", known_json(row, row->usage.octets),
		"messages", known_json(row, row->usage.messages), "limit_bytes",
		limit_json(row->limits.bytes), "limit_messages",
		limit_json(row->limits.messages), "default", row->by_default,
		"percent", limited ? known_json(row, percent) : json_null());
}

json_t *admin_quota_row(struct slice name, struct quota_limits limits,
			const struct mailgroup_usage *usage)
{
	struct row row = { .name = name,
			   .limits = limits,
			   .known = usage != NULL };

	if (usage)
		row.usage = *usage;
	return row_json(&row, percent_used(row.usage, limits));
}

/* --over keeps users whose usage is unknown. */
static enum err format_rows(struct flow *flow)
{
	struct listing *listing = admin_state(flow);
	size_t enough = listing->listed + ADMIN_PAGE_ROWS;

	while (listing->listed < enough &&
	       listing->formatted < listing->count) {
		struct row *row = &listing->rows[listing->formatted++];
		uint64_t percent;

		/* A stale replica has no mail of a user who has moved here. */
		row->known = row->request->read.err == ERR_NONE &&
			     (!row->request->read.stale ||
			      row->request->usages[row->slot].messages > 0);
		if (row->known)
			row->usage = row->request->usages[row->slot];
		percent = percent_used(row->usage, row->limits);
		listing->unknown += !row->known;
		if (row->known && percent < listing->over_percent)
			continue;
		listing->listed++;
		field_append(listing->users, row_json(row, percent));
	}
	return ERR_NONE;
}

static struct flow_next format_page(struct flow *flow)
{
	return flow_on_pool(flow, format_rows, SEND);
}

static struct flow_next send_page(struct flow *flow)
{
	struct listing *listing = admin_state(flow);
	bool ends_batch = listing->formatted == listing->count;

	if ((ends_batch && listing->after.len == 0) ||
	    listing->listed >= admin_list_limit(flow->owner))
		return flow_end(flow, ERR_NONE);
	return admin_send_items(flow, "users", listing->users,
				ends_batch ? COLLECT : FORMAT);
}

static const struct flow_step list_steps[] = {
	[COLLECT] = { "read a batch of users", collect, THEN(PROBE) },
	[PROBE] = { "probe their groups", probe, THEN(READ) },
	[READ] = { "read their usage", read_usage, THEN(READ, FORMAT) },
	[FORMAT] = { "format a page", format_page, THEN(SEND) },
	[SEND] = { "send it", send_page, THEN(COLLECT, FORMAT), WAITS_LONG },
};

static void list_finish(struct admin_call *call)
{
	static const char warning[] =
		"the usage of some users is unknown, because their mail group "
		"is unavailable; see `murderctl status`";
	const struct listing *listing = call->state;

	admin_shortfall(call, "incomplete", (uint64_t)listing->unknown,
			"the list lacks the usage of some users");
	if (call->flow.err)
		admin_list_fail(call);
	else
		admin_ok(call, FIELDS("users", json_incref(listing->users),
				      "unknown", listing->unknown, "warning",
				      listing->unknown ? warning : NULL));
}

static void list_users(struct admin_call *call)
{
	admin_start(call, list_steps, ARRAY_LEN(list_steps), list_finish);
}

void admin_quota_list(struct admin_call *call)
{
	struct listing *listing =
		admin_new_state(call, sizeof(*listing), listing_fini);
	struct slice over = admin_text_or_none(call, "over");

	listing->users = admin_keep(call, json_array());
	buf_add_slice(&listing->after, admin_list_after(call));
	if (slice_has_suffix(over, SLICE_LIT("%")))
		over = slice_first(over, over.len - 1);
	if (admin_given(call, "over") &&
	    !slice_to_u64(over, OVER_PERCENT_MAX, &listing->over_percent))
		admin_fail(call, ERR_INVALID,
			   "--over takes a percentage from 0 to %d, such as 90",
			   OVER_PERCENT_MAX);
	else if (admin_given(call, "name"))
		admin_user_name_find(call, list_users);
	else
		admin_read_index(call, list_users);
}
