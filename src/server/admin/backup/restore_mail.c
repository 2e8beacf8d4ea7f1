/*
 * restore.mail: messages with given UIDs into one mailbox, which exists.
 *
 * The request has "name", and either "merge", the mailbox id, or "uidvalidity",
 * "uidnext" and "modseq". A merge with these two raises them first. The input
 * is made of these lines:
 *
 *   {"uid","size","date","zone","flags":[...]}, followed by `size` bytes
 *     and with "resource", its record in hexadecimal, in a collection;
 *     a personal row also has "sharee", the id that its user has today
 *   {"seen":USER,"uids":"1:5"}, for readers other than the owner
 *   {"end":true}
 *
 * Clients see a replacement only after the switch; one that fails is aborted.
 */
#include "base/text/base64.h"
#include "base/mem.h"
#include "cluster/mailgroup/resource/resource_personal.h"
#include "cluster/mailgroup/schedule/schedule_command.h"
#include "node/jobs/adopt.h"
#include "node/jobs/adopt_writer.h"
#include "server/admin/admin_call.h"
#include "server/admin/backup/fields.h"
#include "server/core/conn/server.h"

struct mail_restore {
	const json_t *args;
	struct slice name;
	struct adopt_place place; /* with a token: staged, not yet switched */
	struct adopt_op op;
	struct adopt_writer *writer;
	struct buf resource; /* the current message's record, if it is one */
	json_t *line;        /* the one being carried out */
	uint64_t left;       /* bytes of the message still to come */
	uint64_t messages;   /* received */
	uint64_t reader;     /* of a "seen" line */
	struct uidset seen;
};

enum {
	BEGIN,
	UNSTAGE,
	STAGE,
	MODSEQ,
	RAISE,
	WRITER,
	INPUT,
	LINE,
	BYTES,
	FLUSHED,
	SEEN,
	UIDNEXT,
	SWITCH
};

static void answered(struct adopt_op *op)
{
	flow_resume_written(op->owner, op->err);
}

static struct flow_next mark(struct mail_restore *r, uint64_t uidnext,
			     uint64_t modseq, unsigned next)
{
	struct mailgroup_adopt_mark command = { .target = r->place.target,
						.uidnext = (uint32_t)uidnext,
						.modseq = modseq };

	adopt_mark(&r->op, r->place.group, &command, answered);
	return flow_wait(next);
}

/* ---- opening ---- */

static enum err find_merged(struct flow *flow, struct store_txn *txn)
{
	struct mail_restore *r = admin_state(flow);
	struct directory_mailbox mailbox;

	if (!directory_mailbox_find(txn, r->name, &mailbox) ||
	    mailbox.id != field_number(r->args, "merge"))
		return ERR_GONE;
	r->place = (struct adopt_place){
		.group = mailbox.group,
		.target = { .mailbox = mailbox.id, .root = mailbox.root },
		.user = names_is_personal(r->name) ? mailbox.root : 0,
	};
	return ERR_NONE;
}

static struct flow_next begin(struct flow *flow)
{
	struct mail_restore *r = admin_state(flow);
	struct directory_migration_begin command = {
		.top = r->name,
		.kind = DIRECTORY_MIGRATION_FOLDER,
	};

	if (field_number(r->args, "merge") != 0)
		return flow_check(flow, flow_read(flow, 0, find_merged),
				  field_number(r->args, "uidnext") ? RAISE
								   : WRITER);
	adopt_begin(&r->op, &command, answered);
	return flow_wait(UNSTAGE);
}

/* The switch moves mail of the replaced mailbox into the restored one. */
static void staged(struct adopt_op *op)
{
	flow_resume_written(op->owner,
			    op->err == ERR_EXISTS ? ERR_NONE : op->err);
}

static struct flow_next stage_as(struct mail_restore *r, uint64_t uidvalidity,
				 unsigned next)
{
	struct directory_migration_stage command = {
		.top = r->name,
		.token = r->place.target.token,
		.staged = { .name = r->name,
			    .uidvalidity = (uint32_t)uidvalidity },
	};

	adopt_stage(&r->op, &command, staged);
	return flow_wait(next);
}

/* What an interrupted run has staged may be of another snapshot. */
static struct flow_next unstage(struct flow *flow)
{
	struct mail_restore *r = admin_state(flow);
	const struct directory_migration_result *result = &r->op.directory;

	r->place.group = result->group;
	r->place.user = result->user;
	r->place.target.token = result->token;
	if (result->migration == result->token)
		return flow_go(flow, STAGE);
	return stage_as(r, 0, STAGE);
}

static struct flow_next stage(struct flow *flow)
{
	struct mail_restore *r = admin_state(flow);

	return stage_as(r, field_number(r->args, "uidvalidity"), MODSEQ);
}

static struct flow_next set_modseq(struct flow *flow)
{
	struct mail_restore *r = admin_state(flow);

	r->place.target = adopt_target_of(&r->op.directory);
	return mark(r, 0, field_number(r->args, "modseq"), WRITER);
}

/* The mailbox has been put back to a state before the snapshot. */
static struct flow_next raise_counters(struct flow *flow)
{
	struct mail_restore *r = admin_state(flow);

	return mark(r, field_number(r->args, "uidnext"),
		    field_number(r->args, "modseq"), WRITER);
}

static void writer_changed(void *arg)
{
	struct admin_call *call = arg;
	const struct mail_restore *r = call->state;

	admin_wake(call, adopt_writer_progress(r->writer).err);
}

static struct flow_next open_writer(struct flow *flow)
{
	struct mail_restore *r = admin_state(flow);
	struct node *node = flow->node;

	r->writer = adopt_writer_new(node, node->main, &node->server->uploads,
				     writer_changed, flow->owner);
	return flow_go(flow, INPUT);
}

/* ---- messages ---- */

static struct flow_next await_input(struct flow *flow)
{
	const struct mail_restore *r = admin_state(flow);
	enum err err = adopt_writer_progress(r->writer).err;

	if (err)
		return flow_end(flow, err);
	if (!adopt_writer_has_room(r->writer))
		return admin_await_event(flow, INPUT);
	if (r->left > 0)
		return admin_await_bytes(flow, r->left, BYTES);
	return admin_await_line(flow, LINE);
}

static bool take_system_flag(struct slice name, uint8_t *flags)
{
	for (unsigned i = 0; i < BACKUP_FLAGS; i++)
		if (slice_eq(name, slice_str(backup_flag_names[i]))) {
			*flags |= (uint8_t)(1u << i);
			return true;
		}
	return false;
}

static void end_message(struct mail_restore *r)
{
	const json_t *flags = json_object_get(r->line, "flags");
	struct slice keywords[MAILGROUP_KEYWORDS_MAX];
	struct adopt_message message = {
		.uid = (uint32_t)field_number(r->line, "uid"),
		.date_s = (int64_t)field_number(r->line, "date"),
		.zone_min = (int16_t)field_number(r->line, "zone"),
		.keywords.names = keywords,
	};
	struct arena arena = { 0 };
	const json_t *flag;

	FIELD_EACH (flags, flag) {
		struct slice name = field_to_text(flag, &arena);

		if (!take_system_flag(name, &message.flags) &&
		    message.keywords.count < MAILGROUP_KEYWORDS_MAX)
			keywords[message.keywords.count++] = name;
	}
	message.resource = buf_slice(&r->resource);
	adopt_writer_end(r->writer, &message);
	arena_fini(&arena);
	r->messages++;
}

/* Collections have only resources, and other mailboxes have none. */
static bool take_resource(struct mail_restore *r)
{
	struct resource_record record;
	struct buf bytes = { 0 };
	bool valid;

	buf_clear(&r->resource);
	if (!names_is_collection(r->name))
		return true;
	valid = !hex_decode(slice_str(field_string(r->line, "resource")),
			    &bytes) &&
		resource_record_decode(buf_slice(&bytes), &record) &&
		resource_personal_user(record.name) ==
			field_number(r->line, "sharee");
	valid = valid && !resource_record_encode(&record, &r->resource);
	buf_fini(&bytes);
	return valid;
}

static struct flow_next take_line(struct flow *flow)
{
	const struct admin_call *call = flow->owner;
	struct mail_restore *r = admin_state(flow);

	json_decref(r->line);
	r->line = field_parse(call->input);
	if (field_number(r->line, "uid") != 0 && take_resource(r)) {
		r->left = field_number(r->line, "size");
		adopt_writer_begin(r->writer, &r->place);
		if (r->left == 0)
			end_message(r);
		return flow_go(flow, INPUT);
	}
	if (!json_object_get(r->line, "seen") && !field_flag(r->line, "end"))
		return flow_end(flow, ERR_SYNTAX);
	adopt_writer_flush(r->writer);
	return admin_await_event(flow, FLUSHED);
}

static struct flow_next take_bytes(struct flow *flow)
{
	const struct admin_call *call = flow->owner;
	struct mail_restore *r = admin_state(flow);

	adopt_writer_add(r->writer, call->input);
	r->left -= call->input.len;
	if (r->left == 0)
		end_message(r);
	return flow_go(flow, INPUT);
}

static struct flow_next await_flushed(struct flow *flow)
{
	const struct mail_restore *r = admin_state(flow);

	if (!adopt_writer_progress(r->writer).idle)
		return admin_await_event(flow, FLUSHED);
	return flow_go(flow, json_object_get(r->line, "seen") ? SEEN : UIDNEXT);
}

/* ---- other readers' \Seen ---- */

static enum err find_reader(struct flow *flow, struct store_txn *txn)
{
	struct mail_restore *r = admin_state(flow);
	struct slice name = slice_str(field_string(r->line, "seen"));
	struct directory_user user;

	r->reader = directory_user_find(txn, name, &user) ? user.id : 0;
	return ERR_NONE;
}

static void sync_seen(struct mail_restore *r, uint64_t user,
		      const struct uidset *uids)
{
	struct mailgroup_adopt_flags *all =
		mem_zalloc(MAILGROUP_ROWS_MAX, sizeof(*all));
	struct mailgroup_adopt_sync command = { .target = r->place.target,
						.user = user,
						.seen_only = true,
						.messages = all };

	for (size_t i = 0; i < uids->count; i++)
		for (uint64_t uid = uids->ranges[i].first;
		     uid <= uids->ranges[i].last; uid++)
			all[command.count++] = (struct mailgroup_adopt_flags){
				.uid = (uint32_t)uid, .flags = MAILGROUP_SEEN
			};
	adopt_sync(&r->op, r->place.group, &command, answered);
	mem_free(all);
}

/* A reader who no longer exists is skipped. */
static struct flow_next set_seen(struct flow *flow)
{
	struct mail_restore *r = admin_state(flow);
	struct mailgroup_store store = { .mailbox = r->place.target.mailbox,
					 .mode = MAILGROUP_STORE_ADD,
					 .flags = MAILGROUP_SEEN,
					 .mask = MAILGROUP_SEEN };
	enum err err = flow_read(flow, 0, find_reader);

	uidset_clear(&r->seen);
	if (!field_to_uids(json_object_get(r->line, "uids"), &r->seen) ||
	    uidset_size(&r->seen) > MAILGROUP_ROWS_MAX)
		err = ERR_SYNTAX;
	if (err || r->reader == 0)
		return flow_check(flow, err, INPUT);
	if (r->place.target.token != 0) {
		sync_seen(r, r->reader, &r->seen);
		return flow_wait(INPUT);
	}
	store.user = r->reader;
	store.uids = r->seen;
	err = mailgroup_store_encode(&store, flow_command(flow));
	return flow_propose(flow, r->place.group, MAILGROUP_STORE, err, INPUT);
}

/* ---- the end ---- */

static struct flow_next set_uidnext(struct flow *flow)
{
	struct mail_restore *r = admin_state(flow);

	if (r->place.target.token == 0)
		return flow_end(flow, ERR_NONE);
	return mark(r, field_number(r->args, "uidnext"), 0, SWITCH);
}

static struct flow_next switch_mailbox(struct flow *flow)
{
	struct mail_restore *r = admin_state(flow);
	struct directory_migration_switch command = {
		.top = r->name,
		.token = r->place.target.token,
	};

	if (admin_is_gone(flow->owner))
		return flow_end(flow, ERR_CLOSED);
	/* Of two versions of a resource in a snapshot, the newer one stays. */
	if (r->op.mail.exists != r->messages && !names_is_collection(r->name))
		return flow_end(flow, ERR_CORRUPT);
	adopt_switch(&r->op, &command, answered);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "open the mailbox", begin, THEN(UNSTAGE, RAISE, WRITER) },
	[UNSTAGE] = { "drop an earlier attempt", unstage, THEN(STAGE) },
	[STAGE] = { "stage a mailbox", stage, THEN(MODSEQ) },
	[MODSEQ] = { "raise the MODSEQ", set_modseq, THEN(WRITER) },
	[RAISE] = { "raise UIDNEXT", raise_counters, THEN(WRITER) },
	[WRITER] = { "open the writer", open_writer, THEN(INPUT) },
	[INPUT] = { "wait for room and input", await_input,
		    THEN(INPUT, LINE, BYTES), WAITS_LONG },
	[LINE] = { "take a line", take_line, THEN(INPUT, FLUSHED) },
	[BYTES] = { "take a message's bytes", take_bytes, THEN(INPUT) },
	[FLUSHED] = { "store the messages", await_flushed,
		      THEN(FLUSHED, SEEN, UIDNEXT) },
	[SEEN] = { "set a reader's flags", set_seen, THEN(INPUT) },
	[UIDNEXT] = { "set UIDNEXT", set_uidnext, THEN(SWITCH) },
	[SWITCH] = { "show the staged mailbox", switch_mailbox, THEN_END },
};

static void report_failure(struct adopt_op *op)
{
	struct flow *flow = op->owner;
	const struct mail_restore *r = admin_state(flow);

	admin_fail(flow->owner, flow->err, "cannot restore %.*s: %s",
		   SLICE_FMT(r->name), adopt_err_text(flow->err));
}

static void finish(struct admin_call *call)
{
	struct mail_restore *r = call->state;
	struct directory_migration_abort command = { r->name,
						     r->place.target.token };

	if (r->writer)
		adopt_writer_free(&r->writer);
	if (!call->flow.err)
		admin_ok(call,
			 FIELDS("renewed",
				json_boolean(r->op.directory.renewed > 0)));
	else if (command.token != 0 && !call->node->stopping)
		adopt_abort(&r->op, &command, report_failure);
	else
		report_failure(&r->op);
}

static void fini(struct admin_call *call)
{
	struct mail_restore *r = call->state;

	adopt_op_fini(&r->op);
	buf_fini(&r->resource);
	uidset_fini(&r->seen);
	json_decref(r->line);
}

void admin_restore_mail(struct admin_call *call)
{
	struct mail_restore *r = admin_new_state(call, sizeof(*r), fini);

	r->args = call->args;
	r->name = slice_str(field_string(call->args, "name"));
	adopt_op_init(&r->op, call->node, call->flow.home, &call->flow);
	admin_start(call, steps, ARRAY_LEN(steps), finish);
}
