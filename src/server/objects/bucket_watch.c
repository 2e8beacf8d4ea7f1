/*
 * The service of bucket_watch.h. Each tick reads the local tables. The store is
 * asked rarely while all is well, and often while it is not.
 */
#include "server/objects/bucket_watch.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/directory/directory_command.h"
#include "node/core/node_peers.h"
#include "node/core/node_read.h"
#include "base/read_back_pace.h"
#include "server/objects/beacon.h"
#include "server/objects/identity.h"
#include "server/objects/mover.h"
#include "server/objects/patrol.h"
#include "server/objects/standing.h"
#include "server/core/conn/server.h"

#define TICK_MS 500
#define UNUSED_TICK_MS 10000 /* in a cluster without the feature */
#define WELL_MS 600000       /* between checks of the store and of the keys */
#define UNWELL_MS 3000

/* A lost object in a node's report: its group and kind of loss, and its id. */
#define LOST_VALUES (1 + STANDING_OBJECT_VALUES)

#define REACH_ASKED SLICE_LIT("?")
#define REACHED SLICE_LIT("!")
#define REACHED_BELIEVED_MS 10000

struct bucket_watch {
	struct flow flow; /* reads tables */
	struct timer timer;
	bool is_stopped;
	bool is_used;
	bool needs_bucket; /* this node has mail, which may move there */
	struct standing standing;
	struct standing_list own_keys;
	uint64_t wanted_key; /* with which another node encrypts; 0: none */
	struct bucket_usage usage;
	struct bucket_usage counted; /* the worker's */
	uint64_t missing_key;        /* of a live object; 0: none */
	uint64_t found_key;          /* the worker's */
	const struct key_ring *scanned_ring;
	unsigned scanned_changes; /* node->group_changes */
	uint64_t scan_at_ms;
	bool scans;

	struct flow probe; /* asks the store, which may hang */
	uint64_t probed_ms;
	struct beacons beacons;
	uint64_t beacon_at_ms;
	bool collects; /* this node, so it also writes the beacons */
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

	bool has_lost_report; /* it has read the one from before its start */

	struct flow identify;
	struct bucket_identity identity;
	uint64_t token;       /* the directory's */
	uint64_t tried_token; /* at the last attempt */
	bool tried_collecting;
	uint64_t identify_at_ms;
	struct buf unidentified; /* why; or empty */

	struct flow search; /* runs the patrol, which may take hours */
	struct patrol patrol;
	uint64_t search_at_ms;
	struct buf unsearched; /* why its last step has failed */
	bool had_twin;
};

/* ---- the directory ---- */

static bool plan_report(struct flow *flow, struct store_txn *txn,
			const char *kind, uint32_t node,
			const struct standing_list *list)
{
	const struct standing_name name = standing_report_name(kind, node);
	struct directory_setting_put put;
	struct buf value = { 0 };
	struct slice stored;
	bool differs;

	standing_list_encode(list, &value);
	put = (struct directory_setting_put){ slice_str(name.text),
					      buf_slice(&value) };
	differs = directory_setting_find(txn, put.name, &stored)
			  ? !slice_eq(stored, put.value)
			  : value.len > 0;
	if (differs)
		differs =
			!directory_setting_put_encode(&put, flow_command(flow));
	buf_fini(&value);
	return differs;
}

static void recall_lost(struct node *node, struct store_txn *txn)
{
	struct standing_list list;

	standing_report(txn, STANDING_REPORT_LOST, node->identity.node, &list);
	for (size_t at = 0; at + LOST_VALUES <= list.count; at += LOST_VALUES)
		objects_note_lost(node->objects,
				  &(const struct objects_lost){
					  (uint32_t)(list.at[at] >> 1),
					  standing_object_at(&list, at + 1),
					  list.at[at] & 1 ? ERR_CORRUPT
							  : ERR_MISSING_BODY });
}

/* A restart must not hide what the next cycle would find only in weeks. */
static bool plan_lost_report(struct flow *flow, struct store_txn *txn)
{
	struct bucket_watch *watch = flow->owner;
	struct objects_lost lost[OBJECTS_LOST_MAX];
	struct standing_list list = { .count = 0 };
	size_t count;

	if (!flow->node->objects ||
	    !node_has(flow->node, FEATURE_BUCKET_CHECKS))
		return false;
	if (!watch->has_lost_report)
		recall_lost(flow->node, txn);
	watch->has_lost_report = true;
	count = objects_list_lost(flow->node->objects, lost);
	for (size_t i = 0; i < count && i < STANDING_LIST_MAX / LOST_VALUES;
	     i++) {
		list.at[list.count++] = (uint64_t)lost[i].group << 1 |
					(lost[i].err == ERR_CORRUPT);
		standing_add_object(&list, &lost[i].id);
	}
	return plan_report(flow, txn, STANDING_REPORT_LOST,
			   flow->node->identity.node, &list);
}

static bool plan_reports(struct flow *flow, struct store_txn *txn,
			 const struct directory_member *member)
{
	static const struct standing_list none;
	const struct bucket_watch *watch = flow->owner;
	const uint32_t node = member->node;

	if (member->state == DIRECTORY_MEMBER_REMOVED)
		return plan_report(flow, txn, STANDING_REPORT_KEYS, node,
				   &none) ||
		       plan_report(flow, txn, STANDING_REPORT_BUCKET, node,
				   &none) ||
		       plan_report(flow, txn, STANDING_REPORT_LOST, node,
				   &none);
	return node == flow->node->identity.node &&
	       (plan_report(flow, txn, STANDING_REPORT_KEYS, node,
			    &watch->own_keys) ||
		plan_lost_report(flow, txn));
}

/* ERR_STALE: it has encoded a command that corrects a report. */
static enum err read_directory(struct flow *flow, struct store_txn *txn)
{
	struct bucket_watch *watch = flow->owner;
	const uint32_t self = flow->node->identity.node;
	struct directory_member member;
	struct directory_walk walk;
	struct standing_list keys;
	bool differs = false;

	standing_read(flow->node, txn, &watch->standing);
	watch->collects = flow->node->objects &&
			  mover_collecting_node(flow->node, txn) == self;
	watch->token = bucket_identity_token(txn);
	watch->wanted_key = 0;
	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &member)) {
		standing_keys(txn, member.node, &keys);
		if (standing_needs_keys(&member) && member.node != self &&
		    keys.count > 0 &&
		    !standing_list_has(&watch->own_keys, keys.at[0]))
			watch->wanted_key = keys.at[0];
		differs = differs || plan_reports(flow, txn, &member);
	}
	directory_walk_end(&walk);
	watch->is_used = flow->node->objects || watch->wanted_key ||
			 watch->standing.prefixes.count > 0;
	watch->needs_bucket = directory_member_find(txn, self, &member) &&
			      standing_needs_keys(&member) &&
			      !watch->standing.is_recalled;
	if (!watch->needs_bucket)
		watch->wanted_key = 0;
	return differs ? ERR_STALE : ERR_NONE;
}

/* ---- the local groups, on a worker ---- */

static enum err count_group(struct flow *flow, struct store_txn *txn)
{
	struct bucket_watch *watch = flow->owner;
	const struct mailgroup_object_totals totals =
		mailgroup_object_totals(txn);
	struct mailgroup_object object = { 0 };

	watch->counted.bodies += totals.live_bodies;
	watch->counted.bytes += totals.live_bytes;
	while (watch->scans && totals.live_bodies > 0 &&
	       mailgroup_object_next(txn, &object.id, &object))
		if (object.live_bodies > 0 &&
		    !standing_list_has(&watch->own_keys, object.key))
			watch->found_key = object.key;
	return ERR_NONE;
}

static enum err count_groups(struct flow *flow)
{
	struct bucket_watch *watch = flow->owner;
	const struct node *node = flow->node;
	enum err err = ERR_NONE;

	watch->counted = (struct bucket_usage){ 0 };
	watch->found_key = 0;
	for (unsigned i = 1; i < node->group_count; i++)
		if (flow_read(flow, node_group(node, i)->number, count_group))
			err = ERR_UNAVAILABLE;
	return err;
}

enum {
	READ,
	COUNT,
	NOTE
};

static struct flow_next read_reports(struct flow *flow)
{
	struct bucket_watch *watch = flow->owner;
	const struct objects *objects = flow->node->objects;
	const struct key_ring *ring = objects ? objects_keys(objects) : NULL;
	enum err err;

	watch->own_keys.count = 0;
	for (size_t i = 0; ring && i < ring->count; i++)
		standing_list_add(&watch->own_keys,
				  cipher_key_id(ring->ciphers[i]));
	watch->scans =
		ring &&
		(ring != watch->scanned_ring || watch->usage.bodies == 0 ||
		 watch->scanned_changes != flow->node->group_changes ||
		 bucket_job_now_ms(flow->node) >= watch->scan_at_ms);
	watch->scanned_ring = ring;
	watch->scanned_changes = flow->node->group_changes;
	err = flow_read(flow, 0, read_directory);
	if (err == ERR_STALE)
		return flow_propose(flow, 0, DIRECTORY_SETTING_PUT, ERR_NONE,
				    COUNT);
	return flow_check(flow, err, COUNT);
}

static struct flow_next count(struct flow *flow)
{
	const struct bucket_watch *watch = flow->owner;

	if (!watch->is_used || flow->node->is_witness || flow->node->stopping)
		return flow_end(flow, ERR_NONE);
	return flow_on_pool(flow, count_groups, NOTE);
}

static struct flow_next note(struct flow *flow)
{
	struct bucket_watch *watch = flow->owner;

	watch->usage = watch->counted;
	if (watch->scans) {
		watch->missing_key = watch->found_key;
		watch->scan_at_ms =
			bucket_job_now_ms(flow->node) +
			(watch->missing_key || flow->err ? UNWELL_MS : WELL_MS);
	}
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[READ] = { "report the keys", read_reports, THEN(COUNT), WAITS_LONG },
	[COUNT] = { "read the groups", count, THEN(NOTE), TAKES_ERRORS,
		    WAITS_LONG },
	[NOTE] = { "note the result", note, THEN_END, TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("the keys of objects", steps);

/* ---- the store ---- */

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

static bool is_unwell(struct bucket_watch *watch)
{
	struct objects_health health;

	objects_get_health(watch->probe.node->objects, &health);
	return health.failing_since_ms || is_slow(&health) ||
	       watch->wrong_bucket.len > 0;
}

static void await_beacon(struct bucket_watch *watch)
{
	watch->beacon_at_ms = bucket_job_now_ms(watch->probe.node) +
			      TUNED(objects_beacon_ms, BEACON_PERIOD_MS);
}

static struct flow_next renew(struct flow *flow)
{
	struct bucket_watch *watch = flow->owner;

	if (!watch->collects || watch->standing.prefixes.count == 0 ||
	    bucket_job_now_ms(flow->node) < watch->beacon_at_ms)
		return flow_go(flow, CHECK);
	await_beacon(watch);
	return beacons_run(flow, &watch->beacons, CHECK);
}

static struct flow_next check(struct flow *flow)
{
	struct bucket_watch *watch = flow->owner;
	const uint64_t now_ms = bucket_job_now_ms(flow->node);

	if (flow->err && flow->err != ERR_CANCELLED && !flow->node->stopping)
		LOG_WARN("objects: cannot renew the cluster's beacon: %s",
			 bucket_job_why(&watch->beacons.job));
	watch->lost_count = objects_list_lost(flow->node->objects, watch->lost);
	watch->lost_at = 0;
	if (now_ms >= watch->inspect_at_ms || watch->lost_count == 0) {
		slice_set_fini(&watch->inspected);
		watch->inspect_at_ms = now_ms + WELL_MS;
	}
	watch->will_answer = watch->is_asked && watch->usage.bodies > 0;
	watch->is_asked = false;
	if (!is_unwell(watch) && !watch->will_answer &&
	    (watch->usage.bodies == 0 || now_ms < watch->check_at_ms))
		return flow_go(flow, NEXT_LOST);
	return bucket_check_run(flow, &watch->check, CHECKED);
}

static struct flow_next checked(struct flow *flow)
{
	struct bucket_watch *watch = flow->owner;

	if (!flow->err || flow->err == ERR_NOTFOUND) {
		buf_clear(&watch->wrong_bucket);
		watch->check_at_ms = bucket_job_now_ms(flow->node) + WELL_MS;
	}
	if (flow->err == ERR_NOTFOUND)
		buf_add_str(&watch->wrong_bucket,
			    bucket_job_why(&watch->check.job));
	if (!flow->err && watch->will_answer)
		node_peers_tell(flow->node, 0, TOLD_OBJECTS_REACH, REACHED);
	/* No object is in use, so nothing depends on the store. */
	if (!flow->err && watch->check.probes == 0)
		objects_note_read(flow->node->objects,
				  &(struct s3_result){ .err = ERR_NONE }, 1);
	return flow_go(flow, NEXT_LOST);
}

static struct flow_next next_lost(struct flow *flow)
{
	struct bucket_watch *watch = flow->owner;
	const struct objects_lost *lost = &watch->lost[watch->lost_at];

	if (watch->lost_at == watch->lost_count)
		return flow_end(flow, ERR_NONE);
	watch->lost_at++;
	watch->inspection.group = lost->group;
	watch->inspection.object = (struct mailgroup_object){ .id = lost->id };
	return object_query_find(flow, &watch->query, lost->group,
				 &watch->inspection.object, 1, INSPECT);
}

/* A repair recalls the lost bodies, which changes the live bytes. */
static struct flow_next inspect(struct flow *flow)
{
	struct bucket_watch *watch = flow->owner;
	struct object_inspection *inspection = &watch->inspection;
	const struct mailgroup_object *object = watch->query.objects;

	if (flow->err)
		return flow_go(flow, NEXT_LOST);
	if (watch->query.object_count == 0 || object->live_bodies == 0) {
		objects_clear_lost(flow->node->objects, inspection->group,
				   &inspection->object.id);
		return flow_go(flow, NEXT_LOST);
	}
	if (!slice_set_add(&watch->inspected,
			   slice_of(object, sizeof(*object))))
		return flow_go(flow, NEXT_LOST);
	inspection->object = *object;
	return object_inspection_run(flow, inspection, NEXT_LOST);
}

static const struct flow_step probe_steps[] = {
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

static const struct flow_table probe_table =
	FLOW_TABLE("watching the bucket", probe_steps);

/* ---- the identity ---- */

static struct flow_next identify(struct flow *flow)
{
	struct bucket_watch *watch = flow->owner;

	return bucket_identity_run(flow, &watch->identity, FLOW_DONE);
}

static const struct flow_step identify_steps[] = {
	{ "read it", identify, THEN_END, WAITS_LONG },
};

static const struct flow_table identify_table =
	FLOW_TABLE("watching the bucket's identity", identify_steps);

static void identify_ended(struct flow *flow)
{
	struct bucket_watch *watch = flow->owner;
	struct bucket_job *job = &watch->identity.job;

	buf_clear(&watch->unidentified);
	/* Without a reason, the directory has failed and not the bucket. */
	if (flow->err && flow->err != ERR_BUSY && job->why.len > 0)
		buf_printf(&watch->unidentified, "%s%s",
			   flow->err == ERR_NOTFOUND
				   ? ""
				   : "cannot check the bucket's identity: ",
			   bucket_job_why(job));
	watch->identify_at_ms =
		bucket_job_now_ms(flow->node) +
		(flow->err ? UNWELL_MS
			   : TUNED(objects_identity_ms, IDENTITY_PERIOD_MS));
}

static void identify_if_due(struct bucket_watch *watch)
{
	const struct node *node = watch->flow.node;
	const bool has_news =
		watch->token != watch->tried_token ||
		(!watch->token && watch->collects != watch->tried_collecting);

	if (!watch->needs_bucket)
		buf_clear(&watch->unidentified);
	if (flow_is_active(&watch->identify) || !watch->needs_bucket ||
	    !node_has(node, FEATURE_BUCKET_CHECKS) ||
	    (!has_news && bucket_job_now_ms(node) < watch->identify_at_ms))
		return;
	watch->tried_token = watch->token;
	watch->tried_collecting = watch->collects;
	flow_start(&watch->identify, &identify_table, identify_ended);
}

/* ---- the patrol ---- */

static struct flow_next search(struct flow *flow)
{
	struct bucket_watch *watch = flow->owner;

	return patrol_run(flow, &watch->patrol, FLOW_DONE);
}

static const struct flow_step search_steps[] = {
	{ "take a step", search, THEN_END, WAITS_LONG },
};

static const struct flow_table search_table =
	FLOW_TABLE("looking for lost objects", search_steps);

static void search_ended(struct flow *flow)
{
	struct bucket_watch *watch = flow->owner;

	buf_clear(&watch->unsearched);
	if (flow->err && watch->patrol.job.why.len > 0 && !flow->node->stopping)
		buf_printf(&watch->unsearched,
			   "cannot check the objects in the bucket (%s)",
			   bucket_job_why(&watch->patrol.job));
	watch->search_at_ms =
		bucket_job_now_ms(flow->node) +
		(flow->err ? READ_BACK_FIRST_MS : READ_BACK_STEP_MS);
}

/* A twin may have deleted objects while this cluster was off. */
static void search_if_due(struct bucket_watch *watch)
{
	struct node *node = watch->flow.node;
	const uint64_t now_ms = bucket_job_now_ms(node);

	if (!watch->collects || watch->standing.is_muted ||
	    node->objects->is_other_bucket) {
		node->objects->archived = 0;
		buf_clear(&watch->unsearched);
		watch->search_at_ms = now_ms + READ_BACK_FIRST_MS;
	} else if (!flow_is_active(&watch->search) &&
		   (now_ms >= watch->search_at_ms ||
		    standing_has_twin(&watch->standing) > watch->had_twin)) {
		watch->had_twin = standing_has_twin(&watch->standing);
		flow_start(&watch->search, &search_table, search_ended);
	}
}

/* ---- life ---- */

static void probe_ended(struct flow *flow)
{
	struct bucket_watch *watch = flow->owner;

	watch->probed_ms = bucket_job_now_ms(flow->node);
	if (flow->err)
		slice_set_fini(&watch->inspected);
}

static void rest(struct bucket_watch *watch)
{
	if (!watch->is_stopped)
		timer_set(io_loop_timers(watch->flow.loop), &watch->timer,
			  watch->is_used ? TICK_MS : UNUSED_TICK_MS);
}

static void ask_others_if_failing(struct node *node)
{
	struct objects_health health;

	objects_get_health(node->objects, &health);
	if (health.failing_since_ms)
		node_peers_tell_later(node, 0, TOLD_OBJECTS_REACH, REACH_ASKED);
}

void bucket_watch_take(struct node *node, uint32_t from unused_arg,
		       struct slice payload)
{
	if (!node->objects || !node->server->bucket_watch)
		return;
	if (slice_eq(payload, REACH_ASKED))
		node->server->bucket_watch->is_asked = true;
	else if (slice_eq(payload, REACHED))
		node->objects->others_read_until_ms =
			bucket_job_now_ms(node) + REACHED_BELIEVED_MS;
}

static void ended(struct flow *flow)
{
	struct bucket_watch *watch = flow->owner;

	rest(watch);
	if (!flow->node->objects || watch->is_stopped)
		return;
	ask_others_if_failing(flow->node);
	identify_if_due(watch);
	search_if_due(watch);
	if (!flow_is_active(&watch->probe) &&
	    bucket_job_now_ms(flow->node) >= watch->probed_ms + UNWELL_MS)
		flow_start(&watch->probe, &probe_table, probe_ended);
}

static void fired(struct timer *timer)
{
	struct bucket_watch *watch =
		container_of(timer, struct bucket_watch, timer);

	flow_start(&watch->flow, &table, ended);
}

struct bucket_watch *bucket_watch_new(struct node *node)
{
	struct bucket_watch *watch = mem_zalloc(1, sizeof(*watch));

	flow_init(&watch->flow, node, node->main, watch);
	flow_init(&watch->probe, node, node->main, watch);
	flow_init(&watch->identify, node, node->main, watch);
	flow_init(&watch->search, node, node->main, watch);
	timer_init(&watch->timer, fired);
	watch->is_used = node->objects != NULL;
	watch->beacons.task = BEACONS_RENEW;
	watch->search_at_ms = bucket_job_now_ms(node) + READ_BACK_FIRST_MS;
	await_beacon(watch);
	timer_set(io_loop_timers(node->main), &watch->timer, TICK_MS);
	return watch;
}

void bucket_watch_stop(struct bucket_watch *watch)
{
	watch->is_stopped = true;
	timer_stop(io_loop_timers(watch->flow.loop), &watch->timer);
}

bool bucket_watch_is_busy(const struct bucket_watch *watch)
{
	return flow_is_active(&watch->flow) || flow_is_active(&watch->probe) ||
	       flow_is_active(&watch->identify) ||
	       flow_is_active(&watch->search);
}

void bucket_watch_free(struct bucket_watch **watchp)
{
	struct bucket_watch *watch = *watchp;

	*watchp = NULL;
	bucket_watch_stop(watch);
	beacons_fini(&watch->beacons);
	bucket_check_fini(&watch->check);
	bucket_identity_fini(&watch->identity);
	patrol_fini(&watch->patrol);
	buf_fini(&watch->unidentified);
	buf_fini(&watch->unsearched);
	buf_fini(&watch->wrong_bucket);
	object_query_fini(&watch->query);
	object_inspection_fini(&watch->inspection);
	slice_set_fini(&watch->inspected);
	mem_free(watch);
}

struct bucket_usage bucket_watch_usage(const struct bucket_watch *watch)
{
	return watch->usage;
}

/* ---- troubles ---- */

void check_objects_keys(const struct node *node,
			const struct trouble_facts *facts unused_arg,
			struct buf *out)
{
	const struct bucket_watch *watch = node->server->bucket_watch;
	struct objects_health health = { 0 };

	if (node->objects)
		objects_get_health(node->objects, &health);
	if (!node->objects && watch->usage.bodies > 0)
		buf_printf(out,
			   "the setting `objects` is absent, so this node "
			   "cannot read %" PRIu64 " old messages",
			   watch->usage.bodies);
	else if (!node->objects && watch->wanted_key)
		buf_add_str(out, "other nodes have the setting `objects` and "
				 "this one does not, so no mail moves to the "
				 "bucket");
	else if (health.keys_why[0])
		buf_printf(out, "objects.key_file cannot be read (%s)",
			   health.keys_why);
	else if (watch->missing_key)
		buf_printf(out,
			   "objects.key_file lacks the key %016" PRIx64
			   ", so this node cannot read some old mail",
			   watch->missing_key);
	else if (watch->wanted_key)
		buf_printf(out,
			   "objects.key_file lacks the key %016" PRIx64
			   ", so the nodes that have it first move no mail to "
			   "the bucket",
			   watch->wanted_key);
}

void check_objects_store(const struct node *node,
			 const struct trouble_facts *facts unused_arg,
			 struct buf *out)
{
	const struct bucket_watch *watch = node->server->bucket_watch;
	struct objects_health health;

	if (!node->objects)
		return;
	objects_get_health(node->objects, &health);
	if (health.failing_since_ms)
		buf_printf(out,
			   "the object store fails, so old mail cannot be read "
			   "(%s)",
			   health.why);
	else if (watch->wrong_bucket.len > 0)
		buf_add_slice(out, buf_slice(&watch->wrong_bucket));
	else if (watch->unidentified.len > 0)
		buf_add_slice(out, buf_slice(&watch->unidentified));
	else if (watch->unsearched.len > 0)
		buf_add_slice(out, buf_slice(&watch->unsearched));
	else if (is_slow(&health))
		buf_printf(out,
			   "the object store is slow, so old mail opens late "
			   "(a read takes more than %u s)",
			   BUCKET_SLOW_MS / 1000);
}

void check_objects_lost(const struct node *node,
			const struct trouble_facts *facts unused_arg,
			struct buf *out)
{
	struct objects_lost lost[OBJECTS_LOST_MAX];
	size_t count =
		node->objects ? objects_list_lost(node->objects, lost) : 0;

	if (count == 0 && node->objects && node->objects->archived > 0)
		buf_printf(out,
			   "old mail cannot be read: %" PRIu64 " object(s) are "
			   "in an archive class; remove the bucket's lifecycle "
			   "rule, and copy them back to a readable class",
			   (uint64_t)node->objects->archived);
	if (count == 0)
		return;
	buf_printf(out, "old mail is lost in the bucket (the object %s is %s",
		   object_name_of(&lost[0].id).text,
		   lost[0].err == ERR_CORRUPT ? "altered" : "missing");
	if (count > 1)
		buf_printf(out, ", and %zu more", count - 1);
	buf_add_str(out, ")");
}

void check_objects_uploads(const struct node *node,
			   const struct trouble_facts *facts unused_arg,
			   struct buf *out)
{
	const struct bucket_watch *watch = node->server->bucket_watch;
	const struct standing *standing = &watch->standing;
	const struct slice problem = mover_problem(node->server->mover);

	if (!node->objects || standing->is_muted)
		return;
	if (standing->is_recalled) {
		if (watch->usage.bodies > 0)
			buf_add_str(out, "some mail still depends on the "
					 "bucket, because `murderctl objects "
					 "recall` has not finished");
		return;
	}
	if (standing_is_in_doubt(standing) && !standing->is_detached)
		buf_add_str(out, standing_refusal(standing));
	else if (standing_has_twin(standing) && !standing_is_in_doubt(standing))
		buf_add_str(out, STANDING_TWIN_TEXT);
	else if (problem.len > 0)
		buf_printf(out, "the last work on the bucket has failed (%.*s)",
			   SLICE_FMT(problem));
}
