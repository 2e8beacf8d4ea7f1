/*
 * Charsets by iconv.
 *
 * A name is cleaned (iconv takes options behind a '/'), mapped, and looked for
 * among the kept converters; else a converter is opened. Octets go through
 * iconv; what it refuses goes to the charset's fallback or is replaced, what it
 * finds incomplete waits. UTF-8 is checked here instead, without iconv.
 */
#include "mail/charset.h"

#include <errno.h>
#include <iconv.h>
#include <string.h>

#include "base/mem.h"
#include "base/panic.h"
#include "base/sandbox/planted.h"
#include "base/text/ascii.h"
#include "base/text/unicode.h"
#include "mail/charset_labels.h"
#include "mail/jis.h"

#define CHARSET_REPLACEMENT "\xef\xbf\xbd" /* U+FFFD */

/* Octets of an incomplete character that iconv may leave. */
#define CHARSET_WAIT_MAX 16

/* Bytes of UTF-8 that one character of any charset becomes. */
#define CHARSET_CHAR_MAX 32

/*
 * Octets of UTF-7 that iconv gets in a call, and more only if it asks for them.
 * glibc finds half a surrogate pair when its UTF-7 step is behind it, and goes
 * back to before the shift: how the rest reads would hang on where the text was
 * split.
 */
#define CHARSET_UTF7_PIECE 1

struct mail_converter {
	iconv_t iconv; /* not used if utf8 */
	const struct charset_rule *rule;
	iconv_t fallback; /* NULL until it is needed */
	struct jis_state jis;
	bool utf8;
	bool utf7;
	bool ascii;    /* a superset of ASCII without shifts */
	unsigned unit; /* octets to pass over when one is no character */
	char name[MAIL_CHARSET_NAME_MAX + 1]; /* as iconv knows it */
	struct buf wait;                      /* of an incomplete character */
};

/* For a label without a rule of its own. */
static const struct charset_rule charset_plain = { .form = CHARSET_PLAIN };

/* ---- opening ---- */

/* The name for iconv in capitals; false if it is none. */
static bool charset_map(struct slice name, char *mapped,
			const struct charset_rule **rule_r)
{
	const struct charset_rule *rule;

	name = slice_trim(name);
	rule = charset_rule_find(name);
	*rule_r = rule ? rule : &charset_plain;
	if (rule)
		name = rule->iconv ? slice_str(rule->iconv) : SLICE_NONE;
	if (name.len > MAIL_CHARSET_NAME_MAX || !ascii_is_name(name, "-_.:()+"))
		return false;
	for (size_t i = 0; i < name.len; i++)
		mapped[i] = (char)ascii_upper(name.data[i]);
	mapped[name.len] = 0;
	return true;
}

static unsigned charset_unit(const char *name)
{
	struct slice s = slice_str(name);

	if (slice_has_prefix(s, SLICE_LIT("UTF-32")) ||
	    slice_has_prefix(s, SLICE_LIT("UCS-4")))
		return 4;
	if (slice_has_prefix(s, SLICE_LIT("UTF-16")) ||
	    slice_has_prefix(s, SLICE_LIT("UCS-2")))
		return 2;
	return 1;
}

/*
 * Text that means itself in any superset of ASCII without shifts, and
 * something else in HZ, UTF-7, ISO-2022, UTF-16 and EBCDIC.
 */
static bool converter_is_ascii(struct mail_converter *conv)
{
	static const char probe[] =
		"\t\r\n !\"#$%&'()*+,-./0123456789:;<=>?@"
		"ABCDEFGHIJKLMNOPQRSTUVWXYZ[\\]^_`"
		"abcdefghijklmnopqrstuvwxyz{|}~ ~{<:~}~\n+AGE-"
		"\x1b$B0!\x1b(B\x1b$)C\x0e"
		"0!\x0f";
	struct buf out = { 0 };
	bool same;

	mail_converter_feed(conv, slice_str(probe), &out);
	mail_converter_finish(conv, &out);
	same = slice_eq(buf_slice(&out), slice_str(probe));
	buf_fini(&out);
	return same;
}

static struct mail_converter *converter_open(const char *name,
					     const struct charset_rule *rule)
{
	struct mail_converter *conv = mem_zalloc(1, sizeof(*conv));

	conv->rule = rule;
	conv->utf8 = strcmp(name, "UTF-8") == 0;
	conv->utf7 = strcmp(name, "UTF-7") == 0;
	conv->unit = charset_unit(name);
	memcpy(conv->name, name, strlen(name) + 1);
	if (!conv->utf8)
		conv->iconv = iconv_open("UTF-8", name);
	if (conv->iconv == (iconv_t)-1) {
		mem_free(conv);
		return NULL;
	}
	conv->ascii = conv->utf8 || (rule->form != CHARSET_COMPOSING &&
				     converter_is_ascii(conv));
	return conv;
}

static void converter_close(struct mail_converter *conv)
{
	if (!conv->utf8)
		MUST(iconv_close(conv->iconv) == 0);
	if (conv->fallback && conv->fallback != (iconv_t)-1)
		MUST(iconv_close(conv->fallback) == 0);
	buf_fini(&conv->wait);
	mem_free(conv);
}

/* Back to the initial shift state. */
static void converter_reset(struct mail_converter *conv)
{
	if (!conv->utf8)
		iconv(conv->iconv, NULL, NULL, NULL, NULL);
	conv->jis = (struct jis_state){ .set = JIS_ASCII };
	buf_clear(&conv->wait);
}

/* ---- the cache ---- */

void mail_charsets_fini(struct mail_charsets *charsets)
{
	for (size_t i = 0; i < MAIL_CHARSETS_KEPT; i++) {
		if (charsets->kept[i])
			converter_close(charsets->kept[i]);
		charsets->kept[i] = NULL;
	}
}

/* Takes the n-th out; the later ones move up. */
static struct mail_converter *charsets_remove(struct mail_charsets *charsets,
					      size_t n)
{
	struct mail_converter *conv = charsets->kept[n];

	for (; n + 1 < MAIL_CHARSETS_KEPT; n++)
		charsets->kept[n] = charsets->kept[n + 1];
	charsets->kept[n] = NULL;
	return conv;
}

enum err mail_charsets_take(struct mail_charsets *charsets, struct slice name,
			    struct mail_converter **conv_r)
{
	char mapped[MAIL_CHARSET_NAME_MAX + 1];
	const struct charset_rule *rule;

	*conv_r = NULL;
	if (!charset_map(name, mapped, &rule))
		return ERR_CHARSET;
	for (size_t i = 0; i < MAIL_CHARSETS_KEPT && charsets->kept[i]; i++) {
		if (charsets->kept[i]->rule != rule ||
		    strcmp(charsets->kept[i]->name, mapped) != 0)
			continue;
		*conv_r = charsets_remove(charsets, i);
		return ERR_NONE;
	}
	*conv_r = converter_open(mapped, rule);
	return *conv_r ? ERR_NONE : ERR_CHARSET;
}

void mail_charsets_put(struct mail_charsets *charsets,
		       struct mail_converter **convp)
{
	struct mail_converter *conv = *convp;
	size_t last = MAIL_CHARSETS_KEPT - 1;

	*convp = NULL;
	if (!conv)
		return;
	/* No reset makes glibc forget a byte order mark. */
	if (conv->unit > 1) {
		converter_close(conv);
		return;
	}
	converter_reset(conv);
	if (charsets->kept[last])
		converter_close(charsets->kept[last]);
	memmove(&charsets->kept[1], &charsets->kept[0],
		last * sizeof(charsets->kept[0]));
	charsets->kept[0] = conv;
}

bool mail_charsets_known(struct mail_charsets *charsets, struct slice name)
{
	struct mail_converter *conv;
	bool known = mail_charsets_take(charsets, name, &conv) == ERR_NONE;

	mail_charsets_put(charsets, &conv);
	return known;
}

/* ---- single characters ---- */

/* Appends the letter that iconv holds back, and ends any shift. */
static void charset_flush(iconv_t from, struct buf *out)
{
	size_t left = CHARSET_CHAR_MAX;
	char *to = (char *)buf_reserve(out, left);

	iconv(from, NULL, NULL, &to, &left);
	out->len += CHARSET_CHAR_MAX - left;
}

/* False: `bytes` are no character, and nothing was appended. */
static bool charset_add_char(iconv_t from, struct slice bytes, struct buf *out)
{
	char *in = (char *)(uintptr_t)bytes.data;
	size_t left = CHARSET_CHAR_MAX;
	char *to = (char *)buf_reserve(out, left);

	if (iconv(from, &in, &bytes.len, &to, &left) == (size_t)-1)
		return false;
	out->len += CHARSET_CHAR_MAX - left;
	return true;
}

static bool converter_fall_back(struct mail_converter *conv, struct slice bytes,
				struct buf *out)
{
	if (!conv->rule->fallback)
		return false;
	if (!conv->fallback)
		conv->fallback = iconv_open("UTF-8", conv->rule->fallback);
	return conv->fallback != (iconv_t)-1 &&
	       charset_add_char(conv->fallback, bytes, out);
}

static void converter_add_unknown(struct mail_converter *conv,
				  struct slice bytes, struct buf *out)
{
	if (!converter_fall_back(conv, bytes, out))
		buf_add_str(out, CHARSET_REPLACEMENT);
}

/* ---- UTF-8 ---- */

/* Appends what is complete; returns what is left. */
static struct slice converter_utf8(struct mail_converter *conv, struct slice in,
				   struct buf *out)
{
	for (;;) {
		size_t good = utf8_span(in);

		buf_add_slice(out, slice_first(in, good));
		in = slice_from(in, good);
		if (in.len == 0 || utf8_is_incomplete(in))
			return in;
		converter_add_unknown(conv, slice_first(in, 1), out);
		in = slice_from(in, 1);
	}
}

/* ---- conversion ---- */

/* One call of iconv; advances `in`. Returns 0, or errno. */
static int converter_step(struct mail_converter *conv, struct slice *in,
			  struct buf *out)
{
	/* iconv does not write to its input, its prototype is older. */
	char *from = (char *)(uintptr_t)in->data;
	size_t from_left = in->len;
	size_t room = in->len * 2 + 64;
	char *to = (char *)buf_reserve(out, room);
	size_t to_left = room;
	int err = 0;

	if (iconv(conv->iconv, &from, &from_left, &to, &to_left) == (size_t)-1)
		err = errno;
	if (err == E2BIG && to_left == room && from_left == in->len)
		err = EILSEQ; /* no progress with that much room */
	*in = slice_from(*in, in->len - from_left);
	out->len += room - to_left;
	return err;
}

static bool converter_begins_pair(const struct mail_converter *conv,
				  struct slice in)
{
	return conv->rule->form == CHARSET_DOUBLE_BYTE && in.len > 0 &&
	       in.data[0] > 0x80 && in.data[0] < 0xff;
}

/* In place of the octets at the front, which iconv has refused. */
static struct slice converter_replace(struct mail_converter *conv,
				      struct slice in, struct buf *out)
{
	/* Else no character of UTF-7 would be one up to the end. */
	if (conv->utf7 || conv->rule->form == CHARSET_COMPOSING)
		charset_flush(conv->iconv, out);
	if (!converter_begins_pair(conv, in)) {
		converter_add_unknown(conv, slice_first(in, conv->unit), out);
		return slice_from(in,
				  in.len < conv->unit ? in.len : conv->unit);
	}
	if (converter_fall_back(conv, slice_first(in, 2), out))
		return slice_from(in, 2);
	/* The second byte would garble the text after it, unless it is ASCII.
	 */
	buf_add_str(out, CHARSET_REPLACEMENT);
	return slice_from(in, in.data[1] < 0x80 ? 1 : 2);
}

/* Appends what is complete; returns what is left. */
static struct slice converter_jis(struct mail_converter *conv, struct slice in,
				  struct buf *out)
{
	while (in.len > 0) {
		struct jis_char next = conv->rule->form == CHARSET_EUC_JP
					       ? jis_read_euc(in)
					       : jis_read_2022(&conv->jis, in);
		struct slice bytes = slice_of(next.bytes, next.len);

		if (next.used == 0)
			break;
		if (next.spelling == JIS_AS_UTF8)
			buf_add_slice(out, bytes);
		else if (next.spelling == JIS_AS_EUC_JP)
			converter_add_unknown(conv, bytes, out);
		else if (!charset_add_char(conv->iconv, bytes, out))
			buf_add_str(out, CHARSET_REPLACEMENT);
		in = slice_from(in, next.used);
	}
	return in;
}

/* Appends what is complete; returns what is left. */
static struct slice converter_iconv(struct mail_converter *conv,
				    struct slice in, struct buf *out)
{
	size_t begin = conv->utf7 ? CHARSET_UTF7_PIECE : SIZE_MAX;
	size_t len = begin;

	while (in.len > 0) {
		struct slice piece = slice_first(in, len);
		size_t had = piece.len;
		int err = converter_step(conv, &piece, out);

		in = slice_from(in, had - piece.len);
		len = begin;
		if (err == EINVAL && piece.len <= CHARSET_WAIT_MAX) {
			if (piece.len == in.len)
				return in;
			len = piece.len + 1;
		} else if (err != 0 && err != E2BIG) {
			if (in.len == 1 && converter_begins_pair(conv, in))
				return in;
			in = converter_replace(conv, in, out);
		}
	}
	return in;
}

void mail_converter_feed(struct mail_converter *conv, struct slice in,
			 struct buf *out)
{
	bool joined = conv->wait.len > 0;
	struct slice rest = in;

	PLANTED_BUG("charset", in);
	if (joined) {
		buf_add_slice(&conv->wait, in);
		rest = buf_slice(&conv->wait);
	}
	if (conv->utf8)
		rest = converter_utf8(conv, rest, out);
	else if (conv->rule->form == CHARSET_EUC_JP ||
		 conv->rule->form == CHARSET_ISO_2022_JP)
		rest = converter_jis(conv, rest, out);
	else
		rest = converter_iconv(conv, rest, out);
	if (joined)
		buf_drop(&conv->wait, conv->wait.len - rest.len);
	else
		buf_add_slice(&conv->wait, rest);
}

void mail_converter_finish(struct mail_converter *conv, struct buf *out)
{
	if (!conv->utf8)
		charset_flush(conv->iconv, out);
	if (conv->utf8 && conv->rule->fallback) {
		for (size_t i = 0; i < conv->wait.len; i++)
			converter_add_unknown(
				conv, slice_of(conv->wait.data + i, 1), out);
	} else if (conv->wait.len > 0) {
		buf_add_str(out, CHARSET_REPLACEMENT);
	}
	converter_reset(conv);
}

bool mail_converter_ascii_safe(const struct mail_converter *conv)
{
	return conv->ascii && conv->wait.len == 0;
}

enum err mail_charset_decode(struct mail_charsets *charsets, struct slice name,
			     struct slice in, struct buf *out)
{
	struct mail_converter *conv;
	enum err err = mail_charsets_take(charsets, name, &conv);

	if (err)
		return err;
	mail_converter_feed(conv, in, out);
	mail_converter_finish(conv, out);
	mail_charsets_put(charsets, &conv);
	return ERR_NONE;
}
