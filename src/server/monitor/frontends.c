/*
 * Reports of ready frontends (frontends.h). A report is the address as text,
 * "192.0.2.1:10143", or empty if the node is no longer ready.
 */
#include "server/monitor/frontends.h"

#include "base/mem.h"
#include "cluster/directory/directory.h"
#include "io/network.h"
#include "node/core/node.h"
#include "node/core/node_peers.h"
#include "server/conn/server.h"
#include "server/monitor/readiness.h"

#define REPORT_MS 500
#define REPORT_VALID_MS 2000
#define LEVEL_FRONTENDS 6

struct frontend {
	uint32_t node;
	uint64_t valid_until_ms;
	struct io_addr address;
};

struct frontends {
	struct node *node;
	struct timer timer;
	bool has_address;
	struct io_addr address;
	bool reported; /* the last report had the address */
	struct frontend others[PEERS_MAX];
	size_t next; /* in `others` */
};

static uint64_t now_ms(const struct frontends *frontends)
{
	return clock_mono_ms(io_loop_clock(frontends->node->main));
}

static void report(struct frontends *frontends)
{
	struct node *node = frontends->node;
	bool ready = !readiness_check(node, DIRECTORY_ROLE_FRONTEND);
	char text[IO_ADDR_TEXT_MAX] = "";

	if ((!ready && !frontends->reported) ||
	    node_feature_level(node) < LEVEL_FRONTENDS)
		return;
	if (ready)
		io_addr_text(&frontends->address, text);
	frontends->reported = ready;
	node_peers_tell(node, 0, TOLD_FRONTEND, slice_str(text));
}

static void on_timer(struct timer *timer)
{
	struct frontends *frontends =
		container_of(timer, struct frontends, timer);

	report(frontends);
	timer_set(io_loop_timers(frontends->node->main), timer, REPORT_MS);
}

/* The node's entry, or else the one that expires first. */
static struct frontend *entry_for(struct frontends *frontends, uint32_t node)
{
	struct frontend *oldest = &frontends->others[0];

	for (size_t i = 0; i < PEERS_MAX; i++) {
		struct frontend *entry = &frontends->others[i];

		if (entry->node == node)
			return entry;
		if (entry->valid_until_ms < oldest->valid_until_ms)
			oldest = entry;
	}
	return oldest;
}

void frontends_take(struct node *node, uint32_t from, struct slice payload)
{
	struct frontends *frontends = node->server->frontends;
	struct frontend *entry = entry_for(frontends, from);

	*entry = (struct frontend){ .node = from };
	if (io_addr_parse_with_port(payload, &entry->address))
		entry->valid_until_ms = now_ms(frontends) + REPORT_VALID_MS;
}

static bool choose_other(struct frontends *frontends, struct io_addr *address_r)
{
	for (size_t i = 0; i < PEERS_MAX; i++) {
		const struct frontend *entry =
			&frontends->others[frontends->next];

		frontends->next = (frontends->next + 1) % PEERS_MAX;
		if (entry->valid_until_ms > now_ms(frontends) &&
		    peers_may_reach(frontends->node->peers, entry->node)) {
			*address_r = entry->address;
			return true;
		}
	}
	return false;
}

bool frontends_choose(struct frontends *frontends, struct io_addr *address_r)
{
	const struct unready *unready =
		readiness_check(frontends->node, DIRECTORY_ROLE_FRONTEND);

	*address_r = frontends->address;
	if (frontends->has_address && !unready)
		return true;
	return choose_other(frontends, address_r) ||
	       (frontends->has_address && unready->last_resort);
}

struct frontends *frontends_new(struct node *node)
{
	struct frontends *frontends = mem_zalloc(1, sizeof(*frontends));

	frontends->node = node;
	frontends->has_address =
		settings_nginx_address(node->settings, &frontends->address);
	timer_init(&frontends->timer, on_timer);
	if (frontends->has_address)
		timer_set(io_loop_timers(node->main), &frontends->timer,
			  REPORT_MS);
	return frontends;
}

void frontends_stop(struct frontends *frontends)
{
	timer_stop(io_loop_timers(frontends->node->main), &frontends->timer);
	report(frontends);
}

void frontends_free(struct frontends **frontendsp)
{
	mem_free(*frontendsp);
	*frontendsp = NULL;
}
