/*
 * Taking a replica out of service while its node goes on: the directory gives
 * the group to others, or the replica is parked and is to be made anew [S11].
 *
 * The node's clients are served from elsewhere before anything ends. Then the
 * log forgets the group, the state goes to <data>/quarantine, and at last the
 * identity forgets the replica: whoever dies on the way begins with it again,
 * and finds again that it has to go.
 */
#ifndef SERVER_RETIRE_H
#define SERVER_RETIRE_H

#include <stdbool.h>

struct flow;
struct node;
struct node_group;
struct retire;

/* One a node; on the main loop. */
struct retire *retire_new(struct node *node);

/* When no thread runs any more. */
void retire_free(struct retire **retirep);

/*
 * On the main loop, one at a time, of a mail group: nobody finds it any more.
 * `flow` is resumed when another replica of the group may be opened; an
 * error is one of writing the identity.
 */
void retire_begin(struct retire *retire, struct node_group *group,
		  struct flow *flow);

/*
 * On the log loop: calls back there when the replica that is leaving needs the
 * log no more. False: none is.
 */
typedef void retire_over(void *arg);
bool retire_wait(const struct node *node, retire_over *over, void *arg);

#endif
