/*
 * The part of `murderd --check` that names what this node loses when the
 * upgrade makes the roles strict (roles_upgrade.h).
 */
#ifndef UPGRADE_ROLES_CHECK_H
#define UPGRADE_ROLES_CHECK_H

#include "node/settings/settings.h"

/*
 * It blocks and writes nothing. The daemon may be running: this reads the
 * directory's last checkpoint, and reports nothing if it cannot.
 */
void upgrade_check_roles(const struct settings *settings, settings_fault *warn,
			 void *arg);

#endif
