/*
 * Routine messages, which wait for another frame to share its write.
 */
#ifndef SERVER_PEERS_LATER_H
#define SERVER_PEERS_LATER_H

#include "node/mesh/peers.h"

/*
 * As peers_tell, in the same order. It leaves with the link's next frame, or
 * within HEARTBEAT_MS.
 */
void peers_tell_later(struct peers *peers, uint32_t node, struct slice payload);

#endif
