/*
 * The old message of REPLACE (RFC 8508).
 *
 * If both mailboxes are in one mail group, APPEND removes it in the same step.
 * Otherwise it is expunged after the new message is stored, so that a failure
 * in between leaves both. That is neither OK nor NO: the connection is closed.
 */
#include "imap/append/session_append.h"

#define RIGHTS_TO_REPLACE (IMAP_RIGHT_DELETE_MESSAGE | IMAP_RIGHT_EXPUNGE)

/* 0: the view has no such message. */
static uint32_t find_uid(const struct uidset *view,
			 const struct imap_command *command)
{
	uint32_t number = command->append.replaces;
	uint64_t exists = uidset_size(view);

	if (exists == 0)
		return 0;
	if (number == 0)
		return uidset_nth(view, exists - 1);
	if (command->uid)
		return uidset_has(view, number) ? number : 0;
	return number <= exists ? uidset_nth(view, number - 1) : 0;
}

bool replace_check(struct imap_session *session)
{
	const struct imap_command *command =
		imap_parser_command(session->parser);
	const struct session_mailbox *mailbox = &session->mailbox;

	if (!mailbox->open) {
		append_refuse(session, IMAP_BAD, IMAP_CODE_NONE,
			      "no mailbox is selected");
		return false;
	}
	session->append->replaced = find_uid(&mailbox->view->uids, command);
	/* The port finds out whether a majority is back. */
	if (mailbox->read_only && (mailbox->examined || !mailbox->degraded))
		append_refuse(session, IMAP_NO, IMAP_CODE_NONE,
			      "mailbox is read-only");
	else if ((mailbox->rights & RIGHTS_TO_REPLACE) != RIGHTS_TO_REPLACE)
		append_refuse_err(session, ERR_DENIED);
	else if (session->append->replaced == 0)
		append_refuse(session, command->uid ? IMAP_NO : IMAP_BAD,
			      IMAP_CODE_NONE, "no such message");
	else
		return true;
	return false;
}

/* RFC 8508 section 4.3: APPENDUID comes before the expunge. */
static void end_replace(struct imap_session *session)
{
	const struct session_append *append = session->append;
	struct uidset uids = { 0 };

	if (append->uidvalidity) {
		uidset_add(&uids, append->uid, append->uid);
		imap_begin_untagged(&session->out, IMAP_OK);
		imap_code_appenduid(&session->out, append->uidvalidity, &uids);
		imap_end_text(&session->out, "replacement stored");
		uidset_fini(&uids);
	}
	session_end_begin(session, IMAP_OK);
	session->promises = true;
	session_end_modseq(session);
	session_end_text(session, session_completed(session));
}

static void expunged(struct imap_session *session)
{
	enum err err = session->ask.head.err;

	if (err && err != ERR_GONE)
		session_err(session, ERR_TIMEOUT, true);
	else
		end_replace(session);
}

void replace_appended(struct imap_session *session)
{
	const struct imap_ask_append *answer = &session->ask.append;
	struct session_append *append = session->append;

	append->uidvalidity = answer->uidvalidity;
	append->uid = uidset_nth(&answer->uids, 0);
	if (answer->has_replaced) {
		end_replace(session);
		return;
	}
	uidset_add(&session->store_uids, append->replaced, append->replaced);
	session_ask_new(session, IMAP_ASK_EXPUNGE);
	session->ask.expunge.mailbox_id = session->mailbox.id;
	session->ask.expunge.uids = &session->store_uids;
	session->ask.expunge.unflagged = true;
	session_ask(session, expunged);
}
