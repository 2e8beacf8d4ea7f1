/*
 * Uploads an edited message (edited_body.h):
 *
 *   RESERVE a slot -> COPY the new header, then the original's rest -> OFFER
 *
 * A small one skips RESERVE and travels inside the command. What the delivery
 * has not kept in memory is read from a replica. A failure before OFFER has
 * proposed nothing.
 */
#include "server/lmtp/edited_body.h"

#include "cluster/mailgroup/mailgroup_command.h"
#include "node/core/node.h"
#include "node/core/node_courier.h"
#include "server/conn/server.h"

static struct node *node_of(const struct edited_body *edit)
{
	return edit->deliver->link->loop->node;
}

static void report_failure(struct task *task)
{
	struct edited_body *edit = container_of(task, struct edited_body, task);

	edit->done(&edit->offer);
}

static void fail(struct edited_body *edit, bool has_slot)
{
	if (edit->upload)
		upload_free(&edit->upload);
	if (has_slot)
		proposer_release(edit->offer.proposer, &edit->proposal);
	edit->offer.err = ERR_UNAVAILABLE;
	task_post(edit->offer.home, &edit->task, report_failure);
}

/* ---- OFFER ---- */

static void hash_at(const struct offer *offer, size_t n unused_arg,
		    struct sha256 *hash_r)
{
	*hash_r = container_of(offer->proposal, struct edited_body, proposal)
			  ->body.hash;
}

static void offer_if_uploaded(struct edited_body *edit)
{
	if (!upload_done(edit->upload, &edit->body))
		return;
	if (edit->body.err) {
		fail(edit, true);
		return;
	}
	edit->state = EDITED_OFFERED;
	if (upload_is_kept(edit->upload)) {
		edit->offer.kept = edit->upload;
		edit->offer.compress =
			node_compresses_inline(node_of(edit), &edit->targets);
	} else {
		edit->offer.targets = &edit->targets;
		upload_holders(edit->upload, &edit->offer.holders);
	}
	offer_submit(&edit->offer, edit->done);
}

/* ---- COPY ---- */

static void copy(struct edited_body *edit);

static void piece_read(struct bodies_read *read)
{
	struct edited_body *edit = read->owner;
	struct slice bytes = deliver_piece_bytes(&edit->piece);

	if (bytes.len == 0) {
		fail(edit, true);
		return;
	}
	edit->offset += bytes.len;
	(void)upload_add(edit->upload, bytes);
	copy(edit);
}

/* The next bytes that are in memory; empty if there are none. */
static struct slice take_piece(struct edited_body *edit)
{
	struct slice piece = slice_first(edit->header, DELIVER_PIECE_BYTES);

	edit->header = slice_from(edit->header, piece.len);
	if (piece.len > 0)
		return piece;
	piece = slice_first(
		slice_from(buf_slice(&edit->deliver->text), edit->offset),
		DELIVER_PIECE_BYTES);
	edit->offset += piece.len;
	return piece;
}

static void copy(struct edited_body *edit)
{
	edit->state = EDITED_COPYING;
	for (;;) {
		if (upload_is_starved(edit->upload))
			return;

		struct slice piece = take_piece(edit);

		if (piece.len == 0)
			break;
		(void)upload_add(edit->upload, piece);
	}
	if (edit->offset < edit->deliver->body.size) {
		edit->state = EDITED_READING;
		deliver_read(edit->deliver, &edit->piece, edit->offset, edit,
			     piece_read);
		return;
	}
	edit->state = EDITED_FINISHING;
	upload_finish(edit->upload);
	offer_if_uploaded(edit);
}

static void upload_moved(struct upload *upload unused_arg, void *arg)
{
	struct edited_body *edit = arg;

	if (edit->state == EDITED_COPYING)
		copy(edit);
	else if (edit->state == EDITED_FINISHING)
		offer_if_uploaded(edit);
}

/* ---- RESERVE ---- */

static void reserved(struct proposal *proposal)
{
	struct edited_body *edit = proposal->owner;
	struct body_hold hold = upload_hold_of(edit->group, &proposal->op);

	if (proposal->err) {
		fail(edit, false);
		return;
	}
	upload_spread(edit->upload, node_of(edit)->courier, &edit->targets);
	upload_set_hold(edit->upload, &hold);
	copy(edit);
}

void edited_body_offer(struct edited_body *edit)
{
	struct server_loop *loop = edit->deliver->link->loop;
	struct node *node = loop->node;
	uint64_t size =
		edit->header.len + edit->deliver->body.size - edit->offset;

	proposal_init(&edit->proposal, loop->executor, edit);
	edit->offer = (struct offer){
		.courier = node->courier,
		.clock = io_loop_clock(loop->io),
		.home = loop->executor,
		.owner = edit->deliver,
		.proposer = node_proposer(node, edit->group),
		.proposal = &edit->proposal,
		.group = edit->group,
		.source = edit->group,
		.count = 1,
		.kind = MAILGROUP_FILTER,
		.version = MAILGROUP_COMMAND_VERSION,
		.hash_at = hash_at,
		.encode = edit->encode,
	};
	if (courier_find_targets(node->courier, edit->group, &edit->targets)) {
		fail(edit, false);
		return;
	}
	edit->upload = upload_new(node->bodies, &node->server->uploads,
				  loop->executor, upload_moved, edit);
	if (edit->deliver->kept &&
	    size <= node_inline_max(node, &edit->targets)) {
		upload_keep(edit->upload, size);
		copy(edit);
	} else {
		proposer_reserve(edit->offer.proposer, &edit->proposal,
				 reserved);
	}
}

void edited_body_fini(struct edited_body *edit)
{
	if (!edit->deliver)
		return;
	if (edit->upload)
		upload_free(&edit->upload);
	proposal_fini(&edit->proposal);
	buf_fini(&edit->piece.bytes);
	*edit = (struct edited_body){ .deliver = NULL };
}
