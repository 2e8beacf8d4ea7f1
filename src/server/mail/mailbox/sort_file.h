/*
 * Copies of large tables of sort keys in <data>/sort/, so that they need not be
 * made again after a restart.
 *
 * They are only a cache: nothing is synced, and a file that is missing, damaged
 * or of another format is ignored. All but the last four functions block.
 */
#ifndef SERVER_IMAP_SORT_FILE_H
#define SERVER_IMAP_SORT_FILE_H

#include "imap/sort/keys.h"
#include "server/mail/mailbox/sort_cache.h"

struct node;
struct sort_file;

/* Whether enough was added to the table since it was saved. */
bool sort_file_is_due(const struct sort_keys *keys);

/*
 * Both begin a transfer for whoever has taken the table out of the cache. NULL:
 * there is no usable file, or no room for one. `keys` is borrowed.
 */
struct sort_file *sort_file_load(const struct node *node,
				 struct sort_cache_name name);
struct sort_file *sort_file_save(const struct node *node,
				 struct sort_cache_name name,
				 struct sort_keys *keys);

/* Deletes all files, durably. The cache must be closed. */
must_use enum err sort_file_remove_all(struct node *node);

/* Transfers at most a megabyte. True: it has ended, well or not. */
bool sort_file_step(struct sort_file *file);

/* At any time. Returns the table if one was loaded whole, else NULL. */
struct sort_keys *sort_file_close(struct sort_file **filep);

#endif
