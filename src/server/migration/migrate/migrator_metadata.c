/*
 * The pull core's `annotate`: makes the annotations of a staged mailbox equal
 * to the old server's entries, one command at a time.
 */
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/annotation/expire_approval.h"
#include "node/settings/expire_settings.h"
#include "server/migration/migrate/migrator_impl.h"

/* A command ends with the change that reaches this. */
#define CHANGES_BYTES (COMMAND_MAX / 2)

struct difference {
	struct store_txn *txn;
	const struct directory_annotate *command;
	struct slice wanted;
	struct buf changes;
	unsigned count;
	bool only_adds; /* the user may have set entries here */
};

static void add_change(struct difference *difference,
		       const struct annotation_change *change)
{
	if (difference->changes.len < CHANGES_BYTES &&
	    difference->count < ANNOTATION_CHANGES_MAX &&
	    !annotation_change_add(change, &difference->changes))
		difference->count++;
}

static bool is_wanted(struct slice wanted, struct slice name)
{
	struct annotation_change change;

	while (annotation_change_next(&wanted, &change))
		if (slice_eq(change.name, name))
			return true;
	return false;
}

/* What an earlier pass has copied, and the old server no longer has. */
static void add_removals(struct difference *difference, uint64_t user)
{
	struct directory_walk walk;
	struct annotation entry;

	annotation_walk(&walk, difference->txn, difference->command->mailbox,
			user, slice_str(user ? "/private/" : "/shared/"));
	while (annotation_next(&walk, &entry))
		if (!is_wanted(difference->wanted, entry.name))
			add_change(difference, &(struct annotation_change){
						       .is_private = user != 0,
						       .removes = true,
						       .name = entry.name });
	directory_walk_end(&walk);
}

static void add_if_different(struct difference *difference,
			     const struct annotation_change *change)
{
	const struct directory_annotate *command = difference->command;
	struct slice now;

	if (!annotation_find(difference->txn, command->mailbox,
			     change->is_private ? command->user_id
						: ANNOTATION_SHARED,
			     change->name, &now) ||
	    !slice_eq(now, change->value))
		add_change(difference, change);
}

static void find_difference(struct difference *difference)
{
	const struct directory_annotate *command = difference->command;
	struct slice rest = difference->wanted;
	struct annotation_change change;

	if (command->user_id != 0 && !difference->only_adds)
		add_removals(difference, command->user_id);
	if (command->mailbox != ANNOTATION_SERVER)
		add_removals(difference, ANNOTATION_SHARED);
	while (annotation_change_next(&rest, &change)) {
		add_if_different(difference, &change);
		/* It comes only from Cyrus, where it was in force. */
		if (slice_eq(change.name, SLICE_LIT(EXPIRE_ENTRY))) {
			change.name = SLICE_LIT(EXPIRE_APPROVAL);
			add_if_different(difference, &change);
		}
	}
}

static void annotated(struct adopt_op *op)
{
	struct migrator *migrator = op->owner;
	bool too_much = op->err == ERR_LIMIT || op->err == ERR_OVERQUOTA;

	migrator->metadata_refused = too_much;
	migrator_stored(migrator, too_much ? ERR_NONE : op->err,
			"cannot store metadata");
	migrator->metadata_refused = false;
}

enum err migrator_annotate(struct pull_port *port, uint64_t mailbox,
			   struct slice name, struct slice entries)
{
	struct migrator *migrator = container_of(port, struct migrator, port);
	struct directory_annotate command = {
		.mailbox = mailbox,
		.migration = mailbox ? migrator->begun.migration : 0,
		.staged_name = name,
	};
	struct difference difference = { .command = &command,
					 .wanted = entries };
	struct buf owner = { 0 };

	if (migrator->metadata_refused) {
		migrator->metadata_refused = false;
		return ERR_LIMIT;
	}
	if (!migrator_read(migrator, &difference.txn))
		return ERR_UNAVAILABLE;
	if (names_add_owner(migrator->top, &owner))
		command.user_id = migrator->begun.user;
	command.user = buf_slice(&owner);
	difference.only_adds =
		mailbox == ANNOTATION_SERVER && migrator->request.merge;
	find_difference(&difference);
	store_end(&difference.txn);
	command.changes = buf_slice(&difference.changes);
	if (difference.count > 0) {
		migrator->storing = true;
		adopt_annotate(&migrator->op, &command, annotated);
	}
	buf_fini(&difference.changes);
	buf_fini(&owner);
	return difference.count > 0 ? ERR_BUSY : ERR_NONE;
}
