/*
 * PUT, DELETE and COPY of resources.
 *
 *   PUT     validate (worker) -> reserve a slot -> upload -> RESOURCE_PUT;
 *           a small resource goes inside the command instead
 *   DELETE  RESOURCE_DELETE
 *   COPY    RESOURCE_COPY, within a group. Between groups: read the source's
 *           row -> reserve -> RESOURCE_PUT, whose replicas fetch the body ->
 *           for a move, RESOURCE_DELETE of the version that was copied
 */
#include "base/fault.h"
#include "base/panic.h"
#include "cluster/directory/annotation/annotation.h"
#include "cluster/mailgroup/mailgroup_backup.h"
#include "node/bodies/offer.h"
#include "node/bodies/upload.h"
#include "node/core/node_courier.h"
#include "server/conn/server.h"
#include "server/dav/op.h"

#define RIGHTS_TO_WRITE (RIGHT_INSERT | RIGHT_WRITE)

struct write_op {
	struct dav_op op;
	struct mailgroup_resource_put put;
	uint32_t group; /* of the target */
	struct proposer *proposer;
	struct offer offer;
	dav_step *reserved;

	/* PUT */
	bool valid;
	enum err err;
	struct courier_targets targets;
	struct upload *upload;
	size_t uploaded; /* bytes */
};

/* ---- commands ---- */

/* The kinds of a list such as "VEVENT,VTODO". */
static uint8_t kinds_of(struct store_txn *txn, uint64_t mailbox)
{
	struct slice list;
	unsigned kinds = 1u << VOBJECT_CARD;

	if (!annotation_find(txn, mailbox, ANNOTATION_SHARED,
			     SLICE_LIT(DAV_COMPONENTS), &list))
		return UINT8_MAX;
	while (list.len > 0)
		kinds |= 1u << vobject_kind_of(slice_cut(&list, ','));
	return (uint8_t)kinds;
}

static void set_target(struct write_op *write, struct store_txn *txn,
		       const struct dav_found *found)
{
	write->group = found->group;
	write->put.target = (struct resource_target){
		.mailbox = found->target,
		.may_add = found->rights & RIGHT_INSERT,
		.may_replace = found->rights & RIGHT_WRITE,
		.kinds = kinds_of(txn, found->target.mailbox),
	};
}

static enum err refuse_as(struct dav_op *op, enum resource_outcome outcome)
{
	static const enum dav_refusal refusals[] = {
		[RESOURCE_MISSING] = DAV_REFUSED_NO_RESOURCE,
		[RESOURCE_CONDITION_FAILED] = DAV_REFUSED_CONDITION,
		[RESOURCE_UID_CONFLICT] = DAV_REFUSED_UID,
		[RESOURCE_WRONG_KIND] = DAV_REFUSED_COMPONENT,
	};

	return dav_op_refuse(
		op, outcome == RESOURCE_MISSING ? ERR_NOTFOUND : ERR_CANNOT,
		refusals[outcome], NULL);
}

/* What became of the command in `op->proposal`. */
static enum err outcome_of(struct dav_op *op, enum err err, bool *created_r)
{
	struct mailgroup_resource_result result;

	if (err && err != ERR_CANNOT)
		return err;
	if (mailgroup_resource_result(buf_slice(&op->proposal.result), &result))
		return err ? err : command_payload_err(ERR_SYNTAX);
	if (created_r)
		*created_r = result.outcome == RESOURCE_CREATED;
	op->ask->conflict = arena_slice(op->arena, result.conflict);
	return err ? refuse_as(op, result.outcome) : ERR_NONE;
}

static void slot_reserved(struct proposal *proposal)
{
	struct write_op *write = proposal->owner;

	if (proposal->err)
		dav_op_end(&write->op, proposal->err);
	else
		write->reserved(&write->op);
}

static void reserve(struct write_op *write, dav_step *next)
{
	struct dav_op *op = &write->op;

	write->proposer = node_proposer(op->node, write->group);
	write->reserved = next;
	(void)dav_op_body(op);
	if (write->proposer)
		proposer_reserve(write->proposer, &op->proposal, slot_reserved);
	else
		dav_op_end(op, ERR_UNAVAILABLE);
}

static void hash_at(const struct offer *offer, size_t n unused_arg,
		    struct sha256 *hash_r)
{
	*hash_r = ((const struct write_op *)offer->owner)->put.hash;
}

static enum err encode_put(struct offer *offer, struct buf *out)
{
	struct write_op *write = offer->owner;

	write->put.holders =
		(struct mailgroup_holders){ offer->holders.raft_ids,
					    offer->holders.count };
	return mailgroup_resource_put_encode(&write->put, out);
}

/* The body is in the group of the request's place. */
static void prepare_offer(struct write_op *write)
{
	struct dav_op *op = &write->op;

	write->offer = (struct offer){
		.courier = op->node->courier,
		.clock = io_loop_clock(op->caller->loop),
		.home = io_loop_executor(op->caller->loop),
		.owner = write,
		.proposer = write->proposer,
		.proposal = &op->proposal,
		.group = write->group,
		.source = op->found.group,
		.count = 1,
		.kind = MAILGROUP_RESOURCE_PUT,
		.version = MAILGROUP_COMMAND_VERSION,
		.hash_at = hash_at,
		.encode = encode_put,
	};
}

static enum err check_name(struct dav_op *op, struct slice name)
{
	if (name.len > 0 && name.len <= DAV_NAME_MAX)
		return ERR_NONE;
	return dav_op_refuse(
		op, ERR_INVALID, DAV_REFUSED_NONE,
		arena_printf(op->arena, "A resource's name has 1 to %d bytes.",
			     DAV_NAME_MAX));
}

/* ---- PUT ---- */

static void put_answered(struct offer *offer)
{
	struct write_op *write = offer->owner;
	struct dav_op *op = &write->op;
	struct dav_ask_put *ask = DAV_ASK_OF(op, put);

	CRASH_POINT("dav_put_applied");
	upload_free(&write->upload);
	ask->etag = dav_etag_of(op->arena, &write->put.hash);
	dav_op_end(op, outcome_of(op, offer->err, &ask->created));
}

static void put_offer(struct write_op *write)
{
	prepare_offer(write);
	write->offer.targets = &write->targets;
	if (upload_is_kept(write->upload))
		write->offer.kept = write->upload;
	write->offer.compress =
		node_compresses_inline(write->op.node, &write->targets);
	upload_holders(write->upload, &write->offer.holders);
	offer_submit(&write->offer, put_answered);
}

/* Mutant M62 tests the condition on the frontend, and not in the command. */
static void condition_read(struct dav_op *op)
{
	struct write_op *write = (struct write_op *)op;
	struct resource_condition *condition = &write->put.target.condition;
	struct store_page page;
	struct store_item item;

	if (!op->query.err &&
	    !store_page_decode(buf_slice(&op->query.answer), &page) &&
	    !store_item_next(&page.items, &item) &&
	    resource_condition_holds(condition,
				     item.missing ? NULL : &item.resource.hash))
		*condition = (struct resource_condition){ 0 };
	put_offer(write);
}

/* Reads the row of a resource in the request's place. */
static void read_row(struct dav_op *op, struct slice name, dav_step *next)
{
	struct store_request request = {
		.what = STORE_GET,
		.changes.mailbox = op->found.target.mailbox,
		.scope.complete = true,
		.max = 1,
	};
	struct buf list = { 0 };

	pack_bytes(&list, name);
	request.list = buf_slice(&list);
	dav_op_query(op, op->found.group, &request, next);
	buf_fini(&list);
}

static void put_uploaded(struct write_op *write,
			 const struct upload_result *body)
{
	struct dav_op *op = &write->op;

	CRASH_POINT("dav_put_uploaded");
	write->put.hash = body->hash;
	write->put.size = body->size;
	if (body->err) {
		proposer_release(write->proposer, &op->proposal);
		upload_free(&write->upload);
		dav_op_end(op, err_outcome(body->err) == OUTCOME_UNKNOWN
				       ? ERR_UNAVAILABLE
				       : body->err);
	} else if (MUTANT("M62")) {
		read_row(op, write->put.record.name, condition_read);
	} else {
		put_offer(write);
	}
}

static void upload_moved(struct upload *upload, void *arg)
{
	struct write_op *write = arg;
	struct slice data = DAV_ASK_OF(&write->op, put)->data;
	struct upload_result body;

	if (upload_done(upload, &body)) {
		put_uploaded(write, &body);
		return;
	}
	while (write->uploaded < data.len && !upload_is_starved(upload)) {
		struct slice piece = slice_from(data, write->uploaded);

		if (piece.len > BODY_CHUNK)
			piece.len = BODY_CHUNK;
		write->uploaded += piece.len;
		(void)upload_add(upload, piece);
		if (write->uploaded == data.len)
			upload_finish(upload);
	}
}

static void put_upload(struct dav_op *op)
{
	struct write_op *write = (struct write_op *)op;
	struct body_hold hold = upload_hold_of(write->group, &op->proposal.op);
	struct node *node = op->node;

	write->uploaded = 0;
	write->upload = upload_new(node->bodies, &node->server->uploads,
				   io_loop_executor(op->caller->loop),
				   upload_moved, write);
	upload_spread(write->upload, node->courier, &write->targets);
	upload_set_hold(write->upload, &hold);
	upload_moved(write->upload, write);
}

/* A small resource travels inside its command, and needs no slot before. */
static void put_kept(struct write_op *write)
{
	struct dav_op *op = &write->op;
	struct slice data = DAV_ASK_OF(op, put)->data;

	write->proposer = node_proposer(op->node, write->group);
	if (!write->proposer) {
		dav_op_end(op, ERR_UNAVAILABLE);
		return;
	}
	(void)dav_op_body(op);
	write->upload = upload_new(op->node->bodies, &op->node->server->uploads,
				   io_loop_executor(op->caller->loop),
				   upload_moved, write);
	upload_keep(write->upload, data.len);
	(void)upload_add(write->upload, data);
	upload_finish(write->upload);
	upload_moved(write->upload, write);
}

static enum err refuse_data(struct dav_op *op,
			    const struct vobject_problem *problem)
{
	static const struct {
		const char *precondition;
		enum dav_refusal refusal;
	} known[] = {
		{ "valid-calendar-object-resource", DAV_REFUSED_OBJECT },
		{ "supported-calendar-data", DAV_REFUSED_VERSION },
		{ "supported-address-data", DAV_REFUSED_VERSION },
		{ "supported-calendar-component", DAV_REFUSED_COMPONENT },
		{ "max-instances", DAV_REFUSED_INSTANCES },
	};
	enum dav_refusal refusal = DAV_REFUSED_DATA;
	const char *why =
		problem->line ? arena_printf(op->arena, "Line %u: %s",
					     problem->line, problem->text)
			      : arena_printf(op->arena, "%s", problem->text);

	if (strcmp(problem->precondition, "max-resource-size") == 0)
		return dav_op_refuse(op, ERR_TOO_BIG, DAV_REFUSED_NONE, why);
	for (size_t i = 0; i < ARRAY_LEN(known); i++)
		if (strcmp(problem->precondition, known[i].precondition) == 0)
			refusal = known[i].refusal;
	return dav_op_refuse(op, ERR_INVALID, refusal, why);
}

static void put_validate(struct dav_op *op)
{
	struct write_op *write = (struct write_op *)op;
	const struct dav_ask_put *ask = DAV_ASK_OF(op, put);
	struct vobject_summary summary;
	struct vobject_problem problem;

	if (op->ask->place.kind == DAV_CALENDAR
		    ? vobject_check_calendar(ask->data, &summary, &problem)
		    : vobject_check_card(ask->data, &summary, &problem)) {
		write->err = refuse_data(op, &problem);
		return;
	}
	MUST(ask->data.len > 0);
	write->valid = true;
	write->put.record = (struct resource_record){
		.name = ask->name,
		.uid = arena_slice(op->arena,
				   slice_of(summary.uid, summary.uid_len)),
		.kind = (uint8_t)summary.kind,
		.exact = summary.span.exact,
		.start_s = summary.span.range.start,
		.end_s = summary.span.range.end,
	};
}

static void put_start(struct dav_op *op)
{
	struct write_op *write = (struct write_op *)op;

	if (write->err)
		dav_op_end(op, write->err);
	else if (!write->valid)
		dav_op_on_pool(op, put_validate, put_start);
	else if (courier_find_targets(op->node->courier, write->group,
				      &write->targets))
		dav_op_end(op, ERR_UNAVAILABLE);
	else if (DAV_ASK_OF(op, put)->data.len <=
		 node_inline_max(op->node, &write->targets))
		put_kept(write);
	else
		reserve(write, put_upload);
}

static enum err put_look(struct dav_op *op, struct store_txn *txn)
{
	struct write_op *write = (struct write_op *)op;
	const struct dav_ask_put *ask = DAV_ASK_OF(op, put);
	enum err err = dav_op_find(op, txn, RIGHTS_TO_WRITE);

	if (err)
		return err;
	set_target(write, txn, &op->found);
	write->put.target.condition =
		dav_condition_of(op->arena, &ask->condition);
	return ask->data.len > DAV_RESOURCE_MAX ? ERR_TOO_BIG
						: check_name(op, ask->name);
}

const struct dav_op_kind dav_op_put = {
	.size = sizeof(struct write_op),
	.look = put_look,
	.start = put_start,
};

/* ---- DELETE ---- */

static void propose_delete(struct dav_op *op, struct slice name,
			   struct resource_condition condition, dav_step *next)
{
	struct mailgroup_resource_delete command = { op->found.target.mailbox,
						     name, condition };

	if (mailgroup_resource_delete_encode(&command, dav_op_body(op)))
		dav_op_end(op, refuse_as(op, RESOURCE_MISSING));
	else
		dav_op_propose(op, op->found.group, MAILGROUP_RESOURCE_DELETE,
			       next);
}

static void delete_answered(struct dav_op *op)
{
	dav_op_end(op, outcome_of(op, op->proposal.err, NULL));
}

static void delete_start(struct dav_op *op)
{
	const struct dav_ask_delete *ask = DAV_ASK_OF(op, delete);

	propose_delete(op, ask->name,
		       dav_condition_of(op->arena, &ask->condition),
		       delete_answered);
}

static enum err delete_look(struct dav_op *op, struct store_txn *txn)
{
	return dav_op_find(op, txn, RIGHT_DELETE_MESSAGE);
}

const struct dav_op_kind dav_op_delete = {
	.size = sizeof(struct dav_op),
	.look = delete_look,
	.start = delete_start,
};

/* ---- COPY between groups ---- */

/* A source that has changed or gone since it was copied is left as it is. */
static void source_deleted(struct dav_op *op)
{
	enum err err = op->proposal.err;

	dav_op_end(op, err == ERR_CANNOT || err == ERR_GONE ? ERR_NONE : err);
}

static void delete_source(struct dav_op *op)
{
	const struct write_op *write = (struct write_op *)op;
	struct resource_condition same = {
		.match = { .given = true,
			   .tags = slice_of(write->put.hash.octets,
					    RESOURCE_TAG_SIZE) }
	};

	propose_delete(op, DAV_ASK_OF(op, copy)->name, same, source_deleted);
}

static void across_answered(struct offer *offer)
{
	struct dav_op *op = offer->owner;
	struct dav_ask_copy *ask = DAV_ASK_OF(op, copy);
	enum err err = outcome_of(op, offer->err, &ask->created);

	if (err || !ask->move) {
		/* The source may have been replaced, and its body dropped. */
		dav_op_end(op, err == ERR_MISSING_BODY ? ERR_STALE : err);
		return;
	}
	CRASH_POINT("dav_move_copied");
	op->partly_done = true;
	delete_source(op);
}

static void across_offer(struct dav_op *op)
{
	struct write_op *write = (struct write_op *)op;

	prepare_offer(write);
	offer_submit(&write->offer, across_answered);
}

static enum err take_source(struct write_op *write)
{
	struct dav_op *op = &write->op;
	const struct dav_ask_copy *ask = DAV_ASK_OF(op, copy);
	struct resource_condition condition =
		dav_condition_of(op->arena, &ask->condition);
	struct store_page page;
	struct store_item item;

	if (op->query.err)
		return op->query.err;
	if (store_page_decode(buf_slice(&op->query.answer), &page) ||
	    store_item_next(&page.items, &item))
		return ERR_UNAVAILABLE;
	if (item.missing)
		return refuse_as(op, RESOURCE_MISSING);
	if (!resource_condition_holds(&condition, &item.resource.hash))
		return refuse_as(op, RESOURCE_CONDITION_FAILED);
	write->put.record = item.resource.record; /* borrows from the query */
	write->put.record.name = ask->to_name;
	write->put.hash = item.resource.hash;
	write->put.size = item.resource.size;
	if (node_feature_level(op->node) >= MAILGROUP_LEVEL_SOURCES)
		write->put.source = op->found.target.mailbox;
	return ERR_NONE;
}

static void source_read(struct dav_op *op)
{
	struct write_op *write = (struct write_op *)op;
	enum err err = take_source(write);

	if (err)
		dav_op_end(op, err);
	else
		reserve(write, across_offer);
}

/* ---- COPY ---- */

static void copy_answered(struct dav_op *op)
{
	dav_op_end(op, outcome_of(op, op->proposal.err,
				  &DAV_ASK_OF(op, copy)->created));
}

static void copy_within(struct write_op *write)
{
	struct dav_op *op = &write->op;
	const struct dav_ask_copy *ask = DAV_ASK_OF(op, copy);
	struct mailgroup_resource_copy command = {
		.source = { op->found.target.mailbox, ask->name,
			    dav_condition_of(op->arena, &ask->condition) },
		.target = write->put.target,
		.name = ask->to_name,
		.move = ask->move,
	};
	enum err err =
		mailgroup_resource_copy_encode(&command, dav_op_body(op));

	if (err)
		dav_op_end(op, err);
	else
		dav_op_propose(op, write->group, MAILGROUP_RESOURCE_COPY,
			       copy_answered);
}

static void copy_start(struct dav_op *op)
{
	struct write_op *write = (struct write_op *)op;

	if (op->partly_done)
		delete_source(op);
	else if (write->group == op->found.group)
		copy_within(write);
	else
		read_row(op, DAV_ASK_OF(op, copy)->name, source_read);
}

static enum err copy_look(struct dav_op *op, struct store_txn *txn)
{
	struct write_op *write = (struct write_op *)op;
	const struct dav_ask_copy *ask = DAV_ASK_OF(op, copy);
	struct dav_found to;
	enum err err = dav_op_find(op, txn, RIGHT_READ);

	if (!err && ask->move && !(op->found.rights & RIGHT_DELETE_MESSAGE))
		err = ERR_DENIED;
	if (err || op->partly_done)
		return err;
	if (ask->to.kind != op->ask->place.kind || ask->to.name.len == 0)
		return ERR_DENIED;
	err = dav_find(op, txn, &ask->to, RIGHTS_TO_WRITE, &to);
	if (err == ERR_NOTFOUND)
		op->ask->refusal = DAV_REFUSED_NO_TARGET;
	if (err)
		return err;
	set_target(write, txn, &to);
	write->put.target.condition.none_match =
		(struct resource_tags){ .given = !ask->overwrite, .any = true };
	err = check_name(op, ask->name);
	return err ? err : check_name(op, ask->to_name);
}

const struct dav_op_kind dav_op_copy = {
	.size = sizeof(struct write_op),
	.look = copy_look,
	.start = copy_start,
};
