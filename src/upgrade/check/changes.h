/*
 * Names the values that an upgrade changes.
 */
#ifndef UPGRADE_CHECK_CHANGES_H
#define UPGRADE_CHECK_CHANGES_H

#include "upgrade/check/harm.h"

/* `created`: upgrade_created_level. It also probes each change for harm. */
void changes_find(const struct harm_check *check, uint32_t created);

#endif
