/*
 * HOME, COLLECTION and QUOTA: what the directory says about collections, and
 * then their sync tokens, from one group after another.
 */
#include <stdlib.h>

#include "base/mem.h"
#include "cluster/directory/accounts/quota.h"
#include "server/protocols/dav/sharing/shares.h"
#include "server/protocols/dav/sharing/users_book.h"

struct home_op {
	struct dav_op op;
	struct dav_collection *collections;
	struct dav_found *found; /* of each; group 0: its token is settled */
	size_t count;
	size_t bytes; /* of their properties and ACLs */
	struct users_book_tag users;
};

/* ---- one collection ---- */

/* Apple's clients add these alarms to the calendar's events. */
#define DEFAULT_ALARM "{urn:ietf:params:xml:ns:caldav}default-alarm-"

static const struct dav_property *
read_properties(struct home_op *home, struct store_txn *txn, uint64_t mailbox,
		uint64_t user, bool with_alarms, size_t *count_r)
{
	struct arena *arena = home->op.arena;
	struct directory_walk walk;
	struct annotation entry;
	struct buf all = { 0 };
	void *copy;

	annotation_walk(&walk, txn, mailbox, user, SLICE_LIT("{"));
	while (annotation_next(&walk, &entry)) {
		struct dav_property property = {
			.name = arena_slice(arena, entry.name),
			.value = arena_slice(arena, entry.value),
		};

		if (with_alarms ||
		    !slice_has_prefix(entry.name, SLICE_LIT(DEFAULT_ALARM)))
			buf_add(&all, &property, sizeof(property));
		home->bytes += entry.name.len + entry.value.len;
	}
	directory_walk_end(&walk);
	*count_r = all.len / sizeof(struct dav_property);
	copy = all.len ? memcpy(arena_alloc(arena, all.len), all.data, all.len)
		       : NULL;
	buf_fini(&all);
	return copy;
}

struct dav_ace *dav_aces_of(struct arena *arena, struct slice acl,
			    size_t *count_r)
{
	struct acl_entry entry;
	struct dav_ace *aces;

	acl = arena_slice(arena, acl);
	*count_r = 0;
	for (struct slice rest = acl; acl_next(&rest, &entry);)
		++*count_r;
	aces = arena_zalloc(arena, *count_r + 1, sizeof(*aces));
	for (size_t i = 0; acl_next(&acl, &entry); i++)
		aces[i] = (struct dav_ace){ entry.identifier, entry.negative,
					    entry.rights };
	return aces;
}

struct dav_place dav_place_of(struct arena *arena, struct slice mailbox)
{
	struct dav_place place = { .kind = DAV_CALENDAR };
	struct buf text = { 0 };

	if (names_collection_of(mailbox) == NAMES_ADDRESSBOOK)
		place.kind = DAV_ADDRESSBOOK;
	(void)names_add_owner(mailbox, &text);
	place.owner = arena_slice(arena, buf_slice(&text));
	buf_clear(&text);
	collection_add_name(mailbox, &text);
	place.name = arena_take(arena, &text);
	return place;
}

/* False: there is no such collection that the user may see. */
static bool add_collection(struct home_op *home, struct store_txn *txn,
			   struct slice name)
{
	struct dav_collection *collection = &home->collections[home->count];
	struct dav_found *found = &home->found[home->count];
	struct dav_op *op = &home->op;
	struct directory_mailbox mailbox;

	if (!directory_mailbox_find(txn, name, &mailbox) ||
	    !directory_is_live(&mailbox))
		return false;
	dav_found_take(op, txn, &mailbox, found);
	if (!permit_allows(&found->permit, ACTION_LIST))
		return false;
	*collection = (struct dav_collection){
		.place = dav_place_of(op->arena, name),
		.rights = permit_shown_rights(&found->permit),
	};
	collection->properties = read_properties(
		home, txn, mailbox.id, ANNOTATION_SHARED, !found->view.applies,
		&collection->property_count);
	if (!op->caller->admin)
		collection->personal = read_properties(
			home, txn, mailbox.id, op->caller->user_id, true,
			&collection->personal_count);
	if (permit_allows(&found->permit, ACTION_SHARE)) {
		collection->acl = dav_aces_of(op->arena, mailbox.acl,
					      &collection->ace_count);
		home->bytes += mailbox.acl.len;
	}
	if (names_is_owner(name, dav_op_access(op, txn).user))
		collection->is_published = calendar_has_link(txn, mailbox.id);
	else
		collection->is_left = shares_is_left(op, txn, &mailbox);
	home->count++;
	return true;
}

/* It is always the last one. */
static bool add_users_book(struct home_op *home, struct store_txn *txn)
{
	struct dav_collection *book = &home->collections[home->count];
	struct dav_op *op = &home->op;
	struct directory_mailbox record;
	struct slice name;

	if (!users_book_exists(op, txn))
		return false;
	*book = users_book_describe(op);
	name = dav_mailbox_name(op, op->found.owner, DAV_ADDRESSBOOK,
				SLICE_NONE);
	if (directory_mailbox_find(txn, name, &record))
		book->personal = read_properties(home, txn, record.id,
						 op->found.owner_id, true,
						 &book->personal_count);
	home->found[home->count++].group = 0;
	return true;
}

/* ---- sync tokens ---- */

enum {
	QUERY,
	TAKE,
	USERS
};

static struct flow_next query_tokens(struct flow *flow)
{
	struct home_op *home = flow->owner;
	struct store_request request = { .what = STORE_MODSEQS };
	struct buf ids = { 0 };
	struct flow_next next;
	uint32_t group = 0;

	for (size_t i = 0; i < home->count; i++) {
		if (group == 0)
			group = home->found[i].group;
		if (group != 0 && home->found[i].group == group)
			pack_var(&ids, home->found[i].target.mailbox);
	}
	request.list = buf_slice(&ids);
	next = group ? dav_op_query(&home->op, group, &request, TAKE)
		     : flow_go(flow, USERS);
	buf_fini(&ids);
	return next;
}

/* A group that is down must not hide the collections of other groups. */
static struct flow_next take_tokens(struct flow *flow)
{
	struct home_op *home = flow->owner;
	struct dav_op *op = &home->op;
	struct unpack in = unpack_of(buf_slice(&op->query.answer));

	if (flow->err == ERR_MOVED)
		return flow_end(flow, ERR_MOVED);
	for (size_t i = 0; i < home->count; i++) {
		struct dav_found *found = &home->found[i];
		struct sync_token token = { .incarnation = found->incarnation,
					    .at.message = RESOURCE_ALL };

		if (found->group != op->query.group)
			continue;
		found->group = 0;
		token.at.modseq = unpack_var(&in, INT64_MAX);
		if (!flow->err && unpack_ok(&in))
			home->collections[i].token =
				sync_token_write(op->arena, token);
	}
	return flow_go(flow, QUERY);
}

static enum err read_users(struct flow *flow, struct store_txn *txn)
{
	struct home_op *home = flow->owner;

	users_book_tag_advance(&home->op, txn, &home->users);
	return ERR_NONE;
}

static struct flow_next tag_users_book(struct flow *flow)
{
	struct home_op *home = flow->owner;
	struct dav_collection *last =
		home->count > 0 ? &home->collections[home->count - 1] : NULL;

	if (!last || !dav_is_users_book(&last->place))
		return flow_end(flow, ERR_NONE);
	last->token = users_book_tag_get(&home->op, &home->users);
	if (last->token.len > 0)
		return flow_end(flow, ERR_NONE);
	return dav_op_read_on_worker(&home->op, read_users, USERS);
}

static const struct flow_step token_steps[] = {
	[QUERY] = { "read sync tokens", query_tokens, THEN(TAKE, USERS) },
	[TAKE] = { "take them", take_tokens, THEN(QUERY), TAKES_ERRORS },
	[USERS] = { "read the domain's users", tag_users_book, THEN(USERS) },
};

static const struct flow_table token_table =
	FLOW_TABLE("PROPFIND", token_steps);

/* ---- COLLECTION ---- */

static enum err collection_look(struct dav_op *op, struct store_txn *txn)
{
	struct home_op *home = (struct home_op *)op;
	struct dav_collection *collection =
		&DAV_ASK_OF(op, collection)->collection;

	home->collections = collection;
	home->found = &op->found;
	home->count = 0;
	if (dav_is_users_book(&op->ask->place))
		return add_users_book(home, txn) ? ERR_NONE : ERR_NOTFOUND;
	if (op->ask->place.name.len > 0)
		return add_collection(home, txn, op->found.name) ? ERR_NONE
								 : ERR_NOTFOUND;
	*collection = (struct dav_collection){
		.place = { op->ask->place.kind, op->found.owner, SLICE_NONE },
		.rights = op->found.is_own ? RIGHTS_ALL : 0,
	};
	if (op->found.is_own)
		(void)add_collection(home, txn, op->found.name);
	collection->personal_count = 0; /* those belong to DAV_USERS_BOOK */
	home->count = 0;                /* a home set has no token */
	return ERR_NONE;
}

const struct dav_op_kind dav_op_collection = {
	.size = sizeof(struct home_op),
	.look = collection_look,
	.table = &token_table,
};

/* ---- HOME ---- */

static void list_own(struct dav_op *op, struct store_txn *txn,
		     struct buf *names)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;

	directory_mailbox_walk(&walk, txn, op->found.name, op->found.name);
	while (directory_mailbox_next(&walk, &mailbox))
		buf_add(names, &mailbox.name, sizeof(mailbox.name));
	directory_walk_end(&walk);
}

/* macOS Contacts syncs only the first address book: the user's default. */
struct position {
	enum {
		START,
		OWN_DEFAULT,
		OWN,
		SHARED
	} rank;
	struct slice name;
};

static struct position position_of(const struct dav_op *op, struct slice name)
{
	struct slice home = op->found.name;
	struct position position = { OWN, name };

	if (!slice_has_prefix(name, home))
		position.rank = name.len > 0 ? SHARED : START;
	else if (slice_eq(slice_from(name, home.len), DAV_DEFAULT_NAME))
		position.rank = OWN_DEFAULT;
	return position;
}

static int by_position(const void *a, const void *b)
{
	const struct position *left = a;
	const struct position *right = b;

	if (left->rank != right->rank)
		return left->rank < right->rank ? -1 : 1;
	return slice_cmp(left->name, right->name);
}

/* Takes the names that follow the cursor, each once. */
static void add_page(struct home_op *home, struct store_txn *txn,
		     const struct slice *names, size_t count,
		     struct slice cursor)
{
	struct dav_op *op = &home->op;
	struct dav_ask_home *ask = DAV_ASK_OF(op, home);
	size_t max = count < DAV_PAGE_COUNT ? count : DAV_PAGE_COUNT;
	struct position *all = mem_zalloc(count + 1, sizeof(*all));
	struct position after = position_of(op, cursor);

	home->collections =
		arena_zalloc(op->arena, max + 1, sizeof(*home->collections));
	home->found = arena_zalloc(op->arena, max + 1, sizeof(*home->found));
	for (size_t i = 0; i < count; i++)
		all[i] = position_of(op, names[i]);
	qsort(all, count, sizeof(*all), by_position);
	for (size_t i = 0; i < count; i++) {
		if (by_position(&all[i], &after) <= 0 ||
		    slice_has_suffix(all[i].name, SLICE_LIT("/")))
			continue;
		ask->more = home->count == max || home->bytes > DAV_PAGE_BYTES;
		if (ask->more)
			break;
		after = all[i];
		(void)add_collection(home, txn, after.name);
	}
	ask->cursor = arena_slice(op->arena, after.name);
	if (!ask->more)
		(void)add_users_book(home, txn);
	mem_free(all);
}

struct listing_op {
	struct home_op home;
	struct slice
		after; /* the request's cursor, which the answer replaces */
	bool started;
};

static enum err home_look(struct dav_op *op, struct store_txn *txn unused_arg)
{
	struct listing_op *listing = (struct listing_op *)op;

	if (!listing->started)
		listing->after = DAV_ASK_OF(op, home)->cursor;
	listing->started = true;
	op->found.name = dav_mailbox_name(op, op->found.owner,
					  op->ask->place.kind, SLICE_NONE);
	return ERR_NONE;
}

enum {
	LIST,
	TOKENS
};

static enum err read_home(struct flow *flow, struct store_txn *txn)
{
	struct listing_op *listing = flow->owner;
	struct home_op *home = &listing->home;
	struct dav_op *op = &home->op;
	struct dav_ask_home *ask = DAV_ASK_OF(op, home);
	struct buf names = { 0 };

	home->count = 0;
	home->bytes = 0;
	ask->more = false;
	list_own(op, txn, &names);
	if (op->found.is_own && !op->caller->admin)
		shares_list(op, txn, &names);
	add_page(home, txn, (void *)names.data,
		 names.len / sizeof(struct slice), listing->after);
	buf_fini(&names);
	ask->collections = home->collections;
	ask->count = home->count;
	return ERR_NONE;
}

static struct flow_next list(struct flow *flow)
{
	return dav_op_read_on_worker(flow->owner, read_home, TOKENS);
}

static struct flow_next add_tokens(struct flow *flow)
{
	return flow_call(flow, &token_table, FLOW_DONE);
}

static const struct flow_step home_steps[] = {
	[LIST] = { "list the collections", list, THEN(TOKENS) },
	[TOKENS] = { "read sync tokens", add_tokens, THEN_END },
};

static const struct flow_table home_table = FLOW_TABLE("PROPFIND", home_steps);

const struct dav_op_kind dav_op_home = {
	.size = sizeof(struct listing_op),
	.look = home_look,
	.table = &home_table,
};

/* ---- QUOTA ---- */

static enum err quota_look(struct dav_op *op, struct store_txn *txn)
{
	struct directory_user owner;

	if (!op->found.is_own ||
	    !directory_user_find(txn, op->found.owner, &owner))
		return ERR_DENIED;
	DAV_ASK_OF(op, quota)->limit = quota_of_user(txn, &owner).bytes;
	return ERR_NONE;
}

static struct flow_next query_usage(struct flow *flow)
{
	struct dav_op *op = flow->owner;
	struct store_request request = { .what = STORE_USAGE,
					 .changes.mailbox =
						 op->found.owner_id };

	return dav_op_query(op, op->found.group, &request, TAKE);
}

static struct flow_next take_usage(struct flow *flow)
{
	struct dav_op *op = flow->owner;
	struct unpack in = unpack_of(buf_slice(&op->query.answer));

	DAV_ASK_OF(op, quota)->used = unpack_var(&in, UINT64_MAX);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step quota_steps[] = {
	[QUERY] = { "read the usage", query_usage, THEN(TAKE) },
	[TAKE] = { "take it", take_usage, THEN_END },
};

static const struct flow_table quota_table =
	FLOW_TABLE("PROPFIND", quota_steps);

const struct dav_op_kind dav_op_quota = {
	.size = sizeof(struct dav_op),
	.look = quota_look,
	.table = &quota_table,
};
