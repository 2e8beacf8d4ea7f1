/*
 * Rows of the tables of rosters, domains and histories. For the directory's own
 * files. Slices that are written must not be borrowed from the transaction.
 */
#ifndef CLUSTER_DIRECTORY_PEOPLE_ROW_H
#define CLUSTER_DIRECTORY_PEOPLE_ROW_H

#include "cluster/directory/accounts/people.h"
#include "raft/apply/findings.h"

struct codec;
struct directory_apply;

/* The layout of an entry's row. */
void roster_entry_fields(struct codec *codec, struct roster_entry *entry);

/* Do the limits of the roster and the user allow this new entry? */
bool roster_entry_fits(struct store_txn *txn, const struct roster_entry *entry,
		       size_t held);

/* Counts the user's rosters of a kind: the `held` above. */
size_t rosters_of_user(struct store_txn *txn, enum roster_kind kind,
		       struct slice user);

/* What the tables need: not empty, within the limit, no control character. */
bool roster_name_ok(struct slice name);

/* Writes the entry and its index row, or deletes both if it has no source. */
void roster_row_put(struct store_txn *txn, struct buf *scratch,
		    const struct roster_entry *entry);

/* Does the index by user have the entry, with the same sources? */
bool roster_row_is_indexed(struct store_txn *txn,
			   const struct roster_entry *entry);

/* Writes the row of a domain, or deletes it. */
void directory_domain_row_set(struct store_txn *txn, struct slice name,
			      bool added);

void directory_history_fields(struct codec *codec,
			      struct directory_history *history);

/* `scratch` is overwritten. */
void directory_history_put(struct store_txn *txn, struct buf *scratch,
			   uint64_t user_id,
			   const struct directory_history *history);

/*
 * Gives the memberships of `from`, a user or a link, to `to`; if that is empty,
 * ends them. So too the grants to send as `from`. `to` must exist by now.
 */
void directory_rosters_follow(struct directory_apply *a, struct slice from,
			      struct slice to);

/* The same for a shared folder that gets another id, or none with 0. */
void directory_rosters_follow_folder(struct directory_apply *a, uint64_t from,
				     uint64_t to);

/* Would the links to this roster fit, if it were named `to`? */
bool directory_roster_can_move(struct store_txn *txn, enum roster_kind kind,
			       struct slice from, struct slice to);

/*
 * Renames a roster, with its posters and the links to it. Members that `to` has
 * already stay. It raises no event. The names must differ.
 */
void directory_roster_move(struct directory_apply *a, enum roster_kind kind,
			   struct slice from, struct slice to);

/* Checks these tables, as a part of directory_verify. */
void directory_verify_people(struct store_txn *txn, struct findings *findings);

/* Writes the profile that came with a new user. */
void profile_add(struct directory_apply *a, uint64_t user,
		 const struct directory_user_add *add);

#endif
