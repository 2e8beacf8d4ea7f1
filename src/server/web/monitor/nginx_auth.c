/*
 * The steps of a request from NGINX, in this order below:
 *
 *   READ    main loop: the shared secret, and the fields of the login
 *   CHECK   a session loop: the password is judged (monitor_login.h)
 *   ANSWER  main loop: a frontend, or a refusal
 *
 * NGINX sends Auth-Status to its client after "NO", and ignores the HTTP
 * status. That is 503 where another node may do better, so that an upstream
 * block tries the next one, and 200 for a verdict, which must not be retried.
 */
#include "server/web/monitor/nginx_auth.h"

#include "base/log_event.h"
#include "base/mem.h"
#include "base/text/percent.h"
#include "base/text/printable.h"
#include "cluster/directory/directory.h"
#include "io/net/network.h"
#include "node/core/node.h"
#include "server/core/conn/proxies.h"
#include "server/migration/federation/reconciler.h"
#include "server/web/monitor/frontends.h"
#include "server/web/monitor/monitor_login.h"
#include "server/web/monitor/readiness.h"

#define WARNING_MS 1000 /* between two lines in the log */
#define UNAVAILABLE "[UNAVAILABLE] service unavailable, try again later"

static void send_verdict(struct monitor_link *link,
			 const struct monitor_login *attempt, enum err err);

/* Without a wait, NGINX closes the client's connection. */
static void refuse(struct monitor_link *link, unsigned status, const char *text,
		   uint64_t wait_s)
{
	struct http_field fields[] = {
		{ SLICE_LIT("Auth-Status"), slice_str(text) },
		{ SLICE_LIT("Auth-Wait"), SLICE_NONE },
	};
	struct buf wait = { 0 };

	buf_add_u64(&wait, wait_s);
	fields[1].value = buf_slice(&wait);
	monitor_link_respond(link, &(struct http_response){
					   .status = status,
					   .fields = fields,
					   .field_count = wait_s ? 2 : 1,
				   });
	buf_fini(&wait);
}

/* The texts have IMAP's response codes; POP3 has two of its own (RFC 3206). */
static void refuse_login(struct monitor_link *link, bool pop3, unsigned status,
			 const char *text, uint64_t wait_s)
{
	struct buf line = { 0 };

	if (pop3)
		buf_printf(&line, "[%s%s",
			   strstr(text, "[UNAVAILABLE]") ? "SYS/TEMP" : "AUTH",
			   strchr(text, ']'));
	refuse(link, status, pop3 ? buf_cstr(&line) : text, wait_s);
	buf_fini(&line);
}

/* A fault of the setup: the administrator gets the cause, the user does not. */
static void refuse_setup(struct monitor_link *link, unsigned status,
			 const char *reason, const char *detail)
{
	struct monitor *monitor = link->monitor;
	uint64_t now_ms = clock_mono_ms(io_loop_clock(monitor->node->main));
	char peer[IO_ADDR_TEXT_MAX];
	struct log_event event;

	refuse(link, status, UNAVAILABLE, 0);
	if (now_ms < monitor->quiet_until_ms)
		return;
	monitor->quiet_until_ms = now_ms + WARNING_MS;
	io_addr_host(io_stream_peer(link->stream), peer);
	log_event_begin(&event, "nginx_refused");
	log_event_str(&event, "ip", peer);
	log_event_str(&event, "reason", reason);
	log_event_str(&event, "detail", detail);
	log_event_write(&event, LOG_LEVEL_WARN);
}

/* ---- READ ---- */

enum err nginx_secret_read(const char *path, struct buf *why,
			   struct sha256 *hash_r)
{
	struct buf line = { 0 };
	enum err err = reconciler_password(path, &line);
	struct slice secret = slice_trim(buf_slice(&line));

	if (err && err != ERR_INVALID) {
		buf_printf(why, "cannot read the secret %s: %s", path,
			   err_text(err));
	} else if (secret.len < NGINX_SECRET_MIN ||
		   printable_span(secret) < secret.len) {
		buf_printf(why,
			   "%s: the first line must be a secret of at least %d "
			   "printable characters; make one with `openssl rand "
			   "-hex 32`",
			   path, NGINX_SECRET_MIN);
		err = ERR_INVALID;
	} else {
		sha256(secret, hash_r);
	}
	secret_fini(&line);
	return err;
}

static struct slice field(const struct http_request *request, const char *name)
{
	struct slice value;

	(void)http_request_field(request, name, &value);
	return value;
}

static bool field_is(const struct http_request *request, const char *name,
		     const char *value)
{
	return slice_eq_nocase(field(request, name), slice_str(value));
}

/* NULL: the request has the secret. Else why not. */
static const char *secret_fault(const struct monitor *monitor,
				const struct http_request *request)
{
	struct sha256 hash;

	if (!monitor->node->settings->nginx_secret_file)
		return "nginx.secret_file is not set";
	sha256(field(request, "X-Auth-Key"), &hash);
	if (!secret_eq(sha256_slice(&hash),
		       sha256_slice(&monitor->secret_hash)))
		return "X-Auth-Key is missing or differs from "
		       "nginx.secret_file";
	return NULL;
}

/* NULL: `attempt` is filled. Else what is wrong with the request. */
static const char *read_attempt(const struct http_request *request,
				struct monitor_login *attempt)
{
	attempt->pop3 = field_is(request, "Auth-Protocol", "pop3");
	if (!attempt->pop3 && !field_is(request, "Auth-Protocol", "imap"))
		return "Auth-Protocol is not imap or pop3";
	if (!field_is(request, "Auth-Method", "plain"))
		return "Auth-Method is not plain; set imap_auth to plain and "
		       "login only, and pop3_auth to plain";
	if (!io_addr_parse(field(request, "Client-IP"), &attempt->client))
		return "Client-IP is not an IP address";
	if (!percent_decode(field(request, "Auth-User"),
			    &attempt->typed_user) ||
	    !percent_decode(field(request, "Auth-Pass"), &attempt->password))
		return "Auth-User or Auth-Pass has a % without two hex digits";
	attempt->proxied.tls = field_is(request, "Auth-SSL", "on");
	if (!slice_to_u64(field(request, "Auth-Login-Attempt"), UINT32_MAX,
			  &attempt->number))
		attempt->number = 1;
	return NULL;
}

/* Behind a load balancer, Client-IP is the balancer's address. */
static void follow_balancer(const struct settings *settings,
			    const struct http_request *request,
			    struct io_addr *client)
{
	struct slice named;

	if (proxies_trust(settings, client) &&
	    http_request_field(request, "Proxy-Protocol-Addr", &named))
		*client = proxies_parse_client(named);
}

void nginx_auth(void *owner, const struct http_request *request)
{
	struct monitor_link *link = owner;
	const struct node *node = link->monitor->node;
	const char *fault = secret_fault(link->monitor, request);
	struct monitor_login *attempt;

	if (fault) {
		refuse_setup(link, 403, "secret", fault);
		return;
	}
	attempt = mem_zalloc(1, sizeof(*attempt));
	attempt->protocol = "nginx";
	attempt->proxied.via = *io_stream_peer(link->stream);
	fault = read_attempt(request, attempt);
	follow_balancer(node->settings, request, &attempt->client);
	if (fault) {
		refuse_setup(link, 400, "request", fault);
	} else if (!attempt->proxied.tls &&
		   !settings_allow_plain(node->settings, &attempt->client)) {
		refuse_login(link, attempt->pop3, 200,
			     "[PRIVACYREQUIRED] use STARTTLS first", 0);
	} else {
		if (!monitor_login_start(link, attempt, send_verdict))
			refuse(link, 503, UNAVAILABLE, 0);
		return;
	}
	monitor_login_free(attempt);
}

/* ---- ANSWER ---- */

/* NGINX logs in with the name and password that it has, so neither is sent. */
static void name_frontend(struct monitor_link *link, bool pop3)
{
	struct http_field fields[] = {
		{ SLICE_LIT("Auth-Status"), SLICE_LIT("OK") },
		{ SLICE_LIT("Auth-Server"), SLICE_NONE },
		{ SLICE_LIT("Auth-Port"), SLICE_NONE },
	};
	char host[IO_ADDR_TEXT_MAX];
	struct buf port = { 0 };
	struct io_addr address;

	if (!frontends_choose(link->monitor->node->server->frontends,
			      pop3 ? FRONTEND_POP3 : FRONTEND_IMAP, &address)) {
		refuse_setup(link, 503, "no_frontend",
			     "no ready frontend has an address for NGINX; see "
			     "/health/ready, nginx.imap_address and "
			     "nginx.pop3_address");
		return;
	}
	io_addr_host(&address, host);
	buf_add_u64(&port, address.port);
	fields[1].value = slice_str(host);
	fields[2].value = buf_slice(&port);
	monitor_link_respond(link, &(struct http_response){
					   .status = 200,
					   .fields = fields,
					   .field_count = ARRAY_LEN(fields),
				   });
	buf_fini(&port);
}

/* login.delay in whole seconds; 0 after login.failures_per_connection. */
static uint64_t wait_s(const struct monitor_login *attempt)
{
	const struct settings *settings = attempt->monitor->node->settings;
	unsigned limit = settings->login_failures_per_connection;

	if (limit > 0 && attempt->number >= limit)
		return 0;
	return settings->login_delay_ms > 1000
		       ? (settings->login_delay_ms + 999) / 1000
		       : 1;
}

/*
 * NGINX avoids a node that answers 503. One user's failure, such as a foreign
 * backend that is down, must not take the nodes out for all users.
 */
static bool is_unready(const struct monitor_link *link)
{
	return readiness_check(link->monitor->node, DIRECTORY_ROLES_ALL);
}

static void send_verdict(struct monitor_link *link,
			 const struct monitor_login *attempt, enum err err)
{
	if (!err)
		name_frontend(link, attempt->pop3);
	else if (err == ERR_AUTH)
		refuse_login(link, attempt->pop3, 200,
			     "[AUTHENTICATIONFAILED] wrong user or password",
			     wait_s(attempt));
	else if (err == ERR_DISABLED)
		refuse_login(link, attempt->pop3, 200,
			     "[CONTACTADMIN] account is disabled",
			     wait_s(attempt));
	else if (err == ERR_DENIED)
		refuse_login(link, attempt->pop3, 200,
			     "[AUTHORIZATIONFAILED] permission denied",
			     wait_s(attempt));
	else if (err == ERR_LOCKED)
		refuse_login(
			link, attempt->pop3, 200,
			"[UNAVAILABLE] too many failed logins, try again later",
			0);
	else
		refuse_login(link, attempt->pop3, is_unready(link) ? 503 : 200,
			     UNAVAILABLE, 0);
}
