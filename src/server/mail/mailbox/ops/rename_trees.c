/*
 * The groups and the quota of a RENAME between trees (rename_trees.h).
 */
#include "server/mail/mailbox/ops/rename_trees.h"

#include "cluster/directory/members/folder_move.h"
#include "server/mail/mailbox/mail_find.h"

void rename_trees_fini(struct rename_trees *trees)
{
	buf_fini(&trees->ids);
	usage_sum_fini(&trees->sum);
}

/* RENAME itself refuses a larger tree. */
static void list_mailboxes(struct store_txn *txn, struct slice top,
			   struct buf *ids)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;

	if (directory_mailbox_find(txn, top, &mailbox))
		buf_add(ids, &mailbox.id, sizeof(mailbox.id));
	folder_move_walk_below(&walk, txn, top);
	for (unsigned i = 0;
	     i < DIRECTORY_TREE_MAX && directory_mailbox_next(&walk, &mailbox);
	     i++)
		buf_add(ids, &mailbox.id, sizeof(mailbox.id));
	directory_walk_end(&walk);
}

size_t rename_trees_count(struct store_txn *txn, struct slice top)
{
	struct buf ids = { 0 };
	size_t count;

	list_mailboxes(txn, top, &ids);
	count = ids.len / sizeof(uint64_t);
	buf_fini(&ids);
	return count;
}

/* False: the name would begin a tree, or belongs to another server. */
static bool find_tree(struct store_txn *txn, struct slice name,
		      struct directory_mailbox *tree_r)
{
	struct buf owner = { 0 };
	bool is_shared = !names_add_owner(name, &owner);

	*tree_r = (struct directory_mailbox){ .name = name };
	tree_r->group = directory_home_find(
		txn, is_shared ? names_root(name) : buf_slice(&owner),
		is_shared, &tree_r->root);
	buf_fini(&owner);
	return tree_r->group != 0;
}

void rename_trees_find(struct rename_trees *trees, const struct node *node,
		       struct store_txn *txn, struct slice from,
		       struct slice to)
{
	struct directory_mailbox top;
	struct directory_mailbox tree;

	trees->source = trees->target = 0;
	buf_clear(&trees->ids);
	if (!node_has(node, FEATURE_FOLDER_MOVES) ||
	    slice_eq(names_root(from), names_root(to)) ||
	    (names_is_personal(from) && names_is_root(from)) ||
	    !folder_move_top(txn, from, &top) || top.group == 0 ||
	    !find_tree(txn, to, &tree))
		return;
	trees->source = top.group;
	trees->target = tree.group;
	trees->limits = mail_target(node->settings, txn, &tree);
	if (trees->limits.quota_octets > 0 || trees->limits.quota_messages > 0)
		list_mailboxes(txn, from, &trees->ids);
}

enum {
	COUNT,
	ADD,
	CHECK
};

static struct flow_next count(struct flow *flow)
{
	struct rename_trees *trees = flow->owner;
	const uint64_t *ids = (const void *)trees->ids.data;
	struct mailgroup_read_usage page = {
		.roots = ids + trees->counted,
		.count = trees->ids.len / sizeof(*ids) - trees->counted,
	};

	if (page.count > MAILGROUP_USAGE_ROOTS_MAX)
		page.count = MAILGROUP_USAGE_ROOTS_MAX;
	trees->counted += page.count;
	trees->sum.of_mailboxes = page.count > 0;
	if (page.count > 0)
		return usage_sum_await(flow, &trees->sum, trees->source, &page,
				       ADD);
	if (trees->usage.messages == 0)
		return flow_end(flow, ERR_NONE);
	page = (struct mailgroup_read_usage){ &trees->limits.root, 1 };
	return usage_sum_await(flow, &trees->sum, trees->target, &page, CHECK);
}

static enum err add_answer(struct rename_trees *trees)
{
	struct mailgroup_usage more = { 0 };
	enum err err = usage_sum_result(&trees->sum, &more);

	trees->usage.octets += more.octets;
	trees->usage.messages += more.messages;
	return err;
}

static struct flow_next add(struct flow *flow)
{
	return flow_check(flow, add_answer(flow->owner), COUNT);
}

static struct flow_next check(struct flow *flow)
{
	struct rename_trees *trees = flow->owner;
	enum err err = add_answer(trees);

	return flow_end(flow, err ? err
				  : mailgroup_usage_check(&trees->limits,
							  trees->usage));
}

static const struct flow_step steps[] = {
	[COUNT] = { "count the mail", count, THEN(ADD, CHECK) },
	[ADD] = { "add it up", add, THEN(COUNT) },
	[CHECK] = { "compare with the quota", check, THEN_END },
};

static const struct flow_table table =
	FLOW_TABLE("the quota of a RENAME", steps);

static void ended(struct flow *flow)
{
	struct rename_trees *trees = flow->owner;

	flow_resume(trees->caller, flow->err);
}

struct flow_next rename_trees_await_quota(struct flow *flow,
					  struct rename_trees *trees,
					  unsigned next)
{
	if (trees->ids.len == 0)
		return flow_go(flow, next);
	trees->caller = flow;
	trees->counted = 0;
	trees->usage = (struct mailgroup_usage){ 0 };
	flow_init(&trees->flow, flow->node, flow->loop, trees);
	flow_start(&trees->flow, &table, ended);
	return flow_wait(next);
}
