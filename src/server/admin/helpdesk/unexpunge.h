/*
 * The state of `message unexpunge`, which its steps and its answer share.
 */
#ifndef SERVER_HELPDESK_UNEXPUNGE_H
#define SERVER_HELPDESK_UNEXPUNGE_H

#include "cluster/mailgroup/mailgroup_kept.h"
#include "server/admin/deleted/admin_query.h"
#include "server/admin/helpdesk/kept_boxes.h"

#define ALL_CAUSES ((1u << MAILGROUP_CAUSES) - 1)

enum unexpunge_action {
	UNEXPUNGE_RESTORE,
	UNEXPUNGE_LIST,
	UNEXPUNGE_PURGE,
	UNEXPUNGE_PULLS,
};

struct unexpunge {
	enum unexpunge_action action;
	uint64_t since_ms;
	uint64_t until_ms;
	unsigned causes;   /* a bit for each enum mailgroup_cause */
	struct uidset ids; /* empty: all */

	struct kept_search search;
	struct kept_boxes boxes;
	struct admin_mail mail;
	struct id_set
		unavailable; /* groups that have failed since the search */

	size_t at;    /* the box in hand */
	uint32_t uid; /* the last one seen there */
	struct uidset batch;
	uint64_t stranded;     /* its messages, if it is deleted or on hold */
	bool without_keywords; /* the mailbox has no room for them */
	bool lost_keywords;
	uint64_t messages;                   /* done, in all boxes */
	uint64_t by_cause[MAILGROUP_CAUSES]; /* chosen */
	uint64_t newest_ms;                  /* of their expunges */
	json_t *listed;
	json_t *pulls; /* by id */
	json_t *failures;
	uint64_t incomplete;
};

static inline bool is_for_all(const struct unexpunge *job)
{
	return job->boxes.found != NULL;
}

static inline size_t box_count(const struct unexpunge *job)
{
	return kept_boxes_count(&job->boxes);
}

/* Ends the call after its steps, with a report, a preview or an error. */
void unexpunge_answer(struct admin_call *call);

#endif
