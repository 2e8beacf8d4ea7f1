/*
 * Confines murderd as far as its settings allow (docs/design/confinement.md).
 */
#ifndef CMD_CONFINEMENT_H
#define CMD_CONFINEMENT_H

#include "base/buf.h"
#include "node/settings/settings.h"
#include "server/accounts/external/pam_child.h"

/*
 * After the change of user, and before any thread. `load` and `arg` are for
 * pam_child_start. False: the node cannot start, and the log says why.
 */
bool confinement_begin(const struct settings *settings, pam_settings_load *load,
		       const void *arg);

/*
 * Appends a line if a reload from `old` to `new` cannot work. `first` are the
 * settings of the start. Blocks.
 */
void confinement_check(const struct settings *first, const struct settings *old,
		       const struct settings *new, struct buf *problems);

#endif
