/*
 * The callbacks that the daemon gives to the node, with the table of handlers
 * for messages from other nodes.
 */
#include "node/clones/clones.h"
#include "node/control/admit.h"
#include "node/control/last_copy.h"
#include "node/control/manager.h"
#include "node/control/peer_frontiers.h"
#include "node/control/reports.h"
#include "node/control/roster_writer.h"
#include "node/control/survey.h"
#include "node/control/topology.h"
#include "node/core/health/disk_health.h"
#include "node/core/node_peers.h"
#include "node/core/roster.h"
#include "node/jobs/claims.h"
#include "node/jobs/upkeep/upkeep.h"
#include "node/jobs/witness.h"
#include "server/objects/bucket_watch.h"
#include "server/offsite/offsite.h"
#include "server/health/checks.h"
#include "server/health/troubles.h"
#include "server/placement/placement.h"
#include "server/wipe/wipe.h"
#include "server/accounts/binding/second_opinion.h"
#include "server/objects/move_check.h"
#include "server/certificate/holder.h"
#include "server/core/conn/ticket_keys.h"
#include "server/core/settings/majority.h"
#include "server/daemon/bootstrap/bootstrap.h"
#include "server/daemon/daemon_impl.h"
#include "server/accounts/login/login_guard.h"
#include "server/mail/sieve/sender.h"
#include "server/web/monitor/frontends.h"
#include "server/accounts/foreign/gate.h"
#include "server/admin/objects/orders.h"
#include "server/admin/runtime/sessions.h"
#include "server/admin/runtime/survey.h"

static void on_report(struct node *node, uint32_t from, struct slice payload)
{
	reports_take(node->reports, from, payload);
	troubles_note_running(node->server->troubles, from);
}

static void on_order(struct node *node, uint32_t from, struct slice payload)
{
	manager_order(node->manager, from, payload);
}

static void on_claim(struct node *node, uint32_t from,
		     struct slice payload unused_arg)
{
	claims_called(node, from);
}

static void on_key_known(struct node *node, uint32_t from, struct slice payload)
{
	roster_key_known(node->roster, from, payload);
}

static void on_troubles(struct node *node, uint32_t from, struct slice payload)
{
	troubles_take(node->server->troubles, from, payload);
}

static void on_sweep(struct node *node, uint32_t from unused_arg,
		     struct slice payload)
{
	upkeep_sweep_soon(node->upkeep);
	if (!slice_eq(payload, UPKEEP_SWEEP_ONLY))
		(void)wipe_soon(node);
}

static void on_send_now(struct node *node, uint32_t from unused_arg,
			struct slice payload unused_arg)
{
	if (node->server->sender)
		sender_try_now(node->server->sender);
}

static void on_links(struct node *node, uint32_t from, struct slice payload)
{
	topology_take_links(node->topology, from, payload);
}

static void on_bodies_read(struct node *node, uint32_t from,
			   struct slice payload)
{
	manager_on_last_copy(node, from, payload);
	witness_on_bodies_read(node, from, payload);
}

static void on_account_wanted(struct node *node, uint32_t from unused_arg,
			      struct slice payload)
{
	second_opinions_take(daemon_of(node)->second_opinions, payload);
}

static void on_ask(struct node *node, struct peers_asked *asked)
{
	if (!greeter_take(node, asked) && !clones_take_inquiry(node, asked))
		admit_ask(node, asked);
}

#define BASIC .is_basic = true
#define FULL .is_basic = false

static const struct node_message messages[] = {
	[TOLD_TICKET_KEYS] = { ticket_keys_take, FULL },
	[TOLD_CERTIFICATE] = { certificate_take_message, FULL },
	[TOLD_FRONTEND] = { frontends_take, FULL },
	[TOLD_OFFSITE] = { offsite_take_report, FULL },
	[TOLD_LOGINS] = { login_guard_take_notes, FULL },
	[TOLD_ACCOUNT_WANTED] = { on_account_wanted, FULL },
	[TOLD_DISK] = { disk_health_take, BASIC },
	[TOLD_LAST_COPY_ASKED] = { last_copy_on_request, BASIC },
	[TOLD_LAST_COPY_READ] = { on_bodies_read, BASIC },
	[TOLD_FRONTIERS_ASKED] = { peer_frontiers_on_request, BASIC },
	[TOLD_FRONTIERS] = { witness_take_frontiers, BASIC },
	[TOLD_REPORT] = { on_report, BASIC },
	[TOLD_VERSION] = { reports_take_version, BASIC },
	[TOLD_PLACEMENT] = { placement_take_report, BASIC },
	[TOLD_ORDER] = { on_order, BASIC },
	[TOLD_CLAIM] = { on_claim, FULL },
	[TOLD_KEY_ASKED] = { roster_key_asked, BASIC },
	[TOLD_KEY_KNOWN] = { on_key_known, BASIC },
	[TOLD_TROUBLES] = { on_troubles, BASIC },
	[TOLD_CHECKS] = { checks_take, FULL },
	[TOLD_SWEEP] = { on_sweep, BASIC },
	[TOLD_SEND_NOW] = { on_send_now, FULL },
	[TOLD_LINKS] = { on_links, BASIC },
	[TOLD_LINK_REPORT] = { topology_take_report, BASIC },
	[TOLD_SESSIONS_ASKED] = { sessions_on_question, FULL },
	[TOLD_SESSIONS_ANSWER] = { admin_survey_on_answer, FULL },
	[TOLD_TRACE_ASKED] = { admin_trace_on_question, FULL },
	[TOLD_LOGBOOK_ASKED] = { admin_log_on_question, FULL },
	[TOLD_OBJECTS_ORDER] = { orders_on_order, FULL },
	[TOLD_OBJECTS_ANSWER] = { orders_on_answer, FULL },
	[TOLD_OBJECTS_REACH] = { bucket_probe_take, FULL },
	[TOLD_GATE_ASKED] = { gate_on_question, FULL },
	[TOLD_GATE_ANSWER] = { gate_on_answer, FULL },
	[TOLD_ROLL_CALL] = { clones_take_roll_call, BASIC },
};

const struct node_hooks daemon_hooks = {
	.stop = daemon_stop,
	.init = daemon_init,
	.join = daemon_join,
	.admit = on_ask,
	.counts_as_full = majority_calls_full,
	.is_halted = survey_is_halted,
	.check_move = move_check_start,
	.messages = messages,
	.message_kinds = ARRAY_LEN(messages),
};
