/*
 * From the client to the backend.
 *
 * A line is sent when it is whole, a literal as it comes. The LF of a command's
 * first line is taken only when the command is admitted: after a move, the
 * local session reads it and runs the command.
 */
#include "base/text/literal.h"
#include "imap/parser.h"
#include "imap/scan.h"
#include "imap/trace/shown.h"
#include "proxy/relay_impl.h"

struct slice relay_line_tag(struct slice line)
{
	struct slice tag;

	(void)slice_cut_end(&line, '\r');
	tag = slice_cut(&line, ' ');
	for (size_t i = 0; i < tag.len; i++)
		if (!imap_octet_is(tag.data[i], IMAP_OCTET_TAG))
			return SLICE_NONE;
	return tag.len <= IMAP_TAG_MAX ? tag : SLICE_NONE;
}

static bool is_word(struct slice word, const char *name)
{
	return slice_eq_nocase(word, slice_str(name));
}

/* ---- the first line ---- */

/* Why the relay answers BAD itself; NULL: the command may be sent. */
static const char *why_bad(struct slice tag, struct slice verb)
{
	if (tag.len == 0)
		return "invalid tag";
	if (tag.len > RELAY_TAG_MAX)
		return "the tag is too long";
	if (verb.len == 0)
		return "expected a command";
	for (size_t i = 0; i < verb.len; i++)
		if (!imap_octet_is(verb.data[i], IMAP_OCTET_ATOM))
			return "unknown command";
	if (is_word(verb, "LOGIN") || is_word(verb, "AUTHENTICATE") ||
	    is_word(verb, "STARTTLS"))
		return "already logged in";
	if (is_word(verb, "UNAUTHENTICATE"))
		return "unknown command";
	return NULL;
}

/* Reads the head of the waiting line. False: it names no command. */
static bool read_head(const struct relay *relay, struct imap_command *command_r)
{
	struct slice rest = slice_trim(buf_slice(&relay->line));
	struct slice verb;

	*command_r = (struct imap_command){ .tag = slice_cut(&rest, ' ') };
	verb = slice_cut(&rest, ' ');
	command_r->uid = is_word(verb, "UID");
	if (command_r->uid)
		verb = slice_cut(&rest, ' ');
	command_r->text = rest;
	return imap_kind_find(verb, &command_r->kind);
}

/* Once for each command. Its answer comes too late to judge the next line. */
static void note_command(struct relay *relay)
{
	struct relay_port *port = relay->port;
	struct imap_command command;
	bool is_named = read_head(relay, &command);
	bool is_doubtful = relay->may_be_lost;
	struct buf line = { 0 };

	relay->may_be_lost |= !is_named || imap_kind_risks_step(command.kind);
	if (!is_named || !port->trace || !port->is_traced(port))
		return;
	if (is_doubtful)
		buf_printf(&line, "... %s ...", imap_kind_name(command.kind));
	else
		imap_show_command(&command, false, &line);
	port->trace(port, buf_slice(&line));
	buf_fini(&line);
}

/* The relay has answered the waiting line itself. */
static void report(struct relay *relay, enum imap_status_word word,
		   const char *why)
{
	struct imap_command command;
	const struct command_report told = {
		.name = read_head(relay, &command)
				? imap_kind_name(command.kind)
				: "unknown",
		.refusal = slice_str(why),
		.is_malformed = word == IMAP_BAD,
	};

	note_command(relay);
	relay->port->finished(relay->port, &told);
}

static void reject(struct relay *relay, struct slice tag,
		   enum imap_status_word word, const char *why)
{
	enum imap_code code =
		word == IMAP_NO ? IMAP_CODE_UNAVAILABLE : IMAP_CODE_NONE;

	imap_write_tagged(&relay->own, tag, word, code, why);
	report(relay, word, why);
	relay->dropping = true;
	if (word == IMAP_BAD && ++relay->bad >= IMAP_BAD_MAX)
		relay_end(relay, "too many bad commands");
}

static bool is_admitted(struct relay *relay, struct slice verb)
{
	/* Set first, so that the command gets a NO if `admit` ends the relay.
	 */
	relay->blocked = true;
	if (relay->stage != RELAY_STAGE_OPEN)
		return false;
	if (!is_word(verb, "LOGOUT") && !relay->port->admit(relay->port))
		return false;
	relay->blocked = relay->stage != RELAY_STAGE_OPEN;
	return !relay->blocked;
}

/* ---- COMPRESS (RFC 4978) ---- */

/* All that the client is owed so far is in `to_client`. */
static bool is_quiet(const struct relay *relay)
{
	return relay->pending_count == 0 &&
	       imap_framer_at_boundary(&relay->framer);
}

static void refuse_compress(struct relay *relay, struct slice tag,
			    enum imap_code code, const char *why)
{
	imap_write_tagged(&relay->to_client, tag, IMAP_NO, code, why);
	report(relay, IMAP_NO, why);
}

/* The backend never hears of it. False: the command has to wait. */
static bool run_compress(struct relay *relay, struct slice tag,
			 struct slice args)
{
	relay->blocked = relay->stage != RELAY_STAGE_OPEN;
	relay->awaits_quiet = !is_quiet(relay);
	if (relay->blocked || relay->awaits_quiet)
		return false;
	relay->dropping = true;
	if (!is_word(slice_trim(args), "DEFLATE")) {
		reject(relay, tag, IMAP_BAD, "unknown compression algorithm");
	} else if (relay->enabled.compressed) {
		refuse_compress(relay, tag, IMAP_CODE_COMPRESSIONACTIVE,
				"DEFLATE is active already");
	} else if (!relay->port->reserve_compression(relay->port)) {
		refuse_compress(relay, tag, IMAP_CODE_LIMIT,
				IMAP_COMPRESS_LIMIT_TEXT);
	} else {
		imap_write_tagged(&relay->to_client, tag, IMAP_OK,
				  IMAP_CODE_NONE, "DEFLATE active");
		report(relay, IMAP_OK, "");
		relay->port->compress(relay->port);
		relay->enabled.compressed = true;
		relay->feed_ends = true;
	}
	return true;
}

/* ---- other commands ---- */

/* Replaces the waiting line, into which `tag` and `args` point. */
static void rewrite_as_examine(struct relay *relay, struct slice tag,
			       struct slice args)
{
	struct buf line = { 0 };

	buf_add_slice(&line, tag);
	buf_add_str(&line, " EXAMINE ");
	buf_add_slice(&line, args);
	buf_fini(&relay->line);
	relay->line = line;
	relay->current->effect = RELAY_EFFECT_EXAMINE;
}

/* False: the command has to wait. */
static bool pass_fence(struct relay *relay, struct slice tag, struct slice verb,
		       struct slice args)
{
	enum relay_verdict verdict = relay_fence_command(relay, verb, args);

	if (verdict == RELAY_MOVED)
		reject(relay, tag, IMAP_NO, RELAY_MOVED_TEXT);
	if (verdict != RELAY_GO)
		return verdict != RELAY_WAIT;
	relay->bad = 0;
	relay->current = relay_command_add(relay, tag);
	relay->current->is_doubtful = relay->may_be_lost;
	note_command(relay);
	relay_track_command(relay, relay->current, verb, args);
	relay->logging_out = relay->current->effect == RELAY_EFFECT_LOGOUT;
	if (relay_fence_selects_old_copy(relay, verb, args))
		rewrite_as_examine(relay, tag, args);
	return true;
}

/* False: the command has to wait. */
static bool begin_command(struct relay *relay, struct slice line)
{
	struct slice tag = relay_line_tag(line);
	struct slice args = slice_from(line, tag.len + 1);
	struct slice verb = slice_cut(&args, ' ');
	const char *bad = why_bad(tag, verb);
	bool refuse = relay->refuse;

	relay->refuse = false;
	relay->awaits_quiet = false;
	relay->dropping = false;
	if (bad) {
		reject(relay, tag, IMAP_BAD, bad);
	} else if (refuse) {
		reject(relay, tag, IMAP_NO,
		       "the mail server cannot be used now, try again later");
	} else if (is_word(verb, "COMPRESS")) {
		return run_compress(relay, tag, args);
	} else {
		return is_admitted(relay, verb) &&
		       pass_fence(relay, tag, verb, args);
	}
	return true;
}

/* ---- lines and literals ---- */

static void begin_literal(struct relay *relay)
{
	relay->input =
		relay->literal_left ? RELAY_INPUT_LITERAL : RELAY_INPUT_REST;
}

static void end_command(struct relay *relay)
{
	relay->input = RELAY_INPUT_COMMAND;
	relay->current = NULL;
	relay_fence_reset(relay);
}

/* Decides what follows a line of a command. */
static void follow_line(struct relay *relay, struct slice line)
{
	struct literal literal = { 0 };
	bool announces = literal_cut(&line, &literal);
	bool idle =
		relay->current && relay->current->effect == RELAY_EFFECT_IDLE;

	relay->literal_left = literal.size;
	if (announces && !literal.sync)
		begin_literal(relay);
	else if (relay->current && (announces || idle))
		relay->input = RELAY_INPUT_GO_AHEAD;
	else
		end_command(relay);
}

void relay_client_go_ahead(struct relay *relay)
{
	if (relay->input != RELAY_INPUT_GO_AHEAD)
		return;
	relay->client_ms = relay->now_ms;
	if (relay->current->effect == RELAY_EFFECT_IDLE)
		relay->input = RELAY_INPUT_DONE;
	else
		begin_literal(relay);
}

/* What the client has announced without waiting still comes. */
void relay_client_answered(struct relay *relay)
{
	if (relay->input == RELAY_INPUT_GO_AHEAD ||
	    relay->input == RELAY_INPUT_DONE)
		end_command(relay);
}

/* False: the command has to wait. */
static bool end_line(struct relay *relay)
{
	struct slice line = buf_slice(&relay->line);
	enum relay_input input = relay->input;

	(void)slice_cut_end(&line, '\r');
	if (input == RELAY_INPUT_COMMAND && !begin_command(relay, line))
		return false;
	if (input == RELAY_INPUT_REST && !relay_fence_rest(relay, line))
		return false;
	line = buf_slice(&relay->line); /* it may have been rewritten */
	(void)slice_cut_end(&line, '\r');
	if (input != RELAY_INPUT_COMMAND)
		relay->backend_ms = relay->now_ms;
	if (!relay->dropping) {
		buf_add_slice(&relay->to_backend, line);
		buf_add_str(&relay->to_backend, "\r\n");
	}
	if (input == RELAY_INPUT_DONE)
		end_command(relay);
	else
		follow_line(relay, line);
	buf_fini(&relay->line);
	return true;
}

static void take_line(struct relay *relay, struct slice *in)
{
	size_t len = slice_find(*in, '\n');

	if (relay->line.len + len > IMAP_LINE_MAX) {
		relay_end(relay, "the line is too long");
		return;
	}
	buf_add_slice(&relay->line, slice_first(*in, len));
	*in = slice_from(*in, len);
	if (in->len > 0 && end_line(relay))
		*in = slice_from(*in, 1);
}

static void take_literal(struct relay *relay, struct slice *in)
{
	struct slice bytes = slice_first(
		*in, relay->literal_left < in->len ? (size_t)relay->literal_left
						   : in->len);

	*in = slice_from(*in, bytes.len);
	relay->literal_left -= bytes.len;
	relay->backend_ms = relay->now_ms;
	if (!relay->dropping)
		buf_add_slice(&relay->to_backend, bytes);
	if (relay->current)
		relay_track_literal(relay->current, bytes);
	relay_fence_collect(relay, bytes);
	begin_literal(relay);
}

bool relay_wants_input(const struct relay *relay)
{
	if (relay->stage >= RELAY_STAGE_END_IDLE ||
	    relay->input == RELAY_INPUT_GO_AHEAD)
		return false;
	if (relay->input != RELAY_INPUT_COMMAND)
		return true;
	if (relay->awaits_quiet && !is_quiet(relay))
		return false;
	return !relay->blocked && !relay->logging_out && relay->own.len == 0 &&
	       relay->pending_count < RELAY_PENDING_MAX;
}

size_t relay_from_client(struct relay *relay, uint64_t now_ms, struct slice in)
{
	size_t before = in.len;

	relay->now_ms = now_ms;
	relay->client_ms = now_ms;
	relay->feed_ends = false;
	while (in.len > 0 && !relay->feed_ends && relay_wants_input(relay)) {
		if (relay->input == RELAY_INPUT_LITERAL)
			take_literal(relay, &in);
		else
			take_line(relay, &in);
		relay_advance(relay);
	}
	return before - in.len;
}

void relay_unblock(struct relay *relay, bool refuse)
{
	if (!relay_is_blocked(relay))
		return;
	relay->blocked = false;
	relay->refuse = refuse;
}
