/*
 * The table of troubles and their remedies, with the checks that only ask
 * another part of the node.
 */
#include "server/admin/health/trouble_checks.h"

#include <inttypes.h>

#include "base/text/units.h"
#include "io/process.h"
#include "node/jobs/witness.h"
#include "server/admin/health/admin_clock.h"
#include "server/admin/health/crash_checks.h"
#include "server/admin/health/late_watch.h"
#include "server/admin/health/outside.h"
#include "server/admin/health/stalls.h"
#include "server/admin/health/storage_checks.h"
#include "server/admin/sources/follower.h"
#include "server/admin/sources/standings.h"
#include "server/admin/offsite/offsite.h"
#include "server/certificate/holder.h"
#include "server/certificate/orderer.h"
#include "server/core/conn/capacity.h"
#include "node/control/topology.h"
#include "node/core/node.h"
#include "server/admin/objects/bucket_watch.h"
#include "server/core/conn/server.h"
#include "server/protocols/dav/schedule/scheduler.h"
#include "server/mail/events/event_sender.h"
#include "server/protocols/lmtp/lmtp_service.h"
#include "server/core/settings/settings_watch.h"
#include "server/mail/sieve/sender.h"
#include "server/mail/sieve/sieve_service.h"

/* ---- clients ---- */

static void check_listeners(const struct node *node,
			    const struct trouble_facts *facts, struct buf *out)
{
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

static void check_descriptors(const struct node *node,
			      const struct trouble_facts *facts unused_arg,
			      struct buf *out)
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

static void check_connections(const struct node *node,
			      const struct trouble_facts *facts unused_arg,
			      struct buf *out)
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

/* ---- other nodes ---- */

static void check_links(const struct node *node,
			const struct trouble_facts *facts unused_arg,
			struct buf *out)
{
	topology_describe_missing(node->topology, out);
}

static void check_settings(const struct node *node,
			   const struct trouble_facts *facts unused_arg,
			   struct buf *out)
{
	settings_watch_describe(node->server->settings_watch, out);
}

static void check_witness(const struct node *node,
			  const struct trouble_facts *facts, struct buf *out)
{
	struct witness_status status =
		witness_get_status(node->witness, facts->disk_free.bodies);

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

static void check_events(const struct node *node,
			 const struct trouble_facts *facts unused_arg,
			 struct buf *out)
{
	event_sender_describe_trouble(node->server->event_sender, out);
}

static void check_scheduling(const struct node *node,
			     const struct trouble_facts *facts unused_arg,
			     struct buf *out)
{
	scheduler_describe_trouble(node->server->scheduler, out);
}

/* ---- Sieve ---- */

static void check_relay(const struct node *node,
			const struct trouble_facts *facts, struct buf *out)
{
	sender_describe_trouble(node->server->sender, out);
	if (out->len == 0)
		outside_check_relay(node, facts, out);
}

static void check_site_scripts(const struct node *node,
			       const struct trouble_facts *facts unused_arg,
			       struct buf *out)
{
	if (sieve_site_waits(node))
		buf_add_str(out, "sieve.before and sieve.after do not run, "
				 "because some nodes run an older release");
}

static void check_deleted_mail(const struct node *node,
			       const struct trouble_facts *facts unused_arg,
			       struct buf *out)
{
	lmtp_service_describe_deferral(node, out);
}

static void check_certificate(const struct node *node,
			      const struct trouble_facts *facts unused_arg,
			      struct buf *out)
{
	certificate_describe_lack(node->server->certificate, out);
}

static void check_acme(const struct node *node,
		       const struct trouble_facts *facts unused_arg,
		       struct buf *out)
{
	acme_describe_trouble(node->server->acme, out);
}

static void check_offsite(const struct node *node,
			  const struct trouble_facts *facts unused_arg,
			  struct buf *out)
{
	offsite_describe_trouble(node->server->offsite, out);
}

static void check_standby(const struct node *node,
			  const struct trouble_facts *facts unused_arg,
			  struct buf *out)
{
	offsite_describe_standby(node->server->offsite, out);
}

const struct trouble_check trouble_checks[] = {
	{ "listeners", check_listeners,
	  "free the address or correct the listen settings, then restart "
	  "murderd" },
	{ "fatal_entry", check_fatal_entry,
	  "report the bug, with the file `crashes`; if the group stays without "
	  "a leader, run `murderctl log skip GROUP INDEX` on that node; see "
	  "\"A log entry crashes murderd\" in the operations guide" },
	{ "disk_full", check_disk_full,
	  "free disk space or enlarge the disk, expunge mail, or purge deleted "
	  "mailboxes (`murderctl mailbox deleted`, `murderctl mailbox "
	  "purge`)" },
	{ "map_full", check_map_full,
	  "raise store.map_size and restart murderd, expunge mail, or purge "
	  "deleted mailboxes (`murderctl mailbox purge`)" },
	{ "disk_stalled", check_disk_stalled,
	  "check the disk and the kernel log; `murderctl node drain` moves the "
	  "node's replicas away" },
	{ "disk_errors", check_disk_errors,
	  "check the disk, the folder's permissions, and the logs of murderd "
	  "and the kernel; `murderctl node drain` moves the node's replicas "
	  "away" },
	{ "disk_slow", check_disk_slow,
	  "check the disk, its other users and the kernel log; the node takes "
	  "its work back when the disk is fast again; `murderctl node drain` "
	  "moves its replicas away" },
	{ "body_index", check_body_index,
	  "check the disk; the index is being rebuilt from the message files; "
	  "if the log says that this failed, restart murderd" },
	{ "bodies_damaged", check_bodies,
	  "check the disk; the node fetches them from other replicas. On that "
	  "node, `murderctl verify` names the messages, `murderctl repair "
	  "--from BACKUP` restores those that no replica has, and `murderctl "
	  "recover bodies --yes` gives them up" },
	{ "log_damaged", check_log_damaged,
	  "start all other nodes, and check the disk; if they are lost for "
	  "good, run `murderctl recover`" },
	{ "reverted", check_reverted,
	  "start all other nodes; if they are lost for good, run "
	  "`murderctl recover`" },
	{ "log_lost", check_log_lost,
	  "check the disk, and look in the MTA's log for the last deliveries "
	  "before this start; restarting murderd clears this report" },
	{ "parked", check_parked,
	  "a mail group is rebuilt from its other replicas; for the directory, "
	  "`murderctl node remove` the node, move its data directory aside and "
	  "join it again; without other replicas, restore a backup, and get "
	  "newer mail with `murderctl salvage`" },
	{ "diverged", check_diverged,
	  "on that node, stop murderd, run `murderctl salvage --quarantine "
	  "DATA DIR`, start murderd, and `murderctl import` the mail; deleting "
	  "the replicas in quarantine/ then ends this report; see \"A node was "
	  "reverted\" in the operations guide" },
	{ "files_lost", check_files,
	  "check the disk; without other replicas, run `murderctl backup` now, "
	  "before murderd stops; see \"A running node has lost files\" in the "
	  "operations guide" },
	{ "state_damaged", check_state_damaged,
	  "check the disk; the file is rebuilt as soon as another replica is "
	  "reachable; without other replicas, restore a backup, and get newer "
	  "mail with `murderctl salvage`" },
	{ "tables_missing", check_stranded,
	  "start the nodes that are down; if they are lost for good, run "
	  "`murderctl recover` on the node with the newest tables; see \"No "
	  "node has current tables\" in the operations guide" },
	{ "writes_held", check_writes_held,
	  "start any node that is down, or wait for the copy, whose speed "
	  "store.import_rate limits" },
	{ "slots", check_slots,
	  "disconnect clients with stalled uploads, and check that the group "
	  "has a leader; if the load is real, add nodes or mail groups" },
	{ "descriptors", check_descriptors,
	  "raise the limit of open files with LimitNOFILE or `ulimit -Hn` and "
	  "restart murderd, or at once with `prlimit --nofile`; check "
	  "fs.file-max too" },
	{ "connections", check_connections,
	  "raise limits.connections and reload, or send clients to other "
	  "nodes" },
	{ "links", check_links,
	  "check the network, its MTU and the firewall between the nodes, and "
	  "cluster_address and listen.cluster on both; restart a node after "
	  "you "
	  "correct its settings" },
	{ "witness_filling", check_witness,
	  "start or replace the missing full node, or let it catch up; new "
	  "mail is deferred while it is away and the witness is full" },
	{ "checks_stalled", check_measurement,
	  "check the disk, the kernel log and the load; restart murderd if it "
	  "stays" },
	{ "clock_skew", check_clock_skew,
	  "set the clock, and check its synchronisation (`timedatectl`)" },
	{ "clock_jump", check_clock_jump,
	  "if the clock is wrong, set it; if it is right, run `murderctl clock "
	  "accept` on that node" },
	{ "settings_differ", check_settings,
	  "compare `murderctl config show` on the nodes, correct the files and "
	  "reload; until then a setting destroys or bounces mail only as far "
	  "as a majority supports it, and a node that is down counts with its "
	  "last settings; list an intended difference in local_settings on all "
	  "nodes" },
	{ "objects_keys", check_objects_keys,
	  "give this node the same setting `objects` and the same key file as "
	  "the others; see `murderctl objects status`" },
	{ "objects_store", check_objects_store,
	  "check the store, objects.url and the credentials; new mail does not "
	  "depend on the store" },
	{ "objects_lost", check_objects_lost,
	  "check objects.url; `murderctl objects verify` lists the messages, "
	  "and `murderctl repair --from BACKUP` restores them" },
	{ "objects_stalled", check_objects_uploads,
	  "see `murderctl objects status`; `murderctl objects flush` tries "
	  "again at once; the mail stays on local disks meanwhile" },
	{ "smtp_relay", check_relay,
	  "start the relay, or correct the smtp settings and reload; "
	  "`murderctl queue list` shows the messages" },
	{ "events", check_events,
	  "start the receiver, or correct the settings on all nodes and "
	  "reload; "
	  "see `murderctl events list`; `murderctl events drop` deletes the "
	  "queue of a removed receiver" },
	{ "scheduling", check_scheduling,
	  "bring back the attendees' mail groups, or let the outgoing queue "
	  "drain; delivery then goes on by itself" },
	{ "account_held", standings_check_held,
	  "see `murderctl user list --held`; for the same person run "
	  "`murderctl user rename OLD NEW`, or `user set --reset-identity` if "
	  "the name is the same; for another person run `user add NEW "
	  "--external`, or `user rename NAME NAME.old`" },
	{ "accounts_unreconciled", follower_check_pass,
	  "check the account source, and run `murderctl source reconcile` on "
	  "that node; no account is retired meanwhile" },
	{ "ldap", outside_check_ldap,
	  "start the server, or correct the ldap settings and reload" },
	{ "sql", outside_check_sql,
	  "start the database, or correct the sql settings and reload" },
	{ "passwd_file", outside_check_passwd_file,
	  "put the file on this node, readable for murderd's user" },
	{ "http_lookup", outside_check_http_lookup,
	  "start the server, or correct the http_lookup settings and reload" },
	{ "pam", outside_check_pam,
	  "check the service's file in /etc/pam.d, and the system log" },
	{ "oauth_keys", outside_check_oauth,
	  "check the provider, or correct the oauth settings and reload" },
	{ "kerberos", outside_check_kerberos,
	  "correct the file, or the kerberos settings and reload" },
	{ "backend", outside_check_backends,
	  "start the backend, or correct it with `murderctl backend set`; "
	  "`murderctl backend check` has details" },
	{ "mupdate_master", outside_check_master,
	  "start the master, or correct the master settings" },
	{ "change_stalled", stalls_check_membership,
	  "check the disks, links and logs of the nodes involved; add a node "
	  "if none can take the replicas; `murderctl node remove` a node that "
	  "is lost" },
	{ "catch_up_stalled", stalls_check_catch_up,
	  "check the disk, the links and the log of the replica's node, and "
	  "store.import_rate" },
	{ "user_move_stalled", stalls_check_user_move,
	  "check that both groups have a leader and space; to cancel, "
	  "`murderctl user move` the user to the old group" },
	{ "migration_stalled", stalls_check_migration,
	  "check the old server and repeat the `murderctl migrate` or `import` "
	  "command, or run `murderctl migrate abort`" },
	{ "late_mail", late_watch_check,
	  "run `murderctl migrate late --all`, and stop what delivers to the "
	  "old server" },
	{ "late_mail_unchecked", late_watch_check_searches,
	  "check the old server with `murderctl backend check`; if it is no "
	  "longer in use, run `murderctl backend remove`" },
	{ "cleanup_stalled", stalls_check_cleanup,
	  "check that the groups have a leader and space; the work then "
	  "resumes by itself" },
	{ "map_filling", check_map_filling,
	  "raise store.map_size and restart murderd, or move users with "
	  "`murderctl user move`; until then such a mail group takes no new "
	  "users, unless no other group can" },
	{ "certificate_missing", check_certificate,
	  "start a node that has it (`murderctl certificate show`), or run "
	  "`murderctl certificate install` again" },
	{ "acme", check_acme,
	  "check tls.acme on all masters, and that port 80 of each name leads "
	  "to listen.acme; `murderctl certificate renew` tries again at once" },
	{ "backup_late", check_offsite,
	  "remove the cause; the backups then go on by themselves" },
	{ "backup_standby", check_standby,
	  "check this node's backup.credentials_file and backup.key_file, and "
	  "that it reaches the store" },
	{ "sieve_waits", check_site_scripts, "upgrade all nodes" },
	{ "deleted_mail", check_deleted_mail,
	  "raise the quota, or destroy the folders with `murderctl mailbox "
	  "purge`; this report ends when that node delivers to the recipient, "
	  "or after two hours" },
	{ "sandbox", check_sandbox,
	  "let murderd start itself again and use seccomp; check its limits on "
	  "processes, descriptors and memory, and the C library's charset "
	  "modules" },
	{ "job_failed", check_jobs,
	  "report the bug, with the events job_failed and sandbox_output of "
	  "that node's log; download and expunge a stored message to make its "
	  "folder searchable" },
	{ "set_aside", check_set_aside,
	  "report the bug; another release tries again, as does a restart "
	  "without the file `crashes`" },
	{ "crashed", check_crashed,
	  "report the bug, with the file `crashes` of that node's data "
	  "directory; this report ends an hour after the last crash" },
};

const size_t trouble_check_count = ARRAY_LEN(trouble_checks);
