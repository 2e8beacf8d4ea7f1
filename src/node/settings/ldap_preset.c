/*
 * The presets of ldap_preset.h. murderd.conf(5) lists their values.
 */
#include "node/settings/ldap_preset.h"

#include "base/template/ldap_filter.h"
#include "base/mem.h"

#define PERSON "(&(objectClass=inetOrgPerson)(|(uid=%u)(mail=%u)))"
#define GROUP                                                          \
	"(|(objectClass=groupOfNames)(objectClass=groupOfUniqueNames)" \
	"(objectClass=posixGroup))"

static const struct preset {
	const char *name;
	const char *filter;
	const char *name_attribute;
	const char *alias_attributes[2];
	const char *group_filter;
	const char *group_attribute;
	const char *group_container; /* below the domain's entry */
} presets[] = {
	{
		.name = "active-directory",
		.filter = "(&(objectCategory=person)(objectClass=user)"
			  "(|(sAMAccountName=%u)(userPrincipalName=%u)"
			  "(mail=%u)))",
		.name_attribute = "sAMAccountName",
		.alias_attributes = { "mail", "proxyAddresses" },
		.group_filter = "(objectClass=group)",
		.group_attribute = "memberOf",
	},
	{
		.name = "freeipa",
		.filter = PERSON,
		.name_attribute = "uid",
		.alias_attributes = { "mail", "mailAlternateAddress" },
		.group_filter = "(objectClass=ipaUserGroup)",
		.group_attribute = "memberOf",
		/* memberOf also lists roles, permissions and rules. */
		.group_container = "cn=groups,cn=accounts",
	},
	{
		.name = "389ds",
		.filter = "(&(|(objectClass=inetOrgPerson)"
			  "(objectClass=nsPerson))(|(uid=%u)(mail=%u)))",
		.name_attribute = "uid",
		.alias_attributes = { "mail", "mailAlternateAddress" },
		.group_filter = GROUP,
		/* The memberOf plug-in is off in a new instance. */
		.group_container = "ou=groups",
	},
	{
		.name = "openldap",
		.filter = PERSON,
		.name_attribute = "uid",
		.alias_attributes = { "mail", "mailAlternateAddress" },
		.group_filter = GROUP,
	},
};

static const struct preset *find(const char *name)
{
	for (size_t i = 0; name && i < ARRAY_LEN(presets); i++)
		if (strcmp(presets[i].name, name) == 0)
			return &presets[i];
	return NULL;
}

bool ldap_preset_exists(const char *name)
{
	return find(name) != NULL;
}

static void replace(char **setting, const char *value)
{
	mem_free(*setting);
	*setting = value ? mem_dup(value, strlen(value)) : NULL;
}

void ldap_preset_apply(struct settings_ldap *ldap, ldap_preset_is_set *is_set,
		       void *arg)
{
	const struct preset *preset = find(ldap->preset);
	struct settings_texts *aliases = &ldap->alias_attributes;

	if (!preset)
		return;
	if (!is_set(arg, "ldap.filter"))
		replace(&ldap->filter, preset->filter);
	if (!is_set(arg, "ldap.name_attribute"))
		replace(&ldap->name_attribute, preset->name_attribute);
	if (!is_set(arg, "ldap.alias_attributes"))
		for (; aliases->count < ARRAY_LEN(preset->alias_attributes);
		     aliases->count++)
			replace(&aliases->at[aliases->count],
				preset->alias_attributes[aliases->count]);
	if (!ldap->group_filter)
		replace(&ldap->group_filter, preset->group_filter);
	if (!ldap->group_attribute)
		replace(&ldap->group_attribute, preset->group_attribute);
	if (!ldap->group_base && preset->group_container && ldap->base) {
		struct buf dn = { 0 };

		buf_printf(&dn, "%s,%s", preset->group_container,
			   ldap_dn_domain(ldap->base));
		replace(&ldap->group_base, buf_cstr(&dn));
		buf_fini(&dn);
	}
	ldap->nested_groups |= !is_set(arg, "ldap.nested_groups");
	ldap->addresses_first |= !is_set(arg, "ldap.addresses_first");
}
