/*
 * \Recent, for sessions of IMAP4rev1 (RFC 3501 section 2.3.2).
 *
 * The first session that is told of a message in a writable mailbox takes the
 * flag, and has it until it leaves the mailbox. Others see it until then.
 */
#include "imap/session/session_internal.h"

/* Beyond these, what another session has taken counts as recent here too. */
#define RECENT_RANGES_MAX 256

static uint32_t first_recent(struct imap_session *session, uint64_t mailbox,
			     uint32_t stored, uint32_t takes_below)
{
	struct imap_port *port = session->port;

	return port->take_recent
		       ? port->take_recent(port, mailbox, stored, takes_below)
		       : stored;
}

void session_take_recent(struct imap_session *session, uint32_t stored,
			 uint32_t first, uint32_t uidnext)
{
	struct session_mailbox *mailbox = &session->mailbox;
	struct uidset *recent = &mailbox->recent;
	uint32_t from;

	if (session->rev2 || stored == 0 || stored >= uidnext ||
	    first >= uidnext)
		return;
	from = first_recent(session, mailbox->id, stored,
			    mailbox->read_only ? 0 : uidnext);
	if (from >= uidnext)
		return;
	if (from < first)
		from = first;
	if (recent->count >= RECENT_RANGES_MAX &&
	    recent->ranges[recent->count - 1].last < from)
		from = recent->ranges[recent->count - 1].last;
	uidset_add(recent, from, uidnext - 1);
}

/* Of the session's recent messages, those that still exist. */
static uint32_t count_own(const struct session_mailbox *mailbox)
{
	struct uidset present = { 0 };
	uint32_t count;

	if (mailbox->recent.count == 0)
		return 0;
	uidset_copy(&present, &mailbox->recent);
	uidset_intersect(&present, &mailbox->view->uids);
	count = (uint32_t)uidset_size(&present);
	uidset_fini(&present);
	return count;
}

void session_write_recent(struct imap_session *session)
{
	if (!session->rev2)
		imap_write_number(&session->out, count_own(&session->mailbox),
				  "RECENT");
}

/* The session's own recent messages count in its selected mailbox. */
uint32_t session_count_recent(struct imap_session *session,
			      const struct imap_ask_status *answer)
{
	const struct session_mailbox *mailbox = &session->mailbox;
	uint32_t count = answer->recent;

	if (count > 0) {
		uint32_t from = first_recent(session, answer->mailbox, 1, 0);
		uint32_t most =
			from < answer->uidnext ? answer->uidnext - from : 0;

		count = count < most ? count : most;
	}
	if (mailbox->open && mailbox->id == answer->mailbox &&
	    !mailbox->read_only)
		count += count_own(mailbox);
	return count < answer->messages ? count : (uint32_t)answer->messages;
}
