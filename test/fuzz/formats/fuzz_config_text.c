/*
 * Any text as a configuration file: the rewritten text has the same lines, and
 * a hint points at one of them. The text is also tried as a rule of expiry,
 * and its lines as the environment.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/mem.h"
#include "base/panic.h"
#include "cmd/config_env.h"
#include "cmd/settings/config_text.h"
#include "node/settings/expire_settings.h"

#define VARIABLES_MAX 16u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static size_t line_ends(struct slice text)
{
	size_t count = 0;

	for (size_t i = 0; i < text.len; i++)
		count += text.data[i] == '\n';
	return count;
}

static void try_expiry(struct slice text)
{
	struct slice pattern;
	uint64_t age_ms;

	if (!expire_parse_entry(text, &age_ms) &&
	    expire_parse_rule(text, &pattern, &age_ms))
		MUST(pattern.len > 0 && pattern.len < text.len);
}

static void try_environment(struct slice text)
{
	const config_setting_t *found[SETTINGS_ROWS_MAX] = { 0 };
	char *variables[VARIABLES_MAX + 1] = { 0 };
	struct config_env env = { 0 };
	struct buf problems = { 0 };
	struct settings settings;
	struct config_reader reader = { "", &settings, &problems, found, NULL };

	for (size_t i = 0; i < VARIABLES_MAX && text.len > 0; i++) {
		struct slice line = slice_cut(&text, '\n');

		variables[i] = mem_dup(line.data, line.len);
	}
	settings_init(&settings);
	config_env_read(&env, &reader, variables);
	MUST(problems.len == 0 || problems.data[problems.len - 1] == '\n');
	config_env_fini(&env);
	settings_fini(&settings);
	buf_fini(&problems);
	for (size_t i = 0; variables[i]; i++)
		mem_free(variables[i]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice text = slice_of(data, size);
	struct config_hint hint;
	struct buf out = { 0 };

	config_text_rewrite(text, &out, &hint);
	MUST(line_ends(buf_slice(&out)) == line_ends(text) + 1);
	MUST(hint.line <= line_ends(text) + 1);
	MUST((hint.line == 0) == (hint.text == NULL));
	MUST(config_text_line(text, hint.line).len <= size);
	buf_clear(&out);
	config_text_unify_lines(text, &out);
	MUST(slice_find(buf_slice(&out), '\r') == out.len && out.len <= size);
	buf_fini(&out);
	try_expiry(text);
	try_environment(text);
	return 0;
}
