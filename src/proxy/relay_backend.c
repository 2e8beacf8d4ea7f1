/*
 * From the backend to the client.
 *
 * The first bytes of each response decide its fate. Most responses pass as they
 * come; the few that the relay changes or must read whole are collected.
 */
#include "imap/trace/shown.h"
#include "proxy/relay_impl.h"

static bool has_capabilities(const struct imap_response *response)
{
	/* The "]" may be beyond the head. */
	if (response->has_status)
		return slice_has_prefix_nocase(response->args,
					       SLICE_LIT("[CAPABILITY "));
	return imap_response_is(response, "CAPABILITY");
}

static enum relay_fate fate_of(const struct relay *relay)
{
	struct imap_response head;

	if (relay->stage >= RELAY_STAGE_PROBING)
		return RELAY_FATE_COLLECT;
	if (!imap_response_split(imap_framer_head(&relay->framer), &head) ||
	    head.numbered)
		return RELAY_FATE_PASS;
	if (head.kind == IMAP_RESPONSE_TAGGED &&
	    relay->stage == RELAY_STAGE_END_IDLE)
		return RELAY_FATE_COLLECT;
	if (has_capabilities(&head) || imap_response_is(&head, "ENABLED") ||
	    (imap_response_is(&head, "VANISHED") &&
	     !slice_has_prefix(head.args, SLICE_LIT("("))))
		return RELAY_FATE_COLLECT;
	return RELAY_FATE_PASS;
}

static void pass_held(struct relay *relay)
{
	relay->fate = RELAY_FATE_PASS;
	buf_add_slice(&relay->to_client, buf_slice(&relay->held));
	buf_fini(&relay->held);
}

/* A long VANISHED is legal: it passes, and only the count is lost. */
static void hold(struct relay *relay, struct slice piece)
{
	buf_add_slice(&relay->held, piece);
	if (relay->held.len <= RELAY_RESPONSE_MAX)
		return;
	if (relay->stage < RELAY_STAGE_PROBING &&
	    slice_has_prefix_nocase(buf_slice(&relay->held),
				    SLICE_LIT("* VANISHED "))) {
		relay->mailbox.untracked = true;
		pass_held(relay);
	} else {
		relay_fail(relay, "the mail server sent an oversized response");
	}
}

/* Sends a collected response, without the capabilities that are hidden. */
static void send_collected(struct relay *relay,
			   const struct imap_response *response)
{
	struct buf *out = &relay->to_client;
	struct slice raw = response->raw;
	struct slice words;

	if (imap_response_capabilities(response, &words) && words.len > 0) {
		size_t at = (size_t)(words.data - raw.data);

		buf_add_slice(out, slice_trim(slice_first(raw, at)));
		relay_filter_capabilities(words, out);
		raw = slice_from(raw, at + words.len);
	}
	buf_add_slice(out, raw);
	buf_add_str(out, "\r\n");
}

/* ---- the end of a response ---- */

/* Clients may use one tag for several commands: the oldest is meant. */
static struct relay_command *find_command(struct relay *relay, struct slice tag)
{
	LIST_FOREACH (&relay->pending, it) {
		struct relay_command *command =
			LIST_ENTRY(it, struct relay_command, link);

		if (slice_eq(relay_command_tag(command), tag))
			return command;
	}
	return NULL;
}

/* A backend may repeat a line that names no command in its answer. */
static void report(struct relay *relay, const struct relay_command *command,
		   const struct imap_response *response)
{
	struct slice object = buf_slice(&command->mailbox);
	struct command_report told = { .name = command->verb };
	bool is_shown = command->verb[0] &&
			!(command->is_doubtful && response->status == IMAP_BAD);
	enum imap_kind kind;

	if (!is_shown) {
		told.name = "unknown";
		object = SLICE_NONE;
	}
	if (response->status == IMAP_OK) {
		relay->may_be_lost &= relay->pending_count > 1;
	} else {
		if (relay->mailbox.open &&
		    imap_kind_find(slice_str(told.name), &kind) &&
		    imap_kind_uses_selected(kind))
			object = buf_slice(&relay->mailbox.name);
		told.object = slice_cut_line(&object);
		told.is_malformed = response->status == IMAP_BAD;
		told.refusal = is_shown && response->args.len > 0
				       ? response->args
				       : SLICE_LIT("refused by the backend");
	}
	relay->port->finished(relay->port, &told);
}

static void end_tagged(struct relay *relay,
		       const struct imap_response *response)
{
	struct relay_command *command = find_command(relay, response->tag);
	enum relay_effect effect;

	/* The backend has taken a literal for commands, which nothing checked.
	 */
	if (!command) {
		relay_end(relay, "the mail server answered an unknown command");
		return;
	}
	effect = command->effect;
	if (relay->probe) {
		relay_command_remove(relay, command);
		relay_move_tagged(relay, effect, response->status);
		return;
	}
	report(relay, command, response);
	relay_track_tagged(relay, command, response->status);
	if (command == relay->current)
		relay_client_answered(relay);
	relay_command_remove(relay, command);
	relay->client_ms = relay->now_ms;
	if (effect != RELAY_EFFECT_LOGOUT)
		return;
	relay->logging_out = false;
	if (response->status == IMAP_OK)
		relay_close(relay, "logout");
}

static void take_response(struct relay *relay,
			  const struct imap_response *response)
{
	bool tagged = response->kind == IMAP_RESPONSE_TAGGED;
	bool own = relay->stage == RELAY_STAGE_PROBING ||
		   (relay->stage == RELAY_STAGE_END_IDLE && tagged);

	if (relay->fate == RELAY_FATE_COLLECT && !own)
		send_collected(relay, response);
	if (tagged)
		end_tagged(relay, response);
	else if (own)
		relay_move_untagged(relay, response);
	else if (response->kind == IMAP_RESPONSE_CONTINUE)
		relay_client_go_ahead(relay);
	else if (response->has_status && response->status == IMAP_BYE)
		relay->said_bye = true;
	else
		relay_track_untagged(relay, response);
}

static void end_response(struct relay *relay)
{
	struct slice text = imap_framer_head(&relay->framer);
	struct imap_response response;

	if (relay->fate == RELAY_FATE_COLLECT) {
		text = buf_slice(&relay->held);
		(void)slice_cut_end(&text, '\n');
		(void)slice_cut_end(&text, '\r');
	}
	if (imap_response_split(text, &response))
		take_response(relay, &response);
	buf_fini(&relay->held);
	relay_advance(relay);
}

void relay_from_backend(struct relay *relay, uint64_t now_ms, struct slice in)
{
	struct imap_framer *framer = &relay->framer;

	relay->now_ms = now_ms;
	relay->backend_ms = now_ms;
	relay->notify_ms = now_ms;
	if (relay->stage < RELAY_STAGE_PROBING)
		(void)buf_reserve(&relay->to_client, in.len);
	while (in.len > 0 && relay->stage < RELAY_STAGE_MOVED) {
		enum imap_frame frame;
		struct slice piece;

		if (imap_framer_at_boundary(framer))
			relay->fate = RELAY_FATE_OPEN;
		frame = imap_framer_next(framer, &in, &piece);
		if (relay->fate == RELAY_FATE_OPEN &&
		    (frame != IMAP_FRAME_TEXT ||
		     framer->head_len == IMAP_FRAMER_HEAD_MAX)) {
			relay->fate = fate_of(relay);
			if (relay->fate == RELAY_FATE_PASS && relay->held.len)
				pass_held(relay);
		}
		if (relay->fate == RELAY_FATE_PASS)
			buf_add_slice(&relay->to_client, piece);
		else
			hold(relay, piece);
		if (frame == IMAP_FRAME_END && !relay_closing(relay))
			end_response(relay);
	}
	if (relay->to_client.len == 0)
		buf_fini(&relay->to_client);
}
