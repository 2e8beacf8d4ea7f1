/*
 * The optional full-text index of a node (docs/design/search.md).
 *
 * It only rules out messages that cannot match, and keeps text that can be
 * extracted again. So any part of it may be missing at any time. A thread of
 * low priority keeps it up to date.
 */
#ifndef SERVER_SEARCH_INDEX_H
#define SERVER_SEARCH_INDEX_H

#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/err.h"

struct node;
struct search_index;

/* NULL: its job has not started. Any thread; all else is the main loop's. */
struct search_index *search_index_of(const struct node *node);

enum search_index_state {
	SEARCH_INDEX_OFF,
	SEARCH_INDEX_UPDATING, /* a pass over all mailboxes is due or running */
	SEARCH_INDEX_CURRENT,
	SEARCH_INDEX_NO_SPACE,
	SEARCH_INDEX_FAILING, /* the log says why */
};

struct search_index_status {
	enum search_index_state state;
	bool skipped;      /* the last pass could not read every replica */
	uint64_t messages; /* that are indexed, expunged ones included */
	uint64_t bytes;
	uint64_t files;
	uint64_t pass_done; /* messages that the current pass has dealt with */
	uint64_t pass_total;

	/* Since the start */
	uint64_t searches;  /* that used the index */
	uint64_t ruled_out; /* messages that they did not have to read */
	uint64_t discarded; /* files that were damaged or stale */
	uint64_t unread;    /* messages with a document that was not read */
};

void search_index_get_status(const struct search_index *index,
			     struct search_index_status *status_r);

/*
 * Requests a pass that postpones nothing, and with `rebuild` deletes the index
 * first. Returns a ticket for search_index_has_served.
 */
uint64_t search_index_request(struct search_index *index, bool rebuild);
bool search_index_has_served(const struct search_index *index, uint64_t ticket);

/*
 * ERR_NONE: the pass has dropped all expunged mail, or the index is off and
 * deleted. ERR_BUSY: not yet. ERR_FULL, ERR_IO: it has fallen short.
 */
must_use enum err search_index_outcome(const struct search_index *index,
				       uint64_t ticket);

/*
 * Makes all deletions of segments durable. ERR_IO also if an index that is off
 * has files left. On a worker.
 */
must_use enum err search_index_sync(const struct search_index *index);

#endif
