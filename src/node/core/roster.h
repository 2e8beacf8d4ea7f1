/*
 * The members as this node knows them without its directory: <data>/welcome.
 *
 * Links are for members only. A node whose copy of the directory cannot be read
 * at its start needs the others for a new one, so it must know who they are
 * from elsewhere. The file is what the node was told when it joined, and then
 * follows the directory: it always says what the node would be told if it
 * joined now (cluster/plan/welcome.h). roster_writer.h sees to that.
 *
 * On the main loop, but for the functions that say that they block.
 */
#ifndef SERVER_ROSTER_H
#define SERVER_ROSTER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/digest.h"
#include "base/err.h"
#include "base/slice.h"
#include "store/tables/env.h"

struct node;
struct roster;

#define ROSTER_FILE "welcome"

struct roster *roster_new(struct node *node);

/*
 * Has `peer` said that its file has `key` as one of this node's? Then it takes
 * links with that key, whatever happens to it. If not, it is asked: look again
 * later. What was said of another key is forgotten.
 */
bool roster_poll_key(struct roster *roster, uint32_t peer,
		     const struct sha256 *key);

/* Its answer has come from node `from`; `key` is borrowed. */
void roster_key_known(struct roster *roster, uint32_t from, struct slice key);

/*
 * `peer` has refused a link because its list lacks this node. That proves that
 * it runs. roster_is_unknown_to is true while such refusals keep arriving.
 */
void roster_note_refusal(struct roster *roster, uint32_t peer);
bool roster_is_unknown_to(const struct roster *roster, uint32_t peer);

/* Appends that problem and its remedy, for the peer with this name. */
void roster_describe_refusal(const struct roster *roster, struct slice name,
			     struct buf *out);

void roster_free(struct roster **rosterp);

/*
 * Appends the welcome of node `to`, whose replica of the directory is `raft_id`
 * and which `txn`, a snapshot of the directory, shows as a member. Any thread.
 * ERR_LIMIT: the members are too many; or the snapshot's error.
 */
must_use enum err roster_encode(const struct node *node, struct store_txn *txn,
				uint32_t to, uint64_t raft_id, struct buf *out);

/* The file lists another member. Blocks. */
bool roster_has_others(const struct node *node);

/* The file's octets, as in small_file.h. They block. */
must_use enum err roster_read(const struct node *node, struct buf *out);
must_use enum err roster_read_from(const char *data, struct buf *out);
must_use enum err roster_write(const struct node *node, struct slice octets);

#endif
