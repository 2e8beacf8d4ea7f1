/*
 * Rows wait in one buffer and travel in another.
 *
 * add -> waiting -> compare -> sent -> FOREIGN_LOAD -> moved -> ...
 *
 * Failures: a command that is not done ends the intake. What was done before
 * stays, and the whole may be given again: what is known costs nothing.
 */
#include "server/migration/federation/intake.h"

#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/directory_command.h"
#include "node/core/node_read.h"
#include "node/core/trust/trust.h"
#include "server/protocols/mupdate/mupdate_op.h"

/* Bytes of a command's rows, which follow their count and their length. */
#define ROWS_MAX (COMMAND_MAX - 16)

/* Rows of the directory that are looked at in one turn. */
#define LOOK_MAX 2000

void intake_init(struct intake *intake, struct node *node, intake_moved *moved,
		 void *owner)
{
	*intake = (struct intake){
		.node = node,
		.owner = owner,
		.moved = moved,
		.since = replica_applied(node_directory(node)),
	};
	proposal_init(&intake->proposal, io_loop_executor(node->main), intake);
}

void intake_fini(struct intake *intake)
{
	MUST(!intake->busy);
	proposal_fini(&intake->proposal);
	tally_fini(&intake->tally);
	buf_fini(&intake->waiting);
	buf_fini(&intake->sent);
	id_set_fini(&intake->seen);
	buf_fini(&intake->after);
}

bool intake_has_room(const struct intake *intake)
{
	return intake->waiting.len < INTAKE_WAITING_MAX &&
	       !(intake->dry && intake->dry->is_full(intake));
}

bool intake_is_busy(const struct intake *intake)
{
	return intake->busy;
}

enum verdict {
	ROW_SAME,    /* it would change nothing */
	ROW_DIFFERS, /* it is new, or says something else */
	ROW_OURS,    /* a mailbox of this cluster has the name */
	ROW_GUARDED, /* it would give a server a privileged user */
};

/* Of one of ours its place is compared: what it may is ours to say. */
static enum verdict compare_ours(struct store_txn *txn,
				 const struct directory_foreign_row *row,
				 uint32_t group)
{
	struct arena arena = { 0 };
	bool same = slice_eq(row->location,
			     mupdate_group_location(txn, group, &arena));

	arena_fini(&arena);
	return same ? ROW_SAME : ROW_OURS;
}

/* Of a row that gives its mailbox to another server. */
static enum verdict judge_move(const struct intake *intake,
			       struct store_txn *txn,
			       const struct directory_foreign_row *row)
{
	return intake->is_from_master && mupdate_guards_inbox(txn, row->name)
		       ? ROW_GUARDED
		       : ROW_DIFFERS;
}

static enum verdict compare(struct intake *intake, struct store_txn *txn,
			    const struct directory_foreign_row *row)
{
	struct directory_mailbox mailbox;

	if (!directory_mailbox_find(txn, row->name, &mailbox))
		return row->gone ? ROW_SAME : judge_move(intake, txn, row);
	id_set_add(&intake->seen, mailbox.id);
	if (mailbox.group != 0)
		return compare_ours(txn, row, mailbox.group);
	if (!row->gone && !slice_eq(directory_server_of(mailbox.location),
				    directory_server_of(row->location)))
		return judge_move(intake, txn, row);
	return !row->gone &&
			       (mailbox.state == DIRECTORY_RESERVED) ==
				       row->reserved &&
			       slice_eq(mailbox.location, row->location) &&
			       slice_eq(mailbox.acl, row->acl)
		       ? ROW_SAME
		       : ROW_DIFFERS;
}

/* What a row would change. */
static void tell(struct intake *intake, struct store_txn *txn,
		 const struct directory_foreign_row *row)
{
	struct directory_mailbox mailbox = { 0 };
	struct arena arena = { 0 };
	struct buf line = { 0 };
	struct mupdate_record is = { 0 };
	const struct mupdate_record would_be = {
		.state = row->gone       ? MUPDATE_GONE
			 : row->reserved ? MUPDATE_RESERVED
					 : MUPDATE_ACTIVE,
		.name = mupdate_name_out(row->name, &arena),
		.location = row->location,
		.acl = row->acl,
	};

	if (txn && directory_mailbox_find(txn, row->name, &mailbox))
		is = mupdate_record_of(&mailbox, &arena);
	tally_differ(&is, &would_be, &line);
	intake->dry->line(intake, buf_slice(&line));
	buf_fini(&line);
	arena_fini(&arena);
}

/* NULL: it cannot be read now, and everything counts as new. */
static struct store_txn *read_directory(const struct intake *intake)
{
	struct store_txn *txn;

	return node_read_begin(intake->node, 0, &txn) ? txn : NULL;
}

/* ---- commands ---- */

static void next(struct intake *intake);

static void loaded(struct proposal *proposal)
{
	struct intake *intake = proposal->owner;
	struct slice rows = buf_slice(&intake->sent);
	struct directory_foreign_load_result result;
	struct directory_foreign_row row;

	intake->err = proposal->err;
	if (!intake->err)
		intake->err = command_payload_err(directory_foreign_load_result(
			buf_slice(&proposal->result), &result));
	if (!intake->err) {
		intake->tally.changed += result.changed;
		for (uint32_t n = 0; directory_foreign_row_next(&rows, &row);
		     n++)
			if (directory_load_has_refused(&result, n))
				tally_refuse(&intake->tally, row.name);
	}
	next(intake);
}

/* `octets`: of the row. */
static void take_row(struct intake *intake, struct store_txn *txn,
		     const struct directory_foreign_row *row,
		     struct slice octets, enum verdict verdict,
		     struct directory_foreign_load *command)
{
	if (verdict == ROW_SAME)
		return;
	if (verdict == ROW_GUARDED || (intake->dry && verdict == ROW_OURS)) {
		tally_refuse(&intake->tally, row->name);
	} else if (!intake->dry) {
		buf_add_slice(&intake->sent, octets);
		command->count++;
	} else {
		intake->tally.changed++;
		tell(intake, txn, row);
	}
}

/* Rows for one command; false: there is nothing to say. */
static bool fill(struct intake *intake, struct directory_foreign_load *command)
{
	struct slice rest = buf_slice(&intake->waiting);
	struct store_txn *txn = read_directory(intake);
	struct directory_foreign_row row;
	struct slice rows = rest;

	if (!txn && intake->is_from_master) {
		intake->err = ERR_UNAVAILABLE;
		return false;
	}
	buf_clear(&intake->sent);
	while (command->count < DIRECTORY_LOAD_MAX &&
	       directory_foreign_row_next(&rest, &row) &&
	       intake->sent.len + rows.len - rest.len <= ROWS_MAX) {
		take_row(intake, txn, &row,
			 slice_first(rows, rows.len - rest.len),
			 txn ? compare(intake, txn, &row) : ROW_DIFFERS,
			 command);
		rows = rest;
	}
	if (txn)
		store_end(&txn);
	buf_drop(&intake->waiting, intake->waiting.len - rows.len);
	command->rows = buf_slice(&intake->sent);
	return command->count > 0;
}

static void propose(struct intake *intake,
		    const struct directory_foreign_load *command)
{
	struct proposal *proposal = &intake->proposal;

	proposal_fini(proposal);
	proposal_init(proposal, io_loop_executor(intake->node->main), intake);
	proposal->kind = DIRECTORY_FOREIGN_LOAD;
	proposal->version = DIRECTORY_COMMAND_VERSION;
	MUST(directory_foreign_load_encode(command, &proposal->body) ==
	     ERR_NONE);
	trust_propose(intake->node, 0, node_proposer(intake->node, 0), proposal,
		      loaded);
}

/* ---- others ---- */

static void look_at(struct intake *intake,
		    const struct directory_mailbox *mailbox)
{
	struct directory_foreign_row row = { .name = mailbox->name,
					     .gone = true };

	/* What has changed since may have come, or is of another's doing. */
	if (mailbox->group != 0 || mailbox->changed_index > intake->since ||
	    id_set_has(&intake->seen, mailbox->id))
		return;
	intake->tally.others++;
	if (intake->drops)
		MUST(directory_foreign_row_add(&row, &intake->waiting) ==
		     ERR_NONE);
}

static void look(struct intake *intake)
{
	struct store_txn *txn = read_directory(intake);
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	unsigned looked = 0;

	if (!txn) {
		intake->err = ERR_UNAVAILABLE;
		return;
	}
	directory_mailbox_walk(&walk, txn, SLICE_NONE,
			       buf_slice(&intake->after));
	while (looked < LOOK_MAX && directory_mailbox_next(&walk, &mailbox)) {
		look_at(intake, &mailbox);
		looked++;
	}
	intake->looks = looked == LOOK_MAX;
	if (intake->looks) {
		buf_set(&intake->after, mailbox.name);
	}
	directory_walk_end(&walk);
	if (store_txn_error(txn))
		intake->err = ERR_UNAVAILABLE;
	store_end(&txn);
}

/* ---- turns ---- */

static void turn(struct task *task)
{
	next(container_of(task, struct intake, task));
}

static void next(struct intake *intake)
{
	struct directory_foreign_load command = { 0 };

	if (!intake->err && intake->waiting.len == 0 && intake->looks)
		look(intake);
	if (!intake->err && intake->waiting.len > 0 && fill(intake, &command))
		propose(intake, &command);
	else if (!intake->err && (intake->waiting.len > 0 || intake->looks))
		task_post(io_loop_executor(intake->node->main), &intake->task,
			  turn);
	else
		intake->busy = false;
	intake->moved(intake); /* may free it */
}

void intake_flush(struct intake *intake)
{
	if (intake->busy || intake->err)
		return;
	intake->busy = true;
	task_post(io_loop_executor(intake->node->main), &intake->task, turn);
}

void intake_add(struct intake *intake, const struct mupdate_record *record)
{
	struct directory_foreign_row row = {
		.gone = record->state == MUPDATE_GONE,
		.reserved = record->state == MUPDATE_RESERVED,
		.location = record->location,
		.acl = record->acl,
	};
	struct arena arena = { 0 };

	intake->tally.names++;
	if (mupdate_name_in(record->name, &arena, &row.name) != ERR_NONE ||
	    directory_foreign_row_add(&row, &intake->waiting) != ERR_NONE)
		tally_refuse(&intake->tally, record->name);
	arena_fini(&arena);
	if (!intake_has_room(intake))
		intake_flush(intake);
}

void intake_others(struct intake *intake, bool drop)
{
	intake->looks = true;
	intake->drops = drop;
	intake_flush(intake);
}
