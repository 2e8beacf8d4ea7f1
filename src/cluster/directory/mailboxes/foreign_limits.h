/*
 * What a mailbox of a foreign server may be: all that Cyrus gives its master,
 * which is more than a mailbox of this cluster may have.
 */
#ifndef CLUSTER_FOREIGN_LIMITS_H
#define CLUSTER_FOREIGN_LIMITS_H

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

#endif
