/*
 * Parses and checks the URLs of autoconfig.servers.
 */
#include "node/settings/autoconfig_settings.h"

#include "base/buf.h"

#define HOST_MAX 253 /* bytes (RFC 1035) */
#define LABEL_MAX 63

static const struct autoconfig_server schemes[] = {
	{ "imaps", AUTOCONFIG_IMAP, 993, .starttls = false },
	{ "imap", AUTOCONFIG_IMAP, 143, .starttls = true },
	{ "pop3s", AUTOCONFIG_POP3, 995, .starttls = false },
	{ "pop3", AUTOCONFIG_POP3, 110, .starttls = true },
	{ "submissions", AUTOCONFIG_SMTP, 465, .starttls = false },
	{ "submission", AUTOCONFIG_SMTP, 587, .starttls = true },
	{ "sieve", AUTOCONFIG_SIEVE, 4190, .starttls = true },
	{ "https", AUTOCONFIG_HTTPS, 443, .starttls = false },
	{ "smtp", AUTOCONFIG_MX, 25, .starttls = true },
};

bool autoconfig_is_host(struct slice name)
{
	size_t label = 0;

	for (size_t i = 0; i < name.len; i++) {
		uint8_t c = name.data[i];
		bool is_plain = (c >= 'a' && c <= 'z') ||
				(c >= 'A' && c <= 'Z') ||
				(c >= '0' && c <= '9') || c == '-';

		if (c == '.' && label > 0)
			label = 0;
		else if (!is_plain || ++label > LABEL_MAX)
			return false;
	}
	return label > 0 && name.len <= HOST_MAX;
}

static bool parse(struct slice url, struct autoconfig_server *server_r)
{
	struct slice scheme = slice_cut(&url, ':');
	uint64_t port;
	size_t i = 0;

	while (i < ARRAY_LEN(schemes) &&
	       !slice_eq(scheme, slice_str(schemes[i].scheme)))
		i++;
	if (i == ARRAY_LEN(schemes) || !slice_has_prefix(url, SLICE_LIT("//")))
		return false;
	url = slice_from(url, 2);
	(void)slice_cut_end(&url, '/');
	*server_r = schemes[i];
	server_r->host = slice_cut(&url, ':');
	port = server_r->port;
	if (url.len > 0 && !slice_to_u64(url, UINT16_MAX, &port))
		return false;
	if (server_r->protocol == AUTOCONFIG_MX && port != server_r->port)
		return false;
	server_r->port = (uint16_t)port;
	return port > 0 && autoconfig_is_host(server_r->host);
}

static struct autoconfig_servers select_servers(const struct settings *settings,
						bool mx)
{
	const struct settings_texts *urls = &settings->autoconfig_servers;
	struct autoconfig_servers servers = { 0 };

	for (unsigned i = 0; i < urls->count; i++)
		if (parse(slice_str(urls->at[i]), &servers.at[servers.count]) &&
		    (servers.at[servers.count].protocol == AUTOCONFIG_MX) == mx)
			servers.count++;
	return servers;
}

struct autoconfig_servers autoconfig_servers(const struct settings *settings)
{
	return select_servers(settings, false);
}

struct autoconfig_servers autoconfig_mx_hosts(const struct settings *settings)
{
	return select_servers(settings, true);
}

const struct autoconfig_server *
autoconfig_find(const struct autoconfig_servers *servers,
		enum autoconfig_protocol protocol)
{
	for (unsigned i = 0; i < servers->count; i++)
		if (servers->at[i].protocol == protocol)
			return &servers->at[i];
	return NULL;
}

void autoconfig_settings_check(const struct settings *settings,
			       settings_fault *fault, void *arg)
{
	static const char key[] = "autoconfig.servers";
	const struct settings_texts *urls = &settings->autoconfig_servers;
	struct autoconfig_servers servers = autoconfig_servers(settings);
	struct autoconfig_server server;

	for (unsigned i = 0; i < urls->count; i++) {
		struct buf text = { 0 };

		if (parse(slice_str(urls->at[i]), &server))
			continue;
		buf_printf(&text,
			   "\"%s\" is not SCHEME://HOST[:PORT] with the scheme "
			   "imaps, imap, pop3s, pop3, submissions, submission, "
			   "sieve or https, nor smtp://HOST",
			   urls->at[i]);
		fault(arg, key, buf_cstr(&text));
		buf_fini(&text);
	}
	if (servers.count == 0 ||
	    servers.count + autoconfig_mx_hosts(settings).count < urls->count)
		return;
	if (!autoconfig_find(&servers, AUTOCONFIG_IMAP) ||
	    !autoconfig_find(&servers, AUTOCONFIG_SMTP))
		fault(arg, key,
		      "needs a server for IMAP and one for submission, like "
		      "\"imaps://mail.example.org\" and "
		      "\"submissions://mail.example.org\"");
}
