/*
 * The query that compares an email index with its folders and its mailboxes.
 */
#ifndef SERVER_EMAILS_PLAN_QUERY_H
#define SERVER_EMAILS_PLAN_QUERY_H

#include "cluster/mailgroup/emails/emails_choice.h"
#include "server/mail/query/query.h"

extern const struct query_handler emails_plan_query;

/* An index as a plan has seen it. */
struct emails_target {
	uint64_t reader; /* of its key; 0: there is none */
	uint64_t epoch;
	uint64_t version;
};

/* ERR_MOVED: the root is not in this group, or its index has not arrived. */
struct emails_plan_request {
	struct emails_key key;
	uint64_t anchor;  /* one of the folders; 0: they are not compared */
	uint64_t folders; /* as in struct emails_header */
	/* As in struct emails_plan. */
	uint64_t newest_of; /* counts only while the index is being built */
	bool mends;
	/* From earlier answers of this sync, for a thin index. */
	struct emails_poll poll;
	struct emails_target first; /* the first state of its common index */
};

enum emails_verdict {
	EMAILS_CURRENT = 1,
	EMAILS_BEHIND = 2, /* `bytes` are notes */
	/* `bytes` are the id and the digest of each listed folder, as u64. */
	EMAILS_OTHER_FOLDERS = 3,
	/* `bytes` are the notes that `newest` needs, at this `modseq`. */
	EMAILS_AHEAD = 4,
	EMAILS_MUST_JOIN = 5, /* `join`, without epoch and user */
	/* `bytes` are the id (u64) and name of each who decides on `join`. */
	EMAILS_MUST_POLL = 6,
	EMAILS_MUST_DROP = 7, /* a thin index is to take its place */
};

struct emails_plan_answer {
	enum emails_verdict verdict;
	struct emails_header header; /* zeroed: there is no index */
	uint64_t anchor;             /* EMAILS_BEHIND, with `complete` */
	bool complete;
	struct slice bytes;
	struct slice newest; /* email ids */
	uint64_t modseq;
	/* Only for a thin index: the one to write to, itself or the common one.
	 */
	struct emails_target target;
	struct emails_join join;
};

void emails_plan_request_fields(struct codec *codec,
				struct emails_plan_request *request);
void emails_plan_answer_fields(struct codec *codec,
			       struct emails_plan_answer *answer);

#endif
