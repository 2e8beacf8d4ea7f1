/*
 * Applies the table of defaults (config_defaults.h). settings_init has given
 * each of its settings the new value.
 */
#include "server/core/settings/config_defaults.h"

#include <string.h>

#include "base/fault.h"
#include "base/panic.h"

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

static void set_origin(struct settings *settings, const char *key,
		       enum settings_origin origin)
{
	config_set_origin(settings, row_of(key), origin);
}

/* These values of the file ask for the default. */
static void unset_automatic(struct settings *settings)
{
	if (settings->limits.memory == 0)
		set_origin(settings, "limits.memory", SETTINGS_FROM_DEFAULT);
	if (settings->login_confirm == SETTINGS_CONFIRM_AUTO) {
		settings->login_confirm = SETTINGS_CONFIRM_UNTIL_REMOVED;
		set_origin(settings, "login.confirm_learned",
			   SETTINGS_FROM_DEFAULT);
	}
}

static void derive(struct settings *settings, const char *key, bool *member,
		   bool value)
{
	if (!is_unset(settings, key))
		return;
	*member = value;
	set_origin(settings, key, SETTINGS_FROM_DEFAULT);
}

/* What follows from other settings, whatever the cluster's age. */
static void derive_all(struct settings *s)
{
	/* Clients that are offered SCRAM try nothing else, so never confirm. */
	if ((s->login_scram_with_backends || s->login_always_scram) &&
	    is_unset(s, "login.confirm_learned")) {
		s->login_confirm = SETTINGS_CONFIRM_TRY;
		set_origin(s, "login.confirm_learned", SETTINGS_FROM_DEFAULT);
	}
	if (!s->inherit_from_inbox)
		derive(s, "acl.private_implicit_folders",
		       &s->private_implicit_folders, true);
	if (s->ldap.preset)
		derive(s, "ldap.unique_names", &s->ldap.unique_names, true);
	if (!is_unset(s, "sources.check_identity"))
		derive(s, "ldap.check_identity", &s->ldap.check_identity,
		       s->check_identity);
	if (!is_unset(s, "sources.recheck") && s->sources.recheck_ms != 0)
		derive(s, "sources.recheck_all", &s->sources.recheck_all, true);
	/* A card has the account's name as its address. */
	if (s->ldap.servers.count > 0 && ldap_settings_have_addresses(&s->ldap))
		derive(s, "dav.users_addressbook", &s->users_addressbook,
		       false);
}

static bool takes_old(struct settings *settings, const char *key, bool is_new)
{
	if (!is_new || !is_unset(settings, key))
		return false;
	set_origin(settings, key, SETTINGS_FROM_LEVEL);
	return true;
}

void config_defaults_apply(struct settings *settings, uint32_t created)
{
	unset_automatic(settings);
#define DEFAULT(key, member, level, old, new, weaker)            \
	if (created < (level) &&                                 \
	    takes_old(settings, key, settings->member == (new))) \
		settings->member = (old);
#include "node/settings/defaults.def"
#undef DEFAULT
	derive_all(settings);
}

/* ---- when an old default is the weaker one ---- */

static bool always(const struct settings *settings unused_arg)
{
	return true;
}

static bool never(const struct settings *settings unused_arg)
{
	return false;
}

static bool with_learning(const struct settings *settings)
{
	return settings->login_learn;
}

static bool with_ldap(const struct settings *settings)
{
	return settings->ldap.servers.count > 0;
}

static bool with_ldap_or_pam(const struct settings *settings)
{
	return with_ldap(settings) || settings->pam.service;
}

static bool with_addresses(const struct settings *settings)
{
	return with_ldap(settings) || settings->smtp.relay ||
	       settings->sieve.user_before || settings->sieve.user_after ||
	       settings->sources.sql.database ||
	       settings->sources.http.user_urls.count > 0;
}

static bool with_relay(const struct settings *settings)
{
	return settings->smtp.relay != NULL;
}

static bool with_dav(const struct settings *settings)
{
	return settings->dav.count + settings->davs.count > 0;
}

static const struct varying {
	const char *key;
	bool (*is_weaker)(const struct settings *settings);
} varying[] = {
#define DEFAULT(key, member, level, old, new, weaker) { key, weaker },
#include "node/settings/defaults.def"
#undef DEFAULT
};

static const struct varying *find_varying(const struct config_row *row)
{
	for (size_t i = 0; i < ARRAY_LEN(varying); i++)
		if (strcmp(varying[i].key, row->key) == 0)
			return &varying[i];
	return NULL;
}

bool config_default_is_weaker(const struct settings *settings,
			      const struct config_row *row)
{
	const struct varying *found = find_varying(row);

	return found && config_origin(settings, row) == SETTINGS_FROM_LEVEL &&
	       found->is_weaker(settings);
}

bool config_default_varies(const struct config_row *row)
{
	return find_varying(row) != NULL;
}
