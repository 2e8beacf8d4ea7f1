/*
 * The settings tls.acme (docs/certificates.md).
 */
#ifndef NODE_SETTINGS_ACME_SETTINGS_H
#define NODE_SETTINGS_ACME_SETTINGS_H

#include "node/settings/settings.h"

#define ACME_NAMES_MAX 32 /* they are validated one by one */

/* For settings_check. */
void acme_settings_check(const struct settings *settings, settings_fault *fault,
			 void *arg);

#endif
