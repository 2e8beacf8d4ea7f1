/*
 * An import with given UIDs (import_uids.h).
 *
 *   LOOK -> BEGIN -> STAGE -> FLOOR -> messages -> MARK -> SWITCH   never used
 *        '-----------------> (FLOOR) > messages -> MARK             same value
 *
 * An interrupted folder begins again: what it has staged may have come from
 * another source with the same UIDVALIDITY.
 */
#include "server/admin/import/import_uids.h"

#include "base/mem.h"
#include "node/core/cluster_clock.h"
#include "node/jobs/adopt.h"
#include "server/admin/health/stalls.h"
#include "server/conn/server.h"

struct import_uids {
	struct import_target *target; /* NULL: the call has ended */
	struct node *node;
	struct buf name;
	uint32_t validity;
	uint32_t next;
	bool reuse;
	admin_step *opened;

	struct adopt_op op;
	void (*then)(struct import_uids *uids); /* NULL: the op is idle */
	struct adopt_place place; /* with a token: staged, not yet switched */
	uint32_t uid_min;
	struct adopt_writer *writer;
	uint64_t messages; /* committed */
	uint64_t empty;
	bool paused;
	bool ending;
};

typedef void import_uids_step(struct import_uids *uids);

static uint64_t number_of(const json_t *object, const char *key)
{
	json_int_t number = json_integer_value(json_object_get(object, key));

	return number > 0 && number <= UINT32_MAX ? (uint64_t)number : 0;
}

/* ---- the end ---- */

static void destroy(struct adopt_op *op)
{
	struct import_uids *uids = op->owner;

	adopt_op_fini(op);
	buf_fini(&uids->name);
	mem_free(uids);
}

static void leave(struct import_uids *uids)
{
	struct directory_migration_abort command = { buf_slice(&uids->name),
						     uids->place.target.token };

	if (command.token != 0 && !uids->node->stopping)
		adopt_abort(&uids->op, &command, destroy);
	else
		destroy(&uids->op);
}

void import_uids_free(struct import_uids **uidsp)
{
	struct import_uids *uids = *uidsp;

	*uidsp = NULL;
	if (!uids)
		return;
	if (uids->writer)
		adopt_writer_free(&uids->writer);
	uids->target = NULL;
	if (!uids->then)
		leave(uids);
}

static void fail(struct import_uids *uids, enum err err)
{
	admin_fail(uids->target->call, err, "cannot import into %s: %s%s",
		   buf_cstr(&uids->name),
		   err == ERR_EXISTS ? "new mail has taken one of its UIDs"
				     : adopt_err_text(err),
		   err_outcome(err) == OUTCOME_UNKNOWN
			   ? "; whether the last step was done is unknown"
			   : "");
}

static void answered(struct adopt_op *op)
{
	struct import_uids *uids = op->owner;
	import_uids_step *then = uids->then;

	uids->then = NULL;
	if (!uids->target)
		leave(uids);
	else if (op->err)
		fail(uids, op->err);
	else
		then(uids);
}

static void mark(struct import_uids *uids, uint32_t uidnext, uint64_t modseq,
		 import_uids_step *then)
{
	struct mailgroup_adopt_mark command = { .target = uids->place.target,
						.uidnext = uidnext,
						.modseq = modseq };

	uids->then = then;
	adopt_mark(&uids->op, uids->place.group, &command, answered);
}

/* ---- messages -> MARK -> SWITCH ---- */

static void done(struct import_uids *uids)
{
	struct admin_call *call = uids->target->call;

	uids->place.target.token = 0;
	admin_progress(call, json_pack("{s:I}", "messages",
				       (json_int_t)uids->messages));
	admin_ok(call,
		 json_pack("{s:I, s:I}", "messages", (json_int_t)uids->messages,
			   "empty", (json_int_t)uids->empty));
}

static void marked(struct import_uids *uids)
{
	struct directory_migration_switch command = {
		.top = buf_slice(&uids->name),
		.token = uids->place.target.token,
	};

	if (command.token == 0) {
		done(uids);
		return;
	}
	uids->then = done;
	adopt_switch(&uids->op, &command, answered);
}

static void writer_moved(void *arg)
{
	struct import_uids *uids = arg;
	struct adopt_progress progress = adopt_writer_progress(uids->writer);
	struct admin_call *call = uids->target->call;

	if (progress.messages > uids->messages && !uids->place.target.token)
		admin_progress(call, json_pack("{s:I}", "messages",
					       (json_int_t)progress.messages));
	uids->messages = progress.messages;
	if (progress.err) {
		fail(uids, progress.err);
	} else if (uids->ending && progress.idle) {
		adopt_writer_free(&uids->writer);
		mark(uids, uids->next, 0, marked);
	} else if (uids->paused && import_uids_has_room(uids)) {
		admin_resume(call);
	}
}

void import_uids_begin(struct import_uids *uids)
{
	adopt_writer_begin(uids->writer, &uids->place);
}

void import_uids_add(struct import_uids *uids, struct slice octets)
{
	stalls_note_migrated(uids->node->server->stalls,
			     uids->place.target.token);
	adopt_writer_add(uids->writer, octets);
}

void import_uids_end(struct import_uids *uids,
		     const struct adopt_message *message)
{
	adopt_writer_end(uids->writer, message);
}

bool import_uids_has_room(struct import_uids *uids)
{
	uids->paused = !uids->ending && !adopt_writer_has_room(uids->writer);
	return !uids->ending && !uids->paused;
}

void import_uids_finish(struct import_uids *uids, uint64_t empty)
{
	uids->ending = true;
	uids->empty = empty;
	adopt_writer_flush(uids->writer);
}

/* ---- opening ---- */

static void give_up(struct import_uids *uids, const char *why)
{
	struct import_target *target = uids->target;
	admin_step *next = uids->opened;

	target->uids_lost = why;
	import_uids_free(&target->uids);
	next(target->call);
}

static void take_messages(struct import_uids *uids)
{
	struct node *node = uids->node;

	uids->writer = adopt_writer_new(
		node, node->main, &node->server->uploads, writer_moved, uids);
	uids->opened(uids->target->call);
}

/*
 * The source's MODSEQs are not known, and clients remember them. Servers count
 * changes, so the seconds since 1970 are above them all.
 */
static void set_floor(struct import_uids *uids)
{
	mark(uids, 0, node_time_ms(uids->node) / 1000, take_messages);
}

static void staged(struct import_uids *uids)
{
	uids->place.target = adopt_target_of(&uids->op.directory);
	if (uids->op.mail.used)
		give_up(uids, "the mailbox has been used");
	else
		set_floor(uids);
}

static void stage(struct import_uids *uids, uint32_t validity,
		  import_uids_step *then)
{
	struct directory_migration_stage command = {
		.top = buf_slice(&uids->name),
		.token = uids->place.target.token,
		.staged = { .name = buf_slice(&uids->name),
			    .uidvalidity = validity,
			    .reuse = uids->reuse },
	};

	uids->then = then;
	adopt_stage(&uids->op, &command, answered);
}

static void stage_anew(struct import_uids *uids)
{
	stage(uids, uids->validity, staged);
}

static void begun(struct import_uids *uids)
{
	uids->place.group = uids->op.directory.group;
	uids->place.target.token = uids->op.directory.token;
	stage(uids, 0, stage_anew);
}

/* Why the mailbox cannot get the source's UIDVALIDITY; NULL: it can. */
static const char *obstacle(const struct import_uids *uids,
			    struct store_txn *txn)
{
	struct slice name = buf_slice(&uids->name);
	struct directory_migration migration;

	if (directory_migration_find(txn, names_root(name), &migration) &&
	    migration.kind == DIRECTORY_MIGRATION_TREE)
		return "its owner is being migrated";
	if (!uids->reuse &&
	    directory_uidvalidity_was_used(txn, name, uids->validity, 0))
		return "an earlier mailbox had this name and UIDVALIDITY; see "
		       "--reuse-uidvalidity";
	return NULL;
}

static void replace(struct import_uids *uids)
{
	struct admin_call *call = uids->target->call;
	struct directory_migration_begin command = {
		.top = buf_slice(&uids->name),
		.kind = DIRECTORY_MIGRATION_FOLDER,
	};
	struct store_txn *txn;
	const char *why;

	if (!admin_read(call, 0, &txn))
		return;
	why = obstacle(uids, txn);
	if (!admin_read_end(call, &txn))
		return;
	uids->uid_min = 1;
	if (why) {
		give_up(uids, why);
	} else if (import_target_is_dry(call)) {
		uids->opened(call);
	} else {
		uids->then = begun;
		adopt_begin(&uids->op, &command, answered);
	}
}

static void looked(struct import_uids *uids)
{
	const struct mailgroup_adopt_result *now = &uids->op.mail;
	struct import_target *target = uids->target;
	bool same = target->mailbox.uidvalidity == uids->validity;

	uids->uid_min = now->uidnext;
	if (!same && now->used)
		give_up(uids, "the mailbox has been used");
	else if (!same)
		replace(uids);
	else if (import_target_is_dry(target->call))
		uids->opened(target->call);
	else if (!now->used)
		set_floor(uids);
	else
		take_messages(uids);
}

void import_uids_open(struct import_target *target, admin_step *next)
{
	struct admin_call *call = target->call;
	const json_t *wish = json_object_get(call->args, "uids");
	struct import_uids *uids;

	if (!target->repeatable || number_of(wish, "validity") == 0) {
		next(call);
		return;
	}
	uids = mem_zalloc(1, sizeof(*uids));
	uids->target = target;
	uids->node = call->node;
	uids->validity = (uint32_t)number_of(wish, "validity");
	uids->next = (uint32_t)number_of(wish, "next");
	uids->reuse = json_is_true(json_object_get(wish, "reuse"));
	uids->opened = next;
	uids->place = (struct adopt_place){
		.group = target->mailbox.group,
		.target = { target->mailbox.id, target->mailbox.root, 0 },
		.user = target->user_id,
	};
	buf_add_slice(&uids->name, buf_slice(&target->name));
	adopt_op_init(&uids->op, call->node, io_loop_executor(call->node->main),
		      uids);
	target->uids = uids;
	if (node_feature_level(call->node) < DIRECTORY_LEVEL_MIGRATION)
		give_up(uids, "some nodes run an older release");
	else if (target->mailbox.id == 0) /* a dry run has not made it */
		replace(uids);
	else
		mark(uids, 0, 0, looked);
}

void import_uids_tell(const struct import_target *target, json_t *ready)
{
	if (target->uids)
		json_object_set_new(ready, "uid_min",
				    json_integer(target->uids->uid_min));
	else if (target->uids_lost)
		json_object_set_new(ready, "uids_lost",
				    json_string(target->uids_lost));
}
