/*
 * ldap.preset: defaults of the other LDAP settings for a kind of directory.
 */
#ifndef NODE_LDAP_PRESET_H
#define NODE_LDAP_PRESET_H

#include "node/settings/settings.h"

#define LDAP_PRESET_NAMES "active-directory, freeipa, 389ds and openldap"

bool ldap_preset_exists(const char *name);

/* Does the file have this setting? */
typedef bool ldap_preset_is_set(void *arg, const char *key);

/* Fills in what the file leaves out, if it names a preset that exists. */
void ldap_preset_apply(struct settings_ldap *ldap, ldap_preset_is_set *is_set,
		       void *arg);

#endif
