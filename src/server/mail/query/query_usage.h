/*
 * Reads the total usage of some quota roots of one mail group, on any node.
 * Unlike usage_read.h, it is never stale and adds nothing to the log.
 */
#ifndef SERVER_QUERY_QUERY_USAGE_H
#define SERVER_QUERY_QUERY_USAGE_H

#include "cluster/mailgroup/mailgroup_hold.h"
#include "cluster/mailgroup/mailgroup_usage.h"
#include "server/mail/query/query.h"

extern const struct query_handler usage_query;

/* What roots store beside their usage. */
struct usage_extras {
	struct mailgroup_usage deleted; /* in deleted mailboxes */
	uint64_t uploaded;              /* bytes */
};

/* Roots of one request for that. Their uploads are read one by one. */
#define USAGE_EXTRAS_ROOTS_MAX 100

/* Zero it. It may be used several times. */
struct usage_sum {
	struct query query;
	bool of_extras;
	bool of_mailboxes; /* in place of roots */
};

void usage_sum_fini(struct usage_sum *sum);

must_use struct flow_next
usage_sum_await(struct flow *flow, struct usage_sum *sum, uint32_t group,
		const struct mailgroup_read_usage *roots, unsigned next);

/* After that wait has succeeded. */
must_use enum err usage_sum_result(const struct usage_sum *sum,
				   struct mailgroup_usage *total_r);

/* Likewise with `of_extras`. */
must_use enum err usage_sum_add_extras(const struct usage_sum *sum,
				       struct usage_extras *total);

/*
 * Reads a page of the group's kept mailboxes. `after` is 0 for the first. The
 * list is empty unless kept_mail_is_large.
 */
must_use struct flow_next usage_sum_await_kept(struct flow *flow,
					       struct usage_sum *sum,
					       uint32_t group, uint64_t after,
					       unsigned next);

typedef void usage_kept_visit(void *arg, uint64_t root,
			      struct mailgroup_usage kept);

/* After that wait has succeeded. `after_r`: of the next page; 0: none. */
must_use enum err usage_sum_each_kept(const struct usage_sum *sum,
				      usage_kept_visit *visit, void *arg,
				      uint64_t *after_r);

/*
 * Reads the hold of a root, and the weight of one of its mailboxes, or of none
 * if that is 0. From FEATURE_LEGAL_HOLD.
 */
must_use struct flow_next usage_sum_await_hold(struct flow *flow,
					       struct usage_sum *sum,
					       uint32_t group, uint64_t root,
					       uint64_t mailbox, unsigned next);

/* After that wait has succeeded. ERR_HELD: the mailbox would not fit. */
must_use enum err usage_sum_hold(const struct usage_sum *sum,
				 struct mailgroup_hold *hold_r);

#endif
