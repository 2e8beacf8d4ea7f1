/*
 * Calendar objects and cards. What validation accepts can be queried, and its
 * stored span never contradicts a query of its body.
 */
#include "base/digest.h"
#include "base/panic.h"
#include "vobject/accept.h"
#include "vobject/card_version.h"
#include "vobject/keys.h"
#include "vobject/personal.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* What matches a filter has its word among its keys. */
static void check_keys(struct vobject_query *query, struct slice text,
		       enum vobject_kind kind, enum vobject_collation collation)
{
	struct vobject_text_match test = { .text = SLICE_LIT("e"),
					   .collation = collation };
	bool is_card = kind == VOBJECT_CARD;
	struct vobject_filter prop = {
		.name = slice_str(is_card ? "FN" : "SUMMARY"), .texts = &test
	};
	struct vobject_filter comp = {
		.name = slice_str(vobject_kind_name(kind)), .props = &prop
	};
	struct vobject_filter root = { .comps = &comp };
	struct buf keys = { 0 };
	struct buf words = { 0 };
	bool match;

	vobject_filter_words(is_card ? &comp : &root, is_card, false, &words);
	MUST(words.len == 2 && !vobject_keys(query, text, &keys, &keys));
	MUST(!vobject_match(query, is_card ? &comp : &root, text, &match));
	MUST(!match || slice_has(buf_slice(&keys), words.data[1]));
	buf_fini(&keys);
	buf_fini(&words);
}

static void check_reports(struct vobject_query *query, struct slice text,
			  const struct vobject_summary *summary,
			  struct vobject_range range)
{
	struct vobject_text_match word = { .text = SLICE_LIT("a") };
	struct vobject_filter param = { .name = SLICE_LIT("TYPE"),
					.texts = &word };
	struct vobject_filter prop = { .name = SLICE_LIT("EMAIL"),
				       .any_of = true,
				       .texts = &word,
				       .params = &param };
	struct vobject_filter alarm = { .name = SLICE_LIT("VALARM"),
					.has_range = true,
					.range = range };
	struct vobject_filter comp = alarm;
	struct vobject_filter root = { .name = SLICE_LIT("VCALENDAR"),
				       .comps = &comp };
	struct vobject_select select = { .expand = true, .range = range };
	struct buf out = { 0 };
	bool match;

	comp.name = slice_str(vobject_kind_name(summary->kind));
	MUST(vobject_match(query, &root, text, &match) == ERR_NONE);
	if (summary->kind != VOBJECT_CARD &&
	    vobject_render(query, &select, text, &out) == ERR_NONE)
		MUST(vobject_span_decide(summary->span, range) !=
		     (match ? VOBJECT_NO : VOBJECT_YES));
	check_keys(query, text, summary->kind,
		   (enum vobject_collation)(text.len % 4));
	comp.comps = &alarm;
	root.props = &prop;
	root.any_of = true;
	MUST(vobject_match(query, &root, text, &match) == ERR_NONE);
	select.expand = false;
	select.limit_recurrences = select.limit_freebusy = true;
	select.freebusy_range = range;
	MUST(vobject_render(query, &select, text, &out) == ERR_NONE);
	MUST(vobject_freebusy_add(query, range, text) != ERR_INVALID);
	vobject_freebusy_write(query, range, 0, &out);
	buf_fini(&out);
}

/* A sharee takes the owner's alarms, and then sends their view back. */
static void check_views(struct slice text)
{
	struct vobject_shared shared = { .stored = text };
	struct vobject_edit first = { 0 };
	struct vobject_edit second = { 0 };
	struct buf view = { 0 };
	bool redacted;

	if (vobject_edit(&shared, text, &first) == ERR_NONE)
		shared.personal = buf_slice(&first.personal);
	MUST(vobject_view(&shared, &view, &redacted) == ERR_NONE);
	MUST(!redacted || vobject_is_redacted(buf_slice(&view)));
	if (vobject_edit(&shared, buf_slice(&view), &second) == ERR_NONE)
		MUST(second.change == VOBJECT_SAME);
	vobject_edit_fini(&first);
	vobject_edit_fini(&second);
	buf_fini(&view);
}

/* A repaired text needs no second repair. */
static void check_repair(struct slice text, bool card)
{
	struct vobject_summary summary;
	struct vobject_problem problem;
	struct arena arena = { 0 };
	struct buf other = { 0 };

	if (vobject_accept(&arena, card, &text, &summary, &problem)) {
		MUST(problem.precondition != NULL);
	} else if (card) {
		MUST(vobject_check_card(text, &summary, &problem) == ERR_NONE);
		MUST(vcard_convert(text, 7 - summary.version, &other));
	} else {
		MUST(vobject_check_calendar(text, &summary, &problem) ==
		     ERR_NONE);
	}
	buf_fini(&other);
	arena_fini(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice text = slice_of(data, size);
	struct vobject_query *query = vobject_query_new(text);
	struct vobject_summary summary;
	struct vobject_problem problem;
	uint64_t hash = xxh3(text);
	/* Up to 48 days that start in 2026, the year of the seeds. */
	struct vobject_range range = { 1767225600 + (int64_t)(hash % 31536000),
				       0 };

	range.end = range.start + 1 + (int64_t)(hash >> 42);
	if (vobject_check_calendar(text, &summary, &problem) == ERR_NONE ||
	    vobject_check_card(text, &summary, &problem) == ERR_NONE)
		check_reports(query, text, &summary, range);
	else
		MUST(problem.precondition != NULL && problem.text[0] != '\0');
	if (problem.precondition == NULL && summary.kind != VOBJECT_CARD)
		check_views(text);
	check_repair(text, false);
	check_repair(text, true);
	vobject_query_free(&query);
	return 0;
}
