/*
 * The driver of the by-command proxy (proxy/pass.h) for one IMAP client. It is
 * made by the first command that may need a backend.
 */
#ifndef SERVER_IMAP_FOREIGN_PASS_H
#define SERVER_IMAP_FOREIGN_PASS_H

#include "proxy/pass.h"
#include "server/protocols/imap/imap_link.h"

/* The two functions of struct imap_port. */
struct imap_pass *foreign_passes(struct imap_port *port,
				 const struct imap_command *command);
bool foreign_withholds(struct imap_port *port, const char *capability);

/* pass_marks, also if the link has no pass. Any thread, during an ask. */
size_t foreign_marks(struct mail_access *access,
		     const struct pass_mark **marks_r);

/*
 * After the session was freed: closes the connections. link->foreign becomes
 * NULL at once, or later with a call of imap_link_check_end.
 */
void foreign_pass_end(struct imap_link *link);

/* The user has left: closes all connections to backends. */
void foreign_pass_forget(struct imap_link *link);

#endif
