/*
 * Writes ordered results. cursor->range is the position of the next message.
 */
#include "imap/sort/result_writer.h"

#include "imap/command.h"

static uint32_t number_at(const struct imap_ordered *list, size_t at)
{
	uint32_t uid = list->result.uids[at];

	return list->view ? imap_view_seq(list->view, uid) : uid;
}

bool imap_write_sort(struct buf *out, const struct imap_ordered *list,
		     uint64_t modseq, struct imap_results_cursor *cursor,
		     size_t max)
{
	if (!cursor->begun)
		imap_begin_data(out, "SORT");
	cursor->begun = true;
	for (; cursor->range < list->result.count; cursor->range++) {
		if (out->len >= max)
			return false;
		buf_add_octet(out, ' ');
		buf_add_u64(out, number_at(list, cursor->range));
	}
	if (modseq > 0 && list->result.count > 0) {
		imap_write_labelled(out, " (MODSEQ ", modseq);
		buf_add_octet(out, ')');
	}
	imap_end_data(out);
	return true;
}

bool imap_write_thread(struct buf *out, const struct imap_ordered *list,
		       struct imap_results_cursor *cursor, size_t max)
{
	const struct sort_nesting *nesting = list->result.nesting;

	if (!cursor->begun)
		imap_begin_data(out, "THREAD");
	cursor->begun = true;
	for (; cursor->range < list->result.count; cursor->range++) {
		size_t at = cursor->range;

		if (out->len >= max)
			return false;
		if (at == 0 || nesting[at - 1].closes == 0)
			buf_add_octet(out, ' ');
		for (uint32_t i = 0; i < nesting[at].opens; i++)
			buf_add_octet(out, '(');
		buf_add_u64(out, number_at(list, at));
		for (uint32_t i = 0; i < nesting[at].closes; i++)
			buf_add_octet(out, ')');
	}
	imap_end_data(out);
	return true;
}

/* One number or rising range (RFC 5267 section 3.2); returns what follows. */
static size_t write_run(struct buf *out, const struct imap_ordered *list,
			struct imap_window window, size_t at)
{
	uint64_t first = number_at(list, at);
	uint64_t last = first;

	imap_write_labelled(out, at > window.begin ? "," : "", first);
	while (++at < window.end && number_at(list, at) == last + 1)
		last++;
	if (last > first)
		imap_write_labelled(out, ":", last);
	return at;
}

void imap_write_ordered_set(struct buf *out, const struct imap_ordered *list,
			    struct imap_window window)
{
	for (size_t at = window.begin; at < window.end;)
		at = write_run(out, list, window, at);
}

bool imap_write_esort(struct buf *out, const struct imap_esearch *esearch,
		      const struct imap_ordered *list,
		      struct imap_results_cursor *cursor, size_t max)
{
	size_t count = list->result.count;
	struct imap_window window = { 0, 0 };

	if (esearch->returns & IMAP_SEARCH_PARTIAL)
		window = imap_partial_window(&esearch->partial, count);
	else if (esearch->returns & IMAP_SEARCH_ALL)
		window.end = count;
	if (!cursor->begun) {
		imap_begin_esearch(out, esearch);
		if (count > 0 && (esearch->returns & IMAP_SEARCH_MIN))
			imap_write_labelled(out, " MIN ", number_at(list, 0));
		if (count > 0 && (esearch->returns & IMAP_SEARCH_MAX))
			imap_write_labelled(out, " MAX ",
					    number_at(list, count - 1));
		imap_begin_esearch_set(out, esearch,
				       window.begin == window.end);
		cursor->begun = true;
		cursor->range = window.begin;
	}
	while (cursor->range < window.end) {
		if (out->len >= max)
			return false;
		cursor->range = write_run(out, list, window, cursor->range);
	}
	imap_end_esearch(out, esearch, count);
	return true;
}
