/*
 * `murderctl queue`: the outgoing queues of all mail groups.
 */
#ifndef SERVER_ADMIN_QUEUE_H
#define SERVER_ADMIN_QUEUE_H

#include <jansson.h>

#include "server/admin/admin_mail.h"
#include "server/admin/group_probe.h"

#define QUEUE_LIST_MAX 1000 /* messages in one answer of a group */

#define QUEUE_TOO_LATE                                                      \
	"a message cannot be deleted: it is being sent, and the relay may " \
	"have it already"

/* Answers with {"total":n, "messages":[...]}. */
extern const struct query_handler queue_query;

/* Adds "outgoing", the length of the queue, to a replica's status. */
void admin_queue_add_status(json_t *replica, struct store_env *env);

enum queue_task {
	QUEUE_COUNT,
	QUEUE_LIST,
	QUEUE_FLUSH,
	QUEUE_DROP, /* only of one user */
};

/* A visit of each mail group. The state of its call begins with it. */
struct queue_visit {
	struct slice user; /* empty: all users */
	uint64_t user_id;  /* 0: removed, so entries are matched by that name */

	/* The result */
	uint64_t total;
	uint64_t only_copies; /* DROP leaves them to be stored in INBOX */
	uint64_t sending;     /* the relay may have them */
	uint64_t of_site;     /* neither a lock nor DROP applies to them */
	json_t *unavailable;  /* the numbers of groups */

	/* private */
	enum queue_task task;
	uint32_t group;
	uint64_t id;      /* of the one message, or the last one listed */
	size_t done;      /* messages of the page that are changed */
	bool is_past_end; /* the page is newer than the group's listing */
	struct admin_mail mail;
	struct group_probe probe;
	json_t *groups;     /* those that are left */
	enum err probe_err; /* of reading the groups to ask */
	json_t *messages;
	struct slice ids; /* of queue.show; those that are left */
};

/* A step of an admin call. It goes on after a group that is unavailable. */
must_use struct flow_next
admin_queue_visit(struct flow *flow, enum queue_task task, unsigned next);
void admin_queue_visit_fini(struct admin_call *call);

/* Reports the groups that a visit has left out. */
void admin_queue_note_unavailable(struct admin_call *call);

#endif
