/*
 * The command that adds some hundred messages has no room for their MIME
 * structures. They follow in STRUCTURES commands, or every reader would have to
 * parse the bodies. The messages are stored by then, so a failure is only
 * logged.
 */
#ifndef NODE_JOBS_LATE_STRUCTURES_H
#define NODE_JOBS_LATE_STRUCTURES_H

#include "base/task.h"
#include "cluster/mailgroup/mailgroup_command.h"

/* Bytes that follow one command. Further messages get no structure. */
#define LATE_STRUCTURES_MAX (2ul * 1024 * 1024)

struct node;

struct late_structures {
	struct node *node;
	struct executor *home;
	uint32_t group;
	uint64_t mailbox;
	uint32_t first_uid;                       /* the others count up */
	const struct mailgroup_message *messages; /* borrowed until `done` */
	size_t count;
	void (*done)(void *arg); /* once, late, on `home` */
	void *arg;
};

/* Copies of the messages without their structures. */
struct mailgroup_message *
late_structures_omit(const struct mailgroup_message *messages, size_t count,
		     struct arena *arena);

void late_structures_send(const struct late_structures *late);

#endif
