/*
 * Writes the file `welcome` (roster_writer.h), after a read index: a replica of
 * the directory that is catching up may know fewer members than the file.
 */
#include "node/control/roster_writer.h"

#include "base/arena.h"
#include "base/log.h"
#include "cluster/plan/welcome.h"
#include "node/core/node_peers.h"
#include "node/core/roster.h"
#include "node/flow/flow_directory.h"

struct roster_writer {
	struct job job;
	bool caught_up;  /* the directory here has, since the start */
	bool is_doubted; /* a failed write may look right, and not be durable */
	struct buf durable; /* the file; empty until the first run has ended */
	struct buf wanted;  /* by the current run */
};

enum {
	CATCH_UP,
	WRITE,
	WRITTEN
};

static enum err encode_own(struct flow *flow, struct store_txn *txn)
{
	struct roster_writer *writer = flow->owner;
	const struct node *node = flow->node;

	buf_clear(&writer->wanted);
	return roster_encode(node, txn, node->identity.node,
			     node_raft_id(node, 0), &writer->wanted);
}

static enum err write_if_outdated(struct flow *flow)
{
	const struct roster_writer *writer = flow->owner;
	enum err err = flow_read(flow, 0, encode_own);
	struct slice wanted = buf_slice(&writer->wanted);
	struct buf file = { 0 };

	if (!err && (writer->is_doubted || roster_read(flow->node, &file) ||
		     !slice_eq(buf_slice(&file), wanted)))
		err = roster_write(flow->node, wanted);
	buf_fini(&file);
	return err;
}

static struct flow_next write_file(struct flow *flow)
{
	struct roster_writer *writer = flow->owner;

	if (!writer->caught_up)
		node_peers_wake(flow->node);
	writer->caught_up = true;
	return flow_on_pool(flow, write_if_outdated, WRITTEN);
}

static struct flow_next written(struct flow *flow)
{
	struct roster_writer *writer = flow->owner;

	writer->is_doubted = flow->err != ERR_NONE;
	if (flow->err) {
		LOG_ERROR("%s/" ROSTER_FILE " was not updated: %s",
			  flow->node->settings->data, err_text(flow->err));
	} else {
		buf_set(&writer->durable, buf_slice(&writer->wanted));
	}
	return flow_end(flow, flow->err);
}

static const struct flow_step steps[] = {
	[CATCH_UP] = { "catch up", flow_refresh, THEN(WRITE) },
	[WRITE] = { "write it", write_file, THEN(WRITTEN) },
	[WRITTEN] = { "write " ROSTER_FILE, written, THEN_END, TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("the member list", steps);

static void fini(struct job *job)
{
	struct roster_writer *writer = job->state;

	buf_fini(&writer->durable);
	buf_fini(&writer->wanted);
}

const struct job_type roster_writer_job = {
	.name = "member-list",
	JOB_STATE(struct roster_writer),
	.table = &table,
	.first_ms = JOB_NEVER,
	.wakes = JOB_ON(ROSTER_WANTED),
	.retry_ms = 5000,
	.is_basic = true,
	.finishes_run = true,
	.fini = fini,
};

static bool has_key(const struct welcome *welcome, uint32_t node,
		    struct slice key)
{
	for (size_t i = 0; i < welcome->member_count; i++) {
		const struct welcome_member *member = &welcome->members[i];

		for (size_t k = 0; k < member->key_count; k++)
			if (member->node == node &&
			    slice_eq(sha256_slice(&member->keys[k]), key))
				return true;
	}
	return false;
}

void roster_key_asked(struct node *node, uint32_t from, struct slice key)
{
	struct roster_writer *writer = job_state(node, &roster_writer_job);
	struct arena arena = { 0 };
	struct welcome file;
	enum err err =
		welcome_decode(buf_slice(&writer->durable), &arena, &file);

	if (!err && has_key(&file, from, key))
		node_peers_tell(node, from, TOLD_KEY_KNOWN, key);
	else
		job_wake(&writer->job);
	arena_fini(&arena);
}
