/*
 * [authzid_check.h] -> connect -> proxy/backend_login.h -> next turn: hand the
 * stream over
 *
 * Every failure aborts the stream and is reported from `closed`, so the owner
 * is never called from inside its own call.
 */
#include "server/core/outbound/imap_dial.h"

#include <stdio.h>

#include "base/mem.h"
#include "imap/session/loop_id.h"
#include "server/core/outbound/authzid_check.h"
#include "server/core/outbound/backend_stream.h"

#define ID_FIELDS_MAX 6

struct imap_dial {
	struct backend_stream link;
	struct backend_login login;
	struct timers *timers;
	struct timer timer;   /* the deadline; after the login, the next turn */
	imap_dial_done *done; /* NULL: cancelled */
	const struct io_stream_ops *ops;
	void *owner;
	struct buf why; /* starts with the backend's name */
	struct io_loop *loop;
	enum backend_protocol protocol;
	uint32_t timeout_ms;

	/* While it waits for the check: */
	struct authzid_check *check;
	struct directory_backend backend;
	struct arena arena;
};

static void dial_free(struct imap_dial *dial)
{
	backend_login_fini(&dial->login);
	backend_stream_fini(&dial->link);
	buf_fini(&dial->why);
	arena_fini(&dial->arena);
	mem_free(dial);
}

static void finish(struct imap_dial *dial, struct imap_dial_result *result)
{
	timer_stop(dial->timers, &dial->timer);
	result->why = result->err ? buf_cstr(&dial->why) : "";
	if (dial->done)
		dial->done(dial->owner, result);
	dial_free(dial);
}

static size_t drop_input(struct io_stream *stream unused_arg, struct slice in)
{
	return in.len;
}

static void ignore_closed(struct io_stream *stream unused_arg,
			  enum err err unused_arg)
{
}

/* Nobody waits for the answer. */
static void log_out(struct imap_dial *dial)
{
	static const struct io_stream_ops ops = { .input = drop_input,
						  .closed = ignore_closed };
	static const char *const commands[] = {
		[BACKEND_IMAP] = "Z LOGOUT\r\n",
		[BACKEND_POP3] = "QUIT\r\n",
		[BACKEND_SIEVE] = "LOGOUT\r\n",
	};

	io_stream_set_owner(dial->link.stream, &ops, NULL);
	io_stream_write(dial->link.stream, slice_str(commands[dial->protocol]));
	io_stream_close(dial->link.stream);
}

static void timer_fired(struct timer *timer)
{
	struct imap_dial *dial = container_of(timer, struct imap_dial, timer);
	struct imap_dial_result result = {
		.code = buf_slice(&dial->login.code),
		.text = buf_slice(&dial->login.text),
		.capabilities = buf_slice(&dial->login.capabilities),
		.view = &dial->login.view,
	};

	if (dial->login.state != BACKEND_LOGIN_DONE) {
		io_stream_abort(dial->link.stream, ERR_TIMEOUT);
		return;
	}
	io_stream_resume(dial->link.stream);
	if (dial->ops) {
		result.stream = dial->link.stream;
		io_stream_set_owner(result.stream, dial->ops, dial->owner);
	} else {
		log_out(dial);
	}
	finish(dial, &result);
}

static void advance(struct imap_dial *dial)
{
	backend_stream_send(&dial->link, &dial->login.out);
	switch (dial->login.state) {
	case BACKEND_LOGIN_BUSY:
		break;
	case BACKEND_LOGIN_TLS:
		backend_stream_starttls(&dial->link);
		break;
	case BACKEND_LOGIN_DONE:
		io_stream_pause(dial->link.stream);
		timer_set(dial->timers, &dial->timer, 0);
		break;
	case BACKEND_LOGIN_FAILED:
		io_stream_abort(dial->link.stream, ERR_CANCELLED);
		break;
	}
}

static void stream_up(struct io_stream *stream)
{
	struct imap_dial *dial = io_stream_owner(stream);

	if (dial->login.state != BACKEND_LOGIN_TLS)
		return;
	backend_login_tls_up(&dial->login);
	advance(dial);
}

static size_t stream_input(struct io_stream *stream, struct slice in)
{
	struct imap_dial *dial = io_stream_owner(stream);
	size_t taken = backend_login_feed(&dial->login, in);

	dial->link.heard = true;
	advance(dial);
	return taken;
}

static void stream_closed(struct io_stream *stream, enum err err)
{
	struct imap_dial *dial = io_stream_owner(stream);
	struct backend_login *login = &dial->login;
	struct imap_dial_result result = { .err = ERR_UNAVAILABLE };

	if (err != ERR_TIMEOUT)
		result.account = backend_login_account(login);
	if (login->state == BACKEND_LOGIN_FAILED) {
		result.err = login->err;
		result.at_login = backend_login_was_refused(login);
		result.code = buf_slice(&login->code);
		result.text = buf_slice(&login->text);
		buf_add_str(&dial->why, login->why);
		if (result.text.len > 0)
			buf_printf(&dial->why, ": %s", buf_cstr(&login->text));
		result.text = buf_slice(&login->text); /* it may have moved */
	} else {
		backend_stream_explain(&dial->link, err, &dial->why);
	}
	finish(dial, &result);
}

static const struct io_stream_ops stream_ops = {
	.up = stream_up,
	.input = stream_input,
	.closed = stream_closed,
};

/* ---- the start ---- */

struct id_fields {
	struct backend_login_field list[ID_FIELDS_MAX];
	size_t count;
	char host[IO_ADDR_TEXT_MAX];
	char port[sizeof("65535")];
	char ttl[sizeof("4294967295")];
};

static void add_field(struct id_fields *id, const char *name, const char *value)
{
	if (value && *value)
		id->list[id->count++] =
			(struct backend_login_field){ name, value };
}

static void make_id(const struct imap_dial_options *options,
		    struct id_fields *id)
{
	const struct io_addr *client = options->client;

	if (client &&
	    (client->kind == IO_ADDR_IPV4 || client->kind == IO_ADDR_IPV6)) {
		io_addr_host(client, id->host);
		if (client->port != 0)
			(void)snprintf(id->port, sizeof(id->port), "%u",
				       client->port);
	} else if (client && client->kind == IO_ADDR_NONE) {
		/* Without an address, the backend would count this node's. */
		(void)snprintf(id->host, sizeof(id->host), "0.0.0.0");
	}
	if (options->ttl > 0)
		(void)snprintf(id->ttl, sizeof(id->ttl), "%u", options->ttl);
	add_field(id, "x-originating-ip", id->host);
	add_field(id, "x-originating-port", id->port);
	add_field(id, "x-session-id", options->session_id);
	add_field(id, "x-proxy-ttl", id->ttl);
	add_field(id, IMAP_LOOP_ID_FIELD, options->cluster);
}

static void login_init(struct backend_login *login,
		       const struct imap_dial_options *options)
{
	const struct directory_backend *backend = options->backend;
	bool proxied = options->login == IMAP_DIAL_PROXY_USER;
	struct buf password = { 0 };
	bool opens = !proxied ||
		     sealer_open(options->sealer, backend->password, &password);
	struct id_fields id = { 0 };
	struct backend_login_config config = {
		.authzid = proxied ? options->user : options->authzid,
		.user = proxied ? backend->user : options->user,
		.password = proxied ? buf_slice(&password) : options->password,
		.starttls = backend_tls(backend, options->protocol) ==
			    DIRECTORY_BACKEND_TLS_STARTTLS,
		.skips_login = options->login == IMAP_DIAL_NO_LOGIN,
		.reads_view = options->reads_view,
		.id = id.list,
	};

	if (options->protocol != BACKEND_IMAP)
		config.dialect = options->protocol == BACKEND_POP3
					 ? BACKEND_LOGIN_POP3
					 : BACKEND_LOGIN_SIEVE;
	make_id(options, &id);
	config.id_count = id.count;
	backend_login_init(login, &config);
	secret_fini(&password);
	if (!opens || (proxied && backend->user.len == 0)) {
		login->state = BACKEND_LOGIN_FAILED;
		login->err = ERR_UNAVAILABLE;
		login->why = opens ? "it has no proxy user; give one with "
				     "`murderctl backend set --user`"
				   : BACKEND_PASSWORD_SEALED;
	}
}

static void open_stream(struct imap_dial *dial,
			const struct directory_backend *backend)
{
	timer_set(dial->timers, &dial->timer, dial->timeout_ms);
	backend_stream_open(&dial->link, dial->loop, backend, dial->protocol,
			    &stream_ops, dial);
	advance(dial);
}

static void checked(void *owner, const struct imap_dial_result *result)
{
	struct imap_dial *dial = owner;

	dial->check = NULL;
	if (!result->err) {
		open_stream(dial, &dial->backend);
		return;
	}
	dial->done(dial->owner, result);
	dial_free(dial);
}

static void check_first(struct imap_dial *dial,
			struct imap_dial_options options)
{
	dial->backend = *options.backend;
	directory_backend_keep(&dial->backend, &dial->arena);
	options.done = checked;
	options.owner = dial;
	dial->check = authzid_check_start(dial->loop, &options);
}

struct imap_dial *imap_dial_start(struct io_loop *loop,
				  const struct imap_dial_options *options)
{
	struct imap_dial *dial = mem_zalloc(1, sizeof(*dial));

	dial->timers = io_loop_timers(loop);
	dial->done = options->done;
	dial->ops = options->ops;
	dial->owner = options->owner;
	buf_printf(&dial->why,
		   "backend %.*s: ", SLICE_FMT(options->backend->name));
	login_init(&dial->login, options);
	timer_init(&dial->timer, timer_fired);
	dial->loop = loop;
	dial->protocol = options->protocol;
	dial->timeout_ms = options->timeout_ms ? options->timeout_ms
					       : IMAP_DIAL_TIMEOUT_MS;
	if (authzid_needs_check(loop, options))
		check_first(dial, *options);
	else
		open_stream(dial, options->backend);
	return dial;
}

void imap_dial_cancel(struct imap_dial **dialp)
{
	struct imap_dial *dial = *dialp;

	*dialp = NULL;
	if (!dial)
		return;
	if (dial->check) {
		authzid_check_cancel(&dial->check);
		dial_free(dial);
		return;
	}
	dial->done = NULL;
	timer_stop(dial->timers, &dial->timer);
	io_stream_abort(dial->link.stream, ERR_CANCELLED);
}

const char *imap_dial_reason(const struct imap_dial_result *result)
{
	const char *colon = strstr(result->why, ": ");

	return colon ? colon + 2 : result->why;
}

/* CONTACTADMIN is the answer for a disabled account (RFC 5530). */
bool imap_dial_was_refused(const struct imap_dial_result *result)
{
	return result->err == ERR_AUTH || result->err == ERR_DENIED ||
	       (result->at_login &&
		slice_eq_nocase(result->code, SLICE_LIT("CONTACTADMIN")));
}
