/*
 * Homes go to the emptiest group, the largest first: at first only those that
 * fit into their group's surplus, then any that evens two groups out.
 */
#include "cluster/plan/balance/rebalance.h"

#include <stdlib.h>

#include "base/array.h"
#include "base/mem.h"
#include "cluster/directory/members/closed_group.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/members/directory_move.h"
#include "cluster/directory/migration/migration.h"
#include "cluster/plan/balance/balance.h"
#include "cluster/plan/plan_rules.h"

/* Homes count in whole units and at least as one, so empty ones spread too. */
#define UNIT_BYTES 16384

/* Groups that differ by less than this factor count as even. */
#define UNEVEN 1.05

#define PAGE_ROWS 8192 /* mailboxes that one transaction reads */

/* ---- the homes ---- */

static void list_groups(struct rebalance *plan, struct store_txn *txn)
{
	struct directory_group group;
	struct directory_walk walk;
	bool replicates = false;

	plan->groups = arena_zalloc(&plan->arena, DIRECTORY_GROUPS_MAX,
				    sizeof(*plan->groups));
	plan->by_number = arena_zalloc(&plan->arena, DIRECTORY_GROUPS_MAX + 1,
				       sizeof(struct rebalance_group *));
	directory_group_walk(&walk, txn);
	while (directory_group_next(&walk, &group)) {
		struct rebalance_group *one;

		if (group.group == 0 || group.group > DIRECTORY_GROUPS_MAX ||
		    group.weight == 0 || !group_is_serving(&group))
			continue;
		one = &plan->groups[plan->group_count++];
		one->group = group.group;
		one->weight = group.weight;
		one->is_closed = closed_group_by(txn, &group) != 0;
		one->is_single = group.wanted == 1;
		replicates |= !one->is_single;
		plan->by_number[group.group] = one;
	}
	directory_walk_end(&walk);
	/* Only an operator who names the group may give up a user's copies. */
	for (size_t i = 0; replicates && i < plan->group_count; i++)
		plan->groups[i].is_closed |= plan->groups[i].is_single;
}

static struct rebalance_group *group_of(const struct rebalance *plan,
					uint32_t number)
{
	return number <= DIRECTORY_GROUPS_MAX ? plan->by_number[number] : NULL;
}

static void add_home(struct rebalance *plan, struct rebalance_home home)
{
	if (!group_of(plan, home.source))
		return;
	ARRAY_RESERVE(plan->homes, plan->home_room, plan->home_count + 1);
	home.name = arena_slice(&plan->arena, home.name);
	plan->homes[plan->home_count++] = home;
}

void rebalance_list_users(struct rebalance *plan, struct store_txn *txn)
{
	struct directory_walk walk;
	struct directory_user user;

	list_groups(plan, txn);
	directory_user_walk(&walk, txn, SLICE_NONE);
	while (directory_user_next(&walk, &user)) {
		struct rebalance_home home = {
			.name = user.name,
			.root = user.id,
			.source = user.group,
			.is_fixed =
				user.mailboxes == 0 ||
				directory_move_meets_migration(txn, user.name),
		};

		add_home(plan, home);
	}
	directory_walk_end(&walk);
}

/* A tree is listed with its first mailbox. */
static void add_shared(struct rebalance *plan, struct store_txn *txn,
		       const struct directory_mailbox *mailbox)
{
	struct directory_mailbox first;
	struct rebalance_home home = {
		.name = names_root(mailbox->name),
		.root = mailbox->root,
		.source = mailbox->group,
		.is_shared = true,
	};

	if (!directory_tree_first(txn, home.name, &first) ||
	    first.id != mailbox->id)
		return;
	home.is_fixed = directory_tree_is_migrating(txn, home.name);
	add_home(plan, home);
}

static void fix_moving(struct rebalance *plan, struct store_txn *txn)
{
	struct directory_move open[DIRECTORY_MOVES_MAX];
	uint64_t after = 0;
	unsigned count = directory_moves(txn, &after, open);

	for (unsigned i = 0; i < count; i++) {
		for (size_t j = 0; j < plan->home_count; j++) {
			struct rebalance_home *home = &plan->homes[j];

			if (home->root != open[i].user_id ||
			    directory_move_is_partial(&open[i]))
				continue;
			home->is_fixed = true;
			if (open[i].step == DIRECTORY_MOVE_COPYING)
				home->target = open[i].target;
		}
	}
}

static int by_group(const void *left, const void *right)
{
	const struct rebalance_home *a = left;
	const struct rebalance_home *b = right;

	return (a->source > b->source) - (a->source < b->source);
}

void rebalance_list_shared(struct rebalance *plan, struct store_txn *txn)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	unsigned rows = 0;

	directory_mailbox_walk(&walk, txn, SLICE_NONE, plan->after);
	while (rows < PAGE_ROWS && directory_mailbox_next(&walk, &mailbox)) {
		if (++rows == PAGE_ROWS)
			plan->after = arena_slice(&plan->arena, mailbox.name);
		if (mailbox.group != 0 && !names_is_personal(mailbox.name))
			add_shared(plan, txn, &mailbox);
	}
	directory_walk_end(&walk);
	if (rows == PAGE_ROWS)
		return;
	plan->is_listed = true;
	fix_moving(plan, txn);
	if (plan->home_count > 0)
		qsort(plan->homes, plan->home_count, sizeof(*plan->homes),
		      by_group);
}

/* ---- the moves ---- */

struct choosing {
	struct rebalance *plan;
	const struct plan_cluster *cluster;
	double *units;  /* of each group */
	double *gained; /* bytes, of each member */
	double mean;    /* units for each weight */
};

static double units_of(const struct rebalance_home *home)
{
	uint64_t units = home->bytes / UNIT_BYTES + 1;

	return (double)units;
}

static int by_size(const void *left, const void *right)
{
	const struct rebalance_home *a = left;
	const struct rebalance_home *b = right;
	double more = units_of(a) - units_of(b);

	if (more > 0 || more < 0)
		return more > 0 ? -1 : 1;
	if (a->is_shared != b->is_shared)
		return a->is_shared ? 1 : -1;
	return slice_cmp(a->name, b->name);
}

static double level_of(const struct choosing *c,
		       const struct rebalance_group *group, double more)
{
	return (c->units[group - c->plan->groups] + more) / group->weight;
}

static void count_homes(struct choosing *c)
{
	struct rebalance *plan = c->plan;
	double weights = 0;
	double units = 0;

	for (size_t i = 0; i < plan->home_count; i++) {
		const struct rebalance_home *home = &plan->homes[i];
		struct rebalance_group *group = group_of(
			plan, home->target ? home->target : home->source);

		if (!group)
			continue;
		group->after = ++group->before;
		group->bytes_before += home->bytes;
		group->bytes_after = group->bytes_before;
		c->units[group - plan->groups] += units_of(home);
		units += units_of(home);
	}
	for (size_t i = 0; i < plan->group_count; i++)
		weights += plan->groups[i].weight;
	c->mean = units / weights;
}

static struct rebalance_group *emptiest(const struct choosing *c)
{
	struct rebalance_group *found = NULL;

	for (size_t i = 0; i < c->plan->group_count; i++) {
		struct rebalance_group *one = &c->plan->groups[i];

		if (!one->is_closed &&
		    (!found || level_of(c, one, 1) < level_of(c, found, 1)))
			found = one;
	}
	return found;
}

static bool is_even(const struct choosing *c)
{
	const struct rebalance_group *least = emptiest(c);

	for (size_t i = 0; least && i < c->plan->group_count; i++)
		if (level_of(c, &c->plan->groups[i], 0) >
		    UNEVEN * level_of(c, least, 0))
			return false;
	return true;
}

/*
 * Adds `bytes` to the nodes of the target that do not have the home's bodies
 * yet. False: one of them is left with too little space.
 */
static bool take_space(struct choosing *c, uint32_t source, uint32_t target,
		       double bytes)
{
	const struct plan_group *from = plan_group_find(c->cluster, source);
	const struct plan_group *to = plan_group_find(c->cluster, target);
	bool fits = true;

	for (unsigned i = 0; from && to && i < to->replica_count; i++) {
		const struct plan_member *member =
			plan_member_find(c->cluster, to->replicas[i].node);
		double *gained;

		if (!member || plan_is_witness(member) ||
		    plan_has_replica(from, member->node))
			continue;
		gained = &c->gained[member - c->cluster->members];
		*gained += bytes;
		fits &= balance_has_space(member, *gained);
	}
	return fits;
}

/* Closes the target instead if the home does not fit on its nodes. */
static void move_home(struct choosing *c, struct rebalance_home *home,
		      struct rebalance_group *to)
{
	struct rebalance_group *from = group_of(c->plan, home->source);

	if (!take_space(c, from->group, to->group, (double)home->bytes)) {
		(void)take_space(c, from->group, to->group,
				 -(double)home->bytes);
		to->is_closed = true;
		return;
	}
	home->target = to->group;
	from->after--;
	from->bytes_after -= home->bytes;
	c->units[from - c->plan->groups] -= units_of(home);
	to->after++;
	to->bytes_after += home->bytes;
	c->units[to - c->plan->groups] += units_of(home);
}

/* One pass over the homes. True if it has changed anything. */
static bool shift(struct choosing *c, bool surplus_only)
{
	struct rebalance_group *to = emptiest(c);
	bool changed = false;

	for (size_t i = 0; to && i < c->plan->home_count; i++) {
		struct rebalance_home *home = &c->plan->homes[i];
		const struct rebalance_group *from =
			group_of(c->plan, home->source);
		double units = units_of(home);

		if (home->is_fixed || home->target ||
		    level_of(c, to, units) > level_of(c, from, -units / 2))
			continue;
		if (surplus_only ? level_of(c, from, -units) < c->mean
				 : level_of(c, from, 0) <=
					   UNEVEN * level_of(c, to, 0))
			continue;
		move_home(c, home, to);
		to = emptiest(c);
		changed = true;
	}
	return changed;
}

void rebalance_choose(struct rebalance *plan,
		      const struct plan_cluster *cluster)
{
	struct choosing c = { .plan = plan, .cluster = cluster };
	size_t kept = 0;

	if (plan->home_count == 0)
		return;
	c.units = arena_zalloc(&plan->arena, plan->group_count, sizeof(double));
	c.gained = arena_zalloc(&plan->arena, cluster->member_count + 1,
				sizeof(double));
	qsort(plan->homes, plan->home_count, sizeof(*plan->homes), by_size);
	count_homes(&c);
	while (!is_even(&c) && (shift(&c, true) || shift(&c, false)))
		;
	for (size_t i = 0; i < plan->home_count; i++)
		if (plan->homes[i].target && !plan->homes[i].is_fixed)
			plan->homes[kept++] = plan->homes[i];
	plan->home_count = kept;
}

void rebalance_fini(struct rebalance *plan)
{
	mem_free(plan->homes);
	arena_fini(&plan->arena);
}
