/*
 * Lists or closes sessions on all nodes, as a step of an admin call.
 */
#ifndef SERVER_ADMIN_RUNTIME_ADMIN_SESSIONS_H
#define SERVER_ADMIN_RUNTIME_ADMIN_SESSIONS_H

#include "server/admin/runtime/survey.h"

struct session_query {
	bool kick;
	struct slice user; /* empty: all users */
	uint64_t user_id;  /* 0: the user has no record */

	/* The result, with `survey.missing` */
	json_t *sessions; /* NULL: they are only counted */
	uint64_t count;
	bool truncated;
	struct admin_survey survey;

	/* private */
	uint64_t listed;
};

/*
 * Sets `user` and `user_id` from a name as it was typed. False: there is no
 * such user. One of a foreign backend needs no record.
 */
bool admin_sessions_find_user(struct admin_call *call, struct slice typed,
			      struct session_query *query);

/* The caller reports the nodes in `query->survey.missing` as a shortfall. */
must_use struct flow_next admin_sessions_await(struct flow *flow,
					       struct session_query *query,
					       unsigned next);

#endif
