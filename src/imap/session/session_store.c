/*
 * STORE, EXPUNGE, COPY and MOVE (RFC 9051 sections 6.4.3, 6.4.6 to 6.4.9).
 *
 * One ask each; what changed in the mailbox is told by session_sync.c before
 * the tagged line.
 */
#include "imap/batch/batch.h"
#include "imap/session/session_internal.h"

/* For want of a majority only if there is still none. */
static void refuse_read_only(struct imap_session *session)
{
	const struct session_mailbox *mailbox = &session->mailbox;

	if (session_look_again(session))
		return;
	if (mailbox->degraded && !mailbox->examined)
		session_no(session, IMAP_CODE_UNAVAILABLE,
			   "too few servers are up: try again later");
	else
		session_no(session, IMAP_CODE_NONE, "mailbox is read-only");
}

/* ---- STORE ---- */

/* RFC 4314 section 4: a flag without its right is left out of the change. */
uint32_t session_changeable_flags(const struct session_mailbox *mailbox)
{
	uint32_t flags = 0;

	if (mailbox->rights & IMAP_RIGHT_SEEN)
		flags |= IMAP_FLAG_SEEN;
	if (mailbox->rights & IMAP_RIGHT_DELETE_MESSAGE)
		flags |= IMAP_FLAG_DELETED;
	if (mailbox->rights & IMAP_RIGHT_WRITE)
		flags |= IMAP_FLAG_ANSWERED | IMAP_FLAG_FLAGGED |
			 IMAP_FLAG_DRAFT;
	return flags;
}

/* The UIDs that UNCHANGEDSINCE held back, as the client counts. */
static void add_modified(struct imap_session *session,
			 const struct uidset *modified, struct buf *line)
{
	struct uidset seqs = { 0 };

	if (session->command->uid) {
		imap_code_modified(line, modified);
		return;
	}
	imap_seqs_of_uids(modified, &session->mailbox.view->uids, &seqs);
	imap_code_modified(line, &seqs);
	uidset_fini(&seqs);
}

/*
 * Messages whose row is told even if nothing changed: the client waits for it
 * (RFC 9051 section 6.4.6), or for MODSEQ after a condition that was met, or
 * wonders why it was not (RFC 7162 section 3.1.3).
 */
static void set_echo(struct imap_session *session)
{
	const struct imap_ask_store *answer = &session->ask.store;
	const struct imap_store *args = &session->command->store;
	bool owes_modseq = batch_done(session) && session->condstore &&
			   answer->modseq_count > 0;

	if (args->silent && !args->has_unchangedsince && !owes_modseq)
		return;
	uidset_copy(&session->echo, &session->store_uids);
	uidset_remove_set(&session->echo, &answer->expunged);
	session->promises = session->echo.count > 0;
}

/*
 * Messages that another connection has expunged are no failure: the others were
 * changed, and clients show a NO to their user (RFC 2180 section 4.2.1). Only
 * a client that has set a condition and waits for each message's flags is told
 * NO (RFC 7162 section 3.1.3).
 */
static void end_store(struct imap_session *session)
{
	const struct imap_ask_store *answer = &session->ask.store;
	bool missed = answer->expunged.count > 0 && !session->command->uid;
	const struct imap_store *args = &session->command->store;
	bool failed = missed && args->has_unchangedsince && !args->silent;
	struct buf *line =
		session_end_begin(session, failed ? IMAP_NO : IMAP_OK);

	set_echo(session);
	if (answer->modified.count)
		add_modified(session, &answer->modified, line);
	else if (missed)
		imap_code(line, IMAP_CODE_EXPUNGEISSUED);
	session_end_text(session, failed ? "some messages are gone"
					 : session_completed(session));
}

static void stored(struct imap_session *session)
{
	struct imap_ask_store *answer = &session->ask.store;
	struct uidset modified = answer->modified;
	struct uidset expunged = answer->expunged;

	session_add_own(session, answer->modseqs, answer->modseq_count);
	if (answer->ask.err == ERR_LIMIT)
		session_no(session, IMAP_CODE_LIMIT, IMAP_KEYWORDS_MAX_TEXT);
	else if (answer->ask.err)
		session_err(session, answer->ask.err, true);
	else
		end_store(session);
	uidset_fini(&modified);
	uidset_fini(&expunged);
}

static void store_answered(struct imap_session *session)
{
	batch_store_answered(session);
	stored(session);
}

/* One of the flags that are named may be changed; keywords go with "w". */
static bool may_store(const struct imap_store *args, uint32_t allowed)
{
	if (!args->flags.flags && !args->flags.keyword_count)
		return allowed;
	return (args->flags.flags & allowed) ||
	       (args->flags.keyword_count && (allowed & IMAP_FLAG_FLAGGED));
}

bool session_fill_store(const struct imap_session *session,
			const struct imap_store *args,
			struct imap_ask_store *ask)
{
	uint32_t allowed = session_changeable_flags(&session->mailbox);
	bool keywords = allowed & IMAP_FLAG_FLAGGED; /* go with "w" */

	ask->mailbox_id = session->mailbox.id;
	ask->op = args->op;
	ask->flags = args->flags.flags & allowed;
	ask->flags_mask = allowed;
	ask->keywords_kept = !keywords;
	ask->keywords = args->flags.keywords;
	ask->keyword_count = keywords ? args->flags.keyword_count : 0;
	ask->conditional = args->has_unchangedsince;
	ask->unchangedsince = args->unchangedsince;
	return may_store(args, allowed);
}

void session_run_store(struct imap_session *session)
{
	const struct imap_store *args = &session->command->store;

	if (batch_store_take(session)) {
		stored(session);
		return;
	}
	if (session->mailbox.read_only) {
		refuse_read_only(session);
		return;
	}
	session_ask_new(session, IMAP_ASK_STORE);
	if (!session_fill_store(session, args, &session->ask.store)) {
		session_err(session, ERR_DENIED, false);
		return;
	}
	if (args->has_unchangedsince)
		session_enable_condstore(session);
	if (!session_resolve(session, &args->set, &session->store_uids))
		return;
	if (!uidset_size(&session->store_uids)) {
		session_ok(session);
		return;
	}
	session->ask.store.uids = &session->store_uids;
	batch_store_extend(session);
	session_ask(session, store_answered);
}

/* ---- EXPUNGE ---- */

static void expunged(struct imap_session *session)
{
	const struct imap_ask_expunge *answer = &session->ask.expunge;

	if (answer->ask.err) {
		session_err(session, answer->ask.err, true);
		return;
	}
	session_end_begin(session, IMAP_OK);
	session->promises = answer->modseq > 0;
	if (answer->modseq) /* RFC 7162 section 3.2.7 */
		session_end_modseq(session);
	session_end_text(session, session_completed(session));
}

static void expunge_answered(struct imap_session *session)
{
	batch_expunge_answered(session);
	expunged(session);
}

void session_run_expunge(struct imap_session *session)
{
	const struct session_mailbox *mailbox = &session->mailbox;

	if (batch_expunge_take(session)) {
		expunged(session);
		return;
	}
	if (mailbox->read_only) {
		refuse_read_only(session);
		return;
	}
	if (!(mailbox->rights & IMAP_RIGHT_EXPUNGE)) {
		session_err(session, ERR_DENIED, false);
		return;
	}
	if (session->command->uid) {
		if (!session_resolve(session, &session->command->expunge,
				     &session->store_uids))
			return;
	} else {
		uidset_copy(&session->store_uids, &mailbox->view->uids);
	}
	if (!uidset_size(&session->store_uids)) {
		session_ok(session);
		return;
	}
	session_ask_new(session, IMAP_ASK_EXPUNGE);
	session->ask.expunge.mailbox_id = mailbox->id;
	session->ask.expunge.uids = &session->store_uids;
	batch_expunge_extend(session);
	session_ask(session, expunge_answered);
}

/* ---- COPY, MOVE ---- */

static bool has_copyuid(const struct imap_ask_copy *answer)
{
	return answer->copies.count && answer->uidvalidity;
}

/* RFC 6851 section 4.3: COPYUID of MOVE comes before its expunges. */
static void end_copy(struct imap_session *session)
{
	const struct imap_ask_copy *answer = &session->ask.copy;
	bool move = session->command->kind == IMAP_MOVE;
	struct buf *line = session_end_begin(session, IMAP_OK);

	session->promises = answer->copies.count && move;
	if (session->promises) /* RFC 6851 section 4.4 */
		session_end_modseq(session);
	if (has_copyuid(answer) && move) {
		imap_begin_untagged(&session->out, IMAP_OK);
		imap_code_copyuid(&session->out, answer->uidvalidity,
				  &answer->source, &answer->copies);
		imap_end_text(&session->out, "moved");
	} else if (has_copyuid(answer)) {
		imap_code_copyuid(line, answer->uidvalidity, &answer->source,
				  &answer->copies);
	}
	session_end_text(session, session_completed(session));
}

static void copy_failed(struct imap_session *session, enum err err)
{
	const struct imap_ask_copy *answer = &session->ask.copy;

	/* A MOVE in chunks may have done its first ones. */
	if (has_copyuid(answer) && session->command->kind == IMAP_MOVE &&
	    err_outcome(err) == OUTCOME_NOT_DONE) {
		imap_begin_untagged(&session->out, IMAP_OK);
		imap_code_copyuid(&session->out, answer->uidvalidity,
				  &answer->source, &answer->copies);
		imap_end_text(&session->out, "moved so far");
	}
	if (err == ERR_NOTFOUND)
		session_no(session, IMAP_CODE_TRYCREATE,
			   "no such target mailbox");
	else if (err == ERR_LIMIT)
		session_no(session, IMAP_CODE_LIMIT,
			   "too many keywords or messages for the "
			   "target: " IMAP_KEYWORDS_MAX_TEXT);
	else
		session_err(session, err, true);
}

static void copied(struct imap_session *session)
{
	struct imap_ask_copy *answer = &session->ask.copy;
	struct uidset source = answer->source;
	struct uidset copies = answer->copies;

	if (answer->ask.err)
		copy_failed(session, answer->ask.err);
	else
		end_copy(session);
	uidset_fini(&source);
	uidset_fini(&copies);
}

static void prepare_copy(struct imap_session *session)
{
	session_ask_new(session, IMAP_ASK_COPY);
	session->ask.copy.mailbox_id = session->mailbox.id;
	session->ask.copy.uids = &session->store_uids;
	session->ask.copy.target = session->command->copy.mailbox.name;
	session->ask.copy.move = session->command->kind == IMAP_MOVE;
}

static void copy_answered(struct imap_session *session)
{
	if (batch_copy_answered(session)) {
		copied(session);
		return;
	}
	uidset_fini(&session->ask.copy.source);
	uidset_fini(&session->ask.copy.copies);
	prepare_copy(session);
	session_ask(session, copied);
}

/* MOVE deletes: it needs the rights of STORE \Deleted and EXPUNGE. */
static bool may_move(struct imap_session *session)
{
	const struct session_mailbox *mailbox = &session->mailbox;
	uint32_t needed = IMAP_RIGHT_DELETE_MESSAGE | IMAP_RIGHT_EXPUNGE;

	if (session->command->kind != IMAP_MOVE)
		return true;
	if (mailbox->read_only)
		refuse_read_only(session);
	else if ((mailbox->rights & needed) != needed)
		session_err(session, ERR_DENIED, false);
	else
		return true;
	return false;
}

void session_run_copy(struct imap_session *session)
{
	const struct imap_copy *args = &session->command->copy;

	if (batch_copy_take(session)) {
		copied(session);
		return;
	}
	if (!may_move(session))
		return;
	if (!args->mailbox.valid) {
		session_no(session, IMAP_CODE_CANNOT,
			   session_name_fault(session, args->mailbox.raw));
		return;
	}
	uidset_fini(&session->store_uids); /* the pass may have declined it */
	if (!session_resolve(session, &args->set, &session->store_uids))
		return;
	if (!uidset_size(&session->store_uids)) {
		session_ok(session);
		return;
	}
	if (session_pass_copy(session))
		return;
	prepare_copy(session);
	batch_copy_extend(session);
	session_ask(session, copy_answered);
}
