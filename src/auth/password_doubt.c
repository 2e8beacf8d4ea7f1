/*
 * The shapes of hashes and placeholders (password_doubt.h). A password that has
 * such a shape by chance costs the administrator one option.
 */
#include "auth/password_doubt.h"

#include "base/attr.h"
#include "base/text/ascii.h"

#define DIGITS "0123456789"
#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define UPPER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define ALNUM DIGITS LOWER UPPER

/* Lengths in characters. */
#define HEX_MIN 16    /* MySQL's OLD_PASSWORD */
#define BASE64_MIN 22 /* 128 bits */
#define BASE32_MIN 26
#define HEX_BYTES_MIN 32
#define PADDED_MIN 12 /* 64 bits */
#define DES_LEN 13
#define BSDI_LEN 20

/* What systems, SQL clients and spreadsheets write in place of a password. */
#define MARKS                                                                  \
	"0 1 accountdisabled accountlocked ad al binary binarydata blank "     \
	"blob blocked closed deactivated deleted disable disabled div0 empty " \
	"encrypted error expired external false filtered hashed hidden "       \
	"inactive invalid kerberos krb5 ldap lk lock locked masked missing n " \
	"na nan nil no noaccess nologin none nopass nopasswd nopassword "      \
	"notset np null oauth oauth2 oidc pam redacted ref removed retired "   \
	"revoked saml sasl sso suspended systembyte true undef undefined "     \
	"unknown unset unusable unused value void"

/* Compares the letters and digits alone, so "<NULL>" is "null". */
static bool spells(struct slice text, struct slice word)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] >= 0x80 ||
		    ascii_is_one_of(text.data[i], ALNUM)) {
			if (word.len == 0 ||
			    (text.data[i] | 0x20) != word.data[0])
				return false;
			word = slice_from(word, 1);
		}
	return word.len == 0;
}

static bool is_placeholder(struct slice text)
{
	static const char *const
		prefixes[] = { "NO PASSWORD",
			       "*THISISNOT",
			       "[BLOB",
			       "<binary",
			       "#NAME?",
			       "##", /* passwd.adjunct */
			       "\xe2\x80\xa2\xe2\x80\xa2" /* bullets */ };
	size_t word = ascii_span_of(slice_from(text, 1), UPPER " _-");

	for (struct slice rest = SLICE_LIT(MARKS); rest.len > 0;)
		if (spells(text, slice_cut(&rest, ' ')))
			return true;
	for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
		if (slice_has_prefix_nocase(text, slice_str(prefixes[i])))
			return true;
	if (spells(text, SLICE_NONE) || ascii_span_of(text, "xX") == text.len)
		return true;
	/* "*WORD*", which may have a hash after it. */
	return text.data[0] == '*' && word > 0 &&
	       ascii_span_of(slice_from(text, 1 + word), "*") > 0;
}

/* A long run of hexadecimal or base 64, anywhere in the text. */
static bool has_digest(struct slice text)
{
	for (; text.len >= HEX_MIN; text = slice_from(text, 1)) {
		struct slice run =
			slice_first(text, ascii_span_of(text, ALNUM "+/."));

		if (ascii_span_of(text, DIGITS "abcdefABCDEF") >= HEX_MIN)
			return true;
		if (run.len >= BASE64_MIN && ascii_has_any(run, UPPER) &&
		    ascii_has_any(run, LOWER DIGITS))
			return true;
	}
	return false;
}

/* Neighbours that are not both digits, or both letters of one case. */
static size_t count_changes(struct slice text)
{
	size_t count = 0;

	for (size_t i = 1; i < text.len; i++)
		count += ascii_is_one_of(text.data[i], UPPER) !=
				 ascii_is_one_of(text.data[i - 1], UPPER) ||
			 ascii_is_one_of(text.data[i], DIGITS) !=
				 ascii_is_one_of(text.data[i - 1], DIGITS);
	return count;
}

/*
 * Base 64 with padding; base 64 for URLs with the length of MD5, SHA-1, SHA-256
 * or SHA-512; or any long code, such as base 32, that does not read like words.
 */
static bool is_encoded(struct slice text)
{
	size_t len = ascii_span_of(text, ALNUM "+/-_");

	if (len + ascii_span_of(slice_from(text, len), "=") < text.len)
		return false;
	if (len < text.len && text.len >= PADDED_MIN && text.len % 4 == 0)
		return true;
	if (len == 22 || len == 27 || len == 43 || len == 86)
		return ascii_has_any(text, UPPER);
	return len >= BASE32_MIN && count_changes(text) >= len / 5 &&
	       (ascii_has_any(text, DIGITS) || !ascii_has_any(text, "-_"));
}

/* The bytes of a digest: raw, or in hexadecimal with separators or escapes. */
static bool is_bytes(struct slice text)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] < ' ' &&
		    !ascii_is_one_of(text.data[i], "\t\n"))
			return true;
	return text.len >= HEX_BYTES_MIN &&
	       ascii_span_of(text, DIGITS "abcdefABCDEF:-, \\x%") == text.len;
}

/* A spreadsheet turns a hash of digits into "1.23457E+31". */
static bool is_rounded(struct slice text)
{
	size_t len = ascii_span_of(text, DIGITS ".,");

	return len > 0 &&
	       slice_has_prefix_nocase(slice_from(text, len),
				       SLICE_LIT("E+")) &&
	       len + 2 + ascii_span_of(slice_from(text, len + 2), DIGITS) ==
		       text.len;
}

/* Domino's "(G...)". */
static bool is_domino(struct slice text)
{
	return text.len >= BASE64_MIN && text.data[0] == '(' &&
	       text.data[text.len - 1] == ')' &&
	       ascii_span_of(slice_from(text, 1), ALNUM "+/") == text.len - 2;
}

/* The last digit of a DES checksum has only four bits. */
static bool is_des(struct slice text)
{
	size_t start = text.len == BSDI_LEN && text.data[0] == '_';

	return (start || text.len == DES_LEN) &&
	       start + ascii_span_of(slice_from(text, start), ALNUM "./") ==
		       text.len &&
	       ascii_is_one_of(text.data[text.len - 1], ".26AEIMQUYcgkosw");
}

/* "$id$..." or "{SCHEME}...". */
static bool has_scheme(struct slice text)
{
	struct slice rest = slice_from(text, 1);

	return (text.data[0] == '$' && ascii_has_any(rest, "$")) ||
	       (text.data[0] == '{' && ascii_has_any(rest, "}"));
}

/* A hash may stand between its scheme, its salt and other fields. */
static bool has_hash_field(struct slice text)
{
	while (text.len > 0) {
		size_t len = ascii_span_until(text, "$:,;|'");

		if (is_des(slice_first(text, len)) ||
		    is_encoded(slice_first(text, len)))
			return true;
		text = slice_from(text, len + 1);
	}
	return false;
}

/* Cells that were pasted from a web page have no-break spaces. */
static struct slice trim_nbsp(struct slice text)
{
	const struct slice nbsp = SLICE_LIT("\xc2\xa0");

	while (slice_has_prefix(text, nbsp))
		text = slice_from(text, nbsp.len);
	while (text.len >= nbsp.len &&
	       slice_eq(slice_from(text, text.len - nbsp.len), nbsp))
		text.len -= nbsp.len;
	return text;
}

const char *auth_password_doubt(struct slice text)
{
	text = trim_nbsp(text);
	if (is_placeholder(text))
		return "a mark for an account without a password";
	/* A hash may be locked or quoted. A letter or digit is left. */
	text = slice_from(text, ascii_span_of(text, "!*#' "));
	if (has_scheme(text) || has_digest(text) || has_hash_field(text) ||
	    is_bytes(text) || is_rounded(text) || is_domino(text))
		return "a hash";
	return NULL;
}
