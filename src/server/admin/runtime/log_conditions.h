/*
 * The conditions of `murderctl log search`. A member selects lines by the keys
 * of the query. The asker tests each line again, as the caller may see it.
 */
#ifndef SERVER_ADMIN_RUNTIME_LOG_CONDITIONS_H
#define SERVER_ADMIN_RUNTIME_LOG_CONDITIONS_H

#include "server/admin/runtime/event_rows.h"

/* Of a user, an address and a folder together; see log_conditions.names. */
#define LOG_SEARCH_NAMES_MAX 32

/* Each is empty or 0 if it is not given. They borrow from the call. */
struct log_conditions {
	struct logbook_query query;
	struct slice user;
	uint64_t user_id; /* if the user has an account */
	struct slice message_id;
	uint64_t uid;
	struct slice events;

	/* As given, in other forms, and under all names of a renamed domain */
	struct {
		unsigned condition;
		struct slice text;
	} names[LOG_SEARCH_NAMES_MAX];
	size_t name_count; /* may be more, which is refused */
};

/* In a step of admin_read. False: the call has failed. */
must_use bool log_conditions_read(struct admin_call *call,
				  struct log_conditions *conditions);

/* Can a client's expunge or move meet them? */
bool log_conditions_cover_changes(const struct log_conditions *conditions);

enum log_match {
	LOG_MATCH_LINE = 1 << 0,
	LOG_MATCH_REPEATS = 1
			    << 1, /* which were dropped, and may have matched */
};

/* Bits of enum log_match. */
unsigned log_conditions_test(const struct log_conditions *conditions,
			     const struct settings *settings,
			     const struct logbook_record *record,
			     const struct logbook_line *line);

#endif
