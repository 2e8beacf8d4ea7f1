/*
 * Reads a page of this node's history. All calls are for the main loop.
 */
#ifndef SERVER_LOGBOOK_SEARCH_H
#define SERVER_LOGBOOK_SEARCH_H

#include "cluster/directory/directory.h"
#include "node/core/node.h"
#include "server/logbook/files.h"

#define LOGBOOK_SEARCHES_MAX 16 /* pages that wait */
#define LOGBOOK_PAGE_MS 20      /* then lines that wait are written again */

struct logbook_search;

typedef void logbook_searched(struct logbook_search *search);

struct logbook_search {
	struct node *node;
	struct logbook_query query;
	struct logbook_page page; /* the caller sets `cursor` and `bytes_max` */
	logbook_searched *done;
	enum err err; /* ERR_DISABLED: the history is off */

	struct task task; /* private */
};

/* False: too many pages wait. Otherwise `done` is called later. */
must_use bool logbook_search_start(struct logbook_search *search);

/* The account that a name of a line means now, also after a rename. */
bool logbook_find_account(const struct settings *settings,
			  struct store_txn *txn, struct slice name,
			  struct directory_user *user_r);

#endif
