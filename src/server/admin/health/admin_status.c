/*
 * init, status, stop.
 */
#include "base/text/base64.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text/printable.h"
#include "cluster/directory/directory.h"
#include "cluster/directory/migration/migration.h"
#include "cluster/mailgroup/mailgroup.h"
#include "node/clones/clones.h"
#include "node/core/health/disk_health.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_read.h"
#include "node/jobs/witness.h"
#include "server/admin/admin.h"
#include "server/admin/admin_call.h"
#include "server/admin/copies/detacher.h"
#include "server/admin/health/admin_clock.h"
#include "server/admin/services/admin_index.h"
#include "server/admin/services/admin_queue.h"
#include "node/jobs/claims.h"
#include "node/core/log_end.h"
#include "server/migration/federation/reconciler.h"
#include "node/bodies/repair.h"
#include "node/settings/user_names.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/admin/accounts/admin_user_move.h"
#include "server/admin/health/troubles.h"
#include "server/core/conn/meters.h"

/* ---- init, stop ---- */

static void tell_identity(struct admin_call *call)
{
	const struct identity_file *identity = &call->node->identity;

	admin_ok(call,
		 json_pack("{s:s, s:I, s:s, s:I}", "cluster", identity->cluster,
			   "node", (json_int_t)identity->node, "name",
			   identity->name, "groups",
			   (json_int_t)identity->replica_count - 1));
}

static void init_done(void *arg, enum err err, const char *why)
{
	struct admin_call *call = arg;

	if (err)
		admin_fail(call, err, "%s", why[0] ? why : err_text(err));
	else if (admin_text_or_none(call, "replicas").data)
		admin_change_groups(call, tell_identity);
	else
		tell_identity(call);
}

void admin_init(struct admin_call *call)
{
	struct slice name = admin_text_or_none(call, "name");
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
	json_object_set_new(json, "damaged",
			    json_integer((json_int_t)damage.count));
	if (damage.count)
		json_object_set_new(json, "damaged_last",
				    admin_string(slice_str(damage.where)));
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
	json_object_set_new(json, "claims",
			    json_integer((json_int_t)count.open));
	json_object_set_new(json, "claimed",
			    json_integer((json_int_t)count.messages));
	json_object_set_new(json, "claims_long",
			    json_integer((json_int_t)count.open_long));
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
	json = json_pack("{s:I, s:b, s:b, s:I, s:I, s:I, s:I, s:I, s:I, s:I}",
			 "group", (json_int_t)group->number, "leader",
			 (int)status.leader, "parked", (int)status.parked,
			 "term", (json_int_t)status.term, "last_index",
			 (json_int_t)status.last_index, "commit_index",
			 (json_int_t)status.commit_index, "applied_index",
			 (json_int_t)status.applied_index, "checkpoint_index",
			 (json_int_t)status.checkpoint_index, "map_used",
			 (json_int_t)used, "slots_taken",
			 (json_int_t)status.slots_taken);
	if (env) {
		add_damage(json, env);
		add_claims(json, group, env);
		if (group->number != 0)
			admin_queue_add_status(json, env);
	}
	if (status.abstains && !status.parked)
		json_object_set_new(json, "abstains", json_true());
	if (group->kept)
		json_object_set_new(json, "wrong_again", json_true());
	if (status.parked_why)
		json_object_set_new(json, "parked_why",
				    json_string(status.parked_why));
	return json;
}

static json_t *bodies_json(struct body_store *bodies)
{
	struct body_stats stats;
	struct buf last = { 0 };
	json_t *json;

	body_store_get_stats(bodies, &stats);
	json = json_pack(
		"{s:I, s:I, s:I, s:I, s:I, s:I}", "bodies",
		(json_int_t)(stats.bodies + stats.fresh_bodies), "octets",
		(json_int_t)(stats.live_octets + stats.fresh_octets),
		"segments", (json_int_t)stats.segments, "segment_octets",
		(json_int_t)stats.segment_octets, "holds",
		(json_int_t)stats.holds, "damaged", (json_int_t)stats.damaged);
	json_object_set_new(json, "raw_bytes",
			    json_integer((json_int_t)stats.raw_bytes));
	json_object_set_new(json, "unconverted_bytes",
			    json_integer((json_int_t)stats.old_bytes));
	if (stats.damaged) {
		buf_printf(&last, "segment %llu, offset %llu, SHA-256 ",
			   (unsigned long long)stats.damaged_segment,
			   (unsigned long long)stats.damaged_offset);
		hex_encode(slice_of(stats.damaged_hash.octets, SHA256_SIZE),
			   &last);
		json_object_set_new(json, "damaged_last",
				    admin_string(buf_slice(&last)));
		buf_fini(&last);
	}
	return json;
}

static json_t *round_json(const struct repair_round_status *status)
{
	return json_pack("{s:b, s:I, s:I, s:I, s:I, s:I}", "running",
			 (int)status->running, "rounds",
			 (json_int_t)status->rounds, "looked",
			 (json_int_t)status->looked, "lacked",
			 (json_int_t)status->lacked, "mended",
			 (json_int_t)status->mended, "failed",
			 (json_int_t)status->failed);
}

static void add_repair(json_t *result, const struct repair *repair)
{
	struct repair_status status;

	repair_get_status(repair, &status);
	json_object_set_new(result, "repair", round_json(&status.missing));
	json_object_set_new(result, "scrub", round_json(&status.scrub));
}

/* What this start has found at the end of the log, if anything. */
static void add_log_end(json_t *result, const struct log_end *end)
{
	enum replica_log_end found = log_end_found(end);

	if (found == REPLICA_LOG_WHOLE)
		return;
	json_object_set_new(
		result, "log_end",
		json_pack("{s:s, s:o}", "found",
			  found == REPLICA_LOG_TORN ? "torn" : "damaged",
			  "place",
			  admin_string(slice_str(log_end_place(end)))));
}

static json_t *listeners_json(const struct node *node)
{
	struct meters_totals meters;
	uint32_t connections = 0; /* with those of other nodes */

	meters_sum(node->server, &meters);
	for (unsigned i = 0; i < node->server->listener_count; i++)
		connections +=
			io_listener_connections(node->server->listeners[i]);
	return json_pack("{s:I, s:I, s:I}", "listeners",
			 (json_int_t)node->server->listener_count,
			 "connections", (json_int_t)connections, "clients",
			 (json_int_t)meters_clients(&meters));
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
				json_array_append_new(
					held, admin_string(migration.top));
		}
		directory_walk_end(&walk);
		store_end(&txn);
	}
	return json_pack("{s:I, s:o, s:I}", "unfinished", trees, "held", held,
			 "imports", imports);
}

static void add_disk(json_t *result, const struct node *node)
{
	struct volume_space space = troubles_disk_free(node->server->troubles);
	uint64_t free_bytes =
		space.data < space.bodies ? space.data : space.bodies;

	if (free_bytes <= INT64_MAX)
		json_object_set_new(
			result, "disk",
			json_pack("{s:I, s:I, s:I, s:b}", "free",
				  (json_int_t)free_bytes, "reserved",
				  (json_int_t)node->settings->space_min,
				  "latency_ms",
				  (json_int_t)disk_health_latency_ms(
					  node->disk_health),
				  "sick",
				  (int)disk_health_is_sick(node->disk_health)));
	if (node->settings->bodies && space.data <= INT64_MAX &&
	    space.bodies <= INT64_MAX)
		json_object_update_new(json_object_get(result, "disk"),
				       json_pack("{s:I, s:I}", "data_free",
						 (json_int_t)space.data,
						 "bodies_free",
						 (json_int_t)space.bodies));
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
	if (directory_setting_find(txn, SLICE_LIT("backup.last"), &value) &&
	    slice_to_u64(value, INT64_MAX / 1000, &seconds) &&
	    seconds * 1000 <= node_time_ms(node) + TIME_TOLERANCE_MS)
		json_object_set_new(result, "last_backup_ms",
				    json_integer((json_int_t)seconds * 1000));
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
	item = json_pack("{s:I, s:I}", "stored_bytes",
			 (json_int_t)status.stored_bytes, "waiting_groups",
			 (json_int_t)status.waiting_groups);
	if (status.lasts_ms != UINT64_MAX)
		json_object_set_new(
			item, "disk_lasts_s",
			json_integer((json_int_t)(status.lasts_ms / 1000)));
	json_object_set_new(result, "witness", item);
}

static void add_migrations(struct admin_call *call)
{
	json_object_set_new(call->state, "migrations",
			    migrations_json(call->node));
}

static void add_user_moves(struct admin_call *call)
{
	admin_status_user_moves(call, call->state);
}

void admin_status(struct admin_call *call)
{
	const struct node *node = call->node;
	json_t *groups = json_array();
	json_t *reconciled;
	json_t *result;

	for (unsigned i = 0; i < node->group_count && node->serving; i++)
		json_array_append_new(groups, group_json(node_group(node, i)));
	result = json_pack(
		"{s:s, s:b, s:s, s:I, s:s, s:I, s:o, s:o}", "version",
		PACKAGE_VERSION, "initialised", (int)node->identity.ready,
		"cluster", node->identity.cluster, "node",
		(json_int_t)node->identity.node, "name", node->identity.name,
		"starts", (json_int_t)node_start_count(node), "groups", groups,
		"network", listeners_json(node));
	/* Ends of channels, and sessions of other nodes served so far. */
	json_object_set_new(
		result, "channels",
		json_pack(
			"{s:I, s:I}", "open",
			(json_int_t)atomic_load(&node->server->mail->channels),
			"seats",
			(json_int_t)atomic_load(&node->server->mail->seats)));
	json_object_set_new(
		result, "certificate_expires_ms",
		json_integer((json_int_t)io_tls_expires_ms(node->server->tls)));
	if (!node->serving) {
		admin_ok(call, result);
		return;
	}
	json_object_set_new(result, "bodies", bodies_json(node->bodies));
	add_repair(result, node->repair);
	add_log_end(result, node->log_end);
	add_disk(result, node);
	add_witness(result, node);
	json_object_set_new(result, "clock", admin_clock_json(node));
	json_object_set_new(result, "search_index", admin_index_json(node));
	add_last_backup(result, node);
	json_object_set_new(result, "refused_copies",
			    clones_json(node->clones));
	detacher_add_status(node->server->detacher, result);
	reconciled = reconciler_last(node->server->reconciler);
	if (reconciled)
		json_object_set_new(result, "reconcile", reconciled);
	call->state = result;
	admin_on_status_thread(call, add_migrations, add_user_moves);
}
