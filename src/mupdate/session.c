/*
 * The life of an MUPDATE session: octets to commands, commands to answers.
 *
 * Happy path: feed -> frame -> master_run -> (asks) -> master_end -> next
 * command; between commands a stream tells what has changed.
 *
 * Failures: bad commands are answered; an unknown outcome of a write, a stream
 * that cannot go on and a stopping server end the session.
 */
#include "mupdate/session.h"

#include "auth/gssapi.h"
#include "base/mem.h"
#include "base/panic.h"
#include "mupdate/session_internal.h"

/* ---- asks ---- */

void master_ask_new(struct mupdate_session *session, enum mupdate_ask_kind kind)
{
	MUST(!session->asking);
	arena_fini(&session->answer_arena);
	memset(&session->ask, 0, sizeof(session->ask));
	session->ask.head.kind = kind;
	session->ask.head.arena = &session->answer_arena;
}

void master_ask(struct mupdate_session *session, session_resume *resume)
{
	MUST(!session->asking);
	session->asking = true;
	session->resume = resume;
	session->port->ask(session->port, &session->ask.head);
}

/* ---- output ---- */

bool master_is_full(const struct mupdate_session *session)
{
	return session->out.len >= MUPDATE_OUTPUT_HIGH;
}

void master_go_on(struct mupdate_session *session, session_resume *go_on)
{
	MUST(session->phase == PHASE_RUN);
	session->stopped_by_output = master_is_full(session);
	if (session->stopped_by_output)
		session->resume = go_on;
	else if (!session->shutdown)
		go_on(session);
}

static void write_line(struct mupdate_session *session, struct slice tag,
		       const char *word, const char *text)
{
	if (tag.len == 0)
		tag = SLICE_LIT("*");
	buf_printf(&session->out, "%.*s %s \"%s\"\r\n", SLICE_FMT(tag), word,
		   text);
}

/*
 * A Cyrus frontend takes whatever line ends an UPDATE for the end of the list,
 * NO and BYE too (3.6.1, mupdate_synchronize_remote), and then deletes all that
 * was not in it. Only a connection that ends without a word makes it begin
 * anew.
 */
static bool is_updating(const struct mupdate_session *session)
{
	return session->stream.update && !session->stream.on;
}

void master_bye(struct mupdate_session *session, struct slice tag,
		const char *text)
{
	if (session->phase == PHASE_CLOSED)
		return;
	if (session->port->bye)
		session->port->bye(session->port, text);
	if (session->phase != PHASE_TLS && /* no word in clear */
	    !is_updating(session))
		write_line(session, tag, "BYE", text);
	session->phase = PHASE_CLOSED;
}

/* ---- the end of a command ---- */

static void command_free(struct mupdate_session *session)
{
	auth_exchange_free(&session->auth);
	session->command = (struct mupdate_command){ 0 };
	literal_frame_clear(&session->frame);
	arena_fini(&session->arena);
	arena_fini(&session->answer_arena);
}

void master_next(struct mupdate_session *session)
{
	command_free(session);
	session->phase = PHASE_READ;
	session->deadline_ms =
		session->authenticated
			? session->now_ms + session->config->idle_timeout_ms
			: session->login_deadline_ms;
	master_stream_look(session);
}

void master_reply(struct mupdate_session *session, const char *word,
		  const char *text)
{
	write_line(session, session->command.tag, word, text);
}

void master_end(struct mupdate_session *session, const char *word,
		const char *text)
{
	master_reply(session, word, text);
	master_next(session);
}

void master_bad(struct mupdate_session *session, const char *text)
{
	master_end(session, "BAD", text);
	if (!session->authenticated && ++session->bad == MUPDATE_BAD_MAX)
		master_bye(session, SLICE_NONE, "too many bad commands");
}

void master_err(struct mupdate_session *session, enum err err)
{
	if (session->ask.head.kind == MUPDATE_ASK_WRITE &&
	    err_outcome(err) == OUTCOME_UNKNOWN)
		session->phase = PHASE_CLOSED;
	else if (err == ERR_EXISTS)
		master_end(session, "NO", "mailbox already exists");
	else if (err == ERR_CANNOT)
		master_end(session, "NO", "top-level folder is elsewhere");
	else
		master_end(session, "NO", err_text(err));
}

/* ---- octets ---- */

static void take_text(struct mupdate_session *session)
{
	struct slice text = buf_slice(&session->frame.text);

	if (session->phase == PHASE_SASL) {
		session->phase = PHASE_RUN;
		master_auth_line(session,
				 mupdate_answer_read(text, &session->arena));
		return;
	}
	session->phase = PHASE_RUN;
	if (session->port->command)
		session->port->command(session->port);
	mupdate_command_read(text, &session->arena, &session->command);
	master_run(session);
}

static void take_event(struct mupdate_session *session, enum literal_feed event)
{
	switch (event) {
	case LITERAL_FEED_MORE:
		break;
	case LITERAL_FEED_GO_AHEAD:
		buf_add_str(&session->out, "+ go ahead\r\n");
		break;
	case LITERAL_FEED_DONE:
		take_text(session);
		break;
	case LITERAL_FEED_TOO_LONG:
		master_bye(session, SLICE_NONE, "command is too long");
		break;
	}
}

bool mupdate_session_wants_input(const struct mupdate_session *session)
{
	return !session->asking && !master_is_full(session) &&
	       (session->phase == PHASE_READ || session->phase == PHASE_SASL);
}

size_t mupdate_session_feed(struct mupdate_session *session, uint64_t now_ms,
			    struct slice in)
{
	size_t before = in.len;
	bool compressed = session->compressed;

	session->now_ms = now_ms;
	while (in.len > 0 && session->compressed == compressed &&
	       mupdate_session_wants_input(session)) {
		size_t max = session->authenticated   ? MUPDATE_COMMAND_MAX
			     : session->offers_gssapi ? GSSAPI_LINE_MAX
						      : MUPDATE_NONAUTH_MAX;

		take_event(session,
			   literal_frame_feed(&session->frame, &in, max));
	}
	return before - in.len;
}

/* ---- answers and other events ---- */

void mupdate_session_answer(struct mupdate_session *session, uint64_t now_ms,
			    struct mupdate_ask *ask)
{
	MUST(session->asking);
	MUST(ask == &session->ask.head);
	session->asking = false;
	session->now_ms = now_ms;
	if (session->phase != PHASE_CLOSED)
		session->resume(session);
	if (!session->asking) /* a quiet stream holds no memory here */
		arena_fini(&session->answer_arena);
	if (session->shutdown && !session->asking)
		master_bye(session, session->stream.tag, session->shutdown);
}

void mupdate_session_changed(struct mupdate_session *session, uint64_t now_ms)
{
	session->now_ms = now_ms;
	session->stream.dirty = true;
	master_stream_look(session);
}

void mupdate_session_sent(struct mupdate_session *session, uint64_t now_ms)
{
	session->now_ms = now_ms;
	if (session->phase == PHASE_RUN && session->stopped_by_output)
		master_go_on(session, session->resume);
	else
		master_stream_look(session);
}

/* ---- life ---- */

static void set_transport(struct mupdate_session *session,
			  const struct mupdate_transport *transport)
{
	session->tls = transport->tls;
	session->allows_plain = transport->allows_plain;
	session->offers_gssapi = transport->offers_gssapi;
	session->can_starttls = transport->can_starttls;
	buf_set(&session->channel.exporter, transport->tls_exporter);
	buf_set(&session->channel.unique, transport->tls_unique);
	buf_set(&session->channel.external, transport->external);
}

/* RFC 3656 section 3.8; COMPRESS and PARTIAL-UPDATE are Cyrus's. */
static void write_banner(struct mupdate_session *session)
{
	const struct mupdate_config *config = session->config;

	buf_add_str(&session->out, "* AUTH");
	master_write_mechanisms(session);
	buf_add_str(&session->out, "\r\n");
	if (session->can_starttls && !session->tls)
		buf_add_str(&session->out, "* STARTTLS\r\n");
	if (config->compress)
		buf_add_str(&session->out, "* COMPRESS \"DEFLATE\"\r\n");
	buf_printf(&session->out,
		   "* PARTIAL-UPDATE\r\n"
		   "* OK MUPDATE \"%s\" \"%s\" \"%s\" \"(master)\"\r\n",
		   config->hostname, config->software, config->version);
}

struct mupdate_session *
mupdate_session_new(const struct mupdate_config *config,
		    struct mupdate_port *port,
		    const struct mupdate_transport *transport, uint64_t now_ms)
{
	struct mupdate_session *session = mem_zalloc(1, sizeof(*session));

	session->config = config;
	session->port = port;
	session->now_ms = now_ms;
	session->login_deadline_ms = now_ms + config->login_timeout_ms;
	set_transport(session, transport);
	write_banner(session);
	master_next(session);
	return session;
}

void mupdate_session_free(struct mupdate_session **sessionp)
{
	struct mupdate_session *session = *sessionp;

	*sessionp = NULL;
	MUST(!session->asking);
	command_free(session);
	master_stream_fini(session);
	literal_frame_fini(&session->frame);
	auth_channel_fini(&session->channel);
	buf_fini(&session->out);
	mem_free(session);
}

void mupdate_session_tls_up(struct mupdate_session *session, uint64_t now_ms,
			    const struct mupdate_transport *transport)
{
	MUST(session->phase == PHASE_TLS || session->phase == PHASE_CLOSED);
	session->now_ms = now_ms;
	if (session->phase == PHASE_CLOSED)
		return;
	set_transport(session, transport);
	write_banner(session);
	master_next(session);
}

/* What the port does has limits of its own, and so has a slow reader. */
static bool has_deadline(const struct mupdate_session *session)
{
	return !session->asking && session->phase != PHASE_RUN &&
	       session->phase != PHASE_CLOSED;
}

uint64_t mupdate_session_tick(struct mupdate_session *session, uint64_t now_ms)
{
	session->now_ms = now_ms;
	if (has_deadline(session) && now_ms >= session->deadline_ms) {
		if (session->phase == PHASE_DELAY)
			master_auth_failed(session);
		else
			master_bye(session, session->stream.tag,
				   session->authenticated ? "idle for too long"
							  : "no login in time");
	}
	return has_deadline(session) ? session->deadline_ms : UINT64_MAX;
}

struct buf *mupdate_session_output(struct mupdate_session *session)
{
	return &session->out;
}

bool mupdate_session_closing(const struct mupdate_session *session)
{
	return session->phase == PHASE_CLOSED;
}

bool mupdate_session_busy(const struct mupdate_session *session)
{
	return session->asking;
}

void mupdate_session_shutdown(struct mupdate_session *session, const char *why)
{
	session->shutdown = why;
	/* A command under way gets its answer first. */
	if (!session->asking)
		master_bye(session, session->stream.tag, why);
}

void mupdate_session_end(struct mupdate_session *session, const char *why)
{
	master_bye(session, session->stream.tag, why);
}
