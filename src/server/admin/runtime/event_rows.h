/*
 * Lines of the history and of traces as an administrator gets them: which of
 * them a domain may see, and in what form.
 */
#ifndef SERVER_ADMIN_RUNTIME_EVENT_ROWS_H
#define SERVER_ADMIN_RUNTIME_EVENT_ROWS_H

#include "server/admin/admin_call.h"
#include "server/logbook/record.h"

struct event_viewer {
	const struct admin_caller *caller;
	const struct settings *settings;
	struct store_txn *txn;
	bool is_cluster;  /* it sees all */
	uint64_t user_id; /* of an account that it has named and may reach */
};

struct event_viewer event_viewer_of(const struct admin_call *call,
				    struct store_txn *txn);

/*
 * False: the viewer may not see the line. Otherwise the keys of the fields that
 * it may not see are emptied.
 */
must_use bool event_censor_record(const struct event_viewer *viewer,
				  const struct logbook_record *record,
				  struct logbook_line *line);
must_use bool event_censor_traced(const struct event_viewer *viewer,
				  struct log_fields *fields);

/* Lines of all nodes, to be ordered by time. It starts zeroed. */
struct event_rows {
	struct event_row {
		uint64_t time_ms;
		uint64_t serial; /* the order within a node */
		json_t *node;    /* borrowed; NULL: it is not shown */
		char *text;
	} * at;
	size_t count;
	size_t cap;
	uint64_t added;
};

void event_rows_add(struct event_rows *rows, uint64_t time_ms, json_t *node,
		    const struct log_fields *fields);

/* Each node's lines must have been added in this order. */
void event_rows_sort(struct event_rows *rows, bool newest_first);

/* Keeps the first `count`. */
void event_rows_cut(struct event_rows *rows, size_t count);
void event_rows_fini(struct event_rows *rows);

/* {"time_ms", "node", "event", "user", "fields": {key: text}} */
json_t *event_row_json(const struct event_row *row);

#endif
