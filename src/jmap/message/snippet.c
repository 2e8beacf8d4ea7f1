/*
 * Search snippets. Terms are found in the fuzzy form of the text
 * (mail/fuzzy.h).
 */
#include "jmap/message/snippet.h"

#include "base/mem.h"
#include "jmap/message/output.h"
#include "mail/fuzzy.h"
#include "mail/match.h"

#define MARK_OPEN "<mark>"
#define MARK_CLOSE "</mark>"

/* The text before the first match takes at most 1/4 of a section. */
#define LEAD_DIVISOR 4

/* Replaces the content of `out`. */
static void prepare(struct slice text, bool one_line, struct buf *out)
{
	size_t to = 0;

	buf_clear(out);
	jmap_utf8_normalize(text, out);
	if (!one_line)
		return;
	for (size_t at = 0; at < out->len; at++) {
		if (out->data[at] > ' ')
			out->data[to++] = out->data[at];
		else if (to > 0 && out->data[to - 1] != ' ')
			out->data[to++] = ' ';
	}
	out->len = to > 0 && out->data[to - 1] == ' ' ? to - 1 : to;
}

static size_t char_len(uint8_t lead)
{
	return lead < 0x80 ? 1 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
}

static void mark_term(struct slice text, struct slice term, bool *marks)
{
	size_t at = 0;

	while (term.len > 0 && at < text.len) {
		const uint8_t *found = memmem(text.data + at, text.len - at,
					      term.data, term.len);

		if (!found)
			return;
		at = (size_t)(found - text.data);
		memset(marks + at, true, term.len);
		at += term.len;
	}
}

/* ends[i] is where the form of the character at byte i ends in `out`. */
static void fold(struct slice text, struct buf *out, size_t *ends)
{
	struct mail_fold letters = { 0 };
	struct buf folded = { 0 };
	bool after_space = true;

	for (size_t at = 0; at < text.len; at += char_len(text.data[at])) {
		uint8_t c = text.data[at];

		buf_clear(&folded);
		if (c >= 0x80)
			mail_fold_run(&letters,
				      slice_of(text.data + at, char_len(c)),
				      &folded);
		else
			buf_add_octet(&folded, c);
		mail_fuzzy_add(buf_slice(&folded), &after_space, out);
		ends[at] = out->len;
	}
	for (size_t i = 0; i < out->len; i++)
		if (out->data[i] >= 'a' && out->data[i] <= 'z')
			out->data[i] -= 'a' - 'A';
	mail_fold_fini(&letters);
	buf_fini(&folded);
}

/* Sets marks[i] if a character of a match starts at byte i. */
static void find_terms(struct slice text, const struct slice *terms,
		       size_t count, bool *marks)
{
	size_t *ends = mem_zalloc(text.len + 1, sizeof(*ends));
	struct buf folded = { 0 };
	bool *folded_marks;

	fold(text, &folded, ends);
	folded_marks = mem_zalloc(folded.len + 1, sizeof(bool));
	for (size_t i = 0; i < count; i++) {
		struct mail_needle *term = mail_needle_new_fuzzy(terms[i]);

		mark_term(buf_slice(&folded), mail_needle_folded(term),
			  folded_marks);
		mail_needle_free(&term);
	}
	/* A character without a form goes with the one before it. */
	for (size_t at = 0, from = 0; at < text.len;
	     from = ends[at], at += char_len(text.data[at]))
		marks[at] = ends[at] > 0 &&
			    (folded_marks[ends[at] - 1] ||
			     (from < ends[at] && folded_marks[from]));
	mem_free(folded_marks);
	mem_free(ends);
	buf_fini(&folded);
}

/* The HTML for the character at `at`. */
static struct slice escaped(struct slice text, size_t at)
{
	switch (text.data[at]) {
	case '&':
		return SLICE_LIT("&amp;");
	case '<':
		return SLICE_LIT("&lt;");
	case '>':
		return SLICE_LIT("&gt;");
	default:
		return slice_of(text.data + at, char_len(text.data[at]));
	}
}

/* Starts at a word if it can, and leaves room for the first match. */
static size_t section_start(struct slice text, const bool *marks, size_t first,
			    size_t max)
{
	size_t match = strlen(MARK_OPEN MARK_CLOSE);
	size_t start = first;
	size_t room;

	for (size_t at = first; at < text.len && marks[at];
	     at += char_len(text.data[at]))
		match += escaped(text, at).len;
	room = match < max ? max - match : 0;
	if (room > max / LEAD_DIVISOR)
		room = max / LEAD_DIVISOR;
	while (start > 0) {
		size_t before = start - 1;

		while ((text.data[before] & 0xc0) == 0x80)
			before--;
		if (escaped(text, before).len > room)
			break;
		room -= escaped(text, before).len;
		start = before;
	}
	for (size_t at = start; start > 0 && at <= first; at++)
		if (text.data[at - 1] == ' ')
			return at;
	return start;
}

static void add_marked(struct slice text, const bool *marks, size_t at,
		       size_t max, struct buf *out)
{
	size_t begin = out->len;
	bool is_open = false;

	for (; at < text.len; at += char_len(text.data[at])) {
		struct slice html = escaped(text, at);
		size_t before = out->len;

		if (marks[at] != is_open)
			buf_add_str(out, is_open ? MARK_CLOSE : MARK_OPEN);
		buf_add_slice(out, html);
		if (out->len - begin + (marks[at] ? strlen(MARK_CLOSE) : 0) >
		    max) {
			out->len = before;
			break;
		}
		is_open = marks[at];
	}
	if (is_open)
		buf_add_str(out, MARK_CLOSE);
}

bool jmap_snippet_mark(struct slice text, const struct slice *terms,
		       size_t count, size_t max, struct buf *out)
{
	struct buf clean = { 0 };
	size_t first = 0;
	bool *marks;

	prepare(text, max > 0, &clean);
	text = buf_slice(&clean);
	marks = mem_zalloc(text.len + 1, sizeof(bool));
	find_terms(text, terms, count, marks);
	while (first < text.len && !marks[first])
		first++;
	if (first < text.len && max > 0)
		add_marked(text, marks, section_start(text, marks, first, max),
			   max, out);
	else if (first < text.len)
		add_marked(text, marks, 0, SIZE_MAX, out);
	mem_free(marks);
	buf_fini(&clean);
	return first < text.len;
}
