/*
 * The file <data>/welcome (roster.h).
 */
#include "node/core/roster.h"

#include <string.h>

#include "base/arena.h"
#include "base/mem.h"
#include "cluster/directory/directory.h"
#include "cluster/plan/welcome.h"
#include "io/disk.h"
#include "node/core/id_set.h"
#include "node/core/node.h"
#include "node/core/node_peers.h"
#include "node/core/small_file.h"

#define ROSTER_FILE_MAX 65536 /* octets: no welcome is longer */

struct refusal {
	uint32_t peer;
	uint64_t until_ms;
};

struct roster {
	struct node *node;

	/* a new key of this node, and the others whose files have it */
	struct sha256 key;
	struct id_set knowers;

	struct refusal refusals[PEERS_MAX];
};

/* ---- the file ---- */

enum err roster_read_from(const char *data, struct buf *out)
{
	return small_file_read(io_disk(), data, ROSTER_FILE, ROSTER_FILE_MAX,
			       out);
}

enum err roster_read(const struct node *node, struct buf *out)
{
	return roster_read_from(node->settings->data, out);
}

enum err roster_write(const struct node *node, struct slice octets)
{
	return small_file_replace(io_disk(), node->settings->data, ROSTER_FILE,
				  octets);
}

/* ---- what it says ---- */

bool roster_has_others(const struct node *node)
{
	struct arena arena = { 0 };
	struct buf file = { 0 };
	struct welcome welcome;
	bool found = false;

	if (roster_read(node, &file) == ERR_NONE &&
	    welcome_decode(buf_slice(&file), &arena, &welcome) == ERR_NONE)
		for (size_t i = 0; i < welcome.member_count; i++)
			found |= welcome.members[i].node != node->identity.node;
	arena_fini(&arena);
	buf_fini(&file);
	return found;
}

static void copy_row(struct welcome_member *to,
		     const struct directory_member *row)
{
	to->node = row->node;
	to->address_count = row->address_count;
	for (unsigned i = 0; i < row->address_count; i++)
		to->addresses[i] = row->addresses[i];
	memcpy(to->keys[0].octets, row->key_hash.data, SHA256_SIZE);
	to->key_count = 1;
	if (row->next_key_hash.len == SHA256_SIZE) {
		memcpy(to->keys[1].octets, row->next_key_hash.data,
		       SHA256_SIZE);
		to->key_count = 2;
	}
}

static void copy_rows(struct welcome *welcome, struct store_txn *txn)
{
	struct directory_walk walk;
	struct directory_member row;

	directory_member_walk(&walk, txn);
	while (welcome->member_count < WELCOME_MEMBERS_MAX &&
	       directory_member_next(&walk, &row))
		if (row.state != DIRECTORY_MEMBER_REMOVED && row.address_count)
			copy_row(&welcome->members[welcome->member_count++],
				 &row);
	directory_walk_end(&walk);
}

enum err roster_encode(const struct node *node, struct store_txn *txn,
		       uint32_t to, uint64_t raft_id, struct buf *out)
{
	struct welcome welcome = {
		.cluster = slice_str(node->identity.cluster),
		.node = to,
		.raft_id = raft_id,
		.members = mem_zalloc(WELCOME_MEMBERS_MAX,
				      sizeof(*welcome.members)),
	};
	enum err err;

	copy_rows(&welcome, txn);
	err = store_txn_error(txn);
	if (!err)
		err = welcome_encode(&welcome, out);
	mem_free(welcome.members);
	return err;
}

/* ---- new keys ---- */

bool roster_poll_key(struct roster *roster, uint32_t peer,
		     const struct sha256 *key)
{
	if (!sha256_eq(key, &roster->key)) {
		roster->key = *key;
		id_set_fini(&roster->knowers);
	}
	if (id_set_has(&roster->knowers, peer))
		return true;
	node_peers_tell(roster->node, peer, TOLD_KEY_ASKED, sha256_slice(key));
	return false;
}

void roster_key_known(struct roster *roster, uint32_t from, struct slice key)
{
	if (slice_eq(key, sha256_slice(&roster->key)))
		id_set_add(&roster->knowers, from);
}

/* ---- members that have missed this node's join ---- */

static uint64_t now_ms(const struct roster *roster)
{
	return clock_mono_ms(io_loop_clock(roster->node->main));
}

/* Reuses the peer's entry, or else the oldest. */
void roster_note_refusal(struct roster *roster, uint32_t peer)
{
	struct refusal *entry = roster->refusals;

	for (unsigned i = 1; i < PEERS_MAX && entry->peer != peer; i++)
		if (roster->refusals[i].peer == peer ||
		    roster->refusals[i].until_ms < entry->until_ms)
			entry = &roster->refusals[i];
	*entry = (struct refusal){ peer, now_ms(roster) + PEERS_REFUSAL_MS };
}

bool roster_is_unknown_to(const struct roster *roster, uint32_t peer)
{
	for (unsigned i = 0; i < PEERS_MAX; i++)
		if (roster->refusals[i].peer == peer)
			return now_ms(roster) < roster->refusals[i].until_ms;
	return false;
}

void roster_describe_refusal(const struct roster *roster, struct slice name,
			     struct buf *out)
{
	buf_printf(out,
		   "%.*s is running, but has missed the join of %s and refuses "
		   "it: stop %.*s, copy %s/" ROSTER_FILE " from %s to its data "
		   "directory, and start it",
		   SLICE_FMT(name), roster->node->identity.name,
		   SLICE_FMT(name), roster->node->settings->data,
		   roster->node->identity.name);
}

/* ---- life ---- */

struct roster *roster_new(struct node *node)
{
	struct roster *roster = mem_zalloc(1, sizeof(*roster));

	roster->node = node;
	return roster;
}

void roster_free(struct roster **rosterp)
{
	id_set_fini(&(*rosterp)->knowers);
	mem_free(*rosterp);
	*rosterp = NULL;
}
