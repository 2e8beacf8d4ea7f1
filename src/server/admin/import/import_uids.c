/*
 * An import with given UIDs (import_uids.h).
 *
 * An interrupted folder begins again: what it has staged may have come from
 * another source with the same UIDVALIDITY.
 */
#include "server/admin/import/import_uids.h"

#include "base/mem.h"
#include "base/uid_floor.h"
#include "node/core/cluster_clock.h"
#include "node/jobs/adopt.h"
#include "server/health/stalls.h"
#include "server/core/conn/server.h"

struct import_uids {
	struct import_target *target;
	struct node *node;
	struct slice name; /* the target's */
	uint32_t validity;
	uint32_t next;
	bool reuse;
	uint64_t floor; /* for salvaged mail; else 0 */

	struct adopt_op op;
	struct adopt_place place; /* with a token: staged, not yet switched */
	uint32_t uid_min;
	struct adopt_writer *writer;
};

static struct import_uids *uids_of(const struct flow *flow)
{
	return ((struct import_target *)admin_state(flow))->uids;
}

static uint64_t number_of(const json_t *object, const char *key)
{
	json_int_t number = json_integer_value(json_object_get(object, key));

	return number > 0 && number <= UINT32_MAX ? (uint64_t)number : 0;
}

static void answered(struct adopt_op *op)
{
	struct flow *flow = op->owner;

	/* The command of a dry run only reads. */
	if (import_target_is_dry(flow->owner) &&
	    err_outcome(op->err) == OUTCOME_UNKNOWN)
		flow_resume(flow, ERR_UNAVAILABLE);
	else
		flow_resume_written(flow, op->err);
}

static struct flow_next mark(struct flow *flow, uint32_t uidnext,
			     uint64_t modseq, unsigned next)
{
	struct import_uids *uids = uids_of(flow);
	struct mailgroup_adopt_mark command = { .target = uids->place.target,
						.uidnext = uidnext,
						.modseq = modseq };

	adopt_mark(&uids->op, uids->place.group, &command, answered);
	return flow_wait(next);
}

static struct flow_next give_up(struct flow *flow, const char *why)
{
	struct import_target *target = admin_state(flow);

	target->uids_lost = why;
	import_uids_free(&target->uids);
	return flow_end(flow, ERR_NONE);
}

/* ---- opening ---- */

enum {
	LOOK,
	DECIDE,
	REPLACE,
	UNSTAGE,
	STAGE,
	STAGED,
	FLOOR,
	WRITER
};

static struct flow_next look(struct flow *flow)
{
	struct admin_call *call = flow->owner;
	struct import_target *target = call->state;
	const json_t *wish = json_object_get(call->args, "uids");
	struct import_uids *uids;

	if (!target->repeatable || number_of(wish, "validity") == 0)
		return flow_end(flow, ERR_NONE);
	uids = mem_zalloc(1, sizeof(*uids));
	uids->target = target;
	uids->node = call->node;
	uids->validity = (uint32_t)number_of(wish, "validity");
	uids->next = (uint32_t)number_of(wish, "next");
	uids->reuse = field_flag(wish, "reuse");
	if (field_flag(wish, "salvaged"))
		uids->floor = uid_floor(node_time_ms(call->node), 1);
	if (uids->floor > INT32_MAX)
		uids->floor = INT32_MAX;
	uids->name = buf_slice(&target->name);
	uids->place = (struct adopt_place){
		.group = target->mailbox.group,
		.target = { .mailbox = target->mailbox.id,
			    .root = target->mailbox.root },
		.user = target->user_id,
	};
	adopt_op_init(&uids->op, call->node, flow->home, flow);
	target->uids = uids;
	if (target->mailbox.id == 0) /* a dry run has not made it */
		return flow_go(flow, REPLACE);
	return mark(flow, 0, 0, DECIDE);
}

static struct flow_next decide(struct flow *flow)
{
	struct import_uids *uids = uids_of(flow);
	const struct mailgroup_adopt_result *now = &uids->op.mail;
	bool same = uids->target->mailbox.uidvalidity == uids->validity;

	uids->uid_min = now->uidnext;
	if (!same && now->used)
		return give_up(flow, "the mailbox has been used");
	if (!same)
		return flow_go(flow, REPLACE);
	if (import_target_is_dry(flow->owner))
		return flow_end(flow, ERR_NONE);
	return flow_go(flow, now->used ? WRITER : FLOOR);
}

/* ERR_INUSE or ERR_EXISTS: the mailbox cannot get the source's UIDVALIDITY. */
static enum err find_obstacle(struct flow *flow, struct store_txn *txn)
{
	const struct import_uids *uids = uids_of(flow);
	struct directory_migration migration;

	if (directory_migration_find(txn, names_root(uids->name), &migration) &&
	    migration.kind == DIRECTORY_MIGRATION_TREE)
		return ERR_INUSE;
	if (!uids->reuse &&
	    directory_uidvalidity_was_used(txn, uids->name, uids->validity, 0))
		return ERR_EXISTS;
	return ERR_NONE;
}

static struct flow_next replace(struct flow *flow)
{
	struct import_uids *uids = uids_of(flow);
	struct directory_migration_begin command = {
		.top = uids->name,
		.kind = DIRECTORY_MIGRATION_FOLDER,
	};
	enum err err = flow_read(flow, 0, find_obstacle);

	if (err == ERR_INUSE)
		return give_up(flow, "its owner is being migrated");
	if (err == ERR_EXISTS)
		return give_up(flow, "an earlier mailbox had this name and "
				     "UIDVALIDITY; see --reuse-uidvalidity");
	uids->uid_min = 1;
	if (err || import_target_is_dry(flow->owner))
		return flow_end(flow, err);
	adopt_begin(&uids->op, &command, answered);
	return flow_wait(UNSTAGE);
}

static struct flow_next stage_as(struct import_uids *uids, uint32_t validity,
				 unsigned next)
{
	struct directory_migration_stage command = {
		.top = uids->name,
		.token = uids->place.target.token,
		.staged = { .name = uids->name,
			    .uidvalidity = validity,
			    .reuse = uids->reuse },
	};

	adopt_stage(&uids->op, &command, answered);
	return flow_wait(next);
}

static struct flow_next unstage(struct flow *flow)
{
	struct import_uids *uids = uids_of(flow);

	uids->place.group = uids->op.directory.group;
	uids->place.target.token = uids->op.directory.token;
	return stage_as(uids, 0, STAGE);
}

static struct flow_next stage(struct flow *flow)
{
	struct import_uids *uids = uids_of(flow);

	return stage_as(uids, uids->validity, STAGED);
}

static struct flow_next staged(struct flow *flow)
{
	struct import_uids *uids = uids_of(flow);

	uids->place.target = adopt_target_of(&uids->op.directory);
	if (uids->op.mail.used)
		return give_up(flow, "the mailbox has been used");
	return flow_go(flow, FLOOR);
}

/*
 * The source's MODSEQs are not known, and clients remember them. Servers count
 * changes, so the seconds since 1970 are above them all.
 */
static struct flow_next set_floor(struct flow *flow)
{
	return mark(flow, 0, node_time_ms(flow->node) / 1000, WRITER);
}

static void writer_changed(void *arg)
{
	struct admin_call *call = arg;
	struct import_target *target = call->state;
	struct import_uids *uids = target->uids;
	struct adopt_progress progress = adopt_writer_progress(uids->writer);

	if (progress.messages > target->imported && !uids->place.target.token)
		admin_progress(call, FIELDS("messages", progress.messages));
	target->imported = progress.messages;
	admin_wake(call, progress.err);
}

static struct flow_next open_writer(struct flow *flow)
{
	struct node *node = flow->node;

	uids_of(flow)->writer =
		adopt_writer_new(node, node->main, &node->server->uploads,
				 writer_changed, flow->owner);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step open_steps[] = {
	[LOOK] = { "look at the mailbox", look, THEN(DECIDE, REPLACE) },
	[DECIDE] = { "compare the UIDVALIDITY", decide,
		     THEN(REPLACE, FLOOR, WRITER) },
	[REPLACE] = { "begin to replace it", replace, THEN(UNSTAGE) },
	[UNSTAGE] = { "drop an earlier attempt", unstage, THEN(STAGE) },
	[STAGE] = { "stage a mailbox", stage, THEN(STAGED) },
	[STAGED] = { "check that it is unused", staged, THEN(FLOOR) },
	[FLOOR] = { "raise the MODSEQ", set_floor, THEN(WRITER) },
	[WRITER] = { "open the writer", open_writer, THEN_END },
};

const struct flow_table import_uids_open = FLOW_TABLE("import", open_steps);

void import_uids_tell(const struct import_target *target, json_t *ready)
{
	if (target->uids)
		field_set(ready, "uid_min",
			  json_integer(target->uids->uid_min));
	else if (target->uids_lost)
		field_set(ready, "uids_lost", target->uids_lost);
}

/* ---- messages ---- */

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

enum err import_uids_err(const struct import_uids *uids)
{
	return adopt_writer_progress(uids->writer).err;
}

bool import_uids_has_room(const struct import_uids *uids)
{
	return adopt_writer_has_room(uids->writer);
}

/* ---- the end ---- */

enum {
	FLUSH,
	MARK,
	SWITCH,
	REPORT
};

static struct flow_next flush(struct flow *flow)
{
	adopt_writer_flush(uids_of(flow)->writer);
	return admin_await_event(flow, MARK);
}

static struct flow_next set_uidnext(struct flow *flow)
{
	struct import_uids *uids = uids_of(flow);

	if (!adopt_writer_progress(uids->writer).idle)
		return admin_await_event(flow, MARK);
	adopt_writer_free(&uids->writer);
	if (uids->place.target.token == 0)
		return mark(flow, uids->next, 0, SWITCH);
	return mark(flow,
		    uids->next > uids->floor ? uids->next
					     : (uint32_t)uids->floor,
		    uid_floor_modseq(uids->floor), SWITCH);
}

static struct flow_next switch_mailbox(struct flow *flow)
{
	struct import_uids *uids = uids_of(flow);
	struct directory_migration_switch command = {
		.top = uids->name,
		.token = uids->place.target.token,
	};

	if (command.token == 0)
		return flow_go(flow, REPORT);
	adopt_switch(&uids->op, &command, answered);
	return flow_wait(REPORT);
}

static struct flow_next report(struct flow *flow)
{
	struct import_uids *uids = uids_of(flow);

	uids->place.target.token = 0;
	admin_progress(flow->owner, FIELDS("messages", uids->target->imported));
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step finish_steps[] = {
	[FLUSH] = { "store the last messages", flush, THEN(MARK) },
	[MARK] = { "set UIDNEXT", set_uidnext, THEN(MARK, SWITCH) },
	[SWITCH] = { "show the staged mailbox", switch_mailbox, THEN(REPORT) },
	[REPORT] = { "report the count", report, THEN_END },
};

const struct flow_table import_uids_finish = FLOW_TABLE("import", finish_steps);

static void destroy(struct adopt_op *op)
{
	adopt_op_fini(op);
	mem_free(container_of(op, struct import_uids, op));
}

void import_uids_free(struct import_uids **uidsp)
{
	struct import_uids *uids = *uidsp;
	struct directory_migration_abort command;

	*uidsp = NULL;
	if (!uids)
		return;
	if (uids->writer)
		adopt_writer_free(&uids->writer);
	command =
		(struct directory_migration_abort){ uids->name,
						    uids->place.target.token };
	if (command.token != 0 && !uids->node->stopping)
		adopt_abort(&uids->op, &command, destroy);
	else
		destroy(&uids->op);
}
