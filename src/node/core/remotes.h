/*
 * The mail groups of the cluster as this node proposes into them: a proposer
 * for each, for as long as the process lives (proposer.h). It goes to the
 * group's leader elsewhere (remote.h), unless a replica of this node
 * carries it (presence.h). Which groups there are, and who has them, the
 * directory's rows say.
 */
#ifndef SERVER_REMOTES_H
#define SERVER_REMOTES_H

#include <stdint.h>

#include "base/slice.h"

struct node;
struct proposer;
struct remote;
struct remotes;

/* Looks at the directory when it is woken. */
struct remotes *remotes_new(struct node *node);

/*
 * On the log loop, or before it runs: the group's proposer, made if there is
 * none; some 40 KiB.
 */
struct proposer *remotes_open(struct remotes *remotes, uint32_t group);

/* On the log loop: no replica of this node carries it any more. */
void remotes_carry(struct remotes *remotes, uint32_t group);

/* Rows of groups have changed, or the node's own replicas. Any thread. */
void remotes_wake(struct remotes *remotes);

/* On the log loop: ends what is proposed, as remotes_stop will do. */
void remotes_give_up(struct remotes *remotes);

/*
 * On the main loop, when it stops and no session is left: ends all; `stopped`
 * runs there, late. Before the links are cut.
 */
typedef void remotes_stopped(struct node *node);
void remotes_stop(struct remotes *remotes, remotes_stopped *stopped);

/* When no thread runs any more. NULL is allowed. */
void remotes_free(struct remotes **remotesp);

/* Any thread; valid until the node ends. NULL: the group is not known here. */
struct proposer *remotes_proposer(struct remotes *remotes, uint32_t group);

/* The same for the group itself, as reached through its leader. */
struct remote *remotes_group(struct remotes *remotes, uint32_t group);

/* Any thread: the n-th of all proposers; NULL after the last. */
struct proposer *remotes_proposer_at(struct remotes *remotes, unsigned n);

/* On the log loop: a frame for this node as one without a replica. */
void remotes_receive(struct remotes *remotes, uint32_t group, uint64_t from,
		     uint64_t to, struct slice frame);

#endif
