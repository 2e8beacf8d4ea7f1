/*
 * The first half of `murderctl node set NAME --address HOST:PORT`.
 *
 * The address belongs in the member's row, which only a majority can change.
 * When most nodes have moved, there is no majority until they have links again.
 * So this node dials the address first.
 */
#ifndef SERVER_ADMIN_ADDRESS_H
#define SERVER_ADMIN_ADDRESS_H

#include "server/admin/admin_call.h"

/*
 * Checks the argument "address" and dials the member "name" there. Runs `next`
 * once the directory has a majority; otherwise the call fails.
 */
void admin_address_try(struct admin_call *call, admin_step *next);

#endif
