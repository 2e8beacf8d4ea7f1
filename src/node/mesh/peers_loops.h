/*
 * Socket loops: threads that do the TLS and the system calls of bulk links
 * (peers_socket.c). Without any, the bulk loop does that too.
 */
#ifndef NODE_PEERS_LOOPS_H
#define NODE_PEERS_LOOPS_H

#define PEERS_SOCKET_LOOPS_MAX 8

struct peers;

/* How many a node with this number of session loops has. */
unsigned peers_socket_loops(unsigned session_loops);

/* Once, before peers_start. */
void peers_add_socket_loops(struct peers *peers, unsigned count);

#endif
