/*
 * The commands of POP3. For a user of a foreign backend, the commands after the
 * login are checked here and then relayed one at a time.
 */
#include "pop3/session.h"

#include <inttypes.h>

#include "auth/gssapi.h"
#include "base/mem.h"
#include "pop3/wire.h"

#define TOP_READ_MAX (16 * 1024) /* most headers fit */
#define NUMBERS_MAX 2

enum {
	BEFORE = 1 << 0, /* allowed before the login */
	AFTER = 1 << 1,
	TEXT = 1 << 2,   /* its argument is not a list of numbers */
	LINES = 1 << 3,  /* its reply has several lines */
	LISTS = 1 << 4,  /* likewise, without an argument */
	WRITES = 1 << 5, /* it changes the mailbox */
	HERE = 1 << 6,   /* never relayed */
};

struct session {
	struct conversation talk; /* first */
	struct buf line;
	struct buf user; /* of USER */
	bool has_user;
	bool quitting; /* QUIT was relayed */

	/* The current command. */
	const struct command *command;
	struct slice text; /* its argument, in `line` */
	uint64_t numbers[NUMBERS_MAX];
	unsigned number_count;
	struct pop3_message *message; /* that the first number names */
	size_t listed;
	struct pop3_stuffer stuffer;
	struct pop3_scanner scanner;
	struct pop3_request request;
	struct buf relayed;

	struct pop3_maildrop maildrop;
	size_t count; /* of messages that are not deleted */
	uint64_t bytes;
	bool changed;          /* RSET has something to undo */
	struct uidset deleted; /* these two are filled at QUIT */
	struct uidset retrieved;
};

struct command {
	const char *name;
	unsigned flags;
	unsigned numbers_min;
	unsigned numbers_max;
	void (*run)(struct session *session);
};

static struct session *session_of(struct conversation *talk)
{
	return container_of(talk, struct session, talk);
}

/* ---- replies ---- */

static void ok(struct session *session, const char *text)
{
	buf_printf(&session->talk.out, "+OK %s\r\n", text);
	conversation_finish(&session->talk, NULL);
}

/* `code` is empty, or a response code and a space. */
static void fail(struct session *session, const char *code, const char *text)
{
	buf_printf(&session->talk.out, "-ERR %s%s\r\n", code, text);
	conversation_finish(&session->talk, text);
}

static void refuse(struct conversation *talk, enum err err, const char *text)
{
	const char *code = "[SYS/TEMP] ";

	if (err == ERR_AUTH || err == ERR_DISABLED || err == ERR_DENIED ||
	    err == ERR_LIMIT)
		code = "[AUTH] ";
	else if (err == ERR_SYNTAX)
		code = "";
	fail(session_of(talk), code, text);
	if (session_of(talk)->quitting)
		conversation_close(talk, text);
}

static void bye(struct conversation *talk, const char *why)
{
	buf_printf(&talk->out, "-ERR [SYS/TEMP] %s\r\n", why);
}

static void ask(struct session *session, enum pop3_request_kind kind)
{
	session->request.kind = kind;
	session->request.err = ERR_NONE;
	conversation_ask(&session->talk, &session->request);
}

/* ---- before the login ---- */

static bool may_start_tls(const struct conversation *talk)
{
	return talk->transport.can_starttls && !talk->logged_in;
}

static void run_capa(struct session *session)
{
	struct conversation *talk = &session->talk;

	buf_add_str(&talk->out, "+OK capabilities follow\r\n"
				"TOP\r\nUIDL\r\nPIPELINING\r\nRESP-CODES\r\n"
				"AUTH-RESP-CODE\r\nEXPIRE NEVER\r\n");
	if (may_start_tls(talk))
		buf_add_str(&talk->out, "STLS\r\n");
	if (conversation_is_private(talk)) {
		if (auth_takes_passwords(talk->transport.disabled_mechanisms))
			buf_add_str(&talk->out, "USER\r\n");
		buf_add_str(&talk->out, "SASL ");
		conversation_mechanisms(talk, &talk->out);
		buf_add_str(&talk->out, "\r\n");
	}
	buf_printf(&talk->out, "IMPLEMENTATION %s\r\n.\r\n",
		   talk->config.software);
	conversation_finish(talk, NULL);
}

static void run_stls(struct session *session)
{
	if (!may_start_tls(&session->talk)) {
		fail(session, "", "TLS is active already, or not available");
		return;
	}
	session->has_user = false;
	buf_add_str(&session->talk.out, "+OK begin TLS\r\n");
	conversation_starttls(&session->talk);
}

static void run_user(struct session *session)
{
	if (!auth_takes_passwords(
		    session->talk.transport.disabled_mechanisms)) {
		refuse(&session->talk, ERR_SYNTAX,
		       "USER is disabled; use AUTH");
		return;
	}
	if (!conversation_is_private(&session->talk)) {
		refuse(&session->talk, ERR_LIMIT, "start TLS first");
		return;
	}
	buf_set(&session->user, session->text);
	session->has_user = true;
	ok(session, "send PASS");
}

static void run_pass(struct session *session)
{
	if (!session->has_user) {
		fail(session, "", "send USER first");
		return;
	}
	session->has_user = false;
	conversation_login(&session->talk, buf_slice(&session->user),
			   session->text);
}

/* Outlook sends AUTH alone, as in a draft of RFC 1734. */
static void list_mechanisms(struct session *session)
{
	struct buf names = { 0 };

	conversation_mechanisms(&session->talk, &names);
	buf_add_str(&session->talk.out, "+OK mechanisms follow\r\n");
	for (struct slice rest = buf_slice(&names); rest.len > 0;) {
		buf_add_slice(&session->talk.out, slice_cut(&rest, ' '));
		buf_add_str(&session->talk.out, "\r\n");
	}
	buf_add_str(&session->talk.out, ".\r\n");
	buf_fini(&names);
	conversation_finish(&session->talk, NULL);
}

static void run_auth(struct session *session)
{
	struct slice initial = slice_trim(session->text);
	struct slice mechanism = slice_cut(&initial, ' ');

	if (mechanism.len == 0)
		list_mechanisms(session);
	else
		conversation_authenticate(&session->talk, mechanism,
					  initial.len > 0 ? &initial : NULL);
}

static void challenge(struct conversation *talk, struct slice base64)
{
	buf_add_str(&talk->out, "+ ");
	buf_add_slice(&talk->out, base64);
	buf_add_str(&talk->out, "\r\n");
}

static void logged_in(struct conversation *talk)
{
	struct session *session = session_of(talk);

	session->request.maildrop = &session->maildrop;
	if (talk->relayed)
		ok(session, "logged in");
	else
		ask(session, POP3_OPEN);
}

static void undelete_all(struct session *session)
{
	session->count = session->maildrop.count;
	session->bytes = 0;
	session->changed = false;
	for (size_t i = 0; i < session->count; i++) {
		session->maildrop.messages[i].deleted = false;
		session->maildrop.messages[i].retrieved = false;
		session->bytes += session->maildrop.messages[i].size;
	}
}

static void opened(struct session *session)
{
	enum err err = session->request.err;

	pop3_maildrop_end(&session->maildrop);
	if (!err) {
		undelete_all(session);
		ok(session, "logged in");
		return;
	}
	if (err == ERR_NOTFOUND || err == ERR_DENIED)
		fail(session, "[SYS/PERM] ", "this user has no INBOX to read");
	else if (err == ERR_LIMIT)
		fail(session, "[SYS/PERM] ",
		     "INBOX has over 1000000 messages; move some with IMAP");
	else
		fail(session, "[SYS/TEMP] ", "INBOX is unavailable");
	conversation_close(&session->talk, "INBOX cannot be opened");
}

/* ---- lists ---- */

static void run_stat(struct session *session)
{
	buf_printf(&session->talk.out, "+OK %zu %" PRIu64 "\r\n",
		   session->count, session->bytes);
	conversation_finish(&session->talk, NULL);
}

static void add_listing(struct session *session,
			const struct pop3_message *message)
{
	struct buf *out = &session->talk.out;

	buf_add_u64(out, (uint64_t)(message - session->maildrop.messages) + 1);
	buf_add_octet(out, ' ');
	if (strcmp(session->command->name, "UIDL") == 0)
		pop3_maildrop_uidl(&session->maildrop, message, out);
	else
		buf_add_u64(out, message->size);
	buf_add_str(out, "\r\n");
}

static void list_more(struct session *session)
{
	struct conversation *talk = &session->talk;

	while (session->listed < session->maildrop.count) {
		const struct pop3_message *message =
			&session->maildrop.messages[session->listed++];

		if (!message->deleted)
			add_listing(session, message);
		if (talk->out.len >= CONVERSATION_OUTPUT_MAX) {
			talk->phase = CONVERSATION_OUTPUT;
			return;
		}
	}
	buf_add_str(&talk->out, ".\r\n");
	conversation_finish(talk, NULL);
}

static void run_list(struct session *session)
{
	if (session->message) {
		buf_add_str(&session->talk.out, "+OK ");
		add_listing(session, session->message);
		conversation_finish(&session->talk, NULL);
		return;
	}
	buf_printf(&session->talk.out, "+OK %zu messages\r\n", session->count);
	session->listed = 0;
	list_more(session);
}

/* ---- messages ---- */

static void read_more(struct session *session)
{
	struct pop3_request *request = &session->request;
	uint32_t left = session->message->size - request->offset;
	uint32_t max = session->stuffer.top && request->offset == 0
			       ? TOP_READ_MAX
			       : POP3_READ_MAX;

	request->len = left < max ? left : max;
	request->header_only =
		session->stuffer.top && session->stuffer.body_lines == 0;
	ask(session, POP3_READ);
}

static void run_retr(struct session *session)
{
	session->stuffer = (struct pop3_stuffer){
		.top = session->number_count > 1,
		.body_lines = session->numbers[1],
	};
	session->request.message = session->message;
	session->request.offset = 0;
	read_more(session);
}

/* A message that breaks off gets no final dot, so no client deletes it. */
static void was_read(struct session *session)
{
	struct pop3_request *request = &session->request;
	struct conversation *talk = &session->talk;

	if (request->err && request->offset > 0) {
		conversation_close(talk, "a message cannot be read to its end");
		return;
	}
	if (request->err == ERR_DENIED) {
		fail(session, "[SYS/PERM] ",
		     "the right to read INBOX was revoked");
		conversation_close(talk, "the right to read INBOX was revoked");
		return;
	}
	if (request->err) {
		fail(session, "[SYS/TEMP] ", "the message cannot be read");
		return;
	}
	if (request->offset == 0 && session->stuffer.top)
		buf_add_str(&talk->out, "+OK top of message follows\r\n");
	else if (request->offset == 0)
		buf_printf(&talk->out, "+OK %u octets\r\n",
			   session->message->size);
	request->offset += request->len;
	if (pop3_stuff(&session->stuffer, request->bytes, &talk->out) ||
	    request->offset == session->message->size) {
		pop3_stuff_end(&session->stuffer, &talk->out);
		if (!session->stuffer.top)
			session->message->retrieved = session->changed = true;
		conversation_finish(talk, NULL);
	} else {
		talk->phase = CONVERSATION_OUTPUT;
	}
}

static void run_dele(struct session *session)
{
	session->message->deleted = session->changed = true;
	session->count--;
	session->bytes -= session->message->size;
	ok(session, "it will be deleted at QUIT");
}

static void run_rset(struct session *session)
{
	if (session->changed)
		undelete_all(session);
	ok(session, "nothing is marked as deleted");
}

static void run_noop(struct session *session)
{
	ok(session, "done");
}

static void quit(struct session *session, enum err err)
{
	struct conversation *talk = &session->talk;

	if (err_outcome(err) == OUTCOME_UNKNOWN) {
		conversation_close(talk, "the outcome of QUIT is unknown");
		return;
	}
	if (err)
		fail(session, "[SYS/TEMP] ",
		     "some deleted messages were not removed");
	else
		ok(session, "bye");
	conversation_close(talk, "logged out");
}

static void mark_and_quit(struct session *session, enum err err)
{
	session->request.uids = &session->retrieved;
	if (!err && session->retrieved.count > 0)
		ask(session, POP3_MARK);
	else
		quit(session, err);
}

static void run_quit(struct session *session)
{
	for (size_t i = 0; i < session->maildrop.count; i++) {
		const struct pop3_message *it = &session->maildrop.messages[i];

		if (it->deleted)
			uidset_add(&session->deleted, it->uid, it->uid);
		else if (it->retrieved)
			uidset_add(&session->retrieved, it->uid, it->uid);
	}
	session->request.uids = &session->deleted;
	if (session->deleted.count > 0)
		ask(session, POP3_DELETE);
	else
		mark_and_quit(session, ERR_NONE);
}

static void answered(struct conversation *talk)
{
	struct session *session = session_of(talk);

	switch (session->request.kind) {
	case POP3_OPEN:
		opened(session);
		break;
	case POP3_READ:
		was_read(session);
		break;
	case POP3_DELETE:
		mark_and_quit(session, session->request.err);
		break;
	case POP3_MARK:
		quit(session, ERR_NONE);
		break;
	}
}

static void more(struct conversation *talk)
{
	struct session *session = session_of(talk);

	if (session->message)
		read_more(session);
	else
		list_more(session);
}

/* ---- relaying ---- */

static void relay(struct session *session)
{
	unsigned flags = session->command->flags;
	struct buf *line = &session->relayed;

	buf_clear(line);
	buf_add_str(line, session->command->name);
	for (unsigned i = 0; i < session->number_count; i++)
		buf_printf(line, " %" PRIu64, session->numbers[i]);
	buf_add_str(line, "\r\n");
	session->quitting = flags & WRITES;
	session->scanner = (struct pop3_scanner){
		.multiline = (flags & LINES) ||
			     ((flags & LISTS) && session->number_count == 0),
	};
	conversation_relay(&session->talk, buf_slice(line), flags & WRITES);
}

static bool scan_reply(struct conversation *talk, struct slice *in)
{
	struct session *session = session_of(talk);
	bool done = pop3_scan(&session->scanner, in);

	if (done && session->quitting)
		conversation_close(talk, "logged out");
	return done;
}

static bool was_refused(const struct conversation *talk)
{
	return pop3_scanned_error(&((const struct session *)talk)->scanner);
}

/* ---- input ---- */

static const struct command commands[] = {
	{ "AUTH", BEFORE | TEXT, 0, 0, run_auth },
	{ "CAPA", BEFORE | AFTER | HERE, 0, 0, run_capa },
	{ "DELE", AFTER, 1, 1, run_dele },
	{ "LIST", AFTER | LISTS, 0, 1, run_list },
	{ "NOOP", AFTER, 0, 0, run_noop },
	{ "PASS", BEFORE | TEXT, 0, 0, run_pass },
	{ "QUIT", BEFORE | AFTER | WRITES, 0, 0, run_quit },
	{ "RETR", AFTER | LINES, 1, 1, run_retr },
	{ "RSET", AFTER, 0, 0, run_rset },
	{ "STAT", AFTER, 0, 0, run_stat },
	{ "STLS", BEFORE, 0, 0, run_stls },
	{ "TOP", AFTER | LINES, 2, 2, run_retr },
	{ "UIDL", AFTER | LISTS, 0, 1, run_list },
	{ "USER", BEFORE | TEXT, 0, 0, run_user },
};

static const struct command *find_command(struct slice name)
{
	for (size_t i = 0; i < ARRAY_LEN(commands); i++)
		if (slice_eq_nocase(name, slice_str(commands[i].name)))
			return &commands[i];
	return NULL;
}

static bool read_numbers(struct session *session)
{
	const struct command *command = session->command;
	struct slice rest = slice_trim(session->text);

	for (; rest.len > 0; rest = slice_trim(rest))
		if (session->number_count == command->numbers_max ||
		    !slice_to_u64(slice_cut(&rest, ' '), UINT64_MAX,
				  &session->numbers[session->number_count++]))
			return false;
	if (session->number_count > 0)
		buf_add_u64(&session->talk.object, session->numbers[0]);
	return session->number_count >= command->numbers_min;
}

static bool find_message(struct session *session)
{
	uint64_t number = session->numbers[0];

	if (number == 0 || number > session->maildrop.count)
		return false;
	session->message = &session->maildrop.messages[number - 1];
	return !session->message->deleted;
}

static void reject(struct session *session, const char *text)
{
	session->talk.is_malformed = true;
	fail(session, "", text);
}

static void take_command(struct session *session, struct slice line)
{
	struct conversation *talk = &session->talk;
	const struct command *command = find_command(slice_cut(&line, ' '));

	talk->command = command ? command->name : "unknown";
	session->command = command;
	session->text = line;
	session->number_count = 0;
	session->message = NULL;
	if (!command)
		reject(session, "unknown command");
	else if (!(command->flags & (talk->logged_in ? AFTER : BEFORE)))
		fail(session, "",
		     talk->logged_in ? "logged in already" : "log in first");
	else if (!(command->flags & TEXT) && !read_numbers(session))
		reject(session, "invalid arguments");
	else if (talk->relayed && !(command->flags & HERE))
		relay(session);
	else if (session->number_count > 0 && !find_message(session))
		fail(session, "", "no such message");
	else
		command->run(session);
}

static size_t feed(struct conversation *talk, struct slice in)
{
	struct session *session = session_of(talk);
	size_t len = slice_find(in, '\n');
	struct slice line;
	size_t max = talk->transport.offers_gssapi && !talk->logged_in
			     ? GSSAPI_LINE_MAX
			     : CONVERSATION_LINE_MAX;

	if (session->line.len + len > max) {
		conversation_end(talk, "the line is too long");
		return in.len;
	}
	buf_add_slice(&session->line, slice_first(in, len));
	if (len == in.len)
		return len;
	line = buf_slice(&session->line);
	(void)slice_cut_end(&line, '\r');
	if (talk->exchange)
		conversation_respond(talk, line);
	else
		take_command(session, line);
	if (session->line.len > 0)
		secret_wipe(session->line.data, session->line.len);
	buf_clear(&session->line);
	return len + 1;
}

/* ---- life ---- */

static size_t memory(const struct conversation *talk)
{
	return pop3_maildrop_memory(&((const struct session *)talk)->maildrop);
}

static void session_free(struct conversation *talk)
{
	struct session *session = session_of(talk);

	secret_fini(&session->line);
	buf_fini(&session->user);
	buf_fini(&session->relayed);
	pop3_maildrop_fini(&session->maildrop);
	uidset_fini(&session->deleted);
	uidset_fini(&session->retrieved);
	mem_free(session);
}

static const struct conversation_protocol protocol = {
	.feed = feed,
	.answered = answered,
	.more = more,
	.challenge = challenge,
	.logged_in = logged_in,
	.refuse = refuse,
	.bye = bye,
	.scan_reply = scan_reply,
	.was_refused = was_refused,
	.memory = memory,
	.free = session_free,
};

struct conversation *
pop3_session_new(struct conversation_port *port,
		 const struct conversation_config *config,
		 const struct conversation_transport *transport,
		 uint64_t now_ms)
{
	struct session *session = mem_zalloc(1, sizeof(*session));

	conversation_init(&session->talk, &protocol, port, config, transport,
			  now_ms);
	buf_printf(&session->talk.out, "+OK %s POP3 ready\r\n",
		   config->software);
	return &session->talk;
}
