/*
 * Listings: admin results with one array that may have millions of items.
 *
 * The handler sends the array a page at a time, and ends the call with its
 * usual result, whose array has only the items that are left. The caller
 * receives the same reply as if it had been built whole.
 */
#ifndef SERVER_ADMIN_ADMIN_LIST_H
#define SERVER_ADMIN_ADMIN_LIST_H

#include "server/admin/admin_call.h"

#define ADMIN_PAGE_ROWS 500
#define ADMIN_PAGE_ROW_BYTES 256 /* a longer row counts as several */
#define ADMIN_PAGE_ROW_SKIPS 32  /* so many skipped rows count as one */

/*
 * Sends the items and empties the array. If the caller's sink takes only whole
 * results, they stay in it. `key` is static, and names the array in the result.
 * False: the caller is behind, and further items would pile up in memory.
 */
bool admin_put_items(struct admin_call *call, const char *key, json_t *items);

/*
 * The same as a step, which waits until the caller is ready for more. It fails
 * if the caller has gone or the node stops.
 */
must_use struct flow_next admin_send_items(struct flow *flow, const char *key,
					   json_t *items, unsigned next);

/* Ends a listing of the directory whose steps have failed. */
void admin_list_fail(struct admin_call *call);

/*
 * A caller that wants only a part of a listing gives some of these arguments:
 * "after", the name before the first item; "limit", a number of items that is
 * enough, though more may come; and "domain".
 */
struct slice admin_list_after(const struct admin_call *call);
size_t admin_list_limit(const struct admin_call *call); /* or SIZE_MAX */

/* Is this name of a user, an alias or a group in that domain, if any? */
bool admin_list_selects(const struct admin_call *call, struct slice name);

/* Does the text contain the argument "search", if any, in any letter case? */
bool admin_list_matches(const struct admin_call *call, struct slice text);

/*
 * The only domain that the caller may see, or empty.
 * Commands that reach further than the names in their arguments obey it.
 */
struct slice admin_within(const struct admin_call *call);

/* Is this name of a user, an alias or a group within it, if there is one? */
bool admin_is_within(const struct admin_call *call, struct slice name);

/* ---- listings of the directory ---- */

/* What is read in one transaction. */
struct admin_page {
	json_t *items;
	struct slice after; /* the last key of the page before, or SLICE_NONE */
	unsigned part;      /* kept for a listing that walks several tables */
	bool is_full;       /* the walk stops, and another page follows */

	/* private */
	size_t rows;
	size_t skipped;
	struct buf last;
};

/* Counts a row, listed or not. `bytes`: of its long fields, if it has any. */
void admin_page_visit(struct admin_page *page, struct slice key, size_t bytes);

/* Instead of that, for a row that is passed over because of its name. */
void admin_page_skip(struct admin_page *page, struct slice key);

/*
 * Adds an object for each row after `page->after`, until the page is full. The
 * walk of a table that is always short may simply add all rows. On a worker.
 */
typedef void admin_list_walk(struct admin_call *call, struct store_txn *txn,
			     struct admin_page *page);

/* Ends the call with {key: [...]}. The call has no state of its own. */
void admin_list(struct admin_call *call, const char *key,
		admin_list_walk *walk);

#endif
