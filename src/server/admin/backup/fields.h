/*
 * JSON values as a backup stores them (docs/design/backup.md), for murderd and
 * murderctl. It adds to json_fields.h.
 */
#ifndef SERVER_BACKUP_FIELDS_H
#define SERVER_BACKUP_FIELDS_H

#include "base/arena.h"
#include "base/digest.h"
#include "base/uidset.h"
#include "node/settings/backup_marks.h"
#include "server/core/json/json_fields.h"
#include "upgrade/defaults/created.h"

/* Limits of the requests that read mail. */
#define BACKUP_STATUS_MAX 1000        /* mailboxes of one "status" */
#define BACKUP_CUT_MAILBOXES_MAX 7000 /* of one "cut": fits a query */
#define BACKUP_STATE_MAX 4096         /* messages of one "state" */
#define BACKUP_ROWS_MAX 1024          /* messages of one "rows" */
#define BACKUP_PIECE_DEFERRED 2       /* its first byte: left in the bucket */
#define BACKUP_PIECES_MAX 1024        /* of one "bodies" */
#define BACKUP_BODY_BYTES_MAX (4u << 20) /* likewise */
#define BACKUP_VACATION_MAX 300          /* records of one restore.vacation */
#define BACKUP_DOCUMENT_MAX (256 * 1024 * 1024) /* bytes of any answer */

/* In a request's mailbox id: the expunged mail that is kept of it. */
#define BACKUP_KEPT_BIT (1ull << 62)

/* Cluster settings that backup and restore keep for themselves. */
#define BACKUP_SETTING_CREATED CREATED_LEVEL_SETTING
#define BACKUP_SETTING_RESTORED "backup.restored"   /* when, in Unix ms */
#define BACKUP_SETTING_RESTORING "backup.restoring" /* a snapshot's name */
#define BACKUP_SETTING_SITE "backup.site"           /* see restore_site.c */

/* The message's system flags; bit n of enum mailgroup_flag is name n. */
#define BACKUP_FLAGS 5
extern const char *const backup_flag_names[BACKUP_FLAGS];

/* The n of a name; BACKUP_FLAGS for a keyword. */
unsigned backup_flag_number(struct slice name);

/* Numbers above INT64_MAX are stored in two's complement. */
static inline void field_set_number(json_t *object, const char *key,
				    uint64_t number)
{
	field_set(object, key, number);
}

/* Has the array under `key` this string? */
bool field_lists(const json_t *object, const char *key, const char *text);

/* A number as the key of an object. */
struct id_key {
	char text[24];
};

struct id_key id_key_of(uint64_t id);

/* Any bytes: a string if they are UTF-8, and otherwise {"hex":"..."}. */
json_t *field_of_text(struct slice text);
void field_set_text(json_t *object, const char *key, struct slice text);
struct slice field_to_text(const json_t *value, struct arena *arena);
struct slice field_text(const json_t *object, const char *key,
			struct arena *arena);

/* Any bytes, and a SHA-256, in hexadecimal. */
json_t *field_of_hex(struct slice bytes);
json_t *field_of_hash(const struct sha256 *hash);
bool field_to_hash(const json_t *value, struct sha256 *hash_r);

/* "1:3,7". A missing value or "" is the empty set; false: malformed. */
json_t *field_of_uids(const struct uidset *uids);
bool field_to_uids(const json_t *value, struct uidset *uids_r);

#endif
