/*
 * `murderctl upgrade hold|finish` (cluster/plan/upgrade.h).
 *
 * hold:    set the setting -> write this node's member row -> reply
 * finish:  check the members -> delete the setting -> wait for the level
 *
 * Below SERVING_FLOOR, finish also raises the rows of unreachable members to
 * it: no link admits an older program of theirs anyway. Both can be repeated
 * from any point.
 */
#include "cluster/directory/directory_command.h"
#include "cluster/plan/plan_rules.h"
#include "cluster/plan/upgrade.h"
#include "server/admin/admin_call.h"
#include "server/admin/admin_preview.h"

#define POLL_MS 100
/* A member that has just restarted gets this long to report its release. */
#define REPORT_POLLS_MAX 30
#define RAISE_POLLS_MAX 600

static void reply(struct admin_call *call, uint32_t level, bool held)
{
	admin_ok(call, FIELDS("feature_level", level, "upgrade_held", held));
}

/* ---- hold ---- */

static void hold_done(struct admin_call *call)
{
	reply(call, node_feature_level(call->node), true);
}

/*
 * The row is written even if it has this level. That changes its epoch, so an
 * update that was prepared before the hold can no longer be applied.
 */
static bool hold_edit_row(struct admin_call *call,
			  struct directory_member_set *command)
{
	struct directory_counters counters;

	directory_counters_get(call->txn, &counters);
	command->fields = DIRECTORY_MEMBER_FEATURE_LEVEL;
	command->member.feature_level = counters.feature_level;
	return true;
}

static void hold_stored(struct admin_call *call)
{
	admin_change_member(call,
			    "the hold is set, but its level is not confirmed; "
			    "run the command again",
			    hold_edit_row, hold_done);
}

void admin_upgrade_hold(struct admin_call *call)
{
	admin_put_setting(call, UPGRADE_HOLD_SETTING,
			  SLICE_LIT(UPGRADE_HOLD_ON),
			  "cannot hold the feature level", hold_stored);
}

/* ---- finish ---- */

struct finish {
	struct admin_view view;
	uint32_t target; /* 0 while the members are being checked */
	unsigned polls;
	bool sleeping;
	bool ends_wait; /* the cluster was below SERVING_FLOOR */
};

static void finish_look(struct admin_call *call);

/* Looks again later. False: the time is up, or the node is stopping. */
static bool finish_sleep(struct admin_call *call, unsigned polls_max)
{
	struct finish *finish = call->state;

	if (call->node->stopping || ++finish->polls > polls_max)
		return false;
	finish->sleeping = true;
	admin_after(call, POLL_MS, finish_look);
	return true;
}

static void finish_check_members(struct admin_call *call)
{
	struct finish *finish = call->state;
	const struct plan_cluster *cluster = &finish->view.cluster;
	uint32_t target = upgrade_target(cluster);
	const struct plan_member *member =
		upgrade_find_obstacle(cluster, target);

	finish->ends_wait = cluster->feature_level < SERVING_FLOOR;
	if (finish->view.err) {
		admin_fail(call, finish->view.err,
			   "cannot read the list of members: %s; see "
			   "`murderctl status`",
			   err_text(finish->view.err));
	} else if (!member ||
		   (finish->ends_wait && finish->polls >= REPORT_POLLS_MAX)) {
		finish->target = target;
		if (member)
			admin_preview_note(
				call,
				"%.*s is unreachable, and can return only with "
				"this release or the previous one",
				SLICE_FMT(member->name));
		if (target > cluster->feature_level) {
			admin_would(call, ADMIN_FINAL,
				    "raise the feature level from %u to %u",
				    cluster->feature_level, target);
			admin_preview_note(call, "no node can then go back to "
						 "an older release");
		} else {
			admin_would(call, ADMIN_REVERSIBLE,
				    "end any hold; the feature level stays %u",
				    cluster->feature_level);
		}
		admin_put_setting(call, UPGRADE_HOLD_SETTING, SLICE_NONE,
				  "cannot finish the upgrade", finish_look);
	} else if (!finish_sleep(call, REPORT_POLLS_MAX)) {
		admin_fail(
			call, ERR_UNAVAILABLE,
			"cannot raise the feature level to %u: %.*s %s; "
			"nothing was changed",
			target, SLICE_FMT(member->name),
			plan_is_heard(cluster, member->node)
				? "runs an older release; upgrade it first"
				: "is unreachable; start or remove it first");
	}
}

/* False: no unreachable member keeps the cluster below the floor. */
static bool raise_absent_member(struct admin_call *call,
				const struct plan_cluster *cluster)
{
	for (unsigned i = 0; i < cluster->member_count; i++) {
		const struct plan_member *member = &cluster->members[i];
		const struct directory_member_set command = {
			.fields = DIRECTORY_MEMBER_FEATURE_LEVEL,
			.member = { .node = member->node,
				    .epoch = member->epoch,
				    .feature_level = SERVING_FLOOR },
		};

		if (member->state == DIRECTORY_MEMBER_REMOVED ||
		    member->feature_level >= SERVING_FLOOR ||
		    plan_is_heard(cluster, member->node))
			continue;
		ADMIN_PROPOSE(
			call, MEMBER_SET, member_set, &command,
			"cannot finish the upgrade; run the command again",
			finish_look);
		return true;
	}
	return false;
}

static void finish_await_level(struct admin_call *call)
{
	struct finish *finish = call->state;
	const struct plan_cluster *cluster = &finish->view.cluster;
	unsigned raised = 0;

	if (raise_absent_member(call, cluster))
		return;
	for (unsigned i = 0; i < cluster->group_count; i++)
		raised += cluster->groups[i].feature_level >= finish->target;
	if (cluster->feature_level >= finish->target &&
	    (finish->ends_wait ? !call->node->awaits_upgrade
			       : raised == cluster->group_count)) {
		if (raised < cluster->group_count)
			admin_warn(call,
				   "%u of %u groups do not have this level "
				   "yet; each gets it once it has a leader",
				   cluster->group_count - raised,
				   cluster->group_count);
		reply(call, cluster->feature_level, cluster->level_held);
	} else if (finish_sleep(call, RAISE_POLLS_MAX)) {
		admin_progress_step(call,
				    SLICE_LIT("raising the groups' level"),
				    raised, cluster->group_count);
	} else {
		admin_outcome_unknown(call);
		admin_fail(call, ERR_TIMEOUT,
			   "the hold has ended, but not all groups have "
			   "feature level %u yet; they get it by themselves; "
			   "see `murderctl status`",
			   finish->target);
	}
}

static void finish_look(struct admin_call *call)
{
	struct finish *finish = call->state;

	finish->sleeping = false;
	admin_look(call, &finish->view,
		   finish->target ? finish_await_level : finish_check_members);
}

static void finish_stop(struct admin_call *call)
{
	struct finish *finish = call->state;

	/* Ends the call as if the time were up. */
	if (finish->sleeping)
		finish->view.next(call);
}

void admin_upgrade_finish(struct admin_call *call)
{
	struct finish *finish = admin_new_state(call, sizeof(*finish), NULL);

	call->stop = finish_stop;
	admin_read_index(call, finish_look);
}
