/*
 * The rows of a mailbox over a channel (channel_rows.h).
 *
 *   open a channel -> STATUS, for its read index -> ROWS ... -> done
 *     '- the channel ends early: the next replica, from the same UID
 */
#include "server/mail/mailbox/channel/channel_rows.h"

#include "base/mem.h"
#include "cluster/directory/directory.h"
#include "node/core/node.h"
#include "node/settings/user_names.h"
#include "server/mail/mailbox/channel/channel_near.h"
#include "server/mail/mailbox/channel/channel_wire.h"
#include "server/mail/query/channel_route.h"

struct listing {
	struct flow flow;
	struct flow *caller;
	channel_rows_page *take;
	uint64_t mailbox;
	uint32_t group;
	uint32_t from; /* the next UID; 0: all were listed */
	bool moved;

	struct buf reader; /* the user for whom the channel is opened */
	uint32_t nodes[CHANNEL_NODES_MAX];
	unsigned node_count;
	unsigned tried;
	struct channel_wire *wire;

	struct imap_ask *ask; /* one of the two below */
	struct imap_ask_status status;
	struct imap_ask_rows rows;
	struct uidset uids;
	struct arena arena; /* of one answer */
};

enum {
	ROUTE,
	READ
};

static bool try_reader(struct listing *listing, struct store_txn *txn,
		       const struct directory_mailbox *mailbox,
		       struct slice name)
{
	struct directory_user user;

	if (!name.len || !directory_user_find(txn, name, &user) ||
	    !(user_names_rights(listing->flow.node->settings, txn, mailbox,
				&(struct identity){ .user = user.name }) &
	      RIGHT_READ))
		return false;
	buf_add_slice(&listing->reader, user.name);
	return true;
}

/* The owner, a user in the ACL, or the first user for "anyone". */
static enum err find_reader(struct flow *flow, struct store_txn *txn)
{
	struct listing *listing = flow->owner;
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct directory_user user;
	struct buf owner = { 0 };
	struct acl_entry entry;
	bool found;

	if (!directory_mailbox_find_id(txn, listing->mailbox, &mailbox))
		return ERR_GONE;
	listing->group = mailbox.group;
	found = names_add_owner(mailbox.name, &owner) &&
		try_reader(listing, txn, &mailbox, buf_slice(&owner));
	buf_fini(&owner);
	for (struct slice acl = mailbox.acl; !found && acl_next(&acl, &entry);)
		found = try_reader(listing, txn, &mailbox, entry.identifier);
	directory_user_walk(&walk, txn, SLICE_NONE);
	if (!found && directory_user_next(&walk, &user))
		found = try_reader(listing, txn, &mailbox, user.name);
	directory_walk_end(&walk);
	return found ? ERR_NONE : ERR_DENIED;
}

static struct flow_next route(struct flow *flow)
{
	struct listing *listing = flow->owner;
	enum err err = flow_read(flow, 0, find_reader);

	if (err)
		return flow_end(flow, err);
	listing->node_count = channel_route(flow->node, listing->group,
					    listing->nodes, CHANNEL_NODES_MAX);
	return flow_go(flow, READ);
}

static void send_request(struct listing *listing, struct imap_ask *ask,
			 enum imap_ask_kind kind)
{
	struct channel_ask with = { .mailbox = listing->mailbox };
	struct buf out = { 0 };

	arena_clear(&listing->arena);
	*ask = (struct imap_ask){ .kind = kind, .arena = &listing->arena };
	listing->ask = ask;
	channel_ask_encode(ask, &with, &out);
	channel_wire_send(listing->wire, &out);
}

/* False: this channel has no more to give. */
static bool take_answer(struct listing *listing, struct slice frame)
{
	struct channel_answer with;

	if (channel_answer_decode(frame, listing->ask, &with))
		return false;
	listing->moved = listing->ask->err == ERR_MOVED;
	if (listing->ask->err)
		return false;
	if (listing->ask == &listing->rows.ask) {
		listing->take(listing->caller, &listing->rows);
		listing->from = listing->rows.next;
	} else if (listing->status.uidnext > listing->from) {
		uidset_clear(&listing->uids);
		uidset_add(&listing->uids, 1, listing->status.uidnext - 1);
	} else {
		listing->from = 0;
	}
	return listing->from != 0;
}

static void take_frame(void *owner, enum channel_type type, struct buf *body)
{
	struct listing *listing = owner;

	if (type == CHANNEL_CHANGED) {
		channel_wire_next(listing->wire);
		return;
	}
	if (type != CHANNEL_ANSWER || !take_answer(listing, buf_slice(body))) {
		channel_wire_close(listing->wire);
		return;
	}
	channel_wire_next(listing->wire);
	listing->rows = (struct imap_ask_rows){ .mailbox_id = listing->mailbox,
						.uids = &listing->uids,
						.from = listing->from,
						.want = IMAP_ROWS_FIXED };
	send_request(listing, &listing->rows.ask, IMAP_ASK_ROWS);
}

static void channel_ended(void *owner)
{
	struct listing *listing = owner;

	flow_resume(&listing->flow, listing->moved ? ERR_MOVED : ERR_NONE);
}

static struct flow_next read_replica(struct flow *flow)
{
	static const struct channel_wire_ops ops = { .frame = take_frame,
						     .ended = channel_ended };
	struct listing *listing = flow->owner;
	const struct channel_hello hello = {
		.group = listing->group,
		.user = buf_slice(&listing->reader),
	};
	uint32_t peer;

	if (listing->from == 0)
		return flow_end(flow, ERR_NONE);
	if (listing->tried == listing->node_count || flow->node->stopping)
		return flow_end(flow, ERR_UNAVAILABLE);
	peer = channel_route_next(flow->node, listing->nodes,
				  listing->node_count, &listing->tried);
	listing->wire = channel_wire_open(flow->node, peer, &hello, flow->home,
					  &ops, listing);
	listing->status = (struct imap_ask_status){ 0 };
	send_request(listing, &listing->status.ask, IMAP_ASK_STATUS);
	return flow_wait(READ);
}

static const struct flow_step steps[] = {
	[ROUTE] = { "find a reader and the replicas", route, THEN(READ) },
	[READ] = { "read the next replica", read_replica, THEN(READ) },
};

static const struct flow_table table = FLOW_TABLE("a list of rows", steps);

static void finish(struct flow *flow)
{
	struct listing *listing = flow->owner;

	flow_resume(listing->caller, flow->err);
	buf_fini(&listing->reader);
	uidset_fini(&listing->uids);
	arena_fini(&listing->arena);
	mem_free(listing);
}

struct flow_next channel_rows_read(struct flow *flow, uint64_t mailbox,
				   uint32_t from, channel_rows_page *take,
				   unsigned next)
{
	struct listing *listing = mem_zalloc(1, sizeof(*listing));

	listing->caller = flow;
	listing->take = take;
	listing->mailbox = mailbox;
	listing->from = from;
	flow_init(&listing->flow, flow->node, flow->loop, listing);
	flow_start(&listing->flow, &table, finish);
	return flow_wait(next);
}
