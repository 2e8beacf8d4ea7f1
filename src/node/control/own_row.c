/*
 * The own row (own_row.h).
 *
 * LOOK: does it say what is? -> SET: a command under the row's epoch -> the row
 * changes, and with it comes the next look
 *
 * Failures: a command that was refused or not taken is tried again after a
 * while, by a look at the directory.
 */
#include "node/control/own_row.h"

#include <string.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/directory/directory_command.h"
#include "cluster/plan/upgrade.h"
#include "node/core/node.h"
#include "node/core/node_peers.h"

#define OWN_ROW_RETRY_MS 5000

struct own_row {
	struct node *node;
	struct timer retry;
	struct proposal proposal;
	/*
	 * The row has had cluster_address since this start. Another address
	 * after that is the operator's (`murderctl node set`), and stays.
	 */
	bool address_was_set;
	bool busy;
	bool stopped;
};

static void retry(struct timer *timer)
{
	node_peers_wake(container_of(timer, struct own_row, retry)->node);
}

static void was_set(struct proposal *proposal)
{
	struct own_row *own = proposal->owner;

	own->busy = false;
	if (own->stopped)
		return;
	/* Done, or somebody was faster: its row has changed since. */
	if (!proposal->err || proposal->err == ERR_STALE)
		node_peers_wake(own->node);
	else
		timer_set(io_loop_timers(own->node->main), &own->retry,
			  OWN_ROW_RETRY_MS);
}

static bool has_address(const struct directory_member *row, struct slice own)
{
	for (unsigned i = 0; i < row->address_count; i++)
		if (slice_eq(row->addresses[i], own))
			return true;
	return false;
}

/*
 * The level for the row: the cluster's while it is held. This snapshot is no
 * older than the row, so the row's epoch guards against a later hold. If it
 * cannot be read, the row stays as it is until the next look.
 */
static uint32_t offered_level(struct own_row *own,
			      const struct directory_member *row,
			      uint32_t cluster_level)
{
	struct store_env *env = replica_env(node_directory(own->node));
	struct store_txn *txn;

	if (cluster_level == own_feature_level())
		return cluster_level;
	if (env && !store_read_begin(env, &txn)) {
		bool held = upgrade_is_held(txn);
		enum err err = store_txn_error(txn);

		store_end(&txn);
		if (!err)
			return held ? cluster_level : own_feature_level();
	}
	timer_set(io_loop_timers(own->node->main), &own->retry,
		  OWN_ROW_RETRY_MS);
	return row->feature_level;
}

/* What is not as it is; 0: the row is true. */
static uint8_t differs(const struct own_row *own,
		       const struct directory_member *row, uint32_t level)
{
	const struct settings *settings = own->node->settings;
	uint8_t fields = 0;

	if (row->feature_level != level)
		fields |= DIRECTORY_MEMBER_FEATURE_LEVEL;
	if (settings->cluster.count > 0 && !own->address_was_set)
		fields |= DIRECTORY_MEMBER_ADDRESSES;
	return fields;
}

static void set(struct own_row *own, const struct directory_member *row,
		uint32_t level)
{
	uint8_t fields = differs(own, row, level);
	struct node *node = own->node;
	struct directory_member_set command = {
		.fields = fields,
		.member = *row,
	};
	enum err err;

	if (!fields)
		return;
	command.member.feature_level = level;
	if (fields & DIRECTORY_MEMBER_ADDRESSES) {
		command.member.addresses[0] =
			slice_str(node->settings->cluster_address);
		command.member.address_count = 1;
	}
	proposal_fini(&own->proposal);
	proposal_init(&own->proposal, io_loop_executor(node->main), own);
	err = directory_member_set_encode(&command, &own->proposal.body);
	if (err) {
		LOG_ERROR("cannot update this node's member record: %s",
			  err_text(err));
		return;
	}
	own->busy = true;
	own->proposal.kind = DIRECTORY_MEMBER_SET;
	own->proposal.version = DIRECTORY_COMMAND_VERSION;
	replica_propose(node_directory(node), &own->proposal, was_set);
}

/* An address that `bootstrap` has found beats a default cluster_address. */
void own_row_look(struct own_row *own, const struct directory_member *row,
		  uint32_t cluster_level)
{
	if (has_address(row, slice_str(own->node->settings->cluster_address)) ||
	    (own->node->settings->bootstrap.finds_address &&
	     row->address_count > 0))
		own->address_was_set = true;
	if (own->busy || own->stopped)
		return;
	if (cluster_level > own_feature_level()) {
		LOG_ERROR("this release is too old: the cluster has feature "
			  "level %u and this murderd supports up to %u; "
			  "stopping; upgrade it",
			  cluster_level, own_feature_level());
		node_stop(own->node);
	} else {
		set(own, row, offered_level(own, row, cluster_level));
	}
}

static void on_row(void *arg, const struct node_event *event)
{
	own_row_look(arg, event->member.row, event->member.cluster_level);
}

struct own_row *own_row_new(struct node *node)
{
	struct own_row *own = mem_zalloc(1, sizeof(*own));

	own->node = node;
	timer_init(&own->retry, retry);
	proposal_init(&own->proposal, io_loop_executor(node->main), own);
	node_subscribe(&node->events, NODE_EVENT_OWN_ROW, on_row, own);
	return own;
}

void own_row_stop(struct own_row *own)
{
	own->stopped = true;
	timer_stop(io_loop_timers(own->node->main), &own->retry);
}

bool own_row_is_busy(const struct own_row *own)
{
	return own->busy;
}

void own_row_free(struct own_row **ownp)
{
	struct own_row *own = *ownp;

	*ownp = NULL;
	proposal_fini(&own->proposal);
	mem_free(own);
}
