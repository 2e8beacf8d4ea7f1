/*
 * The flow of upload.h. Each attempt takes a new id, so different bytes are
 * never sent under one name. The collector deletes what a failure leaves.
 */
#include "server/admin/objects/upload.h"

#include <inttypes.h>

#include "base/fault.h"
#include "cluster/mailgroup/objects/objects_command.h"

static enum err check_key(struct store_txn *directory,
			  struct upload_permit *permit, struct buf *why)
{
	const uint64_t key = cipher_key_id(permit->cipher);
	struct buf lacking = { 0 };
	enum err err;

	permit->is_first_everywhere =
		standing_check_key(directory, key, &lacking);
	err = lacking.len > 0 ? ERR_BUSY : ERR_NONE;
	if (err)
		buf_printf(why,
			   "the key %016" PRIx64 " is missing on %s, so no "
			   "mail moves to the bucket",
			   key, buf_cstr(&lacking));
	buf_fini(&lacking);
	return err;
}

enum err upload_permit_read(const struct node *node,
			    struct store_txn *directory,
			    struct upload_permit *permit_r, struct buf *why)
{
	const struct key_ring *keys = objects_keys(node->objects);
	const char *refusal;

	standing_read(node, directory, &permit_r->standing);
	refusal = standing_refusal(&permit_r->standing);
	if (!refusal && permit_r->standing.is_recalled)
		refusal = STANDING_RECALLED_TEXT;
	if (!refusal && keys->count == 0)
		refusal = "objects.key_file cannot be read";
	if (refusal) {
		buf_add_str(why, refusal);
		return ERR_DENIED;
	}
	permit_r->cipher = keys->ciphers[0];
	return check_key(directory, permit_r, why);
}

/* ---- one attempt ---- */

enum {
	FINISH,
	PERMIT,
	RECORD_PREFIX,
	RESERVE,
	PUT,
	READ_BACK,
	COMPARE,
	PLACE,
	PROPOSE,
	COUNT
};

static enum err finish_draft(struct flow *flow)
{
	struct object_upload *upload = flow->owner;

	return object_draft_finish(&upload->draft);
}

static struct flow_next finish(struct flow *flow)
{
	return flow_on_pool(flow, finish_draft, PERMIT);
}

static enum err read_permit(struct flow *flow, struct store_txn *txn)
{
	struct object_upload *upload = flow->owner;
	enum err err = upload_permit_read(flow->node, txn, &upload->permit,
					  &upload->job.why);

	if (!err && cipher_key_id(upload->permit.cipher) !=
			    cipher_key_id(upload->draft.cipher)) {
		buf_add_str(&upload->job.why, "the first key has changed");
		err = ERR_STALE;
	}
	if (err)
		upload->failures = UPLOAD_FAILURES_MAX;
	return err;
}

static struct flow_next permit(struct flow *flow)
{
	return flow_read_directory(flow, read_permit, RECORD_PREFIX);
}

/* A copy of the cluster recognises by this setting that it is one. */
static struct flow_next record_prefix(struct flow *flow)
{
	const struct object_upload *upload = flow->owner;
	const struct standing_list first = { { upload->permit.standing.prefix },
					     1 };

	if (upload->permit.standing.prefixes.count > 0)
		return flow_go(flow, RESERVE);
	return standing_propose(flow, STANDING_PREFIXES, &first, RESERVE);
}

static struct flow_next reserve(struct flow *flow)
{
	struct object_upload *upload = flow->owner;
	struct random *random = flow->node->random;
	struct mailgroup_object_reserve command = {
		.id.owner = upload->permit.standing.prefix,
		.key = cipher_key_id(upload->draft.cipher),
	};

	random->fill(random, command.id.random, sizeof(command.id.random));
	upload->id = command.id;
	return flow_propose(
		flow, upload->group, MAILGROUP_OBJECT_RESERVE,
		mailgroup_object_reserve_encode(&command, flow_command(flow)),
		PUT);
}

static struct flow_next put(struct flow *flow)
{
	struct object_upload *upload = flow->owner;
	const struct object_draft *draft = &upload->draft;
	const struct object_name name = object_name_of(&upload->id);
	const struct s3_request request = {
		.method = S3_PUT,
		.key = name.text,
		.body = buf_slice(&draft->held),
		.from_file = draft->has_file,
		.fd = draft->fd,
		.length = draft->file_size,
	};

	return bucket_job_request(&upload->job, &request, READ_BACK);
}

static struct flow_next read_back(struct flow *flow)
{
	struct object_upload *upload = flow->owner;
	struct object_download *download = &upload->download;

	download->id = upload->id;
	download->key = cipher_key_id(upload->draft.cipher);
	download->records = upload->draft.records;
	download->count = upload->draft.count;
	return object_download_run(flow, download, COMPARE);
}

static struct flow_next compare(struct flow *flow)
{
	struct object_upload *upload = flow->owner;
	struct object_download *download = &upload->download;

	if (flow->err)
		return bucket_job_fail(&upload->job, flow->err, "%s",
				       bucket_job_why(&download->job));
	if (download->loss && !MUTANT("placed_unread"))
		return bucket_job_fail(
			&upload->job, download->loss,
			"the store has confirmed the object %s, but %s",
			object_name_of(&upload->id).text,
			download->loss == ERR_CORRUPT ? "returns other bytes"
						      : "does not have it");
	upload->report->objects++;
	upload->report->bytes += object_draft_size(&upload->draft);
	/* A recall does not wait for a node that is cut off. */
	return flow_read_directory(flow, read_permit, PLACE);
}

static enum err make_placings(struct flow *flow)
{
	struct object_upload *upload = flow->owner;

	return placings_make(&upload->placings, flow->node, upload->group,
			     upload->draft.records + upload->placed,
			     upload->draft.count - upload->placed);
}

static struct flow_next place(struct flow *flow)
{
	const struct object_upload *upload = flow->owner;

	return upload->placed < upload->draft.count
		       ? flow_on_pool(flow, make_placings, PROPOSE)
		       : flow_end(flow, ERR_NONE);
}

static struct flow_next propose(struct flow *flow)
{
	const struct object_upload *upload = flow->owner;
	const struct mailgroup_object_place command = {
		.id = upload->id,
		.size = object_draft_size(&upload->draft),
		.bodies = upload->placings.list,
		.count = upload->placings.count,
	};

	return flow_propose(
		flow, upload->group, MAILGROUP_OBJECT_PLACE,
		mailgroup_object_place_encode(&command, flow_command(flow)),
		COUNT);
}

static struct flow_next count(struct flow *flow)
{
	struct object_upload *upload = flow->owner;
	struct mailgroup_object_place_result result;
	enum err err =
		mailgroup_object_place_result(flow_result(flow), &result);

	if (err)
		return flow_end(flow, err);
	if (object_id_is_none(&upload->draft.records[0].object)) {
		upload->report->bodies += result.placed;
	} else {
		PROBE("objects: bodies are repacked");
		upload->report->repacked += result.placed;
	}
	upload->placed += upload->placings.count;
	return flow_go(flow, PLACE);
}

static const struct flow_step attempt_steps[] = {
	[FINISH] = { "finish the draft", finish, THEN(PERMIT) },
	[PERMIT] = { "read the directory", permit, THEN(RECORD_PREFIX) },
	[RECORD_PREFIX] = { "record the prefix", record_prefix, THEN(RESERVE) },
	[RESERVE] = { "reserve its name", reserve, THEN(PUT) },
	[PUT] = { "send it", put, THEN(READ_BACK), WAITS_LONG },
	[READ_BACK] = { "read it back", read_back, THEN(COMPARE), WAITS_LONG },
	[COMPARE] = { "judge it", compare, THEN(PLACE), TAKES_ERRORS },
	[PLACE] = { "make the heads", place, THEN(PROPOSE), WAITS_LONG },
	[PROPOSE] = { "record its bodies", propose, THEN(COUNT) },
	[COUNT] = { "count them", count, THEN(PLACE) },
};

static const struct flow_table attempt_table =
	FLOW_TABLE("writing an object", attempt_steps);

/* ---- around it ---- */

enum {
	ATTEMPT,
	REPORT,
	END
};

static struct flow_next attempt(struct flow *flow)
{
	struct object_upload *upload = flow->owner;

	upload->placed = 0;
	return upload->draft.count > 0 ? flow_call(flow, &attempt_table, REPORT)
				       : flow_go(flow, REPORT);
}

static enum err clear_draft(struct flow *flow)
{
	struct object_upload *upload = flow->owner;

	object_draft_clear(&upload->draft);
	return ERR_NONE;
}

static struct flow_next report(struct flow *flow)
{
	struct object_upload *upload = flow->owner;

	upload->failures = flow->err ? upload->failures + 1 : 0;
	if (flow->err && !flow->node->stopping)
		bucket_report_problem(
			upload->report, "group %u: cannot move %zu bodies: %s",
			upload->group, upload->draft.count - upload->placed,
			bucket_job_why(&upload->job));
	return flow_on_pool(flow, clear_draft, END);
}

static struct flow_next end(struct flow *flow)
{
	const struct object_upload *upload = flow->owner;

	flow->unknown = ERR_NONE;
	return flow_end(flow, upload->failures < UPLOAD_FAILURES_MAX &&
					      !flow->node->stopping
				      ? ERR_NONE
				      : ERR_CANCELLED);
}

static const struct flow_step steps[] = {
	[ATTEMPT] = { "write it", attempt, THEN(REPORT) },
	[REPORT] = { "clear the draft", report, THEN(END), TAKES_ERRORS },
	[END] = { "end", end, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("an upload", steps);

struct flow_next object_upload_run(struct flow *parent,
				   struct object_upload *upload, unsigned next)
{
	return bucket_job_run(parent, &upload->job, upload, &table, next);
}

void object_upload_fini(struct object_upload *upload)
{
	object_draft_clear(&upload->draft);
	placings_fini(&upload->placings);
	object_download_fini(&upload->download);
	bucket_job_fini(&upload->job);
}
