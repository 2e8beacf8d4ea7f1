/*
 * CLAIM and CLAIM_END: MOVE to a mailbox of another group, at its source
 * (architecture.md 7). The append at the target is an APPEND (mailgroup_append
 * .c) under the claim's op id.
 *
 * Happy path: CLAIM marks rows and takes the lowest free slot towards the
 * target's group, with its next turn; CLAIM_END brings what the target has
 * recorded for that turn, expunges the rows or gives them back, and puts the
 * same into the result of CLAIM's op id.
 *
 * Failures: CLAIM is refused before anything is written. CLAIM_END never is:
 * for a claim that has ended there is nothing to do.
 *
 * "Model step" is a step of test/model/move.pml: change it there first.
 */
#include "cluster/mailgroup/move/mailgroup_claim.h"

#include "base/compare.h"
#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/mailgroup_backup.h"
#include "cluster/mailgroup/mailgroup_hold.h"
#include "raft/apply/slots.h"
#include "cluster/mailgroup/move/mailgroup_move.h"

/*
 * Octets of the append that the claim becomes (mailgroup_command.c), at most:
 * its head with all holders; a message with neither keywords nor structure; a
 * keyword next to its name.
 */
#define APPEND_HEAD_MAX 512
#define APPEND_MESSAGE_MAX 64
#define APPEND_KEYWORD_MAX 2

/* Kept rows that a refused CLAIM_END reads. Copies beyond them stay. */
#define COPIES_SEARCH_MAX (2 * MAILGROUP_ROWS_MAX)

/* ---- CLAIM ---- */

struct claiming {
	struct mailgroup_claim command;
	struct mailgroup_box box;
	struct mailgroup_claim_row row;
	uint32_t slot;
	uint64_t octets; /* of the append */
	bool full;
	bool others; /* some are claimed already */
	struct mailgroup_claim_result result;
};

/* Model step M1: given by apply, and never by a place in the log. */
static enum err find_slot(struct mailgroup_apply *a, struct claiming *c)
{
	for (c->slot = 0; c->slot < COMMAND_SLOTS; c->slot++) {
		bool used = mailgroup_claim_get(a->txn, c->command.group,
						c->slot, &c->row);

		uidset_fini(&c->row.uids);
		if (!used || !c->row.open)
			return ERR_NONE;
	}
	return ERR_BUSY;
}

static uint64_t octets_of(const struct claiming *c,
			  const struct mailgroup_state *state)
{
	const struct mailgroup_keywords *table = &c->box.names.table;
	uint64_t octets = APPEND_MESSAGE_MAX;

	for (unsigned n = 0; keyword_set_next(&state->keywords, &n); n++)
		octets += mailgroup_keyword_name(table, n).len +
			  APPEND_KEYWORD_MAX;
	return octets;
}

static void choose_one(struct claiming *c, uint32_t uid)
{
	struct mailgroup_state state;
	uint64_t octets;

	if (!mailgroup_state_get(c->box.apply->txn, c->box.id, uid, &state))
		return;
	if (state.claim != 0) {
		c->others = true;
		return;
	}
	octets = octets_of(c, &state);
	c->full = c->octets + octets > COMMAND_MAX;
	if (c->full)
		return;
	c->octets += octets;
	uidset_add(&c->result.uids, uid, uid);
}

static void choose(struct mailgroup_apply *a, struct claiming *c)
{
	const struct uidset *uids = &c->command.uids;

	mailgroup_names_load(a, &c->box.names, c->box.id);
	c->octets = APPEND_HEAD_MAX;
	for (size_t i = 0; i < uids->count; i++)
		for (uint64_t uid = uids->ranges[i].first;
		     uid <= uids->ranges[i].last; uid++) {
			if (uid < c->box.row.uidnext)
				choose_one(c, (uint32_t)uid);
			if (c->full)
				return;
			c->result.last = (uint32_t)uid;
		}
}

/* Model step M2. */
static enum err claim_look(struct mailgroup_apply *a, struct claiming *c)
{
	uint64_t count;
	enum err err = mailgroup_box_open(&c->box, a, c->command.source, 0);

	if (err != ERR_NONE)
		return err;
	if (mailgroup_marker_get(a->txn, c->box.id).state ==
	    MAILGROUP_MARKER_CLOSING)
		return ERR_MOVED; /* model step M14 */
	choose(a, c);
	count = uidset_size(&c->result.uids);
	if (count == 0)
		return c->others ? ERR_INUSE : ERR_NONE;
	/* Counted for the END: it may need a MODSEQ and is never refused. */
	c->box.row.claimed += (uint32_t)count;
	err = mailgroup_box_may_change(&c->box);
	return err == ERR_NONE ? find_slot(a, c) : err;
}

static void mark(struct mailgroup_box *box, const struct uidset *uids,
		 uint64_t old, uint64_t now)
{
	struct mailgroup_apply *a = box->apply;

	for (size_t i = 0; i < uids->count; i++)
		for (uint64_t uid = uids->ranges[i].first;
		     uid <= uids->ranges[i].last; uid++) {
			struct mailgroup_state state;

			if (!row_want(a->txn, mailgroup_state_get(
						      a->txn, box->id,
						      (uint32_t)uid, &state) &&
						      state.claim == old))
				return;
			state.claim = now;
			mailgroup_state_put(a->txn, a->scratch, box->id,
					    (uint32_t)uid, &state);
		}
}

/* Nobody sees that a message is claimed: it gets no MODSEQ. */
static void claim_write(struct mailgroup_apply *a, struct claiming *c)
{
	c->row = (struct mailgroup_claim_row){
		.turn = c->row.turn + 1,
		.open = true,
		.op = a->command->op,
		.since_ms = a->command->proposed_at_ms,
		.source = c->command.source,
		.target = c->command.target,
		.user = c->command.user,
		.left_out = c->command.left_out,
		.uids = c->result.uids,
	};
	c->result.slot = c->slot;
	c->result.turn = c->row.turn;
	mark(&c->box, &c->result.uids, 0,
	     mailgroup_claim_number(c->command.group, c->slot));
	mailgroup_claim_put(a->txn, a->scratch, c->command.group, c->slot,
			    &c->row);
	mailgroup_mailbox_put(a->txn, a->scratch, c->box.id, &c->box.row);
}

/* That of a claim's target: never the directory. */
static void group_field(struct codec *codec, uint32_t *group)
{
	codec_var32(codec, group);
	if (*group == 0)
		codec_fail(codec, ERR_INVALID);
}

void mailgroup_claim_fields(struct codec *codec,
			    struct mailgroup_claim *command)
{
	mailgroup_mailbox_field(shown_as(codec, "mailbox"), &command->source);
	group_field(codec, &command->group);
	mailgroup_target_fields(codec, &command->target);
	codec_show_number(codec, "target", command->target.mailbox);
	codec_show_number(codec, "target_group", command->group);
	codec_var64(codec, &command->user);
	codec_uids(shown_as(codec, "uids"), &command->uids, MAILGROUP_ROWS_MAX);
	mailgroup_left_out_field(codec, &command->left_out);
}

enum err mailgroup_apply_claim(struct mailgroup_apply *a,
			       struct mailgroup_claim *command)
{
	struct claiming *c = ARENA_NEW(a->arena, struct claiming);
	enum err err;

	c->command = *command;
	err = claim_look(a, c);
	/* A hold takes its copy now, because the END cannot be refused. */
	if (!err)
		err = mailgroup_keep(a, c->box.id, &c->result.uids,
				     (struct mailgroup_removal){ 0 });
	if (!err && c->result.uids.count > 0)
		claim_write(a, c);
	if (!err)
		mailgroup_claim_result_encode(&c->result, &a->result->payload);
	uidset_fini(&c->result.uids);
	return err;
}

/* ---- CLAIM_END ---- */

/* Done: the originals go, and if SEAL came first, with it (M12). */
static void end_done(struct mailgroup_box *box, const struct uidset *uids)
{
	mailgroup_note_departure(box->apply->txn, box->apply->scratch,
				 box->row.root, box->id);
	mailgroup_box_expunge(box, uids);
	mailgroup_box_close(box);
}

/* The highest UID below `uid` in `uids`; 0: none. */
static uint32_t uid_below(const struct uidset *uids, size_t *range,
			  uint32_t uid)
{
	while (*range > 0 && uids->ranges[*range - 1].first >= uid)
		(*range)--;
	if (*range == 0)
		return 0;
	return (uint32_t)min_u64(uids->ranges[*range - 1].last, uid - 1);
}

/*
 * Finds the copies that a hold took at CLAIM, and returns their size. They have
 * its time and the bodies of its messages, in order, and are among the newest.
 */
static uint64_t find_copies(const struct mailgroup_box *kept,
			    const struct mailgroup_claim_row *row,
			    struct uidset *copies_r)
{
	struct store_txn *txn = kept->apply->txn;
	size_t range = row->uids.count;
	uint32_t uid = uid_below(&row->uids, &range, UINT32_MAX);
	uint32_t at = kept->row.uidnext;
	uint64_t octets = 0;

	for (unsigned n = 0; n < COPIES_SEARCH_MAX && uid > 0 && at > 1; n++) {
		struct mailgroup_fixed original;
		struct mailgroup_fixed copy;

		if (!mailgroup_fixed_get(txn, kept->id, --at, &copy) ||
		    copy.saved_ms != row->since_ms ||
		    copy.removal.deleter.len > 0 || copy.removal.keep_ms > 0 ||
		    !mailgroup_fixed_get(txn, row->source, uid, &original) ||
		    !sha256_eq(&copy.hash, &original.hash))
			continue;
		uidset_add(copies_r, at, at);
		octets += copy.size;
		uid = uid_below(&row->uids, &range, uid);
	}
	return octets;
}

/* The originals stay, so their copies would only use up the hold's limit. */
static void drop_copies(struct mailgroup_apply *a,
			const struct mailgroup_claim_row *row)
{
	uint64_t root = mailgroup_held_root(a->txn, row->source);
	struct uidset copies = { 0 };
	struct mailgroup_box kept;
	uint64_t octets;

	if (root == 0 || !mailgroup_kept_exists(a->txn, row->source) ||
	    mailgroup_box_open(&kept, a, mailgroup_kept_id(row->source), 0) ||
	    mailgroup_box_may_change(&kept))
		return;
	octets = find_copies(&kept, row, &copies);
	if (copies.count > 0) {
		mailgroup_box_expunge(&kept, &copies);
		mailgroup_box_close(&kept);
		mailgroup_hold_refund(
			a, root,
			mailgroup_hold_weight(octets, uidset_size(&copies)));
	}
	uidset_fini(&copies);
}

static void end_refused(struct mailgroup_apply *a, struct mailgroup_box *box,
			const struct uidset *uids, uint64_t number)
{
	mark(box, uids, number, 0);
	mailgroup_mailbox_put(a->txn, a->scratch, box->id, &box->row);
}

/* Model step M8, its last part: what the client is to hear. */
static void tell(struct mailgroup_apply *a,
		 const struct mailgroup_claim_end *command,
		 const struct mailgroup_claim_row *row, uint64_t source_modseq)
{
	struct command_result result = { .refusal = command->refusal };
	struct mailgroup_claim_result fields = {
		.slot = command->slot,
		.turn = command->turn,
		.ended = true,
		.first_uid = command->first_uid,
		.source_modseq = source_modseq,
		.uids = row->uids,
	};

	if (row->uids.count > 0)
		fields.last = row->uids.ranges[row->uids.count - 1].last;
	if (command->refusal == ERR_NONE)
		mailgroup_claim_result_encode(&fields, &result.payload);
	slots_amend(a->txn, &row->op, &result);
	buf_fini(&result.payload);
}

static void end_write(struct mailgroup_apply *a,
		      const struct mailgroup_claim_end *command,
		      struct mailgroup_claim_row *row)
{
	struct mailgroup_claim_row closed = { .turn = row->turn };
	struct mailgroup_box box;

	mailgroup_box_open_sealed(&box, a, row->source, 0);
	if (!row_want(a->txn, box.row.claimed >= uidset_size(&row->uids)))
		return;
	box.row.claimed -= (uint32_t)uidset_size(&row->uids);
	if (command->refusal == ERR_NONE)
		end_done(&box, &row->uids);
	else
		end_refused(
			a, &box, &row->uids,
			mailgroup_claim_number(command->group, command->slot));
	if (command->refusal != ERR_NONE)
		drop_copies(a, row);
	mailgroup_claim_put(a->txn, a->scratch, command->group, command->slot,
			    &closed);
	tell(a, command, row, box.modseq);
}

void mailgroup_claim_end_fields(struct codec *codec,
				struct mailgroup_claim_end *command)
{
	group_field(shown_as(codec, "target_group"), &command->group);
	codec_var32(codec, &command->slot);
	codec_var64(codec, &command->turn);
	command->refusal = codec_enum(codec, command->refusal, 0, UINT8_MAX);
	codec_var32(codec, &command->first_uid);
	if (command->slot >= COMMAND_SLOTS)
		codec_fail(codec, ERR_INVALID);
	if (!codec->json)
		return;
	json_object_begin(codec->json, "claim");
	json_number(codec->json, "slot", command->slot);
	json_number(codec->json, "turn", command->turn);
	json_object_end(codec->json);
	json_text(codec->json, "refusal",
		  slice_str(err_name(command->refusal)));
	json_number(codec->json, "first_uid", command->first_uid);
}

enum err mailgroup_apply_claim_end(struct mailgroup_apply *a,
				   struct mailgroup_claim_end *command)
{
	struct mailgroup_claim_row row;

	/* Else model step M9: dropped, which says nothing of how it ended. */
	if (mailgroup_claim_get(a->txn, command->group, command->slot, &row) &&
	    row.open && row.turn == command->turn)
		end_write(a, command, &row);
	uidset_fini(&row.uids);
	return ERR_NONE;
}

/* ---- RECOVER ---- */

/*
 * A claim that is open here may have ended in what was lost, and its slot have
 * had others since: what the target has recorded may be of one of those. So it
 * is not asked. The messages stay; some may be at the target, too.
 */
static void give_back(struct mailgroup_apply *a, uint32_t group, uint32_t slot,
		      struct mailgroup_claim_row *row)
{
	const struct mailgroup_claim_end end = {
		.group = group,
		.slot = slot,
		.turn = row->turn,
		.refusal = ERR_LEADER_LOST, /* its client is told nothing */
	};

	if (row->open)
		end_write(a, &end, row);
}

void mailgroup_recover_claims(struct mailgroup_apply *a)
{
	struct store_cursor cursor;
	bool on;

	store_cursor_init(&cursor, a->txn, MAILGROUP_TABLE_CLAIM);
	on = store_cursor_seek(&cursor, SLICE_NONE);
	while (on) {
		struct mailgroup_claim_row closed = { 0 };
		struct mailgroup_claim_row row;
		uint32_t group;
		uint32_t slot;

		if (!mailgroup_take_claim_key(a->txn, cursor.key, &group,
					      &slot) ||
		    !mailgroup_claim_of_value(a->txn, &cursor.value, &row))
			break;
		give_back(a, group, slot, &row);
		uidset_fini(&row.uids);
		closed.turn = row.turn + MAILGROUP_RECOVER_TURNS;
		mailgroup_claim_put(a->txn, a->scratch, group, slot, &closed);
		on = store_cursor_next(&cursor);
	}
	store_cursor_fini(&cursor);
}
