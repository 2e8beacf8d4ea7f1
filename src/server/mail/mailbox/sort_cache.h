/*
 * The tables of the mailboxes that were sorted last on this node, in memory:
 * IMAP's sort keys, and the emails of JMAP's queries. flag_sets.h and memo.h
 * use it too.
 *
 * A command takes its mailbox's table out, extends it, and puts it back, so no
 * table is ever shared between threads. All functions may be called from any
 * thread.
 */
#ifndef SERVER_IMAP_SORT_CACHE_H
#define SERVER_IMAP_SORT_CACHE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"

/* Bytes of all tables that are not in use. */
#define SORT_CACHE_BYTES (256ul * 1024 * 1024)

/* Mailboxes that have a table. */
#define SORT_CACHE_MAILBOXES 4096

/* A reader's tables beyond this part of either limit are evicted first. */
#define SORT_CACHE_SHARES 4

/* The reader of all sets of flags, which thus get one share together. */
#define SORT_CACHE_FLAGS UINT64_MAX

/* Under one such name a UID always means the same message (invariant 8). */
struct sort_cache_name {
	uint64_t mailbox;
	uint32_t uidvalidity; /* with a reader: enum memo_kind, or 0 for JMAP */
	uint64_t reader;      /* 0 for IMAP */
};

struct sort_cache_table {
	void *data; /* may be NULL */
	size_t bytes;
	void (*free)(void *data);
};

struct sort_cache;

struct sort_cache *sort_cache_new(void);

/* Nothing may be taken out. */
void sort_cache_free(struct sort_cache **cachep);

/*
 * True: the caller must call sort_cache_put; *data_r is NULL if there is no
 * table yet. False: another command has it.
 */
must_use bool sort_cache_take(struct sort_cache *cache,
			      struct sort_cache_name name, void **data_r);

/* Takes over the table, which may be another than was taken. */
void sort_cache_put(struct sort_cache *cache, struct sort_cache_name name,
		    struct sort_cache_table table);

/*
 * Drops idle memos, and IMAP's tables, the only ones that are saved. Until
 * sort_cache_open those count as taken by another command. False: a command
 * still has one; repeat it.
 */
must_use bool sort_cache_close(struct sort_cache *cache);
void sort_cache_open(struct sort_cache *cache);

#endif
