/*
 * What refused connections say about this node's list of members.
 */
#ifndef NODE_MESH_PEERS_STRANGERS_H
#define NODE_MESH_PEERS_STRANGERS_H

#include <stdint.h>

struct peers;

/*
 * The id of a node that names this cluster and keeps dialling, but is not in
 * the list; or 0. Its claim is not authenticated. Any thread.
 */
uint32_t peers_unknown_member(struct peers *peers, uint64_t now_ms);

#endif
