/*
 * APPEND to a foreign mailbox. Each message streams to the backend, which
 * stores nothing before the end of the command. Literals are synchronising
 * there, so that it can refuse one before the client sends it.
 */
#include "proxy/pass_internal.h"

bool pass_announce(struct pass *pass, struct wire *wire, struct slice stored,
		   const struct imap_append_item *item)
{
	struct buf name = { 0 };
	struct buf out = { 0 };

	if (stored.len > 0) {
		if (!wire_add_name(pass, wire, stored, &name))
			return false;
		wire_add_tag(wire, &out);
		buf_add_str(&out, "APPEND");
		buf_add_slice(&out, buf_slice(&name));
		buf_fini(&name);
	}
	buf_add_octet(&out, ' ');
	imap_write_flags(&out, item->flags.flags, item->flags.keywords,
			 item->flags.keyword_count);
	buf_add_octet(&out, ' ');
	if (item->has_date) {
		imap_write_date_time(&out, item->internal_date_s,
				     item->internal_zone_min);
		buf_add_octet(&out, ' ');
	}
	if (item->form == IMAP_APPEND_LITERAL)
		imap_write_literal_head(&out, item->size);
	else
		imap_write_literal8_head(&out, item->size);
	wire_send(pass, wire, &out);
	return true;
}

/* The command is not complete, so the backend cannot have accepted it. */
static enum imap_pass_next read_on(struct pass *pass)
{
	if (pass->reply.kind == REPLY_CONTINUE)
		return IMAP_PASS_INPUT;
	if (pass_reply_ok(pass))
		wire_lose(pass, pass->wire);
	return pass_answer(pass);
}

static enum imap_pass_next announce(struct pass *pass)
{
	const struct imap_append *append = &pass->hook.command->append;

	if (!pass->wire)
		return pass_answer(pass);
	if (!pass_announce(pass, pass->wire,
			   append->count == 1 ? pass->place.name : SLICE_NONE,
			   append->last))
		return pass_refuse(pass, ERR_CANNOT);
	return pass_await(pass, pass->wire, NULL, read_on);
}

static enum imap_pass_next route(struct pass *pass)
{
	enum err err = pass_locate(pass, pass_subject(pass->hook.command)->name,
				   PASS_GATE_FIRST, &pass->place);

	if (err)
		return pass_not_located(pass, err);
	if (!pass->place.exists || !pass->place.backend.len)
		return IMAP_PASS_LOCAL;
	err = pass_check(&pass->place, PASS_MAY_INSERT);
	if (err)
		return pass_refuse_target(pass, err);
	if (!pass->port->upload_begin(pass->port))
		return pass_refuse(pass, ERR_LIMIT);
	pass->uploading = true;
	return pass_dial(pass, pass->place.backend, announce);
}

void pass_upload_end(struct pass *pass)
{
	if (pass->uploading)
		pass->port->upload_end(pass->port);
	pass->uploading = false;
}

static enum imap_pass_next commit(struct pass *pass)
{
	struct buf end = { 0 };

	if (!pass->wire)
		return pass_answer(pass);
	/* An eviction from now on would leave the outcome unknown. */
	pass_upload_end(pass);
	buf_add_str(&end, "\r\n");
	wire_send(pass, pass->wire, &end);
	pass->wrote = true;
	return pass_await(pass, pass->wire, NULL, pass_answer);
}

enum imap_pass_next pass_append(struct pass *pass, enum imap_pass_event event)
{
	struct buf bytes = { 0 };

	if (event == IMAP_PASS_COMMAND)
		return pass_await_room(pass, pass->wire, commit);
	if (event == IMAP_PASS_BODY) {
		buf_add_slice(&bytes, pass->hook.body);
		wire_send(pass, pass->wire, &bytes);
		return pass_await_room(pass, pass->wire, read_on);
	}
	if (pass->hook.command->append.count == 1)
		return pass_refresh(pass, route);
	return pass_go(pass, announce);
}
