/*
 * `murderctl key rotate`: this node gets another key for its links, while they
 * go on.
 *
 * MAKE (worker): the next pair of files -> ADD: its hash, beside the old one in
 * the member's row -> WAIT until every member has it on disk (roster.h) -> TAKE
 * (worker): the files are the node's, and links that come later use them ->
 * DROP: the old hash goes, and with it, at the other ends, the links that were
 * made with it
 *
 * Each step looks whether it was done already, so a call that was cut off is
 * made good by the next one. Failures: who is away would not believe the new
 * key, and might have nobody else to tell him of it. So he is waited for, and
 * then the call fails with his name; both keys stay good until it is repeated.
 */
#include "cluster/directory/directory_command.h"
#include "server/admin/admin_call.h"
#include "node/core/node_peers.h"
#include "node/core/roster.h"
#include "server/admin/admin_preview.h"

#define KEY_LOOK_MS 100
#define KEY_WAIT_MS 10000 /* for members that live and are a little behind */

struct key_state {
	struct admin_call *call;
	struct sha256 next;
	enum err err;
	struct buf why;

	/* WAIT */
	uint64_t until_ms;
};

static void state_fini(struct admin_call *call)
{
	struct key_state *state = call->state;

	buf_fini(&state->why);
}

static void fail(struct admin_call *call, enum err err)
{
	struct key_state *state = call->state;

	admin_fail(call, err, "key rotate: %s",
		   state->why.len ? buf_cstr(&state->why) : err_text(err));
}

/* ---- the row ---- */

/* Its two keys become these; `next` may be empty. */
static void set_keys(struct admin_call *call, struct slice key,
		     struct slice next, admin_step *then)
{
	struct directory_member_set command = {
		.fields = DIRECTORY_MEMBER_KEYS,
	};
	enum err err = ERR_NOTFOUND;

	if (directory_member_find(call->txn, call->node->identity.node,
				  &command.member)) {
		command.member.key_hash = key;
		command.member.next_key_hash = next;
		err = directory_member_set_encode(&command, admin_body(call));
	}
	admin_propose(call, 0, DIRECTORY_MEMBER_SET, err, "key rotate", then);
}

/* ---- DROP ---- */

static void drop(struct admin_call *call)
{
	const struct key_state *state = call->state;

	node_peers_await(call->node);
	set_keys(call, sha256_slice(&state->next), SLICE_NONE, admin_done);
}

/* ---- TAKE ---- */

static void taken(struct admin_call *call)
{
	const struct key_state *state = call->state;

	if (state->err) {
		fail(call, state->err);
		return;
	}
	call->node->key_hash = state->next;
	admin_read_directory(call, drop);
}

static void take(struct admin_call *call)
{
	struct key_state *state = call->state;

	state->err = peers_take_next_key(call->node->settings->data);
	if (!state->err)
		state->err = peers_reload_key(call->node->peers, &state->why);
}

/* ---- WAIT ---- */

/*
 * That it has applied the row is not enough: after a loss of power its copy of
 * the directory is an older one, and this node may be the leader that alone can
 * bring it up to date.
 */
static bool needs_key(const struct key_state *state,
		      const struct directory_member *member)
{
	const struct node *node = state->call->node;

	return member->node != node->identity.node &&
	       member->state != DIRECTORY_MEMBER_REMOVED &&
	       member->key_hash.len > 0 &&
	       !roster_poll_key(node->roster, member->node, &state->next);
}

/* Asks all; the first who does not have it yet, by name. False: all have. */
static bool find_ignorant(struct key_state *state, struct store_txn *txn,
			  struct buf *name)
{
	struct directory_member member;
	struct directory_walk walk;

	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &member))
		if (needs_key(state, &member) && name->len == 0)
			buf_add_slice(name, member.name);
	directory_walk_end(&walk);
	return name->len > 0;
}

static void look_again(struct admin_call *call);

static void look(struct admin_call *call)
{
	struct key_state *state = call->state;
	struct buf name = { 0 };

	if (!find_ignorant(state, call->txn, &name))
		admin_on_pool(call, take, taken);
	else if (admin_now_ms(call) < state->until_ms)
		admin_after(call, KEY_LOOK_MS, look_again);
	else
		admin_fail(call, ERR_UNAVAILABLE,
			   "key rotate: %s is unreachable or cannot store the "
			   "new key; both keys remain valid until you run this "
			   "command again",
			   buf_cstr(&name));
	buf_fini(&name);
}

static void look_again(struct admin_call *call)
{
	admin_read(call, look);
}

static void added(struct admin_call *call)
{
	struct key_state *state = call->state;

	state->until_ms = admin_now_ms(call) + KEY_WAIT_MS;
	look_again(call);
}

/* ---- MAKE, ADD ---- */

static void add(struct admin_call *call)
{
	const struct key_state *state = call->state;

	set_keys(call, sha256_slice(&call->node->key_hash),
		 sha256_slice(&state->next), added);
}

static void made(struct admin_call *call)
{
	const struct key_state *state = call->state;

	if (state->err)
		fail(call, state->err);
	else
		admin_read(call, add);
}

static void make(struct admin_call *call)
{
	struct key_state *state = call->state;
	const struct node *node = call->node;

	state->err = peers_next_key(node->settings->data, node->identity.name,
				    &state->why, &state->next);
}

/* ---- the beginning ---- */

/* The node uses the key that the row has as the next one: DROP is left. */
static bool is_taken(struct admin_call *call, struct store_txn *txn)
{
	struct directory_member member;

	return directory_member_find(txn, call->node->identity.node, &member) &&
	       slice_eq(member.next_key_hash,
			sha256_slice(&call->node->key_hash));
}

void admin_key_rotate(struct admin_call *call)
{
	struct key_state *state =
		admin_new_state(call, sizeof(*state), state_fini);

	state->call = call;
	if (admin_is_preview(call)) {
		admin_would(call, ADMIN_FINAL, "replace the cluster key of %s",
			    call->node->identity.name);
		admin_preview_note(call, "the join tokens that it has created "
					 "become invalid");
		admin_preview_end(call);
	} else if (is_taken(call, call->txn)) {
		state->next = call->node->key_hash;
		drop(call);
	} else {
		admin_on_pool(call, make, made);
	}
}
