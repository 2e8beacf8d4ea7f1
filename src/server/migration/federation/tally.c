/*
 * Counts, and lines of names.
 */
#include "server/migration/federation/tally.h"

#include "node/core/admin_string.h"

void tally_fini(struct tally *tally)
{
	buf_fini(&tally->refused_names);
}

void tally_refuse(struct tally *tally, struct slice name)
{
	if (tally->refused++ >= TALLY_LIST_MAX)
		return;
	buf_add_slice(&tally->refused_names, name);
	buf_add_octet(&tally->refused_names, '\n');
}

void tally_differ(const struct mupdate_record *is,
		  const struct mupdate_record *would_be, struct buf *out)
{
	buf_printf(out, "%.*s: ", SLICE_FMT(would_be->name));
	if (is->state == MUPDATE_GONE)
		buf_printf(out, "is new, at %.*s",
			   SLICE_FMT(would_be->location));
	else if (would_be->state == MUPDATE_GONE)
		buf_printf(out, "is removed from %.*s",
			   SLICE_FMT(is->location));
	else if (!slice_eq(is->location, would_be->location))
		buf_printf(out, "moves from %.*s to %.*s",
			   SLICE_FMT(is->location),
			   SLICE_FMT(would_be->location));
	else if (is->state != would_be->state)
		buf_add_str(out, would_be->state == MUPDATE_ACTIVE
					 ? "becomes active"
					 : "becomes reserved");
	else
		buf_printf(out, "gets the ACL %.*s instead of %.*s",
			   SLICE_FMT(would_be->acl), SLICE_FMT(is->acl));
}

json_t *tally_json(const struct tally *tally, bool dry)
{
	json_t *result = json_pack(
		"{s:I, s:I, s:I, s:o, s:I}", "names", (json_int_t)tally->names,
		"changed", (json_int_t)tally->changed, "refused",
		(json_int_t)tally->refused, "refused_names",
		admin_strings(buf_slice(&tally->refused_names), '\n'), "others",
		(json_int_t)tally->others);

	if (dry)
		json_object_set_new(result, "dry", json_true());
	return result;
}
