/*
 * APPEND: bodies to disk while they come, then one command (architecture.md
 * 4 "Bodies", 7).
 *
 * upload_begin: FIND in the local copy, RESERVE a slot of the group
 *     '-> octets flow; each body gets the hold {group, op id}
 * ASK_UPLOAD finish: the body and its hold are durable
 * ASK_APPEND: DIRECTORY (read index) -> FIND again -> OFFER (offer.h): the
 *     command, when a majority of the voters holds all bodies -> done
 *
 * A single small message is kept in memory instead and travels inside the
 * command, so it needs no slot before that. The slot is reserved as soon as the
 * message grows too large, or a second one begins.
 *
 * One APPEND has one slot, however many messages it brings (MULTIAPPEND). The
 * name is looked up again under a read index (shared_reads.h) before the
 * proposal: what was seen at upload_begin was only good for refusing early. If
 * the mailbox then lives in another group, or is being moved, the APPEND takes
 * a new slot where it is, and that group's replicas fetch the bodies from the
 * first one's.
 */
#include "server/mailbox/op_append.h"

#include "base/mem.h"
#include "base/panic.h"
#include "cluster/mailgroup/mailgroup_replace.h"
#include "node/core/cluster_clock.h"
#include "server/conn/server.h"
#include "server/mailbox/imap_copy.h"
#include "node/core/node.h"
#include "node/core/node_courier.h"
#include "node/bodies/offer.h"
#include "node/bodies/upload.h"
#include "server/mailbox/imap_reroute.h"

struct imap_upload {
	struct append *append;
	struct list link;
	struct upload *upload;
};

/* What the handle holds from the first upload_begin to the end of APPEND. */
struct append {
	struct mail_handle *handle; /* NULL: abandoned, waits for its slot */
	uint64_t began;             /* a mark of the loop's directory_reads */
	struct proposer *proposer;
	uint32_t group;
	uint32_t upload_group;          /* to which the bodies were sent */
	struct courier_targets targets; /* where its bodies belong */
	struct proposal proposal;
	struct upload *kept; /* its only message, while that has no slot */
	bool reserving;
	bool reserved;
	enum err err; /* of the reservation */
	struct list uploads;
	size_t structures;       /* bytes of those of its finished uploads */
	struct imap_op *waiting; /* ASK_UPLOAD under way */
	struct imap_upload *waiting_for;
};

/* ---- the slot ---- */

static void append_free(struct append *append)
{
	struct list *it;

	while ((it = list_take(&append->uploads))) {
		struct imap_upload *upload =
			LIST_ENTRY(it, struct imap_upload, link);

		upload_free(&upload->upload);
		mem_free(upload);
	}
	if (append->reserved)
		proposer_release(append->proposer, &append->proposal);
	proposal_fini(&append->proposal);
	mem_free(append);
}

static void end_uploading(struct mail_access *access)
{
	if (access->hooks->upload_end)
		access->hooks->upload_end(access);
}

void append_abandon(struct append **appendp)
{
	struct append *append = *appendp;

	*appendp = NULL;
	end_uploading(append->handle->access);
	append->handle = NULL;
	if (!append->reserving)
		append_free(append);
}

static void set_hold(const struct append *append, struct imap_upload *upload)
{
	struct body_hold hold =
		upload_hold_of(append->group, &append->proposal.op);

	upload_set_hold(upload->upload, &hold);
}

static void check_waiting(struct append *append);

static void reserved(struct proposal *proposal)
{
	struct append *append = proposal->owner;

	append->reserving = false;
	append->err = proposal->err;
	append->reserved = !proposal->err;
	if (!append->handle) {
		append_free(append);
		return;
	}
	LIST_FOREACH (&append->uploads, it)
		if (append->reserved)
			set_hold(append,
				 LIST_ENTRY(it, struct imap_upload, link));
	check_waiting(append);
}

/* The bodies are uploaded, which needs a slot. */
static void reserve(struct append *append)
{
	append->kept = NULL;
	append->reserving = true;
	proposer_reserve(append->proposer, &append->proposal, reserved);
}

static void reserve_unless_kept(struct append *append)
{
	if (append->kept && !upload_is_kept(append->kept))
		reserve(append);
}

/* Sets handle->append. ERR_LIMIT: the user has too many uploads. */
static enum err append_new(struct mail_handle *handle, uint32_t group,
			   struct proposer *proposer)
{
	struct courier_targets targets;
	struct append *append;

	if (courier_find_targets(handle->access->loop->node->courier, group,
				 &targets))
		return ERR_UNAVAILABLE;
	if (handle->access->hooks->upload_begin &&
	    !handle->access->hooks->upload_begin(handle->access))
		return ERR_LIMIT;
	append = mem_zalloc(1, sizeof(*append));
	append->targets = targets;
	append->handle = handle;
	append->began =
		shared_reads_mark(&handle->access->loop->directory_reads);
	append->group = group;
	append->upload_group = group;
	append->proposer = proposer;
	list_init(&append->uploads);
	proposal_init(&append->proposal, handle->access->loop->executor,
		      append);
	handle->append = append;
	return ERR_NONE;
}

/* ---- uploads ---- */

/* From the local copy: may this name take this message? */
static enum err look(struct mail_handle *handle, struct slice name,
		     uint64_t by_id, struct imap_found *found_r)
{
	struct store_env *env =
		replica_env(node_directory(handle->access->loop->node));
	struct arena arena = { 0 };
	struct store_txn *txn;
	enum err err;

	if (!env || store_read_begin(env, &txn))
		return ERR_UNAVAILABLE;
	err = imap_find_target(handle->access, txn, name, by_id, &arena,
			       found_r);
	if (!err)
		err = imap_found_needs(found_r, RIGHT_INSERT);
	if (store_txn_error(txn))
		err = ERR_UNAVAILABLE;
	store_end(&txn);
	arena_fini(&arena);
	return err;
}

/* Nobody would take the command: the client need not send the message. */
static bool is_leaderless(const struct node *node, uint32_t group)
{
	struct replica *replica = node_replica(node, group);

	return replica && replica_is_leaderless(replica);
}

static void upload_moved(struct upload *upload unused_arg, void *arg)
{
	struct imap_upload *imap_upload = arg;

	check_waiting(imap_upload->append);
}

/* `size`: as announced, or 0. */
static void add_upload(struct append *append, struct imap_upload *upload,
		       uint64_t size)
{
	struct node *node = append->handle->access->loop->node;
	bool first = list_empty(&append->uploads);
	size_t keep = first ? node_inline_max(node, &append->targets) : 0;

	upload_spread(upload->upload, node->courier, &append->targets);
	list_append(&append->uploads, &upload->link);
	if (keep > 0 && size <= keep) {
		upload_keep(upload->upload, keep);
		append->kept = upload->upload;
	} else if (first || append->kept) {
		reserve(append);
	} else if (append->reserved) {
		set_hold(append, upload);
	}
}

enum err append_upload_begin(struct mail_handle *handle, struct slice name,
			     uint64_t by_id, uint64_t size,
			     struct imap_upload **upload_r)
{
	struct node *node = handle->access->loop->node;
	struct imap_upload *upload;
	struct imap_found found;
	struct proposer *proposer;
	enum err err;

	if (size > node->settings->message_max)
		return ERR_TOO_BIG;
	err = look(handle, name, by_id, &found);
	if (is_leaderless(node, 0)) /* it may only be missing here */
		return ERR_UNAVAILABLE;
	if (err)
		return err;
	if (is_leaderless(node, found.group))
		return ERR_UNAVAILABLE;
	proposer = node_proposer(node, found.group);
	if (!proposer)
		return ERR_UNAVAILABLE;
	if (!handle->append)
		err = append_new(handle, found.group, proposer);
	if (err)
		return err;
	upload = mem_zalloc(1, sizeof(*upload));
	upload->append = handle->append;
	upload->upload = upload_new(node->bodies, &node->server->uploads,
				    handle->access->loop->executor,
				    upload_moved, upload);
	add_upload(handle->append, upload, size);
	*upload_r = upload;
	return ERR_NONE;
}

bool append_upload_add(struct imap_upload *upload, struct slice octets)
{
	bool room = upload_add(upload->upload, octets);

	reserve_unless_kept(upload->append);
	return room;
}

void append_upload_abort(struct mail_handle *handle, struct imap_upload *upload)
{
	struct append *append = upload->append;

	MUST(append == handle->append);
	if (append->kept == upload->upload)
		append->kept = NULL;
	list_remove(&upload->link);
	upload_free(&upload->upload);
	mem_free(upload);
	if (list_empty(&append->uploads))
		append_abandon(&handle->append);
}

/* ---- ASK_UPLOAD ---- */

static struct imap_ask_upload *upload_ask(struct imap_op *op)
{
	return container_of(op->ask, struct imap_ask_upload, ask);
}

/* Ends the waiting op if what it waits for is there. */
static void check_waiting(struct append *append)
{
	struct imap_op *op = append->waiting;
	struct upload_result result;
	struct upload_result first;

	if (!op)
		return;
	if (append->err) {
		append->waiting = NULL;
		imap_op_end(op, append->err);
		return;
	}
	if (append->reserving)
		return;
	if (!upload_ask(op)->finish) {
		if (upload_is_starved(append->waiting_for->upload))
			return;
		append->waiting = NULL;
		imap_op_end(op, ERR_NONE);
		return;
	}
	/* The first one may have been kept until the second began. */
	if (!upload_done(append->waiting_for->upload, &result) ||
	    !upload_done(
		    LIST_ENTRY(append->uploads.next, struct imap_upload, link)
			    ->upload,
		    &first))
		return;
	/* A MULTIAPPEND keeps no more of them than its command can carry. */
	append->structures += result.structure.len;
	if (append->structures > COMMAND_MAX)
		upload_drop_structure(append->waiting_for->upload);
	append->waiting = NULL;
	imap_op_end(op, first.err ? first.err : result.err);
}

void op_upload_begin(struct mail_handle *handle, struct imap_ask *ask)
{
	struct imap_op *op = imap_op_new(handle, ask, sizeof(*op));
	struct append *append = handle->append;
	struct imap_ask_upload *upload = upload_ask(op);

	MUST(append && !append->waiting);
	append->waiting = op;
	append->waiting_for = upload->upload;
	if (upload->finish)
		upload_finish(upload->upload->upload);
	reserve_unless_kept(append);
	check_waiting(append);
}

/* ---- ASK_APPEND ---- */

struct append_op {
	struct imap_op op;
	struct append *append; /* taken over from the handle */
	struct shared_read directory;
	struct imap_found found;
	uint64_t quota_octets;
	uint64_t quota_messages;
	uint64_t source; /* REPLACE within the group: the selected mailbox */
	struct offer offer;
};

static struct imap_ask_append *append_ask(struct imap_op *op)
{
	return container_of(op->ask, struct imap_ask_append, ask);
}

static void append_fini(struct imap_op *base)
{
	append_free(((struct append_op *)base)->append);
}

static void append_find(struct imap_op *base);

static void append_answered(struct offer *offer)
{
	struct append_op *op = offer->owner;
	struct imap_ask_append *ask = append_ask(&op->op);
	struct mailgroup_append_result result;
	enum err err = offer->err;

	if (err == ERR_MOVED) {
		imap_op_reroute(&op->op, append_find);
		return;
	}
	if (!err)
		err = command_payload_err(mailgroup_append_result(
			buf_slice(&offer->proposal->result), &result));
	mail_access_wrote(op->op.access, op->found.group,
			  offer->proposal->index);
	if (!err) {
		ask->has_replaced = op->source != 0;
		if (op->found.rights & RIGHT_READ) /* RFC 4315 section 5 */
			ask->uidvalidity = op->found.uidvalidity;
		uidset_add(&ask->uids, result.first_uid,
			   result.first_uid + result.count - 1);
	}
	/* The mailbox was deleted after it was found: as if it had not been
	 * there. */
	imap_op_end(&op->op, err == ERR_GONE ? ERR_NOTFOUND : err);
}

static void fill_message(const struct imap_append_message *from,
			 uint64_t now_ms, struct mailgroup_message *to)
{
	struct upload_result body;

	MUST(upload_done(from->upload->upload, &body));
	*to = (struct mailgroup_message){
		.hash = body.hash,
		.size = body.size,
		.date_s = from->has_date ? from->internal_date_s
					 : (int64_t)(now_ms / 1000),
		.zone_min =
			(int16_t)(from->has_date ? from->internal_zone_min : 0),
		.flags = imap_flags_to(from->flags),
		.keywords = { from->keywords, from->keyword_count },
		.structure = body.structure,
	};
}

static enum err encode_command(const struct append_op *op,
			       const struct mailgroup_append *append,
			       struct buf *out)
{
	const struct mailgroup_replace replace = {
		.source = op->source,
		.uid = container_of(op->op.ask, struct imap_ask_append, ask)
			       ->replaced,
		.keep_ms =
			op->op.access->loop->node->settings->keep_expunged_ms,
		.append = *append,
	};

	return op->source ? mailgroup_replace_encode(&replace, out)
			  : mailgroup_append_encode(append, out);
}

/* With structures if they fit, else without: they are made when asked for. */
static enum err encode(struct offer *offer, struct buf *out)
{
	struct append_op *op = offer->owner;
	const struct imap_ask_append *ask = append_ask(&op->op);
	struct mailgroup_message *messages =
		arena_zalloc(ask->ask.arena, ask->count, sizeof(*messages));
	struct mailgroup_append command = {
		.target = { op->found.id, op->found.root, op->quota_octets,
			    op->quota_messages },
		.user = op->op.access->user.id,
		.holders = { offer->holders.raft_ids, offer->holders.count },
		.messages = messages,
		.count = ask->count,
	};
	uint64_t now_ms = node_time_ms(op->op.access->loop->node);
	enum err err;

	for (size_t i = 0; i < ask->count; i++)
		fill_message(&ask->messages[i], now_ms, &messages[i]);
	err = encode_command(op, &command, out);
	if (err != ERR_LIMIT)
		return err;
	for (size_t i = 0; i < ask->count; i++)
		messages[i].structure = SLICE_NONE;
	return encode_command(op, &command, out);
}

/* Flags that the user may not set are left out (RFC 4314 section 4). */
static void strip_flags(struct append_op *op)
{
	struct imap_ask_append *ask = append_ask(&op->op);
	uint32_t rights = op->found.rights;
	uint32_t mask = imap_flags_allowed(rights);
	struct imap_append_message *messages =
		arena_alloc(ask->ask.arena, ask->count * sizeof(*messages));

	for (size_t i = 0; i < ask->count; i++) {
		messages[i] = ask->messages[i];
		messages[i].flags &= mask;
		if (!(rights & RIGHT_WRITE))
			messages[i].keyword_count = 0;
	}
	ask->messages = messages;
}

static void hash_at(const struct offer *offer, size_t n, struct sha256 *hash_r)
{
	struct append_op *op = offer->owner;
	struct upload_result body;

	MUST(upload_done(append_ask(&op->op)->messages[n].upload->upload,
			 &body));
	*hash_r = body.hash;
}

/* Who has all of them: of several messages, perhaps no majority. */
static void find_holders(struct append_op *op, struct courier_holders *all_r)
{
	const struct imap_ask_append *ask = append_ask(&op->op);

	upload_holders(ask->messages[0].upload->upload, all_r);
	for (size_t i = 1; i < ask->count; i++) {
		struct courier_holders one;

		upload_holders(ask->messages[i].upload->upload, &one);
		courier_holders_keep(all_r, &one);
	}
}

/* `first`: the bodies were uploaded under this slot's hold. */
static void append_offer(struct append_op *op, bool first)
{
	struct append *append = op->append;
	struct server_loop *loop = op->op.access->loop;

	op->offer = (struct offer){
		.courier = loop->node->courier,
		.clock = io_loop_clock(loop->io),
		.home = loop->executor,
		.owner = op,
		.proposer = append->proposer,
		.proposal = &append->proposal,
		.kept = append->kept,
		.compress =
			node_compresses_inline(loop->node, &append->targets),
		.group = append->group,
		.source = append->upload_group,
		.count = append_ask(&op->op)->count,
		.kind = op->source ? MAILGROUP_REPLACE : MAILGROUP_APPEND,
		.version = MAILGROUP_COMMAND_VERSION,
		.targets = first ? &append->targets : NULL,
		.hash_at = hash_at,
		.encode = encode,
	};
	if (first)
		find_holders(op, &op->offer.holders);
	append->reserved = false; /* the slot goes with the offer */
	mail_access_expects(op->op.access);
	offer_submit(&op->offer, append_answered);
}

static void reserved_again(struct proposal *proposal)
{
	struct append_op *op = proposal->owner;

	if (proposal->err)
		imap_op_end(&op->op, proposal->err);
	else
		append_offer(op, false);
}

/* In the group where the mailbox is now; a kept message needs no slot. */
static void offer_where_found(struct append_op *op)
{
	struct server_loop *loop = op->op.access->loop;
	struct proposer *proposer = node_proposer(loop->node, op->found.group);
	struct append *append = op->append;

	if (!proposer) {
		imap_op_end(&op->op, ERR_UNAVAILABLE);
		return;
	}
	if (append->reserved)
		proposer_release(append->proposer, &append->proposal);
	append->reserved = false;
	append->proposer = proposer;
	append->group = op->found.group;
	proposal_fini(&append->proposal);
	proposal_init(&append->proposal, loop->executor, op);
	if (append->kept)
		append_offer(op, false);
	else
		proposer_reserve(proposer, &append->proposal, reserved_again);
}

/* REPLACE: is the selected mailbox in the group of the new message? */
static enum err find_source(struct append_op *op, struct store_txn *txn)
{
	struct directory_mailbox mailbox;

	if (!directory_mailbox_find_id(txn, op->op.handle->watcher.mailbox->id,
				       &mailbox))
		return ERR_EXPUNGED;
	mail_access_saw_mailbox(op->op.access, &mailbox);
	op->source = mailbox.group == op->found.group ? mailbox.id : 0;
	return ERR_NONE;
}

static void append_find(struct imap_op *base)
{
	struct append_op *op = (struct append_op *)base;
	struct imap_ask_append *ask = append_ask(base);
	struct append *append = op->append;
	struct store_txn *txn;
	enum err err;

	if (!imap_op_read(base, node_directory(base->access->loop->node), &txn))
		return;
	err = imap_find_target(base->access, txn, ask->name, ask->ask.by_id,
			       ask->ask.arena, &op->found);
	if (!err)
		imap_find_quota(txn, &op->found, &op->quota_octets,
				&op->quota_messages);
	if (!err && ask->replaced)
		err = find_source(op, txn);
	if (!imap_op_read_end(base, &txn))
		return;
	if (!err)
		err = imap_found_needs(&op->found, RIGHT_INSERT);
	if (err) {
		imap_op_end(base, err);
		return;
	}
	strip_flags(op);
	if (append->reserved && op->found.group == append->group)
		append_offer(op, true);
	else
		offer_where_found(op);
}

static void directory_is_current(struct task *task)
{
	struct append_op *op =
		container_of(task, struct append_op, directory.task);

	if (op->directory.err)
		imap_op_end(&op->op, ERR_UNAVAILABLE);
	else
		append_find(&op->op);
}

void op_append_begin(struct mail_handle *handle, struct imap_ask *ask)
{
	struct append_op *op = imap_op_new(handle, ask, sizeof(*op));

	MUST(handle->append &&
	     (handle->append->reserved || handle->append->kept));
	op->op.fini = append_fini;
	end_uploading(handle->access);
	op->append = handle->append;
	handle->append = NULL;
	shared_reads_await(&handle->access->loop->directory_reads,
			   op->append->began, &op->directory,
			   directory_is_current);
}
