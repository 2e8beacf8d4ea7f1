/*
 * The step of a migration that compares, between two passes, what each user
 * sees of the tree with what the switch would give that user. It corrects the
 * ACLs where it can, and keeps findings for the rest. On the main loop.
 */
#ifndef SERVER_MIGRATE_COMPARISON_H
#define SERVER_MIGRATE_COMPARISON_H

#include "node/flow/flow.h"
#include "node/jobs/adopt.h"
#include "server/migration/migrate/pull.h"

struct comparison;
struct migrator;

/* Whether there was no comparison yet, or the sharing has changed since. */
bool comparison_is_due(const struct migrator *migrator);

/* For a step of the migrator. Replaces migrator->comparison. */
must_use struct flow_next comparison_run(struct migrator *migrator,
					 unsigned next);

/* Whether corrected ACLs must be staged, or errors be confirmed. */
bool comparison_needs_pass(const struct comparison *comparison);

/* In the rest, `comparison` may be NULL. */

/* Ends its wait soon. Allowed at any time. */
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

/* Not while it runs. *comparisonp becomes NULL. */
void comparison_free(struct comparison **comparisonp);

#endif
