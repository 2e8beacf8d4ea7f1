/*
 * Finding this node's troubles, and keeping those of the others.
 *
 * One job runs the checks, logs and reports. Another measures the free disk
 * space on a worker; the checks never wait for it, as one that hangs is a
 * trouble. A lost report comes again half a second later.
 */
#include "server/health/troubles.h"

#include <unistd.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/plan/needs.h"
#include "io/confine/confine.h"
#include "io/crash/oom.h"
#include "io/sandbox/sandbox.h"
#include "node/core/log_end.h"
#include "node/core/node_peers.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"
#include "server/core/conn/server.h"
#include "server/health/storage_checks.h"
#include "node/jobs/upkeep/upkeep.h"

#define TROUBLES_MS 500           /* between two rounds of checks */
#define TROUBLES_BELIEVED_MS 3000 /* age at which a report no longer counts */
#define TROUBLES_OVERDUE_MS 15000 /* for a measurement */

struct reported {
	uint32_t node;
	uint64_t at_ms;
	struct buf list; /* encoded, and known to decode */
	uint64_t
		offers; /* of that list; it stays true while the node is down */
	/* the first and last sign of life in a row since this report; 0: none
	 */
	uint64_t first_sign_ms;
	uint64_t last_sign_ms;
};

struct found {
	struct buf problem; /* empty: all is well */
	bool logged;
};

struct troubles {
	struct job job;
	struct io_pool *thread;
	uint64_t waited_ms; /* for disk_space_job, in rounds: a pause does not
			       count */

	struct trouble_facts facts;
	struct found *found; /* in the order of trouble_kinds */

	struct reported others[PEERS_MAX];
};

/* ---- this node ---- */

static uint32_t offers_of(const struct settings *settings)
{
	const unsigned counts[NEED_COUNT] = {
		[NEED_FRONTEND] = 1,
		[NEED_IMAP] = settings->imap.count + settings->imaps.count,
		[NEED_POP3] = settings->pop3.count + settings->pop3s.count,
		[NEED_SIEVE] = settings->managesieve.count,
		[NEED_DAV] = settings->dav.count + settings->davs.count,
		[NEED_JMAP] = settings->jmap.count + settings->jmaps.count,
		[NEED_LMTP] = settings->lmtp.count,
		[NEED_AUTH] = settings->auth.count,
		[NEED_SOCKETMAP] = settings->socketmap.count,
		[NEED_POLICY] = settings->policy.count,
		[NEED_MUPDATE] = settings->mupdate.count,
	};
	uint32_t offers = 0;

	for (unsigned i = 0; i < NEED_COUNT; i++)
		offers |= counts[i] > 0 ? 1U << i : 0;
	return offers;
}

static uint32_t own_notes(void)
{
	return (geteuid() == 0 ? NOTE_ROOT : 0U) |
	       (confine_limits_writes() ? 0U : NOTE_FREE_WRITES) |
	       (confine_limits_calls() ? 0U : NOTE_FREE_CALLS);
}

static void run_checks(struct troubles *troubles, struct trouble_list *list_r)
{
	*list_r = (struct trouble_list){ .notes = own_notes() };
	if (node_has(troubles->job.node, FEATURE_STOP_LEASES))
		list_r->offers = offers_of(troubles->job.node->settings);
	for (size_t i = 0; i < trouble_kind_count; i++) {
		trouble_check_fn *check = trouble_finders[i].of_node;
		struct buf *problem = &troubles->found[i].problem;

		buf_clear(problem);
		if (check && (trouble_finders[i].is_basic ||
			      !troubles->job.node->awaits_upgrade))
			check(troubles->job.node, problem);
		if (problem->len == 0)
			continue;
		trouble_text_clean(problem);
		if (list_r->count < TROUBLES_MAX)
			list_r->items[list_r->count++] = trouble_of_kind(
				trouble_kinds[i].name, buf_slice(problem));
		else
			list_r->items[TROUBLES_MAX - 1] = trouble_of_kind(
				"more", SLICE_LIT("there are more troubles "
						  "than a report holds"));
	}
}

static void log_changes(struct troubles *troubles)
{
	for (size_t i = 0; i < trouble_kind_count; i++) {
		const struct trouble_kind *kind = &trouble_kinds[i];
		struct found *found = &troubles->found[i];
		struct slice problem = buf_slice(&found->problem);

		if (problem.len > 0 && !found->logged)
			LOG_WARN("trouble: %.*s. Remedy: %s",
				 SLICE_FMT(problem), kind->remedy);
		else if (problem.len == 0 && found->logged)
			LOG_INFO("trouble has ended: %s", kind->name);
		found->logged = problem.len > 0;
	}
}

/* A healthy node reports too, so that silence is never taken for health. */
static void report(struct troubles *troubles, const struct trouble_list *list)
{
	struct buf out = { 0 };

	MUST(trouble_list_encode(list, &out) == ERR_NONE);
	node_peers_tell_later(troubles->job.node, 0, TOLD_TROUBLES,
			      buf_slice(&out));
	buf_fini(&out);
}

static enum err check_node(struct job *job)
{
	struct troubles *troubles = job->state;
	struct trouble_list list;

	if (job_find(job->node, &disk_space_job)->phase == JOB_RUNNING)
		troubles->waited_ms += TROUBLES_MS;
	if (troubles->waited_ms >= TUNED(overdue_ms, TROUBLES_OVERDUE_MS))
		troubles->facts.overdue_ms = troubles->waited_ms;
	run_checks(troubles, &list);
	log_changes(troubles);
	report(troubles, &list);
	return ERR_NONE;
}

const struct trouble_facts *trouble_facts(const struct node *node)
{
	return &node->server->troubles->facts;
}

void troubles_cannot_listen(struct troubles *troubles, const char *why)
{
	buf_clear(&troubles->facts.listen_error);
	buf_add_str(&troubles->facts.listen_error, why);
}

struct volume_space troubles_disk_free(const struct troubles *troubles)
{
	return troubles->facts.disk_free;
}

/* ---- other nodes ---- */

static uint64_t last_heard_ms(const struct reported *entry)
{
	return entry->last_sign_ms ? entry->last_sign_ms : entry->at_ms;
}

/* The node's entry, or else the one that was updated longest ago. */
static struct reported *entry_for(struct troubles *troubles, uint32_t node)
{
	struct reported *oldest = &troubles->others[0];

	for (size_t i = 0; i < ARRAY_LEN(troubles->others); i++) {
		struct reported *entry = &troubles->others[i];

		if (entry->node == node)
			return entry;
		if (last_heard_ms(entry) < last_heard_ms(oldest))
			oldest = entry;
	}
	return oldest;
}

void troubles_take(struct troubles *troubles, uint32_t node, struct slice in)
{
	struct reported *entry = entry_for(troubles, node);
	struct trouble_list list;

	if (trouble_list_decode(in, &list)) {
		LOG_WARN("node %u: its report of troubles is malformed", node);
		return;
	}
	entry->node = node;
	entry->at_ms = job_now_ms(&troubles->job);
	entry->offers = list.offers;
	entry->first_sign_ms = entry->last_sign_ms = 0;
	buf_set(&entry->list, in);
}

void troubles_note_running(struct troubles *troubles, uint32_t node)
{
	struct reported *entry = entry_for(troubles, node);
	uint64_t now = job_now_ms(&troubles->job);

	if (entry->node != node) {
		buf_fini(&entry->list);
		*entry = (struct reported){ .node = node };
	}
	if (entry->last_sign_ms == 0 ||
	    now - entry->last_sign_ms > TROUBLES_BELIEVED_MS)
		entry->first_sign_ms = now;
	entry->last_sign_ms = now;
}

/* A node that sends nothing at all is shown as unreachable instead. */
static bool withholds(const struct reported *entry, uint64_t now)
{
	return now - entry->last_sign_ms <= TROUBLES_BELIEVED_MS &&
	       entry->last_sign_ms - entry->first_sign_ms >=
		       TROUBLES_BELIEVED_MS / 2;
}

bool troubles_are_known(struct troubles *troubles, uint32_t node)
{
	const struct reported *entry = entry_for(troubles, node);

	return entry->node == node && entry->list.len > 0 &&
	       job_now_ms(&troubles->job) - entry->at_ms <=
		       TROUBLES_BELIEVED_MS;
}

void troubles_get(struct troubles *troubles, uint32_t node,
		  struct trouble_list *list_r)
{
	const struct reported *entry = entry_for(troubles, node);
	uint64_t now = job_now_ms(&troubles->job);

	list_r->count = 0;
	list_r->notes = 0;
	list_r->offers = entry->node == node ? entry->offers : 0;
	if (node == troubles->job.node->identity.node)
		run_checks(troubles, list_r);
	else if (entry->node != node)
		return;
	else if (troubles_are_known(troubles, node))
		MUST(trouble_list_decode(buf_slice(&entry->list), list_r) ==
		     ERR_NONE);
	else if (withholds(entry, now))
		list_r->items[list_r->count++] = trouble_of_kind(
			"not_reporting",
			SLICE_LIT("the node runs, but has stopped reporting "
				  "its health"));
}

void troubles_fill(struct troubles *troubles, struct plan_cluster *cluster)
{
	for (unsigned i = 0; i < cluster->member_count; i++) {
		struct plan_member *member = &cluster->members[i];
		struct trouble_list list;

		troubles_get(troubles, member->node, &list);
		member->offers = (uint32_t)list.offers;
		member->hindrance = need_hindrance_of(&list);
	}
}

bool troubles_may_offer(struct troubles *troubles, enum need need)
{
	const struct node *node = troubles->job.node;
	uint64_t offers = offers_of(node->settings);
	struct directory_member member;
	struct directory_walk walk;
	struct store_txn *txn;

	if (!node_read_begin(node, 0, &txn))
		return true;
	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &member)) {
		const struct reported *entry = entry_for(troubles, member.node);
		bool is_known =
			entry->node == member.node && entry->offers != 0;

		if (member.node != node->identity.node &&
		    member.state != DIRECTORY_MEMBER_REMOVED &&
		    !(member.roles & DIRECTORY_ROLE_WITNESS))
			offers |= is_known ? entry->offers : UINT64_MAX;
	}
	directory_walk_end(&walk);
	return !node_read_end(&txn) || (offers >> need & 1) != 0;
}

struct executor *troubles_executor(const struct troubles *troubles)
{
	return io_pool_executor(troubles->thread);
}

static void troubles_init(struct job *job)
{
	struct troubles *troubles = job->state;

	troubles->found =
		mem_zalloc(trouble_kind_count, sizeof(*troubles->found));
	troubles->thread = io_pool_new("status", 1);
	troubles->facts.disk_free =
		(struct volume_space){ UINT64_MAX, UINT64_MAX };
	job->node->server->troubles = troubles;
}

static void troubles_fini(struct job *job)
{
	struct troubles *troubles = job->state;

	job->node->server->troubles = NULL;
	io_pool_free(&troubles->thread);
	for (size_t i = 0; i < trouble_kind_count; i++)
		buf_fini(&troubles->found[i].problem);
	mem_free(troubles->found);
	for (size_t i = 0; i < ARRAY_LEN(troubles->others); i++)
		buf_fini(&troubles->others[i].list);
	buf_fini(&troubles->facts.listen_error);
}

const struct job_type troubles_job = {
	.name = "health",
	JOB_STATE(struct troubles),
	.run = check_node,
	.first_ms = 1,
	.every_ms = TROUBLES_MS,
	.knob = "troubles_ms",
	.is_basic = true,
	.init = troubles_init,
	.fini = troubles_fini,
};

/* ---- free disk space ---- */

struct disk_space {
	struct job job;
	struct volume_space free; /* bytes */
	enum {
		LOG_END_OPEN,
		LOG_END_DUE,
		LOG_END_SETTLED
	} log_end;
};

enum {
	MEASURE,
	NOTE
};

static enum err measure_work(struct flow *flow)
{
	struct disk_space *space = flow->owner;

	if (space->log_end == LOG_END_DUE) {
		log_end_settle(flow->node->log_end);
		space->log_end = LOG_END_SETTLED;
	}
	sandbox_trim();
	oom_renew_mark();
	space->free = volumes_measure(flow->node);
	return ERR_NONE;
}

static struct flow_next measure(struct flow *flow)
{
	struct disk_space *space = flow->owner;

	if (space->log_end == LOG_END_OPEN && !trouble_some_abstain(flow->node))
		space->log_end = LOG_END_DUE;
	return flow_on_pool(flow, measure_work, NOTE);
}

static struct flow_next note(struct flow *flow)
{
	const struct disk_space *space = flow->owner;
	struct troubles *troubles = flow->node->server->troubles;

	troubles->waited_ms = troubles->facts.overdue_ms = 0;
	troubles->facts.disk_free = space->free;
	if (trouble_disk_is_full(flow->node))
		upkeep_reclaim(flow->node->upkeep);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[MEASURE] = { "measure the disks", measure, THEN(NOTE), WAITS_LONG },
	[NOTE] = { "note the result", note, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("free disk space", steps);

const struct job_type disk_space_job = {
	.name = "disk-space",
	JOB_STATE(struct disk_space),
	.table = &table,
	.first_ms = 1,
	.every_ms = TROUBLES_MS,
	.knob = "troubles_ms",
	.is_basic = true,
};
