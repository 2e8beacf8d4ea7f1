/*
 * Reads LMTP command lines.
 *
 * A line is a verb, then what the verb's row of the table reads. Paths may
 * carry a source route (skipped, RFC 5321 appendix C) and a quoted local part;
 * a recipient must be UTF-8 (RFC 6531). A sender is only recorded, so it may
 * be malformed and have any 8-bit bytes: refusing it would bounce mail that the
 * MTA accepted.
 */
#include "lmtp/command.h"

#include <stddef.h>

#include "base/text/ascii.h"
#include "base/text/base64.h"
#include "base/text/printable.h"
#include "base/text/unicode.h"

#define LOCAL_MAX 256  /* octets; RFC 5321 wants 64, lists use more */
#define DOMAIN_MAX 255 /* octets; RFC 5321 section 4.5.3.1.2 */

/* Bytes; "Return-Path: <...>" must fit a line (RFC 5322 section 2.1.1). */
#define SENDER_MAX 983

typedef enum err read_argument(struct slice rest, struct arena *arena,
			       struct lmtp_command *command);

static enum err read_none(struct slice rest, struct arena *arena unused_arg,
			  struct lmtp_command *command unused_arg)
{
	return slice_trim(rest).len ? ERR_SYNTAX : ERR_NONE;
}

static enum err read_any(struct slice rest, struct arena *arena unused_arg,
			 struct lmtp_command *command)
{
	command->argument = slice_trim(rest);
	return ERR_NONE;
}

static enum err read_name(struct slice rest, struct arena *arena,
			  struct lmtp_command *command)
{
	struct slice name = slice_trim(rest);

	if (name.len == 0 || slice_has(name, ' ') || ascii_has_control(name) ||
	    !utf8_valid(name))
		return ERR_SYNTAX;

	command->argument = arena_slice(arena, name);
	return ERR_NONE;
}

/* "@a,@b:" in front of the mailbox. */
static void skip_route(struct slice *in)
{
	size_t colon = slice_find(*in, ':');

	if (in->len && in->data[0] == '@' && colon < in->len)
		*in = slice_from(*in, colon + 1);
}

static bool is_plain_local(uint8_t c)
{
	return c > 0x20 && c != 0x7f && c != '@' && c != '>' && c != '<' &&
	       c != '"' && c != '\\' && c != ',' && c != ';' && c != '(' &&
	       c != ')' && c != '[' && c != ']' && c != ':';
}

/* Local-part; what is quoted is unquoted into `out` (as long as `in`). */
static bool read_local(struct slice *in, uint8_t *out, size_t *len_r)
{
	bool quoted = in->len && in->data[0] == '"';
	size_t at = quoted ? 1 : 0;
	size_t len = 0;

	for (; at < in->len; at++) {
		uint8_t c = in->data[at];

		if (quoted ? c == '"' : !is_plain_local(c))
			break;
		if (quoted && c == '\\' && ++at < in->len)
			c = in->data[at];
		if (at >= in->len || c < 0x20 || c == 0x7f)
			return false;
		out[len++] = c;
	}
	if (quoted && (at >= in->len || in->data[at++] != '"'))
		return false;
	*in = slice_from(*in, at);
	*len_r = len;
	return quoted || len > 0;
}

static bool is_domain_octet(uint8_t c)
{
	return ascii_is_alnum(c) || ascii_is_one_of(c, "-._[]:") || c >= 0x80;
}

/* "@domain", lower case; nothing is fine too: a local user. */
static bool read_domain(struct slice *in, uint8_t *out, size_t *len_r)
{
	size_t at = 1;

	*len_r = 0;
	if (in->len == 0 || in->data[0] != '@')
		return true;
	for (; at < in->len && is_domain_octet(in->data[at]); at++)
		out[at - 1] = ascii_lower(in->data[at]);
	*len_r = at - 1;
	*in = slice_from(*in, at);
	return *len_r > 0;
}

/* "<" path ">", moving `in` past it. */
static enum err read_path(struct slice *in, struct arena *arena,
			  struct lmtp_path *path)
{
	uint8_t *text = arena_alloc(arena, in->len + 2);
	size_t local_len = 0;
	size_t domain_len = 0;

	if (in->len == 0 || in->data[0] != '<')
		return ERR_SYNTAX;
	*in = slice_from(*in, 1);
	if (in->len && in->data[0] == '>') {
		*in = slice_from(*in, 1);
		return ERR_NONE;
	}
	skip_route(in);
	path->written = *in;
	if (!read_local(in, text, &local_len) ||
	    !read_domain(in, text + local_len + 1, &domain_len) ||
	    in->len == 0 || in->data[0] != '>')
		return ERR_SYNTAX;
	path->written.len -= in->len;
	*in = slice_from(*in, 1);
	if (local_len > LOCAL_MAX || domain_len > DOMAIN_MAX)
		return ERR_LIMIT;
	path->local = slice_of(text, local_len);
	path->domain = slice_of(text + local_len + 1, domain_len);
	text[local_len] = '@';
	path->address =
		slice_of(text, local_len + (domain_len ? domain_len + 1 : 0));
	return ERR_NONE;
}

/* A path that read_path refuses, taken as it is up to its closing ">". */
static enum err read_raw_path(struct slice *in, struct lmtp_path *path)
{
	if (in->len == 0 || in->data[0] != '<')
		return ERR_SYNTAX;
	for (size_t at = 1; at < in->len; at++) {
		uint8_t c = in->data[at];

		if (c < 0x20 || c == 0x7f)
			break;
		if (c != '>' || (at + 1 < in->len && in->data[at + 1] != ' '))
			continue;
		*path = (struct lmtp_path){ 0 };
		path->written = slice_of(in->data + 1, at - 1);
		path->address = path->written;
		*in = slice_from(*in, at + 1);
		return ERR_NONE;
	}
	return ERR_SYNTAX;
}

static enum err read_sender(struct slice *in, struct arena *arena,
			    struct lmtp_path *path)
{
	struct slice start = *in;
	enum err err = read_path(in, arena, path);

	if (err) {
		*in = start;
		err = read_raw_path(in, path);
	}
	return !err && path->written.len > SENDER_MAX ? ERR_LIMIT : err;
}

/*
 * RFC 3461. Some senders pass these on although DSN is not offered; the reports
 * are then theirs to send.
 */
static bool is_dsn_parameter(enum lmtp_verb verb, struct slice name)
{
	if (verb == LMTP_MAIL)
		return slice_eq_nocase(name, SLICE_LIT("RET")) ||
		       slice_eq_nocase(name, SLICE_LIT("ENVID"));
	return slice_eq_nocase(name, SLICE_LIT("ORCPT")) ||
	       slice_eq_nocase(name, SLICE_LIT("NOTIFY"));
}

/* RFC 3461 section 4: "+" and two hexadecimal digits. */
static bool decode_xtext(struct slice text, struct buf *out)
{
	while (slice_has(text, '+')) {
		buf_add_slice(out, slice_cut(&text, '+'));
		if (text.len < 2 || hex_decode(slice_first(text, 2), out))
			return false;
		text = slice_from(text, 2);
	}
	buf_add_slice(out, text);
	return true;
}

/* RFC 6533 section 3: "\x{" and a code point. */
static bool decode_unitext(struct slice text, struct buf *out)
{
	while (slice_has(text, '\\')) {
		struct slice digits;
		uint32_t c = 0;

		buf_add_slice(out, slice_cut(&text, '\\'));
		if (!slice_has_prefix(text, SLICE_LIT("x{")) ||
		    !slice_has(text, '}'))
			return false;
		digits = slice_from(slice_cut(&text, '}'), 2);
		for (size_t i = 0; i < digits.len; i++) {
			int digit = ascii_hex_value(digits.data[i]);

			if (digit < 0 || c > 0x10fff)
				return false;
			c = c << 4 | (uint32_t)digit;
		}
		if (c >= 0xd800 && c <= 0xdfff)
			return false;
		utf8_add(c, out);
	}
	buf_add_slice(out, text);
	return true;
}

/* A bad one is ignored: refusing it would bounce mail that the MTA accepted. */
static struct slice read_original(struct slice value, struct arena *arena)
{
	struct slice type = slice_cut(&value, ';');
	struct buf text = { 0 };
	struct slice address;
	bool is_decoded =
		slice_eq_nocase(type, SLICE_LIT("utf-8"))
			? decode_unitext(value, &text)
			: slice_eq_nocase(type, SLICE_LIT("rfc822")) &&
				  decode_xtext(value, &text);

	address = arena_take(arena, &text);
	return is_decoded && address.len <= LOCAL_MAX + 1 + DOMAIN_MAX &&
			       printable_span(address) == address.len
		       ? address
		       : SLICE_NONE;
}

static enum err read_parameter(struct slice parameter, struct arena *arena,
			       struct lmtp_command *command)
{
	struct slice value = parameter;
	struct slice name = slice_cut(&value, '=');

	if (slice_eq_nocase(name, SLICE_LIT("SIZE"))) {
		command->has_size = true;
		return slice_to_u64(value, UINT64_MAX, &command->size)
			       ? ERR_NONE
			       : ERR_SYNTAX;
	}
	if (slice_eq_nocase(name, SLICE_LIT("ORCPT")))
		command->original = read_original(value, arena);
	if (value.len > 0 && is_dsn_parameter(command->verb, name))
		return ERR_NONE;
	/* RFC 4954 section 5: the submitter's identity may be ignored. */
	if (command->verb == LMTP_MAIL && value.len > 0 &&
	    slice_eq_nocase(name, SLICE_LIT("AUTH")))
		return ERR_NONE;
	if (slice_eq_nocase(parameter, SLICE_LIT("SMTPUTF8"))) {
		command->smtputf8 = true;
		return ERR_NONE;
	}
	if (slice_eq_nocase(parameter, SLICE_LIT("BODY=8BITMIME"))) {
		command->eight_bit = true;
		return ERR_NONE;
	}
	return slice_eq_nocase(parameter, SLICE_LIT("BODY=7BIT")) ? ERR_NONE
								  : ERR_INVALID;
}

/* "FROM:<path>" or "TO:<path>", then parameters. */
static enum err read_envelope(struct slice rest, struct slice keyword,
			      struct arena *arena, struct lmtp_command *command)
{
	enum err err;

	rest = slice_trim(rest);
	if (!slice_has_prefix_nocase(rest, keyword))
		return ERR_SYNTAX;
	rest = slice_trim(slice_from(rest, keyword.len));
	err = command->verb == LMTP_MAIL
		      ? read_sender(&rest, arena, &command->path)
		      : read_path(&rest, arena, &command->path);
	if (!err && rest.len && rest.data[0] != ' ')
		err = ERR_SYNTAX;
	while (!err && (rest = slice_trim(rest)).len)
		err = read_parameter(slice_cut(&rest, ' '), arena, command);
	return err;
}

static enum err read_mail(struct slice rest, struct arena *arena,
			  struct lmtp_command *command)
{
	return read_envelope(rest, SLICE_LIT("FROM:"), arena, command);
}

static enum err read_rcpt(struct slice rest, struct arena *arena,
			  struct lmtp_command *command)
{
	enum err err = read_envelope(rest, SLICE_LIT("TO:"), arena, command);

	if (err)
		return err;
	if (command->has_size || command->smtputf8 || command->eight_bit)
		return ERR_INVALID;
	if (!command->path.local.len || !utf8_valid(command->path.address))
		return ERR_SYNTAX;
	return ERR_NONE;
}

/* "BDAT" SP chunk-size [ SP "LAST" ] (RFC 3030 section 2) */
static enum err read_bdat(struct slice rest, struct arena *arena unused_arg,
			  struct lmtp_command *command)
{
	struct slice size;

	rest = slice_trim(rest);
	size = slice_cut(&rest, ' ');
	rest = slice_trim(rest);
	command->last = slice_eq_nocase(rest, SLICE_LIT("LAST"));
	if (rest.len && !command->last)
		return ERR_SYNTAX;
	return slice_to_u64(size, UINT64_MAX, &command->size) ? ERR_NONE
							      : ERR_SYNTAX;
}

static const struct {
	const char *name;
	enum lmtp_verb verb;
	read_argument *read;
} verbs[] = {
	{ "LHLO", LMTP_LHLO, read_name },
	{ "MAIL", LMTP_MAIL, read_mail },
	{ "RCPT", LMTP_RCPT, read_rcpt },
	{ "DATA", LMTP_DATA, read_none },
	{ "BDAT", LMTP_BDAT, read_bdat },
	{ "RSET", LMTP_RSET, read_none },
	{ "NOOP", LMTP_NOOP, read_any },
	{ "VRFY", LMTP_VRFY, read_any },
	{ "QUIT", LMTP_QUIT, read_none },
	{ "STARTTLS", LMTP_STARTTLS, read_none },
	{ "AUTH", LMTP_AUTH, read_any },
	{ "XCLIENT", LMTP_XCLIENT, read_any },
	{ "HELO", LMTP_HELO, read_any },
	{ "EHLO", LMTP_HELO, read_any },
};

enum err lmtp_command_read(struct slice line, struct arena *arena,
			   struct lmtp_command *command_r)
{
	struct slice rest = line;
	struct slice verb = slice_cut(&rest, ' ');

	*command_r = (struct lmtp_command){ .verb = LMTP_UNKNOWN };
	for (size_t i = 0; i < ARRAY_LEN(verbs); i++) {
		if (!slice_eq_nocase(verb, slice_str(verbs[i].name)))
			continue;
		command_r->verb = verbs[i].verb;
		return verbs[i].read(rest, arena, command_r);
	}
	return ERR_SYNTAX;
}
