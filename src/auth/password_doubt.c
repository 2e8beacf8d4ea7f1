/*
 * The shapes of hashes and placeholders (password_doubt.h). A password that has
 * such a shape by chance costs the administrator one option.
 */
#include "auth/password_doubt.h"

#include "base/attr.h"

#define DIGITS "0123456789"
#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define UPPER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define ALNUM DIGITS LOWER UPPER

/* Lengths in characters. */
#define HEX_MIN 16    /* MySQL's OLD_PASSWORD */
#define BASE64_MIN 22 /* 128 bits */
#define DES_LEN 13
#define BSDI_LEN 20

static bool is_in(uint8_t c, const char *set)
{
	return c != 0 && strchr(set, c) != NULL;
}

static size_t span(struct slice text, const char *set)
{
	size_t len = 0;

	while (len < text.len && is_in(text.data[len], set))
		len++;
	return len;
}

static bool has_any(struct slice text, const char *set)
{
	for (size_t i = 0; i < text.len; i++)
		if (is_in(text.data[i], set))
			return true;
	return false;
}

/* Compares the letters and digits alone, so "<NULL>" is "null". */
static bool spells(struct slice text, const char *word)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] >= 0x80 || is_in(text.data[i], ALNUM)) {
			if ((text.data[i] | 0x20) != *word)
				return false;
			word++;
		}
	return *word == '\0';
}

static bool is_placeholder(struct slice text)
{
	static const char *const words[] = {
		"",           "0",         "blob",      "blocked",  "deleted",
		"disabled",   "empty",     "expired",   "external", "false",
		"hidden",     "inactive",  "invalid",   "ldap",     "lk",
		"lock",       "locked",    "n",         "na",       "nan",
		"nil",        "no",        "nologin",   "none",     "nopass",
		"nopassword", "notset",    "np",        "null",     "pam",
		"redacted",   "suspended", "undefined", "unknown",  "unset",
	};

	for (size_t i = 0; i < ARRAY_LEN(words); i++)
		if (spells(text, words[i]))
			return true;
	return span(text, "xX") == text.len;
}

/* A long run of hexadecimal or base 64, anywhere in the text. */
static bool has_digest(struct slice text)
{
	for (; text.len >= HEX_MIN; text = slice_from(text, 1)) {
		struct slice run = slice_first(text, span(text, ALNUM "+/."));

		if (span(text, DIGITS "abcdefABCDEF") >= HEX_MIN)
			return true;
		if (run.len >= BASE64_MIN && has_any(run, UPPER) &&
		    has_any(run, LOWER DIGITS))
			return true;
	}
	return false;
}

/* Base 64 for URLs, with the length of MD5, SHA-1, SHA-256 or SHA-512. */
static bool is_url_digest(struct slice text)
{
	size_t len = span(text, ALNUM "-_");

	return len + span(slice_from(text, len), "=") == text.len &&
	       (len == 22 || len == 27 || len == 43 || len == 86) &&
	       has_any(text, UPPER);
}

/* The last digit of a DES checksum has only four bits. */
static bool is_des(struct slice text)
{
	size_t start = text.len == BSDI_LEN && text.data[0] == '_';

	return (start || text.len == DES_LEN) &&
	       start + span(slice_from(text, start), ALNUM "./") == text.len &&
	       is_in(text.data[text.len - 1], ".26AEIMQUYcgkosw");
}

/* "$id$..." or "{SCHEME}...". */
static bool has_scheme(struct slice text)
{
	struct slice rest = slice_from(text, 1);

	return (text.data[0] == '$' && has_any(rest, "$")) ||
	       (text.data[0] == '{' && has_any(rest, "}"));
}

const char *auth_password_doubt(struct slice text)
{
	if (is_placeholder(text))
		return "a mark for an account without a password";
	/* A hash may be locked or quoted. A letter or digit is left. */
	text = slice_from(text, span(text, "!*#' "));
	if (has_scheme(text) || has_digest(text) || is_url_digest(text) ||
	    is_des(text))
		return "a hash";
	return NULL;
}
