/*
 * The table of a node's background services. A new service is one row.
 */
#include "base/panic.h"
#include "node/bodies/repair.h"
#include "node/clones/clones.h"
#include "node/control/damage_watch.h"
#include "node/control/export.h"
#include "node/control/import.h"
#include "node/control/lost_calls.h"
#include "node/control/manager.h"
#include "node/control/own_row.h"
#include "node/control/replicas.h"
#include "node/control/reports.h"
#include "node/control/retire.h"
#include "node/control/scrubber.h"
#include "node/control/survey.h"
#include "node/control/topology.h"
#include "node/core/health/disk_health.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_courier.h"
#include "node/core/node_peers.h"
#include "node/core/quarantine.h"
#include "node/core/restart/removed.h"
#include "node/core/roster.h"
#include "node/jobs/upkeep/body_audit.h"
#include "node/jobs/claims.h"
#include "node/jobs/compactor.h"
#include "node/jobs/copies.h"
#include "node/jobs/expiry.h"
#include "node/jobs/fill_watch.h"
#include "node/jobs/holds.h"
#include "node/jobs/intents.h"
#include "node/jobs/ref_indexer.h"
#include "node/jobs/upkeep/upkeep.h"
#include "node/jobs/user_move/user_moves.h"
#include "node/jobs/witness.h"
#include "node/mesh/loopback.h"
#include "node/objects/object_reads.h"
#include "node/objects/objects.h"
#include "server/admin/copies/detacher.h"
#include "server/admin/copies/outbound.h"
#include "server/admin/health/late_watch.h"
#include "server/admin/health/outside.h"
#include "server/admin/health/stalls.h"
#include "server/admin/health/troubles.h"
#include "server/admin/backup/changes.h"
#include "server/admin/offsite/offsite.h"
#include "server/admin/placement/balancer.h"
#include "server/admin/placement/placement.h"
#include "server/admin/users/second_opinion.h"
#include "server/certificate/holder.h"
#include "server/certificate/orderer.h"
#include "server/core/conn/ticket_keys.h"
#include "server/daemon/bootstrap/bootstrap.h"
#include "server/daemon/daemon_impl.h"
#include "server/daemon/upgrade_wait.h"
#include "server/protocols/dav/schedule/scheduler.h"
#include "server/mail/emails/upkeep.h"
#include "server/mail/events/event_sender.h"
#include "server/accounts/external/external.h"
#include "server/migration/federation/reconciler.h"
#include "server/accounts/foreign/gate.h"
#include "server/admin/helpdesk/expirer.h"
#include "server/protocols/imap/foreign_capabilities.h"
#include "server/protocols/imap/imap_service.h"
#include "upgrade/structures/reparse.h"
#include "server/protocols/jmap/push/pusher.h"
#include "server/mail/mailbox/sort_file.h"
#include "server/core/settings/majority.h"
#include "server/core/settings/settings_watch.h"
#include "server/accounts/sso/oauth.h"
#include "server/accounts/login/client_login.h"
#include "server/accounts/login/group_watch.h"
#include "server/accounts/login/last_logins.h"
#include "server/accounts/login/login_guard.h"
#include "server/accounts/login/source_watch.h"
#include "server/web/monitor/frontends.h"
#include "server/web/monitor/readiness.h"
#include "server/core/outbound/authzid_check.h"
#include "server/mail/quota/domain_watch.h"
#include "server/admin/objects/bucket_watch.h"
#include "server/admin/objects/move_check.h"
#include "server/admin/objects/mover.h"
#include "server/admin/runtime/sessions.h"
#include "server/mail/search/search_index.h"
#include "server/mail/sieve/sender.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/admin/sources/follower.h"
#include "server/admin/users/binder.h"
#include "upgrade/roles/roles_upgrade.h"

/*
 * Services start and stop from top to bottom and are freed from bottom to top,
 * so a row may use the rows above it. A stopping node waits until none is busy.
 * The courier is stopped later, by node_stop.c: running commands still need it.
 *
 * A BASIC service also runs while the node awaits an upgrade (upgrade_wait.h).
 * It must not use the others meanwhile, as they start only then.
 *
 * Columns: the struct that points to the service (node, server, imap or
 * daemon), the name of that pointer, and the functions to start, stop, poll and
 * free it.
 */
/* clang-format off */
#define SERVICES(BASIC, X) \
	BASIC(node, keeper, keeper_new, no_stop, keeper_is_busy, keeper_free) \
	BASIC(daemon, outbound, outbound_new, outbound_stop, \
	      outbound_is_busy, outbound_free) \
	BASIC(daemon, clock, run_clock, cluster_clock_stop, \
	      cluster_clock_is_busy, no_free) \
	BASIC(daemon, watch, settings_watch_start, settings_watch_stop, \
	      settings_watch_is_busy, no_free) \
	BASIC(node, quarantine, quarantine_new, quarantine_stop, \
	      quarantine_is_busy, quarantine_free) \
	BASIC(node, removed, removed_new, no_stop, \
	      removed_is_busy, removed_free) \
	BASIC(node, courier, node_courier_new, no_stop, \
	      courier_is_busy, courier_free) \
	BASIC(node, objects, objects_new, objects_stop, \
	      never_busy, objects_free) \
	BASIC(daemon, object_reads, object_reads_new, object_reads_stop, \
	      object_reads_are_busy, object_reads_free) \
	BASIC(node, repair, node_repair_new, repair_stop, \
	      repair_is_busy, repair_free) \
	BASIC(node, witness, witness_new, witness_stop, \
	      never_busy, witness_free) \
	BASIC(node, audit, body_audit_new, body_audit_stop, \
	      body_audit_is_busy, body_audit_free) \
	X(daemon, intents, intents_new, intents_stop, \
	  never_busy, intents_free) \
	X(daemon, holds, holds_new, holds_stop, holds_is_busy, holds_free) \
	BASIC(node, upkeep, upkeep_new, upkeep_stop, \
	      upkeep_is_busy, upkeep_free) \
	X(node, compactor, compactor_new, compactor_stop, \
	  compactor_is_busy, compactor_free) \
	X(daemon, copies, copies_new, copies_stop, \
	  copies_is_busy, copies_free) \
	X(daemon, expiry, new_expiry, expiry_stop, \
	  expiry_is_busy, expiry_free) \
	X(daemon, expirer, expirer_new, expirer_stop, \
	  never_busy, expirer_free) \
	X(daemon, ref_indexer, ref_indexer_new, ref_indexer_stop, \
	  ref_indexer_is_busy, ref_indexer_free) \
	X(daemon, fill, new_fill_watch, fill_watch_stop, \
	  fill_watch_is_busy, fill_watch_free) \
	X(daemon, reparse, reparse_new, reparse_stop, \
	  reparse_is_busy, reparse_free) \
	X(node, claims, claims_new, claims_stop, claims_is_busy, claims_free) \
	X(daemon, moves, new_user_moves, user_moves_stop, \
	  user_moves_are_busy, user_moves_free) \
	BASIC(node, retire, retire_new, retire_stop, \
	      retire_is_busy, retire_free) \
	BASIC(daemon, replicas, replicas_new, replicas_stop, \
	      replicas_is_busy, replicas_free) \
	BASIC(daemon, own_row, own_row_new, own_row_stop, \
	      own_row_is_busy, own_row_free) \
	X(server, login_guard, login_guard_new, login_guard_stop, \
	  login_guard_is_busy, login_guard_free) \
	X(server, last_logins, last_logins_new, last_logins_stop, \
	  last_logins_are_busy, last_logins_free) \
	X(server, external, external_new, external_stop, \
	  external_is_busy, external_free) \
	X(server, group_watch, group_watch_new, group_watch_stop, \
	  group_watch_is_busy, group_watch_free) \
	X(server, oauth, oauth_new, oauth_stop, oauth_is_busy, oauth_free) \
	X(server, rechecks, source_watch_new, source_watch_stop, \
	  source_watch_is_busy, source_watch_free) \
	X(daemon, binder, binder_new, binder_stop, binder_is_busy, \
	  binder_free) \
	X(server, follower, follower_new, follower_stop, follower_is_busy, \
	  follower_free) \
	X(server, gate, gate_new, no_stop, gate_is_busy, gate_free) \
	X(server, proofs, authzid_proofs_new, no_stop, \
	  never_busy, authzid_proofs_free) \
	X(daemon, second_opinions, second_opinions_new, no_stop, \
	  second_opinions_are_busy, second_opinions_free) \
	BASIC(node, roster, roster_new, roster_stop, \
	      roster_is_busy, roster_free) \
	BASIC(node, reports, reports_new, reports_stop, \
	      never_busy, reports_free) \
	BASIC(node, clones, clones_new, clones_stop, \
	      clones_is_busy, clones_free) \
	BASIC(node, disk_health, disk_health_new, disk_health_stop, \
	      disk_health_is_busy, disk_health_free) \
	BASIC(node, topology, topology_new, topology_stop, \
	      topology_is_busy, topology_free) \
	BASIC(node, manager, manager_new, manager_stop, \
	      manager_is_busy, manager_free) \
	BASIC(daemon, lost_calls, lost_calls_new, lost_calls_stop, \
	      never_busy, lost_calls_free) \
	X(daemon, reminder, reminder_new, reminder_stop, \
	  reminder_is_busy, reminder_free) \
	BASIC(daemon, imports, imports_new, no_stop, \
	      imports_are_busy, imports_free) \
	BASIC(daemon, exports, exports_new, exports_stop, \
	      exports_are_busy, exports_free) \
	X(server, reconciler, reconciler_new, reconciler_stop, \
	  reconciler_is_busy, reconciler_free) \
	X(daemon, scrubber, scrubber_new, scrubber_stop, \
	  scrubber_is_busy, scrubber_free) \
	BASIC(daemon, damage_watch, damage_watch_new, damage_watch_stop, \
	      damage_watch_is_busy, damage_watch_free) \
	X(server, sender, sender_new, sender_stop, \
	  sender_is_busy, sender_free) \
	X(server, event_sender, event_sender_new, event_sender_stop, \
	  event_sender_is_busy, event_sender_free) \
	X(server, scheduler, scheduler_new, scheduler_stop, \
	  scheduler_is_busy, scheduler_free) \
	X(server, emails_upkeep, emails_upkeep_new, emails_upkeep_stop, \
	  emails_upkeep_is_busy, emails_upkeep_free) \
	X(server, domain_watch, domain_watch_new, domain_watch_stop, \
	  domain_watch_is_busy, domain_watch_free) \
	X(server, jmap_pusher, jmap_pusher_new, jmap_pusher_stop, \
	  jmap_pusher_is_busy, jmap_pusher_free) \
	X(server, certificate, certificate_holder_new, \
	  certificate_holder_stop, certificate_holder_is_busy, \
	  certificate_holder_free) \
	X(server, acme, acme_orderer_new, acme_orderer_stop, \
	  acme_orderer_is_busy, acme_orderer_free) \
	X(server, offsite, run_offsite, offsite_stop, \
	  offsite_is_busy, offsite_free) \
	X(server, outside, outside_new, outside_stop, \
	  outside_is_busy, outside_free) \
	X(server, late_watch, late_watch_new, late_watch_stop, \
	  late_watch_is_busy, late_watch_free) \
	X(server, stalls, watch_stalls, stalls_stop, \
	  stalls_is_busy, stalls_free) \
	X(server, mover, mover_new, mover_stop, mover_is_busy, mover_free) \
	X(server, bucket_watch, bucket_watch_new, bucket_watch_stop, \
	  bucket_watch_is_busy, bucket_watch_free) \
	BASIC(server, troubles, troubles_new, troubles_stop, \
	      troubles_is_busy, troubles_free) \
	BASIC(server, detacher, detacher_new, detacher_stop, \
	      detacher_is_busy, detacher_free) \
	BASIC(server, placement, placement_new, placement_stop, \
	      placement_is_busy, placement_free) \
	X(daemon, roles_upgrade, roles_upgrade_new, roles_upgrade_stop, \
	  roles_upgrade_is_busy, roles_upgrade_free) \
	X(server, balancer, balancer_new, balancer_stop, \
	  balancer_is_busy, balancer_free) \
	BASIC(server, readiness, readiness_new, readiness_stop, \
	      readiness_is_busy, readiness_free) \
	X(server, sessions, sessions_new, no_stop, \
	  sessions_are_busy, sessions_free) \
	X(server, frontends, frontends_new, frontends_stop, \
	  never_busy, frontends_free) \
	X(server, ticket_keys, ticket_keys_new, ticket_keys_stop, \
	  never_busy, ticket_keys_free) \
	X(imap, foreign_capabilities, foreign_capabilities_new, \
	  foreign_capabilities_stop, foreign_capabilities_is_busy, \
	  foreign_capabilities_free) \
	X(mail, sort_sweeper, sort_sweeper_new, sort_sweeper_stop, \
	  sort_sweeper_is_busy, sort_sweeper_free) \
	X(mail, search_index, search_index_new, search_index_stop, \
	  search_index_is_busy, search_index_free) \
	BASIC(daemon, upgrade_wait, upgrade_wait_new, upgrade_wait_stop, \
	      upgrade_wait_is_busy, upgrade_wait_free) \
	BASIC(server, loopback, loop_back, no_stop, \
	      never_busy, loopback_free)
/* clang-format on */

static struct expiry *new_expiry(struct node *node)
{
	return expiry_new(node, majority_calls_full);
}

static struct fill_watch *new_fill_watch(struct node *node)
{
	return fill_watch_new(node, survey_is_halted);
}

static struct user_moves *new_user_moves(struct node *node)
{
	return user_moves_new(node, move_check_start);
}

static void no_stop(const void *service unused_arg)
{
}

static bool never_busy(const void *service unused_arg)
{
	return false;
}

static void no_free(const void *servicep unused_arg)
{
}

/* The clock lives as long as the node: the groups need it to open. */
static struct cluster_clock *run_clock(struct node *node)
{
	cluster_clock_start(node->clock);
	return node->clock;
}

static struct offsite *run_offsite(struct node *node)
{
	return offsite_new(node, changes_keep);
}

static struct stalls *watch_stalls(struct node *node)
{
	return stalls_new(node, daemon_of(node)->intents);
}

/* Tests lead channels and queries to this node itself. */
static struct loopback *loop_back(struct node *node)
{
	struct loopback *loopback = imap_service_loop_back(node);

	if (loopback)
		daemon_serve_queries(node);
	return loopback;
}

struct service {
	bool is_basic;
	void (*start)(struct node *node);
	void (*stop)(struct node *node);
	bool (*is_busy)(const struct node *node);
	void (*release)(struct node *node);
};

#define OWNER_node(node) (node)
#define OWNER_server(node) ((node)->server)
#define OWNER_mail(node) ((node)->server->mail)
#define OWNER_imap(node) ((node)->server->imap)
#define OWNER_daemon(node) daemon_of(node)

/* Adapters, so that the compiler checks the types of each row. */
#define ADAPTERS(owner, name, start, stop, is_busy, release) \
	static void start_##name(struct node *node)          \
	{                                                    \
		OWNER_##owner(node)->name = start(node);     \
	}                                                    \
	static void stop_##name(struct node *node)           \
	{                                                    \
		stop(OWNER_##owner(node)->name);             \
	}                                                    \
	static bool is_busy_##name(const struct node *node)  \
	{                                                    \
		return is_busy(OWNER_##owner(node)->name);   \
	}                                                    \
	static void release_##name(struct node *node)        \
	{                                                    \
		release(&OWNER_##owner(node)->name);         \
	}

#define FUNCTIONS(name) \
	start_##name, stop_##name, is_busy_##name, release_##name
#define BASIC_ROW(owner, name, ...) { true, FUNCTIONS(name) },
#define ROW(owner, name, ...) { false, FUNCTIONS(name) },

SERVICES(ADAPTERS, ADAPTERS)

static const struct service services[] = { SERVICES(BASIC_ROW, ROW) };

static bool runs(const struct node *node, const struct service *service)
{
	return daemon_of(node)->has_services &&
	       (service->is_basic || !node->awaits_upgrade);
}

static void review_logins(void *arg, const struct node_event *event)
{
	client_logins_review(arg, event->directory.events,
			     event->directory.count);
}

static void admit_clients(struct node *node)
{
	atomic_store(&node->server->mail->channels_closed, false);
	node_subscribe(&node->events, NODE_EVENT_DIRECTORY_APPLIED,
		       review_logins, node);
}

void services_start(struct node *node)
{
	daemon_of(node)->has_services = true;
	for (size_t i = 0; i < ARRAY_LEN(services); i++)
		if (runs(node, &services[i]))
			services[i].start(node);
	if (node->awaits_upgrade)
		atomic_store(&node->server->mail->channels_closed, true);
	else
		admit_clients(node);
	node_run_replicas(node);
}

void services_start_rest(struct node *node)
{
	MUST(node->awaits_upgrade);
	for (size_t i = 0; i < ARRAY_LEN(services); i++)
		if (!services[i].is_basic)
			services[i].start(node);
	node->awaits_upgrade = false;
	upkeep_allow_formats(node->upkeep);
	admit_clients(node);
	/* The new services have missed these. */
	node_peers_wake(node);
	node_run_intents(node);
	node_announce(&node->events, NODE_EVENT_MIGRATIONS_CHANGED);
}

void services_stop(struct node *node)
{
	for (size_t i = 0; i < ARRAY_LEN(services); i++)
		if (runs(node, &services[i]))
			services[i].stop(node);
}

bool services_are_busy(const struct node *node)
{
	for (size_t i = 0; i < ARRAY_LEN(services); i++)
		if (runs(node, &services[i]) && services[i].is_busy(node))
			return true;
	return false;
}

void services_free(struct node *node)
{
	for (size_t i = ARRAY_LEN(services); i > 0; i--)
		if (runs(node, &services[i - 1]))
			services[i - 1].release(node);
	daemon_of(node)->has_services = false;
}
