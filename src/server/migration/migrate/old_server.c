/*
 * A flow's connection to an old server (old_server.h).
 */
#include "server/migration/migrate/old_server.h"

#include "base/fault.h"
#include "base/panic.h"
#include "node/core/node.h"
#include "server/core/conn/server.h"
#include "server/migration/migrate/pull.h"

/* A server may have to build the index of a huge mailbox first. */
#define SILENCE_MS TUNED(migrate_silence_ms, (uint64_t)5 * 60 * 1000)

#define ASK_RESPONSE_MAX 65536 /* bytes */

/* ---- the end of a wait ---- */

static void resume(struct task *task)
{
	struct old_server *server = container_of(task, struct old_server, task);

	flow_resume(server->flow, server->result);
}

static void wake(struct old_server *server, enum err result)
{
	server->wait = OLD_SERVER_IDLE;
	server->result = result;
	task_post(server->flow->home, &server->task, resume);
}

/* A pull core also waits for its store. */
static bool awaits_reply(const struct old_server *server)
{
	return server->pull ? pull_awaits_server(server->pull)
			    : old_server_is_running(server);
}

static void disconnect(struct old_server *server)
{
	migration_dial_cancel(&server->dial);
	if (server->stream && awaits_reply(server)) {
		io_stream_abort(server->stream, ERR_CANCELLED);
	} else if (server->stream) {
		/* The cores of the other protocols log out by themselves. */
		if (server->protocol == BACKEND_IMAP)
			io_stream_write(server->stream,
					SLICE_LIT("M0 LOGOUT\r\n"));
		io_stream_close(server->stream);
	}
	server->stream = NULL;
	server->feed = NULL;
	server->pull = NULL;
	server->paused = false;
}

void old_server_hang_up(struct old_server *server)
{
	MUST(server->wait == OLD_SERVER_IDLE);
	disconnect(server);
}

void old_server_end(struct old_server *server, enum err err, const char *why)
{
	if (err && !server->err) {
		server->err = err;
		buf_clear(&server->text);
		buf_add_str(&server->text, why);
		server->why = server->reason = buf_cstr(&server->text);
	}
	if (err)
		disconnect(server);
	if (server->wait == OLD_SERVER_RUNS ||
	    server->wait == OLD_SERVER_LOGS_IN)
		wake(server, server->err);
}

void old_server_stop(struct old_server *server)
{
	server->stopped = true;
	old_server_end(server, ERR_CANCELLED, err_text(ERR_CANCELLED));
}

/* ---- the stream ---- */

static void send_output(struct old_server *server)
{
	if (server->out->len == 0 && !server->paused)
		return;
	io_stream_write_buf(server->stream, server->out);
	io_stream_set_idle(server->stream, server->silence_ms
						   ? server->silence_ms
						   : (uint32_t)SILENCE_MS);
}

void old_server_pump(struct old_server *server)
{
	if (!server->feed)
		return;
	send_output(server);
	if (server->paused)
		io_stream_resume(server->stream);
	server->paused = false;
}

static size_t take_input(struct io_stream *stream, struct slice in)
{
	struct old_server *server = io_stream_owner(stream);
	size_t taken = 0;

	if (stream == server->stream && server->feed)
		taken = server->feed(server, in);
	if (stream != server->stream) /* also if the core has just failed */
		return in.len;
	if (server->feed)
		send_output(server);
	server->paused = taken < in.len;
	return taken;
}

static void stream_idle(struct io_stream *stream)
{
	const struct old_server *server = io_stream_owner(stream);

	if (stream == server->stream && !server->paused && awaits_reply(server))
		io_stream_abort(stream, ERR_TIMEOUT);
}

static void stream_closed(struct io_stream *stream, enum err err)
{
	struct old_server *server = io_stream_owner(stream);

	MUST(server->streams > 0);
	server->streams--;
	if (stream == server->stream) {
		server->stream = NULL;
		old_server_end(server, ERR_UNAVAILABLE,
			       err_text(err ? err : ERR_CLOSED));
	} else if (server->wait == OLD_SERVER_CLOSES && server->streams == 0) {
		wake(server, server->result);
	}
}

/* ---- the login ---- */

struct imap_dial_options
old_server_login_for(const struct node *node,
		     const struct directory_backend *at, struct slice user,
		     struct slice password)
{
	return (struct imap_dial_options){
		.backend = at,
		.login = password.len > 0 ? IMAP_DIAL_PASSWORD
					  : IMAP_DIAL_PROXY_USER,
		.user = user,
		.password = password,
		.sealer = &node->sealer,
		.proofs = node->server->proofs,
		.cluster = node->identity.cluster,
	};
}

static void dialled(void *owner, const struct imap_dial_result *result)
{
	struct old_server *server = owner;
	struct buf why = { 0 };

	MUST(server->wait == OLD_SERVER_LOGS_IN);
	server->dial = NULL;
	server->refused = imap_dial_was_refused(result);
	server->account = result->account;
	server->bypassed = !result->err && result->account;
	buf_add_str(&why, result->why);
	if (result->account)
		buf_add_str(&why, "; " MIGRATION_DIAL_LIMITS);
	buf_add_slice(&why, buf_slice(&server->remedy));
	old_server_end(server, result->err, buf_cstr(&why));
	buf_fini(&why);
	if (result->err) {
		server->reason += imap_dial_reason(result) - result->why;
		return;
	}
	server->stream = result->stream;
	server->streams++;
	buf_add_slice(&server->capabilities, result->capabilities);
	backend_view_copy(&server->view, result->view);
}

struct flow_next old_server_log_in(struct old_server *server, struct flow *flow,
				   struct imap_dial_options login,
				   unsigned next)
{
	static const struct io_stream_ops ops = {
		.input = take_input,
		.idle = stream_idle,
		.closed = stream_closed,
	};

	old_server_hang_up(server);
	server->flow = flow;
	server->refused = server->bypassed = false;
	server->account = BACKEND_ACCOUNT_UNJUDGED;
	server->err = ERR_NONE;
	if (server->stopped) {
		old_server_stop(server);
		return flow_check(flow, ERR_CANCELLED, next);
	}
	buf_clear(&server->remedy);
	if (login.login == IMAP_DIAL_PROXY_USER && login.user.len > 0 &&
	    login.backend->user.len > 0)
		buf_printf(&server->remedy,
			   "; run `murderctl backend check %.*s %.*s`",
			   SLICE_FMT(login.backend->name),
			   SLICE_FMT(login.user));
	buf_clear(&server->capabilities);
	backend_view_fini(&server->view);
	imap_reader_fini(&server->reader);
	server->reader = (struct imap_reader){ 0 };
	server->protocol = login.protocol;
	login.done = dialled;
	login.ops = &ops;
	login.owner = server;
	server->wait = OLD_SERVER_LOGS_IN;
	server->dial = migration_dial_start(flow->loop, &login);
	return flow_wait(next);
}

/* ---- cores ---- */

struct flow_next old_server_run(struct old_server *server,
				old_server_feed *feed, struct buf *out,
				unsigned next)
{
	MUST(server->wait == OLD_SERVER_IDLE);
	if (server->err)
		return flow_check(server->flow, server->err, next);
	MUST(server->stream && out->len > 0);
	server->feed = feed;
	server->out = out;
	server->wait = OLD_SERVER_RUNS;
	old_server_pump(server);
	return flow_wait(next);
}

static size_t feed_pull(struct old_server *server, struct slice in)
{
	return pull_feed(server->pull, in);
}

/* A pass that needs no command has already ended. */
struct flow_next old_server_run_pass(struct old_server *server,
				     struct pull *pull, unsigned next)
{
	if (server->err || !pull_awaits_server(pull))
		return flow_check(server->flow, server->err, next);
	server->pull = pull;
	return old_server_run(server, feed_pull, pull_output(pull), next);
}

/* ---- one command ---- */

/* What follows the tagged response waits for the next command. */
static size_t feed_reply(struct old_server *server, struct slice in)
{
	struct imap_reader *reader = &server->reader;
	size_t offered = in.len;

	while (in.len > 0 && server->feed) {
		enum imap_read event =
			imap_reader_next(reader, &in, ASK_RESPONSE_MAX);
		const char *error = NULL;

		if (event == IMAP_READ_MORE)
			continue;
		if (event != IMAP_READ_RESPONSE) {
			error = OLD_SERVER_MALFORMED;
		} else if (reader->response.kind != IMAP_RESPONSE_TAGGED) {
			error = server->take(server->flow, &reader->response,
					     &reader->arena);
		} else {
			server->feed = NULL;
			old_server_end(server, ERR_NONE, NULL);
		}
		if (error)
			old_server_end(server, ERR_CANNOT, error);
	}
	return offered - in.len;
}

struct flow_next old_server_ask(struct old_server *server, struct slice command,
				old_server_take *take, unsigned next)
{
	MUST(server->protocol == BACKEND_IMAP && !server->feed);
	buf_clear(&server->command);
	buf_add_str(&server->command, "A ");
	buf_add_slice(&server->command, command);
	buf_add_str(&server->command, "\r\n");
	server->take = take;
	return old_server_run(server, feed_reply, &server->command, next);
}

/* ---- the end ---- */

struct flow_next old_server_close(struct old_server *server, struct flow *flow,
				  unsigned next)
{
	old_server_hang_up(server);
	if (server->streams == 0)
		return flow_check(flow, flow->err, next);
	MUST(server->flow == flow);
	server->wait = OLD_SERVER_CLOSES;
	server->result = flow->err;
	return flow_wait(next);
}

void old_server_fini(struct old_server *server)
{
	MUST(server->wait == OLD_SERVER_IDLE && server->streams == 0);
	backend_view_fini(&server->view);
	imap_reader_fini(&server->reader);
	buf_fini(&server->capabilities);
	buf_fini(&server->text);
	buf_fini(&server->command);
	buf_fini(&server->remedy);
}
