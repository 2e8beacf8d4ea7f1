/*
 * CHECK the address -> DIAL it -> WAIT for a read index -> the caller's step
 *
 * Failures: a malformed address; no majority in time, which the operator fixes
 * by giving the addresses of more nodes.
 */
#include "server/admin/members/admin_address.h"

#include "cluster/directory/directory.h"
#include "io/net/addr.h"
#include "node/core/node_read.h"

/* Read indexes to wait for; one fails after 0.3 s without a majority. */
#define MAJORITY_TRIES 15

static bool is_address(struct slice address)
{
	struct io_place place;

	for (size_t i = 0; i < address.len; i++)
		if (address.data[i] <= ' ' || address.data[i] > '~')
			return false;
	return address.len <= DIRECTORY_ADDRESS_MAX &&
	       io_place_parse(address, &place) == ERR_NONE && !place.local &&
	       place.host[0] != '\0' && place.port != 0;
}

/* 0: not in this replica, which may be far behind after a crash. */
static uint32_t find_member(struct replica *directory, struct slice name)
{
	struct directory_member member;
	struct store_txn *txn;
	uint32_t node = 0;

	if (!node_read_replica(directory, &txn))
		return 0;
	if (directory_member_find_name(txn, name, &member))
		node = member.node;
	store_end(&txn);
	return node;
}

static void majority_answered(struct admin_call *call)
{
	if (!call->flow.err)
		call->next(call);
	else if (++call->change.tries < MAJORITY_TRIES && !call->node->stopping)
		admin_try_read_index(call, 0, majority_answered);
	else
		admin_fail(call, ERR_UNAVAILABLE,
			   "node set: the address was not stored because the "
			   "directory has no majority; this node uses it for "
			   "one minute, so set the addresses of any other "
			   "moved nodes now");
}

void admin_address_try(struct admin_call *call, admin_step *next)
{
	struct slice address = admin_text_or_none(call, "address");
	struct node *node = call->node;
	struct slice name = admin_name(call);

	if (!is_address(address)) {
		admin_fail(call, ERR_INVALID,
			   "--address needs \"host:port\", as in "
			   "mail2.example.org:%d or [2001:db8::2]:%d",
			   PEERS_PORT, PEERS_PORT);
		return;
	}
	if (node->peers_started && !node->stopping)
		peers_try_address(node->peers,
				  find_member(node_directory(node), name),
				  address);
	call->next = next;
	call->change.tries = 0;
	admin_try_read_index(call, 0, majority_answered);
}
