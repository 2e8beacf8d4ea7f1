/*
 * Commands that name a foreign mailbox: STATUS, CREATE, DELETE, RENAME, the ACL
 * commands, SUBSCRIBE and UNSUBSCRIBE.
 */
#include "base/fault.h"
#include "proxy/pass_internal.h"

/*
 * A backend tells its master before it answers. If that master is not this
 * cluster, the change takes a moment to arrive in the directory.
 */
#define PASS_FOLLOW_MS 10000
#define PASS_FOLLOW_LOOK_MS 50

/* ---- responses ---- */

/* The limit on APPEND is ours. */
bool pass_send_status(struct pass *pass, struct slice stored, uint32_t items)
{
	struct buf text = { 0 };

	buf_add_str(&text, "STATUS");
	if (!wire_add_name(pass, pass->wire, stored, &text)) {
		buf_fini(&text);
		return false;
	}
	buf_add_str(&text, " (UIDVALIDITY");
	items &= ~(uint32_t)(IMAP_STATUS_UIDVALIDITY | IMAP_STATUS_APPENDLIMIT);
	for (uint32_t item = 1; item <= items; item <<= 1)
		if (items & item)
			buf_printf(&text, " %s", imap_status_item_name(item));
	buf_add_octet(&text, ')');
	wire_command(pass, pass->wire, &text);
	return true;
}

void pass_write_status(struct pass *pass, struct imap_status_line *line,
		       struct slice name, uint32_t items)
{
	line->name = name;
	line->items = (line->items | IMAP_STATUS_APPENDLIMIT) & items;
	line->append_limit = pass->hook.append_limit;
	imap_write_status(pass->hook.out, pass->hook.utf8, line);
}

static bool hear_named(struct pass *pass, const struct imap_response *response)
{
	const struct imap_command *command = pass->hook.command;
	struct slice name = pass_subject(command)->name;
	struct buf *out = pass->hook.out;
	struct imap_status_line line;
	struct imap_mailbox theirs;
	const char *word = command->kind == IMAP_GETACL
				   ? "ACL"
				   : imap_kind_name(command->kind);

	if (!imap_response_is(response, word))
		return false;
	if (command->kind == IMAP_STATUS) {
		if (imap_response_status(response, &pass->wire->reader.arena,
					 false, &theirs, &line))
			pass_write_status(pass, &line, name,
					  command->status.items);
	} else if (response->args.len > 0) {
		buf_printf(out, "* %s ", word);
		imap_write_mailbox(out, pass->hook.utf8, name);
		buf_add_slice(out, pass_after_name(pass, response->args));
		buf_add_str(out, "\r\n");
	}
	return true;
}

/* ---- reading one's own writes ---- */

static enum imap_pass_next follow(struct pass *pass);

static enum imap_pass_next follow_again(struct pass *pass)
{
	return pass_refresh(pass, follow);
}

static enum imap_pass_next follow(struct pass *pass)
{
	enum imap_kind kind = pass->hook.command->kind;
	struct pass_query query = {
		.name = kind == IMAP_RENAME ? pass->target.name
					    : pass->place.name,
		.stored = true,
	};
	struct pass_place now;

	if (pass->port->locate(pass->port, &query, pass->hook.arena, &now) ||
	    (now.exists && !now.reserved) == (kind != IMAP_DELETE) ||
	    pass->hook.now_ms >= pass->until_ms || pass->hook.hurry)
		return pass_answer(pass);
	pass->port->alarm(pass->port, PASS_FOLLOW_LOOK_MS);
	pass->step = follow_again;
	return IMAP_PASS_WAIT;
}

static bool is_selected(const struct pass *pass)
{
	return pass->hook.selected &&
	       slice_eq(buf_slice(&pass->selected.name), pass->place.name);
}

static enum imap_pass_next named_answered(struct pass *pass)
{
	enum imap_kind kind = pass->hook.command->kind;

	if (!pass_reply_ok(pass) ||
	    (kind != IMAP_CREATE && kind != IMAP_DELETE && kind != IMAP_RENAME))
		return pass_answer(pass);
	if (kind == IMAP_DELETE && is_selected(pass)) {
		pass_unselect(pass);
		imap_write_untagged(pass->hook.out, IMAP_OK, IMAP_CODE_CLOSED,
				    "the selected mailbox was deleted");
	}
	pass->marks_tried = false;
	pass->until_ms =
		pass->hook.now_ms + TUNED(pass_follow_ms, PASS_FOLLOW_MS);
	return pass_refresh(pass, follow);
}

/* ---- commands ---- */

static bool writes(enum imap_kind kind)
{
	return kind != IMAP_STATUS && kind != IMAP_GETACL &&
	       kind != IMAP_MYRIGHTS && kind != IMAP_LISTRIGHTS;
}

static bool send_named(struct pass *pass)
{
	const struct imap_command *command = pass->hook.command;
	struct buf text = { 0 };
	bool ok;

	if (command->kind == IMAP_STATUS)
		return pass_send_status(pass, pass->place.name,
					command->status.items);
	buf_add_str(&text, imap_kind_name(command->kind));
	ok = wire_add_name(pass, pass->wire, pass->place.name, &text);
	if (command->kind == IMAP_RENAME)
		ok = ok &&
		     wire_add_name(pass, pass->wire, pass->target.name, &text);
	else
		buf_add_slice(&text, pass_after_name(pass, command->text));
	if (ok)
		wire_command(pass, pass->wire, &text);
	buf_fini(&text);
	return ok;
}

static enum imap_pass_next named_send(struct pass *pass)
{
	if (!pass->wire)
		return pass_answer(pass);
	if (!send_named(pass))
		return pass_refuse(pass, ERR_CANNOT);
	pass->wrote = writes(pass->hook.command->kind);
	return pass_await(pass, pass->wire, hear_named, named_answered);
}

/* A name that the user may not know of is refused like a missing right. */
static enum err check_new(const struct pass_place *place)
{
	if (place->exists)
		return place->allowed & PASS_MAY_LIST ? ERR_EXISTS : ERR_DENIED;
	if (place->name.len == 0)
		return ERR_CANNOT;
	return place->allowed & PASS_MAY_CREATE_BELOW ? ERR_NONE : ERR_DENIED;
}

static enum err check_named(const struct pass *pass)
{
	enum imap_kind kind = pass->hook.command->kind;
	enum err err;

	if (kind == IMAP_CREATE)
		return check_new(&pass->place);
	if (kind == IMAP_STATUS)
		return pass_check(&pass->place, PASS_MAY_READ);
	if (kind == IMAP_MYRIGHTS)
		return pass_check(&pass->place, PASS_MAY_KNOW);
	if (kind != IMAP_DELETE && kind != IMAP_RENAME)
		return pass_check(&pass->place, PASS_MAY_SHARE);
	err = pass_check(&pass->place, PASS_MAY_DELETE);
	if (err || kind == IMAP_DELETE)
		return err;
	return check_new(&pass->target);
}

enum imap_pass_next pass_named_command(struct pass *pass)
{
	const struct imap_command *command = pass->hook.command;
	const struct pass_place *place = &pass->place;
	bool renames = command->kind == IMAP_RENAME;
	bool changes = writes(command->kind);
	enum err err = pass_locate(pass, pass_subject(command)->name,
				   changes ? PASS_GATE_FIRST : PASS_GATE_NONE,
				   &pass->place);

	if (!err && renames)
		err = pass_locate(pass, command->rename.to.name,
				  PASS_GATE_SECOND, &pass->target);
	if (err)
		return pass_not_located(pass, err);
	if (!place->backend.len && !pass->target.backend.len)
		return IMAP_PASS_LOCAL;
	err = check_named(pass);
	if (err)
		return pass_refuse(pass, err);
	if (renames && !slice_eq(place->backend, pass->target.backend))
		return pass_no(pass, IMAP_CODE_CANNOT,
			       "the new name belongs to another server");
	/* Without its master, Cyrus says NO to SETACL but keeps the change. */
	if (changes && pass->port->freshness == PASS_STALE)
		return pass_refuse(pass, ERR_UNAVAILABLE);
	return pass_dial(pass, place->backend, named_send);
}

/* ---- subscriptions ---- */

/* A name can be subscribed in both places, so UNSUBSCRIBE runs in both. */
static enum imap_pass_next subscribe_answered(struct pass *pass)
{
	if (pass->hook.command->kind == IMAP_UNSUBSCRIBE && pass_reply_ok(pass))
		return IMAP_PASS_LOCAL;
	return pass_answer(pass);
}

static enum imap_pass_next subscribe_send(struct pass *pass)
{
	if (!pass->wire)
		return pass_answer(pass);
	if (!send_named(pass))
		return IMAP_PASS_LOCAL;
	pass->wrote = true;
	return pass_await(pass, pass->wire, NULL, subscribe_answered);
}

/*
 * Cyrus keeps a user's subscriptions on the backend with the INBOX, and takes
 * only its own mailboxes. The directory keeps all others.
 */
enum imap_pass_next pass_subscribe(struct pass *pass)
{
	const struct imap_command *command = pass->hook.command;
	const struct pass_place *home = &pass->target;
	bool subscribes = command->kind == IMAP_SUBSCRIBE;
	enum err err = pass_locate(pass, SLICE_LIT("INBOX"), PASS_GATE_FIRST,
				   &pass->target);

	if (!err)
		err = pass_locate(pass, command->mailbox.name, PASS_GATE_NONE,
				  &pass->place);
	if (err)
		return pass_not_located(pass, err);
	if (!home->backend.len || !pass->place.name.len)
		return IMAP_PASS_LOCAL;
	if (subscribes && !slice_eq(home->backend, pass->place.backend))
		return IMAP_PASS_LOCAL;
	err = subscribes ? pass_check(&pass->place, PASS_MAY_LIST) : ERR_NONE;
	if (err)
		return pass_refuse(pass, err);
	return pass_dial(pass, home->backend, subscribe_send);
}
