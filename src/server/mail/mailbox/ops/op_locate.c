/*
 * LOCATE and STRETCH: the messages that CATENATE's URLs name, in any group.
 *
 * LOCATE:  DIRECTORY (read index) -> FIND and rights -> a query at a replica
 * STRETCH: a read of the body at a replica
 *
 *   request  mailbox var, UID var, section u8, depth var, part numbers var
 *   answer   hash, offset var, length var
 */
#include "server/mail/mailbox/ops/op_locate.h"

#include "base/codec/codec.h"
#include "base/mem.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "imap/append/url.h"
#include "node/bodies/inspection.h"
#include "node/flow/flow_directory.h"
#include "server/mail/mailbox/imap_op.h"
#include "server/mail/query/query_bodies.h"

#define ANSWER_MAX 64

/* ---- at the replica ---- */

struct request {
	uint64_t mailbox;
	uint32_t uid;
	enum mail_section section;
	uint32_t part[IMAP_SECTION_DEPTH_MAX];
	size_t depth;
};

static bool decode_request(struct slice bytes, struct request *request_r)
{
	struct unpack in = unpack_of(bytes);

	request_r->mailbox = unpack_var(&in, UINT64_MAX);
	request_r->uid = (uint32_t)unpack_var(&in, UINT32_MAX);
	request_r->section =
		(enum mail_section)unpack_var(&in, MAIL_SECTION_MIME);
	request_r->depth = (size_t)unpack_var(&in, IMAP_SECTION_DEPTH_MAX);
	for (size_t i = 0; i < request_r->depth; i++)
		request_r->part[i] = (uint32_t)unpack_var(&in, UINT32_MAX);
	return unpack_ok(&in) && in.rest.len == 0;
}

static enum err read_body(void *arg, const struct inspected *message,
			  uint64_t offset, size_t len, struct buf *out)
{
	return query_read_body(arg, &message->hash, offset, len, out);
}

/* For a message whose structure was too large to be kept in its row. */
static enum err parse_body(struct query_run *run, uint64_t mailbox,
			   const struct mailgroup_row *row, struct arena *arena,
			   const struct mime_part **root_r)
{
	const struct inspection how = { .read = read_body, .arg = run };
	const struct inspected message = { .hash = row->hash,
					   .size = row->size,
					   .mailbox = mailbox,
					   .uid = row->uid };
	struct buf made = { 0 };
	enum err err = inspection_parse(&how, &message, &made);

	if (err)
		return err;
	arena_adopt(arena, made.data, made.len);
	return mail_structure_decode(buf_slice(&made), arena, root_r);
}

static enum err find_section(struct query_run *run,
			     const struct request *request,
			     const struct mailgroup_row *row,
			     struct mail_range *range_r)
{
	const struct mime_part *root = NULL;
	struct arena arena = { 0 };
	enum err err = ERR_NONE;

	*range_r = (struct mail_range){ 0, row->size };
	if (request->section == MAIL_SECTION_ALL && request->depth == 0)
		return ERR_NONE;
	if (row->structure.len == 0 ||
	    mail_structure_decode(row->structure, &arena, &root) ||
	    (request->depth > 0 && mail_structure_may_lack_parts(root)))
		err = parse_body(run, request->mailbox, row, &arena, &root);
	if (!err && mail_section_find(root, request->part, request->depth,
				      request->section, range_r, NULL))
		err = ERR_INVALID;
	arena_fini(&arena);
	return err;
}

static enum err locate_run(struct query_run *run)
{
	struct mailgroup_walk walk;
	struct mailgroup_row row;
	struct mail_range range;
	struct request request;
	enum err err = ERR_EXPUNGED;

	if (!decode_request(run->request, &request))
		return ERR_SYNTAX;
	if (mailgroup_is_absent(run->txn, request.mailbox))
		return ERR_MOVED;
	mailgroup_walk_begin(&walk, run->txn, request.mailbox, 0, request.uid,
			     request.uid, MAILGROUP_STATE | MAILGROUP_FIXED);
	if (mailgroup_walk_next(&walk, &row))
		err = find_section(run, &request, &row, &range);
	mailgroup_walk_end(&walk);
	if (err)
		return err;
	buf_add_slice(run->answer, sha256_slice(&row.hash));
	pack_var(run->answer, range.offset);
	pack_var(run->answer, range.len);
	return ERR_NONE;
}

const struct query_handler locate_query = {
	.kind = QUERY_LOCATE,
	.answer_max = ANSWER_MAX,
	.run = locate_run,
};

/* ---- LOCATE ---- */

struct locate_op {
	struct imap_op op;
	struct query query;
};

static struct imap_ask_locate *locate_ask(const struct imap_op *op)
{
	return container_of(op->ask, struct imap_ask_locate, ask);
}

static void locate_fini(struct imap_op *base)
{
	struct locate_op *op = (struct locate_op *)base;

	query_fini(&op->query);
}

/* mail_rights.c has checked the permit for it. */
static enum err find_selected(const struct mail_handle *handle,
			      struct store_txn *txn, struct imap_found *found_r)
{
	struct directory_mailbox mailbox;

	if (!directory_mailbox_find_id(txn, handle->watcher.mailbox->id,
				       &mailbox) ||
	    !directory_is_served(&mailbox))
		return ERR_NOTFOUND;
	*found_r = (struct imap_found){ .id = mailbox.id,
					.group = mailbox.group,
					.uidvalidity = mailbox.uidvalidity };
	return ERR_NONE;
}

static enum err find_mailbox(struct flow *flow, struct store_txn *txn)
{
	struct imap_op *op = flow->owner;
	const struct imap_ask_locate *ask = locate_ask(op);
	struct imap_found found;
	enum err err = ask->name.len > 0
			       ? imap_find(op->access, txn, ask->name,
					   ACTION_READ, ask->ask.arena, &found)
			       : find_selected(op->handle, txn, &found);

	if (err)
		return err;
	if (ask->uidvalidity && ask->uidvalidity != found.uidvalidity)
		return ERR_STALE;
	op->group = found.group;
	op->mailbox = found.id;
	return ask->depth > IMAP_SECTION_DEPTH_MAX ? ERR_INVALID : ERR_NONE;
}

enum {
	REFRESH,
	FIND,
	REPORT,
};

static struct flow_next find(struct flow *flow)
{
	struct locate_op *op = flow->owner;
	struct imap_ask_locate *ask = locate_ask(&op->op);
	enum err err = imap_op_read_names(flow, find_mailbox);

	if (err)
		return flow_end(flow, err);
	pack_var(&op->query.request, op->op.mailbox);
	pack_var(&op->query.request, ask->uid);
	pack_var(&op->query.request, ask->section);
	pack_var(&op->query.request, ask->depth);
	for (size_t i = 0; i < ask->depth; i++)
		pack_var(&op->query.request, ask->part[i]);
	op->query.handler = &locate_query;
	op->query.group = op->op.group;
	op->query.user = op->op.access->user.id;
	return query_await(flow, &op->query, REPORT);
}

static struct flow_next report(struct flow *flow)
{
	struct locate_op *op = flow->owner;
	struct imap_ask_locate *ask = locate_ask(&op->op);
	struct codec in = codec_decoder(buf_slice(&op->query.answer), NULL);

	ask->found.place = op->query.group;
	codec_hash(&in, &ask->found.body);
	codec_var(&in, &ask->found.range.offset, MAILGROUP_SIZE_MAX);
	codec_var(&in, &ask->found.range.len, MAILGROUP_SIZE_MAX);
	return flow_end(flow, codec_is_ok(&in) ? ERR_NONE : ERR_UNAVAILABLE);
}

static const struct flow_step locate_steps[] = {
	[REFRESH] = { "refresh the directory", flow_refresh, THEN(FIND) },
	[FIND] = { "find the message", find, THEN(REPORT) },
	[REPORT] = { "report its place", report, THEN_END },
};

const struct imap_op_type op_locate =
	IMAP_OP("CATENATE", locate_steps, struct locate_op, locate_fini);

/* ---- STRETCH ---- */

struct stretch_op {
	struct imap_op op;
	struct bodies_read read;
	struct body_piece piece;
};

static void stretch_read(struct bodies_read *read)
{
	flow_resume(read->owner, read->err ? read->err : read->pieces->err);
}

static struct flow_next read_stretch(struct flow *flow)
{
	struct stretch_op *op = flow->owner;
	struct imap_ask_stretch *ask =
		container_of(op->op.ask, struct imap_ask_stretch, ask);
	size_t len = (size_t)ask->stretch.range.len;

	op->piece = (struct body_piece){
		.hash = ask->stretch.body,
		.offset = ask->stretch.range.offset,
		.len = len,
		.out = arena_alloc(ask->ask.arena, len),
	};
	ask->bytes = slice_of(op->piece.out, len);
	op->read = (struct bodies_read){
		.node = flow->node,
		.home = flow->home,
		.owner = flow,
		.group = ask->stretch.place,
		.user = op->op.access->user.id,
		.pieces = &op->piece,
		.count = 1,
	};
	bodies_read_start(&op->read, stretch_read);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step stretch_steps[] = {
	{ "read a body", read_stretch, THEN_END },
};

const struct imap_op_type op_stretch =
	IMAP_OP("CATENATE", stretch_steps, struct stretch_op, NULL);
