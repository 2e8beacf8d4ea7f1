/*
 * The conditions of `murderctl log search`. A member selects lines by the keys
 * of the query. The asker tests each line again, as the caller may see it.
 */
#ifndef SERVER_ADMIN_RUNTIME_LOG_CONDITIONS_H
#define SERVER_ADMIN_RUNTIME_LOG_CONDITIONS_H

#include "server/admin/runtime/event_rows.h"

/* Each is empty or 0 if it is not given. They borrow from the call. */
struct log_conditions {
	struct logbook_query query;
	struct slice user;
	uint64_t user_id; /* if the user has an account */
	struct slice address;
	struct slice message_id;
	struct slice folders[2]; /* as given, and in the other form */
	uint64_t uid;
	struct slice events;
};

/* In a step of admin_read. False: the call has failed. */
must_use bool log_conditions_read(struct admin_call *call,
				  struct log_conditions *conditions);

bool log_conditions_hold(const struct log_conditions *conditions,
			 const struct settings *settings,
			 const struct logbook_record *record,
			 const struct logbook_line *line);

#endif
