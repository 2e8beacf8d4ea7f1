/*
 * The port of the pull core: staged mailboxes, through adopt.h.
 */
#include "base/fault.h"
#include "base/panic.h"
#include "cluster/directory/annotation/shared_seen.h"
#include "node/settings/user_names.h"
#include "server/core/conn/server.h"
#include "server/migration/migrate/compare/view_reader.h"
#include "server/migration/migrate/migrator_impl.h"

static struct migrator *migrator_of(struct pull_port *port)
{
	return container_of(port, struct migrator, port);
}

static struct mailgroup_adopt_target target_of(const struct migrator *migrator,
					       uint64_t mailbox)
{
	return (struct mailgroup_adopt_target){
		.mailbox = mailbox,
		.root = migrator->begun.root,
		.token = migrator->begun.token,
	};
}

/* ---- proposals ---- */

/* A pass that was interrupted gets no answer. */
void migrator_stored(struct migrator *migrator, enum err err, const char *what)
{
	MUST(migrator->storing);
	migrator->storing = false;
	if (err) {
		migrator_store_failed(migrator, err, what);
	} else if (old_server_is_running(&migrator->server)) {
		pull_stored(migrator->pull, migrator->op.directory.mailbox,
			    &migrator->op.mail);
		old_server_pump(&migrator->server);
	}
	migrator_wake(migrator);
}

static void stored(struct adopt_op *op)
{
	migrator_stored(op->owner, op->err, "cannot store mail");
}

static void staged(struct adopt_op *op)
{
	struct migrator *migrator = op->owner;

	if (op->err == ERR_EXISTS && migrator->request.merge)
		op->err = ERR_NONE;
	if (op->err == ERR_EXISTS || op->err == ERR_INVALID)
		migrator_fail(
			migrator, op->err, "cannot store %s: %s",
			buf_cstr(&migrator->staging),
			op->err == ERR_EXISTS
				? "a mailbox of this name in this cluster has "
				  "messages; keep both with --merge, or see "
				  "`murderctl user remove`"
				: "its name or ACL is not valid here");
	stored(op);
}

static void stage(struct pull_port *port, const struct directory_staged *wanted)
{
	struct migrator *migrator = migrator_of(port);
	struct directory_migration_stage command = {
		.top = migrator->top,
		.token = migrator->begun.token,
		.staged = *wanted,
	};

	command.staged.reuse = migrator->request.reuse_uidvalidity;
	buf_set(&migrator->staging, wanted->name);
	migrator->storing = true;
	adopt_stage(&migrator->op, &command, staged);
}

static void sync_flags(struct pull_port *port,
		       struct mailgroup_adopt_sync *command)
{
	struct migrator *migrator = migrator_of(port);

	command->target = target_of(migrator, command->target.mailbox);
	if (!command->seen_only)
		command->user = migrator->begun.user;
	migrator->storing = true;
	adopt_sync(&migrator->op, migrator->begun.group, command, stored);
}

static void mark(struct pull_port *port, struct mailgroup_adopt_mark *command)
{
	struct migrator *migrator = migrator_of(port);

	migrator->mark = *command;
	migrator->mark.target = target_of(migrator, command->target.mailbox);
	migrator->marking = true;
	adopt_writer_flush(migrator->writer);
}

/* ---- messages ---- */

static void writer_moved(void *arg)
{
	struct migrator *migrator = arg;
	struct adopt_progress progress =
		adopt_writer_progress(migrator->writer);

	if (progress.err == ERR_EXISTS) {
		old_server_end(&migrator->server, ERR_EXISTS,
			       "a sample differs");
	} else if (progress.err) {
		migrator_store_failed(migrator, progress.err,
				      "cannot store messages");
	} else if (migrator->marking && progress.idle &&
		   old_server_is_running(&migrator->server)) {
		migrator->marking = false;
		migrator->storing = true;
		adopt_mark(&migrator->op, migrator->begun.group,
			   &migrator->mark, stored);
	}
	if (adopt_writer_has_room(migrator->writer))
		old_server_pump(&migrator->server);
	migrator_wake(migrator);
}

static void message_begin(struct pull_port *port, uint64_t mailbox)
{
	struct migrator *migrator = migrator_of(port);
	const struct adopt_place place = {
		.group = migrator->begun.group,
		.target = target_of(migrator, mailbox),
		.user = migrator->begun.user,
	};

	adopt_writer_begin(migrator->writer, &place);
}

static void message_add(struct pull_port *port, struct slice bytes)
{
	adopt_writer_add(migrator_of(port)->writer, bytes);
}

static void message_end(struct pull_port *port,
			const struct adopt_message *message)
{
	struct adopt_writer *writer = migrator_of(port)->writer;

	if (message)
		adopt_writer_end(writer, message);
	else
		adopt_writer_cancel(writer);
	CRASH_POINT("migrate_message");
}

static bool has_room(struct pull_port *port)
{
	return adopt_writer_has_room(migrator_of(port)->writer);
}

/* ---- the rest of the port ---- */

static bool known_acl(struct pull_port *port, struct slice name,
		      struct buf *acl)
{
	struct migrator *migrator = migrator_of(port);
	struct directory_mailbox mailbox;
	struct store_txn *txn;
	bool found;

	if (!migrator->located || !migrator_read(migrator, &txn))
		return false;
	found = directory_mailbox_find(txn, name, &mailbox) &&
		mailbox.group == 0;
	if (found)
		buf_add_slice(acl, mailbox.acl);
	(void)migrator_read_end(migrator, &txn);
	return found;
}

/* A malformed response breaks the core between two passes too. */
static void pass_done(struct pull_port *port, const char *error)
{
	struct migrator *migrator = migrator_of(port);

	if (error && !pull_was_put_off(migrator->pull))
		migrator_fail(migrator, ERR_CANNOT, "%.*s: %s",
			      SLICE_FMT(migrator->backend.name), error);
	else
		old_server_end(&migrator->server, error ? ERR_BUSY : ERR_NONE,
			       error);
}

void migrator_open_store(struct migrator *migrator)
{
	struct node *node = migrator->node;
	struct pull_config config = {
		.top = migrator->top,
		.user = migrator->user,
		.cyrus = migrator->located,
		.all_domains = migrator->all_domains,
		.exclude = migrator->request.exclude,
		.dry_run = migrator->request.dry_run,
		.accept_loss = migrator->request.accept_loss,
		.copies_metadata = true,
		.message_max = node->settings->message_max,
		.shared_seen = migrator->request.shared_seen,
		.respell = view_respell,
		.respell_arg = node,
	};

	user_names_view(node->settings,
			migrator->user.len > 0 ? migrator->user
					       : migrator->request.reader,
			&config.view);
	migrator->port = (struct pull_port){
		.stage = stage,
		.sync = sync_flags,
		.mark = mark,
		.message_begin = message_begin,
		.message_add = message_add,
		.message_end = message_end,
		.has_room = has_room,
		.annotate = migrator_annotate,
		.known_acl = known_acl,
		.pass_done = pass_done,
	};
	migrator->pull = pull_new(&config, &migrator->port);
	migrator_new_writer(migrator);
}

void migrator_new_writer(struct migrator *migrator)
{
	struct node *node = migrator->node;

	if (migrator->writer)
		adopt_writer_free(&migrator->writer);
	migrator->marking = false;
	migrator->writer =
		adopt_writer_new(node, node->main, &node->server->uploads,
				 writer_moved, migrator);
}

void migrator_close_store(struct migrator *migrator)
{
	if (migrator->pull)
		migrator->result.copied += pull_counts(migrator->pull)->copied;
	pull_free(&migrator->pull);
	if (migrator->writer)
		adopt_writer_free(&migrator->writer);
	migrator->marking = false;
}
