/*
 * [mupdate://][user[;AUTH=*]@]host[:port][/[mailbox]]
 *
 * The text is cut at its marks first and decoded then: an encoded mark is none.
 */
#include "mupdate/url.h"

#include "base/text/base64.h"

#define SCHEME "mupdate://"
#define AUTH ";AUTH="

#define ALNUM                        \
	"ABCDEFGHIJKLMNOPQRSTUVWXYZ" \
	"abcdefghijklmnopqrstuvwxyz" \
	"0123456789"

/* What stands for itself (RFC 2192 section 11: achar, bchar) */
#define USER_PLAIN ALNUM "$-_.+!*'(),&=~"
#define MAILBOX_PLAIN USER_PLAIN ":@/"

static bool is_plain(uint8_t octet, const char *plain)
{
	return octet != '\0' && strchr(plain, octet);
}

/* ---- reading ---- */

static enum err decode(struct slice text, const char *plain,
		       struct arena *arena, struct slice *decoded_r)
{
	struct buf decoded = { 0 };
	enum err err = ERR_NONE;

	while (text.len > 0 && !err) {
		bool coded = text.data[0] == '%';
		struct slice one = slice_first(text, coded ? 3 : 1);

		if (coded && one.len == 3)
			err = hex_decode(slice_from(one, 1), &decoded);
		else if (is_plain(one.data[0], plain))
			buf_add_octet(&decoded, one.data[0]);
		else
			err = ERR_SYNTAX;
		text = slice_from(text, one.len);
	}
	/* Some who read it would see its end there. */
	if (slice_find(buf_slice(&decoded), '\0') < decoded.len)
		err = ERR_SYNTAX;
	*decoded_r = arena_slice(arena, buf_slice(&decoded));
	buf_fini(&decoded);
	return err;
}

/* "*" leaves the way to log in to us, which is all that we offer. */
static enum err read_user(struct slice text, struct arena *arena,
			  struct slice *user_r)
{
	struct slice auth = slice_from(text, slice_find(text, ';'));

	if (auth.len > 0 && !slice_has_prefix_nocase(auth, SLICE_LIT(AUTH)))
		return ERR_SYNTAX;
	if (auth.len > 0 && !slice_eq_nocase(auth, SLICE_LIT(AUTH "*")))
		return ERR_CANNOT;
	return decode(slice_first(text, text.len - auth.len), USER_PLAIN, arena,
		      user_r);
}

static bool is_host(struct slice host, bool bare)
{
	for (size_t i = 0; i < host.len; i++)
		if (!is_plain(host.data[i], bare ? ALNUM "-._" : ALNUM ":."))
			return false;
	return host.len > 0;
}

/* "host", "host:port", "[v6]", "[v6]:port" */
static enum err read_place(struct slice text, struct mupdate_url *url)
{
	bool bare = !slice_has_prefix(text, SLICE_LIT("["));
	uint64_t port = MUPDATE_PORT;

	if (bare) {
		url->host = slice_first(text, slice_find(text, ':'));
		text = slice_from(text, url->host.len);
	} else if (slice_find(text, ']') < text.len) {
		url->host = slice_from(slice_cut(&text, ']'), 1);
	}
	if (!is_host(url->host, bare))
		return ERR_SYNTAX;
	if (text.len > 0 &&
	    (text.data[0] != ':' ||
	     !slice_to_u64(slice_from(text, 1), UINT16_MAX, &port) ||
	     port == 0))
		return ERR_SYNTAX;
	url->port = (uint16_t)port;
	return ERR_NONE;
}

enum err mupdate_url_read(struct slice text, struct arena *arena,
			  struct mupdate_url *url_r)
{
	struct slice server;
	struct slice user;
	enum err err;

	*url_r = (struct mupdate_url){ .port = MUPDATE_PORT };
	if (slice_has_prefix_nocase(text, SLICE_LIT(SCHEME)))
		text = slice_from(text, strlen(SCHEME));
	server = slice_cut(&text, '/');
	if (slice_find(server, '@') < server.len) {
		user = slice_cut(&server, '@');
		err = read_user(user, arena, &url_r->user);
		if (err)
			return err;
	}
	err = read_place(server, url_r);
	return err ? err : decode(text, MAILBOX_PLAIN, arena, &url_r->mailbox);
}

/* ---- writing ---- */

static void encode(struct slice text, const char *plain, struct buf *out)
{
	for (size_t i = 0; i < text.len; i++)
		if (is_plain(text.data[i], plain))
			buf_add_octet(out, text.data[i]);
		else
			buf_printf(out, "%%%02X", text.data[i]);
}

void mupdate_url_write(const struct mupdate_url *url, struct buf *out)
{
	bool bare = slice_find(url->host, ':') == url->host.len;

	buf_add_str(out, SCHEME);
	encode(url->user, USER_PLAIN, out);
	if (url->user.len > 0)
		buf_add_octet(out, '@');
	buf_printf(out, bare ? "%.*s" : "[%.*s]", SLICE_FMT(url->host));
	if (url->port != MUPDATE_PORT)
		buf_printf(out, ":%u", url->port);
	buf_add_octet(out, '/');
	encode(url->mailbox, MAILBOX_PLAIN, out);
}
