/*
 * Finds out whether a new default would stop logins or mail at this site.
 */
#ifndef UPGRADE_CHECK_HARM_H
#define UPGRADE_CHECK_HARM_H

#include "node/settings/settings.h"

struct store_txn;

struct harm_check {
	const struct settings *settings;
	struct store_txn *directory; /* NULL: it cannot be read */
	bool may_connect;            /* to outside services */
	settings_fault *fault;       /* they would stop */
	settings_fault *warn;        /* it cannot be told */
	void *arg;
};

/* For a setting whose value the upgrade changes. Blocks. */
void harm_find(const struct harm_check *check, const char *key);

#endif
