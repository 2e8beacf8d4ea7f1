/*
 * What the settings of OAuth and Kerberos mean together
 * (docs/single-sign-on.md).
 */
#ifndef NODE_SSO_SETTINGS_H
#define NODE_SSO_SETTINGS_H

#include "node/settings/settings.h"

bool sso_has_oauth(const struct settings_oauth *oauth);

/* Are tokens sent to the provider's introspection or UserInfo endpoint? */
bool sso_asks_provider(const struct settings_oauth *oauth);

/* Is the URL of the keys, or of introspection, to be found by discovery? */
bool sso_discovers_keys(const struct settings_oauth *oauth);
bool sso_discovers_endpoint(const struct settings_oauth *oauth);

/* Why this cannot be a URL of the provider, as static text; or NULL. */
const char *sso_url_fault(const struct settings_oauth *oauth, const char *url);

/* For settings_check. */
void sso_settings_check(const struct settings *settings, settings_fault *fault,
			void *arg);

#endif
