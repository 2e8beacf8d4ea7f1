/*
 * Turns each variable into a value of libconfig, so that the readers of the
 * file check and store it.
 */
#include "cmd/config_env.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/panic.h"
#include "base/text/printable.h"
#include "cmd/edit_distance.h"
#include "cmd/settings/config_form.h"
#include "cmd/settings/config_text.h"

#define TYPO_MAX 2u /* edits from an unknown name to a suggested one */
#define PREFIX_LEN (sizeof(CONFIG_ENV_PREFIX) - 1)
#define FILE_SUFFIX "_FILE"

struct variable {
	char *name;
	struct slice value;
	const struct config_row *row;
};

static void name_of(const struct config_row *row, struct buf *name)
{
	buf_clear(name);
	buf_add_str(name, CONFIG_ENV_PREFIX);
	for (const char *at = row->key; *at; at++)
		buf_add_octet(name, *at == '.' ? '_' : (uint8_t)toupper(*at));
}

static bool names_a_secret(const struct config_row *row)
{
	return strstr(row->key, "secret_file") ||
	       strstr(row->key, "password_file") ||
	       strstr(row->key, "token_file");
}

/* The secret reaches no disk, no child process and no `config show`. */
static const char *take_secret(const char *name, const char *file_name)
{
	const char *secret = getenv(name);
	const char *file = getenv(file_name);
	struct buf path = { 0 };
	int fd;

	if (!secret || !*secret)
		return NULL;
	if (file && *file)
		return "set either the secret or its file, not both";
	fd = memfd_create("secret", MFD_CLOEXEC);
	if (fd < 0)
		return strerror(errno);
	if (write(fd, secret, strlen(secret)) != (ssize_t)strlen(secret)) {
		(void)close(fd);
		return "cannot keep the secret in memory";
	}
	buf_printf(&path, "/proc/self/fd/%d", fd);
	MUST(setenv(file_name, buf_cstr(&path), 1) == 0);
	buf_fini(&path);
	return NULL;
}

void config_env_take_secrets(struct buf *problems)
{
	struct buf file_name = { 0 };

	for (size_t i = 0; i < config_schema_count; i++) {
		const char *why;
		char *name;

		if (!names_a_secret(&config_schema[i]))
			continue;
		name_of(&config_schema[i], &file_name);
		name = mem_dup(file_name.data,
			       file_name.len - strlen(FILE_SUFFIX));
		why = take_secret(name, buf_cstr(&file_name));
		if (why)
			buf_printf(problems, "%s: %s\n", name, why);
		if (getenv(name))
			MUST(unsetenv(name) == 0);
		mem_free(name);
	}
	buf_fini(&file_name);
}

/* Sets the variable's row, or adds a problem. */
static bool find_row(const struct config_reader *reader,
		     struct variable *variable)
{
	struct slice typed = slice_str(variable->name);
	const struct config_row *best = NULL;
	unsigned least = TYPO_MAX + 1;
	struct buf name = { 0 };

	for (size_t i = 0; i < config_schema_count; i++) {
		const struct config_row *row = &config_schema[i];
		struct slice known;
		unsigned distance;

		name_of(row, &name);
		known = buf_slice(&name);
		if (slice_eq(typed, known)) {
			variable->row = row;
			buf_fini(&name);
			return true;
		}
		distance = edit_distance(slice_from(typed, PREFIX_LEN),
					 slice_from(known, PREFIX_LEN));
		if (distance < least && !(row->scope & CONFIG_RETIRED)) {
			best = row;
			least = distance;
		}
	}
	printable_add(typed, reader->problems);
	buf_add_str(reader->problems, ": unknown setting");
	if (best) {
		name_of(best, &name);
		buf_printf(reader->problems, "; did you mean %s?",
			   buf_cstr(&name));
	}
	buf_add_octet(reader->problems, '\n');
	buf_fini(&name);
	return false;
}

static bool takes_a_list(const struct config_row *row)
{
	switch (row->type) {
	case CONFIG_LISTEN:
	case CONFIG_NETWORKS:
	case CONFIG_DOMAINS:
	case CONFIG_TEXTS:
	case CONFIG_PAIRS:
	case CONFIG_ENDPOINTS:
	case CONFIG_PERCENTS:
	case CONFIG_MECHANISMS:
		return true;
	case CONFIG_TEXT:
	case CONFIG_PATH:
	case CONFIG_BOOL:
	case CONFIG_COUNT:
	case CONFIG_SIZE:
	case CONFIG_DURATION:
	case CONFIG_OCTET:
	case CONFIG_LEVEL:
	case CONFIG_CHOICE:
		break;
	}
	return false;
}

static void add_text(config_setting_t *parent, const char *name,
		     struct slice text)
{
	char *copy = mem_dup(text.data, text.len);

	MUST(config_setting_set_string(
		config_setting_add(parent, name, CONFIG_TYPE_STRING), copy));
	mem_free(copy);
}

static void split_list(config_t *value, const struct variable *variable)
{
	config_setting_t *list = config_setting_add(
		config_root_setting(value), variable->name, CONFIG_TYPE_LIST);
	struct slice rest = variable->value;

	while (rest.len > 0) {
		struct slice item =
			config_unquote(slice_trim(slice_cut(&rest, ',')));

		if (item.len > 0)
			add_text(list, NULL, item);
	}
}

/* "[::1]:143" begins like a list, but no list has a colon outside quotes. */
static bool is_written_list(struct slice text)
{
	text = slice_trim(text);
	return (slice_has_prefix(text, SLICE_LIT("[")) ||
		slice_has_prefix(text, SLICE_LIT("("))) &&
	       (slice_find(text, ':') == text.len ||
		slice_find(text, '"') < text.len ||
		slice_find(text, '\'') < text.len);
}

static const char *parse_list(config_t *value, const struct variable *variable)
{
	struct buf text = { 0 };
	struct buf rewritten = { 0 };
	struct config_hint hint;
	bool is_read;

	buf_printf(&text, "%s = %.*s", variable->name,
		   SLICE_FMT(variable->value));
	config_text_rewrite(buf_slice(&text), &rewritten, &hint);
	is_read = config_read_string(value, buf_cstr(&rewritten)) &&
		  config_setting_length(config_root_setting(value)) == 1;
	buf_fini(&rewritten);
	buf_fini(&text);
	return is_read ? NULL : "expected a list like a,b or [ \"a\", \"b\" ]";
}

/* Gives `value` one setting, named after the variable, or says why not. */
static const char *make_value(config_t *value, const struct variable *variable)
{
	struct slice text = variable->value;

	if (!takes_a_list(variable->row))
		add_text(config_root_setting(value), variable->name, text);
	else if (is_written_list(text))
		return parse_list(value, variable);
	else
		split_list(value, variable);
	return NULL;
}

static void read_variable(struct config_env *env, struct config_reader *reader,
			  const struct variable *variable)
{
	config_t **value = &env->values[variable->row - config_schema];
	const char *why = "it is set twice";
	config_setting_t *root;

	if (!*value) {
		*value = mem_zalloc(1, sizeof(**value));
		config_init(*value);
		why = make_value(*value, variable);
	}
	if (why) {
		buf_printf(reader->problems, "%s: %s\n", variable->name, why);
		return;
	}
	root = config_root_setting(*value);
	config_setting_set_hook(root, env); /* see config_problem */
	config_read_row(reader, variable->row,
			config_setting_get_elem(root, 0));
	config_set_origin(reader->settings, variable->row,
			  SETTINGS_FROM_ENVIRONMENT);
}

void config_env_read(struct config_env *env, struct config_reader *reader,
		     char *const *variables)
{
	for (; variables && *variables; variables++) {
		struct slice rest = slice_str(*variables);
		struct slice name = slice_cut(&rest, '=');
		/* Env files pass on quotes, and the CR of their line ends. */
		struct variable variable = {
			.value = config_unquote(slice_trim(rest)),
		};

		if (!slice_has_prefix(name, SLICE_LIT(CONFIG_ENV_PREFIX)) ||
		    variable.value.len == 0)
			continue;
		variable.name = mem_dup(name.data, name.len);
		if (find_row(reader, &variable))
			read_variable(env, reader, &variable);
		mem_free(variable.name);
	}
}

void config_env_fini(struct config_env *env)
{
	for (size_t i = 0; i < ARRAY_LEN(env->values); i++) {
		if (env->values[i])
			config_destroy(env->values[i]);
		mem_free(env->values[i]);
	}
}
