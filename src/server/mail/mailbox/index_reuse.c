/*
 * One record for the directory, and one for the last mail group
 * (index_reuse.h).
 */
#include "server/mail/mailbox/index_reuse.h"

#include "io/clock.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "raft/apply/meta.h"

void index_reuse_forget(struct index_reuse *reuse)
{
	*reuse = (struct index_reuse){ .arrivals = reuse->arrivals + 1 };
}

void index_reuse_end_command(struct index_reuse *reuse)
{
	reuse->directory.usable = true;
	reuse->mail.usable = true;
}

static bool writes_only_mail(enum imap_ask_kind kind)
{
	return kind == IMAP_ASK_APPEND ||
	       imap_ask_subject(kind) == IMAP_SUBJECT_SELECTED ||
	       imap_ask_subject(kind) == IMAP_SUBJECT_BODY;
}

/* A foreign backend changes the directory through MUPDATE. */
void index_reuse_begin_request(struct index_reuse *reuse,
			       enum imap_ask_kind kind)
{
	if (!imap_ask_writes(kind) && kind != IMAP_ASK_BACKEND)
		return;
	reuse->mail.env = NULL;
	if (!writes_only_mail(kind))
		reuse->directory.env = NULL;
}

void index_reuse_begin_mail(struct index_reuse *reuse, const struct node *node)
{
	struct replica *directory = node_directory(node);

	reuse->mail.env = NULL;
	reuse->directory_before = directory ? replica_applied(directory) : 0;
}

void index_reuse_record(struct index_reuse *reuse, const struct node *node,
			uint32_t group)
{
	struct index_record *record = group ? &reuse->mail : &reuse->directory;
	struct replica *replica = node_replica(node, group);

	*record = (struct index_record){
		.env = replica ? replica_env(replica) : NULL,
		.group = group,
		.applied = replica ? replica_applied(replica) : 0,
		.at_ms = clock_mono_ms(io_clock()),
	};
}

/*
 * A newer directory may place a mailbox in the group before the local replica
 * has it. The index is read from the tables, as the lookup was.
 */
static bool directory_is_unchanged(const struct index_reuse *reuse,
				   const struct node *node)
{
	struct store_txn *txn;
	struct meta meta;

	if (!node_read_begin(node, 0, &txn))
		return false;
	meta_get(txn, &meta);
	return node_read_end(&txn) &&
	       meta.applied_index <= reuse->directory_before;
}

bool index_reuse_covers(const struct index_reuse *reuse,
			const struct node *node, uint32_t group)
{
	const struct index_record *record =
		group ? &reuse->mail : &reuse->directory;
	struct replica *replica;

	if (!record->env || !record->usable || record->group != group ||
	    clock_mono_ms(io_clock()) - record->at_ms > INDEX_REUSE_MS)
		return false;
	replica = node_replica(node, group);
	return replica && replica_env(replica) == record->env &&
	       replica_applied(replica) >= record->applied &&
	       (group == 0 || directory_is_unchanged(reuse, node));
}
