/*
 * The log entries of a group that an operator has chosen to skip, because
 * applying them crashes the process (docs/design/crashes.md).
 */
#ifndef RAFT_SKIPS_H
#define RAFT_SKIPS_H

#include "base/disk.h"
#include "raft/apply/history.h"

#define SKIPS_MAX 64 /* in the life of a group */

struct entry_id {
	uint64_t index;
	uint64_t term;
};

struct skip {
	struct entry_id id;
	bool stored; /* a restart would find it */
	bool done;   /* the tables were built without the entry */
};

/* Zeroed: empty. */
struct skips {
	struct skip at[SKIPS_MAX];
	unsigned count;
};

/* NULL: it is not listed. */
struct skip *skips_find(struct skips *skips, struct entry_id id);

/* Finds or adds it. NULL: the list is full. */
struct skip *skips_add(struct skips *skips, struct entry_id id);

/* Have the tables with this history applied one of the entries? */
bool skips_conflict(const struct skips *skips, const struct history *history);

/* The encoding in frames. False: it is malformed. */
void skips_pack(const struct skips *skips, struct buf *out);
must_use bool skips_unpack(struct unpack *in, struct skips *skips_r);

/* A flag file in the replica's directory covers the replay after a crash. */
must_use enum err skips_write_file(struct disk *disk, const char *directory,
				   struct entry_id id);
must_use enum err skips_read_files(struct skips *skips, struct disk *disk,
				   const char *directory);

/* A row says that the entry was skipped, and goes along with every copy. */
void skips_write_row(struct store_txn *txn, struct entry_id id);
void skips_read_rows(struct skips *skips, struct store_txn *txn);

#endif
