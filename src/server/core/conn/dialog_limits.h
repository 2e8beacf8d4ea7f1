/*
 * The limits of a node (capacity.h) applied to one client connection: it is
 * admitted or refused, may be evicted, and is closed when its upload stalls.
 * The client gets a BYE or a 421 with the reason, and the log a `refused` line.
 *
 * Everything happens on the loop of the connection.
 */
#ifndef SERVER_DIALOG_LIMITS_H
#define SERVER_DIALOG_LIMITS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"

struct dialog;

/* ---- for dialog.c ---- */

/* The dialog has its stream; `tls`: the handshake comes first. */
void dialog_limits_open(struct dialog *dialog, bool tls);

/* The stream is up. True: the client is refused, and needs no session. */
must_use bool dialog_limits_refuse(struct dialog *dialog);

/* The client has sent something. */
void dialog_limits_active(struct dialog *dialog);

/* The session is about to get the answer that it waited for. */
void dialog_limits_answered(struct dialog *dialog);

/* The stream has closed: the connection no longer counts. */
void dialog_limits_close(struct dialog *dialog);

/* ---- for links and operations ---- */

/*
 * Before the login, a proxy has named its client: the connection now counts for
 * that address. Above its limit it is closed in a later turn.
 */
void dialog_limits_readmit(struct dialog *dialog);

/*
 * The client's credentials are good; `user_id` 0 is a server, which has no
 * limit per user. False: the login must fail with ERR_UNAVAILABLE, and the
 * connection is closed after that answer.
 */
must_use bool dialog_limits_login(struct dialog *dialog, uint64_t user_id);

/* The user has left: the connection counts as a new one of its address. */
void dialog_limits_logout(struct dialog *dialog);

/*
 * Counts the memory of compression to the user, until the logout. False: the
 * user has too much, and nothing was counted.
 */
must_use bool dialog_limits_compress(struct dialog *dialog);

/*
 * Counts what the session holds now (memory_shares.h). If that is too much, the
 * connection is closed in a later turn. No operation may be under way.
 */
void dialog_limits_memory(struct dialog *dialog);

/* The same, but on false the caller refuses the command and frees its memory.
 */
must_use bool dialog_limits_memory_fits(struct dialog *dialog);

/* Counts the output queue again; also while an operation is under way. */
void dialog_limits_output(struct dialog *dialog);

/* After dialog_limits_close: the session is freed. */
void dialog_limits_freed(struct dialog *dialog);

/*
 * The client begins to send messages that hold a proposal slot; `owner` as in
 * upload_shares_enter. False: above a limit, the upload must be refused.
 */
must_use bool dialog_limits_upload_begin(struct dialog *dialog, uint64_t owner);

/* The messages are complete, or were dropped. Allowed at any time. */
void dialog_limits_upload_end(struct dialog *dialog);

#endif
