/*
 * GETQUOTA, GETQUOTAROOT and SETQUOTA (RFC 9208).
 *
 * A quota root has the name of its user's INBOX, as the client sees it.
 */
#include "imap/session/session_internal.h"

#define STORAGE_UNIT 1024 /* bytes; RFC 9208 section 5.1 */

static void write_quota(struct imap_session *session)
{
	const struct imap_ask_quota *answer = &session->ask.quota;
	const struct imap_quota *limits = &answer->limits;
	struct buf *out = &session->out;

	imap_begin_data(out, "QUOTA ");
	imap_write_mailbox(out, session_utf8(session), answer->root);
	buf_add_str(out, " (");
	if (limits->bytes != IMAP_QUOTA_UNLIMITED) {
		buf_add_str(out, "STORAGE ");
		buf_add_u64(out,
			    answer->usage.bytes / STORAGE_UNIT +
				    (answer->usage.bytes % STORAGE_UNIT > 0));
		buf_add_octet(out, ' ');
		buf_add_u64(out,
			    (limits->bytes + STORAGE_UNIT - 1) / STORAGE_UNIT);
		if (limits->messages != IMAP_QUOTA_UNLIMITED)
			buf_add_octet(out, ' ');
	}
	if (limits->messages != IMAP_QUOTA_UNLIMITED) {
		buf_add_str(out, "MESSAGE ");
		buf_add_u64(out, answer->usage.messages);
		buf_add_octet(out, ' ');
		buf_add_u64(out, limits->messages);
	}
	buf_add_octet(out, ')');
	imap_end_data(out);
}

static void write_quotaroot(struct imap_session *session)
{
	const struct imap_ask_quota *answer = &session->ask.quota;
	struct buf *out = &session->out;

	imap_begin_data(out, "QUOTAROOT ");
	imap_write_mailbox(out, session_utf8(session), answer->name);
	if (answer->root.len > 0) {
		buf_add_octet(out, ' ');
		imap_write_mailbox(out, session_utf8(session), answer->root);
	}
	imap_end_data(out);
}

static void ask_quota(struct imap_session *session, struct slice name,
		      session_resume *resume)
{
	session_ask_new(session, IMAP_ASK_QUOTA);
	session->ask.quota.name = name;
	session->ask.quota.is_root =
		session->command->kind != IMAP_GETQUOTAROOT;
	session_ask(session, resume);
}

static void no_such_root(struct imap_session *session)
{
	session_no(session, IMAP_CODE_NONEXISTENT, "no such quota root");
}

/* ---- GETQUOTA, GETQUOTAROOT ---- */

static void got_quota(struct imap_session *session)
{
	const struct imap_ask_quota *answer = &session->ask.quota;

	if (answer->ask.err) {
		session_err(session, answer->ask.err, false);
		return;
	}
	if (answer->is_root && answer->root.len == 0) {
		no_such_root(session);
		return;
	}
	if (!answer->is_root)
		write_quotaroot(session);
	if (answer->root.len > 0)
		write_quota(session);
	session_ok(session);
}

void session_run_getquota(struct imap_session *session)
{
	const struct imap_mailbox *mailbox = &session->command->mailbox;

	/* Some clients assume that their own root is "", as in RFC 2087. */
	if (session->command->kind == IMAP_GETQUOTA && mailbox->raw.len == 0)
		ask_quota(session, SLICE_LIT("INBOX"), got_quota);
	else if (mailbox->valid)
		ask_quota(session, mailbox->name, got_quota);
	else
		session_err(session, ERR_NOTFOUND, false);
}

/* ---- SETQUOTA ---- */

/* The limits are set, so the reply is OK even if the usage is unknown. */
static void got_new_quota(struct imap_session *session)
{
	if (!session->ask.head.err && session->ask.quota.root.len > 0)
		write_quota(session);
	session_ok(session);
}

static void quota_set(struct imap_session *session)
{
	const struct imap_ask *answer = &session->ask.head;

	if (!answer->err)
		ask_quota(session, session->command->setquota.root.name,
			  got_new_quota);
	else if (answer->why)
		session_no(session, imap_code_of_err(answer->err), answer->why);
	else if (answer->err == ERR_NOTFOUND)
		no_such_root(session);
	else
		session_err(session, answer->err, true);
}

void session_run_setquota(struct imap_session *session)
{
	const struct imap_setquota *args = &session->command->setquota;
	struct imap_quota *limits = &session->ask.set_quota.limits;

	if (!args->root.valid) {
		no_such_root(session);
		return;
	}
	if (args->unknown_resource) {
		session_no(session, IMAP_CODE_CANNOT,
			   "only STORAGE and MESSAGE can be limited");
		return;
	}
	session_ask_new(session, IMAP_ASK_SET_QUOTA);
	session->ask.set_quota.root = args->root.name;
	limits->bytes = IMAP_QUOTA_UNLIMITED;
	limits->messages =
		args->has_messages ? args->messages : IMAP_QUOTA_UNLIMITED;
	/* What overflows is above the port's maximum either way. */
	if (args->has_storage)
		limits->bytes = args->storage > INT64_MAX / STORAGE_UNIT
					? INT64_MAX
					: args->storage * STORAGE_UNIT;
	session_ask(session, quota_set);
}
