/*
 * Asks all members at once, each for one page after the other, and names those
 * that do not answer. It needs no majority.
 *
 * Questions and answers begin with a random u64 id. They may be lost or
 * repeated. All calls are for the main loop.
 */
#ifndef SERVER_ADMIN_RUNTIME_SURVEY_H
#define SERVER_ADMIN_RUNTIME_SURVEY_H

#include "base/pack.h"
#include "node/core/node_peers.h"
#include "server/admin/admin_call.h"

#define SURVEY_SILENCE_MS 10000 /* for one page, while the link is up */

/* Older members have no history and no traces. */
#define SURVEY_EVENTS_LEVEL 27

struct admin_survey;

struct surveyed {
	uint32_t node;
	json_t *name;
	void *state; /* the type's `member_size` bytes, zeroed */
	bool is_missing;

	/* private */
	bool is_awaited;
	bool is_too_old;
	uint64_t id; /* of the question under way */
	uint64_t since_ms;
};

enum survey_next {
	SURVEY_DONE,
	SURVEY_MORE,
	SURVEY_IGNORED, /* the answer is malformed */
};

struct admin_survey_type {
	enum told_kind kind;
	uint32_t level; /* a member below this feature level is not asked */
	uint64_t silence_ms;
	size_t member_size;

	/* May be NULL. False: the member is not asked, and is not missing. */
	bool (*begin)(struct admin_survey *survey, struct surveyed *member);
	/* These write and read what follows the id. */
	void (*question)(struct admin_survey *survey, struct surveyed *member,
			 struct buf *out);
	enum survey_next (*answer)(struct admin_survey *survey,
				   struct surveyed *member, struct unpack *in);
};

/* Its memory belongs to the call. */
struct admin_survey {
	struct admin_call *call;
	struct surveyed *members;
	size_t member_count;
	json_t *missing; /* [{"node": name, "reason": text}] */

	/* private */
	const struct admin_survey_type *type;
	struct list link; /* in sessions->surveys */
	struct timer timer;
	bool is_asking; /* this node may answer at once */
};

/*
 * A step of an admin call that waits until each member is done or missing. It
 * refuses on a witness, and if the directory cannot be read.
 */
must_use struct flow_next
admin_survey_await(struct flow *flow, struct admin_survey *survey,
		   const struct admin_survey_type *type, unsigned next);

/* Sends an answer, which begins with the id; `to` may be this node. */
void admin_survey_answer(struct node *node, uint32_t to, struct slice answer);

/* TOLD_SESSIONS_ANSWER, which carries the answers of every survey. */
void admin_survey_on_answer(struct node *node, uint32_t from,
			    struct slice answer);

/* TOLD_LOGBOOK_ASKED and TOLD_TRACE_ASKED */
node_message_handler admin_log_on_question;
node_message_handler admin_trace_on_question;

#endif
