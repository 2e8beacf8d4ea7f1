/*
 * The findings of all trees of one `murderctl migrate` command, by kind.
 */
#ifndef CMD_MIGRATE_SUMMARY_H
#define CMD_MIGRATE_SUMMARY_H

#include <jansson.h>

#include "server/migration/migrate/compare/finding.h"

/* Zeroed: empty. */
struct migrate_summary {
	struct migrate_kind {
		uint64_t errors;
		uint64_t warnings;
		json_t *names; /* the keys: the trees that have such findings */
		json_t *cures; /* the keys */
	} kinds[FINDING_KIND_COUNT];
};

/* Counts the findings of one element of "migrations". */
void migrate_summary_add(struct migrate_summary *summary, const json_t *entry);

/* Returns the value of "kinds", and leaves the summary empty. */
json_t *migrate_summary_end(struct migrate_summary *summary);

/* Prints that value on standard error, like the findings. */
void migrate_summary_print(const json_t *kinds);

#endif
