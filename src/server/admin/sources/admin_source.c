/*
 * source users and source reconcile.
 */
#include "cluster/directory/accounts/people.h"
#include "server/accounts/login/login_owner.h"
#include "server/admin/admin_list.h"
#include "server/sources/follower.h"
#include "server/sources/source_pass.h"
#include "server/sources/standings.h"
#include "server/core/conn/server.h"

/* ---- users ---- */

struct users {
	struct source_listing listing;
	struct slice rest;
	struct slice_set sent;
	json_t *items;
};

enum {
	LIST,
	LISTED,
	SEND
};

static struct flow_next list(struct flow *flow)
{
	struct users *users = admin_state(flow);

	return source_listing_await(&users->listing, flow, LISTED);
}

static struct flow_next listed(struct flow *flow)
{
	struct users *users = admin_state(flow);

	if (flow->err)
		return admin_refuse(flow, flow->err,
				    "the users cannot be listed: %s",
				    buf_cstr(&users->listing.why));
	users->rest = buf_slice(&users->listing.names);
	return flow_go(flow, SEND);
}

static struct flow_next send_page(struct flow *flow)
{
	struct users *users = admin_state(flow);
	struct slice name;

	for (unsigned i = 0;
	     i < ADMIN_PAGE_ROWS && people_list_next(&users->rest, &name); i++)
		if (slice_set_add(&users->sent, name))
			field_append(users->items, FIELDS("name", name));
	return users->rest.len > 0
		       ? admin_send_items(flow, "users", users->items, SEND)
		       : flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[LIST] = { "ask the account sources", list, THEN(LISTED), WAITS_LONG },
	[LISTED] = { "take their answer", listed, THEN(SEND), TAKES_ERRORS },
	[SEND] = { "send a page", send_page, THEN(SEND), WAITS_LONG },
};

static void users_fini(struct admin_call *call)
{
	struct users *users = call->state;

	source_listing_fini(&users->listing);
	slice_set_fini(&users->sent);
}

static void users_sent(struct admin_call *call)
{
	const struct users *users = call->state;

	if (call->flow.err)
		admin_list_fail(call);
	else
		admin_ok(call, FIELDS("users", json_incref(users->items)));
}

void admin_source_users(struct admin_call *call)
{
	const char *obstacle = source_listing_obstacle(call->node->settings);
	struct users *users = admin_new_state(call, sizeof(*users), users_fini);

	users->items = admin_keep(call, json_array());
	if (obstacle)
		admin_fail(call, ERR_CANNOT, "%s", obstacle);
	else
		admin_start(call, steps, ARRAY_LEN(steps), users_sent);
}

/* ---- reconcile ---- */

struct run {
	struct source_pass pass;
	struct admin_call *call;
	json_t *standings;
};

static void run_fini(struct admin_call *call)
{
	struct run *run = call->state;

	source_pass_fini(&run->pass);
	json_decref(run->standings);
}

static void run_stop(struct admin_call *call)
{
	((struct run *)call->state)->pass.is_stopped = true;
}

static void progress(struct source_pass *pass, const char *step, uint64_t done,
		     uint64_t of)
{
	struct admin_call *call = container_of(pass, struct run, pass)->call;

	pass->is_stopped |= admin_is_gone(call);
	admin_progress_step(call, slice_str(step), done, of);
}

static void count(struct admin_call *call)
{
	((struct run *)call->state)->standings = standings_json(call->node);
}

static void report(struct admin_call *call)
{
	const struct run *run = call->state;
	const struct source_pass *pass = &run->pass;
	json_t *result = FIELDS("accounts", pass->accounts, "renamed",
				pass->renamed, "retired", pass->retired);

	json_object_update(result, run->standings);
	admin_ok(call, result);
}

static void passed(struct source_pass *pass)
{
	struct admin_call *call = container_of(pass, struct run, pass)->call;

	follower_note_pass(call->node, pass);
	if (pass->why.len > 0)
		admin_fail(call, pass->is_suspect ? ERR_LIMIT : ERR_UNAVAILABLE,
			   "the comparison is incomplete: %s",
			   buf_cstr(&pass->why));
	else
		admin_on_pool(call, count, report);
}

void admin_source_reconcile(struct admin_call *call)
{
	struct run *run = admin_new_state(call, sizeof(*run), run_fini);

	if (!login_owner_can_be_asked(call->node->settings)) {
		admin_fail(call, ERR_CANNOT,
			   "this node has no account source that finds users");
		return;
	}
	run->call = call;
	run->pass.accepts = admin_is(call, "accept", "yes");
	run->pass.progress = progress;
	run->pass.done = passed;
	call->stop = run_stop;
	source_pass_start(&run->pass, call->node);
}
