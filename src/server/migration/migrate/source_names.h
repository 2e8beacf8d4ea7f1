/*
 * From the folder names of another server to internal names (names.h). Pure.
 */
#ifndef SERVER_MIGRATE_SOURCE_NAMES_H
#define SERVER_MIGRATE_SOURCE_NAMES_H

#include "cluster/directory/mailboxes/namespace.h"
#include "imap/response.h"

/* How one login sees the old server. */
struct source_view {
	struct slice user; /* its domain is also that of the shared folders */
	bool cyrus;
	bool domain_level; /* owners are expected as example.org/jane */
	const struct imap_space *spaces;
	size_t space_count;
};

/* Whether the namespace is the personal one below INBOX, such as "INBOX.". */
bool source_space_is_below_inbox(const struct imap_space *space);

/*
 * Sets `name` to the internal name of a listed folder. A name that cannot be
 * stored as it is gets '_' for the offending characters, or is shortened, and
 * `*altered_r` is set. False: it is no folder, but the prefix of a namespace.
 */
bool source_name_map(const struct source_view *view,
		     const struct imap_listed *listed, struct buf *name,
		     bool *altered_r);

/* Appends a mark made from `raw`, shortening `name` to make room. */
void source_name_make_unique(struct buf *name, struct slice raw);

/* The domain under which the public folders that `user` sees are stored. */
struct slice source_shared_domain(const struct namespace_view *here,
				  struct slice user);

/* One folder's names. */
struct source_folder {
	struct slice raw;   /* as the old server lists it */
	struct slice shown; /* the same in UTF-8 */
	struct slice name;  /* internal */
};

/* Appends the settings with which the folder would keep its name, if any. */
void source_name_cure(const struct source_view *view,
		      struct source_folder folder,
		      const struct namespace_view *here, struct buf *out);

/* Appends a quoted string. A name with a line end will not be found. */
void source_name_quote(struct slice text, struct buf *out);

/* What an internal name is to Cyrus's CalDAV and CardDAV. */
enum source_dav {
	SOURCE_DAV_NONE,
	SOURCE_DAV_HOME, /* `user.jane.#calendars`, which has no data */
	SOURCE_DAV_COLLECTION,
};

enum source_dav source_name_dav(struct slice name);

/* `user.jane.#sieve`, where Cyrus 3.6 stores a user's scripts. */
bool source_name_is_scripts(struct slice name);

/* `DELETED.*`, where Cyrus keeps deleted folders until they expire. */
bool source_name_is_deleted(struct slice name);

#endif
