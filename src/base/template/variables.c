/*
 * Parses and expands Dovecot's variables (variables.h).
 */
#include "base/template/variables.h"

#define DIGITS_MAX 3 /* of an offset or a width */

struct reference {
	enum variable variable;
	uint8_t letter_case; /* 'L', 'U' or 0 */
	size_t offset;
	size_t width; /* 0: up to the end */
};

static const char *const names[VARIABLE_COUNT] = {
	[VARIABLE_USER] = "u user",
	[VARIABLE_LOCAL_PART] = "n username",
	[VARIABLE_DOMAIN] = "d domain",
	[VARIABLE_PASSWORD] = "w password",
	[VARIABLE_ADDRESS] = "r rip remote_ip",
	[VARIABLE_REAL_ADDRESS] = "real_rip real_remote_ip",
	[VARIABLE_SERVICE] = "s service protocol",
	[VARIABLE_SECURED] = "c secured",
};

void variables_set_user(struct variables *variables, struct slice user)
{
	variables->values[VARIABLE_USER] = user;
	variables->values[VARIABLE_LOCAL_PART] = slice_cut(&user, '@');
	variables->values[VARIABLE_DOMAIN] = user;
}

static bool starts_in(struct slice text, uint8_t first, uint8_t last)
{
	return text.len > 0 && text.data[0] >= first && text.data[0] <= last;
}

static size_t take_number(struct slice *text)
{
	size_t number = 0;

	for (int i = 0; i < DIGITS_MAX && starts_in(*text, '0', '9'); i++) {
		number = number * 10 + (size_t)(text->data[0] - '0');
		*text = slice_from(*text, 1);
	}
	return number;
}

static bool find_name(struct slice name, struct reference *reference)
{
	for (enum variable i = VARIABLE_USER; i < VARIABLE_COUNT; i++) {
		reference->variable = i;
		for (struct slice rest = slice_str(names[i]); rest.len > 0;)
			if (slice_eq(slice_cut(&rest, ' '), name))
				return true;
	}
	return false;
}

static bool add_filter(struct slice filter, struct reference *reference)
{
	bool is_user = reference->variable == VARIABLE_USER;

	if (slice_eq(filter, SLICE_LIT("lower")))
		reference->letter_case = 'L';
	else if (slice_eq(filter, SLICE_LIT("upper")))
		reference->letter_case = 'U';
	else if (is_user && slice_eq(filter, SLICE_LIT("username")))
		reference->variable = VARIABLE_LOCAL_PART;
	else if (is_user && slice_eq(filter, SLICE_LIT("domain")))
		reference->variable = VARIABLE_DOMAIN;
	else
		return false;
	return true;
}

/* `text` starts after the percent sign. */
static bool take_reference(struct slice *text, struct reference *reference)
{
	struct slice name;
	bool known;

	reference->width = take_number(text);
	if (slice_cut_start(text, '.')) {
		reference->offset = reference->width;
		reference->width = take_number(text);
	}
	if (slice_cut_start(text, 'L'))
		reference->letter_case = 'L';
	else if (slice_cut_start(text, 'U'))
		reference->letter_case = 'U';
	if (!slice_cut_start(text, '{')) {
		name = slice_first(*text, 1);
		*text = slice_from(*text, 1);
		return find_name(name, reference);
	}
	if (slice_find(*text, '}') == text->len)
		return false;
	name = slice_cut(text, '}');
	known = find_name(slice_trim(slice_cut(&name, '|')), reference);
	while (known && name.len > 0)
		known = add_filter(slice_trim(slice_cut(&name, '|')),
				   reference);
	return known;
}

static void add_value(const struct reference *reference, struct slice value,
		      struct buf *out)
{
	value = slice_from(value, reference->offset);
	if (reference->width > 0)
		value = slice_first(value, reference->width);
	for (; value.len > 0; value = slice_from(value, 1)) {
		bool flips = reference->letter_case == 'L'
				     ? starts_in(value, 'A', 'Z')
				     : reference->letter_case == 'U' &&
					       starts_in(value, 'a', 'z');

		buf_add_octet(out, (uint8_t)(value.data[0] ^
					     (flips ? 'a' - 'A' : 0)));
	}
}

bool variables_next(struct slice *text, const struct variables *variables,
		    struct buf *out, unsigned *used_r)
{
	struct reference reference = { .variable = VARIABLE_USER };
	uint8_t first = text->data[0];

	*used_r = 0;
	*text = slice_from(*text, 1);
	/* Dovecot 2.4 leaves a lone percent sign alone, as in LIKE '%@a'. */
	if (first != '%' || slice_cut_start(text, '%') ||
	    !(starts_in(*text, 'a', 'z') || starts_in(*text, 'A', 'Z') ||
	      starts_in(*text, '0', '9') || starts_in(*text, '{', '{'))) {
		buf_add_octet(out, first);
		return true;
	}
	if (!take_reference(text, &reference))
		return false;
	add_value(&reference, variables->values[reference.variable], out);
	*used_r = 1u << reference.variable;
	return true;
}

bool variables_expand(struct slice text, const struct variables *variables,
		      variables_escape *escape, struct buf *out, unsigned *used)
{
	struct buf value = { 0 };
	bool known = true;

	while (known && text.len > 0) {
		unsigned bit;

		buf_clear(&value);
		known = variables_next(&text, variables, &value, &bit);
		if (bit)
			escape(buf_slice(&value), out);
		else
			buf_add_slice(out, buf_slice(&value));
		*used |= bit;
	}
	buf_fini(&value);
	return known;
}
