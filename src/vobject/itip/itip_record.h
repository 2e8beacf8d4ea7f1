/*
 * The record of a meeting: what has been received and sent by mail, which may
 * arrive late or twice. Private to itip*.c.
 *
 * It is stored as properties of the VCALENDAR, and as the same lines alone
 * while the user has no such object.
 */
#ifndef VOBJECT_ITIP_RECORD_H
#define VOBJECT_ITIP_RECORD_H

#include "vobject/content.h"

/* RFC 5546 2.1.5: SEQUENCE orders two messages, and then DTSTAMP. */
struct itip_version {
	uint64_t sequence;
	int64_t stamp_s;
};

static inline bool itip_is_older(struct itip_version a, struct itip_version b)
{
	return a.sequence != b.sequence ? a.sequence < b.sequence
					: a.stamp_s < b.stamp_s;
}

/* The letters are stored. */
enum itip_fact {
	ITIP_REQUESTED = 'R', /* the part's content has this version */
	ITIP_CANCELLED = 'C', /* the instance, or with ITIP_MASTER all parts */
	ITIP_CUT_OFF = 'F',   /* the instance and all later ones */
	ITIP_SKIPPED = 'D',   /* the owner deleted it; it began at `stamp_s` */
	/* The last DTSTAMP mailed, and a SEQUENCE above all CANCELs. */
	ITIP_MAILED = 'S',
};

struct itip_entry {
	struct itip_entry *next;
	enum itip_fact fact;
	int64_t key; /* of a part */
	struct itip_version version;
	struct slice sender; /* an address; empty for the owner's own facts */
	/*
	 * The digest of a group's address, or 0. An invitation has reached the
	 * owner through that group; a cancellation is only for its members.
	 */
	uint64_t group;
};

/* Zeroed but for `arena`, it is empty. */
struct itip_record {
	struct arena *arena;
	struct itip_entry *entries;
	unsigned count;
	bool has_forgotten; /* an entry, because it was full */
};

#define ITIP_EACH_ENTRY(record, it)                                   \
	for (struct itip_entry *it = (record)->entries; (it) != NULL; \
	     (it) = (it)->next)

/* These add entries, and skip malformed ones. `root` may be NULL. */
void itip_record_read(struct itip_record *record, const struct vcomp *root);
void itip_record_read_held(struct itip_record *record, struct slice text);

/* From any sender; NULL if there is none. */
struct itip_entry *itip_record_find(const struct itip_record *record,
				    enum itip_fact fact, int64_t key);

/*
 * Adds the entry, unless its sender has a newer or equal one of this fact and
 * key; cancellations for different groups count apart. A full record drops one
 * of those, or else that of its earliest instance. False: no change.
 */
bool itip_record_note(struct itip_record *record, struct itip_entry entry);

/* Allowed for the current entry of a loop. `entry` may be NULL. */
void itip_record_forget(struct itip_record *record, struct itip_entry *entry);

/* Replaces the record in a VCALENDAR. False: it had the same one. */
bool itip_record_write(const struct itip_record *record, struct vcomp *root);

/* The text for itip_record_read_held. */
struct slice itip_record_held(const struct itip_record *record,
			      struct arena *arena);

#endif
