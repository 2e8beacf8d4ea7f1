/*
 * The life of a pass: which flow runs a command, and how commands end.
 */
#include "proxy/pass.h"

#include <string.h>

#include "base/mem.h"
#include "base/panic.h"
#include "imap/scan.h"
#include "proxy/pass_internal.h"

/* A waiting pass looks at the time at least this often. */
#define PASS_LOOK_MS 1000

static struct pass *pass_of(struct imap_pass *hook)
{
	return container_of(hook, struct pass, hook);
}

/* ---- steps ---- */

/* The caller's loop runs it, so that long chains need no stack. */
enum imap_pass_next pass_go(struct pass *pass, pass_step *step)
{
	pass->step = step;
	pass->again = true;
	return IMAP_PASS_WAIT;
}

enum imap_pass_next pass_wait(struct pass *pass)
{
	pass->port->alarm(pass->port, PASS_LOOK_MS);
	return IMAP_PASS_WAIT;
}

static enum imap_pass_next refreshing(struct pass *pass)
{
	if (pass->port->freshness == PASS_REFRESHING)
		return pass_wait(pass);
	return pass_go(pass, pass->resolved);
}

enum imap_pass_next pass_refresh(struct pass *pass, pass_step *then)
{
	pass->resolved = then;
	pass->port->refresh(pass->port);
	return pass_go(pass, refreshing);
}

/* ---- names ---- */

enum err pass_locate(struct pass *pass, struct slice name, enum pass_gate gate,
		     struct pass_place *place_r)
{
	struct pass_query query = { .name = name, .gate = gate };

	return pass->port->locate(pass->port, &query, pass->hook.arena,
				  place_r);
}

enum imap_pass_next pass_not_located(struct pass *pass, enum err err)
{
	if (err == ERR_BUSY && !pass->hook.hurry)
		return pass_wait(pass);
	return pass_refuse(pass, ERR_UNAVAILABLE);
}

enum err pass_check(const struct pass_place *place, enum pass_action action)
{
	if (!place->exists || !(place->allowed & PASS_MAY_KNOW))
		return ERR_NOTFOUND;
	if (place->reserved)
		return ERR_UNAVAILABLE;
	if (place->allowed & action)
		return ERR_NONE;
	return place->allowed & PASS_MAY_LIST ? ERR_DENIED : ERR_NOTFOUND;
}

struct slice pass_after_name(struct pass *pass, struct slice text)
{
	struct imap_scan scan = {
		.pos = text.data,
		.end = text.data + text.len,
		.arena = pass->hook.arena,
		.utf8 = true,
	};
	struct imap_mailbox name;

	(void)imap_scan_try(&scan, ' ');
	if (!imap_scan_mailbox(&scan, &name))
		return SLICE_NONE;
	return slice_from(text, (size_t)(scan.pos - text.data));
}

const struct imap_mailbox *pass_subject(const struct imap_command *command)
{
	static const struct imap_mailbox inbox = {
		.name = { (const uint8_t *)"INBOX", 5 },
		.valid = true,
	};

	enum imap_kind kind = command->kind;

	/* The home backend has the subscriptions. */
	if (imap_kind_lists(kind) || kind == IMAP_UNSUBSCRIBE)
		return &inbox;
	/* These name a mailbox, but are never passed on. */
	if (kind == IMAP_GETMETADATA || kind == IMAP_SETMETADATA ||
	    kind == IMAP_GETQUOTA || kind == IMAP_GETQUOTAROOT ||
	    kind == IMAP_SETQUOTA || kind == IMAP_REPLACE)
		return NULL;
	return imap_command_named(command);
}

/* ---- ends ---- */

static struct buf *begin_end(struct pass *pass, enum imap_status_word word)
{
	pass->hook.word = word;
	buf_clear(&pass->hook.line);
	return &pass->hook.line;
}

enum imap_pass_next pass_ok(struct pass *pass)
{
	const struct imap_command *command = pass->hook.command;

	buf_printf(begin_end(pass, IMAP_OK), "%s%s completed\r\n",
		   command->uid ? "UID " : "", imap_kind_name(command->kind));
	return IMAP_PASS_DONE;
}

enum imap_pass_next pass_no(struct pass *pass, enum imap_code code,
			    const char *text)
{
	imap_code(begin_end(pass, IMAP_NO), code);
	imap_end_text(&pass->hook.line, text);
	return IMAP_PASS_DONE;
}

/* Without a majority, the mailbox may be on a server that is not known here. */
static bool may_be_elsewhere(const struct pass *pass)
{
	return pass->port->freshness == PASS_STALE &&
	       pass_subject(pass->hook.command);
}

enum imap_pass_next pass_refuse(struct pass *pass, enum err err)
{
	if ((err == ERR_NOTFOUND || err == ERR_DENIED) &&
	    may_be_elsewhere(pass))
		err = ERR_UNAVAILABLE;
	return pass_no(pass, imap_code_of_err(err), err_text(err));
}

enum imap_pass_next pass_refuse_target(struct pass *pass, enum err err)
{
	if (err == ERR_NOTFOUND && !may_be_elsewhere(pass))
		return pass_no(pass, IMAP_CODE_TRYCREATE, "no such mailbox");
	return pass_refuse(pass, err);
}

enum imap_pass_next pass_close(struct pass *pass, const char *why)
{
	pass->hook.why = why;
	return IMAP_PASS_CLOSE;
}

bool pass_reply_code(const struct pass *pass, const char *code,
		     struct slice *args_r)
{
	struct slice text = buf_slice(&pass->reply.args);

	if (!slice_has_prefix(text, SLICE_LIT("[")))
		return false;
	*args_r = slice_from(slice_first(text, slice_find(text, ']')), 1);
	return slice_eq_nocase(slice_cut(args_r, ' '), slice_str(code));
}

enum imap_pass_next pass_answer(struct pass *pass)
{
	struct slice text = buf_slice(&pass->reply.args);
	struct slice url;
	struct buf *line;

	if (pass->reply.kind != REPLY_TAGGED && pass->wrote)
		return pass_close(pass, "the backend has failed, and the "
					"outcome of the command is unknown");
	if (pass->reply.kind != REPLY_TAGGED)
		return pass_no(pass, IMAP_CODE_UNAVAILABLE,
			       "the server with this mailbox is not available");
	/* Clients cannot follow a referral to a backend. */
	if (pass_reply_code(pass, "REFERRAL", &url))
		return pass_no(pass, IMAP_CODE_UNAVAILABLE,
			       "the mailbox is moving to another server");
	/* Older servers send no code for a missing mailbox. */
	if (pass->reply.word == IMAP_NO && may_be_elsewhere(pass) &&
	    (!pass->wrote || pass_reply_code(pass, "TRYCREATE", &url)))
		return pass_refuse(pass, ERR_UNAVAILABLE);
	line = begin_end(pass, pass->reply.word);
	for (size_t i = 0; i < text.len; i++)
		buf_add_octet(line, text.data[i] < ' ' ? ' ' : text.data[i]);
	buf_add_str(line, text.len ? "\r\n" : "done\r\n");
	return IMAP_PASS_DONE;
}

/* ---- the hook ---- */

static enum imap_pass_next begin(struct pass *pass)
{
	enum imap_kind kind = pass->hook.command->kind;

	if (kind == IMAP_SELECT || kind == IMAP_EXAMINE)
		return pass_refresh(pass, pass_select);
	if (kind == IMAP_COPY || kind == IMAP_MOVE)
		return pass_refresh(pass, pass_copy);
	if (imap_kind_lists(kind))
		return pass_refresh(pass, pass_list);
	if (kind == IMAP_SUBSCRIBE || kind == IMAP_UNSUBSCRIBE)
		return pass_refresh(pass, pass_subscribe);
	if (kind == IMAP_IDLE)
		return pass_go(pass, pass_idle);
	if (pass_subject(pass->hook.command))
		return pass_refresh(pass, pass_named_command);
	return pass_go(pass, pass_selected_command);
}

static enum imap_pass_next take(struct pass *pass, enum imap_pass_event event)
{
	if (event == IMAP_PASS_IDLE_END)
		pass->idle_ended = true;
	if (event == IMAP_PASS_IDLE_END || event == IMAP_PASS_RESUME)
		return pass_go(pass, pass->step);
	if (event == IMAP_PASS_STATUSES)
		return pass_go(pass, pass_statuses);
	if (pass->hook.command->kind == IMAP_APPEND)
		return pass_append(pass, event);
	return begin(pass);
}

/* The client has part of a response whose rest will never come. */
static bool is_cut(const struct pass *pass)
{
	return pass->hook.in_line && !pass->selected.wire;
}

static enum imap_pass_next hook_step(struct imap_pass *hook,
				     enum imap_pass_event event)
{
	struct pass *pass = pass_of(hook);
	enum imap_pass_next next;

	/* Time spent on the client or the cluster is not a backend's. */
	if (!pass->waited)
		pass->progress_ms = hook->now_ms;
	pass->idling = false;
	next = take(pass, event);
	while (pass->again && !is_cut(pass)) {
		pass->again = false;
		next = pass->step(pass);
	}
	if (is_cut(pass))
		return pass_close(pass, "the backend has failed");
	pass->waited = next == IMAP_PASS_WAIT;
	return next;
}

/* A backend in the middle of a command can only be stopped by closing. */
static void hook_end(struct imap_pass *hook)
{
	struct pass *pass = pass_of(hook);

	pass_copy_free(pass);
	pass_upload_end(pass);
	for (size_t i = pass->wire_count; i-- > 0;)
		if (pass->wires[i]->busy || !pass->wires[i]->has_space)
			wire_close(pass, pass->wires[i]);
	for (size_t i = 0; i < pass->wire_count; i++)
		wire_rest(pass, pass->wires[i]);
	pass->port->leave_gates(pass->port);
	pass_marks_fini(&pass->new_marks);
	buf_fini(&pass->reply.args);
	buf_fini(&hook->line);
	hook->ask = NULL;
	memset(&pass->step, 0, sizeof(*pass) - offsetof(struct pass, step));
}

static void hook_unselect(struct imap_pass *hook)
{
	pass_unselect(pass_of(hook));
}

struct pass *pass_new(struct pass_port *port)
{
	struct pass *pass = mem_zalloc(1, sizeof(*pass));

	pass->port = port;
	pass->hook.step = hook_step;
	pass->hook.end = hook_end;
	pass->hook.unselect = hook_unselect;
	return pass;
}

void pass_free(struct pass **passp)
{
	struct pass *pass = *passp;

	*passp = NULL;
	MUST(!pass->step && !pass->hook.selected);
	while (pass->wire_count > 0)
		wire_close(pass, pass->wires[0]);
	pass_marks_fini(&pass->marks);
	mem_free(pass);
}

struct imap_pass *pass_hook(struct pass *pass)
{
	return &pass->hook;
}

bool pass_is_idling(const struct pass *pass)
{
	return pass->idling;
}
