/*
 * The step of a migration that compares, between two passes, what each user
 * sees of the tree with what the switch would give that user. It corrects the
 * ACLs where it can, and keeps findings for the rest. On the main loop.
 */
#ifndef SERVER_MIGRATE_COMPARISON_H
#define SERVER_MIGRATE_COMPARISON_H

#include "node/jobs/adopt.h"
#include "server/migration/migrate/pull.h"

struct comparison;
struct migrator;

/* Whether there was no comparison yet, or the sharing has changed since. */
bool comparison_is_due(const struct migrator *migrator);

/* `needs_pass`: corrected ACLs must be staged, or errors be confirmed. */
typedef void comparison_done(struct migrator *migrator, bool needs_pass);

/* Replaces migrator->comparison. `done` runs once, from a later turn. */
void comparison_start(struct migrator *migrator, comparison_done *done);

/* In the rest, `comparison` may be NULL. */

/* Makes `done` come soon. Allowed after it too. */
void comparison_stop(struct comparison *comparison);

/* Returns the number of errors. `visit` may be NULL. */
uint64_t comparison_report(const struct comparison *comparison,
			   pull_finding *visit, void *arg);

/* The errors among them that are of this kind. */
uint64_t comparison_error_count(const struct comparison *comparison,
				enum finding_kind kind);

/* The users who read folders of the tree, each ended by a 0 byte. */
struct slice comparison_readers(const struct comparison *comparison);

/* After pull_begin_seen_pass: names the folders that a reader can open. */
void comparison_name_readable(const struct comparison *comparison,
			      struct slice reader);

/* Proposes the tree's old quota on migrator->op. False: there is no need. */
bool comparison_copy_quota(struct comparison *comparison, adopt_done *done);

/* After `done`. *comparisonp becomes NULL. */
void comparison_free(struct comparison **comparisonp);

#endif
