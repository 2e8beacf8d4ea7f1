/*
 * The values of login.confirm_learned whose effect depends on the directory.
 * They continue enum settings_confirm.
 */
#ifndef NODE_LOGIN_CONFIRM_H
#define NODE_LOGIN_CONFIRM_H

#include "node/core/settings.h"

enum {
	/* As ALWAYS, until the backend is removed. */
	SETTINGS_CONFIRM_UNTIL_REMOVED = SETTINGS_CONFIRM_NEVER + 1,
	SETTINGS_CONFIRM_AUTO, /* that in a new cluster, otherwise TRY */
};

#endif
