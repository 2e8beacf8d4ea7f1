/*
 * Personal rows: hidden resources that hold one sharee's alarms for one event
 * (docs/design/dav-personal.md). They are in the event's mailbox.
 */
#ifndef CLUSTER_RESOURCE_PERSONAL_H
#define CLUSTER_RESOURCE_PERSONAL_H

#include "cluster/mailgroup/resource/resource.h"

#define RESOURCE_PERSONAL_KIND 6

/* A row with such a name in a scheduling inbox: a meeting's record. */
#define RESOURCE_MEETING_KIND 7

/* Starts the name. UTF-8 has no such byte, so it follows all other names. */
#define RESOURCE_PERSONAL_MARK 0xff

struct mailgroup_box;

/* The mark, the SHA-256 of the event's UID, and the user's id. */
struct resource_personal_name {
	uint8_t bytes[1 + SHA256_SIZE + sizeof(uint64_t)];
};

struct resource_personal_name resource_personal_name(struct slice uid,
						     uint64_t user);

/* The name of another user's row for the same event. */
struct resource_personal_name resource_personal_rename(struct slice name,
						       uint64_t user);

/* It borrows from `name`. */
struct resource_record
resource_personal_record(const struct resource_personal_name *name);

/* The user in a resource's name; 0 if it is not that of a personal row. */
uint64_t resource_personal_user(struct slice name);

/* The user's row for the event with this UID. */
bool resource_personal_find(struct store_txn *txn, uint64_t mailbox,
			    struct slice uid, uint64_t user,
			    struct resource *row_r);

/* The event that the personal row of this name belongs to. */
bool resource_personal_event(struct store_txn *txn, uint64_t mailbox,
			     struct slice name, struct resource *event_r);

/*
 * What `user` is told of the written resource at `at`: `*resource` becomes the
 * event. An event counts as changed when it or the user's row was, whichever
 * came later. False: nothing is reported here. User 0 has no rows.
 */
bool resource_personal_change(struct store_txn *txn, uint64_t mailbox,
			      uint64_t user, struct resource_position at,
			      struct resource *resource);

/* Adds the IMAP UIDs of all users' rows for the event with this IMAP UID. */
void resource_personal_list(struct store_txn *txn, uint64_t mailbox,
			    uint32_t event, struct uidset *messages);

/* For apply: copies those rows to another mailbox. */
void resource_personal_copy(struct mailgroup_box *target, uint64_t source,
			    uint32_t event);

#endif
