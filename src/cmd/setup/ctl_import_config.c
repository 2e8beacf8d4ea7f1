/*
 * `murderctl import-config`: reads the files, and prints what setup/convert.h
 * makes of them. The result has passed murderd's own reader.
 */
#include "cmd/setup/ctl_import_config.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/text/printable.h"
#include "cmd/config.h"
#include "io/text_file.h"

#define RESULT_NAME "murderd.conf"
#define SIFT_MAX 16384 /* bytes of a list whose items are tried one by one */
#define HEADER \
	"# Written by `murderctl import-config`; see murderd.conf(5).\n\n"

bool conversion_add_file(struct conversion *conversion, const char *path)
{
	struct buf text = { 0 }, name = { 0 }, why = { 0 };
	struct text_fault fault =
		text_file_read_argument(path, CONF_FILE_MAX, &text);
	bool ok = !fault.errnum || fault.errnum == EFBIG; /* conf_parse tells */

	if (!ok)
		(void)tell("cannot read %s: %s", path, fault.why);
	printable_add(slice_str(strcmp(path, "-") == 0 ? "stdin" : path),
		      &name);
	if (ok && conf_parse(&conversion->conf, buf_cstr(&name),
			     buf_slice(&text), &why)) {
		(void)tell("%s", buf_cstr(&why));
		ok = false;
	}
	buf_fini(&text);
	buf_fini(&name);
	buf_fini(&why);
	return ok;
}

/* ---- what murderd would refuse ---- */

/* The first such setting, with the reason in `why`; or NULL. */
static struct draft_setting *find_refused(struct draft *draft, struct buf *why)
{
	struct buf text = { 0 }, problems = { 0 };
	struct draft_setting *found = NULL;
	struct slice rest = SLICE_NONE;
	struct settings settings;

	draft_write(draft, &text);
	settings_init(&settings);
	if (config_string_read(RESULT_NAME, buf_slice(&text), &settings,
			       &problems))
		rest = buf_slice(&problems);
	while (!found && rest.len > 0) {
		struct slice problem =
			slice_cut(&rest, '\n'); /* "file:line: text" */
		uint64_t line = 0;

		(void)slice_cut(&problem, ':');
		(void)slice_to_u64(slice_cut(&problem, ':'), UINT32_MAX, &line);
		found = draft->settings;
		while (found && (found->line != line || found->withdrawn))
			found = found->next;
		buf_clear(why);
		printable_add(problem, why);
	}
	settings_fini(&settings);
	buf_fini(&problems);
	buf_fini(&text);
	return found;
}

/* Leaves the refused items out of a list. False: that would be all, or none. */
static bool sift(struct conversion *conversion, struct draft_setting *list)
{
	struct draft *draft = &conversion->draft;
	struct slice all = arena_slice(&draft->arena, buf_slice(&list->items));
	struct buf kept = { 0 }, why = { 0 };
	json_t *steps = json_array();
	bool sifted;

	for (struct slice rest = all; rest.len > 0;) {
		struct slice item = slice_cut(&rest, '\n');

		buf_printf(&kept, "%.*s\n", SLICE_FMT(item));
		draft_set_items(list, buf_slice(&kept));
		if (find_refused(draft, &why) != list)
			continue;
		kept.len -= item.len + 1;
		json_array_append_new(
			steps,
			json_sprintf(
				"Correct %s, from which %.*s is left out:%s.",
				list->key, SLICE_FMT(item), buf_cstr(&why)));
	}
	sifted = kept.len > 0 && kept.len < all.len;
	draft_set_items(list, sifted ? buf_slice(&kept) : all);
	if (sifted)
		json_array_extend(conversion->refused, steps);
	json_decref(steps);
	buf_fini(&kept);
	buf_fini(&why);
	return sifted;
}

static void withdraw_refused(struct conversion *conversion)
{
	struct draft *draft = &conversion->draft;
	struct draft_setting *servers = draft_find(draft, "ldap.servers");
	struct draft_setting *driver = draft_find(draft, "sql.driver");
	struct draft_setting *it;
	struct buf why = { 0 };

	while ((it = find_refused(draft, &why))) {
		if (it->open && it->items.len <= SIFT_MAX &&
		    sift(conversion, it))
			continue;
		it->withdrawn = true;
		/* The default filter may admit more users. */
		if (strcmp(it->key, "ldap.filter") == 0 && servers)
			servers->withdrawn = true;
		/* So may one query without the other. */
		if (strstr(it->key, "_query") && driver)
			driver->withdrawn = true;
		json_array_append_new(
			conversion->refused,
			json_sprintf("Correct %s, which is commented out:%s.",
				     it->key, buf_cstr(&why)));
	}
	buf_fini(&why);
}

/* ---- the result ---- */

static const struct {
	const char *name;
	const char *title;
} effects[] = {
	[CONVERT_LOSS] = { "loss", "Not mapped, so something changes" },
	[CONVERT_UNKNOWN] = { "unknown",
			      "Not mapped; check whether you need it" },
	[CONVERT_NONE] = { "none", "Not mapped, and not needed" },
};

static void on_skipped(void *arg, const struct conf_entry *entry,
		       const char *name, const char *reason,
		       enum convert_effect effect)
{
	json_array_append_new(arg,
			      json_pack("{s:s, s:i, s:s, s:s, s:s}", "file",
					entry->file, "line", (int)entry->line,
					"setting", name, "reason", reason,
					"effect", effects[effect].name));
}

bool conversion_run(struct conversion *conversion)
{
	if (conversion->conf.server == CONF_NONE)
		return tell("the input has no settings");
	conversion->skipped = json_array();
	conversion->refused = json_array();
	convert(&conversion->conf, &conversion->draft, on_skipped,
		conversion->skipped);
	withdraw_refused(conversion);
	return true;
}

static json_t *steps_of(const struct conversion *conversion)
{
	json_t *steps = json_copy(conversion->refused);

	for (const struct draft_step *it = conversion->draft.steps; it;
	     it = it->next)
		json_array_append_new(steps, json_string(it->text));
	return steps;
}

void conversion_report(const struct conversion *conversion, json_t *result)
{
	json_object_set(result, "not_mapped", conversion->skipped);
	json_object_set_new(result, "steps", steps_of(conversion));
}

static void print_skipped(const json_t *skipped, enum convert_effect effect)
{
	unsigned count = 0;
	const json_t *one;

	FIELD_EACH (skipped, one) {
		if (!field_is(one, "effect", effects[effect].name))
			continue;
		if (count++ == 0)
			fprintf(stderr, "\n%s:\n", effects[effect].title);
		ctl_show_on(stderr, one,
			    "  {file}:{#line}: {setting}: {reason}\n");
	}
}

void conversion_print(const struct conversion *conversion)
{
	json_t *steps = steps_of(conversion);

	print_skipped(conversion->skipped, CONVERT_LOSS);
	print_skipped(conversion->skipped, CONVERT_UNKNOWN);
	print_skipped(conversion->skipped, CONVERT_NONE);
	for (size_t i = 0; i < json_array_size(steps); i++)
		fprintf(stderr, "%s  - %s\n", i == 0 ? "\nTo do:\n" : "",
			json_string_value(json_array_get(steps, i)));
	json_decref(steps);
}

void conversion_fini(struct conversion *conversion)
{
	json_decref(conversion->skipped);
	json_decref(conversion->refused);
	draft_fini(&conversion->draft);
	conf_fini(&conversion->conf);
}

static void print_result(const struct ctl *ctl, struct conversion *conversion)
{
	struct buf text = { 0 };

	buf_add_str(&text, HEADER);
	draft_write(&conversion->draft, &text);
	if (ctl->json) {
		json_t *result = json_pack("{s:s}", "config", buf_cstr(&text));

		conversion_report(conversion, result);
		ctl_print_json(result);
		json_decref(result);
	} else {
		fputs(buf_cstr(&text), stdout);
		(void)fflush(stdout);
		conversion_print(conversion);
	}
	buf_fini(&text);
}

enum ctl_status ctl_run_import_config(struct ctl *ctl,
				      const struct ctl_invocation *line)
{
	struct conversion conversion = { 0 };
	bool ok = true;

	for (int i = 0; i < line->count && ok; i++)
		ok = conversion_add_file(&conversion, line->args[i]);
	ok = ok && conversion_run(&conversion);
	if (ok) {
		convert_complete(&conversion.draft);
		print_result(ctl, &conversion);
	}
	conversion_fini(&conversion);
	if (ok && (fflush(stdout) != 0 || ferror(stdout))) {
		(void)tell("cannot write to standard output");
		ok = false;
	}
	return ok ? CTL_DONE : CTL_NOT_DONE;
}
