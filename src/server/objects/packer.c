/*
 * The flow of packer.h:
 *
 *   INDEX -> SCAN -> FILL the draft -> UPLOAD it when it is full -> SCAN ...
 *                      '- a body is not here: FETCH it, or pass over it
 */
#include "server/objects/packer.h"

#include "cluster/mailgroup/mailgroup_refs.h"
#include "cluster/mailgroup/objects/objects_command.h"
#include "node/core/cluster_clock.h"
#include "node/jobs/fill_watch.h"
#include "server/mail/query/message_name.h"

#define INDEX_ROWS 256   /* each may cost the applier a page from the disk */
#define INDEX_REST_MS 20 /* between those, unless an operator waits */
#define FILL_FRAMES 256  /* of one turn on a worker */

enum {
	BEGIN,
	READ_INDEX,
	INDEX,
	REST,
	NEXT,
	FILLED,
	FETCHED,
	UPLOADED
};

static struct flow_next begin(struct flow *flow)
{
	struct packer *packer = flow->owner;
	const uint64_t after_ms = flow->node->settings->objects.after_ms;
	const uint64_t now_ms = node_guarded_time_ms(flow->node);
	uint64_t stride_ms = packer->yields ? after_ms / 2 : 0;

	if (stride_ms > DUE_STRIDE_MAX_MS)
		stride_ms = DUE_STRIDE_MAX_MS;
	packer->upload->cutoff_ms = now_ms > after_ms ? now_ms - after_ms : 0;
	due_scan_init(&packer->scan, packer->upload->cutoff_ms, stride_ms,
		      buf_slice(packer->marks));
	return flow_read_index(flow, packer->upload->group, READ_INDEX);
}

static bool must_end(const struct flow *flow)
{
	const struct packer *packer = flow->owner;

	return flow->node->stopping || (packer->yields && *packer->yields);
}

/* ---- the reference index ---- */

static enum err read_refs(struct flow *flow, struct store_txn *txn)
{
	struct packer *packer = flow->owner;

	packer->is_indexed = mailgroup_refs_status(txn).filled;
	return ERR_NONE;
}

static struct flow_next read_index(struct flow *flow)
{
	const struct packer *packer = flow->owner;

	if (must_end(flow))
		return flow_end(flow, ERR_CANCELLED);
	return flow_check(
		flow, flow_read(flow, packer->upload->group, read_refs), INDEX);
}

static struct flow_next extend_index(struct flow *flow)
{
	const struct packer *packer = flow->owner;
	const struct mailgroup_object_prepare command = { INDEX_ROWS };

	if (packer->is_indexed)
		return flow_go(flow, NEXT);
	return flow_propose(
		flow, packer->upload->group, MAILGROUP_OBJECT_PREPARE,
		mailgroup_object_prepare_encode(&command, flow_command(flow)),
		REST);
}

static struct flow_next rest(struct flow *flow)
{
	const struct packer *packer = flow->owner;

	return packer->yields ? flow_delay(flow, INDEX_REST_MS, READ_INDEX)
			      : flow_go(flow, READ_INDEX);
}

/* ---- on a worker ---- */

static enum err scan_rows(struct flow *flow, struct store_txn *txn)
{
	struct packer *packer = flow->owner;

	due_scan_step(&packer->scan, txn);
	packer->at = 0;
	return ERR_NONE;
}

static void next_body(struct packer *packer)
{
	packer->at++;
	packer->was_fetched = false;
}

/* Another node, or an earlier draft, may have placed it since the scan. */
static enum err check_wanted(struct flow *flow, struct store_txn *txn)
{
	const struct packer *packer = flow->owner;
	const struct sha256 *hash = &packer->scan.bodies[packer->at].hash;
	struct mailgroup_place place;

	return mailgroup_place_find(txn, hash, &place) ||
			       !mailgroup_body_is_live(txn, hash)
		       ? ERR_EXISTS
		       : ERR_NONE;
}

static bool is_wanted(struct flow *flow)
{
	const struct packer *packer = flow->owner;

	return !object_draft_has(&packer->upload->draft,
				 &packer->scan.bodies[packer->at].hash) &&
	       flow_read(flow, packer->upload->group, check_wanted) !=
		       ERR_EXISTS;
}

static void name_unread(struct flow *flow)
{
	struct packer *packer = flow->owner;
	const struct due_body *body = &packer->scan.bodies[packer->at];
	json_t *item = json_object();

	buf_clear(&packer->unread);
	message_name(flow->node, body->mailbox, body->uid, item,
		     &packer->unread);
	json_decref(item);
}

/* An error is that of the body at `at`. */
static enum err fill(struct flow *flow)
{
	struct packer *packer = flow->owner;
	struct object_draft *draft = &packer->upload->draft;

	for (unsigned i = 0; i < FILL_FRAMES && packer->at < packer->scan.count;
	     i++) {
		const struct due_body *body = &packer->scan.bodies[packer->at];
		enum err err;

		if (!draft->is_open && object_draft_is_full(draft))
			break;
		if (!draft->is_open && !is_wanted(flow)) {
			next_body(packer);
			continue;
		}
		if (!draft->is_open)
			object_draft_begin(draft, &body->hash, body->size,
					   NULL);
		err = object_draft_read(draft);
		if (err) {
			object_draft_end(draft, false);
			name_unread(flow);
			return err;
		}
		if (draft->writer.is_done) {
			object_draft_end(draft, true);
			next_body(packer);
		}
	}
	return ERR_NONE;
}

/* ---- the bodies ---- */

/* Heads must not take the room in the tables that new mail needs. */
static bool lacks_room(struct flow *flow)
{
	const struct packer *packer = flow->owner;
	const struct object_upload *upload = packer->upload;
	struct replica *replica = node_replica(flow->node, upload->group);

	if (upload->draft.is_open || upload->draft.count > 0 || !replica ||
	    !fill_watch_is_near(flow->node, replica))
		return false;
	bucket_report_problem(upload->report,
			      "group %u: its database is near its limit, so "
			      "no more mail moves; raise store.map_size",
			      upload->group);
	return true;
}

static struct flow_next choose(struct flow *flow)
{
	struct packer *packer = flow->owner;
	const struct object_draft *draft = &packer->upload->draft;
	const bool has_bodies = packer->at < packer->scan.count;
	const bool is_last = packer->scan.is_done && !has_bodies;

	if (must_end(flow))
		return flow_end(flow, ERR_CANCELLED);
	if (!draft->is_open && draft->count > 0 &&
	    (is_last || object_draft_is_full(draft)))
		return object_upload_run(flow, packer->upload, UPLOADED);
	if (has_bodies && lacks_room(flow))
		return flow_end(flow, ERR_NONE);
	if (has_bodies)
		return flow_on_pool(flow, fill, FILLED);
	if (!is_last)
		return flow_read_on_pool(flow, packer->upload->group, scan_rows,
					 NEXT);
	/* After a failure the old marks stay, and lead to those bodies again.
	 */
	if (!packer->has_failed)
		due_scan_take_marks(&packer->scan, packer->marks);
	return flow_end(flow, ERR_NONE);
}

static void fetch_ended(struct courier_fetch *fetch)
{
	flow_resume(fetch->owner, fetch->err);
}

static struct flow_next pass_over(struct flow *flow)
{
	struct packer *packer = flow->owner;

	if (!flow->node->stopping)
		bucket_report_problem(
			packer->upload->report, "%s: cannot move the body: %s",
			buf_cstr(&packer->unread),
			flow->err == ERR_MISSING_BODY
				? "no replica has it; see `murderctl "
				  "repair`"
				: err_text(flow->err));
	packer->has_failed = true;
	next_body(packer);
	return flow_go(flow, NEXT);
}

static struct flow_next filled(struct flow *flow)
{
	struct packer *packer = flow->owner;

	if (!flow->err)
		return flow_go(flow, NEXT);
	if (packer->was_fetched || !courier_can_fetch(flow->err))
		return pass_over(flow);
	packer->was_fetched = true;
	packer->fetch = (struct courier_fetch){
		.home = flow->home,
		.owner = flow,
		.hash = packer->scan.bodies[packer->at].hash,
		.group = packer->upload->group,
		.once = true,
	};
	courier_fetch(flow->node->courier, &packer->fetch, fetch_ended);
	return flow_wait(FETCHED);
}

static struct flow_next fetched(struct flow *flow)
{
	return flow->err ? pass_over(flow) : flow_go(flow, NEXT);
}

static struct flow_next uploaded(struct flow *flow)
{
	struct packer *packer = flow->owner;

	packer->has_failed |= packer->upload->failures > 0;
	return flow_go(flow, NEXT);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "catch up", begin, THEN(READ_INDEX) },
	[READ_INDEX] = { "look at the index", read_index, THEN(INDEX) },
	[INDEX] = { "extend the index", extend_index, THEN(REST, NEXT) },
	[REST] = { "rest", rest, THEN(READ_INDEX) },
	[NEXT] = { "scan, fill or upload", choose, THEN(NEXT, FILLED, UPLOADED),
		   WAITS_LONG },
	[FILLED] = { "fetch a body", filled, THEN(NEXT, FETCHED), TAKES_ERRORS,
		     WAITS_LONG },
	[FETCHED] = { "try it again", fetched, THEN(NEXT), TAKES_ERRORS },
	[UPLOADED] = { "note the result", uploaded, THEN(NEXT) },
};

static const struct flow_table table = FLOW_TABLE("moving old mail", steps);

struct flow_next packer_run(struct flow *parent, struct packer *packer,
			    unsigned next)
{
	return bucket_job_run(parent, &packer->job, packer, &table, next);
}

void packer_fini(struct packer *packer)
{
	due_scan_fini(&packer->scan);
	buf_fini(&packer->unread);
	bucket_job_fini(&packer->job);
}
