/*
 * The order and the age of snapshots, where a clock may have been wrong
 * (docs/design/time.md).
 */
#ifndef BACKUP_DATES_H
#define BACKUP_DATES_H

#include "backup/archive.h"

/* The cluster's time, from the result of "backup.info". */
uint64_t dates_now_ms(const json_t *info);

/* Puts archive->snapshots, sorted by name, in the order they were taken. */
void dates_sort(struct archive *archive);

/* The time by which snapshot `n` is sorted. */
uint64_t dates_order_ms(struct archive *archive, size_t n);

/* The time that names a new snapshot. Adds what else dates it to `summary`. */
uint64_t dates_of_new(struct archive *archive, const json_t *info,
		      uint64_t began_ms, json_t *summary);

/* How many of the first `max` snapshots are certainly older than `age_ms`. */
size_t dates_count_older(struct archive *archive, size_t max, uint64_t age_ms);

/* The time by which --thin ages snapshots. There must be one. */
uint64_t dates_certain_ms(struct archive *archive);

#endif
