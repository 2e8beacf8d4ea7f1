/*
 * Reads what is left of a mail group whose file may be damaged.
 */
#ifndef CLUSTER_MAILGROUP_SALVAGE_H
#define CLUSTER_MAILGROUP_SALVAGE_H

#include "cluster/mailgroup/mailgroup.h"

/* Rows after `last` cannot be read. It is zero if they are the first ones. */
typedef void mailgroup_gap(void *arg,
			   const struct mailgroup_body_position *last);

/*
 * As mailgroup_bodies for all rows, but goes on after damage. `gap` may be
 * NULL. Blocks. ERR_CORRUPT: there were gaps.
 */
must_use enum err mailgroup_salvage(struct store_env *env, mailgroup_body *body,
				    mailgroup_gap *gap, void *arg);

#endif
