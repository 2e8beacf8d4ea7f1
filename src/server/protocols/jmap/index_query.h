/*
 * The query behind JMAP_ASK_READ (jmap/index.h).
 */
#ifndef SERVER_JMAP_INDEX_QUERY_H
#define SERVER_JMAP_INDEX_QUERY_H

#include "cluster/mailgroup/emails/emails.h"
#include "jmap/index.h"
#include "server/mail/query/query.h"

extern const struct query_handler jmap_index_query;

/*
 * A sync has found the index at `version`, so any replica that has reached it
 * may answer without a read index. ERR_STALE: this one has no such index.
 */
struct index_request {
	bool skips_index;
	struct emails_key key; /* of an upload: only the reader */
	uint64_t epoch;
	uint64_t version;
	struct jmap_read read;
};

void index_request_add(const struct index_request *request, struct buf *out);

struct jmap_states jmap_states_of(const struct emails_header *header);

#endif
