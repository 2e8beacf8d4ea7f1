/*
 * PARTIAL (RFC 9394): a window on the results of SEARCH, SORT and UID FETCH.
 */
#ifndef IMAP_SORT_PARTIAL_H
#define IMAP_SORT_PARTIAL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/uidset.h"

struct imap_scan;

/* first <= last. Zeroed: there is no window. */
struct imap_partial {
	uint32_t first;
	uint32_t last;
	bool from_end; /* both are negative */
};

/* The results at positions `begin` up to, not including, `end`; from 0. */
struct imap_window {
	size_t begin;
	size_t end;
};

/* Reads the space and the range that follow "PARTIAL". */
bool imap_scan_partial(struct imap_scan *scan, struct imap_partial *partial_r);

/* Appends "1:500" or "-1:-100". */
void imap_partial_format(const struct imap_partial *partial, struct buf *out);

/* The window in `count` results. */
struct imap_window imap_partial_window(const struct imap_partial *partial,
				       size_t count);

/* Removes the numbers that are outside the window. */
void imap_partial_narrow(const struct imap_partial *partial,
			 struct uidset *numbers);

#endif
