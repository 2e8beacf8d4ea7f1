/*
 * `murderctl objects reclaim`: the operator says that another cluster, which
 * has used one of this cluster's prefixes, is gone. Its beacons must agree.
 */
#include "server/admin/admin_preview.h"
#include "server/admin/objects/admin_objects.h"
#include "server/objects/beacon.h"

struct reclaim {
	struct standing standing;
	struct beacons beacons;
};

enum {
	LOOK,
	JUDGE
};

static struct flow_next look(struct flow *flow)
{
	struct reclaim *reclaim = admin_state(flow);

	reclaim->beacons.task = standing_has_twin(&reclaim->standing)
					? BEACONS_LOOK
					: BEACONS_LOOK_AT_FORMER;
	return beacons_run(flow, &reclaim->beacons, JUDGE);
}

static struct flow_next judge(struct flow *flow)
{
	struct reclaim *reclaim = admin_state(flow);

	if (flow->err)
		return admin_refuse(flow, flow->err,
				    "cannot reclaim: cannot look for another "
				    "cluster in the bucket: %s",
				    bucket_job_why(&reclaim->beacons.job));
	if (reclaim->beacons.is_alive)
		return admin_refuse(
			flow, ERR_CANNOT,
			"cannot reclaim: the other cluster has written to the "
			"bucket in the last %u minutes, so it probably still "
			"runs; stop it for good, and try again after that time",
			BEACON_ALIVE_MS / 60000);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[LOOK] = { "list the beacons", look, THEN(JUDGE), WAITS_LONG },
	[JUDGE] = { "judge them", judge, THEN_END, TAKES_ERRORS },
};

static void permit_former(struct admin_call *call)
{
	const struct reclaim *reclaim = call->state;
	const struct standing_list own = { { reclaim->standing.prefix }, 1 };
	struct buf *value = admin_buf(call);

	standing_list_encode(&own, value);
	admin_put_setting(call, STANDING_RECLAIMS, buf_slice(value),
			  "cannot reclaim", admin_done);
}

static void describe(struct admin_call *call, bool has_twin)
{
	if (has_twin) {
		admin_would(
			call, ADMIN_FINAL,
			"delete every object under the cluster's prefix that "
			"it does not use, although a clone has written there");
		admin_preview_note(call, "if this cluster is the clone, its "
					 "original loses old mail");
	} else {
		admin_would(call, ADMIN_FINAL,
			    "delete every object under the former prefixes "
			    "that this cluster does not use");
		admin_preview_note(call, "if this cluster is a copy, its "
					 "original loses old mail");
	}
}

static void dismiss_beacons(struct admin_call *call)
{
	const struct reclaim *reclaim = call->state;
	const struct standing *standing = &reclaim->standing;
	const bool has_twin = standing_has_twin(standing);
	struct standing_list tokens = reclaim->beacons.foreign;
	struct buf *value = admin_buf(call);

	for (size_t i = 0; i < standing->twin.count; i++)
		standing_list_add(&tokens, standing->twin.at[i]);
	/* The store may have refused to delete their beacons. */
	for (size_t i = 0; i < standing->dismissed.count; i++)
		standing_list_add(&tokens, standing->dismissed.at[i]);
	describe(call, has_twin);
	standing_list_encode(&tokens, value);
	admin_put_setting(call, STANDING_DISMISSED, buf_slice(value),
			  "cannot reclaim",
			  has_twin ? admin_done : permit_former);
}

/* NULL: there is none. */
static const char *refusal_of(const struct standing *standing)
{
	if (standing_has_twin(standing) && !standing_refusal(standing))
		return NULL;
	if (standing->is_detached)
		return "this cluster is a detached copy, and its original may "
		       "need those objects";
	if (standing_refusal(standing))
		return standing_refusal(standing);
	return standing->prefixes.count < 2 ? "the cluster has no former prefix"
					    : NULL;
}

static void reclaim_fini(struct admin_call *call)
{
	struct reclaim *reclaim = call->state;

	beacons_fini(&reclaim->beacons);
}

void admin_objects_reclaim(struct admin_call *call)
{
	struct reclaim *reclaim =
		admin_new_state(call, sizeof(*reclaim), reclaim_fini);
	const char *refusal;

	standing_read(call->node, call->txn, &reclaim->standing);
	refusal = refusal_of(&reclaim->standing);
	if (refusal)
		admin_fail(call, ERR_CANNOT, "cannot reclaim: %s", refusal);
	else if (admin_needs_bucket(call))
		admin_start(call, steps, ARRAY_LEN(steps), dismiss_beacons);
}
