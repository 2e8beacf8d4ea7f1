/*
 * Sorts the records of all segments by hash, for a new index. In any other
 * order nearly every row would copy a page of the index.
 *
 * Records are divided by the first byte of their hash, and overflow into the
 * files sort.00 to sort.ff. One part at a time is then sorted in memory: about
 * 100 MiB for 130 million records. All functions block.
 */
#ifndef STORE_RECORD_SORT_H
#define STORE_RECORD_SORT_H

#include "base/disk.h"
#include "store/body_record.h"

struct record_sort;

/* `directory` is borrowed. */
struct record_sort *record_sort_new(struct disk *disk, const char *directory);

/* Deletes the files that are left. */
void record_sort_free(struct record_sort **sortp);

/* Only before the first record_sort_next. ERR_FULL, ERR_IO. */
must_use enum err record_sort_add(struct record_sort *sort,
				  const struct body_record *record);

/* By hash, then by position. ERR_END after the last record; ERR_IO. */
must_use enum err record_sort_next(struct record_sort *sort,
				   struct body_record *record_r);

#endif
