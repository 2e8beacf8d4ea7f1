/*
 * Each step before the first question is one command, whose answer leads to the
 * next. Questions may be answered side by side (RFC 9051 section 5.5), so what
 * LIST tells belongs to the question of that name.
 */
#include "imap/caller.h"

#include "base/panic.h"
#include "imap/response.h"
#include "imap/writer.h"

#define PIPELINE_MAX 100 /* questions under way */

/* Octets of a response: a longer one is nothing that was asked for. */
#define RESPONSE_MAX ((size_t)64 * 1024)

enum login_step {
	STEP_GREETING,   /* expects it */
	STEP_CAPABILITY, /* expects the list, and the answer */
	STEP_STARTTLS,   /* expects the answer */
	STEP_SASL,       /* expects a challenge, or the answer */
	STEP_LOGIN,      /* expects the answer */
	STEP_NAMESPACE,  /* expects the namespaces, and the answer */
};

struct imap_caller {
	struct caller head;
	enum login_step step;
	uint64_t last_tag;
	bool has_starttls;
	bool has_initial;   /* SASL-IR (RFC 4959) */
	bool no_login;      /* LOGINDISABLED */
	struct arena names; /* of the space */
	struct imap_caller_space space;
};

static struct imap_caller *imap_of(struct caller *caller)
{
	MUST(caller->protocol == &imap_caller_protocol);
	return container_of(caller, struct imap_caller, head);
}

/* ---- commands ---- */

/* Begins the line, and returns its tag. */
static uint64_t begin_command(struct caller *caller, const char *text)
{
	uint64_t tag = ++imap_of(caller)->last_tag;

	buf_printf(&caller->out, "X%llu %s", (unsigned long long)tag, text);
	return tag;
}

static void begin_step(struct caller *caller, enum login_step step,
		       const char *text)
{
	imap_of(caller)->step = step;
	begin_command(caller, text);
}

static void say_logout(struct caller *caller)
{
	begin_command(caller, "LOGOUT\r\n");
}

static void ask_capability(struct caller *caller)
{
	struct imap_caller *imap = imap_of(caller);

	imap->has_starttls = false;
	imap->has_initial = false;
	imap->no_login = false;
	begin_step(caller, STEP_CAPABILITY, "CAPABILITY\r\n");
}

static void log_in(struct caller *caller)
{
	const struct caller_config *config = caller->config;

	begin_step(caller, STEP_LOGIN, "LOGIN ");
	imap_write_string(&caller->out, false, slice_str(config->user));
	buf_add_octet(&caller->out, ' ');
	imap_write_string(&caller->out, false, slice_str(config->password));
	buf_add_str(&caller->out, "\r\n");
}

static void authenticate(struct caller *caller, enum auth_mechanism mechanism)
{
	begin_step(caller, STEP_SASL, "AUTHENTICATE ");
	buf_add_str(&caller->out, auth_mechanism_name(mechanism));
	if (!imap_of(caller)->has_initial) {
		buf_add_str(&caller->out, "\r\n");
		return;
	}
	buf_add_octet(&caller->out, ' ');
	caller_answer_challenge(caller, SLICE_NONE);
}

/* TLS if it is wanted, or if there is no other way in. */
static void choose_way(struct caller *caller)
{
	const struct imap_caller *imap = imap_of(caller);
	bool plain = caller->tls || caller->config->plain_without_tls;
	bool must = caller->config->starttls && !caller->tls;
	enum auth_mechanism mechanism =
		must ? 0 : caller_begin_sasl(caller, false);

	if (mechanism)
		authenticate(caller, mechanism);
	else if (!must && plain && !imap->no_login)
		log_in(caller);
	else if (!caller->tls && imap->has_starttls)
		begin_step(caller, STEP_STARTTLS, "STARTTLS\r\n");
	else if (must)
		caller_end(caller, ERR_DENIED, SLICE_LIT(CALLER_NO_STARTTLS));
	else
		caller_end(caller, ERR_AUTH, SLICE_LIT(CALLER_NO_MECHANISM));
}

void imap_caller_look(struct caller *caller, uint64_t now_ms,
		      struct imap_call *call, struct slice name)
{
	caller_begin_call(caller, now_ms, &call->head);
	call->head.tag = begin_command(caller, "LIST \"\" ");
	imap_write_mailbox(&caller->out, false, name);
	buf_add_str(&caller->out, "\r\n");
	call->name = name;
	call->found = false;
}

/* ---- what is told without being an answer ---- */

static void take_capabilities(struct caller *caller, struct slice text)
{
	struct imap_caller *imap = imap_of(caller);

	while (text.len) {
		struct slice word = slice_cut(&text, ' ');

		if (slice_has_prefix_nocase(word, SLICE_LIT("AUTH=")))
			caller->mechanisms |=
				auth_mechanism_find(slice_from(word, 5));
		else if (slice_eq_nocase(word, SLICE_LIT("STARTTLS")))
			imap->has_starttls = true;
		else if (slice_eq_nocase(word, SLICE_LIT("SASL-IR")))
			imap->has_initial = true;
		else if (slice_eq_nocase(word, SLICE_LIT("LOGINDISABLED")))
			imap->no_login = true;
	}
}

/* The first namespace of each kind counts (RFC 2342 section 5). */
static void take_namespace(struct caller *caller,
			   const struct imap_response *response)
{
	struct imap_caller *imap = imap_of(caller);
	const struct imap_space *spaces;
	size_t count;
	bool is_valid = imap_response_namespace(response, &caller->arena, false,
						&spaces, &count);

	for (size_t i = 0; is_valid && i < count; i++) {
		struct slice prefix = spaces[i].prefix.name;

		if (i > 0 && spaces[i].kind == spaces[i - 1].kind)
			continue;
		is_valid = spaces[i].prefix.valid;
		if (spaces[i].separator)
			imap->space.separator = spaces[i].separator;
		if (spaces[i].kind == IMAP_SPACE_OTHERS)
			imap->space.others = arena_slice(&imap->names, prefix);
		else if (spaces[i].kind == IMAP_SPACE_SHARED)
			imap->space.shared = arena_slice(&imap->names, prefix);
	}
	if (!is_valid)
		caller_end(caller, ERR_SYNTAX,
			   SLICE_LIT("malformed NAMESPACE response"));
}

static void take_list(struct caller *caller,
		      const struct imap_response *response)
{
	struct imap_listed listed;

	if (!imap_response_list(response, &caller->arena, false, &listed)) {
		caller_end(caller, ERR_SYNTAX,
			   SLICE_LIT("malformed LIST response"));
		return;
	}
	if (listed.attrs & (IMAP_ATTR_NOSELECT | IMAP_ATTR_NONEXISTENT))
		return;
	LIST_FOREACH (&caller->calls, it) {
		struct imap_call *call =
			LIST_ENTRY(it, struct imap_call, head.link);

		call->found |= slice_eq(call->name, listed.mailbox.name);
	}
}

const struct imap_caller_space *imap_caller_space(struct caller *caller)
{
	return &imap_of(caller)->space;
}

static void take_untagged(struct caller *caller, struct slice word,
			  struct slice text)
{
	bool greets = imap_of(caller)->step == STEP_GREETING;
	const struct imap_response response = { .name = word, .args = text };

	if (slice_eq_nocase(word, SLICE_LIT("BYE")))
		caller_end(caller, ERR_CLOSED, text);
	else if (greets && slice_eq_nocase(word, SLICE_LIT("OK")))
		ask_capability(caller);
	else if (greets)
		caller_end(caller, ERR_DENIED,
			   SLICE_LIT("server did not greet with OK"));
	else if (slice_eq_nocase(word, SLICE_LIT("CAPABILITY")))
		take_capabilities(caller, text);
	else if (slice_eq_nocase(word, SLICE_LIT("NAMESPACE")))
		take_namespace(caller, &response);
	else if (slice_eq_nocase(word, SLICE_LIT("LIST")))
		take_list(caller, &response);
}

/* ---- answers ---- */

/* Of the only command that is under way. */
static void take_step(struct caller *caller, bool ok, struct slice text)
{
	const struct imap_caller *imap = imap_of(caller);

	switch (imap->step) {
	case STEP_CAPABILITY:
		choose_way(caller);
		break;
	case STEP_STARTTLS:
		caller_starttls_answered(caller, ok, text);
		break;
	case STEP_SASL:
	case STEP_LOGIN:
		if (caller_login_answered(caller, ok, text))
			begin_step(caller, STEP_NAMESPACE, "NAMESPACE\r\n");
		break;
	case STEP_NAMESPACE:
		if (ok && imap->space.separator)
			caller_ready(caller);
		else
			caller_end(caller, ERR_CANNOT,
				   SLICE_LIT("server reported no namespaces"));
		break;
	case STEP_GREETING:
		PANIC("an answer before the first command");
	}
}

static struct caller_call *find_call(const struct caller *caller, uint64_t tag)
{
	LIST_FOREACH (&caller->calls, it) {
		struct caller_call *call =
			LIST_ENTRY(it, struct caller_call, link);

		if (call->tag == tag)
			return call;
	}
	return NULL;
}

static void take_answer(struct caller *caller, struct slice tag,
			struct slice word, struct slice text)
{
	bool ok = slice_eq_nocase(word, SLICE_LIT("OK"));
	bool no = slice_eq_nocase(word, SLICE_LIT("NO"));
	struct caller_call *call;
	uint64_t last_tag = imap_of(caller)->last_tag;
	uint64_t number;

	if (!slice_has_prefix(tag, SLICE_LIT("X")) ||
	    !slice_to_u64(slice_from(tag, 1), last_tag, &number))
		number = 0;
	call = find_call(caller, number);
	if (call)
		caller_finish_call(caller, call,
				   ok   ? ERR_NONE
				   : no ? ERR_DENIED
					: ERR_INVALID,
				   text);
	else if (number && number == last_tag && caller->phase == CALLER_LOGIN)
		take_step(caller, ok, text);
	else
		caller_end(caller, ERR_SYNTAX, SLICE_LIT(CALLER_NO_COMMAND));
}

static void take_response(struct caller *caller, struct slice text)
{
	struct slice tag = slice_cut(&text, ' ');
	struct slice word;

	if (slice_eq(tag, SLICE_LIT("+"))) {
		/* A literal of LOGIN or LIST has gone already. */
		if (imap_of(caller)->step == STEP_SASL)
			caller_answer_challenge(caller, text);
		return;
	}
	word = slice_cut(&text, ' ');
	if (slice_eq(tag, SLICE_LIT("*")))
		take_untagged(caller, word, text);
	else
		take_answer(caller, tag, word, text);
}

static void fini(struct caller *caller)
{
	arena_fini(&imap_of(caller)->names);
}

const struct caller_protocol imap_caller_protocol = {
	.size = sizeof(struct imap_caller),
	.response_max = RESPONSE_MAX,
	.pipeline_max = PIPELINE_MAX,
	.take = take_response,
	.tls_up = ask_capability,
	.say_logout = say_logout,
	.fini = fini,
};
