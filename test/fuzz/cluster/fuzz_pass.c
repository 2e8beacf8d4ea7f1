/*
 * The by-command proxy behind a real session. The input plays the client and
 * two backends. A mailbox whose name begins with 'a' or 'b' is on that backend.
 *
 * The first byte of each line says what the rest is:
 *
 *   C, c   from the client, with or without CRLF
 *   A, a   from backend a, likewise; a leading '@' is its last command's tag
 *   B, b   from backend b
 *   L      many bytes from the backend that the rest names
 *   X      that backend dies
 *   F      that backend stops or resumes reading
 *   H      the owners are held, or released
 *   M      all foreign mailboxes become local
 *   T      time passes
 *   Q      the server stops
 *
 * Checked: the session never writes its own text into a response that it
 * relays, no write goes to a backend outside the gate, every wait ends, and
 * nothing leaks.
 */
#include "../../unit/imap/fake_port.h"
#include "base/mem.h"
#include "base/panic.h"
#include "imap/response.h"
#include "proxy/pass.h"
#include "../../support/drivers.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Asks that are answered after each line: some only say "look again". */
#define STEPS_PER_LINE 24

struct fuzz_socket {
	struct pass_socket head;
	struct fuzz *fuzz;
	uint64_t tag;
	bool open;
};

struct fuzz {
	struct fake_port local;
	struct pass_port port;
	struct pass *pass;
	struct fuzz_socket sockets[2];
	struct buf pending; /* from the client */
	struct imap_framer said;
	bool inside; /* the gate */
	bool held;
	bool migrated;
};

static const struct imap_config config = {
	.hostname = "fe1.example.org",
	.software = "Murder",
	.version = "1.0",
	.separator = '/',
	.prefix_personal = "",
	.append_limit = 3000,
	.login_timeout_ms = 60000,
	.idle_timeout_ms = 1800000,
	.idle_notify_ms = 1000,
	.plain_without_tls = true,
};

/* ---- the port ---- */

static struct fuzz *fuzz_of(struct pass_port *port)
{
	return container_of(port, struct fuzz, port);
}

static void port_refresh(struct pass_port *port)
{
	port->freshness = PASS_CURRENT;
}

/* Cyrus has the INBOX, except where it is named as a target. */
static enum err port_locate(struct pass_port *port,
			    const struct pass_query *query, struct arena *arena,
			    struct pass_place *place_r)
{
	struct fuzz *fuzz = fuzz_of(port);
	struct slice name = arena_slice(arena, query->name);
	uint8_t first = name.len > 0 ? name.data[0] : 0;

	if (first == 'I' && query->gate != PASS_GATE_SECOND)
		first = 'a';
	*place_r = (struct pass_place){
		.name = name,
		.exists = name.len > 0 &&
			  !slice_has_suffix(name, SLICE_LIT("new")),
		.local = fuzz->migrated || (first != 'a' && first != 'b'),
		.allowed =
			slice_has_suffix(name, SLICE_LIT("ro"))
				? PASS_MAY_KNOW | PASS_MAY_LIST | PASS_MAY_READ
				: UINT32_MAX,
	};
	if (place_r->local)
		return ERR_NONE;
	place_r->backend = first == 'a' ? SLICE_LIT("a") : SLICE_LIT("b");
	if (query->gate == PASS_GATE_NONE)
		return ERR_NONE;
	fuzz->inside = !fuzz->held;
	return fuzz->held ? ERR_BUSY : ERR_NONE;
}

static void port_leave_gates(struct pass_port *port)
{
	fuzz_of(port)->inside = false;
}

static bool port_upload_begin(struct pass_port *port unused_arg)
{
	return true;
}

static void port_upload_end(struct pass_port *port unused_arg)
{
}

static bool port_name(struct pass_port *port unused_arg,
		      const struct pass_space *space unused_arg,
		      struct slice name, struct buf *out)
{
	if (slice_find(name, '!') < name.len)
		return false;
	buf_add_slice(out, name);
	return true;
}

static struct pass_socket *port_connect(struct pass_port *port,
					struct slice backend)
{
	struct fuzz *fuzz = fuzz_of(port);
	struct fuzz_socket *socket = &fuzz->sockets[backend.data[0] == 'b'];

	MUST(!socket->open);
	*socket = (struct fuzz_socket){
		.head.state = PASS_UP,
		.fuzz = fuzz,
		.open = true,
	};
	return &socket->head;
}

static void port_send(struct pass_socket *head, struct buf *bytes)
{
	static const char writes[] = "APPEND STORE EXPUNGE CLOSE COPY MOVE "
				     "CREATE DELETE RENAME SETACL DELETEACL";
	struct fuzz_socket *socket = (struct fuzz_socket *)head;
	struct slice rest = slice_trim(buf_slice(bytes));
	struct buf word = { 0 };
	struct slice verb;
	uint64_t tag;

	MUST(socket->open);
	if (!slice_to_u64(slice_cut(&rest, ' '), UINT32_MAX, &tag) ||
	    tag != socket->tag + 1)
		return;
	socket->tag = tag;
	verb = slice_cut(&rest, ' ');
	if (slice_eq(verb, SLICE_LIT("UID")))
		verb = slice_cut(&rest, ' ');
	buf_add_slice(&word, verb);
	MUST(socket->fuzz->inside ||
	     !imap_words_have(slice_str(writes), buf_cstr(&word)) ||
	     verb.len == 0);
	buf_fini(&word);
	if (tag == 1)
		buf_add_str(&head->in, "* NAMESPACE ((\"\" \"/\")) NIL NIL\r\n"
				       "1 OK done\r\n");
}

static void port_consume(struct pass_socket *socket, size_t len)
{
	MUST(len <= socket->in.len);
	buf_drop(&socket->in, len);
}

static void port_close(struct pass_socket *head, const char *fault unused_arg)
{
	struct fuzz_socket *socket = (struct fuzz_socket *)head;

	MUST(socket->open);
	socket->open = false;
	buf_fini(&head->in);
}

static void port_alarm(struct pass_port *port unused_arg, uint32_t ms)
{
	MUST(ms <= PASS_SILENCE_MS);
}

static struct imap_pass *passes(struct imap_port *port,
				const struct imap_command *command)
{
	struct fuzz *fuzz = container_of(port, struct fuzz, local.port);
	const struct imap_mailbox *name =
		command ? pass_subject(command) : NULL;

	return !command || (name && name->valid) ? pass_hook(fuzz->pass) : NULL;
}

/* ---- the session ---- */

/* The pass must know exactly when the client is inside a response. */
static void drain(struct fuzz *fuzz)
{
	struct buf *out = imap_session_output(fuzz->local.session);
	struct slice rest = buf_slice(out);
	struct slice piece;

	while (rest.len > 0)
		(void)imap_framer_next(&fuzz->said, &rest, &piece);
	buf_clear(out);
	if (pass_hook(fuzz->pass)->in_line)
		MUST(!imap_framer_at_boundary(&fuzz->said));
	imap_session_sent(fuzz->local.session, fuzz->local.now_ms);
}

static void settle(struct fuzz *fuzz)
{
	struct imap_session *session = fuzz->local.session;

	for (unsigned i = 0; i < STEPS_PER_LINE; i++) {
		buf_drop(&fuzz->pending,
			 imap_session_feed(session, fuzz->local.now_ms,
					   buf_slice(&fuzz->pending)));
		if (pass_is_idling(fuzz->pass))
			imap_session_changed(session, fuzz->local.now_ms);
		(void)fake_port_step(&fuzz->local);
		(void)imap_session_tick(session, fuzz->local.now_ms);
		drain(fuzz);
	}
}

static void hear_backend(struct fuzz_socket *socket, struct slice text,
			 bool ends)
{
	if (!socket->open || socket->head.state != PASS_UP)
		return;
	if (slice_has_prefix(text, SLICE_LIT("@"))) {
		buf_add_u64(&socket->head.in, socket->tag);
		text = slice_from(text, 1);
	}
	buf_add_slice(&socket->head.in, text);
	buf_add_str(&socket->head.in, ends ? "\r\n" : "");
}

/* Long enough to be relayed before its end has come. */
static void hear_flood(struct fuzz_socket *socket)
{
	static const uint8_t zeroes[70000];

	hear_backend(socket, slice_of(zeroes, sizeof(zeroes)), false);
}

static void play(struct fuzz *fuzz, uint8_t kind, struct slice text)
{
	struct fuzz_socket *named =
		&fuzz->sockets[slice_has_prefix(text, SLICE_LIT("b"))];

	if (kind == 'C' || kind == 'c') {
		buf_add_slice(&fuzz->pending, text);
		buf_add_str(&fuzz->pending, kind == 'C' ? "\r\n" : "");
	} else if (kind == 'A' || kind == 'a' || kind == 'B' || kind == 'b') {
		hear_backend(&fuzz->sockets[kind == 'B' || kind == 'b'], text,
			     kind < 'a');
	} else if (kind == 'L') {
		hear_flood(named);
	} else if (kind == 'X') {
		named->head.state = PASS_DOWN;
	} else if (kind == 'F') {
		named->head.full = !named->head.full;
	} else if (kind == 'T') {
		fuzz->local.now_ms += text.len > 0 ? PASS_SILENCE_MS : 5000;
	} else if (kind == 'Q') {
		imap_session_shutdown(fuzz->local.session, fuzz->local.now_ms,
				      "stop");
	}
	fuzz->held ^= kind == 'H';
	fuzz->migrated |= kind == 'M';
	settle(fuzz);
}

static void begin(struct fuzz *fuzz, struct fake_store *store,
		  struct random *random)
{
	static const struct imap_transport transport = { 0 };
	struct fake_user *john = fake_user_add(store, "john", "secret");
	struct fake_mailbox *box =
		fake_mailbox_add(store, john, SLICE_LIT("local"));

	fake_message_add(box, SLICE_LIT("Subject: 1\r\n\r\none\r\n"));
	fake_message_add(box, SLICE_LIT("Subject: 2\r\n\r\ntwo\r\n"));
	fake_port_init(&fuzz->local, store);
	fuzz->local.room = 10;
	fuzz->local.rows_max = 1;
	fuzz->local.port.passes = passes;
	fuzz->port = (struct pass_port){
		.local = &fuzz->local.port,
		.refresh = port_refresh,
		.locate = port_locate,
		.leave_gates = port_leave_gates,
		.upload_begin = port_upload_begin,
		.upload_end = port_upload_end,
		.name_out = port_name,
		.name_in = port_name,
		.connect = port_connect,
		.send = port_send,
		.consume = port_consume,
		.close = port_close,
		.alarm = port_alarm,
	};
	fuzz->pass = pass_new(&fuzz->port);
	fuzz->local.session = imap_session_new(&config, &fuzz->local.port,
					       random, &transport, 0);
	play(fuzz, 'C', SLICE_LIT("in LOGIN john secret"));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fake_store *store = fake_store_new();
	struct slice rest = slice_of(data, size);
	struct random_seeded random;
	struct fuzz fuzz = { 0 };

	random_seeded_init(&random, 1);
	begin(&fuzz, store, &random.random);
	while (rest.len > 0) {
		struct slice line = slice_cut(&rest, '\n');

		if (line.len > 0)
			play(&fuzz, line.data[0], slice_from(line, 1));
	}
	buf_fini(&fuzz.pending);
	play(&fuzz, 'Q', SLICE_NONE);
	for (size_t i = 0; imap_session_busy(fuzz.local.session); i++) {
		MUST(i < 100 + size);
		play(&fuzz, 'T', SLICE_LIT("long"));
	}
	imap_session_free(&fuzz.local.session);
	pass_free(&fuzz.pass);
	MUST(!fuzz.inside && !fuzz.sockets[0].open && !fuzz.sockets[1].open);
	fake_port_fini(&fuzz.local);
	fake_store_free(&store);
	return 0;
}
