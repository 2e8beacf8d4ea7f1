/*
 * spamtest and virustest (RFC 5235), from a field that the site's scanner has
 * added. Scores are scaled as in Pigeonhole, so users' thresholds carry over.
 */
#include "base/text/ascii.h"
#include "sieve/run.h"
#include "sieve/text.h"

#define PATTERN_WORK 50000 /* to compile the site's expression */
#define UNTESTED (-1.0)
#define ROUNDING 0.001 /* 0.29 * 100 is a little under 29 */

/* "-2.5" */
static bool parse_decimal(struct slice text, double *value_r)
{
	bool negative = slice_has_prefix(text, SLICE_LIT("-"));
	double unit = 1;
	uint64_t whole;

	if (text.len > 0 && ascii_is_one_of(text.data[0], "+-"))
		text = slice_from(text, 1);
	if (!slice_to_u64(slice_cut(&text, '.'), UINT64_MAX, &whole))
		return false;
	*value_r = (double)whole;
	for (size_t i = 0; i < text.len; i++) {
		if (!ascii_is_digit(text.data[i]))
			return false;
		unit /= 10;
		*value_r += unit * (text.data[i] - '0');
	}
	if (negative)
		*value_r = -*value_r;
	return true;
}

/* A number, or a bar such as "*****". */
static bool parse_score(struct slice text, double *value_r)
{
	if (parse_decimal(text, value_r))
		return true;
	for (size_t i = 1; i < text.len; i++) {
		if (text.data[i] != text.data[0])
			return false;
	}
	/* Rspamd and Exim draw zero as "/", and negative scores with "-". */
	*value_r = text.len > 0 && ascii_is_one_of(text.data[0], "-/")
			   ? 0
			   : (double)text.len;
	return true;
}

/* What "Name" or "Name: regex" selects of the first such field. */
static bool extract(struct sieve_run *run, const char *source,
		    struct slice *text_r)
{
	struct slice pattern = slice_str(source);
	struct sieve_field *field = sieve_field_next(
		run, slice_trim(slice_cut(&pattern, ':')), NULL);
	struct sieve_captures captures;
	char why[SIEVE_REGEX_ERROR_MAX];

	if (field == NULL || !sieve_spend(run, PATTERN_WORK + field->raw.len))
		return false;
	*text_r = sieve_field_text(run, field);
	pattern = slice_trim(pattern);
	if (pattern.len == 0)
		return true;

	struct sieve_regex *regex = sieve_regex_new(pattern, SIEVE_OCTET, why);
	enum err err = regex != NULL ? sieve_regex_match(regex, *text_r,
							 &run->work, &captures)
				     : ERR_SYNTAX;

	sieve_regex_free(&regex);
	if (err != ERR_NONE && err != ERR_NOTFOUND && sieve_spend(run, 0))
		sieve_fail(
			run,
			"the field %.*s is too complex for the site's pattern",
			SIEVE_QUOTE(field->name));
	if (err != ERR_NONE || captures.count < 2)
		return false;
	*text_r = captures.parts[1];
	return true;
}

/* From 0 to 1, or UNTESTED. */
static double verdict(struct sieve_run *run,
		      const struct sieve_scanner *scanner, unsigned top)
{
	struct slice text;
	double max = top;
	double score;

	if (scanner->header == NULL || !extract(run, scanner->header, &text))
		return UNTESTED;
	for (size_t i = 0; i < scanner->value_count; i++) {
		struct slice word = slice_str(scanner->values[i]);

		if (parse_decimal(slice_cut(&word, '='), &score) && score > 0 &&
		    slice_eq(word, text))
			return score / max;
	}
	if (scanner->value_count > 0 || !parse_score(text, &score))
		return UNTESTED;
	if (scanner->max != NULL &&
	    !parse_decimal(slice_str(scanner->max), &max) &&
	    !(extract(run, scanner->max, &text) && parse_decimal(text, &max)))
		return UNTESTED;
	if (max <= 0)
		return UNTESTED;
	if (score < 0)
		return 0;
	return score < max ? score / max : 1;
}

bool sieve_test_scanner(struct sieve_run *run, const struct sieve_node *node)
{
	struct sieve_matcher matcher = sieve_matcher(run, node, &node->args[0]);
	bool spam = node->op == SIEVE_OP_SPAMTEST;
	unsigned top = spam ? SIEVE_SPAM_TOP : SIEVE_VIRUS_TOP;
	double ratio =
		verdict(run, spam ? &run->env->spam : &run->env->virus, top);
	double scaled = sieve_has(node, SIEVE_TAG_PERCENT)
				? 100 * ratio
				: 1 + (top - 1) * ratio;

	buf_clear(&run->text);
	buf_add_u64(&run->text, ratio < 0 ? 0 : (uint64_t)(scaled + ROUNDING));
	if (ratio >= 0 || !sieve_has(node, SIEVE_TAG_COUNT))
		sieve_matcher_feed(&matcher, buf_slice(&run->text));
	return sieve_matcher_result(&matcher);
}

/* Settings */

static bool check_source(const char *source, struct buf *why)
{
	struct slice pattern = slice_str(source);
	struct slice name = slice_trim(slice_cut(&pattern, ':'));
	char error[SIEVE_REGEX_ERROR_MAX];

	pattern = slice_trim(pattern);
	if (!sieve_field_name_valid(name) || !ascii_is_letter(name.data[0]) ||
	    (pattern.len > 0 && !slice_has(pattern, '('))) {
		buf_printf(why,
			   "\"%s\" is not \"Name\" or \"Name: regex with a "
			   "(group)\"",
			   source);
		return false;
	}

	struct sieve_regex *regex =
		sieve_regex_new(pattern, SIEVE_OCTET, error);

	if (regex == NULL) {
		buf_printf(why, SIEVE_REGEX_INVALID, SIEVE_QUOTE(pattern),
			   error);
		return false;
	}
	sieve_regex_free(&regex);
	return true;
}

bool sieve_scanner_check(const struct sieve_scanner *scanner, unsigned top,
			 struct buf *why)
{
	uint64_t result;
	double max;

	if (scanner->header == NULL) {
		if (scanner->max == NULL && scanner->value_count == 0)
			return true;
		buf_add_str(why, "must be set if a maximum or values are");
		return false;
	}
	for (size_t i = 0; i < scanner->value_count; i++) {
		struct slice word = slice_str(scanner->values[i]);

		if (!slice_to_u64(slice_cut(&word, '='), top, &result) ||
		    word.len == 0) {
			buf_printf(why,
				   "its value \"%s\" is not \"N=text\" with N "
				   "up to %u",
				   scanner->values[i], top);
			return false;
		}
	}
	if (!check_source(scanner->header, why))
		return false;
	if (scanner->max == NULL)
		return true;
	if (!parse_decimal(slice_str(scanner->max), &max))
		return check_source(scanner->max, why);
	if (max <= 0)
		buf_printf(why, "its maximum %s is not above 0", scanner->max);
	return max > 0;
}
