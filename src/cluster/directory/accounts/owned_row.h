/*
 * What the tables of Sieve scripts, POP3 UIDLs and profiles have in common:
 * their keys begin with a user id. For the directory's own files.
 */
#ifndef CLUSTER_DIRECTORY_OWNED_ROW_H
#define CLUSTER_DIRECTORY_OWNED_ROW_H

#include "cluster/directory/directory_apply.h"
#include "cluster/directory/accounts/scripts.h"
#include "raft/apply/findings.h"

/* The layout of an owner in a command. */
void owner_fields(struct codec *codec, struct script_owner *owner);

/* NONEXISTENT_PARENT if there is no such owner. */
must_use enum err owner_check(struct directory_apply *a,
			      const struct script_owner *owner);

/* Deletes a user's rows of a table from the key `from` on. */
void owned_rows_drop(struct store_txn *txn, unsigned table, uint64_t user_id,
		     struct slice from);

/* Deletes the rows of a user who is being removed. */
void directory_owned_drop(struct store_txn *txn, uint64_t user_id);

/* Deletes a user's application passwords and sessions. */
void credentials_drop(struct store_txn *txn, uint64_t user_id);

/* Deletes a user's sessions, but for the one with the id `kept`. */
void sessions_drop(struct store_txn *txn, uint64_t user_id, uint64_t kept);

/* As PROFILE_ADD, whatever the user's second factor. */
struct credential;
must_use enum err credential_add(struct directory_apply *a,
				 const struct directory_user *user,
				 const struct credential *added);

/* The UIDVALIDITY that the user's UIDLs are for; 0: there are none. */
uint32_t uidls_uidvalidity(struct store_txn *txn, uint64_t user_id);

/*
 * The mailbox has the messages and UIDs of one with the UIDVALIDITY `former`.
 * If it is an INBOX, UIDLs that were for that one are now for it.
 */
void uidls_follow(struct directory_apply *a,
		  const struct directory_mailbox *mailbox, uint32_t former);

/* Each checks a user's rows and returns their number. */
uint64_t scripts_verify(struct store_txn *txn,
			const struct directory_user *user,
			struct findings *findings);
uint64_t uidls_count(struct store_txn *txn, uint64_t user_id);
uint64_t profile_count(struct store_txn *txn, uint64_t user_id);

/* Checks these tables, as a part of directory_verify. */
void directory_verify_owned(struct store_txn *txn, struct findings *findings);

#endif
