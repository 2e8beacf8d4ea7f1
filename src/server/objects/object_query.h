/*
 * Reads a mail group's rows about objects, from any node. Each request follows
 * a read index of its own.
 */
#ifndef SERVER_OBJECTS_OBJECT_QUERY_H
#define SERVER_OBJECTS_OBJECT_QUERY_H

#include <jansson.h>

#include "cluster/mailgroup/objects/mailgroup_objects.h"
#include "server/mail/query/query.h"

#define OBJECT_QUERY_ROWS 4096 /* objects or records of one answer */
#define OBJECT_QUERY_HASHES 32 /* bodies of one object_query_messages */
#define OBJECT_QUERY_NAMED 100 /* messages that are named for one body */

extern const struct query_handler objects_query;

/* Zeroed at first. Each request replaces all results. */
struct object_query {
	struct mailgroup_object_totals totals; /* after any request */
	struct mailgroup_object *objects;
	size_t object_count;
	struct mailgroup_place *records;
	size_t record_count;
	json_t *messages;
	bool more;            /* objects or records follow */
	uint64_t next_offset; /* of those records */

	/* private */
	struct query query;
};

/* Not during a request. */
void object_query_fini(struct object_query *query);

/* Up to `count` objects above `after` (NULL: from the first), in order. */
must_use struct flow_next
object_query_list(struct flow *flow, struct object_query *query, uint32_t group,
		  const struct object_id *after, size_t count, unsigned next);

/* Those of these objects that the group lists, in the same order. */
must_use struct flow_next
object_query_find(struct flow *flow, struct object_query *query, uint32_t group,
		  const struct mailgroup_object *objects, size_t count,
		  unsigned next);

/* An object's live records from `offset` on. A page may be empty. */
must_use struct flow_next object_query_records(struct flow *flow,
					       struct object_query *query,
					       uint32_t group,
					       const struct object_id *id,
					       uint64_t offset, unsigned next);

/*
 * The places of up to OBJECT_QUERY_ROWS bodies, as records; a local body has
 * none. `objects` has the object of each record.
 */
must_use struct flow_next object_query_places(struct flow *flow,
					      struct object_query *query,
					      uint32_t group,
					      const struct sha256 *hashes,
					      size_t count, unsigned next);

/*
 * The messages with these bodies, as of message_name, with "hash" and "text".
 */
must_use struct flow_next object_query_messages(struct flow *flow,
						struct object_query *query,
						uint32_t group,
						const struct sha256 *hashes,
						size_t count, unsigned next);

/* ---- the mail groups of the cluster; zeroed at first ---- */

struct group_numbers {
	uint32_t *at; /* ascending */
	size_t count;
};

/* Replaces the numbers by those of all mail groups. */
void group_numbers_read(struct group_numbers *groups,
			struct store_txn *directory);
void group_numbers_fini(struct group_numbers *groups);

#endif
