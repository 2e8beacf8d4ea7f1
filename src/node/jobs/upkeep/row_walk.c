/*
 * The walks over bodies (row_walk.h).
 *
 * A walk notes the UIDNEXT of each mailbox, and then reads ranges of the table
 * FIXED. Two such notes show which rows are new, so apply records nothing.
 *
 * A complete walk ends with the rows that each mailbox has gained meanwhile.
 * With a reference index it goes by hash instead, which a COPY cannot change
 * and which is also the order of the body index.
 */
#include "node/jobs/upkeep/row_walk.h"

#include <limits.h>
#include <stdlib.h>

#include "base/compare.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/mailgroup/mailgroup_adopt.h"
#include "cluster/mailgroup/mailgroup_refs.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"
#include "node/core/node.h"
#include "raft/apply/meta.h"

struct uidnext {
	uint64_t mailbox;
	uint32_t group;
	uint32_t uid;
};

struct range {
	const struct node_group *group;
	struct mailgroup_body_position next;
	uint32_t end_uid; /* 0: it ends with the group, not the mailbox */
};

struct row_walk {
	struct buf uidnexts; /* struct uidnext */
	uint64_t after;      /* the last mailbox that was noted */
	struct buf ranges;   /* struct range */
	size_t ranges_done;
	struct range range; /* the current one, as of this transaction */
	struct buf rows;    /* struct walked_row, of this step */

	/* A complete walk. */
	const struct node_group *group;
	struct store_env *env; /* NULL before the first step */
	uint64_t applied;      /* at the first step */
	bool by_hash;
	struct sha256 next_hash;

	/* A walk in order. */
	struct node *node;
	const struct buf *since;
	unsigned changes;  /* of the node's groups, at the beginning */
	unsigned place;    /* of the group whose mailboxes are noted next */
	uint64_t expected; /* UIDs in the ranges */
};

/* ---- mailboxes ---- */

static int uidnext_order(const void *left, const void *right)
{
	const struct uidnext *a = left;
	const struct uidnext *b = right;

	if (a->group != b->group)
		return a->group < b->group ? -1 : 1;
	return compare_u64(&a->mailbox, &b->mailbox);
}

/* Advances `now` to the group's next mailbox. False: there is none. */
static bool next_mailbox(struct store_txn *txn, struct uidnext *now)
{
	struct mailgroup_status status;

	now->mailbox = mailgroup_mailbox_next(txn, now->mailbox);
	if (now->mailbox == 0)
		return false;
	mailgroup_status_get(txn, now->mailbox, 0, &status);
	now->uid = status.uidnext;
	return true;
}

static uint32_t first_new_uid(const struct buf *since,
			      const struct uidnext *now)
{
	size_t count = since->len / sizeof(*now);
	const struct uidnext *then =
		count > 0 ? bsearch(now, since->data, count, sizeof(*now),
				    uidnext_order)
			  : NULL;

	return then ? then->uid : 1;
}

/* Also lists the ranges to read. False: the group has no more mailboxes. */
static bool note_mailboxes(struct row_walk *walk,
			   const struct node_group *group,
			   struct store_txn *txn, unsigned max)
{
	struct uidnext now = { .mailbox = walk->after, .group = group->number };
	struct range range = { .group = group };

	for (; max > 0 && next_mailbox(txn, &now); max--) {
		buf_add(&walk->uidnexts, &now, sizeof(now));
		if (!walk->since)
			continue;
		range.next.mailbox = now.mailbox;
		range.next.uid = first_new_uid(walk->since, &now);
		range.end_uid = now.uid;
		if (range.next.uid >= range.end_uid)
			continue;
		buf_add(&walk->ranges, &range, sizeof(range));
		walk->expected += range.end_uid - range.next.uid;
	}
	walk->after = now.mailbox;
	if (walk->after == 0 && !walk->since)
		buf_add(&walk->ranges, &range, sizeof(range));
	return walk->after != 0;
}

/* ---- rows ---- */

/* NULL after the last. */
static struct range *current_range(const struct row_walk *walk)
{
	struct range *ranges = (void *)walk->ranges.data;

	return walk->ranges_done < walk->ranges.len / sizeof(*ranges)
		       ? &ranges[walk->ranges_done]
		       : NULL;
}

static bool range_reaches(const struct range *range, uint64_t mailbox,
			  uint32_t uid)
{
	return range->end_uid == 0 ||
	       (mailbox == range->next.mailbox && uid < range->end_uid);
}

static void add_row(void *arg, const struct sha256 *hash, uint64_t mailbox,
		    uint32_t uid)
{
	struct row_walk *walk = arg;
	const struct walked_row row = { *hash, mailbox };

	if (range_reaches(&walk->range, mailbox, uid))
		buf_add(&walk->rows, &row, sizeof(row));
}

/* Most ranges are short, so one transaction reads several. */
static void read_ranges(struct row_walk *walk, const struct node_group *group,
			struct store_txn *txn, unsigned left)
{
	struct range *range;

	while ((range = current_range(walk)) && range->group == group &&
	       left > 0) {
		struct mailgroup_body_position *next = &range->next;
		unsigned rows = left;

		if (range->end_uid != 0 && range->end_uid - next->uid < rows)
			rows = range->end_uid - next->uid;
		left -= rows;
		walk->range = *range;
		if (!mailgroup_local_bodies(txn, next, rows, add_row, walk) ||
		    !range_reaches(&walk->range, next->mailbox, next->uid))
			walk->ranges_done++;
	}
}

/* A row may have been copied behind the walk, and expunged ahead of it. */
static void read_gained_rows(struct row_walk *walk, struct store_txn *txn)
{
	struct mailgroup_local_filter local = { txn, add_row, walk };
	struct uidnext now = { .group = walk->group->number };
	struct op_id copy;
	uint64_t since_ms;

	MUST(walk->range.end_uid == 0);
	while (next_mailbox(txn, &now)) {
		uint32_t from = first_new_uid(&walk->uidnexts, &now);

		if (mailgroup_adopted_since(txn, now.mailbox, walk->applied))
			from = 1;
		/* An unfinished COPY has rows above UIDNEXT. */
		if (now.uid > from ||
		    mailgroup_copying(txn, now.mailbox, &copy, &since_ms))
			mailgroup_bodies_from(txn, now.mailbox, from,
					      mailgroup_if_local, &local);
	}
}

/* ---- steps; each returns whether more follow ---- */

static bool step_completely(struct row_walk *walk, struct store_env *env,
			    struct store_txn *txn, unsigned max)
{
	struct mailgroup_local_filter local = { txn, add_row, walk };
	struct meta meta;

	meta_get(txn, &meta);
	if (!walk->env) {
		walk->env = env;
		walk->applied = meta.applied_index;
		walk->by_hash = mailgroup_refs_status(txn).usable &&
				!store_env_is_damaged(env);
		if (!walk->by_hash)
			(void)note_mailboxes(walk, walk->group, txn, UINT_MAX);
	}
	if (walk->by_hash)
		return mailgroup_refs_walk(txn, &walk->next_hash, max,
					   mailgroup_if_local, &local);
	read_ranges(walk, walk->group, txn, max);
	if (!current_range(walk) && meta.applied_index != walk->applied)
		read_gained_rows(walk, txn);
	return current_range(walk) != NULL;
}

/* NULL: the walk is over. */
static const struct node_group *next_group(const struct row_walk *walk)
{
	if (walk->group)
		return walk->group;
	if (walk->place < atomic_load(&walk->node->group_count))
		return node_group(walk->node, walk->place);
	return current_range(walk) ? current_range(walk)->group : NULL;
}

static bool step_in_order(struct row_walk *walk, const struct node_group *group,
			  struct store_txn *txn, unsigned max)
{
	if (walk->place >= atomic_load(&walk->node->group_count))
		read_ranges(walk, group, txn, max);
	else if (!note_mailboxes(walk, group, txn, max))
		walk->place++;
	return next_group(walk) != NULL;
}

enum err row_walk_step(struct row_walk *walk, unsigned max,
		       struct walked_rows *rows_r)
{
	const struct node_group *group = next_group(walk);
	struct store_env *env = group ? replica_env(group->replica) : NULL;
	struct store_txn *txn;
	enum err err;

	MUST(max > 0);
	*rows_r = (struct walked_rows){ 0 };
	if (walk->node &&
	    atomic_load(&walk->node->group_changes) != walk->changes)
		return ERR_UNAVAILABLE;
	if (!group)
		return ERR_NONE;
	if (!env || (walk->env && walk->env != env) ||
	    store_read_begin(env, &txn))
		return ERR_UNAVAILABLE;
	buf_clear(&walk->rows);
	rows_r->more = walk->group ? step_completely(walk, env, txn, max)
				   : step_in_order(walk, group, txn, max);
	err = store_txn_error(txn);
	store_end(&txn);
	rows_r->at = (const void *)walk->rows.data;
	rows_r->count = err ? 0 : walk->rows.len / sizeof(*rows_r->at);
	return err;
}

/* ---- life ---- */

struct row_walk *row_walk_new(const struct node_group *group)
{
	struct row_walk *walk = mem_zalloc(1, sizeof(*walk));

	MUST(group->number != 0);
	walk->group = group;
	return walk;
}

struct row_walk *row_walk_in_order(struct node *node, const struct buf *since)
{
	struct row_walk *walk = mem_zalloc(1, sizeof(*walk));

	walk->node = node;
	walk->since = since;
	walk->changes = atomic_load(&node->group_changes);
	walk->place = 1; /* after the directory */
	return walk;
}

void row_walk_free(struct row_walk **walkp)
{
	struct row_walk *walk = *walkp;

	*walkp = NULL;
	if (!walk)
		return;
	buf_fini(&walk->uidnexts);
	buf_fini(&walk->ranges);
	buf_fini(&walk->rows);
	mem_free(walk);
}

uint64_t row_walk_expected(const struct row_walk *walk)
{
	return walk->expected;
}

void row_walk_take_uidnexts(struct row_walk *walk, struct buf *out)
{
	MUST(!current_range(walk));
	buf_fini(out);
	*out = walk->uidnexts;
	walk->uidnexts = (struct buf){ 0 };
	if (out->len > 0)
		qsort(out->data, out->len / sizeof(struct uidnext),
		      sizeof(struct uidnext), uidnext_order);
}
