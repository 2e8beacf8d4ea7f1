/*
 * Asks the store whether it works: rarely while all is well, and often while it
 * is not. The job also renews the beacon, and reads lost objects again.
 */
#include "base/fault.h"
#include "base/log.h"
#include "node/core/node_peers.h"
#include "node/flow/job.h"
#include "server/objects/beacon.h"
#include "server/objects/bucket_watch.h"
#include "server/objects/identity.h"
#include "server/objects/inspection.h"
#include "server/objects/patrol.h"

#define REACHED SLICE_LIT("!")
#define REACHED_BELIEVED_MS 10000

struct bucket_probe {
	struct job job;
	struct beacons beacons;
	uint64_t beacon_at_ms;
	uint64_t check_at_ms;
	bool is_asked;    /* by a node that cannot read */
	bool will_answer; /* with the result of this check */
	struct bucket_check check;
	struct buf wrong_bucket;
	struct objects_lost lost[OBJECTS_LOST_MAX];
	size_t lost_count;
	size_t lost_at;
	struct object_query query;
	struct object_inspection inspection;
	struct slice_set inspected; /* objects with their live bytes then */
	uint64_t inspect_at_ms;
};

enum {
	RENEW,
	CHECK,
	CHECKED,
	NEXT_LOST,
	INSPECT
};

static bool is_slow(const struct objects_health *health)
{
	return health->latency_ms >= TUNED(bucket_slow_ms, BUCKET_SLOW_MS);
}

static bool is_unwell(struct bucket_probe *probe)
{
	struct objects_health health;

	objects_get_health(probe->job.node->objects, &health);
	return health.failing_since_ms || is_slow(&health) ||
	       probe->wrong_bucket.len > 0;
}

static void await_beacon(struct bucket_probe *probe)
{
	probe->beacon_at_ms = job_now_ms(&probe->job) +
			      TUNED(objects_beacon_ms, BEACON_PERIOD_MS);
}

static struct flow_next renew(struct flow *flow)
{
	struct bucket_probe *probe = flow->owner;
	const struct bucket_view *view = bucket_view(flow->node);

	if (!view->collects || view->standing.prefixes.count == 0 ||
	    job_now_ms(&probe->job) < probe->beacon_at_ms)
		return flow_go(flow, CHECK);
	await_beacon(probe);
	return beacons_run(flow, &probe->beacons, CHECK);
}

static struct flow_next check(struct flow *flow)
{
	struct bucket_probe *probe = flow->owner;
	const uint64_t now_ms = job_now_ms(&probe->job);

	if (flow->err && flow->err != ERR_CANCELLED && !flow->node->stopping)
		LOG_WARN("objects: cannot renew the cluster's beacon: %s",
			 bucket_job_why(&probe->beacons.job));
	probe->lost_count = objects_list_lost(flow->node->objects, probe->lost);
	probe->lost_at = 0;
	if (now_ms >= probe->inspect_at_ms || probe->lost_count == 0) {
		slice_set_fini(&probe->inspected);
		probe->inspect_at_ms = now_ms + BUCKET_WELL_MS;
	}
	probe->will_answer =
		probe->is_asked && bucket_view(flow->node)->usage.bodies > 0;
	probe->is_asked = false;
	if (!is_unwell(probe) && !probe->will_answer &&
	    (bucket_view(flow->node)->usage.bodies == 0 ||
	     now_ms < probe->check_at_ms))
		return flow_go(flow, NEXT_LOST);
	return bucket_check_run(flow, &probe->check, CHECKED);
}

static struct flow_next checked(struct flow *flow)
{
	struct bucket_probe *probe = flow->owner;

	if (!flow->err || flow->err == ERR_NOTFOUND) {
		buf_clear(&probe->wrong_bucket);
		probe->check_at_ms = job_now_ms(&probe->job) + BUCKET_WELL_MS;
	}
	if (flow->err == ERR_NOTFOUND)
		buf_add_str(&probe->wrong_bucket,
			    bucket_job_why(&probe->check.job));
	if (!flow->err && probe->will_answer)
		node_peers_tell(flow->node, 0, TOLD_OBJECTS_REACH, REACHED);
	/* No object is in use, so nothing depends on the store. */
	if (!flow->err && probe->check.probes == 0)
		objects_note_read(flow->node->objects,
				  &(struct s3_result){ .err = ERR_NONE }, 1);
	return flow_go(flow, NEXT_LOST);
}

static struct flow_next next_lost(struct flow *flow)
{
	struct bucket_probe *probe = flow->owner;
	const struct objects_lost *lost = &probe->lost[probe->lost_at];

	if (probe->lost_at == probe->lost_count)
		return flow_end(flow, ERR_NONE);
	probe->lost_at++;
	probe->inspection.group = lost->group;
	probe->inspection.object = (struct mailgroup_object){ .id = lost->id };
	return object_query_find(flow, &probe->query, lost->group,
				 &probe->inspection.object, 1, INSPECT);
}

/* A repair recalls the lost bodies, which changes the live bytes. */
static struct flow_next inspect(struct flow *flow)
{
	struct bucket_probe *probe = flow->owner;
	struct object_inspection *inspection = &probe->inspection;
	const struct mailgroup_object *object = probe->query.objects;

	if (flow->err)
		return flow_go(flow, NEXT_LOST);
	if (probe->query.object_count == 0 || object->live_bodies == 0) {
		objects_clear_lost(flow->node->objects, inspection->group,
				   &inspection->object.id);
		return flow_go(flow, NEXT_LOST);
	}
	if (!slice_set_add(&probe->inspected,
			   slice_of(object, sizeof(*object))))
		return flow_go(flow, NEXT_LOST);
	inspection->object = *object;
	return object_inspection_run(flow, inspection, NEXT_LOST);
}

static const struct flow_step steps[] = {
	[RENEW] = { "renew the beacon", renew, THEN(CHECK), WAITS_LONG },
	[CHECK] = { "check the bucket", check, THEN(CHECKED, NEXT_LOST),
		    TAKES_ERRORS, WAITS_LONG },
	[CHECKED] = { "note the result", checked, THEN(NEXT_LOST),
		      TAKES_ERRORS },
	[NEXT_LOST] = { "find a lost object", next_lost, THEN(INSPECT),
			WAITS_LONG },
	[INSPECT] = { "read it again", inspect, THEN(NEXT_LOST), TAKES_ERRORS,
		      WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("watching the bucket", steps);

void bucket_probe_take(struct node *node, uint32_t from unused_arg,
		       struct slice payload)
{
	struct bucket_probe *probe = job_state(node, &bucket_probe_job);

	if (!node->objects || !probe)
		return;
	if (slice_eq(payload, BUCKET_REACH_ASKED))
		probe->is_asked = true;
	else if (slice_eq(payload, REACHED))
		node->objects->others_read_until_ms =
			job_now_ms(&probe->job) + REACHED_BELIEVED_MS;
}

void check_objects_store(const struct node *node, struct buf *out)
{
	const struct bucket_probe *probe = job_state(node, &bucket_probe_job);
	struct objects_health health;

	if (!node->objects)
		return;
	objects_get_health(node->objects, &health);
	if (health.failing_since_ms)
		buf_printf(out,
			   "the object store fails, so old mail cannot be read "
			   "(%s)",
			   health.why);
	else if (probe->wrong_bucket.len > 0)
		buf_add_slice(out, buf_slice(&probe->wrong_bucket));
	else if (bucket_identity_problem(node).len > 0)
		buf_add_slice(out, bucket_identity_problem(node));
	else if (patrol_problem(node).len > 0)
		buf_add_slice(out, patrol_problem(node));
	else if (is_slow(&health))
		buf_printf(out,
			   "the object store is slow, so old mail opens late "
			   "(a read takes more than %u s)",
			   BUCKET_SLOW_MS / 1000);
}

static bool has_bucket(struct job *job)
{
	return job->node->objects != NULL;
}

static void probe_init(struct job *job)
{
	struct bucket_probe *probe = job->state;

	probe->beacons.task = BEACONS_RENEW;
	await_beacon(probe);
}

static void end_probe(struct job *job)
{
	struct bucket_probe *probe = job->state;

	if (job->err)
		slice_set_fini(&probe->inspected);
}

static void probe_fini(struct job *job)
{
	struct bucket_probe *probe = job->state;

	beacons_fini(&probe->beacons);
	bucket_check_fini(&probe->check);
	buf_fini(&probe->wrong_bucket);
	object_query_fini(&probe->query);
	object_inspection_fini(&probe->inspection);
	slice_set_fini(&probe->inspected);
}

const struct job_type bucket_probe_job = {
	.name = "bucket-probe",
	JOB_STATE(struct bucket_probe),
	.table = &table,
	.is_wanted = has_bucket,
	.first_ms = 2 * BUCKET_TICK_MS,
	.every_ms = BUCKET_UNWELL_MS,
	.init = probe_init,
	.end = end_probe,
	.fini = probe_fini,
};
