/*
 * A timer looks at the socket of a busy session.
 *
 * A client that has closed its socket looks the same as one that has only shut
 * down its sending side and still waits for answers, as `nc -N` does. It is
 * sent an untagged OK: a closed socket answers that with a reset.
 */
#include "server/protocols/imap/imap_cancel.h"

#include "server/mail/mailbox/channel/channel_near.h"
#include "server/protocols/imap/imap_link.h"

/* Commands that end sooner cost no system call. */
#define CANCEL_CHECK_MS 200

/* Checks between two untagged lines to a client that sends no more. */
#define CANCEL_PROBE_EVERY 5
/* The same during a RENAME: clients give up after a minute of silence. */
#define RENAME_PROGRESS_EVERY 75

static struct timers *timers_of(const struct imap_link *link)
{
	return io_loop_timers(link->loop->io);
}

static void check_peer(struct imap_link *link)
{
	struct dialog *dialog = &link->dialog;

	switch (io_stream_peer_state(dialog->head.stream)) {
	case IO_PEER_OPEN:
		break;
	case IO_PEER_SHUT:
		if (link->cancel_checks++ % CANCEL_PROBE_EVERY != 0)
			break;
		imap_session_progress(dialog->session);
		dialog_settle(dialog);
		break;
	case IO_PEER_GONE:
		io_stream_abort(dialog->head.stream, ERR_CLOSED);
		break;
	}
}

/* A session that is busy is not freed, so the link outlives this call. */
static void check(struct timer *timer)
{
	struct imap_link *link = container_of(timer, struct imap_link, cancel);
	struct imap_session *session = link->dialog.session;

	if (!imap_session_busy(session))
		return;
	timer_set(timers_of(link), timer, CANCEL_CHECK_MS);
	if (imap_session_renames(session) && link->dialog.head.stream &&
	    ++link->cancel_checks % RENAME_PROGRESS_EVERY == 0) {
		imap_session_progress(session);
		dialog_settle(&link->dialog);
		return;
	}
	if (!imap_session_only_reads(session))
		return;
	if (link->dialog.head.stream) {
		check_peer(link);
		return;
	}
	imap_session_abandon(session);
	channels_cancel(&link->handle);
}

void imap_cancel_init(struct imap_link *link)
{
	timer_init(&link->cancel, check);
}

/* A login is not cancelled here, and thousands may wait for the throttle. */
void imap_cancel_watch(struct imap_link *link)
{
	if (link->dialog.head.client.user_id && !timer_is_set(&link->cancel))
		timer_set(timers_of(link), &link->cancel, CANCEL_CHECK_MS);
}

void imap_cancel_fini(struct imap_link *link)
{
	timer_stop(timers_of(link), &link->cancel);
}
