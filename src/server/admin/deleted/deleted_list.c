/*
 * mailbox deleted: the directory's PURGE intents, with sizes from their mail
 * groups. An item whose group cannot be read is listed without sizes.
 */
#include <stdlib.h>

#include "cluster/directory/xref.h"
#include "node/core/cluster_clock.h"
#include "node/flow/flow_directory.h"
#include "server/admin/accounts/admin_hold.h"
#include "server/admin/admin_list.h"
#include "server/admin/admin_mail.h"
#include "server/admin/deleted/admin_query.h"
#include "server/admin/deleted/deleted_owner.h"
#include "server/admin/group_probe.h"
#include "server/admin/mailboxes/admin_folder.h"

/* A page ends at either limit. It costs a request to each of its groups. */
#define PAGE_INTENTS_MAX 2000
#define PAGE_PARTS_MAX 50000

/* One of the mailboxes of an item. */
struct part {
	json_t *item;
	uint64_t mailbox;
	uint32_t group;
};

struct listing {
	json_t *unsent;
	size_t listed;    /* in all pages */
	json_t *items;    /* of this page */
	uint64_t after;   /* the last intent of the page before */
	uint64_t last;    /* of this page; 0: no page follows */
	struct buf parts; /* struct part, sorted by group */
	size_t at;        /* the first one of the request */
	size_t count;     /* of the request */
	struct admin_mail mail;
	struct group_probe probe; /* finds the groups without a majority */
	struct id_set unreadable; /* groups without even a stale replica */
	bool skips_moving;        /* a user's move has taken too long */
	bool page_lacks_sizes;
	bool lacks_sizes;
};

enum {
	INDEX,
	LIST,
	PROBE,
	READ,
	ADD,
	AGAIN,
	SEND
};

static size_t part_count(const struct listing *listing)
{
	return listing->parts.len / sizeof(struct part);
}

static struct part *part_at(const struct listing *listing, size_t n)
{
	return (struct part *)(void *)listing->parts.data + n;
}

/* ---- the items ---- */

static json_t *deleted_json(const struct admin_call *call,
			    const struct directory_intent *intent)
{
	json_t *item =
		FIELDS("id", intent->id, "name", intent->name, "mailboxes",
		       intent->id_count, "group", intent->group, "deleted_ms",
		       intent->since_ms, "expires_ms", intent->not_before_ms);
	struct buf owner = { 0 };

	if (names_add_owner(intent->name, &owner))
		field_set(item, "user", buf_slice(&owner));
	buf_fini(&owner);
	admin_folder_set_title(call->node->settings, intent->name, item);
	admin_query_add_deleter(item, intent->deleter);
	admin_query_hide_outsiders(call, item);
	return item;
}

/* A removed user is listed by the INBOX. */
static bool is_wanted_kind(const struct admin_call *call, struct store_txn *txn,
			   const struct directory_intent *intent)
{
	if (admin_filled(call, "removed_users"))
		return names_is_inbox(intent->name) &&
		       deleted_owner_is_gone(call->node, txn, intent);
	return !admin_filled(call, "present_users") ||
	       !deleted_owner_is_gone(call->node, txn, intent);
}

/* False: --user means another person of that name. */
static bool describe_owner(struct admin_call *call, struct store_txn *txn,
			   const struct directory_intent *intent, json_t *item)
{
	if (deleted_ownership(call->node, txn, intent) >= UNDO_PROBABLY_OWNED)
		return true;
	field_set(item, "former_user", json_true());
	return !admin_filled(call, "user");
}

static bool is_searched_for(const struct admin_call *call, struct slice name,
			    const json_t *item)
{
	const json_t *folder = json_object_get(item, "folder");

	if (folder)
		return admin_list_matches(call, field_slice(folder));
	if (admin_list_matches(call,
			       field_slice(json_object_get(item, "user"))))
		return true;
	return !admin_filled(call, "removed_users") &&
	       (admin_list_matches(call, name) ||
		admin_list_matches(
			call, field_slice(json_object_get(item, "title"))));
}

static void add_item(const struct admin_call *call,
		     struct directory_intent intent, json_t *item)
{
	struct part part = { .item = item, .group = intent.group };
	struct listing *listing = call->state;

	json_array_append(listing->items, item);
	if (admin_filled(call, "removed_users")) {
		field_set(item, "is_user", json_true());
		return;
	}
	field_set(item, "messages", json_integer(0));
	field_set(item, "octets", json_integer(0));
	while (directory_intent_next_id(&intent, &part.mailbox))
		buf_add(&listing->parts, &part, sizeof(part));
}

static enum err read_items(struct flow *flow, struct store_txn *txn)
{
	struct admin_call *call = flow->owner;
	struct slice prefix = admin_text_or_none(call, "user").len
				      ? SLICE_NONE
				      : admin_text_or_none(call, "prefix");
	uint64_t now_ms = node_expiry_time_ms(call->node);
	struct directory_intent intent;
	struct listing *listing = call->state;
	struct intent_search search = {
		.txn = txn,
		.after = listing->after,
		.owner = admin_text_or_none(call, "user"),
	};
	unsigned visited = 0;

	search.all = search.owner.len == 0;
	while (!listing->last && intent_search_next(&search, &intent)) {
		json_t *item;

		if (++visited == PAGE_INTENTS_MAX ||
		    part_count(listing) >= PAGE_PARTS_MAX)
			listing->last = intent.id;
		if (!admin_finds_deleted(call, txn, &intent, now_ms) ||
		    !slice_has_prefix(intent.name, prefix) ||
		    !is_wanted_kind(call, txn, &intent) ||
		    !deleted_is_for_caller(call, txn, &intent))
			continue;
		item = deleted_json(call, &intent);
		field_mark(item, "on_hold",
			   legal_hold_keeper(txn, &intent) != 0);
		if (admin_folder_describe(call, intent.name, item) &&
		    is_searched_for(call, intent.name, item) &&
		    describe_owner(call, txn, &intent, item))
			add_item(call, intent, item);
		json_decref(item);
	}
	return ERR_NONE;
}

static int compare_groups(const void *left, const void *right)
{
	const struct part *a = left;
	const struct part *b = right;

	return (a->group > b->group) - (a->group < b->group);
}

static enum err find_items(struct flow *flow)
{
	struct listing *listing = admin_state(flow);
	enum err err;

	json_array_clear(listing->items);
	buf_clear(&listing->parts);
	listing->at = 0;
	listing->last = 0;
	listing->page_lacks_sizes = false;
	err = flow_read(flow, 0, read_items);
	if (part_count(listing) > 0)
		qsort(listing->parts.data, part_count(listing),
		      sizeof(struct part), compare_groups);
	return err;
}

static struct flow_next list(struct flow *flow)
{
	return flow_on_pool(flow, find_items, PROBE);
}

/* ---- their sizes ---- */

static struct flow_next probe(struct flow *flow)
{
	struct listing *listing = admin_state(flow);

	for (size_t i = 0; i < part_count(listing); i++)
		group_probe_ask(flow, &listing->probe,
				part_at(listing, i)->group);
	return group_probe_await(flow, &listing->probe, READ);
}

static struct flow_next read_sizes(struct flow *flow)
{
	struct listing *listing = admin_state(flow);
	size_t left = part_count(listing) - listing->at;
	const struct part *parts;
	json_t *request;
	json_t *ids;

	if (left == 0)
		return flow_go(flow, SEND);
	parts = part_at(listing, listing->at);
	ids = json_array();
	for (size_t i = 0; i < left && i < ADMIN_QUERY_SIZES_MAX &&
			   parts[i].group == parts->group;
	     i++)
		field_append(ids, parts[i].mailbox);
	listing->count = json_array_size(ids);
	if (id_set_has(&listing->unreadable, parts->group)) {
		json_decref(ids);
		return flow_check(flow, ERR_UNAVAILABLE, ADD);
	}
	request = FIELDS("sizes", ids, "stale",
			 id_set_has(&listing->probe.unavailable, parts->group));
	return admin_mail_read(flow, &listing->mail, parts->group, request,
			       ADD);
}

static struct flow_next add_sizes(struct flow *flow)
{
	struct listing *listing = admin_state(flow);
	const struct part *parts = part_at(listing, listing->at);
	const json_t *sizes = flow->err ? NULL : listing->mail.answer;

	if (flow->err == ERR_UNAVAILABLE &&
	    !id_set_has(&listing->probe.unavailable, parts->group)) {
		id_set_add(&listing->probe.unavailable, parts->group);
		return flow_go(flow, READ);
	}
	if (flow->err == ERR_UNAVAILABLE)
		id_set_add(&listing->unreadable, parts->group);
	for (size_t i = 0; i < listing->count; i++) {
		const json_t *size = json_array_get(sizes, i);

		if (json_is_null(size) && !listing->skips_moving)
			return flow_await_move(flow, AGAIN);
		admin_query_add_size(parts[i].item, "messages",
				     json_array_get(size, 0));
		admin_query_add_size(parts[i].item, "octets",
				     json_array_get(size, 1));
		if (!json_is_array(size))
			listing->page_lacks_sizes = true;
	}
	listing->at += listing->count;
	return flow_go(flow, READ);
}

static struct flow_next again(struct flow *flow)
{
	struct listing *listing = admin_state(flow);

	listing->skips_moving = flow->err != ERR_NONE;
	return flow_go(flow, INDEX);
}

static struct flow_next send_page(struct flow *flow)
{
	struct listing *listing = admin_state(flow);

	json_array_extend(listing->unsent, listing->items);
	listing->lacks_sizes |= listing->page_lacks_sizes;
	listing->listed += json_array_size(listing->items);
	if (!listing->last || listing->listed >= admin_list_limit(flow->owner))
		return flow_end(flow, ERR_NONE);
	listing->after = listing->last;
	flow_forget_move(flow);
	return admin_send_items(flow, "mailboxes", listing->unsent, LIST);
}

static const struct flow_step steps[] = {
	[INDEX] = { "get a read index", flow_refresh, THEN(LIST) },
	[LIST] = { "list deleted mailboxes", list, THEN(PROBE) },
	[PROBE] = { "probe their groups", probe, THEN(READ) },
	[READ] = { "read their sizes", read_sizes, THEN(ADD, SEND) },
	[ADD] = { "add them up", add_sizes, THEN(READ, AGAIN), TAKES_ERRORS },
	[AGAIN] = { "follow a moved user", again, THEN(INDEX), TAKES_ERRORS },
	[SEND] = { "send the page", send_page, THEN(LIST), WAITS_LONG },
};

static void finish(struct admin_call *call)
{
	static const char warning[] =
		"some sizes are missing because their mail group cannot be "
		"read; see `murderctl status`";
	const struct listing *listing = call->state;

	admin_shortfall(call, "incomplete", listing->lacks_sizes,
			"the list lacks some sizes");
	if (call->flow.err)
		admin_list_fail(call);
	else
		admin_ok(call, FIELDS("mailboxes", json_incref(listing->unsent),
				      "warning",
				      listing->lacks_sizes ? warning : NULL));
}

static void listing_fini(struct admin_call *call)
{
	struct listing *listing = call->state;

	group_probe_fini(&listing->probe);
	id_set_fini(&listing->unreadable);
	buf_fini(&listing->parts);
	admin_mail_fini(&listing->mail);
}

void admin_mailbox_deleted(struct admin_call *call)
{
	struct listing *listing =
		admin_new_state(call, sizeof(*listing), listing_fini);

	listing->unsent = admin_keep(call, json_array());
	listing->items = admin_keep(call, json_array());
	listing->mail.query.handler = &admin_query;
	admin_start(call, steps, ARRAY_LEN(steps), finish);
}
