/*
 * Reads the configuration file against a table of what may stand in it.
 *
 * Happy path: libconfig parses, the walk visits every setting, finds its row
 * in the schema by its dotted path and lets the row's reader store the value.
 * Whatever has no row or a wrong form becomes a line of the problems; the walk
 * goes on, so that an operator sees all of them at once. Then what was read is
 * checked as a whole (node/core/settings.h).
 */
#include "cmd/config.h"

#include <errno.h>
#include <libconfig.h>
#include <limits.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "auth/hash.h"
#include "auth/server.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/printable.h"
#include "base/slice.h"
#include "base/units.h"
#include "io/network.h"
#include "io/tls.h"
#include "node/core/ldap_preset.h"
#include "server/outbound/master_link.h"
#include "cmd/settings/config_listen.h"
#include "cmd/settings/config_schema.h"
#include "cmd/config_text.h"
#include "cmd/edit_distance.h"

#define CONFIG_DEPTH_MAX 4         /* groups in groups; the schema needs 2 */
#define CONFIG_FILE_MAX (1u << 20) /* bytes */
#define CONFIG_SHOWN_MAX 100u      /* bytes of a line in a message */
#define CONFIG_TYPO_MAX 2u /* edits from an unknown key to a suggested one */

struct config_reader {
	const char *path;
	struct settings *settings;
	struct buf *problems;
	const config_setting_t *
		*found;  /* by row of the schema; NULL: not set */
	const char *key; /* of the setting that is being read */
};

static void __attribute__((format(printf, 3, 4)))
problem(const struct config_reader *reader, const config_setting_t *at,
	const char *fmt, ...)
{
	const char *file = config_setting_source_file(at);
	va_list args;

	buf_printf(reader->problems, "%s:%u: ", file ? file : reader->path,
		   (unsigned)config_setting_source_line(at));
	va_start(args, fmt);
	buf_vprintf(reader->problems, fmt, args);
	va_end(args);
	buf_add_octet(reader->problems, '\n');
}

/* A value of the wrong form: names the setting, the form and the value. */
static void __attribute__((format(printf, 3, 4)))
needs(const struct config_reader *reader, const config_setting_t *at,
      const char *fmt, ...)
{
	const char *value = config_setting_get_string(at);
	struct buf text = { 0 };
	va_list args;

	va_start(args, fmt);
	buf_vprintf(&text, fmt, args);
	va_end(args);
	if (value && strlen(value) <= CONFIG_SHOWN_MAX) {
		buf_add_str(&text, ", not \"");
		printable_add(slice_str(value), &text);
		buf_add_octet(&text, '"');
	}
	problem(reader, at, "%s needs %s", reader->key, buf_cstr(&text));
	buf_fini(&text);
}

static void set_text(char **text, const char *value)
{
	mem_free(*text);
	*text = mem_dup(value, strlen(value));
}

static void read_text(const struct config_reader *reader,
		      const struct config_row *row, const config_setting_t *at,
		      char **text)
{
	const char *value = config_setting_get_string(at);

	if (!value)
		needs(reader, at, "a string in quotes");
	else if (value[0] == '\0')
		problem(reader, at, "%s is empty", row->key);
	else if (row->type == CONFIG_PATH && value[0] != '/')
		needs(reader, at, "an absolute path: \"/...\"");
	else
		set_text(text, value);
}

/* What a row says of its bounds is known to be right. */
static uint64_t bound(enum config_type type, const char *text)
{
	uint64_t value = 0;
	enum err err = ERR_NONE;

	if (type == CONFIG_SIZE)
		err = units_size(slice_str(text), &value);
	else if (type == CONFIG_DURATION)
		err = units_duration(slice_str(text), &value);
	else
		MUST(slice_to_u64(slice_str(text), UINT32_MAX, &value));
	MUST(!err);
	return value;
}

static bool get_number(const config_setting_t *at, uint64_t *value_r)
{
	const char *text = config_setting_get_string(at);
	int value = config_setting_get_int(at);

	if (text)
		return slice_to_u64(slice_str(text), UINT64_MAX, value_r);
	*value_r = (uint64_t)value;
	return config_setting_type(at) == CONFIG_TYPE_INT && value >= 0;
}

static void read_count(const struct config_reader *reader,
		       const struct config_row *row, const config_setting_t *at,
		       unsigned *count)
{
	uint64_t value;

	if (!get_number(at, &value) || value < bound(row->type, row->from) ||
	    value > bound(row->type, row->to))
		needs(reader, at, "a number from %s to %s", row->from, row->to);
	else
		*count = (unsigned)value;
}

/* A number without a unit is a size in bytes, but no duration unless it is 0.
 */
static enum err get_unit(const config_setting_t *at, bool size,
			 uint64_t *value_r)
{
	const char *text = config_setting_get_string(at);
	struct buf plain = { 0 };
	enum err err;

	if (get_number(at, value_r))
		return size || *value_r == 0 ? ERR_NONE : ERR_SYNTAX;
	if (!text)
		return ERR_SYNTAX;
	config_text_unit(slice_str(text), size, &plain);
	err = size ? units_size(buf_slice(&plain), value_r)
		   : units_duration(buf_slice(&plain), value_r);
	buf_fini(&plain);
	return err;
}

static void read_unit(const struct config_reader *reader,
		      const struct config_row *row, const config_setting_t *at,
		      uint64_t *value)
{
	bool size = row->type == CONFIG_SIZE;
	uint64_t read = 0;

	if (get_unit(at, size, &read))
		needs(reader, at, "%s",
		      size ? "a size like \"64M\" (a whole number of K, M, G "
			     "or T)"
			   : "a duration like \"30s\" (a whole number of ms, "
			     "s, m, h or d)");
	else if (read < bound(row->type, row->from) ||
		 read > bound(row->type, row->to))
		needs(reader, at, "a %s from \"%s\" to \"%s\"",
		      size ? "size" : "duration", row->from, row->to);
	else
		*value = read;
}

/* "host:port" or "unix:/path"; whether it can be bound is seen at start. */
static bool address_ok(const char *text)
{
	const char *colon = strrchr(text, ':');
	uint64_t port;

	if (strncmp(text, "unix:/", 6) == 0)
		return true;
	return colon && colon != text &&
	       slice_to_u64(slice_str(colon + 1), 65535, &port);
}

static void read_address(const struct config_reader *reader,
			 const config_setting_t *at, const char *text,
			 struct settings_listen *listen)
{
	struct slice rest = slice_str(text ? text : "");
	struct settings_socket socket = { 0 };
	struct buf why = { 0 };
	unsigned options = config_listen_cut(&rest, &socket, &why);
	char *address = mem_dup(rest.data, rest.len);

	if (!address_ok(address)) {
		needs(reader, at,
		      "\"host:port\", \"*:port\" or \"unix:/path\"%s",
		      strchr(address, ' ') ? ", then only proxy_protocol and "
					     "tls_offloaded"
					   : "");
	} else if (why.len > 0) {
		problem(reader, at, "%s: %s", reader->key, buf_cstr(&why));
	} else if (listen->count == SETTINGS_LISTEN_MAX) {
		problem(reader, at, "more than %d addresses",
			SETTINGS_LISTEN_MAX);
	} else {
		listen->options[listen->count] = options;
		listen->sockets[listen->count] = socket;
		listen->addresses[listen->count++] = address;
		address = NULL;
	}
	mem_free(address);
	buf_fini(&why);
}

static void read_listen(const struct config_reader *reader,
			const config_setting_t *at,
			struct settings_listen *listen)
{
	int count = config_setting_length(at);

	if (!config_setting_is_aggregate(at)) {
		read_address(reader, at, config_setting_get_string(at), listen);
		return;
	}
	for (int i = 0; i < count; i++)
		read_address(reader, config_setting_get_elem(at, (unsigned)i),
			     config_setting_get_string_elem(at, i), listen);
}

static void read_network(const struct config_reader *reader,
			 const config_setting_t *at,
			 struct settings_networks *networks)
{
	const char *text = config_setting_get_string(at);
	struct io_network network;
	enum err err =
		text ? io_network_parse(slice_str(text), &network) : ERR_SYNTAX;

	if (err == ERR_INVALID) {
		problem(reader, at,
			"network \"%s\" has address bits set after its prefix",
			text);
	} else if (err) {
		needs(reader, at,
		      "a network like \"192.0.2.0/24\" or "
		      "\"2001:db8::/32\" in quotes");
	} else {
		networks->at = mem_realloc(
			networks->at, (networks->count + 1) * sizeof(network));
		networks->at[networks->count++] = network;
	}
}

static void read_networks(const struct config_reader *reader,
			  const config_setting_t *at,
			  struct settings_networks *networks)
{
	if (!config_setting_is_aggregate(at))
		read_network(reader, at, networks);
	for (int i = 0; i < config_setting_length(at); i++)
		read_network(reader, config_setting_get_elem(at, (unsigned)i),
			     networks);
}

static void read_domain(const struct config_reader *reader,
			const config_setting_t *at,
			struct settings_domains *domains)
{
	const char *text = config_setting_get_string(at);

	if (!text) {
		needs(reader, at, "a domain like \"example.org\" in quotes");
		return;
	}
	domains->at = mem_realloc(domains->at,
				  (domains->count + 1) * sizeof(*domains->at));
	domains->at[domains->count++] = mem_dup(text, strlen(text));
}

static void read_domains(const struct config_reader *reader,
			 const config_setting_t *at,
			 struct settings_domains *domains)
{
	if (!config_setting_is_aggregate(at))
		read_domain(reader, at, domains);
	for (int i = 0; i < config_setting_length(at); i++)
		read_domain(reader, config_setting_get_elem(at, (unsigned)i),
			    domains);
}

static void read_texts(const struct config_reader *reader,
		       const struct config_row *row, const config_setting_t *at,
		       struct settings_texts *texts)
{
	bool is_list = config_setting_is_aggregate(at);
	int count = is_list ? config_setting_length(at) : 1;

	if (count > SETTINGS_TEXTS_MAX)
		problem(reader, at, "%s has more than %d values", row->key,
			SETTINGS_TEXTS_MAX);
	for (int i = 0; i < count && i < SETTINGS_TEXTS_MAX; i++) {
		read_text(reader, row,
			  is_list ? config_setting_get_elem(at, (unsigned)i)
				  : at,
			  &texts->at[texts->count]);
		texts->count += texts->at[texts->count] != NULL;
	}
}

static void read_pair(const struct config_reader *reader,
		      const config_setting_t *at,
		      struct settings_certificates *pairs)
{
	const char *certificate = NULL;
	const char *key = NULL;

	if (!config_setting_is_group(at) || config_setting_length(at) != 2 ||
	    !config_setting_lookup_string(at, "certificate", &certificate) ||
	    !config_setting_lookup_string(at, "key", &key) || !certificate[0] ||
	    !key[0]) {
		needs(reader, at,
		      "a list like ( { certificate = \"FILE\"; key = \"FILE\"; "
		      "}, ... )");
	} else if (pairs->count == IO_TLS_PAIRS_MAX - 1) {
		problem(reader, at, "%s has more than %d certificates",
			reader->key, IO_TLS_PAIRS_MAX - 1);
	} else {
		pairs->at = mem_realloc(pairs->at, (pairs->count + 1) *
							   sizeof(*pairs->at));
		pairs->at[pairs->count++] = (struct settings_certificate){
			.certificate =
				mem_dup(certificate, strlen(certificate)),
			.key = mem_dup(key, strlen(key)),
		};
	}
}

static void read_pairs(const struct config_reader *reader,
		       const config_setting_t *at,
		       struct settings_certificates *pairs)
{
	if (!config_setting_is_aggregate(at) || config_setting_is_group(at)) {
		read_pair(reader, at, pairs);
		return;
	}
	for (int i = 0; i < config_setting_length(at); i++)
		read_pair(reader, config_setting_get_elem(at, (unsigned)i),
			  pairs);
}

/* Element `i` of a list, or NULL. Any other value is a list of one. */
static const config_setting_t *element(const config_setting_t *at, unsigned i)
{
	if (config_setting_is_aggregate(at) && !config_setting_is_group(at))
		return config_setting_get_elem(at, i);
	return i == 0 ? at : NULL;
}

static uint32_t read_event_types(const struct config_reader *reader,
				 const config_setting_t *at)
{
	uint32_t all = 0;

	for (unsigned i = 0; element(at, i); i++) {
		const char *name = config_setting_get_string(element(at, i));
		uint32_t types = name ? event_settings_types(name) : 0;

		if (types == 0)
			needs(reader, element(at, i),
			      "types like \"message.delivered\" or \"user.*\"");
		all |= types;
	}
	return all;
}

static void read_endpoint(const struct config_reader *reader,
			  const config_setting_t *at,
			  struct settings_endpoint *endpoint)
{
	endpoint->types = event_settings_types("*");
	for (int i = 0; i < config_setting_length(at); i++) {
		const config_setting_t *field =
			config_setting_get_elem(at, (unsigned)i);
		const char *key = config_setting_name(field);
		const char *text = config_setting_get_string(field);

		if (strcmp(key, "types") == 0)
			endpoint->types = read_event_types(reader, field);
		else if (text && strcmp(key, "name") == 0)
			set_text(&endpoint->name, text);
		else if (text && strcmp(key, "url") == 0)
			set_text(&endpoint->url, text);
		else if (text && strcmp(key, "secret_file") == 0)
			set_text(&endpoint->secret_file, text);
		else
			problem(reader, field,
				"%s: %s is not one of the strings name, url, "
				"secret_file and types",
				reader->key, key);
	}
}

static void read_endpoints(const struct config_reader *reader,
			   const config_setting_t *list,
			   struct settings_endpoints *endpoints)
{
	for (unsigned i = 0; element(list, i); i++) {
		const config_setting_t *at = element(list, i);
		const char *fault;

		if (!config_setting_is_group(at) ||
		    endpoints->count == SETTINGS_ENDPOINTS_MAX) {
			problem(reader, at,
				"%s needs a list of at most %d like ( { name = "
				"\"NAME\"; url = \"URL\"; secret_file = "
				"\"FILE\"; }, ... )",
				reader->key, SETTINGS_ENDPOINTS_MAX);
			return;
		}
		read_endpoint(reader, at, &endpoints->at[endpoints->count++]);
		fault = event_settings_judge(endpoints);
		if (fault)
			problem(reader, at, "%s: endpoint %u %s", reader->key,
				i + 1, fault);
	}
}

static void read_percents(const struct config_reader *reader,
			  const config_setting_t *at, uint8_t *percents)
{
	for (unsigned i = 0; element(at, i); i++) {
		const char *quoted = config_setting_get_string(element(at, i));
		struct slice text = slice_str(quoted ? quoted : "");
		uint64_t value = 0;

		(void)slice_cut_end(&text, '%');
		if (i == SETTINGS_PERCENTS_MAX ||
		    !(quoted ? slice_to_u64(text, 100, &value)
			     : get_number(element(at, i), &value)) ||
		    value < 1 || value > 100) {
			needs(reader, at,
			      "at most %d percentages from 1 to 100, like [ "
			      "80, 95 ]",
			      SETTINGS_PERCENTS_MAX);
			return;
		}
		percents[i] = (uint8_t)value;
	}
}

static void read_octet(const struct config_reader *reader,
		       const config_setting_t *at, const char *choice,
		       char *octet)
{
	const char *text = config_setting_get_string(at);

	if (!text || strlen(text) != 1 || !strchr(choice, text[0]))
		needs(reader, at, "one of the characters %s in quotes", choice);
	else
		*octet = text[0];
}

static void read_choice(const struct config_reader *reader,
			const config_setting_t *at, const char *words,
			unsigned *choice)
{
	const char *text = config_setting_get_string(at);
	struct slice rest = slice_str(words);

	for (unsigned i = 0; text && rest.len > 0; i++) {
		if (slice_eq_nocase(slice_cut(&rest, ' '), slice_str(text))) {
			*choice = i;
			return;
		}
	}
	needs(reader, at, "one of these words in quotes: %s", words);
}

static void read_mechanisms(const struct config_reader *reader,
			    const config_setting_t *at, unsigned *set)
{
	bool is_list = config_setting_is_aggregate(at);
	int count = is_list ? config_setting_length(at) : 1;

	for (int i = 0; i < count; i++) {
		const char *name = config_setting_get_string(
			is_list ? config_setting_get_elem(at, (unsigned)i)
				: at);
		enum auth_mechanism found =
			auth_mechanism_find(slice_str(name ? name : ""));

		if (!found || found == AUTH_EXTERNAL) {
			needs(reader, at,
			      "a list of \"PLAIN\", \"LOGIN\", "
			      "\"SCRAM-SHA-256\", \"SCRAM-SHA-256-PLUS\", "
			      "\"OAUTHBEARER\", \"XOAUTH2\" or \"GSSAPI\"");
			return;
		}
		*set |= found;
	}
}

static void read_level(const struct config_reader *reader,
		       const config_setting_t *at, int *level)
{
	static const char *const names[] = {
		[LOG_LEVEL_ERROR] = "error",
		[LOG_LEVEL_WARN] = "warn",
		[LOG_LEVEL_INFO] = "info",
		[LOG_LEVEL_DEBUG] = "debug",
	};
	const char *text = config_setting_get_string(at);

	if (text && slice_eq_nocase(slice_str(text), SLICE_LIT("warning")))
		text = "warn";
	for (size_t i = 0; text && i < ARRAY_LEN(names); i++) {
		if (slice_eq_nocase(slice_str(text), slice_str(names[i]))) {
			*level = (int)i;
			return;
		}
	}
	needs(reader, at, "\"error\", \"warn\", \"info\" or \"debug\"");
}

static void read_bool(const struct config_reader *reader,
		      const config_setting_t *at, bool *value)
{
	static const char *const words[] = { "false", "true", "no",
					     "yes",   "off",  "on" };
	const char *text = config_setting_get_string(at);

	if (config_setting_type(at) == CONFIG_TYPE_BOOL) {
		*value = config_setting_get_bool(at) != 0;
		return;
	}
	for (size_t i = 0; text && i < ARRAY_LEN(words); i++) {
		if (slice_eq_nocase(slice_str(text), slice_str(words[i]))) {
			*value = i % 2 == 1;
			return;
		}
	}
	needs(reader, at, "true or false");
}

static void read_switch(const struct config_reader *reader,
			const config_setting_t *at, enum settings_switch *value)
{
	bool on = false;

	read_bool(reader, at, &on);
	*value = on ? SETTINGS_ON : SETTINGS_OFF;
}

static void read_row(struct config_reader *reader, const struct config_row *row,
		     const config_setting_t *at)
{
	void *to = (char *)reader->settings + row->offset;
	const config_setting_t **found = &reader->found[row - config_schema];

	if (*found) {
		problem(reader, at, "%s is already set in line %u", row->key,
			(unsigned)config_setting_source_line(*found));
		return;
	}
	*found = at;
	reader->key = row->key;
	switch (row->type) {
	case CONFIG_TEXT:
	case CONFIG_PATH:
		read_text(reader, row, at, to);
		break;
	case CONFIG_BOOL:
		read_bool(reader, at, to);
		break;
	case CONFIG_SWITCH:
		read_switch(reader, at, to);
		break;
	case CONFIG_COUNT:
		read_count(reader, row, at, to);
		break;
	case CONFIG_SIZE:
	case CONFIG_DURATION:
		read_unit(reader, row, at, to);
		break;
	case CONFIG_LISTEN:
		read_listen(reader, at, to);
		break;
	case CONFIG_NETWORKS:
		read_networks(reader, at, to);
		break;
	case CONFIG_DOMAINS:
		read_domains(reader, at, to);
		break;
	case CONFIG_TEXTS:
		read_texts(reader, row, at, to);
		break;
	case CONFIG_ENDPOINTS:
		read_endpoints(reader, at, to);
		break;
	case CONFIG_PERCENTS:
		read_percents(reader, at, to);
		break;
	case CONFIG_PAIRS:
		read_pairs(reader, at, to);
		break;
	case CONFIG_OCTET:
		read_octet(reader, at, row->from, to);
		break;
	case CONFIG_CHOICE:
		read_choice(reader, at, row->from, to);
		break;
	case CONFIG_MECHANISMS:
		read_mechanisms(reader, at, to);
		break;
	case CONFIG_LEVEL:
		read_level(reader, at, to);
		break;
	}
}

static const struct config_row *row_find(const char *key)
{
	for (size_t i = 0; i < config_schema_count; i++)
		if (strcmp(config_schema[i].key, key) == 0)
			return &config_schema[i];
	return NULL;
}

/* Some row stands below the group `key`. */
static bool group_known(const char *key)
{
	size_t len = strlen(key);

	for (size_t i = 0; i < config_schema_count; i++)
		if (strncmp(config_schema[i].key, key, len) == 0 &&
		    config_schema[i].key[len] == '.')
			return true;
	return false;
}

/* `typed` is `key` with a typo, cut short, or without its group. */
static bool resembles(struct slice typed, struct slice key)
{
	struct slice name = key;

	(void)slice_cut(&name, '.');
	return edit_distance(typed, key) <= CONFIG_TYPO_MAX ||
	       slice_eq_nocase(typed, name) ||
	       (slice_find(typed, '.') < typed.len &&
		slice_has_prefix_nocase(key, typed));
}

static void unknown_setting(const struct config_reader *reader,
			    const config_setting_t *at, const char *key)
{
	const char *best = NULL;
	unsigned least = UINT_MAX;

	if (group_known(key)) {
		problem(reader, at, "%s is a group: write %s = { ... };", key,
			key);
		return;
	}
	for (size_t i = 0; i < config_schema_count; i++) {
		struct slice known = slice_str(config_schema[i].key);
		unsigned distance = edit_distance(slice_str(key), known);

		if (distance < least && resembles(slice_str(key), known)) {
			best = config_schema[i].key;
			least = distance;
		}
	}
	if (best)
		problem(reader, at, "unknown setting \"%s\"; did you mean %s?",
			key, best);
	else
		problem(reader, at, "unknown setting \"%s\"", key);
}

/* Recursion is bounded by CONFIG_DEPTH_MAX. */
static void walk(struct config_reader *reader, const config_setting_t *group,
		 const char *prefix, unsigned depth)
{
	int count = config_setting_length(group);
	struct buf key = { 0 };

	for (int i = 0; i < count; i++) {
		const config_setting_t *at =
			config_setting_get_elem(group, (unsigned)i);
		const struct config_row *row;

		buf_clear(&key);
		buf_printf(&key, "%s%s%s", prefix, prefix[0] ? "." : "",
			   config_setting_name(at));
		for (size_t k = 0; k < key.len; k++)
			if (key.data[k] == CONFIG_TEXT_DOT)
				key.data[k] = '.';
		row = row_find(buf_cstr(&key));
		if (row)
			read_row(reader, row, at);
		else if (config_setting_is_group(at) &&
			 group_known(buf_cstr(&key)) &&
			 depth < CONFIG_DEPTH_MAX)
			walk(reader, at, buf_cstr(&key), depth + 1);
		else
			unknown_setting(reader, at, buf_cstr(&key));
	}
	buf_fini(&key);
}

/* Of a setting that the file does not have, the other one's line is told. */
static bool is_master(const char *address)
{
	struct io_place place;

	return master_place_parse(slice_str(address), &place) == ERR_NONE;
}

static void on_fault(void *arg, const char *key, const char *text)
{
	const struct config_reader *reader = arg;
	const struct config_row *row = row_find(key);

	if (row && reader->found[row - config_schema])
		problem(reader, reader->found[row - config_schema], "%s %s",
			key, text);
}

static void check_scheme(struct config_reader *reader, const char *key,
			 const char *scheme)
{
	if (scheme && !auth_hash_is_scheme(slice_str(scheme)))
		on_fault(reader, key,
			 "needs a supported scheme, such as \"SHA512-CRYPT\"");
}

static void check_schemes(struct config_reader *reader)
{
	const struct settings_sources *sources = &reader->settings->sources;

	check_scheme(reader, "sql.scheme", sources->sql.scheme);
	check_scheme(reader, "passwd_file.scheme", sources->passwd_file.scheme);
	check_scheme(reader, "http_lookup.scheme", sources->http.scheme);
}

static bool is_set(void *arg, const char *key)
{
	const struct config_reader *reader = arg;
	const struct config_row *row = row_find(key);

	return row && reader->found[row - config_schema];
}

static enum err read_text_file(const char *path, struct buf *text,
			       struct buf *problems)
{
	FILE *file = fopen(path, "re");
	int errnum = file ? 0 : errno;
	const char *why = NULL;

	if (file) {
		text->len = fread(buf_reserve(text, CONFIG_FILE_MAX + 1), 1,
				  CONFIG_FILE_MAX + 1, file);
		errnum = ferror(file) ? errno : 0;
		(void)fclose(file);
	}
	if (errnum) {
		buf_printf(problems, "%s: %s\n", path, strerror(errnum));
		return errnum == ENOENT ? ERR_NOTFOUND : ERR_IO;
	}
	if (text->len > CONFIG_FILE_MAX)
		why = "larger than 1 MiB: this is not a configuration file";
	else if (slice_find(buf_slice(text), '\0') < text->len)
		why = "contains NUL bytes; if it is UTF-16, save it as UTF-8";
	if (why)
		buf_printf(problems, "%s: %s\n", path, why);
	return why ? ERR_INVALID : ERR_NONE;
}

/* libconfig says little more than "syntax error": add the line and a cause. */
static void syntax_problem(const struct config_reader *reader,
			   const config_t *file, struct slice text,
			   const struct config_hint *hint)
{
	const char *included = config_error_file(file);
	const char *cause = config_error_text(file);
	unsigned line = (unsigned)config_error_line(file);
	struct slice shown;

	if (included) {
		buf_printf(
			reader->problems,
			"%s:%u: %s; an included file needs libconfig's strict "
			"syntax: name = \"value\";\n",
			included, line, cause);
		return;
	}
	if (hint->line > 0 && hint->line <= line) {
		line = hint->line;
		cause = hint->text;
	} else if (strcmp(cause, "syntax error") == 0) {
		cause = "expected name = \"value\"; or name = { ... };";
	}
	buf_printf(reader->problems, "%s:%u: %s, at: ", reader->path, line,
		   cause);
	shown = config_text_line(text, line);
	for (size_t i = 0; i < shown.len && i < CONFIG_SHOWN_MAX; i++)
		buf_add_octet(reader->problems,
			      shown.data[i] < ' ' ? ' ' : shown.data[i]);
	buf_add_octet(reader->problems, '\n');
}

static void read_settings(struct config_reader *reader, struct slice text)
{
	struct buf rewritten = { 0 };
	struct config_hint hint;
	config_t file;

	config_text_rewrite(text, &rewritten, &hint);
	config_init(&file);
	if (config_read_string(&file, buf_cstr(&rewritten))) {
		walk(reader, config_root_setting(&file), "", 0);
		ldap_preset_apply(&reader->settings->ldap, is_set, reader);
		settings_check(reader->settings, is_master, on_fault, reader);
		check_schemes(reader);
	} else {
		syntax_problem(reader, &file, text, &hint);
	}
	config_destroy(&file);
	buf_fini(&rewritten);
}

enum err config_string_read(const char *name, struct slice text,
			    struct settings *settings, struct buf *problems)
{
	const config_setting_t *found[CONFIG_ROWS_MAX] = { 0 };
	struct config_reader reader = { name, settings, problems, found, NULL };

	read_settings(&reader, text);
	return problems->len ? ERR_INVALID : ERR_NONE;
}

enum err config_file_read(const char *path, struct settings *settings,
			  struct buf *problems)
{
	struct buf text = { 0 };
	enum err err = read_text_file(path, &text, problems);

	if (!err)
		err = config_string_read(path, buf_slice(&text), settings,
					 problems);
	buf_fini(&text);
	return err;
}
