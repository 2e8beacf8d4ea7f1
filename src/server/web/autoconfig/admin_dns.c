/*
 * `murderctl dns`: the records by which clients find the servers of a domain
 * (RFC 6186, RFC 8314, RFC 5804 and RFC 6764).
 */
#include "node/settings/autoconfig_settings.h"
#include "server/admin/admin_call.h"

#define HTTPS_PORT 443

struct zone {
	struct slice domain;
	json_t *records;
};

static void add_record(struct zone *zone, json_t *name, const char *type,
		       json_t *data)
{
	json_array_append_new(zone->records,
			      json_pack("{s:o, s:s, s:o}", "name", name, "type",
					type, "data", data));
}

static void add_service(struct zone *zone, const char *service,
			unsigned priority,
			const struct autoconfig_server *server)
{
	add_record(zone,
		   json_sprintf("_%s._tcp.%.*s.", service,
				SLICE_FMT(zone->domain)),
		   "SRV",
		   json_sprintf("%u 1 %u %.*s.", priority, server->port,
				SLICE_FMT(server->host)));
}

/* Thunderbird uses no SRV record for its document, and no other port. */
static void add_alias(struct zone *zone, const struct autoconfig_server *web)
{
	struct buf name = { 0 };

	buf_printf(&name, "autoconfig.%.*s", SLICE_FMT(zone->domain));
	if (web && web->port == HTTPS_PORT &&
	    !slice_eq_nocase(web->host, buf_slice(&name)))
		add_record(zone, json_sprintf("%s.", buf_cstr(&name)), "CNAME",
			   json_sprintf("%.*s.", SLICE_FMT(web->host)));
	buf_fini(&name);
}

void admin_dns(struct admin_call *call)
{
	struct autoconfig_servers servers =
		autoconfig_servers(call->node->settings);
	struct zone zone = { .domain = admin_text_or_none(call, "name") };

	(void)slice_cut_end(&zone.domain, '.');
	if (!autoconfig_is_host(zone.domain)) {
		admin_fail(call, ERR_INVALID,
			   "\"%.*s\" is not a DNS name; give an international "
			   "domain in its xn-- form",
			   SLICE_FMT(zone.domain));
		return;
	}
	if (servers.count == 0) {
		admin_fail(call, ERR_CANNOT,
			   "the public names of the servers are unknown; set "
			   "autoconfig.servers and run `murderctl reload`");
		return;
	}
	zone.records = json_array();
	/* Clients compare priorities across services: RFC 6186 section 3.4. */
	for (unsigned i = 0; i < servers.count; i++) {
		const struct autoconfig_server *server = &servers.at[i];

		if (server->protocol != AUTOCONFIG_HTTPS) {
			add_service(&zone, server->scheme, i, server);
			continue;
		}
		add_service(&zone, "caldavs", i, server);
		add_service(&zone, "carddavs", i, server);
		add_service(&zone, "autodiscover", i, server);
	}
	add_alias(&zone, autoconfig_find(&servers, AUTOCONFIG_HTTPS));
	admin_ok(call, json_pack("{s:o}", "records", zone.records));
}
