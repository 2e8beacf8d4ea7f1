/*
 * Finds the mailboxes of the whole cluster that have kept messages. It asks the
 * mail groups, so its cost does not grow with the mailboxes that have none.
 */
#ifndef SERVER_HELPDESK_KEPT_SEARCH_H
#define SERVER_HELPDESK_KEPT_SEARCH_H

#include "server/admin/admin_mail.h"
#include "server/admin/group_probe.h"

/* Zero it. */
struct kept_search {
	const char *pull; /* as in admin_query.h; NULL: any kept message */

	/* The result: uint64_t, rising. Some mailboxes may no longer exist. */
	struct buf ids;
	json_t *unavailable; /* the numbers of groups that did not answer */

	/* private */
	struct flow flow;
	struct flow *caller;
	struct admin_mail mail;
	struct group_probe probe;
	json_t *groups; /* those that are left, the present one first */
	enum err groups_err;
	uint64_t after;
};

/* A wait for a step of an admin call. */
must_use struct flow_next
kept_search_run(struct flow *flow, struct kept_search *search, unsigned next);

bool kept_search_has(const struct kept_search *search, uint64_t mailbox);

void kept_search_fini(struct kept_search *search);

#endif
