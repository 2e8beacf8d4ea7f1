/*
 * [mupdate://][user[;AUTH=*]@]host[:port][/[mailbox]]
 *
 * The text is cut at its marks first and decoded then: an encoded mark is none.
 */
#include "mupdate/url.h"

#include "base/text/ascii.h"
#include "base/text/percent.h"

#define SCHEME "mupdate://"
#define AUTH ";AUTH="

/* With letters and digits: achar and bchar of RFC 2192 section 11. */
#define USER_PLAIN "$-_.+!*'(),&=~"
#define MAILBOX_PLAIN USER_PLAIN ":@/"

/* ---- reading ---- */

static enum err decode(struct slice text, const char *plain,
		       struct arena *arena, struct slice *decoded_r)
{
	struct buf decoded = { 0 };
	bool is_valid = percent_decode(text, &decoded);

	*decoded_r = arena_take(arena, &decoded);
	for (size_t i = 0; i < text.len; i++)
		is_valid &= text.data[i] == '%' ||
			    ascii_is_alnum(text.data[i]) ||
			    ascii_is_one_of(text.data[i], plain);
	/* Some who read it would see its end at a NUL. */
	return is_valid && !slice_has(*decoded_r, '\0') ? ERR_NONE : ERR_SYNTAX;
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
	return ascii_is_name(host, bare ? "-._" : ":.");
}

/* "host", "host:port", "[v6]", "[v6]:port" */
static enum err read_place(struct slice text, struct mupdate_url *url)
{
	bool bare = !slice_has_prefix(text, SLICE_LIT("["));
	uint64_t port = MUPDATE_PORT;

	if (bare) {
		url->host = slice_first(text, slice_find(text, ':'));
		text = slice_from(text, url->host.len);
	} else if (slice_has(text, ']')) {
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
	(void)slice_cut_prefix_nocase(&text, SLICE_LIT(SCHEME));
	server = slice_cut(&text, '/');
	if (slice_has(server, '@')) {
		user = slice_cut(&server, '@');
		err = read_user(user, arena, &url_r->user);
		if (err)
			return err;
	}
	err = read_place(server, url_r);
	return err ? err : decode(text, MAILBOX_PLAIN, arena, &url_r->mailbox);
}

/* ---- writing ---- */

void mupdate_url_write(const struct mupdate_url *url, struct buf *out)
{
	bool bare = slice_find(url->host, ':') == url->host.len;

	buf_add_str(out, SCHEME);
	percent_encode(url->user, USER_PLAIN, out);
	if (url->user.len > 0)
		buf_add_octet(out, '@');
	buf_printf(out, bare ? "%.*s" : "[%.*s]", SLICE_FMT(url->host));
	if (url->port != MUPDATE_PORT)
		buf_printf(out, ":%u", url->port);
	buf_add_octet(out, '/');
	percent_encode(url->mailbox, MAILBOX_PLAIN, out);
}
