/*
 * Views and edits of shared objects (personal.h).
 *
 * A sharee's text is an X-PERSONAL component. It has an X-ITEM with the alarms
 * and personal properties of the master, and one for each override where they
 * differ from those. X-KEY names the override by the time that it replaces.
 */
#include "vobject/personal.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/digest.h"
#include "vobject/calendar.h"

#define MASTER_KEY 0 /* other keys are Unix times plus KEY_OFFSET */
#define KEY_OFFSET ((uint64_t)1 << 40)
#define REDACTED_MARK "X-MURDER-REDACTED:"
#define PERSONAL_BEGIN "BEGIN:X-PERSONAL\r\n"
#define PERSONAL_END "END:X-PERSONAL\r\n"

static bool is_item(const struct vcomp *comp)
{
	enum vobject_kind kind = vobject_kind_of(comp->name);

	return kind != VOBJECT_NONE && kind != VOBJECT_CARD;
}

static bool is_alarm_state(const struct vprop *prop)
{
	return vname_in(prop->name, "ACKNOWLEDGED X-MOZ-LASTACK X-MOZ-SNOOZE-* "
				    "X-APPLE-DEFAULT-ALARM");
}

static bool is_transparent(const struct vcomp *comp)
{
	return VNAME_IS(vcomp_value(comp, "TRANSP"), "TRANSPARENT");
}

/* ---- personal data ---- */

/* That of one item, as lines of text. */
struct personal {
	struct slice props;
	struct slice alarms;
	bool has_transparency;
	bool transparent;
};

static struct personal personal_of(struct arena *arena,
				   const struct vcomp *comp)
{
	struct personal personal = { 0 };
	struct buf text = { 0 };

	personal.has_transparency = is_item(comp) || vcomp_prop(comp, "TRANSP");
	personal.transparent = is_transparent(comp);
	for (const struct vprop *p = comp->props; p; p = p->next)
		if (is_alarm_state(p))
			vline_write(p->text, &text);
	personal.props = arena_slice(arena, buf_slice(&text));
	buf_clear(&text);
	for (const struct vcomp *c = comp->comps; c; c = c->next)
		if (VNAME_IS(c->name, "VALARM"))
			vcomp_write(c, &text);
	personal.alarms = arena_take(arena, &text);
	return personal;
}

/* ---- the items of an object, by their keys ---- */

struct keyed {
	uint64_t key;
	const struct vcomp *comp;
	struct personal personal;
};

struct object {
	struct slice text;
	struct vcal cal;
	const struct vcomp *root; /* NULL: the text was empty */
	struct keyed *items;      /* in the text's order, then a zeroed one */
	struct keyed *sorted;
	size_t count;
};

static int by_key(const void *a, const void *b)
{
	const struct keyed *left = a;
	const struct keyed *right = b;

	return (left->key > right->key) - (left->key < right->key);
}

/* Clients change the zone of a RECURRENCE-ID, so its text is no key. */
static bool set_override_keys(struct object *object)
{
	struct vcal *cal = &object->cal;
	struct keyed *keyed = object->items;

	if (!vcal_load(cal, object->root))
		return false;
	for (const struct vitem *i = cal->items; i; i = i->next, keyed++)
		if (i->id.form != VTIME_NONE)
			keyed->key =
				KEY_OFFSET +
				(uint64_t)(cal->master ? i->key
						       : vcal_utc(cal, i->id));
	return true;
}

/* Of a calendar object or a sharee's text. Call vcal_fini in any case. */
static bool object_open(struct object *object, struct slice text)
{
	struct arena *arena = &object->cal.arena;
	bool has_overrides = false;
	bool is_personal;
	size_t max = 1;

	*object = (struct object){ .text = text };
	vcal_init(&object->cal, NULL);
	if (text.len == 0)
		return true;
	object->root =
		vcomp_parse(arena, text, VCAL_INVALID, &object->cal.problem);
	if (!object->root)
		return false;
	is_personal = VNAME_IS(object->root->name, "X-PERSONAL");
	for (const struct vcomp *c = object->root->comps; c; c = c->next)
		max++;
	object->items = arena_zalloc(arena, 2 * max, sizeof(struct keyed));
	object->sorted = object->items + max;
	for (const struct vcomp *c = object->root->comps; c; c = c->next) {
		struct keyed keyed = { .key = MASTER_KEY, .comp = c };

		if (is_personal && !slice_to_u64(vcomp_value(c, "X-KEY"),
						 UINT64_MAX, &keyed.key))
			return false;
		if (!is_personal && !is_item(c))
			continue;
		has_overrides |= vcomp_prop(c, "RECURRENCE-ID") != NULL;
		keyed.personal = personal_of(arena, c);
		object->items[object->count++] = keyed;
	}
	if (has_overrides && !set_override_keys(object))
		return false;
	memcpy(object->sorted, object->items, max * sizeof(struct keyed));
	qsort(object->sorted, object->count, sizeof(struct keyed), by_key);
	return true;
}

/* That of the override with this key, else the master's, else none. */
static struct personal personal_at(const struct object *object, uint64_t key)
{
	const struct keyed wanted = { .key = key };
	const struct keyed *found;

	if (object->count == 0)
		return (struct personal){ 0 };
	found = bsearch(&wanted, object->sorted, object->count, sizeof(wanted),
			by_key);
	if (!found && object->sorted->key == MASTER_KEY)
		found = object->sorted;
	return found ? found->personal : (struct personal){ 0 };
}

/* ---- private items ---- */

/* RFC 5545 3.8.1.3: an unknown class counts as PRIVATE. */
bool vobject_is_private(const struct vcomp *comp)
{
	for (const struct vprop *p = comp->props; p; p = p->next) {
		struct slice value = slice_trim(p->value);

		if (vname_in(p->name, "CLASS X-CALENDARSERVER-ACCESS") &&
		    value.len > 0 && !VNAME_IS(value, "PUBLIC"))
			return true;
	}
	return false;
}

enum privacy {
	HIDE_NOTHING,
	HIDE_SOME, /* the overrides that are private themselves */
	HIDE_ALL,
};

static enum privacy privacy_of(const struct object *object)
{
	enum privacy privacy = HIDE_NOTHING;

	for (size_t i = 0; i < object->count; i++) {
		if (!vobject_is_private(object->items[i].comp))
			continue;
		if (object->items[i].key == MASTER_KEY)
			return HIDE_ALL;
		privacy = HIDE_SOME;
	}
	return vobject_is_private(object->root) ? HIDE_ALL : privacy;
}

/* Writes the property only if it describes the time. */
static void write_redacted(const struct vprop *prop, struct buf *out)
{
	struct slice params = prop->params;
	struct buf line = { 0 };
	struct slice value;
	struct slice name;

	if (!vname_in(prop->name,
		      "UID DTSTAMP SEQUENCE DTSTART DTEND DUE DURATION RRULE "
		      "RDATE EXRULE EXDATE RECURRENCE-ID STATUS TRANSP CLASS "
		      "CREATED COMPLETED FREEBUSY"))
		return;
	buf_add_slice(&line, prop->name);
	while (vparam_next(&params, &name, &value))
		if (value.len > 0 && vname_in(name, "TZID VALUE RANGE FBTYPE"))
			buf_printf(&line, ";%.*s=%.*s", SLICE_FMT(name),
				   SLICE_FMT(value));
	buf_add_octet(&line, ':');
	buf_add_slice(&line, prop->value);
	vline_write(buf_slice(&line), out);
	buf_fini(&line);
}

bool vobject_is_redacted(struct slice text)
{
	return slice_contains(text, SLICE_LIT("\n" REDACTED_MARK));
}

/* ---- an object with another user's personal data ---- */

static void write_transparency(bool transparent, struct buf *out)
{
	buf_printf(out, "TRANSP:%s\r\n",
		   transparent ? "TRANSPARENT" : "OPAQUE");
}

static bool flips(const struct keyed *item, const struct personal *personal)
{
	return personal->has_transparency &&
	       personal->transparent != item->personal.transparent;
}

static void write_item(const struct keyed *item,
		       const struct personal *personal, bool hidden,
		       struct buf *out)
{
	const struct vcomp *comp = item->comp;

	vcomp_write_begin(comp, out);
	for (const struct vprop *p = comp->props; p; p = p->next) {
		if (is_alarm_state(p) ||
		    (flips(item, personal) && VNAME_IS(p->name, "TRANSP")))
			continue;
		if (hidden)
			write_redacted(p, out);
		else
			vline_write(p->text, out);
	}
	if (hidden)
		buf_add_str(out,
			    "SUMMARY:Private\r\n" REDACTED_MARK "TRUE\r\n");
	if (flips(item, personal))
		write_transparency(personal->transparent, out);
	buf_add_slice(out, personal->props);
	for (const struct vcomp *c = comp->comps; c && !hidden; c = c->next)
		if (!VNAME_IS(c->name, "VALARM"))
			vcomp_write(c, out);
	buf_add_slice(out, personal->alarms);
	vcomp_write_end(comp, out);
}

static bool has_same_data(const struct object *object,
			  const struct object *source)
{
	for (size_t i = 0; i < object->count; i++) {
		const struct keyed *item = &object->items[i];
		struct personal other = personal_at(source, item->key);

		if (flips(item, &other) ||
		    !slice_eq(other.props, item->personal.props) ||
		    !slice_eq(other.alarms, item->personal.alarms))
			return false;
	}
	return true;
}

/* Appends `object` with the personal data of `source`, up to the limit. */
static void write_object(const struct object *object,
			 const struct object *source, enum privacy privacy,
			 struct buf *out)
{
	const struct keyed *item = object->items;
	const struct vcomp *root = object->root;
	size_t start = out->len;

	if (privacy == HIDE_NOTHING && has_same_data(object, source)) {
		buf_add_slice(out, object->text);
		return;
	}
	vcomp_write_begin(root, out);
	if (privacy != HIDE_NOTHING)
		buf_add_str(out,
			    "VERSION:2.0\r\nPRODID:" VOBJECT_PRODID "\r\n");
	else
		for (const struct vprop *p = root->props; p; p = p->next)
			vline_write(p->text, out);
	for (const struct vcomp *c = root->comps; c; c = c->next) {
		struct personal personal = { 0 };

		if (c != item->comp) {
			if (privacy == HIDE_NOTHING ||
			    VNAME_IS(c->name, "VTIMEZONE"))
				vcomp_write(c, out);
			continue;
		}
		if (out->len - start <= VOBJECT_VIEW_MAX)
			personal = personal_at(source, item->key);
		write_item(item++, &personal,
			   privacy == HIDE_ALL || (privacy == HIDE_SOME &&
						   vobject_is_private(c)),
			   out);
	}
	vcomp_write_end(root, out);
}

enum err vobject_view(const struct vobject_shared *shared, struct buf *out,
		      bool *redacted_r)
{
	enum privacy privacy = HIDE_NOTHING;
	struct object personal;
	struct object stored;
	bool valid = object_open(&stored, shared->stored) && stored.root;

	valid = object_open(&personal, shared->personal) && valid;
	if (valid) {
		privacy = privacy_of(&stored);
		write_object(&stored, &personal, privacy, out);
	}
	*redacted_r = privacy != HIDE_NOTHING;
	vcal_fini(&stored.cal);
	vcal_fini(&personal.cal);
	return valid ? ERR_NONE : ERR_INVALID;
}

/* ---- what a PUT changes ---- */

static uint64_t digest_of(uint64_t seed, struct slice text)
{
	const struct slice pieces[] = { slice_of(&seed, sizeof(seed)), text };

	return xxh3_pieces(pieces, ARRAY_LEN(pieces));
}

/* Ignores what a client changes when it parses a line and writes it again. */
static uint64_t digest_loosely(const struct vprop *prop)
{
	uint8_t separator = vname_in(prop->name, "RRULE EXRULE") ? ';'
			    : vname_in(prop->name, "CATEGORIES EXDATE RDATE")
				    ? ','
				    : 0;
	struct slice params = prop->params;
	uint64_t seed = xxh3(prop->name);
	struct buf text = { 0 };
	struct slice value;
	struct slice name;
	uint64_t sum = 0;

	if (vname_in(prop->name, "SEQUENCE CREATED X-*") ||
	    vname_in(prop->text, "CLASS:PUBLIC PRIORITY:0"))
		return 0;
	while (vparam_next(&params, &name, &value)) {
		if (slice_cut_end(&value, '"'))
			value = slice_from(value, 1);
		if (!vname_in(name, "VALUE X-*"))
			seed += digest_of(xxh3(name), value);
	}
	vtext_unescape(prop->value, &text);
	for (value = buf_slice(&text); value.len > 0;)
		sum += digest_of(seed, slice_cut(&value, separator));
	buf_fini(&text);
	return sum;
}

/*
 * Of all but personal data and time stamps, in any order. A forged collision
 * gains nothing: an object that seems unchanged is not written.
 */
static uint64_t digest(const struct vcomp *comp, bool loosely)
{
	uint64_t sum = 0;

	for (const struct vprop *p = comp->props; p; p = p->next)
		if (!is_alarm_state(p) &&
		    !vname_in(p->name, "TRANSP DTSTAMP LAST-MODIFIED PRODID "
				       "VERSION CALSCALE X-MOZ-GENERATION"))
			sum += loosely ? digest_loosely(p) : xxh3(p->text);
	for (const struct vcomp *c = comp->comps; c; c = c->next)
		if (!vname_in(c->name, loosely ? "VALARM VTIMEZONE" : "VALARM"))
			sum += digest(c, loosely);
	return digest_of(sum, comp->name);
}

static enum vobject_change change_of(const struct vobject_shared *shared,
				     struct object *sent)
{
	enum vobject_change change = VOBJECT_CHANGED;
	const struct vcomp *seen = NULL;
	struct buf view = { 0 };
	bool redacted;

	if (!vobject_view(shared, &view, &redacted))
		seen = vcomp_parse(&sent->cal.arena, buf_slice(&view),
				   VCAL_INVALID, &sent->cal.problem);
	if (seen && digest(seen, false) == digest(sent->root, false))
		change = VOBJECT_SAME;
	else if (seen && digest(seen, true) == digest(sent->root, true))
		change = VOBJECT_REWRITTEN;
	buf_fini(&view);
	return change;
}

/* A transparency is kept only where it differs from the owner's. */
static void write_personal(const struct object *sent,
			   const struct object *stored, struct buf *out)
{
	struct buf master = { 0 };
	struct buf lines = { 0 };

	buf_add_str(out, PERSONAL_BEGIN);
	for (size_t i = 0; i < sent->count; i++) {
		const struct keyed *item = &sent->sorted[i];
		struct personal owners = personal_at(stored, item->key);

		buf_clear(&lines);
		if (flips(item, &owners))
			write_transparency(item->personal.transparent, &lines);
		buf_add_slice(&lines, item->personal.props);
		buf_add_slice(&lines, item->personal.alarms);
		if (slice_eq(buf_slice(&lines), buf_slice(&master)))
			continue;
		buf_printf(out, "BEGIN:X-ITEM\r\nX-KEY:%" PRIu64 "\r\n",
			   item->key);
		buf_add_slice(out, buf_slice(&lines));
		buf_add_str(out, "END:X-ITEM\r\n");
		if (item->key == MASTER_KEY)
			buf_add_slice(&master, buf_slice(&lines));
	}
	buf_add_str(out, PERSONAL_END);
	buf_fini(&master);
	buf_fini(&lines);
}

static enum err split(const struct vobject_shared *shared,
		      const struct object *stored, struct object *sent,
		      struct vobject_edit *edit)
{
	struct slice before = shared->personal.len > 0
				      ? shared->personal
				      : SLICE_LIT(PERSONAL_BEGIN PERSONAL_END);
	size_t max = VOBJECT_PERSONAL_BYTES +
		     (sent->count - 1) * VOBJECT_PERSONAL_OVERRIDE_BYTES;

	edit->change = change_of(shared, sent);
	write_object(sent, stored, HIDE_NOTHING, &edit->stored);
	write_personal(sent, stored, &edit->personal);
	edit->personal_changed = !slice_eq(buf_slice(&edit->personal), before);
	if (edit->personal.len > max ||
	    edit->personal.len > VOBJECT_PERSONAL_MAX ||
	    edit->stored.len > VOBJECT_VIEW_MAX)
		return ERR_TOO_BIG;
	return ERR_NONE;
}

enum err vobject_edit(const struct vobject_shared *shared, struct slice sent,
		      struct vobject_edit *edit)
{
	enum err err = ERR_INVALID;
	struct object before;
	struct object after;
	bool valid = object_open(&before, shared->stored);

	buf_clear(&edit->stored);
	buf_clear(&edit->personal);
	if (object_open(&after, sent) && after.count > 0 && valid)
		err = split(shared, &before, &after, edit);
	vcal_fini(&before.cal);
	vcal_fini(&after.cal);
	return err;
}

void vobject_edit_fini(struct vobject_edit *edit)
{
	buf_fini(&edit->stored);
	buf_fini(&edit->personal);
}
