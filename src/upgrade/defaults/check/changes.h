/*
 * The part of `murderd --check` that names what the upgrade from release 0.26
 * or earlier does to this node's settings.
 */
#ifndef UPGRADE_DEFAULTS_CHANGES_H
#define UPGRADE_DEFAULTS_CHANGES_H

#include "node/settings/settings.h"

/*
 * Calls `warn` for each value that changes, and `fault` for each change that
 * would stop logins or mail. It reports nothing once this release has served
 * the data. `file` has the settings as read. It blocks, may ask LDAP and the
 * backends, and writes nothing. The old daemon may be running.
 */
void upgrade_check_defaults(const struct settings *file, settings_fault *fault,
			    settings_fault *warn, void *arg);

#endif
