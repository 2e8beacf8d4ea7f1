/*
 * Replies are read line by line. Until the client is ready, each one leads to
 * the next command of the setup; from then on they go to the owner.
 */
#include "lmtp/client.h"

#include "base/text/base64.h"
#include "base/digest.h"
#include "base/mem.h"
#include "base/panic.h"

/* Named after the reply that is awaited. */
enum step {
	STEP_GREETING,
	STEP_LHLO,
	STEP_HELO,
	STEP_STARTTLS,
	STEP_XCLIENT,
	STEP_AUTH,
	STEP_MAIL,
	STEP_RCPT,
	STEP_DATA,
	STEP_DELIVERY,
	/* No reply is awaited. */
	STEP_HANDSHAKE,
	STEP_IDLE,
	STEP_MESSAGE,
	STEP_CLOSED,
};

enum extension {
	HAS_STARTTLS = 1 << 0,
	HAS_SIZE = 1 << 1,
	HAS_8BITMIME = 1 << 2,
	HAS_SMTPUTF8 = 1 << 3,
	HAS_PLAIN = 1 << 4,
	HAS_LOGIN = 1 << 5,
};

static enum lmtp_client_event fail(struct lmtp_client *client, const char *why)
{
	client->step = STEP_CLOSED;
	buf_add_str(&client->why, why);
	return LMTP_CLIENT_FAILED;
}

static enum lmtp_client_event refused(struct lmtp_client *client,
				      const char *why)
{
	enum lmtp_client_event event = fail(client, why);

	buf_printf(&client->why, ": %s", buf_cstr(&client->reply));
	return event;
}

/* ---- the setup ---- */

static enum lmtp_client_event send_lhlo(struct lmtp_client *client)
{
	client->step = STEP_LHLO;
	client->extensions = 0;
	client->size_max = 0;
	buf_clear(&client->offered);
	buf_printf(&client->out, "%s %s\r\n", client->smtp ? "EHLO" : "LHLO",
		   buf_cstr(&client->hostname));
	return LMTP_CLIENT_MORE;
}

static void take_extension(struct lmtp_client *client, struct slice text)
{
	static const char *const names[] = { "STARTTLS", "SIZE", "8BITMIME",
					     "SMTPUTF8" };
	/* Old servers write "AUTH=LOGIN". */
	struct slice name = slice_cut(
		&text,
		slice_has_prefix_nocase(text, SLICE_LIT("AUTH=")) ? '=' : ' ');

	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (slice_eq_nocase(name, slice_str(names[i])))
			client->extensions |= 1U << i;
	if (slice_eq_nocase(name, SLICE_LIT("AUTH")) &&
	    slice_has_word_nocase(text, SLICE_LIT("PLAIN")))
		client->extensions |= HAS_PLAIN;
	if (client->smtp && slice_eq_nocase(name, SLICE_LIT("AUTH")) &&
	    slice_has_word_nocase(text, SLICE_LIT("LOGIN")))
		client->extensions |= HAS_LOGIN;
	if (slice_eq_nocase(name, SLICE_LIT("SIZE")) &&
	    !slice_to_u64(slice_trim(text), UINT64_MAX, &client->size_max))
		client->size_max = 0;
	if (slice_eq_nocase(name, SLICE_LIT("XCLIENT"))) {
		buf_set(&client->offered, text);
	}
}

/* False: the server takes none of the attributes. */
static bool send_xclient(struct lmtp_client *client)
{
	struct slice rest = buf_slice(&client->xclient);
	bool any = false;

	while (rest.len > 0) {
		struct slice pair = slice_cut(&rest, ' ');

		if (!slice_has_word_nocase(
			    buf_slice(&client->offered),
			    slice_first(pair, slice_find(pair, '='))))
			continue;
		buf_printf(&client->out, "%s %.*s", any ? "" : "XCLIENT",
			   SLICE_FMT(pair));
		any = true;
	}
	if (any)
		buf_add_str(&client->out, "\r\n");
	return any;
}

static enum lmtp_client_event ready(struct lmtp_client *client)
{
	client->step = STEP_IDLE;
	return LMTP_CLIENT_READY;
}

static enum lmtp_client_event after_lhlo(struct lmtp_client *client)
{
	if (client->needs_tls && !(client->extensions & HAS_STARTTLS))
		return fail(client, "the server does not offer STARTTLS");
	if (client->needs_tls) {
		client->step = STEP_STARTTLS;
		buf_add_str(&client->out, "STARTTLS\r\n");
	} else if (!client->sent_xclient && send_xclient(client)) {
		client->step = STEP_XCLIENT;
		client->sent_xclient = true;
	} else if (client->plain.len > 0 && (client->extensions & HAS_PLAIN)) {
		client->step = STEP_AUTH;
		buf_printf(&client->out, "AUTH PLAIN %.*s\r\n",
			   SLICE_FMT(buf_slice(&client->plain)));
	} else if (client->plain.len > 0 && (client->extensions & HAS_LOGIN)) {
		client->step = STEP_AUTH;
		client->responses = buf_slice(&client->login);
		buf_add_str(&client->out, "AUTH LOGIN\r\n");
	} else if (client->plain.len > 0 && client->smtp) {
		return fail(client,
			    "the server does not offer AUTH PLAIN or LOGIN");
	} else {
		return ready(client);
	}
	return LMTP_CLIENT_MORE;
}

/* RFC 5321 section 3.2. HELO leads to neither STARTTLS nor AUTH. */
static enum lmtp_client_event lhlo_refused(struct lmtp_client *client)
{
	if (!client->smtp)
		return refused(client, "LHLO was refused");
	if (client->code < 500 || client->needs_tls || client->plain.len > 0)
		return refused(client, "EHLO was refused");
	client->step = STEP_HELO;
	client->extensions = 0;
	client->size_max = 0;
	buf_printf(&client->out, "HELO %s\r\n", buf_cstr(&client->hostname));
	return LMTP_CLIENT_MORE;
}

/* Servers word the two prompts of LOGIN as they like, so only order counts. */
static enum lmtp_client_event after_auth(struct lmtp_client *client)
{
	if (client->code / 100 == 2)
		return ready(client);
	if (client->code != 334 || client->responses.len == 0)
		return refused(client,
			       client->smtp ? "AUTH failed"
					    : "AUTH as the proxy user failed");
	buf_add_slice(&client->out, slice_cut(&client->responses, '\n'));
	buf_add_str(&client->out, "\r\n");
	return LMTP_CLIENT_MORE;
}

/* A server that does not trust this client can still take its mail. */
static enum lmtp_client_event after_xclient(struct lmtp_client *client)
{
	if (slice_has_prefix(buf_slice(&client->reply),
			     SLICE_LIT(LMTP_LOOP_REPLY)))
		return fail(client,
			    "the address leads back to this cluster (a loop)");
	if (client->has_author && client->code / 100 == 4)
		return refused(client, "XCLIENT was deferred");
	if (client->code / 100 != 2)
		return after_lhlo(client);
	/* Postfix refuses a second login. */
	if (client->has_author)
		secret_fini(&client->plain);
	return send_lhlo(client);
}

void lmtp_client_tls_up(struct lmtp_client *client)
{
	MUST(client->step == STEP_HANDSHAKE);
	client->needs_tls = false;
	(void)send_lhlo(client);
}

/* ---- replies ---- */

static enum lmtp_client_event owner_reply(struct lmtp_client *client)
{
	enum step step = client->step;
	unsigned class = client->code / 100;

	if (class == (step == STEP_DATA ? 2 : 3))
		return refused(client, "unexpected reply");
	client->step = STEP_IDLE;
	if (step == STEP_RCPT && class == 2)
		client->accepted++;
	if (step == STEP_DATA && class == 3) {
		client->step = STEP_MESSAGE;
		client->at_line_start = true;
		client->held_cr = false;
	}
	if (step == STEP_DELIVERY && !client->smtp && --client->accepted > 0)
		client->step = STEP_DELIVERY;
	return LMTP_CLIENT_REPLY;
}

static enum lmtp_client_event take_reply(struct lmtp_client *client)
{
	bool ok = client->code / 100 == 2;

	if (client->code == 421)
		return refused(client, "the server closed the connection");
	switch ((enum step)client->step) {
	case STEP_GREETING:
		return ok ? send_lhlo(client)
			  : refused(client, "the server refuses to talk");
	case STEP_LHLO:
		return ok ? after_lhlo(client) : lhlo_refused(client);
	case STEP_HELO:
		return ok ? ready(client)
			  : refused(client, "EHLO and HELO were refused");
	case STEP_STARTTLS:
		if (!ok)
			return refused(client, "STARTTLS was refused");
		client->step = STEP_HANDSHAKE;
		return LMTP_CLIENT_STARTTLS;
	case STEP_XCLIENT:
		return after_xclient(client);
	case STEP_AUTH:
		return after_auth(client);
	case STEP_MAIL:
	case STEP_RCPT:
	case STEP_DATA:
	case STEP_DELIVERY:
		return owner_reply(client);
	case STEP_HANDSHAKE:
	case STEP_IDLE:
	case STEP_MESSAGE:
	case STEP_CLOSED:
		break;
	}
	return refused(client, "unexpected reply");
}

static void keep_reply(struct lmtp_client *client, struct slice text)
{
	uint8_t class = (uint8_t)('0' + client->code / 100);
	struct buf *reply = &client->reply;

	buf_clear(reply);
	buf_printf(reply, "%u ", client->code);
	if (text.len < 2 || text.data[0] != class || text.data[1] != '.')
		buf_printf(reply, "%c.0.0 ", class);
	for (size_t i = 0; i < text.len && reply->len < LMTP_CLIENT_TEXT_MAX;
	     i++) {
		uint8_t c = text.data[i];

		buf_add_octet(reply, c < ' ' || c > '~' ? '?' : c);
	}
}

static enum lmtp_client_event take_line(struct lmtp_client *client,
					struct slice line)
{
	uint8_t mark = line.len > 3 ? line.data[3] : ' ';
	struct slice text = slice_from(line, 4);
	uint64_t code;

	if (!slice_to_u64(slice_first(line, 3), 599, &code) || code < 200 ||
	    (mark != ' ' && mark != '-'))
		return fail(client, client->smtp
					    ? "the server does not speak SMTP"
					    : "the server does not speak LMTP");
	if (++client->lines > LMTP_CLIENT_LINES_MAX)
		return fail(client, "reply is too long");
	if (client->step == STEP_LHLO && client->lines > 1)
		take_extension(client, text);
	if (mark == '-')
		return LMTP_CLIENT_MORE;
	client->lines = 0;
	client->code = (unsigned)code;
	keep_reply(client, text);
	return take_reply(client);
}

enum lmtp_client_event lmtp_client_feed(struct lmtp_client *client,
					struct slice *in)
{
	enum lmtp_client_event event = LMTP_CLIENT_MORE;

	MUST(client->step != STEP_CLOSED);
	while (in->len > 0 && event == LMTP_CLIENT_MORE) {
		size_t len = slice_find(*in, '\n');
		bool whole = len < in->len;
		struct slice line;

		if (client->line.len + len > LMTP_CLIENT_LINE_MAX)
			return fail(client, "reply is too long");
		buf_add_slice(&client->line, slice_cut(in, '\n'));
		if (!whole)
			break;
		line = buf_slice(&client->line);
		(void)slice_cut_end(&line, '\r');
		event = take_line(client, line);
		buf_clear(&client->line);
	}
	return event;
}

bool lmtp_client_is_waiting(const struct lmtp_client *client)
{
	return client->step <= STEP_DELIVERY;
}

/* 5.0.0 is from keep_reply, for a server without enhanced codes. */
bool lmtp_reply_is_unknown_user(const char *reply)
{
	return slice_has_prefix(slice_str(reply), SLICE_LIT("550 5.1.1")) ||
	       slice_has_prefix(slice_str(reply), SLICE_LIT("550 5.0.0"));
}

struct lmtp_offers lmtp_client_offers(const struct lmtp_client *client)
{
	return (struct lmtp_offers){
		.eight_bit = (client->extensions &
			      (HAS_8BITMIME | HAS_SMTPUTF8)) != 0,
		.smtputf8 = (client->extensions & HAS_SMTPUTF8) != 0,
		.size_max = client->size_max,
	};
}

/* ---- the owner's commands ---- */

static void begin(struct lmtp_client *client, enum step step, const char *text)
{
	MUST(client->step == STEP_IDLE);
	client->step = step;
	buf_add_str(&client->out, text);
}

void lmtp_client_mail(struct lmtp_client *client,
		      const struct lmtp_envelope *envelope)
{
	struct buf *out = &client->out;

	begin(client, STEP_MAIL, "MAIL FROM:<");
	buf_add_slice(out, envelope->sender);
	buf_add_octet(out, '>');
	if (envelope->size > 0 && (client->extensions & HAS_SIZE)) {
		buf_add_str(out, " SIZE=");
		buf_add_u64(out, envelope->size);
	}
	if (envelope->eight_bit && (client->extensions & HAS_8BITMIME))
		buf_add_str(out, " BODY=8BITMIME");
	if (envelope->smtputf8 && (client->extensions & HAS_SMTPUTF8))
		buf_add_str(out, " SMTPUTF8");
	buf_add_str(out, "\r\n");
}

void lmtp_client_rcpt(struct lmtp_client *client, struct slice path)
{
	begin(client, STEP_RCPT, "RCPT TO:<");
	buf_add_slice(&client->out, path);
	buf_add_str(&client->out, ">\r\n");
}

void lmtp_client_data(struct lmtp_client *client)
{
	MUST(client->accepted > 0);
	begin(client, STEP_DATA, "DATA\r\n");
}

/*
 * SMTP forbids a bare CR or LF (RFC 5321 section 2.3.8). A server that takes
 * one for a line end could see the final dot, and commands, inside a message.
 * A bare CR becomes a space, as in Postfix, and a bare LF becomes CRLF.
 */
static void add_smtp_line(struct lmtp_client *client, struct slice line)
{
	bool ends = slice_cut_end(&line, '\n');

	if (client->held_cr && line.len > 0)
		buf_add_octet(&client->out, ' ');
	client->held_cr = slice_cut_end(&line, '\r') && !ends;
	while (slice_has(line, '\r')) {
		buf_add_slice(&client->out, slice_cut(&line, '\r'));
		buf_add_octet(&client->out, ' ');
	}
	buf_add_slice(&client->out, line);
	if (ends)
		buf_add_str(&client->out, "\r\n");
}

void lmtp_client_add(struct lmtp_client *client, struct slice bytes)
{
	MUST(client->step == STEP_MESSAGE);
	while (bytes.len > 0) {
		size_t end = slice_find(bytes, '\n');
		struct slice line = slice_first(bytes, end + 1);

		if (client->at_line_start && line.data[0] == '.')
			buf_add_octet(&client->out, '.');
		if (client->smtp)
			add_smtp_line(client, line);
		else
			buf_add_slice(&client->out, line);
		client->at_line_start = end < bytes.len;
		bytes = slice_from(bytes, line.len);
	}
}

void lmtp_client_end(struct lmtp_client *client)
{
	MUST(client->step == STEP_MESSAGE);
	client->step = STEP_DELIVERY;
	buf_add_str(&client->out,
		    client->at_line_start ? ".\r\n" : "\r\n.\r\n");
}

bool lmtp_client_quit(struct lmtp_client *client)
{
	bool idle = client->step == STEP_IDLE;

	if (idle)
		buf_add_str(&client->out, "QUIT\r\n");
	client->step = STEP_CLOSED;
	return idle;
}

/* ---- life ---- */

/* RFC 3461 section 4. */
static void add_xtext(struct slice text, struct buf *out)
{
	for (size_t i = 0; i < text.len; i++) {
		uint8_t c = text.data[i];

		if (c < '!' || c > '~' || c == '+' || c == '=')
			buf_printf(out, "+%02X", c);
		else
			buf_add_octet(out, c);
	}
}

void lmtp_client_init(struct lmtp_client *client,
		      const struct lmtp_client_config *config)
{
	struct buf *xclient = &client->xclient;
	struct buf plain = { 0 };

	*client = (struct lmtp_client){ .needs_tls = config->starttls,
					.smtp = config->smtp };
	buf_add_str(&client->hostname, config->hostname);
	client->has_author = config->author.len > 0;
	if (client->has_author) {
		buf_add_str(xclient, "LOGIN=");
		add_xtext(config->author, xclient);
		buf_add_octet(xclient, ' ');
	}
	if (config->address)
		buf_printf(xclient, "ADDR=%s%s PORT=%u ",
			   strchr(config->address, ':') ? "IPV6:" : "",
			   config->address, config->port);
	if (config->ttl > 0)
		buf_printf(xclient, "TTL=%u ", config->ttl);
	if (config->cluster)
		buf_printf(xclient, LMTP_CLUSTER_ATTRIBUTE "=%s",
			   config->cluster);
	if (config->user.len == 0)
		return;
	(void)buf_reserve(&plain, config->user.len + config->password.len + 2);
	buf_add_octet(&plain, '\0');
	buf_add_slice(&plain, config->user);
	buf_add_octet(&plain, '\0');
	buf_add_slice(&plain, config->password);
	base64_encode(buf_slice(&plain), &client->plain);
	secret_fini(&plain);
	(void)buf_reserve(&client->login, 2 * client->plain.len + 2);
	base64_encode(config->user, &client->login);
	buf_add_octet(&client->login, '\n');
	base64_encode(config->password, &client->login);
	buf_add_octet(&client->login, '\n');
}

void lmtp_client_fini(struct lmtp_client *client)
{
	secret_fini(&client->plain);
	secret_fini(&client->login);
	buf_fini(&client->out);
	buf_fini(&client->reply);
	buf_fini(&client->why);
	buf_fini(&client->line);
	buf_fini(&client->hostname);
	buf_fini(&client->xclient);
	buf_fini(&client->offered);
}
