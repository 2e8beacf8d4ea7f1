/*
 * The settings of JMAP (docs/jmap.md): a part of struct settings.
 */
#ifndef NODE_JMAP_SETTINGS_H
#define NODE_JMAP_SETTINGS_H

#include "node/settings/settings.h"

/* For settings_check. */
void jmap_settings_check(const struct settings *settings, settings_fault *fault,
			 void *arg);

/*
 * Whether an address of `listen`, which is one of `settings`, is both DAV's and
 * JMAP's. One listener then serves both.
 */
bool jmap_settings_share(const struct settings *settings,
			 const struct settings_listen *listen, unsigned index);

/* Whether that address needs no listener of its own. */
bool jmap_settings_borrow(const struct settings *settings,
			  const struct settings_listen *listen, unsigned index);

#endif
