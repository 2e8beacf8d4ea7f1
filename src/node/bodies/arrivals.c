/*
 * Reports fetched bodies in hash order, at the pace of the appliers.
 */
#include "node/bodies/arrivals.h"

#include <stdlib.h>
#include <string.h>

#define REPORT_MAX 2048 /* bodies at a time */

/* A row stays if its applier is held, or if the body was lost again. */
#define WAITS_MAX 500

void arrivals_fini(struct arrivals *arrivals)
{
	buf_fini(&arrivals->list);
}

void arrivals_add(struct arrivals *arrivals, uint32_t group,
		  const struct sha256 *hash)
{
	const struct arrival arrival = { *hash, group };

	buf_add(&arrivals->list, &arrival, sizeof(arrival));
	arrivals->sorted = false;
}

size_t arrivals_count(const struct arrivals *arrivals)
{
	return arrivals->list.len / sizeof(struct arrival);
}

bool arrivals_are_applied(const struct arrivals *arrivals)
{
	return arrivals->list.len == 0 && arrivals->waits_left == 0;
}

static int arrival_order(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct arrival));
}

void arrivals_report(struct arrivals *arrivals)
{
	const struct repair_config *config = arrivals->config;
	struct arrival *list = (void *)arrivals->list.data;
	size_t count = arrivals_count(arrivals);
	bool is_final = count <= REPORT_MAX;

	if (arrivals->waits_left > 0 &&
	    config->is_missing(config->arg, arrivals->last.group,
			       &arrivals->last.hash)) {
		arrivals->waits_left--;
		return;
	}
	arrivals->waits_left = 0;
	if (count > 0 && !arrivals->sorted)
		qsort(list, count, sizeof(*list), arrival_order);
	arrivals->sorted = true;
	for (unsigned i = 0; i < REPORT_MAX && count > 0; i++) {
		const struct arrival *arrival = &list[--count];
		uint64_t length;

		/* It may have been swept or found damaged since it arrived. */
		if (body_length(config->bodies, &arrival->hash, &length))
			continue;
		courier_tell_came(config->courier, &arrival->hash);
		/* The next report may begin while this one is being applied. */
		if (arrivals->waits_left == 0 || is_final)
			arrivals->last = *arrival;
		arrivals->waits_left = WAITS_MAX;
	}
	arrivals->list.len = count * sizeof(*list);
}
