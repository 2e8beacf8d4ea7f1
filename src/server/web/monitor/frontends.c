/*
 * Reports of ready frontends (frontends.h). A report is the address as text,
 * "192.0.2.1:10143", or empty if the node is no longer ready. A space and the
 * address for POP3 may follow.
 */
#include "server/web/monitor/frontends.h"

#include "base/mem.h"
#include "base/timer_repeat.h"
#include "cluster/directory/directory.h"
#include "io/net/network.h"
#include "node/core/node.h"
#include "node/core/node_peers.h"
#include "server/core/conn/server.h"
#include "server/web/monitor/readiness.h"

#define REPORT_MS 500
#define REPORT_VALID_MS 2000

struct frontend {
	uint32_t node;
	uint64_t valid_until_ms;
	struct io_addr addresses[FRONTEND_PROTOCOLS]; /* zeroed: none */
};

struct frontends {
	struct node *node;
	struct timer timer;
	struct io_addr addresses[FRONTEND_PROTOCOLS];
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
	char text[IO_ADDR_TEXT_MAX];
	struct buf all = { 0 };

	if (!ready && !frontends->reported)
		return;
	for (unsigned i = 0; ready && i < FRONTEND_PROTOCOLS; i++) {
		if (frontends->addresses[i].kind == IO_ADDR_NONE)
			continue;
		io_addr_text(&frontends->addresses[i], text);
		buf_printf(&all, "%s%s", i > 0 ? " " : "", text);
	}
	frontends->reported = ready;
	node_peers_tell_later(node, 0, TOLD_FRONTEND, buf_slice(&all));
	buf_fini(&all);
}

static void on_timer(struct timer *timer)
{
	struct frontends *frontends =
		container_of(timer, struct frontends, timer);

	report(frontends);
	timer_repeat(io_loop_timers(frontends->node->main), timer, REPORT_MS);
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
	for (unsigned i = 0; i < FRONTEND_PROTOCOLS; i++)
		if (io_addr_parse_with_port(slice_cut(&payload, ' '),
					    &entry->addresses[i]))
			entry->valid_until_ms =
				now_ms(frontends) + REPORT_VALID_MS;
		else
			entry->addresses[i].kind = IO_ADDR_NONE;
}

static bool choose_other(struct frontends *frontends,
			 enum frontend_protocol protocol,
			 struct io_addr *address_r)
{
	for (size_t i = 0; i < PEERS_MAX; i++) {
		const struct frontend *entry =
			&frontends->others[frontends->next];

		frontends->next = (frontends->next + 1) % PEERS_MAX;
		if (entry->valid_until_ms > now_ms(frontends) &&
		    entry->addresses[protocol].kind != IO_ADDR_NONE &&
		    peers_may_reach(frontends->node->peers, entry->node)) {
			*address_r = entry->addresses[protocol];
			return true;
		}
	}
	return false;
}

bool frontends_choose(struct frontends *frontends,
		      enum frontend_protocol protocol,
		      struct io_addr *address_r)
{
	const struct unready *unready =
		readiness_check(frontends->node, DIRECTORY_ROLE_FRONTEND);
	bool has_address = frontends->addresses[protocol].kind != IO_ADDR_NONE;

	*address_r = frontends->addresses[protocol];
	if (has_address && !unready)
		return true;
	return choose_other(frontends, protocol, address_r) ||
	       (has_address && unready->last_resort);
}

struct frontends *frontends_new(struct node *node)
{
	struct frontends *frontends = mem_zalloc(1, sizeof(*frontends));
	struct io_addr address;

	frontends->node = node;
	if (settings_nginx_address(node->settings, &address))
		frontends->addresses[FRONTEND_IMAP] = address;
	if (settings_nginx_pop3_address(node->settings, &address))
		frontends->addresses[FRONTEND_POP3] = address;
	timer_init(&frontends->timer, on_timer);
	if (frontends->addresses[FRONTEND_IMAP].kind != IO_ADDR_NONE ||
	    frontends->addresses[FRONTEND_POP3].kind != IO_ADDR_NONE)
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
