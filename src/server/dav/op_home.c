/*
 * HOME, COLLECTION and QUOTA: what the directory says about collections, and
 * then their sync tokens, from one group after another.
 */
#include <stdlib.h>

#include "cluster/directory/acl_lookup.h"
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/backends.h"
#include "cluster/directory/quota.h"
#include "server/dav/op.h"

struct home_op {
	struct dav_op op;
	struct dav_collection *collections;
	struct dav_found *found; /* of each; group 0: its token is settled */
	size_t count;
	size_t bytes; /* of their properties and ACLs */
};

/* ---- one collection ---- */

static const struct dav_property *
read_properties(struct home_op *home, struct store_txn *txn, uint64_t mailbox,
		uint64_t user, size_t *count_r)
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

static void read_acl(struct home_op *home, struct slice acl,
		     struct dav_collection *collection)
{
	struct acl_entry entry;
	struct dav_ace *aces;
	size_t count = 0;

	acl = arena_slice(home->op.arena, acl);
	home->bytes += acl.len;
	for (struct slice rest = acl; acl_next(&rest, &entry);)
		count++;
	aces = arena_zalloc(home->op.arena, count + 1, sizeof(*aces));
	collection->acl = aces;
	collection->ace_count = count;
	while (acl_next(&acl, &entry))
		*aces++ = (struct dav_ace){ entry.identifier, entry.negative,
					    entry.rights };
}

static struct dav_place place_of(struct dav_op *op, struct slice mailbox)
{
	struct dav_place place = { .kind = op->ask->place.kind };
	struct buf text = { 0 };

	(void)names_add_owner(mailbox, &text);
	place.owner = arena_slice(op->arena, buf_slice(&text));
	buf_clear(&text);
	collection_add_name(mailbox, &text);
	place.name = arena_slice(op->arena, buf_slice(&text));
	buf_fini(&text);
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
	if (!(found->rights & RIGHT_LOOKUP))
		return false;
	*collection = (struct dav_collection){ .place = place_of(op, name),
					       .rights = found->rights };
	collection->properties =
		read_properties(home, txn, mailbox.id, ANNOTATION_SHARED,
				&collection->property_count);
	if (!op->caller->admin)
		collection->personal = read_properties(
			home, txn, mailbox.id, op->caller->user_id,
			&collection->personal_count);
	if (found->rights & RIGHT_ADMIN)
		read_acl(home, mailbox.acl, collection);
	home->count++;
	return true;
}

/* ---- sync tokens ---- */

enum {
	QUERY,
	TAKE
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
		     : flow_end(flow, ERR_NONE);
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

static const struct flow_step token_steps[] = {
	[QUERY] = { "read sync tokens", query_tokens, THEN(TAKE) },
	[TAKE] = { "take them", take_tokens, THEN(QUERY), TAKES_ERRORS },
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
	if (op->ask->place.name.len > 0)
		return add_collection(home, txn, op->found.name) ? ERR_NONE
								 : ERR_NOTFOUND;
	*collection = (struct dav_collection){
		.place = { op->ask->place.kind, op->found.owner, SLICE_NONE },
		.rights = op->found.is_own ? RIGHTS_ALL : 0,
	};
	if (op->found.is_own)
		(void)add_collection(home, txn, op->found.name);
	home->count = 0; /* a home set has no token */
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

/* The collections of a user who was sent back to a backend are not served. */
static bool owner_is_local(struct store_txn *txn, struct slice name)
{
	struct directory_backend backend;
	struct buf owner = { 0 };
	bool is_local = names_add_owner(name, &owner) &&
			directory_user_home(txn, buf_slice(&owner), &backend) ==
				DIRECTORY_HOME_LOCAL;

	buf_fini(&owner);
	return is_local;
}

static void list_shared_with(struct dav_op *op, struct store_txn *txn,
			     const struct identity *who, struct buf *names)
{
	enum names_collection kind = names_collection_of(op->found.name);
	struct directory_shared_walk walk;
	struct slice name;

	directory_shared_walk(&walk, txn, who, 0);
	while (directory_shared_next(&walk, &name))
		if (names_collection_of(name) == kind &&
		    !slice_has_suffix(name, SLICE_LIT("/")) &&
		    owner_is_local(txn, name))
			buf_add(names, &name, sizeof(name));
	directory_shared_walk_end(&walk);
}

/* With the user in any spelling, with the user's groups, or with anyone. */
static void list_shared(struct dav_op *op, struct store_txn *txn,
			struct buf *names)
{
	struct access access = dav_op_access(op, txn);
	struct slice others[IDENTITY_GROUPS_MAX];
	struct identity who = { .user = access.user, .groups = others };
	struct buf groups = { 0 };
	struct slice rest;

	who.group_count = acl_other_spellings(
		txn, who.user, access.default_domain, op->arena, others);
	access_add_group_identifiers(&access, &groups);
	for (rest = buf_slice(&groups);; who.group_count = 0) {
		for (; rest.len > 0 && who.group_count < IDENTITY_GROUPS_MAX;
		     who.group_count++)
			others[who.group_count] = slice_cut(&rest, 0);
		list_shared_with(op, txn, &who, names);
		if (rest.len == 0)
			break;
	}
	buf_fini(&groups);
}

static int by_name(const void *a, const void *b)
{
	return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

/* Takes the names that follow the cursor, each once. */
static void add_page(struct home_op *home, struct store_txn *txn,
		     struct slice *names, size_t count, struct slice after)
{
	struct dav_ask_home *ask = DAV_ASK_OF(&home->op, home);
	size_t max = count < DAV_PAGE_COUNT ? count : DAV_PAGE_COUNT;
	struct arena *arena = home->op.arena;

	home->collections =
		arena_zalloc(arena, max, sizeof(*home->collections));
	home->found = arena_zalloc(arena, max, sizeof(*home->found));
	qsort(names, count, sizeof(*names), by_name);
	for (size_t i = 0; i < count; i++) {
		if (slice_cmp(names[i], after) <= 0)
			continue;
		ask->more = home->count == max || home->bytes > DAV_PAGE_BYTES;
		if (ask->more)
			break;
		after = names[i];
		(void)add_collection(home, txn, after);
	}
	ask->cursor = arena_slice(arena, after);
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
		list_shared(op, txn, &names);
	if (names.len > 0)
		add_page(home, txn, (void *)names.data,
			 names.len / sizeof(struct slice), listing->after);
	buf_fini(&names);
	ask->collections = home->collections;
	ask->count = home->count;
	return ERR_NONE;
}

static enum err list_on_worker(struct flow *flow)
{
	return flow_read(flow, 0, read_home);
}

static struct flow_next list(struct flow *flow)
{
	return dav_op_on_worker(flow->owner, list_on_worker, TOKENS);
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
