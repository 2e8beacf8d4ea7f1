/*
 * FIND, LIST and the changes of an MUPDATE client: what the directory's copy
 * here says.
 *
 * FIND and changes are read in a transaction of their own, which ends
 * within the turn. All chunks of a list are read in one (moment.h), and
 * the changes behind it begin at its index: so each is told once. Failures: a
 * copy that cannot be read or, without a majority, not be made fresh, as a list
 * from it would make backends delete mail; a client that takes too long for a
 * list is cut off.
 */
#include <stdlib.h>

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/directory.h"
#include "cluster/directory/migration/migration.h"
#include "cluster/directory/members/roles.h"
#include "raft/apply/meta.h"
#include "io/net/stream.h"
#include "server/protocols/mupdate/mupdate_op.h"
#include "server/protocols/mupdate/name_order.h"
#include "node/core/node.h"
#include "node/flow/flow.h"

struct read_op {
	struct mupdate_client *client;
	struct mupdate_ask *ask;
	flow_reader *reader; /* NULL: a list */
	bool barrier;        /* it needs all that was acknowledged before */
	struct flow flow;

	/* the answer under way, in the ask's arena */
	struct slice *locations; /* of groups, as far as known */
	uint32_t location_count;
	struct mupdate_record *records;
	size_t count;
	size_t octets;
};

/* Rows that one answer looks at, however few of them it tells. */
#define ROWS_MAX 2000

/* ---- records ---- */

/* One of ours that moves to another group is used all the while. */
struct mupdate_record mupdate_record_of(const struct directory_mailbox *mailbox,
					struct arena *arena)
{
	return (struct mupdate_record){
		.state = mailbox->state == DIRECTORY_RESERVED ? MUPDATE_RESERVED
							      : MUPDATE_ACTIVE,
		.name = mupdate_name_out(mailbox->name, arena),
		.location = mailbox->location,
		.acl = mailbox->acl,
	};
}

struct slice mupdate_group_location(struct store_txn *txn, uint32_t number,
				    struct arena *arena)
{
	struct directory_member member = { .node = 0 };
	struct directory_group group;

	if (directory_group_find(txn, number, &group))
		(void)directory_member_find(txn, roles_group_place(txn, &group),
					    &member);
	return slice_str(arena_printf(arena, "%.*s!g%u", SLICE_FMT(member.name),
				      number));
}

/* For walks, which meet each group many times. */
static void locations_begin(struct read_op *op, struct store_txn *txn)
{
	struct directory_counters counters;

	directory_counters_get(txn, &counters);
	op->location_count = counters.next_group;
	op->locations = arena_zalloc(op->ask->arena, op->location_count,
				     sizeof(*op->locations));
}

static struct slice location_of(struct read_op *op, struct store_txn *txn,
				const struct directory_mailbox *mailbox)
{
	uint32_t group = mailbox->group;

	if (group == 0)
		return mailbox->location;
	if (group >= op->location_count)
		return mupdate_group_location(txn, group, op->ask->arena);
	if (op->locations[group].len == 0)
		op->locations[group] =
			mupdate_group_location(txn, group, op->ask->arena);
	return op->locations[group];
}

/* The answer outlives the transaction. */
static void take_record(struct read_op *op, struct store_txn *txn,
			const struct directory_mailbox *mailbox,
			struct mupdate_record *record)
{
	struct arena *arena = op->ask->arena;
	struct slice location = location_of(op, txn, mailbox);

	*record = mupdate_record_of(mailbox, arena);
	record->name = arena_slice(arena, record->name);
	record->location =
		mailbox->group == 0 ? arena_slice(arena, location) : location;
	record->acl = arena_slice(arena, record->acl);
}

/* Room for one more; the array grows, as most answers have few. */
static struct mupdate_record *add_record(struct read_op *op)
{
	struct mupdate_record *grown;

	if ((op->count & (op->count - 1)) == 0) {
		grown = arena_zalloc(op->ask->arena,
				     op->count > 0 ? 2 * op->count : 1,
				     sizeof(*grown));
		if (op->count > 0)
			memcpy(grown, op->records, op->count * sizeof(*grown));
		op->records = grown;
	}
	return &op->records[op->count++];
}

/* After each record: is the answer long enough? */
static bool is_full(struct read_op *op)
{
	const struct mupdate_record *record = &op->records[op->count - 1];

	op->octets += record->name.len + record->location.len + record->acl.len;
	return op->count >= MUPDATE_CHUNK_RECORDS ||
	       op->octets >= MUPDATE_CHUNK_OCTETS;
}

/*
 * What is in quarantine is told as if it had been deleted. Collections are left
 * out: other servers cannot proxy to them.
 */
static bool is_told(const struct directory_mailbox *mailbox)
{
	return mailbox->group == 0 || directory_is_served(mailbox);
}

/* ---- FIND ---- */

/*
 * At its start a Cyrus backend sends LIST "server!", looks up each of its other
 * mailboxes, and deletes those that are on another server. Its copy of a
 * migrated tree is the way back, so it must not find those. It then tries to
 * ACTIVATE them, is refused, and goes on.
 */
static bool is_hidden(const struct read_op *op, struct store_txn *txn,
		      const struct directory_mailbox *mailbox)
{
	return op->client->synchronises && mailbox->group != 0 &&
	       directory_tree_was_migrated(txn, mailbox->name);
}

static enum err run_find(struct flow *flow, struct store_txn *txn)
{
	struct read_op *op = flow->owner;
	struct mupdate_ask_find *ask =
		container_of(op->ask, struct mupdate_ask_find, ask);
	struct directory_mailbox mailbox;
	struct slice name;

	ask->record = (struct mupdate_record){ .name = ask->name };
	if (mupdate_name_in(ask->name, op->ask->arena, &name) == ERR_NONE &&
	    directory_mailbox_find(txn, name, &mailbox) && is_told(&mailbox) &&
	    !is_hidden(op, txn, &mailbox))
		take_record(op, txn, &mailbox, &ask->record);
	return ERR_NONE;
}

/* ---- places ---- */

/*
 * A place in the change table, as clients get it: a log index and how many of
 * its names were told, as one entry may rename more mailboxes than an answer
 * holds. All of them: PLACE_WHOLE.
 */
#define PLACE_BITS 20
#define PLACE_WHOLE ((1u << PLACE_BITS) - 1)

static uint64_t place_of(uint64_t index, uint32_t rows)
{
	MUST(index < UINT64_MAX >> PLACE_BITS);
	return index << PLACE_BITS | rows;
}

static uint64_t index_of(uint64_t place)
{
	return place >> PLACE_BITS;
}

/* ---- LIST ---- */

static bool passes(const struct mupdate_filter *filter, struct slice location)
{
	struct slice server = directory_server_of(location);

	if (!slice_has_prefix(location, filter->prefix))
		return false;
	for (unsigned i = 0; i < filter->server_count; i++)
		if (slice_eq(filter->servers[i], server))
			return true;
	return filter->server_count == 0;
}

static enum err run_list(struct read_op *op, struct store_txn *txn)
{
	struct mupdate_ask_list *ask =
		container_of(op->ask, struct mupdate_ask_list, ask);
	struct directory_mailbox mailbox;
	struct name_walk walk;
	unsigned looked = 0;
	bool full = false;
	struct meta meta;

	op->client->synchronises |=
		slice_has_suffix(ask->filter->prefix, SLICE_LIT("!"));
	meta_get(txn, &meta);
	locations_begin(op, txn);
	name_walk_begin(&walk, moment_order(&op->client->list), txn,
			ask->after);
	while (!full && name_walk_next(&walk, &mailbox)) {
		full = ++looked == ROWS_MAX;
		if (is_told(&mailbox) &&
		    passes(ask->filter, location_of(op, txn, &mailbox))) {
			take_record(op, txn, &mailbox, add_record(op));
			full = is_full(op) || full;
		}
	}
	if (full)
		ask->after = name_walk_place(&walk, op->ask->arena);
	name_walk_end(&walk);
	ask->more = full;
	ask->index = place_of(meta.applied_index, PLACE_WHOLE);
	ask->records = op->records;
	ask->count = op->count;
	return ERR_NONE;
}

/* ---- changes ---- */

/* Where the table goes on behind a place. */
struct changes {
	struct directory_walk walk;
	uint64_t index; /* of the last row */
	uint32_t rows;  /* of this index, so far */
};

/* ERR_STALE: rows behind the place may have gone. */
static enum err changes_begin(struct changes *changes, struct store_txn *txn,
			      uint64_t place)
{
	uint32_t told = place & PLACE_WHOLE;
	struct directory_change_name change;
	struct directory_counters counters;

	directory_counters_get(txn, &counters);
	changes->index = index_of(place);
	changes->rows = 0;
	if (told < PLACE_WHOLE)
		changes->index--;
	if (changes->index < counters.change_floor)
		return ERR_STALE;
	directory_change_walk(&changes->walk, txn, changes->index);
	if (told == PLACE_WHOLE)
		return ERR_NONE;
	while (changes->rows < told &&
	       directory_change_next(&changes->walk, &change))
		changes->rows++;
	changes->index++;
	return ERR_NONE;
}

static bool changes_next(struct changes *changes,
			 struct directory_change_name *change_r)
{
	if (!directory_change_next(&changes->walk, change_r))
		return false;
	if (change_r->index != changes->index)
		changes->rows = 0;
	changes->index = change_r->index;
	changes->rows++;
	return true;
}

/* A name that has changed again is told where its last row is. */
static bool tell_change(struct read_op *op, struct store_txn *txn,
			const struct directory_change_name *change)
{
	struct directory_mailbox mailbox;
	struct mupdate_record *record;
	bool found = directory_mailbox_find(txn, change->name, &mailbox);

	if (found ? mailbox.changed_index > change->index : !change->gone)
		return false;
	if (names_is_collection(change->name) ||
	    (found && mailbox.group != 0 && MUTANT("local_unstreamed")))
		return false;
	if (found && is_told(&mailbox)) {
		take_record(op, txn, &mailbox, add_record(op));
	} else {
		record = add_record(op);
		record->state = MUPDATE_GONE;
		record->name = arena_slice(
			op->ask->arena,
			mupdate_name_out(change->name, op->ask->arena));
	}
	return is_full(op);
}

static int by_name(const void *a, const void *b)
{
	const struct mupdate_record *one = *(struct mupdate_record *const *)a;
	const struct mupdate_record *two = *(struct mupdate_record *const *)b;
	int order = slice_cmp(one->name, two->name);

	return order ? order : (one > two) - (one < two);
}

/*
 * A row is not known to be the last of its name if others are of the same
 * entry, or if the name was there once more and is gone again. What is told
 * again behind it is told there.
 */
static void drop_repeated(struct read_op *op)
{
	struct mupdate_record **sorted =
		arena_zalloc(op->ask->arena, op->count, sizeof(*sorted));
	size_t left = 0;

	for (size_t i = 0; i < op->count; i++)
		sorted[i] = &op->records[i];
	if (op->count > 1)
		qsort(sorted, op->count, sizeof(*sorted), by_name);
	for (size_t i = 1; i < op->count; i++)
		if (slice_eq(sorted[i - 1]->name, sorted[i]->name))
			sorted[i - 1]->name = SLICE_NONE;
	for (size_t i = 0; i < op->count; i++)
		if (op->records[i].name.len > 0)
			op->records[left++] = op->records[i];
	op->count = left;
}

static enum err run_changes(struct flow *flow, struct store_txn *txn)
{
	struct read_op *op = flow->owner;
	struct mupdate_ask_changes *ask =
		container_of(op->ask, struct mupdate_ask_changes, ask);
	struct directory_change_name change;
	struct changes changes;
	unsigned looked = 0;
	bool full = false;
	enum err err = changes_begin(&changes, txn, ask->index);

	if (err)
		return err;
	locations_begin(op, txn);
	if (MUTANT("M31"))
		(void)changes_next(&changes, &change);
	while (!full && changes_next(&changes, &change))
		full = tell_change(op, txn, &change) || ++looked == ROWS_MAX;
	directory_walk_end(&changes.walk);
	if (changes.rows >= PLACE_WHOLE) /* no place can express it */
		return ERR_STALE;
	drop_repeated(op);
	ask->index = place_of(changes.index, full ? changes.rows : PLACE_WHOLE);
	ask->more = full;
	ask->records = op->records;
	ask->count = op->count;
	return ERR_NONE;
}

/* ---- the request ---- */

enum {
	REFRESH,
	READ,
	SNAPSHOT,
	LIST
};

static struct flow_next refresh(struct flow *flow)
{
	struct read_op *op = flow->owner;

	if (op->barrier)
		return flow_read_index(flow, 0, op->reader ? READ : SNAPSHOT);
	return flow_yield(flow, op->reader ? READ : LIST);
}

static struct flow_next read_now(struct flow *flow)
{
	struct read_op *op = flow->owner;

	return flow_end(flow, flow_read(flow, 0, op->reader));
}

static void list_ready(struct moment_reader *reader)
{
	flow_resume(reader->owner, ERR_NONE);
}

static struct flow_next snapshot(struct flow *flow)
{
	struct read_op *op = flow->owner;
	struct mupdate_client *client = op->client;

	client->list.owner = flow;
	moment_take(client->link->loop, &client->list, flow->read.index,
		    list_ready);
	return flow_wait(LIST);
}

static struct flow_next list_chunk(struct flow *flow)
{
	struct read_op *op = flow->owner;
	struct moment_reader *reader = &op->client->list;
	struct store_txn *txn = moment_txn(reader);
	enum err err = ERR_UNAVAILABLE;

	if (txn && !name_order_look(moment_order(reader), txn))
		return flow_yield(flow, LIST);
	if (txn)
		err = run_list(op, txn);
	if (txn && store_txn_error(txn))
		err = ERR_UNAVAILABLE;
	if (err || !container_of(op->ask, struct mupdate_ask_list, ask)->more)
		moment_give(reader);
	return flow_end(flow, err);
}

static const struct flow_step steps[] = {
	[REFRESH] = { "refresh the directory", refresh,
		      THEN(READ, SNAPSHOT, LIST) },
	[READ] = { "read the names", read_now, THEN_END },
	[SNAPSHOT] = { "get a snapshot", snapshot, THEN(LIST) },
	[LIST] = { "list the next names", list_chunk, THEN(LIST) },
};

static const struct flow_table table = FLOW_TABLE("MUPDATE", steps);

static void answer(struct flow *flow)
{
	struct read_op *op = flow->owner;

	op->ask->err = flow->err;
	op->client->answered(op->client, op->ask);
	mem_free(op);
}

static void begin(struct mupdate_client *client, struct mupdate_ask *ask,
		  flow_reader *reader, bool barrier)
{
	struct server_loop *loop = client->link->loop;
	struct read_op *op = mem_zalloc(1, sizeof(*op));

	op->client = client;
	op->ask = ask;
	op->reader = reader;
	op->barrier = barrier;
	flow_init(&op->flow, loop->node, loop->io, op);
	flow_start(&op->flow, &table, answer);
}

void op_mupdate_find_begin(struct mupdate_client *client,
			   struct mupdate_ask *ask)
{
	begin(client, ask, run_find, !MUTANT("M14"));
}

static void list_is_over(struct moment_reader *reader)
{
	struct mupdate_client *client =
		container_of(reader, struct mupdate_client, list);

	mupdate_client_tell(client, "takes too long for a list: cut off");
	if (client->link->stream)
		io_stream_abort(client->link->stream, ERR_TIMEOUT);
}

void op_mupdate_list_begin(struct mupdate_client *client,
			   struct mupdate_ask *ask)
{
	bool first =
		container_of(ask, struct mupdate_ask_list, ask)->after.len == 0;

	if (first)
		moment_give(&client->list); /* of a list that was left */
	client->list.over = list_is_over;
	begin(client, ask, NULL, first);
}

void op_mupdate_changes_begin(struct mupdate_client *client,
			      struct mupdate_ask *ask)
{
	bool barrier =
		container_of(ask, struct mupdate_ask_changes, ask)->barrier;

	server_loop_follow(client->link->loop, &client->names);
	begin(client, ask, run_changes, barrier && !MUTANT("M32"));
}
