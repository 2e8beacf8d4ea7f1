/*
 * INDEX_EMAILS: writes the notes of a plan into an index. It reads no message,
 * so the index shows the moment at which the plan was made.
 */
#include "base/panic.h"
#include "base/feature/feature.h"
#include "cluster/mailgroup/emails/emails_write.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "raft/apply/meta.h"

void emails_folder_change(struct emails_writer *w, uint64_t mailbox,
			  uint64_t digest, uint8_t traits)
{
	struct emails_change change = { .event = EMAILS_UPDATED,
					.number = mailbox };
	struct emails_folder folder;
	bool was_listed =
		emails_folder_get(w->a->txn, w->key, mailbox, &folder) &&
		(folder.traits & EMAILS_LISTED);
	bool is_listed = traits & EMAILS_LISTED;

	if (was_listed)
		w->header.folders -= folder.digest;
	if (is_listed)
		w->header.folders += digest;
	if (was_listed != is_listed)
		change.event = is_listed ? EMAILS_CREATED : EMAILS_DESTROYED;
	if (was_listed || is_listed)
		(void)emails_log(w, EMAILS_OF_MAILBOX, change);
	if (was_listed && is_listed)
		mailgroup_touched(w->a, mailbox); /* wakes event streams */
	folder.digest = digest;
	folder.traits = is_listed ? traits : 0;
	if (!(folder.traits & EMAILS_READ))
		folder.progress = (struct emails_progress){ 0 };
	emails_folder_put(w, &folder);
}

/* Only a JOIN changes the folders of a common index. */
static void note_folder(struct emails_writer *w, const struct emails_note *note)
{
	struct emails_sharing thin;

	if (emails_is_common(w->key))
		return;
	emails_folder_change(w, note->copy.mailbox, note->digest, note->traits);
	if (emails_sharing_get(w->a->txn, w->key, &thin) &&
	    thin.generation != 0) {
		thin.generation = 0;
		emails_sharing_put(w, thin);
	}
}

static void note_mended(struct emails_writer *w, struct slice after)
{
	struct store_key key = emails_row_key(w->key, EMAILS_ROW_MENDED);

	store_put(w->a->txn, MAILGROUP_TABLE_EMAILS, store_key_slice(&key),
		  ROW_VERSION, after);
}

/* An import may change a reader's \Seen, and leave the MODSEQ as it is. */
static void note_import(struct emails_writer *w,
			const struct emails_progress *old,
			const struct emails_progress *now)
{
	if (old->modseq == 0 || old->adoption == now->adoption)
		return;
	emails_log_unknown(w, EMAILS_OF_EMAIL);
	emails_log_unknown(w, EMAILS_OF_MAILBOX);
}

static void apply_note(struct emails_writer *w, const struct emails_note *note)
{
	struct emails_folder folder;
	bool is_readable = emails_folder_get(w->a->txn, w->key,
					     note->copy.mailbox, &folder) &&
			   (folder.traits & EMAILS_READ);

	switch (note->kind) {
	case EMAILS_NOTE_FOLDER:
		note_folder(w, note);
		break;
	case EMAILS_NOTE_JOIN:
		emails_thin_join(w, &note->join);
		break;
	case EMAILS_NOTE_COPY:
	case EMAILS_NOTE_COMMON_COPY:
		if (is_readable)
			emails_copy_put(w, note->copy, &note->body);
		break;
	case EMAILS_NOTE_GONE:
		emails_copy_remove(w, note->copy.mailbox, note->copy.uid);
		break;
	case EMAILS_NOTE_PROGRESS:
		if (emails_is_common(w->key))
			note_import(w, &folder.progress, &note->progress);
		folder.progress = note->progress;
		if (is_readable)
			emails_folder_put(w, &folder);
		break;
	case EMAILS_NOTE_LINKS:
		if (!emails_is_common(w->key))
			emails_relink(w, &note->body);
		break;
	case EMAILS_NOTE_MENDED:
		note_mended(w, note->after);
		break;
	}
}

static bool is_outdated(const struct emails_writer *w,
			const struct mailgroup_index_emails *command)
{
	struct mailgroup_mailbox row;

	if (command->modseq == 0)
		return w->header.version != command->version;
	(void)mailgroup_mailbox_get(w->a->txn, command->anchor, &row);
	return !w->header.building || row.highestmodseq != command->modseq;
}

static enum err open_index(struct emails_writer *w, struct mailgroup_apply *a,
			   const struct mailgroup_index_emails *command)
{
	if (mailgroup_is_blocked(a->txn, command->anchor))
		return ERR_MOVED;
	if (!emails_writer_open(w, a, command->key) &&
	    emails_incoming(a->txn, command->key.root))
		return ERR_MOVED;
	if (is_outdated(w, command) ||
	    (command->version != 0 && w->header.epoch != command->epoch))
		return ERR_STALE;
	return ERR_NONE;
}

bool emails_create(struct emails_writer *w, uint64_t epoch)
{
	uint32_t level = meta_feature_level(w->a->txn);

	if (emails_drop(w->a, w->key))
		return false;
	w->header = (struct emails_header){ .epoch = epoch, .building = true };
	if (level_has(level, FEATURE_MENDED_THREADS))
		note_mended(w, SLICE_NONE);
	/* A submission's id is its number, which a lost index had too. */
	if (level_has(level, FEATURE_ID_RANGES))
		w->header.floors[EMAILS_OF_SUBMISSION] =
			w->header.states[EMAILS_OF_SUBMISSION] =
				w->a->command->proposed_at_ms;
	if (level_has(level, FEATURE_COMMON_INDEXES) &&
	    w->key.reader != w->key.root && !emails_is_common(w->key))
		emails_sharing_put(w, (struct emails_sharing){ 0 });
	return true;
}

/* False: a thin index could not follow. */
static bool finish(struct emails_writer *w,
		   const struct mailgroup_index_emails *command)
{
	struct emails_sharing sharing;
	bool follows = true;

	(void)emails_sharing_get(w->a->txn, w->key, &sharing);
	if (sharing.common != 0) {
		if (command->complete && w->header.building)
			mailgroup_touched(w->a, command->anchor); /* for push */
		follows = emails_thin_follow(w, command->complete);
	} else if (command->complete && w->header.building) {
		w->header.building = false;
		buf_clear(&w->recounted);
	}
	if (emails_is_common(w->key) && command->complete) {
		sharing.completed = command->version;
		emails_sharing_put(w, sharing);
	}
	if (command->reader != 0)
		return emails_common_close(w, command->reader,
					   command->complete);
	emails_writer_close(w);
	return follows;
}

enum err mailgroup_apply_index_emails(struct mailgroup_apply *a,
				      struct mailgroup_index_emails *command)
{
	struct emails_source source;
	struct emails_writer w;
	struct emails_note note;
	struct codec result;
	enum err err = open_index(&w, a, command);

	if (err)
		return err;
	/* The proposer finds no index afterwards, and repeats this. */
	if (command->version == 0 && !emails_create(&w, command->epoch))
		return ERR_NONE;
	while (emails_note_next(&command->notes, &note))
		apply_note(&w, &note);
	if (command->reader != 0)
		command->key.reader = command->reader;
	if (!finish(&w, command) ||
	    !emails_source_get(a->txn, command->key, &source))
		source.header = (struct emails_header){ 0 };
	result = codec_encoder(&a->result->payload, COMMAND_RESULT_MAX);
	emails_header_fields(&result, &source.header);
	MUST(codec_end(&result) == ERR_NONE);
	return ERR_NONE;
}
