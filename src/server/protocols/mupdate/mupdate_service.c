/*
 * The MUPDATE service of a node (mupdate_service.h).
 */
#include "server/protocols/mupdate/mupdate_service.h"

#include "base/mem.h"
#include "base/panic.h"
#include "node/core/node.h"
#include "server/protocols/mupdate/mupdate_link.h"

void mupdate_service_open(struct server *server)
{
	struct mupdate_service *mupdate = mem_zalloc(1, sizeof(*mupdate));

	mupdate->moments =
		mem_zalloc(server->loop_count, sizeof(*mupdate->moments));
	for (unsigned i = 0; i < server->loop_count; i++)
		moments_init(&mupdate->moments[i], server->loops[i]);
	server->node->budget.directory_readers +=
		server->loop_count * MOMENTS_MAX;
	server->mupdate = mupdate;
}

void mupdate_service_configure(struct server *server)
{
	const struct settings *settings = server->node->settings;
	struct mupdate_config *config =
		ARENA_NEW(&server->configs, struct mupdate_config);

	*config = (struct mupdate_config){
		.hostname = settings->hostname,
		.software = SERVER_SOFTWARE,
		.version = PACKAGE_VERSION,
		.login_timeout_ms = (uint32_t)settings->login_timeout_ms,
		.idle_timeout_ms = (uint32_t)settings->idle_timeout_ms,
		.login_delay_ms = (uint32_t)settings->login_delay_ms,
		.login_failures = settings->login_failures_per_connection,
		.plain_without_tls = settings->plain_without_tls,
		.compress = true,
	};
	server->mupdate->config = config;
}

void mupdate_service_close(struct server *server)
{
	for (unsigned i = 0; i < server->loop_count; i++)
		MUST(list_empty(&server->mupdate->moments[i].open));
	mem_free(server->mupdate->moments);
	mem_free(server->mupdate);
	server->mupdate = NULL;
}
