/*
 * Rebuilds a damaged body index while the store is open. Meanwhile the store
 * refuses writes, and readers use what is left of the old index.
 */
#ifndef STORE_INDEX_REBUILD_H
#define STORE_INDEX_REBUILD_H

#include <stdatomic.h>

#include "base/task.h"
#include "store/bodies/body.h"

struct index_rebuild {
	/* Set by the caller. */
	struct body_store *store;
	struct executor *home;
	const atomic_bool *stop;
	task_run *done; /* gets `task`, on `home` */

	/*
	 * ERR_BUSY: other work has to end first. After any error the store
	 * stays parked, and its next start rebuilds the index.
	 */
	enum err err;
	struct task task;
};

/* Reads the whole index. Blocks. ERR_CORRUPT: the store is parked now. */
must_use enum err index_check(struct body_store *store);

/* Some reader or writer has met damage. Any thread. */
bool index_rebuild_is_due(struct body_store *store);

/*
 * The store was opened without an index. Until the rebuild has ended, reads
 * fail with ERR_UNAVAILABLE. Any thread.
 */
bool index_is_absent(struct body_store *store);

/* The share of the files that the rebuild has read. Any thread. */
unsigned index_rebuild_percent(struct body_store *store);

/* One at a time. The store is closed only after `done`. */
void index_rebuild(struct index_rebuild *rebuild);

#endif
