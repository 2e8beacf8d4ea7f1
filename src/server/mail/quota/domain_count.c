/*
 * Counts a domain (domain_count.h): lists its quota roots, and asks each group
 * for their sum.
 */
#include "server/mail/quota/domain_count.h"

#include "base/compare.h"
#include "base/text/letter_case.h"
#include "cluster/access/domain_roots.h"
#include "node/settings/user_names.h"

static enum err read_roots(struct flow *flow, struct store_txn *txn)
{
	struct domain_count *count = flow->owner;
	struct buf default_domain = { 0 };
	struct slice name = count->quota.name;
	bool is_default;

	letter_case_fold(user_names_default_domain(flow->node->settings),
			 &default_domain);
	is_default = slice_eq(name, buf_slice(&default_domain));
	if (count->sum.of_extras)
		domain_roots_add_deleted(txn, name, is_default, &count->roots);
	else
		domain_roots_list(txn, name, is_default, &count->roots);
	buf_fini(&default_domain);
	return ERR_NONE;
}

struct keeper {
	struct tree_node node;
	struct domain_root root;
	struct mailgroup_usage kept;
};

static int compare_roots(const void *left, const void *right)
{
	const struct domain_root *a = left;
	const struct domain_root *b = right;

	return a->group != b->group ? compare_numbers(a->group, b->group)
				    : compare_numbers(a->id, b->id);
}

static void note_kept(void *arg, uint64_t id, struct mailgroup_usage kept)
{
	struct domain_count *count = arg;
	const struct domain_root root = { id, count->sum.query.group };
	struct keeper *keeper = (void *)tree_find(&count->keepers, &root);

	if (tree_empty(&count->keepers))
		tree_init(&count->keepers, compare_roots,
			  TREE_KEY(struct keeper, node, root));
	if (!keeper) {
		keeper = ARENA_NEW(&count->arena, struct keeper);
		*keeper = (struct keeper){ .root = root };
		(void)tree_insert(&count->keepers, &keeper->node);
	}
	keeper->kept.octets += kept.octets;
	keeper->kept.messages += kept.messages;
}

static void add_but_largest(uint64_t value, uint64_t *sum, uint64_t *largest)
{
	*sum += value < *largest ? value : *largest;
	if (value > *largest)
		*largest = value;
}

/* One owner has a bound of its own, and must not stop the domain. */
static void add_kept(struct domain_count *count, const struct domain_root *root)
{
	const struct keeper *keeper = (void *)tree_find(&count->keepers, root);

	if (!keeper)
		return;
	add_but_largest(keeper->kept.octets, &count->kept.octets,
			&count->most_kept.octets);
	add_but_largest(keeper->kept.messages, &count->kept.messages,
			&count->most_kept.messages);
}

enum {
	COLLECT,
	ASK,
	LIST_KEPT,
	ADD
};

static struct flow_next collect(struct flow *flow)
{
	return flow_read_on_pool(flow, 0, read_roots, ASK);
}

static struct flow_next ask(struct flow *flow)
{
	struct domain_count *count = flow->owner;
	const struct domain_root *roots = (const void *)count->roots.data;
	size_t end = count->roots.len / sizeof(*roots);
	uint64_t ids[MAILGROUP_USAGE_ROOTS_MAX];
	struct mailgroup_read_usage request = { ids, 0 };
	size_t most =
		count->sum.of_extras ? USAGE_EXTRAS_ROOTS_MAX : ARRAY_LEN(ids);
	size_t at = count->next;
	uint32_t group;

	if (flow->node->stopping || at == end)
		return flow_end(flow, at == end ? ERR_NONE : ERR_UNAVAILABLE);
	group = roots[at].group;
	if (count->sum.of_extras && !id_set_has(&count->listed, group) &&
	    !id_set_has(&count->unavailable, group))
		return usage_sum_await_kept(flow, &count->sum, group, 0,
					    LIST_KEPT);
	for (; at < end && roots[at].group == group && request.count < most;
	     at++) {
		ids[request.count++] = roots[at].id;
		if (count->sum.of_extras)
			add_kept(count, &roots[at]);
	}
	count->next = at;
	if (!id_set_has(&count->unavailable, group))
		return usage_sum_await(flow, &count->sum, group, &request, ADD);
	count->is_partial = true;
	return flow_go(flow, ASK);
}

static struct flow_next list_kept(struct flow *flow)
{
	struct domain_count *count = flow->owner;
	uint32_t group = count->sum.query.group;
	uint64_t after;

	if (flow->err || flow->node->stopping ||
	    usage_sum_each_kept(&count->sum, note_kept, count, &after))
		id_set_add(&count->unavailable, group);
	else if (after != 0)
		return usage_sum_await_kept(flow, &count->sum, group, after,
					    LIST_KEPT);
	id_set_add(&count->listed, group);
	return flow_go(flow, ASK);
}

static struct flow_next add(struct flow *flow)
{
	struct domain_count *count = flow->owner;
	struct mailgroup_usage usage = { 0 };

	if (flow->err ||
	    (count->sum.of_extras
		     ? usage_sum_add_extras(&count->sum, &count->extras)
		     : usage_sum_result(&count->sum, &usage))) {
		id_set_add(&count->unavailable, count->sum.query.group);
		count->is_partial = true;
	} else {
		count->usage.octets += usage.octets;
		count->usage.messages += usage.messages;
	}
	return flow_go(flow, ASK);
}

static const struct flow_step steps[] = {
	[COLLECT] = { "list the quota roots", collect, THEN(ASK) },
	[ASK] = { "ask a group", ask, THEN(ASK, LIST_KEPT, ADD) },
	[LIST_KEPT] = { "list its kept mail", list_kept, THEN(ASK, LIST_KEPT),
			TAKES_ERRORS },
	[ADD] = { "add its usage", add, THEN(ASK), TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a domain's usage", steps);

static void ended(struct flow *flow)
{
	struct domain_count *count = flow->owner;
	struct domain_quota *quota = &count->quota;

	if (!count->sum.of_extras)
		quota->is_full =
			count->usage.octets >= quota->limits.bytes ||
			count->usage.messages >= quota->limits.messages ||
			(count->is_partial && quota->is_full);
	flow_resume(count->caller, flow->err);
}

static struct flow_next start(struct flow *flow, struct domain_count *count,
			      unsigned next)
{
	count->caller = flow;
	count->is_partial = false;
	count->next = 0;
	flow_init(&count->flow, flow->node, flow->loop, count);
	flow_start(&count->flow, &table, ended);
	return flow_wait(next);
}

struct flow_next domain_count_await(struct flow *flow,
				    struct domain_count *count, unsigned next)
{
	count->sum.of_extras = false;
	count->usage = (struct mailgroup_usage){ 0 };
	buf_clear(&count->roots);
	return start(flow, count, next);
}

struct flow_next domain_count_await_extras(struct flow *flow,
					   struct domain_count *count,
					   unsigned next)
{
	count->sum.of_extras = true;
	count->extras = (struct usage_extras){ .uploaded = 0 };
	count->kept = count->most_kept = (struct mailgroup_usage){ 0 };
	return start(flow, count, next);
}

void domain_count_fini(struct domain_count *count)
{
	id_set_fini(&count->unavailable);
	id_set_fini(&count->listed);
	arena_fini(&count->arena);
	buf_fini(&count->roots);
	usage_sum_fini(&count->sum);
	memset(count, 0, sizeof(*count));
}
