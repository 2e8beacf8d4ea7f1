/*
 * What the settings of LDAP and PAM mean together (docs/logins.md).
 */
#ifndef NODE_LOGIN_SETTINGS_H
#define NODE_LOGIN_SETTINGS_H

#include <stdbool.h>

struct settings;
struct settings_ldap;

/* For settings_check. */
void login_settings_check(const struct settings *settings,
			  void (*fault)(void *arg, const char *key,
					const char *text),
			  void *arg);

/* Can an entry be found by anything but the name of its account? */
bool ldap_settings_have_addresses(const struct settings_ldap *ldap);

/* Do users get ACL groups from LDAP? */
bool login_settings_have_groups(const struct settings *settings);

/* Does an account source check the passwords of users who have none here? */
bool login_settings_are_external(const struct settings *settings);

#endif
