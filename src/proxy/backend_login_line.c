/*
 * The client side of POP3 and ManageSieve up to the login.
 *
 *   greeting -> [STLS, STARTTLS] -> [XCLIENT] -> USER and PASS, or PLAIN
 *
 * Dovecot offers XCLIENT to the proxies that it trusts.
 */
#include "proxy/backend_login_line.h"

enum step {
	STEP_GREETING, /* also the capabilities after STARTTLS */
	STEP_STARTTLS,
	STEP_XCLIENT,
	STEP_USER,
	STEP_AUTH,
	STEP_LOGIN,
};

static bool is_pop3(const struct backend_login *login)
{
	return login->dialect == BACKEND_LOGIN_POP3;
}

void line_login_init(struct backend_login *login,
		     const struct backend_login_config *config)
{
	static const char *const names[][2] = {
		{ "x-originating-ip", "ADDR" },
		{ "x-originating-port", "PORT" },
		{ "x-session-id", "SESSION" },
		{ "x-proxy-ttl", "TTL" },
	};

	buf_clear(&login->id);
	login->needs_id = false;
	for (size_t i = 0; i < config->id_count; i++)
		for (size_t n = 0; n < ARRAY_LEN(names); n++)
			if (strcmp(config->id[i].name, names[n][0]) == 0)
				buf_printf(&login->id, " %s=%s", names[n][1],
					   config->id[i].value);
}

/* ---- commands ---- */

static void send_line(struct backend_login *login, enum step step,
		      const char *start, const struct buf *argument,
		      const char *end)
{
	login->step = step;
	buf_add_str(&login->out, start);
	if (argument)
		buf_add_slice(&login->out, buf_slice(argument));
	buf_printf(&login->out, "%s\r\n", end);
}

static bool fits_line(const struct buf *text)
{
	for (size_t i = 0; i < text->len; i++)
		if (text->data[i] < ' ')
			return false;
	return true;
}

static void next_step(struct backend_login *login)
{
	if (login->needs_tls) {
		send_line(login, STEP_STARTTLS,
			  is_pop3(login) ? "STLS" : "STARTTLS", NULL, "");
	} else if (login->needs_id && login->id.len > 0) {
		login->needs_id = false;
		send_line(login, STEP_XCLIENT, "XCLIENT", &login->id, "");
	} else if (login->skips_login) {
		login->state = BACKEND_LOGIN_DONE;
	} else if (!is_pop3(login)) {
		buf_printf(&login->out, "AUTHENTICATE \"PLAIN\" {%zu+}\r\n",
			   login->plain.len);
		send_line(login, STEP_LOGIN, "", &login->plain, "");
	} else if (!login->acts_for_other && fits_line(&login->user) &&
		   fits_line(&login->password)) {
		send_line(login, STEP_USER, "USER ", &login->user, "");
	} else {
		send_line(login, STEP_AUTH, "AUTH PLAIN", NULL, "");
	}
}

void line_login_tls_up(struct backend_login *login)
{
	login->step = STEP_GREETING;
	if (is_pop3(login))
		next_step(login);
}

/* ---- replies ---- */

bool line_login_is_at_password(const struct backend_login *login)
{
	return login->step == STEP_LOGIN;
}

bool line_has_text(struct slice line, const char *text)
{
	for (; line.len > 0; line = slice_from(line, 1))
		if (slice_has_prefix_nocase(line, slice_str(text)))
			return true;
	return false;
}

static void accepted(struct backend_login *login)
{
	switch ((enum step)login->step) {
	case STEP_GREETING:
	case STEP_XCLIENT:
		next_step(login);
		break;
	case STEP_STARTTLS:
		login->state = BACKEND_LOGIN_TLS;
		break;
	case STEP_USER:
		send_line(login, STEP_LOGIN, "PASS ", &login->password, "");
		break;
	case STEP_AUTH:
		send_line(login, STEP_LOGIN, "", &login->plain, "");
		break;
	case STEP_LOGIN:
		login->state = BACKEND_LOGIN_DONE;
		break;
	}
}

/* A refusal without a response code is about the password. */
static void refused(struct backend_login *login, struct slice word,
		    struct slice text)
{
	bool has_code = slice_has_prefix(text, is_pop3(login) ? SLICE_LIT("[")
							      : SLICE_LIT("("));
	bool temporary = slice_eq_nocase(word, SLICE_LIT("BYE")) ||
			 (has_code &&
			  !slice_has_prefix_nocase(text, SLICE_LIT("[AUTH]")));

	backend_set_text(&login->text, text, BACKEND_LOGIN_TEXT_MAX);
	if (login->step == STEP_STARTTLS)
		backend_login_fail(login, ERR_UNAVAILABLE,
				   "the server does not start TLS");
	else if (login->step != STEP_USER && login->step != STEP_LOGIN)
		backend_login_fail(login, ERR_UNAVAILABLE,
				   "the server refuses the session");
	else
		backend_login_fail(login,
				   temporary ? ERR_UNAVAILABLE : ERR_AUTH,
				   "the server refuses the login");
}

void line_login_take(struct backend_login *login, struct slice text)
{
	struct slice word = slice_cut(&text, ' ');
	const char *yes = login->step == STEP_AUTH ? "+" : "+OK";

	if (login->step == STEP_GREETING && line_has_text(text, "Dovecot"))
		login->is_dovecot = true;
	if (login->step == STEP_GREETING)
		login->needs_id |= is_pop3(login)
					   ? line_has_text(text, "[XCLIENT]")
					   : line_has_text(word, "\"XCLIENT\"");
	if (slice_eq_nocase(word, slice_str(is_pop3(login) ? yes : "OK")))
		accepted(login);
	else if (is_pop3(login) || login->step != STEP_GREETING ||
		 !slice_has_prefix(word, SLICE_LIT("\"")))
		refused(login, word, text);
}

/* POP3 has no literals. */
enum literal_feed line_login_feed_pop3(struct literal_frame *frame,
				       struct slice *in)
{
	size_t len = slice_find(*in, '\n');
	bool whole = len < in->len;

	if (frame->text.len + len > BACKEND_LOGIN_RESPONSE_MAX)
		return LITERAL_FEED_TOO_LONG;
	buf_add_slice(&frame->text, slice_first(*in, len));
	*in = slice_from(*in, whole ? len + 1 : len);
	return whole ? LITERAL_FEED_DONE : LITERAL_FEED_MORE;
}
