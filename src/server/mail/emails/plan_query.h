/*
 * The query that compares an email index with its folders and its mailboxes.
 */
#ifndef SERVER_EMAILS_PLAN_QUERY_H
#define SERVER_EMAILS_PLAN_QUERY_H

#include "cluster/mailgroup/emails/emails.h"
#include "server/mail/query/query.h"

extern const struct query_handler emails_plan_query;

/* ERR_MOVED: the root is not in this group, or its index has not arrived. */
struct emails_plan_request {
	struct emails_key key;
	uint64_t anchor;  /* one of the folders; 0: they are not compared */
	uint64_t folders; /* as in struct emails_header */
	/* As in struct emails_plan; from feature level 23. */
	uint64_t newest_of; /* counts only while the index is being built */
	bool mends;
};

enum emails_verdict {
	EMAILS_CURRENT = 1,
	EMAILS_BEHIND = 2, /* `bytes` are notes */
	/* `bytes` are the id and the digest of each listed folder, as u64. */
	EMAILS_OTHER_FOLDERS = 3,
	/* `bytes` are the notes that `newest` needs, at this `modseq`. */
	EMAILS_AHEAD = 4,
};

struct emails_plan_answer {
	enum emails_verdict verdict;
	struct emails_header header; /* zeroed: there is no index */
	uint64_t anchor;             /* EMAILS_BEHIND, with `complete` */
	bool complete;
	struct slice bytes;
	struct slice newest; /* email ids */
	uint64_t modseq;
};

void emails_plan_request_fields(struct codec *codec,
				struct emails_plan_request *request);
void emails_plan_answer_fields(struct codec *codec,
			       struct emails_plan_answer *answer);

#endif
