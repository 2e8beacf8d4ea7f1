/*
 * The responses of SORT and THREAD (RFC 5256, 5267). Like those of SEARCH, they
 * are written in pieces: false means that `out` has reached `max` bytes, and
 * the caller comes back with the same cursor.
 */
#ifndef IMAP_SORT_RESULT_WRITER_H
#define IMAP_SORT_RESULT_WRITER_H

#include "imap/sort/order.h"
#include "imap/session/view.h"
#include "imap/writer.h"

/* Messages in an order. */
struct imap_ordered {
	struct sort_result result;
	const struct imap_view *view; /* for their numbers; NULL: write UIDs */
};

/* "* SORT 2 84 82 (MODSEQ 917162500)"; modseq 0: none. */
must_use bool imap_write_sort(struct buf *out, const struct imap_ordered *list,
			      uint64_t modseq,
			      struct imap_results_cursor *cursor, size_t max);

/* "* THREAD (2)(3 6 (4 23)(44 7 96))" */
must_use bool imap_write_thread(struct buf *out,
				const struct imap_ordered *list,
				struct imap_results_cursor *cursor, size_t max);

/* The ESEARCH response to a SORT; esearch->numbers is not used. */
must_use bool imap_write_esort(struct buf *out,
			       const struct imap_esearch *esearch,
			       const struct imap_ordered *list,
			       struct imap_results_cursor *cursor, size_t max);

/* The messages of a window as a set that keeps their order: "9,3:5,1". */
void imap_write_ordered_set(struct buf *out, const struct imap_ordered *list,
			    struct imap_window window);

#endif
