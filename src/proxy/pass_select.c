/*
 * The selected foreign mailbox: SELECT, the commands of the selected state, and
 * IDLE.
 *
 * If its wire is lost, the mailbox stays selected for the client, and the next
 * command selects it again. That is only correct if the client's sequence
 * numbers still hold, so the session ends if a message has gone meanwhile. The
 * same applies after an XFER or a migration.
 */
#include "base/fault.h"
#include "proxy/pass_internal.h"

/* How often IDLE checks the directory, and retries a lost backend. */
#define PASS_IDLE_LOOK_MS 3000

/* ---- responses for the client ---- */

static void forget_selected(struct pass *pass)
{
	buf_fini(&pass->selected.backend);
	buf_fini(&pass->selected.name);
	buf_fini(&pass->selected.client_name);
	pass->selected = (struct selected){ 0 };
	pass->hook.selected = false;
}

void pass_unselect(struct pass *pass)
{
	struct wire *wire = pass->selected.wire;

	if (wire) {
		wire_command_str(pass, wire, "UNSELECT");
		wire->busy = false;
		wire->mute_tag = wire->tag;
		wire->dropping = true;
		buf_fini(&wire->held);
	}
	forget_selected(pass);
}

static void count_gone(struct selected *selected, uint64_t count)
{
	selected->exists -=
		count < selected->exists ? (uint32_t)count : selected->exists;
}

/* Each new message has a UID of its own, so `known_uid` rises at least so. */
static void count(struct pass *pass, const struct imap_response *response)
{
	struct selected *selected = &pass->selected;
	struct uidset uids = { 0 };
	bool earlier;

	if (imap_response_is(response, "EXISTS")) {
		if (response->number > selected->exists)
			selected->known_uid +=
				response->number - selected->exists;
		selected->exists = response->number;
	} else if (imap_response_is(response, "EXPUNGE")) {
		count_gone(selected, 1);
	} else if (imap_response_is(response, "VANISHED") &&
		   imap_response_vanished(response, &earlier, &uids) &&
		   !earlier) {
		count_gone(selected, uidset_size(&uids));
	}
	uidset_fini(&uids);
}

/* Leaves out what belongs to extensions that we do not offer. */
static bool is_for_client(const struct imap_response *response)
{
	static const char names[] =
		"EXISTS RECENT EXPUNGE VANISHED FLAGS FETCH";
	static const char codes[] =
		"ALERT CLOSED COPYUID HIGHESTMODSEQ MAILBOXID NOMODSEQ "
		"PERMANENTFLAGS READ-ONLY READ-WRITE UIDNEXT UIDNOTSTICKY "
		"UIDVALIDITY UNSEEN";
	struct slice words = slice_str(response->has_status ? codes : names);
	struct slice word =
		response->has_status ? response->code : response->name;

	while (words.len > 0)
		if (slice_eq_nocase(slice_cut(&words, ' '), word))
			return true;
	return false;
}

void pass_show(struct pass *pass, const struct wire *wire,
	       const struct imap_response *response)
{
	if (wire != pass->selected.wire || !is_for_client(response))
		return;
	count(pass, response);
	buf_add_slice(pass->hook.out, response->raw);
	buf_add_str(pass->hook.out, "\r\n");
	/* Cyrus says so when the mailbox was deleted or renamed. */
	if (imap_response_has_code(response, "CLOSED"))
		forget_selected(pass);
}

/* ---- SELECT ---- */

static bool hear_picture(struct pass *pass,
			 const struct imap_response *response)
{
	struct picture *picture = &pass->picture;
	uint64_t number;

	if (imap_response_is(response, "EXISTS"))
		picture->exists = response->number;
	else if (imap_response_code_number(response, "UIDVALIDITY", UINT32_MAX,
					   &number))
		picture->uidvalidity = (uint32_t)number;
	else if (imap_response_code_number(response, "UIDNEXT", UINT32_MAX,
					   &number))
		picture->uidnext = (uint32_t)number;
	else if (imap_response_code_number(response, "HIGHESTMODSEQ",
					   UINT64_MAX, &number))
		picture->modseq = number;
	return imap_response_has_code(response, "CLOSED");
}

static bool send_select(struct pass *pass, struct slice parameters)
{
	struct buf text = { 0 };

	buf_add_str(&text, pass->selected.examined ? "EXAMINE" : "SELECT");
	if (!wire_add_name(pass, pass->wire, buf_slice(&pass->selected.name),
			   &text)) {
		buf_fini(&text);
		return false;
	}
	buf_add_slice(&text, parameters);
	wire_command(pass, pass->wire, &text);
	pass->picture = (struct picture){ 0 };
	return true;
}

static enum imap_pass_next select_answered(struct pass *pass)
{
	struct selected *selected = &pass->selected;
	const struct picture *picture = &pass->picture;
	struct slice none;

	if (!pass_reply_ok(pass)) {
		forget_selected(pass);
		return pass_answer(pass);
	}
	selected->read_only = pass_reply_code(pass, "READ-ONLY", &none);
	selected->uidvalidity = picture->uidvalidity;
	selected->known_uid = picture->uidnext ? picture->uidnext - 1 : 0;
	selected->modseq = picture->modseq;
	return pass_answer(pass);
}

static enum imap_pass_next select_send(struct pass *pass)
{
	const struct imap_command *command = pass->hook.command;
	struct selected *selected = &pass->selected;

	if (!pass->wire)
		return pass_answer(pass);
	pass->hook.selected = true;
	selected->wire = pass->wire;
	selected->examined = command->kind == IMAP_EXAMINE;
	buf_add_slice(&selected->backend, pass->place.backend);
	buf_add_slice(&selected->name, pass->place.name);
	buf_add_slice(&selected->client_name, command->select.mailbox.name);
	if (send_select(pass, pass_after_name(pass, command->text)))
		return pass_await(pass, pass->wire, hear_picture,
				  select_answered);
	forget_selected(pass);
	return pass_refuse(pass, ERR_NOTFOUND);
}

enum imap_pass_next pass_select(struct pass *pass)
{
	enum err err = pass_locate(pass, pass_subject(pass->hook.command)->name,
				   PASS_GATE_FIRST, &pass->place);

	if (err)
		return pass_not_located(pass, err);
	if (!pass->place.exists || !pass->place.backend.len)
		return IMAP_PASS_LOCAL;
	err = pass_check(&pass->place, PASS_MAY_READ);
	if (err)
		return pass_refuse(pass, err);
	/* It was enabled before the first backend was registered. */
	if (pass->hook.rev2)
		return pass_no(pass, IMAP_CODE_UNAVAILABLE,
			       "this mailbox's server lacks IMAP4rev2: "
			       "connect again to use it");
	return pass_dial(pass, pass->place.backend, select_send);
}

/* ---- selecting again ---- */

static bool hear_again(struct pass *pass, const struct imap_response *response)
{
	struct uidset uids = { 0 };

	(void)hear_picture(pass, response);
	if (imap_response_is(response, "EXPUNGE") ||
	    imap_response_is(response, "VANISHED"))
		pass->picture.shrunk = true;
	else if (imap_response_is(response, "ESEARCH") &&
		 imap_response_search(response, &pass->wire->reader.arena,
				      &uids))
		pass->picture.known = uidset_size(&uids);
	uidset_fini(&uids);
	return true;
}

/* The client has not heard of all changes, so the next try starts anew. */
static enum imap_pass_next flags_told(struct pass *pass)
{
	if (pass_reply_ok(pass))
		pass->selected.modseq = pass->picture.modseq;
	else if (pass->wire)
		wire_lose(pass, pass->wire);
	return pass_go(pass, pass->selects);
}

static enum imap_pass_next compared(struct pass *pass)
{
	struct selected *selected = &pass->selected;
	const struct picture *picture = &pass->picture;

	if (!pass->wire)
		return pass_go(pass, pass->selects);
	if (!pass_reply_ok(pass) || picture->shrunk ||
	    picture->uidvalidity != selected->uidvalidity ||
	    picture->known != selected->exists ||
	    picture->exists < selected->exists)
		return pass_close(pass, "the mailbox has changed while its "
					"server was not available");
	PROBE("pass: a mailbox was selected again");
	selected->wire = pass->wire;
	if (picture->exists > selected->exists)
		imap_write_number(pass->hook.out, picture->exists, "EXISTS");
	selected->exists = picture->exists;
	selected->known_uid = picture->uidnext ? picture->uidnext - 1 : 0;
	if (picture->modseq == selected->modseq || picture->exists == 0)
		return pass_go(pass, pass->selects);
	wire_command_str(pass, pass->wire,
			 pass->hook.condstore ? "FETCH 1:* (UID FLAGS MODSEQ)"
					      : "FETCH 1:* (UID FLAGS)");
	return pass_await(pass, pass->wire, NULL, flags_told);
}

static enum imap_pass_next selected_again(struct pass *pass)
{
	struct buf text = { 0 };

	if (!pass_reply_ok(pass) || pass->selected.known_uid == 0)
		return pass_go(pass, compared);
	buf_printf(&text, "UID SEARCH RETURN (ALL) UID 1:%u",
		   pass->selected.known_uid);
	wire_command(pass, pass->wire, &text);
	pass->mode = WIRE_SEARCHES;
	return pass_await(pass, pass->wire, hear_again, compared);
}

static enum imap_pass_next select_again(struct pass *pass)
{
	if (!pass->wire || pass->wire == pass->selected.wire)
		return pass_go(pass, pass->selects);
	if (!send_select(pass, SLICE_NONE))
		return pass_close(pass, "the mailbox is no longer there");
	return pass_await(pass, pass->wire, hear_again, selected_again);
}

enum imap_pass_next pass_use_selected(struct pass *pass, pass_step *then)
{
	pass->selects = then;
	return pass_dial(pass, buf_slice(&pass->selected.backend),
			 select_again);
}

/* ---- commands ---- */

/* XFER keeps UIDs, so the mailbox is selected again as after a failure. */
static void follow_xfer(struct pass *pass, struct slice backend)
{
	if (pass->selected.wire)
		wire_close(pass, pass->selected.wire);
	buf_set(&pass->selected.backend, backend);
}

static enum err check_selected(struct pass *pass, struct arena *arena)
{
	const struct pass_place *place = &pass->source;
	struct pass_query query = {
		.name = buf_slice(&pass->selected.name),
		.stored = true,
		.gate = PASS_GATE_FIRST,
	};
	enum err err =
		pass->port->locate(pass->port, &query, arena, &pass->source);

	if (err)
		return err;
	/* Deleted or renamed: the backend knows best what that means. */
	if (!place->exists && !place->local)
		return ERR_NONE;
	if (place->reserved)
		return ERR_UNAVAILABLE;
	if (place->backend.len == 0)
		return place->exists && place->local ? ERR_MOVED : ERR_GONE;
	if (!slice_eq(place->backend, buf_slice(&pass->selected.backend)))
		follow_xfer(pass, place->backend);
	return place->allowed & PASS_MAY_READ ? ERR_NONE : ERR_DENIED;
}

enum err pass_locate_selected(struct pass *pass)
{
	return check_selected(pass, pass->hook.arena);
}

enum imap_pass_next pass_selected_failed(struct pass *pass, enum err err)
{
	const struct selected *selected = &pass->selected;

	if (err == ERR_MOVED) {
		pass->hook.moved = (struct imap_pass_moved){
			.name = arena_slice(pass->hook.arena,
					    buf_slice(&selected->client_name)),
			.examined = selected->examined,
			.uidvalidity = selected->uidvalidity,
			.exists = selected->exists,
			.known_uid = selected->known_uid,
			.modseq = selected->modseq,
		};
		return IMAP_PASS_ADOPT;
	}
	if (err == ERR_GONE)
		return pass_close(pass, "the mailbox is no longer there");
	if (err == ERR_DENIED)
		return pass_close(pass,
				  "the right to read the mailbox was revoked");
	return pass_not_located(pass, err);
}

static enum imap_pass_next command_answered(struct pass *pass)
{
	if (pass->hook.command->kind == IMAP_CLOSE && pass_reply_ok(pass))
		forget_selected(pass);
	return pass_answer(pass);
}

/* Without a CHARSET we read UTF-8, but Cyrus ignores all that is not ASCII. */
static void add_search(const struct imap_command *command, struct buf *out)
{
	struct slice text = command->text;
	size_t keys_at =
		command->search.has_return ? slice_find(text, ')') + 1 : 0;

	buf_add_slice(out, slice_first(text, keys_at));
	text = slice_from(text, keys_at);
	if (!slice_has_prefix_nocase(text, SLICE_LIT(" CHARSET ")))
		buf_add_str(out, " CHARSET UTF-8");
	buf_add_slice(out, text);
}

static enum imap_pass_next command_send(struct pass *pass)
{
	const struct imap_command *command = pass->hook.command;
	enum imap_kind kind = command->kind;
	struct buf text = { 0 };

	if (!pass->wire)
		return pass_answer(pass);
	buf_printf(&text, "%s%s", command->uid ? "UID " : "",
		   imap_kind_name(kind));
	if (kind == IMAP_SEARCH)
		add_search(command, &text);
	else
		buf_add_slice(&text, command->text);
	wire_command(pass, pass->wire, &text);
	pass->passed = true;
	pass->wrote = !pass->selected.read_only &&
		      (kind == IMAP_STORE || kind == IMAP_EXPUNGE ||
		       kind == IMAP_CLOSE);
	return pass_await(pass, pass->wire, NULL, command_answered);
}

static bool lacks_right(const struct pass *pass)
{
	enum imap_kind kind = pass->hook.command->kind;
	uint32_t allowed = pass->source.allowed;

	if (!pass->source.exists)
		return false;
	if (kind == IMAP_EXPUNGE)
		return !(allowed & PASS_MAY_EXPUNGE);
	return kind == IMAP_STORE && !(allowed & PASS_MAY_STORE);
}

enum imap_pass_next pass_selected_command(struct pass *pass)
{
	const struct imap_command *command = pass->hook.command;
	bool searches = imap_kind_searches(command->kind);
	enum err err;

	if (pass->hook.command->kind == IMAP_CLOSE &&
	    pass->selected.read_only) {
		pass_unselect(pass);
		return pass_ok(pass);
	}
	if (searches && !command->search.program)
		return pass_no(pass, IMAP_CODE_BADCHARSET,
			       "unknown character set");
	if (searches && (command->search.returns & IMAP_SEARCH_UPDATE))
		return pass_no(pass, IMAP_CODE_CANNOT,
			       "UPDATE is not available in this mailbox");
	err = pass_locate_selected(pass);
	if (err)
		return pass_selected_failed(pass, err);
	if (lacks_right(pass))
		return pass_refuse(pass, ERR_DENIED);
	return pass_use_selected(pass, command_send);
}

/* ---- IDLE ---- */

/* IDLE changes nothing, so it neither stays in the gate nor waits for it. */
static enum err idle_look(struct pass *pass)
{
	struct arena arena = { 0 };
	enum err err = check_selected(pass, &arena);

	pass->source = (struct pass_place){ 0 };
	arena_fini(&arena);
	pass->port->leave_gates(pass->port);
	pass->until_ms =
		pass->hook.now_ms + TUNED(pass_idle_look_ms, PASS_IDLE_LOOK_MS);
	return err == ERR_BUSY || err == ERR_UNAVAILABLE ? ERR_NONE : err;
}

static enum imap_pass_next idle_rest(struct pass *pass)
{
	pass->idling = true;
	pass->port->alarm(pass->port,
			  (uint32_t)(pass->until_ms - pass->hook.now_ms));
	return IMAP_PASS_INPUT;
}

/* The backend is down, or does not idle. The client's IDLE goes on. */
static enum imap_pass_next idle_paused(struct pass *pass)
{
	if (pass->idle_ended)
		return pass_answer(pass);
	if (pass->hook.now_ms >= pass->until_ms)
		return pass_go(pass, pass_idle);
	return idle_rest(pass);
}

/* Without IDLE at the backend, a NOOP in each round brings the changes. */
static enum imap_pass_next idle_poll(struct pass *pass)
{
	wire_command_str(pass, pass->wire, "NOOP");
	return pass_await(pass, pass->wire, NULL, idle_paused);
}

static enum imap_pass_next idle_quiet(struct pass *pass, struct wire *wire)
{
	struct buf done = { 0 };
	enum err err;

	if (pass->hook.in_line)
		return wire_wait(pass, wire);
	if (pass->idle_ended) {
		buf_add_str(&done, "DONE\r\n");
		wire_send(pass, wire, &done);
		return pass_await(pass, wire, NULL, pass_answer);
	}
	err = pass->hook.now_ms >= pass->until_ms ? idle_look(pass) : ERR_NONE;
	if (err)
		return pass_selected_failed(pass, err);
	if (!pass->wire)
		return pass_go(pass, pass_idle);
	wire_rest(pass, wire);
	return idle_rest(pass);
}

static enum imap_pass_next idle_relay(struct pass *pass)
{
	struct wire *wire = pass->wire;
	enum wire_event event;

	while ((event = wire_read(pass, wire, WIRE_RELAY)) == WIRE_UNTAGGED)
		pass_show(pass, wire, &wire->reader.response);
	if (event == WIRE_BLOCKED)
		return IMAP_PASS_OUTPUT;
	if (event == WIRE_EMPTY)
		return idle_quiet(pass, wire);
	if (pass->wire && wire->busy)
		wire_lose(pass, wire);
	return pass_go(pass, idle_paused);
}

static enum imap_pass_next idle_answered(struct pass *pass)
{
	if (pass->reply.kind == REPLY_CONTINUE)
		return pass_go(pass, idle_relay);
	return pass_go(pass, pass->wire ? idle_poll : idle_paused);
}

static enum imap_pass_next idle_send(struct pass *pass)
{
	/* A slow attempt is followed by a full pause, in which DONE is read. */
	pass->until_ms =
		pass->hook.now_ms + TUNED(pass_idle_look_ms, PASS_IDLE_LOOK_MS);
	if (!pass->wire)
		return pass_go(pass, idle_paused);
	wire_command_str(pass, pass->wire, "IDLE");
	return pass_await(pass, pass->wire, NULL, idle_answered);
}

enum imap_pass_next pass_idle(struct pass *pass)
{
	enum err err = pass->hook.selected ? idle_look(pass) : ERR_GONE;

	if (err)
		return pass_selected_failed(pass, err);
	return pass_use_selected(pass, idle_send);
}
