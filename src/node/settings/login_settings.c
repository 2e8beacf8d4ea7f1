/*
 * Checks of the settings of LDAP, PAM and OAuth.
 */
#include "node/settings/login_settings.h"

#include <string.h>

#include "base/template/ldap_filter.h"
#include "node/settings/ldap_preset.h"
#include "node/settings/settings.h"
#include "node/settings/sso_settings.h"
#include "node/settings/source_settings.h"

bool login_settings_are_external(const struct settings *settings)
{
	return settings->ldap.servers.count > 0 || settings->pam.service ||
	       source_settings_are_on(settings);
}

bool ldap_settings_have_addresses(const struct settings_ldap *ldap)
{
	return ldap->alias_attributes.count > 0 ||
	       !ldap_filter_only_compares(slice_str(ldap->filter),
					  slice_str(ldap->name_attribute));
}

bool login_settings_have_groups(const struct settings *settings)
{
	const struct settings_ldap *ldap = &settings->ldap;

	return ldap->servers.count > 0 &&
	       (ldap->group_attribute ||
		(ldap->group_base && ldap->group_filter));
}

/* libldap would read a space or a comma as the start of another URL. */
static bool is_ldap_url(const char *url)
{
	const char *host = strstr(url, "://");

	if (!host || strpbrk(url, " ,?@"))
		return false;
	return strncmp(url, "ldapi://", 8) == 0 ||
	       ((strncmp(url, "ldap://", 7) == 0 ||
		 strncmp(url, "ldaps://", 8) == 0) &&
		host[3] != '\0' && host[3] != '/');
}

static void check_urls(const char *key, const struct settings_texts *urls,
		       settings_fault *fault, void *arg)
{
	for (unsigned i = 0; i < urls->count; i++)
		if (!is_ldap_url(urls->at[i]))
			fault(arg, key,
			      "needs URLs like \"ldap://host\" or "
			      "\"ldaps://host:636\", each in its own quotes");
}

static void check_attribute(const char *key, const char *name,
			    settings_fault *fault, void *arg)
{
	if (name && !ldap_filter_is_attribute(slice_str(name)))
		fault(arg, key, "needs the name of an attribute");
}

static void check_ldap(const struct settings_ldap *ldap, settings_fault *fault,
		       void *arg)
{
	const char *filter_fault = ldap_filter_fault(slice_str(ldap->filter));

	check_urls("ldap.servers", &ldap->servers, fault, arg);
	check_urls("ldap.referral_servers", &ldap->referral_servers, fault,
		   arg);
	if (ldap->servers.count > 0 && !ldap->base)
		fault(arg, "ldap.servers", "needs ldap.base");
	if (ldap->servers.count == 0 && ldap->base)
		fault(arg, "ldap.base", "needs ldap.servers");
	if (ldap->bind_dn && !ldap->bind_password_file)
		fault(arg, "ldap.bind_dn", "needs ldap.bind_password_file");
	if (!ldap->bind_dn && ldap->bind_password_file)
		fault(arg, "ldap.bind_password_file", "needs ldap.bind_dn");
	if (filter_fault)
		fault(arg, "ldap.filter", filter_fault);
	check_attribute("ldap.name_attribute", ldap->name_attribute, fault,
			arg);
	check_attribute("ldap.quota_attribute", ldap->quota_attribute, fault,
			arg);
	check_attribute("ldap.group_attribute", ldap->group_attribute, fault,
			arg);
	for (unsigned i = 0; i < ldap->alias_attributes.count; i++)
		check_attribute("ldap.alias_attributes",
				ldap->alias_attributes.at[i], fault, arg);
}

static void check_groups(const struct settings_ldap *ldap,
			 settings_fault *fault, void *arg)
{
	if (ldap->group_filter &&
	    !ldap_filter_is_constant(slice_str(ldap->group_filter)))
		fault(arg, "ldap.group_filter",
		      "needs a filter without variables, such as "
		      "\"(objectClass=group)\"");
	if (ldap->group_base && !strchr(ldap->group_base, '='))
		fault(arg, "ldap.group_base",
		      "needs a DN, such as \"ou=groups,dc=example,dc=org\"");
	if (ldap->group_attribute)
		return;
	if (ldap->group_base && !ldap->group_filter)
		fault(arg, "ldap.group_base",
		      "needs ldap.group_attribute or ldap.group_filter");
	if (ldap->nested_groups && !ldap->group_base && !ldap->preset)
		fault(arg, "ldap.nested_groups",
		      "needs ldap.group_attribute or ldap.group_base");
}

void login_settings_check(const struct settings *settings,
			  settings_fault *fault, void *arg)
{
	check_ldap(&settings->ldap, fault, arg);
	check_groups(&settings->ldap, fault, arg);
	source_settings_check(&settings->sources, fault, arg);
	if (settings->ldap.preset && !ldap_preset_exists(settings->ldap.preset))
		fault(arg, "ldap.preset", "needs one of " LDAP_PRESET_NAMES);
	if (settings->pam.config_dir && !settings->pam.service)
		fault(arg, "pam.config_dir", "needs pam.service");
	if (settings->pam.service && strchr(settings->pam.service, '/'))
		fault(arg, "pam.service", "needs a name, not a path");
	sso_settings_check(settings, fault, arg);
}
