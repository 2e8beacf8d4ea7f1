/*
 * APPEND commands that share one request (batch.h).
 *
 * The batch's first APPEND has streamed its message, and commits alone. The
 * others have one message each, for the same mailbox. The batch keeps these, so
 * that each can be tried alone if the shared request is refused.
 */
#include "imap/batch/batch.h"

#include "base/panic.h"
#include "mail/strip.h"

static bool may_join(const struct imap_session *session,
		     const struct imap_parser *parser,
		     const struct imap_append *first)
{
	const struct imap_command *command = imap_parser_command(parser);
	const struct imap_literal *literal = imap_parser_literal(parser);
	const struct imap_append *args = &command->append;

	return literal->message && !literal->sync && literal->size > 0 &&
	       literal->size <= session->config->append_limit &&
	       command->kind == IMAP_APPEND && args->local == first->local &&
	       args->mailbox.valid &&
	       slice_eq(args->mailbox.name, first->mailbox.name);
}

bool batch_append_parse(struct imap_session *session,
			struct imap_parser *parser,
			const struct imap_command *first, struct slice *in,
			struct slice *message_r)
{
	struct mail_strip line_ends = { 0 };
	const struct imap_append *args;
	struct buf text = { 0 };
	struct slice message;

	if (!may_join(session, parser, &first->append))
		return false;
	args = &imap_parser_command(parser)->append;
	imap_parser_accept(parser);
	if (imap_parser_feed(parser, in) != IMAP_FEED_BODY)
		return false;
	message = imap_parser_body(parser);
	if (imap_parser_feed(parser, in) != IMAP_FEED_BODY_END)
		return false;
	if (imap_parser_feed(parser, in) != IMAP_FEED_DONE ||
	    args->count != 1 || args->first->catenates)
		return false;
	if (args->first->form != IMAP_APPEND_LITERAL8) {
		mail_strip_feed(&line_ends, message, &text);
		message = buf_slice(&text);
	}
	*message_r = arena_slice(&session->batch->arena, message);
	buf_fini(&text);
	return true;
}

void batch_append_answered(struct imap_session *session)
{
	struct imap_ask_append *answer = &session->ask.append;

	for (struct batch_entry *it = batch_waiting(session); it;
	     it = it->next) {
		uint32_t uid = uidset_nth(&answer->uids, 1);

		uidset_remove(&answer->uids, uid, uid);
		uidset_add(&it->copies, uid, uid);
		it->uidvalidity = answer->uidvalidity;
		it->done = true;
	}
	MUST(uidset_size(&answer->uids) == 1);
}

bool batch_append_take(struct imap_session *session)
{
	const struct batch_entry *entry = batch_done(session);

	if (!entry)
		return false;
	session_ask_new(session, IMAP_ASK_APPEND);
	session->ask.append.uidvalidity = entry->uidvalidity;
	uidset_copy(&session->ask.append.uids, &entry->copies);
	return true;
}
