/*
 * A node is settled if it is ready, and has caught up once since its start.
 * The failure of another node therefore never takes it out.
 *
 * An orchestrator has no backup servers. So a node that can serve stays in
 * while no other does better, as when all disks are full.
 */
#include "server/web/monitor/settled.h"

#include <string.h>

#include "cluster/directory/directory.h"
#include "node/core/node.h"
#include "server/web/monitor/observer.h"
#include "server/web/monitor/readiness.h"
#include "server/web/monitor/status_json.h"

/* After a start or an election, no node seems caught up for a moment. */
#define NONE_CAUGHT_UP_MS 10000

static const struct unready catching_up = {
	.reason = "catching_up",
	.text = "the node has not caught up since its start",
};

static void respond(struct monitor_link *link, const struct unready *unready)
{
	struct buf text = { 0 };

	if (unready)
		buf_printf(&text, "%s: %s\n", unready->reason, unready->text);
	else
		buf_add_str(&text, "settled\n");
	monitor_link_respond_text(link, unready ? 503 : 200, buf_cstr(&text));
	buf_fini(&text);
}

static bool is_frontend(const json_t *member)
{
	const json_t *role;

	for (size_t i = 0; (role = status_item(member, "roles", i)); i++)
		if (strcmp(json_string_value(role), "frontend") == 0)
			return true;
	return false;
}

static void observed(struct monitor_link *link)
{
	struct monitor *monitor = link->monitor;
	const json_t *status = monitor->observer->status;
	uint64_t now_ms = clock_mono_ms(io_loop_clock(monitor->node->main));
	const json_t *member;
	bool any = false;

	for (size_t i = 0; (member = status_item(status, "members", i)); i++) {
		if (!field_flag(member, "caught_up"))
			continue;
		any |= is_frontend(member);
		if (field_number(member, "node") ==
		    monitor->node->identity.node)
			monitor->has_caught_up = true;
	}
	if (any)
		monitor->last_resort_at_ms = 0;
	else if (monitor->last_resort_at_ms == 0)
		monitor->last_resort_at_ms = now_ms + NONE_CAUGHT_UP_MS;
	if (monitor->has_caught_up ||
	    (!any && now_ms >= monitor->last_resort_at_ms))
		respond(link, NULL);
	else
		respond(link, &catching_up);
}

void health_settled(void *owner, const struct http_request *request unused_arg)
{
	struct monitor_link *link = owner;
	struct monitor *monitor = link->monitor;
	const struct unready *unready =
		readiness_check(monitor->node, DIRECTORY_ROLE_FRONTEND);

	if (unready && !readiness_is_last_resort(monitor->node, unready)) {
		monitor->last_resort_at_ms = 0;
		respond(link, unready);
	} else if (monitor->has_caught_up) {
		respond(link, NULL);
	} else {
		observer_await(monitor->observer, link, observed);
	}
}
