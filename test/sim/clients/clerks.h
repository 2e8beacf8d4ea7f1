/*
 * Clerks: clients of two users who append, deliver, flag, expunge, copy and
 * move several messages at a time, within an account and to the other user's
 * folder. The stock (judges/stock.h) judges each reply and each reading.
 *
 * The features copy, idle and quota each have clerks and users of their own.
 */
#ifndef TEST_SIM_CLERKS_H
#define TEST_SIM_CLERKS_H

#include "../judges/stock.h"

struct clerks;

/*
 * Adds the users NAME0 and NAME1, with these limits unless they are zero, and
 * their folders. The size is in whole KiB. `name` is borrowed.
 */
struct clerks *clerks_new(struct world *world, struct random *random,
			  const char *name, struct stock_usage limits);

/* Their operations take about `ms` if nothing is in the way. */
void clerks_begin(struct clerks *clerks, uint32_t ms);
void clerks_stop(struct clerks *clerks);
bool clerks_are_done(const struct clerks *clerks);

/* Waits for some more operations. Only a full user may be refused. */
void clerks_heal(struct clerks *clerks);

/* The owner of a mailbox of the stock, and its name for the owner. */
const char *clerks_owner(const struct clerks *clerks, unsigned box);
const char *clerks_mailbox(unsigned box);

/* Adds to `wrong` what contradicts the final readings. May wait. */
typedef void clerks_rule(const struct listing listings[STOCK_BOXES],
			 struct buf *wrong);

/*
 * Reads all mailboxes and judges them, also by `rule` unless that is NULL. An
 * operation without a reply may take effect meanwhile, so what is wrong counts
 * only if the next readings are the same.
 */
void clerks_judge(struct clerks *clerks, clerks_rule *rule);

#endif
