/*
 * The life of a caller: logging in, then commands and their answers.
 *
 * A master answers in the order of the commands (RFC 3656 section 2), so an
 * answer belongs to the oldest one; only what UPDATE tells may come between.
 *
 * Failures: whatever is not as it should be ends the connection. What a master
 * has answered is sure; of the writes behind it nobody knows.
 */
#include "mupdate/caller.h"

#include "auth/client.h"
#include "base/mem.h"
#include "base/panic.h"
#include "mupdate/command.h"
#include "mupdate/response.h"

enum caller_phase {
	PHASE_BANNER,   /* expects its lines, up to "* OK" */
	PHASE_STARTTLS, /* expects the answer */
	PHASE_TLS,      /* waits for the handshake */
	PHASE_SASL,     /* expects a challenge, or the answer to AUTHENTICATE */
	PHASE_COMPRESS, /* expects the answer */
	PHASE_READY,    /* commands and their answers */
	PHASE_RELAY,    /* somebody else speaks, and reads the answers */
	PHASE_CLOSED,   /* output is sent, then the connection is closed */
};

struct mupdate_caller {
	const struct mupdate_caller_config *config;
	struct mupdate_caller_port *port;
	enum caller_phase phase;
	uint64_t quiet_since_ms;
	struct buf out;
	struct literal_frame frame;
	struct arena arena; /* of the response that is being read */
	enum err err;       /* why it is closed */
	struct buf why;

	/* logging in */
	bool tls;
	struct buf exporter;
	unsigned mechanisms; /* enum auth_mechanism, of the last banner */
	bool is_murder;      /* the last banner names this software */
	bool has_starttls;
	bool has_compress;
	bool compressed;
	struct auth_client *auth;

	bool passed_all; /* in the relay: expects the master to close */

	struct list calls; /* under way, oldest first */
	unsigned call_count;
	uint64_t tags;
	struct mupdate_call *update; /* its records may come at any time */
	struct mupdate_call beat;
};

/* ---- the end ---- */

static void finish_call(struct mupdate_caller *caller,
			struct mupdate_call *call, enum err err,
			struct slice text)
{
	list_remove(&call->link);
	caller->call_count--;
	call->err = err;
	if (call != &caller->beat)
		caller->port->done(caller->port, call, text);
}

static void end(struct mupdate_caller *caller, enum err err, struct slice text)
{
	enum err lost = err_outcome(err) == OUTCOME_UNKNOWN ? err : ERR_CLOSED;

	if (caller->phase == PHASE_CLOSED)
		return;
	caller->phase = PHASE_CLOSED;
	caller->err = err;
	buf_add_slice(&caller->why, text);
	auth_client_free(&caller->auth);
	while (!list_empty(&caller->calls))
		finish_call(caller,
			    LIST_ENTRY(caller->calls.next, struct mupdate_call,
				       link),
			    lost, buf_slice(&caller->why));
}

void mupdate_caller_lost(struct mupdate_caller *caller, enum err err)
{
	end(caller, err, slice_str(err_text(err)));
}

void mupdate_caller_logout(struct mupdate_caller *caller)
{
	if (caller->phase == PHASE_READY)
		buf_add_str(&caller->out, "Q01 LOGOUT\r\n");
	end(caller, ERR_NONE, SLICE_NONE);
}

bool mupdate_caller_closing(const struct mupdate_caller *caller)
{
	return caller->phase == PHASE_CLOSED;
}

enum err mupdate_caller_error(const struct mupdate_caller *caller,
			      struct slice *text_r)
{
	*text_r = buf_slice(&caller->why);
	return caller->err;
}

/* ---- logging in ---- */

static void overhear(struct mupdate_caller *caller, bool by_master,
		     struct slice line)
{
	if (caller->port->overheard)
		caller->port->overheard(caller->port, by_master, line);
}

static void say(struct mupdate_caller *caller, const char *line)
{
	buf_add_str(&caller->out, line);
	buf_add_str(&caller->out, "\r\n");
	overhear(caller, false, slice_str(line));
}

static void write_string(struct mupdate_caller *caller, struct slice string)
{
	buf_add_str(&caller->out, " {");
	buf_add_u64(&caller->out, string.len);
	buf_add_str(&caller->out, "+}\r\n");
	buf_add_slice(&caller->out, string);
}

static void say_authenticate(struct mupdate_caller *caller,
			     const char *mechanism, struct slice initial)
{
	size_t begin = caller->out.len;

	buf_printf(&caller->out, "A01 AUTHENTICATE \"%s\"", mechanism);
	overhear(caller, false, slice_from(buf_slice(&caller->out), begin));
	write_string(caller, initial);
	buf_add_str(&caller->out, "\r\n");
}

static void authenticate(struct mupdate_caller *caller)
{
	bool bound =
		caller->exporter.len > 0 &&
		auth_client_can_bind(caller->mechanisms, caller->is_murder);
	enum auth_mechanism mechanism = auth_client_choose(
		caller->mechanisms, bound,
		caller->tls || caller->config->plain_without_tls);
	struct buf initial = { 0 };

	if (!mechanism) {
		end(caller, ERR_AUTH,
		    SLICE_LIT("no login mechanism that both sides allow"));
		return;
	}
	caller->phase = PHASE_SASL;
	caller->auth =
		auth_client_new(mechanism, buf_slice(&caller->exporter),
				caller->config->user, caller->config->password);
	if (auth_client_answer(caller->auth, SLICE_NONE, &initial)) {
		end(caller, ERR_AUTH,
		    SLICE_LIT("user or password cannot be sent"));
	} else {
		say_authenticate(caller, auth_mechanism_name(mechanism),
				 buf_slice(&initial));
	}
	secret_fini(&initial);
}

static void banner_end(struct mupdate_caller *caller)
{
	if (!caller->config->starttls || caller->tls) {
		authenticate(caller);
	} else if (!caller->has_starttls) {
		end(caller, ERR_DENIED, SLICE_LIT("server offers no STARTTLS"));
	} else {
		caller->phase = PHASE_STARTTLS;
		say(caller, "S01 STARTTLS");
	}
}

/* Atoms (RFC 3656 section 3.8), or strings, as Cyrus has them. */
static void read_mechanisms(struct mupdate_caller *caller, struct slice text)
{
	while (text.len) {
		struct slice name = slice_cut(&text, ' ');

		if (name.len && name.data[0] == '"')
			name = slice_from(name, 1);
		(void)slice_cut_end(&name, '"');
		caller->mechanisms |= auth_mechanism_find(name);
	}
}

/* `MUPDATE "host" "software" "version" "(master)"` (RFC 3656 section 3.8) */
static bool names_murder(struct slice text)
{
	for (unsigned quote = 0; quote < 3; quote++)
		(void)slice_cut(&text, '"');
	return slice_has_prefix(text, SLICE_LIT("Murder\""));
}

static void take_banner(struct mupdate_caller *caller,
			const struct mupdate_response *response)
{
	caller->is_murder = names_murder(response->text);
	if (response->said == MUPDATE_SAID_OK)
		banner_end(caller);
	else if (slice_eq_nocase(response->word, SLICE_LIT("AUTH")))
		read_mechanisms(caller, response->text);
	else if (slice_eq_nocase(response->word, SLICE_LIT("STARTTLS")))
		caller->has_starttls = true;
	else if (slice_eq_nocase(response->word, SLICE_LIT("COMPRESS")))
		caller->has_compress = true;
}

static void ready(struct mupdate_caller *caller)
{
	caller->phase = PHASE_READY;
	caller->port->ready(caller->port);
}

static void starttls_answered(struct mupdate_caller *caller,
			      const struct mupdate_response *response)
{
	if (response->said != MUPDATE_SAID_OK) {
		end(caller, ERR_DENIED, response->text);
		return;
	}
	caller->phase = PHASE_TLS;
	caller->port->starttls(caller->port);
}

static void login_answered(struct mupdate_caller *caller,
			   const struct mupdate_response *response)
{
	if (response->said != MUPDATE_SAID_OK) {
		end(caller, ERR_AUTH, response->text);
	} else if (!auth_client_complete(caller->auth)) {
		end(caller, ERR_AUTH,
		    SLICE_LIT("server failed mutual authentication"));
	} else {
		auth_client_free(&caller->auth);
		if (!caller->config->compress || !caller->has_compress) {
			ready(caller);
			return;
		}
		caller->phase = PHASE_COMPRESS;
		say(caller, "C01 COMPRESS \"DEFLATE\"");
	}
}

static void compress_answered(struct mupdate_caller *caller,
			      const struct mupdate_response *response)
{
	caller->compressed = response->said == MUPDATE_SAID_OK;
	if (caller->compressed)
		caller->port->compress(caller->port);
	ready(caller);
}

static void take_challenge(struct mupdate_caller *caller, struct slice line)
{
	if (auth_client_answer(caller->auth, line, &caller->out))
		end(caller, ERR_AUTH, SLICE_LIT("invalid SASL challenge"));
	else
		buf_add_str(&caller->out, "\r\n");
}

void mupdate_caller_tls_up(struct mupdate_caller *caller, uint64_t now_ms,
			   struct slice exporter)
{
	if (caller->phase == PHASE_CLOSED)
		return;
	MUST(caller->phase == PHASE_TLS);
	caller->phase = PHASE_BANNER;
	caller->quiet_since_ms = now_ms;
	caller->tls = true;
	caller->mechanisms = 0; /* what was said in the clear is not believed */
	caller->has_compress = false;
	buf_add_slice(&caller->exporter, exporter);
}

/* ---- answers to commands ---- */

/* NULL: nothing that has this tag can be answered now. */
static struct mupdate_call *find_call(const struct mupdate_caller *caller,
				      struct slice tag)
{
	struct mupdate_call *oldest =
		LIST_ENTRY(caller->calls.next, struct mupdate_call, link);
	uint64_t number;

	if (!slice_has_prefix(tag, SLICE_LIT("X")) ||
	    !slice_to_u64(slice_from(tag, 1), UINT64_MAX, &number))
		return NULL;
	if (caller->update && caller->update->tag == number)
		return caller->update;
	return caller->call_count && oldest->tag == number ? oldest : NULL;
}

static void take_answer(struct mupdate_caller *caller,
			const struct mupdate_response *response)
{
	struct mupdate_call *call = find_call(caller, response->tag);
	bool answered = response->said != MUPDATE_SAID_RECORD;

	if (!call || response->said == MUPDATE_SAID_OTHER ||
	    (answered && caller->calls.next != &call->link)) {
		end(caller, ERR_SYNTAX,
		    SLICE_LIT("response to no pending command"));
		return;
	}
	if (!answered) {
		caller->port->record(caller->port, call, &response->record);
		return;
	}
	if (response->said != MUPDATE_SAID_OK && call == caller->update)
		caller->update = NULL;
	finish_call(caller, call,
		    response->said == MUPDATE_SAID_OK   ? ERR_NONE
		    : response->said == MUPDATE_SAID_NO ? ERR_DENIED
							: ERR_INVALID,
		    response->text);
}

/* ---- octets ---- */

static void take_response(struct mupdate_caller *caller,
			  const struct mupdate_response *response)
{
	if (response->said == MUPDATE_SAID_BYE) {
		end(caller, ERR_CLOSED, response->text);
		return;
	}
	switch (caller->phase) {
	case PHASE_BANNER:
		take_banner(caller, response);
		break;
	case PHASE_STARTTLS:
		starttls_answered(caller, response);
		break;
	case PHASE_SASL:
		login_answered(caller, response);
		break;
	case PHASE_COMPRESS:
		compress_answered(caller, response);
		break;
	case PHASE_READY:
		take_answer(caller, response);
		break;
	case PHASE_TLS:
	case PHASE_RELAY:
	case PHASE_CLOSED:
		PANIC("response in phase %d", (int)caller->phase);
	}
}

static void take_text(struct mupdate_caller *caller, struct slice text)
{
	struct mupdate_response response;
	/* Base64 has no spaces, and every response has one. */
	bool challenge = caller->phase == PHASE_SASL &&
			 slice_find(text, ' ') == text.len;

	/* Who sees a challenge can try passwords. */
	if (!challenge && caller->phase != PHASE_READY)
		overhear(caller, true, text);
	if (challenge)
		take_challenge(caller, text);
	else if (!mupdate_response_read(text, &caller->arena, &response))
		take_response(caller, &response);
	else if (caller->phase != PHASE_BANNER) /* RFC 3656 section 3.8 */
		end(caller, ERR_SYNTAX, SLICE_LIT("malformed response"));
}

static void take_event(struct mupdate_caller *caller, enum literal_feed event)
{
	switch (event) {
	case LITERAL_FEED_MORE:
	case LITERAL_FEED_GO_AHEAD: /* servers do not wait */
		break;
	case LITERAL_FEED_DONE:
		take_text(caller, buf_slice(&caller->frame.text));
		literal_frame_clear(&caller->frame);
		arena_clear(&caller->arena);
		break;
	case LITERAL_FEED_TOO_LONG:
		end(caller, ERR_LIMIT, SLICE_LIT("response is too long"));
		break;
	}
}

static void relay(struct mupdate_caller *caller, struct slice *in)
{
	struct slice octets = *in;

	*in = SLICE_NONE;
	caller->port->relayed(caller->port, octets);
}

size_t mupdate_caller_feed(struct mupdate_caller *caller, uint64_t now_ms,
			   struct slice in)
{
	size_t before = in.len;
	bool compressed = caller->compressed;

	caller->quiet_since_ms = now_ms;
	while (in.len && caller->compressed == compressed &&
	       caller->phase != PHASE_TLS && caller->phase != PHASE_CLOSED)
		if (caller->phase == PHASE_RELAY)
			relay(caller, &in);
		else
			take_event(caller,
				   literal_frame_feed(&caller->frame, &in,
						      MUPDATE_COMMAND_MAX));
	return before - in.len;
}

/* ---- commands ---- */

bool mupdate_caller_takes(const struct mupdate_caller *caller)
{
	return caller->phase == PHASE_READY &&
	       caller->call_count < MUPDATE_PIPELINE_MAX;
}

/* Begins the line; the caller writes strings and its end. */
static void begin_call(struct mupdate_caller *caller, uint64_t now_ms,
		       struct mupdate_call *call, const char *word)
{
	MUST(caller->phase == PHASE_READY);
	if (caller->call_count++ == 0)
		caller->quiet_since_ms = now_ms;
	call->tag = caller->tags++;
	list_append(&caller->calls, &call->link);
	buf_add_octet(&caller->out, 'X');
	buf_add_u64(&caller->out, call->tag);
	buf_add_octet(&caller->out, ' ');
	buf_add_str(&caller->out, word);
}

void mupdate_caller_write(struct mupdate_caller *caller, uint64_t now_ms,
			  struct mupdate_call *call, enum mupdate_write write,
			  struct slice name, struct slice location,
			  struct slice acl)
{
	MUST(mupdate_caller_takes(caller) && !caller->update);
	begin_call(caller, now_ms, call, mupdate_write_word(write));
	write_string(caller, name);
	if (write != MUPDATE_DELETE)
		write_string(caller, location);
	if (write == MUPDATE_ACTIVATE)
		write_string(caller, acl);
	buf_add_str(&caller->out, "\r\n");
}

void mupdate_caller_find(struct mupdate_caller *caller, uint64_t now_ms,
			 struct mupdate_call *call, struct slice name)
{
	MUST(mupdate_caller_takes(caller) && !caller->update);
	begin_call(caller, now_ms, call, "FIND");
	write_string(caller, name);
	buf_add_str(&caller->out, "\r\n");
}

void mupdate_caller_list(struct mupdate_caller *caller, uint64_t now_ms,
			 struct mupdate_call *call, struct slice prefix)
{
	MUST(mupdate_caller_takes(caller) && !caller->update);
	begin_call(caller, now_ms, call, "LIST");
	if (prefix.len)
		write_string(caller, prefix);
	buf_add_str(&caller->out, "\r\n");
}

void mupdate_caller_update(struct mupdate_caller *caller, uint64_t now_ms,
			   struct mupdate_call *call)
{
	MUST(mupdate_caller_takes(caller) && !caller->update);
	begin_call(caller, now_ms, call, "UPDATE\r\n");
	caller->update = call;
}

void mupdate_caller_sync(struct mupdate_caller *caller, uint64_t now_ms,
			 struct mupdate_call *call)
{
	MUST(mupdate_caller_takes(caller));
	begin_call(caller, now_ms, call, "NOOP\r\n");
}

/* ---- somebody else takes over ---- */

void mupdate_caller_relay(struct mupdate_caller *caller)
{
	MUST(caller->phase == PHASE_READY && caller->call_count == 0);
	caller->phase = PHASE_RELAY;
}

void mupdate_caller_pass(struct mupdate_caller *caller, struct slice octets)
{
	MUST(caller->phase == PHASE_RELAY && !caller->passed_all);
	buf_add_slice(&caller->out, octets);
}

void mupdate_caller_pass_last(struct mupdate_caller *caller, uint64_t now_ms,
			      struct slice octets)
{
	mupdate_caller_pass(caller, octets);
	caller->passed_all = true;
	caller->quiet_since_ms = now_ms;
}

/* ---- life ---- */

struct mupdate_caller *
mupdate_caller_new(const struct mupdate_caller_config *config,
		   struct mupdate_caller_port *port, uint64_t now_ms)
{
	struct mupdate_caller *caller = mem_zalloc(1, sizeof(*caller));

	caller->config = config;
	caller->port = port;
	caller->quiet_since_ms = now_ms;
	list_init(&caller->calls);
	return caller;
}

void mupdate_caller_free(struct mupdate_caller **callerp)
{
	struct mupdate_caller *caller = *callerp;

	*callerp = NULL;
	MUST(caller->phase == PHASE_CLOSED);
	literal_frame_fini(&caller->frame);
	arena_fini(&caller->arena);
	buf_fini(&caller->exporter);
	buf_fini(&caller->why);
	buf_fini(&caller->out);
	mem_free(caller);
}

uint64_t mupdate_caller_tick(struct mupdate_caller *caller, uint64_t now_ms)
{
	const struct mupdate_caller_config *config = caller->config;
	bool idle = caller->phase == PHASE_READY && caller->call_count == 0;

	if (caller->phase == PHASE_CLOSED ||
	    (caller->phase == PHASE_RELAY && !caller->passed_all))
		return UINT64_MAX;
	if (idle && now_ms >= caller->quiet_since_ms + config->heartbeat_ms) {
		mupdate_caller_sync(caller, now_ms, &caller->beat);
		idle = false;
	}
	if (idle)
		return caller->quiet_since_ms + config->heartbeat_ms;
	if (now_ms < caller->quiet_since_ms + config->answer_timeout_ms)
		return caller->quiet_since_ms + config->answer_timeout_ms;
	mupdate_caller_lost(caller, ERR_TIMEOUT);
	return UINT64_MAX;
}

struct buf *mupdate_caller_output(struct mupdate_caller *caller)
{
	return &caller->out;
}
