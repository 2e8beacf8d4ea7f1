/*
 * Bodies that are missed for nothing: the message was expunged before its body
 * came, and then nobody had it any more. A replica that goes on to miss them
 * could never stand in for another (raft/apply/missing.h).
 */
#ifndef SERVER_UNNAMED_H
#define SERVER_UNNAMED_H

struct marks;
struct node;

/*
 * Lets each group forget the missing bodies that no row names. On a worker,
 * after the last marks_step; blocks.
 */
void unnamed_forget(struct node *node, struct marks *marks);

#endif
