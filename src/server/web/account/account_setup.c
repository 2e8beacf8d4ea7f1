/*
 * What a user enters in a mail program. The servers are those of automatic
 * client setup, so the two cannot disagree.
 */
#include <string.h>

#include "cluster/directory/mailboxes/names.h"
#include "node/settings/autoconfig_settings.h"
#include "node/settings/jmap_settings.h"
#include "node/settings/user_names.h"
#include "server/admin/backup/fields.h"
#include "server/web/account/account_call.h"

/* Named like the protocols that a user may be allowed. */
static const char *const protocols[] = {
	[AUTOCONFIG_IMAP] = "imap", [AUTOCONFIG_POP3] = "pop3",
	[AUTOCONFIG_SMTP] = "smtp", [AUTOCONFIG_SIEVE] = "sieve",
	[AUTOCONFIG_HTTPS] = "dav",
};

static json_t *servers_json(const struct autoconfig_servers *servers)
{
	json_t *items = json_array();

	for (unsigned i = 0; i < servers->count; i++) {
		const struct autoconfig_server *server = &servers->at[i];

		field_append(items,
			     FIELDS("protocol", protocols[server->protocol],
				    "host", server->host, "port",
				    (unsigned)server->port, "starttls",
				    server->starttls));
	}
	return items;
}

/* A site may have these on other frontends only, and then names them. */
static json_t *offered_json(const struct settings *settings,
			    const struct autoconfig_servers *servers)
{
	json_t *names = json_pack("[s, s, s]", "imap", "smtp", "dav");

	if (settings->managesieve.count > 0 ||
	    autoconfig_find(servers, AUTOCONFIG_SIEVE))
		field_append(names, "sieve");
	if (settings->pop3.count > 0 || settings->pop3s.count > 0 ||
	    autoconfig_find(servers, AUTOCONFIG_POP3))
		field_append(names, "pop3");
	return names;
}

/* The port of listen.jmaps, or NULL if JMAP is where this page is. */
static const char *jmap_port(const struct settings *settings)
{
	const struct settings_listen *jmaps = &settings->jmaps;
	const char *colon;

	if (jmaps->count == 0)
		return NULL;
	for (unsigned i = 0; i < jmaps->count; i++)
		if (jmap_settings_share(settings, jmaps, i))
			return NULL;
	colon = strrchr(jmaps->addresses[0], ':');
	return colon ? colon + 1 : NULL;
}

static json_t *jmap_json(const struct settings *settings)
{
	if (!settings->jmap_url && settings->jmap.count == 0 &&
	    settings->jmaps.count == 0)
		return json_null();
	return FIELDS("url", (const char *)settings->jmap_url, "port",
		      jmap_port(settings));
}

json_t *account_setup(const struct settings *settings, struct slice user)
{
	struct autoconfig_servers servers = autoconfig_servers(settings);
	struct buf address = { 0 };
	struct slice local;
	struct slice domain;
	json_t *setup = FIELDS("servers", servers_json(&servers), "protocols",
			       offered_json(settings, &servers), "jmap",
			       jmap_json(settings), "login", user);

	names_split_user(user, &local, &domain);
	if (domain.len == 0)
		domain = user_names_default_domain(settings);
	if (domain.len == 0)
		return setup;
	buf_printf(&address, "%.*s@%.*s", SLICE_FMT(local), SLICE_FMT(domain));
	field_set(setup, "address", buf_slice(&address));
	if (settings->autoconfig_login == AUTOCONFIG_LOGIN_ADDRESS)
		field_set(setup, "login", buf_slice(&address));
	buf_fini(&address);
	return setup;
}
