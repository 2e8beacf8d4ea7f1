/*
 * What a mailbox of a foreign server may be: all that Cyrus gives its master,
 * which is more than a mailbox of this cluster may have.
 *
 * The commands and rows have the same layout at every feature level. Older
 * programs only have lower limits, so a command above those is not proposed,
 * and not taken by a leader, below FEATURE_WIDE_FOREIGN.
 */
#ifndef CLUSTER_FOREIGN_LIMITS_H
#define CLUSTER_FOREIGN_LIMITS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"

/* Bytes: Cyrus's own limit, and the longest string that is an LMDB key. */
#define FOREIGN_NAME_MAX 510

/* Bytes: what fits into one command beside user, name and location. */
#define FOREIGN_ACL_MAX (126 * 1024)

/*
 * Names are stored in UTF-8, which can be longer than the modified UTF-7 that
 * Cyrus counts. A name that would not fit is stored in modified UTF-7, with
 * this byte, which UTF-8 never has, in place of each '&'.
 */
#define FOREIGN_NAME_SHIFT 0xff

/* ERR_LIMIT above FOREIGN_NAME_MAX; ERR_INVALID if empty or with a NUL. */
must_use enum err foreign_name_check(struct slice name);

/* As acl_check, with FOREIGN_ACL_MAX. */
must_use enum err foreign_acl_check(struct slice acl);

/* Does a record with this name and list need FEATURE_WIDE_FOREIGN? */
bool foreign_is_wide(struct slice name, struct slice acl);

/* The same of a directory command; false for other kinds and damaged bodies. */
bool foreign_command_is_wide(uint16_t kind, struct slice body);

#endif
