/*
 * The bodies of one OBJECT_PLACE. Those that are still local get their heads
 * (store/objects/object_head.h), for which the sandbox makes the previews.
 */
#ifndef SERVER_OBJECTS_PLACINGS_H
#define SERVER_OBJECTS_PLACINGS_H

#include "cluster/mailgroup/objects/objects_command.h"
#include "node/core/node.h"

/* Zeroed: empty. */
struct placings {
	struct mailgroup_placing *list;
	size_t count;
	struct arena arena;
};

/*
 * Takes as many of the records as fit into a command, and at least one. Their
 * `object` is where they are now. It blocks. ERR_UNAVAILABLE: the group or the
 * sandbox is not there now; or an error of the disk.
 */
must_use enum err placings_make(struct placings *placings, struct node *node,
				uint32_t group,
				const struct mailgroup_place *records,
				size_t count);

void placings_fini(struct placings *placings);

#endif
