/*
 * A master answers in the order of the commands (RFC 3656 section 2), so an
 * answer belongs to the oldest one; only what UPDATE tells may come between.
 */
#include "mupdate/caller.h"

#include "base/digest.h"
#include "base/panic.h"
#include "mupdate/command.h"
#include "mupdate/response.h"

enum login_step {
	STEP_BANNER,   /* expects its lines, up to "* OK" */
	STEP_STARTTLS, /* expects the answer */
	STEP_SASL,     /* expects a challenge, or the answer to AUTHENTICATE */
	STEP_COMPRESS, /* expects the answer */
	STEP_DONE,     /* expects the answers to commands */
};

struct mupdate_caller {
	struct caller head;
	enum login_step step;
	bool is_murder; /* the last banner names this software */
	bool has_starttls;
	bool has_compress;
	uint64_t next_tag;
	struct caller_call *update; /* its records may come at any time */
};

static struct mupdate_caller *mupdate_of(struct caller *caller)
{
	MUST(caller->protocol == &mupdate_caller_protocol);
	return container_of(caller, struct mupdate_caller, head);
}

/* ---- logging in ---- */

static void overhear(struct caller *caller, bool by_master, struct slice line)
{
	if (caller->port->overheard)
		caller->port->overheard(caller->port, by_master, line);
}

static void say(struct caller *caller, enum login_step step, const char *line)
{
	mupdate_of(caller)->step = step;
	buf_add_str(&caller->out, line);
	buf_add_str(&caller->out, "\r\n");
	overhear(caller, false, slice_str(line));
}

static void write_string(struct caller *caller, struct slice string)
{
	buf_add_str(&caller->out, " {");
	buf_add_u64(&caller->out, string.len);
	buf_add_str(&caller->out, "+}\r\n");
	buf_add_slice(&caller->out, string);
}

static void say_authenticate(struct caller *caller, const char *mechanism,
			     struct slice initial)
{
	size_t begin = caller->out.len;

	buf_printf(&caller->out, "A01 AUTHENTICATE \"%s\"", mechanism);
	overhear(caller, false, slice_from(buf_slice(&caller->out), begin));
	write_string(caller, initial);
	buf_add_str(&caller->out, "\r\n");
}

static void authenticate(struct caller *caller)
{
	enum auth_mechanism mechanism =
		caller_begin_sasl(caller, mupdate_of(caller)->is_murder);
	struct buf initial = { 0 };

	if (!mechanism) {
		caller_end(caller, ERR_AUTH, SLICE_LIT(CALLER_NO_MECHANISM));
		return;
	}
	mupdate_of(caller)->step = STEP_SASL;
	if (auth_client_answer(caller->auth, SLICE_NONE, &initial)) {
		caller_end(caller, ERR_AUTH,
			   SLICE_LIT("user or password cannot be sent"));
	} else {
		say_authenticate(caller, auth_mechanism_name(mechanism),
				 buf_slice(&initial));
	}
	secret_fini(&initial);
}

static void banner_end(struct caller *caller)
{
	if (!caller->config->starttls || caller->tls)
		authenticate(caller);
	else if (mupdate_of(caller)->has_starttls)
		say(caller, STEP_STARTTLS, "S01 STARTTLS");
	else
		caller_end(caller, ERR_DENIED, SLICE_LIT(CALLER_NO_STARTTLS));
}

/* Atoms (RFC 3656 section 3.8), or strings, as Cyrus has them. */
static void read_mechanisms(struct caller *caller, struct slice text)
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

static void take_banner(struct caller *caller,
			const struct mupdate_response *response)
{
	mupdate_of(caller)->is_murder = names_murder(response->text);
	if (response->said == MUPDATE_SAID_OK)
		banner_end(caller);
	else if (slice_eq_nocase(response->word, SLICE_LIT("AUTH")))
		read_mechanisms(caller, response->text);
	else if (slice_eq_nocase(response->word, SLICE_LIT("STARTTLS")))
		mupdate_of(caller)->has_starttls = true;
	else if (slice_eq_nocase(response->word, SLICE_LIT("COMPRESS")))
		mupdate_of(caller)->has_compress = true;
}

static void ready(struct caller *caller)
{
	mupdate_of(caller)->step = STEP_DONE;
	caller_ready(caller);
}

static void logged_in(struct caller *caller)
{
	if (caller->config->compress && mupdate_of(caller)->has_compress)
		say(caller, STEP_COMPRESS, "C01 COMPRESS \"DEFLATE\"");
	else
		ready(caller);
}

static void compress_answered(struct caller *caller, bool ok)
{
	caller->compressed = ok;
	if (ok)
		caller->port->compress(caller->port);
	ready(caller);
}

static void tls_up(struct caller *caller)
{
	mupdate_of(caller)->step = STEP_BANNER;
	mupdate_of(caller)->has_compress = false;
}

/* ---- answers to commands ---- */

/* NULL: nothing that has this tag can be answered now. */
static struct caller_call *find_call(struct caller *caller, struct slice tag)
{
	struct caller_call *oldest =
		LIST_ENTRY(caller->calls.next, struct caller_call, link);
	struct caller_call *update = mupdate_of(caller)->update;
	uint64_t number;

	if (!slice_has_prefix(tag, SLICE_LIT("X")) ||
	    !slice_to_u64(slice_from(tag, 1), UINT64_MAX, &number))
		return NULL;
	if (update && update->tag == number)
		return update;
	return !list_empty(&caller->calls) && oldest->tag == number ? oldest
								    : NULL;
}

static void take_answer(struct caller *caller,
			const struct mupdate_response *response)
{
	struct caller_call *call = find_call(caller, response->tag);
	bool answered = response->said != MUPDATE_SAID_RECORD;

	if (!call || response->said == MUPDATE_SAID_OTHER ||
	    (answered && caller->calls.next != &call->link)) {
		caller_end(caller, ERR_SYNTAX, SLICE_LIT(CALLER_NO_COMMAND));
		return;
	}
	if (!answered) {
		caller->port->record(caller->port, call, &response->record);
		return;
	}
	if (response->said != MUPDATE_SAID_OK &&
	    call == mupdate_of(caller)->update)
		mupdate_of(caller)->update = NULL;
	caller_finish_call(caller, call,
			   response->said == MUPDATE_SAID_OK   ? ERR_NONE
			   : response->said == MUPDATE_SAID_NO ? ERR_DENIED
							       : ERR_INVALID,
			   response->text);
}

static void take_response(struct caller *caller,
			  const struct mupdate_response *response)
{
	bool ok = response->said == MUPDATE_SAID_OK;

	if (response->said == MUPDATE_SAID_BYE) {
		caller_end(caller, ERR_CLOSED, response->text);
		return;
	}
	switch (mupdate_of(caller)->step) {
	case STEP_BANNER:
		take_banner(caller, response);
		break;
	case STEP_STARTTLS:
		caller_starttls_answered(caller, ok, response->text);
		break;
	case STEP_SASL:
		if (caller_login_answered(caller, ok, response->text))
			logged_in(caller);
		break;
	case STEP_COMPRESS:
		compress_answered(caller, ok);
		break;
	case STEP_DONE:
		take_answer(caller, response);
		break;
	}
}

static void take_text(struct caller *caller, struct slice text)
{
	enum login_step step = mupdate_of(caller)->step;
	struct mupdate_response response;
	/* Base64 has no spaces, and every response has one. */
	bool challenge = step == STEP_SASL && slice_find(text, ' ') == text.len;

	/* Who sees a challenge can try passwords. */
	if (!challenge && step != STEP_DONE)
		overhear(caller, true, text);
	if (challenge)
		caller_answer_challenge(caller, text);
	else if (!mupdate_response_read(text, &caller->arena, &response))
		take_response(caller, &response);
	else if (step != STEP_BANNER) /* RFC 3656 section 3.8 */
		caller_end(caller, ERR_SYNTAX, SLICE_LIT("malformed response"));
}

/* ---- commands ---- */

/* Begins the line; the caller writes strings and its end. */
static void begin_call(struct caller *caller, uint64_t now_ms,
		       struct caller_call *call, const char *word)
{
	struct mupdate_caller *mupdate = mupdate_of(caller);

	caller_begin_call(caller, now_ms, call);
	call->tag = mupdate->next_tag++;
	buf_add_octet(&caller->out, 'X');
	buf_add_u64(&caller->out, call->tag);
	buf_add_octet(&caller->out, ' ');
	buf_add_str(&caller->out, word);
}

void mupdate_caller_write(struct caller *caller, uint64_t now_ms,
			  struct caller_call *call, enum mupdate_write write,
			  struct slice name, struct slice location,
			  struct slice acl)
{
	MUST(!mupdate_of(caller)->update);
	begin_call(caller, now_ms, call, mupdate_write_word(write));
	write_string(caller, name);
	if (write != MUPDATE_DELETE)
		write_string(caller, location);
	if (write == MUPDATE_ACTIVATE)
		write_string(caller, acl);
	buf_add_str(&caller->out, "\r\n");
}

void mupdate_caller_find(struct caller *caller, uint64_t now_ms,
			 struct caller_call *call, struct slice name)
{
	MUST(!mupdate_of(caller)->update);
	begin_call(caller, now_ms, call, "FIND");
	write_string(caller, name);
	buf_add_str(&caller->out, "\r\n");
}

void mupdate_caller_list(struct caller *caller, uint64_t now_ms,
			 struct caller_call *call, struct slice prefix)
{
	MUST(!mupdate_of(caller)->update);
	begin_call(caller, now_ms, call, "LIST");
	if (prefix.len)
		write_string(caller, prefix);
	buf_add_str(&caller->out, "\r\n");
}

void mupdate_caller_update(struct caller *caller, uint64_t now_ms,
			   struct caller_call *call)
{
	MUST(!mupdate_of(caller)->update);
	begin_call(caller, now_ms, call, "UPDATE\r\n");
	mupdate_of(caller)->update = call;
}

void mupdate_caller_sync(struct caller *caller, uint64_t now_ms,
			 struct caller_call *call)
{
	begin_call(caller, now_ms, call, "NOOP\r\n");
}

static void say_logout(struct caller *caller)
{
	buf_add_str(&caller->out, "Q01 LOGOUT\r\n");
}

const struct caller_protocol mupdate_caller_protocol = {
	.size = sizeof(struct mupdate_caller),
	.response_max = MUPDATE_COMMAND_MAX,
	.pipeline_max = MUPDATE_PIPELINE_MAX,
	.take = take_text,
	.tls_up = tls_up,
	.say_logout = say_logout,
	.sync = mupdate_caller_sync,
};
