/*
 * LMTP: one body, one command for each group that has recipients
 * (architecture.md 7).
 *
 * The message is saved while it arrives. DELIVER then commits that save in each
 * group in turn.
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
#include "server/protocols/lmtp/op_deliver.h"

#include <string.h>
#include <time.h>

#include "base/mem.h"
#include "base/pack.h"
#include "base/panic.h"
#include "cluster/directory/directory.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/migration/way_back.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "node/core/cluster_clock.h"
#include "server/protocols/lmtp/deliver_imip.h"
#include "server/protocols/lmtp/deliver_impl.h"
#include "server/protocols/lmtp/deliver_log.h"
#include "server/protocols/lmtp/lmtp_service.h"
#include "server/core/conn/dialog_limits.h"
#include "node/core/node.h"
#include "server/core/conn/upload_shares.h"
#include "server/mail/sieve/user_run.h"

static struct deliver *deliver_of(struct lmtp_upload *upload)
{
	return upload->deliver;
}

static struct node *node_of(const struct deliver *deliver)
{
	return deliver->link->loop->node;
}

static struct lmtp_link *link_of(struct lmtp_port *port)
{
	return container_of(port, struct lmtp_link, port);
}

/* ---- the message ---- */

static bool has_scripts(const struct lmtp_session *session)
{
	const struct deliver_target *target;

	for (size_t i = 0; (target = lmtp_session_target(session, i)); i++)
		if (target->has_scripts || target->forward_to.len > 0)
			return true;
	return false;
}

void deliver_abandon(struct lmtp_link *link)
{
	struct deliver *deliver = link->deliver;

	if (!deliver)
		return;
	MUST(!flow_is_active(&deliver->flow));
	dialog_limits_upload_end(&link->dialog);
	link->deliver = NULL;
	filter_free(deliver);
	if (deliver->imip)
		deliver_imip_end(deliver);
	save_free(&deliver->save);
	if (deliver->received)
		sha256_free(&deliver->received);
	buf_fini(&deliver->text);
	mem_free(deliver);
}

enum err deliver_upload_begin(struct lmtp_port *port,
			      struct lmtp_upload **upload_r)
{
	struct lmtp_link *link = link_of(port);
	const struct lmtp_session *session = link->dialog.session;
	const struct deliver_target *target;
	struct deliver *deliver;

	MUST(!link->deliver);
	if (!dialog_limits_upload_begin(&link->dialog, UPLOAD_OWNER_LMTP))
		return ERR_BUSY;
	deliver = mem_zalloc(1, sizeof(*deliver));
	link->deliver = deliver;
	deliver->link = link;
	deliver->handle.deliver = deliver;
	deliver->has_scripts = has_scripts(session);
	deliver->received = sha256_new();
	flow_init(&deliver->flow, link->loop->node, link->loop->io, deliver);
	deliver->save = mail_save_new(link->loop->node, link->loop->io);
	for (size_t i = 0; (target = lmtp_session_target(session, i)); i++)
		if (target->group != 0) {
			save_add_group(deliver->save, target->group);
			save_set_user(deliver->save, target->user_id);
		}
	deliver->upload = save_begin(deliver->save, 0);
	if (save_err(deliver->save)) {
		deliver_abandon(link);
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

	if (!trace)
		sha256_add(deliver->received, octets);
	if (deliver->has_scripts)
		buf_add_slice(&deliver->text,
			      slice_first(octets, USER_RUN_TEXT_MAX -
							  deliver->text.len));
	return save_add(deliver->upload, octets);
}

void deliver_upload_abort(struct lmtp_port *port unused_arg,
			  struct lmtp_upload *upload)
{
	deliver_abandon(deliver_of(upload)->link);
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
		.group = piece->group ? piece->group
				      : save_source(deliver->save),
		.pieces = &piece->range,
		.count = 1,
	};
	bodies_read_start(&piece->read, done);
}

/* ---- UPLOAD: waits for room, or for the end of the message ---- */

static struct flow_next store_message(struct flow *flow)
{
	struct deliver *deliver = flow->owner;

	if (!deliver->waiting->finish)
		return mail_save_await_room(flow, deliver->save, FLOW_DONE);
	dialog_limits_upload_end(&deliver->link->dialog);
	sha256_finish(&deliver->received, &deliver->received_hash);
	save_end(deliver->upload);
	return mail_save_await_ready(flow, deliver->save, FLOW_DONE);
}

static const struct flow_step upload_steps[] = {
	{ "store the message", store_message, THEN_END },
};

static const struct flow_table upload_table =
	FLOW_TABLE("a delivery", upload_steps);

static void upload_ended(struct flow *flow)
{
	struct deliver *deliver = flow->owner;

	deliver->waiting->ask.err = flow->err;
	lmtp_link_answer(deliver->link, &deliver->waiting->ask);
}

/* ---- recognising a retry ---- */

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

	return node_time_has_jumped(node) ? node_guarded_time_ms(node) : 0;
}

/* SHA-256(owner, MAIL FROM, octets as received); lengths keep them apart. */
void deliver_key(const struct deliver *deliver,
		 const struct deliver_target *target, struct sha256 *key_r)
{
	struct buf text = { 0 };

	pack_u64(&text, target->to.mailbox);
	pack_bytes(&text, target->user);
	if (target->bucket != 0) /* its members may change before a retry */
		pack_u64(&text, target->bucket);
	else if (target->forward_to.len > 0)
		pack_bytes(&text, target->forward_to);
	pack_bytes(&text, deliver->ask->mail_from);
	buf_add(&text, deliver->received_hash.octets, SHA256_SIZE);
	if (!may_be_retry(deliver))
		buf_add(&text, deliver->nonce, sizeof(deliver->nonce));
	sha256(buf_slice(&text), key_r);
	buf_fini(&text);
}

/* ---- DELIVER ---- */

enum {
	PREPARE,
	CHOOSE,
	COMMIT,
	RESULT,
	FOLLOW,
	SCHEDULE
};

static struct deliver_target *target_at(const struct deliver *deliver, size_t i)
{
	return deliver->ask->deliveries[i].target;
}

/* The recipient is in the current group, and has no answer yet. */
static bool is_due(const struct deliver *deliver, size_t i)
{
	return !deliver->done[i] &&
	       target_at(deliver, i)->group == deliver->group;
}

static void answer(struct deliver *deliver, size_t i, enum err err)
{
	deliver->done[i] = true;
	deliver->ask->deliveries[i].err = err;
	deliver->ask->deliveries[i].stored = !err;
}

static bool tree_has_left(struct store_txn *txn, struct slice mailbox)
{
	return directory_has_backends(txn) &&
	       (way_back_owner_is_assigned(txn, mailbox) ||
		way_back_has_left(txn, mailbox));
}

/* The MTA's retry finds where the address leads now. */
static enum err defer_other_trees(struct flow *flow, struct store_txn *txn)
{
	struct deliver *deliver = flow->owner;
	struct directory_mailbox mailbox;

	for (size_t i = 0; i < deliver->ask->count; i++) {
		const struct mailgroup_target *to = &target_at(deliver, i)->to;

		if (!deliver->done[i] &&
		    directory_mailbox_find_id(txn, to->mailbox, &mailbox) &&
		    (mailbox.root != to->root ||
		     tree_has_left(txn, mailbox.name)))
			answer(deliver, i, ERR_BUSY);
	}
	return ERR_NONE;
}

static struct flow_next prepare(struct flow *flow)
{
	struct deliver *deliver = flow->owner;
	const struct lmtp_ask_deliver *ask = deliver->ask;
	struct random *random = flow->node->random;

	deliver->body = save_message(deliver->upload);
	if (!may_be_retry(deliver))
		random->fill(random, deliver->nonce, sizeof(deliver->nonce));
	deliver_imip_prepare(deliver);
	if (deliver->has_scripts)
		return flow_call(flow, &filter_table, SCHEDULE);
	deliver->done = arena_zalloc(ask->ask.arena, ask->count,
				     sizeof(*deliver->done));
	for (size_t i = 0; i < ask->count; i++)
		deliver->done[i] = ask->deliveries[i].skipped;
	if (flow_read(flow, 0, defer_other_trees))
		for (size_t i = 0; i < ask->count; i++)
			if (!deliver->done[i])
				answer(deliver, i, ERR_UNAVAILABLE);
	return flow_go(flow, CHOOSE);
}

/*
 * A failure is the answer for the last group's recipients. The group that has
 * taken the upload goes first, because the others fetch the body from it.
 */
static struct flow_next choose(struct flow *flow)
{
	struct deliver *deliver = flow->owner;
	uint32_t next = 0;

	if (err_outcome(flow->err) == OUTCOME_UNKNOWN)
		return flow_end(flow, flow->err);
	for (size_t i = 0; i < deliver->ask->count; i++) {
		uint32_t group = target_at(deliver, i)->group;

		if (flow->err && is_due(deliver, i))
			answer(deliver, i, flow->err);
		if (deliver->done[i])
			continue;
		MUST(group != 0);
		if (next == 0 || group == save_source(deliver->save))
			next = group;
	}
	deliver->group = next;
	return flow_go(flow, next ? COMMIT : SCHEDULE);
}

/* Up to MAILGROUP_TARGETS_MAX recipients; the rest is a command of its own. */
static size_t fill_deliveries(const struct deliver *deliver,
			      struct mailgroup_delivery *deliveries)
{
	size_t count = 0;

	for (size_t i = 0; i < deliver->ask->count; i++) {
		const struct deliver_target *target = target_at(deliver, i);
		struct mailgroup_delivery *to = &deliveries[count];

		if (!is_due(deliver, i))
			continue;
		if (++count > MAILGROUP_TARGETS_MAX)
			return MAILGROUP_TARGETS_MAX;
		to->target = target->to;
		to->user = target->user_id;
		deliver_key(deliver, target, &to->key);
	}
	return count;
}

static enum err encode(void *owner, struct save_command *command)
{
	const struct deliver *deliver = owner;
	struct mailgroup_message body = save_message(deliver->upload);
	struct mailgroup_delivery *deliveries =
		arena_zalloc(deliver->ask->ask.arena, deliver->ask->count,
			     sizeof(*deliveries));
	const struct mailgroup_deliver_window windowed = {
		.window_ms = deliver_window_ms(deliver),
		.deliver = { .holders = command->holders,
			     .hash = body.hash,
			     .size = body.size,
			     .date_s = body.date_s,
			     .structure = body.structure,
			     .deliveries = deliveries,
			     .count = fill_deliveries(deliver, deliveries) },
		.guarded_ms = deliver_guarded_ms(deliver),
	};

	command->kind = MAILGROUP_DELIVER_WINDOW;
	return mailgroup_deliver_window_encode(&windowed, command->out);
}

static struct flow_next commit(struct flow *flow)
{
	struct deliver *deliver = flow->owner;

	return mail_save_commit(flow, deliver->save, deliver->group, encode,
				RESULT);
}

static void log_delivered(const struct deliver *deliver, size_t i,
			  const struct mailgroup_delivered *result)
{
	const struct deliver_copy copy = {
		.mailbox = result->uid ? target_at(deliver, i)->to.mailbox : 0,
		.uid = result->uid,
		.size = deliver->body.size,
		.duplicate = result->duplicate,
	};

	deliver_log(deliver->link, deliver->ask, i, &copy);
}

static struct flow_next take_result(struct flow *flow)
{
	struct deliver *deliver = flow->owner;
	struct mailgroup_deliver_result result;
	enum err err = flow->err;
	bool moved = false;
	size_t n = 0;

	if (!err)
		err = command_payload_err(mailgroup_deliver_result(
			mail_save_result(deliver->save), &result));
	if (err)
		return flow_check(flow, err, CHOOSE);
	for (size_t i = 0; i < deliver->ask->count && n < result.count; i++) {
		if (!is_due(deliver, i))
			continue;

		const struct mailgroup_delivered *one = &result.deliveries[n++];

		if (!one->duplicate)
			lmtp_service_note_result(
				deliver->link->loop, target_at(deliver, i),
				deliver->ask->deliveries[i].address, one->err);
		if (one->err == ERR_MOVED)
			moved = true;
		else
			answer(deliver, i, one->err);
		if (one->err == ERR_OVERQUOTA)
			deliver->ask->deliveries[i].bounce = BOUNCE_OVER_QUOTA;
		if (!one->err)
			log_delivered(deliver, i, one);
	}
	return moved ? flow_await_move(flow, FOLLOW) : flow_go(flow, CHOOSE);
}

/* Points the recipients without an answer to the groups they are in now. */
static enum err find_groups(struct flow *flow, struct store_txn *txn)
{
	struct deliver *deliver = flow->owner;
	struct directory_mailbox mailbox;

	for (size_t i = 0; i < deliver->ask->count; i++) {
		struct deliver_target *target = target_at(deliver, i);

		if (!is_due(deliver, i))
			continue;
		if (!directory_mailbox_find_id(txn, target->to.mailbox,
					       &mailbox))
			answer(deliver, i, ERR_BUSY);
		else if (node_proposer(flow->node, mailbox.group))
			target->group = mailbox.group;
	}
	return defer_other_trees(flow, txn);
}

static struct flow_next follow(struct flow *flow)
{
	if (flow->err)
		return flow_check(flow, flow->err, CHOOSE);
	return flow_read_directory(flow, find_groups, CHOOSE);
}

static struct flow_next schedule(struct flow *flow)
{
	const struct deliver *deliver = flow->owner;

	return deliver->imip ? flow_call(flow, &deliver_imip_table, FLOW_DONE)
			     : flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[PREPARE] = { "prepare", prepare, THEN(CHOOSE, SCHEDULE) },
	[CHOOSE] = { "choose a group", choose, THEN(COMMIT, SCHEDULE),
		     TAKES_ERRORS },
	[COMMIT] = { "commit", commit, THEN(RESULT) },
	[RESULT] = { "read the result", take_result, THEN(CHOOSE, FOLLOW),
		     TAKES_ERRORS },
	[FOLLOW] = { "follow moved users", follow, THEN(CHOOSE), TAKES_ERRORS },
	[SCHEDULE] = { "update calendars", schedule, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("a delivery", steps);

/* Refusals are in the deliveries: an error here is an unknown outcome. */
static void deliver_ended(struct flow *flow)
{
	struct deliver *deliver = flow->owner;
	struct lmtp_link *link = deliver->link;
	struct lmtp_ask_deliver *ask = deliver->ask;

	ask->ask.err = flow->err;
	deliver_abandon(link);
	if (ask->ask.err)
		deliver_log_unknown(link, ask, ask->ask.err);
	lmtp_link_answer(link, &ask->ask);
}

/* ---- the port ---- */

void deliver_ask(struct lmtp_port *port, struct lmtp_ask *ask)
{
	struct lmtp_link *link = link_of(port);
	struct deliver *deliver = link->deliver;

	switch (ask->kind) {
	case LMTP_ASK_RECIPIENT:
		deliver_recipient(link, ask);
		break;
	case LMTP_ASK_UPLOAD:
		deliver->waiting =
			container_of(ask, struct lmtp_ask_upload, ask);
		flow_start(&deliver->flow, &upload_table, upload_ended);
		break;
	case LMTP_ASK_DELIVER:
		deliver->ask = container_of(ask, struct lmtp_ask_deliver, ask);
		flow_start(&deliver->flow, &table, deliver_ended);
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
