/*
 * Writes the documents of documents.h.
 */
#include "server/web/autoconfig/documents.h"

#include "base/digest.h"
#include "dav/xml_write.h"

#define UUID_SIZE 16

static void add_element(const char *name, struct slice text, struct buf *out)
{
	buf_printf(out, "<%s>", name);
	xml_add_text(text, out);
	buf_printf(out, "</%s>\n", name);
}

/* ---- Thunderbird ---- */

static void add_thunderbird_server(const struct autoconfig_account *account,
				   const struct autoconfig_server *server,
				   struct buf *out)
{
	static const char *const types[] = { "imap", "pop3", "smtp" };
	const char *tag = server->protocol == AUTOCONFIG_SMTP
				  ? "outgoingServer"
				  : "incomingServer";

	buf_printf(out, "<%s type=\"%s\">\n", tag, types[server->protocol]);
	add_element("hostname", server->host, out);
	buf_printf(out,
		   "<port>%u</port>\n"
		   "<socketType>%s</socketType>\n"
		   "<username>%s</username>\n"
		   "<authentication>password-cleartext</authentication>\n"
		   "</%s>\n",
		   server->port, server->starttls ? "STARTTLS" : "SSL",
		   account->logs_in_with_address ? "%EMAILADDRESS%"
						 : "%EMAILLOCALPART%",
		   tag);
}

void autoconfig_write_thunderbird(const struct autoconfig_account *account,
				  struct buf *out)
{
	const struct autoconfig_servers *servers = &account->servers;
	struct slice host = autoconfig_find(servers, AUTOCONFIG_IMAP)->host;

	buf_printf(out,
		   XML_PROLOG "<clientConfig version=\"1.1\">\n"
			      "<emailProvider id=\"%.*s\">\n",
		   SLICE_FMT(host));
	add_element("domain",
		    autoconfig_is_host(account->domain) ? account->domain
							: host,
		    out);
	add_element("displayName", account->provider, out);
	add_element("displayShortName", account->provider, out);
	for (unsigned i = 0; i < servers->count; i++)
		if (servers->at[i].protocol <= AUTOCONFIG_SMTP)
			add_thunderbird_server(account, &servers->at[i], out);
	XML_ADD(out, "</emailProvider>\n</clientConfig>\n");
}

/* ---- Outlook ---- */

/* Encryption overrides SSL, and its value TLS means STARTTLS. */
static void add_outlook_server(const struct autoconfig_account *account,
			       const struct autoconfig_server *server,
			       struct buf *out)
{
	static const char *const types[] = { "IMAP", "POP3", "SMTP" };

	buf_printf(out, "<Protocol>\n<Type>%s</Type>\n",
		   types[server->protocol]);
	add_element("Server", server->host, out);
	buf_printf(out, "<Port>%u</Port>\n", server->port);
	add_element("LoginName", account->login, out);
	buf_printf(out,
		   "<DomainRequired>off</DomainRequired>\n"
		   "<SPA>off</SPA>\n"
		   "<SSL>on</SSL>\n"
		   "<Encryption>%s</Encryption>\n"
		   "<AuthRequired>on</AuthRequired>\n"
		   "</Protocol>\n",
		   server->starttls ? "TLS" : "SSL");
}

void autoconfig_write_outlook(const struct autoconfig_account *account,
			      struct buf *out)
{
	const struct autoconfig_servers *servers = &account->servers;

	XML_ADD(out, XML_PROLOG "<Autodiscover xmlns=\"" NS_AUTODISCOVER
				"responseschema/2006\">\n"
				"<Response xmlns=\"" NS_OUTLOOK_RESPONSE "\">\n"
				"<Account>\n"
				"<AccountType>email</AccountType>\n"
				"<Action>settings</Action>\n");
	for (unsigned i = 0; i < servers->count; i++) {
		const struct autoconfig_server *server = &servers->at[i];

		if (server->protocol <= AUTOCONFIG_SMTP &&
		    server == autoconfig_find(servers, server->protocol))
			add_outlook_server(account, server, out);
	}
	XML_ADD(out, "</Account>\n</Response>\n</Autodiscover>\n");
}

/* ---- Apple ---- */

/* An empty value is left out, so that the device asks for it. */
static void add_string(const char *prefix, const char *key, struct slice value,
		       struct buf *out)
{
	if (value.len == 0)
		return;
	buf_printf(out, "<key>%s%s</key>", prefix, key);
	add_element("string", value, out);
}

/* The same on every node, so that a second download replaces the profile. */
static void make_uuid(const struct autoconfig_account *account,
		      const char *type, struct buf *out)
{
	struct slice host =
		autoconfig_find(&account->servers, AUTOCONFIG_IMAP)->host;
	struct buf name = { 0 };
	struct sha256 hash;

	buf_printf(&name, "%s %.*s ", type, SLICE_FMT(host));
	buf_add_slice(&name, account->address);
	sha256(buf_slice(&name), &hash);
	buf_fini(&name);
	/* Version 8 of RFC 9562. */
	hash.octets[6] = (uint8_t)((hash.octets[6] & 0x0f) | 0x80);
	hash.octets[8] = (uint8_t)((hash.octets[8] & 0x3f) | 0x80);
	for (size_t i = 0; i < UUID_SIZE; i++)
		buf_printf(out, "%s%02X",
			   i >= 4 && i <= 10 && i % 2 == 0 ? "-" : "",
			   hash.octets[i]);
}

static void begin_payload(const struct autoconfig_account *account,
			  const char *type, struct buf *out)
{
	struct buf uuid = { 0 };

	make_uuid(account, type, &uuid);
	buf_printf(out,
		   "<dict>\n"
		   "<key>PayloadVersion</key><integer>1</integer>\n"
		   "<key>PayloadIdentifier</key><string>mail.%s</string>\n",
		   buf_cstr(&uuid));
	add_string("Payload", "UUID", buf_slice(&uuid), out);
	add_string("Payload", "Type", slice_str(type), out);
	add_string("Payload", "DisplayName", account->provider, out);
	buf_fini(&uuid);
}

static void add_apple_server(const struct autoconfig_account *account,
			     enum autoconfig_protocol protocol,
			     const char *prefix, struct buf *out)
{
	const struct autoconfig_server *server =
		autoconfig_find(&account->servers, protocol);
	bool is_mail = protocol != AUTOCONFIG_HTTPS;

	add_string(prefix, "HostName", server->host, out);
	add_string(prefix, "Username", account->login, out);
	buf_printf(out,
		   "<key>%sPort%s</key><integer>%u</integer>\n"
		   "<key>%sUseSSL</key><true/>\n",
		   prefix, is_mail ? "Number" : "", server->port, prefix);
	if (is_mail)
		add_string(prefix, "Authentication",
			   SLICE_LIT("EmailAuthPassword"), out);
}

static void add_apple_mail(const struct autoconfig_account *account,
			   struct buf *out)
{
	begin_payload(account, "com.apple.mail.managed", out);
	add_string("Email", "AccountDescription", account->provider, out);
	add_string("Email", "AccountType", SLICE_LIT("EmailTypeIMAP"), out);
	add_string("Email", "Address", account->address, out);
	add_apple_server(account, AUTOCONFIG_IMAP, "IncomingMailServer", out);
	add_apple_server(account, AUTOCONFIG_SMTP, "OutgoingMailServer", out);
	XML_ADD(out, "<key>OutgoingPasswordSameAsIncomingPassword</key>"
		     "<true/>\n</dict>\n");
}

static void add_apple_dav(const struct autoconfig_account *account,
			  const char *type, const char *prefix, struct buf *out)
{
	if (!autoconfig_find(&account->servers, AUTOCONFIG_HTTPS))
		return;
	begin_payload(account, type, out);
	add_string(prefix, "AccountDescription", account->provider, out);
	add_apple_server(account, AUTOCONFIG_HTTPS, prefix, out);
	XML_ADD(out, "</dict>\n");
}

void autoconfig_write_apple(const struct autoconfig_account *account,
			    struct buf *out)
{
	XML_ADD(out, XML_PROLOG "<plist version=\"1.0\">\n");
	begin_payload(account, "Configuration", out);
	XML_ADD(out, "<key>PayloadContent</key>\n<array>\n");
	add_apple_mail(account, out);
	add_apple_dav(account, "com.apple.caldav.account", "CalDAV", out);
	add_apple_dav(account, "com.apple.carddav.account", "CardDAV", out);
	XML_ADD(out, "</array>\n</dict>\n</plist>\n");
}
