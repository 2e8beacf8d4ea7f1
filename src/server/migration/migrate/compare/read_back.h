/*
 * The step of a migration that reads back what a pass has stored: the owner's
 * subscriptions and \Seen flags, or the \Seen flags of one reader.
 */
#ifndef SERVER_MIGRATE_READ_BACK_H
#define SERVER_MIGRATE_READ_BACK_H

#include "server/migration/migrate/migrator_impl.h"

/*
 * For a step of the migrator. `reader` is NULL after the last pass of the tree.
 * A difference fails the migration, unless losses are accepted.
 */
must_use struct flow_next read_back_run(struct migrator *migrator,
					const struct migrator_reader *reader,
					unsigned next);

/*
 * Instead, if the reader's connection has failed. Fails the migration if the
 * comparison has found flags to copy, unless the loss is accepted.
 */
void read_back_report_failure(struct migrator *migrator, struct slice reader,
			      const char *why);

#endif
