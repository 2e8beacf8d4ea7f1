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
