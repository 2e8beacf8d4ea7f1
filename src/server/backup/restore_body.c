/*
 * restore.body: gives the replicas of a group a body that they have lost. No
 * message changes, so it serves mail, calendar objects and kept mail alike.
 *
 *   RESERVE a slot -> UPLOAD -> propose FOUND
 *
 * The request has "hash", "size", and "group" or "mailbox". It is followed by
 * `size` bytes. Bodies are stored by their own hash, so wrong bytes replace
 * nothing. The call never ends while a proposal is under way.
 */
#include "base/mem.h"
#include "node/bodies/upload.h"
#include "node/core/node_courier.h"
#include "raft/apply/missing.h"
#include "server/backup/admin_backup.h"
#include "server/backup/fields.h"
#include "server/conn/server.h"

struct body_restore {
	struct sha256 hash;
	uint64_t left; /* bytes of input */
	uint32_t group;
	struct courier_targets targets;
	struct proposer *proposer;
	struct upload *upload; /* NULL: the slot is not ours to release */
};

static void body_fini(struct admin_call *call)
{
	struct body_restore *restore = call->state;

	if (restore->upload) {
		upload_free(&restore->upload);
		proposer_release(restore->proposer, &call->proposal);
	}
	mem_free(restore);
}

static void finish(struct admin_call *call, enum err err)
{
	const struct body_restore *restore = call->state;

	if (err_outcome(err) == OUTCOME_UNKNOWN)
		admin_outcome_unknown(call);
	if (err)
		admin_fail(call, err,
			   "cannot restore a message body in group %u: %s; see "
			   "`murderctl status`",
			   restore->group, err_text(err));
	else
		admin_ok(call, NULL);
}

static void found_done(struct proposal *proposal)
{
	finish(proposal->owner, proposal->err);
}

static void upload_moved(struct upload *upload, void *arg)
{
	struct admin_call *call = arg;
	struct body_restore *restore = call->state;
	const struct missing_lost_command found = { restore->hash,
						    MISSING_FOUND };
	struct upload_result result;

	if (!upload_done(upload, &result)) {
		admin_resume(call);
		return;
	}
	if (!result.err && !sha256_eq(&result.hash, &restore->hash))
		result.err = ERR_INVALID;
	if (result.err ||
	    node_feature_level(call->node) < MISSING_LEVEL_FOUND) {
		node_run_repair(call->node);
		finish(call, result.err);
		return;
	}
	upload_free(&restore->upload);
	missing_lost_body(&found, &call->proposal.body);
	call->proposal.kind = COMMAND_LOST;
	call->proposal.version = 1;
	proposer_submit(restore->proposer, &call->proposal, found_done);
}

static size_t take_input(struct admin_call *call, struct slice in)
{
	struct body_restore *restore = call->state;

	if (restore->left == 0)
		return 0;
	if (admin_is_gone(call)) {
		finish(call, ERR_CANCELLED);
		return 0;
	}
	if (upload_is_starved(restore->upload))
		return 0;
	if (in.len > restore->left)
		in.len = (size_t)restore->left;
	(void)upload_add(restore->upload, in);
	restore->left -= in.len;
	if (restore->left == 0)
		upload_finish(restore->upload);
	return in.len;
}

static void reserve_done(struct proposal *proposal)
{
	struct admin_call *call = proposal->owner;
	struct body_restore *restore = call->state;
	struct node *node = call->node;
	struct body_hold hold = upload_hold_of(restore->group, &proposal->op);

	if (proposal->err) {
		finish(call, proposal->err);
		return;
	}
	restore->upload =
		upload_new(node->bodies, &node->server->uploads,
			   io_loop_executor(node->main), upload_moved, call);
	upload_spread(restore->upload, node->courier, &restore->targets);
	upload_set_hold(restore->upload, &hold);
	if (admin_is_gone(call) || node->stopping)
		finish(call, ERR_CANCELLED);
	else if (restore->left == 0)
		upload_finish(restore->upload);
	else
		admin_set_raw(call, take_input);
}

void admin_restore_body(struct admin_call *call)
{
	struct body_restore *restore = mem_zalloc(1, sizeof(*restore));

	call->state = restore;
	call->fini = body_fini;
	if (!admin_backup_group(call, &restore->group))
		return;
	restore->left = field_number(call->args, "size");
	restore->proposer = node_proposer(call->node, restore->group);
	if (restore->group == 0 || restore->left > BODY_MAX ||
	    !field_to_hash(json_object_get(call->args, "hash"),
			   &restore->hash)) {
		finish(call, ERR_SYNTAX);
	} else if (!restore->proposer ||
		   courier_find_targets(call->node->courier, restore->group,
					&restore->targets)) {
		finish(call, ERR_UNAVAILABLE);
	} else {
		(void)admin_body(call);
		proposer_reserve(restore->proposer, &call->proposal,
				 reserve_done);
	}
}
