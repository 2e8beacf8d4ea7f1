/*
 * One command is under way at a time. Each tagged response leads to next_step,
 * which sends the first command that is still needed.
 */
#include "proxy/backend_login.h"

#include "base/text/base64.h"
#include "base/digest.h"
#include "base/mem.h"
#include "base/panic.h"
#include "imap/session/loop_id.h"
#include "imap/writer.h"
#include "proxy/backend_login_line.h"

enum step {
	STEP_GREETING,
	STEP_CAPABILITY,
	STEP_STARTTLS,
	STEP_ID,
	STEP_LOGIN,
	STEP_VIEW,
};

static bool offers(const struct backend_login *login, const char *word)
{
	return imap_words_have(buf_slice(&login->capabilities), word);
}

static bool is_word(struct slice word, const char *wanted)
{
	return slice_eq_nocase(word, slice_str(wanted));
}

void backend_login_fail(struct backend_login *login, enum err err,
			const char *why)
{
	login->state = BACKEND_LOGIN_FAILED;
	login->err = err;
	login->why = why;
}

/* A failure that the server's last text has nothing to do with. */
static void give_up(struct backend_login *login, const char *why)
{
	buf_clear(&login->code);
	buf_clear(&login->text);
	backend_login_fail(login, ERR_UNAVAILABLE, why);
}

/* ---- commands ---- */

static void begin(struct backend_login *login, enum step step, const char *text)
{
	login->step = step;
	buf_printf(&login->out, "L%u %s", ++login->tag, text);
}

static bool can_quote(struct slice text)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] < ' ' || text.data[i] > '~')
			return false;
	return text.len <= IMAP_QUOTED_MAX;
}

/* Returns the part that the command goes on in. */
static struct buf *add_string(struct buf *part, struct slice text)
{
	if (can_quote(text)) {
		imap_write_string(part, false, text);
		return part;
	}
	buf_printf(part, "{%zu}\r\n", text.len);
	buf_add_slice(part + 1, text);
	return part + 1;
}

static void send_part(struct backend_login *login)
{
	if (login->part == ARRAY_LEN(login->parts) ||
	    login->parts[login->part].len == 0)
		give_up(login, "unexpected continuation request");
	else
		buf_add_slice(&login->out,
			      buf_slice(&login->parts[login->part++]));
}

static void send_login(struct backend_login *login)
{
	struct buf *part = login->parts;

	if (offers(login, "AUTH=PLAIN")) {
		begin(login, STEP_LOGIN, "AUTHENTICATE PLAIN");
		if (offers(login, "SASL-IR"))
			buf_add_octet(part, ' ');
		else
			buf_add_str(part++, "\r\n");
		buf_add_slice(part, buf_slice(&login->plain));
	} else if (offers(login, "LOGINDISABLED")) {
		give_up(login, "the server takes no password without TLS");
		return;
	} else if (login->acts_for_other) {
		give_up(login, "the server does not offer AUTH=PLAIN, which a "
			       "login for another user needs");
		return;
	} else {
		begin(login, STEP_LOGIN, "LOGIN ");
		part = add_string(part, buf_slice(&login->user));
		buf_add_octet(part, ' ');
		part = add_string(part, buf_slice(&login->password));
	}
	buf_add_str(part, "\r\n");
	send_part(login);
	buf_clear(&login->capabilities); /* they change with the login */
}

/* Cyrus may leave the owner out of an ACL, and has no second login names. */
static void read_view(struct backend_login *login)
{
	if (login->needs_namespaces && offers(login, "NAMESPACE")) {
		login->needs_namespaces = false;
		begin(login, STEP_VIEW, "NAMESPACE\r\n");
	} else if (login->needs_owner && offers(login, "ACL") &&
		   !backend_is_cyrus(buf_slice(&login->capabilities))) {
		login->needs_owner = false;
		begin(login, STEP_VIEW, "GETACL INBOX\r\n");
	} else if (login->needs_owner && offers(login, "SNIPPET=FUZZY") &&
		   !backend_is_cyrus(buf_slice(&login->capabilities))) {
		login->needs_owner = false; /* a Dovecot */
		begin(login, STEP_VIEW,
		      "STATUS INBOX (UIDVALIDITY X-GUID)\r\n");
	} else {
		login->state = BACKEND_LOGIN_DONE;
	}
}

static void next_step(struct backend_login *login)
{
	if (login->capabilities.len == 0) {
		begin(login, STEP_CAPABILITY, "CAPABILITY\r\n");
	} else if (login->needs_tls && !offers(login, "STARTTLS")) {
		give_up(login, "the server does not offer STARTTLS");
	} else if (login->needs_tls) {
		begin(login, STEP_STARTTLS, "STARTTLS\r\n");
	} else if (login->needs_id && offers(login, "ID")) {
		login->needs_id = false;
		begin(login, STEP_ID, "ID (");
		buf_add_slice(&login->out, buf_slice(&login->id));
		buf_add_str(&login->out, ")\r\n");
	} else if (login->logged_in || login->skips_login) {
		read_view(login);
	} else {
		login->needs_id = false;
		send_login(login);
	}
}

void backend_login_tls_up(struct backend_login *login)
{
	MUST(login->state == BACKEND_LOGIN_TLS);
	login->state = BACKEND_LOGIN_BUSY;
	login->needs_tls = false;
	buf_clear(&login->capabilities);
	if (login->dialect == BACKEND_LOGIN_IMAP)
		next_step(login);
	else
		line_login_tls_up(login);
}

/* ---- responses ---- */

void backend_set_text(struct buf *out, struct slice text, size_t max)
{
	buf_clear(out);
	for (size_t i = 0; i < text.len && i < max; i++) {
		uint8_t c = text.data[i];

		buf_add_octet(out, c < ' ' || c > '~' ? '?' : c);
	}
}

/* `[CODE arguments] text` of a status response. */
static void take_status(struct backend_login *login, struct slice text)
{
	struct slice code = SLICE_NONE;
	struct slice arguments;

	if (slice_has_prefix(text, SLICE_LIT("["))) {
		text = slice_from(text, 1);
		code = slice_cut(&text, ']');
	}
	arguments = code;
	if (is_word(slice_cut(&arguments, ' '), "CAPABILITY")) {
		backend_set_text(&login->capabilities, slice_trim(arguments),
				 SIZE_MAX);
		code = SLICE_NONE;
	}
	if (login->logged_in)
		return; /* the text of the login stays */
	backend_set_text(&login->code, code, BACKEND_LOGIN_TEXT_MAX);
	backend_set_text(&login->text, slice_trim(text),
			 BACKEND_LOGIN_TEXT_MAX);
}

/* RFC 5530. A refusal without a code is a wrong password in older servers. */
static void login_refused(struct backend_login *login, bool no)
{
	struct slice rest = buf_slice(&login->code);
	struct slice code = slice_cut(&rest, ' ');

	if (no && is_word(code, "AUTHORIZATIONFAILED"))
		backend_login_fail(login, ERR_DENIED,
				   "the login for another user was refused");
	else if (no && (code.len == 0 || is_word(code, "EXPIRED") ||
			is_word(code, "AUTHENTICATIONFAILED") ||
			is_word(code, "ALERT")))
		backend_login_fail(login, ERR_AUTH, "the login was refused");
	else
		backend_login_fail(login, ERR_UNAVAILABLE,
				   "the login is not possible");
}

static void take_tagged(struct backend_login *login, struct slice word,
			struct slice text)
{
	bool ok = is_word(word, "OK");

	take_status(login, text);
	if (login->step == STEP_STARTTLS && ok) {
		login->state = BACKEND_LOGIN_TLS;
	} else if (login->step == STEP_STARTTLS) {
		backend_login_fail(login, ERR_UNAVAILABLE,
				   "STARTTLS was refused");
	} else if (login->step == STEP_CAPABILITY &&
		   login->capabilities.len == 0) {
		backend_login_fail(login, ERR_UNAVAILABLE,
				   "the server lists no capabilities");
	} else if (login->step == STEP_ID &&
		   is_word(buf_slice(&login->code), IMAP_LOOP_ID_CODE)) {
		give_up(login,
			"the address leads back to this cluster (a loop)");
	} else if (login->step == STEP_LOGIN && !ok) {
		login_refused(login, is_word(word, "NO"));
	} else {
		login->logged_in |= login->step == STEP_LOGIN;
		next_step(login);
	}
}

static void take_response(struct backend_login *login, struct slice line)
{
	struct slice text = line;
	struct slice tag = slice_cut(&text, ' ');
	struct slice word = slice_cut(&text, ' ');
	bool untagged = is_word(tag, "*");
	uint64_t number;

	if (untagged && is_word(word, "BYE")) {
		login->logged_in = false;
		take_status(login, text);
		backend_login_fail(login, ERR_UNAVAILABLE,
				   "the server closed the connection");
	} else if (login->step == STEP_GREETING) {
		bool ok = untagged && is_word(word, "OK");

		take_status(login, ok ? text : line);
		login->is_dovecot = line_has_text(text, "Dovecot");
		if (ok)
			next_step(login);
		else
			backend_login_fail(login, ERR_UNAVAILABLE,
					   "the greeting is not that of an "
					   "IMAP server that "
					   "asks for a login");
	} else if (untagged) {
		if (is_word(word, "CAPABILITY"))
			backend_set_text(&login->capabilities, slice_trim(text),
					 SIZE_MAX);
		else if (login->step == STEP_VIEW)
			backend_view_take(&login->view,
					  buf_slice(&login->target), line);
	} else if (is_word(tag, "+")) {
		send_part(login);
	} else if (slice_has_prefix(tag, SLICE_LIT("L")) &&
		   slice_to_u64(slice_from(tag, 1), UINT32_MAX, &number) &&
		   number == login->tag) {
		take_tagged(login, word, text);
	} else {
		give_up(login, "response to a command that was not sent");
	}
}

size_t backend_login_feed(struct backend_login *login, struct slice in)
{
	bool is_imap = login->dialect == BACKEND_LOGIN_IMAP;
	struct literal_frame *frame = &login->frame;
	size_t before = in.len;

	while (in.len > 0 && login->state == BACKEND_LOGIN_BUSY) {
		size_t max = is_imap && login->step == STEP_VIEW
				     ? BACKEND_LOGIN_ACL_MAX
				     : BACKEND_LOGIN_RESPONSE_MAX;
		enum literal_feed event =
			login->dialect == BACKEND_LOGIN_POP3
				? line_login_feed_pop3(frame, &in)
				: literal_frame_feed(frame, &in, max);

		if (event == LITERAL_FEED_TOO_LONG)
			give_up(login, "response is too long");
		if (event != LITERAL_FEED_DONE)
			continue;
		if (is_imap)
			take_response(login, buf_slice(&frame->text));
		else
			line_login_take(login,
					slice_trim(buf_slice(&frame->text)));
		literal_frame_clear(frame);
	}
	return before - in.len;
}

bool backend_login_was_refused(const struct backend_login *login)
{
	if (login->dialect != BACKEND_LOGIN_IMAP)
		return login->err == ERR_AUTH;
	return login->state == BACKEND_LOGIN_FAILED &&
	       login->step == STEP_LOGIN && login->text.len > 0;
}

/*
 * If its userdb lacks the user, Dovecot reports an internal error or just hangs
 * up. A site may have changed the greeting, but not these texts.
 */
enum backend_account backend_login_account(const struct backend_login *login)
{
	struct slice text = buf_slice(&login->text);
	bool has_failed = login->state == BACKEND_LOGIN_FAILED;

	if (!login->acts_for_other ||
	    !(login->dialect == BACKEND_LOGIN_IMAP
		      ? login->step == STEP_LOGIN
		      : line_login_is_at_password(login)))
		return BACKEND_ACCOUNT_UNJUDGED;
	if (has_failed &&
	    (line_has_text(text, "Authorization failed") ||
	     line_has_text(text, "Login disabled for this user") ||
	     (login->is_dovecot &&
	      (login->err == ERR_DENIED ||
	       is_word(buf_slice(&login->code), "CONTACTADMIN")))))
		return BACKEND_ACCOUNT_REFUSED;
	return (has_failed ? line_has_text(text, "Internal error occurred")
			   : login->is_dovecot)
		       ? BACKEND_ACCOUNT_FAILED
		       : BACKEND_ACCOUNT_UNJUDGED;
}

/* ---- life ---- */

static void encode_plain(const struct backend_login_config *config,
			 struct buf *out)
{
	struct buf plain = { 0 };

	(void)buf_reserve(&plain, config->authzid.len + config->user.len +
					  config->password.len + 2);
	buf_add_slice(&plain, config->authzid);
	buf_add_octet(&plain, '\0');
	buf_add_slice(&plain, config->user);
	buf_add_octet(&plain, '\0');
	buf_add_slice(&plain, config->password);
	base64_encode(buf_slice(&plain), out);
	secret_fini(&plain);
}

static bool has_nul(struct slice text)
{
	return slice_find(text, '\0') < text.len;
}

void backend_login_init(struct backend_login *login,
			const struct backend_login_config *config)
{
	*login = (struct backend_login){
		.dialect = config->dialect,
		.needs_tls = config->starttls,
		.needs_id = config->id_count > 0,
		.needs_namespaces = config->reads_view,
		.needs_owner = config->reads_view,
		.skips_login = config->skips_login,
		.acts_for_other = config->authzid.len > 0,
	};
	for (size_t i = 0; i < config->id_count; i++) {
		buf_printf(&login->id, "%s\"%s\" ", i > 0 ? " " : "",
			   config->id[i].name);
		imap_write_string(&login->id, false,
				  slice_str(config->id[i].value));
	}
	if (config->dialect != BACKEND_LOGIN_IMAP)
		line_login_init(login, config);
	buf_add_slice(&login->user, config->user);
	buf_add_slice(&login->target,
		      login->acts_for_other ? config->authzid : config->user);
	buf_add_slice(&login->password, config->password);
	encode_plain(config, &login->plain);
	/* It would shift the fields of PLAIN. */
	if (has_nul(config->authzid) || has_nul(config->user) ||
	    has_nul(config->password))
		backend_login_fail(login, ERR_AUTH,
				   "the user or password has a NUL byte");
}

void backend_login_fini(struct backend_login *login)
{
	secret_fini(&login->out);
	secret_fini(&login->password);
	secret_fini(&login->plain);
	for (size_t i = 0; i < ARRAY_LEN(login->parts); i++)
		secret_fini(&login->parts[i]);
	buf_fini(&login->capabilities);
	buf_fini(&login->code);
	buf_fini(&login->text);
	buf_fini(&login->id);
	buf_fini(&login->user);
	buf_fini(&login->target);
	backend_view_fini(&login->view);
	literal_frame_fini(&login->frame);
}

bool backend_capabilities_show_murder(struct slice words)
{
	while (words.len > 0)
		if (slice_has_prefix_nocase(slice_cut(&words, ' '),
					    SLICE_LIT("MUPDATE=")))
			return true;
	return false;
}
