/*
 * The finders of troubles.def, with the checks that only ask another part of
 * the node.
 */
#include "server/certificate/secrets/census.h"
#include "server/certificate/secrets/key_holder.h"
#include "server/health/full_holds.h"
#include "server/health/trouble_checks.h"

#include <inttypes.h>

#include "base/text/units.h"
#include "io/process.h"
#include "node/core/account_bounds.h"
#include "node/core/node_read.h"
#include "node/jobs/witness.h"
#include "server/accounts/foreign/move_guard.h"
#include "server/accounts/login/login_guard.h"
#include "server/accounts/recipient/sending_limit.h"
#include "server/admin/backends/admin_way_back.h"
#include "server/admin/health/admin_clock.h"
#include "server/admin/health/verified.h"
#include "server/erasure/erasures.h"
#include "server/health/checks.h"
#include "server/health/crash_checks.h"
#include "server/health/late_watch.h"
#include "server/health/outside.h"
#include "server/admin/health/restores.h"
#include "server/admin/health/returned_nodes.h"
#include "server/health/stalls.h"
#include "server/health/storage_checks.h"
#include "server/sources/follower.h"
#include "server/sources/standings.h"
#include "server/offsite/offsite.h"
#include "server/wipe/wipe.h"
#include "server/certificate/holder.h"
#include "server/certificate/orderer.h"
#include "server/certificate/served.h"
#include "server/core/conn/capacity.h"
#include "node/control/topology.h"
#include "node/core/node.h"
#include "server/objects/bucket_watch.h"
#include "server/core/conn/server.h"
#include "server/protocols/dav/schedule/scheduler.h"
#include "server/mail/events/event_sender.h"
#include "server/protocols/lmtp/lmtp_service.h"
#include "server/core/settings/settings_watch.h"
#include "server/mail/sieve/sender.h"

/* ---- clients ---- */

static void check_listeners(const struct node *node, struct buf *out)
{
	const struct trouble_facts *facts = trouble_facts(node);

	if (facts->listen_error.len > 0)
		buf_printf(out,
			   "no listener is open, so no client can connect "
			   "(%.*s)",
			   SLICE_FMT(buf_slice(&facts->listen_error)));
	else if (node->server->listener_count == 0 && !node->init &&
		 !node->join)
		buf_add_str(out, "no listener is configured, so no client can "
				 "connect");
}

static void check_logins(const struct node *node, struct buf *out)
{
	if (node->server->listener_count > 0 &&
	    login_guard_lacks_majority(node->server->login_guard))
		buf_add_str(out,
			    "all logins are refused (no majority within "
			    "login.stale_max, or since the machine started)");
}

static void check_descriptors(const struct node *node, struct buf *out)
{
	unsigned limit;

	if (io_process_lacks_files())
		buf_printf(out,
			   "no file descriptor is free, so clients and storage "
			   "wait (the limit of open files is %" PRIu64 ")",
			   io_process_files());
	else if (node->server->listener_count > 0 &&
		 admission_is_full(capacity_of(node)->connections, &limit) &&
		 limit < node->settings->limits.connections)
		buf_printf(
			out,
			"no file descriptor is left for clients, so new ones "
			"are refused (the limit of %" PRIu64 " open files "
			"allows %u connections)",
			io_process_files(), limit);
}

static void check_connections(const struct node *node, struct buf *out)
{
	unsigned limit;

	if (node->server->listener_count > 0 &&
	    admission_is_full(capacity_of(node)->connections, &limit) &&
	    limit == node->settings->limits.connections)
		buf_printf(out,
			   "all connections are in use, so new clients are "
			   "refused (limits.connections is %u)",
			   limit);
}

static void check_channels(const struct node *node, struct buf *out)
{
	pool_watch_describe_channels(&capacity_of(node)->pools, out);
}

static void check_pools(const struct node *node, struct buf *out)
{
	pool_watch_describe_others(&capacity_of(node)->pools, out);
}

/* ---- other nodes ---- */

static void check_links(const struct node *node, struct buf *out)
{
	topology_describe_missing(node->topology, out);
}

static void check_settings(const struct node *node, struct buf *out)
{
	settings_watch_describe(node->server->settings_watch, out);
}

static void check_rivals(const struct node *node, struct buf *out)
{
	unsigned rivals = atomic_load(&node->server->rivals);

	if (rivals)
		buf_printf(out,
			   "a listed node is in another cluster, so mail for "
			   "unknown recipients is deferred (%s)",
			   node->settings->bootstrap.members
				   .at[__builtin_ctz(rivals)]);
}

static void check_witness(const struct node *node, struct buf *out)
{
	struct witness_status status = witness_get_status(
		node->witness, trouble_facts(node)->disk_free.bodies);

	if (status.waiting_groups == 0 || status.stored_bytes == 0)
		return;
	buf_add_str(out, "this witness keeps ");
	units_format_size(status.stored_bytes, out);
	buf_add_str(out, " of mail until two full nodes have it");
	if (status.lasts_ms == 0) {
		buf_add_str(out, "; its disk is full");
	} else if (status.lasts_ms != UINT64_MAX) {
		buf_add_str(out, "; at this rate its disk lasts ");
		units_format_duration(status.lasts_ms, out);
	}
}

/* ---- events ---- */

static void check_events(const struct node *node, struct buf *out)
{
	event_sender_describe_trouble(node->server->event_sender, out);
}

static void check_scheduling(const struct node *node, struct buf *out)
{
	scheduler_describe_trouble(node->server->scheduler, out);
}

/* ---- Sieve ---- */

static void check_relay(const struct node *node, struct buf *out)
{
	sender_describe_trouble(node->server->sender, out);
	if (out->len == 0)
		outside_check_relay(node, out);
}

static void check_certificate(const struct node *node, struct buf *out)
{
	certificate_describe_lack(node->server->certificate, out);
}

static void check_certificate_refused(const struct node *node, struct buf *out)
{
	certificate_describe_served(node, IO_TLS_REFUSED, out);
}

static void check_certificate_expiry(const struct node *node, struct buf *out)
{
	certificate_describe_served(node, IO_TLS_EXPIRING, out);
}

static void check_secrets_key(const struct node *node, struct buf *out)
{
	key_holder_describe_lack(node, out);
	if (out->len == 0)
		census_describe_clear(node, out);
}

static void check_secrets_lost(const struct node *node, struct buf *out)
{
	census_describe_lost(node, out);
}

static void check_acme(const struct node *node, struct buf *out)
{
	acme_describe_trouble(node, out);
}

/* ---- quotas ---- */

/* Leaves `out` empty if no domain has the mark. */
static void describe_marked(struct store_txn *txn, enum domain_excess excess,
			    const char *effect, struct buf *out)
{
	struct domain_quota quota;
	struct arena arena = { 0 };
	struct buf place = { 0 };
	unsigned count = 0;

	while (count < 2 && domain_quota_next(txn, &place, &arena, &quota))
		if (domain_excess_get(txn, quota.name, excess) && count++ == 0)
			buf_printf(out,
				   "%s because a domain keeps many times its "
				   "quota in expunged mail (%.*s",
				   effect, SLICE_FMT(quota.name));
	if (count > 0)
		buf_add_str(out, count > 1 ? ", and others)" : ")");
	arena_fini(&arena);
	buf_fini(&place);
}

static void describe_sending_limit(const struct node *node, struct buf *out)
{
	struct store_txn *txn;

	if (!node_read_begin(node, 0, &txn))
		return;
	sending_describe(node, txn, out);
	store_end(&txn);
}

static void describe_kept_mail(const struct node *node, struct buf *out)
{
	struct store_txn *txn;

	if (!node_read_begin(node, 0, &txn))
		return;
	describe_marked(txn, DOMAIN_EXCESS_KEPT_DELIVERY, "mail is deferred",
			out);
	if (out->len == 0)
		describe_marked(txn, DOMAIN_EXCESS_KEPT,
				"clients cannot add mail", out);
	store_end(&txn);
}

/* ---- the table ---- */

#define NODE(fn) .of_node = (fn)
#define BASIC(fn) .of_node = (fn), .is_basic = true
#define CLUSTER(fn) .of_cluster = (fn)
#define INFERRED 0
#define TROUBLE(kind, finder, ...) { finder },

const struct trouble_finder trouble_finders[] = {
#include "cluster/plan/troubles.def"
};
