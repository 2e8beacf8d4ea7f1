/*
 * LMTP: one body, one command for each group that has recipients
 * (architecture.md 7).
 *
 * upload: RESERVE a slot of the first recipient's group that can give one; the
 *     body gets the hold {group, op id} while it comes
 * DELIVER: for each group in turn: RESERVE (but the first) -> OFFER (offer.h):
 *     the command, when a majority of the group's voters holds the body ->
 *     answers of its recipients
 *
 * A small message is kept in memory instead, and each group's command carries
 * it: there is no RESERVE. The upload begins when it grows too large.
 *
 * `delivered` in the group's state makes a retry harmless: its key is
 * SHA-256(owner, MAIL FROM, octets as received), so the trace header that
 * differs each time does not count. A message that must not be taken for a
 * retry gets a key of its own, which still makes one copy of a recipient who is
 * named twice.
 *
 * An unknown outcome of one group's command ends the ask as unknown: the
 * session closes without replies, and the retry finds what was done.
 *
 * If Sieve scripts apply to a recipient, op_filter.c carries out DELIVER.
 */
#include "server/lmtp/op_deliver.h"

#include <string.h>
#include <time.h>

#include "base/mem.h"
#include "base/pack.h"
#include "base/panic.h"
#include "cluster/directory/directory.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "node/core/cluster_clock.h"
#include "server/conn/server.h"
#include "server/lmtp/deliver_impl.h"
#include "server/lmtp/deliver_log.h"
#include "server/conn/dialog_limits.h"
#include "node/core/node.h"
#include "node/core/node_courier.h"
#include "node/bodies/offer.h"
#include "node/bodies/upload.h"
#include "server/conn/upload_shares.h"
#include "node/jobs/user_moves.h"
#include "server/sieve/user_run.h"

static struct deliver *deliver_of(struct lmtp_upload *upload)
{
	return upload->deliver;
}

static struct node *node_of(const struct deliver *deliver)
{
	return deliver->link->loop->node;
}

/* ---- the message ---- */

static void deliver_free(struct deliver *deliver)
{
	if (deliver->upload)
		upload_free(&deliver->upload);
	if (deliver->received)
		sha256_free(&deliver->received);
	if (deliver->reserved)
		proposer_release(deliver->proposer, &deliver->proposal);
	proposal_fini(&deliver->proposal);
	buf_fini(&deliver->text);
	mem_free(deliver);
}

/* Frees what nobody wants, unless something of it is still under way. */
static void free_if_idle(struct deliver *deliver)
{
	if (!deliver->link && !deliver->reserving && !deliver->checking)
		deliver_free(deliver);
}

static void abandon(struct deliver *deliver)
{
	dialog_limits_upload_end(&deliver->link->dialog);
	deliver->link->deliver = NULL;
	deliver->link = NULL;
	free_if_idle(deliver);
}

void deliver_abandon(struct lmtp_link *link)
{
	if (link->deliver)
		abandon(link->deliver);
}

/* Answers ASK_UPLOAD if what it waits for is there. */
static void check_waiting(struct deliver *deliver)
{
	struct lmtp_ask_upload *ask = deliver->waiting;

	if (!ask || deliver->reserving)
		return;
	if (deliver->reserve_err)
		ask->ask.err = deliver->reserve_err;
	else if (!ask->finish && upload_is_starved(deliver->upload))
		return;
	else if (ask->finish && !upload_done(deliver->upload, &deliver->body))
		return;
	else if (ask->finish)
		ask->ask.err = deliver->body.err;
	deliver->waiting = NULL;
	lmtp_link_answer(deliver->link, &ask->ask);
}

static void upload_moved(struct upload *upload unused_arg, void *arg)
{
	check_waiting(arg);
}

static bool reserve_first(struct deliver *deliver);

static void first_reserved(struct proposal *proposal)
{
	struct deliver *deliver = proposal->owner;
	struct body_hold hold;

	deliver->reserving = false;
	deliver->reserve_err = proposal->err;
	deliver->reserved = !proposal->err;
	if (!deliver->link) {
		free_if_idle(deliver);
		return;
	}
	if (!deliver->reserved && reserve_first(deliver))
		return;
	if (deliver->reserved) {
		deliver->first_op = deliver->proposal.op;
		upload_spread(deliver->upload, node_of(deliver)->courier,
			      &deliver->targets);
		hold = upload_hold_of(deliver->group, &deliver->proposal.op);
		upload_set_hold(deliver->upload, &hold);
	}
	check_waiting(deliver);
}

void deliver_reserve(struct deliver *deliver, uint32_t group,
		     proposal_done *done)
{
	deliver->group = group;
	deliver->proposer = node_proposer(node_of(deliver), group);
	MUST(deliver->proposer); /* the recipient was found on this node */
	proposal_fini(&deliver->proposal);
	proposal_init(&deliver->proposal, deliver->link->loop->executor,
		      deliver);
	deliver->reserving = !deliver->kept;
	if (deliver->kept)
		done(&deliver->proposal);
	else
		proposer_reserve(deliver->proposer, &deliver->proposal, done);
}

/* The group cannot take a message now, as far as this node knows. */
static bool is_stuck(const struct node *node, uint32_t group,
		     const struct courier_targets *targets)
{
	struct proposer *proposer = node_proposer(node, group);
	struct replica *replica = node_replica(node, group);

	return !proposer || !node_reaches_majority(node, targets) ||
	       atomic_load(&proposer->slots_taken) == COMMAND_SLOTS ||
	       (replica && replica_is_leaderless(replica));
}

/* Recipient `n`'s group, whose replicas are `targets`, is worth asking. */
static bool is_candidate(const struct deliver *deliver, size_t n)
{
	const struct lmtp_session *session = deliver->link->dialog.session;
	const struct deliver_target *target = lmtp_session_target(session, n);
	const struct deliver_target *other;
	bool stuck =
		is_stuck(node_of(deliver), target->group, &deliver->targets);

	for (size_t i = 0; (other = lmtp_session_target(session, i)); i++) {
		if (i < n && other->group == target->group)
			return false;
		if (i > n && stuck && other->group != target->group)
			return false;
	}
	return node_proposer(node_of(deliver), target->group) != NULL;
}

/*
 * The body goes to one group while it comes. One that is in trouble must not
 * fail the recipients in other groups. False: no group is left to ask.
 */
static bool reserve_first(struct deliver *deliver)
{
	const struct lmtp_session *session = deliver->link->dialog.session;
	const struct deliver_target *target;

	while ((target = lmtp_session_target(session, deliver->tried))) {
		size_t n = deliver->tried++;

		if (target->group == 0 ||
		    courier_find_targets(node_of(deliver)->courier,
					 target->group, &deliver->targets) ||
		    !is_candidate(deliver, n))
			continue;
		deliver->first_group = target->group;
		deliver_reserve(deliver, target->group, first_reserved);
		return true;
	}
	return false;
}

/* How large a message all the recipients' groups take inline; 0: none. */
static size_t find_keep_max(struct deliver *deliver)
{
	const struct lmtp_session *session = deliver->link->dialog.session;
	struct node *node = node_of(deliver);
	const struct deliver_target *target;
	uint32_t checked = 0;
	size_t max = 0;

	for (size_t i = 0; (target = lmtp_session_target(session, i)); i++) {
		if (target->group == 0 || target->group == checked)
			continue;
		checked = target->group;
		if (courier_find_targets(node->courier, checked,
					 &deliver->targets) ||
		    is_stuck(node, checked, &deliver->targets))
			return 0;
		max = node_inline_max(node, &deliver->targets);
		if (max == 0)
			return 0;
	}
	return max;
}

/* The message has grown too large to be kept, or is empty. */
static void reserve_unless_kept(struct deliver *deliver)
{
	if (!deliver->kept || upload_is_kept(deliver->upload))
		return;
	deliver->kept = false;
	if (!reserve_first(deliver))
		deliver->reserve_err = ERR_UNAVAILABLE;
}

static struct lmtp_link *link_of(struct lmtp_port *port)
{
	return container_of(port, struct lmtp_link, port);
}

static bool has_scripts(const struct lmtp_session *session)
{
	const struct deliver_target *target;

	for (size_t i = 0; (target = lmtp_session_target(session, i)); i++)
		if (target->has_scripts || target->forward_to.len > 0)
			return true;
	return false;
}

enum err deliver_upload_begin(struct lmtp_port *port,
			      struct lmtp_upload **upload_r)
{
	struct lmtp_link *link = link_of(port);
	struct node *node = link->loop->node;
	struct deliver *deliver;
	size_t keep_max;

	MUST(!link->deliver);
	if (!dialog_limits_upload_begin(&link->dialog, UPLOAD_OWNER_LMTP))
		return ERR_BUSY;
	deliver = mem_zalloc(1, sizeof(*deliver));
	deliver->link = link;
	deliver->handle.deliver = deliver;
	deliver->has_scripts = has_scripts(link->dialog.session);
	deliver->received = sha256_new();
	deliver->upload =
		upload_new(node->bodies, &node->server->uploads,
			   link->loop->executor, upload_moved, deliver);
	link->deliver = deliver;
	keep_max = find_keep_max(deliver);
	upload_keep(deliver->upload, keep_max);
	deliver->kept = keep_max > 0;
	if (!deliver->kept && !reserve_first(deliver)) {
		abandon(deliver);
		return ERR_UNAVAILABLE;
	}
	*upload_r = &deliver->handle;
	return ERR_NONE;
}

bool deliver_upload_add(struct lmtp_port *port unused_arg,
			struct lmtp_upload *upload, struct slice octets,
			bool trace)
{
	struct deliver *deliver = deliver_of(upload);
	bool room;

	if (!trace)
		sha256_add(deliver->received, octets);
	if (deliver->has_scripts)
		buf_add_slice(&deliver->text,
			      slice_first(octets, USER_RUN_TEXT_MAX -
							  deliver->text.len));
	room = upload_add(deliver->upload, octets);
	reserve_unless_kept(deliver);
	return room;
}

void deliver_upload_abort(struct lmtp_port *port unused_arg,
			  struct lmtp_upload *upload)
{
	abandon(deliver_of(upload));
}

static void upload_ask_begin(struct lmtp_ask *ask)
{
	struct lmtp_ask_upload *upload =
		container_of(ask, struct lmtp_ask_upload, ask);
	struct deliver *deliver = deliver_of(upload->upload);

	deliver->waiting = upload;
	if (!upload->finish)
		return;
	dialog_limits_upload_end(&deliver->link->dialog);
	sha256_finish(&deliver->received, &deliver->received_hash);
	upload_finish(deliver->upload);
	reserve_unless_kept(deliver);
}

/* ---- DELIVER ---- */

static struct deliver_target *target_at(const struct deliver *deliver, size_t i)
{
	return deliver->ask->deliveries[i].target;
}

void deliver_end(struct deliver *deliver, enum err err)
{
	struct lmtp_link *link = deliver->link;
	struct lmtp_ask *ask = &deliver->ask->ask;

	if (err)
		deliver_log_unknown(link, deliver->ask, err);
	ask->err = err;
	abandon(deliver);
	lmtp_link_answer(link, ask);
}

static void next_group(struct deliver *deliver);

/* All recipients of the group get this answer. */
static void group_failed(struct deliver *deliver, enum err err)
{
	if (err_outcome(err) == OUTCOME_UNKNOWN) {
		deliver_end(deliver, err);
		return;
	}
	for (size_t i = 0; i < deliver->ask->count; i++)
		if (target_at(deliver, i)->group == deliver->group &&
		    !deliver->done[i]) {
			deliver->done[i] = true;
			deliver->ask->deliveries[i].err = err;
		}
	next_group(deliver);
}

/* Points the recipients without an answer to the groups they are in now. */
static void directory_is_current(struct read_index *read)
{
	struct deliver *deliver = read->owner;
	struct store_env *env = replica_env(node_directory(node_of(deliver)));
	struct directory_mailbox mailbox;
	struct store_txn *txn;

	if (read->err || !env || store_read_begin(env, &txn)) {
		group_failed(deliver, ERR_UNAVAILABLE);
		return;
	}
	for (size_t i = 0; i < deliver->ask->count; i++) {
		struct deliver_target *target = target_at(deliver, i);

		if (deliver->done[i] || target->group != deliver->group)
			continue;
		deliver->done[i] = !directory_mailbox_find_id(
			txn, target->mailbox, &mailbox);
		if (deliver->done[i])
			deliver->ask->deliveries[i].err = ERR_BUSY;
		else if (node_proposer(node_of(deliver), mailbox.group))
			target->group = mailbox.group;
	}
	store_end(&txn);
	next_group(deliver);
}

static void moved_fired(struct timer *timer)
{
	struct deliver *deliver = container_of(timer, struct deliver, moved);

	deliver->read = (struct read_index){
		.home = deliver->link->loop->executor,
		.owner = deliver,
	};
	replica_read_index(node_directory(node_of(deliver)), &deliver->read,
			   directory_is_current);
}

/* Some recipients were refused with ERR_MOVED: they are tried again soon. */
static void reroute(struct deliver *deliver)
{
	struct server_loop *loop = deliver->link->loop;
	uint64_t now_ms = clock_mono_ms(io_loop_clock(loop->io));

	if (deliver->moved_until_ms == 0)
		deliver->moved_until_ms = now_ms + NODE_MOVED_WAIT_MS;
	if (now_ms >= deliver->moved_until_ms || loop->stop) {
		group_failed(deliver, ERR_UNAVAILABLE);
		return;
	}
	timer_init(&deliver->moved, moved_fired);
	timer_set(io_loop_timers(loop->io), &deliver->moved,
		  NODE_MOVED_AGAIN_MS);
}

static void log_delivered(const struct deliver *deliver, size_t i,
			  const struct mailgroup_delivered *result)
{
	const struct deliver_copy copy = {
		.mailbox = result->uid ? target_at(deliver, i)->mailbox : 0,
		.uid = result->uid,
		.size = deliver->body.size,
		.duplicate = result->duplicate,
	};

	deliver_log(deliver->link, deliver->ask, i, &copy);
}

static void group_answered(struct offer *offer)
{
	struct deliver *deliver = offer->owner;
	struct mailgroup_deliver_result result;
	enum err err = offer->err;
	bool moved = false;
	size_t n = 0;

	if (!err)
		err = command_payload_err(mailgroup_deliver_result(
			buf_slice(&offer->proposal->result), &result));
	if (err) {
		group_failed(deliver, err);
		return;
	}
	for (size_t i = 0; i < deliver->ask->count; i++) {
		if (target_at(deliver, i)->group != deliver->group ||
		    deliver->done[i])
			continue;
		if (n == result.count)
			break;
		err = result.deliveries[n].err;
		deliver->done[i] = err != ERR_MOVED;
		moved |= err == ERR_MOVED;
		deliver->ask->deliveries[i].stored = !err;
		if (!err)
			log_delivered(deliver, i, &result.deliveries[n]);
		n++;
		/*
		 * The folder went after RCPT had found it. Not 550: the sender
		 * tries again, and then it is INBOX.
		 */
		deliver->ask->deliveries[i].err =
			err == ERR_GONE ? ERR_BUSY : err;
	}
	if (moved)
		reroute(deliver);
	else
		next_group(deliver);
}

/* Would the same bytes, sent before, mean that this is a retry? */
static bool may_be_retry(const struct deliver *deliver)
{
	return deliver->ask->unique &&
	       node_of(deliver)->settings->duplicate_window_ms > 0;
}

uint64_t deliver_window_ms(const struct deliver *deliver)
{
	return may_be_retry(deliver)
		       ? node_of(deliver)->settings->duplicate_window_ms
		       : MAILGROUP_DELIVERED_MS;
}

uint64_t deliver_guarded_ms(const struct deliver *deliver)
{
	const struct node *node = node_of(deliver);

	if (node_feature_level(node) < DIRECTORY_LEVEL_CLOCK ||
	    !node_time_has_jumped(node))
		return 0;
	return node_guarded_time_ms(node);
}

/* SHA-256(owner, MAIL FROM, octets as received); lengths keep them apart. */
void deliver_key(const struct deliver *deliver,
		 const struct deliver_target *target, struct sha256 *key_r)
{
	struct buf text = { 0 };

	pack_u64(&text, target->mailbox);
	pack_bytes(&text, target->user);
	if (target->forward_to.len > 0)
		pack_bytes(&text, target->forward_to);
	pack_bytes(&text, deliver->ask->mail_from);
	buf_add(&text, deliver->received_hash.octets, SHA256_SIZE);
	if (!may_be_retry(deliver)) {
		pack_u64(&text, deliver->first_group);
		pack_u64(&text, deliver->first_op.proposer);
		pack_u64(&text, deliver->first_op.slot);
		pack_u64(&text, deliver->first_op.turn);
		buf_add(&text, deliver->nonce, sizeof(deliver->nonce));
	}
	sha256(buf_slice(&text), key_r);
	buf_fini(&text);
}

/* Up to MAILGROUP_TARGETS_MAX recipients; the rest is a command of its own. */
static size_t fill_deliveries(const struct deliver *deliver,
			      struct mailgroup_delivery *deliveries)
{
	size_t count = 0;

	for (size_t i = 0; i < deliver->ask->count; i++) {
		const struct deliver_target *target = target_at(deliver, i);
		struct mailgroup_delivery *to = &deliveries[count];

		if (target->group != deliver->group || deliver->done[i])
			continue;
		if (++count > MAILGROUP_TARGETS_MAX)
			return MAILGROUP_TARGETS_MAX;
		to->target = (struct mailgroup_target){
			target->mailbox,
			target->root,
			target->quota_octets,
			target->quota_messages,
		};
		to->user = target->user_id;
		deliver_key(deliver, target, &to->key);
	}
	return count;
}

static enum err encode_kind(const struct deliver *deliver,
			    const struct mailgroup_deliver *command,
			    struct buf *out)
{
	struct mailgroup_deliver_window windowed = {
		.window_ms = deliver_window_ms(deliver),
		.deliver = *command,
		.guarded_ms = deliver_guarded_ms(deliver),
	};

	if (deliver->offer.kind == MAILGROUP_DELIVER)
		return mailgroup_deliver_encode(command, out);
	return mailgroup_deliver_window_encode(&windowed, out);
}

static enum err encode(struct offer *offer, struct buf *out)
{
	struct deliver *deliver = offer->owner;
	struct arena *arena = deliver->ask->ask.arena;
	const struct node *node = deliver->link->loop->node;
	struct mailgroup_deliver command = {
		.holders = { offer->holders.raft_ids, offer->holders.count },
		.hash = deliver->body.hash,
		.size = deliver->body.size,
		.date_s = (int64_t)(node_time_ms(node) / 1000),
		.structure = deliver->body.structure,
	};
	struct mailgroup_delivery *deliveries =
		arena_zalloc(arena, deliver->ask->count, sizeof(*deliveries));
	enum err err;

	command.deliveries = deliveries;
	command.count = fill_deliveries(deliver, deliveries);
	err = encode_kind(deliver, &command, out);
	if (err != ERR_LIMIT)
		return err;
	command.structure = SLICE_NONE; /* made when asked for */
	return encode_kind(deliver, &command, out);
}

static void hash_at(const struct offer *offer, size_t n unused_arg,
		    struct sha256 *hash_r)
{
	const struct deliver *deliver = offer->owner;

	*hash_r = deliver->body.hash;
}

/* The first group's replicas have the body under the slot's hold already. */
void deliver_offer(struct deliver *deliver, bool first, uint16_t kind,
		   enum err (*encoder)(struct offer *offer, struct buf *out),
		   offer_done *done)
{
	struct server_loop *loop = deliver->link->loop;

	deliver->offer = (struct offer){
		.courier = loop->node->courier,
		.clock = io_loop_clock(loop->io),
		.home = loop->executor,
		.owner = deliver,
		.proposer = deliver->proposer,
		.proposal = &deliver->proposal,
		.kept = deliver->kept ? deliver->upload : NULL,
		.compress =
			node_compresses_inline(loop->node, &deliver->targets),
		.group = deliver->group,
		.source = deliver->first_group,
		.count = 1,
		.kind = kind,
		.version = MAILGROUP_COMMAND_VERSION,
		.hash_at = hash_at,
		.encode = encoder,
	};
	if (first) {
		deliver->offer.targets = &deliver->targets;
		upload_holders(deliver->upload, &deliver->offer.holders);
	}
	deliver->reserved = false; /* the slot goes with the offer */
	offer_submit(&deliver->offer, done);
}

void deliver_read(struct deliver *deliver, struct deliver_piece *piece,
		  uint64_t offset, void *owner, bodies_read_done *done)
{
	uint64_t left = deliver->body.size - offset;

	piece->range = (struct body_piece){
		.hash = deliver->body.hash,
		.offset = offset,
		.len = left < DELIVER_PIECE_BYTES ? left : DELIVER_PIECE_BYTES,
		.out = buf_reserve(&piece->bytes, DELIVER_PIECE_BYTES),
	};
	piece->read = (struct bodies_read){
		.node = node_of(deliver),
		.home = deliver->link->loop->executor,
		.owner = owner,
		.group = deliver->first_group,
		.pieces = &piece->range,
		.count = 1,
	};
	bodies_read_start(&piece->read, done);
}

static void group_offer(struct deliver *deliver, bool first)
{
	bool windowed = node_feature_level(node_of(deliver)) >=
			mailgroup_command_level(MAILGROUP_DELIVER_WINDOW);

	deliver_offer(deliver, first,
		      windowed ? MAILGROUP_DELIVER_WINDOW : MAILGROUP_DELIVER,
		      encode, group_answered);
}

static void group_reserved(struct proposal *proposal)
{
	struct deliver *deliver = proposal->owner;

	deliver->reserving = false;
	deliver->reserved = !proposal->err;
	if (proposal->err)
		group_failed(deliver, proposal->err);
	else
		group_offer(deliver, false);
}

/* The group of the first recipient without an answer; none: the end. */
static void next_group(struct deliver *deliver)
{
	size_t i = 0;

	while (i < deliver->ask->count && deliver->done[i])
		i++;
	if (deliver->reserved) {
		proposer_release(deliver->proposer, &deliver->proposal);
		deliver->reserved = false;
	}
	if (i == deliver->ask->count)
		deliver_end(deliver, ERR_NONE);
	else
		deliver_reserve(deliver, target_at(deliver, i)->group,
				group_reserved);
}

static bool first_group_has_work(const struct deliver *deliver)
{
	for (size_t i = 0; i < deliver->ask->count; i++)
		if (!deliver->done[i] &&
		    target_at(deliver, i)->group == deliver->first_group)
			return true;
	return false;
}

/* The slot of the upload belongs to `first_group`. */
static void first_group(struct task *task)
{
	struct deliver *deliver = container_of(task, struct deliver, begin);

	if (deliver->has_scripts)
		filter_begin(deliver);
	else if (deliver->kept || !first_group_has_work(deliver))
		next_group(deliver);
	else
		group_offer(deliver, true);
}

static void deliver_begin(struct lmtp_ask *ask)
{
	struct lmtp_ask_deliver *deliver_ask =
		container_of(ask, struct lmtp_ask_deliver, ask);
	struct deliver *deliver = deliver_of(deliver_ask->upload);
	struct random *random = node_of(deliver)->random;

	deliver->ask = deliver_ask;
	if (deliver->kept && !may_be_retry(deliver))
		random->fill(random, deliver->nonce, sizeof(deliver->nonce));
	deliver->done = arena_zalloc(ask->arena, deliver_ask->count,
				     sizeof(*deliver->done));
	for (size_t i = 0; i < deliver_ask->count; i++)
		deliver->done[i] = deliver_ask->deliveries[i].skipped;
	/* It may fail at once: never answered inside the call. */
	task_post(deliver->link->loop->executor, &deliver->begin, first_group);
}

/* ---- the port ---- */

/* What is waited for may be there already; never answered inside the call. */
static void check_later(struct task *task)
{
	struct deliver *deliver = container_of(task, struct deliver, check);

	deliver->checking = false;
	if (deliver->link)
		check_waiting(deliver);
	else
		free_if_idle(deliver);
}

void deliver_ask(struct lmtp_port *port, struct lmtp_ask *ask)
{
	struct lmtp_link *link = link_of(port);

	switch (ask->kind) {
	case LMTP_ASK_RECIPIENT:
		deliver_recipient(link, ask);
		break;
	case LMTP_ASK_UPLOAD:
		upload_ask_begin(ask);
		if (link->deliver->checking)
			break;
		link->deliver->checking = true;
		task_post(link->loop->executor, &link->deliver->check,
			  check_later);
		break;
	case LMTP_ASK_DELIVER:
		deliver_begin(ask);
		break;
	}
}

struct slice deliver_date(struct lmtp_port *port, struct arena *arena)
{
	struct lmtp_link *link = link_of(port);
	uint64_t now = node_time_ms(link->loop->node) / 1000;
	time_t seconds = (time_t)now;
	char text[64];
	struct tm tm;

	gmtime_r(&seconds, &tm);
	strftime(text, sizeof(text), "%a, %d %b %Y %H:%M:%S +0000", &tm);
	return slice_str(arena_printf(arena, "%s", text));
}
