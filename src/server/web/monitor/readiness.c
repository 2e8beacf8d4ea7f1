/*
 * The reasons for which a node is not ready (readiness.h).
 *
 * A node has a majority if its last read index of the directory succeeded. A
 * read index outlasts an election, so a change of leader takes no node out.
 */
#include "server/web/monitor/readiness.h"

#include "cluster/directory/directory.h"
#include "cluster/directory/members/roles.h"
#include "node/control/topology.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"
#include "server/health/outside.h"
#include "server/health/troubles.h"
#include "server/certificate/holder.h"
#include "server/core/conn/server.h"

#define MAIL_ROLES (DIRECTORY_ROLE_FRONTEND | DIRECTORY_ROLE_BACKEND)

struct readiness {
	struct job job;
	bool probed; /* a read index has ended since the start */
	bool has_majority;
	bool has_started; /* it does not wait for the cluster's certificate */
	enum trouble_service service; /* at the last probe */
	struct unready trouble;       /* the reason, unless TROUBLE_READY */
};

static const struct unready stopping = {
	.reason = "stopping",
	.text = "the node is shutting down",
};
static const struct unready starting = {
	.reason = "starting",
	.text = "the node is starting, or waits for murderctl init or join",
};
static const struct unready upgrading = {
	.reason = "starting",
	.text = "the node waits for the end of the upgrade; see murderctl "
		"status",
};
static const struct unready no_majority = {
	.reason = "no_majority",
	.text = "the node cannot reach a majority, or has not caught up",
};
static const struct unready wrong_role = {
	.reason = "wrong_role",
	.text = "the node does not have the role",
};
static const struct unready draining = {
	.reason = "draining",
	.text = "the node is drained or is leaving the cluster",
	.last_resort = true,
};

static const struct unready cut_off = {
	.reason = "cut_off",
	.text = "the node cannot reach some mail that other nodes reach",
	.last_resort = true,
};

static const struct unready no_accounts = {
	.reason = "no_accounts",
	.text = "the node cannot use an account source that another one can",
	.last_resort = true,
};

/* The trouble that hinders new clients most; NULL if none does. */
static const struct trouble_kind *find_worst(const struct trouble_list *list)
{
	const struct trouble_kind *worst = NULL;

	for (size_t i = 0; i < list->count; i++) {
		const struct trouble_kind *kind =
			trouble_kind_of(list->items[i].kind);

		if (kind->service > (worst ? worst->service : TROUBLE_READY))
			worst = kind;
	}
	return worst;
}

/*
 * Could a member with one of these roles take the clients, without `kind` and
 * with a better service than `than`?
 */
static bool another_lacks(const struct node *node, struct store_txn *txn,
			  unsigned roles, const char *kind,
			  enum trouble_service than)
{
	struct directory_member member;
	struct directory_walk walk;
	const struct trouble_kind *worst;
	struct trouble_list list;
	bool found = false;

	directory_member_walk(&walk, txn);
	while (!found && directory_member_next(&walk, &member)) {
		if (!(roles_shown(member.roles) & roles) ||
		    member.state != DIRECTORY_MEMBER_ACTIVE ||
		    !troubles_are_known(node->server->troubles, member.node))
			continue;
		troubles_get(node->server->troubles, member.node, &list);
		worst = find_worst(&list);
		found = !trouble_list_has(&list, slice_str(kind)) &&
			(!worst || worst->service < than);
	}
	directory_walk_end(&walk);
	return found;
}

/* An outage for all nodes takes none out, as other users still log in. */
static bool lacks_accounts(const struct node *node, struct store_txn *txn,
			   unsigned roles)
{
	const char *kind;

	for (size_t at = 0; (kind = outside_next_down(node, &at));)
		if (another_lacks(node, txn, roles, kind, TROUBLE_IMPAIRED))
			return true;
	return false;
}

/* A trouble that all nodes have takes none out. Users need a frontend. */
static bool is_outdone(const struct node *node, struct store_txn *txn,
		       unsigned roles)
{
	const struct readiness *readiness = node->server->readiness;

	if (roles & DIRECTORY_ROLE_FRONTEND)
		roles = DIRECTORY_ROLE_FRONTEND;
	return readiness->service != TROUBLE_READY &&
	       another_lacks(node, txn, roles, readiness->trouble.reason,
			     readiness->service);
}

static const struct unready *check_member(const struct node *node,
					  unsigned roles)
{
	const struct unready *unready = NULL;
	struct directory_member member;
	struct store_txn *txn;

	if (!node_read_begin(node, 0, &txn))
		return &no_majority;
	if (!directory_member_find(txn, node->identity.node, &member))
		unready = &starting;
	else if (!(member.roles & roles) ||
		 (node->is_witness && roles != DIRECTORY_ROLES_ALL))
		unready = &wrong_role;
	else if (member.state != DIRECTORY_MEMBER_ACTIVE)
		unready = &draining;
	else if ((member.roles & roles & MAIL_ROLES) && !node->is_witness &&
		 topology_get_reach(node->topology) == TOPOLOGY_CUT_OFF)
		unready = &cut_off;
	else if (lacks_accounts(node, txn, member.roles & roles & MAIL_ROLES))
		unready = &no_accounts;
	else if (is_outdone(node, txn, member.roles & roles))
		unready = &node->server->readiness->trouble;
	store_end(&txn);
	return unready;
}

bool readiness_lacks_majority(const struct node *node)
{
	return topology_get_reach(node->topology) == TOPOLOGY_REACHES_NONE ||
	       replica_is_leaderless(node_directory(node));
}

const struct unready *readiness_check(const struct node *node, unsigned roles)
{
	const struct readiness *readiness = node->server->readiness;

	if (node->stopping)
		return &stopping;
	if (node->awaits_upgrade)
		return &upgrading;
	if (!readiness || !readiness->probed)
		return &starting;
	if (!readiness->has_majority || readiness_lacks_majority(node) ||
	    !replica_is_whole(node_directory(node)))
		return &no_majority;
	if (!readiness->has_started)
		return &starting;
	return check_member(node, roles);
}

const struct unready *readiness_trouble(const struct node *node)
{
	const struct readiness *readiness = node->server->readiness;

	return readiness->service == TROUBLE_READY ? NULL : &readiness->trouble;
}

bool readiness_is_partial(const struct node *node, unsigned roles)
{
	return (roles & MAIL_ROLES) &&
	       topology_get_reach(node->topology) != TOPOLOGY_REACHES_ALL;
}

bool readiness_is_last_resort(const struct node *node,
			      const struct unready *unready)
{
	struct store_txn *txn;
	bool is_last;

	if (!unready->last_resort || !node_read_begin(node, 0, &txn))
		return false;
	is_last = !another_lacks(node, txn, DIRECTORY_ROLE_FRONTEND,
				 unready->reason, TROUBLE_IMPAIRED);
	store_end(&txn);
	return is_last;
}

/* ---- the probe ---- */

static void note_trouble(struct readiness *readiness)
{
	const struct node *node = readiness->job.node;
	const struct trouble_kind *worst;
	struct trouble_list list;

	troubles_get(node->server->troubles, node->identity.node, &list);
	worst = find_worst(&list);
	readiness->service = worst ? worst->service : TROUBLE_READY;
	if (worst)
		readiness->trouble = (struct unready){
			.reason = worst->name,
			.text = worst->unready_text,
			.last_resort = worst->service == TROUBLE_IMPAIRED,
		};
}

enum {
	PROBE,
	NOTE
};

static struct flow_next probe(struct flow *flow)
{
	if (!flow->node->server->listening)
		return flow_end(flow, ERR_END);
	note_trouble(flow->owner);
	return flow_read_index(flow, 0, NOTE);
}

static struct flow_next note_majority(struct flow *flow)
{
	struct readiness *readiness = flow->owner;

	readiness->probed = true;
	if (!flow->err && !readiness->has_started)
		readiness->has_started = !certificate_is_coming(flow->node);
	readiness->has_majority = flow->err == ERR_NONE;
	return flow_end(flow, flow->err);
}

static const struct flow_step steps[] = {
	[PROBE] = { "ask for a read index", probe, THEN(NOTE), WAITS_LONG },
	[NOTE] = { "reach a majority", note_majority, THEN_END, TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a probe", steps);

static bool may_be_asked(struct job *job)
{
	struct io_addr address;

	return job->node->settings->monitor.count > 0 ||
	       settings_nginx_address(job->node->settings, &address);
}

static void init(struct job *job)
{
	job->node->server->readiness = job->state;
}

const struct job_type readiness_job = {
	.name = "readiness",
	JOB_STATE(struct readiness),
	.table = &table,
	.is_wanted = may_be_asked,
	.first_ms = 1,
	.every_ms = 500,
	.is_basic = true,
	.init = init,
};
