/*
 * The defaults that depend on the machine or on other settings, and what some
 * settings say against others. settings.def has the plain defaults.
 */
#include "node/settings/settings.h"

#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/fault.h"
#include "base/mem.h"
#include "cluster/directory/directory.h"
#include "cluster/directory/mailboxes/namespace.h"
#include "io/net/addr.h"
#include "io/net/network.h"
#include "io/tls/tls.h"
#include "node/settings/acme_settings.h"
#include "node/settings/autoconfig_settings.h"
#include "node/settings/backup_settings.h"
#include "node/settings/bootstrap_settings.h"
#include "node/settings/config_schema.h"
#include "node/settings/jmap_settings.h"
#include "node/settings/expire_settings.h"
#include "node/settings/new_folders.h"
#include "node/settings/special_use.h"
#include "node/mesh/peers.h"

static char *text_dup(const char *text)
{
	return mem_dup(text, strlen(text));
}

static char *own_hostname(void)
{
	char name[256] = "";

	if (gethostname(name, sizeof(name) - 1) != 0 || name[0] == '\0')
		return text_dup("localhost");
	return text_dup(name);
}

void settings_init(struct settings *settings)
{
	*settings = (struct settings){ .hostname = own_hostname() };
	for (size_t i = 0; i < config_schema_count; i++)
		config_member_init(settings, &config_schema[i]);
	settings->ldap.group_stale_max_ms =
		TUNED(group_stale_ms, settings->ldap.group_stale_max_ms);
}

void settings_fini(struct settings *settings)
{
	for (size_t i = 0; i < config_schema_count; i++)
		config_member_fini(settings, &config_schema[i]);
	*settings = (struct settings){ 0 };
}

/* The port of the first listener for nodes, or the usual one. */
static void default_cluster_address(struct settings *settings)
{
	const struct settings_listen *listen = &settings->cluster;
	struct io_place place = { .port = PEERS_PORT };
	struct buf text = { 0 };

	if (settings->cluster_address)
		return;
	if (listen->count > 0 &&
	    (io_place_parse(slice_str(listen->addresses[0]), &place) ||
	     place.local || place.port == 0))
		place.port = PEERS_PORT;
	buf_printf(&text, "%s:%u", settings->hostname, place.port);
	settings->cluster_address = text_dup(buf_cstr(&text));
	buf_fini(&text);
}

static void default_path(char **path, const char *data, const char *below)
{
	struct buf text = { 0 };

	if (*path)
		return;
	buf_printf(&text, "%s/%s", data, below);
	*path = text_dup(buf_cstr(&text));
	buf_fini(&text);
}

/* Without tls.certificate, the first of tls.certificates takes its place. */
static void default_certificate(struct settings *settings)
{
	struct settings_certificates *more = &settings->tls_more;

	if (settings->tls_certificate || settings->tls_key || more->count == 0)
		return;
	settings->tls_certificate = more->at[0].certificate;
	settings->tls_key = more->at[0].key;
	more->count--;
	memmove(more->at, more->at + 1, more->count * sizeof(*more->at));
}

void settings_complete(struct settings *settings)
{
	default_certificate(settings);
	if (!settings->data)
		settings->data = text_dup("/var/lib/murder");
	default_path(&settings->admin_socket, settings->data, "admin.sock");
	default_path(&settings->tls_certificate, settings->data,
		     SETTINGS_OWN_CERTIFICATE);
	default_path(&settings->tls_key, settings->data, SETTINGS_OWN_KEY);
	bootstrap_settings_complete(settings);
	default_cluster_address(settings);
}

enum err settings_place(const char *address, struct io_place *place_r)
{
	struct slice text = slice_str(address);

	if (slice_has_prefix(text, SLICE_LIT("unix:")))
		text = slice_from(text, strlen("unix:"));
	return io_place_parse(text, place_r);
}

/* 0.0.0.0 or ::, which stand for all addresses of a machine. */
static bool is_wildcard(const struct io_addr *address)
{
	static const uint8_t any[sizeof(address->ip)] = { 0 };

	return memcmp(address->ip, any, sizeof(any)) == 0;
}

static bool nginx_address(const char *setting,
			  const struct settings_listen *listen,
			  struct io_addr *address_r)
{
	if (setting)
		return io_addr_parse_with_port(slice_str(setting), address_r);
	for (unsigned i = 0; i < listen->count; i++)
		if ((listen->options[i] & SETTINGS_TLS_OFFLOADED) &&
		    io_addr_parse_with_port(slice_str(listen->addresses[i]),
					    address_r) &&
		    !is_wildcard(address_r))
			return true;
	return false;
}

bool settings_nginx_address(const struct settings *settings,
			    struct io_addr *address_r)
{
	return nginx_address(settings->nginx_imap_address, &settings->imap,
			     address_r);
}

bool settings_nginx_pop3_address(const struct settings *settings,
				 struct io_addr *address_r)
{
	return nginx_address(settings->nginx_pop3_address, &settings->pop3,
			     address_r);
}

unsigned settings_tls_pairs(const struct settings *settings,
			    struct io_tls_pair *pairs_r)
{
	const struct settings_certificates *more = &settings->tls_more;

	pairs_r[0] = (struct io_tls_pair){ settings->tls_certificate,
					   settings->tls_key };
	for (unsigned i = 0; i < more->count; i++)
		pairs_r[i + 1] = (struct io_tls_pair){ more->at[i].certificate,
						       more->at[i].key };
	return more->count + 1;
}

bool settings_has_own_certificate(const struct settings *settings)
{
	size_t len = strlen(settings->data);

	return strncmp(settings->tls_certificate, settings->data, len) == 0 &&
	       strcmp(settings->tls_certificate + len,
		      "/" SETTINGS_OWN_CERTIFICATE) == 0;
}

bool settings_trusts(const struct settings *settings,
		     const struct io_addr *addr)
{
	const struct settings_networks *trusted = &settings->limits.trusted;

	return io_networks_contain(trusted->at, trusted->count, addr);
}

bool settings_allow_plain(const struct settings *settings,
			  const struct io_addr *addr)
{
	const struct settings_networks *plain = &settings->plain_networks;

	return settings->plain_without_tls ||
	       io_networks_contain(plain->at, plain->count, addr);
}

unsigned settings_disabled_mechanisms(const struct settings *settings,
				      enum settings_sasl protocol)
{
	unsigned listed = settings->mechanisms[protocol];

	if (listed == 0)
		listed = settings->mechanisms[SETTINGS_SASL_DEFAULT];
	return listed == 0 ? 0 : ~listed;
}

/* ---- checks ---- */

static void check_prefix(const struct settings *settings, const char *key,
			 const char *prefix, settings_fault *fault, void *arg)
{
	const char *what =
		namespace_prefix_fault(settings->separator, slice_str(prefix));
	struct buf text = { 0 };

	if (!what)
		return;
	buf_printf(&text, "\"%s\" %s", prefix, what);
	fault(arg, key, buf_cstr(&text));
	buf_fini(&text);
}

/* Other nodes come over the network and find this one by a name and a port. */
static void check_cluster(const struct settings *settings,
			  settings_fault *fault, void *arg)
{
	const char *address = settings->cluster_address;
	struct io_place place;
	struct io_addr ip;

	for (unsigned i = 0; i < settings->cluster.count; i++)
		if (io_place_parse(slice_str(settings->cluster.addresses[i]),
				   &place) ||
		    place.local)
			fault(arg, "listen.cluster",
			      "needs \"host:port\": nodes connect over TCP");
	if (address &&
	    (io_place_parse(slice_str(address), &place) || place.local ||
	     place.host[0] == '\0' || place.port == 0 ||
	     strlen(address) > DIRECTORY_ADDRESS_MAX ||
	     (io_addr_parse_with_port(slice_str(address), &ip) &&
	      is_wildcard(&ip))))
		fault(arg, "cluster_address",
		      "needs a \"host:port\" at which other nodes can reach "
		      "this node");
}

static void check_proxied(const struct settings *settings, const char *key,
			  const struct settings_listen *listen,
			  settings_fault *fault, void *arg)
{
	for (unsigned i = 0; i < listen->count; i++) {
		if ((listen->options[i] & SETTINGS_TLS) &&
		    listen != &settings->monitor && listen != &settings->auth &&
		    listen != &settings->socketmap &&
		    listen != &settings->policy)
			fault(arg, key,
			      "has the option tls, which is only for "
			      "listen.monitor, listen.auth, listen.policy and "
			      "listen.socketmap");
		if (!(listen->options[i] & ~(unsigned)SETTINGS_TLS))
			continue;
		if (listen == &settings->cluster)
			fault(arg, key, "cannot use the PROXY protocol");
		else if (!(listen->options[i] & SETTINGS_PROXY_PROTOCOL))
			fault(arg, key,
			      "has tls_offloaded without proxy_protocol");
		else if (settings->proxy.trusted.count == 0 &&
			 strncmp(listen->addresses[i], "unix:", 5) != 0)
			fault(arg, key,
			      "has proxy_protocol, which needs the addresses "
			      "of "
			      "the proxies in proxy.trusted_networks");
	}
}

static void check_proxies(const struct settings *settings,
			  settings_fault *fault, void *arg)
{
	struct io_addr address;

	for (size_t i = 0; i < config_schema_count; i++) {
		const struct config_row *row = &config_schema[i];

		if (row->type == CONFIG_LISTEN)
			check_proxied(settings, row->key,
				      config_member(settings, row), fault, arg);
	}
	if (settings->nginx_secret_file && settings->monitor.count == 0)
		fault(arg, "nginx.secret_file", "also needs listen.monitor");
	if (settings->nginx_pop3_address &&
	    !settings_nginx_pop3_address(settings, &address))
		fault(arg, "nginx.pop3_address",
		      "needs an IP address and a port, like "
		      "\"192.0.2.1:10110\": NGINX does not resolve names");
	if (settings->nginx_imap_address &&
	    !settings_nginx_address(settings, &address))
		fault(arg, "nginx.imap_address",
		      "needs an IP address and a port, like "
		      "\"192.0.2.1:10143\": NGINX does not resolve names");
}

static void check_master(const struct settings *settings,
			 settings_master_check *is_master,
			 settings_fault *fault, void *arg)
{
	static const char key[] = "master.address";

	if (!settings->master_address)
		return;
	if (!is_master(settings->master_address))
		fault(arg, key,
		      "needs \"host\", \"host:port\" or an MUPDATE URL");
	if (!settings->master_user || !settings->master_password_file)
		fault(arg, key,
		      "also needs master.user and master.password_file");
}

static void check_account_page(const struct settings *settings,
			       settings_fault *fault, void *arg)
{
	const char *url = settings->account_password_url;

	if (url && !slice_has_prefix(slice_str(url), SLICE_LIT("https://")) &&
	    !slice_has_prefix(slice_str(url), SLICE_LIT("http://")))
		fault(arg, "account.password_url",
		      "must start with https:// or http://");
}

void settings_check(const struct settings *settings,
		    settings_master_check *is_master, settings_fault *fault,
		    void *arg)
{
	static const char others[] = "namespace.others";
	static const char shared[] = "namespace.shared";

	check_cluster(settings, fault, arg);
	bootstrap_settings_check(settings, fault, arg);
	check_proxies(settings, fault, arg);
	acme_settings_check(settings, fault, arg);
	autoconfig_settings_check(settings, fault, arg);
	check_master(settings, is_master, fault, arg);
	check_account_page(settings, fault, arg);
	login_settings_check(settings, fault, arg);
	sieve_settings_check(settings, fault, arg);
	event_settings_check(settings, fault, arg);
	bucket_settings_check(&settings->objects.bucket, "objects", fault, arg);
	backup_settings_check(settings, fault, arg);
	jmap_settings_check(settings, fault, arg);
	new_folders_check(settings, fault, arg);
	special_use_check(settings, fault, arg);
	expire_settings_check(settings, fault, arg);
	/* Also if the view does not use them: that may change one day. */
	check_prefix(settings, others, settings->others_prefix, fault, arg);
	check_prefix(settings, shared, settings->shared_prefix, fault, arg);
	/* People take names that differ only in case for one. */
	if (slice_eq_nocase(slice_str(settings->others_prefix),
			    slice_str(settings->shared_prefix))) {
		fault(arg, others, "is the same as namespace.shared");
		fault(arg, shared, "is the same as namespace.others");
	}
}
