/*
 * What the roles of a member mean: whom it admits and which nodes it connects
 * to (docs/topologies.md).
 *
 * Both apply only while the roles are enforced. A cluster that was created
 * below DIRECTORY_LEVEL_ROLES may have clients on any node and firewalls that
 * expect any link, so its administrator turns enforcement on.
 */
#ifndef CLUSTER_ROLES_H
#define CLUSTER_ROLES_H

#include <stdbool.h>
#include <stdint.h>

#include "store/env.h"

/* From this level nodes enforce roles and forward for each other. */
#define DIRECTORY_LEVEL_ROLES 6

/* A setting of the directory. The roles are enforced while it is set. */
#define ROLES_SETTING "enforce_roles"
#define ROLES_SETTING_ON "on"

bool roles_are_enforced(struct store_txn *txn);

/* May users who are neither proxies nor administrators log in at `node`? */
bool roles_admit_users(struct store_txn *txn, uint32_t node);

/* Has `node` the role backend, or a replica that it has yet to hand over? */
bool roles_store_mail(struct store_txn *txn, uint32_t node);

/*
 * Does a node with the roles `from` open connections to one with the roles
 * `to`? Both are sets of enum directory_role. `share_group`: both nodes have a
 * replica of the same mail group.
 */
bool roles_connect(uint8_t from, uint8_t to, bool share_group);

#endif
