/*
 * The servers that mail clients are told to use: autoconfig.servers.
 */
#ifndef NODE_AUTOCONFIG_SETTINGS_H
#define NODE_AUTOCONFIG_SETTINGS_H

#include "base/slice.h"
#include "node/settings/settings.h"

/* The values of autoconfig.login. */
enum autoconfig_login {
	AUTOCONFIG_LOGIN_ADDRESS,
	AUTOCONFIG_LOGIN_LOCAL_PART,
};

enum autoconfig_protocol {
	AUTOCONFIG_IMAP,
	AUTOCONFIG_POP3,
	AUTOCONFIG_SMTP,
	AUTOCONFIG_SIEVE,
	AUTOCONFIG_HTTPS,
	AUTOCONFIG_MX, /* for other servers, not for clients */
};

struct autoconfig_server {
	const char *scheme; /* static; also the service of its SRV record */
	enum autoconfig_protocol protocol;
	uint16_t port;
	bool starttls;     /* false: implicit TLS */
	struct slice host; /* borrowed from the settings */
};

/* In the order of preference. */
struct autoconfig_servers {
	struct autoconfig_server at[SETTINGS_TEXTS_MAX];
	unsigned count;
};

/* Those for clients; none if autoconfig is off. */
struct autoconfig_servers autoconfig_servers(const struct settings *settings);

/* Those that take the site's mail and send it. */
struct autoconfig_servers autoconfig_mx_hosts(const struct settings *settings);

/* The preferred server of a protocol, or NULL. */
const struct autoconfig_server *
autoconfig_find(const struct autoconfig_servers *servers,
		enum autoconfig_protocol protocol);

/* Is it a DNS name of letters, digits and hyphens, without a final dot? */
bool autoconfig_is_host(struct slice name);

/* For settings_check. */
void autoconfig_settings_check(const struct settings *settings,
			       settings_fault *fault, void *arg);

#endif
