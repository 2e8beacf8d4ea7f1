/*
 * Starts, stops and frees the rows of services.def.
 */
#include "base/panic.h"
#include "node/bodies/repair.h"
#include "node/control/export.h"
#include "node/control/import.h"
#include "node/control/retire.h"
#include "node/core/health/disk_health.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_courier.h"
#include "node/core/node_peers.h"
#include "node/core/restart/removed.h"
#include "node/core/roster.h"
#include "node/flow/job.h"
#include "node/mesh/loopback.h"
#include "node/objects/object_reads.h"
#include "node/objects/objects.h"
#include "server/accounts/binding/second_opinion.h"
#include "server/daemon/daemon_impl.h"
#include "server/accounts/external/external.h"
#include "server/accounts/foreign/gate.h"
#include "server/protocols/imap/imap_service.h"
#include "server/protocols/jmap/push/pusher.h"
#include "server/accounts/sso/oauth.h"
#include "server/accounts/login/client_login.h"
#include "server/core/conn/trace.h"
#include "server/core/outbound/authzid_check.h"
#include "server/admin/runtime/sessions.h"
#include "server/mail/mailbox/mail_service.h"

static void no_stop(const void *service unused_arg)
{
}

static bool never_busy(const void *service unused_arg)
{
	return false;
}

static void no_free(const void *servicep unused_arg)
{
}

/* The clock lives as long as the node: the groups need it to open. */
static struct cluster_clock *run_clock(struct node *node)
{
	cluster_clock_start(node->clock);
	return node->clock;
}

/* Tests lead channels and queries to this node itself. */
static struct loopback *loop_back(struct node *node)
{
	struct loopback *loopback = imap_service_loop_back(node);

	if (loopback)
		daemon_serve_queries(node);
	return loopback;
}

struct service {
	const struct job_type *job; /* or else the other members */
	bool is_basic;
	void (*start)(struct node *node);
	void (*stop)(struct node *node);
	bool (*is_busy)(const struct node *node);
	void (*release)(struct node *node);
};

#define OWNER_node(node) (node)
#define OWNER_server(node) ((node)->server)
#define OWNER_daemon(node) daemon_of(node)

/* Adapters, so that the compiler checks the types of each row. */
#define ADAPTERS(owner, name, start, stop, is_busy, release) \
	static void start_##name(struct node *node)          \
	{                                                    \
		OWNER_##owner(node)->name = start(node);     \
	}                                                    \
	static void stop_##name(struct node *node)           \
	{                                                    \
		stop(OWNER_##owner(node)->name);             \
	}                                                    \
	static bool is_busy_##name(const struct node *node)  \
	{                                                    \
		return is_busy(OWNER_##owner(node)->name);   \
	}                                                    \
	static void release_##name(struct node *node)        \
	{                                                    \
		release(&OWNER_##owner(node)->name);         \
	}

/* A job that others look up is declared in its header too. */
#pragma GCC diagnostic ignored "-Wredundant-decls"

#define JOB(name) extern const struct job_type name##_job;
#define BASIC ADAPTERS
#define SERVICE ADAPTERS
#include "server/daemon/services.def"
#undef JOB
#undef BASIC
#undef SERVICE

#define FUNCTIONS(name) \
	start_##name, stop_##name, is_busy_##name, release_##name

static const struct service services[] = {
#define JOB(name) { .job = &name##_job },
#define BASIC(owner, name, ...) { NULL, true, FUNCTIONS(name) },
#define SERVICE(owner, name, ...) { NULL, false, FUNCTIONS(name) },
#include "server/daemon/services.def"
};

static bool is_basic(const struct service *service)
{
	return service->job ? service->job->is_basic : service->is_basic;
}

static bool runs(const struct node *node, const struct service *service)
{
	return daemon_of(node)->has_services &&
	       (is_basic(service) || !node->awaits_upgrade);
}

static void start(struct node *node, const struct service *service)
{
	if (service->job)
		(void)job_start(node, service->job);
	else
		service->start(node);
}

static void stop(struct node *node, const struct service *service)
{
	if (service->job)
		job_stop(job_find(node, service->job));
	else
		service->stop(node);
}

static bool is_busy(const struct node *node, const struct service *service)
{
	return service->job ? job_is_busy(job_find(node, service->job))
			    : service->is_busy(node);
}

static void release(struct node *node, const struct service *service)
{
	if (service->job)
		job_free(job_find(node, service->job));
	else
		service->release(node);
}

static void review_logins(void *arg, const struct node_event *event)
{
	client_logins_review(arg, event->directory.events,
			     event->directory.count);
}

static void admit_clients(struct node *node)
{
	atomic_store(&node->server->mail->channels_closed, false);
	node_subscribe(&node->events, NODE_EVENT_DIRECTORY_APPLIED,
		       review_logins, node);
}

void services_start(struct node *node)
{
	daemon_of(node)->has_services = true;
	for (size_t i = 0; i < ARRAY_LEN(services); i++)
		if (runs(node, &services[i]))
			start(node, &services[i]);
	if (node->awaits_upgrade)
		atomic_store(&node->server->mail->channels_closed, true);
	else
		admit_clients(node);
	node_run_replicas(node);
}

void services_start_rest(struct node *node)
{
	MUST(node->awaits_upgrade);
	for (size_t i = 0; i < ARRAY_LEN(services); i++)
		if (!is_basic(&services[i]))
			start(node, &services[i]);
	node->awaits_upgrade = false;
	admit_clients(node);
	/* The new services have missed these. */
	node_peers_wake(node);
	node_run_intents(node);
	node_announce(&node->events, NODE_EVENT_MIGRATIONS_CHANGED);
}

void services_stop(struct node *node)
{
	for (size_t i = 0; i < ARRAY_LEN(services); i++)
		if (runs(node, &services[i]))
			stop(node, &services[i]);
}

bool services_are_busy(const struct node *node)
{
	for (size_t i = 0; i < ARRAY_LEN(services); i++)
		if (runs(node, &services[i]) && is_busy(node, &services[i]))
			return true;
	return false;
}

void services_free(struct node *node)
{
	for (size_t i = ARRAY_LEN(services); i > 0; i--)
		if (runs(node, &services[i - 1]))
			release(node, &services[i - 1]);
	daemon_of(node)->has_services = false;
}
