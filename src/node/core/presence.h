/*
 * Is a mail group here, as far as this node's proposals are concerned?
 *
 *   opened, brought up --level--> here --behind, parked, leaves--> elsewhere
 *
 * A proposal is answered by what its carrier's state has applied. A replica
 * that a node has got is empty at first; until it is level with its group, and
 * whenever it is not any more, the node proposes as one that has none
 * (remotes.h). The node's proposer is the same all the time, so no client
 * notices. Which copy they read is chosen ask by ask (imap_copy.h).
 *
 * The directory is always here: without it a node can do nothing.
 */
#ifndef SERVER_PRESENCE_H
#define SERVER_PRESENCE_H

#include <stdatomic.h>
#include <stdbool.h>

#include "base/timer.h"
#include "raft/replica/requests/reader.h"

struct node_group;

/* In struct node_group; all but `here` belongs to the log loop. */
struct presence {
	atomic_bool here;
	bool asking;
	bool over;
	bool diverted;
	struct read_index read;
	struct timer again;
	struct task task;
};

void presence_init(struct node_group *group);

/*
 * Before it is started, by who starts the log loop: the replica served when the
 * node was stopped. It is here at once.
 */
void presence_begin(struct node_group *group);

/* On the log loop, started: here as soon as it is level with its group. */
void presence_seek(struct node_group *group);

/* On the log loop: it has to be brought up, or is parked. */
void presence_lose(struct node_group *group);

/* On the log loop: the same, for good: it is parked, or leaves the group. */
void presence_end(struct node_group *group);

/* On the log loop: while `on`, it is elsewhere even if it has caught up. */
void presence_divert(struct node_group *group, bool on);

/* On the log loop: the node stops; nobody is served any more. */
void presence_stop(struct node_group *group);

#endif
