/*
 * One check for each form of text (config_form.h).
 */
#include "cmd/settings/config_form.h"

#include <ctype.h>
#include <string.h>

#include "base/panic.h"
#include "base/text/printable.h"
#include "base/text/unicode.h"
#include "cluster/directory/mailboxes/name_rules.h"
#include "io/net/network.h"

/* The ASCII punctuation that may appear. */
#define OF_HOST "-_."
#define OF_SERVER OF_HOST ":[]%*"
#define OF_WORD OF_HOST ":/@+="
#define OF_HEADER OF_HOST "!#$%&*+/^`|~"

static bool refuse(struct buf *why, const char *reason)
{
	buf_add_str(why, reason);
	return false;
}

/* What word processors and web pages put in place of ASCII's punctuation. */
static bool is_typographic(uint32_t c)
{
	bool is_joiner = c == 0x200c || c == 0x200d;

	return c == 0x00a0 || c == 0x00ab || c == 0x00ad || c == 0x00bb ||
	       (c >= 0x2000 && c <= 0x206f && !is_joiner) ||
	       (c >= 0x3000 && c <= 0x3002) || c == 0xfeff || c == 0xff0c;
}

static bool has_only(struct slice text, const char *punctuation,
		     struct buf *why)
{
	while (text.len > 0) {
		uint32_t c = 0;
		size_t len = utf8_decode(text, &c);

		if (len == 0)
			return refuse(why, "is not UTF-8");
		if (is_typographic(c)) {
			buf_printf(why, "contains the character U+%04X", c);
			return false;
		}
		if (len == 1 && !isalnum((int)c) &&
		    !strchr(punctuation, (int)c)) {
			buf_printf(why, "contains '%c'", (int)c);
			return false;
		}
		text = slice_from(text, len);
	}
	return true;
}

/* Also as an address literal (RFC 5321 section 4.1.3). */
static bool is_ip_address(struct slice text)
{
	struct io_addr addr;

	if (slice_has_prefix(text, SLICE_LIT("[")) && slice_cut_end(&text, ']'))
		text = slice_from(text, 1);
	if (slice_has_prefix_nocase(text, SLICE_LIT("IPv6:")))
		text = slice_from(text, strlen("IPv6:"));
	return io_addr_parse(text, &addr);
}

/* What follows the last "@", or all. */
static struct slice after_at(struct slice text)
{
	while (slice_find(text, '@') < text.len)
		(void)slice_cut(&text, '@');
	return text;
}

static bool check_name(struct slice text, struct buf *why)
{
	if (!utf8_valid(text))
		return refuse(why, "is not UTF-8");
	return slice_trim(text).len == text.len ||
	       refuse(why, "begins or ends with a space");
}

static bool check_label(struct slice text, struct buf *why)
{
	return utf8_valid(text) || refuse(why, "is not UTF-8");
}

static bool check_word(struct slice text, struct buf *why)
{
	return has_only(text, OF_WORD, why);
}

static bool check_host(struct slice text, struct buf *why)
{
	if (is_ip_address(text))
		return true;
	if (slice_has_prefix(text, SLICE_LIT(".")) ||
	    memmem(text.data, text.len, "..", 2))
		return refuse(why, "has a dot with no name before it");
	return has_only(text, OF_HOST, why);
}

static bool check_domain(struct slice text, struct buf *why)
{
	return !name_rules_domain(text, why) && check_host(text, why);
}

static bool check_server(struct slice text, struct buf *why)
{
	return text.data[0] == '/' ||
	       slice_has_prefix(text, SLICE_LIT("unix:/")) ||
	       has_only(text, OF_SERVER, why);
}

/* Only the host: which schemes and paths work depends on the setting. */
static bool check_url(struct slice text, struct buf *why)
{
	struct slice host = text;
	size_t len = 0;

	if (!check_name(text, why))
		return false;
	(void)slice_cut(&host, ':');
	if (!slice_has_prefix(host, SLICE_LIT("//")))
		return true;
	host = slice_from(host, 2);
	while (len < host.len && !strchr("/?#", host.data[len]))
		len++;
	return has_only(after_at(slice_first(host, len)), OF_SERVER "{}", why);
}

/* Only the domain: a setting may take a word or "Name <address>" too. */
static bool check_address(struct slice text, struct buf *why)
{
	struct slice rest = after_at(text);
	struct slice domain = slice_cut(&rest, ' ');

	if (slice_find(text, '@') == text.len)
		return true;
	(void)slice_cut_end(&domain, '>');
	return domain.len > 0 ? check_host(domain, why)
			      : refuse(why, "has no domain");
}

static bool check_header(struct slice text, struct buf *why)
{
	return has_only(text, OF_HEADER, why);
}

static bool check_headers(struct slice text, struct buf *why)
{
	return has_only(text, OF_HEADER " ", why);
}

/* A space stands for the root. */
static bool check_dn(struct slice text, struct buf *why)
{
	return slice_find(text, '=') < text.len || slice_trim(text).len == 0 ||
	       refuse(why, "has no '='");
}

static const struct form {
	const char *name; /* in the schema */
	const char *what; /* in a message */
	bool (*check)(struct slice text, struct buf *why);
} forms[] = {
	{ "label", "a name", check_label },
	{ "name", "a name", check_name },
	{ "word", "a single name", check_word },
	{ "host", "a host name", check_host },
	{ "domain", "a domain", check_domain },
	{ "server", "a server's address", check_server },
	{ "url", "a URL", check_url },
	{ "address", "a mail address", check_address },
	{ "header", "the name of a header field", check_header },
	{ "headers", "the name of a header field", check_headers },
	{ "dn", "a DN like \"dc=example,dc=org\"", check_dn },
};

static const struct form *find_form(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(forms); i++)
		if (strcmp(forms[i].name, name) == 0)
			return &forms[i];
	PANIC("the schema names the unknown form %s", name);
}

struct slice config_unquote(struct slice text)
{
	struct slice inner;

	if (text.len < 2 || (text.data[0] != '"' && text.data[0] != '\''))
		return text;
	inner = slice_from(text, 1);
	return slice_find(inner, text.data[0]) == inner.len - 1
		       ? slice_first(inner, inner.len - 1)
		       : text;
}

/* U+2018 to U+201F, which keyboards of phones and word processors type. */
static bool begins_with_curly_quote(struct slice text)
{
	uint32_t c = 0;

	return utf8_decode(text, &c) > 0 && c >= 0x2018 && c <= 0x201f;
}

/* What holds for every form. */
static bool check_line(struct slice text, bool may_quote, struct buf *why)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] < ' ' || text.data[i] == 0x7f)
			return refuse(why, "contains a control character");
	if (may_quote)
		return true;
	if (begins_with_curly_quote(text))
		return refuse(why, "has typographic quotes; remove them");
	if (text.len > 1 && strchr("\"'", text.data[0]) &&
	    text.data[text.len - 1] == text.data[0])
		return refuse(why, "has quotes as part of its value; remove "
				   "one pair");
	return true;
}

bool config_form_check(const struct config_row *row, struct slice text,
		       struct buf *why)
{
	struct buf reason = { 0 };
	const struct form *form;

	MUST(text.len > 0);
	if (row->from && strcmp(row->from, "any") == 0)
		return true;
	form = row->from ? find_form(row->from) : NULL;
	/* A label is only shown, and a firm's name may begin with a quote. */
	if (!check_line(text,
			form && form->check == check_label &&
				config_unquote(text).len == text.len,
			why))
		return false;
	if (!form || form->check(text, &reason))
		return true;
	/* A URL may hold a secret. */
	if (form->check != check_url) {
		buf_add_octet(why, '"');
		printable_add(text, why);
		buf_add_str(why, "\" ");
	}
	buf_printf(why, "is not %s: it %s", form->what, buf_cstr(&reason));
	buf_fini(&reason);
	return false;
}
