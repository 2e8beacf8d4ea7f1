/*
 * The life of a caller: logging in, then questions and their answers.
 *
 * Each step before the first question is one command, whose answer leads to the
 * next. Questions may be answered side by side (RFC 9051 section 5.5), so what
 * LIST tells belongs to the question of that name.
 *
 * Failures: whatever is not as it should be ends the connection. A question
 * without an answer is never taken for a no.
 */
#include "imap/caller.h"

#include "auth/client.h"
#include "base/text/literal.h"
#include "base/mem.h"
#include "base/panic.h"
#include "imap/scan.h"
#include "imap/writer.h"

enum caller_phase {
	PHASE_GREETING,   /* expects it */
	PHASE_CAPABILITY, /* expects the list, and the answer */
	PHASE_STARTTLS,   /* expects the answer */
	PHASE_TLS,        /* waits for the handshake */
	PHASE_SASL,       /* expects a challenge, or the answer */
	PHASE_LOGIN,      /* expects the answer */
	PHASE_NAMESPACE,  /* expects the namespaces, and the answer */
	PHASE_READY,      /* questions and their answers */
	PHASE_CLOSED,     /* output is sent, then the connection is closed */
};

struct imap_caller {
	const struct imap_caller_config *config;
	struct imap_caller_port *port;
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
	unsigned mechanisms; /* enum auth_mechanism */
	bool has_starttls;
	bool has_initial; /* SASL-IR (RFC 4959) */
	bool no_login;    /* LOGINDISABLED */
	struct auth_client *auth;
	struct arena names; /* of the space */
	struct imap_caller_space space;

	uint64_t tags;
	struct list calls; /* under way, oldest first */
	unsigned call_count;
};

/* ---- the end ---- */

static void finish_call(struct imap_caller *caller, struct imap_call *call,
			enum err err)
{
	list_remove(&call->link);
	caller->call_count--;
	call->err = err;
	caller->port->done(caller->port, call);
}

static void end(struct imap_caller *caller, enum err err, struct slice text)
{
	if (caller->phase == PHASE_CLOSED)
		return;
	caller->phase = PHASE_CLOSED;
	caller->err = err;
	buf_add_slice(&caller->why, text);
	auth_client_free(&caller->auth);
	while (!list_empty(&caller->calls))
		finish_call(
			caller,
			LIST_ENTRY(caller->calls.next, struct imap_call, link),
			err ? err : ERR_CLOSED);
}

void imap_caller_lost(struct imap_caller *caller, enum err err)
{
	end(caller, err, slice_str(err_text(err)));
}

bool imap_caller_closing(const struct imap_caller *caller)
{
	return caller->phase == PHASE_CLOSED;
}

enum err imap_caller_error(const struct imap_caller *caller,
			   struct slice *text_r)
{
	*text_r = buf_slice(&caller->why);
	return caller->err;
}

/* ---- commands ---- */

/* Begins the line; the caller writes what follows the word. */
static void begin_command(struct imap_caller *caller, enum caller_phase phase,
			  const char *word)
{
	caller->phase = phase;
	buf_printf(&caller->out, "X%llu %s", (unsigned long long)++caller->tags,
		   word);
}

void imap_caller_logout(struct imap_caller *caller)
{
	if (caller->phase == PHASE_READY)
		begin_command(caller, PHASE_READY, "LOGOUT\r\n");
	end(caller, ERR_NONE, SLICE_NONE);
}

static void ask_capability(struct imap_caller *caller)
{
	caller->mechanisms = 0;
	caller->has_starttls = false;
	caller->has_initial = false;
	caller->no_login = false;
	begin_command(caller, PHASE_CAPABILITY, "CAPABILITY\r\n");
}

static void log_in(struct imap_caller *caller)
{
	const struct imap_caller_config *config = caller->config;

	begin_command(caller, PHASE_LOGIN, "LOGIN ");
	imap_write_string(&caller->out, false, slice_str(config->user));
	buf_add_octet(&caller->out, ' ');
	imap_write_string(&caller->out, false, slice_str(config->password));
	buf_add_str(&caller->out, "\r\n");
}

/* The first answer has no challenge: `text` is empty. */
static void answer_challenge(struct imap_caller *caller, struct slice text)
{
	if (auth_client_answer(caller->auth, text, &caller->out))
		end(caller, ERR_AUTH, SLICE_LIT("invalid SASL challenge"));
	else
		buf_add_str(&caller->out, "\r\n");
}

static void authenticate(struct imap_caller *caller,
			 enum auth_mechanism mechanism)
{
	caller->auth =
		auth_client_new(mechanism, buf_slice(&caller->exporter),
				caller->config->user, caller->config->password);
	begin_command(caller, PHASE_SASL, "AUTHENTICATE ");
	buf_add_str(&caller->out, auth_mechanism_name(mechanism));
	if (!caller->has_initial) {
		buf_add_str(&caller->out, "\r\n");
		return;
	}
	buf_add_octet(&caller->out, ' ');
	answer_challenge(caller, SLICE_NONE);
}

/* TLS if it is wanted, or if there is no other way in. */
static void choose_way(struct imap_caller *caller)
{
	const struct imap_caller_config *config = caller->config;
	bool plain = caller->tls || config->plain_without_tls;
	bool must = config->starttls && !caller->tls;
	bool bound = caller->exporter.len > 0 &&
		     auth_client_can_bind(caller->mechanisms, false);
	enum auth_mechanism mechanism =
		auth_client_choose(caller->mechanisms, bound, plain);

	if (!must && mechanism)
		authenticate(caller, mechanism);
	else if (!must && plain && !caller->no_login)
		log_in(caller);
	else if (!caller->tls && caller->has_starttls)
		begin_command(caller, PHASE_STARTTLS, "STARTTLS\r\n");
	else if (must)
		end(caller, ERR_DENIED, SLICE_LIT("server offers no STARTTLS"));
	else
		end(caller, ERR_AUTH,
		    SLICE_LIT("no login mechanism that both sides allow"));
}

void imap_caller_tls_up(struct imap_caller *caller, uint64_t now_ms,
			struct slice exporter)
{
	if (caller->phase == PHASE_CLOSED)
		return;
	MUST(caller->phase == PHASE_TLS);
	caller->quiet_since_ms = now_ms;
	caller->tls = true;
	buf_add_slice(&caller->exporter, exporter);
	ask_capability(caller);
}

static void logged_in(struct imap_caller *caller)
{
	if (caller->auth && !auth_client_complete(caller->auth)) {
		end(caller, ERR_AUTH,
		    SLICE_LIT("server failed mutual authentication"));
		return;
	}
	auth_client_free(&caller->auth);
	begin_command(caller, PHASE_NAMESPACE, "NAMESPACE\r\n");
}

/* ---- what is told without being an answer ---- */

static void take_capabilities(struct imap_caller *caller, struct slice text)
{
	while (text.len) {
		struct slice word = slice_cut(&text, ' ');

		if (slice_has_prefix_nocase(word, SLICE_LIT("AUTH=")))
			caller->mechanisms |=
				auth_mechanism_find(slice_from(word, 5));
		else if (slice_eq_nocase(word, SLICE_LIT("STARTTLS")))
			caller->has_starttls = true;
		else if (slice_eq_nocase(word, SLICE_LIT("SASL-IR")))
			caller->has_initial = true;
		else if (slice_eq_nocase(word, SLICE_LIT("LOGINDISABLED")))
			caller->no_login = true;
	}
}

/* Behind a "(": to the ")" that closes it. */
static bool skip_list(struct imap_scan *scan)
{
	struct slice string;
	unsigned depth = 1;

	while (depth > 0 && !imap_scan_at_end(scan)) {
		if (imap_scan_peek(scan) == '"') {
			if (!imap_scan_string(scan, &string))
				return false;
			continue;
		}
		depth += imap_scan_peek(scan) == '(';
		depth -= imap_scan_peek(scan) == ')';
		scan->pos++;
	}
	return depth == 0;
}

/* `(("user/" "/") ...)` or NIL: the first one's prefix (RFC 2342 section 5). */
static bool read_space(struct imap_scan *scan, struct arena *names,
		       struct slice *prefix_r, char *separator)
{
	struct imap_mailbox prefix;
	struct slice mark;

	*prefix_r = SLICE_NONE;
	if (imap_scan_try_word(scan, "NIL"))
		return true;
	if (!imap_scan_try(scan, '(') || !imap_scan_try(scan, '(') ||
	    !imap_scan_mailbox(scan, &prefix) || !prefix.valid ||
	    !imap_scan_sp(scan) || !imap_scan_nstring(scan, &mark))
		return false;
	*prefix_r = arena_slice(names, prefix.name);
	if (mark.len == 1)
		*separator = (char)mark.data[0];
	return skip_list(scan) && skip_list(scan);
}

static void take_namespace(struct imap_caller *caller, struct imap_scan *scan)
{
	struct imap_caller_space *space = &caller->space;
	struct slice own;

	if (!read_space(scan, &caller->names, &own, &space->separator) ||
	    !imap_scan_sp(scan) ||
	    !read_space(scan, &caller->names, &space->others,
			&space->separator) ||
	    !imap_scan_sp(scan) ||
	    !read_space(scan, &caller->names, &space->shared,
			&space->separator))
		end(caller, ERR_SYNTAX,
		    SLICE_LIT("malformed NAMESPACE response"));
}

/* "(\HasNoChildren \NonExistent)" (RFC 9051 section 7.3.1) */
static bool read_attributes(struct imap_scan *scan, bool *is_mailbox_r)
{
	struct slice rest =
		slice_of(scan->pos, (size_t)(scan->end - scan->pos));
	size_t len = slice_find(rest, ')');
	struct slice words = slice_first(rest, len);

	if (!imap_scan_try(scan, '(') || len == rest.len)
		return false;
	scan->pos = rest.data + len + 1;
	(void)slice_cut(&words, '(');
	*is_mailbox_r = true;
	while (words.len) {
		struct slice word = slice_cut(&words, ' ');

		if (slice_eq_nocase(word, SLICE_LIT("\\Noselect")) ||
		    slice_eq_nocase(word, SLICE_LIT("\\NonExistent")))
			*is_mailbox_r = false;
	}
	return true;
}

static void take_list(struct imap_caller *caller, struct imap_scan *scan)
{
	struct imap_mailbox mailbox;
	struct slice separator;
	bool is_mailbox;

	if (!read_attributes(scan, &is_mailbox) || !imap_scan_sp(scan) ||
	    !imap_scan_nstring(scan, &separator) || !imap_scan_sp(scan) ||
	    !imap_scan_mailbox(scan, &mailbox)) {
		end(caller, ERR_SYNTAX, SLICE_LIT("malformed LIST response"));
		return;
	}
	LIST_FOREACH (&caller->calls, it) {
		struct imap_call *call = LIST_ENTRY(it, struct imap_call, link);

		if (slice_eq(call->name, mailbox.name))
			call->found |= is_mailbox;
	}
}

static void take_untagged(struct imap_caller *caller, struct slice word,
			  struct slice text)
{
	struct imap_scan scan = {
		.pos = text.data,
		.end = text.data + text.len,
		.arena = &caller->arena,
	};

	if (slice_eq_nocase(word, SLICE_LIT("BYE")))
		end(caller, ERR_CLOSED, text);
	else if (caller->phase == PHASE_GREETING &&
		 slice_eq_nocase(word, SLICE_LIT("OK")))
		ask_capability(caller);
	else if (caller->phase == PHASE_GREETING)
		end(caller, ERR_DENIED,
		    SLICE_LIT("server did not greet with OK"));
	else if (slice_eq_nocase(word, SLICE_LIT("CAPABILITY")))
		take_capabilities(caller, text);
	else if (slice_eq_nocase(word, SLICE_LIT("NAMESPACE")))
		take_namespace(caller, &scan);
	else if (slice_eq_nocase(word, SLICE_LIT("LIST")))
		take_list(caller, &scan);
}

/* ---- answers ---- */

/* Of the only command that is under way. */
static void take_step(struct imap_caller *caller, bool ok, struct slice text)
{
	switch (caller->phase) {
	case PHASE_CAPABILITY:
		choose_way(caller);
		break;
	case PHASE_STARTTLS:
		if (!ok) {
			end(caller, ERR_DENIED, text);
			break;
		}
		caller->phase = PHASE_TLS;
		caller->port->starttls(caller->port);
		break;
	case PHASE_SASL:
	case PHASE_LOGIN:
		if (ok)
			logged_in(caller);
		else
			end(caller, ERR_AUTH, text);
		break;
	case PHASE_NAMESPACE:
		if (!ok || !caller->space.separator) {
			end(caller, ERR_CANNOT,
			    SLICE_LIT("server reported no namespaces"));
			break;
		}
		caller->phase = PHASE_READY;
		caller->port->ready(caller->port);
		break;
	case PHASE_GREETING:
	case PHASE_TLS:
	case PHASE_READY:
	case PHASE_CLOSED:
		PANIC("answer in phase %d", (int)caller->phase);
	}
}

static struct imap_call *find_call(const struct imap_caller *caller,
				   uint64_t tag)
{
	LIST_FOREACH (&caller->calls, it) {
		struct imap_call *call = LIST_ENTRY(it, struct imap_call, link);

		if (call->tag == tag)
			return call;
	}
	return NULL;
}

static void take_answer(struct imap_caller *caller, struct slice tag,
			struct slice word, struct slice text)
{
	bool ok = slice_eq_nocase(word, SLICE_LIT("OK"));
	bool no = slice_eq_nocase(word, SLICE_LIT("NO"));
	struct imap_call *call;
	uint64_t number;

	if (!slice_has_prefix(tag, SLICE_LIT("X")) ||
	    !slice_to_u64(slice_from(tag, 1), caller->tags, &number))
		number = 0;
	call = find_call(caller, number);
	if (call)
		finish_call(caller, call,
			    ok   ? ERR_NONE
			    : no ? ERR_DENIED
				 : ERR_INVALID);
	else if (number && number == caller->tags &&
		 caller->phase > PHASE_GREETING && caller->phase < PHASE_READY)
		take_step(caller, ok, text);
	else
		end(caller, ERR_SYNTAX,
		    SLICE_LIT("response to no pending command"));
}

/* ---- octets ---- */

static void take_text(struct imap_caller *caller, struct slice text)
{
	struct slice tag = slice_cut(&text, ' ');
	struct slice word;

	if (slice_eq(tag, SLICE_LIT("+"))) {
		/* A literal of LOGIN or LIST has gone already. */
		if (caller->phase == PHASE_SASL)
			answer_challenge(caller, text);
		return;
	}
	word = slice_cut(&text, ' ');
	if (slice_eq(tag, SLICE_LIT("*")))
		take_untagged(caller, word, text);
	else
		take_answer(caller, tag, word, text);
}

static void take_event(struct imap_caller *caller, enum literal_feed event)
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

size_t imap_caller_feed(struct imap_caller *caller, uint64_t now_ms,
			struct slice in)
{
	size_t before = in.len;

	caller->quiet_since_ms = now_ms;
	while (in.len && caller->phase != PHASE_TLS &&
	       caller->phase != PHASE_CLOSED)
		take_event(caller,
			   literal_frame_feed(&caller->frame, &in,
					      IMAP_CALLER_RESPONSE_MAX));
	return before - in.len;
}

/* ---- questions ---- */

bool imap_caller_takes(const struct imap_caller *caller)
{
	return caller->phase == PHASE_READY &&
	       caller->call_count < IMAP_CALLER_PIPELINE_MAX;
}

const struct imap_caller_space *
imap_caller_space(const struct imap_caller *caller)
{
	return &caller->space;
}

void imap_caller_look(struct imap_caller *caller, uint64_t now_ms,
		      struct imap_call *call, struct slice name)
{
	MUST(imap_caller_takes(caller));
	if (caller->call_count++ == 0)
		caller->quiet_since_ms = now_ms;
	begin_command(caller, PHASE_READY, "LIST \"\" ");
	imap_write_mailbox(&caller->out, false, name);
	buf_add_str(&caller->out, "\r\n");
	call->tag = caller->tags;
	call->name = name;
	call->found = false;
	list_append(&caller->calls, &call->link);
}

/* ---- life ---- */

struct imap_caller *imap_caller_new(const struct imap_caller_config *config,
				    struct imap_caller_port *port,
				    uint64_t now_ms)
{
	struct imap_caller *caller = mem_zalloc(1, sizeof(*caller));

	caller->config = config;
	caller->port = port;
	caller->quiet_since_ms = now_ms;
	list_init(&caller->calls);
	return caller;
}

void imap_caller_free(struct imap_caller **callerp)
{
	struct imap_caller *caller = *callerp;

	*callerp = NULL;
	MUST(caller->phase == PHASE_CLOSED);
	literal_frame_fini(&caller->frame);
	arena_fini(&caller->arena);
	arena_fini(&caller->names);
	buf_fini(&caller->exporter);
	buf_fini(&caller->why);
	buf_fini(&caller->out);
	mem_free(caller);
}

uint64_t imap_caller_tick(struct imap_caller *caller, uint64_t now_ms)
{
	uint64_t at =
		caller->quiet_since_ms + caller->config->answer_timeout_ms;
	bool idle = caller->phase == PHASE_READY && caller->call_count == 0;

	if (idle || caller->phase == PHASE_CLOSED)
		return UINT64_MAX;
	if (now_ms < at)
		return at;
	imap_caller_lost(caller, ERR_TIMEOUT);
	return UINT64_MAX;
}

struct buf *imap_caller_output(struct imap_caller *caller)
{
	return &caller->out;
}
