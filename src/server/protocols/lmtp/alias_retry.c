/*
 * Receipts during a delivery (alias_retry.h). The first RCPT has waited for a
 * read index, so the local directory has the receipts of all earlier attempts.
 */
#include "server/protocols/lmtp/alias_retry.h"

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/pack.h"
#include "base/panic.h"
#include "cluster/directory/accounts/receipt.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/flow/flow.h"
#include "server/protocols/lmtp/deliver_log.h"
#include "server/accounts/recipient/recipient.h"

struct alias_retry {
	struct sha256_state *hashing;
	struct sha256 received;
	struct lmtp_ask_deliver *ask;
	size_t first; /* the remaining deliveries of the current RCPT */
	size_t end;
	bool final;
	bool closes; /* it gets no reply, nor do the later ones */
	struct flow flow;
};

void alias_retry_identify(const struct lmtp_link *link, struct store_txn *txn,
			  const struct lmtp_ask_recipient *ask,
			  struct deliver_target *target)
{
	const struct slice envelope[] = { ask->envelope->sender, ask->alias };
	const struct node *node = link->loop->node;
	struct directory_user user;
	struct slice detail;

	if (!ask->is_member || node->settings->duplicate_window_ms == 0 ||
	    !recipient_find_user(node->settings, txn, ask->address, &user,
				 &detail))
		return;
	target->member = user.id;
	target->envelope = xxh3_pieces(envelope, ARRAY_LEN(envelope));
}

void alias_retry_begin(struct lmtp_link *link)
{
	const struct deliver_target *target;
	size_t n = 0;

	alias_retry_end(link);
	do
		target = lmtp_session_target(link->dialog.session, n++);
	while (target && target->member == 0);
	if (!target)
		return;
	link->alias_retry = mem_zalloc(1, sizeof(*link->alias_retry));
	link->alias_retry->hashing = sha256_new();
	flow_init(&link->alias_retry->flow, link->loop->node, link->loop->io,
		  link);
}

void alias_retry_feed(struct lmtp_link *link, struct slice bytes)
{
	if (link->alias_retry)
		sha256_add(link->alias_retry->hashing, bytes);
}

void alias_retry_end(struct lmtp_link *link)
{
	struct alias_retry *retry = link->alias_retry;

	if (!retry)
		return;
	if (retry->hashing)
		sha256_free(&retry->hashing);
	mem_free(retry);
	link->alias_retry = NULL;
}

static struct receipt_key key_of(const struct alias_retry *retry,
				 const struct lmtp_delivery *delivery)
{
	const struct deliver_target *target = delivery->target;
	struct receipt_key key = { .envelope = target->envelope };
	struct buf text = { 0 };

	pack_bytes(&text, retry->ask->mail_from);
	pack_bytes(&text, delivery->address);
	buf_add_slice(&text, sha256_slice(&retry->received));
	sha256(buf_slice(&text), &key.message);
	buf_fini(&text);
	return key;
}

static enum err find_receipts(struct flow *flow, struct store_txn *txn)
{
	const struct lmtp_link *link = flow->owner;
	const struct alias_retry *retry = link->alias_retry;
	struct lmtp_ask_deliver *ask = retry->ask;

	for (size_t i = 0; i < ask->count; i++) {
		struct lmtp_delivery *delivery = &ask->deliveries[i];
		const struct deliver_target *target = delivery->target;
		struct receipt_key key = key_of(retry, delivery);

		delivery->skipped =
			target->member != 0 &&
			receipt_exists(txn, &key, target->member,
				       node_guarded_time_ms(link->loop->node));
	}
	return ERR_NONE;
}

void alias_retry_skip(struct lmtp_link *link, struct lmtp_ask_deliver *ask)
{
	const struct deliver_copy duplicate = { .duplicate = true };
	struct alias_retry *retry = link->alias_retry;

	if (!retry)
		return;
	if (!ask->unique) {
		alias_retry_end(link); /* the same bytes may be a new message */
		return;
	}
	retry->ask = ask;
	sha256_finish(&retry->hashing, &retry->received);
	if (flow_read(&retry->flow, 0, find_receipts))
		LOG_WARN("lmtp: cannot read which members of an alias have a "
			 "message; they may get a second copy");
	for (size_t i = 0; i < ask->count; i++)
		if (ask->deliveries[i].skipped)
			deliver_log(link, ask, i, &duplicate);
}

/* ---- after the delivery ---- */

/* Takes the next members of one RCPT. False: they need no command. */
static bool next_rcpt(struct lmtp_link *link,
		      struct directory_receipts *command)
{
	struct alias_retry *retry = link->alias_retry;

	if (retry->first == retry->end) {
		enum lmtp_verdict verdict =
			lmtp_session_verdict(link->dialog.session, &retry->end);

		retry->closes |= verdict == LMTP_UNANSWERED;
		retry->final = verdict == LMTP_FINAL && !retry->closes;
	}
	command->final = retry->final;
	command->stored_count = command->skipped_count = 0;
	for (size_t n = 0; retry->first < retry->end && n < ROSTER_MEMBERS_MAX;
	     n++) {
		const struct lmtp_delivery *delivery =
			&retry->ask->deliveries[retry->first++];
		const struct deliver_target *target = delivery->target;

		if (target->member == 0)
			continue;
		command->key = key_of(retry, delivery);
		if (delivery->skipped)
			command->skipped[command->skipped_count++] =
				target->member;
		else if (delivery->stored)
			command->stored[command->stored_count++] =
				target->member;
	}
	return (command->final ? command->skipped_count
			       : command->stored_count) > 0;
}

enum {
	RECORD
};

static struct flow_next record(struct flow *flow)
{
	struct lmtp_link *link = flow->owner;
	struct alias_retry *retry = link->alias_retry;
	struct node *node = flow->node;
	struct directory_receipts command = {
		.expires_ms =
			node_time_ms(node) + node->settings->duplicate_window_ms
	};

	if (flow->err)
		LOG_WARN("lmtp: cannot record which members of an alias have a "
			 "message: %s; a retry may give them a second copy",
			 err_text(flow->err));
	while (retry->first < retry->ask->count) {
		if (!next_rcpt(link, &command))
			continue;
		CRASH_POINT("alias_before_receipts");
		if (directory_receipts_encode(&command, flow_command(flow)))
			PANIC("lmtp: cannot encode receipts");
		flow->proposal.time_ms = node_guarded_time_ms(node);
		return flow_propose(flow, 0, DIRECTORY_RECEIPTS, ERR_NONE,
				    RECORD);
	}
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[RECORD] = { "store receipts", record, THEN(RECORD), TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("mail to an alias", steps);

static void answer(struct flow *flow)
{
	struct lmtp_link *link = flow->owner;
	struct lmtp_ask_deliver *ask = link->alias_retry->ask;

	alias_retry_end(link);
	dialog_answer(&link->dialog, &ask->ask);
}

void alias_retry_answer(struct lmtp_link *link, struct lmtp_ask *ask)
{
	if (ask->kind == LMTP_ASK_DELIVER && link->alias_retry)
		flow_start(&link->alias_retry->flow, &table, answer);
	else
		dialog_answer(&link->dialog, ask);
}
