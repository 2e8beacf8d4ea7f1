/*
 * A list of bodies that is written once and can be read many times. What does
 * not fit into a small buffer goes to a temporary file without a name. The file
 * has no checksums, so a reader must take each entry as a hint.
 *
 * All calls block. One thread at a time.
 */
#ifndef STORE_BODY_LIST_H
#define STORE_BODY_LIST_H

#include <stddef.h>
#include <stdint.h>

#include "base/digest.h"
#include "base/err.h"

struct body_list;

struct body_list_entry {
	struct sha256 hash;
	uint64_t segment;
};

/* `directory` is for the temporary file, and is borrowed. */
struct body_list *body_list_new(const char *directory);
void body_list_free(struct body_list **listp);

/* body_list_read reports any failure. */
void body_list_add(struct body_list *list, const struct body_list_entry *entry);

/* Up to `max` entries from number `first` on; 0 at the end. ERR_FULL, ERR_IO.
 */
must_use enum err body_list_read(struct body_list *list, uint64_t first,
				 struct body_list_entry *entries_r, size_t max,
				 size_t *count_r);

#endif
