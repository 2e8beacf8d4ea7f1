/*
 * What the ops of MUPDATE clients share: the port before them, names.
 */
#include "server/protocols/mupdate/mupdate_client.h"

#include "base/log.h"
#include "base/panic.h"
#include "base/text/ascii.h"
#include "cluster/directory/mailboxes/foreign_limits.h"
#include "imap/utf7.h"
#include "server/protocols/mupdate/mupdate_op.h"

/* ---- names ---- */

/* Both forms are the same. */
static bool is_plain(struct slice name)
{
	return ascii_all(name, ascii_is_printable) && !slice_has(name, '&');
}

static struct slice copy_replacing(struct slice name, uint8_t from, uint8_t to,
				   struct arena *arena)
{
	uint8_t *copy = arena_zalloc(arena, name.len, 1);

	for (size_t i = 0; i < name.len; i++)
		copy[i] = name.data[i] == from ? to : name.data[i];
	return slice_of(copy, name.len);
}

enum err mupdate_name_in(struct slice wire, struct arena *arena,
			 struct slice *name_r)
{
	struct buf name = { 0 };
	enum err err;

	*name_r = wire;
	if (is_plain(wire))
		return ERR_NONE;
	err = imap_utf7_decode(wire, &name) ? ERR_INVALID : ERR_NONE;
	if (!err && name.len > FOREIGN_NAME_MAX)
		*name_r = copy_replacing(wire, '&', FOREIGN_NAME_SHIFT, arena);
	else if (!err)
		*name_r = arena_slice(arena, buf_slice(&name));
	buf_fini(&name);
	return err;
}

struct slice mupdate_name_out(struct slice name, struct arena *arena)
{
	struct buf wire = { 0 };
	struct slice copy = name;

	if (is_plain(name))
		return name;
	if (slice_has(name, FOREIGN_NAME_SHIFT))
		return copy_replacing(name, FOREIGN_NAME_SHIFT, '&', arena);
	if (imap_utf7_encode(name, &wire) == ERR_NONE)
		copy = arena_slice(arena, buf_slice(&wire));
	buf_fini(&wire);
	return copy;
}

/* ---- the port ---- */

void mupdate_client_ask(struct mupdate_port *port, struct mupdate_ask *ask)
{
	static mupdate_op_begin *const begins[] = {
		[MUPDATE_ASK_KEYS] = op_mupdate_keys_begin,
		[MUPDATE_ASK_LOGIN] = op_mupdate_login_begin,
		[MUPDATE_ASK_WRITE] = op_mupdate_write_begin,
		[MUPDATE_ASK_FIND] = op_mupdate_find_begin,
		[MUPDATE_ASK_LIST] = op_mupdate_list_begin,
		[MUPDATE_ASK_CHANGES] = op_mupdate_changes_begin,
	};

	MUST(ask->kind < ARRAY_LEN(begins));
	begins[ask->kind](container_of(port, struct mupdate_client, port), ask);
}

static void names_changed(struct names_follower *names)
{
	struct mupdate_client *client =
		container_of(names, struct mupdate_client, names);

	client->changed(client);
}

/* ---- what operators hear ---- */

#define TELL_MAX 100        /* lines of a loop in .. */
#define TELL_MS (60 * 1000) /* .. so long */

static bool has_room(struct server_loop *loop)
{
	uint64_t now = clock_mono_ms(io_loop_clock(loop->io));

	if (now - loop->told.since_ms >= TELL_MS) {
		if (loop->told.left_out > 0)
			LOG_WARN("mupdate: %u similar lines were suppressed",
				 loop->told.left_out);
		loop->told.since_ms = now;
		loop->told.lines = 0;
		loop->told.left_out = 0;
	}
	if (loop->told.lines == TELL_MAX) {
		loop->told.left_out++;
		return false;
	}
	loop->told.lines++;
	return true;
}

void mupdate_client_tell(struct mupdate_client *client, const char *fmt, ...)
{
	struct log_event event;
	struct buf text = { 0 };
	va_list args;

	if (client->told == MUPDATE_TELL_MAX || !has_room(client->link->loop))
		return;
	va_start(args, fmt);
	buf_vprintf(&text, fmt, args);
	va_end(args);
	client_event(&client->link->client, "refused", &event);
	log_event_text(&event, "reason", buf_slice(&text));
	log_event_text(&event, "user", buf_slice(&client->link->client.user));
	if (++client->told == MUPDATE_TELL_MAX)
		log_event_str(&event, "note",
			      "no more is told of this connection");
	log_event_write(&event, LOG_LEVEL_WARN);
	buf_fini(&text);
}

static struct server_link *link_of(struct mupdate_port *port)
{
	return container_of(port, struct mupdate_client, port)->link;
}

static void port_command(struct mupdate_port *port)
{
	link_of(port)->client.commands++;
}

/* A session whose connection is gone does not know why. */
static void port_bye(struct mupdate_port *port, const char *why)
{
	if (link_of(port)->stream)
		client_set_bye(&link_of(port)->client, why);
}

/* ---- life ---- */

void mupdate_client_init(struct mupdate_client *client,
			 struct server_link *link,
			 mupdate_client_answered *answered,
			 mupdate_client_changed *changed)
{
	*client = (struct mupdate_client){
		.port.ask = mupdate_client_ask,
		.port.command = port_command,
		.port.bye = port_bye,
		.link = link,
		.answered = answered,
		.changed = changed,
		.names.changed = names_changed,
	};
	login_init(&client->login, link, LOGIN_ROLE_SERVER);
}

void mupdate_client_fini(struct mupdate_client *client)
{
	login_fini(&client->login);
	server_loop_unfollow(client->link->loop, &client->names);
	moment_give(&client->list);
}
