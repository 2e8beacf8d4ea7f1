/*
 * The proxy user logs in for the user, and then for a stranger that cannot
 * exist. A server that accepts the first and denies the second reads the name.
 *
 * Some servers accept any name, or refuse without a clear reason. Both logins
 * are then repeated. Each must show the same as before, and the two must
 * differ: a delivery or a passing failure is no proof.
 *
 * Servers punish failed logins, and POP3 locks its maildrop. So the logins take
 * turns, and a node runs one check of a service at a time.
 */
#include "server/core/outbound/authzid_check.h"

#include <stdatomic.h>

#include "base/digest.h"
#include "base/mem.h"
#include "base/panic.h"

#define LOGINS_MAX 4
#define REPLY_MAX 65536 /* bytes that a session may send */
#define POLL_MS 20      /* while another check of the service runs */
#define SERVICES_MAX ((size_t)4 * DIRECTORY_BACKENDS_MAX)

/* One protocol of one backend. */
struct service {
	_Atomic uint64_t key;    /* 0: the entry is free */
	_Atomic uint64_t proven; /* record_hash at the last proof */
	_Atomic uint64_t until_ms;
	atomic_bool checking;
};

struct authzid_check {
	struct io_loop *loop;
	struct arena arena;
	struct directory_backend backend;
	struct imap_dial_options options; /* `done` NULL: cancelled */
	struct service *service;          /* set while it has the turn */
	struct timer timer;
	uint64_t deadline_ms; /* for getting the turn */

	struct imap_dial *dial;
	struct io_stream *stream;
	struct buf line;
	struct buf reply;
	bool answered; /* `reply` is complete */
	bool in_murder;
	uint64_t shown[LOGINS_MAX]; /* a hash of what each login has shown */
	unsigned logins;
};

struct authzid_proofs {
	struct service services[SERVICES_MAX];
};

static void log_in(struct authzid_check *check);

/* ---- proofs ---- */

struct authzid_proofs *authzid_proofs_new(struct node *node unused_arg)
{
	return mem_zalloc(1, sizeof(struct authzid_proofs));
}

void authzid_proofs_free(struct authzid_proofs **proofsp)
{
	mem_free(*proofsp);
	*proofsp = NULL;
}

/* A full table shares entries, which only causes more checks. */
static struct service *service_of(struct authzid_proofs *proofs,
				  const struct directory_backend *backend,
				  enum backend_protocol protocol)
{
	uint64_t key = (xxh3(backend->name) + protocol) | UINT64_C(1) << 63;

	MUST(proofs);
	for (size_t i = 0; i < SERVICES_MAX; i++) {
		struct service *service =
			&proofs->services[(key + i) % SERVICES_MAX];
		uint64_t found = 0;

		if (atomic_compare_exchange_strong(&service->key, &found,
						   key) ||
		    found == key)
			return service;
	}
	return &proofs->services[key % SERVICES_MAX];
}

static uint64_t record_hash(const struct imap_dial_options *options)
{
	return xxh3(backend_address(options->backend, options->protocol)) ^
	       options->backend->epoch;
}

static uint64_t now_ms(struct io_loop *loop)
{
	return clock_mono_ms(io_loop_clock(loop));
}

bool authzid_needs_check(struct io_loop *loop,
			 const struct imap_dial_options *options)
{
	const struct directory_backend *backend = options->backend;
	struct service *service;

	if (options->login != IMAP_DIAL_PROXY_USER || options->user.len == 0 ||
	    backend->user.len == 0 || slice_eq(options->user, backend->user))
		return false;
	service = service_of(options->proofs, backend, options->protocol);
	return atomic_load(&service->proven) != record_hash(options) ||
	       atomic_load(&service->until_ms) <= now_ms(loop);
}

void authzid_forget(struct authzid_proofs *proofs,
		    const struct directory_backend *backend)
{
	atomic_store(&service_of(proofs, backend, BACKEND_IMAP)->until_ms, 0);
	atomic_store(&service_of(proofs, backend, BACKEND_POP3)->until_ms, 0);
	atomic_store(&service_of(proofs, backend, BACKEND_SIEVE)->until_ms, 0);
}

/* ---- the end ---- */

static void end_turn(struct authzid_check *check)
{
	timer_stop(io_loop_timers(check->loop), &check->timer);
	if (check->service)
		atomic_store(&check->service->checking, false);
	check->service = NULL;
}

static void finish(struct authzid_check *check,
		   const struct imap_dial_result *result)
{
	end_turn(check);
	if (check->options.done)
		check->options.done(check->options.owner, result);
	buf_fini(&check->line);
	buf_fini(&check->reply);
	arena_fini(&check->arena);
	mem_free(check);
}

static void fail(struct authzid_check *check, const char *why)
{
	const struct imap_dial_result result = {
		.err = ERR_UNAVAILABLE,
		.why = arena_printf(&check->arena, "backend %.*s: %s",
				    SLICE_FMT(check->backend.name), why),
	};

	finish(check, &result);
}

static void prove(struct authzid_check *check)
{
	atomic_store(&check->service->proven, record_hash(&check->options));
	atomic_store(&check->service->until_ms,
		     now_ms(check->loop) + AUTHZID_PROOF_MS);
	finish(check, &(struct imap_dial_result){ .why = "" });
}

static void judge(struct authzid_check *check, struct slice shows)
{
	uint64_t *shown = check->shown;

	shown[check->logins++] = xxh3(shows);
	if (check->logins > 1 &&
	    shown[check->logins - 1] == shown[check->logins - 2])
		fail(check, "the server shows the proxy user the same mail for "
			    "any name, so it seems to ignore the authorization "
			    "identity; remove the proxy user with `murderctl "
			    "backend set --user ''` and migrate with "
			    "--passwords");
	else if (check->logins < LOGINS_MAX)
		log_in(check);
	else if (shown[0] == shown[2] && shown[1] == shown[3])
		prove(check);
	else
		fail(check, "cannot tell whose mail the proxy user sees, as "
			    "the server's answers change; try again, or "
			    "remove the proxy user and migrate with "
			    "--passwords");
}

/* ---- what a session shows ---- */

static bool starts(struct slice line, const char *word)
{
	return slice_has_prefix_nocase(line, slice_str(word));
}

/* Status texts are left out: they may have timings and session ids. */
static void take_line(struct authzid_check *check, struct slice line)
{
	bool is_data = true;
	bool is_last = true;

	if (check->options.protocol == BACKEND_IMAP) {
		is_data = starts(line, "* STATUS ");
		is_last = starts(line, "W1 ");
	} else if (check->options.protocol == BACKEND_SIEVE) {
		is_last = starts(line, "OK") || starts(line, "NO");
		is_data = !is_last;
	}
	if (is_data)
		buf_add_slice(&check->reply, line);
	if (!is_last)
		return;
	check->answered = true;
	if (check->options.protocol == BACKEND_IMAP)
		io_stream_write(check->stream, SLICE_LIT("W2 "));
	io_stream_write(check->stream, check->options.protocol == BACKEND_POP3
					       ? SLICE_LIT("QUIT\r\n")
					       : SLICE_LIT("LOGOUT\r\n"));
}

static size_t take_input(struct io_stream *stream, struct slice in)
{
	struct authzid_check *check = io_stream_owner(stream);
	struct slice rest = in;

	if (check->answered) {
		io_stream_close(stream);
		return in.len;
	}
	while (!check->answered && rest.len > 0) {
		bool ends = slice_find(rest, '\n') < rest.len;

		buf_add_slice(&check->line, slice_cut(&rest, '\n'));
		if (!ends)
			break;
		take_line(check, buf_slice(&check->line));
		buf_clear(&check->line);
	}
	if (check->reply.len + check->line.len > REPLY_MAX)
		io_stream_abort(stream, ERR_LIMIT);
	return in.len;
}

static void stream_closed(struct io_stream *stream, enum err err unused_arg)
{
	struct authzid_check *check = io_stream_owner(stream);

	check->stream = NULL;
	timer_stop(io_loop_timers(check->loop), &check->timer);
	if (!check->answered || !check->options.done)
		fail(check, "the server does not answer after the login");
	else if (check->in_murder) /* whose frontends depend on the identity */
		prove(check);
	else
		judge(check, buf_slice(&check->reply));
}

static const struct io_stream_ops stream_ops = {
	.input = take_input,
	.closed = stream_closed,
};

/* ---- the logins ---- */

static bool is_for_stranger(const struct authzid_check *check)
{
	return check->logins % 2 == 1;
}

/* A bare -ERR may also mean that the proxy user's maildrop is locked. */
static bool is_denial(const struct authzid_check *check,
		      const struct imap_dial_result *result)
{
	return (result->err == ERR_AUTH || result->err == ERR_DENIED) &&
	       (check->options.protocol != BACKEND_POP3 ||
		starts(result->text, "[AUTH]"));
}

static void dialled(void *owner, const struct imap_dial_result *result)
{
	static const char *const commands[] = {
		[BACKEND_IMAP] =
			"W1 STATUS INBOX (MESSAGES UIDNEXT UIDVALIDITY)\r\n",
		[BACKEND_POP3] = "STAT\r\n",
		[BACKEND_SIEVE] = "LISTSCRIPTS\r\n",
	};
	struct authzid_check *check = owner;

	check->dial = NULL;
	if (!result->err) {
		check->stream = result->stream;
		check->in_murder =
			backend_capabilities_show_murder(result->capabilities);
		io_stream_write(check->stream,
				slice_str(commands[check->options.protocol]));
		timer_set(io_loop_timers(check->loop), &check->timer,
			  check->options.timeout_ms);
	} else if (is_for_stranger(check) && is_denial(check, result)) {
		prove(check);
	} else if (is_for_stranger(check) && result->text.len > 0) {
		judge(check, SLICE_LIT("refused"));
	} else {
		finish(check, result);
	}
}

static void log_in(struct authzid_check *check)
{
	struct imap_dial_options options = check->options;
	struct buf password = { 0 };

	if (!sealer_open(options.sealer, check->backend.password, &password)) {
		buf_fini(&password);
		fail(check, BACKEND_PASSWORD_SEALED);
		return;
	}
	options.login = IMAP_DIAL_PASSWORD;
	options.authzid = is_for_stranger(check) ? SLICE_LIT(AUTHZID_STRANGER)
						 : options.user;
	options.user = check->backend.user;
	options.password = buf_slice(&password);
	options.done = dialled;
	options.ops = &stream_ops;
	options.owner = check;
	buf_clear(&check->reply);
	check->answered = false;
	check->dial = imap_dial_start(check->loop, &options);
	secret_fini(&password);
}

static void timer_fired(struct timer *timer)
{
	struct authzid_check *check =
		container_of(timer, struct authzid_check, timer);
	struct service *service =
		service_of(check->options.proofs, &check->backend,
			   check->options.protocol);

	if (check->stream) {
		io_stream_abort(check->stream, ERR_TIMEOUT);
	} else if (!authzid_needs_check(check->loop, &check->options)) {
		finish(check, &(struct imap_dial_result){ .why = "" });
	} else if (!atomic_exchange(&service->checking, true)) {
		check->service = service;
		log_in(check);
	} else if (now_ms(check->loop) >= check->deadline_ms) {
		fail(check, "timed out behind other logins of the proxy user");
	} else {
		timer_set(io_loop_timers(check->loop), timer, POLL_MS);
	}
}

struct authzid_check *
authzid_check_start(struct io_loop *loop,
		    const struct imap_dial_options *options)
{
	struct authzid_check *check = mem_zalloc(1, sizeof(*check));
	struct arena *arena = &check->arena;

	check->loop = loop;
	check->backend = *options->backend;
	directory_backend_keep(&check->backend, arena);
	/* Without the client's address, which must not get the blame. */
	check->options = (struct imap_dial_options){
		.backend = &check->backend,
		.protocol = options->protocol,
		.login = options->login,
		.user = arena_slice(arena, options->user),
		.sealer = options->sealer,
		.proofs = options->proofs,
		.ttl = options->ttl,
		.timeout_ms = options->timeout_ms ? options->timeout_ms
						  : IMAP_DIAL_TIMEOUT_MS,
		.done = options->done,
		.owner = options->owner,
	};
	if (options->cluster)
		check->options.cluster =
			arena_printf(arena, "%s", options->cluster);
	check->deadline_ms = now_ms(loop) + check->options.timeout_ms;
	timer_init(&check->timer, timer_fired);
	timer_set(io_loop_timers(loop), &check->timer, 0);
	return check;
}

void authzid_check_cancel(struct authzid_check **checkp)
{
	struct authzid_check *check = *checkp;

	*checkp = NULL;
	if (!check)
		return;
	check->options.done = NULL;
	end_turn(check);
	imap_dial_cancel(&check->dial);
	if (check->stream)
		io_stream_abort(check->stream, ERR_CANCELLED);
	else
		finish(check, NULL);
}
