/*
 * Rows of the tables of backends and accounts. For the directory's own files.
 */
#ifndef CLUSTER_DIRECTORY_BACKEND_ROW_H
#define CLUSTER_DIRECTORY_BACKEND_ROW_H

#include "cluster/directory/migration/backends.h"
#include "raft/apply/codec.h"
#include "raft/apply/findings.h"

/* The layout that the row and BACKEND_PUT share. */
void directory_backend_fields(struct codec *codec,
			      struct directory_backend *backend);

/* A backend's name; it may be empty. */
void directory_old_login_fields(struct codec *codec,
				struct directory_old_login *login);
void directory_backend_name_field(struct codec *codec, struct slice *name);

/* `scratch` is overwritten. */
void directory_backend_row_put(struct store_txn *txn, struct buf *scratch,
			       const struct directory_backend *backend);
void directory_backend_row_del(struct store_txn *txn, struct slice name);

/* Deletes the row if no field is set. */
void directory_account_row_put(struct store_txn *txn, struct buf *scratch,
			       const struct directory_account *account);

/* Checks both tables, as a part of directory_verify. */
void directory_verify_backends(struct store_txn *txn,
			       struct findings *findings);

/* The value of an account's row. */
void directory_account_fields(struct codec *codec,
			      struct directory_account *account);

#endif
