/*
 * `migrate verify`: compares all that a migrated user sees on the old server
 * with what the user sees here. It changes neither. On the main loop.
 */
#ifndef SERVER_MIGRATE_VERIFIER_H
#define SERVER_MIGRATE_VERIFIER_H

#include "server/migration/migrate/migrator.h"

struct verifier;

/*
 * Call it after a read index of the directory. It copies `name`, `from`,
 * `password` and `exclude` of the request, and ignores the rest. The outcome is
 * MIGRATOR_SAME, _DIFFERS, _ABSENT or _FAILED.
 */
struct verifier *verifier_start(struct node *node,
				const struct migrator_request *request,
				const struct migrator_events *events,
				void *owner);

/* Makes `done` come soon. */
void verifier_stop(struct verifier *verifier, const char *why);

#endif
