/*
 * `murderctl verify`: reads all that this node stores.
 *
 *   the NODE's files -> body FILES -> BODIES -> each GROUP's tables -> PUBLISH
 *
 * The bodies come first, so that the walk over the messages can name those that
 * are affected. PUBLISH waits until the status of every node shows the damage.
 */
#include <inttypes.h>

#include "base/mem.h"
#include "base/text/printable.h"
#include "cluster/directory/directory.h"
#include "cluster/directory/mailboxes/names_verify.h"
#include "cluster/mailgroup/mailgroup.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"
#include "node/control/file_watch.h"
#include "node/control/reports.h"
#include "node/settings/user_names.h"
#include "node/jobs/upkeep/body_audit.h"
#include "raft/apply/missing.h"
#include "raft/replica/replica_member.h"
#include "raft/replica/replica_witness.h"
#include "server/admin/admin_call.h"
#include "server/mail/query/message_name.h"
#include "store/bodies/body_damage.h"
#include "store/tables/check.h"
#include "store/bodies/index_rebuild.h"

#define FINDINGS_LISTED_MAX 100 /* the rest is only counted */
#define WALK_ROWS 1000
#define PUBLISH_POLL_MS 20

/* By then each node has a newer report, or has stopped trusting the old one. */
#define PUBLISH_MS (REPORTS_BELIEVED_MS + REPORTS_MS)

struct verify {
	struct admin_call *call;
	uint64_t round; /* of the file watch */
	struct body_survey files;
	struct body_verify bodies;
	bool referenced[BODY_VERIFY_LISTED_MAX]; /* of bodies.listed */

	unsigned place; /* of the next group */
	const struct node_group *group;
	struct store_txn *txn;
	bool unrecorded; /* its table of missing bodies lacks one */

	uint64_t findings;
	uint64_t table_errors; /* of those */
	uint64_t affected;     /* likewise: messages */
	uint64_t messages;
	uint64_t missing; /* messages whose body is not here */
	json_t *listed;
	uint64_t waited_ms;
};

/* ---- findings ---- */

/* NULL: it is only counted. */
static json_t *finding_new(struct verify *verify)
{
	json_t *item;

	verify->findings++;
	if (json_array_size(verify->listed) == FINDINGS_LISTED_MAX)
		return NULL;
	item = FIELDS("group", verify->group ? verify->group->number : 0);
	field_append(verify->listed, item);
	return item;
}

static void finding_set_text(json_t *item, const char *text)
{
	struct buf shown = { 0 };

	printable_add(slice_str(text), &shown);
	field_set(item, "text", buf_cstr(&shown));
	buf_fini(&shown);
}

static void add_finding(void *arg, const char *text)
{
	struct verify *verify = arg;
	json_t *item = finding_new(verify);

	verify->table_errors++;
	if (item)
		finding_set_text(item, text);
}

/* Of the body store, which belongs to no group. */
static void add_store_finding(struct verify *verify, const char *what,
			      uint64_t count)
{
	json_t *item = count > 0 ? finding_new(verify) : NULL;

	if (!item)
		return;
	field_set(item, "store", json_true());
	field_set(item, "text", json_sprintf("%s: %" PRIu64, what, count));
}

static size_t listed_count(const struct body_verify *bodies)
{
	return bodies->damaged < BODY_VERIFY_LISTED_MAX
		       ? (size_t)bodies->damaged
		       : BODY_VERIFY_LISTED_MAX;
}

/* ---- PUBLISH ---- */

static bool is_only_node(const struct node *node)
{
	struct replica_conf *conf = mem_alloc(sizeof(*conf));
	bool alone;

	replica_get_conf(node_directory(node), conf);
	alone = conf->count == 1;
	mem_free(conf);
	return alone;
}

static bool is_published(const struct verify *verify)
{
	const struct node *node = verify->call->node;

	return verify->waited_ms >= PUBLISH_MS || node->stopping ||
	       (!body_audit_has_damage(node->audit) &&
		verify->table_errors == 0) ||
	       (verify->waited_ms >= REPORTS_MS &&
		body_audit_is_settled(node->audit) && is_only_node(node));
}

static void publish(struct admin_call *call)
{
	struct verify *verify = call->state;
	uint64_t unused = 0;

	if (!is_published(verify)) {
		verify->waited_ms += PUBLISH_POLL_MS;
		admin_after(call, PUBLISH_POLL_MS, publish);
		return;
	}
	if (verify->bodies.err) {
		admin_fail(call, verify->bodies.err, "bodies: %s",
			   err_text(verify->bodies.err));
		return;
	}
	for (size_t i = 0; i < listed_count(&verify->bodies); i++)
		unused += !verify->referenced[i];
	add_store_finding(verify, "damaged bodies that no message uses",
			  unused);
	admin_shortfall(call, "problem_count", verify->findings,
			"the check has found problems");
	admin_ok(call,
		 FIELDS("findings", verify->findings, "messages",
			verify->messages, "missing", verify->missing, "bodies",
			verify->bodies.bodies, "octets", verify->bodies.octets,
			"damaged", verify->bodies.damaged, "told",
			json_incref(verify->listed), "affected",
			verify->affected, "table_errors",
			verify->table_errors));
}

/* ---- GROUP ---- */

/* It may have been repaired since. */
static bool was_damaged(struct verify *verify, const struct sha256 *hash)
{
	for (size_t i = 0; i < listed_count(&verify->bodies); i++)
		if (sha256_eq(&verify->bodies.listed[i], hash)) {
			verify->referenced[i] = true;
			return true;
		}
	return false;
}

static void check_message(void *arg, const struct sha256 *hash,
			  uint64_t mailbox, uint32_t uid)
{
	struct verify *verify = arg;
	const struct node *node = verify->call->node;
	bool damaged;
	struct buf text = { 0 };
	uint64_t length;
	json_t *item;

	verify->messages++;
	if (mailgroup_is_placed(verify->txn, hash))
		return;
	damaged = was_damaged(verify, hash);
	if (!damaged) {
		if (replica_is_witness(verify->group->replica) ||
		    body_length(node->bodies, hash, &length) == ERR_NONE)
			return;
		verify->missing++;
		if (missing_state_of(verify->txn, hash) == MISSING_UNLISTED)
			verify->unrecorded = true;
	}
	verify->affected++;
	item = finding_new(verify);
	if (!item)
		return;
	message_name(node, mailbox, uid, item, &text);
	buf_printf(&text, ": its body is %s",
		   damaged ? "damaged" : "not on this node");
	finding_set_text(item, buf_cstr(&text));
	buf_fini(&text);
}

static bool read_begin(struct verify *verify, struct store_env *env)
{
	if (env && !store_read_begin(env, &verify->txn))
		return true;
	add_finding(verify, "the group is parked or being rebuilt: it cannot "
			    "be read");
	return false;
}

static bool read_end(struct verify *verify)
{
	enum err err = store_txn_error(verify->txn);

	if (err)
		add_finding(verify, "a damaged row was found");
	store_end(&verify->txn);
	return !err;
}

/* In short transactions, because LMDB reuses no page that a reader can see. */
static void check_messages(struct verify *verify, struct store_env *env)
{
	struct mailgroup_body_position position = { 0 };
	bool more = true;

	while (more && read_begin(verify, env)) {
		more = mailgroup_bodies(verify->txn, &position, WALK_ROWS,
					check_message, verify);
		if (!read_end(verify))
			return;
	}
}

static void group_run(struct admin_call *call)
{
	struct verify *verify = call->state;
	struct store_env *env = replica_env(verify->group->replica);
	/* This scan goes first, and reads the pages for the lookups below. */
	bool is_whole = env && !store_env_check(env, NULL);

	if (!read_begin(verify, env))
		return;
	if (verify->group->number == 0) {
		directory_verify(verify->txn, add_finding, verify);
		names_verify(verify->txn,
			     user_names_default_domain(call->node->settings),
			     add_finding, verify);
	} else {
		mailgroup_verify(verify->txn, add_finding, verify);
	}
	if (read_end(verify) && verify->group->number != 0)
		check_messages(verify, env);
	if (!is_whole)
		add_finding(verify,
			    "the database file cannot be read completely");
	if (verify->group->number == 0 && index_check(call->node->bodies))
		add_finding(verify, "the body index cannot be read completely");
}

static void group_next(struct admin_call *call)
{
	struct verify *verify = call->state;
	unsigned count = call->node->group_count;

	if (verify->unrecorded)
		body_audit_request(call->node->audit, verify->group->number);
	verify->unrecorded = false;
	verify->group = NULL;
	if (verify->place >= count) {
		publish(call);
		return;
	}
	if (verify->place > 0)
		admin_progress_step(call, SLICE_LIT("groups"), verify->place,
				    count);
	verify->group = node_group(call->node, verify->place++);
	admin_on_pool(call, group_run, group_next);
}

/* ---- FILES and BODIES ---- */

static void bodies_progress(struct body_verify *bodies)
{
	struct admin_call *call = bodies->owner;
	struct body_stats stats;

	bodies->stop = admin_is_gone(call);
	body_store_get_stats(call->node->bodies, &stats);
	admin_progress_step(call, SLICE_LIT("bodies"), bodies->octets,
			    stats.raw_bytes);
}

static void bodies_done(struct body_verify *bodies)
{
	struct admin_call *call = bodies->owner;

	if (bodies->stop)
		bodies->err = ERR_CANCELLED;
	if (bodies->err)
		publish(call);
	else
		group_next(call);
}

static void files_done(struct body_survey *files)
{
	struct verify *verify = files->owner;

	verify->bodies.home = files->home;
	verify->bodies.owner = verify->call;
	verify->bodies.progress = bodies_progress;
	verify->bodies.err = files->err;
	add_store_finding(verify, "missing or truncated files", files->lost);
	if (files->err)
		bodies_done(&verify->bodies);
	else
		body_verify(verify->call->node->bodies, &verify->bodies,
			    bodies_done);
}

/* ---- NODE ---- */

static void add_node_finding(struct verify *verify, struct slice problem)
{
	json_t *item = finding_new(verify);

	verify->table_errors++;
	field_set(item, "files", json_true());
	field_set(item, "text", problem);
}

static void await_node_files(struct admin_call *call)
{
	struct verify *verify = call->state;
	struct node *node = call->node;

	if (node->stopping || admin_is_gone(call)) {
		admin_fail(call, ERR_UNAVAILABLE,
			   "verify: this node is shutting down");
		return;
	}
	if (index_is_absent(node->bodies)) {
		admin_fail(call, ERR_UNAVAILABLE,
			   "verify: the body index is being rebuilt; try again "
			   "when `murderctl status` no longer reports that");
		return;
	}
	if (!file_watch_has_finished(node, verify->round)) {
		admin_after(call, PUBLISH_POLL_MS, await_node_files);
		return;
	}
	if (file_watch_problem(node).len > 0)
		add_node_finding(verify, file_watch_problem(node));
	body_survey(node->bodies, &verify->files, files_done);
}

void admin_verify(struct admin_call *call)
{
	struct verify *verify = admin_new_state(call, sizeof(*verify), NULL);

	verify->call = call;
	verify->listed = admin_keep(call, json_array());
	verify->files.home = io_loop_executor(call->node->main);
	verify->files.owner = verify;
	verify->files.retry = true;
	verify->round = file_watch_request(call->node);
	await_node_files(call);
}
