/*
 * Commands whose result has one long array. murderctl prints each item as it
 * arrives, whichever release the daemon runs.
 */
#ifndef CMD_LISTING_CTL_LISTING_H
#define CMD_LISTING_CTL_LISTING_H

#include "cmd/ctl.h"

/* How a listing is printed as text. All but the key may be NULL. */
struct ctl_listing {
	const char *key;                  /* of the array in the result */
	const char *if_empty;             /* a line */
	const struct ctl_column *columns; /* of a table with fixed widths */
	ctl_printer *item;     /* after its row, if there are columns */
	ctl_printer *dry_item; /* in its place with --dry-run */
	/* In place of both, for a printer with a state. */
	void (*take)(void *state, const json_t *item);
	void *state;
	/* After `count` items, which the result need not have any more. */
	void (*end)(const json_t *result, uint64_t count);
};

/* Like ctl_call, but it also prints the result, as text or JSON. */
enum ctl_status ctl_list(struct ctl *ctl, const char *command, json_t *args,
			 const struct ctl_listing *listing, json_t **result_r);

extern const struct ctl_listing ctl_listing_acl_groups;
extern const struct ctl_listing ctl_listing_aliases;
extern const struct ctl_listing ctl_listing_source_users;
extern const struct ctl_listing ctl_listing_api_tokens;
extern const struct ctl_listing ctl_listing_app_passwords;
extern const struct ctl_listing ctl_listing_backends;
extern const struct ctl_listing ctl_listing_deleted;
extern const struct ctl_listing ctl_listing_domains;
extern const struct ctl_listing ctl_listing_grants;
extern const struct ctl_listing ctl_listing_kicked;
extern const struct ctl_listing ctl_listing_mailboxes;
extern const struct ctl_listing ctl_listing_metadata;
extern const struct ctl_listing ctl_listing_migrations;
extern const struct ctl_listing ctl_listing_moves;
extern const struct ctl_listing ctl_listing_queue;
extern const struct ctl_listing ctl_listing_quotas;
extern const struct ctl_listing ctl_listing_sessions;
extern const struct ctl_listing ctl_listing_tokens;
extern const struct ctl_listing ctl_listing_users;

#endif
