/*
 * Defaults of the settings, and what some say against others.
 *
 * Each default stands here once, with its reason where a number needs one; the
 * example configuration shows the same values as comments.
 */
#include "node/settings/settings.h"

#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/fault.h"
#include "base/log.h"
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
#include "node/settings/jmap_settings.h"
#include "node/settings/expire_settings.h"
#include "node/settings/new_folders.h"
#include "node/settings/special_use.h"
#include "node/mesh/peers.h"

#define MINUTE_MS (60u * 1000u)
#define MIB (1024ull * 1024ull)
#define GIB (1024ull * MIB)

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

static void set_guard_defaults(struct settings *settings)
{
	settings->confine = true;
	settings->login_confirm = SETTINGS_CONFIRM_UNTIL_REMOVED;
	settings->ldap.group_stale_max_ms =
		TUNED(group_stale_ms, 60 * MINUTE_MS);
	settings->sieve.restrict_from = true;
	settings->keep_removed_ms = 7 * 24 * 60 * MINUTE_MS;
	for (size_t i = 0; i < SETTINGS_RETIRED; i++)
		settings->retired[i] = true;
}

/* config_defaults.c turns these off in a cluster that is older than they. */
static void set_open_defaults(struct settings *settings)
{
	settings->admin_page = true;
	settings->users_addressbook = true;
	settings->scheduling.enabled = true;
	settings->sources.follow = true;
}

static void set_bucket_defaults(struct settings *settings)
{
	settings->objects.after_ms = 30ULL * 24 * 3600 * 1000;
	settings->objects.cache = 1ULL << 30;
	settings->backup.every_ms = 60ULL * 1000;
	settings->backup.keep_ms = 30ULL * 24 * 3600 * 1000;
}

static void init_parts(struct settings *settings)
{
	login_settings_init(settings);
	sieve_settings_init(settings);
	event_settings_init(settings);
	jmap_settings_init(settings);
	set_bucket_defaults(settings);
	set_guard_defaults(settings);
	set_open_defaults(settings);
}

void settings_init(struct settings *settings)
{
	*settings = (struct settings){
		.message_max = 64 * MIB,
		/* at least 3 s, for one TCP retransmission */
		.proxy.timeout_ms = 5000,
		.login_timeout_ms = MINUTE_MS,
		/* RFC 9051 section 5.4: at least 30 minutes */
		.idle_timeout_ms = 30 * MINUTE_MS,
		/* some NAT devices forget a connection after four minutes */
		.idle_notify_ms = 2 * MINUTE_MS,
		.check_identity = true,
		.bootstrap.create = true,
		.login_delay_ms = 2000,
		.calendar_links = true,
		.account_password_min = 10,
		.scheduling = { .max_attendees = 250, .per_day = 5000 },
		.account_session_ms = 30 * 60 * 1000,
		.login_remember_ms = 10 * MINUTE_MS,
		.login_stale_max_ms = 15 * MINUTE_MS,
		/* some clients try one password with three mechanisms */
		.login_failures_per_connection = 4,
		.login_failures_per_user = 10,
		.login_failures_per_address = 30,
		.altnamespace = true,
		.shared_by_domain = true,
		.separator = '/',
		.detail_separator = '+',
		/* MTAs retry for five days (RFC 5321 section 4.5.4.1) */
		.duplicate_window_ms = 7 * 24 * 60 * MINUTE_MS,
		.probe_interval_ms = MINUTE_MS / 4,
		.master_interval_ms = 60 * MINUTE_MS,
		.master_imap_port = SETTINGS_IMAP_PORT,
		.limits = {
			.connections = 100000,
			/* a webmail host has one for each active user */
			.connections_per_address = 20000,
			/* a mailbox that a whole company has open */
			.connections_per_user = 2000,
			/* each takes one of a group's 1024 proposal slots */
			.uploads = 768,
			.uploads_per_user = 256,
			.upload_timeout_ms = MINUTE_MS,
		},
		.threads_poll = true,
		/* address space only: nothing is allocated */
		.map_size = 64 * GIB,
		.wal_segment = 16 * MIB,
		.wal_keep = 4 * GIB,
		.inline_max = 16 * 1024,
		.fill_limit = 90,
		.space_min = 256 * MIB,
		.scrub_ms = 7 * 24 * 60 * MINUTE_MS,
		/* half of a link of 1 Gbit/s */
		.import_rate = 64 * MIB,
		.mail_groups = 4,
		.election_timeout_ms = 300,
		.expire.interval_ms = 60 * MINUTE_MS,
		.keep_deleted_ms = 7 * 24 * 60 * MINUTE_MS,
		.log_level = LOG_LEVEL_INFO,
		.log_mail_changes = true,
	};
	init_parts(settings);
	settings->hostname = own_hostname();
	settings->others_prefix = text_dup("Other Users");
	settings->shared_prefix = text_dup("Shared Folders");
}

static void listen_fini(struct settings_listen *listen)
{
	for (unsigned i = 0; i < listen->count; i++)
		mem_free(listen->addresses[i]);
	listen->count = 0;
}

static void listeners_fini(struct settings *settings)
{
	listen_fini(&settings->imap);
	listen_fini(&settings->imaps);
	listen_fini(&settings->pop3);
	listen_fini(&settings->pop3s);
	listen_fini(&settings->managesieve);
	listen_fini(&settings->dav);
	listen_fini(&settings->davs);
	listen_fini(&settings->jmap);
	listen_fini(&settings->jmaps);
	listen_fini(&settings->acme);
	listen_fini(&settings->lmtp);
	listen_fini(&settings->mupdate);
	listen_fini(&settings->cluster);
	listen_fini(&settings->monitor);
	listen_fini(&settings->api);
	listen_fini(&settings->apis);
	listen_fini(&settings->auth);
	listen_fini(&settings->socketmap);
	listen_fini(&settings->policy);
}

void settings_fini(struct settings *settings)
{
	listeners_fini(settings);
	mem_free(settings->mta_networks.at);
	mem_free(settings->plain_networks.at);
	mem_free(settings->proxy.trusted.at);
	mem_free(settings->proxy.id_networks.at);
	mem_free(settings->metrics_networks.at);
	mem_free(settings->nginx_secret_file);
	mem_free(settings->nginx_imap_address);
	mem_free(settings->nginx_pop3_address);
	for (unsigned i = 0; i < settings->tls_more.count; i++) {
		mem_free(settings->tls_more.at[i].certificate);
		mem_free(settings->tls_more.at[i].key);
	}
	mem_free(settings->tls_more.at);
	mem_free(settings->limits.trusted.at);
	for (unsigned i = 0; i < settings->lmtp_domains.count; i++)
		mem_free(settings->lmtp_domains.at[i]);
	mem_free(settings->lmtp_domains.at);
	login_settings_fini(settings);
	sieve_settings_fini(settings);
	acme_settings_fini(settings);
	autoconfig_settings_fini(settings);
	bootstrap_settings_fini(settings);
	event_settings_fini(settings);
	bucket_settings_fini(&settings->objects.bucket);
	bucket_settings_fini(&settings->backup.bucket);
	jmap_settings_fini(settings);
	mem_free(settings->default_domain);
	for (unsigned i = 0; i < SETTINGS_FOLDERS; i++) {
		mem_free(settings->default_folders[i]);
		for (unsigned k = 0; k < settings->special_use[i].count; k++)
			mem_free(settings->special_use[i].at[k]);
	}
	for (unsigned i = 0; i < settings->expire.folders.count; i++)
		mem_free(settings->expire.folders.at[i]);
	for (unsigned i = 0; i < settings->may_differ.count; i++)
		mem_free(settings->may_differ.at[i]);
	mem_free(settings->data);
	mem_free(settings->bodies);
	mem_free(settings->admin_socket);
	mem_free(settings->user);
	mem_free(settings->hostname);
	mem_free(settings->cluster_address);
	mem_free(settings->tls_certificate);
	mem_free(settings->tls_key);
	mem_free(settings->tls_client_ca);
	mem_free(settings->master_address);
	mem_free(settings->master_user);
	mem_free(settings->master_password_file);
	mem_free(settings->others_prefix);
	mem_free(settings->account_password_url);
	mem_free(settings->account_pam_service);
	mem_free(settings->shared_prefix);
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

static bool nginx_address(const char *setting,
			  const struct settings_listen *listen,
			  struct io_addr *address_r)
{
	static const uint8_t any[sizeof(address_r->ip)] = { 0 };

	if (setting)
		return io_addr_parse_with_port(slice_str(setting), address_r);
	for (unsigned i = 0; i < listen->count; i++)
		if ((listen->options[i] & SETTINGS_TLS_OFFLOADED) &&
		    io_addr_parse_with_port(slice_str(listen->addresses[i]),
					    address_r) &&
		    memcmp(address_r->ip, any, sizeof(any)) != 0)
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

	for (unsigned i = 0; i < settings->cluster.count; i++)
		if (io_place_parse(slice_str(settings->cluster.addresses[i]),
				   &place) ||
		    place.local)
			fault(arg, "listen.cluster",
			      "needs \"host:port\": nodes connect over TCP");
	if (address &&
	    (io_place_parse(slice_str(address), &place) || place.local ||
	     place.host[0] == '\0' || place.port == 0 ||
	     strlen(address) > DIRECTORY_ADDRESS_MAX))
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

	check_proxied(settings, "listen.imap", &settings->imap, fault, arg);
	check_proxied(settings, "listen.imaps", &settings->imaps, fault, arg);
	check_proxied(settings, "listen.pop3", &settings->pop3, fault, arg);
	check_proxied(settings, "listen.pop3s", &settings->pop3s, fault, arg);
	check_proxied(settings, "listen.sieve", &settings->managesieve, fault,
		      arg);
	check_proxied(settings, "listen.dav", &settings->dav, fault, arg);
	check_proxied(settings, "listen.davs", &settings->davs, fault, arg);
	check_proxied(settings, "listen.jmap", &settings->jmap, fault, arg);
	check_proxied(settings, "listen.jmaps", &settings->jmaps, fault, arg);
	check_proxied(settings, "listen.acme", &settings->acme, fault, arg);
	check_proxied(settings, "listen.api", &settings->api, fault, arg);
	check_proxied(settings, "listen.apis", &settings->apis, fault, arg);
	check_proxied(settings, "listen.lmtp", &settings->lmtp, fault, arg);
	check_proxied(settings, "listen.mupdate", &settings->mupdate, fault,
		      arg);
	check_proxied(settings, "listen.monitor", &settings->monitor, fault,
		      arg);
	check_proxied(settings, "listen.auth", &settings->auth, fault, arg);
	check_proxied(settings, "listen.socketmap", &settings->socketmap, fault,
		      arg);
	check_proxied(settings, "listen.policy", &settings->policy, fault, arg);
	check_proxied(settings, "listen.cluster", &settings->cluster, fault,
		      arg);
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

/* Also if the view does not use them: the setting may be turned one day. */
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
	check_prefix(settings, others, settings->others_prefix, fault, arg);
	check_prefix(settings, shared, settings->shared_prefix, fault, arg);
	/* People take names that differ only in case for one. */
	if (slice_eq_nocase(slice_str(settings->others_prefix),
			    slice_str(settings->shared_prefix))) {
		fault(arg, others, "is the same as namespace.shared");
		fault(arg, shared, "is the same as namespace.others");
	}
}
