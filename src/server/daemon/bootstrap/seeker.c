/*
 * A blank node looks for its cluster (bootstrap.h). Each round reads the
 * secret, asks all listed addresses at once, and does what decide.h says.
 *
 * Whatever fails becomes the text of `status`, and another round follows.
 */
#include <string.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/members/roles.h"
#include "cluster/plan/bootstrap/decide.h"
#include "node/core/node_peers.h"
#include "node/flow/flow.h"
#include "node/settings/bootstrap_settings.h"
#include "server/daemon/bootstrap/bootstrap.h"
#include "server/daemon/daemon_impl.h"
#include "server/daemon/node_serve.h"

#define ROUND_PAUSE_MS 500
#define JOIN_PAUSE_MS 2000 /* after a refusal, which costs the member more */
#define LOG_PAUSE_MS 5000  /* between two lines about the wait */
#define LOG_AFTER_MS 2000  /* nodes that start together log no wait */

/* So many refusals in a row are no late report of this node's former life. */
#define TWIN_REFUSALS 3

/* Before a new cluster. A member may just have dialled a former address. */
#define REMINDERS_WAIT_MS (PEERS_CONNECT_MS + 2 * BOOTSTRAP_REMINDER_MS)

struct seeker {
	struct node *node;
	struct flow flow;
	struct timer pause;
	bool stopped;

	struct sha256 secret;
	struct bootstrap_call probes[BOOTSTRAP_MEMBERS_MAX + 1];
	unsigned running; /* probes */
	struct bootstrap_survey survey;
	struct bootstrap_survey before;
	struct bootstrap_decision decision; /* the last one */
	unsigned joins;                     /* attempts so far */
	unsigned twins;         /* refusals in a row for a running namesake */
	const char *asked_with; /* this node's address in the last attempt */
	struct buf gave_up;     /* why, after TWIN_REFUSALS */
	struct buf survivor;    /* the last member that has sent a reminder */

	struct buf why;    /* the round has not made a member of this node */
	struct buf logged; /* the last such text in the log */
	uint64_t quiet_until_ms;
};

/* ---- the survey ---- */

static void probed(struct peers_join *call)
{
	struct bootstrap_call *probe =
		container_of(call, struct bootstrap_call, join);
	struct seeker *seeker = call->owner;
	struct bootstrap_finding *finding =
		&seeker->survey.at[probe - seeker->probes];

	*finding = (struct bootstrap_finding){
		.address = call->address,
		.has_key = call->has_key,
		.key = call->key,
	};
	finding->failure = bootstrap_call_state(probe, &finding->state);
	bootstrap_call_fini(probe);
	if (--seeker->running == 0)
		flow_resume(&seeker->flow, ERR_NONE);
}

static void start_probe(struct seeker *seeker, const char *address)
{
	const struct bootstrap_request request = { .joins = false };
	struct bootstrap_call *probe = &seeker->probes[seeker->running++];

	probe->channel.secret = seeker->secret;
	probe->join.owner = seeker;
	bootstrap_call(probe, seeker->node, address, &request, probed);
}

/* ---- acting on it ---- */

static void created(void *arg, enum err err, const char *why)
{
	struct seeker *seeker = arg;

	if (err)
		buf_printf(&seeker->why,
			   "cannot create the cluster: %s; fix the cause, then "
			   "restart murderd",
			   why[0] ? why : err_text(err));
	flow_resume(&seeker->flow, err);
}

static void create(struct seeker *seeker, struct slice name)
{
	LOG_INFO("bootstrap: no listed node is in a cluster: creating one");
	CRASH_POINT("bootstrap_create");
	daemon_create(seeker->node, name, created, seeker);
}

/* DNS alone has told this node which one it is, and DNS can be stale. */
static bool is_named_by_dns(const struct seeker *seeker)
{
	return seeker->survey.finds_address &&
	       !seeker->node->settings->bootstrap.name;
}

/* Of "HOST:PORT". No host name begins with a bracket or has only digits. */
static bool is_numeric(const char *address)
{
	return address[0] == '[' ||
	       address[strspn(address, "0123456789.")] == ':';
}

static void give_up(struct seeker *seeker, const char *why)
{
	buf_clear(&seeker->gave_up);
	buf_printf(&seeker->gave_up,
		   "gave up joining (%s): give this node its own "
		   "bootstrap.name and address, or stop the other for good; "
		   "then restart murderd",
		   why);
	if (is_named_by_dns(seeker))
		buf_printf(&seeker->gave_up,
			   "; if %s leads here by mistake, just correct DNS",
			   seeker->asked_with);
	buf_add_slice(&seeker->why, buf_slice(&seeker->gave_up));
	seeker->quiet_until_ms = 0;
}

static void joined(void *arg, enum err err, const char *why)
{
	struct seeker *seeker = arg;

	seeker->twins = strstr(why, BOOTSTRAP_TWIN) ? seeker->twins + 1 : 0;
	if (seeker->twins == TWIN_REFUSALS)
		give_up(seeker, why);
	else if (err)
		buf_printf(&seeker->why, "cannot join through %s yet: %s",
			   seeker->decision.member->address,
			   why[0] ? why : err_text(err));
	flow_resume(&seeker->flow, err);
}

static void join(struct seeker *seeker, struct slice name)
{
	const struct bootstrap_finding *member = seeker->decision.member;
	struct node *node = seeker->node;
	const struct settings_bootstrap *bootstrap = &node->settings->bootstrap;
	struct bootstrap_channel channel = { seeker->secret, node->key_hash,
					     member->key };
	const struct bootstrap_request request = {
		.joins = true,
		.name = name,
		.is_named = bootstrap->name != NULL,
		.is_guessed = seeker->survey.finds_address &&
			      !is_numeric(seeker->decision.address),
		.address = slice_str(seeker->decision.address),
		.roles = bootstrap_roles(node->settings),
		.zone = slice_str(bootstrap->zone ? bootstrap->zone : ""),
		.feature_level = own_feature_level(),
	};
	struct buf payload = { 0 };
	struct buf sealed = { 0 };
	enum err err = bootstrap_request_encode(&request, &payload);

	seeker->asked_with = seeker->decision.address;
	if (seeker->joins++ == 0)
		LOG_INFO("bootstrap: joining the cluster of %s as %.*s",
			 member->address, SLICE_FMT(name));
	bootstrap_seal(&channel, BOOTSTRAP_TO_SERVER, buf_slice(&payload),
		       &sealed);
	if (err)
		joined(seeker, err, "set bootstrap.name and cluster_address");
	else
		daemon_join_sealed(node,
				   &(struct sealed_join){ name, member->address,
							  &member->key,
							  buf_slice(&sealed) },
				   joined, seeker);
	secret_wipe(&channel, sizeof(channel));
	buf_fini(&payload);
	buf_fini(&sealed);
}

/* ---- a round ---- */

enum {
	READ,
	SURVEY,
	DECIDE
};

/* `murderctl join` may be under way, or have made a member of this node. */
static bool is_free(const struct seeker *seeker)
{
	const struct node *node = seeker->node;

	return !seeker->stopped && !node->join && node->identity.node == 0;
}

static enum err read_file(struct flow *flow)
{
	struct seeker *seeker = flow->owner;

	return bootstrap_secret_read(
		flow->node->settings->bootstrap.secret_file, &seeker->why,
		&seeker->secret);
}

static struct flow_next read_secret(struct flow *flow)
{
	return flow_on_pool(flow, read_file, SURVEY);
}

static struct flow_next survey(struct flow *flow)
{
	struct seeker *seeker = flow->owner;
	const struct settings *settings = flow->node->settings;

	if (!is_free(seeker))
		return flow_end(flow, ERR_BUSY);
	for (unsigned i = 0; i < seeker->survey.listed; i++)
		start_probe(seeker, settings->bootstrap.members.at[i]);
	if (seeker->survey.own == seeker->survey.listed)
		start_probe(seeker, settings->cluster_address);
	return flow_wait(DECIDE);
}

static struct flow_next decide(struct flow *flow)
{
	struct seeker *seeker = flow->owner;
	struct bootstrap_decision *decision = &seeker->decision;
	bool confirms = decision->action == BOOTSTRAP_CONFIRM;
	struct buf name = { 0 };

	if (!is_free(seeker))
		return flow_end(flow, ERR_BUSY);
	*decision = bootstrap_decide(&seeker->survey,
				     confirms ? &seeker->before : NULL,
				     seeker->joins, &seeker->why);
	if (decision->action == BOOTSTRAP_WAIT)
		return flow_end(flow, ERR_NONE);
	if (seeker->twins > 0 &&
	    strcmp(decision->address, seeker->asked_with) != 0)
		seeker->twins = 0;
	if (seeker->twins == TWIN_REFUSALS) {
		buf_add_slice(&seeker->why, buf_slice(&seeker->gave_up));
		return flow_end(flow, ERR_NONE);
	}
	if (decision->action == BOOTSTRAP_CONFIRM) {
		seeker->before = seeker->survey;
		return flow_end(flow, ERR_NONE);
	}
	bootstrap_name(flow->node->settings, decision->address, &name);
	if (decision->action == BOOTSTRAP_CREATE)
		create(seeker, buf_slice(&name));
	else
		join(seeker, buf_slice(&name));
	buf_fini(&name);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step steps[] = {
	[READ] = { "read the secret", read_secret, THEN(SURVEY) },
	[SURVEY] = { "ask the listed nodes", survey, THEN(DECIDE), WAITS_LONG },
	[DECIDE] = { "create or join the cluster", decide, THEN_END,
		     WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("bootstrap", steps);

/*
 * A twin that kept asking would replace the member at its next restart. One
 * that may turn out to be another node goes on with surveys alone.
 */
static bool goes_on(const struct seeker *seeker)
{
	return seeker->node->identity.node == 0 &&
	       (seeker->twins < TWIN_REFUSALS || is_named_by_dns(seeker));
}

static void report(struct seeker *seeker)
{
	struct node *node = seeker->node;
	struct buf *shown = &node->server->bootstrap_wait;
	uint64_t now_ms = clock_mono_ms(io_loop_clock(node->main));

	buf_set(shown, buf_slice(&seeker->why));
	if (slice_eq(buf_slice(shown), buf_slice(&seeker->logged)) ||
	    now_ms < seeker->quiet_until_ms)
		return;
	LOG_WARN("bootstrap: %s", buf_cstr(shown));
	buf_set(&seeker->logged, buf_slice(shown));
	seeker->quiet_until_ms = now_ms + LOG_PAUSE_MS;
}

/* A list of one node admits no others, so none can have survived. */
static void await_reminders(struct seeker *seeker)
{
	struct node *node = seeker->node;

	buf_clear(&node->server->bootstrap_wait);
	buf_add_str(&node->server->bootstrap_wait,
		    "all listed nodes are empty; about to create the cluster");
	timer_set(io_loop_timers(node->main), &seeker->pause,
		  seeker->survey.listed > 1 ? REMINDERS_WAIT_MS : 0);
}

static void round_ended(struct flow *flow)
{
	struct seeker *seeker = flow->owner;
	bool was_refused = seeker->decision.action == BOOTSTRAP_JOIN;

	secret_wipe(&seeker->secret, sizeof(seeker->secret));
	if (seeker->stopped)
		return;
	if (!flow->err && seeker->decision.action == BOOTSTRAP_CONFIRM) {
		await_reminders(seeker);
		return;
	}
	seeker->decision.action = BOOTSTRAP_WAIT;
	if (!goes_on(seeker))
		seeker->quiet_until_ms = 0;
	if (seeker->why.len > 0)
		report(seeker);
	if (goes_on(seeker))
		timer_set(io_loop_timers(flow->node->main), &seeker->pause,
			  was_refused ? JOIN_PAUSE_MS : ROUND_PAUSE_MS);
}

static void round_begin(struct timer *timer)
{
	struct seeker *seeker = container_of(timer, struct seeker, pause);

	buf_clear(&seeker->why);
	flow_start(&seeker->flow, &table, round_ended);
}

/* ---- life ---- */

/*
 * A key that was kept from lost data, or copied with a machine, must not pass
 * for that member: it would vote without its log.
 */
enum err seeker_prepare(struct node *node, struct buf *why)
{
	struct sha256 secret;
	enum err err = bootstrap_secret_read(
		node->settings->bootstrap.secret_file, why, &secret);

	secret_wipe(&secret, sizeof(secret));
	if (!err)
		err = peers_renew_key(node->settings->data,
				      node->settings->hostname, why);
	if (!err)
		err = daemon_open_links(node, why);
	return err ? err : node_listen_nodes(node, why);
}

struct seeker *seeker_new(struct node *node)
{
	const uint8_t needed = DIRECTORY_ROLE_MASTER | DIRECTORY_ROLE_BACKEND;
	const struct settings *settings = node->settings;
	struct seeker *seeker = mem_zalloc(1, sizeof(*seeker));
	uint8_t roles = roles_shown(bootstrap_roles(settings));

	seeker->node = node;
	seeker->quiet_until_ms =
		clock_mono_ms(io_loop_clock(node->main)) + LOG_AFTER_MS;
	seeker->survey = (struct bootstrap_survey){
		.key = node->key_hash,
		.can_create = roles == 0 || (roles & needed) == needed,
		.finds_address = settings->bootstrap.finds_address,
		.may_create = settings->bootstrap.create,
		.listed = settings->bootstrap.members.count,
		.own = bootstrap_index(settings,
				       slice_str(settings->cluster_address)),
	};
	bootstrap_list_hash(settings, &seeker->survey.list);
	buf_add_str(&node->server->bootstrap_wait,
		    "contacting the nodes of bootstrap.members");
	flow_init(&seeker->flow, node, node->main, seeker);
	timer_init(&seeker->pause, round_begin);
	node_peers_start(node);
	timer_set(io_loop_timers(node->main), &seeker->pause, 0);
	return seeker;
}

unsigned seeker_position(const struct seeker *seeker)
{
	return seeker ? seeker->decision.position : 0;
}

void seeker_remind(struct seeker *seeker, struct slice member)
{
	if (!seeker)
		return;
	buf_set(&seeker->survivor, member);
	seeker->survey.survivor = buf_cstr(&seeker->survivor);
}

void seeker_stop(struct seeker *seeker)
{
	if (!seeker)
		return;
	seeker->stopped = true;
	timer_stop(io_loop_timers(seeker->node->main), &seeker->pause);
}

bool seeker_is_busy(const struct seeker *seeker)
{
	return seeker && flow_is_active(&seeker->flow);
}

void seeker_free(struct seeker **seekerp)
{
	struct seeker *seeker = *seekerp;

	*seekerp = NULL;
	if (!seeker)
		return;
	buf_fini(&seeker->node->server->bootstrap_wait);
	buf_fini(&seeker->why);
	buf_fini(&seeker->logged);
	buf_fini(&seeker->gave_up);
	buf_fini(&seeker->survivor);
	mem_free(seeker);
}
