/*
 * Answers a node that has the bootstrap secret (bootstrap.h): one flow for each
 * request. A survey gets this node's state. For a join, it does what an
 * operator would do:
 *
 *   find the member that the node was -> see whether that can be removed ->
 *   dial the node -> create a token -> mark and remove the member -> admit.h
 *
 * The token comes first so that JOIN follows the removal at once. With a member
 * fewer, the planner would go on to reduce three voters to one.
 *
 * The node repeats its request after a failure, and finds what was done.
 */
#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/members/node_marks.h"
#include "cluster/directory/members/roles.h"
#include "cluster/plan/bootstrap/wire.h"
#include "cluster/plan/welcome.h"
#include "node/control/admit.h"
#include "node/control/reports.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_read.h"
#include "node/flow/flow.h"
#include "node/settings/bootstrap_settings.h"
#include "server/admin/admin.h"
#include "server/core/json/json_fields.h"
#include "server/daemon/bootstrap/bootstrap.h"
#include "server/daemon/daemon_impl.h"

#define TOKEN_LIFE_MS (5 * 60 * 1000) /* outlasts a removal */
#define FIRST_REPORT_MS 3000          /* of a member that has just joined */
#define LOG_PAUSE_MS 10000            /* between two refusals in the log */

/* A member that has reported within this time is running. */
#define RUNNING_MS (UINT64_C(3) * REPORTS_MS)

/* Unless name and address both match, the member may be another, rebooting. */
#define STRANGER_SILENCE_MS 60000

struct greeting {
	struct flow flow;
	struct task task;
	struct peers_asked *asked;
	struct bootstrap_channel channel;
	struct bootstrap_request request;
	struct buf why;     /* of a refusal, for the other node */
	struct buf own_why; /* and for this node's log, if there is more */

	uint32_t known;      /* the member that has its key already; or 0 */
	uint32_t former;     /* the member that it replaces; or 0 */
	struct buf replaced; /* the name of that one */
	struct directory_token token;
	struct buf zone;
	uint8_t token_secret[WELCOME_SECRET_SIZE];

	struct admin_caller caller;
	struct admin_sink sink;

	bool dials; /* masters connect to such a node */
	struct buf address;
	struct buf probe;
	struct peers_join call;
};

static enum err refuse(struct greeting *greeting, const char *fmt, ...)
	printf_like(2, 3);

static enum err refuse(struct greeting *greeting, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	buf_vprintf(&greeting->why, fmt, args);
	va_end(args);
	return ERR_CANNOT;
}

/* False also while the directory has not arrived. */
static bool is_full_master(const struct node *node)
{
	struct directory_member own;
	struct store_txn *txn;
	bool is_master;

	if (!node_read_begin(node, 0, &txn))
		return false;
	is_master = directory_member_find(txn, node->identity.node, &own) &&
		    (roles_shown(own.roles) & DIRECTORY_ROLE_MASTER);
	return node_read_end(&txn) && is_master;
}

/* A copy that is being detached still has the members of its original. */
static enum bootstrap_phase phase_of(const struct node *node)
{
	if (node->identity.node == 0)
		return node->join ? BOOTSTRAP_JOINING : BOOTSTRAP_BLANK;
	if (!node->serving || !node->identity.ready || node->join ||
	    node->stopping || node->awaits_upgrade ||
	    node->identity.copy_of[0] || !is_full_master(node))
		return BOOTSTRAP_MEMBER;
	return BOOTSTRAP_ADMITS;
}

/* ---- the member that it was ---- */

static bool has_address(const struct directory_member *row,
			struct slice address)
{
	for (unsigned i = 0; i < row->address_count; i++)
		if (slice_eq_nocase(row->addresses[i], address))
			return true;
	return false;
}

static bool is_former(const struct bootstrap_request *request,
		      const struct directory_member *row)
{
	return request->is_named ? slice_eq_nocase(row->name, request->name)
				 : has_address(row, request->address);
}

/* The present member, or else the last one that was removed. */
static void find_former(struct greeting *greeting, struct store_txn *txn,
			struct directory_member *former_r)
{
	struct slice key = sha256_slice(&greeting->asked->key_hash);
	struct directory_member row;
	struct directory_walk walk;

	*former_r = (struct directory_member){
		.state = DIRECTORY_MEMBER_REMOVED,
		.roles = DIRECTORY_ROLES_ALL,
		.weight = 1,
	};
	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &row)) {
		if (directory_member_has_key(&row, key))
			greeting->known = row.node;
		if (is_former(&greeting->request, &row) &&
		    (row.state != DIRECTORY_MEMBER_REMOVED ||
		     former_r->state == DIRECTORY_MEMBER_REMOVED))
			*former_r = row;
	}
	directory_walk_end(&walk);
}

/* What the node's settings leave open stays as it was. */
static void fill_token(struct greeting *greeting,
		       const struct directory_member *former)
{
	const struct bootstrap_request *request = &greeting->request;

	buf_add_slice(&greeting->zone,
		      request->zone.len > 0 ? request->zone : former->zone);
	greeting->token = (struct directory_token){
		.name = request->name,
		.roles = request->roles ? request->roles : former->roles,
		.zone = buf_slice(&greeting->zone),
		.weight = former->weight,
	};
	if (former->state == DIRECTORY_MEMBER_REMOVED && former->weight == 0)
		greeting->token.weight = 1;
}

/* What JOIN would refuse must not cost a member first. */
static enum err check_request(struct greeting *greeting, struct store_txn *txn)
{
	const struct bootstrap_request *request = &greeting->request;
	const struct node *node = greeting->flow.node;
	struct directory_member namesake;

	if (request->feature_level < node_feature_level(node))
		return refuse(greeting, "this release is too old for the "
					"cluster: upgrade murderd");
	if (directory_member_find_name(txn, request->name, &namesake) &&
	    namesake.node != greeting->former)
		return refuse(greeting,
			      "a member at another address has the name %.*s: "
			      "set bootstrap.name",
			      SLICE_FMT(request->name));
	return ERR_NONE;
}

static enum err check_silence(struct greeting *greeting,
			      const struct directory_member *former)
{
	const struct bootstrap_request *request = &greeting->request;
	const struct node *node = greeting->flow.node;
	uint64_t needed_ms = TUNED(stranger_silence_ms, STRANGER_SILENCE_MS);
	uint64_t age_ms = reports_age_ms(node->reports, former->node);

	if (former->node == node->identity.node || age_ms < RUNNING_MS)
		return refuse(greeting, BOOTSTRAP_TWIN " %.*s",
			      SLICE_FMT(former->name));
	if (request->is_guessed &&
	    !(request->is_named &&
	      slice_eq_nocase(former->name, request->name)))
		return refuse(greeting,
			      "only DNS says that this node is %.*s, and a "
			      "stale record would replace the wrong member: "
			      "set its hostname or cluster_address",
			      SLICE_FMT(former->name));
	if ((has_address(former, request->address) &&
	     slice_eq_nocase(former->name, request->name)) ||
	    (age_ms >= needed_ms &&
	     reports_listened_ms(node->reports) >= needed_ms))
		return ERR_NONE;
	return refuse(greeting,
		      "the member %.*s has this node's name or address, but "
		      "not both, so it is replaced only after a minute of "
		      "silence",
		      SLICE_FMT(former->name));
}

static enum err read_members(struct flow *flow, struct store_txn *txn)
{
	struct greeting *greeting = flow->owner;
	struct directory_member former;
	enum err err;

	find_former(greeting, txn, &former);
	if (greeting->known) {
		if (directory_member_find(txn, greeting->known, &former) &&
		    former.state != DIRECTORY_MEMBER_REMOVED)
			return ERR_NONE;
		return refuse(greeting, "this node was removed while it was "
					"joining: restart it to join again");
	}
	fill_token(greeting, &former);
	if (former.state == DIRECTORY_MEMBER_REMOVED)
		return check_request(greeting, txn);
	greeting->former = former.node;
	buf_add_slice(&greeting->replaced, former.name);
	greeting->dials =
		!roles_are_enforced(txn) ||
		roles_connect(DIRECTORY_ROLE_MASTER, former.roles, false);
	err = check_silence(greeting, &former);
	return err ? err : check_request(greeting, txn);
}

/* ---- `murderctl node remove` ---- */

static bool loses_mail(const json_t *result)
{
	return field_number(result, "messages") > 0 ||
	       field_number(result, "unasked") > 0 ||
	       field_length(result, "elsewhere") > 0;
}

static void command_ended(struct admin_sink *sink, struct admin_reply *reply)
{
	struct greeting *greeting = container_of(sink, struct greeting, sink);
	const char *name = buf_cstr(&greeting->replaced);
	enum err err = ERR_NONE;

	if (reply->err == ERR_INUSE)
		err = refuse(greeting, BOOTSTRAP_TWIN " %s", name);
	else if (reply->err)
		err = refuse(greeting, "replacing %s: %.*s", name,
			     SLICE_FMT(reply->text));
	else if (loses_mail(reply->result))
		err = refuse(greeting,
			     "%s may have had the only copy of some messages: "
			     "put its data directory back, or run `murderctl "
			     "node remove --lose-bodies %s` on a master",
			     name, name);
	flow_resume(&greeting->flow, err);
}

/* No loss is agreed to, so `remove` refuses one. */
static void run_command(struct greeting *greeting, const char *command)
{
	json_t *args = FIELDS("name", buf_slice(&greeting->replaced), "node",
			      greeting->former);

	greeting->caller =
		admin_operator(greeting->flow.node, "bootstrap", NULL);
	greeting->sink = (struct admin_sink){ .end = command_ended };
	admin_run(&greeting->caller, command, args, &greeting->sink);
	json_decref(args);
}

/* ---- the steps ---- */

enum {
	READ,
	VERIFY,
	CHOOSE,
	LOOK,
	DIAL,
	TOKEN,
	MARK,
	REMOVE
};

static enum err read_file(struct flow *flow)
{
	struct greeting *greeting = flow->owner;

	if (!bootstrap_secret_read(flow->node->settings->bootstrap.secret_file,
				   &greeting->own_why,
				   &greeting->channel.secret))
		return ERR_NONE;
	return refuse(greeting, "it cannot use its bootstrap.secret_file");
}

static struct flow_next read_secret(struct flow *flow)
{
	if (!bootstrap_is_set(flow->node->settings))
		return flow_end(flow, refuse(flow->owner,
					     "it has no bootstrap settings"));
	return flow_on_pool(flow, read_file, VERIFY);
}

static struct flow_next verify(struct flow *flow)
{
	struct greeting *greeting = flow->owner;
	struct slice payload;
	enum err err = ERR_NONE;

	greeting->channel.client = greeting->asked->key_hash;
	greeting->channel.server = flow->node->key_hash;
	if (!bootstrap_unseal(&greeting->channel, BOOTSTRAP_TO_SERVER,
			      greeting->asked->ask, &payload))
		err = refuse(greeting, "the two nodes have different secrets "
				       "in bootstrap.secret_file");
	else if (bootstrap_request_decode(payload, &greeting->request))
		err = refuse(greeting,
			     "the request is from an incompatible release");
	else if (greeting->request.joins &&
		 phase_of(flow->node) != BOOTSTRAP_ADMITS)
		err = refuse(greeting, "it is not ready to admit a node");
	else if (greeting->request.reminds)
		seeker_remind(daemon_of(flow->node)->seeker,
			      greeting->request.name);
	if (err || !greeting->request.joins)
		return flow_end(flow, err);
	return flow_read_directory(flow, read_members, CHOOSE);
}

static struct flow_next choose(struct flow *flow)
{
	struct greeting *greeting = flow->owner;

	if (flow->read.err)
		return flow_end(
			flow,
			refuse(greeting,
			       "the cluster has no majority: start its other "
			       "nodes; if they are lost for good, run "
			       "`murderctl recover` on a surviving one"));
	if (flow->err || greeting->known)
		return flow_end(flow, flow->err);
	if (!greeting->former)
		return flow_go(flow, TOKEN);
	if (reports_age_ms(flow->node->reports, greeting->former) == UINT64_MAX)
		return flow_delay(flow, FIRST_REPORT_MS, LOOK);
	return flow_go(flow, LOOK);
}

static struct flow_next look(struct flow *flow)
{
	run_command(flow->owner, "node.remove.look");
	return flow_wait(DIAL);
}

static void dialled(struct peers_join *call)
{
	struct greeting *greeting = call->owner;
	enum err err = ERR_NONE;

	if (!call->has_key)
		err = refuse(greeting, "it does not reach this node at %s: %s",
			     call->address, call->text);
	buf_fini(&call->answer);
	flow_resume(&greeting->flow, err);
}

/* A machine's own name leads to itself, even if the cluster knows another. */
static struct flow_next dial(struct flow *flow)
{
	const struct bootstrap_request survey = { .joins = false };
	struct greeting *greeting = flow->owner;
	struct bootstrap_channel channel = { greeting->channel.secret,
					     greeting->channel.server,
					     greeting->channel.client };
	struct buf payload = { 0 };

	if (greeting->dials && !flow->node->stopping) {
		MUST(bootstrap_request_encode(&survey, &payload) == ERR_NONE);
		bootstrap_seal(&channel, BOOTSTRAP_TO_SERVER,
			       buf_slice(&payload), &greeting->probe);
		buf_add_slice(&greeting->address, greeting->request.address);
		greeting->call = (struct peers_join){
			.address = buf_cstr(&greeting->address),
			.pin = &greeting->asked->key_hash,
			.ask = buf_slice(&greeting->probe),
			.reply_ms = PEERS_CONNECT_MS,
			.home = flow->home,
			.owner = greeting,
		};
		peers_join(flow->node->peers, &greeting->call, dialled);
	} else {
		flow_resume(flow, ERR_NONE);
	}
	secret_wipe(&channel, sizeof(channel));
	buf_fini(&payload);
	return flow_wait(TOKEN);
}

static struct flow_next create_token(struct flow *flow)
{
	struct greeting *greeting = flow->owner;
	struct directory_token_put command = { .token = greeting->token };
	uint64_t now_ms = node_guarded_time_ms(flow->node);
	struct random *random = flow->node->random;
	enum err err;

	/* A late request of a dead process would replace its successor. */
	if (flow->node->stopping || atomic_load(&greeting->asked->is_gone))
		return flow_end(flow, ERR_CLOSED);
	random->fill(random, greeting->token_secret, WELCOME_SECRET_SIZE);
	sha256(slice_of(greeting->token_secret, WELCOME_SECRET_SIZE),
	       &command.token.hash);
	command.token.expires_at_ms = now_ms + TOKEN_LIFE_MS;
	err = directory_token_put_encode(&command, flow_command(flow));
	flow->proposal.time_ms = now_ms;
	return flow_propose(flow, 0, DIRECTORY_TOKEN_PUT, err,
			    greeting->former ? MARK : FLOW_DONE);
}

/* ERR_END: it had no mail yet, so no volume has lost any. */
static enum err encode_mark(struct flow *flow, struct store_txn *txn)
{
	const struct greeting *greeting = flow->owner;
	struct directory_group group;
	struct directory_walk walk;
	bool had_mail = false;

	directory_group_walk(&walk, txn);
	while (directory_group_next(&walk, &group))
		for (unsigned i = 0; i < group.replica_count; i++)
			had_mail |=
				group.group != 0 && group.homes > 0 &&
				group.replicas[i].node == greeting->former &&
				group.replicas[i].state ==
					DIRECTORY_REPLICA_SERVING;
	directory_walk_end(&walk);
	if (!had_mail || roles_is_witness(txn, greeting->former) ||
	    !node_has(flow->node, FEATURE_NODE_MARKS))
		return ERR_END;
	return node_mark_encode(txn, NODE_MARK_REPLACED, greeting->former,
				node_time_ms(flow->node), flow_command(flow));
}

static struct flow_next mark_former(struct flow *flow)
{
	enum err err = flow_read(flow, 0, encode_mark);

	if (err == ERR_END)
		return flow_go(flow, REMOVE);
	return flow_propose(flow, 0, DIRECTORY_SETTING_PUT, err, REMOVE);
}

static struct flow_next remove_former(struct flow *flow)
{
	struct greeting *greeting = flow->owner;

	LOG_WARN("bootstrap: %s is back without its data: replacing node %u",
		 buf_cstr(&greeting->replaced), greeting->former);
	run_command(greeting, "node.remove");
	return flow_wait(FLOW_DONE);
}

static const struct flow_step steps[] = {
	[READ] = { "read the secret", read_secret, THEN(VERIFY) },
	[VERIFY] = { "check the proof", verify, THEN(CHOOSE) },
	[CHOOSE] = { "find the former member", choose, THEN(LOOK, TOKEN),
		     TAKES_ERRORS },
	[LOOK] = { "see what its removal would lose", look, THEN(DIAL),
		   WAITS_LONG },
	[DIAL] = { "dial the node", dial, THEN(TOKEN), WAITS_LONG },
	[TOKEN] = { "create a token", create_token, THEN(MARK) },
	[MARK] = { "note the replacement", mark_former, THEN(REMOVE) },
	[REMOVE] = { "remove the former member", remove_former, THEN_END,
		     WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("a bootstrap request", steps);

/* ---- the reply ---- */

static void send_state(const struct greeting *greeting)
{
	struct node *node = greeting->flow.node;
	struct bootstrap_state state = {
		.phase = phase_of(node),
		.position = seeker_position(daemon_of(node)->seeker),
	};
	struct buf payload = { 0 };
	struct buf sealed = { 0 };

	bootstrap_list_hash(node->settings, &state.list);
	memcpy(state.cluster, node->identity.cluster, sizeof(state.cluster));
	MUST(bootstrap_state_encode(&state, &payload) == ERR_NONE);
	bootstrap_seal(&greeting->channel, BOOTSTRAP_TO_CLIENT,
		       buf_slice(&payload), &sealed);
	peers_answer(node->peers, greeting->asked, buf_slice(&sealed));
	buf_fini(&payload);
	buf_fini(&sealed);
}

static void send_refusal(struct greeting *greeting)
{
	struct node *node = greeting->flow.node;
	uint64_t now_ms = clock_mono_ms(io_loop_clock(node->main));
	struct buf *logged =
		greeting->own_why.len ? &greeting->own_why : &greeting->why;
	char host[IO_ADDR_TEXT_MAX];

	if (greeting->flow.err == ERR_LIMIT)
		buf_add_str(&greeting->why,
			    "too many nodes have joined within an hour: see "
			    "`murderctl token list`");
	if (greeting->why.len == 0)
		buf_printf(&greeting->why, "the join did not finish: %s",
			   err_text(greeting->flow.err));
	if (now_ms >= daemon_of(node)->greeter_quiet_until_ms) {
		daemon_of(node)->greeter_quiet_until_ms = now_ms + LOG_PAUSE_MS;
		io_addr_host(&greeting->asked->addr, host);
		LOG_WARN("bootstrap: refused %s: %s", host, buf_cstr(logged));
	}
	peers_refuse(node->peers, greeting->asked, buf_cstr(&greeting->why));
}

/* Model step S5. */
static void admit(const struct greeting *greeting)
{
	const struct welcome_ask ask = {
		.secret = slice_of(greeting->token_secret, WELCOME_SECRET_SIZE),
		.name = greeting->request.name,
		.addresses = { greeting->request.address },
		.address_count = 1,
		.feature_level = greeting->request.feature_level,
	};

	CRASH_POINT("bootstrap_admit");
	admit_join(greeting->flow.node, greeting->asked, &ask);
}

static void ended(struct flow *flow)
{
	struct greeting *greeting = flow->owner;

	if (flow->err)
		send_refusal(greeting);
	else if (!greeting->request.joins)
		send_state(greeting);
	else if (greeting->known)
		admit_again(flow->node, greeting->asked, greeting->known);
	else
		admit(greeting);
	buf_fini(&greeting->why);
	buf_fini(&greeting->own_why);
	buf_fini(&greeting->replaced);
	buf_fini(&greeting->zone);
	buf_fini(&greeting->address);
	buf_fini(&greeting->probe);
	secret_wipe(greeting, sizeof(*greeting));
	mem_free(greeting);
}

static void begin(struct task *task)
{
	flow_start(&container_of(task, struct greeting, task)->flow, &table,
		   ended);
}

bool greeter_take(struct node *node, struct peers_asked *asked)
{
	struct greeting *greeting;

	if (!bootstrap_is_sealed(asked->ask))
		return false;
	greeting = mem_zalloc(1, sizeof(*greeting));
	greeting->asked = asked;
	flow_init(&greeting->flow, node, node->main, greeting);
	task_post(io_loop_executor(node->main), &greeting->task, begin);
	return true;
}
