/*
 * `murderctl import-config`: reads the files, and prints what setup/convert.h
 * makes of them. The result has passed murderd's own reader.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/printable.h"
#include "cmd/config.h"
#include "cmd/ctl_command.h"
#include "setup/convert.h"

#define RESULT_NAME "murderd.conf"
#define HEADER \
	"# Written by `murderctl import-config`; see murderd.conf(5).\n\n"

static bool read_file(const char *path, struct buf *text)
{
	bool is_stdin = strcmp(path, "-") == 0;
	FILE *file = is_stdin ? stdin : fopen(path, "re");
	int errnum = file ? 0 : errno;

	if (file) {
		text->len = fread(buf_reserve(text, CONF_FILE_MAX + 1), 1,
				  CONF_FILE_MAX + 1, file);
		errnum = ferror(file) ? errno : 0;
		if (!is_stdin)
			(void)fclose(file);
	}
	if (errnum)
		fprintf(stderr, "murderctl: cannot read %s: %s\n", path,
			strerror(errnum));
	return !errnum;
}

static bool add_file(struct conf *conf, const char *path)
{
	struct buf text = { 0 }, name = { 0 }, why = { 0 };
	bool ok = read_file(path, &text);

	printable_add(slice_str(strcmp(path, "-") == 0 ? "stdin" : path),
		      &name);
	if (ok && conf_parse(conf, buf_cstr(&name), buf_slice(&text), &why)) {
		fprintf(stderr, "murderctl: %s\n", buf_cstr(&why));
		ok = false;
	}
	buf_fini(&text);
	buf_fini(&name);
	buf_fini(&why);
	return ok;
}

/* `problem` is "murderd.conf:LINE: text". False: no setting is in that line. */
static bool withdraw(struct draft *draft, struct slice problem)
{
	struct draft_setting *servers = draft_find(draft, "ldap.servers");
	uint64_t line = 0;

	(void)slice_cut(&problem, ':');
	(void)slice_to_u64(slice_cut(&problem, ':'), UINT32_MAX, &line);
	for (struct draft_setting *it = draft->settings; it; it = it->next) {
		if (it->line != line || it->withdrawn)
			continue;
		it->withdrawn = true;
		/* The default filter may admit more users. */
		if (strcmp(it->key, "ldap.filter") == 0 && servers)
			servers->withdrawn = true;
		draft_step(draft, "Correct %s, which is commented out:%.*s.",
			   it->key, SLICE_FMT(problem));
		return true;
	}
	return false;
}

/* Comments out what murderd would refuse, one setting after the other. */
static void write_valid(struct draft *draft, struct buf *text)
{
	bool again = true;

	while (again) {
		struct buf problems = { 0 };
		struct settings settings;
		struct slice rest;

		buf_clear(text);
		buf_add_str(text, HEADER);
		draft_write(draft, text);
		settings_init(&settings);
		again = config_string_read(RESULT_NAME, buf_slice(text),
					   &settings, &problems) != ERR_NONE;
		rest = buf_slice(&problems);
		again = again && withdraw(draft, slice_cut(&rest, '\n'));
		settings_fini(&settings);
		buf_fini(&problems);
	}
}

static void on_skipped(void *arg, const struct conf_entry *entry,
		       const char *name, const char *reason)
{
	json_array_append_new(arg,
			      json_pack("{s:s, s:i, s:s, s:s}", "file",
					entry->file, "line", (int)entry->line,
					"setting", name, "reason", reason));
}

static void print_text(const json_t *result)
{
	const json_t *skipped = json_object_get(result, "not_mapped");
	const json_t *steps = json_object_get(result, "steps");

	fputs(ctl_text(result, "config"), stdout);
	(void)fflush(stdout);
	for (size_t i = 0; i < json_array_size(skipped); i++) {
		const json_t *one = json_array_get(skipped, i);

		fprintf(stderr, "%s  %s:%u: %s: %s\n",
			i == 0 ? "\nNot mapped:\n" : "", ctl_text(one, "file"),
			(unsigned)ctl_number(one, "line"),
			ctl_text(one, "setting"), ctl_text(one, "reason"));
	}
	for (size_t i = 0; i < json_array_size(steps); i++)
		fprintf(stderr, "%s  - %s\n", i == 0 ? "\nTo do:\n" : "",
			json_string_value(json_array_get(steps, i)));
}

static json_t *result_of(struct conf *conf)
{
	json_t *skipped = json_array(), *steps = json_array(), *result;
	struct draft draft = { 0 };
	struct buf text = { 0 };

	convert(conf, &draft, on_skipped, skipped);
	write_valid(&draft, &text);
	for (const struct draft_step *it = draft.steps; it; it = it->next)
		json_array_append_new(steps, json_string(it->text));
	result = json_pack("{s:s, s:o, s:o}", "config", buf_cstr(&text),
			   "not_mapped", skipped, "steps", steps);
	draft_fini(&draft);
	buf_fini(&text);
	return result;
}

enum ctl_status ctl_run_import_config(struct ctl *ctl,
				      const struct ctl_invocation *line)
{
	struct conf conf = { 0 };
	bool ok = true;

	for (int i = 0; i < line->count && ok; i++)
		ok = add_file(&conf, line->args[i]);
	if (ok && conf.server == CONF_NONE) {
		fputs("murderctl: the input has no settings\n", stderr);
		ok = false;
	}
	if (ok) {
		json_t *result = result_of(&conf);

		if (ctl->json)
			ctl_print_json(result);
		else
			print_text(result);
		json_decref(result);
	}
	conf_fini(&conf);
	if (ok && (fflush(stdout) != 0 || ferror(stdout))) {
		fputs("murderctl: cannot write to standard output\n", stderr);
		ok = false;
	}
	return ok ? CTL_DONE : CTL_NOT_DONE;
}
