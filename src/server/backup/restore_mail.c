/*
 * restore.mail: messages with given UIDs into one mailbox, which exists.
 *
 *   replace:  BEGIN -> STAGE -> MARK -> input -> MARK -> SWITCH
 *   merge:                              input
 *
 * The request has "name", and either "merge", the mailbox id, or "uidvalidity",
 * "uidnext" and "modseq". The input is made of these lines:
 *
 *   {"uid","size","date","zone","flags":[...]}, followed by `size` bytes
 *     and with "resource", its record in hexadecimal, in a collection
 *   {"seen":USER,"uids":"1:5"}, for readers other than the owner
 *   {"end":true}
 *
 * Clients see a replacement only after the switch; one that fails is aborted.
 * The call never ends while a command is under way.
 */
#include "base/base64.h"
#include "base/mem.h"
#include "cluster/mailgroup/resource/resource.h"
#include "node/jobs/adopt.h"
#include "node/jobs/adopt_writer.h"
#include "server/admin/admin_call.h"
#include "server/backup/fields.h"
#include "server/conn/server.h"

#define LINE_MAX_BYTES 65536

struct mail_restore;

typedef void mail_step(struct mail_restore *r);

struct mail_restore {
	struct admin_call *call;
	struct slice name;
	struct adopt_place place; /* with a token: staged, not yet switched */
	struct adopt_op op;
	mail_step *then; /* NULL: no command is under way */
	struct adopt_writer *writer;
	struct buf text;
	struct buf resource; /* the current message's record, if it is one */
	json_t *line;        /* the one being carried out */
	mail_step *idle;     /* runs when the writer has committed all */
	uint64_t left;       /* bytes of the message still to come */
	uint64_t messages;   /* received */
	enum err err;
};

/* ---- the end ---- */

static void fini(struct admin_call *call)
{
	struct mail_restore *r = call->state;

	if (r->writer)
		adopt_writer_free(&r->writer);
	adopt_op_fini(&r->op);
	buf_fini(&r->text);
	buf_fini(&r->resource);
	json_decref(r->line);
	mem_free(r);
}

static void tell_failure(struct mail_restore *r)
{
	admin_fail(r->call, r->err, "cannot restore %.*s: %s",
		   SLICE_FMT(r->name), adopt_err_text(r->err));
}

static void aborted(struct adopt_op *op)
{
	tell_failure(op->owner);
}

static void fail(struct mail_restore *r, enum err err)
{
	struct directory_migration_abort command = { r->name,
						     r->place.target.token };

	r->err = err;
	if (r->writer)
		adopt_writer_free(&r->writer);
	if (command.token == 0 || r->call->node->stopping) {
		tell_failure(r);
		return;
	}
	r->then = tell_failure;
	adopt_abort(&r->op, &command, aborted);
}

static void succeed(struct mail_restore *r)
{
	admin_ok(r->call,
		 json_pack("{s:b}", "renewed", r->op.directory.renewed > 0));
}

static void go_on(struct mail_restore *r, enum err err)
{
	mail_step *then = r->then;

	r->then = NULL;
	if (!err && then != succeed && admin_is_gone(r->call))
		err = ERR_CLOSED;
	if (err)
		fail(r, err);
	else
		then(r);
}

static void answered(struct adopt_op *op)
{
	go_on(op->owner, op->err);
}

static void mark(struct mail_restore *r, uint64_t uidnext, uint64_t modseq,
		 mail_step *then)
{
	struct mailgroup_adopt_mark command = { .target = r->place.target,
						.uidnext = (uint32_t)uidnext,
						.modseq = modseq };

	r->then = then;
	adopt_mark(&r->op, r->place.group, &command, answered);
}

static void marked(struct mail_restore *r)
{
	struct directory_migration_switch command = {
		.top = r->name,
		.token = r->place.target.token,
	};

	/* A snapshot can have two versions of a resource; the newer one stays.
	 */
	if (r->op.mail.exists != r->messages && !names_is_collection(r->name)) {
		fail(r, ERR_CORRUPT);
		return;
	}
	r->then = succeed;
	adopt_switch(&r->op, &command, answered);
}

static void finish(struct mail_restore *r)
{
	if (r->place.target.token == 0)
		succeed(r);
	else
		mark(r, field_number(r->call->args, "uidnext"), 0, marked);
}

/* ---- other readers' \Seen ---- */

static void resume(struct mail_restore *r)
{
	admin_resume(r->call);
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
	r->then = resume;
	adopt_sync(&r->op, r->place.group, &command, answered);
	mem_free(all);
}

static void stored(struct proposal *proposal)
{
	struct admin_call *call = proposal->owner;

	go_on(call->state, proposal->err);
}

static void store_seen(struct mail_restore *r, uint64_t user,
		       const struct uidset *uids)
{
	struct mailgroup_store command = { .mailbox = r->place.target.mailbox,
					   .user = user,
					   .mode = MAILGROUP_STORE_ADD,
					   .flags = MAILGROUP_SEEN,
					   .mask = MAILGROUP_SEEN,
					   .uids = *uids };
	struct admin_call *call = r->call;
	struct proposer *proposer = node_proposer(call->node, r->place.group);
	enum err err = mailgroup_store_encode(&command, admin_body(call));

	if (err || !proposer) {
		fail(r, err ? err : ERR_UNAVAILABLE);
		return;
	}
	call->proposal.kind = MAILGROUP_STORE;
	call->proposal.version = MAILGROUP_COMMAND_VERSION;
	r->then = resume;
	proposer_propose(proposer, &call->proposal, stored);
}

static enum err read_begin(struct mail_restore *r, struct store_txn **txn_r)
{
	struct store_env *env = replica_env(node_directory(r->call->node));

	return env ? store_read_begin(env, txn_r) : ERR_UNAVAILABLE;
}

/* A reader who no longer exists is skipped. */
static void set_seen(struct mail_restore *r)
{
	struct slice name = slice_str(field_string(r->line, "seen"));
	struct directory_user user;
	struct uidset uids = { 0 };
	struct store_txn *txn;
	enum err err = read_begin(r, &txn);
	bool found = !err && directory_user_find(txn, name, &user);

	if (!err) {
		err = store_txn_error(txn);
		store_end(&txn);
	}
	if (!field_to_uids(json_object_get(r->line, "uids"), &uids) ||
	    uidset_size(&uids) > MAILGROUP_ROWS_MAX)
		err = ERR_SYNTAX;
	if (err)
		fail(r, err);
	else if (!found)
		resume(r);
	else if (r->place.target.token != 0)
		sync_seen(r, user.id, &uids);
	else
		store_seen(r, user.id, &uids);
	uidset_fini(&uids);
}

/* ---- messages ---- */

static void writer_moved(void *arg)
{
	struct mail_restore *r = arg;
	struct adopt_progress progress = adopt_writer_progress(r->writer);
	mail_step *idle = r->idle;

	if (r->then)
		return;
	if (progress.err) {
		fail(r, progress.err);
	} else if (idle && progress.idle) {
		r->idle = NULL;
		idle(r);
	} else if (!idle && adopt_writer_has_room(r->writer)) {
		resume(r);
	}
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

	buf_clear(&r->resource);
	return !names_is_collection(r->name) ||
	       (!hex_decode(slice_str(field_string(r->line, "resource")),
			    &r->resource) &&
		resource_record_decode(buf_slice(&r->resource), &record));
}

static void take_line(struct mail_restore *r)
{
	json_decref(r->line);
	r->line = field_parse(buf_slice(&r->text));
	buf_clear(&r->text);
	if (field_number(r->line, "uid") != 0 && take_resource(r)) {
		r->left = field_number(r->line, "size");
		adopt_writer_begin(r->writer, &r->place);
		if (r->left == 0)
			end_message(r);
	} else if (json_object_get(r->line, "seen")) {
		r->idle = set_seen;
		adopt_writer_flush(r->writer);
	} else if (field_flag(r->line, "end")) {
		r->idle = finish;
		adopt_writer_flush(r->writer);
	} else {
		fail(r, ERR_SYNTAX);
	}
}

static size_t take_input(struct admin_call *call, struct slice in)
{
	struct mail_restore *r = call->state;
	size_t len;

	if (r->then || !r->writer)
		return 0;
	if (admin_is_gone(call)) {
		fail(r, ERR_CLOSED);
		return 0;
	}
	if (r->idle || !adopt_writer_has_room(r->writer))
		return 0;
	if (r->left > 0) {
		len = r->left < in.len ? (size_t)r->left : in.len;
		adopt_writer_add(r->writer, slice_first(in, len));
		r->left -= len;
		if (r->left == 0)
			end_message(r);
		return len;
	}
	len = slice_find(in, '\n');
	buf_add_slice(&r->text, slice_first(in, len));
	if (r->text.len > LINE_MAX_BYTES)
		fail(r, ERR_LIMIT);
	else if (len < in.len)
		take_line(r);
	return len < in.len ? len + 1 : len;
}

static void take_messages(struct mail_restore *r)
{
	struct node *node = r->call->node;

	r->writer = adopt_writer_new(node, node->main, &node->server->uploads,
				     writer_moved, r);
	resume(r);
}

/* ---- opening ---- */

static void set_modseq(struct mail_restore *r)
{
	r->place.target = adopt_target_of(&r->op.directory);
	mark(r, 0, field_number(r->call->args, "modseq"), take_messages);
}

/* The switch moves mail of the replaced mailbox into the restored one. */
static void staged(struct adopt_op *op)
{
	go_on(op->owner, op->err == ERR_EXISTS ? ERR_NONE : op->err);
}

static void stage_as(struct mail_restore *r, uint64_t uidvalidity,
		     mail_step *then)
{
	struct directory_migration_stage command = {
		.top = r->name,
		.token = r->place.target.token,
		.staged = { .name = r->name,
			    .uidvalidity = (uint32_t)uidvalidity },
	};

	r->then = then;
	adopt_stage(&r->op, &command, staged);
}

static void stage(struct mail_restore *r)
{
	stage_as(r, field_number(r->call->args, "uidvalidity"), set_modseq);
}

/* What an interrupted run has staged may be of another snapshot. */
static void begun(struct mail_restore *r)
{
	const struct directory_migration_result *result = &r->op.directory;

	r->place.group = result->group;
	r->place.user = result->user;
	r->place.target.token = result->token;
	if (result->migration == result->token)
		stage(r);
	else
		stage_as(r, 0, stage);
}

static void open_merge(struct mail_restore *r)
{
	struct directory_mailbox mailbox;
	struct store_txn *txn;
	enum err err = read_begin(r, &txn);

	if (!err) {
		if (!directory_mailbox_find(txn, r->name, &mailbox) ||
		    mailbox.id != field_number(r->call->args, "merge"))
			err = ERR_GONE;
		store_end(&txn);
	}
	if (err) {
		fail(r, err);
		return;
	}
	r->place = (struct adopt_place){
		.group = mailbox.group,
		.target = { .mailbox = mailbox.id, .root = mailbox.root },
		.user = names_is_personal(r->name) ? mailbox.root : 0,
	};
	take_messages(r);
}

void admin_restore_mail(struct admin_call *call)
{
	struct mail_restore *r = mem_zalloc(1, sizeof(*r));
	struct directory_migration_begin begin = {
		.top = slice_str(field_string(call->args, "name")),
		.kind = DIRECTORY_MIGRATION_FOLDER,
	};

	r->call = call;
	r->name = begin.top;
	adopt_op_init(&r->op, call->node, io_loop_executor(call->node->main),
		      r);
	call->state = r;
	call->fini = fini;
	admin_set_raw(call, take_input);
	if (field_number(call->args, "merge") != 0) {
		open_merge(r);
		return;
	}
	r->then = begun;
	adopt_begin(&r->op, &begin, answered);
}
