/*
 * Commands whose result has one long array. murderctl prints each item as it
 * arrives, whichever release the daemon runs, unless it has to sort them.
 */
#ifndef CMD_LISTING_CTL_LISTING_H
#define CMD_LISTING_CTL_LISTING_H

#include "cmd/ctl.h"

/* How a listing is printed as text. All but the key may be NULL. */
struct ctl_listing {
	const char *key;                  /* of the array in the result */
	const char *if_empty;             /* a line */
	const struct ctl_column *columns; /* of a table with fixed widths */
	/* In their place, if the first item has this key. */
	const char *wide_key;
	const struct ctl_column *wide_columns;
	/* Templates (ctl_show.h). */
	const char *item;     /* after its row, if there are columns */
	const char *dry_item; /* in its place with --dry-run */
	const char *after;    /* of the result, after the items */
	/* The keys by which it is sorted without --sort (admin_order.h). */
	const char *order;
	const char *tie;
	/* In place of `item`, for a printer with a state. */
	void (*take)(void *state, const json_t *item);
	void *state;
	/* After `count` items, which the result need not have any more. */
	void (*end)(const json_t *result, uint64_t count);
};

/* For rows: LISTING(key, fields...), or TABLE(key, if_empty, columns...). */
#define TABLE(name, none, ...) \
	LISTING(name, .if_empty = (none), .columns = COLUMNS(__VA_ARGS__))
#define LISTING(...) (&(const struct ctl_listing){ .key = __VA_ARGS__ })

/* Like ctl_call, but it also prints the result, as text or JSON. */
enum ctl_status ctl_list(struct ctl *ctl, const char *command, json_t *args,
			 const struct ctl_listing *listing, json_t **result_r);

/* Those that need a function. The others stand in their command's row. */
extern const struct ctl_listing ctl_listing_deleted;
extern const struct ctl_listing ctl_listing_events;
extern const struct ctl_listing ctl_listing_kicked;
extern const struct ctl_listing ctl_listing_moves;
extern const struct ctl_listing ctl_listing_sessions;

#endif
