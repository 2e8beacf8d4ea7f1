/*
 * Messages from the admin socket into a mailbox (ingest.h).
 *
 * Those with given UIDs go to an adopt_writer, whose commands can be repeated.
 * An APPEND cannot, so those batches are committed one at a time, and the call
 * does not end while one is under way.
 */
#include "server/admin/import/ingest.h"

#include "base/panic.h"
#include "server/admin/admin_mail.h"
#include "server/admin/backup/fields.h"
#include "server/health/stalls.h"
#include "server/core/conn/server.h"
#include "server/mail/mailbox/mail_save.h"

#define BATCH_BYTES (4 * 1024 * 1024) /* on their way to disk */

void ingest_init(struct admin_call *call, const struct ingest_source *source)
{
	struct ingest *ingest = call->state;

	ingest->source = source;
	ingest->what = "message";
	adopt_op_init(&ingest->op, call->node, call->flow.home, &call->flow);
}

void ingest_fini(struct admin_call *call)
{
	struct ingest *ingest = call->state;

	if (ingest->writer)
		adopt_writer_free(&ingest->writer);
	save_free(&ingest->save);
	adopt_op_fini(&ingest->op);
	json_decref(ingest->line);
	arena_fini(&ingest->arena);
	buf_fini(&ingest->stripped);
}

void ingest_answered(struct adopt_op *op)
{
	flow_resume_written(op->owner, op->err);
}

enum err ingest_locate(struct flow *flow, struct store_txn *txn)
{
	struct ingest *ingest = admin_state(flow);

	return admin_mail_locate(txn, ingest->place.target.mailbox,
				 &ingest->place.group);
}

struct flow_next ingest_mark(struct flow *flow, uint32_t uidnext,
			     uint64_t modseq, unsigned next)
{
	struct ingest *ingest = admin_state(flow);
	const struct mailgroup_adopt_mark command = {
		.target = ingest->place.target,
		.uidnext = uidnext,
		.modseq = modseq,
	};

	adopt_mark(&ingest->op, ingest->place.group, &command, ingest_answered);
	return flow_wait(next);
}

/* ---- a staged mailbox ---- */

enum {
	BEGIN,
	PURGE,
	STAGE,
	STAGED
};

static struct flow_next begin_migration(struct flow *flow)
{
	struct ingest *ingest = admin_state(flow);
	const struct directory_migration_begin command = {
		.top = ingest->name,
		.kind = DIRECTORY_MIGRATION_FOLDER,
	};

	adopt_begin(&ingest->op, &command, ingest_answered);
	return flow_wait(PURGE);
}

/* ERR_EXISTS only says that the replaced mailbox has mail. */
static void stage_answered(struct adopt_op *op)
{
	flow_resume_written(op->owner,
			    op->err == ERR_EXISTS ? ERR_NONE : op->err);
}

static struct flow_next stage_as(struct ingest *ingest,
				 struct directory_staged staged, unsigned next)
{
	const struct directory_migration_stage command = {
		.top = ingest->name,
		.token = ingest->place.target.token,
		.staged = staged,
	};

	adopt_stage(&ingest->op, &command, stage_answered);
	return flow_wait(next);
}

/* An interrupted run may have had another source with this UIDVALIDITY. */
static struct flow_next purge_earlier(struct flow *flow)
{
	struct ingest *ingest = admin_state(flow);
	const struct directory_migration_result *begun = &ingest->op.directory;

	ingest->place.group = begun->group;
	ingest->place.user = begun->user;
	ingest->place.target.token = begun->token;
	if (begun->migration == begun->token) /* it has taken none over */
		return flow_go(flow, STAGE);
	return stage_as(ingest,
			(struct directory_staged){ .name = ingest->name },
			STAGE);
}

static struct flow_next stage(struct flow *flow)
{
	struct ingest *ingest = admin_state(flow);

	return stage_as(ingest, ingest->staged, STAGED);
}

static struct flow_next note_staged(struct flow *flow)
{
	struct ingest *ingest = admin_state(flow);

	ingest->place.target = adopt_target_of(&ingest->op.directory);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step stage_steps[] = {
	[BEGIN] = { "begin to replace it", begin_migration, THEN(PURGE) },
	[PURGE] = { "drop an earlier attempt", purge_earlier, THEN(STAGE) },
	[STAGE] = { "stage a mailbox", stage, THEN(STAGED) },
	[STAGED] = { "note its id", note_staged, THEN_END },
};

struct flow_next ingest_stage(struct flow *flow, uint32_t uidvalidity,
			      bool reuse, unsigned next)
{
	static const struct flow_table table =
		FLOW_TABLE("staging a mailbox", stage_steps);
	struct ingest *ingest = admin_state(flow);

	MUST(ingest->way != INGEST_REPLACE);
	ingest->way = INGEST_REPLACE;
	ingest->staged = (struct directory_staged){ .name = ingest->name,
						    .uidvalidity = uidvalidity,
						    .reuse = reuse };
	return flow_call(flow, &table, next);
}

struct flow_next ingest_switch(struct flow *flow, unsigned next)
{
	struct ingest *ingest = admin_state(flow);
	const struct directory_migration_switch command = {
		.top = ingest->name,
		.token = ingest->place.target.token,
	};

	MUST(ingest->way == INGEST_REPLACE);
	if (admin_is_gone(flow->owner))
		return flow_end(flow, ERR_CLOSED);
	/* Of two versions of a resource in a snapshot, the newer one stays. */
	if (ingest->op.mail.exists != ingest->stored &&
	    !names_is_collection(ingest->name))
		return flow_end(flow, ERR_CORRUPT);
	adopt_switch(&ingest->op, &command, ingest_answered);
	return flow_wait(next);
}

/* If this fails, the next run or holds.c purges the mail. */
static void abort_migration(struct ingest *ingest, adopt_done *done)
{
	const struct directory_migration_abort command = {
		.top = ingest->name,
		.token = ingest->place.target.token,
	};

	MUST(command.token != 0); /* which would abort that of any run */
	ingest->place.target.token = 0;
	adopt_abort(&ingest->op, &command, done);
}

static void resume_anyway(struct adopt_op *op)
{
	flow_resume(op->owner, ERR_NONE);
}

struct flow_next ingest_unstage(struct flow *flow, unsigned next)
{
	struct ingest *ingest = admin_state(flow);

	MUST(!ingest->writer);
	ingest->way = INGEST_APPEND;
	abort_migration(ingest, resume_anyway);
	return flow_wait(next);
}

static void report_failure(struct adopt_op *op)
{
	struct flow *flow = op->owner;
	const struct ingest *ingest = admin_state(flow);

	ingest->report_failure(flow->owner);
}

void ingest_fail(struct admin_call *call, admin_step *report)
{
	struct ingest *ingest = call->state;

	MUST(call->flow.err);
	if (ingest->writer)
		adopt_writer_free(&ingest->writer);
	ingest->report_failure = report;
	if (ingest->place.target.token != 0 && !call->node->stopping)
		abort_migration(ingest, report_failure);
	else
		report(call);
}

/* ---- messages ---- */

enum {
	INPUT,
	LINE,
	BYTES,
	COMMIT,
	FOLLOW,
	COMMITTED,
	FLUSH
};

static void count_stored(struct admin_call *call, uint64_t stored)
{
	struct ingest *ingest = call->state;

	MUST(stored >= ingest->stored);
	if (stored > ingest->stored && ingest->source->reports_progress &&
	    ingest->way != INGEST_REPLACE)
		admin_progress(call, FIELDS("messages", stored));
	ingest->stored = stored;
}

static void writer_changed(void *arg)
{
	struct admin_call *call = arg;
	const struct ingest *ingest = call->state;
	struct adopt_progress progress = adopt_writer_progress(ingest->writer);

	count_stored(call, progress.messages);
	admin_wake(call, progress.err);
}

static void save_changed(struct save *save, void *call)
{
	admin_wake(call, save_err(save));
}

static struct flow_next await_input(struct flow *flow)
{
	const struct ingest *ingest = admin_state(flow);
	enum err err = ERR_NONE;
	bool has_room = true;

	if (ingest->writer) {
		err = adopt_writer_progress(ingest->writer).err;
		has_room = adopt_writer_has_room(ingest->writer);
	} else if (ingest->save) {
		err = save_err(ingest->save);
		has_room = ingest->left == 0 || save_has_room(ingest->save);
	}
	if (err)
		return flow_end(flow, err);
	if (!has_room)
		return admin_await_event(flow, INPUT);
	if (ingest->left > 0)
		return admin_await_bytes(flow, ingest->left, BYTES);
	return admin_await_line(flow, LINE);
}

/* A keyword that is named twice, in any case, counts once. */
static void read_flags(struct ingest *ingest, struct adopt_message *message)
{
	const json_t *flags = json_object_get(ingest->line, "flags");
	struct slice *keywords = arena_zalloc(
		&ingest->arena, json_array_size(flags) + 1, sizeof(*keywords));
	size_t count = 0;
	const json_t *flag;

	FIELD_EACH (flags, flag) {
		struct slice name = field_to_text(flag, &ingest->arena);
		unsigned bit = backup_flag_number(name);
		size_t at = 0;

		while (at < count && !slice_eq_nocase(keywords[at], name))
			at++;
		if (bit < BACKUP_FLAGS)
			message->flags |= (uint8_t)(1U << bit);
		else if (at == count)
			keywords[count++] = arena_slice(&ingest->arena, name);
	}
	message->keywords = (struct mailgroup_keyword_list){ keywords, count };
}

static enum err begin_message(struct flow *flow)
{
	struct ingest *ingest = admin_state(flow);
	struct ingest_entry *entry = &ingest->batch[ingest->count];
	uint64_t size = field_number(ingest->line, "size");
	uint64_t uid = field_number(ingest->line, "uid");
	enum err err;

	MUST(ingest->count < INGEST_BATCH_MESSAGES);
	if (!json_is_object(ingest->line) || size > INT64_MAX)
		return ERR_SYNTAX;
	entry->message = (struct adopt_message){
		.uid = uid <= MAILGROUP_ADOPT_UID_MAX ? (uint32_t)uid : 0,
		.date_s = (int64_t)field_number(ingest->line, "date"),
		.zone_min = (int16_t)field_number(ingest->line, "zone"),
	};
	read_flags(ingest, &entry->message);
	err = ingest->source->admit(flow, size, &entry->message);
	if (err)
		return err;
	ingest->strip = (struct mail_strip){ 0 };
	ingest->left = size;
	if (ingest->writer) {
		adopt_writer_begin(ingest->writer, &ingest->place);
		return ERR_NONE;
	}
	if (!ingest->save) {
		ingest->save = mail_save_new(flow->node, flow->loop);
		save_add_group(ingest->save, ingest->place.group);
		save_listen(ingest->save, save_changed, flow->owner);
	}
	entry->body = save_begin(ingest->save, SAVE_UPLOAD);
	return ERR_NONE;
}

static struct flow_next end_message(struct flow *flow)
{
	struct ingest *ingest = admin_state(flow);
	const struct ingest_entry *entry = &ingest->batch[ingest->count];

	MUST(ingest->left == 0);
	if (ingest->writer) {
		adopt_writer_end(ingest->writer, &entry->message);
		arena_clear(&ingest->arena);
		return flow_go(flow, INPUT);
	}
	save_end(entry->body);
	if (++ingest->count < INGEST_BATCH_MESSAGES &&
	    ingest->batch_bytes < BATCH_BYTES)
		return flow_go(flow, INPUT);
	return flow_go(flow, COMMIT);
}

static bool is_message(const json_t *line)
{
	return !field_flag(line, "end") && !json_object_get(line, "seen");
}

static struct flow_next take_line(struct flow *flow)
{
	const struct admin_call *call = flow->owner;
	struct ingest *ingest = admin_state(flow);
	enum err err;

	json_decref(ingest->line);
	ingest->line = field_parse(call->input);
	if (is_message(ingest->line)) {
		err = begin_message(flow);
		if (!err && ingest->left == 0)
			return end_message(flow);
		return flow_check(flow, err == ERR_END ? ERR_NONE : err, INPUT);
	}
	if (!ingest->writer)
		return flow_go(flow, ingest->count > 0 ? COMMIT : FLOW_DONE);
	adopt_writer_flush(ingest->writer);
	return admin_await_event(flow, FLUSH);
}

static struct flow_next take_bytes(struct flow *flow)
{
	const struct admin_call *call = flow->owner;
	struct ingest *ingest = admin_state(flow);
	struct slice bytes = call->input;

	MUST(bytes.len <= ingest->left);
	ingest->left -= bytes.len;
	if (ingest->source->fixes_line_ends) {
		buf_clear(&ingest->stripped);
		mail_strip_feed(&ingest->strip, bytes, &ingest->stripped);
		bytes = buf_slice(&ingest->stripped);
	}
	if (ingest->writer) {
		stalls_note_migrated(flow->node, ingest->place.target.token);
		adopt_writer_add(ingest->writer, bytes);
	} else {
		ingest->batch_bytes += bytes.len;
		(void)save_add(ingest->batch[ingest->count].body, bytes);
	}
	return ingest->left > 0 ? flow_go(flow, INPUT) : end_message(flow);
}

static enum err encode_batch(void *arg, struct save_command *command)
{
	const struct admin_call *call = arg;
	const struct ingest *ingest = call->state;
	struct mailgroup_message messages[INGEST_BATCH_MESSAGES];
	const struct mailgroup_append append = {
		.target = { .mailbox = ingest->place.target.mailbox,
			    .root = ingest->place.target.root },
		.user = ingest->place.user,
		.holders = command->holders,
		.messages = messages,
		.count = ingest->count,
	};

	for (size_t i = 0; i < ingest->count; i++) {
		const struct adopt_message *given = &ingest->batch[i].message;

		messages[i] = save_message(ingest->batch[i].body);
		messages[i].date_s = given->date_s;
		messages[i].flags = given->flags;
		messages[i].keywords = given->keywords;
	}
	command->kind = MAILGROUP_APPEND;
	return mailgroup_append_encode(&append, command->out);
}

static struct flow_next commit_batch(struct flow *flow)
{
	struct ingest *ingest = admin_state(flow);

	MUST(ingest->way == INGEST_APPEND);
	if (save_err(ingest->save))
		return flow_end(flow, save_err(ingest->save));
	if (!save_is_ready(ingest->save))
		return admin_await_event(flow, COMMIT);
	/* A new run on another node would not know of a delayed batch. */
	if (admin_poll_gone(flow->owner))
		return flow_end(flow, ERR_CLOSED);
	ingest->what = "append";
	return mail_save_commit(flow, ingest->save, ingest->place.group,
				encode_batch, COMMITTED);
}

static struct flow_next follow_user(struct flow *flow)
{
	return flow_read_directory(flow, ingest_locate, COMMIT);
}

static struct flow_next end_batch(struct flow *flow)
{
	struct ingest *ingest = admin_state(flow);

	count_stored(flow->owner, ingest->stored + ingest->count);
	save_free(&ingest->save);
	arena_clear(&ingest->arena);
	ingest->count = 0;
	ingest->batch_bytes = 0;
	ingest->what = "message";
	flow_forget_move(flow);
	return flow_go(flow, is_message(ingest->line) ? INPUT : FLOW_DONE);
}

/* A failure of the writer ends the wait before this step. */
static struct flow_next await_flush(struct flow *flow)
{
	const struct ingest *ingest = admin_state(flow);

	if (!adopt_writer_progress(ingest->writer).idle)
		return admin_await_event(flow, FLUSH);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step receive_steps[] = {
	[INPUT] = { "wait for room and input", await_input,
		    THEN(INPUT, LINE, BYTES), WAITS_LONG },
	[LINE] = { "take a line", take_line, THEN(INPUT, COMMIT, FLUSH) },
	[BYTES] = { "take a message's bytes", take_bytes, THEN(INPUT, COMMIT) },
	[COMMIT] = { "store a batch", commit_batch, THEN(COMMIT, COMMITTED),
		     IF_MOVED(FOLLOW) },
	[FOLLOW] = { "follow the user", follow_user, THEN(COMMIT) },
	[COMMITTED] = { "count the batch", end_batch, THEN(INPUT) },
	[FLUSH] = { "store the last messages", await_flush, THEN(FLUSH) },
};

struct flow_next ingest_receive(struct flow *flow, unsigned next)
{
	static const struct flow_table table =
		FLOW_TABLE("adding messages", receive_steps);
	struct ingest *ingest = admin_state(flow);
	struct node *node = flow->node;

	MUST((ingest->way == INGEST_REPLACE) ==
	     (ingest->place.target.token != 0));
	if (ingest->way != INGEST_APPEND && !ingest->writer)
		ingest->writer = adopt_writer_new(node, node->main,
						  &node->server->uploads,
						  writer_changed, flow->owner);
	return flow_call(flow, &table, next);
}
