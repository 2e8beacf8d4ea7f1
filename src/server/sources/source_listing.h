/*
 * The names of all users of the account sources.
 */
#ifndef SERVER_SOURCES_SOURCE_LISTING_H
#define SERVER_SOURCES_SOURCE_LISTING_H

#include "node/flow/flow.h"
#include "server/accounts/external/external.h"

struct settings;

/* Zeroed at first. */
struct source_listing {
	struct buf names; /* a list of people.h; a name may be repeated */
	struct buf why;   /* of a failure */

	/* private */
	struct flow *flow;
	unsigned unasked; /* a set of enum external_source */
	struct external_ask ask;
};

/* Why some users cannot be listed with these settings; or NULL. */
const char *source_listing_obstacle(const struct settings *settings);

/* A step's wait on the main loop, for settings without an obstacle. */
must_use struct flow_next source_listing_await(struct source_listing *listing,
					       struct flow *flow,
					       unsigned next);

void source_listing_fini(struct source_listing *listing);

#endif
