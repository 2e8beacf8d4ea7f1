/*
 * The groups, ACLs and quota of a RENAME between trees (rename_trees.h).
 */
#include "server/mail/mailbox/ops/rename_trees.h"

#include "base/text/letter_case.h"
#include "cluster/access/domains.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/members/folder_move.h"
#include "node/settings/user_names.h"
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

const char *rename_trees_refusal(struct store_txn *txn, struct slice from,
				 struct slice to)
{
	bool same_tree = slice_eq(names_root(from), names_root(to));
	struct directory_mailbox top;

	if (names_is_inbox(from) && names_is_inbox(to))
		return "an INBOX cannot become another user's; rename the user "
		       "with `murderctl user rename`, or MOVE the messages";
	if (names_is_inbox(from) && !same_tree)
		return "INBOX can only be renamed to a folder of the same "
		       "user; "
		       "create the other folder and MOVE the messages there";
	if (!names_is_inbox(from) && names_is_below(to, from))
		return "a folder cannot be moved below itself; rename it to a "
		       "name outside it first";
	if (names_is_inbox(to) && !directory_mailbox_find(txn, to, &top))
		return "a folder cannot become an INBOX; create the user with "
		       "`murderctl user add`, and choose a name below it";
	return NULL;
}

static struct slice domain_of(const struct settings *settings,
			      struct slice name)
{
	struct slice domain = names_domain(name);

	return domain.len > 0 ? domain : user_names_default_domain(settings);
}

/* Can users of other domains name it, with no border (access.h) before it? */
static bool is_open_to_domains(const struct settings *settings,
			       struct store_txn *txn, struct slice name)
{
	struct slice domain = domain_of(settings, name);

	if (domain_is_separate(txn, domain))
		return false;
	if (names_is_personal(name))
		return domain.len > 0;
	return !settings->shared_by_domain && names_domain(name).len == 0;
}

static bool widens_anyone(const struct settings *settings,
			  struct store_txn *txn, struct slice from,
			  struct slice to)
{
	struct slice successor =
		domain_successor(txn, domain_of(settings, from));
	bool was_open = is_open_to_domains(settings, txn, from);

	if (slice_eq(names_root(from), names_root(to)))
		return false;
	/* In that user's tree, the word means only the user. */
	if (names_is_owner(from, SLICE_LIT("anyone")))
		return true;
	/* No user can name such a public folder. */
	if (!settings->shared_by_domain && !names_is_personal(from) &&
	    names_domain(from).len > 0)
		return true;
	if (letter_case_eq(domain_of(settings, from),
			   domain_of(settings, to)) ||
	    (successor.len > 0 &&
	     letter_case_eq(successor, domain_of(settings, to))))
		return !was_open && is_open_to_domains(settings, txn, to);
	return !was_open || domain_is_separate(txn, domain_of(settings, to));
}

uint8_t rename_trees_privacy(const struct node *node, struct store_txn *txn,
			     struct slice from, struct slice to)
{
	return widens_anyone(node->settings, txn, from, to)
		       ? DIRECTORY_NO_ANYONE
		       : 0;
}

bool rename_trees_user_widens(const struct node *node, struct store_txn *txn,
			      const struct directory_user_rename *rename)
{
	struct buf from = { 0 }, to = { 0 };
	bool widens;

	names_add_inbox(rename->from, &from);
	names_add_inbox(rename->to, &to);
	widens = rename_trees_privacy(node, txn, buf_slice(&from),
				      buf_slice(&to)) != 0;
	buf_fini(&from);
	buf_fini(&to);
	return widens;
}

void rename_trees_find(struct rename_trees *trees, const struct node *node,
		       struct store_txn *txn, struct slice from,
		       struct slice to)
{
	struct directory_mailbox top;
	struct directory_mailbox tree;

	trees->source = trees->target = 0;
	buf_clear(&trees->ids);
	if (slice_eq(names_root(from), names_root(to)) ||
	    names_is_inbox(from) || !folder_move_top(txn, from, &top) ||
	    top.group == 0 || !find_tree(txn, to, &tree))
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
