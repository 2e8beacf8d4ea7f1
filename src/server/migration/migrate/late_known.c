/*
 * The fingerprints of the messages in a tree here. They are read only for an
 * old folder whose UIDs and GUIDs do not show which of its messages are late.
 */
#include "base/pack.h"
#include "cluster/directory/mailboxes/domain_overlap.h"
#include "server/migration/migrate/compare/message_query.h"
#include "server/migration/migrate/late_impl.h"

enum {
	LIST_MAILBOXES,
	QUERY,
	TAKE_ANSWER
};

static void add_mailbox(struct late_mail *search,
			const struct directory_mailbox *mailbox)
{
	if (directory_is_served(mailbox) &&
	    mailbox->group == search->target.group)
		buf_add(&search->known.mailboxes, &mailbox->id,
			sizeof(mailbox->id));
}

static enum err read_tree(struct flow *flow, struct store_txn *txn)
{
	struct late_mail *search = flow->owner;
	struct slice root = names_root(buf_slice(&search->target.name));
	struct directory_mailbox mailbox;
	struct directory_walk walk;

	if (directory_mailbox_find(txn, root, &mailbox))
		add_mailbox(search, &mailbox);
	buf_clear(&search->scratch);
	buf_printf(&search->scratch, "%.*s.", SLICE_FMT(root));
	directory_mailbox_walk(&walk, txn, buf_slice(&search->scratch),
			       SLICE_NONE);
	while (directory_subtree_next(&walk, &mailbox))
		add_mailbox(search, &mailbox);
	directory_walk_end(&walk);
	search->known.next_uid = 1;
	search->known.prints.key_size = sizeof(uint64_t);
	return ERR_NONE;
}

static struct flow_next list_mailboxes(struct flow *flow)
{
	return flow_check(flow, flow_read(flow, 0, read_tree), QUERY);
}

static struct flow_next query(struct flow *flow)
{
	struct late_mail *search = flow->owner;
	struct late_known *known = &search->known;
	struct buf *request = &known->query.request;
	uint64_t id;

	if (search->server.stopped)
		return flow_end(flow, ERR_CANCELLED);
	if (known->mailboxes.len == 0) {
		multiset_sort(&known->prints);
		known->is_read = true;
		return flow_end(flow, ERR_NONE);
	}
	memcpy(&id, known->mailboxes.data + known->mailboxes.len - sizeof(id),
	       sizeof(id));
	known->query = (struct query){ .handler = &message_query,
				       .group = search->target.group };
	pack_u64(request, 0);
	pack_u64(request, id);
	pack_u64(request, search->began_ms);
	pack_u32(request, known->next_uid);
	return query_await(flow, &known->query, TAKE_ANSWER);
}

static struct flow_next take_answer(struct flow *flow)
{
	struct late_mail *search = flow->owner;
	struct late_known *known = &search->known;
	struct unpack in = unpack_of(buf_slice(&known->query.answer));
	enum err err = flow->err;

	while (in.rest.len > sizeof(uint64_t)) {
		uint64_t print = unpack_u64(&in);

		multiset_add(&known->prints, &print);
	}
	known->next_uid = unpack_u32(&in);
	if (!err && !unpack_ok(&in))
		err = ERR_SYNTAX;
	query_fini(&known->query);
	if (known->next_uid == 0) {
		known->mailboxes.len -= sizeof(uint64_t);
		known->next_uid = 1;
	}
	return flow_check(flow, err, QUERY);
}

static const struct flow_step steps[] = {
	[LIST_MAILBOXES] = { "list the mailboxes here", list_mailboxes,
			     THEN(QUERY) },
	[QUERY] = { "list their messages", query, THEN(TAKE_ANSWER) },
	[TAKE_ANSWER] = { "read the result", take_answer, THEN(QUERY),
			  TAKES_ERRORS },
};

const struct flow_table late_known_read =
	FLOW_TABLE("a fetch of late mail", steps);

bool late_known_has(const struct late_mail *search,
		    const struct mailgroup_message *message)
{
	uint64_t print = message_fingerprint(&message->hash, message->date_s);

	return search->known.is_read &&
	       multiset_has(&search->known.prints, &print);
}
