/*
 * Gives a personal row to another user id (sharee.h).
 */
#include "server/backup/sharee.h"

#include "base/panic.h"
#include "cluster/mailgroup/resource/resource_personal.h"

uint64_t backup_sharee_of(struct slice name)
{
	return resource_personal_user(name);
}

struct slice backup_sharee_record(struct slice name, uint64_t user,
				  struct buf *record)
{
	struct resource_personal_name today =
		resource_personal_rename(name, user);
	struct resource_record fields = resource_personal_record(&today);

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
