/*
 * Makes the roles of an upgraded cluster strict (roles.h), unless an operator
 * has chosen otherwise.
 *
 * The directory's leader first gives the role frontend to each member at which
 * users can log in without it. It waits while strict roles would take logins or
 * mail away, and records the reasons for `murderctl status`. Each step is one
 * command that it derives from the directory, so any leader can continue.
 */
#ifndef UPGRADE_ROLES_UPGRADE_H
#define UPGRADE_ROLES_UPGRADE_H

#include <stdbool.h>

struct store_txn;

/* Will the roles in this directory be made strict? Any thread. */
bool roles_upgrade_is_due(struct store_txn *txn);

#endif
