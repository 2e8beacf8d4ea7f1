/*
 * What the roles of a member mean: whom it admits and which nodes it connects
 * to (docs/topologies.md).
 *
 * Both apply only while the roles are enforced, which an operator can turn off.
 */
#ifndef CLUSTER_ROLES_H
#define CLUSTER_ROLES_H

#include <stdbool.h>
#include <stdint.h>

#include "cluster/directory/directory.h"
#include "store/tables/env.h"

/* A setting of the directory. The roles are enforced while it is set. */
#define ROLES_SETTING "enforce_roles"
#define ROLES_SETTING_ON "on"
#define ROLES_SETTING_STRICT "strict"

/*
 * For the converter that makes roles strict: an operator has chosen a state,
 * and why the converter waits. Neither is restored.
 */
#define ROLES_UPGRADE_PREFIX ROLES_SETTING "."
#define ROLES_SETTING_CHOSEN ROLES_UPGRADE_PREFIX "chosen"
#define ROLES_SETTING_REASONS ROLES_UPGRADE_PREFIX "reasons"

/* A witness has exactly these roles. It is shown as "witness" alone. */
#define ROLES_WITNESS                                     \
	(DIRECTORY_ROLE_MASTER | DIRECTORY_ROLE_BACKEND | \
	 DIRECTORY_ROLE_WITNESS)

/* The roles as an administrator names them. */
static inline uint8_t roles_shown(uint8_t roles)
{
	return roles & DIRECTORY_ROLE_WITNESS ? DIRECTORY_ROLE_WITNESS : roles;
}

/* The name of one enum directory_role. */
const char *roles_name(unsigned role);

/* "master,backend" or "witness". False: an unknown word, or none. */
must_use bool roles_of_text(struct slice text, uint8_t *roles_r);

bool roles_is_witness(struct store_txn *txn, uint32_t node);

/* As directory_group_place, but passes over witnesses. */
uint32_t roles_group_place(struct store_txn *txn,
			   const struct directory_group *group);

bool roles_are_enforced(struct store_txn *txn);

/* Do they also limit what a member may propose and read (trust.h)? */
bool roles_are_strict(struct store_txn *txn);

/* Why the converter waits: indented lines, or nothing. */
struct slice roles_upgrade_reasons(struct store_txn *txn);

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
