/*
 * The life of a relay: its start, its deadlines and its end.
 */
#include "proxy/relay.h"

#include "base/mem.h"
#include "base/panic.h"
#include "proxy/relay_impl.h"

/* ---- capabilities ---- */

/* They change the byte stream or the login, or name servers behind the relay.
 */
static bool is_hidden(struct slice word)
{
	static const char *const names[] = {
		"STARTTLS",        "LOGINDISABLED",     "UNAUTHENTICATE",
		"LOGIN-REFERRALS", "MAILBOX-REFERRALS",
	};
	static const char *const prefixes[] = { "AUTH=", "COMPRESS=",
						"MUPDATE=" };

	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (slice_eq_nocase(word, slice_str(names[i])))
			return true;
	for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
		if (slice_has_prefix_nocase(word, slice_str(prefixes[i])))
			return true;
	return false;
}

void relay_filter_capabilities(struct slice words, struct buf *out)
{
	while (words.len > 0) {
		struct slice word = slice_cut(&words, ' ');

		if (word.len == 0 || is_hidden(word))
			continue;
		buf_add_octet(out, ' ');
		buf_add_slice(out, word);
	}
	buf_add_str(out, " COMPRESS=DEFLATE");
}

/* ---- start and end ---- */

struct relay *relay_new(const struct relay_config *config,
			struct relay_port *port, struct slice tag,
			struct slice capabilities, uint64_t now_ms)
{
	struct relay *relay = mem_zalloc(1, sizeof(*relay));
	struct buf *out = &relay->to_client;

	relay->config = config;
	relay->port = port;
	list_init(&relay->pending);
	relay->now_ms = now_ms;
	relay->client_ms = now_ms;
	relay->backend_ms = now_ms;
	relay->notify_ms = now_ms;
	relay->backend_has_condstore =
		imap_words_have(capabilities, "CONDSTORE") ||
		imap_words_have(capabilities, "QRESYNC");
	buf_add_slice(out, tag);
	buf_add_str(out, " OK ");
	if (capabilities.len > 0) {
		buf_add_str(out, "[CAPABILITY");
		relay_filter_capabilities(capabilities, out);
		buf_add_str(out, "] ");
	}
	buf_add_str(out, "logged in\r\n");
	return relay;
}

void relay_free(struct relay **relayp)
{
	struct relay *relay = *relayp;

	*relayp = NULL;
	LIST_FOREACH_SAFE (&relay->pending, it)
		relay_command_remove(
			relay, LIST_ENTRY(it, struct relay_command, link));
	relay_probe_free(relay);
	relay_fence_reset(relay);
	buf_fini(&relay->to_client);
	buf_fini(&relay->to_backend);
	buf_fini(&relay->line);
	buf_fini(&relay->held);
	buf_fini(&relay->own);
	buf_fini(&relay->mailbox.name);
	mem_free(relay);
}

/* ---- pending commands ---- */

struct relay_command *relay_command_add(struct relay *relay, struct slice tag)
{
	struct relay_command *command = mem_zalloc(1, sizeof(*command));

	MUST(tag.len > 0 && tag.len <= RELAY_TAG_MAX);
	memcpy(command->tag, tag.data, tag.len);
	command->tag_len = (uint8_t)tag.len;
	/* Commands behind a backend that is silent do not extend its time. */
	if (!relay_is_working(relay))
		relay->backend_ms = relay->now_ms;
	list_append(&relay->pending, &command->link);
	relay->pending_count++;
	return command;
}

void relay_command_remove(struct relay *relay, struct relay_command *command)
{
	if (relay->current == command)
		relay->current = NULL;
	list_remove(&command->link);
	relay->pending_count--;
	buf_fini(&command->mailbox);
	mem_free(command);
}

/* ---- state ---- */

struct buf *relay_to_client(struct relay *relay)
{
	return &relay->to_client;
}

struct buf *relay_to_backend(struct relay *relay)
{
	return &relay->to_backend;
}

bool relay_is_working(const struct relay *relay)
{
	unsigned idle = relay->input == RELAY_INPUT_DONE &&
			relay->stage < RELAY_STAGE_END_IDLE;

	return relay->stage != RELAY_STAGE_CLOSED &&
	       relay->pending_count > idle;
}

bool relay_is_blocked(const struct relay *relay)
{
	return relay->blocked && relay->stage == RELAY_STAGE_OPEN;
}

bool relay_is_in_response(const struct relay *relay)
{
	return !imap_framer_at_boundary(&relay->framer);
}

bool relay_closing(const struct relay *relay)
{
	return relay->stage == RELAY_STAGE_CLOSED;
}

size_t relay_memory(const struct relay *relay)
{
	return relay->line.len + relay->fenced.len +
	       relay->pending_count * sizeof(struct relay_command);
}

/* The client has the start of a response: nothing else may be written. */
static bool is_in_response(const struct relay *relay)
{
	return relay->fate == RELAY_FATE_PASS &&
	       !imap_framer_at_boundary(&relay->framer);
}

static void send_own(struct relay *relay)
{
	if (relay->own.len == 0 || is_in_response(relay))
		return;
	buf_add_slice(&relay->to_client, buf_slice(&relay->own));
	buf_fini(&relay->own);
}

/* ---- closing ---- */

void relay_close(struct relay *relay, const char *why)
{
	if (relay->stage == RELAY_STAGE_CLOSED)
		return;
	relay->stage = RELAY_STAGE_CLOSED;
	relay->port->bye(relay->port, why);
}

static void say_bye(struct relay *relay, enum imap_code code, const char *why)
{
	if (relay->stage == RELAY_STAGE_CLOSED)
		return;
	if (!relay->said_bye)
		imap_write_untagged(&relay->own, IMAP_BYE, code, why);
	send_own(relay);
	relay_close(relay, why);
}

static void add_no(struct relay *relay, struct slice tag, const char *why)
{
	if (tag.len > 0)
		imap_write_tagged(&relay->own, tag, IMAP_NO,
				  IMAP_CODE_UNAVAILABLE, why);
}

void relay_fail(struct relay *relay, const char *why)
{
	if (relay->stage == RELAY_STAGE_CLOSED)
		return;
	if (relay->probe)
		add_no(relay, buf_slice(&relay->probe->idle_tag), why);
	else
		LIST_FOREACH (&relay->pending, it) {
			const struct relay_command *command =
				LIST_ENTRY(it, struct relay_command, link);

			if (command->reads || command == relay->current)
				add_no(relay, relay_command_tag(command), why);
		}
	if (relay->blocked)
		add_no(relay, relay_line_tag(buf_slice(&relay->line)), why);
	say_bye(relay, IMAP_CODE_UNAVAILABLE, why);
}

void relay_backend_lost(struct relay *relay)
{
	if (relay->said_bye && relay->logging_out)
		relay_close(relay, "logout");
	else if (relay->said_bye)
		relay_fail(relay, "the mail server has ended the session");
	else if (relay->stage != RELAY_STAGE_MOVED)
		relay_fail(relay, "lost the connection to the mail server");
}

void relay_end(struct relay *relay, const char *why)
{
	say_bye(relay, IMAP_CODE_NONE, why);
}

void relay_shutdown(struct relay *relay, const char *why)
{
	if (relay->probe) {
		relay_fail(relay, why);
	} else if (relay->stage != RELAY_STAGE_CLOSED) {
		relay->stage = RELAY_STAGE_STOPPING;
		relay->why = why;
		relay_advance(relay);
	}
}

void relay_move(struct relay *relay)
{
	if (relay->stage != RELAY_STAGE_OPEN)
		return;
	relay->stage = RELAY_STAGE_MOVING;
	relay_advance(relay);
}

void relay_advance(struct relay *relay)
{
	bool between = relay->input == RELAY_INPUT_COMMAND ||
		       relay->input == RELAY_INPUT_DONE;

	if (relay->stage == RELAY_STAGE_CLOSED)
		return;
	send_own(relay);
	if (relay_is_working(relay) || !imap_framer_at_boundary(&relay->framer))
		return;
	if (relay->stage == RELAY_STAGE_STOPPING)
		relay_fail(relay, relay->why);
	else if (relay->stage == RELAY_STAGE_MOVING && between)
		relay_move_begin(relay);
}

/* ---- time ---- */

static bool awaits_client(const struct relay *relay)
{
	return relay->input == RELAY_INPUT_LITERAL ||
	       relay->input == RELAY_INPUT_REST;
}

static bool awaits_backend(const struct relay *relay)
{
	return relay_is_working(relay) ||
	       !imap_framer_at_boundary(&relay->framer);
}

/* Some backends send nothing in IDLE, and NAT devices drop such connections. */
static uint64_t notify(struct relay *relay)
{
	uint32_t interval_ms = relay->config->imap->idle_notify_ms;

	if (relay->input != RELAY_INPUT_DONE || interval_ms == 0)
		return UINT64_MAX;
	if (relay->now_ms >= relay->notify_ms + interval_ms) {
		imap_write_untagged(&relay->to_client, IMAP_OK, IMAP_CODE_NONE,
				    "still here");
		relay->notify_ms = relay->now_ms;
	}
	return relay->notify_ms + interval_ms;
}

static uint64_t fail_at(struct relay *relay, uint64_t at_ms, const char *why)
{
	if (relay->now_ms < at_ms)
		return at_ms;
	relay_fail(relay, why);
	return UINT64_MAX;
}

uint64_t relay_tick(struct relay *relay, uint64_t now_ms, bool paused)
{
	const struct relay_config *config = relay->config;
	uint64_t idle_at_ms = relay->client_ms + config->imap->idle_timeout_ms;
	uint64_t notify_at_ms;

	relay->now_ms = now_ms;
	if (relay->stage >= RELAY_STAGE_MOVED)
		return UINT64_MAX;
	/* The stream cuts off a client that does not read. */
	if (paused) {
		relay->backend_ms = now_ms;
		relay->client_ms = now_ms;
		return now_ms + config->silence_ms / 2;
	}
	if (awaits_client(relay))
		return fail_at(relay, relay->client_ms + config->stall_ms,
			       "the command was not completed in time");
	if (awaits_backend(relay))
		return fail_at(relay, relay->backend_ms + config->silence_ms,
			       "the mail server does not answer");
	if (relay->blocked)
		return UINT64_MAX;
	if (now_ms >= idle_at_ms) {
		relay_end(relay, "idle for too long");
		return UINT64_MAX;
	}
	notify_at_ms = notify(relay);
	return notify_at_ms < idle_at_ms ? notify_at_ms : idle_at_ms;
}
