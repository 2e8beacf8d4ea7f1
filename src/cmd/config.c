/*
 * Reads the configuration file against a table of what may stand in it.
 *
 * Happy path: libconfig parses, the walk visits every setting, finds its row
 * in the schema by its dotted path and lets the row's reader store the value.
 * Whatever has no row or a wrong form becomes a line of the problems; the walk
 * goes on, so that an operator sees all of them at once. Then what was read is
 * checked as a whole (node/settings/settings.h).
 */
#include "cmd/config.h"

#include <errno.h>
#include <libconfig.h>
#include <limits.h>
#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include "auth/hash.h"
#include "base/slice.h"
#include "io/text_file.h"
#include "node/settings/ldap_preset.h"
#include "server/core/outbound/master_place.h"
#include "cmd/config_env.h"
#include "cmd/settings/config_value.h"
#include "cmd/settings/config_text.h"
#include "cmd/edit_distance.h"

#define CONFIG_DEPTH_MAX 4         /* groups in groups; the schema needs 2 */
#define CONFIG_FILE_MAX (1u << 20) /* bytes */
#define CONFIG_TYPO_MAX 2u /* edits from an unknown key to a suggested one */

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
		config_problem(reader, at, "%s is a group: write %s = { ... };",
			       key, key);
		return;
	}
	for (size_t i = 0; i < config_schema_count; i++) {
		struct slice known = slice_str(config_schema[i].key);
		unsigned distance = edit_distance(slice_str(key), known);

		if (distance < least && resembles(slice_str(key), known) &&
		    !(config_schema[i].scope & CONFIG_RETIRED)) {
			best = config_schema[i].key;
			least = distance;
		}
	}
	if (best)
		config_problem(reader, at,
			       "unknown setting \"%s\"; did you mean %s?", key,
			       best);
	else
		config_problem(reader, at, "unknown setting \"%s\"", key);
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
		row = config_row_find(buf_cstr(&key));
		if (row)
			config_read_row(reader, row, at);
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
	const struct config_row *row = config_row_find(key);

	if (row && reader->found[row - config_schema])
		config_problem(reader, reader->found[row - config_schema],
			       "%s %s", key, text);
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

static void check_local_settings(struct config_reader *reader)
{
	const struct settings_texts *names = &reader->settings->may_differ;

	for (unsigned i = 0; i < names->count; i++)
		if (!config_row_find(names->at[i]) &&
		    !group_known(names->at[i]))
			on_fault(reader, "local_settings",
				 "needs the names of settings or sections");
}

static bool is_set(void *arg, const char *key)
{
	const struct config_reader *reader = arg;
	const struct config_row *row = config_row_find(key);

	return row && reader->found[row - config_schema];
}

static enum err read_text_file(const char *path, struct buf *text,
			       struct buf *problems)
{
	struct text_fault fault = text_file_read(path, CONFIG_FILE_MAX, text);
	const char *why = NULL;

	if (fault.errnum && fault.errnum != EFBIG) {
		buf_printf(problems, "%s: %s\n", path, fault.why);
		return fault.errnum == ENOENT ? ERR_NOTFOUND : ERR_IO;
	}
	if (fault.errnum)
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
		check_local_settings(reader);
	} else {
		syntax_problem(reader, &file, text, &hint);
	}
	config_destroy(&file);
	buf_fini(&rewritten);
}

static enum err read_all(const char *name, struct slice text,
			 char *const *variables, struct settings *settings,
			 struct buf *problems)
{
	const config_setting_t *found[SETTINGS_ROWS_MAX] = { 0 };
	struct config_reader reader = { name, settings, problems, found, NULL };
	struct config_env env = { 0 };
	struct buf lines = { 0 };

	config_env_read(&env, &reader, variables);
	config_text_unify_lines(text, &lines);
	read_settings(&reader, buf_slice(&lines));
	buf_fini(&lines);
	config_env_fini(&env);
	return problems->len ? ERR_INVALID : ERR_NONE;
}

enum err config_string_read(const char *name, struct slice text,
			    struct settings *settings, struct buf *problems)
{
	return read_all(name, text, NULL, settings, problems);
}

enum err config_file_read(const char *path, bool is_optional,
			  struct settings *settings, struct buf *problems)
{
	struct buf text = { 0 };
	enum err err = read_text_file(path, &text, problems);

	if (err == ERR_NOTFOUND && is_optional) {
		buf_clear(problems);
		err = ERR_NONE;
	}
	if (!err) {
		config_env_take_secrets(problems);
		err = read_all(path, buf_slice(&text), environ, settings,
			       problems);
	}
	buf_fini(&text);
	return err;
}
