/*
 * Gives a personal row to another user id (sharee.h).
 */
#include "server/admin/backup/sharee.h"

#include "base/panic.h"
#include "cluster/directory/mailboxes/names.h"
#include "cluster/mailgroup/resource/resource_personal.h"

uint64_t backup_sharee_of(struct slice name)
{
	return resource_personal_user(name);
}

struct slice backup_sharee_record(struct slice name, struct slice old,
				  uint64_t user, struct buf *record)
{
	struct resource_personal_name today =
		resource_personal_rename(name, user);
	struct resource_record fields = resource_personal_record(&today);
	struct resource_record was;

	if (resource_record_decode(old, &was))
		fields.kind = was.kind;
	buf_clear(record);
	MUST(!resource_record_encode(&fields, record));
	MUST(resource_record_decode(buf_slice(record), &fields));
	return fields.name;
}

bool backup_is_meeting(struct slice record)
{
	struct resource_record fields;

	return resource_record_decode(record, &fields) &&
	       fields.schedule_tag != 0;
}

struct sha256 backup_uid_hash(struct slice record)
{
	struct resource_record fields;
	struct sha256 hash = { 0 };

	if (!resource_record_decode(record, &fields))
		return hash;
	if (resource_personal_user(fields.name) != 0)
		memcpy(hash.octets, fields.name.data + 1, SHA256_SIZE);
	else
		sha256(fields.uid, &hash);
	return hash;
}

/* The name of a home set ends with the slash. */
bool backup_has_objects(const char *mailbox)
{
	return names_is_collection(slice_str(mailbox)) &&
	       !slice_has_suffix(slice_str(mailbox), SLICE_LIT("/"));
}

bool backup_is_calendar(const char *mailbox)
{
	return backup_has_objects(mailbox) &&
	       names_collection_of(slice_str(mailbox)) == NAMES_CALENDAR;
}
