/*
 * One reader for each type of value in the schema.
 */
#include "cmd/settings/config_value.h"

#include <stdarg.h>
#include <string.h>

#include "auth/server.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/text/printable.h"
#include "base/text/units.h"
#include "cmd/settings/config_form.h"
#include "cmd/settings/config_text.h"
#include "cmd/settings/config_listen.h"
#include "io/net/interfaces.h"
#include "io/tls/tls.h"

/* The variable that `at` is from, or NULL. Its root has a hook. */
static const char *variable_of(const config_setting_t *at)
{
	const char *name = NULL;

	for (; !config_setting_is_root(at); at = config_setting_parent(at))
		name = config_setting_name(at);
	return config_setting_get_hook(at) ? name : NULL;
}

void config_problem(const struct config_reader *reader,
		    const config_setting_t *at, const char *fmt, ...)
{
	const char *file = config_setting_source_file(at);
	const char *variable = variable_of(at);
	va_list args;

	if (variable)
		buf_printf(reader->problems, "%s: ", variable);
	else
		buf_printf(reader->problems,
			   "%s:%u: ", file ? file : reader->path,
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
	config_problem(reader, at, "%s needs %s", reader->key, buf_cstr(&text));
	buf_fini(&text);
}

/* Item `i` of a list or group, or NULL. Any other value is a list of one. */
static const config_setting_t *item(const config_setting_t *at, unsigned i)
{
	if (config_setting_is_aggregate(at))
		return config_setting_get_elem(at, i);
	return i == 0 ? at : NULL;
}

/* The same where the items may be groups, so that one group is a list too. */
static const config_setting_t *element(const config_setting_t *at, unsigned i)
{
	if (config_setting_is_group(at))
		return i == 0 ? at : NULL;
	return item(at, i);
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
	struct buf why = { 0 };

	if (!value) {
		needs(reader, at, "a string in quotes");
	} else if (value[0] == '\0') {
		config_problem(reader, at, "%s is empty", row->key);
	} else if (row->type == CONFIG_PATH && value[0] != '/') {
		needs(reader, at, "an absolute path: \"/...\"");
	} else {
		/* Also a bad one, or the settings that need it would fail too.
		 */
		set_text(text, value);
		if (!config_form_check(row, slice_str(value), &why))
			config_problem(reader, at, "%s %s", row->key,
				       buf_cstr(&why));
	}
	buf_fini(&why);
}

static bool is_in_range(const struct config_row *row, uint64_t value)
{
	return value >= config_row_number(row, row->from) &&
	       value <= config_row_number(row, row->to);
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

	if (!get_number(at, &value) || !is_in_range(row, value))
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
	else if (!is_in_range(row, read))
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
			 const config_setting_t *at,
			 struct settings_listen *listen)
{
	const char *text = config_setting_get_string(at);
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
		config_problem(reader, at, "%s: %s", reader->key,
			       buf_cstr(&why));
	} else if (listen->count == SETTINGS_LISTEN_MAX) {
		config_problem(reader, at, "more than %d addresses",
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

static void add_network(void *arg, const struct io_network *network)
{
	struct settings_networks *networks = arg;

	networks->at = mem_realloc(networks->at,
				   (networks->count + 1) * sizeof(*network));
	networks->at[networks->count++] = *network;
}

static void read_network(const struct config_reader *reader,
			 const config_setting_t *at,
			 struct settings_networks *networks)
{
	const char *text = config_setting_get_string(at);
	struct io_network network;
	enum err err =
		text ? io_network_parse(slice_str(text), &network) : ERR_SYNTAX;

	if (text && strcmp(text, "samenet") == 0) {
		if (io_networks_attached(add_network, networks))
			config_problem(reader, at,
				       "%s: cannot list this machine's "
				       "networks for \"samenet\"",
				       reader->key);
	} else if (err == ERR_INVALID) {
		config_problem(
			reader, at,
			"network \"%s\" has address bits set after its prefix",
			text);
	} else if (err) {
		needs(reader, at,
		      "a network like \"192.0.2.0/24\" or "
		      "\"2001:db8::/32\" in quotes");
	} else {
		add_network(networks, &network);
	}
}

static void read_domain(const struct config_reader *reader,
			const struct config_row *row,
			const config_setting_t *at,
			struct settings_domains *domains)
{
	char *domain = NULL;

	if (!config_setting_get_string(at))
		needs(reader, at, "a domain like \"example.org\" in quotes");
	else
		read_text(reader, row, at, &domain);
	if (!domain)
		return;
	domains->at = mem_realloc(domains->at,
				  (domains->count + 1) * sizeof(*domains->at));
	domains->at[domains->count++] = domain;
}

static void read_texts(const struct config_reader *reader,
		       const struct config_row *row, const config_setting_t *at,
		       struct settings_texts *texts)
{
	const config_setting_t *one;

	if (item(at, SETTINGS_TEXTS_MAX))
		config_problem(reader, at, "%s has more than %d values",
			       row->key, SETTINGS_TEXTS_MAX);
	for (unsigned i = 0; (one = item(at, i)) && i < SETTINGS_TEXTS_MAX;
	     i++) {
		read_text(reader, row, one, &texts->at[texts->count]);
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
		config_problem(reader, at, "%s has more than %d certificates",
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
			config_problem(
				reader, field,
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
			config_problem(
				reader, at,
				"%s needs a list of at most %d like ( { name = "
				"\"NAME\"; url = \"URL\"; secret_file = "
				"\"FILE\"; }, ... )",
				reader->key, SETTINGS_ENDPOINTS_MAX);
			return;
		}
		read_endpoint(reader, at, &endpoints->at[endpoints->count++]);
		fault = event_settings_judge(endpoints);
		if (fault)
			config_problem(reader, at, "%s: endpoint %u %s",
				       reader->key, i + 1, fault);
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

/* The index of `text`, which may be NULL, among `words`; or -1. */
static int find_word(const char *words, const char *text)
{
	struct slice rest = slice_str(words);

	for (int i = 0; text && rest.len > 0; i++)
		if (slice_eq_nocase(slice_cut(&rest, ' '), slice_str(text)))
			return i;
	return -1;
}

static void read_choice(const struct config_reader *reader,
			const config_setting_t *at, const char *words,
			unsigned *choice)
{
	int found = find_word(words, config_setting_get_string(at));

	if (found < 0)
		needs(reader, at, "one of these words in quotes: %s", words);
	else
		*choice = (unsigned)found;
}

static void read_mechanisms(const struct config_reader *reader,
			    const config_setting_t *at, unsigned *set)
{
	for (unsigned i = 0; item(at, i); i++) {
		const char *name = config_setting_get_string(item(at, i));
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
		       const config_setting_t *at, const char *words,
		       int *level)
{
	const char *text = config_setting_get_string(at);
	int found = find_word("warning", text) == 0 ? LOG_LEVEL_WARN
						    : find_word(words, text);

	if (found < 0)
		needs(reader, at, "\"error\", \"warn\", \"info\" or \"debug\"");
	else
		*level = found;
}

static void read_bool(const struct config_reader *reader,
		      const config_setting_t *at, bool *value)
{
	int found = find_word("false true no yes off on",
			      config_setting_get_string(at));

	if (config_setting_type(at) == CONFIG_TYPE_BOOL)
		*value = config_setting_get_bool(at) != 0;
	else if (found >= 0)
		*value = found % 2 == 1;
	else
		needs(reader, at, "true or false");
}

static void read_member(const struct config_reader *reader,
			const struct config_row *row,
			const config_setting_t *at)
{
	const config_setting_t *one;
	void *to = (char *)reader->settings + row->offset;

	switch (row->type) {
	case CONFIG_TEXT:
	case CONFIG_PATH:
		read_text(reader, row, at, to);
		break;
	case CONFIG_BOOL:
		read_bool(reader, at, to);
		break;
	case CONFIG_COUNT:
		read_count(reader, row, at, to);
		break;
	case CONFIG_SIZE:
	case CONFIG_DURATION:
		read_unit(reader, row, at, to);
		break;
	case CONFIG_LISTEN:
		for (unsigned i = 0; (one = item(at, i)); i++)
			read_address(reader, one, to);
		break;
	case CONFIG_NETWORKS:
		for (unsigned i = 0; (one = item(at, i)); i++)
			read_network(reader, one, to);
		break;
	case CONFIG_DOMAINS:
		for (unsigned i = 0; (one = item(at, i)); i++)
			read_domain(reader, row, one, to);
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
		for (unsigned i = 0; element(at, i); i++)
			read_pair(reader, element(at, i), to);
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
		read_level(reader, at, row->from, to);
		break;
	}
}

void config_read_row(struct config_reader *reader, const struct config_row *row,
		     const config_setting_t *at)
{
	const config_setting_t **found = &reader->found[row - config_schema];

	if (*found && variable_of(*found))
		return; /* the environment overrides the file */
	if (*found) {
		config_problem(reader, at, "%s is already set in line %u",
			       row->key,
			       (unsigned)config_setting_source_line(*found));
		return;
	}
	*found = at;
	config_set_origin(reader->settings, row, SETTINGS_FROM_FILE);
	reader->key = row->key;
	read_member(reader, row, at);
}
