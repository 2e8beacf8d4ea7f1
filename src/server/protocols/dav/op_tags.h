/*
 * ETags and sync tokens as clients see them. Pure.
 */
#ifndef SERVER_DAV_OP_TAGS_H
#define SERVER_DAV_OP_TAGS_H

#include "cluster/mailgroup/resource/resource.h"
#include "dav/port.h"
#include "vobject/vobject.h"

struct calendar_summary;

struct slice dav_etag_of(struct arena *arena, const struct sha256 *hash);

/* Text that is not one of our ETags matches nothing. */
struct resource_condition dav_condition_of(struct arena *arena,
					   const struct dav_condition *from);

/* If-Match with the ETag of this body. Borrows the hash. */
struct resource_condition dav_condition_same(const struct sha256 *hash);

/* Empty for 0. */
struct slice dav_schedule_tag_of(struct arena *arena, uint64_t tag);

/* If-Schedule-Tag-Match; true if the field is absent. */
bool dav_schedule_tag_holds(struct slice field, uint64_t tag);

/* Sets the record's UID, which it borrows, kind and span. */
void dav_record_summary(const struct calendar_summary *summary,
			struct resource_record *record);

/*
 * The client has all changes up to `at`. A token from the middle of a first
 * sync also has `deleted_after`: the client never saw what was deleted before.
 */
struct sync_token {
	uint64_t incarnation; /* of the collection */
	struct resource_position at;
	uint64_t deleted_after;
};

struct slice sync_token_write(struct arena *arena, struct sync_token token);
must_use bool sync_token_read(struct slice text, struct sync_token *token_r);

#endif
