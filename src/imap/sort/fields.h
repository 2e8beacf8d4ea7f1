/*
 * The parts of header fields that SORT and THREAD compare (RFC 5256).
 */
#ifndef IMAP_SORT_FIELDS_H
#define IMAP_SORT_FIELDS_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/slice.h"

/*
 * The base subject (section 2.1) of the decoded subject in `text`, which it
 * changes and borrows from. *is_reply_r: it was marked as a reply or forward.
 * Takes linear time.
 */
struct slice sort_base_subject(struct buf *text, bool *is_reply_r);

/*
 * Cuts the next valid message ID off `*rest` and puts it into `id`, without
 * brackets, quoting, comments and white space. False: there is none.
 */
bool sort_next_message_id(struct slice *rest, struct buf *id);

#endif
