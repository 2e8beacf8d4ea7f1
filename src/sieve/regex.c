/*
 * Translates a POSIX expression for PCRE2, and runs it.
 *
 * PCRE2's own match limit starts again at each position of the subject and
 * ignores the bytes that a repeat scans, so it does not bound the time. The
 * translation therefore puts a callout wherever matching can resume after
 * backtracking, and the callout charges the budget.
 */
#include "sieve/regex.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
#include <stdio.h>

#include "base/mem.h"
#include "base/panic.h"
#include "base/text/ascii.h"
#include "sieve/text.h"

#define CALLOUT "(?C)"
#define ATOMS_PER_CALLOUT 32
#define CALLOUT_WORK 24
#define MATCH_WORK 300
#define DFA_WORKSPACE 200 /* ints; the DFA's step is quadratic in them */
#define DFA_WORKSPACE_MAX 102400
#define NO_ATOM SIZE_MAX

struct sieve_regex {
	pcre2_code *code;
	uint64_t step_work; /* the most that happens between two callouts */
	bool alternatives;
};

struct translation {
	struct slice in;
	struct buf out;
	const char *error;
	size_t atom;      /* where the last one starts in `out`, or NO_ATOM */
	unsigned repeats; /* quantifiers after that atom */
	unsigned atoms;
	size_t groups[SIEVE_REGEX_DEPTH_MAX]; /* where the open ones start */
	size_t depth;
	uint64_t longest_repeat;
	bool alternatives;
};

static bool skip(struct translation *t, const char *text)
{
	return slice_cut_prefix(&t->in, slice_str(text));
}

static uint8_t next(struct translation *t)
{
	uint8_t c = t->in.data[0];

	t->in = slice_from(t->in, 1);
	return c;
}

static void begin_atom(struct translation *t)
{
	if (++t->atoms % ATOMS_PER_CALLOUT == 0)
		buf_add_str(&t->out, CALLOUT);
	t->atom = t->out.len;
	t->repeats = 0;
}

static void add_byte(struct translation *t, uint8_t c)
{
	if (ascii_is_letter(c) || ascii_is_digit(c))
		buf_add_octet(&t->out, c);
	else
		buf_printf(&t->out, "\\x%02x", c);
}

/* Adds what cannot be repeated. */
static void add_mark(struct translation *t, const char *text)
{
	begin_atom(t);
	buf_add_str(&t->out, text);
	t->atom = NO_ATOM;
}

static void translate_escape(struct translation *t)
{
	if (t->in.len == 0) {
		t->error = "it ends with a backslash";
		return;
	}

	uint8_t c = next(t);

	if (c >= '1' && c <= '9') {
		t->error = "back references are not supported";
	} else if (ascii_is_one_of(c, "bB")) {
		add_mark(t, c == 'b' ? "\\b" : "\\B");
	} else if (ascii_is_one_of(c, "<>")) {
		add_mark(t, c == '<' ? "\\b(?=\\w)" : "\\b(?<=\\w)");
	} else if (ascii_is_one_of(c, "wWsSdD")) {
		begin_atom(t);
		buf_printf(&t->out, "\\%c", c);
	} else {
		begin_atom(t);
		add_byte(t, c);
	}
}

/* One member of a bracket expression, where a backslash is not special. */
static void translate_member(struct translation *t)
{
	if (skip(t, "[:")) {
		struct slice name =
			slice_first(t->in, sieve_identifier_len(t->in));

		t->in = slice_from(t->in, name.len);
		buf_printf(&t->out, "[:%.*s:]", SLICE_FMT(name));
		if (name.len == 0 || !skip(t, ":]"))
			t->error = "[: is not followed by a class and :]";
	} else if (skip(t, "[.") || skip(t, "[=")) {
		if (t->in.len > 0)
			add_byte(t, next(t));
		if (!skip(t, ".]") && !skip(t, "=]"))
			t->error = "a collating element must be one character";
	} else {
		add_byte(t, next(t));
	}
}

static void translate_bracket(struct translation *t)
{
	begin_atom(t);
	buf_add_str(&t->out, skip(t, "^") ? "[^" : "[");
	while (t->in.len > 0 && t->error == NULL) {
		translate_member(t);
		if (t->in.len > 1 && t->in.data[1] != ']' && skip(t, "-")) {
			buf_add_octet(&t->out, '-');
			translate_member(t);
		}
		if (skip(t, "]")) {
			buf_add_octet(&t->out, ']');
			return;
		}
	}
	if (t->error == NULL)
		t->error = "[ is not closed";
}

/* To PCRE2, a second quantifier would make the first lazy or possessive. */
static void add_repeat(struct translation *t, const char *quantifier)
{
	if (t->atom == NO_ATOM) {
		t->error = "a *, +, ? or { has nothing to repeat";
		return;
	}
	if (t->repeats++ > 0) {
		uint8_t *end = buf_reserve(&t->out, 3);
		uint8_t *atom = t->out.data + t->atom;

		memmove(atom + 3, atom, (size_t)(end - atom));
		atom[0] = '(';
		atom[1] = '?';
		atom[2] = ':';
		t->out.len += 3;
		buf_add_octet(&t->out, ')');
	}
	if (t->repeats > SIEVE_REGEX_DEPTH_MAX)
		t->error = "too many quantifiers follow each other";
	buf_printf(&t->out, "%s" CALLOUT, quantifier);
}

/* {n}, {n,}, {n,m} or {,m} */
static void translate_interval(struct translation *t)
{
	bool closed = slice_find(t->in, '}') < t->in.len;
	struct slice upper = slice_cut(&t->in, '}');
	bool range = slice_has(upper, ',');
	struct slice lower = slice_cut(&upper, ',');
	uint64_t min = 0;
	uint64_t max = 0;
	char text[48];

	if (!closed ||
	    ((!range || lower.len > 0) &&
	     !slice_to_u64(lower, SIEVE_REGEX_REPEAT_MAX, &min)) ||
	    (upper.len > 0 &&
	     !slice_to_u64(upper, SIEVE_REGEX_REPEAT_MAX, &max))) {
		t->error =
			"{ must be followed by counts of at most 1000, and }";
		return;
	}
	if (upper.len > 0)
		snprintf(text, sizeof(text), "{%u,%u}", (unsigned)min,
			 (unsigned)max);
	else
		snprintf(text, sizeof(text), "{%u%s}", (unsigned)min,
			 range ? "," : "");
	if (min > t->longest_repeat)
		t->longest_repeat = min;
	add_repeat(t, text);
}

static void open_group(struct translation *t)
{
	if (skip(t, "?i)")) {
		add_mark(t, "(?i)");
	} else if (t->depth == SIEVE_REGEX_DEPTH_MAX) {
		t->error = "parentheses are nested too deep";
	} else {
		t->groups[t->depth++] = t->out.len;
		buf_add_str(&t->out,
			    skip(t, "?:") ? "(?:" CALLOUT : "(" CALLOUT);
		t->atom = NO_ATOM;
	}
}

static void translate_one(struct translation *t)
{
	uint8_t c = next(t);
	const char text[] = { (char)c, '\0' };

	if (c == '\\') {
		translate_escape(t);
	} else if (c == '[') {
		translate_bracket(t);
	} else if (c == '{') {
		translate_interval(t);
	} else if (c == '(') {
		open_group(t);
	} else if (c == ')' && t->depth > 0) {
		buf_add_str(&t->out, CALLOUT ")");
		t->atom = t->groups[--t->depth];
		t->repeats = 0;
	} else if (c == '|') {
		add_mark(t, "|" CALLOUT);
		t->alternatives = true;
	} else if (ascii_is_one_of(c, "^$")) {
		add_mark(t, text);
	} else if (ascii_is_one_of(c, "*+?")) {
		add_repeat(t, text);
	} else {
		begin_atom(t);
		if (c == '.')
			buf_add_octet(&t->out, c);
		else
			add_byte(t, c);
	}
}

static void translate(struct translation *t)
{
	if (t->in.len > SIEVE_REGEX_MAX)
		t->error = "it is too long";
	buf_add_str(&t->out, CALLOUT);
	while (t->in.len > 0 && t->error == NULL)
		translate_one(t);
	if (t->error == NULL && t->depth > 0)
		t->error = "( is not closed";
}

struct sieve_regex *sieve_regex_new(struct slice pattern,
				    enum sieve_comparator comparator,
				    char why_r[SIEVE_REGEX_ERROR_MAX])
{
	struct translation t = { .in = pattern, .atom = NO_ATOM };
	uint32_t options = PCRE2_DOTALL | PCRE2_DOLLAR_ENDONLY |
			   PCRE2_NEVER_UTF |
			   (comparator == SIEVE_CASEMAP ? PCRE2_CASELESS : 0);
	pcre2_code *code = NULL;
	PCRE2_SIZE offset;
	int error;

	translate(&t);
	if (t.error != NULL) {
		snprintf(why_r, SIEVE_REGEX_ERROR_MAX, "%s", t.error);
	} else {
		code = pcre2_compile(t.out.data, t.out.len, options, &error,
				     &offset, NULL);
		if (code == NULL)
			pcre2_get_error_message(error, (PCRE2_UCHAR *)why_r,
						SIEVE_REGEX_ERROR_MAX);
	}
	buf_fini(&t.out);
	if (code == NULL)
		return NULL;

	struct sieve_regex *regex = mem_alloc(sizeof(*regex));
	size_t frame = 0;

	/* Each step of backtracking copies a frame, which grows with the
	 * groups. */
	pcre2_pattern_info(code, PCRE2_INFO_FRAMESIZE, &frame);
	*regex = (struct sieve_regex){ code,
				       CALLOUT_WORK + t.longest_repeat +
					       frame / 16,
				       t.alternatives };
	return regex;
}

void sieve_regex_free(struct sieve_regex **regexp)
{
	if (*regexp != NULL)
		pcre2_code_free((*regexp)->code);
	mem_free(*regexp);
	*regexp = NULL;
}

size_t sieve_regex_memory(const struct sieve_regex *regex)
{
	size_t size = 0;

	pcre2_pattern_info(regex->code, PCRE2_INFO_SIZE, &size);
	return sizeof(*regex) + size;
}

/* Matching */

struct search {
	const struct sieve_regex *regex;
	struct slice value;
	struct sieve_work *work;
	uint64_t step_work;
	size_t position; /* at the last callout */
	pcre2_match_context *context;
	pcre2_match_data *data;
};

static int charge(pcre2_callout_block *block, void *arg)
{
	struct search *search = arg;
	size_t now = block->current_position;
	size_t moved = now > search->position ? now - search->position : 0;

	search->position = now;
	return sieve_work_spend(search->work, search->step_work + moved)
		       ? 0
		       : PCRE2_ERROR_CALLOUT;
}

static void take_captures(const struct search *search, int count,
			  struct sieve_captures *captures_r)
{
	const PCRE2_SIZE *ends = pcre2_get_ovector_pointer(search->data);

	captures_r->count = count == 0 ? SIEVE_CAPTURES_MAX : (size_t)count;
	for (size_t i = 0; i < captures_r->count; i++, ends += 2)
		captures_r->parts[i] =
			ends[0] == PCRE2_UNSET
				? SLICE_NONE
				: slice_of(search->value.data + ends[0],
					   ends[1] - ends[0]);
}

/* As pcre2_dfa_match, with as much workspace as it needs. */
static int match_dfa(struct search *search, size_t start)
{
	int result = PCRE2_ERROR_DFA_WSSIZE;

	for (size_t size = DFA_WORKSPACE;
	     size <= DFA_WORKSPACE_MAX && result == PCRE2_ERROR_DFA_WSSIZE;
	     size *= 2) {
		int *workspace = mem_zalloc(size, sizeof(*workspace));

		search->step_work = search->regex->step_work + size;
		result = pcre2_dfa_match(search->regex->code,
					 search->value.data, search->value.len,
					 start, PCRE2_ANCHORED, search->data,
					 search->context, workspace, size);
		mem_free(workspace);
	}
	return result;
}

/*
 * PCRE2 takes the first alternative that matches, and POSIX the longest. The
 * DFA matcher finds where that ends, but does not capture. False: a limit.
 */
static bool prefer_longest(struct search *search,
			   struct sieve_captures *captures)
{
	const PCRE2_SIZE *ends = pcre2_get_ovector_pointer(search->data);
	const pcre2_code *code = search->regex->code;
	struct slice value = search->value;
	size_t start = ends[0];
	size_t end = ends[1];

	if (end == value.len)
		return true;

	int found = match_dfa(search, start);

	if (found < 0 || ends[1] <= end)
		return found >= PCRE2_ERROR_NOMATCH;

	uint32_t options = PCRE2_ANCHORED | PCRE2_ENDANCHORED |
			   (ends[1] < value.len ? PCRE2_NOTEOL : 0);
	int count = pcre2_match(code, value.data, ends[1], start, options,
				search->data, search->context);

	if (count >= 0)
		take_captures(search, count, captures);
	return count >= PCRE2_ERROR_NOMATCH;
}

enum err sieve_regex_match(const struct sieve_regex *regex, struct slice value,
			   struct sieve_work *work,
			   struct sieve_captures *captures_r)
{
	if (!sieve_work_spend(work, MATCH_WORK + value.len))
		return ERR_LIMIT;

	struct search search = {
		.regex = regex,
		.value = value.len > 0 ? value : SLICE_LIT(""),
		.work = work,
		.step_work = regex->step_work,
		.context = pcre2_match_context_create(NULL),
		.data = pcre2_match_data_create(SIEVE_CAPTURES_MAX, NULL),
	};

	if (search.context == NULL || search.data == NULL)
		PANIC("out of memory");
	pcre2_set_callout(search.context, charge, &search);
	pcre2_set_match_limit(search.context, UINT32_MAX);
	pcre2_set_heap_limit(search.context, SIEVE_REGEX_HEAP_MAX / 1024);

	int count = pcre2_match(regex->code, search.value.data, value.len, 0, 0,
				search.data, search.context);

	if (count >= 0 && captures_r != NULL) {
		take_captures(&search, count, captures_r);
		if (regex->alternatives && !prefer_longest(&search, captures_r))
			count = PCRE2_ERROR_HEAPLIMIT;
	}
	pcre2_match_data_free(search.data);
	pcre2_match_context_free(search.context);
	if (count == PCRE2_ERROR_NOMATCH)
		return ERR_NOTFOUND;
	return count >= 0 ? ERR_NONE : ERR_LIMIT;
}
