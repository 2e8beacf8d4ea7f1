/*
 * What a blank node does after it has asked the listed members: it creates the
 * cluster, joins it, or waits. A pure function. The model is
 * test/model/bootstrap.pml: change it there first.
 */
#ifndef CLUSTER_PLAN_BOOTSTRAP_DECIDE_H
#define CLUSTER_PLAN_BOOTSTRAP_DECIDE_H

#include "cluster/plan/bootstrap/wire.h"

/* What was found at one address. */
struct bootstrap_finding {
	const char *address;
	const char *failure; /* why `state` is unknown; NULL: it is known */
	bool has_key;        /* a node has answered the connection */
	struct sha256 key;
	struct bootstrap_state state;
};

struct bootstrap_survey {
	/* this node */
	struct sha256 key;
	struct sha256 list;
	bool can_create;    /* it has the roles master and backend */
	bool may_create;    /* bootstrap.create */
	bool finds_address; /* it prefers a listed address to its default one */
	const char *survivor; /* a member that has sent a reminder; or NULL */

	/* The list, and then cluster_address unless that is in the list. */
	struct bootstrap_finding at[BOOTSTRAP_MEMBERS_MAX + 1];
	unsigned listed;
	unsigned own; /* the index of cluster_address */
};

enum bootstrap_action {
	BOOTSTRAP_WAIT,
	BOOTSTRAP_CONFIRM, /* ask again, and pass this survey as `before` */
	BOOTSTRAP_CREATE,
	BOOTSTRAP_JOIN,
};

struct bootstrap_decision {
	enum bootstrap_action action;
	unsigned position;   /* of this node in the list, from 1; 0: none */
	const char *address; /* of this node; NULL: unknown */
	const struct bootstrap_finding *member; /* to join through */
};

/*
 * `before` is NULL unless the last decision was BOOTSTRAP_CONFIRM; `survey`
 * must have begun after it ended. Successive values of `turn` choose each
 * member that admits nodes. With BOOTSTRAP_WAIT, the reason is written to
 * `why`, which must be empty.
 */
struct bootstrap_decision
bootstrap_decide(const struct bootstrap_survey *survey,
		 const struct bootstrap_survey *before, unsigned turn,
		 struct buf *why);

#endif
