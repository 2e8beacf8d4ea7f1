/*
 * First the number of homes that each group should have, then the users that
 * make it so, in the order of their names.
 */
#include "cluster/plan/rebalance.h"

#include "cluster/directory/closed/closed_group.h"
#include "cluster/directory/directory_move.h"

struct planning {
	struct store_txn *txn;
	struct rebalance *plan;
	struct rebalance_group **by_number; /* NULL: it does not take part */
	struct directory_move open[DIRECTORY_MOVES_MAX];
	unsigned open_count;
};

static bool is_serving(const struct directory_group *group)
{
	for (unsigned i = 0; i < group->replica_count; i++)
		if (group->replicas[i].state == DIRECTORY_REPLICA_SERVING)
			return true;
	return false;
}

static void find_groups(struct planning *p)
{
	struct directory_group group;
	struct directory_walk walk;

	directory_group_walk(&walk, p->txn);
	while (directory_group_next(&walk, &group)) {
		struct rebalance_group *one;

		if (group.group == 0 || group.group > DIRECTORY_GROUPS_MAX ||
		    group.weight == 0 || !is_serving(&group))
			continue;
		one = &p->plan->groups[p->plan->group_count++];
		one->group = group.group;
		one->weight = group.weight;
		one->is_closed = closed_group_by(p->txn, &group) != 0;
		one->before = group.homes;
		for (unsigned i = 0; i < p->open_count; i++) {
			if (p->open[i].step != DIRECTORY_MOVE_COPYING)
				continue;
			one->before += p->open[i].target == group.group;
			if (p->open[i].source == group.group && one->before > 0)
				one->before--;
		}
		one->after = one->before;
		p->by_number[group.group] = one;
	}
	directory_walk_end(&walk);
}

/* NULL: the user stays where it is. */
static struct rebalance_group *group_of(const struct planning *p,
					const struct directory_user *user)
{
	for (unsigned i = 0; i < p->open_count; i++)
		if (p->open[i].user_id == user->id)
			return NULL;
	if (user->mailboxes == 0 || user->group > DIRECTORY_GROUPS_MAX ||
	    directory_move_meets_migration(p->txn, user->name))
		return NULL;
	return p->by_number[user->group];
}

static double load(const struct rebalance_group *group, unsigned more)
{
	return (double)(group->after + more) / group->weight;
}

/* Moves one home from the fullest to the emptiest group, if that helps. */
static bool shift_one(struct rebalance *plan)
{
	struct rebalance_group *from = NULL;
	struct rebalance_group *to = NULL;

	for (size_t i = 0; i < plan->group_count; i++) {
		struct rebalance_group *one = &plan->groups[i];

		if (one->after + one->movable > one->before &&
		    (!from || load(one, 0) > load(from, 0)))
			from = one;
		if (!one->is_closed && (!to || load(one, 1) < load(to, 1)))
			to = one;
	}
	if (!from || !to || load(to, 1) >= load(from, 0))
		return false;
	from->after--;
	to->after++;
	return true;
}

/* `now` has the homes of each group as the moves so far leave them. */
static void choose_users(struct planning *p, struct arena *arena, uint64_t *now)
{
	struct rebalance *plan = p->plan;
	struct directory_walk walk;
	struct directory_user user;
	size_t to = 0;

	directory_user_walk(&walk, p->txn, SLICE_NONE);
	while (directory_user_next(&walk, &user)) {
		const struct rebalance_group *from = group_of(p, &user);

		if (!from || now[from - plan->groups] <= from->after)
			continue;
		while (now[to] >= plan->groups[to].after)
			to++;
		now[from - plan->groups]--;
		now[to]++;
		plan->moves[plan->move_count++] = (struct rebalance_move){
			.user = arena_slice(arena, user.name),
			.source = from->group,
			.target = plan->groups[to].group,
		};
	}
	directory_walk_end(&walk);
}

void rebalance_plan(struct store_txn *txn, struct arena *arena,
		    struct rebalance *plan_r)
{
	struct planning p = { .txn = txn, .plan = plan_r };
	struct directory_walk walk;
	struct directory_user user;
	uint64_t after = 0;
	size_t shifts = 0;
	uint64_t *now;

	*plan_r = (struct rebalance){
		.groups = arena_zalloc(arena, DIRECTORY_GROUPS_MAX,
				       sizeof(*plan_r->groups)),
	};
	p.by_number = arena_zalloc(arena, DIRECTORY_GROUPS_MAX + 1,
				   sizeof(struct rebalance_group *));
	p.open_count = directory_moves(txn, &after, p.open);
	find_groups(&p);
	directory_user_walk(&walk, txn, SLICE_NONE);
	while (directory_user_next(&walk, &user)) {
		struct rebalance_group *group = group_of(&p, &user);

		if (group)
			group->movable++;
	}
	directory_walk_end(&walk);
	while (shift_one(plan_r))
		shifts++;
	plan_r->moves = arena_zalloc(arena, shifts + 1, sizeof(*plan_r->moves));
	now = arena_zalloc(arena, plan_r->group_count + 1, sizeof(*now));
	for (size_t i = 0; i < plan_r->group_count; i++)
		now[i] = plan_r->groups[i].before;
	choose_users(&p, arena, now);
}
