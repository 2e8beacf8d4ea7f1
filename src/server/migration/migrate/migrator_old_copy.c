/*
 * Writes the record of the old copy (old_copy.h), and uses those of other users
 * to recognize a second login name.
 */
#include "base/digest.h"
#include "base/pack.h"
#include "server/migration/migrate/message_list.h"
#include "server/migration/migrate/migrator_impl.h"

/* Without an id from the server, a guess: the INBOX's first message. */
static uint64_t inbox_id(const struct migrator *migrator)
{
	const struct message_list *list = NULL;
	struct buf facts = { 0 };
	uint32_t uidvalidity = 0;
	uint64_t id = migrator->old_copy.inbox_id;

	if (migrator->old_copy.guesses)
		list = pull_top_messages(migrator->pull, &uidvalidity);
	if (!list || list->count == 0)
		return id;
	pack_u32(&facts, uidvalidity);
	pack_u32(&facts, list->items[0].uid);
	pack_u32(&facts, list->items[0].size);
	id = xxh3(buf_slice(&facts));
	buf_fini(&facts);
	return id;
}

static bool must_be_unique(const struct migrator *migrator)
{
	if (migrator->old_copy.guesses && migrator->request.accept_unchecked)
		return false;
	return inbox_id(migrator) != 0 && !migrator->request.accept_loss;
}

void migrator_check_second_name(struct migrator *migrator,
				struct store_txn *txn)
{
	struct old_copy twin;

	if (!old_copy_find_twin(txn, inbox_id(migrator), migrator->begun.root,
				&twin))
		return;
	if (must_be_unique(migrator) && !migrator->old_copy.guesses)
		migrator_fail(migrator, ERR_CANNOT,
			      "this name opens the INBOX of %.*s, which was "
			      "migrated first; have the clients log in with "
			      "that name, and run `murderctl user remove %.*s`",
			      SLICE_FMT(twin.login), SLICE_FMT(migrator->user));
	else
		finding_set_add(
			&migrator->findings,
			(struct finding){
				.kind = FINDING_UNCHECKED,
				.severity = PULL_LOSS,
				.cure = "remove the second name, or use "
					"--accept-unchecked" },
			"this may be a second login name of %.*s, whose INBOX "
			"looks the same; here they are two accounts",
			SLICE_FMT(twin.login));
}

static struct slice unwritten_marks(const struct migrator *migrator)
{
	struct slice marks = buf_slice(&migrator->old_copy.marks);
	size_t written = migrator->old_copy.parts * OLD_COPY_PART_BYTES;

	return written < marks.len ? slice_from(marks, written) : SLICE_NONE;
}

enum {
	WRITE_PART
};

static void part_written(struct adopt_op *op)
{
	struct migrator *migrator = op->owner;

	migrator->old_copy.parts++;
	if (op->err == ERR_EXISTS)
		migrator_hold_failed(
			migrator,
			"another login name of this account is being migrated");
	migrator_resume(migrator, op->err == ERR_EXISTS ? ERR_NONE : op->err,
			"cannot record the old copy");
}

static struct flow_next write_part(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	struct slice marks = unwritten_marks(migrator);
	const struct directory_old_copy_put command = {
		.copy.top = migrator->top,
		.copy.backend = migrator->backend.name,
		.copy.address = migrator->backend.imap,
		.copy.login = migrator->request.shared
				      ? migrator->request.reader
				      : migrator->user,
		.copy.inbox_id = inbox_id(migrator),
		.copy.located = migrator->located,
		.copy.all_domains = migrator->all_domains,
		.token = migrator->begun.token,
		.unique = migrator->hold != 0 && must_be_unique(migrator),
		.part = migrator->old_copy.parts,
		.marks = slice_first(marks, OLD_COPY_PART_BYTES),
	};

	adopt_old_copy(&migrator->op, &command, part_written);
	return flow_wait(marks.len > OLD_COPY_PART_BYTES ? WRITE_PART
							 : FLOW_DONE);
}

static const struct flow_step steps[] = {
	[WRITE_PART] = { "record the old copy", write_part, THEN(WRITE_PART) },
};

static const struct flow_table table = FLOW_TABLE("a migration", steps);

struct flow_next migrator_record_old_copy(struct migrator *migrator,
					  unsigned next)
{
	if (migrator->hold == 0 && migrator->old_copy.inbox_id == 0)
		return migrator_go(migrator, next);
	buf_clear(&migrator->old_copy.marks);
	if (migrator->hold != 0)
		pull_make_marks(migrator->pull, migrator->old_copy.watch,
				extras_script_checksum(migrator->extras),
				&migrator->old_copy.marks);
	migrator->old_copy.parts = 0;
	return flow_call(&migrator->flow, &table, next);
}
