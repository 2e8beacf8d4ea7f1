/*
 * The commands of ManageSieve. For a user of a foreign backend, the commands
 * after the login are parsed here and written again for the backend.
 */
#include "managesieve/session.h"

#include <inttypes.h>

#include "auth/gssapi.h"
#include "base/digest.h"
#include "base/mem.h"
#include "managesieve/wire.h"
#include "sieve/sieve.h"

#define LOGGED_NAME_MAX 1024 /* bytes; the log cuts earlier */
#define STRINGS_MAX 2

enum {
	BEFORE = 1 << 0, /* allowed before the login */
	AFTER = 1 << 1,
	NUMBER = 1 << 2, /* a number follows the strings */
	WRITES = 1 << 3,
	HERE = 1 << 4,   /* never relayed */
	SCRIPT = 1 << 5, /* the last string is a script */
};

struct session {
	struct conversation talk; /* first */
	const struct managesieve_facts *facts;
	struct literal_frame frame;
	bool whole; /* `frame` has the last command */

	/* The current command. */
	const struct command *command;
	struct arena arena;
	struct slice strings[STRINGS_MAX];
	unsigned count;
	uint64_t number;
	struct managesieve_request request;
	struct managesieve_scanner scanner;
	struct buf relayed;
};

struct command {
	const char *name;
	unsigned flags;
	unsigned strings_min;
	unsigned strings_max;
	void (*run)(struct session *session);
	enum managesieve_request_kind kind; /* for run_request */
};

static struct session *session_of(struct conversation *talk)
{
	return container_of(talk, struct session, talk);
}

/* ---- replies ---- */

/* `status` is the word with its response code. */
static void add_status(struct conversation *talk, const char *status,
		       const char *text)
{
	buf_printf(&talk->out, "%s ", status);
	managesieve_add_string(&talk->out, slice_str(text), false);
	buf_add_str(&talk->out, "\r\n");
}

/* Cyrus's sieveshell fails on an OK that has a text. */
static void add_ok(struct conversation *talk)
{
	buf_add_str(&talk->out, "OK\r\n");
}

static void ok(struct session *session)
{
	add_ok(&session->talk);
	conversation_finish(&session->talk, NULL);
}

static void no(struct session *session, const char *status, const char *text)
{
	add_status(&session->talk, status, text);
	conversation_finish(&session->talk, text);
}

static void refuse(struct conversation *talk, enum err err, const char *text)
{
	const char *status = "NO (TRYLATER)";

	if (err == ERR_LIMIT)
		status = "NO (ENCRYPT-NEEDED)";
	else if (err == ERR_AUTH || err == ERR_DISABLED || err == ERR_DENIED ||
		 err == ERR_SYNTAX)
		status = "NO";
	no(session_of(talk), status, text);
}

static void bye(struct conversation *talk, const char *why)
{
	add_status(talk, "BYE", why);
}

/* ---- the connection ---- */

static bool may_start_tls(const struct conversation *talk)
{
	return talk->transport.can_starttls && !talk->logged_in;
}

static void add_capabilities(struct session *session)
{
	struct conversation *talk = &session->talk;

	buf_printf(&talk->out,
		   "\"IMPLEMENTATION\" \"%s\"\r\n"
		   "\"SIEVE\" \"" SIEVE_EXTENSIONS "\"\r\n"
		   "\"NOTIFY\" \"mailto\"\r\n"
		   "\"MAXREDIRECTS\" \"%u\"\r\n"
		   "\"SASL\" \"",
		   talk->config.software, session->facts->redirects_max);
	conversation_mechanisms(talk, &talk->out);
	buf_add_str(&talk->out, "\"\r\n");
	if (may_start_tls(talk))
		buf_add_str(&talk->out, "\"STARTTLS\"\r\n");
	if (talk->logged_in) {
		buf_add_str(&talk->out, "\"OWNER\" ");
		managesieve_add_string(&talk->out,
				       buf_slice(session->facts->owner), false);
		buf_add_str(&talk->out, "\r\n");
	}
	buf_add_str(&talk->out, "\"VERSION\" \"1.0\"\r\n");
}

static void greet(struct conversation *talk)
{
	add_capabilities(session_of(talk));
	add_ok(talk);
}

static void run_capability(struct session *session)
{
	add_capabilities(session);
	ok(session);
}

static void run_starttls(struct session *session)
{
	if (!may_start_tls(&session->talk)) {
		no(session, "NO", "TLS is active already, or not available");
		return;
	}
	add_status(&session->talk, "OK", "begin TLS");
	conversation_starttls(&session->talk);
}

static void run_noop(struct session *session)
{
	struct buf *out = &session->talk.out;

	if (session->count == 0) {
		ok(session);
		return;
	}
	buf_add_str(out, "OK (TAG ");
	managesieve_add_string(out, session->strings[0], false);
	buf_add_str(out, ") \"done\"\r\n");
	conversation_finish(&session->talk, NULL);
}

static void run_logout(struct session *session)
{
	ok(session);
	conversation_close(&session->talk, "logged out");
}

static void run_authenticate(struct session *session)
{
	struct slice initial = session->strings[1].len > 0 ? session->strings[1]
							   : SLICE_LIT("=");

	conversation_authenticate(&session->talk, session->strings[0],
				  session->count > 1 ? &initial : NULL);
}

/* Cyrus's clients, which use GSSAPI, read a challenge only as a literal. */
static void challenge(struct conversation *talk, struct slice base64)
{
	if (auth_exchange_login(talk->exchange)->mechanism == AUTH_GSSAPI) {
		buf_printf(&talk->out, "{%zu}\r\n", base64.len);
		buf_add_slice(&talk->out, base64);
	} else {
		managesieve_add_string(&talk->out, base64, false);
	}
	buf_add_str(&talk->out, "\r\n");
}

static void logged_in(struct conversation *talk)
{
	ok(session_of(talk));
}

/* ---- scripts ---- */

static void run_request(struct session *session)
{
	bool nameless = session->command->kind == MANAGESIEVE_CHECK;

	session->request = (struct managesieve_request){
		.kind = session->command->kind,
		.name = nameless ? SLICE_NONE : session->strings[0],
		.text = session->strings[nameless ? 0 : 1],
		.size = session->number,
		.arena = &session->arena,
	};
	conversation_ask(&session->talk, &session->request);
}

static const char *status_of(enum err err)
{
	static const struct {
		enum err err;
		const char *status;
	} statuses[] = {
		{ ERR_NOTFOUND, "NO (NONEXISTENT)" },
		{ ERR_EXISTS, "NO (ALREADYEXISTS)" },
		{ ERR_INUSE, "NO (ACTIVE)" },
		{ ERR_TOO_BIG, "NO (QUOTA/MAXSIZE)" },
		{ ERR_LIMIT, "NO (QUOTA/MAXSCRIPTS)" },
		{ ERR_OVERQUOTA, "NO (QUOTA)" },
		{ ERR_SYNTAX, "NO" },
		{ ERR_INVALID, "NO" },
	};

	for (size_t i = 0; i < ARRAY_LEN(statuses); i++)
		if (statuses[i].err == err)
			return statuses[i].status;
	return "NO (TRYLATER)";
}

static void answered(struct conversation *talk)
{
	struct session *session = session_of(talk);
	const struct managesieve_request *request = &session->request;

	if (err_outcome(request->err) == OUTCOME_UNKNOWN) {
		conversation_close(talk, "the outcome of a command is unknown");
		return;
	}
	if (request->err) {
		no(session, status_of(request->err), request->why);
		return;
	}
	for (size_t i = 0; i < request->count; i++) {
		managesieve_add_string(&talk->out, request->scripts[i].name,
				       false);
		buf_add_str(&talk->out, request->scripts[i].active
						? " ACTIVE\r\n"
						: "\r\n");
	}
	if (request->kind == MANAGESIEVE_GET) {
		buf_printf(&talk->out, "{%zu}\r\n", request->text.len);
		buf_add_slice(&talk->out, request->text);
		buf_add_str(&talk->out, "\r\n");
	}
	ok(session);
}

/* ---- relaying ---- */

static void relay(struct session *session)
{
	const struct command *command = session->command;
	struct buf *out = &session->relayed;

	buf_add_str(out, command->name);
	for (unsigned i = 0; i < session->count; i++) {
		buf_add_octet(out, ' ');
		if ((command->flags & SCRIPT) && i + 1 == session->count) {
			buf_printf(out, "{%zu+}\r\n", session->strings[i].len);
			buf_add_slice(out, session->strings[i]);
		} else {
			managesieve_add_string(out, session->strings[i], true);
		}
	}
	if (command->flags & NUMBER)
		buf_printf(out, " %" PRIu64, session->number);
	buf_add_str(out, "\r\n");
	session->scanner = (struct managesieve_scanner){ 0 };
	conversation_relay(&session->talk, buf_slice(out),
			   command->flags & WRITES);
}

static bool scan_reply(struct conversation *talk, struct slice *in)
{
	return managesieve_scan(&session_of(talk)->scanner, in);
}

static bool was_refused(const struct conversation *talk)
{
	const struct session *session = (const struct session *)talk;

	return !slice_eq_nocase(slice_of(session->scanner.start, 2),
				SLICE_LIT("OK"));
}

/* ---- input ---- */

#define REQUEST(kind) run_request, MANAGESIEVE_##kind
#define LOCAL(run) run, MANAGESIEVE_LIST

static const struct command commands[] = {
	{ "AUTHENTICATE", BEFORE, 1, 2, LOCAL(run_authenticate) },
	{ "CAPABILITY", BEFORE | AFTER, 0, 0, LOCAL(run_capability) },
	{ "CHECKSCRIPT", AFTER | SCRIPT, 1, 1, REQUEST(CHECK) },
	{ "DELETESCRIPT", AFTER | WRITES, 1, 1, REQUEST(DELETE) },
	{ "GETSCRIPT", AFTER, 1, 1, REQUEST(GET) },
	{ "HAVESPACE", AFTER | NUMBER, 1, 1, REQUEST(SPACE) },
	{ "LISTSCRIPTS", AFTER, 0, 0, REQUEST(LIST) },
	{ "LOGOUT", BEFORE | AFTER | HERE, 0, 0, LOCAL(run_logout) },
	{ "NOOP", BEFORE | AFTER, 0, 1, LOCAL(run_noop) },
	{ "PUTSCRIPT", AFTER | WRITES | SCRIPT, 2, 2, REQUEST(PUT) },
	{ "RENAMESCRIPT", AFTER | WRITES, 2, 2, REQUEST(RENAME) },
	{ "SETACTIVE", AFTER | WRITES, 1, 1, REQUEST(ACTIVATE) },
	{ "STARTTLS", BEFORE, 0, 0, LOCAL(run_starttls) },
};

static const struct command *find_command(struct slice name)
{
	for (size_t i = 0; i < ARRAY_LEN(commands); i++)
		if (slice_eq_nocase(name, slice_str(commands[i].name)))
			return &commands[i];
	return NULL;
}

static bool read_arguments(struct session *session, struct slice text)
{
	const struct command *command = session->command;

	while (text.len > 0 && session->count < command->strings_max)
		if (!managesieve_take_string(
			    &text, &session->arena,
			    &session->strings[session->count++]))
			return false;
	if ((command->flags & NUMBER) &&
	    !slice_to_u64(managesieve_take_word(&text), UINT32_MAX,
			  &session->number))
		return false;
	if (text.len > 0 || session->count < command->strings_min)
		return false;
	/* A first string that is no script is the name of one. */
	if (!(command->flags & BEFORE) &&
	    session->count > (command->flags & SCRIPT ? 1U : 0U))
		buf_set(&session->talk.object,
			slice_first(session->strings[0], LOGGED_NAME_MAX));
	return true;
}

static void reject(struct session *session, const char *text)
{
	session->talk.is_malformed = true;
	no(session, "NO", text);
}

static void take_command(struct session *session, struct slice text)
{
	struct conversation *talk = &session->talk;
	const struct command *command =
		find_command(managesieve_take_word(&text));

	talk->command = command ? command->name : "unknown";
	session->command = command;
	session->count = 0;
	memset(session->strings, 0, sizeof(session->strings));
	if (!command)
		reject(session, "unknown command");
	else if (!(command->flags & (talk->logged_in ? AFTER : BEFORE)))
		no(session, "NO",
		   talk->logged_in ? "logged in already" : "log in first");
	else if (!read_arguments(session, text))
		reject(session, "invalid arguments");
	else if (talk->relayed && !(command->flags & HERE))
		relay(session);
	else
		command->run(session);
}

static void take_response(struct session *session, struct slice text)
{
	struct slice base64;

	if (managesieve_take_string(&text, &session->arena, &base64) &&
	    text.len == 0)
		conversation_respond(&session->talk, base64);
	else
		no(session, "NO", "a SASL response must be one string");
}

static void forget_command(struct session *session)
{
	for (unsigned i = 0; i < session->count; i++)
		if (session->strings[i].len > 0)
			secret_wipe((void *)(uintptr_t)session->strings[i].data,
				    session->strings[i].len);
	session->count = 0;
	secret_fini(&session->frame.text);
	literal_frame_clear(&session->frame);
	arena_fini(&session->arena);
	buf_fini(&session->relayed);
	session->whole = false;
}

static size_t feed(struct conversation *talk, struct slice in)
{
	struct session *session = session_of(talk);
	struct slice rest = in;
	enum literal_feed event;
	size_t login_max = talk->transport.offers_gssapi
				   ? GSSAPI_LINE_MAX
				   : CONVERSATION_LINE_MAX;

	if (session->whole)
		forget_command(session);
	event = literal_frame_feed(&session->frame, &rest,
				   talk->logged_in ? MANAGESIEVE_TEXT_MAX
						   : login_max);
	if (event == LITERAL_FEED_TOO_LONG) {
		add_status(talk,
			   talk->logged_in ? "BYE (QUOTA/MAXSIZE)" : "BYE",
			   "the command is too long");
		conversation_close(talk, "the command is too long");
		return in.len;
	}
	session->whole = event == LITERAL_FEED_DONE;
	if (session->whole && talk->exchange)
		take_response(session, buf_slice(&session->frame.text));
	else if (session->whole && session->frame.text.len > 0)
		take_command(session, buf_slice(&session->frame.text));
	return in.len - rest.len;
}

/* ---- life ---- */

static size_t memory(const struct conversation *talk)
{
	const struct session *session = (const struct session *)talk;

	return session->frame.text.cap + session->relayed.cap +
	       arena_used(&session->arena);
}

static void session_free(struct conversation *talk)
{
	struct session *session = session_of(talk);

	forget_command(session);
	mem_free(session);
}

static const struct conversation_protocol protocol = {
	.feed = feed,
	.answered = answered,
	.tls_up = greet,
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
managesieve_session_new(struct conversation_port *port,
			const struct conversation_config *config,
			const struct conversation_transport *transport,
			const struct managesieve_facts *facts, uint64_t now_ms)
{
	struct session *session = mem_zalloc(1, sizeof(*session));

	conversation_init(&session->talk, &protocol, port, config, transport,
			  now_ms);
	session->facts = facts;
	greet(&session->talk);
	return &session->talk;
}
