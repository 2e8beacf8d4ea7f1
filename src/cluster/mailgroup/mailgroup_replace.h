/*
 * REPLACE: appends one message and expunges another, both or neither.
 */
#ifndef CLUSTER_MAILGROUP_REPLACE_H
#define CLUSTER_MAILGROUP_REPLACE_H

#include "cluster/mailgroup/mailgroup_command.h"

/*
 * Source and target may be one mailbox. Within one quota root only the growth
 * counts. The result and the refusals are those of APPEND, and EXPUNGED: the
 * old message or its mailbox is gone; INUSE: a MOVE has claimed it.
 */
struct mailgroup_replace {
	uint64_t source;
	uint32_t uid;
	uint64_t keep_ms;               /* as in EXPUNGE_KEEP; 0: not kept */
	struct mailgroup_append append; /* of one message */
};

#endif
