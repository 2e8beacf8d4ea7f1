/*
 * The POP3 UIDLs of an exported INBOX, computed as a POP3 login does it.
 */
#include "cmd/backup/export.h"
#include "backup/tell.h"
#include "pop3/twins.h"

/* A part that is no list of twins has runs. */
static bool read_parts(const struct export_folder *folder,
		       struct pop3_maildrop *maildrop)
{
	struct arena arena = { 0 };
	enum err err = ERR_NONE;
	const json_t *record;

	FIELD_EACH (json_object_get(folder->tree, "records"), record) {
		struct slice part;

		if (err || !field_is(record, "kind", "uidls"))
			continue;
		part = field_text(record, "part", &arena);
		err = pop3_part_is_twins(part)
			      ? pop3_twins_read(maildrop, part)
			      : uidl_map_add(&maildrop->carried, part);
	}
	arena_fini(&arena);
	return !err ||
	       tell("%s: the stored POP3 UIDLs are damaged", folder->label);
}

bool export_uidls_load(const struct export_folder *folder,
		       const struct export_message *messages, size_t count,
		       struct pop3_maildrop *maildrop)
{
	struct uidl_map *carried = &maildrop->carried;

	if (!read_parts(folder, maildrop))
		return false;
	maildrop->uidvalidity = folder->uidvalidity;
	/* As was_renewed in pop3_link.c. */
	carried->renewed = carried->carried_s > 0 &&
			   folder->modseq >= (uint64_t)carried->carried_s &&
			   !field_flag(folder->record, "adopted");
	/* POP3 refuses a larger INBOX, so no client knows its UIDLs. */
	if (pop3_maildrop_reserve(maildrop, count))
		return true;
	for (size_t i = 0; i < count; i++)
		pop3_maildrop_add(maildrop,
				  &(struct pop3_message){
					  .body = messages[i].hash,
					  .date_s = messages[i].date_s,
					  .uid = messages[i].uid,
				  });
	pop3_maildrop_end(maildrop);
	return true;
}
