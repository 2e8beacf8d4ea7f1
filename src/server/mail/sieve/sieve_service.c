/*
 * The Sieve service of a node (sieve_service.h).
 */
#include "server/mail/sieve/sieve_service.h"

#include "base/log.h"
#include "base/mem.h"
#include "server/core/settings/settings_watch.h"
#include "server/mail/sieve/away.h"
#include "server/mail/sieve/script_cache.h"

const char *sieve_count_name(enum sieve_count what)
{
	static const char *const names[] = {
#define X(name, label) label,
		SIEVE_COUNT_LIST(X)
#undef X
	};

	return names[what];
}

static bool site_has_chain(const struct node *node)
{
	const struct sieve_site *site = sieve_service_of(node)->site;
	const struct settings_sieve *sieve = &node->settings->sieve;

	return site->before.count > 0 || site->after.count > 0 ||
	       site->fallback.count > 0 || sieve->user_before ||
	       sieve->user_after;
}

static bool has_attached(struct store_txn *txn, uint64_t user_id)
{
	struct directory_walk walk;
	struct script script;
	bool found;

	script_walk_attached(&walk, txn, user_id);
	found = script_next(&walk, &script);
	directory_walk_end(&walk);
	return found;
}

bool sieve_applies(const struct node *node, struct store_txn *txn,
		   uint64_t user_id)
{
	struct script script;

	return site_has_chain(node) ||
	       script_find_active(txn, user_id, &script) ||
	       has_attached(txn, user_id) || away_of(txn, user_id).enabled;
}

/* ---- the site's scripts ---- */

static void add_line(void *arg, const char *key, const char *text)
{
	buf_printf(arg, "%s: %s\n", key, text);
}

static void report_site(const struct node *node, const struct sieve_site *site)
{
	struct config_files files;

	sieve_site_digests(site, &files);
	for (unsigned i = 0; i <= CONFIG_SIEVE_DEFAULT; i++)
		settings_watch_note_file(node->server->settings_watch,
					 (enum config_file)i, files.digests[i]);
}

/* False: `problems` has a line for each fault, and nothing has changed. */
static bool load_site(struct node *node, struct buf *problems)
{
	struct sieve_service *service = sieve_service_of(node);
	const struct sieve_site *old = service->site;
	struct sieve_site *site =
		sieve_site_load(node->settings, add_line, problems);

	if (!site)
		return false;
	if (old && strcmp(old->digest, site->digest) == 0) {
		sieve_site_free(&site);
		return true;
	}
	if (old || site->before.count || site->after.count ||
	    site->global.count || site->fallback.count)
		LOG_INFO(
			"Sieve scripts of the site: %zu before, %zu after, %zu "
			"global, digest %s",
			site->before.count, site->after.count,
			site->global.count, site->digest);
	buf_add(&service->sites, &site, sizeof(struct sieve_site *));
	service->site = site;
	report_site(node, site);
	return true;
}

static void on_reloaded(void *arg, const struct node_event *event)
{
	if (!load_site(arg, event->reload.problems))
		buf_add_str(event->reload.problems,
			    "the site's Sieve scripts were not reloaded: the "
			    "old ones stay in use\n");
}

enum err sieve_service_open(struct node *node, struct buf *why)
{
	struct sieve_service *service = mem_zalloc(1, sizeof(*service));

	node->server->sieve = service;
	service->cache = script_cache_new();
	if (!load_site(node, why)) {
		why->len = slice_find(buf_slice(why), '\n');
		return ERR_INVALID;
	}
	node_subscribe(&node->events, NODE_EVENT_RELOADED, on_reloaded, node);
	return ERR_NONE;
}

void sieve_service_close(struct server *server)
{
	const size_t size = sizeof(struct sieve_site *);
	struct sieve_service *service = server->sieve;
	struct sieve_site *site;

	if (!service)
		return;
	for (size_t at = 0; at < service->sites.len; at += size) {
		memcpy(&site, service->sites.data + at, size);
		sieve_site_free(&site);
	}
	buf_fini(&service->sites);
	script_cache_free(&service->cache);
	mem_free(service);
	server->sieve = NULL;
}
