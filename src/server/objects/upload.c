/*
 * The flow of upload.h. Each attempt takes a new id, so different bytes are
 * never sent under one name. The collector deletes what a failure leaves.
 */
#include "server/objects/upload.h"

#include <inttypes.h>

#include "base/fault.h"
#include "cluster/mailgroup/objects/objects_command.h"
#include "server/objects/due.h"
#include "server/objects/identity.h"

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

static enum err check_identity(const struct node *node,
			       struct store_txn *directory, struct buf *why)
{
	struct buf doubters = { 0 };
	enum err err;

	bucket_identity_doubters(node, directory, &doubters);
	err = doubters.len > 0 ? ERR_BUSY : ERR_NONE;
	if (err)
		buf_printf(why,
			   "the bucket's identity has not been found by %s, so "
			   "no mail moves there; compare objects.url on the "
			   "nodes",
			   buf_cstr(&doubters));
	buf_fini(&doubters);
	return err;
}

enum err upload_permit_read(const struct node *node,
			    struct store_txn *directory,
			    struct upload_permit *permit_r, struct buf *why)
{
	const struct key_ring *keys = objects_keys(node->objects);
	const char *refusal;
	enum err err;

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
	err = check_key(directory, permit_r, why);
	return err ? err : check_identity(node, directory, why);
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
	COUNT,
	LOOK_AGAIN,
	RECALL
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

static bool is_repack(const struct object_upload *upload)
{
	return !object_id_is_none(&upload->draft.records[0].object);
}

/* Moves the bodies that have got a new message from `placings` to `young`. */
static enum err take_young(struct flow *flow, struct store_txn *txn)
{
	struct object_upload *upload = flow->owner;
	struct placings *placings = &upload->placings;
	size_t count = 0;

	buf_clear(&upload->young);
	for (size_t i = 0; i < placings->count; i++) {
		const struct sha256 *hash = &placings->list[i].hash;

		if (due_body_must_stay(txn, upload->cutoff_ms, hash))
			buf_add_slice(&upload->young, sha256_slice(hash));
		else
			placings->list[count++] = placings->list[i];
	}
	placings->count = count;
	return ERR_NONE;
}

static enum err find_young(struct flow *flow)
{
	const struct object_upload *upload = flow->owner;

	return flow_read(flow, upload->group, take_young);
}

static enum err make_placings(struct flow *flow)
{
	struct object_upload *upload = flow->owner;
	enum err err =
		placings_make(&upload->placings, flow->node, upload->group,
			      upload->draft.records + upload->placed,
			      upload->draft.count - upload->placed);

	upload->taken = upload->placings.count;
	if (err || is_repack(upload) || !TUNED(objects_look_first, true))
		return err;
	return find_young(flow);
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
	struct object_upload *upload = flow->owner;
	const struct mailgroup_object_place command = {
		.id = upload->id,
		.size = object_draft_size(&upload->draft),
		.bodies = upload->placings.list,
		.count = upload->placings.count,
	};

	if (command.count == 0) {
		upload->placed += upload->taken;
		return flow_go(flow, PLACE);
	}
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
	upload->placed += upload->taken;
	if (is_repack(upload)) {
		PROBE("objects: bodies are repacked");
		upload->report->repacked += result.placed;
		return flow_go(flow, PLACE);
	}
	upload->report->bodies += result.placed;
	return flow_read_index(flow, upload->group, LOOK_AGAIN);
}

/* PLACE does not look at ages, and a message may have come just before it. */
static struct flow_next look_again(struct flow *flow)
{
	return flow_on_pool(flow, find_young, RECALL);
}

static struct flow_next recall(struct flow *flow)
{
	struct object_upload *upload = flow->owner;

	if (upload->young.len == 0)
		return flow_go(flow, PLACE);
	upload->recall = (struct body_recall){
		.group = upload->group,
		.source = upload->group,
		.hashes = (const struct sha256 *)upload->young.data,
		.count = upload->young.len / SHA256_SIZE,
	};
	return body_recall_run(flow, &upload->recall, PLACE);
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
	[PROPOSE] = { "record its bodies", propose, THEN(COUNT, PLACE) },
	[COUNT] = { "count them", count, THEN(PLACE, LOOK_AGAIN) },
	[LOOK_AGAIN] = { "look for new messages", look_again, THEN(RECALL) },
	[RECALL] = { "keep their bodies local", recall, THEN(PLACE) },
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
	buf_fini(&upload->young);
	object_download_fini(&upload->download);
	bucket_job_fini(&upload->job);
}
