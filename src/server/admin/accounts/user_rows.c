/*
 * A listing of user_rows.h selects a batch of users, reads their usage, and
 * then makes their items a page at a time.
 */
#include "server/admin/accounts/user_rows.h"

#include <string.h>

#include "base/mem.h"
#include "base/text/letter_case.h"
#include "cluster/access/domain_users.h"
#include "cluster/directory/accounts/profile.h"
#include "node/core/usage_read.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/admin_list.h"
#include "server/admin/group_probe.h"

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
	uint64_t id;
	const struct request *request; /* NULL: there is nothing to read */
	size_t slot;                   /* in that request */
};

struct listing {
	struct user_rows type;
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

static void add_row(struct listing *listing, const struct directory_user *user)
{
	size_t count = listing->count;
	struct request *request;
	struct row *row;

	if ((count & (count - 1)) == 0) /* 0, or a power of two */
		listing->rows = mem_realloc(
			listing->rows, (2 * count + 1) * sizeof(struct row));
	row = &listing->rows[listing->count++];
	*row = (struct row){ .name = arena_slice(&listing->arena, user->name),
			     .id = user->id };
	if (!listing->type.has_usage || user->mailboxes == 0)
		return;
	row->request = request = request_for(listing, user->group);
	row->slot = request->read.count;
	request->roots[request->read.count++] = user->id;
}

static bool matches(struct store_txn *txn, const struct directory_user *user,
		    struct slice search)
{
	struct profile profile;

	return letter_case_contains(user->name, search) ||
	       (profile_find(txn, user->id, &profile) &&
		letter_case_contains(profile.full_name, search));
}

static enum err read_users(struct flow *flow, struct store_txn *txn)
{
	const struct admin_call *call = flow->owner;
	struct listing *listing = call->state;
	struct slice search = admin_text_or_none(call, "search");
	size_t enough = listing->type.drops_items
				? SIZE_MAX
				: admin_list_limit(call) - listing->listed;
	struct slice name = admin_name(call);
	struct domain_users walk;
	struct directory_user user;
	size_t visited = 0;
	bool is_full = false;

	if (name.data) {
		if (directory_user_find(txn, name, &user))
			add_row(listing, &user);
		return ERR_NONE;
	}
	domain_users_begin(&walk, txn, admin_text_or_none(call, "domain"),
			   buf_slice(&listing->after));
	while (!is_full && domain_users_next(&walk, &name)) {
		if (admin_list_selects(call, name) &&
		    domain_users_at(&walk, name, &user) &&
		    matches(txn, &user, search) &&
		    listing->type.selects(call, txn, &user))
			add_row(listing, &user);
		is_full = ++visited == BATCH_USERS_MAX ||
			  listing->count == enough;
	}
	buf_clear(&listing->after);
	if (is_full)
		buf_add_slice(&listing->after, name);
	domain_users_end(&walk);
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

static const struct mailgroup_usage *usage_of(const struct row *row)
{
	static const struct mailgroup_usage nothing;
	const struct request *request = row->request;

	if (!request)
		return &nothing;
	/* A stale replica has no mail of a user who has moved here. */
	if (request->read.err ||
	    (request->read.stale && request->usages[row->slot].messages == 0))
		return NULL;
	return &request->usages[row->slot];
}

static enum err format_rows(struct flow *flow, struct store_txn *txn)
{
	struct listing *listing = admin_state(flow);
	const struct user_rows *type = &listing->type;

	for (unsigned i = 0;
	     i < ADMIN_PAGE_ROWS && listing->formatted < listing->count; i++) {
		const struct row *row = &listing->rows[listing->formatted++];
		struct user_row found = {
			.usage = type->has_usage ? usage_of(row) : NULL,
			.least = type->least,
		};
		json_t *item;

		if (!directory_user_find(txn, row->name, &found.user) ||
		    found.user.id != row->id)
			continue;
		listing->unknown += type->has_usage && !found.usage;
		item = type->item(flow->owner, txn, &found);
		if (!item)
			continue;
		listing->listed++;
		field_append(listing->users, item);
	}
	return ERR_NONE;
}

static struct flow_next format_page(struct flow *flow)
{
	return flow_read_on_pool(flow, 0, format_rows, SEND);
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

static const struct flow_step steps[] = {
	[COLLECT] = { "read a batch of users", collect, THEN(PROBE) },
	[PROBE] = { "probe their groups", probe, THEN(READ) },
	[READ] = { "read their usage", read_usage, THEN(READ, FORMAT) },
	[FORMAT] = { "format a page", format_page, THEN(SEND) },
	[SEND] = { "send it", send_page, THEN(COLLECT, FORMAT), WAITS_LONG },
};

static void finish(struct admin_call *call)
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
		admin_ok(call,
			 FIELDS("users", json_incref(listing->users), "unknown",
				listing->type.has_usage
					? json_integer(listing->unknown)
					: NULL,
				"warning", listing->unknown ? warning : NULL));
}

static void begin(struct admin_call *call)
{
	admin_start(call, steps, ARRAY_LEN(steps), finish);
}

void user_rows_list(struct admin_call *call, const struct user_rows *rows)
{
	struct listing *listing =
		admin_new_state(call, sizeof(*listing), listing_fini);

	listing->type = *rows;
	listing->users = admin_keep(call, json_array());
	buf_add_slice(&listing->after, admin_list_after(call));
	if (admin_given(call, "name"))
		admin_user_name_find(call, begin);
	else
		admin_read_index(call, begin);
}
