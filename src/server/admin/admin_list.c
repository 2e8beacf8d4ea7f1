/*
 * Listings (admin_list.h). No transaction is open while a page waits for the
 * caller.
 */
#include "server/admin/admin_list.h"

#include "base/text/letter_case.h"

bool admin_put_items(struct admin_call *call, const char *key, json_t *items)
{
	bool is_ready;

	if (!call->sink->items || json_array_size(items) == 0)
		return true;
	is_ready = call->sink->items(call->sink, key, items);
	json_array_clear(items);
	return is_ready;
}

struct flow_next admin_send_items(struct flow *flow, const char *key,
				  json_t *items, unsigned next)
{
	struct admin_call *call = flow->owner;

	if (admin_is_gone(call))
		return flow_end(flow, ERR_CLOSED);
	if (call->node->stopping)
		return flow_end(flow, ERR_UNAVAILABLE);
	if (admin_put_items(call, key, items))
		return flow_go(flow, next);
	return admin_await_event(flow, next);
}

void admin_output_taken(struct admin_call *call)
{
	admin_wake(call, ERR_NONE);
}

void admin_list_fail(struct admin_call *call)
{
	admin_fail(
		call, call->flow.err, "%s",
		call->node->stopping
			? "this node is stopping"
			: "cannot read the directory; see `murderctl status`");
}

struct slice admin_list_after(const struct admin_call *call)
{
	return slice_first(admin_text_or_none(call, "after"), NAMES_USER_MAX);
}

size_t admin_list_limit(const struct admin_call *call)
{
	json_int_t limit =
		json_integer_value(json_object_get(call->args, "limit"));

	return limit > 0 ? (size_t)limit : SIZE_MAX;
}

static bool is_in_domain(struct slice name, struct slice wanted)
{
	struct slice domain;

	if (wanted.len == 0)
		return true;
	names_split_user(name, &name, &domain);
	return letter_case_eq(domain, wanted);
}

bool admin_list_selects(const struct admin_call *call, struct slice name)
{
	return is_in_domain(name, admin_text_or_none(call, "domain"));
}

bool admin_list_matches(const struct admin_call *call, struct slice text)
{
	return letter_case_contains(text, admin_text_or_none(call, "search"));
}

struct slice admin_within(const struct admin_call *call)
{
	return call->caller.actor.domain;
}

bool admin_is_within(const struct admin_call *call, struct slice name)
{
	return is_in_domain(name, admin_within(call));
}

/* ---- listings of the directory ---- */

struct listing {
	const char *key;
	admin_list_walk *walk;
	struct admin_page page;
	struct buf after;
	size_t count; /* of the items so far */
};

enum {
	READ,
	SEND
};

void admin_page_visit(struct admin_page *page, struct slice key, size_t bytes)
{
	page->rows += 1 + bytes / ADMIN_PAGE_ROW_BYTES;
	if (page->rows < ADMIN_PAGE_ROWS)
		return;
	page->is_full = true;
	buf_set(&page->last, key);
}

void admin_page_skip(struct admin_page *page, struct slice key)
{
	if (++page->skipped % ADMIN_PAGE_ROW_SKIPS == 0)
		admin_page_visit(page, key, 0);
}

static enum err walk_rows(struct admin_call *call, struct store_txn *txn)
{
	struct listing *listing = call->state;
	size_t unsent = json_array_size(listing->page.items);

	listing->walk(call, txn, &listing->page);
	listing->count += json_array_size(listing->page.items) - unsent;
	return ERR_NONE;
}

static enum err walk_page(struct flow *flow)
{
	return admin_run_reader(flow->owner, walk_rows);
}

static struct flow_next read_page(struct flow *flow)
{
	return flow_on_pool(flow, walk_page, SEND);
}

static struct flow_next send_page(struct flow *flow)
{
	struct listing *listing = admin_state(flow);
	struct admin_page *page = &listing->page;

	if (flow->err)
		return admin_refuse(flow, flow->err,
				    "cannot read the directory: %s",
				    err_text(flow->err));
	if (!page->is_full || listing->count >= admin_list_limit(flow->owner))
		return flow_end(flow, ERR_NONE);
	buf_set(&listing->after, buf_slice(&page->last));
	page->after = buf_slice(&listing->after);
	page->is_full = false;
	page->rows = 0;
	return admin_send_items(flow, listing->key, page->items, READ);
}

static const struct flow_step steps[] = {
	[READ] = { "read a page", read_page, THEN(SEND) },
	[SEND] = { "send it", send_page, THEN(READ), TAKES_ERRORS, WAITS_LONG },
};

static void finish(struct admin_call *call)
{
	const struct listing *listing = call->state;

	if (call->flow.err)
		admin_list_fail(call);
	else
		admin_ok(call, FIELDS(listing->key,
				      json_incref(listing->page.items)));
}

static void begin(struct admin_call *call)
{
	admin_start(call, steps, ARRAY_LEN(steps), finish);
}

static void listing_fini(struct admin_call *call)
{
	struct listing *listing = call->state;

	buf_fini(&listing->page.last);
	buf_fini(&listing->after);
}

void admin_list(struct admin_call *call, const char *key, admin_list_walk *walk)
{
	struct listing *listing =
		admin_new_state(call, sizeof(*listing), listing_fini);

	listing->key = key;
	listing->walk = walk;
	listing->page.items = admin_keep(call, json_array());
	listing->page.after = admin_list_after(call);
	admin_read_index(call, begin);
}
