/*
 * Log lines of deliveries. A mailbox is named as its owner's clients see it,
 * and a domain's shared folder by its internal name. If the directory cannot be
 * read, or no longer has it, it is named by its MAILBOXID.
 */
#include "server/protocols/lmtp/deliver_log.h"

#include "cluster/directory/directory.h"
#include "cluster/directory/mailboxes/namespace.h"
#include "node/core/node_read.h"
#include "server/protocols/lmtp/op_deliver.h"
#include "node/settings/user_names.h"

static void add_mailbox_name(const struct node *node,
			     const struct deliver_target *target, uint64_t id,
			     struct buf *out)
{
	struct directory_mailbox mailbox;
	struct namespace_view view;
	struct store_txn *txn;
	bool named = false;

	user_names_view(node->settings, target->user, &view);
	if (node_read_begin(node, 0, &txn)) {
		named = directory_mailbox_find_id(txn, id, &mailbox);
		if (named && !namespace_to_client(&view, mailbox.name, out))
			buf_set(out, mailbox.name);
		store_end(&txn);
	}
	if (!named)
		buf_printf(out, "M%llx", (unsigned long long)id);
}

void deliver_log_rule(struct log_event *event, struct slice script,
		      uint32_t line)
{
	if (script.len == 0)
		return;
	log_event_text(event, "script", script);
	log_event_number(event, "line", line);
}

void deliver_log(const struct lmtp_link *link,
		 const struct lmtp_ask_deliver *ask, size_t n,
		 const struct deliver_copy *copy)
{
	const struct deliver_target *target = ask->deliveries[n].target;
	struct log_event event;
	struct buf mailbox = { 0 };

	if (copy->mailbox != 0)
		add_mailbox_name(link->loop->node, target, copy->mailbox,
				 &mailbox);
	client_event(&link->dialog.head.client,
		     copy->duplicate ? "duplicate" : "delivery", &event);
	log_event_text(&event, "recipient", ask->deliveries[n].address);
	log_event_text(&event, "user", target->user);
	log_event_text(&event, "mailbox", buf_slice(&mailbox));
	log_event_number(&event, "uid", copy->uid);
	log_event_number(&event, "size", copy->size);
	log_event_text(&event, "message_id", ask->message_id);
	log_event_text(&event, "sender", ask->mail_from);
	if (copy->action)
		log_event_str(&event, "sieve", copy->action);
	deliver_log_rule(&event, copy->script, copy->line);
	log_event_write(&event, LOG_LEVEL_INFO);
	buf_fini(&mailbox);
}

void deliver_log_unknown(const struct lmtp_link *link,
			 const struct lmtp_ask_deliver *ask, enum err err)
{
	struct log_event event;

	client_event(&link->dialog.head.client, "delivery_unknown", &event);
	log_event_str(&event, "reason", err_text(err));
	log_event_number(&event, "recipients", ask->count);
	log_event_text(&event, "message_id", ask->message_id);
	log_event_text(&event, "sender", ask->mail_from);
	log_event_write(&event, LOG_LEVEL_WARN);
}
