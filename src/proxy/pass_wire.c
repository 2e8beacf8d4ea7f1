/*
 * Connections to backends: opening, closing and sending.
 */
#include <string.h>

#include "base/text/literal.h"
#include "base/mem.h"
#include "base/panic.h"
#include "proxy/pass_internal.h"

/* ---- sending ---- */

void wire_send(struct pass *pass, struct wire *wire, struct buf *bytes)
{
	pass->progress_ms = pass->hook.now_ms;
	pass->port->send(wire->socket, bytes);
	buf_fini(bytes);
}

void wire_add_tag(struct wire *wire, struct buf *out)
{
	buf_add_u64(out, ++wire->tag);
	buf_add_octet(out, ' ');
	wire->busy = true;
}

/* `text` is well-formed: a line break only follows the size of a literal. */
static void add_without_waiting(struct slice text, struct buf *out)
{
	size_t end;

	while ((end = slice_find(text, '\n')) < text.len) {
		struct slice line = slice_first(text, end);
		struct literal literal;

		(void)slice_cut_end(&line, '\r');
		MUST(literal_cut(&line, &literal));
		text = slice_from(text, end + 1);
		MUST(literal.size <= text.len);
		buf_add_slice(out, line);
		buf_printf(out, "{%zu+}\r\n", (size_t)literal.size);
		buf_add_slice(out, slice_first(text, (size_t)literal.size));
		text = slice_from(text, (size_t)literal.size);
	}
	buf_add_slice(out, text);
}

void wire_command(struct pass *pass, struct wire *wire, struct buf *text)
{
	struct buf out = { 0 };

	wire_add_tag(wire, &out);
	add_without_waiting(buf_slice(text), &out);
	buf_add_str(&out, "\r\n");
	buf_fini(text);
	wire_send(pass, wire, &out);
}

void wire_command_str(struct pass *pass, struct wire *wire, const char *text)
{
	struct buf command = { 0 };

	buf_add_str(&command, text);
	wire_command(pass, wire, &command);
}

bool wire_add_name(struct pass *pass, const struct wire *wire,
		   struct slice stored, struct buf *out)
{
	struct buf name = { 0 };
	struct buf text = { 0 };
	bool ok = pass->port->name_out(pass->port, &wire->space, stored, &name);

	if (ok) {
		imap_write_mailbox(&text, false, buf_slice(&name));
		buf_add_octet(out, ' ');
		add_without_waiting(buf_slice(&text), out);
	}
	buf_fini(&name);
	buf_fini(&text);
	return ok;
}

static enum imap_pass_next awaiting_room(struct pass *pass)
{
	struct wire *wire = pass->wire;

	pass->reply.kind = REPLY_CONTINUE;
	if (wire->socket->state == PASS_DOWN || wire->fault)
		wire_lose(pass, wire);
	else if (wire->socket->full)
		return wire_wait(pass, wire);
	return pass_go(pass, pass->then);
}

enum imap_pass_next pass_await_room(struct pass *pass, struct wire *wire,
				    pass_step *then)
{
	pass->wire = wire;
	pass->then = then;
	return pass_go(pass, awaiting_room);
}

/* ---- opening and closing ---- */

static void unlist(struct pass *pass, const struct wire *wire)
{
	size_t i = 0;

	while (pass->wires[i] != wire)
		i++;
	for (pass->wire_count--; i < pass->wire_count; i++)
		pass->wires[i] = pass->wires[i + 1];
}

static void list_first(struct pass *pass, struct wire *wire)
{
	for (size_t i = pass->wire_count++; i > 0; i--)
		pass->wires[i] = pass->wires[i - 1];
	pass->wires[0] = wire;
}

void wire_close(struct pass *pass, struct wire *wire)
{
	unlist(pass, wire);
	if (pass->selected.wire == wire)
		pass->selected.wire = NULL;
	if (pass->wire == wire)
		pass->wire = NULL;
	if (!wire->busy && !wire->fault && wire->socket->state == PASS_UP)
		wire_command_str(pass, wire, "LOGOUT");
	pass->port->close(wire->socket, wire->fault);
	imap_reader_fini(&wire->reader);
	buf_fini(&wire->backend);
	buf_fini(&wire->space.others);
	buf_fini(&wire->space.shared);
	buf_fini(&wire->held);
	mem_free(wire);
}

/* Its response is skipped with the next command's. */
static void wire_enable(struct pass *pass, struct wire *wire)
{
	if (pass->hook.qresync && !wire->qresync)
		wire_command_str(pass, wire, "ENABLE CONDSTORE QRESYNC");
	else if (pass->hook.condstore && !wire->condstore)
		wire_command_str(pass, wire, "ENABLE CONDSTORE");
	wire->busy = false;
	wire->qresync = pass->hook.qresync;
	wire->condstore = pass->hook.condstore;
}

/*
 * Cyrus names no personal namespace to a user whose INBOX is elsewhere, so any
 * of the three tells whether it uses the alternate ones.
 */
static void add_space(struct pass_space *to, const struct imap_space *space)
{
	struct slice prefix = space->prefix.name;
	struct buf *out =
		space->kind == IMAP_SPACE_OTHERS ? &to->others : &to->shared;

	to->separator = space->separator;
	(void)slice_cut_end(&prefix, (uint8_t)space->separator);
	if (space->kind == IMAP_SPACE_PERSONAL) {
		to->alternate |= prefix.len == 0;
		return;
	}
	to->alternate |= prefix.len > 0 && !slice_eq(prefix, SLICE_LIT("user"));
	buf_set(out, prefix);
}

static bool hear_namespace(struct pass *pass,
			   const struct imap_response *response)
{
	struct wire *wire = pass->wire;
	const struct imap_space *spaces;
	size_t count;

	if (!imap_response_is(response, "NAMESPACE") ||
	    !imap_response_namespace(response, &wire->reader.arena, false,
				     &spaces, &count))
		return true;
	for (size_t i = 0; i < count; i++) {
		const struct imap_space *space = &spaces[i];

		if (space->separator == '.' || space->separator == '/')
			add_space(&wire->space, space);
	}
	return true;
}

static enum imap_pass_next ready(struct pass *pass)
{
	struct wire *wire = pass->wire;

	if (wire && !wire->space.separator) {
		wire->fault = "it has no namespace with '.' or '/'";
		wire_lose(pass, wire);
	} else if (wire) {
		wire->has_space = true;
		wire_enable(pass, wire);
	}
	return pass_go(pass, pass->dialled);
}

static enum imap_pass_next connecting(struct pass *pass)
{
	struct wire *wire = pass->wire;

	if (wire->socket->state == PASS_DOWN || wire->fault) {
		wire_lose(pass, wire);
		return pass_go(pass, pass->dialled);
	}
	if (wire->socket->state == PASS_CONNECTING)
		return wire_wait(pass, wire);
	wire_command_str(pass, wire, "NAMESPACE");
	return pass_await(pass, wire, hear_namespace, ready);
}

static struct wire *find(struct pass *pass, struct slice backend)
{
	for (size_t i = 0; i < pass->wire_count; i++) {
		struct wire *wire = pass->wires[i];

		if (!slice_eq(buf_slice(&wire->backend), backend))
			continue;
		if (wire->socket->state == PASS_UP)
			return wire;
		wire_close(pass, wire);
		break;
	}
	return NULL;
}

static void make_room(struct pass *pass)
{
	size_t last = PASS_WIRES_MAX - 1;

	if (pass->wire_count < PASS_WIRES_MAX)
		return;
	if (pass->wires[last] == pass->selected.wire)
		last--;
	wire_close(pass, pass->wires[last]);
}

enum imap_pass_next pass_dial(struct pass *pass, struct slice backend,
			      pass_step *then)
{
	struct wire *wire = find(pass, backend);
	bool known = wire != NULL;

	if (known) {
		unlist(pass, wire);
	} else {
		make_room(pass);
		wire = mem_zalloc(1, sizeof(*wire));
		buf_add_slice(&wire->backend, backend);
		wire->socket = pass->port->connect(pass->port, backend);
	}
	list_first(pass, wire);
	pass->wire = wire;
	pass->dialled = then;
	pass->progress_ms = pass->hook.now_ms;
	return pass_go(pass, known ? ready : connecting);
}
