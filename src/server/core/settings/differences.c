/*
 * Finds and words the differences of settings (differences.h).
 */
#include "server/core/settings/differences.h"

#include "base/fault.h"

/* Files are changed node by node, which is no trouble. */
#define LASTING_MS TUNED(settings_differ_ms, 30000)

#define NODES_NAMED_MAX 6
#define SETTINGS_NAMED_MAX 8

static void add_nodes(const struct electorate *electorate,
		      const struct config_row *row, uint64_t digest,
		      struct buf *out)
{
	unsigned count = 0;

	for (unsigned i = 0; i < electorate->count; i++) {
		const struct voter *voter = &electorate->voters[i];

		if (voter_differs(voter, row, digest) &&
		    count++ < NODES_NAMED_MAX)
			buf_printf(out, "%s%.*s", count > 1 ? ", " : "",
				   SLICE_FMT(voter->name));
	}
	if (count > NODES_NAMED_MAX)
		buf_printf(out, " and %u more", count - NODES_NAMED_MAX);
}

void differences_update(struct settings_differences *differences,
			const struct electorate *electorate,
			const struct settings *settings,
			const struct config_files *files, uint64_t now_ms)
{
	unsigned uses = 0;

	for (unsigned i = 0; electorate->count > 1 && i < electorate->count;
	     i++)
		if (electorate->voters[i].is_self)
			uses = electorate->voters[i].uses;
	for (size_t i = 0; i < config_schema_count; i++) {
		struct settings_difference *difference = &differences->rows[i];
		const struct config_row *row = &config_schema[i];
		uint64_t digest;

		if (difference->nodes.len == 0)
			difference->since_ms = now_ms;
		buf_clear(&difference->nodes);
		if (!(row->scope & uses) || MUTANT("settings_uncompared"))
			continue;
		digest = config_digest(settings, files, row);
		if (!electorate_supports(electorate, row, digest))
			add_nodes(electorate, row, digest, &difference->nodes);
	}
}

void differences_describe(const struct settings_differences *differences,
			  uint64_t now_ms, struct buf *out)
{
	struct slice nodes = SLICE_NONE; /* of the settings named last */
	uint64_t lasting_ms = LASTING_MS;
	unsigned count = 0;

	for (size_t i = 0; i < config_schema_count; i++) {
		const struct settings_difference *difference =
			&differences->rows[i];

		if (difference->nodes.len == 0 ||
		    now_ms - difference->since_ms < lasting_ms ||
		    count++ >= SETTINGS_NAMED_MAX)
			continue;
		if (count == 1)
			buf_add_str(out, "settings differ: ");
		else if (slice_eq(nodes, buf_slice(&difference->nodes)))
			buf_add_str(out, ", ");
		else
			buf_printf(out, " from %.*s; ", SLICE_FMT(nodes));
		buf_add_str(out, config_schema[i].key);
		nodes = buf_slice(&difference->nodes);
	}
	if (count > 0)
		buf_printf(out, " from %.*s", SLICE_FMT(nodes));
	if (count > SETTINGS_NAMED_MAX)
		buf_printf(out, "; %u more", count - SETTINGS_NAMED_MAX);
}

void differences_fini(struct settings_differences *differences)
{
	for (size_t i = 0; i < ARRAY_LEN(differences->rows); i++)
		buf_fini(&differences->rows[i].nodes);
}
