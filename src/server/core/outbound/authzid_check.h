/*
 * Proves that a backend reads the authorization identity of a login for another
 * user. Courier ignores it, and opens the mail of the proxy user instead.
 *
 * imap_dial_start runs this check before the first such login. A proof holds
 * for one protocol of one backend, on this node, until the backend's record
 * changes or AUTHZID_PROOF_MS have passed.
 */
#ifndef SERVER_OUTBOUND_AUTHZID_CHECK_H
#define SERVER_OUTBOUND_AUTHZID_CHECK_H

#include "server/core/outbound/imap_dial.h"

#define AUTHZID_PROOF_MS ((uint64_t)24 * 60 * 60 * 1000)

/* Dovecot and Cyrus refuse its characters, so they create no mailbox for it. */
#define AUTHZID_STRANGER "murder:no such user"

struct authzid_check;
struct node;

/* The proofs of a node, for all of its threads. */
struct authzid_proofs *authzid_proofs_new(struct node *node);
void authzid_proofs_free(struct authzid_proofs **proofsp);

/* Whether a dial with these options must wait for a check. Any thread. */
bool authzid_needs_check(struct io_loop *loop,
			 const struct imap_dial_options *options);

/* Discards the proofs for all protocols of the backend. */
void authzid_forget(struct authzid_proofs *proofs,
		    const struct directory_backend *backend);

/*
 * Calls `options->done` once, in a later turn, and never with a stream. An
 * error is that of the login for `options->user`, or ERR_UNAVAILABLE. Copies
 * the options.
 */
struct authzid_check *
authzid_check_start(struct io_loop *loop,
		    const struct imap_dial_options *options);

/* Before `done`, which is then not called. *checkp becomes NULL, or may be. */
void authzid_check_cancel(struct authzid_check **checkp);

#endif
