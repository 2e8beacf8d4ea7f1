/*
 * The records of zone.h. Each is checked on a thread of its own, so a name that
 * gets no answer does not delay the others.
 */
#include "server/web/autoconfig/zone.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/text/base64.h"
#include "io/net/dns.h"
#include "node/core/node.h"
#include "server/core/json/json_fields.h"
#include "server/web/autoconfig/dns_judge.h"

#define HTTPS_PORT 443
#define STRING_MAX 255 /* bytes of one string of a TXT record */
#define POLL_MS 20

struct zone_record {
	struct io_dns dns;
	struct arena arena;
	struct dns_question question;
	struct dns_verdict verdict;
};

static bool ask(void *arg, struct slice name, const char *type, struct buf *out)
{
	return io_dns_ask(arg, name, type, out);
}

static void judge_record(struct io_dns *dns)
{
	struct zone_record *record = container_of(dns, struct zone_record, dns);

	record->verdict = dns_judge(&record->question);
}

static void free_record(struct io_dns *dns)
{
	struct zone_record *record = container_of(dns, struct zone_record, dns);

	arena_fini(&record->arena);
	mem_free(record);
}

void zone_fini(struct zone *zone)
{
	for (unsigned i = 0; i < zone->count; i++)
		if (zone->deadline_ms)
			io_dns_release(&zone->at[i]->dns);
		else
			free_record(&zone->at[i]->dns);
	json_decref(zone->records);
}

/* ---- the records ---- */

/* The question's name is what precedes the domain. `data` is taken over. */
static void add_record(struct zone *zone, const char *purpose,
		       struct dns_question question, json_t *data)
{
	static const char *const types[] = {
		[DNS_MX] = "MX", [DNS_SRV] = "SRV", [DNS_CNAME] = "CNAME"
	};
	struct zone_record *record = mem_zalloc(1, sizeof(*record));
	const char *name =
		arena_printf(&record->arena, "%.*s%.*s.",
			     SLICE_FMT(question.name), SLICE_FMT(zone->domain));

	record->question = (struct dns_question){
		question.kind,
		slice_str(name),
		arena_slice(&record->arena, question.value),
		arena_slice(&record->arena, question.mx_hosts),
		ask,
		&record->dns
	};
	record->dns.work = judge_record;
	record->dns.free = free_record;
	record->verdict =
		(struct dns_verdict){ "unknown",
				      "too many checks are under way" };
	MUST(zone->count < ZONE_RECORDS_MAX);
	zone->at[zone->count++] = record;
	field_append(zone->records,
		     FIELDS("name", name, "type",
			    question.kind <= DNS_CNAME ? types[question.kind]
						       : (const char *)"TXT",
			    "data", data, "purpose", purpose));
}

/* Both policies are mild, as the domain may have further senders. */
void zone_add_mail(struct zone *zone, const struct autoconfig_servers *mx)
{
	struct dns_question question = { .kind = DNS_MX,
					 .name = SLICE_LIT("") };
	struct buf hosts = { 0 };

	for (unsigned i = 0; i < mx->count; i++)
		buf_printf(&hosts, "%s%.*s", i ? " " : "",
			   SLICE_FMT(mx->at[i].host));
	question.mx_hosts = buf_slice(&hosts);
	for (unsigned i = 0; i < mx->count; i++) {
		question.value = mx->at[i].host;
		add_record(zone, "mx", question,
			   json_sprintf("10 %.*s.", SLICE_FMT(question.value)));
	}
	question.kind = DNS_SPF;
	add_record(zone, "spf", question, json_string("\"v=spf1 mx ~all\""));
	question.kind = DNS_DMARC;
	question.name = SLICE_LIT("_dmarc.");
	add_record(zone, "dmarc", question,
		   json_string("\"v=DMARC1; p=none\""));
	buf_fini(&hosts);
}

void zone_add_dkim(struct zone *zone, struct slice public, const char *purpose)
{
	struct buf name = { 0 }, text = { 0 }, data = { 0 };
	size_t start;

	if (public.len == 0)
		return;
	dkim_add_selector(public, &name);
	buf_add_str(&name, "._domainkey.");
	buf_add_str(&text, "v=DKIM1; k=rsa; p=");
	start = text.len;
	base64_encode(public, &text);
	for (size_t at = 0; at < text.len; at += STRING_MAX)
		buf_printf(
			&data, "%s\"%.*s\"", at ? " " : "",
			SLICE_FMT(slice_first(slice_from(buf_slice(&text), at),
					      STRING_MAX)));
	add_record(zone, purpose,
		   (struct dns_question){
			   .kind = DNS_DKIM,
			   .name = buf_slice(&name),
			   .value = slice_from(buf_slice(&text), start) },
		   json_string(buf_cstr(&data)));
	buf_fini(&name);
	buf_fini(&text);
	buf_fini(&data);
}

static void add_service(struct zone *zone, const char *service,
			unsigned priority,
			const struct autoconfig_server *server)
{
	struct buf name = { 0 }, place = { 0 };

	buf_printf(&name, "_%s._tcp.", service);
	buf_printf(&place, "%u %.*s", server->port, SLICE_FMT(server->host));
	add_record(zone, "clients",
		   (struct dns_question){ .kind = DNS_SRV,
					  .name = buf_slice(&name),
					  .value = buf_slice(&place) },
		   json_sprintf("%u 1 %s.", priority, buf_cstr(&place)));
	buf_fini(&name);
	buf_fini(&place);
}

/* Thunderbird uses no SRV record for its document, and no other port. */
static void add_alias(struct zone *zone, const struct autoconfig_server *web)
{
	struct slice name = SLICE_LIT("autoconfig.");
	struct slice host = web->host;

	if (web->port == HTTPS_PORT && !(slice_cut_prefix_nocase(&host, name) &&
					 slice_eq_nocase(host, zone->domain)))
		add_record(zone, "clients",
			   (struct dns_question){ .kind = DNS_CNAME,
						  .name = name,
						  .value = web->host },
			   json_sprintf("%.*s.", SLICE_FMT(web->host)));
}

void zone_add_clients(struct zone *zone,
		      const struct autoconfig_servers *servers)
{
	/* Clients compare priorities across services: RFC 6186 section 3.4. */
	for (unsigned i = 0; i < servers->count; i++) {
		const struct autoconfig_server *server = &servers->at[i];

		if (server->protocol != AUTOCONFIG_HTTPS) {
			add_service(zone, server->scheme, i, server);
			continue;
		}
		add_service(zone, "caldavs", i, server);
		add_service(zone, "carddavs", i, server);
		add_service(zone, "autodiscover", i, server);
	}
	if (autoconfig_find(servers, AUTOCONFIG_HTTPS))
		add_alias(zone, autoconfig_find(servers, AUTOCONFIG_HTTPS));
}

/* ---- the check ---- */

enum {
	START,
	COLLECT
};

static struct flow_next start(struct flow *flow)
{
	struct zone *zone = flow->owner;

	zone->deadline_ms =
		flow_now_ms(flow) + TUNED(dns_check_ms, ZONE_CHECK_MS);
	for (unsigned i = 0; i < zone->count; i++)
		io_dns_start(&zone->at[i]->dns);
	return flow_go(flow, COLLECT);
}

/* An old key may never have been published. */
static struct flow_next collect(struct flow *flow)
{
	struct zone *zone = flow->owner;

	for (unsigned i = 0; i < zone->count; i++)
		if (!zone->at[i]->dns.is_done && !flow->node->stopping &&
		    flow_now_ms(flow) < zone->deadline_ms)
			return flow_delay(flow, POLL_MS, COLLECT);
	for (unsigned i = 0; i < zone->count; i++) {
		json_t *record = json_array_get(zone->records, i);
		struct dns_verdict verdict = zone->at[i]->dns.is_done
						     ? zone->at[i]->verdict
						     : DNS_NO_ANSWER;

		field_set(record, "state", verdict.state);
		field_set(record, "problem", verdict.problem);
		zone->faults += verdict.problem &&
				!field_is(record, "purpose", "dkim_old");
	}
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[START] = { "ask the DNS", start, THEN(COLLECT) },
	[COLLECT] = { "collect its answers", collect, THEN(COLLECT) },
};

const struct flow_table zone_check = FLOW_TABLE("a DNS check", steps);
