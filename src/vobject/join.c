/*
 * Joins calendar objects into one file.
 *
 * A file has one VTIMEZONE for each TZID, but objects may disagree about it:
 * clients cut a zone down to the years that an event needs, and Outlook gives
 * one name to different zones. The system's complete zone settles the first
 * case. In the second, each further definition gets a name of its own.
 * A streamed file cannot wait for a disagreement, so it always has the system's
 * zone if there is one.
 */
#include "vobject/file.h"

#include "base/digest.h"
#include "base/mem.h"
#include "base/pack.h"
#include "vobject/calendar.h"
#include "vobject/fix.h"
#include "vobject/personal.h"

struct joined_zone {
	struct joined_zone *next;
	struct slice tzid;  /* in the objects */
	struct slice name;  /* in the file */
	struct sha256 hash; /* of its observances */
	struct slice text;
	const struct vcomp *system; /* replaces `text` */
};

struct vobject_join {
	struct arena arena;
	struct slice zone_line; /* X-WR-TIMEZONE, or empty */
	struct joined_zone *zones;
	struct buf items, scratch;

	/* The object that is being added. */
	struct buf *stream; /* takes new zones at once; may be NULL */
	struct arena *object_arena;
	const struct vcomp *root;
	struct slice last_tzid, last_name;
};

struct vobject_join *vobject_join_new(void)
{
	return mem_zalloc(1, sizeof(struct vobject_join));
}

void vobject_join_set_zone(struct vobject_join *join, struct slice tzid)
{
	if (tzid.len == 0)
		return;
	buf_clear(&join->scratch);
	buf_add_str(&join->scratch, "X-WR-TIMEZONE:");
	vtext_escape(tzid, &join->scratch);
	join->zone_line = arena_slice(&join->arena, buf_slice(&join->scratch));
}

/* The name that the file has for this definition. */
static struct slice name_zone(struct vobject_join *join,
			      const struct vcomp *definition, struct slice tzid)
{
	struct joined_zone **at, *zone;
	unsigned namesakes = 0;
	struct sha256 hash;

	buf_clear(&join->scratch);
	vzone_write(definition, tzid, &join->scratch);
	sha256(buf_slice(&join->scratch), &hash);
	for (at = &join->zones; (zone = *at) != NULL; at = &zone->next) {
		if (!slice_eq(zone->tzid, tzid))
			continue;
		if (!sha256_eq(&zone->hash, &hash) && zone->system == NULL)
			zone->system = vzone_system(tzid);
		if (sha256_eq(&zone->hash, &hash) || zone->system != NULL)
			return zone->name;
		namesakes++;
	}
	zone = *at = ARENA_NEW(&join->arena, struct joined_zone);
	zone->tzid = zone->name = arena_slice(&join->arena, tzid);
	zone->hash = hash;
	if (namesakes > 0) {
		zone->name =
			slice_str(arena_printf(&join->arena, "%.*s-%u",
					       SLICE_FMT(tzid), namesakes + 1));
		buf_clear(&join->scratch);
		vzone_write(definition, zone->name, &join->scratch);
	}
	if (join->stream == NULL)
		zone->text =
			arena_slice(&join->arena, buf_slice(&join->scratch));
	else if ((zone->system = vzone_system(tzid)) != NULL)
		vzone_write(zone->system, zone->name, join->stream);
	else
		buf_add_slice(join->stream, buf_slice(&join->scratch));
	return zone->name;
}

static void use_zone(void *arg, struct vprop *prop, struct slice tzid)
{
	struct vobject_join *join = arg;
	size_t before = (size_t)(tzid.data - prop->text.data);

	if (!slice_eq(tzid, join->last_tzid)) {
		const struct vcomp *c = join->root->comps;

		while (c != NULL &&
		       (!VNAME_IS(c->name, "VTIMEZONE") || c->comps == NULL ||
			!vcal_defines(c, tzid)))
			c = c->next;
		if (c == NULL)
			c = vzone_system(tzid);
		join->last_tzid = tzid;
		join->last_name = c != NULL ? name_zone(join, c, tzid) : tzid;
	}
	if (!slice_eq(join->last_name, tzid))
		prop->text = slice_str(arena_printf(
			join->object_arena, "%.*s%.*s%.*s",
			SLICE_FMT(slice_first(prop->text, before)),
			SLICE_FMT(join->last_name),
			SLICE_FMT(slice_from(prop->text, before + tzid.len))));
}

enum err vobject_join_add(struct vobject_join *join, struct slice text)
{
	struct vobject_problem problem = { 0 };
	struct arena arena = { 0 };
	const struct vcomp *root =
		vcomp_parse(&arena, text, VCAL_INVALID, &problem);
	bool is_private = root != NULL && vobject_is_private(root);

	join->object_arena = &arena;
	join->root = root;
	join->last_tzid = SLICE_NONE;
	for (struct vcomp *c = root != NULL ? root->comps : NULL; c != NULL;
	     c = c->next) {
		if (VNAME_IS(c->name, "VTIMEZONE"))
			continue;
		if (is_private)
			vfix_make_private(&arena, c);
		vcomp_each_tzid(c, use_zone, join);
		vcomp_write(c, &join->items);
	}
	join->object_arena = NULL;
	arena_fini(&arena);
	return root != NULL ? ERR_NONE : ERR_INVALID;
}

enum err vobject_join_stream(struct vobject_join *join, struct slice text,
			     struct buf *out)
{
	enum err err;

	if (arena_used(&join->arena) > VOBJECT_JOIN_ZONES_BYTES)
		return ERR_LIMIT;
	join->stream = out;
	err = vobject_join_add(join, text);
	join->stream = NULL;
	buf_add_slice(out, buf_slice(&join->items));
	buf_fini(&join->items);
	buf_fini(&join->scratch);
	return err;
}

void vobject_join_pack(const struct vobject_join *join, struct buf *out)
{
	for (const struct joined_zone *z = join->zones; z != NULL;
	     z = z->next) {
		pack_bytes(out, z->name);
		pack_var(out, z->tzid.len); /* the name starts with it */
		buf_add_slice(out, sha256_slice(&z->hash));
	}
}

struct vobject_join *vobject_join_unpack(struct slice bytes)
{
	struct vobject_join *join = vobject_join_new();
	struct unpack in = unpack_of(bytes);

	for (struct joined_zone **at = &join->zones;; at = &(*at)->next) {
		struct slice name = unpack_bytes(&in, SIZE_MAX);
		size_t len = (size_t)unpack_var(&in, name.len);
		struct slice hash = unpack_raw(&in, SHA256_SIZE);

		if (!unpack_ok(&in))
			return join;
		*at = ARENA_NEW(&join->arena, struct joined_zone);
		(*at)->name = arena_slice(&join->arena, name);
		(*at)->tzid = slice_first((*at)->name, len);
		memcpy((*at)->hash.octets, hash.data, SHA256_SIZE);
	}
}

void vobject_join_begin(struct vobject_join *join, struct slice title,
			struct buf *out)
{
	buf_add_str(out, "BEGIN:VCALENDAR\r\nVERSION:2.0\r\n"
			 "PRODID:" VOBJECT_PRODID "\r\n");
	if (join->zone_line.len > 0)
		vline_write(join->zone_line, out);
	if (title.len > 0) {
		buf_clear(&join->scratch);
		buf_add_str(&join->scratch, "X-WR-CALNAME:");
		vtext_escape(title, &join->scratch);
		vline_write(buf_slice(&join->scratch), out);
	}
}

void vobject_join_finish(struct vobject_join **joinp, struct slice title,
			 struct buf *out)
{
	struct vobject_join *join = *joinp;

	vobject_join_begin(join, title, out);
	for (const struct joined_zone *z = join->zones; z != NULL;
	     z = z->next) {
		if (z->system != NULL)
			vzone_write(z->system, z->name, out);
		else
			buf_add_slice(out, z->text);
	}
	buf_add_slice(out, buf_slice(&join->items));
	buf_add_str(out, "END:VCALENDAR\r\n");
	vobject_join_free(joinp);
}

void vobject_join_free(struct vobject_join **joinp)
{
	struct vobject_join *join = *joinp;

	if (join == NULL)
		return;
	*joinp = NULL;
	buf_fini(&join->items);
	buf_fini(&join->scratch);
	arena_fini(&join->arena);
	mem_free(join);
}
