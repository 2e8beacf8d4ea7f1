/*
 * Repairs and comparisons of parsed components.
 */
#include "vobject/fix.h"

#include "vobject/personal.h"

void vfix_insert_prop(struct arena *arena, struct vcomp *comp, const char *text)
{
	struct vprop *prop = ARENA_NEW(arena, struct vprop);
	struct vprop **at = &comp->props;

	if (!vprop_parse(slice_str(text), prop))
		return;
	if (*at != NULL && VNAME_IS((*at)->name, "VERSION"))
		at = &(*at)->next;
	prop->line = comp->line;
	prop->next = *at;
	*at = prop;
}

void vfix_set_prop(struct arena *arena, struct vprop *prop, struct slice name,
		   struct slice params, struct slice value)
{
	struct slice text =
		slice_str(arena_printf(arena, "%.*s%.*s:%.*s", SLICE_FMT(name),
				       SLICE_FMT(params), SLICE_FMT(value)));

	prop->text = text;
	prop->group = slice_first(text, 0);
	prop->name = slice_first(text, name.len);
	prop->params = slice_first(slice_from(text, name.len), params.len);
	prop->value = slice_from(text, name.len + params.len + 1);
}

bool vfix_read_offset(struct slice text, int64_t *offset_r)
{
	int64_t sign = 1, seconds = 0;
	size_t width;

	text = slice_trim(text);
	if (text.len > 0 && (text.data[0] == '+' || text.data[0] == '-')) {
		sign = text.data[0] == '-' ? -1 : 1;
		text = slice_from(text, 1);
	}
	/* The hour may have one digit. */
	width = 2 - slice_find(text, ':') % 2;
	for (int64_t unit = 3600; unit > 0; unit /= 60, width = 2) {
		uint64_t number;

		if (text.len < width ||
		    !slice_to_u64(slice_first(text, width),
				  unit == 3600 ? 23 : 59, &number))
			return false;
		seconds += (int64_t)number * unit;
		text = slice_from(text, width);
		if (text.len == 0) {
			*offset_r = sign * seconds;
			return true;
		}
		if (text.data[0] == ':')
			text = slice_from(text, 1);
	}
	return false;
}

void vfix_write_offset(int64_t offset, struct buf *out)
{
	int seconds = (int)(offset < 0 ? -offset : offset);

	buf_printf(out, "%c%02d%02d", offset < 0 ? '-' : '+', seconds / 3600,
		   seconds / 60 % 60);
	if (seconds % 60 != 0)
		buf_printf(out, "%02d", seconds % 60);
}

void vfix_remove_props(struct vcomp *comp, const char *name)
{
	for (struct vprop **at = &comp->props; *at != NULL;) {
		if (slice_eq_nocase((*at)->name, slice_str(name)))
			*at = (*at)->next;
		else
			at = &(*at)->next;
	}
}

void vfix_make_private(struct arena *arena, struct vcomp *comp)
{
	if (vobject_is_private(comp))
		return;
	vfix_remove_props(comp, "CLASS");
	vfix_insert_prop(arena, comp, "CLASS:PRIVATE");
}

/* Some programs write "DTEND:" for an event that has no end. */
void vfix_remove_empty_times(struct vcomp *comp)
{
	for (struct vprop **at = &comp->props; *at != NULL;) {
		struct slice name = (*at)->name;

		if (slice_trim((*at)->value).len == 0 &&
		    (VNAME_IS(name, "DTSTART") || VNAME_IS(name, "DTEND") ||
		     VNAME_IS(name, "DUE") || VNAME_IS(name, "DURATION") ||
		     VNAME_IS(name, "RECURRENCE-ID") ||
		     VNAME_IS(name, "RRULE") || VNAME_IS(name, "RDATE") ||
		     VNAME_IS(name, "EXDATE") || VNAME_IS(name, "COMPLETED")))
			*at = (*at)->next;
		else
			at = &(*at)->next;
	}
}

/* Clients list a card by its FN, which vCard 2.1 does not require. */
static void add_formatted_name(struct arena *arena, struct vcomp *card)
{
	struct slice n = vcomp_value(card, "N"), org = vcomp_value(card, "ORG");
	struct slice family = slice_cut(&n, ';'), given = slice_cut(&n, ';');

	if (family.len + given.len == 0)
		family = slice_cut(&org, ';');
	if (family.len + given.len == 0)
		family = vcomp_value(card, "EMAIL");
	if (family.len + given.len == 0)
		family = vcomp_value(card, "TEL");
	vfix_insert_prop(
		arena, card,
		arena_printf(arena, "FN:%.*s%s%.*s", SLICE_FMT(given),
			     given.len > 0 && family.len > 0 ? " " : "",
			     SLICE_FMT(family)));
}

void vfix_complete_card(struct arena *arena, struct vcomp *card)
{
	struct slice version = vcomp_value(card, "VERSION");

	if (version.len == 0 || VNAME_IS(version, "2.1")) {
		vfix_remove_props(card, "VERSION");
		vfix_insert_prop(arena, card, "VERSION:3.0");
		if (vcomp_prop(card, "N") == NULL)
			vfix_insert_prop(arena, card, "N:;;;;");
	}
	if (vcomp_prop(card, "FN") == NULL)
		add_formatted_name(arena, card);
}

static void add_as_text(const struct vcomp *comp, struct buf *out)
{
	buf_add_str(out, "BEGIN:");
	vtext_escape(comp->name, out);
	for (const struct vprop *p = comp->props; p != NULL; p = p->next) {
		buf_add_str(out, "\\n");
		vtext_escape(p->text, out);
	}
	buf_add_str(out, "\\n");
	for (const struct vcomp *c = comp->comps; c != NULL; c = c->next)
		add_as_text(c, out);
	buf_add_str(out, "END:");
	vtext_escape(comp->name, out);
	buf_add_str(out, "\\n");
}

/* Only a card that follows an empty AGENT is the person's agent. */
void vfix_flatten_card(struct arena *arena, struct vcomp *card)
{
	struct vprop **at = &card->props, *last = NULL;
	struct buf text = { 0 };

	for (struct vcomp *c = card->comps; c != NULL; c = c->next) {
		for (; *at != NULL && (*at)->line <= c->line; at = &last->next)
			last = *at;
		if (last == NULL || !VNAME_IS(last->name, "AGENT") ||
		    slice_trim(last->value).len > 0) {
			last = ARENA_NEW(arena, struct vprop);
			*last = (struct vprop){ .next = *at,
						.name = SLICE_LIT(
							"X-MURDER-NESTED"),
						.params = SLICE_LIT(""),
						.line = c->line };
			*at = last;
			at = &last->next;
		}
		if (VNAME_IS(vcomp_value(c, "VERSION"), "2.1"))
			vfix_complete_card(arena, c);
		buf_clear(&text);
		add_as_text(c, &text);
		vfix_set_prop(arena, last, last->name, last->params,
			      buf_slice(&text));
	}
	card->comps = NULL;
	buf_fini(&text);
}

struct sha256 vfix_fingerprint(const struct vcomp *comp)
{
	struct sha256_state *state = sha256_new();
	struct sha256 hash;

	sha256_add(state, comp->name);
	for (const struct vprop *p = comp->props; p != NULL; p = p->next) {
		if (VNAME_IS(p->name, "DTSTAMP") || VNAME_IS(p->name, "REV") ||
		    VNAME_IS(p->name, "PRODID") ||
		    VNAME_IS(p->name, "CREATED") ||
		    VNAME_IS(p->name, "LAST-MODIFIED"))
			continue;
		sha256_add(state, slice_trim(p->text));
		sha256_add(state, SLICE_LIT("\n"));
	}
	sha256_finish(&state, &hash);
	return hash;
}

static const struct vcomp *skip_zones(const struct vcomp *comp)
{
	while (comp != NULL && VNAME_IS(comp->name, "VTIMEZONE"))
		comp = comp->next;
	return comp;
}

bool vfix_same(const struct vcomp *a, const struct vcomp *b)
{
	struct sha256 left = vfix_fingerprint(a), right = vfix_fingerprint(b);

	if (VNAME_IS(a->name, "VCALENDAR")
		    ? vobject_is_private(a) != vobject_is_private(b)
		    : !sha256_eq(&left, &right))
		return false;
	for (a = skip_zones(a->comps), b = skip_zones(b->comps);
	     a != NULL && b != NULL;
	     a = skip_zones(a->next), b = skip_zones(b->next)) {
		if (!vfix_same(a, b))
			return false;
	}
	return a == NULL && b == NULL;
}
