/*
 * Confines murderd as far as its settings allow (docs/design/confinement.md).
 */
#ifndef CMD_CONFINEMENT_H
#define CMD_CONFINEMENT_H

#include "base/buf.h"
#include "node/settings/settings.h"

/* Zeroed: the process is not confined. */
struct confinement {
	const struct settings *settings; /* of the start */
	bool hinders_pam;
};

/* After the change of user, and before any thread. `settings` are borrowed. */
struct confinement confinement_begin(const struct settings *settings);

/* Appends a line if a reload from `old` to `new` cannot work. Blocks. */
void confinement_check(const struct confinement *confinement,
		       const struct settings *old, const struct settings *new,
		       struct buf *problems);

#endif
