/*
 * Finds out where a request comes from, and asks for a login (access.h).
 *
 * A connection from the loopback is not enough to be local. It may be from a
 * reverse proxy, or from a browser that runs a foreign page whose name now
 * resolves to 127.0.0.1 (DNS rebinding). The first adds fields of its own, and
 * the second has the foreign name in the Host field.
 */
#include "server/web/monitor/access.h"

#include "base/mem.h"
#include "http/sender.h"
#include "io/net/network.h"
#include "node/core/node.h"
#include "server/protocols/http/http_origin.h"
#include "server/web/monitor/monitor_login.h"

#define CHALLENGE "Basic realm=\"Murder\", charset=\"UTF-8\""

struct origin {
	struct io_addr client;
	struct io_proxied proxied; /* `tls` also for the listener's own TLS */
	bool is_known; /* the network of `client` gives privileges */
	bool is_local;
};

static const struct settings *settings_of(const struct monitor_link *link)
{
	return link->monitor->node->settings;
}

static bool names_loopback(const struct http_request *request)
{
	struct slice host = http_sender_host(request);
	struct io_addr addr;

	return slice_eq_nocase(host, SLICE_LIT("localhost")) ||
	       (io_addr_parse(host, &addr) && io_addr_is_local(&addr));
}

/* Only from this machine: on a network, the password would be in clear. */
static bool is_near_proxy(const struct monitor_link *link)
{
	const struct settings_networks *trusted =
		&settings_of(link)->proxy.trusted;
	const struct io_addr *peer = io_stream_peer(link->stream);

	if (link->options & SETTINGS_PROXY_PROTOCOL)
		return false;
	return io_addr_is_local(peer) &&
	       io_networks_contain(trusted->at, trusted->count, peer);
}

static struct origin origin_of(const struct monitor_link *link,
			       const struct http_request *request)
{
	struct http_origin found =
		http_origin_of(settings_of(link), io_stream_peer(link->stream),
			       &link->proxied, request);
	struct origin origin = {
		.client = found.client,
		.proxied = { found.via, link->proxied.tls },
		.is_known = !found.is_forwarded && !found.is_proxy,
	};

	origin.proxied.tls |= (link->options & SETTINGS_TLS) != 0;
	origin.is_local =
		origin.is_known && !(link->options & SETTINGS_PROXY_PROTOCOL) &&
		io_addr_is_local(&origin.client) && names_loopback(request);
	if (found.is_forwarded && is_near_proxy(link)) {
		origin.proxied.tls =
			slice_eq_nocase(found.scheme, SLICE_LIT("https"));
		origin.is_known = true;
	}
	return origin;
}

static bool takes_secrets(const struct settings *settings,
			  const struct origin *origin)
{
	return origin->proxied.tls || origin->is_local ||
	       settings->plain_without_tls ||
	       (origin->is_known &&
		settings_allow_plain(settings, &origin->client));
}

bool access_takes_secrets(const struct monitor_link *link,
			  const struct http_request *request,
			  struct io_addr *client_r)
{
	struct origin origin = origin_of(link, request);

	*client_r = origin.client;
	return takes_secrets(settings_of(link), &origin);
}

struct io_proxied access_proxied(const struct monitor_link *link,
				 const struct http_request *request)
{
	return origin_of(link, request).proxied;
}

static bool needs_login(const struct settings *settings,
			const struct origin *origin,
			enum access_resource resource)
{
	const struct settings_networks *scrapers = &settings->metrics_networks;

	if (origin->is_local && !settings->monitor_always_login)
		return false;
	return resource != ACCESS_METRICS || !origin->is_known ||
	       !io_networks_contain(scrapers->at, scrapers->count,
				    &origin->client);
}

static void challenge(struct monitor_link *link)
{
	const struct http_field field = { SLICE_LIT("WWW-Authenticate"),
					  SLICE_LIT(CHALLENGE) };
	const struct http_response response = {
		.status = 401,
		.fields = &field,
		.field_count = 1,
		.body = SLICE_LIT("Log in as an administrator. To make a user "
				  "one: murderctl user set NAME --admin\n"),
	};

	monitor_link_respond(link, &response);
}

/* Without a challenge, so that no browser asks for the password. */
static void refuse_cleartext(struct monitor_link *link,
			     enum access_resource resource)
{
	monitor_link_respond_text(
		link, 403,
		resource == ACCESS_METRICS
			? "Add the scraper's address to "
			  "monitor.metrics_networks, or log in over HTTPS.\n"
			: "This page needs a login, and the connection is not "
			  "encrypted. Open it as http://localhost through an "
			  "SSH tunnel, or add an address with the option tls "
			  "to listen.monitor.\n");
}

static void respond_unavailable(struct monitor_link *link)
{
	monitor_link_respond_text(
		link, 503,
		"Logins cannot be checked now. Try again "
		"later, or ask another node. A node without a "
		"majority admits no administrator: run "
		"`murderctl status` on it, or open this page "
		"there as http://localhost.\n");
}

static bool is_refusal(enum err err)
{
	return err == ERR_AUTH || err == ERR_DISABLED || err == ERR_DENIED;
}

static void checked(struct monitor_link *link,
		    const struct monitor_login *attempt unused_arg,
		    enum err err)
{
	if (!err)
		link->granted(link);
	else if (is_refusal(err))
		challenge(link);
	else if (err == ERR_LOCKED)
		monitor_link_respond_text(
			link, 429,
			"Too many failed logins. Try again later.\n");
	else
		respond_unavailable(link);
}

/* A challenge would open the browser's dialog again with every poll. */
static void data_checked(struct monitor_link *link,
			 const struct monitor_login *attempt, enum err err)
{
	if (is_refusal(err))
		monitor_link_respond_text(link, 403,
					  "The login was refused.\n");
	else
		checked(link, attempt, err);
}

static void log_in(struct monitor_link *link,
		   const struct http_request *request,
		   const struct origin *origin, monitor_login_done *done)
{
	struct monitor_login *attempt = mem_zalloc(1, sizeof(*attempt));

	attempt->protocol = "http";
	attempt->needs_admin = true;
	attempt->client = origin->client;
	attempt->proxied = origin->proxied;
	if (!http_sender_basic(request, &attempt->typed_user,
			       &attempt->password)) {
		monitor_login_free(attempt);
		challenge(link);
	} else if (!monitor_login_start(link, attempt, done)) {
		respond_unavailable(link);
	}
}

void access_check(struct monitor_link *link, const struct http_request *request,
		  enum access_resource resource, monitor_link_step *granted)
{
	const struct settings *settings = settings_of(link);
	struct origin origin = origin_of(link, request);

	link->granted = granted;
	if (!needs_login(settings, &origin, resource))
		granted(link);
	else if (takes_secrets(settings, &origin))
		log_in(link, request, &origin,
		       resource == ACCESS_PAGE_DATA ? data_checked : checked);
	else
		refuse_cleartext(link, resource);
}
