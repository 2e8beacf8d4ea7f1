/*
 * Shortcuts for the tests (samples.h).
 */
#include "samples.h"

static int64_t time_of(const char *text)
{
	char full[] = "00000101T000000Z";
	int64_t time;

	memcpy(full, text, strnlen(text, 15));
	cr_assert(vobject_parse_utc(slice_str(full), &time), "%s", text);
	return time;
}

struct vobject_range range_of(const char *start, const char *end)
{
	return (struct vobject_range){ start ? time_of(start)
					     : VOBJECT_TIME_MIN,
				       end ? time_of(end) : VOBJECT_TIME_MAX };
}

const char *rendered(const char *text, struct vobject_select select)
{
	static struct buf out;
	struct vobject_query *query = vobject_query_new(SLICE_NONE);
	enum err err;
	size_t len = 0;

	buf_clear(&out);
	err = vobject_render(query, &select, slice_str(text), &out);
	vobject_query_free(&query);
	cr_assert(err == ERR_NONE || (err == ERR_LIMIT && out.len == 0));
	for (size_t i = 0; i < out.len; i++) {
		if (out.data[i] != '\r')
			out.data[len++] = out.data[i];
	}
	out.len = len;
	return err == ERR_NONE ? buf_cstr(&out) : NULL;
}

const char *expanded(const char *text, const char *name,
		     struct vobject_range range)
{
	static struct buf values;
	const char *all =
		rendered(text, (struct vobject_select){ .expand = true,
							.range = range });
	struct slice rest;

	cr_assert_not_null(all);
	buf_clear(&values);
	for (rest = slice_str(all); rest.len > 0;) {
		struct slice line = slice_cut(&rest, '\n');

		if (slice_has_prefix(slice_cut(&line, ':'), slice_str(name)))
			buf_printf(&values, "%s%.*s", values.len > 0 ? " " : "",
				   SLICE_FMT(line));
	}
	return buf_cstr(&values);
}

bool matches(const char *text, const struct vobject_filter *filter)
{
	struct vobject_query *query = vobject_query_new(SLICE_NONE);
	bool card = filter->name.len == 0, match;
	struct vobject_summary summary;
	struct vobject_problem problem;

	cr_assert_eq(vobject_filter_check(filter, card, &problem), ERR_NONE);
	cr_assert_eq(vobject_match(query, filter, slice_str(text), &match),
		     ERR_NONE);
	vobject_query_free(&query);
	if (card)
		return match;
	cr_assert_eq(
		vobject_check_calendar(slice_str(text), &summary, &problem),
		ERR_NONE, "%s", problem.text);
	cr_assert_neq(vobject_scope_decide(vobject_filter_scope(filter),
					   summary.kind, summary.span),
		      match ? VOBJECT_NO : VOBJECT_YES);
	return match;
}

bool occurs(const char *text, const char *start, const char *end)
{
	struct vobject_filter comp = {
		.name = slice_str(strstr(text, "VTODO")       ? "VTODO"
				  : strstr(text, "VJOURNAL")  ? "VJOURNAL"
				  : strstr(text, "VFREEBUSY") ? "VFREEBUSY"
							      : "VEVENT"),
		.has_range = true,
		.range = range_of(start, end),
	};

	return matches(text,
		       &(struct vobject_filter){ .name = SLICE_LIT("VCALENDAR"),
						 .comps = &comp });
}
