/*
 * The fields of the commands of migration.h and mailgroup_adopt.h as JSON, for
 * the tables of describe_fields.h.
 */
#ifndef CLUSTER_DESCRIBE_ADOPT_H
#define CLUSTER_DESCRIBE_ADOPT_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

#define DESCRIBE_ADOPT(x)                                                      \
	must_use enum err describe_##x(struct slice body, struct arena *arena, \
				       struct buf *out)

/* Each appends the fields of one command. An error: the body is damaged. */
DESCRIBE_ADOPT(adopt_add);
DESCRIBE_ADOPT(adopt_sync);
DESCRIBE_ADOPT(adopt_mark);
DESCRIBE_ADOPT(migration_begin);
DESCRIBE_ADOPT(migration_stage);
DESCRIBE_ADOPT(migration_hold);
DESCRIBE_ADOPT(migration_switch);
DESCRIBE_ADOPT(migration_abort);

#endif
