/*
 * The file `fatal` in a replica's directory: an entry that has crashed the
 * process, copied before the last attempt to apply it. The next start may have
 * neither that entry in its log nor tables that can be read. These block.
 */
#ifndef RAFT_FATAL_ENTRY_H
#define RAFT_FATAL_ENTRY_H

#include "raft/apply/skips.h"

struct fatal_entry {
	struct entry_id id; /* zero: there is none */
	uint32_t level;     /* the group's feature level before the entry */
	struct buf bytes;   /* entry.h */
};

must_use enum err fatal_entry_write(struct disk *disk, const char *directory,
				    uint32_t level, struct slice bytes);

/* Fills a zeroed entry, whose bytes the caller frees. ERR_NOTFOUND: no file. */
must_use enum err fatal_entry_read(struct disk *disk, const char *directory,
				   struct fatal_entry *fatal);

must_use enum err fatal_entry_remove(struct disk *disk, const char *directory);

#endif
