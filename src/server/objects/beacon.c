/*
 * The flow of beacon.h:
 *
 *   LIST -> the directory -> note a twin -> DELETE old ones -> a token -> PUT
 *
 * A token is in the directory before it is in the bucket, and the directory is
 * read after the listing. So a token that it lacks is from another history.
 */
#include "server/objects/beacon.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/fault.h"
#include "base/mem.h"

#define FOLDER "beacons/%016" PRIx64 "/"

/*
 * Old beacons that the store may refuse to delete. Then the run fails, before
 * their tokens drop out of the node's list and look like a twin's.
 */
#define REFUSALS_BORNE (STANDING_LIST_MAX / 2)

struct beacon_name {
	char text[64];
};

enum {
	BEGIN,
	LIST,
	GATHER,
	NOTE,
	DELETE,
	DELETED,
	PUT
};

static struct beacon_name name_of(struct beacon beacon)
{
	struct beacon_name name;

	snprintf(name.text, sizeof(name.text), FOLDER "%u-%016" PRIx64,
		 beacon.prefix, beacon.node, beacon.token);
	return name;
}

static uint64_t current_prefix(const struct beacons *beacons)
{
	return beacons->prefixes.at[beacons->prefix_at];
}

static bool parse_name(uint64_t prefix, const char *key,
		       struct beacon *beacon_r)
{
	const char *node = strrchr(key, '/');
	const char *token = strrchr(key, '-');

	if (!node || !token)
		return false;
	beacon_r->prefix = prefix;
	beacon_r->node = (uint32_t)strtoul(node + 1, NULL, 10);
	beacon_r->token = strtoull(token + 1, NULL, 16);
	return strcmp(key, name_of(*beacon_r).text) == 0;
}

static enum err read_standing(struct flow *flow, struct store_txn *txn)
{
	struct beacons *beacons = flow->owner;
	struct standing *standing = &beacons->standing;

	standing_read(flow->node, txn, standing);
	if (standing_refusal(standing) || standing->prefixes.count == 0)
		return ERR_CANCELLED;
	beacons->prefixes = standing->prefixes;
	beacons->prefix_at = beacons->task == BEACONS_LOOK_AT_FORMER ? 1 : 0;
	if (!standing->reclaims && beacons->task != BEACONS_LOOK_AT_FORMER)
		beacons->prefixes.count = 1;
	return ERR_NONE;
}

static struct flow_next begin(struct flow *flow)
{
	struct beacons *beacons = flow->owner;

	if (!beacons->listed)
		beacons->listed =
			mem_zalloc(BEACONS_MAX, sizeof(struct beacon));
	beacons->count = 0;
	beacons->refusals = 0;
	beacons->foreign.count = 0;
	beacons->is_alive = false;
	return flow_read_directory(flow, read_standing, LIST);
}

static bool is_listed(const struct beacons *beacons, uint64_t token)
{
	for (size_t i = 0; i < beacons->count; i++)
		if (beacons->listed[i].token == token)
			return true;
	return false;
}

/* Makes room for a new token. Those in the bucket are the last to drop out. */
static void read_own(struct flow *flow, struct store_txn *txn)
{
	struct beacons *beacons = flow->owner;
	struct standing_list old;

	standing_beacons(txn, flow->node->identity.node, &old);
	beacons->own = (struct standing_list){
		{ beacons->task == BEACONS_RENEW
			  ? random_u64(flow->node->random)
			  : 0 },
		1
	};
	for (size_t i = 0; i < old.count; i++)
		if (is_listed(beacons, old.at[i]))
			standing_list_add(&beacons->own, old.at[i]);
	for (size_t i = 0; i < old.count; i++)
		standing_list_add(&beacons->own, old.at[i]);
}

/* A node's newest beacon stays, because an older twin must find one. */
static enum err judge(struct flow *flow, struct store_txn *txn)
{
	struct beacons *beacons = flow->owner;
	size_t count = 0;

	standing_read(flow->node, txn, &beacons->standing);
	read_own(flow, txn);
	for (size_t i = 0; i < beacons->count; i++) {
		const struct beacon beacon = beacons->listed[i];
		bool is_old = standing_list_has(&beacons->standing.dismissed,
						beacon.token);
		struct standing_list known;

		standing_beacons(txn, beacon.node, &known);
		if (standing_list_has(&known, beacon.token)) {
			is_old = beacon.node == flow->node->identity.node &&
				 beacon.token != beacons->own.at[1];
		} else if (!is_old) {
			standing_list_add(&beacons->foreign, beacon.token);
			beacons->is_alive |= beacon.is_recent;
		}
		if (is_old)
			beacons->listed[count++] = beacon;
	}
	beacons->count = count;
	return standing_refusal(&beacons->standing) ? ERR_CANCELLED : ERR_NONE;
}

static struct flow_next list(struct flow *flow)
{
	struct beacons *beacons = flow->owner;
	struct beacon_name folder;

	if (beacons->prefix_at == beacons->prefixes.count)
		return flow_read_directory(flow, judge, NOTE);
	snprintf(folder.text, sizeof(folder.text), FOLDER,
		 current_prefix(beacons));
	return bucket_job_list(&beacons->job, folder.text, GATHER);
}

static struct flow_next gather(struct flow *flow)
{
	struct beacons *beacons = flow->owner;
	const struct s3_result *result = &beacons->job.call.result;
	const int64_t recent_s =
		bucket_job_store_time_s(&beacons->job) -
		(int64_t)(TUNED(objects_alive_ms, BEACON_ALIVE_MS) / 1000);

	for (size_t i = 0; i < result->count; i++) {
		struct beacon *beacon = &beacons->listed[beacons->count];

		if (beacons->count == BEACONS_MAX)
			return bucket_job_fail(
				&beacons->job, ERR_LIMIT,
				"the bucket has too many keys in " FOLDER,
				current_prefix(beacons));
		beacon->is_recent = result->entries[i].modified_s > recent_s;
		beacons->count += parse_name(current_prefix(beacons),
					     result->entries[i].key, beacon);
	}
	beacons->prefix_at += !bucket_job_has_pages(&beacons->job);
	return flow_go(flow, LIST);
}

static struct flow_next note(struct flow *flow)
{
	const struct beacons *beacons = flow->owner;
	const struct standing_list *foreign = &beacons->foreign;
	const struct standing_list *noted = &beacons->standing.twin;

	if (beacons->task != BEACONS_NOTE && beacons->task != BEACONS_RENEW)
		return flow_end(flow, ERR_NONE);
	if (foreign->count == noted->count &&
	    memcmp(foreign->at, noted->at, noted->count * sizeof(uint64_t)) ==
		    0)
		return flow_go(flow, DELETE);
	return standing_propose(flow, STANDING_TWIN, foreign, DELETE);
}

static struct flow_next delete_next(struct flow *flow)
{
	struct beacons *beacons = flow->owner;
	struct beacon_name name;

	if (beacons->count > 0) {
		name = name_of(beacons->listed[--beacons->count]);
		return bucket_job_request(
			&beacons->job,
			&(struct s3_request){ .method = S3_DELETE,
					      .key = name.text },
			DELETED);
	}
	if (beacons->task != BEACONS_RENEW)
		return flow_end(flow, ERR_NONE);
	beacons->prefix_at = 0;
	snprintf(name.text, sizeof(name.text), STANDING_BEACONS,
		 flow->node->identity.node);
	return standing_propose(flow, name.text, &beacons->own, PUT);
}

static struct flow_next deleted(struct flow *flow)
{
	struct beacons *beacons = flow->owner;

	if (flow->err == ERR_IO || flow->err == ERR_CLOSED ||
	    (flow->err && ++beacons->refusals > REFUSALS_BORNE))
		return flow_end(flow, flow->err);
	buf_clear(&beacons->job.why);
	return flow_go(flow, DELETE);
}

static struct flow_next put(struct flow *flow)
{
	struct beacons *beacons = flow->owner;
	struct beacon_name name;

	if (beacons->prefix_at == beacons->prefixes.count)
		return flow_end(flow, ERR_NONE);
	name = name_of((struct beacon){ .prefix = current_prefix(beacons),
					.node = flow->node->identity.node,
					.token = beacons->own.at[0] });
	beacons->prefix_at++;
	return bucket_job_request(
		&beacons->job,
		&(struct s3_request){ .method = S3_PUT,
				      .key = name.text,
				      .body = SLICE_LIT("\n") },
		PUT);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "read the directory", begin, THEN(LIST) },
	[LIST] = { "list them", list, THEN(GATHER, NOTE), WAITS_LONG },
	[GATHER] = { "note them", gather, THEN(LIST) },
	[NOTE] = { "note a twin", note, THEN(DELETE) },
	[DELETE] = { "delete old ones", delete_next, THEN(DELETED, PUT),
		     WAITS_LONG },
	[DELETED] = { "pass over a refusal", deleted, THEN(DELETE),
		      TAKES_ERRORS },
	[PUT] = { "write a new one", put, THEN(PUT), WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("the beacons", steps);

struct flow_next beacons_run(struct flow *parent, struct beacons *beacons,
			     unsigned next)
{
	return bucket_job_run(parent, &beacons->job, beacons, &table, next);
}

void beacons_fini(struct beacons *beacons)
{
	bucket_job_fini(&beacons->job);
	mem_free(beacons->listed);
}
