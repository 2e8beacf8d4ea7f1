/*
 * Calendar user addresses: the user that one names, and those that a user has.
 * An alias counts as an address of its user if it reaches no other. Any thread.
 */
#ifndef SERVER_DAV_SCHEDULE_ADDRESS_H
#define SERVER_DAV_SCHEDULE_ADDRESS_H

#include "cluster/directory/directory.h"
#include "vobject/itip.h"

#define SCHEDULE_ADDRESSES_MAX 100 /* listed for one user */

struct address_owners;
struct settings;

/* The directory as one user sees it. Check store_txn_error afterwards. */
struct schedule_scope {
	const struct settings *settings;
	struct store_txn *txn;
	struct slice user; /* the stored spelling */
	/* Of addresses in which a source has a say. NULL: no source is heard.
	 */
	struct address_owners *owners;
};

/* False if a separate domain lies between the user and this user or group. */
bool schedule_sees(const struct schedule_scope *scope, struct slice name);

/* May an account source say otherwise than the directory about an address? */
bool schedule_needs_source(const struct schedule_scope *scope,
			   struct slice address);

/* The visible user of this cluster with this mail address or principal URL. */
bool schedule_find_user(const struct schedule_scope *scope,
			struct slice address, struct directory_user *user_r);

/*
 * The `look_up` of an itip_context; `arg` is a scope. Such a user gets
 * ITIP_PENDING. Other mail addresses, also of lists, foreign backends, separate
 * domains and users who may not use DAV, get ITIP_SENT, or ITIP_NO_ROUTE if
 * mail cannot be sent.
 */
struct itip_party schedule_look_up(void *arg, struct slice address);

/*
 * The same, with the members of a team address, in the arena. If `only` is not
 * 0, it lists no other user than that.
 */
struct itip_party schedule_look_up_team(struct schedule_scope *scope,
					struct slice address, uint64_t only,
					struct arena *arena);

/*
 * Up to `max` mail addresses of `user`, the main one first, in the arena.
 * `claimed` is the list (people.h) of those in the user's LDAP entry.
 */
size_t schedule_addresses(const struct schedule_scope *scope,
			  const struct directory_user *user,
			  struct slice claimed, size_t max, struct arena *arena,
			  const struct slice **addresses_r);

/* The same, followed by team addresses and those the user may send as. */
size_t schedule_senders(const struct schedule_scope *scope,
			const struct directory_user *user, struct slice claimed,
			struct arena *arena, const struct slice **addresses_r);

#endif
