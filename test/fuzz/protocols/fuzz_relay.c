/*
 * A relay between any client and any backend. The input is a script: each 0xff
 * starts a step, whose first byte says what happens with the rest.
 *
 * The relay must never write inside a response of the backend, and must always
 * take input, wait for a known event, or have a deadline.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/panic.h"
#include "imap/response.h"
#include "proxy/backend_view.h"
#include "proxy/relay.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct imap_config imap = {
	.separator = '/',
	.prefix_personal = "",
	.idle_timeout_ms = 10000,
	.idle_notify_ms = 700,
};
static const struct relay_config config = { &imap, 1000, 2000 };

struct world {
	struct relay_port port;
	struct relay *relay;
	struct buf unread;
	struct imap_framer client; /* how the client reads its input */
	struct backend_view view;
	bool held;
	uint64_t now_ms;
};

static bool reserve_compression(struct relay_port *port)
{
	return !container_of(port, struct world, port)->held;
}

static void compress(struct relay_port *port unused_arg)
{
}

static bool admit(struct relay_port *port)
{
	return !container_of(port, struct world, port)->held;
}

static enum relay_verdict fence(struct relay_port *port, struct slice mailbox,
				bool writes)
{
	struct slice top;
	enum imap_space_kind kind = backend_view_locate(
		&container_of(port, struct world, port)->view, mailbox, &top);

	if (kind == IMAP_SPACE_OTHERS)
		return RELAY_MOVED;
	return kind == IMAP_SPACE_SHARED && writes ? RELAY_WAIT : RELAY_GO;
}

static void finished(struct relay_port *port unused_arg,
		     const struct command_report *report unused_arg)
{
}

static void bye(struct relay_port *port unused_arg, const char *why unused_arg)
{
}

static void read_output(struct world *world, bool from_backend)
{
	struct buf *out = relay_to_client(world->relay);
	struct slice text = buf_slice(out);
	struct slice piece;

	MUST(from_backend || text.len == 0 ||
	     imap_framer_at_boundary(&world->client));
	while (text.len > 0)
		(void)imap_framer_next(&world->client, &text, &piece);
	buf_clear(out);
	buf_clear(relay_to_backend(world->relay));
}

static void act(struct world *world, uint8_t action, struct slice bytes)
{
	struct relay *relay = world->relay;

	if (action == 'c')
		buf_add_slice(&world->unread, bytes);
	else if (action == 'b')
		relay_from_backend(relay, world->now_ms, bytes);
	else if (action == 'v')
		backend_view_take(&world->view, SLICE_LIT("jane"), bytes);
	else if (action == 'h')
		world->held = !world->held;
	else if (action == 'u')
		relay_unblock(relay, bytes.len > 0);
	else if (action == 'm')
		relay_move(relay);
	else if (action == 's')
		relay_shutdown(relay, "stop");
	else if (action == 'l')
		relay_backend_lost(relay);
	else if (action == 'e')
		relay_end(relay, "end");
	else
		world->now_ms += 400;
}

static void step(struct world *world, struct slice text)
{
	struct relay *relay = world->relay;
	struct imap_resume resume;
	uint64_t next_ms;

	act(world, text.data[0], slice_from(text, 1));
	read_output(world, text.data[0] == 'b');
	if (world->unread.len > 0)
		buf_drop(&world->unread,
			 relay_from_client(relay, world->now_ms,
					   buf_slice(&world->unread)));
	MUST(world->unread.len == 0 || !relay_wants_input(relay));
	next_ms = relay_tick(relay, world->now_ms, false);
	read_output(world, false);
	if (relay_has_moved(relay, &resume)) {
		MUST(imap_framer_at_boundary(&world->client));
		MUST(slice_find(resume.input, '\n') == resume.input.len);
	} else {
		MUST(next_ms != UINT64_MAX || relay_closing(relay) ||
		     relay_is_blocked(relay));
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct world world = { .port = { admit, finished, bye,
					 reserve_compression, compress, NULL,
					 NULL } };
	struct slice script = slice_of(data, size);

	world.relay = relay_new(&config, &world.port, SLICE_LIT("l"),
				SLICE_LIT("IMAP4rev1 CONDSTORE"), 0);
	relay_set_fence(world.relay, fence);
	while (script.len > 0) {
		struct slice text = slice_cut(&script, 0xff);

		if (text.len > 0)
			step(&world, text);
	}
	relay_free(&world.relay);
	backend_view_fini(&world.view);
	buf_fini(&world.unread);
	return 0;
}
