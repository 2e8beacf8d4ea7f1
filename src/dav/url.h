/*
 * The URLs of the service:
 *
 *   /dav/principals/user/NAME/          /dav/principals/group/NAME/
 *   /dav/calendars/user/NAME/COLLECTION/RESOURCE
 *   /dav/addressbooks/user/NAME/COLLECTION/RESOURCE
 *
 * A user's principal contains calendar-proxy-read/ and calendar-proxy-write/.
 * In a home set, OWNER~COLLECTION is another name for a shared collection.
 * ~inbox and ~outbox are the scheduling collections.
 */
#ifndef DAV_URL_H
#define DAV_URL_H

#include "base/buf.h"
#include "dav/port.h"

#define DAV_ROOT "/dav/"
#define DAV_PRINCIPALS DAV_ROOT "principals/"

/* Bits, so that tables can name several. */
enum dav_type {
	DAV_NOWHERE = 0,
	DAV_FOLDER = 1 << 0, /* a level above principals and home sets */
	DAV_USER = 1 << 1,
	DAV_GROUP = 1 << 2,
	DAV_HOME = 1 << 3,
	DAV_COLLECTION = 1 << 4,
	DAV_RESOURCE = 1 << 5,
	DAV_PROXY = 1 << 8, /* the group of a user's delegates */
};

#define DAV_PRINCIPAL (DAV_USER | DAV_GROUP)
#define DAV_ANYWHERE 0x1ff

struct dav_url {
	enum dav_type type;
	const char *folder; /* the folder's path, or that of the one above */
	struct slice user;  /* the principal, or whose home set it is in */
	struct dav_place place; /* from DAV_HOME on */
	bool is_alias;          /* OWNER~COLLECTION */
	struct slice name;      /* of the resource */
	bool proxy_writes;      /* which DAV_PROXY it is */
	/* DAV_NOWHERE: why no such URL can exist, or NULL if it is unknown. */
	const char *fault;
};

/* Parses a path, or the path of a whole URL. Names are put into `arena`. */
struct dav_url dav_url_parse(struct slice text, struct arena *arena);

/* The URL of a principal, and of a user's home set. */
struct dav_url dav_url_principal(struct slice name, bool is_group);
struct dav_url dav_url_home(enum dav_kind kind, struct slice user);

/* The URL of a group of delegates, and its last segment. */
struct dav_url dav_url_proxy(struct slice user, bool writes);
const char *dav_url_proxy_name(bool writes);

/* The URL of one of the user's own calendars, or of a box. */
struct dav_url dav_url_calendar(struct slice user, struct slice name);

/* Whether it is DAV_INBOX or DAV_OUTBOX, or a resource there; or either. */
bool dav_url_is(const struct dav_url *url, const char *box);
bool dav_url_is_box(const struct dav_url *url);

/* The path of the `index`-th folder directly in `folder`, or NULL. */
const char *dav_url_subfolder(const char *folder, size_t index);

/* Appends the path. It has no character that XML would have to escape. */
void dav_url_add(const struct dav_url *url, struct buf *out);

/* Whether the two are the same place, as far as their spelling shows. */
bool dav_place_eq(const struct dav_place *a, const struct dav_place *b);

#endif
