/*
 * Adds up the usage of a domain's users and shared folders. On the main loop of
 * any node.
 */
#ifndef SERVER_QUOTA_DOMAIN_COUNT_H
#define SERVER_QUOTA_DOMAIN_COUNT_H

#include "base/tree.h"
#include "cluster/directory/mailboxes/quota_roots.h"
#include "node/core/id_set.h"
#include "server/mail/query/query_usage.h"

/* Zero it. It may count several domains in turn. */
struct domain_count {
	struct domain_quota quota; /* set by the caller; is_full is updated */

	struct mailgroup_usage usage;
	struct usage_extras extras;
	struct mailgroup_usage kept; /* without the owner who has most */
	bool is_partial;             /* a group was unavailable */

	/* private */
	struct flow flow;
	struct flow *caller;
	struct id_set unavailable; /* not asked again */
	struct buf roots;
	size_t next;
	struct usage_sum sum;

	/* A group's kept mail is read once, for all domains. */
	struct id_set listed;
	struct tree keepers;
	struct arena arena;
	struct mailgroup_usage most_kept;
};

must_use struct flow_next domain_count_await(struct flow *flow,
					     struct domain_count *count,
					     unsigned next);

/* After that count: sets `extras` and `kept`, and `is_partial` anew. */
must_use struct flow_next domain_count_await_extras(struct flow *flow,
						    struct domain_count *count,
						    unsigned next);

/* Frees and zeroes it. */
void domain_count_fini(struct domain_count *count);

#endif
