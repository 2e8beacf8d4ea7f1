/*
 * init, status, stop.
 */
#include "base/text/base64.h"
#include "base/log.h"
#include "base/text/printable.h"
#include "cluster/directory/accounts/former_domain.h"
#include "cluster/directory/directory.h"
#include "cluster/directory/migration/migration.h"
#include "cluster/mailgroup/mailgroup.h"
#include "node/clones/clones.h"
#include "node/core/health/disk_health.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_read.h"
#include "node/jobs/witness.h"
#include "node/settings/backup_marks.h"
#include "server/admin/admin.h"
#include "server/admin/admin_call.h"
#include "server/copies/detacher.h"
#include "server/admin/health/admin_clock.h"
#include "server/offsite/offsite.h"
#include "server/admin/services/admin_index.h"
#include "server/admin/services/admin_queue.h"
#include "node/jobs/claims.h"
#include "node/core/log_end.h"
#include "server/migration/federation/reconciler.h"
#include "node/bodies/repair.h"
#include "node/settings/user_names.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/admin/accounts/admin_user_move.h"
#include "server/sources/standings.h"
#include "server/health/troubles.h"
#include "server/certificate/served.h"
#include "server/core/conn/meters.h"

/* ---- init, stop ---- */

static void tell_identity(struct admin_call *call)
{
	const struct identity_file *identity = &call->node->identity;

	admin_ok(call, FIELDS("cluster", identity->cluster, "node",
			      identity->node, "name", identity->name, "groups",
			      (json_int_t)identity->replica_count - 1));
}

static void init_done(void *arg, enum err err, const char *why)
{
	struct admin_call *call = arg;

	if (err)
		admin_fail(call, err, "%s", why[0] ? why : err_text(err));
	else if (admin_given(call, "replicas"))
		admin_change_groups(call, tell_identity);
	else
		tell_identity(call);
}

void admin_init(struct admin_call *call)
{
	struct slice name = admin_name(call);
	uint8_t wanted;

	if (!admin_wanted(call, 0, &wanted))
		return;
	node_init(call->node, name.len ? name : SLICE_LIT("n1"), init_done,
		  call);
}

void admin_stop_node(struct admin_call *call)
{
	struct node *node = call->node;

	admin_ok(call, NULL);
	node_stop(node);
}

/* ---- status ---- */

/* What readers and verify have met; a parked group says why it is. */
static void add_damage(json_t *json, struct store_env *env)
{
	struct store_damage damage;

	store_env_get_damage(env, &damage);
	field_set(json, "damaged", damage.count);
	if (damage.count)
		field_set(json, "damaged_last", damage.where);
}

/* MOVEs to other groups that have not ended. */
static void add_claims(json_t *json, const struct node_group *group,
		       struct store_env *env)
{
	struct claims_count count = { 0 };
	struct store_txn *txn;

	if (group->number == 0 || store_read_begin(env, &txn))
		return;
	claims_count(txn, node_time_ms(group->node), &count);
	store_end(&txn);
	field_set(json, "claims", count.open);
	field_set(json, "claimed", count.messages);
	field_set(json, "claims_long", count.open_long);
}

static json_t *group_json(const struct node_group *group)
{
	struct replica_status status;
	struct store_env *env = replica_env(group->replica);
	uint64_t used = 0;
	uint64_t size = 0;
	json_t *json;

	replica_get_status(group->replica, &status);
	if (env)
		store_env_fill(env, &used, &size);
	json = FIELDS("group", group->number, "leader", status.leader, "parked",
		      status.parked, "term", status.term, "last_index",
		      status.last_index, "commit_index", status.commit_index,
		      "applied_index", status.applied_index, "checkpoint_index",
		      status.checkpoint_index, "map_used", used, "slots_taken",
		      status.slots_taken);
	if (env) {
		add_damage(json, env);
		add_claims(json, group, env);
		if (group->number != 0)
			admin_queue_add_status(json, env);
	}
	field_mark(json, "abstains", status.abstains && !status.parked);
	field_mark(json, "wrong_again", group->kept);
	field_set(json, "parked_why", status.parked_why);
	return json;
}

static json_t *bodies_json(struct body_store *bodies)
{
	struct body_stats stats;
	struct buf last = { 0 };
	json_t *json;

	body_store_get_stats(bodies, &stats);
	json = FIELDS("bodies", stats.bodies + stats.fresh_bodies, "octets",
		      stats.live_octets + stats.fresh_octets, "segments",
		      stats.segments, "segment_octets", stats.segment_octets,
		      "holds", stats.holds, "damaged", stats.damaged);
	field_set(json, "raw_bytes", stats.raw_bytes);
	field_set(json, "unconverted_bytes", stats.old_bytes);
	if (stats.damaged) {
		buf_printf(&last, "segment %llu, offset %llu, SHA-256 ",
			   (unsigned long long)stats.damaged_segment,
			   (unsigned long long)stats.damaged_offset);
		hex_encode(slice_of(stats.damaged_hash.octets, SHA256_SIZE),
			   &last);
		field_set(json, "damaged_last", buf_slice(&last));
		buf_fini(&last);
	}
	return json;
}

static json_t *round_json(const struct repair_round_status *status)
{
	return FIELDS("running", status->running, "rounds", status->rounds,
		      "looked", status->looked, "lacked", status->lacked,
		      "mended", status->mended, "failed", status->failed);
}

static void add_repair(json_t *result, const struct repair *repair)
{
	struct repair_status status;

	repair_get_status(repair, &status);
	field_set(result, "repair", round_json(&status.missing));
	field_set(result, "scrub", round_json(&status.scrub));
}

/* What this start has found at the end of the log, if anything. */
static void add_log_end(json_t *result, const struct log_end *end)
{
	enum replica_log_end found = log_end_found(end);

	if (found == REPLICA_LOG_WHOLE)
		return;
	field_set(result, "log_end",
		  FIELDS("found",
			 found == REPLICA_LOG_TORN ? "torn" : "damaged",
			 "place", log_end_place(end)));
}

static json_t *listeners_json(const struct node *node)
{
	struct meters_totals meters;
	uint32_t connections = 0; /* with those of other nodes */

	meters_sum(node->server, &meters);
	for (unsigned i = 0; i < node->server->listener_count; i++)
		connections +=
			io_listener_connections(node->server->listeners[i]);
	return FIELDS("listeners", node->server->listener_count, "connections",
		      connections, "clients", meters_clients(&meters));
}

/* Unfinished migrations and imports; the trees that are held, by name. */
static json_t *migrations_json(const struct node *node)
{
	struct directory_migration migration;
	struct directory_walk walk;
	json_t *held = json_array();
	struct store_txn *txn;
	json_int_t imports = 0;
	json_int_t trees = 0;

	if (node_read_begin(node, 0, &txn)) {
		directory_migration_walk(&walk, txn, SLICE_NONE);
		while (directory_migration_next(&walk, &migration)) {
			trees += migration.kind == DIRECTORY_MIGRATION_TREE;
			imports += migration.kind == DIRECTORY_MIGRATION_FOLDER;
			if (migration.state == DIRECTORY_MIGRATION_HELD)
				field_append(held, migration.top);
		}
		directory_walk_end(&walk);
		store_end(&txn);
	}
	return FIELDS("unfinished", trees, "held", held, "imports", imports);
}

static void add_disk(json_t *result, const struct node *node)
{
	struct volume_space space = troubles_disk_free(node->server->troubles);
	uint64_t free_bytes =
		space.data < space.bodies ? space.data : space.bodies;

	if (free_bytes <= INT64_MAX)
		field_set(result, "disk",
			  FIELDS("free", free_bytes, "reserved",
				 node->settings->space_min, "latency_ms",
				 disk_health_latency_ms(node->disk_health),
				 "sick",
				 disk_health_is_sick(node->disk_health)));
	if (node->settings->bodies && space.data <= INT64_MAX &&
	    space.bodies <= INT64_MAX)
		json_object_update_new(json_object_get(result, "disk"),
				       FIELDS("data_free", space.data,
					      "bodies_free", space.bodies));
}

/*
 * When the last complete backup began; nothing if there was none. A date in the
 * future is left out too: it would silence the alert until then.
 */
static void add_last_backup(json_t *result, const struct node *node)
{
	struct store_txn *txn;
	struct slice value;
	uint64_t seconds;

	if (!node_read_begin(node, 0, &txn))
		return;
	if (directory_setting_find(txn, SLICE_LIT(BACKUP_SETTING_LAST),
				   &value) &&
	    slice_to_u64(value, INT64_MAX / 1000, &seconds) &&
	    seconds * 1000 <= node_time_ms(node) + TIME_TOLERANCE_MS)
		field_set(result, "last_backup_ms", (json_int_t)seconds * 1000);
	store_end(&txn);
}

static void add_witness(json_t *result, const struct node *node)
{
	struct witness_status status = witness_get_status(
		node->witness,
		troubles_disk_free(node->server->troubles).bodies);
	json_t *item;

	if (!node->is_witness)
		return;
	item = FIELDS("stored_bytes", status.stored_bytes, "waiting_groups",
		      status.waiting_groups);
	if (status.lasts_ms != UINT64_MAX)
		field_set(item, "disk_lasts_s", status.lasts_ms / 1000);
	field_set(result, "witness", item);
}

static void add_bootstrap_members(json_t *result, const struct node *node)
{
	const struct settings_texts *members =
		&node->settings->bootstrap.members;
	json_t *items;

	if (members->count == 0)
		return;
	items = json_array();
	for (unsigned i = 0; i < members->count; i++)
		field_append(items, slice_str(members->at[i]));
	field_set(result, "bootstrap_members", items);
}

/* A doubt is no trouble: the certificate may be of a private authority. */
static void add_certificate(json_t *result, const struct node *node)
{
	struct buf doubt = { 0 };

	field_set(result, "certificate_expires_ms",
		  io_tls_expires_ms(node->server->tls));
	certificate_describe_served(node, IO_TLS_DOUBTFUL, &doubt);
	if (doubt.len > 0)
		field_set(result, "certificate_warning", buf_slice(&doubt));
	buf_fini(&doubt);
}

/* NULL: none is under way. */
static json_t *domain_rename_json(const struct node *node)
{
	struct domain_rename rename;
	struct store_txn *txn;
	json_t *result = NULL;

	if (!node_read_begin(node, 0, &txn))
		return NULL;
	if (domain_rename_get(txn, &rename))
		result = FIELDS("from", rename.from, "to", rename.to);
	store_end(&txn);
	return result;
}

static void add_moves(struct admin_call *call)
{
	field_set(call->state, "migrations", migrations_json(call->node));
	field_set(call->state, "user_moves", admin_user_moves_json(call->node));
	field_set(call->state, "domain_rename", domain_rename_json(call->node));
	field_set(call->state, "accounts", standings_json(call->node));
}

static void add_cluster(struct admin_call *call)
{
	admin_cluster(call, call->state);
}

void admin_status(struct admin_call *call)
{
	const struct node *node = call->node;
	json_t *groups = json_array();
	json_t *result;

	for (unsigned i = 0; i < node->group_count && node->serving; i++)
		field_append(groups, group_json(node_group(node, i)));
	result = FIELDS("version", PACKAGE_VERSION, "initialised",
			node->identity.ready, "cluster", node->identity.cluster,
			"node", node->identity.node, "name",
			node->identity.name, "starts", node_start_count(node),
			"groups", groups, "network", listeners_json(node));
	/* Ends of channels, and sessions of other nodes served so far. */
	field_set(result, "channels",
		  FIELDS("open", atomic_load(&node->server->mail->channels),
			 "seats", atomic_load(&node->server->mail->seats)));
	add_certificate(result, node);
	if ((!node->identity.ready || node->join) &&
	    node->server->bootstrap_wait.len > 0)
		field_set(result, "bootstrap",
			  buf_slice(&node->server->bootstrap_wait));
	if (!node->serving) {
		admin_ok(call, result);
		return;
	}
	field_set(result, "bodies", bodies_json(node->bodies));
	add_repair(result, node->repair);
	add_log_end(result, node->log_end);
	add_disk(result, node);
	add_witness(result, node);
	field_set(result, "clock", admin_clock_json(node));
	field_set(result, "search_index", admin_index_json(node));
	add_last_backup(result, node);
	add_bootstrap_members(result, node);
	field_set(result, "refused_copies", clones_json(node->clones));
	detacher_add_status(node, result);
	field_set(result, "awaits_upgrade", node->awaits_upgrade);
	call->state = result;
	if (node->awaits_upgrade) {
		add_cluster(call);
		return;
	}
	offsite_add_status(node, result);
	field_set(result, "reconcile",
		  reconciler_last(node->server->reconciler));
	admin_on_status_thread(call, add_moves, add_cluster);
}
