/*
 * The ops of MUPDATE clients (mupdate_client.h): one ask each, on its way
 * through log and directory. For their own files.
 */
#ifndef SERVER_MUPDATE_OP_H
#define SERVER_MUPDATE_OP_H

#include "server/protocols/mupdate/mupdate_client.h"

struct store_txn;

typedef void mupdate_op_begin(struct mupdate_client *client,
			      struct mupdate_ask *ask);

mupdate_op_begin op_mupdate_keys_begin;
mupdate_op_begin op_mupdate_login_begin;
mupdate_op_begin op_mupdate_write_begin;
mupdate_op_begin op_mupdate_find_begin;
mupdate_op_begin op_mupdate_list_begin;
mupdate_op_begin op_mupdate_changes_begin;

/*
 * Names on the wire are in modified UTF-7, as Cyrus keeps them; the directory
 * has UTF-8. Either gives the name itself or a copy in the arena. ERR_INVALID:
 * no name that Cyrus makes.
 */
must_use enum err mupdate_name_in(struct slice wire, struct arena *arena,
				  struct slice *name_r);
struct slice mupdate_name_out(struct slice name, struct arena *arena);

struct directory_mailbox;

/*
 * A mailbox as the wire has it, borrowed from its row but for the name, which
 * may live in the arena. One of ours has no location: mupdate_group_location.
 */
struct mupdate_record mupdate_record_of(const struct directory_mailbox *mailbox,
					struct arena *arena);

/*
 * `server!partition` of one of our groups: the same whoever leads it. Lives in
 * the arena.
 */
struct slice mupdate_group_location(struct store_txn *txn, uint32_t number,
				    struct arena *arena);

/* Is this the INBOX of a privileged user, which servers may not take over? */
bool mupdate_guards_inbox(struct store_txn *txn, struct slice name);

#endif
