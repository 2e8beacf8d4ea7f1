/*
 * Asks whether the account sources list a name. That takes a listing of all
 * users, so one is made at a time, for all who are waiting. On the main loop.
 */
#ifndef SERVER_SOURCES_NAME_SEARCH_H
#define SERVER_SOURCES_NAME_SEARCH_H

#include "base/list.h"
#include "server/sources/source_listing.h"

#define NAME_SEARCH_NAMES 2

struct name_search {
	struct {
		struct slice name; /* borrowed */
		bool is_listed;    /* false after a failure */
	} names[NAME_SEARCH_NAMES];

	/* private */
	struct flow *waiter;
	struct list link;
};

struct name_searcher {
	struct flow flow; /* while it is active, the searcher must live */

	/* private */
	struct list waiting;
	struct list served; /* by the listing that is under way */
	struct buf domain;
	struct source_listing listing;
};

void name_searcher_init(struct name_searcher *searcher, struct node *node);

/* A step's wait. The answer comes from a listing that begins after the call. */
must_use struct flow_next name_search_await(struct name_searcher *searcher,
					    struct name_search *search,
					    struct flow *flow, unsigned next);

#endif
