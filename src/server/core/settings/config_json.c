/*
 * Writes the values of settings (config_json.h). Nodes compare digests of what
 * this file writes, so a released spelling must not change.
 */
#include "server/core/settings/config_json.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <inttypes.h>
#include <string.h>

#include "auth/server.h"
#include "base/panic.h"
#include "cluster/events/event_queue.h"
#include "io/net/network.h"
#include "node/core/admin_string.h"
#include "node/settings/expire_settings.h"

/* Takes the text out of `text`. */
static json_t *string_of(struct buf *text)
{
	json_t *string = admin_string(buf_slice(text));

	buf_fini(text);
	return string;
}

/* ---- numbers ---- */

struct unit {
	uint64_t factor;
	const char *name;
};

static const struct unit size_units[] = {
	{ 1ULL << 40, "T" }, { 1 << 30, "G" }, { 1 << 20, "M" },
	{ 1 << 10, "K" },    { 1, "" },
};

static const struct unit time_units[] = {
	{ 86400000, "d" }, { 3600000, "h" }, { 60000, "m" },
	{ 1000, "s" },     { 1, "ms" },
};

/* In the greatest unit that gives a whole number. */
static void add_units(uint64_t value, const struct unit *unit, struct buf *out)
{
	while (value % unit->factor != 0)
		unit++;
	if (value == 0)
		buf_add_str(out, unit == time_units ? "0s" : "0");
	else
		buf_printf(out, "%" PRIu64 "%s", value / unit->factor,
			   unit->name);
}

static json_t *units_json(uint64_t value, const struct unit *units)
{
	struct buf text = { 0 };

	if (value == SETTINGS_NO_LIMIT)
		return json_string("unlimited");
	add_units(value, units, &text);
	return string_of(&text);
}

static json_t *word_json(const char *words, unsigned index)
{
	struct slice rest = slice_str(words);
	struct slice word = slice_cut(&rest, ' ');

	while (index-- > 0)
		word = slice_cut(&rest, ' ');
	return admin_string(word);
}

/* ---- texts that may hold secrets ---- */

/* "%u" or "%{user}", and not an escaped byte. */
static bool is_variable(struct slice value)
{
	return value.len > 1 && value.data[0] == '%' &&
	       (value.len == 2 || !isxdigit(value.data[1]) ||
		!isxdigit(value.data[2]));
}

static void add_parameters(struct slice query, struct buf *out)
{
	for (uint8_t mark = '?'; query.len > 0; mark = '&') {
		struct slice value = slice_cut(&query, '&');

		buf_add_octet(out, mark);
		if (slice_find(value, '=') < value.len) {
			buf_add_slice(out, slice_cut(&value, '='));
			buf_add_octet(out, '=');
		}
		buf_add_slice(out, is_variable(value)
					   ? value
					   : SLICE_LIT(CONFIG_HIDDEN));
	}
}

/* Hides credentials, and the values of parameters other than variables. */
static void add_url(const char *url, bool hides_path, struct buf *out)
{
	const char *scheme_end = strstr(url, "://");
	const char *host = scheme_end ? scheme_end + 3 : url;
	struct slice query = slice_str(host);
	struct slice path = slice_cut(&query, '?');
	struct slice server = slice_first(path, slice_find(path, '/'));

	buf_add(out, url, (size_t)(host - url));
	path = slice_from(path, server.len);
	if (slice_find(server, '@') < server.len)
		buf_add_str(out, CONFIG_HIDDEN "@");
	while (slice_find(server, '@') < server.len)
		(void)slice_cut(&server, '@');
	buf_add_slice(out, server);
	buf_add_slice(out, hides_path && path.len > 1
				   ? SLICE_LIT("/" CONFIG_HIDDEN)
				   : path);
	add_parameters(query, out);
}

/* A query that encrypts or decrypts may have the key in a literal. */
static void add_query(const char *query, struct buf *out)
{
	bool hides = strcasestr(query, "crypt(") || strcasestr(query, "code(");
	char quote = 0;

	for (const char *at = query; *at; at++) {
		bool is_quote = hides && (*at == '\'' || *at == '"');

		if (!quote || *at == quote)
			buf_add_octet(out, (uint8_t)*at);
		if (!quote && is_quote) {
			buf_add_str(out, CONFIG_HIDDEN);
			quote = *at;
		} else if (*at == quote) {
			quote = 0;
		}
	}
}

static json_t *text_json(const struct config_row *row, const char *text)
{
	struct buf out = { 0 };
	struct slice pattern;
	uint64_t age_ms;

	if (!text)
		return json_null();
	if (row->scope & CONFIG_URL) {
		add_url(text, false, &out);
	} else if (row->scope & CONFIG_QUERY) {
		add_query(text, &out);
	} else if (row->offset == offsetof(struct settings, expire.folders) &&
		   expire_parse_rule(slice_str(text), &pattern, &age_ms)) {
		buf_printf(&out, "%.*s ", SLICE_FMT(pattern));
		add_units(age_ms, time_units, &out);
	} else {
		buf_add_str(&out, text);
	}
	return string_of(&out);
}

/* ---- lists ---- */

static json_t *texts_json(const struct config_row *row, char *const *texts,
			  unsigned count)
{
	json_t *items = json_array();

	for (unsigned i = 0; i < count; i++)
		json_array_append_new(items, text_json(row, texts[i]));
	return items;
}

static json_t *address_json(const struct settings_listen *listen, unsigned i)
{
	const struct settings_socket *socket = &listen->sockets[i];
	struct buf text = { 0 };

	buf_add_str(&text, listen->addresses[i]);
	if (listen->options[i] & SETTINGS_PROXY_PROTOCOL)
		buf_add_str(&text, " proxy_protocol");
	if (listen->options[i] & SETTINGS_TLS_OFFLOADED)
		buf_add_str(&text, " tls_offloaded");
	if (listen->options[i] & SETTINGS_TLS)
		buf_add_str(&text, " tls");
	if (socket->has_owner)
		buf_printf(&text, " owner=%" PRIu32, socket->owner);
	if (socket->has_group)
		buf_printf(&text, " group=%" PRIu32, socket->group);
	if (socket->mode != 0)
		buf_printf(&text, " mode=%04o", socket->mode);
	return string_of(&text);
}

static json_t *listen_json(const struct settings_listen *listen)
{
	json_t *items = json_array();

	for (unsigned i = 0; i < listen->count; i++)
		json_array_append_new(items, address_json(listen, i));
	return items;
}

static json_t *networks_json(const struct settings_networks *networks)
{
	json_t *items = json_array();

	for (unsigned i = 0; i < networks->count; i++) {
		const struct io_network *network = &networks->at[i];
		int family = network->kind == IO_ADDR_IPV4 ? AF_INET : AF_INET6;
		char ip[INET6_ADDRSTRLEN];

		MUST(inet_ntop(family, network->ip, ip, sizeof(ip)) != NULL);
		json_array_append_new(items,
				      json_sprintf("%s/%u", ip, network->bits));
	}
	return items;
}

static json_t *pairs_json(const struct settings_certificates *pairs)
{
	json_t *items = json_array();

	for (unsigned i = 0; i < pairs->count; i++)
		json_array_append_new(
			items,
			json_pack("{s:o, s:o}", "certificate",
				  admin_string(
					  slice_str(pairs->at[i].certificate)),
				  "key",
				  admin_string(slice_str(pairs->at[i].key))));
	return items;
}

/* The path of a webhook is often its password. */
static json_t *endpoint_json(const struct config_row *row,
			     const struct settings_endpoint *endpoint)
{
	json_t *types = json_array();
	struct buf url = { 0 };

	for (unsigned type = 0; type < EVENT_TYPES; type++)
		if (endpoint->types >> type & 1)
			json_array_append_new(types,
					      json_string(event_type_name(
						      (enum event_type)type)));
	add_url(endpoint->url, true, &url);
	return json_pack("{s:o, s:o, s:o, s:o}", "name",
			 text_json(row, endpoint->name), "url", string_of(&url),
			 "secret_file", text_json(row, endpoint->secret_file),
			 "types", types);
}

static json_t *endpoints_json(const struct config_row *row,
			      const struct settings_endpoints *endpoints)
{
	json_t *items = json_array();

	for (unsigned i = 0; i < endpoints->count; i++)
		json_array_append_new(items,
				      endpoint_json(row, &endpoints->at[i]));
	return items;
}

static json_t *percents_json(const uint8_t *percents)
{
	json_t *items = json_array();

	for (unsigned i = 0; i < SETTINGS_PERCENTS_MAX && percents[i]; i++)
		json_array_append_new(items, json_integer(percents[i]));
	return items;
}

static json_t *mechanisms_json(unsigned set)
{
	json_t *items = json_array();

	for (unsigned bit = 1; bit <= set; bit <<= 1)
		if (set & bit)
			json_array_append_new(
				items, json_string(auth_mechanism_name(
					       (enum auth_mechanism)bit)));
	return items;
}

json_t *config_json(const struct settings *settings,
		    const struct config_row *row)
{
	const void *member = config_member(settings, row);
	const struct settings_domains *domains = member;
	const struct settings_texts *texts = member;

	switch (row->type) {
	case CONFIG_TEXT:
	case CONFIG_PATH:
		return text_json(row, *(char *const *)member);
	case CONFIG_BOOL:
		return json_boolean(*(const bool *)member);
	case CONFIG_COUNT:
		return json_integer(*(const unsigned *)member);
	case CONFIG_SIZE:
		return units_json(*(const uint64_t *)member, size_units);
	case CONFIG_DURATION:
		return units_json(*(const uint64_t *)member, time_units);
	case CONFIG_LISTEN:
		return listen_json(member);
	case CONFIG_OCTET:
		return admin_string(slice_of(member, 1));
	case CONFIG_NETWORKS:
		return networks_json(member);
	case CONFIG_DOMAINS:
		return texts_json(row, domains->at, domains->count);
	case CONFIG_TEXTS:
		/* Scripts know this one as a string. */
		if (texts == &settings->events.rspamd_urls && texts->count < 2)
			return text_json(row,
					 texts->count ? texts->at[0] : NULL);
		return texts_json(row, texts->at, texts->count);
	case CONFIG_PAIRS:
		return pairs_json(member);
	case CONFIG_ENDPOINTS:
		return endpoints_json(row, member);
	case CONFIG_PERCENTS:
		return percents_json(member);
	case CONFIG_LEVEL:
	case CONFIG_CHOICE:
		return word_json(row->from, *(const unsigned *)member);
	case CONFIG_MECHANISMS:
		return mechanisms_json(*(const unsigned *)member);
	}
	PANIC("setting of type %d", (int)row->type);
}
