/*
 * Counts and prints findings by kind.
 */
#include "cmd/migrate/summary.h"

#include <stdio.h>

#include "cmd/ctl_command.h"
#include "cmd/ctl_printable.h"

#define SHOWN_NAMES_MAX 3
#define SHOWN_CURES_MAX 20

/* Another version of murderd may send a kind that is unknown here. */
static enum finding_kind find_kind(const char *name)
{
	for (int kind = 0; kind < FINDING_KIND_COUNT; kind++) {
		if (strcmp(name, finding_kind_name((enum finding_kind)kind)) ==
		    0)
			return (enum finding_kind)kind;
	}
	return FINDING_OTHER;
}

static void add_key(json_t **setp, const char *key)
{
	if (!*setp)
		*setp = json_object();
	if (*key)
		field_set(*setp, key, json_true());
}

void migrate_summary_add(struct migrate_summary *summary, const json_t *entry)
{
	const json_t *finding;
	struct migrate_kind *failed = &summary->kinds[FINDING_FAILED];
	bool explained = false;

	FIELD_EACH (json_object_get(entry, "findings"), finding) {
		struct migrate_kind *kind =
			&summary->kinds[find_kind(ctl_text(finding, "kind"))];
		bool error = field_flag(finding, "loss");

		kind->errors += error;
		kind->warnings += !error;
		explained |= error;
		add_key(&kind->names, ctl_text(entry, "name"));
		add_key(&kind->cures, ctl_text(finding, "cure"));
	}
	if (!explained && json_object_get(entry, "text")) {
		failed->errors++;
		add_key(&failed->names, ctl_text(entry, "name"));
		add_key(&failed->cures, ctl_text(entry, "text"));
	}
}

static json_t *take_keys(json_t *set)
{
	json_t *keys = json_array();

	FIELD_EACH_KEY (set, it)
		field_append(keys, json_string(json_object_iter_key(it)));
	json_decref(set);
	return keys;
}

json_t *migrate_summary_end(struct migrate_summary *summary)
{
	json_t *kinds = json_array();

	for (int i = 0; i < FINDING_KIND_COUNT; i++) {
		const struct migrate_kind *kind = &summary->kinds[i];

		if (!kind->names)
			continue;
		field_append(
			kinds,
			FIELDS("kind", finding_kind_name((enum finding_kind)i),
			       "title",
			       finding_kind_title((enum finding_kind)i),
			       "errors", kind->errors, "warnings",
			       kind->warnings, "names", take_keys(kind->names),
			       "cures", take_keys(kind->cures)));
	}
	*summary = (struct migrate_summary){ 0 };
	return kinds;
}

static void print_item(const char *before, const json_t *array, size_t index)
{
	(void)fputs(before, stderr);
	ctl_printable_put(
		slice_str(json_string_value(json_array_get(array, index))),
		stderr);
}

void migrate_summary_print(const json_t *kinds)
{
	if (json_array_size(kinds) > 0)
		(void)fputs("\nSummary:\n", stderr);
	for (size_t i = 0; i < json_array_size(kinds); i++) {
		const json_t *kind = json_array_get(kinds, i);
		const json_t *names = json_object_get(kind, "names");
		const json_t *cures = json_object_get(kind, "cures");
		size_t count = json_array_size(names);

		ctl_show_on(stderr, kind,
			    "  {title}: "
			    "{if errors}{#errors|error|errors}, {end}"
			    "{if warnings}{#warnings|warning|warnings}, {end}");
		for (size_t n = 0; n < count && n < SHOWN_NAMES_MAX; n++)
			print_item(n == 0 ? "for " : ", ", names, n);
		if (count > SHOWN_NAMES_MAX)
			(void)fprintf(stderr, " and %zu more",
				      count - SHOWN_NAMES_MAX);
		for (size_t n = 0;
		     n < json_array_size(cures) && n < SHOWN_CURES_MAX; n++)
			print_item("\n    remedy: ", cures, n);
		if (json_array_size(cures) > SHOWN_CURES_MAX)
			(void)fputs("\n    --json lists more remedies", stderr);
		(void)fputc('\n', stderr);
	}
}
