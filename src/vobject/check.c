/*
 * Validates resources and computes their summaries.
 *
 * An object is refused only if the server cannot index it or cannot return it
 * in XML. A missing PRODID, DTSTAMP, FN or VTIMEZONE does no harm, and clients
 * omit each of them.
 */
#include "vobject/check.h"

#include "base/compare.h"
#include "base/text/unicode.h"
#include "vobject/calendar.h"

#define NOT_A_RESOURCE "valid-calendar-object-resource"
#define CARD_INVALID "valid-address-data"

static const char *const kind_names[] = {
	[VOBJECT_NONE] = "",
	[VOBJECT_EVENT] = "VEVENT",
	[VOBJECT_TODO] = "VTODO",
	[VOBJECT_JOURNAL] = "VJOURNAL",
	[VOBJECT_FREEBUSY] = "VFREEBUSY",
	[VOBJECT_CARD] = "VCARD",
};

const char *vobject_kind_name(enum vobject_kind kind)
{
	return kind <= VOBJECT_CARD ? kind_names[kind] : "";
}

enum vobject_kind vobject_kind_of(struct slice name)
{
	for (unsigned kind = VOBJECT_EVENT; kind <= VOBJECT_CARD; kind++) {
		if (slice_eq_nocase(name, slice_str(kind_names[kind])))
			return (enum vobject_kind)kind;
	}
	return VOBJECT_NONE;
}

size_t vcheck_character(struct slice text)
{
	uint32_t c = text.data[0];
	size_t len;

	if (c < 0x80)
		return c >= ' ' || c == '\t' || c == '\r' || c == '\n';
	len = utf8_decode(text, &c);
	return c == 0xfffe || c == 0xffff ? 0 : len;
}

static struct vcomp *parse_checked(struct arena *arena, struct slice text,
				   const char *invalid,
				   struct vobject_problem *problem)
{
	unsigned line = 1;

	for (size_t at = 0, len; at < text.len; at += len) {
		uint8_t c = text.data[at];

		len = c >= ' ' && c < 0x80
			      ? 1
			      : vcheck_character(slice_from(text, at));
		line += c == '\n';
		if (len == 0) {
			vproblem(problem, invalid, line, "byte 0x%02x is %s", c,
				 c < ' ' ? "a control character"
					 : "not valid UTF-8");
			return NULL;
		}
	}
	return vcomp_parse(arena, text, invalid, problem);
}

static bool take_uid(const struct vcomp *comp, const char *invalid,
		     struct vobject_summary *summary,
		     struct vobject_problem *problem)
{
	struct slice uid = vcomp_value(comp, "UID");

	if (uid.len == 0)
		return vproblem(problem, invalid, comp->line, "%.*s has no UID",
				VQUOTE(comp->name));
	if (uid.len > VOBJECT_UID_MAX)
		return vproblem(problem, invalid, vcomp_prop(comp, "UID")->line,
				"the UID is longer than %d bytes",
				VOBJECT_UID_MAX);
	memcpy(summary->uid, uid.data, uid.len);
	summary->uid[uid.len] = '\0';
	summary->uid_len = uid.len;
	return true;
}

/* RFC 4791 4.1: one type, one UID, one master. */
static bool check_components(const struct vcomp *root,
			     struct vobject_summary *summary,
			     struct vobject_problem *problem)
{
	unsigned masters = 0;

	summary->kind = VOBJECT_NONE;
	for (const struct vcomp *c = root->comps; c != NULL; c = c->next) {
		enum vobject_kind kind = vobject_kind_of(c->name);

		if (VNAME_IS(c->name, "VTIMEZONE") ||
		    slice_has_prefix_nocase(c->name, SLICE_LIT("X-")))
			continue;
		if (kind == VOBJECT_NONE || kind == VOBJECT_CARD)
			return vproblem(problem, "supported-calendar-component",
					c->line, "%.*s is not supported",
					VQUOTE(c->name));
		if (summary->kind == VOBJECT_NONE) {
			summary->kind = kind;
			if (!take_uid(c, NOT_A_RESOURCE, summary, problem))
				return false;
		}
		if (kind != summary->kind)
			return vproblem(problem, NOT_A_RESOURCE, c->line,
					"%s and %s cannot share a resource",
					kind_names[summary->kind],
					kind_names[kind]);
		if (!slice_eq(vcomp_value(c, "UID"), slice_str(summary->uid)))
			return vproblem(problem, NOT_A_RESOURCE, c->line,
					"the components have different UIDs");
		if (vcomp_prop(c, "RECURRENCE-ID") == NULL && ++masters > 1)
			return vproblem(problem, NOT_A_RESOURCE, c->line,
					"a second %s has this UID and no "
					"RECURRENCE-ID",
					kind_names[kind]);
	}
	return summary->kind != VOBJECT_NONE ||
	       vproblem(problem, NOT_A_RESOURCE, root->line,
			"no VEVENT, VTODO or VJOURNAL");
}

struct extent {
	struct vobject_range range;
	unsigned count;
};

static bool extend(void *arg, const struct vinstance *instance)
{
	struct extent *extent = arg;

	extent->range.start =
		min_i64(extent->range.start, instance->reach.start);
	extent->range.end = max_i64(extent->range.end, instance->reach.end);
	return ++extent->count <= VOBJECT_INSTANCES_MAX;
}

/* One series that is too dense would make every expanding report fail. */
static bool check_first_year(struct vcal *cal, struct extent *extent)
{
	const struct vitem *master = cal->master;
	struct vobject_range year = VOBJECT_ALWAYS;

	year.end = vcal_utc(cal, master->start) + VYEAR;
	if (vcal_walk(cal, master, year, extend, extent))
		return true;
	return vproblem(&cal->problem, "max-instances", master->comp->line,
			"the recurrence has more than %d instances in a year",
			VOBJECT_INSTANCES_MAX);
}

static bool find_span(struct vcal *cal, struct vobject_span *span_r)
{
	struct extent extent = { { VOBJECT_TIME_MAX, VOBJECT_TIME_MIN }, 0 };
	bool open = cal->endless || cal->other_scale;

	if (cal->rules != NULL && !check_first_year(cal, &extent))
		return false;
	if (cal->work.left < 0)
		return vproblem(&cal->problem, "max-instances", 0,
				"the recurrences or time zones take more than "
				"%d steps to evaluate",
				VOBJECT_STEPS_MAX);
	extent.count = 0;
	for (const struct vitem *i = cal->items; i != NULL; i = i->next) {
		/* No instance of a rule is before its start. */
		if (open && i->start.form != VTIME_NONE) {
			struct vinstance first =
				vcal_instance(cal, i, i->start);

			extend(&extent, &first);
		} else if (!vcal_walk(cal, i, VOBJECT_ALWAYS, extend,
				      &extent)) {
			open = true;
		}
	}
	if (open)
		extent.range.end = VOBJECT_TIME_MAX;
	if (cal->work.left < 0)
		extent.range = VOBJECT_ALWAYS;
	span_r->exact = !open && cal->work.left >= 0 && !cal->approximate &&
			extent.count <= 1;
	if (cal->approximate && extent.count > 0) {
		if (extent.range.start != VOBJECT_TIME_MIN)
			extent.range.start -= VDAY;
		if (extent.range.end != VOBJECT_TIME_MAX)
			extent.range.end += VDAY;
	}
	span_r->range = extent.range;
	return true;
}

bool vcheck_calendar(const struct vcomp *root,
		     struct vobject_summary *summary_r,
		     struct vobject_problem *problem)
{
	const struct vprop *version = vcomp_prop(root, "VERSION");
	const struct vprop *method = vcomp_prop(root, "METHOD");
	struct vcal cal;
	bool valid;

	if (!VNAME_IS(root->name, "VCALENDAR"))
		return vproblem(problem, VCAL_INVALID, root->line,
				"expected VCALENDAR, found %.*s",
				VQUOTE(root->name));
	if (version != NULL && VNAME_IS(slice_trim(version->value), "1.0"))
		return vproblem(
			problem, "supported-calendar-data", version->line,
			"vCalendar 1.0 is not supported; use iCalendar");
	if (method != NULL)
		return vproblem(problem, NOT_A_RESOURCE, method->line,
				"a stored object must not have METHOD");
	if (!check_components(root, summary_r, problem))
		return false;
	summary_r->version = 2;
	vcal_init(&cal, NULL);
	valid = vcal_load(&cal, root) && find_span(&cal, &summary_r->span) &&
		cal.problem.precondition == NULL;
	if (!valid)
		*problem = cal.problem;
	vcal_fini(&cal);
	return valid;
}

bool vcheck_card(const struct vcomp *root, struct vobject_summary *summary_r,
		 struct vobject_problem *problem)
{
	const struct vprop *prop = vcomp_prop(root, "VERSION");
	struct slice version = vcomp_value(root, "VERSION");

	if (!VNAME_IS(root->name, "VCARD"))
		return vproblem(problem, CARD_INVALID, root->line,
				"expected VCARD, found %.*s",
				VQUOTE(root->name));
	if (prop == NULL)
		return vproblem(problem, CARD_INVALID, root->line,
				"VCARD has no VERSION");
	if (!VNAME_IS(version, "3.0") && !VNAME_IS(version, "4.0"))
		return vproblem(problem, "supported-address-data", prop->line,
				"vCard %.*s is not supported; use 3.0 or 4.0",
				VQUOTE(version));
	if (root->comps != NULL)
		return vproblem(problem, CARD_INVALID, root->comps->line,
				"BEGIN inside a VCARD");
	summary_r->kind = VOBJECT_CARD;
	summary_r->version = version.data[0] - (unsigned)'0';
	summary_r->span = (struct vobject_span){ VOBJECT_ALWAYS, true };
	return take_uid(root, CARD_INVALID, summary_r, problem);
}

static enum err check(struct slice text, bool card,
		      struct vobject_summary *summary_r,
		      struct vobject_problem *problem_r)
{
	struct arena arena = { 0 };
	const struct vcomp *root;
	bool valid;

	*problem_r = (struct vobject_problem){ 0 };
	root = parse_checked(&arena, text, card ? CARD_INVALID : VCAL_INVALID,
			     problem_r);
	valid = root != NULL && (card ? vcheck_card : vcheck_calendar)(
					root, summary_r, problem_r);
	arena_fini(&arena);
	return valid ? ERR_NONE : ERR_INVALID;
}

enum err vobject_check_calendar(struct slice text,
				struct vobject_summary *summary_r,
				struct vobject_problem *problem_r)
{
	return check(text, false, summary_r, problem_r);
}

enum err vobject_check_card(struct slice text,
			    struct vobject_summary *summary_r,
			    struct vobject_problem *problem_r)
{
	return check(text, true, summary_r, problem_r);
}

struct vzone *vcheck_timezone(struct arena *arena, struct slice text,
			      struct vobject_problem *problem)
{
	struct vwork work = { VOBJECT_STEPS_MAX };
	const struct vcomp *root, *comp;
	struct vzone *zone;

	root = parse_checked(arena, slice_trim(text), VCAL_INVALID, problem);
	if (root == NULL)
		return NULL;
	comp = root->comps;
	if (!VNAME_IS(root->name, "VCALENDAR") || comp == NULL ||
	    comp->next != NULL || !VNAME_IS(comp->name, "VTIMEZONE")) {
		vproblem(problem, VCAL_INVALID, root->line,
			 "expected a VCALENDAR with one VTIMEZONE");
		return NULL;
	}
	zone = vzone_parse(arena, comp, &work, problem);
	if (zone == NULL)
		vproblem(problem, VCAL_INVALID, comp->line,
			 "VTIMEZONE has neither STANDARD nor DAYLIGHT");
	return zone;
}

enum err vobject_check_timezone(struct slice text,
				struct vobject_problem *problem_r)
{
	struct arena arena = { 0 };
	bool valid;

	*problem_r = (struct vobject_problem){ 0 };
	valid = vcheck_timezone(&arena, text, problem_r) != NULL;
	arena_fini(&arena);
	return valid ? ERR_NONE : ERR_INVALID;
}
