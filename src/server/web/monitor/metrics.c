/*
 * The metrics of a node. Those about clients come from the meters of the
 * session loops. The others come from the result of `status`, so the two always
 * agree.
 *
 * A label's value is a word of the program, a member or a group, and never
 * anything that a client has sent.
 */
#include "server/web/monitor/metrics.h"

#include <string.h>

#include "cluster/directory/directory.h"
#include "cluster/plan/trouble.h"
#include "io/crash/crashes.h"
#include "io/process.h"
#include "io/sandbox/failures.h"
#include "io/usage.h"
#include "dav/session.h"
#include "jmap/methods.h"
#include "node/core/node.h"
#include "server/objects/bucket_watch.h"
#include "server/objects/mover.h"
#include "server/core/conn/capacity.h"
#include "server/core/conn/meters.h"
#include "server/protocols/dav/schedule/scheduler.h"
#include "server/mail/events/event_sender.h"
#include "server/web/monitor/access.h"
#include "server/web/monitor/exposition.h"
#include "server/web/monitor/observer.h"
#include "server/web/monitor/readiness.h"
#include "server/web/monitor/status_json.h"
#include "server/mail/sieve/sender.h"
#include "server/mail/sieve/sieve_service.h"

/* ---- clients ---- */

/* A sample for each of `count` values of one label. */
static void add_each(struct exposition *text, const char *key,
		     const char *const *labels, const uint64_t *values,
		     size_t count)
{
	for (size_t i = 0; i < count; i++) {
		exposition_label(text, key, labels[i]);
		exposition_number(text, values[i]);
	}
}

static void add_connections(struct exposition *text,
			    const struct meters_totals *meters)
{
	static const char *const results[METERS_LOGINS] = { "ok", "failed",
							    "refused" };
	const char *protocols[METERS_PROTOCOLS];

	for (enum meters_protocol i = METERS_IMAP; i < METERS_PROTOCOLS; i++)
		protocols[i] = meters_protocol_name(i);
	exposition_family(text, "murder_connections", "gauge",
			  "Open client connections.");
	add_each(text, "protocol", protocols, meters->open, METERS_PROTOCOLS);
	exposition_family(text, "murder_connections_accepted_total", "counter",
			  "Client connections that were accepted.");
	add_each(text, "protocol", protocols, meters->accepted,
		 METERS_PROTOCOLS);
	exposition_family(text, "murder_logins_total", "counter",
			  "Login attempts.");
	add_each(text, "result", results, meters->logins, METERS_LOGINS);
}

static void add_commands(struct exposition *text,
			 const struct meters_totals *meters)
{
	static const char *const results[METERS_RESULTS] = { "ok", "no",
							     "bad" };

	exposition_family(text, "murder_pop3_commands_total", "counter",
			  "POP3 commands that were answered.");
	add_each(text, "result", results, meters->replies[METERS_POP3], 2);
	exposition_family(text, "murder_managesieve_commands_total", "counter",
			  "ManageSieve commands that were answered.");
	add_each(text, "result", results, meters->replies[METERS_SIEVE], 2);
	exposition_family(text, "murder_imap_commands_total", "counter",
			  "IMAP commands that were answered.");
	for (unsigned i = 0; i < METERS_COMMANDS; i++) {
		for (unsigned result = 0; result < METERS_RESULTS; result++) {
			exposition_label(text, "command",
					 imap_kind_name((enum imap_kind)i));
			exposition_label(text, "result", results[result]);
			exposition_number(text, meters->commands[i][result]);
		}
	}
	exposition_family(text, "murder_imap_command_duration_seconds",
			  "histogram",
			  "Time from a whole IMAP command to its tagged "
			  "response.");
	for (unsigned i = 0; i < METERS_COMMANDS; i++) {
		if (histogram_count(&meters->command_time[i]) == 0)
			continue;
		exposition_label(text, "command",
				 imap_kind_name((enum imap_kind)i));
		exposition_histogram(text, &meters->command_time[i]);
	}
}

static void add_dav(struct exposition *text, const struct meters_totals *meters)
{
	static const char *const results[METERS_DAV_RESULTS] = {
		"ok", "refused", "failed", "unknown"
	};

	exposition_family(text, "murder_dav_requests_total", "counter",
			  "CalDAV and CardDAV requests.");
	for (enum dav_method i = 0; i < DAV_METHODS; i++) {
		for (unsigned result = 0; result < METERS_DAV_RESULTS;
		     result++) {
			exposition_label(text, "method", dav_method_name(i));
			exposition_label(text, "result", results[result]);
			exposition_number(text,
					  meters->dav_requests[i][result]);
		}
	}
	exposition_family(
		text, "murder_dav_request_duration_seconds", "histogram",
		"Time from the head of a DAV request to the end of its "
		"response.");
	for (enum dav_method i = 0; i < DAV_METHODS; i++) {
		if (histogram_count(&meters->dav_time[i]) == 0)
			continue;
		exposition_label(text, "method", dav_method_name(i));
		exposition_histogram(text, &meters->dav_time[i]);
	}
}

/* A method that was never called has no series. */
static void add_jmap(struct exposition *text,
		     const struct meters_totals *meters)
{
	static const char *const results[METERS_DAV_RESULTS] = {
		"ok", "refused", "failed", "unknown"
	};

	exposition_family(text, "murder_jmap_requests_total", "counter",
			  "HTTP requests of JMAP.");
	for (unsigned result = 0; result < METERS_DAV_RESULTS; result++) {
		exposition_label(text, "result", results[result]);
		exposition_number(text, meters->jmap_requests[result]);
	}
	exposition_family(text, "murder_jmap_calls_total", "counter",
			  "JMAP method calls.");
	for (unsigned i = 0; i < 2 * JMAP_METHODS; i++) {
		if (histogram_count(&meters->jmap_time[i / 2]) == 0)
			continue;
		exposition_label(text, "method",
				 jmap_method_name((enum jmap_method)(i / 2)));
		exposition_label(text, "result", i % 2 ? "error" : "ok");
		exposition_number(text, meters->jmap_calls[i / 2][i % 2]);
	}
	exposition_family(text, "murder_jmap_call_duration_seconds",
			  "histogram", "Time of a JMAP method call.");
	for (enum jmap_method i = 0; i < JMAP_METHODS; i++) {
		if (histogram_count(&meters->jmap_time[i]) == 0)
			continue;
		exposition_label(text, "method", jmap_method_name(i));
		exposition_histogram(text, &meters->jmap_time[i]);
	}
}

static void add_deliveries(struct exposition *text,
			   const struct meters_totals *meters)
{
	static const char *const results[METERS_DELIVERIES] = {
		"delivered", "deferred", "rejected", "unknown"
	};

	exposition_family(text, "murder_lmtp_deliveries_total", "counter",
			  "LMTP recipients by the outcome of their delivery.");
	add_each(text, "result", results, meters->deliveries,
		 METERS_DELIVERIES);
	exposition_family(text, "murder_lmtp_delivery_duration_seconds",
			  "histogram",
			  "Time from the end of a message to its replies.");
	exposition_histogram(text, &meters->delivery_time);
}

static void add_sieve(struct exposition *text, const struct node *node)
{
	const struct sieve_service *sieve = sieve_service_of(node);
	const struct sieve_site *site = sieve->site;

	exposition_family(text, "murder_sieve_actions_total", "counter",
			  "Actions and errors of Sieve scripts.");
	for (enum sieve_count i = 0; i < SIEVE_COUNTS; i++) {
		exposition_label(text, "action", sieve_count_name(i));
		exposition_number(text, atomic_load(&sieve->counts[i]));
	}
	exposition_family(text, "murder_sieve_site_info", "gauge",
			  "The digest of the site's Sieve scripts.");
	exposition_label(text, "digest", site->digest);
	exposition_number(text, 1);
	exposition_family(text, "murder_outgoing_attempts_total", "counter",
			  "Outgoing messages by the result of an attempt.");
	for (enum sender_count i = 0; i < SENDER_COUNTS; i++) {
		exposition_label(text, "result", sender_count_name(i));
		exposition_number(text, sender_count(node->server->sender, i));
	}
}

static void add_event_queues(struct exposition *text, const struct node *node)
{
	struct event_counts counts =
		event_sender_counts(node->server->event_sender);

	exposition_family(text, "murder_events_sent_total", "counter",
			  "Events that their receiver has taken.");
	exposition_number(text, counts.sent);
	exposition_family(text, "murder_events_queued", "gauge",
			  "Events that wait in the groups this node leads.");
	exposition_number(text, counts.queued);
	exposition_family(text, "murder_events_dropped", "gauge",
			  "Events dropped in the groups this node leads.");
	exposition_number(text, counts.dropped);
}

static void add_scheduling(struct exposition *text, const struct node *node)
{
	struct scheduler_counts counts =
		scheduler_counts(node->server->scheduler);

	exposition_family(text, "murder_scheduling_messages_total", "counter",
			  "Invitations, replies and cancellations by result.");
	exposition_label(text, "result", "delivered");
	exposition_number(text, counts.delivered);
	exposition_label(text, "result", "failed");
	exposition_number(text, counts.failed);
	exposition_family(text, "murder_scheduling_queued", "gauge",
			  "Calendar changes that wait for delivery in the "
			  "groups this node leads.");
	exposition_number(text, counts.queued);
}

/* ---- the cluster ---- */

static void add_health(struct exposition *text, const json_t *status)
{
	static const char *const states[] = { "well", "changing", "trouble",
					      "stopped" };
	const json_t *health = json_object_get(status, "health");
	const json_t *member;

	exposition_family(text, "murder_cluster_state", "gauge",
			  "1 for the cluster's state as this node sees it.");
	for (size_t i = 0; i < ARRAY_LEN(states); i++) {
		exposition_label(text, "state", states[i]);
		exposition_number(text, strcmp(field_string(health, "state"),
					       states[i]) == 0);
	}
	exposition_gauge(text, "murder_cluster_may_fail_nodes",
			 "Nodes that can fail now without an outage.",
			 field_number(health, "may_fail"));
	exposition_gauge(text, "murder_cluster_feature_level",
			 "The feature level of the cluster.",
			 field_number(status, "feature_level"));
	exposition_gauge(text, "murder_cluster_upgrade_held",
			 "1 while the feature level is held.",
			 field_flag(status, "upgrade_held"));
	exposition_family(text, "murder_member_up", "gauge",
			  "1 if this node hears from the member.");
	for (size_t i = 0; (member = status_item(status, "members", i)); i++) {
		exposition_label(text, "member", field_string(member, "name"));
		exposition_number(text, field_flag(member, "reachable"));
	}
}

static void add_placement(struct exposition *text, const json_t *status)
{
	const json_t *health = json_object_get(status, "health");
	const json_t *placement = json_object_get(status, "placement");
	const json_t *zone;

	exposition_family(text, "murder_zone_may_fail", "gauge",
			  "1 if the zone can fail now without an outage.");
	for (size_t i = 0; (zone = status_item(health, "zones", i)); i++) {
		exposition_label(text, "zone", field_string(zone, "zone"));
		exposition_number(text, field_flag(zone, "may_fail"));
	}
	exposition_gauge(text, "murder_placement_pending_moves",
			 "Moves of replicas that are planned or under way.",
			 field_number(placement, "moves"));
	exposition_gauge(text, "murder_placement_pending_bytes",
			 "The size of those replicas.",
			 field_number(placement, "bytes"));
}

static bool has_trouble(const json_t *status, const char *kind)
{
	const json_t *one;

	for (size_t i = 0; (one = status_item(status, "troubles", i)); i++)
		if (field_number(one, "node") == field_number(status, "node") &&
		    strcmp(field_string(one, "kind"), kind) == 0)
			return true;
	return false;
}

static void add_troubles(struct exposition *text, const json_t *status)
{
	exposition_family(text, "murder_trouble", "gauge",
			  "1 if this node has the trouble.");
	for (size_t i = 0; i < trouble_kind_count; i++) {
		exposition_label(text, "kind", trouble_kinds[i].name);
		exposition_number(text,
				  has_trouble(status, trouble_kinds[i].name));
	}
	exposition_family(text, "murder_trouble_alert", "gauge",
			  "1 for each trouble of this node, with its alert.");
	for (size_t i = 0; i < trouble_kind_count; i++) {
		if (!has_trouble(status, trouble_kinds[i].name))
			continue;
		exposition_label(text, "kind", trouble_kinds[i].name);
		exposition_label(text, "alert", trouble_kinds[i].alert);
		exposition_number(text, 1);
	}
}

static void add_checks(struct exposition *text, const json_t *status)
{
	uint64_t self = field_number(status, "node");
	const json_t *one;

	exposition_family(text, "murder_check_state", "gauge",
			  "Of monitor.checks: 0 OK, 1 WARNING, 2 CRITICAL.");
	FIELD_EACH (json_object_get(status, "checks"), one) {
		if (field_number(one, "node") != self)
			continue;
		exposition_label(text, "check", field_string(one, "check"));
		exposition_number(text,
				  field_is(one, "state", "critical")
					  ? 2
					  : !field_is(one, "state", "ok"));
	}
	exposition_family(text, "murder_check_value", "gauge",
			  "A number that a check has reported.");
	FIELD_EACH (json_object_get(status, "checks"), one) {
		json_t *values = json_object_get(one, "values");

		if (field_number(one, "node") != self)
			continue;
		FIELD_EACH_KEY (values, it) {
			exposition_label(text, "check",
					 field_string(one, "check"));
			exposition_label(text, "key", json_object_iter_key(it));
			exposition_real(
				text,
				json_number_value(json_object_iter_value(it)));
		}
	}
}

/* ---- replicas ---- */

struct replica_metric {
	const char *name;
	const char *type;
	const char *key; /* of a number or a boolean */
	const char *help;
};

static void add_replica_sample(struct exposition *text, const json_t *group,
			       const json_t *value)
{
	if (!value)
		return;
	exposition_label_number(text, "group", field_number(group, "group"));
	exposition_number(text, json_is_true(value)
					? 1
					: (uint64_t)json_integer_value(value));
}

/* What the replicas on this node know of themselves. */
static void add_replicas(struct exposition *text, const json_t *status)
{
	static const struct replica_metric metrics[] = {
		{ "murder_raft_leader", "gauge", "leader",
		  "1 if this node leads the group." },
		{ "murder_raft_elections_total", "counter", "term",
		  "Elections in the group: its Raft term." },
		{ "murder_raft_applied_entries_total", "counter",
		  "applied_index",
		  "Log entries that the replica has applied." },
		{ "murder_replica_parked", "gauge", "parked",
		  "1 if the replica is out of service." },
		{ "murder_replica_damaged_rows_total", "counter", "damaged",
		  "Reads that found a damaged row." },
		{ "murder_replica_map_used_bytes", "gauge", "map_used",
		  "The size of the replica's database." },
		{ "murder_outgoing_queue_messages", "gauge", "outgoing",
		  "Messages of the group that wait for the SMTP relay." },
	};
	const json_t *group;

	for (size_t m = 0; m < ARRAY_LEN(metrics); m++) {
		exposition_family(text, metrics[m].name, metrics[m].type,
				  metrics[m].help);
		for (size_t i = 0; (group = status_item(status, "groups", i));
		     i++)
			add_replica_sample(
				text, group,
				json_object_get(group, metrics[m].key));
	}
}

static const json_t *own_replica(const json_t *status, const json_t *group)
{
	const json_t *one;

	for (size_t i = 0; (one = status_item(group, "replicas", i)); i++)
		if (field_number(one, "node") == field_number(status, "node"))
			return one;
	return NULL;
}

/* How they compare with their leaders. */
static void add_lag(struct exposition *text, const json_t *status)
{
	static const struct replica_metric metrics[] = {
		{ "murder_raft_lag_entries", "gauge", "lag",
		  "Entries of the leader's log that the replica has not "
		  "applied." },
		{ "murder_replica_missing_bodies", "gauge", "missing_bodies",
		  "Message bodies that the replica has yet to fetch." },
	};
	const json_t *group;

	for (size_t m = 0; m < ARRAY_LEN(metrics); m++) {
		exposition_family(text, metrics[m].name, metrics[m].type,
				  metrics[m].help);
		for (size_t i = 0;
		     (group = status_item(status, "cluster_groups", i)); i++)
			add_replica_sample(
				text, group,
				json_object_get(own_replica(status, group),
						metrics[m].key));
	}
}

/* ---- this node ---- */

static void add_storage(struct exposition *text, const json_t *status,
			const struct settings *settings)
{
	const json_t *bodies = json_object_get(status, "bodies");
	const json_t *disk = json_object_get(status, "disk");
	const json_t *witness = json_object_get(status, "witness");

	exposition_family(text, "murder_witness_disk_lasts_seconds", "gauge",
			  "Time until this witness is full, while it cannot "
			  "release mail.");
	if (json_object_get(witness, "disk_lasts_s"))
		exposition_number(text, field_number(witness, "disk_lasts_s"));
	if (disk) {
		exposition_gauge(text, "murder_disk_free_bytes",
				 "Free space on the fullest volume.",
				 field_number(disk, "free"));
		exposition_gauge(text, "murder_disk_reserved_bytes",
				 "Free space below which new mail is refused.",
				 field_number(disk, "reserved"));
		exposition_family(text, "murder_disk_latency_seconds", "gauge",
				  "The latest probe of the disk, or the oldest "
				  "unfinished read.");
		exposition_seconds(text,
				   field_number(disk, "latency_ms") * 1000);
		exposition_gauge(
			text, "murder_disk_sick",
			"1 while other nodes take over from this slow disk.",
			field_flag(disk, "sick"));
	}
	exposition_gauge(text, "murder_replica_map_limit_bytes",
			 "The size of a database at which additions are "
			 "refused.",
			 settings->map_size / 100 * settings->fill_limit);
	exposition_gauge(text, "murder_bodies", "Message bodies on this node.",
			 field_number(bodies, "bodies"));
	exposition_gauge(text, "murder_bodies_bytes",
			 "The stored size of the message bodies on this node.",
			 field_number(bodies, "octets"));
	exposition_gauge(text, "murder_bodies_raw_bytes",
			 "The size of these bodies before compression.",
			 field_number(bodies, "raw_bytes"));
	exposition_gauge(text, "murder_bodies_unconverted_bytes",
			 "The size of the bodies that are stored in an "
			 "older format.",
			 field_number(bodies, "unconverted_bytes"));
	exposition_family(text, "murder_bodies_damaged_total", "counter",
			  "Reads that found a damaged body.");
	exposition_number(text, field_number(bodies, "damaged"));
}

static void add_search_index(struct exposition *text, const json_t *status)
{
	static const char *const states[] = { "off", "updating", "current",
					      "no_space", "failing" };
	static const struct replica_metric metrics[] = {
		{ "murder_search_index_bytes", "gauge", "bytes",
		  "The size of this node's search index." },
		{ "murder_search_index_messages", "gauge", "messages",
		  "Messages in this node's search index." },
		{ "murder_search_index_searches_total", "counter", "searches",
		  "Searches of a mailbox that used the index." },
		{ "murder_search_index_ruled_out_total", "counter", "ruled_out",
		  "Messages that searches did not have to read." },
		{ "murder_search_index_discarded_total", "counter", "discarded",
		  "Files of the index that were damaged or stale." },
	};
	const json_t *index = json_object_get(status, "search_index");

	exposition_family(text, "murder_search_index_state", "gauge",
			  "1 for the state of this node's search index.");
	for (size_t i = 0; i < ARRAY_LEN(states); i++) {
		exposition_label(text, "state", states[i]);
		exposition_number(text, strcmp(field_string(index, "state"),
					       states[i]) == 0);
	}
	for (size_t i = 0; i < ARRAY_LEN(metrics); i++) {
		exposition_family(text, metrics[i].name, metrics[i].type,
				  metrics[i].help);
		exposition_number(text, field_number(index, metrics[i].key));
	}
}

static void add_counter(struct exposition *text, const char *name,
			const char *help, uint64_t value)
{
	exposition_family(text, name, "counter", help);
	exposition_number(text, value);
}

static void add_objects(struct exposition *text, const struct node *node)
{
	static const struct objects_counters none;
	const struct objects_counters *reads =
		node->objects ? &node->objects->counters : &none;
	const struct bucket_report jobs = mover_totals(node);

	exposition_family(text, "murder_objects_live_bytes", "gauge",
			  "Mail of this node's groups that is in the bucket.");
	exposition_number(text, bucket_view(node)->usage.bytes);
	add_counter(text, "murder_objects_reads_total",
		    "Requests to the bucket for old mail.", reads->requests);
	add_counter(text, "murder_objects_read_failures_total",
		    "Such requests that failed.", reads->failures);
	add_counter(text, "murder_objects_read_bytes_total",
		    "Bytes that such requests returned.", reads->bytes);
	add_counter(text, "murder_objects_written_bytes_total",
		    "Bytes of the objects that this node has written.",
		    jobs.bytes);
	add_counter(text, "murder_objects_deleted_total",
		    "Unused objects that this node has deleted.", jobs.deleted);
}

static void add_backup(struct exposition *text, const json_t *status)
{
	const json_t *offsite = json_object_get(status, "offsite");

	exposition_gauge(text, "murder_backup_last_success_timestamp_seconds",
			 "When the last complete backup began, in Unix time; 0 "
			 "if there was none.",
			 field_number(status, "last_backup_ms") / 1000);
	if (!offsite)
		return;
	exposition_gauge(text, "murder_offsite_backup_late",
			 "1 if the continuous backup is late.",
			 json_is_true(json_object_get(offsite, "late")));
	if (json_object_get(offsite, "last_ms"))
		exposition_gauge(text, "murder_offsite_backup_at_risk_seconds",
				 "The age of the last complete off-site "
				 "snapshot: what a lost site would lose.",
				 field_number(offsite, "at_risk_ms") / 1000);
}

static void add_clock(struct exposition *text, const json_t *status)
{
	const json_t *clock = json_object_get(status, "clock");
	json_int_t skew_ms =
		json_integer_value(json_object_get(clock, "skew_ms"));

	exposition_family(
		text, "murder_clock_skew_seconds", "gauge",
		"How far this node's clock is from the cluster's time.");
	exposition_seconds(text,
			   (uint64_t)(skew_ms < 0 ? -skew_ms : skew_ms) * 1000);
}

static void add_memory(struct exposition *text, const struct node *node)
{
	struct memory_stats stats =
		memory_shares_stats(capacity_of(node)->memory);

	exposition_gauge(text, "murder_client_memory_bytes",
			 "Memory of clients' commands and unsent responses.",
			 stats.used);
	exposition_gauge(
		text, "murder_client_memory_limit_bytes",
		"The budget for that memory, from limits.memory; 0: none.",
		stats.budget == UINT64_MAX ? 0 : stats.budget);
	exposition_family(
		text, "murder_client_memory_refusals_total", "counter",
		"Refusals at a memory limit, the user's or the node's.");
	exposition_number(text, stats.refusals);
}

static void add_pools(struct exposition *text, const struct node *node)
{
	const char *names[POOL_COUNT];
	uint64_t fills[POOL_COUNT];
	uint64_t refusals[POOL_COUNT];

	for (enum fixed_pool i = POOL_CHANNELS; i < POOL_COUNT; i++) {
		names[i] = fixed_pool_name(i);
		fills[i] = pool_watch_fill(&capacity_of(node)->pools, i);
		refusals[i] = fixed_pool_refusals(i);
	}
	exposition_family(text, "murder_pool_fill_percent", "gauge",
			  "The highest fill of a fixed pool in the last one "
			  "to two minutes.");
	add_each(text, "pool", names, fills, POOL_COUNT);
	exposition_family(text, "murder_pool_refusals_total", "counter",
			  "Requests that found a fixed pool full.");
	add_each(text, "pool", names, refusals, POOL_COUNT);
}

static void add_process(struct exposition *text,
			const struct observer *observer)
{
	struct io_usage usage = io_usage_now();

	exposition_family(text, "process_cpu_seconds_total", "counter",
			  "User and system CPU time.");
	exposition_seconds(text, usage.cpu_us);
	exposition_gauge(text, "process_resident_memory_bytes",
			 "Resident memory, with the mapped databases.",
			 usage.resident_bytes);
	exposition_gauge(text, "process_max_fds", "The limit of open files.",
			 io_process_files());
	exposition_gauge(text, "process_start_time_seconds",
			 "The start of the process, in Unix time.",
			 observer->started_ms / 1000);
}

static void add_node(struct exposition *text, const struct observer *observer)
{
	const json_t *status = observer->status;

	exposition_family(text, "murder_info", "gauge",
			  "The release of this node, and its name.");
	exposition_label(text, "version", field_string(status, "version"));
	exposition_label(text, "member", field_string(status, "name"));
	exposition_number(text, 1);
	exposition_gauge(text, "murder_ready",
			 "1 if the node should get new work in any role.",
			 !readiness_check(observer->node, DIRECTORY_ROLES_ALL));
	exposition_gauge(text, "murder_connections_limit",
			 "The setting limits.connections.",
			 observer->node->settings->limits.connections);
	add_memory(text, observer->node);
	add_pools(text, observer->node);
	exposition_gauge(text, "murder_certificate_expiry_timestamp_seconds",
			 "When the first certificate for clients expires, in "
			 "Unix time.",
			 field_number(status, "certificate_expires_ms") / 1000);
	exposition_gauge(text, "murder_recent_crashes",
			 "Crashes of this node in the last hour.",
			 crashes_count_recent());
	exposition_family(text, "murder_sandbox_failures_total", "counter",
			  "Jobs that failed in the sandbox.");
	exposition_number(text, job_failures_get().total);
	add_process(text, observer);
}

static void respond(struct monitor_link *link)
{
	const struct observer *observer = link->monitor->observer;
	const json_t *status = observer->status;
	struct exposition text = { 0 };
	struct meters_totals meters;

	meters_sum(observer->node->server, &meters);
	add_node(&text, observer);
	add_connections(&text, &meters);
	add_commands(&text, &meters);
	add_dav(&text, &meters);
	add_jmap(&text, &meters);
	add_deliveries(&text, &meters);
	if (json_object_get(status, "health")) { /* it is in a cluster */
		add_health(&text, status);
		add_placement(&text, status);
		add_backup(&text, status);
		add_clock(&text, status);
		add_troubles(&text, status);
		add_checks(&text, status);
		add_replicas(&text, status);
		add_lag(&text, status);
		add_storage(&text, status, observer->node->settings);
		add_search_index(&text, status);
	}
	if (json_is_false(json_object_get(status, "awaits_upgrade"))) {
		add_sieve(&text, observer->node);
		add_event_queues(&text, observer->node);
		add_scheduling(&text, observer->node);
		add_objects(&text, observer->node);
	}
	monitor_link_respond(link, &(struct http_response){
					   .status = 200,
					   .type = EXPOSITION_TYPE,
					   .body = buf_slice(&text.out),
				   });
	exposition_fini(&text);
}

static void granted(struct monitor_link *link)
{
	observer_await(link->monitor->observer, link, respond);
}

void metrics_get(void *owner, const struct http_request *request)
{
	access_check(owner, request, ACCESS_METRICS, granted);
}
