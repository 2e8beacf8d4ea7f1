/*
 * The part of `murderd --check` that names what an upgrade does to this node's
 * settings and roles.
 */
#ifndef UPGRADE_CHECK_CHECK_H
#define UPGRADE_CHECK_CHECK_H

#include "node/settings/settings.h"

/*
 * Calls `warn` for each change, and `fault` for each that would stop logins or
 * mail. `file` has the settings as read. It blocks, may ask LDAP and the
 * backends, and writes nothing. The old daemon may be running.
 */
void upgrade_check_node(const struct settings *file, settings_fault *fault,
			settings_fault *warn, void *arg);

#endif
