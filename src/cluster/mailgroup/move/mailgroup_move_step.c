/*
 * MOVE_STEP: the steps that mark a moving user's mailboxes, at the source and
 * at the target (mailgroup_move.h). Each checks first, and then either refuses
 * or writes.
 */
#include "base/feature/feature.h"
#include "cluster/mailgroup/mailgroup_backup.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/move/mailgroup_move_row.h"
#include "cluster/mailgroup/schedule/duty.h"
#include "raft/apply/meta.h"

struct stepping {
	struct mailgroup_apply *apply;
	struct store_txn *txn;
	struct mailgroup_move_step command;
	struct mailgroup_move_row row;
	struct mailgroup_more_result result;
	struct buf members;
	bool has_departed; /* `departed_root` needs no further departure */
	uint64_t departed_root;
};

/* One walk is much cheaper than a seek for each. The list ends with 0. */
static const uint64_t *list_members(struct stepping *s)
{
	const uint64_t end = 0;

	buf_clear(&s->members);
	mailgroup_members(s->txn, s->command.move, &s->members);
	buf_add(&s->members, &end, sizeof(end));
	return (const void *)s->members.data;
}

static uint64_t next_member(const struct stepping *s, uint64_t after)
{
	return mailgroup_member_next(s->txn, s->command.move, after);
}

static void mark(struct stepping *s, uint64_t mailbox,
		 enum mailgroup_marker_state state)
{
	const struct mailgroup_marker marker = {
		.state = state,
		.move = s->command.move,
		.attempt = s->command.attempt,
	};

	mailgroup_marker_put(s->apply, mailbox, marker);
	if (state == MAILGROUP_MARKER_NONE)
		mailgroup_member_remove(s->txn, marker.move, mailbox);
	else
		mailgroup_member_add(s->txn, marker.move, mailbox);
}

static bool is_open(const struct stepping *s)
{
	return mailgroup_move_is_open(s->txn, s->command.move,
				      s->command.attempt);
}

static bool is_in_other_move(const struct stepping *s, uint64_t mailbox,
			     const struct mailgroup_marker *marker)
{
	return marker->state != MAILGROUP_MARKER_NONE &&
	       marker->move != s->command.move &&
	       mailgroup_member_next(s->txn, marker->move, mailbox - 1) ==
		       mailbox;
}

static void thaw(struct stepping *s)
{
	for (const uint64_t *id = list_members(s); *id; id++)
		if (!mailgroup_is_absent(s->txn, *id))
			mark(s, *id, MAILGROUP_MARKER_NONE);
}

/* The target may take rows until its own CANCEL, which precedes CLEAN. */
static void end_move(struct stepping *s)
{
	if (!s->row.ended && store_count(s->txn, MAILGROUP_TABLE_OBJECT) > 0)
		mailgroup_move_set_unclean(s->txn, s->command.move, true);
	s->row.ended = true;
	mailgroup_move_row_put(s->apply, s->command.move, s->row);
}

/* Neither group knows the departures that the other has recorded. */
static void note_departure(struct stepping *s, uint64_t root)
{
	if (s->has_departed && s->departed_root == root)
		return;
	mailgroup_note_departure(s->txn, s->apply->scratch, root, 0);
	s->departed_root = root;
	s->has_departed =
		level_has(meta_feature_level(s->txn), FEATURE_ACCOUNT_BOUNDS);
}

/* A mailbox counts towards its root only in the group that serves it. */
static void move_usage(struct stepping *s, uint64_t mailbox, bool arrives)
{
	static const struct mailgroup_usage none = { 0 };
	struct mailgroup_sealed sealed;
	struct mailgroup_mailbox row;
	struct mailgroup_usage usage;

	if (mailgroup_sealed_get(s->txn, mailbox, &sealed) ||
	    !mailgroup_mailbox_get(s->txn, mailbox, &row))
		return;
	if (arrives)
		mailgroup_note_moved(s->txn, s->apply->scratch, mailbox,
				     row.uidnext);
	note_departure(s, row.root);
	usage = (struct mailgroup_usage){ row.size, row.exists };
	mailgroup_usage_add(s->apply, row.root, arrives ? &usage : &none,
			    arrives ? &none : &usage);
}

/* Deletes up to *rows rows of the mailbox; true: none is left. */
static bool wipe(struct stepping *s, uint64_t mailbox, unsigned *rows)
{
	struct store_key key = mailgroup_number_key(mailbox);

	store_del(s->txn, MAILGROUP_TABLE_SEALED, store_key_slice(&key));
	return mailgroup_purge_rows(s->apply, mailbox, rows);
}

/* Model step U2. */
static enum err step_open(struct stepping *s)
{
	if (s->row.ended || s->command.attempt < s->row.attempt)
		return ERR_STALE;
	s->row.attempt = s->command.attempt;
	mailgroup_move_row_put(s->apply, s->command.move, s->row);
	thaw(s);
	return ERR_NONE;
}

static enum err may_reset(const struct stepping *s, uint64_t mailbox)
{
	struct mailgroup_marker marker = mailgroup_marker_get(s->txn, mailbox);
	struct mailgroup_sealed sealed;
	struct mailgroup_mailbox row;

	if (marker.state >= MAILGROUP_MARKER_LEFT)
		return is_in_other_move(s, mailbox, &marker) ? ERR_INUSE
							     : ERR_NONE;
	if (marker.state != MAILGROUP_MARKER_NONE ||
	    mailgroup_mailbox_get(s->txn, mailbox, &row) ||
	    mailgroup_sealed_get(s->txn, mailbox, &sealed))
		return ERR_EXISTS;
	return ERR_NONE;
}

/* Model step U3. The empty record lets walks find the rows that follow. */
static enum err step_reset(struct stepping *s)
{
	static const struct mailgroup_mailbox empty = { .uidnext = 1 };
	unsigned rows = MAILGROUP_ROWS_MAX;
	enum err err = is_open(s) ? ERR_NONE : ERR_STALE;

	for (size_t i = 0; !err && i < s->command.count; i++)
		err = may_reset(s, s->command.mailboxes[i]);
	for (size_t i = 0; !err && i < s->command.count; i++) {
		uint64_t id = s->command.mailboxes[i];

		s->result.more = !wipe(s, id, &rows);
		if (s->result.more) {
			mark(s, id, MAILGROUP_MARKER_LEFT);
			break;
		}
		mark(s, id, MAILGROUP_MARKER_INCOMING);
		mailgroup_mailbox_put(s->txn, s->apply->scratch, id, &empty);
	}
	return err;
}

/*
 * Model step U4. The end of a claim cannot be refused, so it comes first. So do
 * the user's duties, which those of the new group must not overtake.
 */
static enum err step_freeze(struct stepping *s)
{
	if (!is_open(s))
		return ERR_STALE;
	for (size_t i = 0; i < s->command.count; i++) {
		uint64_t id = s->command.mailboxes[i];
		struct mailgroup_marker marker =
			mailgroup_marker_get(s->txn, id);
		struct mailgroup_mailbox row;

		(void)mailgroup_mailbox_get(s->txn, id, &row);
		if (marker.state >= MAILGROUP_MARKER_LEFT ||
		    is_in_other_move(s, id, &marker) || row.copying.id.turn)
			return ERR_INUSE;
		s->result.more |= row.claimed > 0 ||
				  (row.root != 0 && !s->command.leaves_user &&
				   duty_load_get(s->txn, row.root).count > 0);
	}
	for (size_t i = 0; i < s->command.count; i++)
		mark(s, s->command.mailboxes[i],
		     s->result.more ? MAILGROUP_MARKER_CLOSING
				    : MAILGROUP_MARKER_FROZEN);
	return ERR_NONE;
}

/* Model step U6. */
static enum err step_leave(struct stepping *s)
{
	const struct mailgroup_marker left = {
		.state = MAILGROUP_MARKER_LEFT,
		.move = s->command.move,
		.attempt = s->command.attempt,
	};

	if (s->row.ended)
		return ERR_NONE;
	for (const uint64_t *id = list_members(s); *id; id++) {
		if (mailgroup_marker_get(s->txn, *id).state ==
		    MAILGROUP_MARKER_FROZEN) {
			move_usage(s, *id, false);
			mailgroup_marker_put(s->apply, *id, left);
			mailgroup_touched(s->apply, *id);
		} else if (!mailgroup_is_absent(s->txn, *id)) {
			mark(s, *id, MAILGROUP_MARKER_NONE);
		}
	}
	end_move(s);
	return ERR_NONE;
}

static bool is_complete(const struct stepping *s, uint64_t mailbox)
{
	struct mailgroup_marker marker = mailgroup_marker_get(s->txn, mailbox);

	return marker.state == MAILGROUP_MARKER_COMPLETE &&
	       marker.attempt == s->command.attempt;
}

/*
 * Model step U7. The count can differ only if this group was recovered from an
 * older state. The source then keeps its rows.
 */
static enum err step_arrive(struct stepping *s)
{
	uint32_t complete = 0;

	if (s->row.ended)
		return ERR_NONE;
	for (const uint64_t *id = list_members(s); *id; id++)
		complete += is_complete(s, *id) && !mailgroup_is_kept_id(*id);
	if (complete != s->command.expected)
		return ERR_STALE;
	for (const uint64_t *id = list_members(s); *id; id++) {
		if (!is_complete(s, *id))
			continue;
		move_usage(s, *id, true);
		mark(s, *id, MAILGROUP_MARKER_NONE);
		mailgroup_touched(s->apply, *id);
	}
	thaw(s);
	end_move(s);
	return ERR_NONE;
}

/* Model step U8. */
static enum err step_cancel(struct stepping *s)
{
	thaw(s);
	end_move(s);
	return ERR_NONE;
}

/* Model step U9. The marker stays, or the mailbox would read as empty here. */
static enum err step_clean(struct stepping *s)
{
	unsigned rows = MAILGROUP_ROWS_MAX;

	if (!s->row.ended)
		return ERR_INVALID;
	for (uint64_t id = 0; (id = next_member(s, id)) != 0; rows--) {
		mark(s, id, MAILGROUP_MARKER_LEFT);
		s->result.more = !wipe(s, id, &rows) || rows == 0;
		if (s->result.more)
			break;
		mailgroup_member_remove(s->txn, s->command.move, id);
	}
	if (!s->result.more)
		mailgroup_move_set_unclean(s->txn, s->command.move, false);
	return ERR_NONE;
}

enum err mailgroup_apply_move_step(struct mailgroup_apply *a,
				   struct mailgroup_move_step *command)
{
	static enum err (*const steps[])(struct stepping * s) = {
		[MAILGROUP_MOVE_OPEN] = step_open,
		[MAILGROUP_MOVE_RESET] = step_reset,
		[MAILGROUP_MOVE_FREEZE] = step_freeze,
		[MAILGROUP_MOVE_LEAVE] = step_leave,
		[MAILGROUP_MOVE_ARRIVE] = step_arrive,
		[MAILGROUP_MOVE_CANCEL] = step_cancel,
		[MAILGROUP_MOVE_CLEAN] = step_clean,
	};
	struct stepping s = { .apply = a, .txn = a->txn, .command = *command };
	enum err err;

	s.row = mailgroup_move_row_get(a->txn, s.command.move);
	err = steps[s.command.action](&s);
	buf_fini(&s.members);
	if (!err)
		mailgroup_more_result_encode(&s.result, &a->result->payload);
	return err;
}
