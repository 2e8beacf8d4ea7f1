/*
 * Reading from a backend.
 *
 * FETCH responses and search results have no bound and are relayed as they
 * come. The start of each is held back, so that the death of a backend rarely
 * leaves the client in the middle of one. All others are collected and parsed.
 */
#include "base/fault.h"
#include "imap/session/session.h"
#include "proxy/pass_internal.h"

#define PASS_HELD_MAX (64 * 1024) /* bytes */

void wire_lose(struct pass *pass, struct wire *wire)
{
	wire_close(pass, wire);
	pass->reply.kind = REPLY_LOST;
}

enum imap_pass_next wire_wait(struct pass *pass, struct wire *wire)
{
	uint64_t limit_ms = pass->hook.hurry
				    ? PASS_HURRY_MS
				    : TUNED(pass_silence_ms, PASS_SILENCE_MS);

	if (pass->hook.now_ms - pass->progress_ms < limit_ms)
		return pass_wait(pass);
	wire->fault = "it does not respond";
	return pass_go(pass, pass->step);
}

/* ---- relayed responses ---- */

static bool is_shown(const struct pass *pass, const struct wire *wire)
{
	return wire == pass->selected.wire && !wire->mute_tag;
}

/* False: too little of the response has come to tell. */
static bool classify(struct pass *pass, struct wire *wire, struct slice in,
		     enum wire_mode mode)
{
	struct slice head = slice_first(in, IMAP_FRAMER_HEAD_MAX);
	size_t end = slice_find(head, '\n');
	struct imap_response response;

	if (end == head.len && head.len < IMAP_FRAMER_HEAD_MAX)
		return false;
	head.len = end;
	(void)slice_cut_end(&head, '\r');
	if (!imap_response_split(head, &response) ||
	    response.kind != IMAP_RESPONSE_UNTAGGED)
		return true;
	wire->dropping = !is_shown(pass, wire);
	if (imap_response_is(&response, "FETCH"))
		wire->relaying = mode != WIRE_MESSAGES;
	else if (imap_response_is(&response, "SEARCH") ||
		 imap_response_is(&response, "ESEARCH") ||
		 imap_response_is(&response, "SORT") ||
		 imap_response_is(&response, "THREAD"))
		wire->relaying = mode == WIRE_RELAY;
	return true;
}

/* ESEARCH names the tag of its command, which was ours. */
static void release(struct pass *pass, struct wire *wire)
{
	struct slice start = SLICE_LIT("* ESEARCH (TAG ");
	struct slice text = buf_slice(&wire->held);
	struct buf *out = pass->hook.out;

	if (slice_has_prefix_nocase(text, start)) {
		buf_add_slice(out, start);
		imap_write_string(out, false, pass->hook.command->tag);
		text = slice_from(text, slice_find(text, ')'));
	}
	buf_add_slice(out, text);
	buf_clear(&wire->held);
}

static void relay(struct pass *pass, struct wire *wire, struct slice *in)
{
	struct slice piece;
	bool ends =
		imap_framer_next(&wire->framer, in, &piece) == IMAP_FRAME_END;

	wire->relaying = !ends;
	if (wire->dropping)
		return;
	if (pass->hook.in_line) {
		buf_add_slice(pass->hook.out, piece);
	} else {
		buf_add_slice(&wire->held, piece);
		if (!ends && wire->held.len <= PASS_HELD_MAX)
			return;
		release(pass, wire);
		pass->answering = pass->passed;
	}
	pass->hook.in_line = !ends;
}

/* ---- collected responses ---- */

static enum wire_event take_tagged(struct pass *pass, struct wire *wire)
{
	const struct imap_response *response = &wire->reader.response;
	uint64_t tag;

	if (!slice_to_u64(response->tag, wire->tag, &tag)) {
		wire->fault = "it answers a command that was not sent";
		return WIRE_EMPTY;
	}
	if (tag >= wire->mute_tag)
		wire->mute_tag = 0;
	if (tag != wire->tag || !wire->busy)
		return WIRE_EMPTY;
	wire->busy = false;
	pass->reply.kind = REPLY_TAGGED;
	pass->reply.word = response->status;
	buf_set(&pass->reply.args, response->args);
	return WIRE_REPLY;
}

static enum wire_event take_response(struct pass *pass, struct wire *wire)
{
	const struct imap_response *response = &wire->reader.response;

	if (response->kind == IMAP_RESPONSE_TAGGED)
		return take_tagged(pass, wire);
	if (response->kind == IMAP_RESPONSE_CONTINUE) {
		pass->reply.kind = REPLY_CONTINUE;
		return WIRE_REPLY;
	}
	if (imap_response_is(response, "BYE"))
		wire->fault = "it has said BYE";
	else if (imap_response_is(response, "BAD"))
		wire->fault = "it has lost track of the commands";
	return wire->fault || wire->mute_tag ? WIRE_EMPTY : WIRE_UNTAGGED;
}

static enum wire_event collect(struct pass *pass, struct wire *wire,
			       struct slice *in, bool messages)
{
	switch (imap_reader_next(&wire->reader, in, PASS_RESPONSE_MAX)) {
	case IMAP_READ_MORE:
		break;
	case IMAP_READ_RESPONSE:
		return take_response(pass, wire);
	case IMAP_READ_LITERAL:
		return messages ? WIRE_LITERAL : WIRE_EMPTY;
	case IMAP_READ_DATA:
		return messages ? WIRE_DATA : WIRE_EMPTY;
	case IMAP_READ_TOO_LONG:
		wire->fault = "a response is too long";
		break;
	case IMAP_READ_MALFORMED:
		wire->fault = "a response is malformed";
		break;
	}
	return WIRE_EMPTY;
}

/* ---- events ---- */

static bool is_at_start(const struct wire *wire)
{
	return !wire->relaying && imap_framer_at_boundary(&wire->reader.framer);
}

void wire_rest(struct pass *pass, struct wire *wire)
{
	pass->port->consume(wire->socket, wire->taken);
	wire->taken = 0;
	if (!is_at_start(wire))
		return;
	imap_reader_fini(&wire->reader);
	buf_fini(&wire->held);
}

static enum wire_event read_input(struct pass *pass, struct wire *wire,
				  enum wire_mode mode)
{
	const struct buf *input = &wire->socket->in;
	struct slice in = slice_from(buf_slice(input), wire->taken);
	bool messages = mode == WIRE_MESSAGES;
	enum wire_event event = WIRE_EMPTY;

	while (event == WIRE_EMPTY && in.len > 0 && !wire->fault) {
		if (pass->hook.out->len >= IMAP_OUTPUT_HIGH)
			return WIRE_BLOCKED;
		if (is_at_start(wire) && !classify(pass, wire, in, mode))
			break;
		if (wire->relaying)
			relay(pass, wire, &in);
		else
			event = collect(pass, wire, &in, messages);
		wire->taken = input->len - in.len;
		pass->progress_ms = pass->hook.now_ms;
	}
	return event;
}

enum wire_event wire_read(struct pass *pass, struct wire *wire,
			  enum wire_mode mode)
{
	enum wire_event event = read_input(pass, wire, mode);

	if (event != WIRE_EMPTY)
		return event;
	if (wire->fault || wire->socket->state == PASS_DOWN) {
		wire_lose(pass, wire);
		return WIRE_REPLY;
	}
	pass->port->consume(wire->socket, wire->taken);
	wire->taken = 0;
	return WIRE_EMPTY;
}

/*
 * Cyrus sets \Seen before it sends the first message, so a migration need not
 * wait for a slow download.
 */
static enum imap_pass_next await_client(struct pass *pass)
{
	enum imap_kind kind = pass->hook.command->kind;

	if (pass->answering && (kind == IMAP_FETCH || imap_kind_searches(kind)))
		pass->port->leave_gates(pass->port);
	return IMAP_PASS_OUTPUT;
}

static enum imap_pass_next awaiting(struct pass *pass)
{
	struct wire *wire = pass->wire;
	const struct imap_response *response = &wire->reader.response;

	for (;;) {
		switch (wire_read(pass, wire, pass->mode)) {
		case WIRE_EMPTY:
			return wire_wait(pass, wire);
		case WIRE_BLOCKED:
			return await_client(pass);
		case WIRE_REPLY:
			pass->mode = WIRE_RELAY;
			return pass_go(pass, pass->then);
		case WIRE_UNTAGGED:
			if (!pass->listener || !pass->listener(pass, response))
				pass_show(pass, wire, response);
			break;
		case WIRE_LITERAL:
		case WIRE_DATA:
			break;
		}
	}
}

enum imap_pass_next pass_await(struct pass *pass, struct wire *wire,
			       pass_listener *listener, pass_step *then)
{
	pass->wire = wire;
	pass->listener = listener;
	pass->then = then;
	return pass_go(pass, awaiting);
}
