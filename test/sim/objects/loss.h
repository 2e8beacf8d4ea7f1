/*
 * The store loses a message that no node has any more.
 */
#ifndef TEST_SIM_LOSS_H
#define TEST_SIM_LOSS_H

#include "../world.h"

/*
 * In a whole cluster: flushes new mail, and harms the object of one message.
 * Each FETCH must be right or refused, and only harmed messages may be refused.
 * `objects verify` must name the user and the folder, and `status` the loss.
 * Appending the message again must repair it.
 */
void loss_try(struct world *world, struct random *random);

#endif
