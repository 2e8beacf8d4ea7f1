/*
 * Where bodies were seen lately. A read of a packed record also gets the header
 * of the next one. If that body is wanted next, as in a gathered mailbox, the
 * hint saves a lookup in the index, whose pages are all over the disk.
 *
 * A hint may be stale or wrong. A read through one checks the record's hash and
 * checksum, and asks the index after any failure. Any thread.
 */
#ifndef STORE_BODY_HINTS_H
#define STORE_BODY_HINTS_H

#include "store/bodies/body_index.h"

struct body_hints;

struct body_hints *body_hints_new(void);
void body_hints_free(struct body_hints **hintsp);

/* `epoch` is that of the cache (body_cache.h). A hint may replace any other. */
void body_hints_put(struct body_hints *hints, uint64_t epoch,
		    const struct body_record *record);
bool body_hints_get(struct body_hints *hints, uint64_t epoch,
		    const struct sha256 *hash, struct body_place *place_r);
void body_hints_drop(struct body_hints *hints, const struct sha256 *hash);

#endif
