/*
 * RCPT. The port checks each recipient. If it answers with the members of an
 * alias, it is asked for each of them, and they share the replies of the RCPT.
 *
 * An alias is accepted if one member is. A member's temporary failure then
 * becomes the reply after the data, so that the sender tries again.
 */
#include "lmtp/session_internal.h"

/* Recipients of one message that the port is asked for: most are refused. */
#define LMTP_ASKED_MAX (2 * LMTP_RECIPIENTS_MAX)

#define TOO_MANY "452 4.5.3 too many recipients"

static bool is_temporary(const char *reply)
{
	return reply && reply[0] == '4';
}

const char *lmtp_worse_refusal(const char *first, const char *second)
{
	return !first || (is_temporary(second) && !is_temporary(first)) ? second
									: first;
}

static void refuse(struct lmtp_session *session, struct slice address,
		   const char *reply)
{
	lmtp_refuse(session, "RCPT", session->mail.mail_from, address, reply);
}

static void ask_for(struct lmtp_session *session, struct slice address,
		    struct slice written)
{
	session->mail.asked++;
	session->ask.recipient = (struct lmtp_ask_recipient){
		.address = address,
		.written = written,
		.envelope = &session->mail.envelope,
		.is_member = session->mail.rcpt.members != NULL,
		.alias = session->mail.rcpt.address,
	};
	lmtp_ask_port(session, LMTP_ASK_RECIPIENT);
}

void lmtp_do_rcpt(struct lmtp_session *session,
		  const struct lmtp_command *command)
{
	struct lmtp_transaction *mail = &session->mail;
	struct slice written;

	if (!mail->open || mail->begun) {
		lmtp_reply_mail_first(session);
		return;
	}
	if (mail->count == LMTP_RECIPIENTS_MAX ||
	    mail->asked >= LMTP_ASKED_MAX) {
		refuse(session, command->path.address, TOO_MANY);
		return;
	}
	written = arena_slice(&session->arena, command->path.written);
	if (mail->count == 0)
		mail->delivered_to = written;
	mail->rcpt = (struct lmtp_rcpt){
		.address = arena_slice(&session->arena, command->path.address),
		.original = arena_slice(&session->arena, command->original),
		.first = mail->count,
	};
	ask_for(session, mail->rcpt.address, written);
}

/* The array doubles: most messages have one recipient. */
static void make_room(struct lmtp_session *session)
{
	struct lmtp_transaction *mail = &session->mail;
	struct lmtp_recipient *larger;

	if (mail->count < mail->room)
		return;
	mail->room = 2 * mail->room + 1;
	larger = arena_zalloc(&session->arena, mail->room, sizeof(*larger));
	if (mail->count > 0)
		memcpy(larger, mail->recipients, mail->count * sizeof(*larger));
	mail->recipients = larger;
}

static void add_recipient(struct lmtp_session *session, void *target)
{
	struct lmtp_transaction *mail = &session->mail;

	make_room(session);
	mail->recipients[mail->count] = (struct lmtp_recipient){
		.address = mail->rcpt.address,
		.original = mail->rcpt.original,
		.target = target,
		.shares_reply = mail->count > mail->rcpt.first,
	};
	mail->count++;
}

static void take_answer(struct lmtp_session *session)
{
	const struct lmtp_ask_recipient *answer = &session->ask.recipient;
	struct lmtp_transaction *mail = &session->mail;
	struct lmtp_rcpt *rcpt = &mail->rcpt;

	if (answer->ask.err) {
		const char *reply = lmtp_refusal_text(
			answer->ask.err, answer->bounce, answer->reply);

		rcpt->refusal = lmtp_worse_refusal(
			rcpt->refusal,
			arena_printf(&session->arena, "%s", reply));
	} else if (answer->member_count + answer->contact_count == 0) {
		add_recipient(session, answer->target);
	} else if (answer->member_count + answer->contact_count >
		   LMTP_RECIPIENTS_MAX - mail->count) {
		rcpt->refusal = TOO_MANY;
	} else {
		rcpt->members = answer->members;
		rcpt->left = answer->member_count;
		rcpt->refusal = answer->deferral;
		for (size_t i = 0; i < answer->contact_count; i++)
			add_recipient(session, answer->contacts[i]);
	}
}

void lmtp_answer_recipient(struct lmtp_session *session)
{
	struct lmtp_transaction *mail = &session->mail;
	struct lmtp_rcpt *rcpt = &mail->rcpt;

	session->state = LMTP_STATE_COMMAND;
	take_answer(session);
	if (rcpt->left > 0 && session->shutdown) {
		rcpt->refusal =
			lmtp_refusal_text(ERR_UNAVAILABLE, BOUNCE_NONE, NULL);
	} else if (rcpt->left > 0) {
		struct slice member = rcpt->members[--rcpt->left];

		ask_for(session, member, member);
		return;
	}
	if (mail->count == rcpt->first) {
		refuse(session, rcpt->address, rcpt->refusal);
		return;
	}
	if (is_temporary(rcpt->refusal))
		mail->recipients[rcpt->first].deferred = rcpt->refusal;
	lmtp_reply(session, "250 2.1.5 recipient ok");
}
