/*
 * The index of xref.h. An entry has no value. Its key is a list and a number;
 * a list is a kind and the name of an INBOX, which may be empty. A user's key
 * is a kind, the domain as it is spelled, and the name.
 *
 * The position of the build is a row in COUNTER. Once that exists, every write
 * updates the index, on either side of the position.
 */
#include "cluster/directory/xref.h"

#include <inttypes.h>

#include "base/feature/feature.h"
#include "cluster/directory/directory_apply.h"
#include "raft/apply/row.h"

#define TABLE DIRECTORY_TABLE_XREF
#define BUILD_KEY SLICE_LIT("X")
/*
 * Of the phases from BUILD_USERS on. A program of level 26 reads BUILD_KEY with
 * each entry, and would call the tables damaged instead of too new.
 */
#define USERS_BUILD_KEY SLICE_LIT("XU")
#define ROW_ENTRIES_MAX 2

/* The numbers of both enums are stored. */
enum list_kind {
	LIST_OTHER_WORK = 1,     /* intent ids */
	LIST_NAMED_IN_ACL = 2,   /* intent ids */
	LIST_DELETED = 3,        /* of an owner: intent ids */
	LIST_SUBSCRIBERS = 4,    /* of an owner: user ids */
	LIST_USERS = XREF_USERS, /* of a domain: names */
};

enum build_phase {
	BUILD_NOT_BEGUN = 0,
	BUILD_INTENTS = 1,
	BUILD_SUBSCRIPTIONS = 2,
	BUILD_COMPLETE = 3, /* below FEATURE_USERS_BY_DOMAIN */
	BUILD_USERS = 4,
	BUILD_HAS_USERS = 5,
};

struct build {
	unsigned phase;
	struct slice next; /* the key at which the phase continues */
};

/* What one row has in the index. */
struct entries {
	struct store_key keys[ROW_ENTRIES_MAX];
	unsigned count;
};

static void build_fields(struct codec *codec, struct build *build)
{
	build->phase =
		codec_enum(codec, build->phase, BUILD_INTENTS, BUILD_HAS_USERS);
	codec_bytes(codec, &build->next, STORE_KEY_MAX);
}

static struct build build_get(struct store_txn *txn)
{
	struct build build = { .phase = BUILD_NOT_BEGUN };

	if (!ROW_GET(txn, DIRECTORY_TABLE_COUNTER, USERS_BUILD_KEY,
		     build_fields, &build))
		(void)ROW_GET(txn, DIRECTORY_TABLE_COUNTER, BUILD_KEY,
			      build_fields, &build);
	return build;
}

static bool is_begun(struct store_txn *txn)
{
	return build_get(txn).phase != BUILD_NOT_BEGUN;
}

bool xref_is_complete(struct store_txn *txn)
{
	return build_get(txn).phase >= BUILD_COMPLETE;
}

bool xref_has_users(struct store_txn *txn)
{
	return build_get(txn).phase == BUILD_HAS_USERS;
}

bool xref_awaits_users(struct store_txn *txn)
{
	struct directory_counters counters;

	directory_counters_get(txn, &counters);
	return level_has(counters.feature_level, FEATURE_USERS_BY_DOMAIN) &&
	       !xref_has_users(txn);
}

/* ---- the entries of a row ---- */

static struct store_key list_key(enum list_kind kind, struct slice inbox)
{
	struct store_key key;

	store_key_init(&key);
	store_key_u8(&key, (uint8_t)kind);
	store_key_str(&key, inbox);
	return key;
}

static void add_entry(struct entries *entries, enum list_kind kind,
		      struct slice inbox, uint64_t number)
{
	struct store_key *key = &entries->keys[entries->count++];

	*key = list_key(kind, inbox);
	store_key_u64(key, number);
}

static struct store_key user_entry(struct slice name)
{
	struct store_key key;
	struct slice domain;
	struct slice local;

	names_split_user(name, &local, &domain);
	key = list_key(LIST_USERS, domain);
	store_key_str(&key, name);
	return key;
}

/* Empty: it is no such entry. */
static struct slice user_of_entry(struct slice key)
{
	struct slice domain;
	struct slice name;
	uint8_t kind;

	return store_key_take_u8(&key, &kind) && kind == LIST_USERS &&
			       store_key_take_str(&key, &domain) &&
			       store_key_take_str(&key, &name) &&
			       name.len <= NAMES_USER_MAX
		       ? name
		       : SLICE_NONE;
}

static bool has_owner(struct slice name)
{
	return !names_check_foreign(name) && names_is_personal(name);
}

static bool has_name(struct slice acl)
{
	struct acl_entry entry;

	while (acl_next(&acl, &entry))
		if (!acl_is_word(entry.identifier))
			return true;
	return false;
}

static struct entries intent_entries(struct store_txn *txn, uint64_t id)
{
	struct entries entries = { .count = 0 };
	struct directory_intent intent;

	if (!directory_intent_find(txn, id, &intent))
		return entries;
	if (intent.kind != DIRECTORY_INTENT_PURGE) {
		add_entry(&entries, LIST_OTHER_WORK, SLICE_NONE, id);
		return entries;
	}
	if (has_name(intent.acl))
		add_entry(&entries, LIST_NAMED_IN_ACL, SLICE_NONE, id);
	if (has_owner(intent.name))
		add_entry(&entries, LIST_DELETED, names_root(intent.name), id);
	return entries;
}

/* A user's subscriptions in one tree share their entry. */
static struct entries row_entries(struct store_txn *txn, unsigned table,
				  struct slice key)
{
	struct entries entries = { .count = 0 };
	struct slice name = SLICE_NONE;
	uint64_t id = 0;

	if (table == DIRECTORY_TABLE_USER) {
		if (row_want(txn, store_key_take_str(&key, &name) &&
					  name.len <= NAMES_USER_MAX))
			entries.keys[entries.count++] = user_entry(name);
		return entries;
	}
	if (!row_want(txn, store_key_take_u64(&key, &id)))
		return entries;
	if (table == DIRECTORY_TABLE_INTENT)
		return intent_entries(txn, id);
	if (row_want(txn, store_key_take_str(&key, &name)) && has_owner(name))
		add_entry(&entries, LIST_SUBSCRIBERS, names_root(name), id);
	return entries;
}

static bool is_subscriber(struct store_txn *txn, uint64_t user,
			  struct slice inbox)
{
	struct directory_walk walk;
	struct slice name;
	bool found = directory_is_subscribed(txn, user, inbox);

	directory_subscription_walk(&walk, txn, user, inbox);
	while (!found && directory_subscription_next(&walk, &name) &&
	       slice_has_prefix(name, inbox))
		found = slice_eq(names_root(name), inbox);
	directory_walk_end(&walk);
	return found;
}

/* ---- reading ---- */

/* The number that follows `prefix` in the first key above `after`; 0: none. */
static uint64_t next_number(struct store_txn *txn, unsigned table,
			    struct slice prefix, uint64_t after)
{
	struct directory_walk walk;
	struct store_key from;
	uint64_t number = 0;

	if (after == UINT64_MAX)
		return 0;
	store_key_init(&from);
	store_key_raw(&from, prefix);
	store_key_u64(&from, after + 1);
	directory_walk_begin(&walk, txn, table, prefix, store_key_slice(&from));
	if (directory_walk_step(&walk)) {
		struct slice rest = slice_from(walk.cursor.key, prefix.len);

		row_want(txn, store_key_take_u64(&rest, &number));
	}
	directory_walk_end(&walk);
	return number;
}

static uint64_t next_in_list(struct store_txn *txn, enum list_kind kind,
			     struct slice owner, uint64_t after)
{
	struct buf inbox = { 0 };
	struct store_key list;

	if (owner.len > 0)
		names_add_inbox(owner, &inbox);
	list = list_key(kind, buf_slice(&inbox));
	buf_fini(&inbox);
	return next_number(txn, TABLE, store_key_slice(&list), after);
}

uint64_t xref_next_subscriber(struct store_txn *txn, struct slice owner,
			      uint64_t after)
{
	if (xref_is_complete(txn))
		return next_in_list(txn, LIST_SUBSCRIBERS, owner, after);
	return next_number(txn, DIRECTORY_TABLE_SUBSCRIPTION, SLICE_NONE,
			   after);
}

/* A rename in an earlier release encodes every ACL again, so none is left out.
 */
static bool is_match(const struct intent_search *search,
		     const struct directory_intent *intent)
{
	if (intent->kind != DIRECTORY_INTENT_PURGE)
		return search->other_work;
	return search->named_in_acl ||
	       (search->owner.len > 0 &&
		names_is_owner(intent->name, search->owner));
}

static bool scan_intents(struct intent_search *search,
			 struct directory_intent *intent_r)
{
	struct directory_walk walk;
	bool found = false;

	directory_intent_walk(&walk, search->txn, search->after);
	while (!found && directory_intent_next(&walk, intent_r)) {
		search->after = intent_r->id;
		found = search->all || is_match(search, intent_r);
	}
	directory_walk_end(&walk);
	return found;
}

/* Lowers *id to the list's next one. */
static void take_lower(const struct intent_search *search, enum list_kind kind,
		       struct slice owner, uint64_t *id)
{
	uint64_t next = next_in_list(search->txn, kind, owner, search->after);

	if (next != 0 && (*id == 0 || next < *id))
		*id = next;
}

bool intent_search_next(struct intent_search *search,
			struct directory_intent *intent_r)
{
	uint64_t id = 0;

	if (search->all || !xref_is_complete(search->txn))
		return scan_intents(search, intent_r);
	if (search->other_work)
		take_lower(search, LIST_OTHER_WORK, SLICE_NONE, &id);
	if (search->named_in_acl)
		take_lower(search, LIST_NAMED_IN_ACL, SLICE_NONE, &id);
	if (search->owner.len > 0)
		take_lower(search, LIST_DELETED, search->owner, &id);
	if (id == 0)
		return false;
	search->after = id;
	return row_want(search->txn,
			directory_intent_find(search->txn, id, intent_r));
}

static struct slice first_user(struct store_txn *txn, struct slice prefix,
			       const struct store_key *from)
{
	struct slice name = SLICE_NONE;
	struct directory_walk walk;

	directory_walk_begin(&walk, txn, TABLE, prefix, store_key_slice(from));
	if (directory_walk_step(&walk)) {
		name = user_of_entry(walk.cursor.key);
		row_want(txn, name.len > 0);
	}
	directory_walk_end(&walk);
	return name;
}

struct slice xref_next_user(struct store_txn *txn, struct slice domain,
			    struct slice after)
{
	struct store_key list = list_key(LIST_USERS, domain);
	struct store_key from = list;

	store_key_raw(&from, after);
	store_key_u8(&from, 1);
	return first_user(txn, store_key_slice(&list), &from);
}

struct slice xref_next_domain(struct store_txn *txn, struct slice domain)
{
	struct store_key from = list_key(LIST_USERS, domain);

	from.octets[from.len - 1] = 1;
	return first_user(txn, slice_first(store_key_slice(&from), 1), &from);
}

/* ---- writing ---- */

/* Most puts only change a user's row. */
void xref_add_user(struct store_txn *txn, struct slice name)
{
	struct store_key key = user_entry(name);
	struct store_value value;

	if (build_get(txn).phase >= BUILD_USERS &&
	    !store_get(txn, TABLE, store_key_slice(&key), &value))
		store_put(txn, TABLE, store_key_slice(&key), ROW_VERSION,
			  SLICE_NONE);
}

void xref_drop_user(struct store_txn *txn, struct slice name)
{
	struct store_key key = user_entry(name);

	if (build_get(txn).phase >= BUILD_USERS)
		store_del(txn, TABLE, store_key_slice(&key));
}

static void index_row(struct store_txn *txn, unsigned table, struct slice key)
{
	struct entries entries = row_entries(txn, table, key);

	for (unsigned i = 0; i < entries.count; i++)
		store_put(txn, TABLE, store_key_slice(&entries.keys[i]),
			  ROW_VERSION, SLICE_NONE);
}

static void unindex_row(struct store_txn *txn, unsigned table, struct slice key)
{
	struct entries entries = row_entries(txn, table, key);

	for (unsigned i = 0; i < entries.count; i++)
		store_del(txn, TABLE, store_key_slice(&entries.keys[i]));
}

void xref_add_subscription(struct store_txn *txn, struct slice key)
{
	if (is_begun(txn))
		index_row(txn, DIRECTORY_TABLE_SUBSCRIPTION, key);
}

void xref_subscribe(struct store_txn *txn, uint64_t user, struct slice name)
{
	struct store_key key = directory_subscription_key(user, name);

	store_put(txn, DIRECTORY_TABLE_SUBSCRIPTION, store_key_slice(&key),
		  ROW_VERSION, SLICE_NONE);
	xref_add_subscription(txn, store_key_slice(&key));
}

void xref_unsubscribe(struct store_txn *txn, uint64_t user, struct slice name)
{
	struct store_key key = directory_subscription_key(user, name);

	store_del(txn, DIRECTORY_TABLE_SUBSCRIPTION, store_key_slice(&key));
	if (is_begun(txn) && has_owner(name) &&
	    !is_subscriber(txn, user, names_root(name)))
		unindex_row(txn, DIRECTORY_TABLE_SUBSCRIPTION,
			    store_key_slice(&key));
}

void xref_unsubscribe_all(struct store_txn *txn, uint64_t user)
{
	struct directory_walk walk;
	struct buf keys = { 0 };
	struct slice name;

	/* Each write would make the walk seek again. */
	directory_subscription_walk(&walk, txn, user, SLICE_NONE);
	while (directory_subscription_next(&walk, &name))
		pack_bytes(&keys, walk.cursor.key);
	directory_walk_end(&walk);
	for (struct unpack in = unpack_of(buf_slice(&keys)); in.rest.len > 0;) {
		struct slice key = unpack_bytes(&in, STORE_KEY_MAX);

		store_del(txn, DIRECTORY_TABLE_SUBSCRIPTION, key);
		unindex_row(txn, DIRECTORY_TABLE_SUBSCRIPTION, key);
	}
	buf_fini(&keys);
}

void xref_write_intent(struct store_txn *txn, uint64_t id, struct codec *row)
{
	struct store_key number = directory_number_key(id);
	struct slice key = store_key_slice(&number);
	bool is_indexed = is_begun(txn);

	if (is_indexed)
		unindex_row(txn, DIRECTORY_TABLE_INTENT, key);
	if (row)
		row_put(txn, DIRECTORY_TABLE_INTENT, key, row);
	else
		store_del(txn, DIRECTORY_TABLE_INTENT, key);
	if (is_indexed && row)
		index_row(txn, DIRECTORY_TABLE_INTENT, key);
}

/* ---- building ---- */

static void build_some(struct directory_apply *a, unsigned table,
		       struct build *build)
{
	struct directory_walk walk;
	unsigned left = XREF_STEP_ROWS;
	bool more;

	directory_walk_begin(&walk, a->txn, table, SLICE_NONE, build->next);
	while ((more = directory_walk_step(&walk)) && left-- > 0)
		index_row(a->txn, table, walk.cursor.key);
	if (more)
		build->next = arena_slice(a->arena, walk.cursor.key);
	else
		*build = (struct build){ .phase = build->phase + 1 };
	directory_walk_end(&walk);
}

void xref_build_step(struct directory_apply *a)
{
	bool with_users =
		level_has(a->counters.feature_level, FEATURE_USERS_BY_DOMAIN);
	struct build build;

	if (!level_has(a->counters.feature_level, FEATURE_XREF) ||
	    a->at->position != 0)
		return;
	build = build_get(a->txn);
	if (build.phase >= (with_users ? BUILD_HAS_USERS : BUILD_COMPLETE) ||
	    store_txn_error(a->txn))
		return;
	if (build.phase == BUILD_NOT_BEGUN)
		build.phase = BUILD_INTENTS;
	if (build.phase == BUILD_INTENTS)
		build_some(a, DIRECTORY_TABLE_INTENT, &build);
	if (build.phase == BUILD_SUBSCRIPTIONS)
		build_some(a, DIRECTORY_TABLE_SUBSCRIPTION, &build);
	if (build.phase == BUILD_COMPLETE && with_users)
		build.phase = BUILD_USERS;
	if (build.phase == BUILD_USERS)
		build_some(a, DIRECTORY_TABLE_USER, &build);
	ROW_PUT(a->txn, a->scratch, DIRECTORY_TABLE_COUNTER,
		build.phase >= BUILD_USERS ? USERS_BUILD_KEY : BUILD_KEY,
		build_fields, build);
}

/* ---- verifying ---- */

static uint64_t count_missing(struct store_txn *txn, unsigned table)
{
	struct directory_walk walk;
	struct store_value value;
	uint64_t missing = 0;

	directory_walk_begin(&walk, txn, table, SLICE_NONE, SLICE_NONE);
	while (directory_walk_step(&walk)) {
		struct entries entries =
			row_entries(txn, table, walk.cursor.key);

		for (unsigned i = 0; i < entries.count; i++)
			missing += !store_get(txn, TABLE,
					      store_key_slice(&entries.keys[i]),
					      &value);
	}
	directory_walk_end(&walk);
	return missing;
}

static bool has_row(struct store_txn *txn, struct slice entry)
{
	struct slice name = user_of_entry(entry);
	struct store_key key = user_entry(name);
	struct directory_user user;
	struct slice rest = entry;
	struct entries entries;
	struct slice inbox;
	uint64_t number;
	uint8_t kind;

	if (name.len > 0)
		return slice_eq(store_key_slice(&key), entry) &&
		       directory_user_find(txn, name, &user);
	if (!store_key_take_u8(&rest, &kind) ||
	    !store_key_take_str(&rest, &inbox) ||
	    !store_key_take_u64(&rest, &number))
		return false;
	if (kind == LIST_SUBSCRIBERS)
		return has_owner(inbox) && is_subscriber(txn, number, inbox);
	entries = intent_entries(txn, number);
	for (unsigned i = 0; i < entries.count; i++)
		if (slice_eq(store_key_slice(&entries.keys[i]), entry))
			return true;
	return false;
}

void xref_verify(struct store_txn *txn, struct findings *findings)
{
	struct directory_walk walk;
	uint64_t missing = 0;
	uint64_t stray = 0;

	if (xref_is_complete(txn))
		missing = count_missing(txn, DIRECTORY_TABLE_INTENT) +
			  count_missing(txn, DIRECTORY_TABLE_SUBSCRIPTION);
	if (xref_has_users(txn))
		missing += count_missing(txn, DIRECTORY_TABLE_USER);
	directory_walk_begin(&walk, txn, TABLE, SLICE_NONE, SLICE_NONE);
	while (directory_walk_step(&walk))
		stray += !has_row(txn, walk.cursor.key);
	directory_walk_end(&walk);
	FINDINGS_WANT(
		findings, missing == 0 && stray == 0,
		"the index of intents, subscriptions and users has %" PRIu64
		" missing and %" PRIu64 " stray entries",
		missing, stray);
}
