/*
 * RECENT: sessions have been told of messages, which are therefore not \Recent
 * for later ones (docs/design/sessions.md#recent). It changes no MODSEQ, and
 * skips mailboxes that take no commands.
 */
#ifndef CLUSTER_MAILGROUP_RECENT_H
#define CLUSTER_MAILGROUP_RECENT_H

#include "cluster/mailgroup/mailgroup_command.h"

struct mailgroup_told {
	uint64_t mailbox;
	uint32_t uidnext; /* of all messages below it */
};

struct mailgroup_recent {
	const struct mailgroup_told *told;
	size_t count; /* at most MAILGROUP_ROWS_MAX */
};

#endif
