/*
 * Stalled changes (progress_watch.h). Rounds are counted instead of time, so a
 * node that was paused blames no change for it.
 */
#include "cluster/plan/progress_watch.h"

#include <stdlib.h>

#include "base/digest.h"
#include "cluster/plan/overview.h"

struct watched {
	uint64_t key;
	uint64_t mark;
	uint64_t left;
	uint64_t rounds; /* without progress */
};

uint64_t progress_mix(uint64_t mark, uint64_t value)
{
	const uint64_t both[] = { mark, value };

	return xxh3(slice_of(both, sizeof(both)));
}

static int by_key(const void *a, const void *b)
{
	const struct watched *first = a;
	const struct watched *second = b;

	return (first->key > second->key) - (first->key < second->key);
}

void progress_watch_note(struct progress_watch *watch,
			 const struct progress_change *change, const char *fmt,
			 ...)
{
	struct watched now = {
		.key = progress_mix(progress_mix(change->kind, change->group),
				    change->id),
		.mark = change->mark,
		.left = change->left,
	};
	struct buf *text = &watch->texts[change->kind];
	const struct watched *before = NULL;
	va_list args;

	if (watch->before.len > 0)
		before = bsearch(&now, watch->before.data,
				 watch->before.len / sizeof(now), sizeof(now),
				 by_key);
	if (before && before->mark == now.mark && before->left <= now.left)
		now.rounds = before->rounds + 1;
	buf_add(&watch->now, &now, sizeof(now));
	if (now.rounds < PROGRESS_ROUNDS + change->extra_rounds ||
	    ++watch->stalled[change->kind] > PROGRESS_NAMED_MAX)
		return;
	if (text->len > 0)
		buf_add_str(text, "; ");
	va_start(args, fmt);
	buf_vprintf(text, fmt, args);
	va_end(args);
}

void progress_watch_end_round(struct progress_watch *watch,
			      struct buf texts[PROGRESS_KINDS])
{
	struct buf changes = watch->now;

	if (changes.len > 0)
		qsort(changes.data, changes.len / sizeof(struct watched),
		      sizeof(struct watched), by_key);
	for (size_t i = 0; i < PROGRESS_KINDS; i++) {
		buf_fini(&texts[i]);
		texts[i] = watch->texts[i];
		if (watch->stalled[i] > PROGRESS_NAMED_MAX)
			buf_printf(&texts[i], "; and %u more",
				   watch->stalled[i] - PROGRESS_NAMED_MAX);
	}
	buf_fini(&watch->before);
	*watch = (struct progress_watch){ .before = changes };
}

void progress_watch_fini(struct progress_watch *watch)
{
	buf_fini(&watch->before);
	buf_fini(&watch->now);
	for (size_t i = 0; i < PROGRESS_KINDS; i++)
		buf_fini(&watch->texts[i]);
}

/* ---- members and replicas ---- */

/* The progress of all transfers to replicas. */
static void add_transfers(const struct plan_cluster *cluster,
			  const struct plan_group *group,
			  struct progress_change *all)
{
	all->mark = progress_mix(all->mark, group->config_index);
	for (unsigned i = 0; i < group->replica_count; i++) {
		const struct plan_replica *replica = &group->replicas[i];

		all->mark = progress_mix(all->mark, replica->state);
		all->mark = progress_mix(all->mark, replica->import_permille);
		all->mark = progress_mix(all->mark, replica->check_permille);
		if (replica->applied_index + cluster->limits.lag_max <
		    group->last_index)
			all->mark =
				progress_mix(all->mark, replica->applied_index);
		/* Bodies of new mail come and go without any progress. */
		if (replica->frontier < group->config_index)
			all->left += replica->missing_bodies;
	}
}

static void note_replicas(struct progress_watch *watch,
			  const struct plan_cluster *cluster,
			  const struct plan_group *group,
			  const struct progress_change *all)
{
	for (unsigned i = 0; i < group->replica_count; i++) {
		const struct plan_replica *replica = &group->replicas[i];
		const struct plan_member *member =
			plan_member_find(cluster, replica->node);
		struct progress_change change = {
			.kind = PROGRESS_CATCH_UP,
			.group = group->group,
			.id = replica->raft_id,
			.mark = progress_mix(all->mark, replica->applied_index),
			.left = all->left,
		};

		if (!member || !replica->recorded || !replica->open ||
		    replica->parked ||
		    replica->state != DIRECTORY_REPLICA_SERVING)
			continue;
		if (replica->missing_bodies > 0 &&
		    replica->applied_index + cluster->limits.lag_max >=
			    group->last_index) {
			change.mark =
				progress_mix(all->mark, replica->frontier);
			change.left += replica->missing_bodies;
		} else if (replica->applied_index >= group->last_index) {
			continue;
		}
		progress_watch_note(watch, &change, "group %u on %.*s",
				    group->group, SLICE_FMT(member->name));
	}
}

/* A step that is being tried, or else one that is waited for. */
static const char *reason_of(const struct plan *plan)
{
	const char *reason = NULL;

	for (unsigned i = 0; i < plan->count; i++) {
		if (plan->steps[i].kind != PLAN_NOTHING)
			return plan->steps[i].why;
		if (plan->steps[i].wanting && !reason)
			reason = plan->steps[i].why;
	}
	return reason ? reason : "a replica is being filled";
}

/* Groups take turns, so the progress of any counts for all. */
void progress_watch_plan(struct progress_watch *watch,
			 const struct plan_cluster *cluster,
			 const struct plan *plan)
{
	struct progress_change all = { .kind = PROGRESS_MEMBERSHIP };
	bool changing = overview_is_changing(cluster, plan);

	for (unsigned i = 0; i < cluster->member_count; i++)
		changing |=
			cluster->members[i].state == DIRECTORY_MEMBER_LEAVING;
	for (unsigned i = 0; i < cluster->group_count; i++)
		add_transfers(cluster, &cluster->groups[i], &all);
	for (unsigned i = 0; i < cluster->group_count; i++)
		note_replicas(watch, cluster, &cluster->groups[i], &all);
	for (unsigned i = 0; i < cluster->group_count; i++) {
		all.mark = progress_mix(all.mark, cluster->groups[i].leader);
		all.mark = progress_mix(all.mark,
					cluster->groups[i].feature_level);
	}
	if (changing)
		progress_watch_note(watch, &all, "%s", reason_of(plan));
}
