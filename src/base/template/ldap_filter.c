/*
 * Checks and expands the patterns of ldap_filter.h.
 */
#include "base/template/ldap_filter.h"

#include "base/text/ascii.h"

static bool is_one_filter(struct slice pattern)
{
	size_t depth = 0;

	for (size_t i = 0; i < pattern.len; i++) {
		if (depth == 0 && (i > 0 || pattern.data[i] != '('))
			return false;
		depth += pattern.data[i] == '(';
		depth -= pattern.data[i] == ')';
	}
	return depth == 0;
}

const char *ldap_filter_fault(struct slice pattern)
{
	bool has_user = false;

	if (!is_one_filter(pattern))
		return "needs matching parentheses, as in "
		       "\"(&(objectClass=person)(uid=%u))\"";
	for (size_t i = 0; i + 1 < pattern.len; i++) {
		if (pattern.data[i] != '%')
			continue;
		if (!ascii_is_one_of(pattern.data[++i], "und%"))
			return "may have only %u, %n, %d and %%";
		has_user |= ascii_is_one_of(pattern.data[i], "un");
	}
	return has_user ? NULL : "needs %u or %n, for the user's name";
}

bool ldap_filter_is_attribute(struct slice name)
{
	return ascii_is_name(name, "-.;_");
}

void ldap_filter_escape(struct slice value, struct buf *out)
{
	for (size_t i = 0; i < value.len; i++) {
		uint8_t c = value.data[i];

		if (ascii_is_alnum(c) || ascii_is_one_of(c, "-.@_"))
			buf_add_octet(out, c);
		else
			buf_printf(out, "\\%02x", c);
	}
}

void ldap_filter_equal(const char *attribute, struct slice value,
		       struct buf *out)
{
	buf_printf(out, "(%s=", attribute);
	ldap_filter_escape(value, out);
	buf_add_octet(out, ')');
}

static struct slice part_of(struct slice user, uint8_t letter)
{
	struct slice domain = user;
	struct slice local = slice_cut(&domain, '@');

	if (letter == 'u')
		return user;
	return letter == 'n' ? local : domain;
}

/* `user` is NULL for any user. */
static void expand(struct slice pattern, const struct slice *user,
		   struct buf *out)
{
	for (size_t i = 0; i < pattern.len; i++) {
		uint8_t c = pattern.data[i];
		bool is_variable = c == '%' && i + 1 < pattern.len &&
				   pattern.data[++i] != '%';

		if (is_variable && user)
			ldap_filter_escape(part_of(*user, pattern.data[i]),
					   out);
		else if (!is_variable && c != '*')
			buf_add_octet(out, c);
		else if (!slice_has_suffix(buf_slice(out), SLICE_LIT("*")))
			buf_add_octet(out, '*'); /* "**" is an error */
	}
}

void ldap_filter_for_user(struct slice pattern, struct slice user,
			  struct buf *out)
{
	expand(pattern, &user, out);
}

void ldap_filter_for_all(struct slice pattern, struct buf *out)
{
	expand(pattern, NULL, out);
}

/* The position of the next variable's letter after `from`, or the length. */
static size_t next_variable(struct slice pattern, size_t from)
{
	for (size_t i = from; i + 1 < pattern.len; i++)
		if (pattern.data[i] == '%' && pattern.data[++i] != '%')
			return i;
	return pattern.len;
}

void ldap_filter_for_address(struct slice pattern, struct slice address,
			     struct buf *out)
{
	struct buf whole = { 0 };
	bool has_domain = false;

	buf_add_slice(&whole, pattern);
	for (size_t i = next_variable(pattern, 0); i < pattern.len;
	     i = next_variable(pattern, i)) {
		if (slice_has_prefix(slice_from(pattern, i),
				     SLICE_LIT("n@%d"))) {
			i += strlen("@%d");
			continue;
		}
		has_domain |= pattern.data[i] == 'd';
		whole.data[i] = 'u';
	}
	expand(has_domain ? pattern : buf_slice(&whole), &address, out);
	buf_fini(&whole);
}

bool ldap_filter_only_compares(struct slice pattern, struct slice attribute)
{
	for (size_t i = next_variable(pattern, 0); i < pattern.len;
	     i = next_variable(pattern, i)) {
		struct slice before = slice_first(pattern, i - 1);
		size_t start = before.len;

		while (start > 0 && before.data[start - 1] != '(')
			start--;
		before = slice_from(before, start);
		if (!slice_cut_end(&before, '=') ||
		    !slice_eq_nocase(before, attribute) ||
		    !slice_has_prefix(slice_from(pattern, i + 1),
				      SLICE_LIT(")")))
			return false;
	}
	return true;
}

bool ldap_filter_is_constant(struct slice pattern)
{
	return pattern.len > 0 && is_one_filter(pattern) &&
	       !slice_has(pattern, '%');
}

const char *ldap_dn_domain(const char *dn)
{
	bool at_start = true;

	for (const char *at = dn; *at; at++) {
		if (at_start &&
		    slice_has_prefix_nocase(slice_str(at), SLICE_LIT("dc=")))
			return at;
		at_start = *at == ',' || (at_start && *at == ' ');
		if (*at == '\\' && at[1])
			at++;
	}
	return dn;
}
