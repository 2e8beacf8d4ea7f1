/*
 * What murderctl's commands for calendars and address books share.
 */
#ifndef CMD_DAV_CTL_DAV_H
#define CMD_DAV_CTL_DAV_H

#include "cmd/ctl_command.h"
#include "dav/port.h"

#define CTL_DAV_KINDS 2
#define CTL_DAV_FILE_MAX (1u << 30) /* bytes; a file is held in memory */

/* Indexed by enum dav_kind. */
extern const struct ctl_dav_kind {
	const char *word;   /* in commands and in JSON */
	const char *noun;   /* for people */
	const char *list;   /* the request */
	const char *folder; /* of a complete export */
	const char *format; /* also the extension of files */
	enum ctl_option_id option;
} ctl_dav_kinds[CTL_DAV_KINDS];

/*
 * Whether --calendar, --addressbook or --format ask for this kind of data.
 * Without any of them, no kind is asked for.
 */
bool ctl_dav_asks_for(const struct ctl_invocation *line, enum dav_kind kind);

/* --user is given, and no option for mail. False: the reason was printed. */
bool ctl_dav_check_options(const struct ctl_invocation *line);

bool ctl_dav_has_extension(struct slice name, enum dav_kind kind);

/* The arguments that name a collection, or with NULL the home set. */
json_t *ctl_dav_args(const struct ctl_invocation *line, enum dav_kind kind,
		     const char *name);

/*
 * Like ctl_call, but `data` follows the request, and the result's strings are
 * not escaped for printing.
 */
enum ctl_status ctl_dav_call(struct ctl *ctl, const char *command, json_t *args,
			     struct slice data, json_t **result_r);

/* The same without output. Returns the answer; NULL: the connection is lost. */
json_t *ctl_dav_exchange(struct admin_client *client, const char *command,
			 json_t *args, struct slice data);

/* Appends the name of a calendar's time zone, if it has one. Takes `args`. */
enum ctl_status ctl_dav_zone(struct ctl *ctl, json_t *args, struct buf *out);

/* An element of an array in a result, or NULL. */
json_t *ctl_dav_item(const json_t *result, const char *key, size_t index);

/* The bytes of a JSON string; empty for anything else. */
struct slice ctl_dav_slice(const json_t *string);

/* A name for a resource that depends only on `key`. */
json_t *ctl_dav_resource_name(enum dav_kind kind, struct slice key);

#endif
