/*
 * The messages by which nodes look for the original of a copy. Pure. Decoders
 * ignore what a later release has appended.
 */
#ifndef NODE_CLONES_WIRE_H
#define NODE_CLONES_WIRE_H

#include "base/buf.h"
#include "io/net/addr.h"
#include "peer/frame.h"

/* In the ASK of a JOIN link: "does another process run as this node?" */
struct inquiry_question {
	uint32_t node;
	uint32_t search; /* random; the same in all questions of a process */
	struct peer_whereabouts where;
};

#define INQUIRY_NEVER UINT64_MAX

struct inquiry_answer {
	bool alive;         /* it has answered since the first question */
	uint64_t silent_ms; /* since its last report; or INQUIRY_NEVER */
	uint32_t start;     /* its last one that the directory knows */
};

/* Appends to `out`, as all encoders here. */
void inquiry_question_encode(const struct inquiry_question *question,
			     struct buf *out);

/* False also for the ASK of a node that wants to join. */
bool inquiry_question_decode(struct slice bytes,
			     struct inquiry_question *question_r);

/* For the ANSWER. False: it is malformed. */
void inquiry_answer_encode(const struct inquiry_answer *answer,
			   struct buf *out);
bool inquiry_answer_decode(struct slice bytes, struct inquiry_answer *answer_r);

/* On the wire. */
enum roll_call_kind {
	ROLL_CALL_ASK = 1,     /* from `caller` to `node`, or to a relay */
	ROLL_CALL_HERE = 2,    /* the way back, with `where` */
	ROLL_CALL_REFUSED = 3, /* to all: a copy of `node` ran at `host` */
};

/* The payload of TOLD_ROLL_CALL. */
struct roll_call {
	enum roll_call_kind kind;
	uint32_t caller;
	uint32_t node;
	uint64_t nonce;
	struct peer_whereabouts where; /* REFUSED: zero, or a former home */
	char host[IO_ADDR_TEXT_MAX];
};

/* False: it is malformed, or of an unknown kind. */
void roll_call_encode(const struct roll_call *call, struct buf *out);
bool roll_call_decode(struct slice bytes, struct roll_call *call_r);

#endif
