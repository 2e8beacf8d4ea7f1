/*
 * Counts a domain (domain_count.h): lists its quota roots, and asks each group
 * for their sum.
 */
#include "server/quota/domain_count.h"

#include <stdlib.h>

#include "base/letter_case.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/spelling.h"
#include "node/core/user_names.h"

struct root {
	uint64_t id;
	uint32_t group;
};

struct search {
	struct store_txn *txn;
	struct buf *roots;
};

static bool find_after(struct store_txn *txn, struct slice prefix,
		       struct slice after, struct directory_mailbox *mailbox_r)
{
	struct directory_walk walk;
	bool found;

	directory_mailbox_walk(&walk, txn, prefix, after);
	found = directory_mailbox_next(&walk, mailbox_r);
	directory_walk_end(&walk);
	return found;
}

/*
 * It reads the top of each tree and its first folder, as a shared tree may lack
 * the top. Other names can sort between the two.
 */
static void add_roots(void *arg, struct slice domain)
{
	const struct search *search = arg;
	struct directory_mailbox mailbox;
	struct buf prefix = { 0 };
	struct buf after = { 0 };

	if (domain.len > 0)
		buf_printf(&prefix, "%.*s!", SLICE_FMT(domain));
	while (find_after(search->txn, buf_slice(&prefix), buf_slice(&after),
			  &mailbox)) {
		const struct root root = { mailbox.root, mailbox.group };
		struct slice its_domain = names_domain(mailbox.name);

		buf_clear(&after);
		if (mailbox.group == 0) {
			buf_add_slice(&after, mailbox.name);
		} else if (its_domain.len != domain.len) {
			buf_printf(&after, "%.*s!\xff", SLICE_FMT(its_domain));
		} else {
			buf_add(search->roots, &root, sizeof(root));
			buf_add_slice(&after, names_root(mailbox.name));
			if (!names_is_root(mailbox.name))
				buf_add_str(&after, ".\xff");
		}
	}
	buf_fini(&prefix);
	buf_fini(&after);
}

static int by_group(const void *a, const void *b)
{
	const struct root *left = a;
	const struct root *right = b;

	if (left->group != right->group)
		return left->group < right->group ? -1 : 1;
	return (left->id > right->id) - (left->id < right->id);
}

static enum err read_roots(struct flow *flow, struct store_txn *txn)
{
	struct domain_count *count = flow->owner;
	struct search search = { txn, &count->roots };
	const struct spelling_search spellings = {
		.table = DIRECTORY_TABLE_MAILBOX,
		.name = count->quota.name,
		.end = '!',
		.found = add_roots,
		.arg = &search,
	};
	struct buf default_domain = { 0 };

	(void)spelling_search(txn, &spellings);
	letter_case_fold(user_names_default_domain(flow->node->settings),
			 &default_domain);
	if (slice_eq(count->quota.name, buf_slice(&default_domain)))
		add_roots(&search, SLICE_NONE);
	buf_fini(&default_domain);
	return ERR_NONE;
}

static enum err collect_roots(struct flow *flow)
{
	struct domain_count *count = flow->owner;
	enum err err = flow_read(flow, 0, read_roots);

	if (count->roots.len > 0)
		qsort(count->roots.data, count->roots.len / sizeof(struct root),
		      sizeof(struct root), by_group);
	return err;
}

enum {
	COLLECT,
	ASK,
	ADD
};

static struct flow_next collect(struct flow *flow)
{
	return flow_on_pool(flow, collect_roots, ASK);
}

static struct flow_next ask(struct flow *flow)
{
	struct domain_count *count = flow->owner;
	const struct root *roots = (const void *)count->roots.data;
	size_t end = count->roots.len / sizeof(*roots);
	uint64_t ids[MAILGROUP_USAGE_ROOTS_MAX];
	struct mailgroup_read_usage request = { ids, 0 };
	size_t at = count->next;
	uint32_t group;

	if (flow->node->stopping || at == end)
		return flow_end(flow, at == end ? ERR_NONE : ERR_UNAVAILABLE);
	for (group = roots[at].group; at < end && roots[at].group == group &&
				      request.count < ARRAY_LEN(ids);
	     at++)
		if (at == 0 || by_group(&roots[at], &roots[at - 1]) != 0)
			ids[request.count++] = roots[at].id;
	count->next = at;
	if (!id_set_has(&count->unavailable, group))
		return usage_sum_await(flow, &count->sum, group, &request, ADD);
	count->is_partial = true;
	return flow_go(flow, ASK);
}

static struct flow_next add(struct flow *flow)
{
	struct domain_count *count = flow->owner;
	struct mailgroup_usage usage;

	if (flow->err || usage_sum_result(&count->sum, &usage)) {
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
	[ASK] = { "ask a group", ask, THEN(ASK, ADD) },
	[ADD] = { "add its usage", add, THEN(ASK), TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a domain's usage", steps);

static void ended(struct flow *flow)
{
	struct domain_count *count = flow->owner;
	struct domain_quota *quota = &count->quota;

	quota->is_full = count->usage.octets >= quota->limits.bytes ||
			 count->usage.messages >= quota->limits.messages ||
			 (count->is_partial && quota->is_full);
	flow_resume(count->caller, flow->err);
}

struct flow_next domain_count_await(struct flow *flow,
				    struct domain_count *count, unsigned next)
{
	count->caller = flow;
	count->usage = (struct mailgroup_usage){ 0 };
	count->is_partial = false;
	count->next = 0;
	buf_clear(&count->roots);
	flow_init(&count->flow, flow->node, flow->loop, count);
	flow_start(&count->flow, &table, ended);
	return flow_wait(next);
}

void domain_count_fini(struct domain_count *count)
{
	id_set_fini(&count->unavailable);
	buf_fini(&count->roots);
	usage_sum_fini(&count->sum);
	memset(count, 0, sizeof(*count));
}
