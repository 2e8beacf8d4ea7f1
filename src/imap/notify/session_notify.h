/*
 * NOTIFY in the session: what the other session_*.c files call. A session that
 * has never used the command behaves as if none of this existed.
 */
#ifndef IMAP_SESSION_NOTIFY_H
#define IMAP_SESSION_NOTIFY_H

#include "imap/notify/notify_port.h"

struct imap_session;
struct session_notify;

void session_run_notify(struct imap_session *session);
void session_notify_free(struct imap_session *session);

/*
 * A command is about to end. True: other mailboxes are read first, and
 * session_sync_end is then called again.
 */
must_use bool session_notify_ending(struct imap_session *session);

/* Writes what is due between commands or in IDLE. Returns its next deadline. */
uint64_t session_notify_tick(struct imap_session *session);

/* The selected mailbox has changed, or another one is selected. */
void session_notify_changed(struct imap_session *session);

/* Changes of the selected mailbox are not reported with this command. */
bool session_notify_mutes(const struct imap_session *session);

/* Flags that others have changed are not reported. */
bool session_notify_mutes_flags(const struct imap_session *session);

/* A report between two commands may not contain expunges. */
bool session_notify_delays(const struct imap_session *session);

/* Writes the FETCH responses for new messages, then calls `then`. */
void session_notify_fetch(struct imap_session *session,
			  void (*then)(struct imap_session *));

#endif
