/*
 * Replaces some defaults of settings_init (config_defaults.h).
 */
#include "server/core/settings/config_defaults.h"

#include <string.h>

#include "base/panic.h"
#include "upgrade/defaults/former.h"

static const struct config_row *row_of(const char *key)
{
	const struct config_row *row = config_row_find(key);

	MUST(row != NULL);
	return row;
}

static bool is_unset(const struct settings *settings, const char *key)
{
	return !config_is_chosen(settings, row_of(key));
}

static void unset(struct settings *settings, const char *key)
{
	config_set_origin(settings, row_of(key), SETTINGS_FROM_DEFAULT);
}

static void derive(struct settings *s)
{
	/* These values of the file ask for the default. */
	if (s->limits.memory == 0)
		unset(s, "limits.memory");
	if (s->login_confirm == SETTINGS_CONFIRM_AUTO)
		unset(s, "login.confirm_learned");

	/* Clients that are offered SCRAM try nothing else, so never confirm. */
	if (is_unset(s, "login.confirm_learned"))
		s->login_confirm =
			s->login_scram_with_backends || s->login_always_scram
				? SETTINGS_CONFIRM_TRY
				: SETTINGS_CONFIRM_UNTIL_REMOVED;
	/* A card has the account's name as its address. */
	if (is_unset(s, "dav.users_addressbook") && s->ldap.servers.count > 0 &&
	    ldap_settings_have_addresses(&s->ldap))
		s->users_addressbook = false;
}

static void take_former(struct settings *settings,
			const struct former_default *former, uint32_t created)
{
	const struct config_row *row = row_of(former->key);

	if (created >= former->level || config_is_chosen(settings, row) ||
	    config_number(settings, row) == former->value)
		return;
	config_set_number(settings, row, former->value);
	config_set_origin(settings, row, SETTINGS_FROM_LEVEL);
}

void config_defaults_apply(struct settings *settings, uint32_t created)
{
	derive(settings);
	for (size_t i = 0; i < former_defaults_count; i++)
		if (!former_defaults[i].effect)
			take_former(settings, &former_defaults[i], created);
}

void config_defaults_revert(struct settings *settings, uint32_t created,
			    const char *key)
{
	for (size_t i = 0; i < former_defaults_count; i++)
		if (!key || strcmp(former_defaults[i].key, key) == 0)
			take_former(settings, &former_defaults[i], created);
}

bool config_default_varies(const struct config_row *row)
{
	for (size_t i = 0; i < former_defaults_count; i++)
		if (strcmp(former_defaults[i].key, row->key) == 0)
			return row->change == CONFIG_LIVE;
	return false;
}
