/*
 * Clients: each keeps doing things with messages of its own, on any node, by
 * IMAP and LMTP, and tells the ledger what came of it.
 *
 * A mailbox is a number: 2 * u is the INBOX of user u, 2 * u + 1 a folder of
 * his in the same group. Users are in different groups; each may use the
 * mailboxes of the next one. Behind them come two folders of each client, which
 * may be there or not.
 */
#ifndef TEST_SIM_CLIENT_H
#define TEST_SIM_CLIENT_H

#include "../judges/ledger.h"
#include "../world.h"

#define CLIENTS_MAX 8
#define CLIENT_USERS 3
#define CLIENT_BOXES (2 * CLIENT_USERS)

struct crowd;

/* Makes the users and their folders, with the rights that clients need. */
void crowd_found(struct world *world);

/*
 * Clients begin to work; how many there are and how much they do is drawn, so
 * that it takes about `ms` if nothing is in their way.
 */
struct crowd *crowd_begin(struct world *world, struct ledger *ledger,
			  uint32_t ms);

/* Lets them begin `operations` from now on, and then no more. */
void crowd_go_on(struct crowd *crowd, unsigned operations);

/* New connections avoid these nodes, given as bits. */
void crowd_avoid(struct crowd *crowd, uint32_t nodes);

/* All operations were done; no client is in the middle of one. */
bool crowd_is_done(const struct crowd *crowd);

/* Fails, and says what clients wait for. */
_Noreturn void crowd_blame(const struct crowd *crowd);

/* How many were acknowledged, refused, and not answered. */
unsigned crowd_outcomes(const struct crowd *crowd, enum outcome outcome);

/*
 * Reads all mailboxes on one node, bodies included, and judges all messages;
 * a node that needs more than `ms` a mailbox is a violation. Gives a digest of
 * what was read, which is the same on all nodes. What is wrong only if nothing
 * has changed meanwhile is added to `wrong`.
 */
uint64_t read_all(struct world *world, struct ledger *ledger, unsigned node,
		  uint64_t ms, struct buf *wrong);

#endif
