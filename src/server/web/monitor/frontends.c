/*
 * Reports of ready frontends (frontends.h). A report is the address as text,
 * "192.0.2.1:10143", or empty if the node is no longer ready. A space and the
 * address for POP3 may follow.
 */
#include "server/web/monitor/frontends.h"

#include "cluster/directory/directory.h"
#include "io/net/network.h"
#include "node/core/node_peers.h"
#include "node/flow/job.h"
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
	struct job job;
	struct io_addr addresses[FRONTEND_PROTOCOLS];
	bool reported; /* the last report had the address */
	struct frontend others[PEERS_MAX];
	size_t next; /* in `others` */
};

static void report(struct job *job)
{
	struct frontends *frontends = job->state;
	struct node *node = job->node;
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
				job_now_ms(&frontends->job) + REPORT_VALID_MS;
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
		if (entry->valid_until_ms > job_now_ms(&frontends->job) &&
		    entry->addresses[protocol].kind != IO_ADDR_NONE &&
		    peers_may_reach(frontends->job.node->peers, entry->node)) {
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
		readiness_check(frontends->job.node, DIRECTORY_ROLE_FRONTEND);
	bool has_address = frontends->addresses[protocol].kind != IO_ADDR_NONE;

	*address_r = frontends->addresses[protocol];
	if (has_address && !unready)
		return true;
	return choose_other(frontends, protocol, address_r) ||
	       (has_address && unready->last_resort);
}

static void init(struct job *job)
{
	struct frontends *frontends = job->state;
	struct io_addr address;

	job->node->server->frontends = frontends;
	if (settings_nginx_address(job->node->settings, &address))
		frontends->addresses[FRONTEND_IMAP] = address;
	if (settings_nginx_pop3_address(job->node->settings, &address))
		frontends->addresses[FRONTEND_POP3] = address;
}

static bool has_any_address(struct job *job)
{
	const struct frontends *frontends = job->state;

	return frontends->addresses[FRONTEND_IMAP].kind != IO_ADDR_NONE ||
	       frontends->addresses[FRONTEND_POP3].kind != IO_ADDR_NONE;
}

static enum err run(struct job *job)
{
	report(job);
	return ERR_NONE;
}

const struct job_type frontends_job = {
	.name = "nginx-address",
	JOB_STATE(struct frontends),
	.run = run,
	.is_wanted = has_any_address,
	.every_ms = REPORT_MS,
	.init = init,
	.stop = report, /* withdraws the address */
};
