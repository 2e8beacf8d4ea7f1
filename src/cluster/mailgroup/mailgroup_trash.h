/*
 * Copies to Trash may double a root's base: its usage without the copies that
 * no expunge has made up for. See docs/design/bounds.md.
 */
#ifndef CLUSTER_MAILGROUP_TRASH_H
#define CLUSTER_MAILGROUP_TRASH_H

#include "cluster/mailgroup/mailgroup_apply.h"

/* At most the usage. All usage within `quota` is part of it; 0: no limit. */
struct mailgroup_usage trash_base(struct store_txn *txn, uint64_t root,
				  struct mailgroup_usage quota);

/* Whether copies may take the box's root to this usage. Writes nothing. */
must_use enum err trash_check(const struct mailgroup_box *box,
			      struct mailgroup_usage usage);

/* Records the box's gain, before that is added to the usage. */
void trash_note_copies(const struct mailgroup_box *box);

#endif
